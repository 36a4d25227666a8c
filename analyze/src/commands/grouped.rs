//! Computes the tables of `--by` and `--where` for the selected runs, and their notes.

use std::collections::{BTreeMap, BTreeSet};

use analyze_measure::grouped::{self, Grouping, Pool, TableKind};
use analyze_measure::model::select::{OpenRuns, all, map, select};
use analyze_measure::model::{Analysis, Need, Needs};
use analyze_measure::sql::Condition;
use analyze_read::load::{CapacityRuns, Run, Selection};
use analyze_read::{Message, Messages, OptionName, Result, Topic};
use findings::members::slow_members;
use findings::text::enumerate;
use polars::prelude::DataFrame;

use super::{Answer, time_window};

/// Computes a table for each pool of runs, and concatenates them.
pub(super) fn table(runs: &[Run], grouping: &Grouping, kind: TableKind, messages: &mut Messages) -> Result<DataFrame> {
    all(pool_tables(runs, grouping, kind, messages)?.into_iter().map(|(_, table)| table).collect())
}

/// Returns each pool of runs with its table.
pub(super) fn pool_tables<'a>(
    runs: &'a [Run],
    grouping: &Grouping,
    kind: TableKind,
    messages: &mut Messages,
) -> Result<Vec<(Pool<'a>, DataFrame)>> {
    let grouping = &grouping.with_experiments_apart(runs);
    let pools = grouping.pools(runs)?;
    let mut names =
        pools.iter().map(|pool| BTreeSet::from_iter(pool.runs.iter().map(|run| run.experiment.to_string())));
    if let Some(mixed) = names.find(|names| names.len() > 1) {
        let problem = format!("rows pool runs that are not repeats, such as {}", enumerate(&Vec::from_iter(mixed), 2));
        let warning = Message::warning(Topic::Result, "lines pool runs that are not repeats", problem);
        messages.warn(warning + "; to separate them, add label to " + OptionName::By);
    }
    map(&pools, messages, |pool| Ok((pool.clone(), pool.table(kind, grouping)?)))
}

/// Opens the runs that the selection and the condition choose. Also returns the grouping for their operations.
pub(super) fn select_runs(
    selection: &Selection,
    capacity: CapacityRuns,
    grouping: &Grouping,
    messages: &mut Messages,
) -> Result<(OpenRuns, Grouping)> {
    let mut runs = select(selection, capacity, messages)?;
    let grouping = grouping.select_runs(&mut runs.runs, messages)?;
    time_window::check(grouping.window, &runs)?;
    Ok((runs, grouping))
}

/// Loads what the effects on each group are computed from. Also returns the selected runs.
pub(super) fn load_effects(
    selection: &Selection,
    grouping: &Grouping,
    messages: &mut Messages,
) -> Result<(Analysis, Vec<Run>)> {
    let (runs, grouping) = select_runs(selection, CapacityRuns::LeaveOut, grouping, messages)?;
    if grouping.condition.as_ref().and_then(Condition::for_operations).is_some_and(|terms| terms.has_factors()) {
        messages.warn(
            "the filter refers to run settings, so it may match different operations in fault runs and baseline \
                 runs",
        );
    }
    let needs = if grouped::delta::is_default(&grouping) {
        Needs::new(Need::ANSWERS)
    } else {
        Needs {
            grouping: Some(grouping),
            ..Needs::new(&[Need::References, Need::SetupLimit, Need::Recording, Need::MissingRuns])
        }
    };
    let analysis = Analysis::from_runs(&runs, &needs, messages)?;
    messages.warn_all(analyze_tables::effects::delta::warnings(&analysis));
    Ok((analysis, runs.runs))
}

/// Returns what a reader must know about a grouped table. `pools_repeats` is whether its rows cover several runs.
pub(super) fn notes(grouping: &Grouping, runs: &[Run], is_empty: bool, pools_repeats: bool) -> Vec<String> {
    let mut notes: Vec<String> = time_window::describe(grouping.window).into_iter().collect();
    if let Some(condition) = &grouping.condition {
        let is_about_runs = condition.for_operations().is_none();
        let condition = condition.as_str();
        notes.push(if is_empty {
            // Most tables leave out some operations, such as the warm-up or leases, and these may well meet it.
            format!("no operations match {condition} among the operation kinds and phases that this table covers")
        } else if is_about_runs {
            format!("only runs where {condition}")
        } else if grouping.has_time_condition() {
            format!(
                "only operations where {condition} are counted; a condition on time gives no throughput, so use --from and \
                 --to instead (in Python, from_s and to_s)"
            )
        } else {
            format!("only operations where {condition} are counted; ops/s is averaged over the whole phase or second")
        });
    }
    if grouping.has("role") && !is_empty {
        notes.push(
            "\"slow\" means a target of the fault; leader or follower is the role when the operation was scheduled to \
             start"
                .to_owned(),
        );
    }
    if pools_repeats && grouping.has("member") && !grouping.has("role") && targets_differ(runs) {
        notes.push(
            "the fault hit different members in different repeats; group by role to separate slow from healthy \
                 members"
                .to_owned(),
        );
    }
    notes
}

fn targets_differ(runs: &[Run]) -> bool {
    let mut targets: BTreeMap<String, BTreeSet<Vec<usize>>> = BTreeMap::new();
    for run in runs {
        targets
            .entry(run.experiment.to_string())
            .or_default()
            .insert(slow_members(&run.listed.manifest, &run.listed.faults));
    }
    targets.values().any(|targets| targets.len() > 1)
}

impl Answer {
    /// Adds the notes about a table of pools.
    pub(super) fn with_grouping(self, grouping: &Grouping, runs: &[Run], messages: &mut Messages) -> Self {
        let mut notes = notes(grouping, runs, self.frame.height() == 0, grouping.pools_runs());
        if grouping.pools_runs() {
            notes.push(
                "each row pools the operations of its runs; see the delta table for variation between repeats"
                    .to_owned(),
            );
        }
        let pool_factors = grouping.with_experiments_apart(runs).pool_factors();
        Self { pool_factors, ..self }.with_notes(notes, messages)
    }
}
