//! Merges a plan with an earlier sweep, to resume it.

use std::collections::BTreeSet;

use findings::design::flatten_json;
use itertools::Itertools;
use recorder_system::error::{Error, OptionError, Result};
use recorder_system::file_system;
use run_folder::manifest::Role;
use run_folder::secrets::fingerprint;
use run_folder::spec::{Backend, RunSpec};
use run_folder::sweep::SweepRun;
use run_folder::{RunFolder, SweepManifest};
use serde_json::json;

use super::source::PlanSource;
use crate::cli::SweepCommand;
use crate::plan::sweep::{Planned, SweepPlan};
use crate::resolve::{ResolvedCluster, machine};
use crate::ui::terminal;

/// Maximum number of differences that are listed.
const LISTED_MAX: usize = 20;

/// Reads the sweep to resume again, now that the results are locked. Refuses to begin an unfinished sweep a second time.
pub(super) fn read_earlier(source: &PlanSource, args: &SweepCommand) -> Result<Option<SweepManifest>> {
    let results = &args.places.dir;
    if let Some(earlier) = &args.earlier {
        if args.dry_run {
            terminal::line(format_args!("--resume continues sweep {}", earlier.id));
        }
        return Ok(Some(SweepManifest::read(results, &earlier.id)?));
    }
    // A part always goes on with what is there.
    if args.part.is_some() || args.force || args.dry_run {
        return Ok(None);
    }
    match SweepManifest::newest(results, &source.name, &source.definition.changes)? {
        Some(earlier) if earlier.ended_unix_ns.is_none() => {
            let resume = earlier.command_to_resume(results).map(|command| format!("continue it with `{command}`"));
            Err(Error::usage(format!("found unfinished sweep {} in {}", earlier.id, results.display()))
                .hints(resume)
                .hint("to start a new sweep, add --force, or use another --dir"))
        }
        _ => Ok(None),
    }
}

/// Refuses other containers than the finished runs had, whose baselines would not fit. With `--force`, only warns.
pub(super) fn check_cluster(earlier: &SweepManifest, cluster: &ResolvedCluster, args: &SweepCommand) -> Result<()> {
    let mut finished = earlier.runs.iter().rev().filter_map(SweepRun::finished);
    // Runs that cannot be read are reported later, and recorded again.
    let run = finished.find_map(|run| RunFolder::open(&args.places.dir.join(run)).ok()?.manifest().ok());
    let Some(run) = run else { return Ok(()) };
    if cluster.backend() == Backend::Sandbox && !run.cluster.adopted {
        warn_of_another_disk(run.cluster.data_file_system_name(), args);
    }
    let Some(change) = cluster.describe_change(&run.cluster) else { return Ok(()) };
    let problem = format!("sweep {} began on another cluster: {change}", earlier.id);
    if args.force {
        terminal::line(format_args!("warning: {problem}"));
        return Ok(());
    }
    Err(OptionError::invalid("--resume", problem)
        .hint("restore the cluster as it was, or replace --resume with --force to start a new sweep")
        .into())
}

fn warn_of_another_disk(earlier: &str, args: &SweepCommand) {
    let current = file_system::name_at(&args.places.data_folder());
    if current != earlier {
        terminal::line(format_args!(
            "warning: this sweep had etcd's data on {earlier}, but it now goes to {current}, so its runs are not \
             comparable\nhint: name the earlier disk with --data-dir, or start a new sweep"
        ));
    }
}

/// How the members of a sweep's sandboxes are connected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Network {
    Namespaces,
    Relay,
}

/// Returns the network of a sweep's sandboxes, if all have the same.
pub(super) fn common_network(sweep: &SweepManifest) -> Option<Network> {
    let sandboxes =
        sweep.runs.iter().map(|run| &run.spec.cluster).filter(|cluster| cluster.backend == Backend::Sandbox);
    let networks =
        sandboxes.map(|cluster| if cluster.loopback.is_some() { Network::Relay } else { Network::Namespaces });
    networks.dedup().exactly_one().ok()
}

/// Refuses to continue a sweep that began in namespaces, if this machine has none.
pub(super) fn require_namespaces() -> Result<()> {
    let Some(problem) = Error::list("it is not available", machine::namespace_problems()?) else { return Ok(()) };
    Err(Error::environment(problem)
        .map_message(|cause| format!("the sweep began in the full sandbox, but {cause}"))
        .hint("to start a new sweep on loopback ports, use another --dir, without --resume"))
}

/// Returns how often a sweep records each baseline in a repeat; `None` if it has none.
pub(super) fn count_baselines(sweep: &SweepManifest) -> Option<usize> {
    let baselines = sweep.runs.iter().filter(|run| run.role == Role::Baseline && run.extension.is_none());
    let first = baselines.clone().next()?;
    Some(baselines.filter(|run| run.repeat == first.repeat && run.spec.label == first.spec.label).count())
}

/// Keeps the labels of earlier runs, which a plan now labels differently, as when an option has become a list.
pub(super) fn keep_labels(plan: &mut SweepPlan, earlier: &SweepManifest) {
    let planned: BTreeSet<_> = plan.runs.iter().map(|run| run.spec.label.clone()).collect();
    let known: BTreeSet<_> = earlier.runs.iter().map(|run| &run.spec.label).collect();
    let missing = earlier.runs.iter().filter(|run| !planned.contains(&run.spec.label));
    for old in missing.unique_by(|run| &run.spec.label) {
        for new in plan.runs.iter_mut().filter(|new| !known.contains(&new.spec.label)) {
            let renamed = RunSpec { label: old.spec.label.clone(), ..new.spec.clone() };
            if new.role == old.role && renamed.as_planned() == old.spec.as_planned() {
                new.spec = renamed;
            }
        }
    }
}

