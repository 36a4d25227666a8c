//! Measures the groups of a run for [`crate::tables::delta`], which compares each with the same group before the fault,
//! or in the baselines.

use polars::prelude::*;

use super::expressions::columns;
use super::pool::first_row_text;
use super::times;
use super::{Grouping, OperationKey, PooledRun, summary};
use crate::Result;
use crate::load::Kinds;
use crate::tables::delta::{self, Group, IntervalsWithin, Measured};
use crate::tables::{ALL_KINDS, group_by};

/// The column of `--by role`, since the table has a column `role`.
const MEMBER_ROLE: &str = "member_role";

/// Factors that are columns of the table, and never differ within one of its rows.
const OWN_FACTORS: [&str; 7] = ["run", "label", "family", "sweep", "fault", "fault_value", "etcd"];

/// Whether the table of whole runs is the table of this grouping.
pub fn is_default(grouping: &Grouping) -> bool {
    grouping.condition.is_none() && grouping.by.iter().all(|key| OWN_FACTORS.contains(&key.column()))
}

/// Measures each group of a run in which operations were due.
pub fn measure(
    run: &PooledRun<'_>,
    grouping: &Grouping,
    leader_changes: usize,
    is_shown: bool,
) -> Result<Vec<Measured>> {
    let runs = std::slice::from_ref(run);
    let keys = grouping.key_columns(&["phase"]);
    let by_kind = keys.contains(&"kind");
    let mut summaries = summary::with_empty_rows(runs, grouping)?;
    if by_kind {
        summaries = summaries.filter(col("kind").neq(lit(ALL_KINDS)));
    }
    let needed = [&times::COLUMNS_NEEDED[..], &["kind"]].concat();
    let selected: Vec<&str> = keys.iter().filter(|key| !needed.contains(key)).chain(&needed).copied().collect();
    let operations =
        grouping.read(runs, Kinds::Mix, &needed, |operations, _| operations.select(columns(&selected)).collect())?;
    let operations = split(&operations, &keys)?;
    let mut measured = Vec::new();
    for (group_keys, mut summary) in split(&summaries.collect()?, &keys)? {
        let within = match operations.iter().find(|(other, _)| other.equals_missing(&group_keys)) {
            Some((_, operations)) => with_total(delta::within(operations, &run.info, run.run.factors.fault.is_none())?),
            None => IntervalsWithin::new(),
        };
        if by_kind {
            // Only the total of the kinds is tested and printed, and this kind is the total of its group.
            summary.with_column(Column::new_scalar(
                "kind".into(),
                Scalar::from(PlSmallStr::from(ALL_KINDS)),
                summary.height(),
            ))?;
        }
        measured.push(Measured {
            app: None,
            run: run.info.run.clone(),
            factors: run.run.factors.clone(),
            group: group(run, grouping, group_keys)?,
            leader_changes,
            is_shown,
            summary,
            within,
        });
    }
    Ok(measured)
}

/// Copies the intervals of a group's only kind to the total of the kinds, where they are missing.
fn with_total(mut within: IntervalsWithin) -> IntervalsWithin {
    for ((_, phase), intervals) in within.clone() {
        within.entry((ALL_KINDS.to_owned(), phase)).or_insert(intervals);
    }
    within
}

/// Splits rows into groups, each with one row of its keys.
fn split(rows: &DataFrame, keys: &[&str]) -> PolarsResult<Vec<(DataFrame, DataFrame)>> {
    let parts = group_by::split(rows, keys)?;
    parts.into_iter().map(|part| Ok((part.select(keys.iter().copied())?.head(Some(1)), part))).collect()
}

fn group(run: &PooledRun<'_>, grouping: &Grouping, mut keys: DataFrame) -> PolarsResult<Group> {
    let mut baseline_keys = keys.clone();
    let by_role = grouping.operation_keys().contains(&OperationKey::Role);
    if by_role {
        // Baselines have no slow member: it is compared with the healthy ones that lead, or follow, as it does.
        let role = keys.column("role")?.str()?.get(0).map(|role| role.replace("slow", "healthy"));
        baseline_keys.with_column(Column::new("role".into(), [role]))?;
        keys.rename("role", MEMBER_ROLE.into())?;
    }
    let factors = grouping.factors().into_iter().filter(|factor| !OWN_FACTORS.contains(&factor.name));
    let factors = factors.map(|factor| factor.column(run.run, 1).take_materialized_series().into());
    let keys = DataFrame::new(1, factors.chain(keys.into_columns()).collect())?;
    Ok(Group { name: first_row_text(&keys), keys, baseline: first_row_text(&baseline_keys), has_other_size: by_role })
}
