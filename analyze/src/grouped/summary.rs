//! The summary of groups, with the columns of [`crate::tables::summary`].

use polars::prelude::*;
use run_folder::operation::{Kind, Outcome};
use run_folder::phases::{Phase, Phases};

use super::expressions::{COUNTED_AS, ascending, columns, divide, is_counted_as, union};
use super::times::{self, TIMES, Times};
use super::{Grouping, PooledRun};
use crate::Result;
use crate::load::Kinds;
use crate::tables::{ALL_KINDS, partition};

/// Keys that the table has in any case.
pub const KEYS: [&str; 2] = ["kind", "phase"];

/// Summarises the groups of a pool: a row for each group, kind and phase. Under a condition, rows without operations are
/// left out.
pub fn table(runs: &[PooledRun<'_>], grouping: &Grouping) -> Result<DataFrame> {
    let rows = with_empty_rows(runs, grouping)?;
    let has_operations = col("count").gt(lit(0)).or(col("in_flight").fill_null(lit(0)).gt(lit(0)));
    Ok(if grouping.condition.is_some() { rows.filter(has_operations) } else { rows }.collect()?)
}

/// As [`table`], with every phase for each group.
pub(super) fn with_empty_rows(runs: &[PooledRun<'_>], grouping: &Grouping) -> Result<LazyFrame> {
    let (groups, times) = groups(runs, grouping, Kinds::All)?;
    let is_edge = is_phase(Phase::Edge);
    let mut selected = columns(&grouping.key_columns(&KEYS));
    selected.extend(columns(&["kind", "phase", "length_s", "count", "ok", "failed", "unknown", "unsent"]));
    selected.push(when(is_edge.clone()).then(lit(NULL)).otherwise(col("in_flight")).alias("in_flight"));
    selected.push(when(is_edge).then(lit(NULL)).otherwise(divide(col("ok_due"), col("length_s"))).alias("ops_per_s"));
    for time in TIMES {
        selected.push(times.mean_ms(time).alias(format!("{time}_mean_ms")));
        selected.extend(
            quantiles().map(|(name, fraction)| {
                times.quantile_ms(time, "ok", lit(fraction)).alias(format!("{time}_{name}_ms"))
            }),
        );
    }
    selected.extend(censored_quantiles(runs, &times));
    Ok(groups.select(selected))
}

fn quantiles() -> impl DoubleEndedIterator<Item = (&'static str, f64)> {
    stats::QUANTILES.into_iter().chain([("max", 1.0)])
}

/// Quantiles of response time over all operations due. Where the rank is without an answer, they are a lower bound.
fn censored_quantiles(runs: &[PooledRun<'_>], times: &Times) -> Vec<Expr> {
    // Older files do not contain the deadline; the slowest answer stands in for it.
    let deadline_ms =
        runs.iter().map(|run| run.info.deadline_ms).reduce(f64::min).filter(|&deadline_ms| deadline_ms > 0.0);
    let bound_ms = deadline_ms.map_or_else(|| times.quantile_ms("response", "ok", lit(1.0)), lit);
    let bound_ms = when(col("count").gt(lit(0))).then(bound_ms).otherwise(lit(NULL));
    let mut expressions = Vec::new();
    let mut bound_from = lit(NULL).cast(DataType::String);
    for (name, fraction) in quantiles().rev() {
        let exact_ms = times.quantile_ms("response", "count", lit(fraction));
        bound_from =
            when(exact_ms.clone().is_null().and(bound_ms.clone().is_not_null())).then(lit(name)).otherwise(bound_from);
        expressions.insert(0, exact_ms.fill_null(bound_ms.clone()).alias(format!("response_due_{name}_ms")));
    }
    expressions.push(bound_from.alias("response_due_bound_from"));
    expressions
}

/// Returns a row for each kind, phase and group in that order, totals included, with the columns of [`times::merge`],
/// `length_s`, `in_flight`, and `ok_due`: the acknowledged operations that were due in the time of the phase.
pub(super) fn groups(runs: &[PooledRun<'_>], grouping: &Grouping, kinds: Kinds) -> Result<(LazyFrame, Times)> {
    let own_keys = grouping.key_columns(&KEYS);
    let keys = [&own_keys[..], &KEYS].concat();
    let needed = [&times::COLUMNS_NEEDED[..], &KEYS].concat();
    let mut times = Times::default();
    let partials = grouping.read(runs, kinds, &needed, |operations, info| {
        let overdue = [
            outlasts_phase(&info.phases).alias("in_flight"),
            col("end_ns").gt(lit(info.phases.end_ns())).alias("in_flight_at_end"),
        ];
        let sums = ["in_flight", "in_flight_at_end"].map(|name| col(name).sum().cast(DataType::UInt64));
        times.reduce(operations.with_columns(overdue), &keys, &sums)
    })?;
    let kinds_found = partials.column("kind")?.unique()?;
    let kinds_of_mix: Vec<&str> = kinds_found.str()?.iter().flatten().filter(|kind| is_of_mix(kind)).collect();
    let mut rows = with_phase_totals(partials.lazy(), &[&own_keys[..], &["kind"]].concat(), runs)?;
    if kinds_of_mix.len() > 1 {
        let of_mix = rows.clone().filter(is_any("kind", kinds_of_mix));
        rows = union(vec![rows, of_mix.with_column(lit(ALL_KINDS).alias("kind"))])?;
    }
    let merged = times::merge(rows, &keys, &[col("in_flight").sum(), col("ok_due").sum()]);
    let order = [
        vec![position("kind", kind_order()), col("kind"), position("phase", Phase::ALL.map(Phase::as_str))],
        columns(&own_keys),
    ];
    Ok((merged.with_column(length_s(runs)).sort_by_exprs(order.concat(), ascending()), times))
}

/// Whether an operation was still in flight at the end of the phase in which it was due.
fn outlasts_phase(phases: &Phases) -> Expr {
    let intervals = [Phase::WarmUp, Phase::Before, Phase::During, Phase::After];
    let intervals = if phases.window().is_some() { &intervals[..] } else { &[Phase::WarmUp, Phase::All] };
    let outlasts = intervals.iter().filter_map(|&phase| {
        let (from_ns, to_ns) = phases.due_range(phase)?;
        let is_due = col("intended_ns").gt_eq(lit(from_ns)).and(col("intended_ns").lt(lit(to_ns)));
        Some(is_due.and(col("end_ns").gt(lit(phases.end_of(phase)?))))
    });
    outlasts.fold(lit(false), Expr::or)
}

/// Adds to partial rows: their copies for the phase `all`, and an empty row for each group and phase of the runs.
fn with_phase_totals(partials: LazyFrame, keys: &[&str], runs: &[PooledRun<'_>]) -> PolarsResult<LazyFrame> {
    let zero = lit(0_u64).cast(DataType::UInt64);
    let if_ok = |count: &str| when(is_counted_as(Outcome::Ok)).then(col(count)).otherwise(zero.clone()).alias("ok_due");
    let partials = partials.with_column(if_ok("count"));
    let without_operations = [zero.clone().alias("count"), lit(NULL).cast(DataType::String).alias(COUNTED_AS)];
    let measured = [Phase::Before, Phase::During, Phase::After, Phase::Edge].map(Phase::as_str);
    let mut rows = vec![
        partials.clone(),
        (partials.clone().filter(is_any("phase", measured)))
            .with_columns([phase_column(Phase::All), col("in_flight_at_end").alias("in_flight")]),
        // Operations that the fault caught in flight belong to the edge, but count for the rate of `before`.
        (partials.clone().filter(is_phase(Phase::Edge).and(col("in_flight").gt(lit(0)))))
            .with_columns([phase_column(Phase::Before), if_ok("in_flight")])
            .with_columns(without_operations.clone()),
    ];
    let empty = partials
        .unique_generic(Some(columns(keys)), UniqueKeepStrategy::Any)
        .with_columns([zero.clone().alias("in_flight"), zero.clone().alias("ok_due")])
        .with_columns(without_operations);
    let phases = Phase::ALL.into_iter().filter(|&phase| runs.iter().any(|run| has_phase(run, phase)));
    rows.extend(phases.map(|phase| empty.clone().with_column(phase_column(phase))));
    union(rows)
}

fn has_phase(run: &PooledRun<'_>, phase: Phase) -> bool {
    phase == Phase::All || partition(&run.info).any(|part| part == phase)
}

/// The length of a row's phase, summed over the runs.
fn length_s(runs: &[PooledRun<'_>]) -> Expr {
    let lengths = Phase::ALL.into_iter().filter_map(|phase| {
        Some((phase, runs.iter().filter_map(|run| run.info.phases.length_s(phase)).reduce(|a, b| a + b)?))
    });
    let unknown = lit(NULL).cast(DataType::Float64);
    lengths
        .fold(unknown, |others, (phase, length_s)| when(is_phase(phase)).then(lit(length_s)).otherwise(others))
        .alias("length_s")
}

fn is_of_mix(kind: &str) -> bool {
    Kind::named(kind).is_none_or(Kind::is_of_mix)
}

/// The kinds of the mix, their total, and then the others.
fn kind_order() -> impl Iterator<Item = &'static str> {
    let (mix, others): (Vec<&str>, Vec<&str>) =
        Kind::ALL.iter().map(|kind| kind.as_str()).partition(|kind| is_of_mix(kind));
    mix.into_iter().chain([ALL_KINDS]).chain(others)
}

/// The position of a column's text among `names`; null for other texts.
fn position<'a>(column: &str, names: impl IntoIterator<Item = &'a str>) -> Expr {
    let positions = names.into_iter().zip(0_i64..);
    let position = positions.fold(lit(NULL).cast(DataType::Int64), |others, (name, position)| {
        when(col(column).eq(lit(name))).then(lit(position)).otherwise(others)
    });
    position.alias(format!("{column}_position"))
}

fn is_any<'a>(column: &str, names: impl IntoIterator<Item = &'a str>) -> Expr {
    names.into_iter().fold(lit(false), |others, name| others.or(col(column).eq(lit(name))))
}

fn is_phase(phase: Phase) -> Expr {
    col("phase").eq(lit(phase.as_str()))
}

fn phase_column(phase: Phase) -> Expr {
    lit(phase.as_str()).alias("phase")
}
