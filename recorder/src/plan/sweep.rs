//! Turns a plan file into the runs of a sweep, in the order in which they are made. The result depends only on the
//! file, the options and the seed.
//!
//! Each combination of a block's values is parsed as a command line of `recorder run`, so that a plan can vary every
//! option, with the same checks.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use clap::Parser;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use run_folder::Label;
use run_folder::manifest::Role;
use run_folder::spec::{ClusterSpec, KeyDistribution, Pacing, RunSpec, WorkloadSpec};
use run_folder::sweep::Asked;
use run_folder::units::Quantity;

use super::PlannedRun;
use super::file::{Block, Combine, ETCD_WORDS, Factor, Located, PlanFile, WINDOW};
use crate::cli::{Cli, Command};
use crate::system::error::{Error, Result};
use crate::system::units;

/// Number of runs between two baselines if a plan does not set the number of baselines.
const RUNS_PER_BASELINE: usize = 6;
/// Options that are removed for baselines.
const OF_FAULTS: [&str; 15] = [
    "fault",
    "value",
    "at",
    "for",
    "target",
    "jitter",
    "distribution",
    "scope",
    "direction",
    "mechanism",
    "peer",
    "shape",
    "follow-leader",
    "also",
    "do",
];
const BASELINE: &str = "baseline";
/// Label of runs that measure a cluster's capacity by a closed loop with enough operations in flight to keep it busy.
const CAPACITY: &str = "capacity";
const CAPACITY_CONCURRENCY: u32 = 64;
const CAPACITY_MS: u64 = 5_000;
const CAPACITY_WARM_UP_MS: u64 = 2_000;
/// Maximum number of runs; more are probably a mistake.
const RUNS_MAX: usize = 100_000;

/// A run of a sweep, without its folder.
#[derive(Debug, Clone, PartialEq)]
pub struct Planned {
    /// Number of the repeat, from 1.
    pub repeat: u32,
    /// Its role in the sweep.
    pub role: Role,
    /// The run's spec.
    pub spec: RunSpec,
}

/// The runs of a sweep.
#[derive(Debug, Clone, PartialEq)]
pub struct SweepPlan {
    /// Seed for the order and for the runs' seeds.
    pub seed: u64,
    /// Number of times that each run is repeated.
    pub repeat: u32,
    /// The runs in the order in which they are made.
    pub runs: Vec<Planned>,
}

/// Options of one run with their lines, as in `[("fault", "delay"), ...]`.
type Options = Vec<(String, Located)>;

fn value_of<'a>(options: &'a Options, name: &str) -> Option<&'a Located> {
    options.iter().find(|(known, _)| known == name).map(|(_, value)| value)
}

impl SweepPlan {
    /// Plans the sweep. `overrides` replace values of the plan.
    pub fn new(file: &PlanFile, overrides: &Asked) -> Result<Self> {
        let seed = overrides.seed.or(file.seed).unwrap_or_else(super::drawn_seed);
        let repeat = overrides.repeat.or(file.repeat).unwrap_or(1);
        let mut kinds = Vec::new();
        let mut bases: Vec<(Options, RunSpec)> = Vec::new();
        for block in &file.blocks {
            for options in combinations(file, block, overrides)? {
                let spec = spec_of(file, block, &options)?;
                let base = without_fault(&options);
                let base_spec = RunSpec { seed: 0, ..parse_run(file, block, BASELINE, &base)? };
                if !bases.iter().any(|(_, known)| *known == base_spec) {
                    bases.push((for_labels(file, &base), base_spec));
                }
                kinds.push((block.role, spec, block));
            }
        }
        let workloads = bases.len();
        let baselines = labelled(file, bases)?;
        check_labels(file, &kinds, &baselines)?;
        let default_count = kinds.len().div_ceil(RUNS_PER_BASELINE * workloads.max(1)) + 1;
        let count = file.baselines.map_or(default_count, |count| count as usize);
        let total = (kinds.len() + count * workloads).saturating_mul(repeat as usize);
        if total > RUNS_MAX {
            return Err(Error::usage(format!("{}: {total} runs are more than the {RUNS_MAX} of a sweep", file.name)));
        }
        let experiments: Vec<_> = kinds.into_iter().map(|(role, spec, _)| (role, spec)).collect();
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        let mut runs: Vec<Planned> = Vec::new();
        for repeat in 1..=repeat {
            let mut order: Vec<&(Role, RunSpec)> = experiments.iter().collect();
            if file.shuffle {
                order.shuffle(&mut random);
            }
            for (role, spec) in interleaved(&order, &baselines, count) {
                let spec = RunSpec { seed: u64::from(random.random::<u32>()), ..spec.clone() };
                runs.push(Planned { repeat, role: *role, spec });
            }
        }
        // Another generator, so that the number of repeats does not change these runs.
        let capacities = capacity_runs(&runs, &mut Xoshiro256PlusPlus::seed_from_u64(!seed));
        Ok(Self { seed, repeat, runs: [capacities, runs].concat() })
    }

