//! Matches the numbers of runs with their references by joins: with the same run before its fault, or with baselines.

use polars::prelude::*;
use run_folder::phases::Phase;

use super::{Compared, Comparison, KindKey, Level, METRICS, Measured, is_reference, levels};

/// The numbers of a kind and phase of a run.
struct Entry<'a> {
    run: &'a Measured,
    /// Position of the run, in reading order.
    position: u32,
    kind: KindKey,
    phase: Phase,
    level: Level,
}

/// Returns every possible comparison, including hidden runs, in reading order and then in order of time.
pub(super) fn comparisons(runs: &[Measured]) -> PolarsResult<Vec<Comparison<'_>>> {
    let entries = entries(runs)?;
    let matched = match_references(&entries)?;
    let changed = matched.column("entry")?.u32()?.into_no_null_iter();
    let against_baselines = matched.column("against_baselines")?.bool()?.iter();
    let mut found = Vec::new();
    for (row, (entry, against_baselines)) in changed.zip(against_baselines).enumerate() {
        let Entry { run, kind, phase, level, .. } = &entries[entry as usize];
        let indices = matched.column("references")?.list()?.get_as_series(row).unwrap_or_default();
        let mut references: Vec<Level> =
            indices.u32()?.iter().flatten().map(|index| entries[index as usize].level).collect();
        if against_baselines != Some(true) {
            let compared = if *phase == Phase::During { Compared::DuringBefore } else { Compared::AfterBefore };
            found.push(Comparison::new(run, kind, compared, *level, references, None));
            continue;
        }
        let baselines = references.len();
        if run.factors.fault.is_none() {
            // A single baseline has nothing to be compared with, which needs no note.
            if references.is_empty() {
                continue;
            }
            references = vec![Level::pooled(&references)];
        }
        if run.group.has_other_size {
            references.iter_mut().for_each(Level::forget_throughput);
        }
        found.push(Comparison::new(run, kind, Compared::DuringBaseline, *level, references, Some(baselines)));
    }
    Ok(found)
}

impl Level {
    fn forget_throughput(&mut self) {
        for metric in (0..METRICS.len()).filter(|&metric| METRICS[metric] == "ops_per_s") {
            self.values[metric] = None;
        }
    }
}

fn entries(runs: &[Measured]) -> PolarsResult<Vec<Entry<'_>>> {
    let mut runs: Vec<&Measured> = runs.iter().collect();
    runs.sort_by(|a, b| a.factors.reading_order(&b.factors).then_with(|| a.run.cmp(&b.run)));
    let mut entries = Vec::new();
    for (position, run) in (0..).zip(runs) {
        for (kind, phases) in levels(run)? {
            entries.extend(phases.into_iter().map(|(phase, level)| Entry {
                run,
                position,
                kind: kind.clone(),
                phase,
                level,
            }));
        }
    }
    Ok(entries)
}

/// Returns a row for each comparison, in the order of the entries: the index `entry`, the list of indices `references`,
/// and `against_baselines`.
fn match_references(entries: &[Entry<'_>]) -> PolarsResult<DataFrame> {
    let table = df!(
        "entry" => (0..entries.len() as u32).collect::<Vec<_>>(),
        "position" => cells(entries, |entry| entry.position),
        "run" => cells(entries, |entry| entry.run.run.as_str()),
        "kind" => cells(entries, |entry| entry.kind.1.as_str()),
        "phase" => cells(entries, |entry| entry.phase.as_str()),
        "cohort" => cells(entries, |entry| entry.run.factors.cohort.as_str()),
        "block" => cells(entries, |entry| format!("{:?}", entry.run.factors.block)),
        "group" => cells(entries, |entry| entry.run.group.baseline.as_str()),
        "is_baseline" => cells(entries, |entry| entry.run.factors.fault.is_none()),
        "is_reference" => cells(entries, |entry| is_reference(entry.run)),
    )?
    .lazy();
    let same_run = ["position", "kind"].map(col);
    let before = table.clone().filter(is_phase(Phase::Before));
    let with_itself = (table.clone().filter(is_phase(Phase::During).or(is_phase(Phase::After))))
        .join(before.clone(), &same_run, &same_run, JoinType::Inner.into())
        .select([col("entry"), col("entry_right"), lit(false).alias("against_baselines")]);

    let without_before = table.clone().filter(is_phase(Phase::During).and(col("is_baseline").not()));
    let without_before = without_before.join(before, &same_run, &same_run, JoinType::Anti.into());
    let baselines = table.filter(is_phase(Phase::All).and(col("is_baseline")));
    let same_setting = ["cohort", "block", "group", "kind"].map(col);
    let other_run = when(col("run").neq(col("run_right"))).then(col("entry_right")).otherwise(lit(NULL));
    let with_baselines = concat([without_before, baselines.clone()], UnionArgs::default())?
        .join(baselines.filter(col("is_reference")), &same_setting, &same_setting, JoinType::Left.into())
        .select([col("entry"), other_run.alias("entry_right"), lit(true).alias("against_baselines")]);

    concat([with_itself, with_baselines], UnionArgs::default())?
        .sort(["entry", "entry_right"], SortMultipleOptions::default())
        .group_by_stable(["entry", "against_baselines"])
        .agg([col("entry_right").alias("references")])
        .collect()
}

fn cells<'a, T>(entries: &'a [Entry<'_>], cell: impl Fn(&'a Entry<'_>) -> T) -> Vec<T> {
    entries.iter().map(cell).collect()
}

fn is_phase(phase: Phase) -> Expr {
    col("phase").eq(lit(phase.as_str()))
}
