//! The arguments of `recorder sweep`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use run_folder::Part;
use run_folder::part::PARTS_MAX;

use super::Places;

pub(super) const SWEEP_HELP: &str = "\
Examples:
  recorder sweep
  recorder sweep --preset quick
  recorder sweep --preset slow-follower --duration 30 --dry-run
  recorder sweep --preset slow-leader --print-plan > mine.toml
  recorder sweep mine.toml --repeat 5
  recorder sweep mine.toml --repeat 5 --resume
  recorder sweep mine.toml --until 'p99 ±10%'
  recorder sweep mine.toml --repeat 10 --part 3/10
  recorder sweep mine.toml --repeat 10 --parts 10 --print slurm > mine.sbatch

Exit codes:
  0    every run of the plan is finished
  1    some run failed; the others are finished, and --resume tries the failed ones again
  2    a wrong argument or plan; nothing was recorded
  3    this machine lacks something that the runs need; what is finished is kept
  4    --until: every run is finished, but some effect is known less exactly, or none could be measured
  130  a signal ended the sweep; --resume goes on with it";

/// `recorder sweep`.
#[derive(Debug, Clone, Args)]
pub struct SweepCommand {
    /// The plan, a TOML file [default: the preset slow-follower-short]
    #[arg(value_name = "PLAN.toml", conflicts_with = "preset")]
    pub plan: Option<PathBuf>,
    /// A plan that comes with the recorder
    #[arg(long, value_enum)]
    pub preset: Option<Preset>,
    /// How often each run is repeated, each time in an order of its own [default: the plan's, else 1]. With --until: at most [default: 30]
    #[arg(long, value_name = "N")]
    pub repeat: Option<u32>,
    /// Repeat the runs, 5 times or more, until the 95 % interval of each experiment's effect is this narrow, as in 'p99 ±10%'. Also p50, p90, p99.9 and throughput
    #[arg(long, value_name = "AIM")]
    pub until: Option<String>,
    /// Length of each run, in place of the plan's
    #[arg(long, value_name = "TIME")]
    pub duration: Option<String>,
    /// Seed for the order of the runs and their random numbers [default: the plan's, else random]
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Run all on one cluster instead of a fresh one each
    #[arg(long)]
    pub reuse_cluster: bool,
    /// Show the runs and the time they take, and record nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Write the plan to standard output, to be changed and kept, and record nothing
    #[arg(long, conflicts_with_all = ["dry_run", "duration", "repeat", "until", "seed", "resume", "reuse_cluster"])]
    pub print_plan: bool,
    /// Make one part of the sweep, as in 3/10. The same command continues it after an interruption. Make the other parts on other machines, with the same plan and options
    #[arg(long, value_name = "K/N", conflicts_with_all = ["until", "print_plan", "force"])]
    pub part: Option<Part>,
    /// With --print: number of parts
    #[arg(long, value_name = "N", requires = "print", value_parser = clap::value_parser!(u32).range(1..=i64::from(PARTS_MAX)))]
    pub parts: Option<u32>,
    /// Print a job file that makes the sweep in --parts parts, and record nothing
    #[arg(long, value_enum, value_name = "SCHEDULER", requires = "parts", conflicts_with_all = ["part", "dry_run", "until", "print_plan", "resume"])]
    pub print: Option<Scheduler>,
    /// Go on with the newest sweep of this plan in DIR: what is finished is kept, everything else is run
    #[arg(long)]
    pub resume: bool,
    /// With --resume: continue although the plan has changed. Without: start a new sweep although this plan has an unfinished one
    #[arg(long)]
    pub force: bool,
    /// Begin a sweep of more than 12 hours without asking
    #[arg(long)]
    pub yes: bool,
    /// Places that the runs need on this machine.
    #[command(flatten)]
    pub places: Places,
}

/// What makes the parts of a sweep.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Scheduler {
    /// An array of Slurm jobs
    Slurm,
    /// GNU parallel, over SSH
    Parallel,
    /// An indexed Job of Kubernetes
    Kubernetes,
}

/// Plans that come with the recorder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Preset {
    /// One follower loses or delays packets, its clients stay with it: 24 runs, controls and baselines
    SlowFollower,
    /// The same with runs of 15 s instead of 2 minutes: about ten minutes in all
    SlowFollowerShort,
    /// The leader delays packets, clients ask all members: 12 runs, controls and baselines
    SlowLeader,
    /// As the older scripts had it: ten clients inside the slow follower's network, each waiting for its answers; 40 runs, controls and baselines
    SlowFollowerStudy,
    /// The same on the leader, with clients in a place of their own
    SlowLeaderStudy,
    /// One delay, by target, affected traffic and where the clients are: 18 runs, controls and baselines
    Placement,
    /// A follower that pauses for 10 s, with etcd 3.5, 3.6 and 3.7, which must be installed: 3 runs
    Versions,
    /// A defragmentation of 1 and 2 GB on the leader, on a follower, and after the leadership moved: 6 runs
    Maintenance,
    /// The etcd experiment of "One-Size-Fits-None" (NSDI 2025), by where the clients are: 78 runs, controls and baselines
    Paper,
    /// A follower with a delay and two levels of loss, a baseline and two controls: under two minutes
    Quick,
}
