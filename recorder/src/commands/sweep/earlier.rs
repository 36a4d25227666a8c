//! Finds the sweep that `--resume` continues, and completes the arguments from its manifest.

use std::path::{Path, PathBuf};

use clap::ValueEnum;
use itertools::Itertools;
use recorder_cluster::hosts;
use recorder_system::error::{Error, OptionError, Result};
use run_folder::shell::{dir_option, quoted};
use run_folder::spec::Backend;
use run_folder::sweep::{ClusterChoice, PlanOrigin, SweepOptions};
use run_folder::{Label, SweepManifest};

use super::{default_plan, definition};
use crate::cli::{CredentialOptions, Preset, SweepCommand, name_of};
use crate::plan::file::PlanFile;
use crate::ui::terminal;

/// How a plan's copy in the manifest marks a password that was removed.
const HIDDEN_SECRET: &str = "{secret.";

/// Adds the plan and the options of the sweep that is resumed. Without such a sweep, a later step reports the error.
pub(crate) fn complete(args: &mut SweepCommand, credentials: &mut CredentialOptions) -> Result<()> {
    // A part is continued by its own command, and the clients' host has got complete arguments.
    if !args.resume || args.part.is_some() || hosts::is_client_host() {
        return Ok(());
    }
    let has_file = args.plan.as_ref().is_some_and(|plan| plan.exists() && !plan.is_dir());
    let name = match &args.plan {
        None if args.preset.is_none() => Some(choose(args)?),
        Some(name) if !has_file => Label::new(name.to_string_lossy()).ok(),
        _ => Some(definition::name(args)?),
    };
    let Some(name) = name else { return Ok(()) };
    let Some(sweep) = SweepManifest::newest(&args.places.dir, &name)?.filter(SweepManifest::has_plan) else {
        return Ok(());
    };
    let options = options(&sweep);
    if !has_file {
        use_recorded_plan(args, &sweep, &options.plan)?;
    }
    credentials.inherit(&options);
    definition::inherit(args, options);
    args.changes.inherit(sweep.asked.changes);
    Ok(())
}

/// Returns the options of a sweep. For one of an earlier version, they are only what its plan and its runs show.
pub(super) fn options(sweep: &SweepManifest) -> SweepOptions {
    sweep.options.clone().unwrap_or_else(|| {
        let plan = match preset(&sweep.name).filter(|preset| preset.has_had(&sweep.plan)) {
            Some(default_plan::PRESET) => PlanOrigin::Default,
            Some(_) => PlanOrigin::Preset,
            None => PlanOrigin::File(sweep.plan_file_name().into()),
        };
        let is_in_sandbox = sweep.runs.iter().all(|run| run.spec.cluster.backend == Backend::Sandbox);
        let cluster = is_in_sandbox.then_some(ClusterChoice::Sandbox);
        SweepOptions { plan, are_inferred: true, cluster, ..SweepOptions::default() }
    })
}

fn preset(name: &Label) -> Option<Preset> {
    Preset::from_str(name.as_str(), false).ok()
}

/// Returns the name of the sweep that a bare `--resume` means.
fn choose(args: &SweepCommand) -> Result<Label> {
    let results = &args.places.dir;
    let default_name = name_of(&default_plan::PRESET);
    let mut sweeps = Vec::new();
    for name in SweepManifest::names(results)? {
        sweeps.extend(SweepManifest::newest(results, &name)?.filter(SweepManifest::has_plan));
    }
    for sweep in &mut sweeps {
        sweep.find_attempts(results)?;
    }
    // To add repeats to the default sweep has never needed its name.
    let adds_repeats = args.repeat.is_some() || args.until.is_some();
    let mut candidates: Vec<_> = sweeps.iter().collect();
    if sweeps.iter().any(is_unfinished) {
        candidates.retain(|sweep| is_unfinished(sweep) || (adds_repeats && sweep.name.as_str() == default_name));
    }
    if let Some(default) = candidates.iter().find(|sweep| sweep.name.as_str() == default_name) {
        return Ok(default.name.clone());
    }
    let dir = results.display();
    let error = match candidates[..] {
        [only] => return Ok(only.name.clone()),
        [] => Error::new(format!("no sweep found in {dir}")).hint("check --dir, or omit --resume to start a new sweep"),
        _ => {
            let commands = candidates.iter().filter_map(|sweep| sweep.command_to_resume(results)).join("\n  ");
            Error::new(format!("{dir} has several sweeps to continue")).hint(format!("choose one:\n  {commands}"))
        }
    };
    Err(OptionError::invalid("--resume", error).into())
}

fn is_unfinished(sweep: &SweepManifest) -> bool {
    sweep.ended_unix_ns.is_none() || sweep.runs.iter().any(|run| run.finished().is_none())
}

/// Makes the arguments name the plan that the sweep began with, or was last resumed with.
fn use_recorded_plan(args: &mut SweepCommand, sweep: &SweepManifest, origin: &PlanOrigin) -> Result<()> {
    args.plan = None;
    args.preset = None;
    args.recorded_plan = Some(sweep.plan.clone());
    match (origin, preset(&sweep.name)) {
        (PlanOrigin::Default, Some(default_plan::PRESET)) => {}
        (PlanOrigin::Default | PlanOrigin::Preset, Some(preset)) => args.preset = Some(preset),
        (PlanOrigin::Default | PlanOrigin::Preset, None) => args.plan = Some(PathBuf::from(sweep.plan_file_name())),
        (PlanOrigin::File(path), _) => {
            args.plan = Some(path.clone());
            if prefers_file(sweep, path, &args.places.dir)? {
                args.recorded_plan = None;
            }
        }
    }
    Ok(())
}

/// Whether the file is still the sweep's plan. It then has the passwords that the copy lacks, and can be sent to a host.
fn prefers_file(sweep: &SweepManifest, path: &Path, results: &Path) -> Result<bool> {
    if !path.is_file() {
        return Ok(false);
    }
    if sweep.plan.contains(HIDDEN_SECRET) || PlanFile::read_text(path)? == sweep.plan {
        return Ok(true);
    }
    terminal::line(format_args!(
        "note: {0} has changed, and the sweep continues with its own copy; to apply the changes, use `recorder sweep {0} \
         --resume{1}`",
        quoted(&path.to_string_lossy()),
        dir_option(results)
    ));
    Ok(false)
}
