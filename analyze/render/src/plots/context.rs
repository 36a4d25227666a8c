//! Tells a figure which runs it shows, and selects its warnings. Standard error has them all, as it does for a table.

use std::collections::BTreeSet;

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_read::load::{Listed, warnings};
use analyze_read::{Message, Messages, OptionName, Result, Topic};
use findings::design::RatioTo;
use run_folder::Status;
use run_folder::message::one_line;

use super::{Figure, Picture};

/// Which other runs contribute to what is drawn of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum References {
    /// No others.
    None,
    /// The baselines of a whole-run fault.
    Baselines,
    /// All baselines and controls, which give the normal variation.
    All,
}

/// Describes the runs that are drawn, and warns about them and their references.
pub fn annotate(
    figure: &Figure,
    analysis: &Analysis,
    drawn: &[&RunAnalysis],
    references: References,
    messages: &mut Messages,
) -> Figure {
    let whole_run: Vec<&RunAnalysis> =
        drawn.iter().copied().filter(|run| run.ratio_to() == RatioTo::Baselines).collect();
    let others = match references {
        References::None => Vec::new(),
        References::Baselines => analysis.all_baselines(&whole_run),
        References::All => {
            let candidates = analysis.runs().iter().filter(|other| other.factors.can_be_reference());
            candidates.filter(|other| drawn.iter().any(|run| run.factors.is_comparable(&other.factors))).collect()
        }
    };
    let mut shown = select_warnings(drawn.iter().copied().chain(others).map(|run| &run.listed).collect(), messages);
    if references == References::None || (references == References::Baselines && whole_run.is_empty()) {
        shown.retain(|warning| warning.topic != Topic::Baselines);
    }
    let drawn: Vec<_> = drawn.iter().map(|run| &run.listed).collect();
    with_messages(figure, &drawn, shown, messages)
}

/// As [`annotate`], for runs without references.
pub fn annotate_runs(figure: &Figure, runs: &[&Listed], messages: &mut Messages) -> Figure {
    let warnings = select_warnings(runs.to_vec(), messages);
    with_messages(figure, runs, warnings, messages)
}

fn with_messages(figure: &Figure, runs: &[&Listed], warnings: Vec<Message>, messages: &Messages) -> Figure {
    let mut figure = Figure { warnings, ..figure.with_runs(runs) };
    figure.subject = messages.names.apply(&figure.subject);
    figure.wording.names.clone_from(&messages.names);
    figure
}

/// Draws the picture of a single run, with only that run's warnings.
pub fn render_run(figure: &Figure, run: &Listed, draw: impl Fn(&Figure) -> Result<Picture>) -> Result<Picture> {
    Figure { warnings: warn_about(&[run]), ..figure.with_runs(&[run]) }.fit(draw)
}

/// Returns the warnings for a picture of these runs. Also adds a note if they come from several sweeps.
fn select_warnings(mut runs: Vec<&Listed>, messages: &mut Messages) -> Vec<Message> {
    runs.sort_by_key(|run| &run.run);
    runs.dedup_by_key(|run| &run.run);
    note_mixed_sweeps(&runs, messages);
    let mut shown = messages.plot_warnings();
    shown.retain(|warning| warning.topic != Topic::Recordings);
    shown.extend(warn_about(&runs));
    shown
}

/// Returns the warnings that follow from the recordings. A picture may travel without its command, so it names failed runs.
fn warn_about(runs: &[&Listed]) -> Vec<Message> {
    let failed = runs.iter().filter_map(|run| {
        let Status::Failed { reason, recovered } = &run.manifest.status else { return None };
        let consequence = if *recovered {
            "lines and percentiles omit the requests that were still waiting, so they may look too good"
        } else {
            "percentiles of whole phases count any requests that were cut off as failed"
        };
        let text = format!("{}: {}; {consequence}", run.run, one_line(reason));
        Some(Message::warning(Topic::Recordings, "includes runs that failed or were interrupted", text))
    });
    failed.chain(warnings::about_runs(runs.iter().copied())).collect()
}

fn note_mixed_sweeps(runs: &[&Listed], messages: &mut Messages) {
    let sweeps: BTreeSet<_> = runs.iter().map(|run| run.manifest.sweep.as_ref().map(|place| &place.sweep)).collect();
    if sweeps.len() > 1 {
        let sources = if sweeps.contains(&None) {
            "sweeps and single runs".to_owned()
        } else {
            format!("{} sweeps", sweeps.len())
        };
        messages.note(
            Message::from(format!("this plot mixes {sources}; for the newest sweep alone, use "))
                + OptionName::SweepLatest,
        );
    }
}
