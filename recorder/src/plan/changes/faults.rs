//! Replaces the kinds, the strengths and the targets of a plan's faults.

use itertools::Itertools;
use recorder_faults::faults::kinds;
use recorder_system::error::OptionError;
use run_folder::manifest::Role;
use run_folder::spec::{Distribution, Effect, FaultKind, Target};
use run_folder::units::Amount;

use super::{Changes, Result, UnclearChange, lists};
use crate::cli::RunOptions;
use crate::cli::values::parse_option;
use crate::plan::file::{Block, CLIENT_AT, Combine, Factor, PlanFile, WINDOW};

/// The keys that only faults on packets can have.
pub(super) const NETWORK_KEYS: [&str; 3] = ["scope", "direction", "peer"];
/// The label of an experiment that has lost its fault.
pub(super) const HEALTHY: &str = "healthy";

pub(super) fn apply(file: &mut PlanFile, changes: &Changes<'_>) -> Result<()> {
    match changes.kinds[..] {
        [] => {}
        [FaultKind::None] => remove_faults(file)?,
        _ => select_faults(file, changes)?,
    }
    if changes.typed.contains("value") {
        set_values(file, changes)?;
    }
    let Some(targets) = changes.lists.get("target") else { return Ok(()) };
    if changes.kinds == [FaultKind::None] && changes.typed.contains("do") {
        return super::set(file, "target", targets);
    }
    let targets: Vec<Target> = targets.iter().map(|target| parse_option("--target", target)).try_collect()?;
    set_targets(file, &targets)
}

/// Returns an error that suggests other kinds of fault, with these strengths.
fn suggest(error: OptionError, changes: &Changes<'_>, kinds: &[FaultKind], values: &[String]) -> UnclearChange {
    let mut instead = changes.typed.clone();
    instead.remove(&["fault", "value"]);
    if !kinds.is_empty() {
        instead.set("fault", &kinds.iter().join(","));
    }
    if !values.is_empty() {
        instead.0.insert("value".to_owned(), values.to_vec());
    }
    UnclearChange { error: error.into(), instead: Some(instead) }
}

/// Replaces the experiments by the plan's runs without a fault, or else by its first experiment without its fault.
fn remove_faults(file: &mut PlanFile) -> Result<()> {
    file.baselines = None;
    file.common.retain(|factor| !is_about_fault(factor));
    file.blocks.retain(|block| block.role == Role::Experiment);
    if file.blocks.iter().any(|block| !block.factors.iter().any(is_about_fault)) {
        file.blocks.retain(|block| !block.factors.iter().any(is_about_fault));
        return Ok(());
    }
    file.blocks.truncate(1);
    for block in &mut file.blocks {
        HEALTHY.clone_into(&mut block.label.text);
        block.combine = Combine::Cross;
        for factor in std::mem::take(&mut block.factors).iter().filter(|factor| !is_about_fault(factor)) {
            let texts: Vec<_> = factor.values.iter().map(|value| &value.text).collect();
            block.set(&factor.name, &texts)?;
        }
    }
    Ok(())
}

fn is_about_fault(factor: &Factor) -> bool {
    let name = factor.name.as_str();
    let follows_target =
        ["attach", CLIENT_AT].contains(&name) && factor.values.iter().any(|value| value.text == "target");
    RunOptions::is_fault_key(name) || name == WINDOW || follows_target
}

fn experiments_with_fault(file: &PlanFile) -> impl Iterator<Item = &Block> {
    file.blocks.iter().filter(|block| block.has_experimental_fault())
}

fn lacks_fault(option: &str, file: &PlanFile) -> UnclearChange {
    OptionError::invalid(option, format!("{} has no experiment with a `fault`", file.name)).into()
}

/// Keeps the experiments with these kinds of fault, and adds those that the plan lacks.
fn select_faults(file: &mut PlanFile, changes: &Changes<'_>) -> Result<()> {
    let first_kind = experiments_with_fault(file).flat_map(Block::fault_kinds).next();
    let first_kind = first_kind.ok_or_else(|| lacks_fault("--fault", file))?;
    let mut blocks = Vec::new();
    for &kind in changes.kinds.iter().unique() {
        if kind == FaultKind::None {
            let error = OptionError::invalid(
                "--fault",
                "cannot be listed with faults, which are compared with a time without them",
            );
            let others: Vec<_> = changes.kinds.iter().copied().filter(|other| *other != kind).collect();
            return Err(suggest(error.value(kind), changes, &others, changes.typed.get("value")));
        }
        let is_new = experiments_with_fault(file).all(|block| !block.fault_kinds().contains(&kind));
        if is_new && is_task(kind) {
            let cause = format!(
                "{kind} is a task, which cannot have the timing of the faults in {}; use --fault none --do '{kind} at=5s'",
                file.name
            );
            return Err(OptionError::invalid("--fault", cause).into());
        }
        if is_new
            && !changes.typed.contains("value")
            && let Some(example) = kinds::example(kind)
        {
            let cause = format!("{} has no values for {kind}, so it needs --value", file.name);
            return Err(suggest(OptionError::invalid("--fault", cause), changes, &[kind], &[example.to_owned()]));
        }
        let model_kind = if is_new { first_kind } else { kind };
        for model in experiments_with_fault(file).filter(|block| block.fault_kinds().contains(&model_kind)) {
            let mut block = model.clone();
            block.set("fault", &[kind])?;
            if is_new {
                adapt_to_kind(&mut block, model_kind, kind)?;
            }
            blocks.push(block);
        }
    }
    // A null fault that was asked for takes the place of its control.
    let has_null = changes.kinds.contains(&FaultKind::Null);
    file.blocks.retain(|block| block.role == Role::Control && !(has_null && block.fault_kinds() == [FaultKind::Null]));
    file.blocks.splice(..0, blocks);
    Ok(())
}