    /// Returns the total time of the runs with their warm-ups; those that only a number of operations limits count as
    /// 0.
    pub fn planned_ms(&self) -> u64 {
        self.runs.iter().map(|run| length_ms(&run.spec)).sum()
    }
}

/// Returns the time of a run with its warm-up, as far as it is known.
pub fn length_ms(spec: &RunSpec) -> u64 {
    spec.workload.warm_up_ms + spec.planned_ms().unwrap_or(0)
}

/// Returns the run that measures the capacity of the cluster of `spec` for its workload.
pub fn capacity_run(spec: &RunSpec) -> RunSpec {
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
            attachment: spec.attachment_without_fault(),
            ..spec.workload.clone()
        },
        fault: None,
        also: Vec::new(),
    }
}

/// Whether a capacity run applies to another run: it has the same cluster and an equivalent workload.
pub fn is_capacity_of(capacity: &RunSpec, spec: &RunSpec) -> bool {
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
            found.push(Planned { repeat: 1, role: Role::Capacity, spec });
        }
    }
    found
}

/// Returns the runs of one repeat with `count` rounds of baselines: before the first run, after the last one, and
/// evenly between; a single round comes first.
fn interleaved<'a>(
    runs: &[&'a (Role, RunSpec)],
    baselines: &'a [(Role, RunSpec)],
    count: usize,
) -> Vec<&'a (Role, RunSpec)> {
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

/// Returns every combination of a block's values, together with the options of all runs.
fn combinations(file: &PlanFile, block: &Block, overrides: &Asked) -> Result<Vec<Options>> {
    let mut factors: Vec<Factor> = file.common.clone();
    factors.retain(|common| !block.factors.iter().any(|own| own.name == common.name));
    factors.extend(block.factors.iter().cloned());
    if let Some(duration) = &overrides.duration {
        factors.retain(|factor| factor.name != "duration");
        let text = duration.clone();
        factors.push(Factor { name: "duration".into(), values: vec![Located { text, line: block.line }] });
    }
    let mut combined = match block.combine {
        Combine::Cross => crossed(file, block.line, &factors)?,
        Combine::Zip => {
            let longest = factors.iter().map(|factor| factor.values.len()).max().unwrap_or(1);
            if let Some(odd) = factors.iter().find(|factor| ![1, longest].contains(&factor.values.len())) {
                let (name, count, line) = (&odd.name, odd.values.len(), odd.values[0].line);
                let problem = format!(
                    "{name} has {count} values where another list has {longest}; combine = \"zip\" takes one of each"
                );
                return Err(at_line(file, line, &problem));
            }
            let value = |factor: &Factor, at: usize| factor.values[at.min(factor.values.len() - 1)].clone();
            let row = |at| factors.iter().map(|factor| (factor.name.clone(), value(factor, at))).collect();
            (0..longest).map(row).collect()
        }
    };
    let etcds = etcds(file)?;
    if !etcds.is_empty() {
        if let Some(factor) = factors.iter().find(|factor| ETCD_WORDS.contains(&factor.name.as_str())) {
            let problem =
                format!("{} stands in [[etcd]] blocks, or in those of the runs, but not in both", factor.name);
            return Err(at_line(file, factor.values[0].line, &problem));
        }
        let with = |options: &Options| etcds.iter().map(|etcd| [&options[..], etcd].concat()).collect::<Vec<_>>();
        combined = combined.iter().flat_map(with).collect();
    }
    combined.into_iter().map(|options| with_window(file, options)).collect()
}

/// Returns the combinations of the values of the `[[etcd]]` blocks.
fn etcds(file: &PlanFile) -> Result<Vec<Options>> {
    let blocks = file.etcd.iter().map(|factors| crossed(file, 1, factors));
    Ok(blocks.collect::<Result<Vec<_>>>()?.concat())
}

/// Combines every value with every value of the others.
fn crossed(file: &PlanFile, line: usize, factors: &[Factor]) -> Result<Vec<Options>> {
    let mut combined = vec![Options::new()];
    for factor in factors {
        let with = |options: &Options| -> Vec<Options> {
            let add = |value: &Located| [options.clone(), vec![(factor.name.clone(), value.clone())]].concat();
            factor.values.iter().map(add).collect()
        };
        combined = combined.iter().flat_map(with).collect();
        if combined.len() > RUNS_MAX {
            return Err(at_line(file, line, &format!("the lists make more than {RUNS_MAX} runs")));
        }
    }
    Ok(combined)
}

/// Whether an option is a flag of etcd, which stands in an `[[etcd]]` block.
fn is_flag(file: &PlanFile, name: &str) -> bool {
    !ETCD_WORDS.contains(&name) && file.etcd.iter().flatten().any(|factor| factor.name == name)
}

