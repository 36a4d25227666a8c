//! Computes the effects of a sweep's experiments over their repeats, with their 95 % intervals.
//!
//! They are those of `analyze delta`: both use the design, summaries and contrasts of [`findings`].

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use findings::design::{Design, Pooling, RunFacts};
use findings::recording::{RunSummary, read_facts};
use findings::{Against, Contrast, Estimate, Scale};
use recorder_system::error::Error;
use run_folder::manifest::Role;
use run_folder::phases::Phase;
use run_folder::{Label, RunFolder, SweepManifest};
use stats::intervals::Bounded;

use crate::cli::aim::Measure;
use crate::ui::terminal;

/// The effect of each experiment, or the reason why it cannot be measured.
pub(super) type Effects = BTreeMap<Label, Result<Contrast, &'static str>>;

/// Reads the runs of a sweep, each only once.
#[derive(Debug)]
pub(super) struct EffectsReader {
    measure: Measure,
    /// By name of the run folder; `None` where it cannot be read.
    runs: BTreeMap<String, Option<RunResult>>,
}

impl EffectsReader {
    pub(super) fn new(measure: Measure) -> Self {
        Self { measure, runs: BTreeMap::new() }
    }

    /// Returns the effects over all finished runs.
    pub(super) fn read(&mut self, sweep: &SweepManifest, results: &Path) -> Effects {
        let names = sweep.runs.iter().filter(|run| run.role != Role::Capacity).filter_map(|run| run.finished());
        for name in names.clone() {
            if !self.runs.contains_key(name) {
                let read = RunResult::read(&results.join(name), self.measure);
                self.runs.insert(name.to_owned(), read.inspect_err(terminal::error).ok());
            }
        }
        let runs = Vec::from_iter(names.filter_map(|name| self.runs.get(name)?.as_ref()));
        let design = Design::new(runs.iter().map(|run| run.facts.clone()).collect());
        let experiments = sweep.runs.iter().filter(|run| run.role == Role::Experiment);
        let labels = BTreeSet::from_iter(experiments.map(|run| &run.spec.label));
        labels.into_iter().map(|label| (label.clone(), effect(label.as_str(), &runs, &design))).collect()
    }
}

fn estimate(run: &RunSummary, phase: Phase, measure: Measure) -> Option<Estimate> {
    match measure {
        Measure::Throughput => run.ops_per_s(phase).map(Estimate::exact),
        Measure::ResponseTime { quantile, .. } => run.percentile(phase, quantile),
    }
}

#[derive(Debug, Clone)]
struct RunResult {
    /// Before the fault; absent if it lasted from the start.
    before: Option<Estimate>,
    during: Option<Estimate>,
    /// Of the whole run; only without a fault.
    all: Option<Estimate>,
    facts: RunFacts,
}

impl RunResult {
    fn read(path: &Path, measure: Measure) -> Result<Self, Error> {
        let folder = RunFolder::open(path)?;
        let manifest = folder.manifest()?;
        let run = RunSummary::read(&folder, &manifest)?;
        let level = |phase| estimate(&run, phase, measure);
        Ok(Self {
            before: level(Phase::Before),
            during: level(Phase::During),
            all: level(Phase::All),
            facts: read_facts(&folder, &manifest)?,
        })
    }
}

/// Returns the effect over the repeats of an experiment. Repeats in which the leader changed have an effect of their own;
/// that of the larger group is returned.
fn effect(label: &str, runs: &[&RunResult], design: &Design) -> Result<Contrast, &'static str> {
    let groups =
        design.groups(Pooling::Repeats).into_iter().filter(|group| runs[group[0]].facts.factors.label == label);
    let repeats = groups.min_by_key(|group| Reverse(group.len())).unwrap_or_default();
    let [first, _, ..] = repeats[..] else { return Err("fewer than two of its runs have finished") };
    let during: Option<Vec<Estimate>> = repeats.iter().map(|&run| runs[run].during).collect();
    let during = during.ok_or("it has no fault, or the fault is too short to measure")?;
    let before: Option<Vec<Estimate>> = repeats.iter().map(|&run| runs[run].before).collect();
    let is_paired = before.is_some();
    let reference = before.unwrap_or_else(|| design.baselines(first).filter_map(|run| runs[run].all).collect());
    if reference.len() < 2 {
        return Err("fewer than two comparable baselines (runs without a fault or an election) have finished");
    }
    if during.iter().chain(&reference).any(|run| run.is_lower_bound) {
        return Err("too many requests were not acknowledged, so only a lower bound is known");
    }
    let [during, reference] = [during, reference].map(|runs| Vec::from_iter(runs.into_iter().map(Bounded::from)));
    let effect = if is_paired {
        let before = Vec::from_iter(reference.into_iter().map(|before| vec![before]));
        Contrast::new(&during, Against::Paired(&before), Scale::Logarithm)
    } else {
        Contrast::new(&during, Against::Shared(&[reference]), Scale::Logarithm)
    };
    effect
        .filter(|effect| effect.spreads.is_some())
        .ok_or("nothing was acknowledged in some of the runs being compared")
}

