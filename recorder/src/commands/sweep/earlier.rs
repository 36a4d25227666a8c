//! Finds the sweep that `--resume` continues, and completes the options from its definition.

use std::collections::BTreeSet;
use std::path::Path;

use itertools::Itertools;
use recorder_system::error::{Error, OptionError, Result};
use run_folder::SweepManifest;
use run_folder::sweep::{Definition, Options, PlanOrigin};

use super::source::name_from_path;
use crate::cli::{CredentialOptions, RunOptions, SweepCommand, name_of};
use crate::plan::changes::split_flag;

/// Options, and the stored ones that they void if they are given another value.
const REPLACED: [(&[&str], &[&str]); 4] = [
    (&["fault"], &["value"]),
    (&["rate", "concurrency", "load"], &["rate", "concurrency", "load"]),
    (&["cluster", "endpoints", "hosts"], &["cluster", "endpoints", "hosts"]),
    (&["cluster", "endpoints", "hosts"], &["allow-remote", "metrics-endpoints", "quota"]),
];

/// Decides what the words on the command line mean. With `--resume`, finds the sweep, and takes its credentials.
pub(crate) fn complete(args: &mut SweepCommand, credentials: &mut CredentialOptions) -> Result<()> {
    let mut words = args.take_words();
    // A part is continued by its own command.
    if !args.resume || args.part.is_some() {
        return args.set_plan(words);
    }
    let results = &args.typed.dir.clone();
    let ids = SweepManifest::ids(results)?;
    let id = words.iter().find_map(|word| ids.iter().find(|id| is_sweep(word, id)));
    words.retain(|word| id.is_none_or(|id| !is_sweep(word, id)));
    args.set_plan(words)?;
    let sweep = match id {
        Some(id) => SweepManifest::read(results, id)?,
        None => choose(args, &ids)?,
    };
    check_resumable(&sweep)?;
    // Only a file can bring another plan.
    args.plan.take_if(|plan| !is_file(plan));
    credentials.inherit(&definition(&sweep).options);
    args.earlier = Some(sweep);
    Ok(())
}

/// Whether a word is a sweep's id, or the path of its manifest.
fn is_sweep(word: &Path, id: &str) -> bool {
    word.file_name().and_then(|name| name.to_str()).is_some_and(|name| name.trim_end_matches(".json") == id)
}

/// Whether a word names a plan file, which may be a pipe.
pub(super) fn is_file(word: &Path) -> bool {
    !word.is_dir() && word.try_exists().unwrap_or(true)
}

/// Returns the definition of a sweep that can be resumed.
pub(crate) fn definition(sweep: &SweepManifest) -> &Definition {
    sweep.definition.as_ref().expect("only a sweep with a definition is resumed")
}

fn check_resumable(sweep: &SweepManifest) -> Result<()> {
    let error = if sweep.definition.is_none() {
        Error::new(format!("{} was not recorded by `recorder sweep`", sweep.id)).hint("run its command again")
    } else if sweep.parts.is_some() {
        Error::new(format!("sweep {} is recorded in parts", sweep.id))
            .hint("run the command of each unfinished part again")
    } else if sweep.is_too_old_to_resume() {
        too_old_error(sweep, "replace --resume with --force to start a new sweep")
    } else {
        return Ok(());
    };
    Err(OptionError::invalid("--resume", error).into())
}

/// Returns the error for a sweep that only an earlier version can continue.
pub(super) fn too_old_error(sweep: &SweepManifest, alternative: &str) -> Error {
    Error::new(format!("Laggard {} began sweep {}, and had other defaults", sweep.tool_version, sweep.id))
        .hint(format!("{alternative}, or finish this one with that version"))
}

