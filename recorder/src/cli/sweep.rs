//! The arguments of `recorder sweep`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use itertools::Itertools;
use recorder_system::error::{Error, Result};
use run_folder::part::PARTS_MAX;
use run_folder::units::Quantity;
use run_folder::{Part, SweepManifest};

use super::Places;
use super::lists::TypedOptions;

pub(super) const SWEEP_HELP: &str = "\
Advanced examples:
  recorder sweep --preset slow-follower --duration 30 --dry-run
  recorder sweep quick --target leader,follower --rate 50
  recorder sweep --rtt 2ms,70ms,150ms --fault none
  recorder sweep --tls on,off --fault none
  recorder sweep --fault pause --target leader --for 2s --etcd-flag election-timeout=1s,2.5s
  recorder sweep plan.toml --repeat 5 --resume
  recorder sweep plan.toml --until 'p99 ±10%'
  recorder sweep plan.toml --repeat 10 --part 3/10
  recorder sweep plan.toml --repeat 10 --parts 10 --print slurm > plan.sbatch

A sweep records the runs of a plan, together with baselines (no fault) and controls (a fault that \
should have no effect). Lists give every combination.

--fault keeps only these kinds of fault. One that the plan lacks gets the timing and the clients of the plan's first \
fault, and `none` compares settings without a fault. The values of reorder and gemodel contain commas, so separate \
these with ';'. --rate and --concurrency replace the plan's load as a whole.

Without a plan or a preset, clients send 200 puts a second to the fault's target, or without a fault to all members. \
--fault with a setting that is not at its default records only that question: the fault in the middle of each run, without \
controls. Baselines are then recorded only with --at 0.

Exit codes:
  0    all runs finished
  1    some runs failed; use --resume to retry them
  2    invalid arguments or plan; nothing was recorded
  3    a requirement is missing on this machine; finished runs are kept
  4    --until: all runs finished, but the precision was not reached or no effect was measurable
  130  interrupted by a signal; use --resume to continue";

/// `recorder sweep`.
#[derive(Debug, Clone, Args)]
pub struct SweepCommand {
    /// The options of `recorder run`. It comes first, because clap consumes the others as it reads them.
    #[command(flatten)]
    pub typed: TypedOptions,
    /// Plan file, preset, or with --resume the id of a sweep [default: slow-follower-short]
    #[arg(value_name = "PLAN.toml", conflicts_with = "preset")]
    pub plan: Option<PathBuf>,
    /// Values of a list that were separated by spaces, for a better error than clap's.
    #[arg(hide = true)]
    pub strays: Vec<String>,
    /// Built-in plan: quick, leader-or-follower, versions, ...
    #[arg(long, value_enum)]
    pub preset: Option<Preset>,
    /// Number of times to record each run [default: from the plan, or 1]
    ///
    /// Each repeat uses a new random order. With --until, this is the maximum, and defaults to 30.
    #[arg(long, value_name = "N")]
    pub repeat: Option<u32>,
    /// Add repeats until results are this precise, as in 'p99 ±10%'
    ///
    /// The precision applies to the 95 % confidence interval of each fault's effect. The metric can be p50, p90, p99,
    /// p99.9 or throughput. At least 5 repeats are recorded.
    #[arg(long, value_name = "AIM")]
    pub until: Option<String>,
    /// Seed for the order of the runs and their random numbers [default: from the plan, or random]
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Record N runs at a time, each on separate CPUs [default: 1]
    ///
    /// All runs get equally many CPUs, also after --resume. This needs the sandbox, and runs with a light load.
    #[arg(long, value_name = "N", default_value_t = 1, hide_default_value = true, value_parser = clap::builder::RangedU64ValueParser::<usize>::new().range(1..=1024))]
    pub jobs: usize,
    /// Use one cluster for all runs instead of a new one for each
    #[arg(long)]
    pub reuse_cluster: bool,
    /// Do not record a run again when other programs have disturbed it
    ///
    /// By default such runs get a second attempt, for up to a quarter of the sweep's time; --resume records the rest.
    #[arg(long, env = "LAGGARD_KEEP_DISTURBED", value_parser = clap::builder::FalseyValueParser::new())]
    pub keep_disturbed: bool,
    /// List the runs and the estimated time without recording
    #[arg(long)]
    pub dry_run: bool,
    /// Print the plan as TOML, to save and edit, without recording
    #[arg(long, conflicts_with_all = ["dry_run", "until", "reuse_cluster"])]
    pub print_plan: bool,
    /// Record only part of the repeats: 3/10 is part 3 of 10
    ///
    /// Record the other parts on other machines, with the same plan and options. To resume an interrupted part, run the
    /// same command again.
    #[arg(long, value_name = "K/N", conflicts_with_all = ["until", "print_plan", "force"])]
    pub part: Option<Part>,
    /// Number of jobs that --print splits the sweep into
    #[arg(long, value_name = "N", requires = "print", value_parser = clap::value_parser!(u32).range(1..=i64::from(PARTS_MAX)))]
    pub parts: Option<u32>,
    /// Print a job file that splits the sweep into --parts jobs, without recording
    #[arg(long, value_enum, value_name = "SCHEDULER", requires = "parts", conflicts_with_all = ["part", "dry_run", "until", "print_plan", "resume"])]
    pub print: Option<Scheduler>,
    /// Continue a sweep with its options, keeping its finished runs
    ///
    /// Give the sweep's id, or type its command again; otherwise it continues the unfinished one. It also records added
    /// repeats and values, and replaces runs that failed, were disturbed, were excluded or cannot be read.
    #[arg(long)]
    pub resume: bool,
    /// Start a new sweep even if this command has left an unfinished one; with --resume, continue even if runs of the plan were
    /// changed or removed
    #[arg(long)]
    pub force: bool,
    /// Do not ask for confirmation if the sweep takes more than 12 hours
    #[arg(long)]
    pub yes: bool,
    /// Places that the runs need on this machine, once the sweep is defined.
    #[arg(skip)]
    pub places: Places,
    /// The sweep that `--resume` continues, once it is found.
    #[arg(skip)]
    pub earlier: Option<SweepManifest>,
}

