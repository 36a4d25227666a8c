//! The arguments of `recorder torture`.

use clap::Args;
use recorder_system::units::Millis;

use super::Places;

pub(super) const TORTURE_HELP: &str = "\
A timeline is a run in a sandbox with one to three faults, chosen from all kinds that this machine supports. Each has \
a random start, duration, strength, shape and target. Clients send 100 writes, reads and transactions per second.

A timeline passes if every fault was confirmed and removed, and afterwards all members respond and agree on a leader, \
and operations succeed. \"recovery time\" is the time from the end of the last fault until all members reported that \
leader. To verify the responses too, run `analyze check --sweep latest`.

Exit codes:
  0    all timelines passed
  1    a timeline failed; the reason and a command to repeat it are shown below the table
  2    invalid arguments; nothing was recorded
  3    a requirement is missing on this machine; earlier runs are kept
  130  interrupted by a signal; partial results are kept and shown";

/// `recorder torture`.
#[derive(Debug, Clone, Args)]
pub struct TortureCommand {
    /// Seed for the random faults [default: random]
    ///
    /// The same seed generates the same faults on the same machine.
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Number of runs, each with one to three faults
    ///
    /// The first fault of each run cycles through all fault types.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub timelines: u32,
    /// Length of each run, at least 10s
    ///
    /// The last 5.5 s are reserved for recovery.
    #[arg(long, value_name = "TIME", default_value = "12s")]
    pub length: Millis,
    /// Print the command for each run without recording
    #[arg(long)]
    pub dry_run: bool,
    /// Places that the runs need on this machine.
    #[command(flatten)]
    pub places: Places,
}
