//! The arguments of `recorder tune`.

use std::path::PathBuf;

use clap::Args;
use run_folder::spec::FaultSpec;

use super::Places;
use super::fault::parse_disturbance;
use super::values::Nodes;
use crate::system::units::{Micros, Millis};

pub(super) const TUNE_HELP: &str = "\
Examples:
  recorder tune --rtt 10ms --survive 'pause for=1s'
  recorder tune --rtt 30ms --jitter 5ms --fsync 20ms --survive 'pause for=500ms; partition for=300ms' --budget 30m
  recorder tune --endpoints node1:2379,node2:2379,node3:2379 --survive 'pause for=1s'
  recorder tune --like incident --survive 'pause for=1s'

Each trial is a new cluster in a sandbox, with that network and disk. In every round the disturbances hit its leader, and then the \
leader is killed, which shows how long clients wait. A timeout holds when no disturbance caused an election in 30 rounds. The runs \
are a sweep: analyze plot --kind timeouts --sweep latest draws them.

Exit codes:
  0    timeouts were found
  1    runs failed, so there is no answer
  2    a wrong argument, or a budget that is too short for any answer; nothing was recorded
  3    this machine lacks something, or no endpoint answers
  4    no timeout held within the budget; what was measured is shown
  130  a signal ended it; what was recorded is kept and shown";

/// `recorder tune`.
#[derive(Debug, Args)]
#[command(
    mut_arg("endpoints", |endpoints| endpoints.help(
        "Take the round-trip time and the disk from these members, as in node1:2379,node2:2379; nothing is written to them",
    )),
    mut_arg("allow_remote", |allow| allow.hide(true)),
    mut_arg("quota", |quota| quota.hide(true)),
)]
pub struct TuneCommand {
    /// Round-trip time between members
    #[arg(long, value_name = "TIME", required_unless_present_any = ["endpoints", "like"], conflicts_with = "endpoints")]
    pub rtt: Option<Micros>,
    /// Random deviation of the round-trip time, plus or minus
    #[arg(long, value_name = "TIME")]
    pub jitter: Option<Micros>,
    /// Time that an fsync takes on the members' disks [default: as --endpoints or --like show it, else this machine's]
    #[arg(long, value_name = "TIME")]
    pub fsync: Option<Micros>,
    /// What must not cause an election, as in 'pause for=1s': KIND [VALUE] for=TIME and other words of `recorder run --also`; it hits the
    /// leader unless a target is named; several by ';' or by repeating the option
    #[arg(long, value_name = "FAULT", required = true, value_delimiter = ';', value_parser = parse_disturbance)]
    pub survive: Vec<FaultSpec>,
    /// Time for all trials; a shorter one gives a less certain answer
    #[arg(long, value_name = "TIME", default_value = "15m")]
    pub budget: Millis,
    /// Take etcd's version, the number of members, the round-trip time and the disk from this output of recorder collect;
    /// may be repeated
    #[arg(long, value_name = "PATH", conflicts_with = "endpoints")]
    pub like: Vec<PathBuf>,
    /// Number of members, 3 to 7 [default: 3]
    #[arg(long, value_name = "N")]
    pub nodes: Option<Nodes>,
    /// Seed for random numbers [default: random]
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Print the result as one JSON object
    #[arg(long, help_heading = "Output")]
    pub json: bool,
    /// Places that the runs need on this machine.
    #[command(flatten)]
    pub places: Places,
}