impl SweepCommand {
    /// Takes the words that are not options: a plan, a preset or a sweep, or what was typed by mistake.
    pub(crate) fn take_words(&mut self) -> Vec<PathBuf> {
        let others = std::mem::take(&mut self.strays).into_iter().chain(self.typed.take_stray());
        self.plan.take().into_iter().chain(others.map(PathBuf::from)).collect()
    }

    /// Sets the plan to the only word. Others are usually the values of a list that were separated by spaces.
    pub(crate) fn set_plan(&mut self, mut words: Vec<PathBuf>) -> Result<()> {
        let is_value =
            |word: &PathBuf| !word.exists() && word.to_string_lossy().trim_end_matches(',').parse::<Quantity>().is_ok();
        if self.preset.is_none() && words.first().is_some_and(|word| !is_value(word)) {
            self.plan = Some(words.remove(0));
        }
        let strays: Vec<_> = words.iter().map(|word| word.display().to_string()).collect();
        let Some(first) = strays.first() else { return Ok(()) };
        let list = match self.typed.options.get("value").last() {
            Some(value) => format!(
                "--value {}",
                [value].into_iter().chain(&strays).map(|text| text.trim_end_matches(',')).join(",")
            ),
            None => "--nodes 3,5,7".to_owned(),
        };
        Err(Error::usage(format!("unexpected argument {first:?}"))
            .hint(format!("separate the values of a list with commas and no spaces, as in {list}")))
    }
}

/// What makes the parts of a sweep.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Scheduler {
    /// A Slurm job array
    Slurm,
    /// GNU parallel, over SSH
    Parallel,
    /// A Kubernetes indexed Job
    Kubernetes,
}

/// Plans that come with the recorder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Preset {
    /// Packet loss or delay on the follower that clients use: 24 runs, plus baselines and controls
    SlowFollower,
    /// Like slow-follower, with runs of 25 s instead of 2 minutes: under 15 minutes in total
    SlowFollowerShort,
    /// Packet delay on the leader, with clients using all members: 12 runs, plus baselines and controls
    SlowLeader,
    /// Ten closed-loop clients that share a follower's slow network link: 40 runs, plus baselines and controls
    SlowFollowerStudy,
    /// Like slow-follower-study, with a slow leader and clients that do not share its link
    SlowLeaderStudy,
    /// The same delays on the leader and on a follower, with closed-loop clients that use all members, avoid the slow one,
    /// or each stay with one: four repeats in under 8 minutes
    LeaderOrFollower,
    /// A fixed delay, varying the target, affected traffic and client location: 18 runs, plus baselines and controls
    Placement,
    /// A follower that pauses for 10 s, with etcd 3.5, 3.6 and 3.7, which must be installed: 3 runs
    Versions,
    /// Defragmentation of a 1 or 2 GB database on the leader, on a follower, and after a leadership transfer: 6 runs
    Maintenance,
    /// The etcd experiment from "One-Size-Fits-None" (NSDI 2025), with different client locations: 78 runs, plus
    /// baselines and controls
    Paper,
    /// One delay and two packet loss rates on a follower, plus a baseline and two controls: under two minutes
    Quick,
}
