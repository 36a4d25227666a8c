//! `analyze check`: checks whether a recording is consistent with etcd's guarantees, run by run.

use std::collections::BTreeSet;

use analyze_measure::check::{Verdict, check_run};
use analyze_measure::model::select::{map, open_with};
use analyze_measure::table_row::{Cells, TableRow};
use analyze_read::load::{self, CapacityRuns, Selection, Terms};
use analyze_read::{Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::conclusions;
use analyze_tables::conclusions::check::CheckRow;
use analyze_tables::text;
use clap::Args;
use run_folder::known_faults;

use super::{Answer, CANNOT_TELL, FAILED, Query};

pub(super) const HELP: &str = "\
etcd guarantees that operations occur in a total order that is consistent with real time, and numbers that order with \
revisions. This command checks the recorded responses against that guarantee: the real-time order of revisions and \
terms, the revisions of writes, the key revisions that reads and comparisons saw, and the final state. If all checks \
pass, the acknowledged linearizable operations are linearizable in revision order. The command also checks the \
recording itself: its rows, the files in the older scripts' format, and the members' sampled counters. Use --wide to \
see what each check guarantees.

Serializable reads may be stale, but they must return a state that once existed, and reads from one member must not go \
back in time. Values are not recorded. An operation with an unknown outcome may or may not have been applied.

A check is `not applicable` if the run has nothing for it to check, such as no reads. It is `not checkable` if the \
necessary data is missing, as in runs from older recorder versions.";

/// The options of `analyze check`.
#[derive(Debug, Default, Args)]
pub struct Check {
    /// Show each check's guarantee and details
    ///
    /// Formats other than `table` always include them.
    #[arg(long)]
    pub wide: bool,
}

impl Query for Check {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "check",
            "analyze check",
            "whether etcd's responses and the recording are consistent; one row per run and check",
            &[&CheckRow::describe()],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        // Missing and surplus rows are findings here, and no reason to skip a run.
        let include_failed = selection.include_failed;
        let terms = Terms { include_failed, capacity: CapacityRuns::Keep, must_be_whole: false, of_kind: None };
        let runs = open_with(load::find(selection)?, terms, messages)?;
        let found = map(&runs, messages, |run| {
            Ok(conclusions::check::rows(&run.listed.run, &run.listed.label, &check_run(run, &run.samples(&[])?, None)?))
        })?;
        let rows = found.concat();
        let has = |verdict| rows.iter().any(|row| row.result == verdict);
        messages.verdict = match (has(Verdict::Violated), has(Verdict::NotCheckable)) {
            (true, _) => Some(FAILED),
            (false, true) => Some(CANNOT_TELL),
            (false, false) => None,
        };
        let text = text::check::table(&rows, self.wide);
        let manifests = runs.iter().map(|run| &run.listed.manifest);
        let known: BTreeSet<_> = manifests
            .flat_map(|manifest| known_faults::describe_for_run(&manifest.cluster.etcd_version, &manifest.spec))
            .collect();
        messages.warn_all(known.iter().map(|known| format!("known issue in {known}")));
        Ok(Answer::new(CheckRow::frame(&rows)?, text))
    }
}
