//! `analyze check`: checks whether a recording is consistent with etcd's guarantees, run by run.

use std::collections::BTreeSet;

use clap::Args;
use run_folder::known_faults;

use super::{Answer, CANNOT_TELL, FAILED, Query};
use crate::check::Verdict;
use crate::columns::DocumentedTable;
use crate::conclusions::check::CheckRow;
use crate::load::{self, CapacityRuns, Selection, Terms};
use crate::model::select::{map, open};
use crate::tables::table_row::{Cells, TableRow};
use crate::{Messages, Result, conclusions, text};

pub(super) const HELP: &str = "\
etcd promises that operations occur in a total order that is consistent with real time, and numbers that order: the revision. \
Checked is whether the recorded answers can have come from it: real-time order of revisions and terms, revisions of writes, \
what reads and comparisons saw of their keys, where it was written, and the final state. When all of that holds, the \
acknowledged linearizable operations are linearizable, with the revisions as the order. Also checked is the recording itself: \
rows, older files, and members' sampled counters. `--format json` has each guarantee in words.

Serializable reads may be stale; of them is asked that they saw a state that was, and that one member does not go back. \
Values are not recorded, and an operation whose outcome is unknown may have been done or not.

A check is `not applicable` where a run has nothing of its kind, as without reads, and `not checkable` where it cannot be \
told, as in folders of older recorders.";

/// The options of `analyze check`.
#[derive(Debug, Default, Args)]
pub struct Check {
    /// Show guarantees and details in the table; the other formats always have them
    #[arg(long)]
    pub wide: bool,
}

impl Query for Check {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new("check", "analyze check", "one row a run and check", &[&CheckRow::describe()])]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        // Missing and surplus rows are findings here, and no reason to skip a run.
        let include_failed = selection.include_failed;
        let terms = Terms { include_failed, capacity: CapacityRuns::Keep, must_be_whole: false, of_kind: None };
        let runs = open(load::find(selection)?, terms, messages)?;
        let found = map(&runs, messages, |run| {
            Ok(conclusions::check::rows(&run.listed.run, &run.listed.label, &run.check(&run.samples(&[])?)?))
        })?;
        let rows = found.concat();
        let has = |verdict| rows.iter().any(|row| row.result == verdict);
        messages.verdict = match (has(Verdict::Violated), has(Verdict::NotCheckable)) {
            (true, _) => Some(FAILED),
            (false, true) => Some(CANNOT_TELL),
            (false, false) => None,
        };
        let mut text = text::check::table(&rows, self.wide);
        let manifests = runs.iter().map(|run| &run.listed.manifest);
        let known: BTreeSet<_> = manifests
            .flat_map(|manifest| known_faults::describe_for_run(&manifest.cluster.etcd_version, &manifest.spec))
            .collect();
        known.iter().for_each(|known| text.note(&format!("known of {known}")));
        Ok(Answer::new(CheckRow::frame(&rows)?, text))
    }
}
