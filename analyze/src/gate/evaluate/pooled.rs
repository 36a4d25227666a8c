//! Pools the numbers of several runs, with their variation.

use polars::prelude::*;

use super::readings::{Level, Reading, read, together};
use super::references::References;
use crate::gate::rule::{Limit, Quantity, Rule, Unit};
use crate::tables::delta::{self, Measured};
use crate::tables::recovery::{self, LabelRecoveryRow, RecoveryRow};
use crate::tables::table_row::TableRow;
use crate::{Error, Result};
use stats::intervals::{student, welch};

/// The pooled readings of several runs.
pub(super) struct Pooled {
    pub(super) level: Level,
    pub(super) reference: Option<Level>,
    /// The 95 % interval between runs, in the unit of the quantity.
    pub(super) interval: Option<(f64, f64)>,
    /// Reason not to pass although the number may keep the limit.
    pub(super) doubt: Option<String>,
}

impl Pooled {
    pub(super) fn of(rule: &Rule, readings: &[Reading]) -> Self {
        let quantity = &rule.condition.quantity;
        let levels: Vec<Level> = readings.iter().map(|reading| reading.level).collect();
        let references: Option<Vec<Level>> = readings.iter().map(|reading| reading.reference).collect();
        let reference = references.as_ref().map(|references| together(quantity, references));
        let interval = match (&references, quantity.unit) {
            (None, Unit::Share | Unit::Count) => mean_interval(&levels, quantity.unit),
            // Shares and counts may be 0, so that ratios have no logarithm that could be averaged over runs.
            (Some(_), Unit::Share | Unit::Count) => None,
            (None, _) => stats::ratio_interval(&levels.iter().map(|level| level.value).collect::<Vec<_>>()),
            // The interval of the ratio, converted to the unit of the quantity.
            (Some(references), _) => ratio_interval(readings, references)
                .zip(reference)
                .map(|((low, high), reference)| (low * reference.value, high * reference.value)),
        };
        Self { level: together(quantity, &levels), reference, interval, doubt: None }
    }
}

/// Returns the 95 % interval of the ratio of each run to its own reference, or of all of them to the baselines, as in
/// [`delta`].
fn ratio_interval(readings: &[Reading], references: &[Level]) -> Option<(f64, f64)> {
    let logs = |values: &mut dyn Iterator<Item = f64>| -> Option<Vec<f64>> {
        values.map(|value| (value > 0.0).then(|| value.ln())).collect()
    };
    let values = logs(&mut readings.iter().map(|reading| reading.level.value))?;
    let tested = match readings[0].baselines[..] {
        [] => {
            let references = logs(&mut references.iter().map(|reference| reference.value))?;
            student(&values.iter().zip(&references).map(|(value, of)| value - of).collect::<Vec<_>>())?
        }
        _ => welch(&values, &logs(&mut readings[0].baselines.iter().copied())?)?,
    };
    Some((tested.low.exp(), tested.high.exp()))
}

/// Returns the 95 % t interval of the mean over runs of a number that may be 0, limited to possible values.
fn mean_interval(levels: &[Level], unit: Unit) -> Option<(f64, f64)> {
    let tested = student(&levels.iter().map(|level| level.value).collect::<Vec<_>>())?;
    let most = if unit == Unit::Share { 1.0 } else { f64::INFINITY };
    Some((tested.low.max(0.0), tested.high.min(most)))
}

/// Returns the values of the runs that have one, and adds to `unjudged` why others have none. It is an error if none has
/// one.
pub(super) fn values<'a, T>(
    group: &[&'a Measured],
    unjudged: &mut Vec<String>,
    value: impl Fn(&Measured) -> Result<T>,
) -> Result<Vec<(&'a Measured, T)>> {
    let mut values = Vec::with_capacity(group.len());
    for run in group {
        match value(run) {
            Ok(value) => values.push((*run, value)),
            Err(Error::Nothing(why)) if group.len() > 1 => unjudged.push(format!("{}: {why}", run.run)),
            Err(error) => return Err(error),
        }
    }
    if values.is_empty() { Err(Error::nothing(unjudged.swap_remove(0))) } else { Ok(values) }
}

/// Pools the summaries of several runs.
pub(super) fn pooled(rule: &Rule, group: &[&Measured], references: &References<'_>) -> Result<Pooled> {
    let mut unjudged = Vec::new();
    let readings = values(group, &mut unjudged, |run| read(rule, run, references))?;
    let readings: Vec<Reading> = readings.into_iter().map(|(_, reading)| reading).collect();
    // One run without acknowledged operations does not mean that all throughput is lost, and a geometric mean with a
    // zero has no meaning.
    let lost = readings.iter().filter(|reading| reading.level.value == 0.0).count();
    if rule.condition.quantity.unit == Unit::PerS && (1..readings.len()).contains(&lost) {
        return Err(Error::nothing(format!("{lost} of {} runs acknowledged nothing", readings.len())));
    }
    let pooled = Pooled::of(rule, &readings);
    let Level { is_partial, due, not_ok, .. } = pooled.level;
    let hides = (is_partial && rule.condition.op.is_upper()).then(|| {
        format!("{not_ok} of {due} were not acknowledged, so that of all this is a lower bound; see response_due")
    });
    Ok(Pooled { doubt: without_all(&unjudged, group.len()).or(hides), ..pooled })
}

