//! Prints what a sweep found, and the command to type next.

use std::path::Path;

use findings::AbsentRun;
use findings::recording::{Recording, Sweep};
use itertools::Itertools;
use recorder_system::error::Error;
use recorder_system::shell;
use run_folder::manifest::Role;
use run_folder::shell::dir_option;
use run_folder::spec::FaultSpec;
use run_folder::{RunFolder, SweepManifest};

use crate::ui::terminal;

/// Prints the summary of the finished runs, if there are any, below the `caveats`.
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
    terminal::line("note: wrong answers were not looked for; `analyze verdict` and `analyze report` do that");
    for note in sweep.notes() {
        terminal::line(format_args!("note: {note}"));
    }
    for warning in sweep.warnings() {
        terminal::line(format_args!("warning: {warning}"));
    }
    caveats.iter().for_each(terminal::line);
    terminal::line("");
    terminal::table(&sweep.summary(&absent).to_text());
    let plot = choose_plot(manifest, sweep.is_clearest_by_strength());
    terminal::verbatim(format_args!(
        "next: analyze {plot} --sweep {}{}",
        shell::quoted(&manifest.id),
        dir_option(results)
    ));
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

/// Returns the command that draws the clearest plot of the sweep.
fn choose_plot(sweep: &SweepManifest, is_clearest_by_strength: bool) -> &'static str {
    let has_recovery = sweep.runs.iter().any(|run| run.spec.faults().any(FaultSpec::has_end));
    let compares_etcds = has_recovery && !sweep.runs.iter().map(|run| &run.spec.cluster.etcd).all_equal();
    let is_benchmark = sweep.runs.iter().all(|run| run.spec.fault.is_none())
        && !sweep.runs.iter().filter(|run| run.role == Role::Experiment).map(|run| &run.spec.label).all_equal();
    let has_app = sweep.runs.iter().all(|run| run.spec.workload.app.is_some());
    let varies_setting = sweep.definition.as_ref().is_some_and(|definition| {
        definition.changes.0.keys().any(|key| !["fault", "value", "target", "duration"].contains(&key.as_str()))
    }) && sweep.runs.iter().map(|run| run.spec.faults_in_words()).all_equal()
        && !sweep.runs.iter().map(|run| &run.spec.label).all_equal();
    if varies_setting && !has_app {
        "plot --kind settings"
    } else if compares_etcds {
        "plot --kind recovery"
    } else if is_benchmark {
        "plot --kind settings"
    } else if has_app && is_clearest_by_strength {
        "plot --kind app-severity"
    } else if has_app {
        "plot --kind app"
    } else if is_clearest_by_strength {
        "plot --kind overview"
    } else {
        "plot"
    }
}
