//! Draws one quantity of one trend.

mod scene;

use analyze_read::{Error, OptionName, Result};
use analyze_tables::conclusions::trends::{Point, Trend};
use analyze_tables::effects::levels::interval_over_repeats;
use analyze_tables::effects::severity::is_falling;
use findings::text::numbers;
use findings::{Level, Quantity, Unit};
use plotters::style::RGBColor;
use run_folder::units;

use super::{REFERENCE, level, points, reference};
use crate::plots::axis::{Tick, dense_log_ticks, extent, linear_ticks};
use crate::plots::canvas::{Anchor, Canvas, INK, elided, text_width};
use crate::plots::legend::Pen;
use crate::plots::lines::Measure;
use crate::plots::marks::Mark;
use crate::plots::panels::{Labelled, Panel, TICK};
use crate::plots::scale::Transform;
use crate::plots::scene::Direction;
use crate::plots::{AxisScale, Figure, distinct};

/// Room to the left and to the right of a panel.
const LEFT: f64 = 48.0;
const RIGHT: f64 = 8.0;
/// Throughput that spans a larger factor gets a logarithmic axis.
const LINEAR_THROUGHPUT_SPAN_MAX: f64 = 100.0;
/// Between the names on an x axis.
const NAME_GAP: f64 = 5.0;
const MARK_RADIUS: f64 = 2.8;
const NOT_MEASURED: &str = "not in these recordings";

/// The y axis of a quantity.
pub(super) struct YScale {
    pub(super) quantity: Quantity,
    is_logarithmic: bool,
    range: (f64, f64),
    /// The lowest and the highest value or end of an interval, where the axis runs from 0 to 1.
    pub(super) relative_extent: [f64; 2],
}

impl YScale {
    pub(super) fn new(trends: &[Trend], quantity: Quantity, figure: &Figure) -> Result<Self> {
        let options = figure.y_axis(match quantity.unit() {
            Unit::Ms => units::Unit::MILLISECOND,
            Unit::Share => units::Unit::PERCENT,
            Unit::PerS => units::Unit::PER_SECOND,
            _ => units::Unit::NONE,
        });
        let levels: Vec<Level> = points(trends).filter_map(|point| level(point, quantity)).collect();
        let references = points(trends).filter_map(|point| reference(point, quantity));
        let limits: Vec<f64> =
            measure(quantity).into_iter().flat_map(|measure| figure.limit_lines.values(measure)).collect();
        let values: Vec<f64> = levels.iter().flat_map(Level::values).chain(references).chain(limits).collect();
        let (low, high) = extent(values.iter().copied()).unwrap_or((0.0, 0.0));
        let intervals = levels.iter().filter_map(interval_over_repeats);
        let (lowest, highest) = intervals.fold((low, high), |all, ends| (all.0.min(ends.0), all.1.max(ends.1)));

        // With limits, the scale must not depend on the data, or two figures could differ.
        let (from, to) = match options.limits {
            [None, None] => extent(levels.iter().map(|level| level.value)).unwrap_or_default(),
            [min, max] => (min.unwrap_or(0.0), max.unwrap_or(high)),
        };
        let is_wide = quantity == Quantity::THROUGHPUT && from > 0.0 && to > LINEAR_THROUGHPUT_SPAN_MAX * from;
        let is_logarithmic =
            figure.y_scale.map_or(quantity.unit() == Unit::Ms || is_wide, |scale| scale == AxisScale::Log);
        let mut scale = Self { quantity, is_logarithmic, range: (0.0, 1.0), relative_extent: [0.0, 1.0] };
        // The interval of two repeats can be so wide that it would flatten the curves.
        scale.range = if is_logarithmic {
            // Zeros have no place here, and are marked as outside.
            let (low, high) = extent(values.into_iter().filter(|&value| value > 0.0)).unwrap_or((0.01, 1.0));
            let [low, high] = [lowest.max(low / 3.0), highest.clamp(high, 3.0 * high)].map(|end| scale.position(end));
            options.for_logarithms((low - 0.1, high + 0.1))?.range
        } else {
            options.limit((0.0, if high > 0.0 { 1.08 * scale.position(highest.min(1.3 * high)) } else { 1.0 }), Ok)?
        };
        let (bottom, top) = scale.range;
        scale.relative_extent = [lowest, highest].map(|value| (scale.position(value) - bottom) / (top - bottom));
        Ok(scale)
    }

    /// Converts a value to the unit of the axis.
    fn shown(&self, value: f64) -> f64 {
        if self.quantity.unit() == Unit::Share { 100.0 * value } else { value }
    }

