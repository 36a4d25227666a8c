//! Interference: load on the machine during a run that was not Laggard's. A run with any is called *disturbed*.

use serde::{Deserialize, Serialize};

/// What the recorder measured of the machine's other load.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Interference {
    /// Number of CPUs that were watched.
    pub cpus: usize,
    /// Whether the disk with the members' data was watched too.
    pub is_disk_measured: bool,
    /// The periods in which a load exceeded its threshold, in order of their start.
    pub episodes: Vec<Episode>,
}

/// Consecutive samples in which one kind of load exceeded its threshold.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Episode {
    /// The kind of load.
    pub resource: Resource,
    /// Start of the first sample, in nanoseconds after the run's time 0.
    pub from_ns: i64,
    /// End of the last sample.
    pub to_ns: i64,
    /// Mean load: CPUs, or bytes per second for the disk.
    pub mean: f64,
}

/// A kind of load.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Resource {
    /// CPU time of other processes.
    Cpu,
    /// CPU time that the hypervisor gave to other machines.
    Steal,
    /// Other reads and writes on the disk with the members' data.
    Disk,
}

impl Interference {
    /// Whether any load exceeded its threshold.
    pub fn is_disturbed(&self) -> bool {
        !self.episodes.is_empty()
    }

    /// Returns the total length of the episodes.
    pub fn length_ns(&self) -> i64 {
        self.episodes.iter().map(Episode::length_ns).fold(0, i64::saturating_add)
    }
}

impl Episode {
    /// Returns its length.
    pub fn length_ns(&self) -> i64 {
        self.to_ns.saturating_sub(self.from_ns)
    }
}
