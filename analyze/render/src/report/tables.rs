//! Computes the tables over all runs of a part once, because several sections show the same numbers.

use analyze_measure::model::{Analysis, Pooling};
use analyze_tables::conclusions::summary;
use analyze_tables::conclusions::verdict::{self, Verdict};
use analyze_tables::effects::delta::{self, DeltaRow};
use analyze_tables::effects::severity::crossings::{self, CrossingRow};
use analyze_tables::effects::severity::{self, SeverityRow};
use findings::text::summary::Summary;
use run_folder::manifest::Role;

/// The tables over all runs of a part.
pub struct Tables {
    /// [`delta::rows`] by label.
    pub(super) effects: Vec<DeltaRow>,
    /// The same by run; empty on a page without all runs.
    pub(super) effects_by_run: Vec<DeltaRow>,
    /// The warnings about its ratios.
    pub(super) notes: Vec<String>,
    /// [`severity::rows`].
    pub(super) severity: Vec<SeverityRow>,
    /// [`crossings::rows`].
    pub(super) crossings: Vec<CrossingRow>,

    /// The verdict on each run, likewise.
    pub(super) verdicts_by_run: Vec<Verdict>,
    /// The verdict on each label.
    pub(super) verdicts: Vec<Verdict>,
    /// [`summary::by_sweep`], which has one summary for a part.
    pub(super) summaries: Vec<(Option<String>, Summary)>,
}

impl Tables {
    /// Computes the tables of a part.
    pub fn new(analysis: &Analysis, has_all_runs: bool) -> Self {
        let verdicts = verdict::by_repeats(analysis, Pooling::Repeats);
        Self {
            notes: [delta::warnings(analysis), analysis.reference_warnings()]
                .iter()
                .flatten()
                .map(ToString::to_string)
                .collect(),
            severity: severity::rows(analysis, &severity::USUAL),
            crossings: crossings::rows(analysis, &severity::USUAL, crossings::USUAL_PERCENT),
            verdicts_by_run: if has_all_runs { verdict::by_repeats(analysis, Pooling::Run) } else { Vec::new() },
            summaries: summary::by_sweep(analysis),
            verdicts,
            effects: delta::rows(analysis, Pooling::Repeats, &delta::METRICS),
            effects_by_run: if has_all_runs {
                delta::rows(analysis, Pooling::Run, &delta::METRICS)
            } else {
                Vec::new()
            },
        }
    }

    /// Returns the verdicts, the most harmful experiment first.
    pub(super) fn ranked_verdicts(&self) -> Vec<&Verdict> {
        let mut verdicts: Vec<_> = self.verdicts.iter().collect();
        verdicts.sort_by_key(|verdict| (verdict.factors.role != Role::Experiment, verdict.rank));
        verdicts
    }
}
