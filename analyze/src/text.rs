//! Formats tables for the terminal, one module per table. Reports show the same text tables.

mod answers;
pub(crate) mod app;
pub(crate) mod causes;
pub mod cdf;
pub(crate) mod check;
pub mod compare;
pub mod compare_sets;
pub(crate) mod compare_values;
pub mod delta;
pub(crate) mod detection;
pub(crate) mod diagnosis;
pub(crate) mod differences;
pub(crate) mod etcd;
pub(crate) mod finding_rows;
pub(crate) mod gate;
pub(crate) mod levels;
pub(crate) mod overview;
pub mod placement;
pub(crate) mod recovery;
pub(crate) mod runs;
pub(crate) mod samples;
pub mod severity;
pub mod summary;
pub(crate) mod timeouts;
pub(crate) mod verdict;
pub(crate) mod workload;

/// Returns the note below a table that shows only the totals, which have these kinds.
fn describe_totals<'a>(kinds: impl Iterator<Item = &'a str>) -> String {
    format!("kind of operation: {}", kinds.reduce(|a, b| if a == b { a } else { "all" }).unwrap_or_default())
}

/// Returns what follows a name in a text that has several sweeps.
fn sweep_suffix(sweep: Option<&str>, has_several: bool) -> String {
    sweep.filter(|_| has_several).map_or(String::new(), |sweep| format!(" (sweep {sweep})"))
}
