//! The summary of groups, with the columns of [`crate::per_run::summary`].

use std::collections::HashMap;

use analyze_read::Result;
use analyze_read::load::Kinds;
use polars::prelude::*;
use run_folder::operation::{Kind, Outcome};
use run_folder::phases::Phase;

use super::expressions::{COUNTED_AS, OUTCOME_COUNTS, ascending, columns, divide, is_counted_as, union};
use super::times::{self, Times};
use super::{Grouping, PooledRun};
use crate::per_run::metric::Statistic;
use crate::per_run::{ALL_KINDS, partition};

/// Keys that the table has in any case.
pub(crate) const KEYS: [&str; 2] = ["kind", "phase"];
/// The column with the index of the phase in which a response arrived.
const RESPONSE_PHASE: &str = "response_phase";
/// The column with the index of the phase in which an operation was due, if it was in flight at the end of that phase.
const OUTLASTED_PHASE: &str = "outlasted_phase";
/// The value of these columns for an operation that counts in no phase.
const NO_PHASE: u32 = Phase::ALL.len() as u32;

/// Summarises the groups of a pool: a row for each group, kind and phase. Rows without operations are left out, except
/// for whole runs and members.
pub fn table(runs: &[PooledRun<'_>], grouping: &Grouping) -> Result<DataFrame> {
    let rows = with_empty_rows(runs, grouping)?;
    let has_operations = col("count").gt(lit(0)).or(col("in_flight").fill_null(lit(0)).gt(lit(0)));
    // With a condition, as on the phase, responses in another phase would make a row that was not asked for.
    let has_operations = has_operations.or(lit(grouping.condition.is_none()).and(col("ops_per_s").gt(lit(0.0))));
    let keeps_empty = grouping.condition.is_none() && matches!(grouping.key_columns(&KEYS)[..], [] | ["member"]);
    Ok(if keeps_empty { rows } else { rows.filter(has_operations) }.collect()?)
}

/// As [`table`], with every phase for each group.
fn with_empty_rows(runs: &[PooledRun<'_>], grouping: &Grouping) -> Result<LazyFrame> {
    let (groups, times) = groups(runs, grouping, Kinds::All)?;
    let is_edge = is_phase(Phase::Edge);
    let mut selected = columns(&grouping.key_columns(&KEYS));
    selected.extend(columns(&["kind", "phase", "length_s", "count"]));
    selected.extend(columns(&OUTCOME_COUNTS));
    selected.push(when(is_edge.clone()).then(lit(NULL)).otherwise(col("in_flight")).alias("in_flight"));
    selected.push(when(is_edge).then(lit(NULL)).otherwise(divide(col("arrived"), col("length_s"))).alias("ops_per_s"));
    let statistics = |time: &str| {
        Statistic::ALL.map(|(name, statistic)| {
            times.statistic_ms(time, runs, statistic.quantile()).alias(format!("{time}_{name}_ms"))
        })
    };
    let names = |time: &str| Statistic::ALL.map(|(name, _)| col(format!("{time}_{name}_ms")));
    selected.extend(names("response_due"));
    selected.push(times::first_bound(stats::QUANTILES.into_iter().chain([("max", 1.0)])));
    selected.extend(names("service"));
    Ok(groups.with_columns(times::TIMES.map(statistics).concat()).select(selected))
}

/// Returns a row for each kind, phase and group in that order, totals included, with the columns of [`times::merge`],
/// `length_s`, `in_flight`, and `arrived`: the acknowledgements in the time of the phase.
pub(super) fn groups(runs: &[PooledRun<'_>], grouping: &Grouping, kinds: Kinds) -> Result<(LazyFrame, Times)> {
    let own_keys = grouping.key_columns(&KEYS);
    let keys = [&own_keys[..], &KEYS].concat();
    let needed = [&times::COLUMNS_NEEDED[..], &KEYS].concat();
    let mut times = Times::default();
    let partials = grouping.read(runs, kinds, &needed, |operations, info| {
        let phases = info.phases;
        let timing = [
            map_times(
                move |due_ns, end_ns| {
                    if phases.is_outlasted(due_ns, end_ns) { phases.of(due_ns) as u32 } else { NO_PHASE }
                },
            )
            .alias(OUTLASTED_PHASE),
            col("end_ns").gt(lit(phases.end_ns())).and(col("intended_ns").gt_eq(lit(0))).alias("in_flight_at_end"),
            map_times(move |_, end_ns| phases.response_phase(end_ns).map_or(NO_PHASE, |phase| phase as u32))
                .alias(RESPONSE_PHASE),
        ];
        let sums = [col("in_flight_at_end").sum().cast(DataType::UInt64)];
        times.reduce(operations.with_columns(timing), &[&keys[..], &[RESPONSE_PHASE, OUTLASTED_PHASE]].concat(), &sums)
    })?;
    let kinds_found = partials.column("kind")?.unique()?;
    let kinds_of_mix: Vec<&str> = kinds_found.str()?.iter().flatten().filter(|kind| is_of_mix(kind)).collect();
    let mut rows = with_phase_totals(partials.lazy(), &[&own_keys[..], &["kind"]].concat(), runs)?;
    if kinds_of_mix.len() > 1 {
        rows = rows.collect()?.lazy();
        let of_mix = rows.clone().filter(is_any("kind", kinds_of_mix));
        rows = union(vec![rows, of_mix.with_column(lit(ALL_KINDS).alias("kind"))])?;
    }
    let merged = times::merge(rows, &keys, &[col("in_flight").sum(), col("arrived").sum()]);
    let order = [
        vec![position("kind", kind_order()), col("kind"), position("phase", Phase::ALL.map(Phase::as_str))],
        columns(&own_keys),
    ];
    Ok((merged.with_column(length_s(runs)).sort_by_exprs(order.concat(), ascending()), times))
}

/// A number that follows from when an operation was due and when it ended.
fn map_times(number: impl Fn(i64, i64) -> u32 + Send + Sync + 'static) -> Expr {
    map_multiple(
        move |times| {
            let due_ns = times[0].i64()?.rechunk();
            let ends_ns = times[1].i64()?.rechunk();
            let operations = due_ns.cont_slice()?.iter().zip(ends_ns.cont_slice()?);
            let numbers = operations.map(|(&due_ns, &end_ns)| number(due_ns, end_ns)).collect();
            Ok(UInt32Chunked::from_vec(PlSmallStr::EMPTY, numbers).into_column())
        },
        [col("intended_ns"), col("end_ns")],
        |_, times| Ok(Field::new(times[0].name().clone(), DataType::UInt32)),
    )
}

/// Adds to partial rows: their responses in the phases of arrival, copies for the phase `all`, and an empty row for each
/// group and phase of the runs.
fn with_phase_totals(partials: LazyFrame, keys: &[&str], runs: &[PooledRun<'_>]) -> PolarsResult<LazyFrame> {
    let zero = lit(0_u64).cast(DataType::UInt64);
    let without_operations = [zero.clone().alias("count"), lit(NULL).cast(DataType::String).alias(COUNTED_AS)];
    let partials = partials.with_columns(["in_flight", "arrived"].map(|name| zero.clone().alias(name)));
    let in_flight = (partials.clone().filter(col(OUTLASTED_PHASE).neq(lit(NO_PHASE))))
        .with_columns([phase_by_index(OUTLASTED_PHASE), col("count").alias("in_flight")])
        .with_columns(without_operations.clone());
    let responses = (partials.clone().filter(is_counted_as(Outcome::Ok).and(col(RESPONSE_PHASE).neq(lit(NO_PHASE)))))
        .with_columns([phase_by_index(RESPONSE_PHASE), col("count").alias("arrived")])
        .with_columns([&without_operations[..], &[zero.clone().alias("in_flight_at_end")]].concat());
    let partials = union(vec![partials, responses])?.collect()?.lazy();
    let measured = [Phase::Before, Phase::During, Phase::After, Phase::Edge].map(Phase::as_str);
    let mut rows = vec![
        partials.clone(),
        (partials.clone().filter(is_any("phase", measured)))
            .with_columns([phase_column(Phase::All), col("in_flight_at_end").alias("in_flight")]),
        in_flight,
    ];
    let phases = Phase::ALL.into_iter().filter(|&phase| runs.iter().any(|run| has_phase(run, phase)));
    let phases = df!("each_phase" => phases.map(Phase::as_str).collect::<Vec<_>>())?;
    let empty = [col("each_phase").alias("phase"), zero.clone().alias("in_flight"), zero.clone().alias("arrived")];
    rows.push(
        (partials.unique_generic(Some(columns(keys)), UniqueKeepStrategy::Any).cross_join(phases.lazy(), None))
            .with_columns([&empty[..], &without_operations].concat())
            .drop(cols(["each_phase"])),
    );
    union(rows)
}

/// The column `phase`, from a column of indices.
fn phase_by_index(column: &str) -> Expr {
    let names = col(column).map(
        |indices| {
            let names = indices.u32()?.iter().map(|index| Some(Phase::ALL.get(index? as usize)?.as_str()));
            Ok(names.collect::<StringChunked>().into_column())
        },
        |_, indices| Ok(Field::new(indices.name().clone(), DataType::String)),
    );
    names.alias("phase")
}

fn has_phase(run: &PooledRun<'_>, phase: Phase) -> bool {
    phase == Phase::All || partition(&run.info).any(|part| part == phase)
}

/// The length of a row's phase, summed over the runs.
fn length_s(runs: &[PooledRun<'_>]) -> Expr {
    let lengths = Phase::ALL.into_iter().filter_map(|phase| {
        Some((phase.as_str(), runs.iter().filter_map(|run| run.info.phases.length_s(phase)).reduce(|a, b| a + b)?))
    });
    look_up("phase", lengths).alias("length_s")
}

pub(super) fn is_of_mix(kind: &str) -> bool {
    Kind::named(kind).is_none_or(Kind::is_of_mix)
}

/// The kinds of the mix, their total, and then the others.
pub(super) fn kind_order() -> impl Iterator<Item = &'static str> {
    let (mix, others): (Vec<&str>, Vec<&str>) =
        Kind::ALL.iter().map(|kind| kind.as_str()).partition(|kind| is_of_mix(kind));
    mix.into_iter().chain([ALL_KINDS]).chain(others)
}

/// The position of a column's text among `names`; null for other texts.
fn position(column: &str, names: impl IntoIterator<Item = &'static str>) -> Expr {
    look_up(column, names.into_iter().zip((0_u32..).map(f64::from))).alias(format!("{column}_position"))
}

/// The number that belongs to a column's text; null for other texts. A chain of `when` would enlarge the plan.
fn look_up(column: &str, numbers: impl Iterator<Item = (&'static str, f64)>) -> Expr {
    let numbers: HashMap<&str, f64> = numbers.collect();
    col(column).map(
        move |texts| {
            Ok(texts.str()?.iter().map(|text| numbers.get(text?).copied()).collect::<Float64Chunked>().into_column())
        },
        |_, texts| Ok(Field::new(texts.name().clone(), DataType::Float64)),
    )
}

fn is_any<'a>(column: &str, names: impl IntoIterator<Item = &'a str>) -> Expr {
    col(column).is_in(lit(Series::from_iter(names)).implode(false), false)
}

fn is_phase(phase: Phase) -> Expr {
    col("phase").eq(lit(phase.as_str()))
}

fn phase_column(phase: Phase) -> Expr {
    lit(phase.as_str()).alias("phase")
}
