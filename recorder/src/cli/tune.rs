//! The arguments of `recorder tune`.

use std::path::PathBuf;

use clap::Args;
use recorder_system::units::{Micros, Millis};
use run_folder::spec::FaultSpec;

use super::Places;
use super::fault::parse_disturbance;
use super::values::Nodes;

pub(super) const TUNE_HELP: &str = "\
Each trial starts a sandbox with the given network and disk latency. In each round of a trial, the recorder injects \
the --survive faults, then kills the leader to measure how long clients wait. An election timeout passes if these \
faults cause no election in 30 rounds. To plot the trials, run `analyze plot --kind timeouts --sweep latest`.

Exit codes:
  0    suitable timeouts were found
  1    runs failed, so there is no result
  2    invalid arguments, or --budget is too short; nothing was recorded
  3    no endpoint responded, or a requirement is missing on this machine
  4    no timeout passed within the budget; the measurements are shown
  130  interrupted by a signal; partial results are kept and shown";

/// `recorder tune`.
#[derive(Debug, Args)]
#[command(mut_arg("endpoints", |endpoints| {
    endpoints.help("Measure --rtt and --fsync on this external cluster (read-only)").long_help(None)
}))]
pub struct TuneCommand {
    /// Round-trip time between members
    #[arg(long, value_name = "TIME", required_unless_present_any = ["endpoints", "like"], conflicts_with = "endpoints")]
    pub rtt: Option<Micros>,
    /// Random variation of the round-trip time, plus or minus
    #[arg(long, value_name = "TIME")]
    pub jitter: Option<Micros>,
    /// fsync latency of the members' disks
    ///
    /// [default: from --endpoints or --like, or measured on this machine]
    #[arg(long, value_name = "TIME")]
    pub fsync: Option<Micros>,
    /// Fault that must not cause an election, such as 'pause for=1s'
    ///
    /// The format is KIND [VALUE] for=TIME, with the other settings of `recorder run --also`. The default target is the
    /// leader. Repeat the option or separate values with ';'.
    #[arg(long, value_name = "FAULT", required = true, value_delimiter = ';', value_parser = parse_disturbance)]
    pub survive: Vec<FaultSpec>,
    /// Time limit for the whole search
    ///
    /// A shorter budget gives a less certain result.
    #[arg(long, value_name = "TIME", default_value = "15m")]
    pub budget: Millis,
    /// Imitate the cluster in this output of `recorder collect`
    ///
    /// Sets the etcd version, number of members, round-trip time and fsync latency. May be repeated.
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
