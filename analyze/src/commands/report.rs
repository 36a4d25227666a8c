//! `analyze report`: writes one page with all results of the selected runs.

use std::path::PathBuf;

use analyze_judge::effects::delta;
use analyze_measure::model::select::open;
use analyze_measure::model::{Analysis, Need, Needs};
use analyze_measure::per_run::KindDetail;
use analyze_measure::per_run::recovery::Rule;
use analyze_measure::per_run::time_bins::TimeRange;
use analyze_read::load::{self, CapacityRuns, Matches, Selection};
use analyze_read::{Messages, Result};
use analyze_render::report::{self, Part, Tables};
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use run_folder::SweepManifest;
use run_folder::manifest::Role;
use run_folder::message::one_line;

use super::plot::{self, PlotOptions};
use super::{RunArgs, check_file_name};

/// Text below the options in `--help`.
pub(super) const HELP: &str = "\
The report opens with the summary of the sweep, and the default plot. The other sections are Findings, Latency and \
throughput, Detection and recovery, Setup and runs, and Method. Each sweep is reported separately; use --sweep to \
select one.

The report is one HTML file that works offline and has no scripts. Collapsed details are expanded when you print it.";

#[derive(Debug, Args)]
pub(crate) struct Report {
    #[command(flatten)]
    runs: RunArgs,
    /// Title of the page
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    title: Option<String>,
    /// HTML file to write
    ///
    /// Default: a file in DIR/reports/, named after the sweep or the patterns.
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
}

impl Report {
    /// Writes the page and prints its path.
    pub(super) fn write(&self, messages: &mut Messages) -> Result<()> {
        let selection = self.runs.selection(messages)?;
        let page = page(&selection, self.title.as_deref(), messages)?;
        check_file_name(self.output.as_deref(), "HTML", "a browser can print it as PDF", messages);
        let path = match &self.output {
            Some(path) => path.clone(),
            None => {
                let subject = plot::file_name(&selection);
                plot::path_beside(&selection.dir, "reports", subject, |name| format!("{name}.html"))?
            }
        };
        plot::write_file(page.as_bytes(), &path)
    }
}

/// Returns the page for the selected runs as HTML. Skipped and unreadable runs are added to `messages` and listed in the
/// page.
///
/// # Errors
/// [`analyze_read::Error::Nothing`] when no run is valid, and errors of making tables and figures.
pub fn page(selection: &Selection, title: Option<&str>, messages: &mut Messages) -> Result<String> {
    page_of(load::find(selection)?, selection, title, messages)
}

/// Returns the page for these runs of a selection.
pub(super) fn page_of(
    matches: Matches,
    selection: &Selection,
    title: Option<&str>,
    messages: &mut Messages,
) -> Result<String> {
    let selected = open(matches, CapacityRuns::LeaveOut, messages)?;
    let plans = selected.matches.catalog.plans()?;
    let analysis = Analysis::from_runs(&selected, &needs(), messages)?;
    messages.warn_all(delta::warnings(&analysis));
    let mut parts = Vec::new();
    for analysis in analysis.split_by_sweep() {
        let sweep = analysis.runs()[0].factors.sweep.clone();
        // The model reports a plan that is absent or unreadable.
        let plan = sweep.as_deref().and_then(|sweep| SweepManifest::read(plans.get(sweep)?, sweep).ok());
        let mut part =
            Part { tables: Tables::new(&analysis), sweep, plan, analysis, over_time: Vec::new(), requests: None };
        if part.has_default_plot() {
            part.over_time = plot::over_time::read_series(&part.analysis, &selected, TimeRange::default())?;
            if part.over_time.iter().any(|run| run.factors.role == Role::Experiment) {
                part.over_time.retain(|run| run.factors.role == Role::Experiment);
            }
        }
        let panels = Vec::from_iter(part.worst_runs().map(|run| vec![run]));
        if !panels.is_empty() {
            part.requests = Some(plot::requests::count(&panels, &selected, &PlotOptions::default(), messages)?);
        }
        parts.push(part);
    }
    report::html(&report::Report {
        title: title.map(str::to_owned),
        subject: subject(selection, &parts),
        command: command(selection),
        parts,
        warnings: messages.warnings.iter().map(|warning| one_line(&warning.to_string())).collect(),
        notes: messages.notes.iter().map(|note| one_line(&note.to_string())).collect(),
        unreadable: messages.errors.iter().map(|error| one_line(&error.to_string())).collect(),
    })
}

fn needs() -> Needs {
    use Need::*;
    let mut needs = Needs::for_findings(Rule::default());
    needs.parts.extend([AppRows, Cdf, Checks, Detection, Latency, Members, Rates, RecoveryCurve, Settings, Throughput]);
    needs.parts.extend([App, LatencyLine, Recovery, ThroughputLine]);
    Needs {
        kinds: KindDetail::Each,
        bin_ns: |run, runs| plot::latency_bin_ns(runs.iter().filter(|other| other.factors.sweep == run.factors.sweep)),
        examples: Some(16),
        ..needs
    }
}

/// Describes the runs of the page.
fn subject(selection: &Selection, parts: &[Part]) -> String {
    let sweeps: Vec<&str> = parts.iter().filter_map(|part| part.sweep.as_deref()).collect();
    let labels = selection.labels().map_or(String::new(), |labels| format!(", {labels}"));
    match (sweeps.as_slice(), parts.len() > sweeps.len()) {
        ([], _) => format!("individual runs{labels}"),
        ([sweep], false) => format!("sweep {sweep}{labels}"),
        (sweeps, false) => format!("sweeps {}{labels}", sweeps.join(", ")),
        (sweeps, true) => format!("sweeps {}, and individual runs{labels}", sweeps.join(", ")),
    }
}

/// Returns the command that makes the page again, quoted for a shell.
fn command(selection: &Selection) -> String {
    let args = selection.other_dirs.iter().map(|_| "OTHER_DIR").chain(selection.names.iter().map(String::as_str));
    format!("analyze report {}", Vec::from_iter(args.chain([selection.options("DIR").as_str()])).join(" "))
}
