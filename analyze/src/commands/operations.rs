//! The requests of the selected runs as one table, for Python.

use analyze_measure::model::select::select;
use analyze_measure::sql::recorded::Recorded;
use analyze_measure::sql::run_columns::RunColumns;
use analyze_read::load::{self, CapacityRuns, Kinds, Run, Selection};
use analyze_read::{Error, Messages, Result};
use polars::prelude::*;
use run_folder::operation::Outcome;

use super::Answer;

/// Reads `columns` of the operations, or the usual ones if none is named.
pub fn operations(selection: &Selection, columns: &[String], messages: &mut Messages) -> Result<Answer> {
    Recorded::Operations.check_columns(columns)?;
    let runs = select(selection, CapacityRuns::Keep, messages)?;
    let run_columns = RunColumns::new(runs.to_vec(), selection);
    let usual = Recorded::Operations.default_columns(&run_columns.factors);
    let wanted: PlIndexSet<&str> =
        if columns.is_empty() { &usual } else { columns }.iter().map(String::as_str).collect();
    let mut needed = wanted.clone();
    needed.extend(wanted.contains("response_due_ms").then_some("outcome"));
    let frame = read(&runs, &needed.into_iter().collect::<Vec<_>>(), messages)?;
    let mut notes: Vec<_> = describe_other_kinds(selection, &runs).into_iter().collect();
    if wanted.contains("response_due_ms") && frame["outcome"].str()?.not_equal(Outcome::Ok.as_str()).any() {
        notes.push(
            "response_due_ms counts the requests that were not acknowledged as the deadline, so a percentile that \
             reaches it is a lower bound"
                .to_owned(),
        );
    }
    let answer = Answer::from_frame(frame.select(wanted)?)?.with_notes(notes, messages);
    Ok(Answer { category_orders: run_columns.category_orders(), ..answer })
}

/// Concatenates the runs without a copy. Unreadable ones are reported, and fail the call if no other remains.
fn read(runs: &[Run], columns: &[&str], messages: &mut Messages) -> Result<DataFrame> {
    let parts = load::each(runs, |run| {
        let info = run.info()?;
        Recorded::Operations.read(run, &info, Kinds::All, columns)?.collect::<Result<Vec<_>>>()
    });
    let is_any_readable = parts.iter().any(Result::is_ok);
    let mut frame = DataFrame::empty();
    for result in parts {
        match result {
            Ok(parts) => parts.into_iter().try_for_each(|part| frame.vstack_mut_owned(part).map(drop))?,
            Err(error) if !is_any_readable || matches!(error, Error::Interrupted) => return Err(error),
            Err(error) => messages.add(error),
        }
    }
    Ok(frame)
}

/// Points out rows that the percentiles of tables do not cover.
pub(super) fn describe_other_kinds(selection: &Selection, runs: &[Run]) -> Option<String> {
    let has_others =
        selection.of_kind.is_none() && runs.iter().any(|run| run.listed.manifest.spec.workload.has_others());
    has_others.then(|| {
        "the operations table also has lease, lock, watch or request-attempt rows; filter on kind to separate them"
            .to_owned()
    })
}
