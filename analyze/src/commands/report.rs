//! `analyze report`: writes one page with all results of the selected runs.

use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;

use analyze_measure::model::select::{OpenRuns, map, open};
use analyze_measure::model::{Analysis, Need, Needs};
use analyze_measure::per_run::KindDetail;
use analyze_measure::per_run::recovery::Rule;
use analyze_measure::per_run::time_bins::TimeRange;
use analyze_measure::sql::run_columns::RunColumns;
use analyze_read::load::{self, CapacityRuns, Matches, Run, Selection, SweepChoice};
use analyze_read::{Message, Messages, Result, Topic};
use analyze_render::plots::Picture;
use analyze_render::report::detail::{self, Detail};
use analyze_render::report::{self, Part, Tables};
use analyze_tables::effects::delta;
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use findings::design::RatioTo;
use run_folder::SweepManifest;
use run_folder::message::one_line;
use run_folder::output::{FileType, OutputTypes};

use super::RunArgs;
use super::plot::{self, PlotOptions};

/// Text below the options in `--help`.
pub(super) const HELP: &str = "\
The report opens with the summary of the sweep. Its rows and plots link to a section for each experiment, and these to \
their runs. Each sweep is reported separately; use --sweep to select one.

It is one HTML file that works offline. Tables can be sorted and saved as CSV, and figures saved as SVG. In print, it has \
the experiments, and whatever else you have unfolded.

Only the 50 worst experiments of a sweep get plots. With over 200 runs, only the first repeats get a section.";

#[derive(Debug, Args)]
pub(crate) struct Report {
    #[command(flatten)]
    runs: RunArgs,
    /// Title of the page [default: the title in study.toml]
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    title: Option<String>,
    /// Your own paragraph below the title
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    note: Option<String>,
    /// HTML file to write
    ///
    /// Default: a file in DIR/reports/, named after the sweep or the patterns.
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
}

impl Report {
    /// Writes the page and prints its path.
    pub(super) fn write(&self, messages: &mut Messages) -> Result<()> {
        let mut files = self.runs.files();
        let types = OutputTypes::by_name(&[FileType::Html]);
        let chosen = self.output.as_deref().map(|path| files.open("--output", path, &types)).transpose()?;
        let selection = self.runs.selection(messages)?;
        let page = page(&selection, self.title.as_deref(), self.note.as_deref(), messages)?;
        let file = match chosen {
            Some(file) => file,
            None => {
                let subject = plot::file_name(&selection);
                let path = plot::path_beside(&selection.dir, "reports", subject, |name| format!("{name}.html"))?;
                files.open("--output", &path, &types)?
            }
        };
        plot::write_file(page.as_bytes(), &file)
    }
}

/// Returns the page for the selected runs as HTML. Skipped and unreadable runs are added to `messages` and listed in the
/// page.
///
/// # Errors
/// [`analyze_read::Error::Nothing`] when no run is valid, and errors of making tables and figures.
pub fn page(selection: &Selection, title: Option<&str>, note: Option<&str>, messages: &mut Messages) -> Result<String> {
    let content = read(load::find(selection)?, selection, messages)?;
    analyze_read::release_memory();
    let title = title.map(str::to_owned).or(content.title);
    report::html(&report::Report { title, note: note.map(str::to_owned), ..content })
}

