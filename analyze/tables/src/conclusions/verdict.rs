//! States the findings of a run, or of the repeats of a label.
//!
//! Nothing is measured here: [`findings`] observes, judges and words.

mod conclusion;

use std::collections::{BTreeMap, BTreeSet};

use analyze_measure::model::{Analysis, Pooling};
use analyze_measure::table_row::table_row;
use analyze_read::load::Factors;
use analyze_read::numbers::counted;
use findings::design::with_details;
use findings::{Finding, Harm};

use super::variants::benchmark;
use crate::effects::repeats::Repeats;

table_row! {
    /// The findings of a run or a label.
    pub struct Verdict {
        run: Option<String>, "text", "run folder name; with --by run only";
        repeats: Repeats;
        harm: &'static str, "text", "whether harm was found: yes, no or cannot tell";
        worst: Option<String>, "text", "the quantity with the worst harm, as in the table findings; null without harm";
        headline: String, "text", "the fault, what the clients got, and what else matters most, in at most five sentences";
        sentence: String, "text",
            "all listed findings on one line, the most harmful first; the table findings has their numbers";
    }
    unprinted {
        /// Those of its first run.
        factors: Factors,
        /// In reading order.
        findings: Vec<Finding>,
        /// Its place in the order of harm.
        rank: Harm,
        /// Title and description of each listed finding, and of the circumstances.
        lines: Vec<(String, String)>,
        /// For an experiment without a fault: the label that its latency and throughput are compared with.
        against: Option<String>,
    }
}

impl Verdict {
    /// Returns the run, or the experiment with the number of its runs.
    pub fn title(&self) -> String {
        let Repeats { experiment, runs, leader_changes, .. } = &self.repeats;
        let changed = if *leader_changes > 0 { ", leader changed" } else { "" };
        let details = Vec::from_iter(experiment.details().into_iter().chain([counted(*runs, "run") + changed]));
        self.run.clone().unwrap_or_else(|| with_details(&experiment.label, &details))
    }

    /// Returns the worst harm.
    pub fn harm(&self) -> Option<&Finding> {
        conclusion::worst_harm(&self.findings)
    }
}

/// Returns the verdict on each group of [`Analysis::repeats`].
pub fn by_repeats(analysis: &Analysis, pooling: Pooling) -> Vec<Verdict> {
    let mut benchmarks = BTreeMap::new();
    for sweep in BTreeSet::from_iter(analysis.selected().map(|run| run.factors.sweep.as_deref())) {
        benchmarks.insert(sweep, if pooling == Pooling::Run { Vec::new() } else { benchmark(analysis, sweep) });
    }
    let verdicts = (analysis.repeats(pooling).into_iter())
        .map(|runs| Verdict::new(analysis, &runs, pooling, &benchmarks[&runs[0].factors.sweep.as_deref()]));
    verdicts.collect()
}
