//! Judges the runs of a sweep for its closing lines. It uses the [`Design`] that `analyze verdict` uses, so that both
//! state an effect with the same certainty.

use std::collections::BTreeSet;

use run_folder::manifest::Role;

use super::Recording;
use crate::design::{
    Design, Elections, ExperimentName, PhaseValues, Pooling, RatioTo, RunFacts, RunId, name_experiments,
};
use crate::overview::{Experiment, reading_order};
use crate::text::fault::describe_faults;
use crate::text::{self, Subject, interference};
use crate::variants::Variant;
use crate::{Finding, Observations, Quantity, Reference, add_group_findings, assess};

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
        runs.sort_by(|a, b| reading_order(&a.factors.label, &b.factors.label));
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

    /// Returns the rows of [`crate::overview::tables`].
    pub fn experiments(&self) -> Vec<Experiment> {
        self.design.groups(Pooling::Repeats).iter().map(|repeats| self.experiment(repeats)).collect()
    }

    /// Returns the name and the headline of each experiment with a fault that shows harm, or possible harm. The findings lack
    /// elections and wrong answers, so they cannot show that there was none.
    pub fn headlines(&self) -> Vec<(String, String)> {
        let mut headlines = Vec::new();
        for repeats in self.groups(Pooling::Repeats, Role::Experiment) {
            let Recording { manifest, kind, .. } = &self.runs[repeats[0]];
            let findings = if manifest.spec.fault.is_some() { self.assess(&repeats) } else { Vec::new() };
            if findings.iter().any(|finding| finding.is_harm() || finding.is_suspect()) {
                let [runs, baselines] =
                    [&repeats, &self.used_baselines(&repeats)].map(|runs| self.map(runs, |run| &run.manifest));
                let fault = describe_faults(manifest, &[]);
                let mut sentences = vec![text::fault_headline(&findings, Subject::new(kind, &fault, &manifest.spec))];
                sentences.extend(interference::caveat(&runs, &baselines, &findings));
                headlines.push((self.experiment(&repeats).name(), sentences.join(" ")));
            }
        }
        headlines
    }

    /// Compares the experiments without a fault, if there are several.
    pub fn benchmark_headline(&self) -> Option<String> {
        let experiments = self.groups(Pooling::Experiment, Role::Experiment);
        let variants = experiments.filter(|runs| self.runs[runs[0]].factors.fault.is_none()).map(|runs| Variant {
            name: self.names[runs[0]].to_string(),
            runs: self.map(&runs, Recording::observe_as_variant),
            is_saturated: runs.iter().any(|&run| self.runs[run].manifest.is_client_saturated()),
            ..Variant::default()
        });
        text::benchmark_headline(&Vec::from_iter(variants))
    }

    /// Returns what limits comparisons between the runs.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        let different_loads = text::load::describe_differences(self.runs.iter().map(|run| &run.manifest));
        different_loads.into_iter().chain(self.distant_baselines())
    }

    /// Warns of the first whole-run fault whose baselines are from another time.
    fn distant_baselines(&self) -> Option<String> {
        self.runs.iter().enumerate().find_map(|(id, run)| {
            interference::distant_baselines(&run.manifest, &self.map(&self.used_baselines(&[id]), |run| &run.manifest))
        })
    }

    /// Returns the labels of the controls that show harm.
    pub fn harmed_controls(&self) -> Vec<&str> {
        let harmed = self.groups(Pooling::Repeats, Role::Control).filter(|runs| {
            runs.iter().any(|&run| self.runs[run].has_leader_change_since_fault())
                || self.assess(runs).iter().any(Finding::is_harm)
        });
        let mut labels = Vec::from_iter(harmed.map(|runs| self.names[runs[0]].label.as_str()));
        labels.dedup();
        labels
    }

    fn groups(&self, pooling: Pooling, role: Role) -> impl Iterator<Item = Vec<RunId>> {
        self.design.groups(pooling).into_iter().filter(move |runs| self.runs[runs[0]].factors.role == role)
    }

    fn map<'a, T>(&'a self, runs: &[RunId], read: impl Fn(&'a Recording) -> T) -> Vec<T> {
        runs.iter().map(|&run| read(&self.runs[run])).collect()
    }

    fn assess(&self, repeats: &[RunId]) -> Vec<Finding> {
        let first = &self.runs[repeats[0]];
        let reference = if first.before.is_none() && first.factors.block.is_none() {
            Reference::Independent(&self.observe_baselines(repeats[0]))
        } else {
            Reference::Paired(&Vec::from_iter(repeats.iter().map(|&run| {
                self.runs[run].before.clone().unwrap_or_else(|| Observations::pool(&self.observe_baselines(run)))
            })))
        };
        let during = self.map(repeats, |run| run.observations.clone());
        let findings = assess(&during, reference, |quantity| self.noise(repeats[0], quantity));
        let [runs, baselines] = [repeats, &self.used_baselines(repeats)].map(|runs| self.map(runs, |run| &run.groups));
        add_group_findings(findings, &runs, &baselines, |quantity| self.noise(repeats[0], quantity))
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
