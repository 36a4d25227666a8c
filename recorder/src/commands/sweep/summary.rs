//! Prints what a sweep found: the tables at the top of its report, and the commands to type next.

use std::path::Path;

use findings::recording::{Recording, Sweep};
use findings::text;
use findings::text::overview::{self, Table};
use itertools::Itertools;
use recorder_system::error::Error;
use recorder_system::shell;
use run_folder::manifest::Role;
use run_folder::shell::dir_option;
use run_folder::spec::FaultSpec;
use run_folder::{RunFolder, SweepManifest};

use crate::ui::columns::aligned;
use crate::ui::terminal;

/// A sweep with at most this many experiments gets a sentence for each.
const SENTENCES_MAX: usize = 4;
/// Most rows of experiments, and most rows of controls and baselines.
const ROWS_MAX: [usize; 2] = [24, 6];

/// Prints the results of the finished runs, if there are any, and below them the `caveats`.
pub(super) fn print(manifest: &SweepManifest, results: &Path, caveats: &[String]) {
    let mut runs = Vec::new();
    for name in manifest.runs.iter().filter(|run| run.role != Role::Capacity).filter_map(|run| run.finished()) {
        match RunFolder::open(&results.join(name)).and_then(|folder| Recording::read(&folder)) {
            Ok(run) => runs.push(run),
            Err(error) => {
                terminal::line(format_args!(
                    "warning: {name} is missing from the table: {}",
                    Error::from(error).one_line()
                ));
            }
        }
    }
    if runs.is_empty() {
        return;
    }
    let sweep = Sweep::new(runs);
    let experiments = manifest.runs.iter().filter(|run| run.role == Role::Experiment);
    if experiments.map(|run| run.spec.label.as_str()).unique().count() <= SENTENCES_MAX {
        for (name, headline) in sweep.headlines() {
            terminal::line(format_args!("\n{name}: {headline}"));
        }
    }
    if let Some(headline) = sweep.benchmark_headline() {
        terminal::line(format_args!("\n{headline}"));
    }
    for table in overview::tables(&sweep.experiments()) {
        terminal::line(format_args!("\n{}:", table.caption));
        table_lines(&table).iter().for_each(terminal::line);
        table.legends.iter().chain(&table.conclusions).chain(&table.notes).for_each(terminal::line);
    }
    let harmed = sweep.harmed_controls();
    if !harmed.is_empty() {
        terminal::line(text::harmed_controls(&harmed));
    }
    for note in sweep.notes() {
        terminal::line(format_args!("note: {note}"));
    }
    for warning in sweep.warnings() {
        terminal::line(format_args!("warning: {warning}"));
    }
    caveats.iter().for_each(terminal::line);
    let commands = next_commands(manifest, sweep.is_clearest_by_strength(), results);
    terminal::line(format_args!("\nnext: {}", commands.join("\n      ")));
}

fn table_lines(table: &Table) -> Vec<String> {
    let mut lines: Vec<Vec<String>> =
        [0, 1].map(|line| table.headings.iter().map(|heading| heading[line].to_owned()).collect()).into();
    for (rows, limit) in table.sections.iter().zip(ROWS_MAX) {
        lines.extend(rows.iter().take(limit).cloned());
        if rows.len() > limit {
            lines.push(vec![format!("and {} more", rows.len() - limit)]);
        }
    }
    aligned(&lines, &Vec::from_iter(1..table.headings.len()))
}

/// The first one draws the clearest plot of the sweep.
fn next_commands(sweep: &SweepManifest, is_clearest_by_strength: bool, results: &Path) -> Vec<String> {
    let has_recovery = sweep.runs.iter().any(|run| run.spec.faults().any(FaultSpec::has_end));
    let compares_etcds = has_recovery && !sweep.runs.iter().map(|run| &run.spec.cluster.etcd).all_equal();
    let is_benchmark = sweep.runs.iter().all(|run| run.spec.fault.is_none())
        && !sweep.runs.iter().filter(|run| run.role == Role::Experiment).map(|run| &run.spec.label).all_equal();
    let has_app = sweep.runs.iter().all(|run| run.spec.workload.app.is_some());
    let commands: &[&str] = if compares_etcds {
        &["plot --kind recovery", "etcd", "report"]
    } else if is_benchmark {
        &["plot --kind settings", "verdict", "report"]
    } else if has_app && is_clearest_by_strength {
        &["plot --kind app-severity", "verdict", "report"]
    } else if has_app {
        &["plot --kind app", "verdict", "report"]
    } else if is_clearest_by_strength {
        &["plot --kind overview", "plot", "verdict", "severity", "report"]
    } else {
        &["plot", "verdict", "report"]
    };
    let selection = format!("--sweep {}{}", shell::quoted(&sweep.id), dir_option(results));
    commands.iter().map(|command| format!("analyze {command} {selection}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_table_keeps_the_first_experiments_and_the_baseline() {
        let experiments = (1..=30).map(|number| vec![format!("delay{number}"), "1".to_owned()]).collect();
        let sections = [experiments, vec![vec!["baseline".to_owned(), "1".to_owned()]]];
        let table = Table {
            caption: "",
            headings: vec![["", "experiment"], ["", "runs"]],
            sections,
            legends: Vec::new(),
            conclusions: Vec::new(),
            notes: Vec::new(),
        };
        let lines = table_lines(&table);
        let names = [2, 25, 26, 27].map(|line| lines[line].split("  ").next().unwrap());
        assert_eq!(names, ["delay1", "delay24", "and 6 more", "baseline"]);
    }
}