    fn position(&self, value: f64) -> f64 {
        let shown = self.shown(value);
        if self.is_logarithmic { Transform::Log10.apply(shown) } else { shown }
    }

    pub(super) fn title(&self) -> String {
        let unit = match self.quantity.unit() {
            Unit::Share => "%",
            Unit::PerS => "ops/s",
            unit => unit.as_str(),
        };
        format!("{} ({unit})", self.quantity.title())
    }
}

/// Returns the kind of limit that applies to a quantity.
fn measure(quantity: Quantity) -> Option<Measure> {
    match quantity.unit() {
        Unit::Ms => Some(Measure::Latency),
        Unit::PerS => Some(Measure::Rate),
        _ => None,
    }
}

pub(super) struct TrendPanel<'a> {
    trend: &'a Trend,
    scale: &'a YScale,
    panel: Panel,
    /// The x of each point.
    positions: Vec<f64>,
    /// Whether the x axis has numbers instead of names.
    is_numeric: bool,
    has_log_x: bool,
}

impl<'a> TrendPanel<'a> {
    pub(super) fn new(
        trend: &'a Trend,
        has_log_x: bool,
        scale: &'a YScale,
        (left, top): (f64, f64),
        (width, height): (f64, f64),
    ) -> Self {
        let positions = positions(trend, has_log_x);
        let (low, high) = extent(positions.iter().copied()).unwrap_or_default();
        let is_numeric = trend.points.iter().all(|point| point.number.is_some());
        let room = if is_numeric && high > low { 0.06 * (high - low) } else { 0.5 };
        let panel =
            Panel::new((left + LEFT, top), (width - LEFT - RIGHT, height), (low - room, high + room), scale.range);
        Self { trend, scale, panel, positions, is_numeric, has_log_x }
    }

    pub(super) fn draw(&self, canvas: &Canvas<'_>, curves: &[&str], figure: &Figure) -> Result<()> {
        let Self { panel, scale, .. } = self;
        let steps = ((panel.bottom() - panel.top()) / 18.0).clamp(3.0, 6.0) as usize;
        let y_ticks =
            if scale.is_logarithmic { dense_log_ticks(scale.range) } else { linear_ticks(scale.range, steps) };
        let is_measured = self.is_measured();
        panel.axes(canvas, &self.x_ticks(), &panel.y.stacked(y_ticks), Labelled { x: true, y: is_measured })?;
        if !is_measured {
            return canvas.text((panel.left() + 8.0, panel.top() + 12.0), Anchor::Left, TICK, NOT_MEASURED);
        }
        for (index, curve) in curves.iter().enumerate() {
            let references = self.references(curve).map(|(x, value)| (x, scale.position(value)));
            reference_pen(index).draw(canvas, panel, &references.collect::<Vec<_>>())?;
        }
        for (index, curve) in curves.iter().enumerate() {
            self.draw_curve(canvas, curve, Pen::categorical(index), mark_radius(index, curves.len()))?;
        }
        let Some(measure) = measure(scale.quantity) else { return Ok(()) };
        figure.limit_lines.draw_at(canvas, panel, measure, Direction::Horizontal, |value| scale.position(value))
    }

    fn is_measured(&self) -> bool {
        self.trend.points.iter().any(|point| level(point, self.scale.quantity).is_some())
    }

    /// Returns the position and the value without the fault of each point of a curve.
    fn references(&self, curve: &str) -> impl Iterator<Item = (f64, f64)> {
        self.points(curve).filter_map(|(point, x)| Some((x, reference(point, self.scale.quantity)?)))
    }

    /// Returns the position and the value of the points that a line joins. Where only some repeats had a leader change,
    /// it goes through the others.
    fn joined(&self, curve: &str) -> impl Iterator<Item = (f64, f64)> {
        let points = self.points(curve).filter(move |(point, _)| {
            !point.experiment.has_leader_change
                || self.points(curve).filter(|(other, _)| other.value == point.value).count() == 1
        });
        points.filter_map(|(point, x)| Some((x, level(point, self.scale.quantity)?.value)))
    }

    fn points(&self, curve: &str) -> impl Iterator<Item = (&Point, f64)> {
        self.trend.points.iter().zip(self.positions.iter().copied()).filter(move |(point, _)| point.legend == curve)
    }

    fn draw_curve(&self, canvas: &Canvas<'_>, curve: &str, pen: Pen, radius: f64) -> Result<()> {
        for (point, x) in self.points(curve) {
            let Some(level) = level(point, self.scale.quantity) else { continue };
            self.draw_mark(canvas, point, x, &level, pen.colour, radius)?;
        }
        let line: Vec<_> = self.joined(curve).map(|(x, value)| (x, self.scale.position(value))).collect();
        pen.draw(canvas, &self.panel, &line)
    }

