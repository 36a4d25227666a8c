//! Pools the repeats of a label: differences and ratios with their intervals.

use super::{Compared, Comparison, Effect, Level, METRICS, is_time, values};
use crate::tables::table_row::named_enum;
use findings::Contrast;
use stats::intervals::{Bounded, Tested};

named_enum! {
    /// What an interval covers; the more certain one comes first.
    pub enum IntervalKind {
        /// The next run too.
        BetweenRun = "between-run",
        /// Only the runs that it is of.
        WithinRun = "within-run",
    }
}

pub(super) fn estimates(group: &[&Comparison<'_>]) -> (Option<IntervalKind>, [Effect; METRICS.len()]) {
    let first = group[0];
    let is_against_baselines = first.compared == Compared::DuringBaseline;
    if is_against_baselines && first.run.factors.fault.is_none() {
        return (None, std::array::from_fn(|metric| point(group, metric)));
    }
    let enough = group.len() >= 2 && (!first.shares_references() || first.references.len() >= 2);
    let of = if enough { between_run } else { within_run };
    let estimates: [Effect; METRICS.len()] = std::array::from_fn(|metric| {
        // A run that acknowledged nothing has no times and does not contribute to them.
        let known: Vec<&Comparison<'_>> =
            group.iter().copied().filter(|row| !is_time(metric) || row.ratios[metric].is_some()).collect();
        if known.is_empty() { Effect::default() } else { of(&known, metric) }
    });
    let has_any = estimates.iter().any(|estimate| estimate.difference_low.or(estimate.ratio_low).is_some());
    let kind = if enough { IntervalKind::BetweenRun } else { IntervalKind::WithinRun };
    (has_any.then_some(kind), estimates)
}

fn point(group: &[&Comparison<'_>], metric: usize) -> Effect {
    let ratios: Option<Vec<f64>> = group.iter().map(|row| row.ratios[metric]).collect();
    let differences: Option<Vec<f64>> = group.iter().map(|row| difference(row, metric)).collect();
    Effect {
        difference: differences.map(|all| all.iter().sum::<f64>() / all.len() as f64),
        ratio: ratios.and_then(|ratios| stats::geometric_mean(&ratios)),
        ..Effect::default()
    }
}

/// Returns the difference between a run's number and the mean of its reference.
fn difference(row: &Comparison<'_>, metric: usize) -> Option<f64> {
    let references = values(&row.references, metric).filter(|values| !values.is_empty())?;
    Some(row.changed.values[metric]? - references.iter().sum::<f64>() / references.len() as f64)
}

fn between_run(group: &[&Comparison<'_>], metric: usize) -> Effect {
    let of_differences = tested(group, metric, Some);
    let of_logs = tested(group, metric, |value| (value > 0.0).then(|| value.ln()));
    Effect {
        difference_low: of_differences.map(|tested| tested.low),
        difference_high: of_differences.map(|tested| tested.high),
        ratio_low: of_logs.map(|tested| tested.low.exp()),
        ratio_high: of_logs.map(|tested| tested.high.exp()),
        // Where a value is 0, such as a share that was never lost before, it has no logarithm, and the differences are
        // tested.
        p: of_logs.or(of_differences).map(|tested| tested.p),
        ..point(group, metric)
    }
}

/// Tests the numbers on a transformed scale; `None` where a value cannot be transformed.
fn tested(group: &[&Comparison<'_>], metric: usize, scale: fn(f64) -> Option<f64>) -> Option<Tested> {
    let scaled = |levels: &[Level]| -> Option<Vec<f64>> { values(levels, metric)?.into_iter().map(scale).collect() };
    let changed = scaled(&group.iter().map(|row| row.changed).collect::<Vec<_>>())?;
    if group[0].shares_references() {
        return Contrast::independent(&changed, &scaled(&group[0].references)?)?.test();
    }
    let mean = |row: &&Comparison<'_>| {
        let references = scaled(&row.references).filter(|values| !values.is_empty())?;
        Some(references.iter().sum::<f64>() / references.len() as f64)
    };
    let before = group.iter().map(mean).collect::<Option<Vec<f64>>>()?;
    Contrast::paired(&changed, &before)?.test()
}

fn within_run(group: &[&Comparison<'_>], metric: usize) -> Effect {
    let (difference_low, difference_high) = bounds(group, metric, Some).unzip();
    let (ratio_low, ratio_high) = bounds(group, metric, Bounded::ln).map(|(low, high)| (low.exp(), high.exp())).unzip();
    Effect { difference_low, difference_high, ratio_low, ratio_high, ..point(group, metric) }
}

/// Returns the interval on a transformed scale, combined from those of the single numbers.
fn bounds(group: &[&Comparison<'_>], metric: usize, scale: fn(Bounded) -> Option<Bounded>) -> Option<(f64, f64)> {
    let mean = |levels: &[Level]| -> Option<Bounded> {
        let all: Option<Vec<Bounded>> = levels.iter().map(|level| scale(level.bounded(metric)?)).collect();
        Bounded::mean(&all?)
    };
    let changed: Vec<Level> = group.iter().map(|row| row.changed).collect();
    let before: Vec<Level> = match group[0].compared {
        // Of a single run, or shared by all.
        Compared::DuringBaseline => group[0].references.to_vec(),
        _ => group.iter().filter_map(|row| row.reference).collect(),
    };
    mean(&changed)?.less(mean(&before)?).interval
}
