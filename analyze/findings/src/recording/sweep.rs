//! Judges the runs of a sweep for its closing lines. It uses the [`Design`] that `analyze verdict` uses, so that both
//! state an effect with the same certainty.

use std::collections::BTreeSet;

use run_folder::Manifest;

use super::Recording;
use crate::claims::{Basis, Evidence, RunContext, is_all_clear};
use crate::judge::design::{
    Design, Elections, ExperimentName, PhaseValues, Pooling, RatioTo, RunFacts, RunId, assign_sections,
    is_clearest_by_strength, name_experiments,
};
use crate::judge::overview::Experiment;
use crate::judge::{AbsentRun, Assessment, Finding, JudgedExperiment, Reference, pool_baselines};
use crate::observe::{Observations, Quantity};
use crate::text::fault::describe_faults;
use crate::text::summary::Summary;
use crate::text::{self, Headline, Subject, interference};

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
    /// Orders the runs by their labels.
    pub fn new(mut runs: Vec<Recording>) -> Self {
        assign_sections(runs.iter_mut().map(|run| &mut run.factors));
        runs.sort_by(|a, b| a.factors.label_order(&b.factors));
        let facts = runs.iter().map(|run| RunFacts {
            factors: run.factors.clone(),
            elections: run.members.elections,
            is_selected: true,
        });
        Self {
            design: Design::new(facts.collect()),
            names: name_experiments(runs.iter().map(|run| &run.factors)),
            runs,
        }
    }

    /// See [`is_clearest_by_strength`].
    pub fn is_clearest_by_strength(&self) -> bool {
        is_clearest_by_strength(self.runs.iter().map(|run| &run.factors))
    }

    /// Summarises the runs. Their findings lack wrong answers and recovery, so it speaks only of harm to requests.
    pub fn summary(&self, absent: &[AbsentRun]) -> Summary {
        let experiments = self.design.groups(Pooling::Repeats).into_iter().map(|repeats| {
            let assessment = self.assess(&repeats).among_repeats(self.design.count_repeats(repeats[0]));
            JudgedExperiment {
                experiment: self.experiment(&repeats),
                is_all_clear: is_all_clear(&assessment),
                findings: assessment.findings,
                kind: self.runs[repeats[0]].kind,
                manifests: self.map(&repeats, |run| &run.manifest),
                observations: self.map(&repeats, Recording::observe_as_variant),
            }
        });
        Summary::new(&experiments.collect::<Vec<_>>(), absent)
    }

    /// Judges the run with this manifest by itself.
    pub(super) fn judge_run(&self, manifest: &Manifest, unused_baseline: Option<&str>) -> Option<RunVerdict> {
        let run = self.runs.iter().position(|run| run.manifest == *manifest)?;
        Some(self.verdict(&[run], self.assess(&[run]), unused_baseline))
    }

    fn verdict(&self, repeats: &[RunId], assessment: Assessment, unused_baseline: Option<&str>) -> RunVerdict {
        let Recording { manifest, faults, kind, .. } = &self.runs[repeats[0]];
        let basis = if manifest.spec.fault.is_some() { Basis::Fault } else { Basis::Whole(None) };
        let runs = self.map(repeats, |run| RunContext {
            manifest: &run.manifest,
            faults: &run.faults,
            resources: run.members.resources,
        });
        let baselines = self.map(&self.used_baselines(repeats), |run| &run.manifest);
        let evidence = Evidence { runs, baselines, unused_baseline, ..Evidence::new(&assessment, basis) };
        let fault = describe_faults(manifest, if repeats.len() == 1 { faults } else { &[] });
        let headline = Headline::new(&evidence, Subject::new(kind, &fault, &manifest.spec));
        RunVerdict {
            headline,
            findings: assessment.findings,
            notes: limit_notes(repeats.iter().map(|&run| &self.runs[run])),
        }
    }

    /// Returns what limits comparisons between the runs.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        let different_loads = text::load::describe_differences(self.runs.iter().map(|run| &run.manifest));
        different_loads.into_iter().chain(self.distant_baselines())
    }

    /// Says what in the setup limited the runs.
    pub fn notes(&self) -> Vec<String> {
        limit_notes(self.runs.iter())
    }

    /// Warns of the first whole-run fault whose baselines are from another time.
    fn distant_baselines(&self) -> Option<String> {
        self.runs.iter().enumerate().find_map(|(id, run)| {
            interference::distant_baselines(&run.manifest, &self.map(&self.used_baselines(&[id]), |run| &run.manifest))
        })
    }

    fn map<'a, T>(&'a self, runs: &[RunId], read: impl Fn(&'a Recording) -> T) -> Vec<T> {
        runs.iter().map(|&run| read(&self.runs[run])).collect()
    }

    fn assess(&self, repeats: &[RunId]) -> Assessment {
        let first = &self.runs[repeats[0]];
        let reference = if first.factors.fault.is_none() {
            Reference::Independent(&[])
        } else if first.before.is_none() && first.factors.block.is_none() {
            Reference::Independent(&self.observe_baselines(repeats[0]))
        } else {
            Reference::Paired(&Vec::from_iter(repeats.iter().map(|&run| {
                self.runs[run].before.clone().unwrap_or_else(|| pool_baselines(&self.observe_baselines(run)))
            })))
        };
        let during = self.map(repeats, |run| run.observations.clone());
        let [runs, baselines] = [repeats, &self.used_baselines(repeats)].map(|runs| self.map(runs, |run| &run.groups));
        Assessment::new(&during, reference, &runs, &baselines, |quantity| self.noise(repeats[0], quantity))
    }

    /// Returns the baselines of the repeats that have no time before their fault.
    fn used_baselines(&self, repeats: &[RunId]) -> Vec<RunId> {
        let runs =
            repeats.iter().filter(|&&run| self.runs[run].factors.fault.is_some() && self.runs[run].before.is_none());
        Vec::from_iter(BTreeSet::from_iter(runs.flat_map(|&run| self.design.baselines(run))))
    }

    fn observe_baselines(&self, run: RunId) -> Vec<Observations> {
        self.design.baselines(run).map(|baseline| self.runs[baseline].whole.clone()).collect()
    }

    fn noise(&self, run: RunId, quantity: Quantity) -> Option<f64> {
        let ratio_to = if self.runs[run].before.is_some() { RatioTo::Before } else { RatioTo::Baselines };
        self.design
            .noise(run, ratio_to, |quiet| vec![PhaseValues::new(|phase| self.runs[quiet].value(phase, quantity))])
    }

    fn experiment(&self, repeats: &[RunId]) -> Experiment {
        let first = &self.runs[repeats[0]];
        Experiment {
            label: self.names[repeats[0]].to_string(),
            factors: first.factors.clone(),
            manifest: first.manifest.clone(),
            has_leader_change: first.members.elections == Elections::NewLeader,
            runs: self.map(repeats, |run| run.levels.clone()),
            baselines: self.map(&self.used_baselines(repeats), |run| run.levels.clone()),
        }
    }
}

fn limit_notes<'a>(runs: impl Iterator<Item = &'a Recording>) -> Vec<String> {
    text::limits::notes(runs.filter_map(|run| Some((run.factors.label.as_str(), run.limit?))))
}
