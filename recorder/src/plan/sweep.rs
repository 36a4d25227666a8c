//! Turns a plan file into the runs of a sweep, in the order in which they are made. The result depends only on the
//! file and the seed.
//!
//! Each combination of a block's values becomes a [`RunOptions`](crate::cli::RunOptions), so that a plan can vary every
//! option of `recorder run`, with the same checks.

mod combination;
mod expansion;
mod extension;
mod labels;
#[cfg(test)]
mod properties;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, HashSet};

use itertools::Itertools;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use recorder_system::error::{Error, Result};
use run_folder::Label;
use run_folder::manifest::Role;
use run_folder::spec::{ClusterSpec, KeyDistribution, Pacing, RunSpec, WorkloadSpec};

use self::combination::Baseline;
use self::expansion::Expansion;
pub(super) use self::labels::number_for_label;
pub(crate) use self::labels::shortened;
use super::file::{Block, PlanFile};
use super::ignored;

/// Number of runs between two baselines if a plan does not set the number of baselines.
const RUNS_PER_BASELINE: usize = 6;
const BASELINE: &str = "baseline";
/// Label of runs that measure a cluster's capacity by a closed loop with enough operations in flight to keep it busy.
const CAPACITY: &str = "capacity";
const CAPACITY_CONCURRENCY: u32 = 64;
const CAPACITY_MS: u64 = 5_000;
const CAPACITY_WARM_UP_MS: u64 = 2_000;
/// Maximum number of runs; more are probably a mistake.
pub(super) const RUNS_MAX: usize = 100_000;

/// A run of a sweep, without its folder.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Planned {
    /// Number of the repeat, from 1.
    pub repeat: u32,
    /// Its role in the sweep.
    pub role: Role,
    /// See [`run_folder::manifest::SweepPlace::extension`].
    pub extension: Option<u32>,
    /// The run's spec.
    pub spec: RunSpec,
}

/// The runs of a sweep.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct SweepPlan {
    /// Seed for the order and for the runs' seeds.
    pub seed: u64,
    /// Number of times that each run is repeated.
    pub repeat: u32,
    /// The runs in the order in which they are made.
    pub runs: Vec<Planned>,
    /// The labels of experiments that are left out, because their values are other spellings of an earlier one's.
    pub duplicates: Vec<Label>,
}

impl SweepPlan {
    /// Plans the sweep.
    pub(crate) fn new(file: &PlanFile) -> Result<Self> {
        let seed = file.seed.unwrap_or_else(super::drawn_seed);
        let repeat = file.repeat.unwrap_or(1);
        let expansion = Expansion::new(file)?;
        check_size(file, expansion.count, 0, repeat)?;
        let baseline_label = Label::new(BASELINE)?;
        let mut kinds = Vec::new();
        let mut bases = Vec::new();
        let mut workloads = HashSet::new();
        let mut known = HashSet::new();
        let mut duplicates = Vec::new();
        for combination in expansion.combinations() {
            let experiment = combination.experiment(&expansion.etcd_keys)?;
            let unnamed = RunSpec { label: baseline_label.clone(), seed: 0, ..experiment.clone() };
            if !known.insert((combination.block.line, to_key(&unnamed))) {
                duplicates.push(experiment.label);
                continue;
            }
            // The baseline of an experiment without a fault would be that experiment again, so it is only added on request.
            let needs_baseline = experiment.fault.is_some() || file.baselines.is_some();
            let baseline = needs_baseline.then(|| combination.baseline(&baseline_label, &experiment)).transpose()?;
            kinds.push((experiment, combination.block));
            let Some(baseline) = baseline else { continue };
            if workloads.insert(to_key(&baseline.spec)) {
                bases.push(baseline);
                check_size(file, expansion.count, bases.len(), repeat)?;
            }
        }
        let default_count = file.earlier_baselines.unwrap_or(default_rounds(kinds.len(), bases.len()));
        let count = file.baselines.map_or(default_count, |count| count as usize);
        let baselines = if count == 0 { Vec::new() } else { labelled(file, &bases)? };
        check_labels(file, &kinds, &baselines)?;
        check_total(file, kinds.len() + count * baselines.len(), repeat)?;
        let experiments: Vec<_> = kinds.into_iter().map(|(spec, block)| (block.role, spec)).collect();
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        let mut runs: Vec<Planned> = Vec::new();
        for repeat in 1..=repeat {
            let mut order: Vec<&(Role, RunSpec)> = experiments.iter().collect();
            if file.shuffle {
                order.shuffle(&mut random);
            }
            for (role, spec) in interleaved(&order, &baselines, count) {
                let spec = RunSpec { seed: u64::from(random.random::<u32>()), ..spec.clone() };
                runs.push(Planned { repeat, role: *role, extension: None, spec });
            }
        }
        // Another generator, so that the number of repeats does not change these runs.
        let capacities = capacity_runs(&runs, &mut Xoshiro256PlusPlus::seed_from_u64(!seed));
        Ok(Self { seed, repeat, runs: [capacities, runs].concat(), duplicates })
    }
}