/// Names a copied block after its new kind of fault, and removes the keys that only the old kind has.
fn adapt_to_kind(block: &mut Block, old: FaultKind, new: FaultKind) -> Result<()> {
    let label = &mut block.label.text;
    if label.contains(&old.to_string()) {
        *label = label.replace(&old.to_string(), "{fault}");
    } else if !label.contains("{fault}") {
        label.insert_str(0, "{fault}_");
    }
    let example = kinds::example(new);
    if example.is_none() {
        block.remove("value");
    }
    if parse(new, example).is_ok_and(|effect| effect.is_some_and(Effect::is_on_packets)) {
        return Ok(());
    }
    for key in NETWORK_KEYS {
        if block.values(key).len() > 1 {
            let cause = format!("the plan varies `{key}`, which only network faults have, and {new} is not one");
            return Err(OptionError::invalid("--fault", cause).into());
        }
        block.remove(key);
    }
    Ok(())
}

fn is_task(kind: FaultKind) -> bool {
    matches!(parse(kind, kinds::example(kind)), Ok(Some(effect)) if effect.is_maintenance())
}

fn parse(kind: FaultKind, value: Option<&str>) -> std::result::Result<Option<Effect>, OptionError> {
    kinds::parse(kind, "--value", value.map(Amount::from).as_ref(), 0, Distribution::Uniform)
}

fn set_values(file: &mut PlanFile, changes: &Changes<'_>) -> Result<()> {
    let lists = changes.typed.get("value");
    let all_kinds: Vec<_> = experiments_with_fault(file).flat_map(Block::fault_kinds).unique().collect();
    let with_value: Vec<_> = all_kinds.iter().copied().filter(|kind| kinds::example(*kind).is_some()).collect();
    let Some(&first_kind) = with_value.first() else {
        let kind = all_kinds.first().ok_or_else(|| lacks_fault("--value", file))?;
        let error = OptionError::invalid("--value", format!("{kind} takes no value"));
        return Err(suggest(error, changes, &changes.kinds, &[]));
    };
    let error = if with_value.len() > 1 && changes.kinds.is_empty() {
        let kinds = with_value.iter().join(" and ");
        Some(OptionError::new("--value", format!("needs --fault, because {} has {kinds}", file.name)))
    } else {
        with_value.iter().find_map(|&kind| split_values(kind, lists).err())
    };
    if let Some(error) = error {
        return Err(match with_value.iter().find(|&&kind| split_values(kind, lists).is_ok()) {
            Some(&kind) => suggest(error, changes, &[kind], lists),
            None => suggest(error, changes, &[first_kind], &guess_values(first_kind, lists)),
        });
    }
    for block in file.blocks.iter_mut().filter(|block| block.has_experimental_fault()) {
        if let Some(&kind) = block.fault_kinds().iter().find(|kind| with_value.contains(kind)) {
            block.set("value", &split_values(kind, lists)?)?;
        }
    }
    Ok(())
}

/// Returns the lists with the usual unit of a kind of fault if they lack only that, and otherwise an example.
fn guess_values(kind: FaultKind, lists: &[String]) -> Vec<String> {
    let example = kinds::example(kind).unwrap_or_default();
    let unit = example.trim_start_matches(|c: char| c.is_ascii_digit());
    let completed: Vec<_> = lists.iter().map(|list| format!("{list}{unit}")).collect();
    if split_values(kind, &completed).is_ok() { completed } else { vec![example.to_owned()] }
}

/// Splits the lists, and checks each value. Times become milliseconds, because labels show only their number.
fn split_values(kind: FaultKind, lists: &[String]) -> std::result::Result<Vec<String>, OptionError> {
    let has_commas = kinds::example(kind).is_some_and(|example| example.contains(','));
    let separators: &[char] = if has_commas { &[';'] } else { &[';', ','] };
    let texts: Vec<_> = lists
        .iter()
        .map(|list| lists::split(list, separators, None))
        .try_collect()
        .map_err(|error| OptionError::invalid("--value", error))?;
    let values = texts.into_iter().flatten().map(|text| match parse(kind, Some(&text))? {
        Some(Effect::Delay { delay_us, .. } | Effect::Fsync { delay_us, .. }) => {
            Ok(format!("{}ms", delay_us as f64 / 1000.0))
        }
        _ => Ok(text),
    });
    values.collect()
}

fn set_targets(file: &mut PlanFile, targets: &[Target]) -> Result<()> {
    if experiments_with_fault(file).next().is_none() {
        return Err(lacks_fault("--target", file));
    }
    // A label that spells out its target would be wrong for any other.
    file.blocks.retain(|block| block.target_in_label().is_none_or(|target| targets.contains(&target)));
    if experiments_with_fault(file).next().is_none() {
        let error = OptionError::invalid("--target", format!("the labels of {} name another target", file.name));
        return Err(error.into());
    }
    for block in file.blocks.iter_mut().filter(|block| !block.fault_kinds().is_empty()) {
        let is_unused_link = block.role == Role::Control && !block.values("peer").is_empty();
        if !is_unused_link && block.target_in_label().is_none() {
            block.set("target", targets)?;
        } else if is_unused_link
            && block.values("attach") == ["target"]
            && let [target @ (Target::Leader | Target::Member(_))] = targets
        {
            // Its fault stays on a link that no request uses, and its clients go where the experiments' clients are.
            block.set("attach", &[target])?;
        }
    }
    Ok(())
}
