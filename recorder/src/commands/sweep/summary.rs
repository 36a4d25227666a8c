//! Prints what a sweep found, and the commands to type next.

use std::path::Path;

use findings::AbsentRun;
use findings::recording::{Recording, Sweep};
use findings::text::summary::CHECK_REPEATS;
use itertools::Itertools;
use recorder_system::error::Error;
use recorder_system::shell;
use run_folder::manifest::Role;
use run_folder::shell::dir_option;
use run_folder::spec::FaultSpec;
use run_folder::sweep::Options;
use run_folder::{RunFolder, SweepManifest};

use crate::ui::terminal;

/// Prints the summary of the finished runs, if there are any, and below it the `caveats`.
pub(super) fn print(manifest: &SweepManifest, results: &Path, caveats: &[String]) {
    let mut runs = Vec::new();
    let mut absent = find_left_out(manifest);
    for planned in manifest.runs.iter().filter(|run| run.role != Role::Capacity) {
        match planned.finished().and_then(|name| read(results, name)) {
            Some(run) => runs.push(run),
            None => absent
                .push(AbsentRun { label: Some(planned.spec.label.to_string()), fault: planned.spec.fault.clone() }),
        }
    }
    if runs.is_empty() {
        return;
    }
    let sweep = Sweep::new(runs);
    let summary = sweep.summary(&absent);
    terminal::table(&summary.to_text());
    terminal::line("note: wrong answers were not looked for; `analyze verdict` does that");
    for note in sweep.notes() {
        terminal::line(format_args!("note: {note}"));
    }
    for warning in sweep.warnings() {
        terminal::line(format_args!("warning: {warning}"));
    }
    caveats.iter().for_each(terminal::line);
    let mut commands = next_commands(manifest, sweep.is_clearest_by_strength(), results);
    commands.extend(summary.uncertain_levels.iter().filter_map(|levels| command_to_check(manifest, levels, results)));
    terminal::verbatim(format_args!("next: {}", commands.join("\n      ")));
}

fn read(results: &Path, name: &str) -> Option<Recording> {
    match RunFolder::open(&results.join(name)).and_then(|folder| Recording::read(&folder)) {
        Ok(run) => Some(run),
        Err(error) => {
            let reason = Error::from(error).one_line();
            terminal::line(format_args!("warning: {name} is missing from the summary: {reason}"));
            None
        }
    }
}

/// Returns each repeat of the experiments that this machine could not record.
fn find_left_out(manifest: &SweepManifest) -> Vec<AbsentRun> {
    let repeats = manifest.runs.iter().map(|run| run.repeat).unique().count();
    let labels = manifest.left_out.iter().flat_map(|left_out| &left_out.labels);
    labels.flat_map(|label| vec![AbsentRun { label: Some(label.to_string()), fault: None }; repeats]).collect()
}

/// Returns the command that records only some levels of the sweep, with repeats.
fn command_to_check(sweep: &SweepManifest, levels: &Options, results: &Path) -> Option<String> {
    let mut check = sweep.definition.clone()?;
    check.changes.0.extend(levels.0.clone());
    check.options.set("repeat", &CHECK_REPEATS);
    check.options.remove(&["seed", "until"]);
    Some(check.command(results))
}

/// The first one draws the clearest plot of the sweep.
fn next_commands(sweep: &SweepManifest, is_clearest_by_strength: bool, results: &Path) -> Vec<String> {
    let has_recovery = sweep.runs.iter().any(|run| run.spec.faults().any(FaultSpec::has_end));
    let compares_etcds = has_recovery && !sweep.runs.iter().map(|run| &run.spec.cluster.etcd).all_equal();
    let is_benchmark = sweep.runs.iter().all(|run| run.spec.fault.is_none())
        && !sweep.runs.iter().filter(|run| run.role == Role::Experiment).map(|run| &run.spec.label).all_equal();
    let has_app = sweep.runs.iter().all(|run| run.spec.workload.app.is_some());
    let varies_setting = sweep.definition.as_ref().is_some_and(|definition| {
        definition.changes.0.keys().any(|key| !["fault", "value", "target", "duration"].contains(&key.as_str()))
    }) && sweep.runs.iter().map(|run| run.spec.faults_in_words()).all_equal()
        && !sweep.runs.iter().map(|run| &run.spec.label).all_equal();
    let commands: &[&str] = if varies_setting && !has_app {
        &["plot --kind settings", "verdict", "report"]
    } else if compares_etcds {
        &["plot --kind recovery", "etcd", "report"]
    } else if is_benchmark {
        &["plot --kind settings", "verdict", "report"]
    } else if has_app && is_clearest_by_strength {
        &["plot --kind app-severity", "verdict", "report"]
    } else if has_app {
        &["plot --kind app", "verdict", "report"]
    } else if is_clearest_by_strength {
        &["plot --kind overview", "verdict", "report"]
    } else {
        &["plot", "verdict", "report"]
    };
    let selection = format!("--sweep {}{}", shell::quoted(&sweep.id), dir_option(results));
    commands.iter().map(|command| format!("analyze {command} {selection}")).collect()
}