#[cfg(test)]
mod tests {
    use findings::design::Elections;
    use run_folder::synthetic::{self, Shape};

    use super::super::tests::contrast;
    use super::*;

    const P99: Measure = Measure::ResponseTime { name: "p99", quantile: 0.99 };

    fn level(value: f64) -> Option<Estimate> {
        Some(Estimate::exact(value))
    }

    /// Returns runs with these numbers during the fault.
    fn runs(of: &RunResult, during: &[Option<Estimate>]) -> Vec<RunResult> {
        during.iter().map(|during| RunResult { during: *during, ..of.clone() }).collect()
    }

    fn effect_of(runs: &[RunResult], baselines: &[RunResult]) -> Result<Contrast, &'static str> {
        let runs = Vec::from_iter(runs.iter().chain(baselines));
        effect("slow", &runs, &Design::new(runs.iter().map(|run| run.facts.clone()).collect()))
    }

    #[test]
    fn an_effect_is_that_of_analyze_delta_or_has_a_reason_for_being_none() {
        let results = tempfile::tempdir().unwrap();
        let folder = synthetic::write_run(results.path(), &Shape::busy(1_000, 1), Default::default()).unwrap();
        let whole = RunResult::read(folder.dir(), P99).unwrap();
        assert!(whole.all.is_some_and(|all| all.value > 0.0) && whole.before.is_none());
        let mut alone = RunResult { before: level(1.0), all: None, ..whole.clone() };
        alone.facts.factors.label = "slow".to_owned();
        alone.facts.factors.role = Role::Experiment;
        let lasting = RunResult { before: None, ..alone.clone() };
        let baselines: Vec<_> = [1.0, 1.5].map(|value| RunResult { all: level(value), ..whole.clone() }).into();

        let during = [2.0, 3.0, 5.0].map(level);
        let logs = [2.0, 3.0, 5.0].map(f64::ln);
        assert_eq!(effect_of(&runs(&alone, &during), &[]), Ok(contrast(&[&logs]).unwrap()));
        let against = effect_of(&runs(&lasting, &during), &baselines);
        assert_eq!(against, Ok(contrast(&[&logs, &[0.0, 1.5_f64.ln()]]).unwrap()));

        // Runs in which the leader changed stand for themselves, and count if they are the most.
        let mut changed = alone.clone();
        changed.facts.elections = Elections::NewLeader;
        let few = [runs(&alone, &during), runs(&changed, &during[..2])].concat();
        assert_eq!(effect_of(&few, &[]), Ok(contrast(&[&logs]).unwrap()));
        let most = [runs(&alone, &during[..2]), runs(&changed, &during)].concat();
        assert_eq!(effect_of(&most, &[]), Ok(contrast(&[&logs]).unwrap()));

        let bound = Some(Estimate { is_lower_bound: true, ..Estimate::exact(5000.0) });
        let reason = |found: Result<Contrast, &'static str>| found.unwrap_err();
        assert!(reason(effect_of(&runs(&alone, &[during[0], during[1], bound]), &[])).contains("too many requests"));
        let throughput = effect_of(&runs(&alone, &[during[0], level(0.0)]), &[]);
        assert!(reason(throughput).contains("nothing was acknowledged"));
        assert!(reason(effect_of(&runs(&alone, &during[..1]), &[])).contains("fewer than two of its runs"));
        assert!(reason(effect_of(&runs(&lasting, &during), &baselines[..1])).contains("baselines"));
        assert!(reason(effect_of(&runs(&alone, &[None, None]), &[])).contains("no fault"));
    }
}
