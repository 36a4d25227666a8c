//! `analyze report`: writes one page with all results of the selected runs.
//!
//! Each run's operations are read once for all tables, and once more, row by row, for the checks, and are then dropped.
//! So memory is bounded by the runs that are processed at the same time.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use clap::Args;
use polars::prelude::*;
use run_folder::manifest::Role;
use run_folder::{RunFolder, SweepManifest};

use super::causes::seen_by;
use super::check::findings;
use super::detection::of_run as detection_of_run;
use super::evidence::context;
use super::open_runs::{as_if_faulted, map, measure_rows, opened, rows_not_of_mix};
use super::plot;
use super::recovery::of_run as recovery_of_run;
use crate::load::{self, CapacityRuns, Run, RunInfo, Selection, SweepChoice};
use crate::report::{self, Part, ReportedRun, Tables};
use crate::tables::app::AppRun;
use crate::tables::causes::Seen;
use crate::tables::delta::{self, Measured};
use crate::tables::recovery::{self, Rule, curve};
use crate::tables::summary::{self, SummaryRow};
use crate::tables::{cdf, detection, latency, throughput};
use crate::{Error, Messages, Result, bundle, conclusions, plots};

/// Text below the options in `--help`.
pub(super) const HELP: &str = "\
The page opens with the answer: one sentence, one plot and one table. Then follow the experiment in words, tables, plots, every run with its evidence and warnings, how each number was \
computed, and a glossary. Runs of several sweeps get a part for each sweep; choose one with --sweep. It needs no \
network and has no script; printed, everything that is folded is unfolded.";

#[derive(Debug, Args)]
pub(crate) struct Report {
    #[command(flatten)]
    runs: Selection,
    /// File to write; default: in DIR/reports/, named after the sweep or the patterns
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
}

impl Report {
    /// Writes the page and prints its path.
    pub(super) fn write(&self, messages: &mut Messages) -> Result<()> {
        let page = page(&self.runs, messages)?;
        let path = match &self.output {
            Some(path) => path.clone(),
            None => {
                let subject = plot::file_name(&self.runs);
                plot::path_beside(&self.runs.dir, "reports", subject, |name| format!("{name}.html"))?
            }
        };
        plot::write_file(page.as_bytes(), &path)
    }
}

/// Returns the page for the selected runs as HTML. Skipped and unreadable runs are added to `messages` and listed in the
/// page.
///
/// # Errors
/// [`Error::Nothing`] when no run is valid, and errors of making tables and figures.
pub fn page(selection: &Selection, messages: &mut Messages) -> Result<String> {
    page_of(load::find(selection)?, selection, messages)
}

/// Returns the page for these runs of a selection.
pub(super) fn page_of(found: Vec<RunFolder>, selection: &Selection, messages: &mut Messages) -> Result<String> {
    let (left_out, unreadable) = (messages.notes.len(), messages.errors.len());
    let selected = opened(found, selection, CapacityRuns::LeaveOut, messages)?;
    let companions = load::companions(selection, &selected, messages)?;
    let bins_ns = bins_ns(&selected);
    let examples = examples(&selected);
    let reported =
        map(&selected, messages, |run| reported(run, bins_ns[&run.factors.sweep], examples.contains(&run.listed.run)))?;
    let others = match companions.is_empty() {
        true => Vec::new(),
        false => map(&companions, messages, |run| {
            let operations = run.operations(&columns_needed())?;
            Ok(Compared::new(run, &operations, &run.facts(&operations)?, false)?.0)
        })?,
    };
    let parts = parts(selection, reported, &others)?;
    report::html(&report::Report {
        subject: subject(selection, &parts),
        command: command(selection),
        parts,
        left_out: messages.notes[left_out..].iter().map(ToString::to_string).collect(),
        unreadable: messages.errors[unreadable..].iter().map(Error::to_string).collect(),
    })
}

/// Limit on pictures of members, one for each label: they are large.
const EXAMPLES_MAX: usize = 16;

