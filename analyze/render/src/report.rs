//! Writes the report: one HTML page with all results of some runs, for reading offline and for printing.
//!
//! A page has a part for each sweep, so that everything that was selected is shown. A part is a list of sections in
//! reading order ([`sections::render`]). A section makes tables and plots from the part's data and describes them;
//! this module reads no files. The page needs no other files: style and figures are embedded, and it has no script.
//!
//! Recorded text (labels, commands, warnings) is untrusted: it is escaped where it is written, and invalid characters
//! are replaced once, over the whole page. The page is well-formed XML too, so that any parser can check it.

pub mod diagnosis;
mod figures;
mod glossary;
mod methods;
mod page;
mod sections;
mod tables;

use analyze_judge::conclusions::verdict::Verdict;
use analyze_measure::model::{Analysis, RunAnalysis};
use findings::design::group;
use maud::Markup;
pub use page::html;
use run_folder::SweepManifest;
use run_folder::manifest::Role;
pub use tables::Tables;

use crate::plots::over_time::Series;
use crate::plots::requests::RequestCounts;
use crate::plots::{Figure, PANELS_MAX, PlottedRun};

/// The content of a page.
pub struct Report {
    /// The user's title.
    pub title: Option<String>,
    /// Description of the runs.
    pub subject: String,
    /// The command that makes the page again.
    pub command: String,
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
    /// The runs of the default plot, if [`Self::has_default_plot`].
    pub over_time: Vec<PlottedRun<Series>>,
    /// The requests of [`Self::worst_runs`].
    pub requests: Option<RequestCounts>,
}

impl Part {
    fn runs(&self) -> impl Iterator<Item = &RunAnalysis> + Clone {
        self.analysis.selected()
    }

    /// Returns the verdicts, the most harmful experiment first.
    fn ranked_verdicts(&self) -> Vec<&Verdict> {
        let mut verdicts = Vec::from_iter(&self.tables.verdicts);
        verdicts.sort_by_key(|verdict| (verdict.row.factors.role != Role::Experiment, verdict.rank));
        verdicts
    }

    fn first_run(&self, verdict: &Verdict) -> Option<&RunAnalysis> {
        self.runs().find(|run| verdict.runs.first() == Some(&run.listed.run))
    }

    /// Returns the runs of the default plot: the experiments, if there are any.
    fn plotted_runs(&self) -> impl Iterator<Item = &RunAnalysis> {
        let has_experiments = self.runs().any(|run| run.factors.role == Role::Experiment);
        self.runs().filter(move |run| !has_experiments || run.factors.role == Role::Experiment)
    }

    fn count_panels(&self) -> usize {
        group(self.plotted_runs(), |a, b| a.experiment == b.experiment).len()
    }

    /// Whether the default plot can be drawn.
    pub fn has_default_plot(&self) -> bool {
        self.count_panels() <= PANELS_MAX
            && self.plotted_runs().all(|run| run.listed.manifest.knows("operations.end_ns"))
    }

    /// Returns the first run of each of the most harmful experiments.
    pub fn worst_runs(&self) -> impl Iterator<Item = &RunAnalysis> {
        self.ranked_verdicts().into_iter().filter_map(|verdict| self.first_run(verdict)).take(3)
    }

    fn figure(&self) -> Figure {
        Figure::new(self.subject()).with_runs(&self.analysis.listed().collect::<Vec<_>>())
    }

    /// Describes the part, for titles of pictures.
    fn subject(&self) -> String {
        self.sweep.as_ref().map_or_else(|| "individual runs".to_owned(), |sweep| format!("sweep {sweep}"))
    }
}

/// A rendered section of the page.
struct Section {
    /// Its anchor, which the table of contents links to.
    anchor: &'static str,
    title: &'static str,
    content: Markup,
}
