//! Infers the units that a log does not state. A unit is assumed only if no other one is plausible.

use std::ops::Range;

use super::columns::Column;
use super::number::{Time, Unit};
use super::questions::Question;

/// Limit on the rate of a script: a loop in a shell starts a program for each operation, and reaches some hundred per
/// second.
pub(super) const SHELL_OPS_PER_S_MAX: f64 = 5000.0;
/// From a probe that runs every ten minutes.
const PLAUSIBLE_OPS_PER_S: Range<f64> = 1.0 / 601.0..SHELL_OPS_PER_S_MAX;
/// Medians in seconds: no response comes over a network in less time, and no script waits longer.
const POSSIBLE_LATENCY_S: Range<f64> = 20e-6..600.0;
const PLAUSIBLE_LATENCY_S: Range<f64> = 100e-6..600.0;
/// Limit on the plausible number of concurrent requests. A wrong unit changes it by a factor of a thousand.
const CONCURRENCY_MAX: f64 = 64.0;
/// Fewer rows have no meaningful rate.
pub(super) const ROWS_MIN: usize = 20;

/// The first values of a log, in its order. `times` is empty if it has none.
#[derive(Debug, Default)]
pub(super) struct Sample {
    pub(super) times: Vec<Time>,
    pub(super) latencies: Vec<Time>,
    pub(super) has_header: bool,
    /// Whether the file is named as the older scripts name their logs.
    pub(super) has_script_name: bool,
}

impl Sample {
    /// Returns the rate if the times have this unit. The extremes are left out, since they may be stray.
    fn ops_per_s(&self, unit: Unit) -> Option<f64> {
        let mut seconds: Vec<f64> =
            self.times.iter().map(|time| time.number.value() * time.unit.unwrap_or(unit).seconds()).collect();
        seconds.sort_by(f64::total_cmp);
        let [_, first, .., last, _] = seconds[..] else { return None };
        (seconds.len() >= ROWS_MIN).then(|| (seconds.len() - 3) as f64 / (last - first))
    }

    /// Returns the unit of the times, or a question.
    pub(super) fn time_unit(&self, column: &Column, notes: &mut Vec<String>) -> Result<Unit, Question> {
        if let Some(unit) = explicit_unit(column, &self.times, notes) {
            return Ok(unit);
        }
        let values: Vec<f64> = self.times.iter().map(|time| time.number.value()).collect();
        if values.len() >= ROWS_MIN && values.iter().all(|value| *value == values[0]) {
            return Err(format!(
                "every line has the same timestamp ({}), probably because of an overflow in the program that wrote the file",
                values[0]
            ).into());
        }
        let counts_rows =
            values.len() > 2 && values[0] <= 1.0 && values.windows(2).all(|pair| pair[1] == pair[0] + 1.0);
        if counts_rows && !self.has_header {
            let choices = ["time_s", "unused"].map(|meaning| column.option(meaning));
            return Err(Question::with_choices(
                "cannot tell whether the first column has times or row numbers",
                &choices,
            ));
        }
        let epoch_unit = Unit::of_epoch(median(values));
        let candidates = match (column.unit, epoch_unit) {
            (Some(named), _) if epoch_unit.is_none_or(|unit| unit == named) || !self.is_too_fast(named) => {
                return Ok(named);
            }
            (None, Some(unit)) if self.is_too_fast(unit) => Vec::new(),
            (None, Some(Unit::Milliseconds)) if self.is_like_script() => return Ok(Unit::Milliseconds),
            (None, None) if self.is_like_script() && self.may_count_milliseconds() => return Ok(Unit::Milliseconds),
            (_, Some(unit)) => vec![unit],
            (_, None) => {
                units_where(|unit| self.ops_per_s(unit).is_none_or(|rate| PLAUSIBLE_OPS_PER_S.contains(&rate)))
            }
        };
        assume_or_ask("timestamps", column, &candidates, notes)
    }

    /// The older scripts write bare milliseconds and no header.
    fn is_like_script(&self) -> bool {
        !self.has_header && self.times.iter().all(|time| time.unit.is_none())
    }

    /// Whether the times could be a script's milliseconds since its start.
    fn may_count_milliseconds(&self) -> bool {
        const SCRIPT_OPS_PER_S: Range<f64> = 2.0..200.0;
        are_whole(&self.times) && self.ops_per_s(Unit::Milliseconds).is_none_or(|rate| SCRIPT_OPS_PER_S.contains(&rate))
    }

    fn is_too_fast(&self, unit: Unit) -> bool {
        self.ops_per_s(unit).is_some_and(|rate| rate > SHELL_OPS_PER_S_MAX)
    }

