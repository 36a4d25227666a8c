//! Runs are comparable, and form a *cohort*, if they share a sweep (or have none), the workload, the kind of cluster,
//! etcd's version and TCP's congestion control. Runs on an external or imported cluster must also have the same members.
//!
//! The runs of a cohort with the same label and faults are the *repeats* of one *experiment*. Repeats with a leader
//! change are pooled separately, because an election outweighs most faults.
//!
//! A cohort's *references* are its runs without a fault, and its *controls* with a null fault. Those without an election
//! are *quiet*, and show normal variation. The quiet runs without a fault are its *baselines*. If a sweep was recorded on
//! several machines, a run is compared only with the baselines of its own repeat. Whole-run faults that were added to a
//! sweep later are compared only with the baselines that were added for them.
//!
//! # Use
//!
//! Both programs take these rules from here: [`Factors`] relates two runs, and [`Design`] many. Neither reads files.

mod curves;
mod factors;
mod names;
mod order;
mod settings;

use std::collections::BTreeMap;

use run_folder::manifest::Role;
use run_folder::phases::Phase;

use crate::compare::NOISE_FLOOR_MIN;

pub use curves::{CURVES_MAX, FEW_EXPERIMENTS, assign_sections, group_curves, is_clearest_by_strength};
pub(crate) use factors::family;
pub use factors::{BaselineKey, Condition, ExternalMember, Factors, Setup};
pub use names::{
    ExperimentName, describe_differences, describe_unused_baseline, flatten_json, name_experiments, with_details,
};
pub use order::{effect_order, group_order, reading_order};
pub(crate) use settings::{Choice, Setting, choice_order, find_choices};

/// The index of a run in the list given to [`Design::new`].
pub type RunId = usize;

/// The most serious kind of election in a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Elections {
    /// None was seen.
    None,
    /// The leader was elected again.
    SameLeader,
    /// Another member became the leader.
    NewLeader,
}

impl Elections {
    /// Classifies what a run's samples show.
    pub fn new(has_leader_change: bool, has_election: bool) -> Self {
        if has_leader_change {
            Self::NewLeader
        } else if has_election {
            Self::SameLeader
        } else {
            Self::None
        }
    }
}

/// What the design needs to know about a run.
#[derive(Debug, Clone)]
pub struct RunFacts {
    /// From its manifest.
    pub factors: Factors,
    /// From its samples.
    pub elections: Elections,
    /// False if the run only serves as a reference, and so belongs to no experiment.
    pub is_selected: bool,
}

/// Which runs give one result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pooling {
    /// Each run alone.
    Run,
    /// The repeats of an experiment; those with a leader change separately.
    Repeats,
    /// All repeats of an experiment.
    Experiment,
    /// All repeats of an experiment, and of the same experiment in other sweeps.
    AcrossSweeps,
}

/// A quantity in each phase of a run; `None` where it is missing or only a lower bound. The phases of a run without a
/// fault are its thirds.
#[derive(Debug, Clone, Copy)]
pub struct PhaseValues {
    before: Option<f64>,
    during: Option<f64>,
    after: Option<f64>,
    whole: Option<f64>,
}

impl PhaseValues {
    /// Looks up each phase.
    pub fn new(value: impl Fn(Phase) -> Option<f64>) -> Self {
        let [before, during, after, whole] = [Phase::Before, Phase::During, Phase::After, Phase::All].map(value);
        Self { before, during, after, whole }
    }
}

/// What the denominator of a ratio is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RatioTo {
    /// The same run before its fault.
    Before,
    /// Its baselines.
    Baselines,
}

impl RatioTo {
    /// Returns the name in tables.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Before => "during/before",
            Self::Baselines => "during/baseline",
        }
    }
}

/// The relations between runs.
#[derive(Debug, Clone)]
pub struct Design {
    runs: Vec<RunFacts>,
    /// The cohort of each run, as an index into `quiet_runs`.
    cohort_ids: Vec<usize>,
    quiet_runs: Vec<Vec<RunId>>,
}

impl Design {
    /// Relates runs to each other. Each must be a different recording.
    pub fn new(runs: Vec<RunFacts>) -> Self {
        let cohorts = group(0..runs.len(), |&a, &b| runs[a].factors.is_comparable(&runs[b].factors));
        let mut design = Self { cohort_ids: vec![0; runs.len()], quiet_runs: Vec::new(), runs };
        for (cohort, mut members) in cohorts.into_iter().enumerate() {
            members.iter().for_each(|&run| design.cohort_ids[run] = cohort);
            members.retain(|&run| design.is_quiet(run));
            design.quiet_runs.push(members);
        }
        design
    }

    /// Returns a number that is equal for comparable runs.
    pub fn cohort_id(&self, run: RunId) -> u64 {
        self.cohort_ids[run] as u64
    }

    /// Whether a run shows only normal variation.
    pub fn is_quiet(&self, run: RunId) -> bool {
        self.factors(run).can_be_reference() && self.runs[run].elections == Elections::None
    }

    /// Whether other runs may be compared with this one.
    pub fn is_baseline(&self, run: RunId) -> bool {
        self.is_quiet(run) && self.factors(run).role == Role::Baseline
    }