/// Specs contain floats, so they are compared as they are stored.
fn to_key(spec: &RunSpec) -> String {
    serde_json::to_string(spec).expect("a spec can be stored")
}

/// Returns a warning for each key that has no effect in any of its runs, and for faults that seem to inherit settings.
pub(crate) fn warnings(file: &PlanFile) -> Result<Vec<Error>> {
    let mut warnings = Vec::new();
    let mut ignored = Vec::new();
    let mut used = HashSet::new();
    for combination in Expansion::new(file)?.combinations() {
        let options = combination.options_with_window()?;
        warnings.extend(ignored::not_inherited(&options).iter().map(|warning| combination.locate(warning)));
        let mut acting = combination.settings.clone();
        for warning in ignored::without_effect(&options) {
            let causes = acting.extract_if(.., |setting| setting.is_cause_of(&warning));
            ignored.extend(causes.map(|setting| (setting, combination.locate(&warning))));
        }
        used.extend(acting);
    }
    warnings.extend(ignored.into_iter().filter(|(setting, _)| !used.contains(setting)).map(|(_, warning)| warning));
    Ok(warnings.into_iter().unique_by(Error::message).collect())
}

/// Returns how often each baseline is recorded in a repeat, unless the plan sets that.
fn default_rounds(experiments: usize, workloads: usize) -> usize {
    experiments.div_ceil(RUNS_PER_BASELINE * workloads.max(1)) + 1
}

/// Refuses a plan early, by the least number of runs that it can have with so many workloads.
fn check_size(file: &PlanFile, experiments: usize, workloads: usize, repeat: u32) -> Result<()> {
    let baselines = match file.baselines {
        Some(count) => workloads * count as usize,
        None => workloads + workloads.max(experiments.div_ceil(RUNS_PER_BASELINE)),
    };
    check_total(file, experiments.saturating_add(baselines), repeat)
}

fn check_total(file: &PlanFile, runs_per_repeat: usize, repeat: u32) -> Result<()> {
    let total = runs_per_repeat.saturating_mul(repeat as usize);
    if total > RUNS_MAX {
        return Err(Error::usage(format!(
            "{}: the plan has at least {total} runs including baselines and repeats, but the limit is {RUNS_MAX}",
            file.name
        ))
        .hint("use fewer values or repeats"));
    }
    Ok(())
}

/// Returns the time of a run with its warm-up, as far as it is known.
pub(crate) fn length_ms(spec: &RunSpec) -> u64 {
    spec.workload.warm_up_ms + spec.planned_ms().unwrap_or(0)
}

/// Returns the run that measures the capacity of the cluster of `spec` for its workload.
pub(crate) fn capacity_run(spec: &RunSpec) -> RunSpec {
    RunSpec {
        label: Label::new(CAPACITY).expect("a valid label"),
        seed: spec.seed,
        cluster: spec.cluster.clone(),
        workload: WorkloadSpec {
            pacing: Pacing::Closed,
            duration_ms: Some(CAPACITY_MS),
            operations: None,
            concurrency: CAPACITY_CONCURRENCY,
            rate_per_s: None,
            load: None,
            warm_up_ms: CAPACITY_WARM_UP_MS,
            app: None,
            ..spec.workload_without_fault()
        },
        fault: None,
        also: Vec::new(),
    }
}