    /// Whether the timestamps prove milliseconds: each step between them varies as a latency in that unit does, because
    /// one client waited for each response.
    fn paces_in_milliseconds(&self, time_unit: Unit) -> bool {
        if self.times.len() != self.latencies.len() || self.times.len() < ROWS_MIN {
            return false;
        }
        let times_ms: Vec<f64> = self
            .times
            .iter()
            .map(|time| time.number.value() * time.unit.unwrap_or(time_unit).seconds() * 1e3)
            .collect();
        let latencies: Vec<f64> = self.latencies.iter().map(|latency| latency.number.value()).collect();
        // The times may be starts or ends.
        latencies.windows(times_ms.len() - 1).any(|latencies| {
            let pauses: Vec<f64> =
                times_ms.windows(2).zip(latencies).map(|(pair, ms)| pair[1] - pair[0] - ms).collect();
            2.0 * spread(&pauses) < spread(latencies)
        })
    }

    /// Returns the unit of the latencies, or a question. The header's unit counts unless it is impossible.
    pub(super) fn latency_unit(
        &self,
        column: &Column,
        time_unit: Unit,
        notes: &mut Vec<String>,
    ) -> Result<Unit, Question> {
        if let Some(unit) = explicit_unit(column, &self.latencies, notes) {
            return Ok(unit);
        }
        let values = self.latencies.iter().map(|latency| latency.number.value());
        // Whole milliseconds may be 0.
        let median = median(values.filter(|value| *value > 0.0).collect());
        if median == 0.0 || column.unit.is_some_and(|named| POSSIBLE_LATENCY_S.contains(&(median * named.seconds()))) {
            return Ok(column.unit.unwrap_or(Unit::Milliseconds));
        }
        let rate = self.ops_per_s(time_unit).unwrap_or(0.0);
        let mut candidates = units_where(|unit| PLAUSIBLE_LATENCY_S.contains(&(median * unit.seconds())));
        // A program with a finer clock does not round its latencies to whole seconds.
        let is_rounded = time_unit != Unit::Seconds && are_whole(&self.latencies);
        let is_script_log = self.has_script_name && self.is_like_script() && time_unit == Unit::Milliseconds;
        if is_rounded || self.paces_in_milliseconds(time_unit) || (is_script_log && is_overload(rate, median)) {
            candidates.retain(|unit| *unit != Unit::Seconds);
        }
        // A fault can cause an overload, so that only favours the timestamps' unit, and never rules out seconds.
        if candidates.contains(&time_unit) && !candidates.contains(&Unit::Seconds) {
            candidates.retain(|unit| *unit == time_unit || !is_overload(rate, median * unit.seconds()));
        }
        let fits_script =
            self.is_like_script() && time_unit == Unit::Milliseconds && rate * median / 1e3 < CONCURRENCY_MAX;
        let is_doubtful = candidates.contains(&Unit::Seconds) || (median >= 1000.0 && !is_rounded);
        if fits_script && !column.is_stated && candidates.contains(&Unit::Milliseconds) && !is_doubtful {
            return Ok(Unit::Milliseconds);
        }
        assume_or_ask("latencies", column, &candidates, notes)
    }
}

/// Returns the unit for bare numbers, if `--column` or the cells leave nothing to infer.
fn explicit_unit(column: &Column, values: &[Time], notes: &mut Vec<String>) -> Option<Unit> {
    if values.iter().all(|value| value.unit.is_none()) {
        return if column.is_stated { column.unit } else { None };
    }
    if let Some(named) = column.unit
        && values.iter().any(|value| value.unit.is_some_and(|unit| unit != named))
    {
        notes.push(format!("cells of {:?} have their own units, which count instead of {named}", column.name));
    }
    Some(column.unit.unwrap_or(Unit::Milliseconds))
}

fn assume_or_ask(
    subject: &str,
    column: &Column,
    candidates: &[Unit],
    notes: &mut Vec<String>,
) -> Result<Unit, Question> {
    if let [unit] = *candidates {
        let conflict = column
            .unit
            .map_or(String::new(), |named| format!("; if they are in {named}, use {}", column.unit_option(named)));
        notes.push(format!("assuming {subject} are in {unit}, based on their magnitude{conflict}"));
        return Ok(unit);
    }
    let mut units = if candidates.is_empty() { Unit::ALL.to_vec() } else { candidates.to_vec() };
    units.sort_by(|one, other| other.seconds().total_cmp(&one.seconds()));
    let choices: Vec<_> = units.into_iter().map(|unit| column.unit_option(unit)).collect();
    Err(Question::with_choices(&format!("cannot tell the unit of the {subject}"), &choices))
}

/// Returns the mean distance from the median.
fn spread(values: &[f64]) -> f64 {
    let median = median(values.to_vec());
    values.iter().map(|value| (value - median).abs()).sum::<f64>() / values.len() as f64
}

/// Whether many requests at once would each have taken a second or more.
fn is_overload(ops_per_s: f64, latency_s: f64) -> bool {
    latency_s >= 1.0 && ops_per_s * latency_s >= CONCURRENCY_MAX
}

fn are_whole(values: &[Time]) -> bool {
    values.iter().all(|time| time.number.value().fract() == 0.0)
}

fn units_where(is_plausible: impl Fn(Unit) -> bool) -> Vec<Unit> {
    Unit::ALL.into_iter().filter(|unit| is_plausible(*unit)).collect()
}

/// Returns the lower median; 0 without values.
pub(super) fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len().saturating_sub(1) / 2).copied().unwrap_or(0.0)
}
