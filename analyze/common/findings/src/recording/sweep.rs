//! Judges the runs of a sweep for its closing lines.

use run_folder::Manifest;

use super::{Recording, Study};
use crate::claims::{Basis, Evidence};
use crate::compare::design::{
    Design, ExperimentName, Factors, Pooling, RunFacts, assign_sections, is_clearest_by_strength, name_experiments,
};
use crate::compare::{AbsentRun, Finding};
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
