//! The arguments of `recorder torture`.

use clap::Args;

use super::Places;
use crate::system::units::Millis;

pub(super) const TORTURE_HELP: &str = "\
Examples:
  recorder torture --seed 1
  recorder torture --seed 1 --timelines 3 --length 20s --dry-run

A timeline is a run with one to three faults of all kinds that work on this machine, each with its own window, strength, shape and \
target, while clients write, read and compare 100 times a second. It passes when every fault was confirmed and removed, and at the \
end all members answer, agree on a leader, and operations succeed. \"back after\" is the time from the end of the last fault until \
all members reported that leader. The runs are a sweep: analyze check --sweep latest says whether every answer was right.

Exit codes:
  0    every timeline passed
  1    a timeline failed; the reason and the command that repeats it are below the table
  2    a wrong argument; nothing was recorded
  3    this machine lacks something that the runs need; what was recorded before is kept
  130  a signal ended it; what was recorded is kept and shown";

/// `recorder torture`.
#[derive(Debug, Clone, Args)]
pub struct TortureCommand {
    /// Source of the timelines: the same seed makes the same ones on the same machine [default: random]
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Number of timelines; their first faults take all kinds in turn
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub timelines: u32,
    /// Length of each, at least 10 s; the last 5.5 s are for the cluster to come back
    #[arg(long, value_name = "TIME", default_value = "12s")]
    pub length: Millis,
    /// Show the timelines and the commands that make them, and record nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Places that the runs need on this machine.
    #[command(flatten)]
    pub places: Places,
}