/// Converts `window` to a fault's start and length: `full` is the whole run, `mid` its middle third.
fn with_window(file: &PlanFile, mut options: Options) -> Result<Options> {
    let Some(window) = value_of(&options, WINDOW).cloned() else { return Ok(options) };
    match value_of(&options, "fault") {
        None => return Err(at_line(file, window.line, &format!("{WINDOW} places a fault, and there is none here"))),
        Some(fault) if fault.text == "none" => return Ok(options),
        Some(_) => {}
    }
    if let Some((name, value)) = options.iter().find(|(name, _)| name == "at" || name == "for") {
        return Err(at_line(file, value.line, &format!("{name} and {WINDOW} both place the fault; leave one out")));
    }
    match window.text.as_str() {
        "full" => {}
        "mid" => {
            let duration = value_of(&options, "duration")
                .ok_or_else(|| at_line(file, window.line, "window = \"mid\" needs the duration of the run"))?;
            let duration_ms = units::seconds_ms("duration", &duration.text)
                .map_err(|error| at_line(file, duration.line, &error.to_string()))?;
            let third = Located { text: format!("{}ms", duration_ms / 3), line: window.line };
            options.extend(["at", "for"].map(|name| (name.to_owned(), third.clone())));
        }
        other => return Err(at_line(file, window.line, &format!("{WINDOW} is \"full\" or \"mid\", not {other:?}"))),
    }
    Ok(options)
}

/// Returns the options as labels show them.
fn for_labels(file: &PlanFile, options: &Options) -> Options {
    let mut shown = options.clone();
    for (_, value) in shown.iter_mut().filter(|(name, _)| name == "etcd") {
        if let Some(text) = file.etcd_label_texts.get(&value.text) {
            value.text.clone_from(text);
        }
    }
    shown
}

fn spec_of(file: &PlanFile, block: &Block, options: &Options) -> Result<RunSpec> {
    let shown = for_labels(file, options);
    let mut text = label(file, &block.label, &shown)?;
    // So that a plan needs nothing but an `[[etcd]]` block to compare versions.
    let is_named = |name: &str| block.label.text.contains(&format!("{{{name}"));
    let etcds = etcds(file)?;
    text += &differing(etcds.iter(), shown.iter().filter(|(name, _)| !is_named(name)));
    if let Err(error) = Label::new(text.as_str()) {
        return Err(at_line(file, block.label.line, &error.to_string()));
    }
    parse_run(file, block, &text, options)
}

/// Parses the options as a command line of `recorder run`, and plans the run.
fn parse_run(file: &PlanFile, block: &Block, label: &str, options: &Options) -> Result<RunSpec> {
    let typed = options.iter().filter(|(name, _)| name != WINDOW);
    let typed = typed.map(|(name, value)| match is_flag(file, name) {
        true => format!("--etcd-flag={name}={}", value.text),
        false => format!("--{name}={}", value.text),
    });
    let arguments = ["recorder", "run", label].map(str::to_owned).into_iter().chain(typed);
    let planned = match Cli::try_parse_from(arguments) {
        Ok(Cli { command: Command::Run(typed), .. }) => super::run(&typed),
        Ok(_) => unreachable!("the arguments begin with run"),
        Err(error) => Err(Error::usage(first_sentence(&error.to_string()))),
    };
    let with_etcd = |planned: PlannedRun| {
        let (mut spec, asked) = (planned.spec, &planned.places.etcd);
        spec.cluster.etcd = super::etcd::spec(asked)?;
        // The program of all members belongs to the machine, unless the plan names it.
        if let Some(program) = value_of(options, "etcd").and_then(|_| super::etcd::program_of_all(asked)) {
            spec.cluster.etcd.set_program(None, &program.to_string_lossy());
        }
        Ok(spec)
    };
    planned.and_then(with_etcd).map_err(|error: Error| {
        let problem = error.to_string();
        // Finds the line by the option that the message names.
        let is_it = |name: &str| mentions(&problem, name) || problem.contains(&format!("--etcd-flag {name}"));
        let named = options.iter().find(|(name, _)| is_it(name));
        at_line(file, named.map_or(block.line, |(_, value)| value.line), &problem)
    })
}

fn mentions(problem: &str, option: &str) -> bool {
    let option = format!("--{option}");
    problem.match_indices(&option).any(|(at, _)| {
        let after = problem[at + option.len()..].chars().next();
        after.is_none_or(|c| !(c.is_ascii_alphanumeric() || c == '-'))
    })
}

/// Returns clap's message without its prefix and usage lines.
fn first_sentence(message: &str) -> String {
    let lines = message.lines().take_while(|line| !line.starts_with("Usage") && !line.starts_with("For more"));
    let text = lines.map(str::trim).filter(|line| !line.is_empty()).collect::<Vec<_>>().join(" ");
    text.strip_prefix("error: ").unwrap_or(&text).to_owned()
}

