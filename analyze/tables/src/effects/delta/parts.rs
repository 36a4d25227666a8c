//! Reduces recordings to one kind or group of their requests, so that these are judged as whole runs are.

use std::borrow::Cow;
use std::collections::BTreeSet;

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::per_run::summary::{Group, Summary};
use findings::PhaseLevels;
use findings::recording::Recording;
use run_folder::phases::Phase;

use crate::effects::has_fault_phase;

/// Some requests of every run.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    /// All of them, as in the verdict.
    Total,
    /// One kind in a group; see [`Group`] for the fields.
    Some { part: String, baseline: String, kind: String },
}

impl Part {
    /// Returns the parts that the selected runs have.
    pub(super) fn list(analysis: &Analysis) -> BTreeSet<Self> {
        let mut parts = BTreeSet::new();
        for run in analysis.selected() {
            for Summary { group, rows } in run.summaries() {
                parts.extend(rows.iter().map(|row| {
                    if is_total(run, &row.kind) {
                        Self::Total
                    } else {
                        Self::Some {
                            part: group.part.clone(),
                            baseline: group.baseline.clone(),
                            kind: row.kind.clone(),
                        }
                    }
                }));
            }
        }
        parts
    }

    pub(super) fn kind<'a>(&'a self, run: &'a RunAnalysis) -> &'a str {
        match self {
            Self::Total => run.main_kind(),
            Self::Some { kind, .. } => kind,
        }
    }

    fn summary<'a>(&self, run: &'a RunAnalysis) -> Option<&'a Summary> {
        match self {
            Self::Total => run.summaries().next(),
            Self::Some { part, .. } => run.summaries().find(|summary| summary.group.part == *part),
        }
    }

    pub(super) fn group<'a>(&self, run: &'a RunAnalysis) -> Option<&'a Group> {
        Some(&self.summary(run)?.group)
    }

    /// Whether the run has these requests, and they are in no other part.
    pub(super) fn has_row(&self, run: &RunAnalysis) -> bool {
        let kind = self.kind(run);
        self.summary(run).is_some_and(|summary| summary.rows.iter().any(|row| row.kind == kind))
            && is_total(run, kind) == (*self == Self::Total)
            && (run.factors.fault.is_none() || has_fault_phase(run))
    }

    /// Returns a recording for each run of the analysis.
    pub(super) fn recordings<'a>(&self, analysis: &'a Analysis) -> Vec<Cow<'a, Recording>> {
        let recordings = analysis.runs().iter().map(|run| {
            let Self::Some { baseline, kind, .. } = self else { return Cow::Borrowed(&*run.results.recording) };
            let summary = self.summary(run).or(run.summaries().find(|summary| summary.group.baseline == *baseline));
            let has_other_size = summary.is_some_and(|summary| summary.group.has_other_size);
            let is_by_outcome = summary.is_some_and(|summary| is_by_outcome(&summary.group));
            let rows = summary.iter().flat_map(|summary| &summary.rows).filter(|row| row.kind == *kind);
            let levels = rows.filter_map(|row| {
                let mut levels = row.levels()?;
                // As a baseline, a group of another size has another throughput.
                let is_other_baseline = has_other_size && row.phase == Phase::All && run.factors.fault.is_none();
                if is_other_baseline || (is_by_outcome && row.outcomes.ok == 0) {
                    levels = PhaseLevels { ops_per_s: None, rate: None, ..levels };
                }
                Some((row.phase, levels))
            });
            Cow::Owned(run.results.recording.with_requests(levels.collect()))
        });
        recordings.collect()
    }
}

/// Whether its requests were chosen by their outcome, so that failures have no throughput by definition.
fn is_by_outcome(group: &Group) -> bool {
    ["outcome", "error"].iter().any(|key| group.keys.column(key).is_ok())
}

fn is_total(run: &RunAnalysis, kind: &str) -> bool {
    run.results.groups.is_empty() && kind == run.main_kind()
}