/// Returns the runs whose members are shown: the first one of each label with a fault.
fn examples(runs: &[Run]) -> BTreeSet<String> {
    let mut labels = BTreeSet::new();
    let is_first = |run: &&Run| {
        run.factors.role == Role::Experiment
            && run.factors.fault.is_some()
            && labels.insert((run.factors.sweep.clone(), run.factors.label.clone()))
    };
    runs.iter().filter(is_first).take(EXAMPLES_MAX).map(|run| run.listed.run.clone()).collect()
}

/// Returns the columns of operations that the tables need.
fn columns_needed() -> Vec<&'static str> {
    let tables = [
        &summary::COLUMNS_NEEDED[..],
        &throughput::COLUMNS_NEEDED,
        &latency::COLUMNS_NEEDED,
        &cdf::COLUMNS_NEEDED,
        &delta::COLUMNS_NEEDED,
        &recovery::COLUMNS_NEEDED,
        &detection::COLUMNS_NEEDED,
    ];
    BTreeSet::from_iter(tables.concat()).into_iter().collect()
}

/// Returns the bin lengths of latency plots, one for each sweep, so that its runs can be drawn over each other.
fn bins_ns(runs: &[Run]) -> BTreeMap<Option<String>, i64> {
    let mut lengths_ns: BTreeMap<_, Vec<i64>> = BTreeMap::new();
    for run in runs {
        lengths_ns.entry(run.factors.sweep.clone()).or_default().push(run.listed.manifest.clock.workload_end_ns);
    }
    let bin_ns = |lengths_ns: Vec<i64>| {
        latency::bin_ns(lengths_ns.iter().copied().max().unwrap_or(0), plots::latency::bins(lengths_ns.len()))
    };
    lengths_ns.into_iter().map(|(sweep, lengths_ns)| (sweep, bin_ns(lengths_ns))).collect()
}

/// What runs are compared by; also of runs that are not selected but that selected ones are compared with.
struct Compared {
    measured: Measured,
    seen: Seen,
    cdf: DataFrame,
}

impl Compared {
    /// Also returns the summary.
    fn new(run: &Run, operations: &DataFrame, facts: &RunInfo, is_shown: bool) -> Result<(Self, Vec<SummaryRow>)> {
        let leader_changes = run.leader_changes(facts)?.len();
        let (measured, summary) = measure_rows(run, operations, facts.clone(), leader_changes, is_shown)?;
        let seen = seen_by(run, as_if_faulted(run, facts.clone()), is_shown)?;
        Ok((Self { measured, seen, cdf: cdf::table(operations, facts)? }, summary))
    }
}

/// `is_example` includes the data for the pictures of its members and its application.
fn reported(run: &Run, bin_ns: i64, is_example: bool) -> Result<(ReportedRun, Compared)> {
    let operations = run.operations(&columns_needed())?;
    let facts = run.facts(&operations)?;
    let (compared, summary) = Compared::new(run, &operations, &facts, true)?;
    let as_if = as_if_faulted(run, facts.clone());
    let rule = Rule::default();
    let checks = findings(run)?;
    let app = compared.measured.app.clone().map(|summary| AppRun {
        run: run.listed.run.clone(),
        factors: run.factors.clone(),
        leader_changes: compared.measured.leader_changes,
        summary,
    });
    let reported = ReportedRun {
        listed: run.listed.clone(),
        plotted: plot::plotted(run, &operations, &facts, ())?,
        summary: match run.factors.fault {
            Some(_) => summary,
            None => [summary::rows(&operations, &facts)?, rows_not_of_mix(run, &facts)?].concat(),
        },
        throughput: throughput::rows(&operations, &facts)?,
        latency: latency::rows(&operations, &facts, bin_ns)?,
        cdf: compared.cdf.clone(),
        members: is_example.then(|| plot::sampled(run, &operations, &facts)).transpose()?,
        app_rows: (is_example && app.is_some()).then(|| run.app_rows()).transpose()?,
        app,
        recovery: recovery_of_run(run, &operations, &as_if, &rule)?,
        recovery_curve: curve::rows(&operations, &as_if, &rule)?,
        detection: detection_of_run(run, &operations, &as_if)?,
        context: context(run, compared.measured.leader_changes, &checks)?,
        checks: conclusions::check::rows(&run.listed.run, &run.listed.label, &checks),
    };
    Ok((reported, compared))
}