    /// Returns the other runs that a run is compared with.
    pub fn baselines(&self, run: RunId) -> impl Iterator<Item = RunId> {
        let factors = self.factors(run);
        let candidates = self.quiet_runs[self.cohort_ids[run]].iter().copied().filter(move |&other| {
            other != run && self.is_baseline(other) && self.factors(other).baseline_key() == factors.baseline_key()
        });
        // Earlier versions put the clients of all baselines into a follower's network.
        let has_same_place = candidates.clone().any(|other| self.factors(other).client_target == factors.client_target);
        candidates.filter(move |&other| !has_same_place || self.factors(other).client_target == factors.client_target)
    }

    /// Groups the selected runs, in the order of each experiment's first run. No group is empty.
    pub fn groups(&self, pooling: Pooling) -> Vec<Vec<RunId>> {
        let selected = (0..self.runs.len()).filter(|&run| self.runs[run].is_selected);
        match pooling {
            Pooling::Run => selected.map(|run| vec![run]).collect(),
            Pooling::Experiment => group(selected, |&a, &b| self.factors(a).is_repeat(self.factors(b))),
            Pooling::AcrossSweeps => group(selected, |&a, &b| self.factors(a).is_repeat_across_sweeps(self.factors(b))),
            Pooling::Repeats => {
                let parts = self.groups(Pooling::Experiment).into_iter().flat_map(|runs| {
                    let (changed, steady): (Vec<_>, Vec<_>) =
                        runs.into_iter().partition(|&run| self.runs[run].elections == Elections::NewLeader);
                    [steady, changed]
                });
                parts.filter(|runs| !runs.is_empty()).collect()
            }
        }
    }

    /// Counts the selected repeats of a run, including itself.
    pub fn count_repeats(&self, run: RunId) -> usize {
        self.runs.iter().filter(|other| other.is_selected && other.factors.is_repeat(self.factors(run))).count()
    }

    /// Returns the normal variation of a run's ratio: the largest such ratio among the quiet runs of its cohort, as a
    /// factor above 1. A control is not judged by its own repeats, and a run without a fault is not judged at all.
    ///
    /// `values` looks up the quantity in a run: once, or once for each group of its requests.
    pub fn noise(&self, run: RunId, ratio_to: RatioTo, values: impl Fn(RunId) -> Vec<PhaseValues>) -> Option<f64> {
        let factors = self.factors(run);
        factors.fault.as_ref()?;
        let quiet_runs = self.quiet_runs[self.cohort_ids[run]].iter().copied();
        let quiet_values = quiet_runs.flat_map(|quiet| values(quiet).into_iter().map(move |values| (quiet, values)));
        let ratios = match ratio_to {
            RatioTo::Before => quiet_values
                .flat_map(|(quiet, values)| {
                    [values.during, values.after].map(|later| Some((quiet, later? / values.before?)))
                })
                .flatten()
                .collect(),
            RatioTo::Baselines => self.ratios_to_baselines(&Vec::from_iter(quiet_values)),
        };
        let counted = ratios
            .into_iter()
            .filter(|&(quiet, ratio)| ratio.is_finite() && ratio > 0.0 && !self.factors(quiet).is_repeat(factors));
        counted.map(|(_, ratio)| ratio.ln().abs().exp().max(NOISE_FLOOR_MIN)).reduce(f64::max)
    }

    /// Divides each quiet run that has no time before a fault by the geometric mean of the other baselines.
    fn ratios_to_baselines(&self, quiet_values: &[(RunId, PhaseValues)]) -> Vec<(RunId, f64)> {
        let mut logs_by_block: BTreeMap<_, Vec<f64>> = BTreeMap::new();
        for (run, values) in quiet_values.iter().filter(|(run, _)| self.is_baseline(*run)) {
            logs_by_block.entry(self.factors(*run).baseline_key()).or_default().extend(values.whole.map(f64::ln));
        }
        let totals = BTreeMap::from_iter(
            logs_by_block.into_iter().map(|(block, logs)| (block, (logs.iter().sum::<f64>(), logs.len() as f64))),
        );
        let ratios = quiet_values.iter().filter_map(|&(run, values)| {
            let factors = self.factors(run);
            let value = match (&factors.fault, values.before) {
                (None, _) => values.whole?,
                (Some(_), None) => values.during?,
                (Some(_), Some(_)) => return None,
            };
            let &(sum, count) = totals.get(&factors.baseline_key())?;
            // A baseline is left out of its own mean.
            let (sum, count) = if self.is_baseline(run) { (sum - value.ln(), count - 1.0) } else { (sum, count) };
            (count > 0.0).then(|| (run, value / (sum / count).exp()))
        });
        ratios.collect()
    }

    pub(crate) fn factors(&self, run: RunId) -> &Factors {
        &self.runs[run].factors
    }
}

/// Groups items in the order of each group's first item. Specs contain floats, so they cannot be keys of a map.
pub fn group<T>(items: impl IntoIterator<Item = T>, belong_together: impl Fn(&T, &T) -> bool) -> Vec<Vec<T>> {
    let mut groups: Vec<Vec<T>> = Vec::new();
    for item in items {
        // Items are usually sorted, so the last group is the most likely one.
        match groups.iter_mut().rev().find(|group| belong_together(&group[0], &item)) {
            Some(group) => group.push(item),
            None => groups.push(vec![item]),
        }
    }
    groups
}