/// Returns the earlier sweep with the runs of the plan. Runs that both have keep their numbers, seeds and folders, and
/// so do `dropped` ones that return. `etcd_version` is the installed version, if it matters. Runs may be added; any other
/// difference needs `--force`.
pub(super) fn merge(
    earlier: SweepManifest,
    dropped: &[SweepRun],
    plan: &SweepPlan,
    args: &SweepCommand,
    etcd_version: Option<&str>,
) -> Result<SweepManifest> {
    let mut old: Vec<Option<&SweepRun>> = earlier.runs.iter().chain(dropped).map(Some).collect();
    let mut runs = Vec::new();
    let mut added = Vec::new();
    let mut next_number = earlier.runs.iter().chain(dropped).map(|run| run.number).max().unwrap_or(0) + 1;
    for planned in &plan.runs {
        let same = old.iter_mut().find(|run| run.is_some_and(|run| is_same(run, planned)));
        if let Some(run) = same.and_then(Option::take) {
            runs.push(run.clone());
            continue;
        }
        added.push(planned);
        runs.push(super::sweep_run(next_number, planned));
        next_number += 1;
    }
    let removed: Vec<_> = old.into_iter().take(earlier.runs.len()).flatten().collect();
    let mut lines = Vec::new();
    let mut differ = |what: &str, was: &dyn std::fmt::Display, is: &dyn std::fmt::Display| {
        lines.push(format!("{what} changed from {was} to {is}"));
    };
    if plan.seed != earlier.seed {
        differ("seed", &earlier.seed, &plan.seed);
    }
    if args.reuse_cluster && !earlier.reuse_cluster {
        differ("reuse-cluster", &false, &true);
    }
    if let Some(version) = etcd_version.filter(|version| *version != earlier.etcd_version) {
        differ("etcd version", &earlier.etcd_version, &version);
    }
    // More baselines in a recorded repeat would change the results of its runs.
    if added.iter().any(|new| earlier.runs.iter().any(|old| is_same(old, new))) {
        lines.push("the number of baselines has increased".to_owned());
    }
    if !removed.is_empty() {
        lines.extend(differences(&removed, &added));
    }
    if !lines.is_empty() && !args.force {
        let count = lines.len();
        lines.truncate(LISTED_MAX);
        if count > LISTED_MAX {
            lines.push(format!("and {} more", count - LISTED_MAX));
        }
        return Err(Error::usage(format!(
            "--resume: the plan has changed since sweep {} started:\n  {}",
            earlier.id,
            lines.join("\n  ")
        ))
        .hint("to add values, list the earlier ones too; use --force to drop the runs that differ, or omit --resume to start a new sweep"));
    }
    let extending = added.iter().filter(|run| run.extension.is_some() && run.role != Role::Baseline);
    if extending.clone().any(|run| run.spec.fault.is_some()) {
        terminal::line("note: added whole-run faults get separate baselines, because a machine's speed drifts");
    }
    if extending.clone().any(|run| run.spec.fault.is_none()) {
        terminal::line(
            "note: added values are not ranked against the earlier ones, because a machine's speed drifts\nhint: to \
             compare all of them, record a new sweep, without --resume",
        );
    }
    if earlier.tool_version != run_folder::version::NUMBER {
        terminal::line(format_args!(
            "note: Laggard {} began this sweep; CHANGELOG.md says where the results of this version differ",
            earlier.tool_version
        ));
    }
    let ended_unix_ns = if added.is_empty() { earlier.ended_unix_ns } else { None };
    Ok(SweepManifest { runs, ended_unix_ns, ..earlier })
}

fn is_same(old: &SweepRun, new: &Planned) -> bool {
    (old.repeat, old.role, old.extension) == (new.repeat, new.role, new.extension)
        && old.spec.as_planned() == new.spec.as_planned()
}

/// Describes the differences, in a line for each label. For a run in both, it lists the changed fields.
fn differences(removed: &[&SweepRun], added: &[&Planned]) -> Vec<String> {
    let mut lines = Vec::new();
    let mut unmatched: Vec<&&Planned> = added.iter().collect();
    for old in removed {
        let counterpart = unmatched
            .iter()
            .position(|new| new.spec.label == old.spec.label && new.repeat == old.repeat && new.role == old.role);
        let what = |role: Role| if role == Role::Experiment { String::new() } else { format!(" ({})", role.as_str()) };
        match counterpart.map(|at| unmatched.remove(at)) {
            Some(new) => {
                lines.push(format!("{}{}: {}", old.spec.label, what(old.role), changed_fields(&old.spec, &new.spec)));
            }
            None => lines.push(format!(
                "{}{}, repeat {}: no longer in the plan",
                old.spec.label,
                what(old.role),
                old.repeat
            )),
        }
    }
    for new in unmatched {
        lines.push(format!("{}, repeat {}: new in the plan", new.spec.label, new.repeat));
    }
    lines.into_iter().unique().collect()
}

fn changed_fields(old: &RunSpec, new: &RunSpec) -> String {
    // One fingerprint stands for all values, so it cannot show which has changed.
    if let [Some(was), Some(is)] = [old, new].map(|spec| spec.workload.app.as_deref().and_then(fingerprint))
        && was != is
    {
        return "the application's name, variables, files or headers changed".to_owned();
    }
    let [old, new] = [old, new].map(|spec| flatten_json(&json!(spec.as_planned())));
    let changed = old.keys().merge(new.keys()).dedup().filter(|field| old.get(*field) != new.get(*field));
    let mut changes = changed.map(|field| {
        let [was, is] = [&old, &new].map(|fields| fields.get(field).map_or("none", String::as_str));
        format!("{field} changed from {was} to {is}")
    });
    changes.join(", ")
}
