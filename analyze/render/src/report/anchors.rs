//! The addresses of experiments and runs within a page. They depend only on names, so they can be sent to others.

use std::collections::HashMap;
use std::sync::Arc;

use analyze_measure::model::RunAnalysis;

use super::Part;

/// The anchors of a part.
pub(super) struct Anchors {
    /// Starts its anchors; empty if the page has only one part.
    pub(super) prefix: String,
    /// The anchor of each experiment, by its name and by the names of its runs.
    pub(super) experiments: Arc<HashMap<String, String>>,
    /// The anchors of the runs that have a section.
    runs: HashMap<String, String>,
}

impl Anchors {
    pub(super) fn new(part: &Part, prefix: String) -> Self {
        let mut experiments = HashMap::new();
        for run in part.runs() {
            let name = run.experiment.within_sweep();
            let anchor = format!("{prefix}experiment-{}", encode(&name));
            experiments.extend([run.name().to_owned(), part.names.apply(&name), name].map(|key| (key, anchor.clone())));
        }
        let runs = part.detailed_runs().map(|run| (run.name().to_owned(), run_anchor(run))).collect();
        Self { prefix, experiments: Arc::new(experiments), runs }
    }

    pub(super) fn experiment_anchor(&self, run: &RunAnalysis) -> &str {
        &self.experiments[run.name()]
    }

    /// Returns the anchor of the longest name that a heading begins with, as in `loss5_mid, leader changed`. A run without
    /// a section leads to its experiment.
    pub(super) fn find(&self, heading: &str) -> Option<String> {
        let ends = heading.rmatch_indices([' ', ',', ':', '\n']).map(|(end, _)| end);
        let mut names = [heading.len()].into_iter().chain(ends).map(|end| &heading[..end]);
        names.find_map(|name| self.runs.get(name).or_else(|| self.experiments.get(name))).cloned()
    }
}

pub(super) fn run_anchor(run: &RunAnalysis) -> String {
    format!("run-{}", encode(run.name()))
}

/// Leaves only characters that need no escaping in HTML or in a URL. Different names stay different.
fn encode(name: &str) -> String {
    let parts = name.bytes().map(|byte| match byte {
        b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'_' | b'-' | b'.' => char::from(byte).to_string(),
        b' ' => "+".to_owned(),
        _ => format!("~{byte:02X}"),
    });
    parts.collect()
}
