//! `analyze placement`: shows the effect of a slow member by the location of the fault and of the clients.

use clap::Args;

use super::open_runs::measured;
use super::{Answer, Query};
use crate::load::{Run, Selection};
use crate::tables::delta;
use crate::tables::placement::{self, Placement, PlacementRow};
use crate::tables::table_row::TableRow;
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
    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let (measured, runs) = measured(selection, messages)?;
        let rows = placement::rows(&measured, &placements(&runs, messages))?;
        if rows.is_empty() {
            return Err(Error::nothing(NOTHING));
        }
        let mut text = text::placement::table(&rows, self.wide)?;
        delta::notes(&measured)?.iter().for_each(|note| text.note(note));
        Ok(Answer::new(PlacementRow::frame(&rows)?, text).with_saturation(&runs))
    }
}

/// Returns the locations of faults and clients; there is a note about each run that cannot be placed.
pub(super) fn placements(runs: &[Run], messages: &mut Messages) -> Vec<Placement> {
    let mut found = Vec::new();
    for run in runs {
        match Placement::of(&run.listed) {
            Ok(placement) => found.extend(placement),
            Err(why) => messages.note(format!("left out {}: {why}", run.listed.run)),
        }
    }
    found
}
