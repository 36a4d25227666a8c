//! Judges the repeats of an experiment in every way: as a whole, by group of requests, and by stretch.

use super::split::{ReferenceSource, judge_by_role};
use super::{Finding, Reference, Split, StretchFindings, assess, standing_failures, stretches, watches};
use crate::observe::groups::RunGroups;
use crate::observe::{Observations, Quantity};

/// What the repeats of an experiment show.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Assessment {
    /// In [`Finding::reading_order`].
    pub findings: Vec<Finding>,
    /// In order of time; empty if the same faults were in force throughout.
    pub(crate) stretches: Vec<StretchFindings>,
    /// Whether requests may be in the wrong phase in any repeat.
    pub(crate) has_uncertain_phases: bool,
}

impl Assessment {
    /// Judges repeats. `groups` are those of each run, `baseline_groups` are needed only for runs without a time before
    /// their fault, and `noise` is as for [`assess`].
    pub fn new(
        runs: &[Observations],
        reference: Reference<'_>,
        groups: &[&RunGroups],
        baseline_groups: &[&RunGroups],
        noise: impl Fn(Quantity) -> Option<f64> + Copy,
    ) -> Self {
        let mut findings = assess(runs, reference, noise);
        if let Some(source @ ReferenceSource::Before) = ReferenceSource::choose(groups, baseline_groups) {
            standing_failures::withdraw_harm(&mut findings, &judge_by_role(groups, source));
        }
        findings.extend(watches::assess(groups, baseline_groups));
        if let Some(split) = Split::find(groups, baseline_groups, noise) {
            findings = split.add_to(findings);
        }
        let stretches = stretches::assess(runs, reference, noise);
        let has_uncertain_phases = runs.iter().any(|run| run.has_uncertain_phases);
        Self { findings: stretches::apply(findings, &stretches), stretches, has_uncertain_phases }
    }

    /// Restores the reading order after answers have changed.
    pub(crate) fn sort(&mut self) {
        self.findings.sort_by(Finding::reading_order);
        self.stretches.iter_mut().for_each(|stretch| stretch.findings.sort_by(Finding::reading_order));
    }

    /// Relates leader changes to all of an experiment's repeats, because those with one are judged apart from the others.
    pub fn among_repeats(mut self, repeats: usize) -> Self {
        let changes = self.findings.iter_mut().find(|finding| finding.quantity == Quantity::LEADER_CHANGES);
        if let Some(level) = changes.and_then(|changes| changes.level.as_mut()) {
            level.repeats = repeats;
        }
        self
    }
}
