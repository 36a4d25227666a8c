//! The sections of a part.

mod app;
pub(super) mod appendix;
mod experiment;
mod results;
mod runs;
mod summary;

use maud::Markup;

use super::Part;
use super::figures::Numbers;
use crate::Result;

/// Makes the content of a section; `None` if the runs have no data for it.
type Make = fn(&Part, &Numbers) -> Result<Option<Markup>>;

/// The sections of a part in reading order, with their anchors and titles.
pub(super) const OF_A_PART: &[(&str, &str, Make)] = &[
    ("short", "In short", summary::section),
    ("verdicts", "Verdicts", results::verdicts),
    ("experiment", "The experiment", experiment::section),
    ("app", "The application", app::section),
    ("effects", "What the faults changed", results::effects),
    ("severity", "Severity and the danger zone", results::severity),
    ("detection", "Detection", results::detection),
    ("recovery", "Recovery and availability", results::recovery),
    ("causes", "What members showed", results::causes),
    ("checks", "Checks", results::checks),
    ("levels", "Levels", results::levels),
    ("throughput", "Throughput over time", results::throughput),
    ("latency", "Latency over time", results::latency),
    ("distribution", "Distribution of response time", results::distribution),
    ("members", "What the members did", results::members),
    ("runs", "Every run, with its evidence", runs::section),
];
