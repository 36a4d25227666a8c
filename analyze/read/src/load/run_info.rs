//! Describes a run for the tables.

use run_folder::phases::Phases;

/// What tables need to know about a run besides its rows.
#[derive(Debug, Clone, PartialEq)]
pub struct RunInfo {
    /// Name of the run folder: the run's identity.
    pub run: String,
    /// The run's label; repeats share it.
    pub label: String,
    /// The phases.
    pub phases: Phases,
    /// Timeout of an operation, counted from its intended start, in milliseconds; 0 where that is not known.
    pub deadline_ms: f64,
    /// Names of the members, by index.
    pub members: Vec<String>,
}

impl RunInfo {
    /// Returns the name of a leader by index, which may be outside the members.
    pub fn leader_name(&self, index: usize) -> String {
        self.members.get(index).cloned().unwrap_or_else(|| run_folder::leaders::outside_name(index, self.members.len()))
    }
}