/// Returns the sweep whose command is the closest to the typed one. Of several, it takes the unfinished one.
fn choose(args: &SweepCommand, ids: &[String]) -> Result<SweepManifest> {
    let results = &args.typed.dir;
    let name = match &args.plan {
        Some(path) if is_file(path) => Some(name_from_path(path)?.to_string()),
        word => word.as_deref().map(|word| word.display().to_string()).or(args.preset.as_ref().map(name_of)),
    };
    let mut sweeps = Vec::new();
    for id in ids.iter().rev().filter(|id| name.as_ref().is_none_or(|name| id.ends_with(name))) {
        sweeps.push(SweepManifest::read(results, id)?);
    }
    sweeps.retain(|sweep| sweep.definition.is_some() && sweep.parts.is_none());
    sweeps.retain(|sweep| name.as_ref().is_none_or(|name| sweep.name.as_str() == name));
    // A command that was typed again has replaced its earlier sweep.
    sweeps =
        sweeps.into_iter().unique_by(|sweep| (sweep.name.clone(), definition(sweep).changes.arguments())).collect();

    let typed = list_values(&args.typed.options);
    if name.is_none() && !sweeps.is_empty() {
        sweeps.retain(|sweep| may_extend(&typed, &definition(sweep).changes));
        if sweeps.is_empty() {
            return Err(OptionError::invalid(
                "--resume",
                format!("no sweep in {} has these options", results.display()),
            )
            .hint("omit --resume to start a new sweep; to add an option to a sweep, give its id")
            .into());
        }
    }
    if sweeps.iter().any(|sweep| !list_values(&definition(sweep).changes).is_disjoint(&typed)) {
        sweeps = sweeps.into_iter().min_set_by_key(|sweep| {
            let Definition { origin, changes, .. } = definition(sweep);
            let stored = list_values(changes);
            let is_other_plan = name.is_none() && *origin != PlanOrigin::Default;
            (typed.difference(&stored).count(), is_other_plan, stored.difference(&typed).count())
        });
    } else if name.is_some() {
        sweeps.truncate(1);
    }
    for sweep in &mut sweeps {
        sweep.find_attempts(results)?;
    }
    if sweeps.iter().any(is_unfinished) {
        sweeps.retain(is_unfinished);
    }
    sweeps.into_iter().exactly_one().map_err(|sweeps| no_single_sweep(&sweeps.collect_vec(), name.as_deref(), results))
}

/// Whether typed values may be those of a stored sweep, and not another question: it has their keys, and one of their faults.
fn may_extend(typed: &BTreeSet<(&str, &str)>, stored: &Options) -> bool {
    let mut faults = typed.iter().filter(|(key, _)| *key == "fault").peekable();
    let has_fault = faults.peek().is_none() || faults.any(|fault| list_values(stored).contains(fault));
    has_fault && typed.iter().all(|(key, _)| *key == "etcd" || stored.contains(key))
}

/// Returns the values of all lists, with their keys.
fn list_values(options: &Options) -> BTreeSet<(&str, &str)> {
    let pairs = options.pairs().into_iter().filter(|(name, _)| RunOptions::is_key(name));
    pairs.flat_map(|(key, list)| list.unwrap_or_default().split(',').map(move |value| (key, value.trim()))).collect()
}

fn is_unfinished(sweep: &SweepManifest) -> bool {
    sweep.ended_unix_ns.is_none() || sweep.runs.iter().any(|run| run.finished().is_none())
}

fn no_single_sweep(sweeps: &[SweepManifest], name: Option<&str>, results: &Path) -> Error {
    let dir = results.display();
    let error = if sweeps.is_empty() {
        let named = name.map(|name| format!(" named {name}")).unwrap_or_default();
        Error::new(format!("no sweep{named} found in {dir}")).hint("check --dir, or omit --resume to start a new sweep")
    } else {
        let mut choices = sweeps.iter().map(|sweep| {
            format!("{} {}", sweep.id, definition(sweep).changes.arguments().join(" ")).trim_end().to_owned()
        });
        Error::new(format!("{dir} has several sweeps to continue"))
            .hint(format!("add the id of one to the command:\n  {}", choices.join("\n  ")))
    };
    OptionError::invalid("--resume", error).into()
}

/// Returns the stored options of a sweep, with those that were typed in their place.
pub(super) fn merge_options(earlier: &Definition, typed: &Options) -> Options {
    let mut merged = earlier.options.clone();
    merged.0.extend(earlier.changes.0.clone());
    let stored = merged.clone();
    for (causes, voided) in REPLACED {
        if causes.iter().any(|name| typed.contains(name) && typed.get(name) != stored.get(name)) {
            merged.remove(voided);
        }
    }
    // An exact number of repeats does not become the largest one.
    if typed.contains("until") && !stored.contains("until") {
        merged.remove(&["repeat"]);
    }
    merged.0.extend(typed.0.clone());
    // Each flag of etcd is an option of its own.
    if let Some(flags) = merged.0.get_mut("etcd-flag") {
        let names: Vec<_> = flags.iter().filter_map(|flag| flag_name(flag)).collect();
        let others =
            stored.get("etcd-flag").iter().filter(|flag| flag_name(flag).is_some_and(|name| !names.contains(&name)));
        flags.extend(others.cloned());
    }
    merged
}

fn flag_name(flag: &str) -> Option<String> {
    split_flag(flag).ok().map(|(name, _)| name)
}