/// Explains why repeats do not pass when some of them could not be judged.
pub(super) fn without_all(unjudged: &[String], of: usize) -> Option<String> {
    unjudged.first().map(|first| format!("{} of {of} cannot be judged: {first}", unjudged.len()))
}

/// Pools the recoveries of several runs, some of which may not have been observed to their end: the median of times, as
/// in the recovery table, and the worst run for gaps and losses.
pub(super) fn recovered(rule: &Rule, group: &[&Measured], references: &References<'_>) -> Result<Pooled> {
    let (quantity, op) = (&rule.condition.quantity, rule.condition.op);
    let rows = |run: &Measured| references.recoveries.get(&run.run);
    // The table of a baseline has its middle third in place of a fault.
    if group.iter().any(|run| run.factors.fault.is_none()) {
        return Err(Error::nothing("no fault, and so no recovery"));
    }
    let all: Option<Vec<&[RecoveryRow]>> = group.iter().map(|run| rows(run).map(Vec::as_slice)).collect();
    let frame = match all.ok_or_else(|| Error::nothing("its recovery is not known"))?[..] {
        [rows] => RecoveryRow::frame(rows)?,
        ref all => LabelRecoveryRow::frame(&recovery::by_label(&all.concat())?)?,
    };
    let main = delta::main_kind(frame.column("kind")?.str()?);
    let kind = quantity.kind.filter(|&kind| kind != "all").unwrap_or(&main);
    let level_of =
        |run: &Measured| level_of(quantity, kind, &RecoveryRow::frame(rows(run).map_or(&[], Vec::as_slice))?);
    let mut unjudged = Vec::new();
    let levels = values(group, &mut unjudged, level_of)?;
    let numbers = levels.iter().map(|(_, level)| level.value);
    let limit = if let Limit::Number(limit) = rule.condition.limit { limit } else { 0.0 };
    let worst = numbers
        .max_by(|a, b| op.excess(*a, limit).total_cmp(&op.excess(*b, limit)))
        .expect("`values` fails without values");
    let open: Vec<&str> = levels.iter().filter(|(_, level)| level.is_bound).map(|(run, _)| run.run.as_str()).collect();
    let is_time = !matches!(quantity.column.as_str(), "longest_gap_s" | "unavailable_s" | "ops_lost");
    let (mut value, mut is_bound, mut interval) = (worst, !open.is_empty(), None);
    if let (true, Some(row)) = (group.len() > 1 && is_time, row_of(&frame, kind)?) {
        let number = |name: String| frame.column(&name).ok().and_then(|column| column.f64().ok()?.get(row));
        let time = quantity.column.trim_end_matches("_s");
        let median = number(quantity.column.clone());
        is_bound = median.is_none();
        value = median.or_else(|| number(format!("{time}_lower_bound_s"))).unwrap_or(worst);
        interval = number(format!("{time}_low_s")).zip(number(format!("{time}_high_s")));
    }
    // A time that was not observed to its end keeps any lower limit that it has already reached.
    let unseen = (group.len() > 1 && op.is_upper() && !open.is_empty()).then(|| {
        let what = if quantity.column.contains("recovery") { "never recovered" } else { "not seen to end" };
        format!("{} of {} {what}: {}", open.len(), group.len(), open[0])
    });
    let level = Level { value, is_bound, is_partial: false, due: 0, not_ok: 0 };
    Ok(Pooled { level, reference: None, interval, doubt: without_all(&unjudged, group.len()).or(unseen) })
}

fn row_of(frame: &DataFrame, kind: &str) -> PolarsResult<Option<usize>> {
    Ok(frame.column("kind")?.str()?.iter().position(|found| found == Some(kind)))
}

/// Returns the quantity of a recovery rule for one run.
fn level_of(quantity: &Quantity, kind: &str, frame: &DataFrame) -> Result<Level> {
    let Some(row) = row_of(frame, kind)? else {
        let kind = quantity.kind.map_or(String::new(), |kind| format!("{kind} "));
        return Err(Error::nothing(format!("no {kind}operations")));
    };
    let number = |name: &str| frame.column(name).ok().and_then(|column| column.f64().ok()?.get(row));
    let flag = |name: &str| -> PolarsResult<bool> { Ok(frame.column(name)?.bool()?.get(row) == Some(true)) };
    let name = quantity.column.as_str();
    let bound = name.strip_suffix("_s").and_then(|time| number(&format!("{time}_lower_bound_s")));
    let Some(value) = number(name).or(bound) else {
        let why = frame.column("why")?.str()?.get(row).map(str::to_owned);
        return Err(Error::nothing(why.unwrap_or_else(|| format!("no {name}"))));
    };
    let is_bound = match name {
        "longest_gap_s" | "unavailable_s" => flag("longest_gap_censored")? || flag("unavailable_censored")?,
        "ops_lost" => flag("recovery_censored")?,
        _ => number(name).is_none(),
    };
    Ok(Level { value, is_bound, is_partial: false, due: 0, not_ok: 0 })
}
