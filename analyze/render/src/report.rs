//! Writes the report: one HTML page with all results of some runs, for reading offline and for printing.
//!
//! A page has a part for each sweep, so that everything that was selected is shown. A part is a list of sections in
//! reading order ([`sections::render`]). A section makes tables and plots from the part's data and describes them;
//! this module reads no files. The page needs no other files, and its script only adds sorting and saving.
//!
//! Recorded text (labels, commands, warnings) is untrusted: it is escaped where it is written, and invalid characters
//! are replaced once, over the whole page. The page is well-formed XML too, so that any parser can check it.

mod anchors;
mod commands;
pub mod detail;
pub mod diagnosis;
mod exports;
mod glossary;
mod methods;
mod page;
mod sections;
mod tables;
mod writer;

use std::collections::{HashMap, HashSet};

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::sql::run_columns::RunColumns;
use analyze_read::load::{MissingRun, Selection};
use analyze_read::{Message, Messages, Names, Result, Topic};
use analyze_tables::conclusions::verdict::Verdict;
use findings::design::group;
use maud::Html;
pub use page::html;
use run_folder::SweepManifest;
use run_folder::manifest::Role;
pub use tables::Tables;

use crate::plots::over_time::Series;
use crate::plots::requests::RequestCounts;
use crate::plots::requests::scatter;
use crate::plots::{Figure, Picture, PlottedRun, Plotter};

/// The content of a page.
pub struct Report {
    /// The user's title.
    pub title: Option<String>,
    /// The user's paragraph below the title.
    pub note: Option<String>,
    /// The author's notes, and what was excluded or not chosen.
    pub decisions: Vec<String>,
    /// Description of the runs.
    pub subject: String,
    /// Selects the runs of the page.
    pub selection: Selection,
    /// The parts: one for each sweep, and one for the runs outside of sweeps.
    pub parts: Vec<Part>,
    /// See [`analyze_read::Messages`].
    pub warnings: Vec<String>,
    /// Explanations and advice.
    pub notes: Vec<String>,
    /// Runs that could not be read.
    pub unreadable: Vec<String>,
}

/// The runs of one sweep, or those outside of sweeps.
pub struct Part {
    /// The tables over all of its runs.
    pub tables: Tables,
    /// The sweep's id.
    pub sweep: Option<String>,
    /// The sweep's manifest, if it exists.
    pub plan: Option<SweepManifest>,
    /// The numbers of its runs.
    pub analysis: Analysis,
    /// Selects its runs, for the commands that the page shows.
    pub selection: Selection,
    /// The warnings about that selection that plots show.
    pub warnings: Vec<Message>,
    /// What the author calls labels and sweeps.
    pub names: Names,
    /// What its saved tables end with.
    pub run_columns: RunColumns,
    /// What it shows in detail.
    pub detail: detail::Detail,
    /// What the default plot draws of each run.
    pub over_time: Vec<PlottedRun<Series>>,
    /// [`draw_requests`] of each run that has a section, by its name.
    pub requests: HashMap<String, Picture>,
}

impl Part {
    fn runs(&self) -> impl Iterator<Item = &RunAnalysis> + Clone {
        self.analysis.selected()
    }

    /// Returns the repeats of a verdict's experiment.
    fn repeats(&self, verdict: &Verdict) -> Vec<&RunAnalysis> {
        self.runs().filter(|run| run.experiment == verdict.repeats.experiment).collect()
    }

    /// Returns the runs that have a section.
    pub fn detailed_runs(&self) -> impl Iterator<Item = &RunAnalysis> + Clone {
        self.runs().filter(|run| self.detail.has_run(run))
    }

    /// Returns the runs of the default plot: the experiments if there are any, and nothing if there are too many.
    fn default_plot(&self, panels_max: usize) -> Vec<&RunAnalysis> {
        let has_experiments = self.runs().any(|run| run.factors.role == Role::Experiment);
        let runs: Vec<_> = self.runs().filter(|run| !has_experiments || run.factors.role == Role::Experiment).collect();
        let panels = group(&runs, |a, b| a.experiment == b.experiment).len();
        if panels > panels_max || !runs.iter().all(|run| has_timestamps(run)) { Vec::new() } else { runs }
    }

    /// Draws the default plot of some runs.
    fn draw_over_time(&self, runs: &[&RunAnalysis], figure: &Figure) -> Result<Picture> {
        let names: HashSet<&str> = runs.iter().map(|run| run.name()).collect();
        let series: Vec<_> = self.over_time.iter().filter(|run| names.contains(run.run.as_str())).cloned().collect();
        self.plot_runs(runs, figure, |plotter| plotter.over_time(&series))
    }

    /// Draws a plot of the whole part.
    fn plot(&self, figure: &Figure, draw: impl FnOnce(Plotter<'_>) -> Result<Picture>) -> Result<Picture> {
        self.plot_runs(&self.runs().collect::<Vec<_>>(), figure, draw)
    }

    /// Draws a plot of some runs, with the warnings that a command for these runs has.
    fn plot_runs(
        &self,
        runs: &[&RunAnalysis],
        figure: &Figure,
        draw: impl FnOnce(Plotter<'_>) -> Result<Picture>,
    ) -> Result<Picture> {
        let mut messages =
            Messages { warnings: self.warnings.clone(), names: self.names.clone(), ..Messages::default() };
        if runs.len() < self.runs().count() {
            // A command that names all recorded repeats of an experiment also selects the missing ones.
            let is_selected = |missing: &MissingRun| {
                let is_repeat = |run: &&RunAnalysis| missing.may_repeat(&run.factors);
                let drawn = runs.iter().copied().filter(is_repeat).count();
                drawn > 0 && drawn == self.runs().filter(is_repeat).count()
            };
            if !self.analysis.missing().iter().any(is_selected) {
                messages.warnings.retain(|warning| warning.topic != Topic::Missing);
            }
            messages.warn_all(self.analysis.warn_of_missing_baselines(runs, is_selected));
        }
        draw(Plotter::new(&self.analysis, figure, &mut messages).with_runs(runs))
    }

    fn figure(&self) -> Figure {
        Figure::new(self.subject())
    }

    /// Describes the part, for titles of pictures.
    fn subject(&self) -> String {
        self.sweep.as_ref().map_or_else(|| "individual runs".to_owned(), |sweep| format!("sweep {sweep}"))
    }
}

/// Draws the requests of a run for its section. `runs` are that run and the baselines that are shown next to it. The picture
/// is much smaller than the counts.
pub fn draw_requests(part: &Part, runs: &[&RunAnalysis], counts: &RequestCounts) -> Result<Picture> {
    const WIDTH: f64 = 680.0;
    const BYTES_PER_PANEL_MAX: usize = 20_000;
    let bytes_max = BYTES_PER_PANEL_MAX * counts.panels.len();
    part.plot_runs(runs, &part.figure().embedded(WIDTH), |plotter| {
        plotter.requests(counts, |counts, figure| scatter::draw_within(counts, figure, bytes_max))
    })
}

/// Whether the default plot can show a run. Imported runs may lack the times of their requests.
fn has_timestamps(run: &RunAnalysis) -> bool {
    run.listed.manifest.knows("operations.end_ns")
}

/// A rendered section of the page.
struct Section {
    /// Its anchor, which the table of contents links to.
    anchor: &'static str,
    title: &'static str,
    content: Html,
}
