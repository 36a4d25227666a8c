//! `analyze placement`: shows the effect of a slow member by the location of the fault and of the clients.

use analyze_measure::model::{Analysis, Needs, RunAnalysis};
use analyze_measure::table_row::{Cells, TableRow};
use analyze_read::load::Selection;
use analyze_read::load::imported::{Input, MissingInputs};
use analyze_read::{Error, Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::effects::placement::{self, PlacementRow};
use analyze_tables::text;
use clap::Args;
use findings::text::load::FIXED_RATE_NOTE;

use super::{Answer, Query};

pub(super) const HELP: &str = "\
A placement combines a fault (with its target, scope, peer and direction) with the clients' position: which members \
they send requests to, and from where. Each row shows throughput and the p50 and p99 of response time during the \
fault. Ratios are relative to before the fault or, if it lasts the whole run, to baselines \
whose clients use the same members. Clients that use the leader or a named member are listed as `target` if that \
member is the slow one.

Repeats are pooled as in `analyze delta`. Intervals in parentheses come from a single run. The sentences below the \
table state how much more the clients of the slow member were affected than the clients of a healthy one: the ratio of \
their ratios, with its 95 % interval.

To record suitable runs, use `recorder sweep --preset placement`.";

/// The options of `analyze placement`.
#[derive(Debug, Default, Args)]
pub struct Placements {
    /// Add the less usual columns, in every format
    #[arg(long)]
    pub wide: bool,
}

/// Returns the error when no run can be placed.
pub(super) fn no_placement(selection: &Selection, analysis: &Analysis) -> Error {
    if let Some(missing) = MissingInputs::find(analysis.listed(), &[Input::Clients]) {
        return missing.into_error("client placements", "recorder sweep --preset placement");
    }

    Error::nothing(format!(
        "cannot compare client placements: no run has exactly one fault and records both its target and which members \
         the clients used\n\
         hint: check the runs with {}, or record some with `recorder sweep --preset placement`",
        selection.suggest("list")
    ))
}

impl Query for Placements {
    fn describe() -> Vec<DocumentedTable> {
        vec![
            DocumentedTable::new(
                "placement",
                "analyze placement",
                "how a fault's impact depends on where clients connect; one row per fault, target, affected traffic \
                 and client position",
                &[&PlacementRow::describe()],
            )
            .with("{metric}", &placement::TIMES),
        ]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let analysis = super::load_ratios(selection, &Needs::for_totals(), messages)?;
        messages.warn_all(placement::warnings(&analysis));
        let rows = placement::rows(&analysis);
        if rows.is_empty() {
            return Err(no_placement(selection, &analysis));
        }
        let mut text = text::placement::table(&rows);
        if analysis.selected().any(RunAnalysis::is_open_loop) {
            text.note(FIXED_RATE_NOTE);
        }
        Answer::from_rows::<PlacementRow>(PlacementRow::frame(&rows)?, text, self.wide)
    }
}
