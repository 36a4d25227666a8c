//! Prints what a sweep found: a table in milliseconds, as at the top of a report, and the commands to type next.

use std::collections::BTreeMap;
use std::path::Path;

use findings::recording::{RunSummary, client_findings, has_leader_change, observe_clients};
use findings::summary::Counts;
use findings::text::fault::describe_faults;
use findings::text::{self, Subject, interference, numbers};
use findings::{Finding, Observations, Reference, Unit};
use itertools::Itertools;
use run_folder::manifest::Role;
use run_folder::message::one_line;
use run_folder::phases::Phase;
use run_folder::spec::FaultSpec;
use run_folder::{DEFAULT_RESULTS_DIR, RunFolder, SweepManifest};

use crate::system::columns::aligned;
use crate::system::error::Result;
use crate::system::{shell, terminal};

/// A sweep with at most this many runs of experiments gets a sentence for each.
const SENTENCES_MAX: usize = 4;
/// Most rows of experiments, and most rows of controls and baselines.
const ROWS_MAX: [usize; 2] = [24, 6];
const PHASES: [Phase; 3] = [Phase::Before, Phase::During, Phase::After];
const DURING: usize = 1;
const QUANTILES: [f64; 2] = [0.99, 0.5];
const HEADINGS: [[&str; 10]; 2] = [
    ["", "p99", "p99", "p99", "median", "median", "median", "failed", "failed", ""],
    ["experiment", "before", "during", "after", "before", "during", "after", "during", "after", "runs"],
];
const MISSING: &str = "-";

/// One phase of the repeats of a label.
#[derive(Debug, Default)]
struct PhaseTotals {
    counts: Counts,
    /// For each of [`QUANTILES`], the response times of the runs that acknowledged anything.
    times_ms: [Vec<f64>; QUANTILES.len()],
}

impl PhaseTotals {
    fn mean_ms(&self, quantile_index: usize) -> Option<f64> {
        stats::geometric_mean(&self.times_ms[quantile_index])
    }

    fn time_cell(&self, quantile_index: usize) -> String {
        let Some(ms) = self.mean_ms(quantile_index) else { return MISSING.to_owned() };
        let is_bound = stats::is_lower_bound(QUANTILES[quantile_index], self.counts.not_ok_share(), None);
        format!("{}{}", if is_bound { ">" } else { "" }, numbers::milliseconds(ms))
    }

    fn failed_cell(&self) -> String {
        self.counts.not_ok_share().map_or(MISSING.to_owned(), |share| numbers::value(Unit::Share, share))
    }
}

/// The repeats of a label.
#[derive(Debug, Default)]
struct Row {
    is_experiment: bool,
    runs: usize,
    phases: [PhaseTotals; PHASES.len()],
}

impl Row {
    fn add(&mut self, run: &RunSummary) {
        self.runs += 1;
        for (totals, phase) in self.phases.iter_mut().zip(PHASES) {
            // A run without a fault counts as a whole.
            let whole = run.phase(Phase::All).filter(|_| phase == Phase::During);
            let Some(summary) = run.phase(phase).or(whole) else { continue };
            totals.counts.merge(summary.counts);
            for (times_ms, quantile) in totals.times_ms.iter_mut().zip(QUANTILES) {
                times_ms.extend(summary.response_ms(quantile));
            }
        }
    }

    /// Returns the highest share of failures and the highest p99 from the start of the fault on.
    fn harm(&self) -> (f64, f64) {
        let phases = &self.phases[DURING..];
        let failed = phases.iter().filter_map(|phase| phase.counts.not_ok_share()).fold(0.0, f64::max);
        (failed, phases.iter().filter_map(|phase| phase.mean_ms(0)).fold(0.0, f64::max))
    }

    fn cells(&self, name: &str) -> Vec<String> {
        let mut cells = vec![name.to_owned()];
        for quantile_index in 0..QUANTILES.len() {
            cells.extend(self.phases.iter().map(|phase| phase.time_cell(quantile_index)));
        }
        cells.extend(self.phases[DURING..].iter().map(PhaseTotals::failed_cell));
        cells.push(self.runs.to_string());
        cells
    }
}

#[derive(Debug, Default)]
struct Summary {
    sentences: Vec<String>,
    rows: BTreeMap<String, Row>,
    controls: BTreeMap<String, Control>,
}

/// The repeats of a control.
#[derive(Debug, Default)]
struct Control {
    during: Vec<Observations>,
    before: Vec<Observations>,
    has_leader_change: bool,
}

impl Control {
    fn shows_harm(&self) -> bool {
        let findings = findings::assess(&self.during, Reference::Paired(&self.before), |_| None);
        self.has_leader_change || findings.iter().any(Finding::is_harm)
    }
}

impl Summary {
    fn add(&mut self, path: &Path, role: Role, with_sentence: bool) -> Result<()> {
        let folder = RunFolder::open(path)?;
        let manifest = folder.manifest()?;
        let run = RunSummary::read(&folder, &manifest)?;
        let leader_changed = has_leader_change(&folder, &manifest)?;
        let mark = if leader_changed { ", leader changed" } else { "" };
        let name = format!("{}{mark}{}", manifest.spec.label, if role == Role::Control { " (control)" } else { "" });
        if with_sentence && run.phase(Phase::Before).is_some() {
            let (findings, kind) = client_findings(&folder, &manifest)?;
            // These findings lack elections and wrong answers, so they can show harm but not its absence.
            if findings.iter().any(|finding| finding.is_harm() || finding.is_suspect()) {
                let fault = describe_faults(&manifest, &[]);
                let subject = Subject::new(kind, &fault, &manifest.spec);
                let sentences = [
                    Some(text::fault_headline(&findings, subject)),
                    interference::caveat(&[&manifest], &[], &findings),
                ];
                self.sentences.push(format!("{name}: {}", sentences.iter().flatten().join(" ")));
            }
        }
        if role == Role::Control {
            let (during, before, _) = observe_clients(&folder, &manifest)?;
            let control = self.controls.entry(manifest.spec.label.to_string()).or_default();
            control.during.push(during);
            control.before.push(before);
            control.has_leader_change |= leader_changed;
        }
        let row = self.rows.entry(name).or_default();
        row.is_experiment = role == Role::Experiment;
        row.add(&run);
        Ok(())
    }

