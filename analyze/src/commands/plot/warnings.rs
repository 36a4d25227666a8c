//! Limits the warnings of a plot to the runs that it draws. Other problems appear only on standard error.

use std::collections::BTreeSet;

use findings::design::RatioTo;

use crate::error::Topic;
use crate::load::{Listed, warnings};
use crate::model::{Analysis, RunAnalysis};
use crate::{Message, Messages, OptionName};

/// Which other runs contribute to what is drawn of a run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum References {
    None,
    /// The baselines of a whole-run fault.
    Baselines,
    /// All baselines and controls, which give the normal variation.
    All,
}

/// Keeps the warnings about the selected runs that are drawn, and about their references.
pub(super) fn limit_warnings(
    analysis: &Analysis,
    is_drawn: impl Fn(&RunAnalysis) -> bool,
    references: References,
    messages: &mut Messages,
) {
    let drawn: Vec<&RunAnalysis> = analysis.selected().filter(|run| is_drawn(run)).collect();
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
    if references == References::None || (references == References::Baselines && whole_run.is_empty()) {
        keep_out_of_picture(Topic::Baselines, messages);
    }
    limit_warnings_to(drawn.into_iter().chain(others).map(|run| &run.listed).collect(), messages);
}

/// Replaces the warnings about recordings with the warnings about these runs, and says if they come from several sweeps.
pub(super) fn limit_warnings_to(mut runs: Vec<&Listed>, messages: &mut Messages) {
    runs.sort_by_key(|run| &run.run);
    runs.dedup_by_key(|run| &run.run);
    let shown = warnings::about_runs(runs.iter().copied());
    messages.warnings.retain(|earlier| shown.iter().all(|warning| warning.summary != earlier.summary));
    keep_out_of_picture(Topic::Recordings, messages);
    messages.warn_all(shown);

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

fn keep_out_of_picture(topic: Topic, messages: &mut Messages) {
    for warning in messages.warnings.iter_mut().filter(|warning| warning.topic == topic) {
        warning.topic = Topic::Skipped;
    }
}