    fn draw_mark(
        &self,
        canvas: &Canvas<'_>,
        point: &Point,
        x: f64,
        level: &Level,
        colour: RGBColor,
        radius: f64,
    ) -> Result<()> {
        let Self { panel, scale, .. } = self;
        let mut hint = format!("{}: {}", point.experiment.name(), numbers::level(scale.quantity, level));
        if let Some((low, high)) = interval_over_repeats(level) {
            Pen::solid(colour, 1.0).draw(canvas, panel, &[low, high].map(|end| (x, scale.position(end))))?;
            hint += &format!(" ({})", numbers::range(scale.quantity.unit(), (low, high)));
        }
        for y in level.values().map(|value| scale.position(value)) {
            panel.mark_outside(canvas, (x, y), colour)?;
            if level.runs() > 1 && panel.shows(y) {
                Mark::SingleRun.draw(canvas, panel.at((x, y)), colour)?;
            }
        }
        let mean = scale.position(level.value);
        let (x, y) = panel.at((x, mean));
        canvas.hint_at((x, y), &hint);
        canvas.link_at((x, y), &point.name.within_sweep());
        if !panel.shows(mean) {
            return Ok(());
        }
        if point.experiment.has_leader_change {
            Mark::ChangedRun.draw(canvas, (x, y), colour)?;
        }
        if point.experiment.is_disturbed() {
            Mark::Disturbed.draw(canvas, (x, y), INK)?;
        }
        if level.is_lower_bound() {
            Mark::LowerBound.draw(canvas, (x, y), INK)?;
        }
        canvas.dot((x, y), radius, colour)
    }

    /// Returns a tick for each value, with a label where there is room. The last one always has a label.
    fn x_ticks(&self) -> Vec<Tick> {
        let axis = self.panel.x;
        let slots = if self.is_numeric { 1.0 } else { axis.values.1 - axis.values.0 };
        let label_width = (axis.pixels.1 - axis.pixels.0) / slots - NAME_GAP;
        let points = self.trend.points.iter().zip(&self.positions);
        let mut ticks: Vec<_> =
            points.map(|(point, &value)| Tick::new(value, elided(&point.value, TICK, label_width))).collect();
        ticks.sort_by(|a, b| a.value.total_cmp(&b.value));
        axis.thinned(ticks)
    }
}

/// Whether a panel of this width can show the names on its x axis in full. Numbers always fit.
pub(super) fn has_room_for_names(trend: &Trend, width: f64) -> bool {
    let names = distinct(trend.points.iter().map(|point| &point.value));
    let room = (width - LEFT - RIGHT) / names.len() as f64 - NAME_GAP;
    trend.points.iter().all(|point| point.number.is_some()) || names.iter().all(|name| text_width(name, TICK) <= room)
}

fn reference_pen(curve: usize) -> Pen {
    Pen { stroke: Pen::categorical(curve).stroke, ..REFERENCE }
}

/// Earlier marks are larger, so that equal values do not hide each other.
fn mark_radius(curve: usize, curves: usize) -> f64 {
    MARK_RADIUS + 0.7 * (curves - 1 - curve).min(3) as f64
}

pub(super) fn has_log_x(trend: &Trend, figure: &Figure) -> Result<bool> {
    let numbers: Option<Vec<f64>> = distinct(trend.points.iter().map(|point| point.number)).into_iter().collect();
    if numbers.is_none() && figure.x_scale.is_some() {
        return Err(Error::usage(
            OptionName::XScale + " cannot be used, because the x axis has names\nhint: remove it",
        ));
    }
    figure.has_log_x(&numbers.unwrap_or_default())
}

/// Returns the position of each point: by its number if all have one, and otherwise evenly spaced.
fn positions(trend: &Trend, is_logarithmic: bool) -> Vec<f64> {
    let Some(numbers) = trend.points.iter().map(|point| point.number).collect::<Option<Vec<f64>>>() else {
        let values = distinct(trend.points.iter().map(|point| &point.value));
        return trend
            .points
            .iter()
            .map(|point| values.iter().take_while(|value| ***value != point.value).count() as f64)
            .collect();
    };

    // A lower limit is a stronger fault, and the strongest comes last.
    let sign = if is_falling(&trend.varied) { -1.0 } else { 1.0 };
    numbers.into_iter().map(|number| sign * if is_logarithmic { number.log10() } else { number }).collect()
}