fn at_line(file: &PlanFile, line: usize, problem: &str) -> Error {
    Error::usage(format!("{}:{line}: {problem}", file.name))
}

/// Fills in a template: `{factor}` is the option's value without characters that labels cannot have, `{factor.number}`
/// the number in it.
fn label(file: &PlanFile, template: &Located, options: &Options) -> Result<String> {
    let mut label = String::new();
    let mut rest = template.text.as_str();
    while let Some((before, after)) = rest.split_once('{') {
        label += before;
        let (name, after) =
            after.split_once('}').ok_or_else(|| at_line(file, template.line, "label: a { is not closed"))?;
        let (factor, number_only) = name.strip_suffix(".number").map_or((name, false), |factor| (factor, true));
        let value = value_of(options, factor)
            .ok_or_else(|| at_line(file, template.line, &format!("label: {{{name}}} names no option of this block")))?;
        if number_only {
            label += &number_for_label(&value.text);
        } else {
            label.extend(value.text.chars().filter(|c| Label::may_hold(*c)));
        }
        rest = after;
    }
    Ok(label + rest)
}

/// Returns the number in a value as it was typed, or 90 for `1m30s`, whose digits alone would mislead.
fn number_for_label(text: &str) -> String {
    let digits: String = text.chars().filter(|c| c.is_ascii_digit() || *c == '.').collect();
    match Quantity::parse_non_negative(text).map(Quantity::number) {
        Some(number) if digits.parse() != Ok(number) => number.to_string(),
        _ => digits,
    }
}

/// Refuses different runs with the same label, which would be taken for repeats.
fn check_labels(file: &PlanFile, kinds: &[(Role, RunSpec, &Block)], baselines: &[(Role, RunSpec)]) -> Result<()> {
    let mut seen = BTreeSet::new();
    for (_, spec, block) in kinds {
        let is_added = baselines.iter().any(|(_, baseline)| baseline.label == spec.label);
        if is_added || spec.label.as_str().starts_with(CAPACITY) {
            let problem =
                format!("the label {} is that of a run which the sweep adds itself; choose another", spec.label);
            return Err(at_line(file, block.label.line, &problem));
        }
        if !seen.insert(&spec.label) {
            let problem = format!(
                "two different runs have the label {}; put what differs into it, as in {{value}} or {{target}}",
                spec.label
            );
            return Err(at_line(file, block.label.line, &problem));
        }
    }
    Ok(())
}

/// Returns the options without those of the fault, with the clients at the same members.
fn without_fault(options: &Options) -> Options {
    let target = value_of(options, "target").map(|target| target.text.as_str());
    let mut base: Options =
        options.iter().filter(|(name, _)| !OF_FAULTS.contains(&name.as_str()) && name != WINDOW).cloned().collect();
    for (name, value) in &mut base {
        // Without a fault, the target is the follower that a fault would affect by default. With several targets, the
        // clients use that one too.
        if name == "attach"
            && value.text == "target"
            && let Some(member) = target.filter(|name| !["follower", "all", "all-but-leader"].contains(name))
        {
            value.text = member.to_owned();
        }
    }
    base.sort_by(|(a, _), (b, _)| a.cmp(b));
    base
}

/// Returns the baselines, with labels that show their differences.
fn labelled(file: &PlanFile, bases: Vec<(Options, RunSpec)>) -> Result<Vec<(Role, RunSpec)>> {
    let baseline = |(options, spec): &(Options, RunSpec)| {
        let label = BASELINE.to_owned() + &differing(bases.iter().map(|(options, _)| options), options.iter());
        let label = Label::new(label).map_err(|error| Error::usage(format!("{}: a baseline's {error}", file.name)))?;
        Ok((Role::Baseline, RunSpec { label, ..spec.clone() }))
    };
    bases.iter().map(baseline).collect()
}

/// Returns the part of a label that shows those of the options which differ between `all`, as in `_rate100`.
fn differing<'a>(
    all: impl Iterator<Item = &'a Options> + Clone,
    options: impl Iterator<Item = &'a (String, Located)>,
) -> String {
    let differs = |name: &str| {
        let mut texts = all.clone().map(|options| value_of(options, name).map(|value| &value.text));
        let first = texts.next();
        texts.any(|text| Some(text) != first)
    };
    let part = |(name, value): &(String, Located)| {
        // `etcd1: 3.6` is read as `etcd1=3.6`.
        let text = value.text.replace(':', "=");
        format!("_{name}{}", text.chars().filter(|c| Label::may_hold(*c)).collect::<String>())
    };
    options.filter(|(name, _)| differs(name)).map(part).collect()
}
