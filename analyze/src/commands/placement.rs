//! `analyze placement`: shows the effect of a slow member by the location of the fault and of the clients.

use clap::Args;

use super::{Answer, Query};
use crate::columns::DocumentedTable;
use crate::effects::delta;
use crate::effects::placement::{self, PlacementRow};
use crate::load::Selection;
use crate::model::{Analysis, Need, Needs};
use crate::tables::table_row::{Cells, TableRow};
use crate::{Error, Messages, Result, text};

pub(super) const HELP: &str = "\
A placement is the fault (with target, scope, peer and direction) and where the clients were: which members they \
ask, and from where. Each row has what clients felt: throughput, p50 and p99 of response and service time under the fault, and \
their ratios to before the fault or, where it lasts all the time, to baselines whose clients ask the same members. Repeats are \
pooled as in `analyze delta`; in parentheses the interval is that within a single run. Below the table stands how much more \
clients at the slow member felt than clients at a healthy one: the ratio of the two ratios, with its 95 % interval. Clients \
that ask the leader or a member by name are at `target` where that is the slow one.

Record one with: recorder sweep --preset placement";

/// The options of `analyze placement`.
#[derive(Debug, Default, Args)]
pub struct Placements {
    /// Show every column in the table; the other formats always have them all
    #[arg(long)]
    pub wide: bool,
}

/// Error message when no run can be placed.
pub(super) const NOTHING: &str = "nothing to place: it takes runs with a fault that was in force, and of which it is known where \
                                  it and the clients were; see `analyze list`";

impl Query for Placements {
    fn describe() -> Vec<DocumentedTable> {
        vec![
            DocumentedTable::new(
                "placement",
                "analyze placement",
                "one row a fault, target, traffic, place of the clients, kind and comparison",
                &[&PlacementRow::describe()],
            )
            .with(&[("{metric}", &placement::METRICS)]),
        ]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let analysis = Analysis::load(selection, &Needs::new(Need::EFFECTS), messages)?;
        messages.note_all(placement::notes(&analysis));
        let rows = placement::rows(&analysis)?;
        if rows.is_empty() {
            return Err(Error::nothing(NOTHING));
        }
        let mut text = text::placement::table(&rows, self.wide)?;
        delta::notes(&analysis).iter().for_each(|note| text.note(note));
        Ok(Answer::new(PlacementRow::frame(&rows)?, text).with_saturation(analysis.listed()))
    }
}