/// Groups the runs by sweep; runs outside of sweeps are last.
fn parts(selection: &Selection, mut reported: Vec<(ReportedRun, Compared)>, others: &[Compared]) -> Result<Vec<Part>> {
    reported.sort_by(|(_, a), (_, b)| a.measured.factors.reading_order(&b.measured.factors));
    let mut sweeps: BTreeMap<_, (Vec<ReportedRun>, Vec<Compared>)> = BTreeMap::new();
    for (run, compared) in reported {
        let sweep = compared.measured.factors.sweep.clone();
        let (runs, own) = sweeps.entry((sweep.is_none(), sweep)).or_default();
        runs.push(run);
        own.push(compared);
    }
    let mut parts = Vec::new();
    for ((_, sweep), (runs, own)) in sweeps {
        let is_of_cohort =
            |run: &&Compared| own.iter().any(|own| own.measured.factors.cohort == run.measured.factors.cohort);
        let compared: Vec<&Compared> = own.iter().chain(others.iter().filter(is_of_cohort)).collect();
        let references = runs.iter().map(|run| reference(run, &compared)).collect::<Result<_>>()?;
        let measured: Vec<Measured> = compared.iter().map(|run| run.measured.clone()).collect();
        let mut seen: Vec<Seen> = compared.iter().map(|run| run.seen.clone()).collect();
        seen.sort_by(|a, b| a.factors.reading_order(&b.factors));
        // A missing or unreadable sweep manifest is ignored: the runs are complete without it.
        let results = plot::results_dir(&bundle::results(&selection.dir)?);
        let plan = sweep.as_deref().and_then(|sweep| SweepManifest::read(&results, sweep).ok());
        parts.push(Part { tables: Tables::of(&runs, &measured, &seen)?, sweep, plan, runs, references });
    }
    Ok(parts)
}

/// Returns the reference distribution of a run whose fault lasts all the time: that of the baselines.
fn reference(run: &ReportedRun, compared: &[&Compared]) -> Result<Option<DataFrame>> {
    if run.plotted.window_s.is_none_or(|(from_s, _)| from_s > 0.0) {
        return Ok(None);
    }
    // A baseline in which the leader changed is no reference, as for ratios.
    let is_reference = |Measured { factors, leader_changes, .. }: &Measured| {
        factors.fault.is_none() && *leader_changes == 0 && factors.comparable() == run.plotted.factors.comparable()
    };
    let references = compared.iter().filter(|run| is_reference(&run.measured)).map(|run| &run.cdf);
    Ok(cdf::geometric_mean(&references.collect::<Vec<_>>())?)
}

/// Describes the runs of the page.
fn subject(selection: &Selection, parts: &[Part]) -> String {
    let sweeps: Vec<&str> = parts.iter().filter_map(|part| part.sweep.as_deref()).collect();
    let labels = selection.labels().map_or(String::new(), |labels| format!(", {labels}"));
    match (sweeps.as_slice(), parts.len() > sweeps.len()) {
        ([], _) => format!("runs outside of sweeps{labels}"),
        ([sweep], false) => format!("sweep {sweep}{labels}"),
        (sweeps, false) => format!("sweeps {}{labels}", sweeps.join(", ")),
        (sweeps, true) => format!("sweeps {}, and runs outside of sweeps{labels}", sweeps.join(", ")),
    }
}

/// Returns the command that makes the page again, quoted for a shell.
fn command(selection: &Selection) -> String {
    if !selection.names.is_empty() {
        let names = selection.names.iter().map(|name| format!("{name:?}")).collect::<Vec<_>>().join(", ");
        return format!("laggard.report(laggard.open(DIR).filter(name=[{names}]))");
    }
    let mut words = vec!["analyze report".to_owned()];
    words.extend(match &selection.sweep {
        Some(SweepChoice::Latest) => Some("--sweep latest".to_owned()),
        Some(SweepChoice::Id(id)) => Some(format!("--sweep {id}")),
        None => None,
    });
    words.extend(selection.patterns.iter().map(|pattern| format!("--pattern '{}'", pattern.as_str())));
    words.extend(selection.include_failed.then(|| "--include-failed".to_owned()));
    words.push("--dir DIR".to_owned());
    words.join(" ")
}
