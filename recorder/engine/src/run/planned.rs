//! A run as the engine receives it.

use std::path::PathBuf;

use run_folder::RunSpec;
use run_folder::manifest::SweepPlace;

/// A run spec with its paths on this machine.
#[derive(Debug, Clone)]
pub struct PlannedRun {
    /// The subcommand that it comes from, as in `slow-leader`.
    pub command: String,
    /// The run's spec.
    pub spec: RunSpec,
    /// The folder in which the run folder is created.
    pub results: PathBuf,
    /// The folder for members' data, which all recorders share: each run has a subfolder.
    pub data_folder: PathBuf,
    /// Whether the members' logs and metrics are saved as text too.
    pub keep_raw: bool,
    /// Its position in a sweep.
    pub sweep: Option<SweepPlace>,
    /// Name of the run folder that it reproduces.
    pub reproduces: Option<String>,
    /// Where filled databases are kept for other runs.
    pub filled_databases: Option<PathBuf>,
    /// Whether the run folder is temporary and removed with the command.
    pub is_temporary: bool,
    /// Whether the user chose the congestion control, so that the run must not start with another one.
    pub requires_congestion_control: bool,
    /// Whether its faults are independent trials, so that one that is not confirmed does not spoil the others.
    pub has_independent_faults: bool,
    /// Whether it is one of the runs of `recorder bench`.
    pub is_benchmark: bool,
    /// Whether earlier repeats of it were recorded, which must not pass for all of them.
    pub follows_repeats: bool,
    /// The room in the database for later runs without which this one is useless.
    pub later_bytes: u64,
}

impl PlannedRun {
    /// Whether its rate is a share of a capacity that has yet to be measured.
    pub fn lacks_capacity(&self) -> bool {
        self.spec.workload.load.is_some() && self.spec.workload.rate_per_s.is_none()
    }
}
