//! Summarises the groups of a run for `analyze delta`, which compares each with the same group before the fault,
//! or in the baselines.

use analyze_read::Result;
use analyze_read::load::{Kinds, reading_order};
use findings::bootstrap::Bootstrap;
use polars::prelude::*;

use super::pool::first_row_text;
use super::{Grouping, OperationKey, PooledRun};
use crate::per_run::phase_groups::{is_of_mix, kind_order};
use crate::per_run::summary::{self, Group, Summary, SummaryRow};
use crate::per_run::{ALL_KINDS, group_by, stack};

/// Factors that are columns of the table, and never differ within one of its rows.
const OWN_FACTORS: [&str; 8] = ["run", "label", "experiment", "family", "sweep", "fault", "fault_value", "etcd"];

/// Whether the table of whole runs is the table of this grouping.
pub fn is_default(grouping: &Grouping) -> bool {
    grouping.condition.is_none()
        && !grouping.window.is_zoomed()
        && grouping.by.iter().all(|key| OWN_FACTORS.contains(&key.column()))
}

/// Summarises each group of a run in which operations were due.
pub(crate) fn summarise(run: &PooledRun<'_>, grouping: &Grouping) -> Result<Vec<Summary>> {
    let grouping = &grouping.without(&[OperationKey::Phase]);
    let keys = grouping.key_columns();
    let mut parts = Vec::new();
    grouping.read(run, Kinds::All, &summary::COLUMNS_NEEDED, |part| {
        parts.push(part);
        Ok(())
    })?;
    let operations = stack(parts)?.unwrap_or_default();
    let kinds = operations.column("kind")?.unique()?;
    let has_total = kinds.str()?.iter().flatten().filter(|kind| is_of_mix(kind)).count() > 1;

    let pacing = run.run.listed.manifest.spec.workload.pacing;
    let info = &grouping.window.cut(&run.info);
    let bootstrap = Bootstrap::new(info.phases, run.run.factors.fault.is_none(), pacing);
    let mut summaries = Vec::new();
    for operations in group_by::split(&operations, &keys)? {
        let is_in_mix: BooleanChunked =
            operations.column("kind")?.str()?.iter().map(|kind| kind.is_none_or(is_of_mix)).collect();
        let mix = operations.filter(&is_in_mix)?;
        let mut summary =
            if mix.height() > 0 { Summary::with_intervals(&mix, info, Some(&bootstrap))? } else { Summary::default() };
        // Plots draw only totals, so the only kind of a group is also its total.
        if has_total && !keys.contains(&"kind") && summary.main_kind() != ALL_KINDS {
            summary.rows.extend(as_total(&summary.rows));
        }
        summary.add_others(&operations.filter(&!is_in_mix)?, info)?;
        summary.rows.iter_mut().for_each(|row| grouping.remove_diluted_rate(row));
        if keys.contains(&"kind") {
            summary.rows = as_total(&summary.rows);
        }
        // Taking the row copies it. A slice would keep the run's operations in memory.
        let first = operations.select(keys.iter().copied())?.take(&IdxCa::from_vec(PlSmallStr::EMPTY, vec![0]))?;
        summary.group = group(run, grouping, first)?;
        summaries.push(summary);
    }
    summaries.sort_by(|a, b| reading_order(&a.group.name, &b.group.name));
    summaries.sort_by_key(|summary| {
        let kind = summary.group.keys.column("kind").ok()?.str().ok()?.get(0)?;
        Some(kind_order(kind))
    });
    Ok(summaries)
}

fn as_total(rows: &[SummaryRow]) -> Vec<SummaryRow> {
    rows.iter().map(|row| SummaryRow { kind: ALL_KINDS.to_owned(), ..row.clone() }).collect()
}

fn group(run: &PooledRun<'_>, grouping: &Grouping, keys: DataFrame) -> PolarsResult<Group> {
    let mut baseline_keys = keys.clone();
    let by_role = grouping.operation_keys().contains(&OperationKey::Role);
    if by_role {
        // Baselines have no slow member: it is compared with the healthy ones that lead, or follow, as it does.
        let role = keys.column("role")?.str()?.get(0).map(|role| role.replace("slow", "healthy"));
        baseline_keys.with_column(Column::new("role".into(), [role]))?;
    }
    let part = first_row_text(&keys);
    let factors = grouping.factors().into_iter().filter(|factor| !OWN_FACTORS.contains(&factor.name));
    let factors = factors.map(|factor| factor.column(run.run, 1).take_materialized_series().into());
    let keys = DataFrame::new(1, factors.chain(keys.into_columns()).collect())?;
    Ok(Group {
        name: first_row_text(&keys),
        keys,
        part,
        baseline: first_row_text(&baseline_keys),
        has_other_size: by_role,
    })
}