    fn table(&self) -> Vec<String> {
        let worst_first = self
            .rows
            .iter()
            .sorted_by(|(_, a), (_, b)| b.harm().0.total_cmp(&a.harm().0).then(b.harm().1.total_cmp(&a.harm().1)));
        let (experiments, references): (Vec<_>, Vec<_>) = worst_first.partition(|(_, row)| row.is_experiment);
        let mut lines = Vec::from(HEADINGS.map(|heading| heading.map(str::to_owned).to_vec()));
        for (rows, limit) in [experiments, references].iter().zip(ROWS_MAX) {
            lines.extend(rows.iter().take(limit).map(|(name, row)| row.cells(name)));
            if rows.len() > limit {
                lines.push(vec![format!("and {} more", rows.len() - limit)]);
            }
        }
        aligned(&lines, &Vec::from_iter(1..HEADINGS[0].len()))
    }
}

/// Prints the results of the finished runs, if there are any, and below them the `caveats`.
pub(super) fn print(sweep: &SweepManifest, results: &Path, caveats: &[String]) {
    let is_small = sweep.runs.iter().filter(|run| run.role == Role::Experiment).count() <= SENTENCES_MAX;
    let mut summary = Summary::default();
    for run in sweep.runs.iter().filter(|run| run.role != Role::Capacity) {
        if let Some(name) = run.finished()
            && let Err(error) = summary.add(&results.join(name), run.role, is_small && run.role == Role::Experiment)
        {
            terminal::line(format_args!("warning: {name} is missing from the table: {}", one_line(&error.to_string())));
        }
    }
    if summary.rows.is_empty() {
        return;
    }
    for sentence in &summary.sentences {
        terminal::line(format_args!("\n{sentence}"));
    }
    terminal::line("\nResponse time of acknowledged requests in milliseconds, worst first:");
    summary.table().iter().for_each(terminal::line);
    if sweep.runs.iter().any(|run| run.spec.workload.app.is_some() || run.spec.workload.has_others()) {
        terminal::line("Applications, leases, locks and watches are not in this table; see `analyze verdict`.");
    }
    let harmed: Vec<_> =
        summary.controls.iter().filter(|(_, control)| control.shows_harm()).map(|(label, _)| label).collect();
    if !harmed.is_empty() {
        terminal::line(text::harmed_controls(&harmed));
    }
    caveats.iter().for_each(terminal::line);
    terminal::line(format_args!("\nnext: {}", next_commands(sweep, results).join("\n      ")));
}

fn next_commands(sweep: &SweepManifest, results: &Path) -> Vec<String> {
    let has_recovery = sweep.runs.iter().any(|run| run.spec.faults().any(FaultSpec::has_end));
    let compares_etcds = has_recovery && !sweep.runs.iter().map(|run| &run.spec.cluster.etcd).all_equal();
    let commands =
        if compares_etcds { ["etcd", "plot --kind recovery", "report"] } else { ["verdict", "plot", "report"] };
    let mut selection = format!("--sweep {}", shell::quoted(&sweep.id));
    if results != Path::new(DEFAULT_RESULTS_DIR) {
        selection += &format!(" --dir {}", shell::quoted(&results.to_string_lossy()));
    }
    commands.iter().map(|command| format!("analyze {command} {selection}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(failed: u64, p99_ms: &[f64]) -> Row {
        let mut row = Row { is_experiment: true, runs: p99_ms.len().max(1), ..Row::default() };
        row.phases[DURING] = PhaseTotals {
            counts: Counts { ok: 100 - failed, failed, ..Counts::default() },
            times_ms: [p99_ms.to_vec(), p99_ms.iter().map(|ms| ms / 2.0).collect()],
        };
        row
    }

    #[test]
    fn failures_come_first_and_turn_percentiles_into_bounds() {
        let rows = [("a", row(0, &[100.0, 400.0])), ("b", row(10, &[4.0])), ("c", row(100, &[]))];
        let summary = Summary { rows: rows.map(|(name, row)| (name.to_owned(), row)).into(), ..Summary::default() };
        let lines: Vec<_> = summary.table()[2..].iter().map(|line| line.split_whitespace().join(" ")).collect();
        assert_eq!(lines, ["c - - - - - - 100 % - 1", "b - >4.0 - - 2.0 - 10 % - 1", "a - 200 - - 100 - 0 % - 2"]);
    }

    #[test]
    fn long_table_keeps_the_worst_experiments_and_the_baseline() {
        let mut summary = Summary::default();
        summary.rows.extend((1..=30).map(|ms| (format!("delay{ms}"), row(0, &[f64::from(ms)]))));
        summary.rows.insert("baseline".to_owned(), Row { is_experiment: false, ..row(0, &[1.0]) });
        let table = summary.table();
        let names = [2, 25, 26, 27].map(|line| table[line].split("  ").next().unwrap());
        assert_eq!(names, ["delay30", "delay7", "and 6 more", "baseline"]);
    }
}