/// Whether a capacity run applies to another run: it has the same cluster and an equivalent workload.
pub(crate) fn is_capacity_of(capacity: &RunSpec, spec: &RunSpec) -> bool {
    let asked = |spec: &RunSpec| -> (ClusterSpec, WorkloadSpec) {
        let spec = capacity_run(spec);
        // The distribution of keys has no influence on capacity, unless most operations use a few keys.
        let key_distribution = match spec.workload.key_distribution {
            KeyDistribution::Zipfian => KeyDistribution::Zipfian,
            _ => KeyDistribution::Uniform,
        };
        (spec.cluster, WorkloadSpec { key_distribution, ..spec.workload })
    };
    asked(capacity) == asked(spec)
}

fn capacity_runs(runs: &[Planned], random: &mut Xoshiro256PlusPlus) -> Vec<Planned> {
    let mut found: Vec<Planned> = Vec::new();
    for run in runs.iter().filter(|run| run.spec.workload.load.is_some()) {
        if !found.iter().any(|capacity| is_capacity_of(&capacity.spec, &run.spec)) {
            let spec = RunSpec { seed: u64::from(random.random::<u32>()), ..capacity_run(&run.spec) };
            // Different workloads have different capacities, and runs with one label are pooled.
            let label = if found.is_empty() { CAPACITY.to_owned() } else { format!("{CAPACITY}{}", found.len() + 1) };
            let spec = RunSpec { label: Label::new(label).expect("a valid label"), ..spec };
            found.push(Planned { repeat: 1, role: Role::Capacity, extension: None, spec });
        }
    }
    found
}

/// Returns the runs of one repeat with `count` rounds of baselines: before the first run, after the last one, and
/// evenly between; a single round comes first.
fn interleaved<'a, T>(runs: &[&'a T], baselines: &'a [T], count: usize) -> Vec<&'a T> {
    let mut order = Vec::new();
    let mut rounds = 0;
    for at in 0..=runs.len() {
        while rounds < count && rounds * runs.len() <= at * (count - 1).max(1) {
            order.extend(baselines);
            rounds += 1;
        }
        order.extend(runs.get(at));
    }
    order
}

/// Refuses different runs with the same label, which would be taken for repeats.
fn check_labels(file: &PlanFile, kinds: &[(RunSpec, &Block)], baselines: &[(Role, RunSpec)]) -> Result<()> {
    let added: BTreeSet<_> = baselines.iter().map(|(_, baseline)| &baseline.label).collect();
    let mut seen = BTreeSet::new();
    for (spec, block) in kinds {
        if added.contains(&spec.label) || spec.label.as_str().starts_with(CAPACITY) {
            let problem =
                Error::new(format!("the label {} is reserved for runs that the sweep adds automatically", spec.label))
                    .hint("choose a different label");
            return Err(file.error(block.label.line, problem));
        }
        if !seen.insert(&spec.label) {
            let problem = Error::new(format!("two different runs have the label {}", spec.label))
                .hint("add a placeholder such as {value} or {target} to make the labels unique");
            return Err(file.error(block.label.line, problem));
        }
    }
    Ok(())
}

/// Returns the baselines, with labels that show their differences.
fn labelled(file: &PlanFile, bases: &[Baseline<'_>]) -> Result<Vec<(Role, RunSpec)>> {
    let settings: Vec<_> = bases.iter().map(Baseline::settings_for_label).collect();
    let differing = labels::differing_keys(settings.iter().map(Vec::as_slice));
    let mut baselines = Vec::new();
    for (base, settings) in bases.iter().zip(&settings) {
        let label = labels::shortened(BASELINE.to_owned() + &labels::suffix(file, settings, &differing))?;
        baselines.push((Role::Baseline, RunSpec { label, ..base.spec.clone() }));
    }
    Ok(baselines)
}