/// Reads the content of the page for these runs of a selection.
pub(super) fn read(matches: Matches, selection: &Selection, messages: &mut Messages) -> Result<report::Report> {
    let selected = open(matches, CapacityRuns::LeaveOut, messages)?;
    let plans = selected.matches.catalog.plans()?;
    let analysis = Analysis::from_runs(&selected, &needs(&selected), messages)?;
    messages.warn_all(delta::warnings(&analysis));
    let has_all_runs = selected.len() <= detail::RUNS_MAX;
    let mut opened = selected.runs.clone();
    opened.extend(selected.matches.in_whole_folder()?.open_references(&selected, &mut Messages::default())?);
    let mut described = load::describe(&selected.matches)?;
    let analyses = analysis.split_by_sweep();
    let is_divided = analyses.len() > 1;
    let mut parts = Vec::new();
    for analysis in analyses {
        let sweep = analysis.runs()[0].factors.sweep.clone();
        // The model reports a plan that is absent or unreadable.
        let plan = sweep.as_deref().and_then(|sweep| SweepManifest::read(plans.get(sweep)?, sweep).ok());
        let runs = described.extract_if(.., |run| !is_divided || run.factors.sweep == sweep).collect();
        let tables = Tables::new(&analysis, has_all_runs);
        let run_columns = RunColumns::new(runs, selection);
        let selection = &narrow(selection, &selected, &analysis, is_divided);
        let warnings = if is_divided || plans.len() > 1 {
            find_warnings(selected.matches.narrow(selection), &analysis)?
        } else {
            messages.plot_warnings()
        };
        let mut part = Part {
            warnings,
            names: messages.names.clone(),
            selection: selection.clone(),
            run_columns,
            detail: Detail::new(&tables, has_all_runs),
            over_time: plot::over_time::read_series(&analysis, &selected, TimeRange::default())?,
            requests: HashMap::new(),
            tables,
            sweep,
            plan,
            analysis,
        };
        part.requests = draw_requests(&part, &opened, messages)?;
        parts.push(part);
    }
    // The latest sweep will be another one.
    let lasting = match (&selection.sweep, &parts[..]) {
        (Some(SweepChoice::Latest), [part]) => &part.selection,
        _ => selection,
    };
    let notes = messages.notes.iter().filter(|note| note.topic != Topic::Decision);
    Ok(report::Report {
        title: selected.matches.title().map(str::to_owned),
        note: None,
        decisions: messages.decisions().map(Message::to_string).collect(),
        subject: messages.names.apply(&subject(selection, &parts)),
        selection: lasting.clone(),
        parts,
        warnings: messages.warnings.iter().map(|warning| one_line(&warning.to_string())).collect(),
        notes: notes.map(|note| one_line(&note.to_string())).collect(),
        unreadable: messages.errors.iter().map(|error| one_line(&error.to_string())).collect(),
    })
}

fn needs(runs: &[Run]) -> Needs {
    use Need::*;
    let mut needs = Needs::for_findings(Rule::default());
    needs.parts.extend([App, AppRows, CdfLine, Checks, Detection, LatencyLine, Members, Rates, Recovery]);
    needs.parts.extend([RecoveryCurve, Settings, Summary, Throughput, ThroughputLine]);
    let examples = detail::choose_examples(runs);
    let timelines = detail::choose_timelines(runs);
    let limited_parts = BTreeMap::from([
        (CdfLine, examples.clone()),
        (RecoveryCurve, examples),
        (AppRows, timelines.clone()),
        (Members, timelines.clone()),
        (Throughput, timelines),
    ]);
    Needs { kinds: KindDetail::Each, bin_ns: plot::latency_bin_ns, limited_parts, ..needs }
}

/// Returns the warnings of a plot of one part alone.
fn find_warnings(matches: Matches, part: &Analysis) -> Result<Vec<Message>> {
    let mut messages = Messages::default();
    open(matches, CapacityRuns::LeaveOut, &mut messages)?;
    messages.warn_all(part.reference_warnings());
    messages.warn_all(delta::warnings(part));
    Ok(messages.plot_warnings())
}

/// Returns the selection of one part, in a form that still holds when more sweeps are recorded.
fn narrow(selection: &Selection, selected: &OpenRuns, part: &Analysis, is_divided: bool) -> Selection {
    let sweep = part.runs()[0].factors.sweep.clone().map(SweepChoice::Id);
    let mut narrowed = Selection { sweep, ..selection.clone() };
    // A pattern that matches no run of the sweep would be an error.
    let labels: Vec<_> = part.selected().map(|run| run.listed.label.clone()).collect();
    narrowed.patterns = selected.matches.selection.patterns.clone();
    if is_divided && narrowed.patterns.iter().any(|pattern| pattern.matches_any(&labels)) {
        narrowed.patterns.retain(|pattern| pattern.matches_any(&labels));
    }
    if selected.matches.catalog.is_single_run || !selection.names.is_empty() || (is_divided && narrowed.sweep.is_none())
    {
        narrowed.names = part.selected().map(|run| run.name().to_owned()).collect();
    }
    narrowed
}

/// Plots the requests of each run that has a section.
fn draw_requests(part: &Part, opened: &[Run], messages: &mut Messages) -> Result<HashMap<String, Picture>> {
    let runs: Vec<_> = part.detailed_runs().collect();
    let pictures = map(&runs, messages, |&run| {
        let mut shown = vec![run];
        if run.ratio_to() == RatioTo::Baselines {
            shown.extend(part.analysis.baselines(run));
            shown.dedup_by_key(|run| &run.experiment);
        }
        let panels: Vec<_> = shown.iter().map(|&run| vec![run]).collect();
        let counts = plot::requests::count(&panels, opened, &PlotOptions::default(), &mut Messages::default())?;
        Ok((run.name().to_owned(), report::draw_requests(part, &shown, &counts)?))
    })?;
    Ok(pictures.into_iter().collect())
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
