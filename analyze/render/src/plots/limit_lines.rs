//! The lines that a user puts at a latency or a throughput, such as a service level.

use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use analyze_read::{Error, OptionName, Result};
use run_folder::units::{Quantity, Unit};

use super::canvas::{Canvas, INK, Stroke};
use super::legend::Pen;
use super::lines::Measure;
use super::panels::Panel;
use super::scene::{Direction, Shape};

const STROKES: [Stroke; 3] = [Stroke::Dashed, Stroke::DashDotted, Stroke::Dotted];
const NAME_CHARS_MAX: usize = 60;

/// A latency or a throughput, and its name.
#[derive(Debug, Clone, PartialEq)]
pub struct Limit {
    name: String,
    value: Quantity,
}

impl FromStr for Limit {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (name, value) = text.rsplit_once('=').unwrap_or(("limit", text));
        if name.chars().count() > NAME_CHARS_MAX {
            return Err(format!("the name has over {NAME_CHARS_MAX} characters\nhint: shorten it"));
        }
        let limit = value.trim().parse().ok().map(|value| Self { name: name.trim().to_owned(), value });
        limit
            .filter(|limit| {
                limit.locate(Some(Unit::MILLISECOND)).is_some_and(|(_, value)| (1e-3..=1e9).contains(&value))
            })
            .ok_or_else(|| "expected a latency or a throughput above 0, such as 50ms, 100/s or SLO=50ms".to_owned())
    }
}

impl Limit {
    /// Returns its axis and its value on it. `bare_unit` is the unit of a bare number.
    fn locate(&self, bare_unit: Option<Unit>) -> Option<(Measure, f64)> {
        let axes = [(Measure::Latency, Unit::MILLISECOND), (Measure::Rate, Unit::PER_SECOND)];
        axes.into_iter().find_map(|(measure, unit)| {
            let is_in_unit = self.value.is_bare() && bare_unit == Some(unit);
            Some((measure, if is_in_unit { self.value.number() } else { self.value.number_in(unit)? }))
        })
    }
}

#[derive(Debug, Clone)]
struct LimitLine {
    limit: Limit,
    measure: Measure,
    value: f64,
    pen: Pen,
    /// Shared by all copies of a figure, so that a limit without effect can be refused.
    is_drawn: Arc<AtomicBool>,
}

/// The lines of a figure. Its legend names them, because a text next to a line would cover data.
#[derive(Debug, Clone, Default)]
pub struct LimitLines(Vec<LimitLine>);

impl LimitLines {
    /// `bare_unit` is the unit of the plot's axis, if it does not show both latency and throughput.
    pub fn new(limits: &[Limit], bare_unit: Option<Unit>) -> Result<Self> {
        let lines = limits.iter().zip(STROKES.iter().cycle()).map(|(limit, &stroke)| {
            let (measure, value) = limit.locate(bare_unit).ok_or_else(|| {
                Error::invalid_value(
                    OptionName::Limit,
                    limit.value,
                    "this plot needs a unit\nhint: add one, as in 50ms or 100/s",
                )
            })?;
            let pen = Pen { stroke, ..Pen::solid(INK, 1.2) };
            Ok(LimitLine { limit: limit.clone(), measure, value, pen, is_drawn: Arc::default() })
        });
        Ok(Self(lines.collect::<Result<_>>()?))
    }

    /// Returns the entries of the legend.
    pub(super) fn keys(&self) -> impl Iterator<Item = (Pen, String)> {
        self.0.iter().map(|line| {
            let unit = if line.measure == Measure::Latency { "ms" } else { "ops/s" };
            let text = format!("{} {} {unit}", line.limit.name, (line.value * 1e3).round() / 1e3);
            (line.pen, text.trim_start().to_owned())
        })
    }

    fn lines(&self, measure: Measure) -> impl Iterator<Item = &LimitLine> {
        self.0.iter().filter(move |line| line.measure == measure)
    }

    /// Returns the values that an axis must show.
    pub(super) fn values(&self, measure: Measure) -> impl Iterator<Item = f64> {
        self.lines(measure).map(|line| line.value)
    }

    /// Widens a range of log10 of milliseconds.
    pub(super) fn widen_latencies(&self, range: (f64, f64)) -> (f64, f64) {
        self.values(Measure::Latency).map(f64::log10).fold(range, |(low, high), position| {
            let room = 0.04 * (high.max(position) - low.min(position));
            (low.min(position - room), high.max(position + room))
        })
    }

    /// Draws the lines on an axis whose values are the measure's usual positions.
    pub(super) fn draw(
        &self,
        canvas: &Canvas<'_>,
        panel: &Panel,
        measure: Measure,
        direction: Direction,
    ) -> Result<()> {
        self.draw_at(canvas, panel, measure, direction, |value| measure.position(value))
    }

    /// As [`Self::draw`], for an axis with other positions.
    pub(super) fn draw_at(
        &self,
        canvas: &Canvas<'_>,
        panel: &Panel,
        measure: Measure,
        direction: Direction,
        position: impl Fn(f64) -> f64,
    ) -> Result<()> {
        let axis = if direction == Direction::Horizontal { panel.y } else { panel.x };
        for line in self.lines(measure).filter(|line| axis.contains(position(line.value))) {
            let at = axis.at(position(line.value));
            let ends = match direction {
                Direction::Horizontal => [(panel.left(), at), (panel.right(), at)],
                Direction::Vertical => [(at, panel.top()), (at, panel.bottom())],
            };
            canvas.stroke(&ends, line.pen.style(), 1.0, line.pen.width)?;
            line.is_drawn.store(true, Ordering::Relaxed);
        }
        Ok(())
    }

    pub(super) fn shapes(&self, measure: Measure, direction: Direction) -> impl Iterator<Item = Shape> {
        self.lines(measure).map(move |line| Shape::Rule { direction, value: line.value, style: line.pen.into() })
    }

    /// Fails unless the finished plot shows each line.
    pub fn check_used(&self) -> Result<()> {
        const PROBLEM: &str = "no axis of this plot shows that value\nhint: use a kind with an axis of response time or \
            of throughput in ops/s, and do not end that axis before the value";
        let unused = self.0.iter().find(|line| !line.is_drawn.load(Ordering::Relaxed));
        unused.map_or(Ok(()), |line| Err(Error::invalid_value(OptionName::Limit, line.limit.value, PROBLEM)))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(129), ..Default::default() })]

        #[test]
        fn a_unit_selects_one_axis(name in "[a=é<$]{0,6}", number in 1_u32..100_000, unit in "ms|s|/s|%|kB") {
            let limit = format!("{name}={number}{unit}").parse::<Limit>().ok();
            let number = f64::from(number);
            let expected = match unit.as_str() {
                "ms" => Some((Measure::Latency, number)),
                "s" => Some((Measure::Latency, 1e3 * number)),
                "/s" => Some((Measure::Rate, number)),
                _ => None,
            };
            prop_assert_eq!(limit.as_ref().and_then(|limit| limit.locate(None)), expected);
            prop_assert!(limit.is_none_or(|limit| limit.name == name));
        }
    }
}
