//! Formats tables for the terminal, one module per table. Reports show the same text tables.

mod answers;
pub mod app;
pub mod causes;
pub mod cdf;
pub mod check;
pub mod compare;
pub mod delta;
pub mod detection;
pub mod diagnosis;
pub mod differences;
pub mod etcd;
pub mod finding_rows;
pub mod gate;
pub mod levels;
pub mod overview;
pub mod placement;
pub mod recovery;
pub mod runs;
pub mod samples;
pub mod severity;
pub mod summary;
pub mod timeouts;
pub mod verdict;
pub mod workload;

/// Returns what follows a name in a text that has several sweeps.
fn sweep_suffix(sweep: Option<&str>, has_several: bool) -> String {
    sweep.filter(|_| has_several).map_or(String::new(), |sweep| format!(" (sweep {sweep})"))
}
