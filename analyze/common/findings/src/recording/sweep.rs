//! Judges the runs of a sweep for its closing lines.

use std::cmp::Reverse;

use run_folder::Manifest;

use super::{Recording, Study};
use crate::claims::{Basis, Evidence};
use crate::compare::design::{
    Design, ExperimentName, Factors, Pooling, RunFacts, assign_sections, is_clearest_by_strength, name_experiments,
};
use crate::compare::{AbsentRun, Contrast, Finding, Scale};
use crate::observe::Quantity;
use crate::text::summary::Summary;
use crate::text::{self, Headline, interference};

/// What the recorder says about a run or an experiment.
#[derive(Debug)]
pub struct RunVerdict {
    /// In reading order.
    pub findings: Vec<Finding>,
    /// The sentences, and the lines that follow the findings.
    pub headline: Headline,
    /// What in the setup limited the runs.
    pub notes: Vec<String>,
}

/// The finished runs of a sweep, without those that measure its capacity.
#[derive(Debug)]
pub struct Sweep {
    runs: Vec<Recording>,
    names: Vec<ExperimentName>,
    design: Design,
}

impl Sweep {
    /// Orders the runs as the analyzer does.
    pub fn new(runs: Vec<Recording>) -> Self {
        let mut runs: Vec<_> = runs.into_iter().map(|run| (Factors::new(&run.manifest, &run.faults), run)).collect();
        assign_sections(runs.iter_mut().map(|(factors, _)| factors));
        runs.sort_by(|(own, a), (other, b)| own.reading_order(other).then_with(|| a.name.cmp(&b.name)));
        let facts = runs.iter().map(|(factors, run)| RunFacts {
            factors: factors.clone(),
            elections: run.elections,
            is_selected: true,
        });
        Self {
            design: Design::new(facts.collect()),
            names: name_experiments(runs.iter().map(|(factors, _)| factors)),
            runs: runs.into_iter().map(|(_, run)| run).collect(),
        }
    }

    fn study(&self) -> Study<'_> {
        Study::new(&self.design, self.runs.iter())
    }

    /// See [`is_clearest_by_strength`].
    pub fn is_clearest_by_strength(&self) -> bool {
        is_clearest_by_strength((0..self.runs.len()).map(|run| self.design.factors(run)))
    }

    /// Summarises the runs as `analyze verdict --by sweep` does, except that wrong answers were not looked for.
    pub fn summary(&self, absent: &[AbsentRun]) -> Summary {
        let study = self.study();
        let experiments = self.design.groups(Pooling::Repeats).into_iter().map(|repeats| {
            let is_incomplete = absent.iter().any(|run| run.may_repeat(self.design.factors(repeats[0])));
            study.judge(&repeats, self.names[repeats[0]].within_sweep(), is_incomplete)
        });
        Summary::new(&experiments.collect::<Vec<_>>(), absent)
    }

    /// Returns the logarithm of an experiment's effect on a quantity, with the variation of its repeats. Repeats with a
    /// leader change are judged apart from the others; the larger group counts.
    ///
    /// # Errors
    /// With the reason, if the repeats give no interval.
    pub fn measure_effect(&self, label: &str, quantity: Quantity) -> Result<Contrast, &'static str> {
        let mut groups = self.design.groups(Pooling::Repeats);
        groups.retain(|repeats| self.design.factors(repeats[0]).label == label);
        let repeats = groups.into_iter().min_by_key(|repeats| Reverse(repeats.len())).unwrap_or_default();
        if repeats.len() < 2 {
            return Err("fewer than two of its runs have finished");
        }
        let finding = self.study().effect(&repeats, quantity).finding;
        let has_fault = self.design.factors(repeats[0]).fault.is_some();
        if !has_fault || finding.level.as_ref().is_none_or(|level| level.runs() < 2) {
            return Err("it has no fault, or the fault is too short to measure");
        }
        let Some(reference) = finding.reference.as_ref().filter(|reference| reference.runs() >= 2) else {
            return Err("fewer than two comparable baselines (runs without a fault or an election) have finished");
        };
        if finding.is_lower_bound() || reference.is_lower_bound() {
            return Err("too many requests were not acknowledged, so only a lower bound is known");
        }
        finding.contrast(Scale::Logarithm).ok_or("nothing was acknowledged in some of the runs being compared")
    }

    /// Judges the run with this manifest by itself.
    pub(super) fn judge_run(&self, manifest: &Manifest, unused_baseline: Option<&str>) -> Option<RunVerdict> {
        let run = self.runs.iter().position(|run| run.manifest == *manifest)?;
        let basis = if manifest.spec.fault.is_some() { Basis::Fault } else { Basis::Whole(None) };
        let study = self.study();
        let assessment = study.assess_on(basis, &[run]);
        let evidence = Evidence { unused_baseline, ..study.evidence(&[run], &assessment, basis) };
        let headline = study.headline(&[run], &evidence);
        Some(RunVerdict { headline, findings: assessment.findings, notes: limit_notes(&self.runs[run..=run]) })
    }

    /// Returns what limits comparisons between the runs.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        let study = self.study();
        let different_loads = text::load::describe_differences(self.runs.iter().map(|run| &run.manifest));
        let distant_baselines = (0..self.runs.len()).find_map(|run| {
            interference::distant_baselines(&self.runs[run].manifest, &study.baseline_manifests(&[run]))
        });
        different_loads.into_iter().chain(distant_baselines)
    }

    /// Says what in the setup limited the runs.
    pub fn notes(&self) -> Vec<String> {
        limit_notes(&self.runs)
    }
}

fn limit_notes(runs: &[Recording]) -> Vec<String> {
    text::limits::notes(runs.iter().filter_map(|run| Some((run.manifest.spec.label.as_str(), run.limit?))))
}
