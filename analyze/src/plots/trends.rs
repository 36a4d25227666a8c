//! Draws latency, failures and other quantities against what a sweep varied, at any width.

use findings::text::numbers;
use findings::{Level, Quantity, Unit};
use run_folder::phases::Phase;

use super::Figure;
use super::axis::{Tick, extent, linear_ticks, log_ms, log_ticks};
use super::canvas::{self, Anchor, Canvas, Font, GREY, INK, LineStyle, SERIES, Stroke, elided, text_width};
use super::distinct;
use super::heading::{Heading, Swatch};
use super::panels::{Labelled, MARGIN, Panel, TICK, WIDTH};
use super::severity::unit_in_words;
use crate::Result;
use crate::conclusions::trends::{Point, Trend};

/// What is drawn against the strength of a fault, and against a setting.
pub(crate) const BY_STRENGTH: [Quantity; 4] = [Quantity::Median, Quantity::P99, Quantity::Throughput, Quantity::Failed];
pub(crate) const BY_SETTING: [Quantity; 6] =
    [Quantity::Throughput, Quantity::Median, Quantity::P99, Quantity::Cpu, Quantity::PeakMemory, Quantity::Failed];
/// More curves than colours cannot be told apart.
pub(crate) const CURVES_MAX: usize = SERIES.len();

const TITLE: Font = Font::new(12.0, INK).bold();
const AXIS: Font = Font::new(12.0, INK);
/// Room around the area of a panel.
const LEFT: f64 = 48.0;
const RIGHT: f64 = 14.0;
const ABOVE: f64 = 24.0;
const BELOW: f64 = 42.0;
/// Values that span a larger factor get a logarithmic axis.
const LINEAR_SPAN_MAX: f64 = 20.0;
const CAPTION: &str = "Lines join the means; small dots are single runs. CPU use is the sum over all members, and peak \
                       memory the largest member's.";

/// Returns the names of all curves.
pub(crate) fn curves(trends: &[Trend]) -> Vec<&str> {
    distinct(trends.iter().flat_map(|trend| &trend.points).map(|point| point.curve.as_str()))
}

/// Draws the plot of `--kind settings`.
pub(crate) fn draw_svg(trend: &Trend, figure: &Figure) -> Result<String> {
    let subject = &figure.subject;
    let grid = Grid::new(
        std::slice::from_ref(trend),
        &BY_SETTING,
        190.0,
        figure.layout_width().unwrap_or(WIDTH) - 2.0 * MARGIN,
        figure.columns_max,
    );
    let heading = Heading::for_figure(&format!("Performance by {}", trend.varied), grid.describe(), WIDTH, figure);
    let heading = grid.add_keys(heading.context(&format!("runs without a fault; {subject}")));
    let top = heading.bottom() + 8.0;
    heading.draw(top + grid.height() + 34.0, CAPTION, |canvas| grid.draw(canvas, (MARGIN, top)))
}

/// Draws the plot that opens a report: a panel for each trend and quantity.
pub(crate) fn draw_overview(trends: &[Trend], quantities: &[Quantity], width: f64) -> Result<String> {
    let grid = Grid::new(
        trends,
        quantities,
        if trends.len() * quantities.len() > 3 { 88.0 } else { 180.0 },
        width,
        usize::MAX,
    );
    let legend = grid.add_keys(Heading::legend_only(width));
    canvas::draw((width, legend.bottom() + grid.height()), "Results by what was varied", &grid.describe(), |canvas| {
        legend.draw_legend(canvas)?;
        grid.draw(canvas, (0.0, legend.bottom()))
    })
}

fn level(point: &Point, quantity: Quantity) -> Option<Level> {
    point.experiment.level(Phase::During, quantity)
}

fn to_y(unit: Unit, value: f64) -> f64 {
    match unit {
        Unit::Ms => log_ms(value),
        Unit::Share => value * 100.0,
        _ => value,
    }
}

/// Returns the position of each point: by its number if all have one, and otherwise evenly spaced.
fn positions(trend: &Trend) -> Vec<f64> {
    let Some(numbers) = trend.points.iter().map(|point| point.number).collect::<Option<Vec<f64>>>() else {
        let values = distinct(trend.points.iter().map(|point| &point.value));
        return trend
            .points
            .iter()
            .map(|point| values.iter().take_while(|value| ***value != point.value).count() as f64)
            .collect();
    };
    let is_wide = extent(numbers.iter().copied()).is_some_and(|(low, high)| low > 0.0 && high > LINEAR_SPAN_MAX * low);
    numbers.into_iter().map(|number| if is_wide { number.log10() } else { number }).collect()
}

struct Grid<'a> {
    trends: &'a [Trend],
    quantities: &'a [Quantity],
    curves: Vec<&'a str>,
    columns: usize,
    /// The size of a panel with its titles.
    cell: (f64, f64),
}

impl<'a> Grid<'a> {
    fn new(trends: &'a [Trend], quantities: &'a [Quantity], area_height: f64, width: f64, columns_max: usize) -> Self {
        let columns = if width < 500.0 {
            2
        } else if quantities.len() == 4 {
            4
        } else {
            3
        };
        let columns = columns_max.min(columns);
        Self {
            trends,
            quantities,
            curves: curves(trends),
            columns,
            cell: (width / columns as f64, ABOVE + area_height + BELOW),
        }
    }

    fn rows_per_trend(&self) -> usize {
        self.quantities.len().div_ceil(self.columns)
    }

    fn height(&self) -> f64 {
        (self.trends.len() * self.rows_per_trend()) as f64 * self.cell.1
    }

    fn points(&self) -> impl Iterator<Item = &Point> {
        self.trends.iter().flat_map(|trend| &trend.points)
    }

    fn style(&self, curve: &str) -> LineStyle {
        let index = self.curves.iter().take_while(|known| **known != curve).count();
        (SERIES[index % SERIES.len()], Stroke::ALL[index % Stroke::ALL.len()])
    }

    fn add_keys(&self, mut heading: Heading) -> Heading {
        for curve in self.curves.iter().filter(|curve| !curve.is_empty()) {
            heading = heading.key(Swatch::Line(self.style(curve), 1.8), curve);
        }
        let mut levels =
            self.points().flat_map(|point| self.quantities.iter().filter_map(|&quantity| level(point, quantity)));
        heading.key_if(levels.any(|level| level.is_lower_bound()), Swatch::Symbol("▲", GREY), "at least").key_if(
            self.points().any(|point| point.experiment.has_leader_change),
            Swatch::Symbol("×", GREY),
            "leader changed",
        )
    }

    fn describe(&self) -> String {
        let points = self.points().map(|point| {
            let levels = self.quantities.iter().filter_map(|&quantity| {
                Some(format!("{} {}", quantity.title(), numbers::level(quantity, &level(point, quantity)?)))
            });
            format!("{}: {}.", point.experiment.name(), Vec::from_iter(levels).join(", "))
        });
        Vec::from_iter(points).join(" ")
    }

    /// Returns the range of a quantity's axis, which all trends share, and its ticks.
    fn y_axis(&self, quantity: Quantity) -> ((f64, f64), Vec<Tick>) {
        let unit = quantity.unit();
        let levels = Vec::from_iter(self.points().filter_map(|point| level(point, quantity)));
        let (low, high) =
            extent(levels.iter().flat_map(Level::values).map(|value| to_y(unit, value))).unwrap_or((0.0, 1.0));
        if unit != Unit::Ms {
            let top = 1.1 * if high > 0.0 { high } else { 1.0 };
            return ((0.0, top), linear_ticks((0.0, top), 4));
        }
        let range = (low - 0.15, high + 0.15);
        let mut ticks = log_ticks(range);
        ticks.retain(|tick| tick.label.is_some() && (range.1 - range.0 < 1.7 || tick.is_decade()));
        (range, ticks)
    }

    fn draw(&self, canvas: &Canvas<'_>, (left, top): (f64, f64)) -> Result<()> {
        for (trend_index, trend) in self.trends.iter().enumerate() {
            for (index, &quantity) in self.quantities.iter().enumerate() {
                let row = trend_index * self.rows_per_trend() + index / self.columns;
                let corner = (left + (index % self.columns) as f64 * self.cell.0, top + row as f64 * self.cell.1);
                self.draw_panel(canvas, trend, quantity, corner)?;
            }
        }
        Ok(())
    }

    fn draw_panel(
        &self,
        canvas: &Canvas<'_>,
        trend: &Trend,
        quantity: Quantity,
        (left, top): (f64, f64),
    ) -> Result<()> {
        let unit = quantity.unit();
        let positions = positions(trend);
        let (low, high) = extent(positions.iter().copied()).unwrap_or_default();
        let is_numeric = trend.points.iter().all(|point| point.number.is_some());
        let room = if is_numeric { 0.06 * (high - low) } else { 0.5 };
        let (y_range, y_ticks) = self.y_axis(quantity);
        let size = (self.cell.0 - LEFT - RIGHT, self.cell.1 - ABOVE - BELOW);
        let panel = Panel::new((left + LEFT, top + ABOVE), size, (low - room, high + room), y_range);
        let label_width = if is_numeric { size.0 } else { size.0 / (high - low + 1.0) - 4.0 };
        panel.axes(
            canvas,
            &x_ticks(trend, &positions, &panel, label_width),
            &y_ticks,
            Labelled { x: true, y: true },
        )?;
        let title = format!("{}, {}", quantity.title(), if unit == Unit::Share { "%" } else { unit.as_str() });
        canvas.text((left + 4.0, top + 11.0), Anchor::Left, TITLE, &title)?;
        let x_title =
            trend.unit.map_or(trend.varied.clone(), |unit| format!("{}, {}", trend.varied, unit_in_words(unit)));
        canvas.text(
            (f64::midpoint(panel.left(), panel.right()), panel.bottom() + 31.0),
            Anchor::Middle,
            AXIS,
            &x_title,
        )?;
        if trend.points.iter().all(|point| level(point, quantity).is_none()) {
            canvas.text((panel.left() + 8.0, panel.top() + 12.0), Anchor::Left, TICK, "not measured")?;
        }
        for curve in &self.curves {
            let own = trend.points.iter().zip(&positions).filter(|(point, _)| point.curve == *curve);
            let marks = Vec::from_iter(own.filter_map(|(point, &x)| Some((point, x, level(point, quantity)?))));
            let steady = marks.iter().filter(|(point, ..)| !point.experiment.has_leader_change);
            let line = Vec::from_iter(steady.map(|(_, x, level)| (*x, to_y(unit, level.value))));
            // Settings without an order have nothing between them.
            if is_numeric {
                panel.line(canvas, &line, self.style(curve), 1.0, 1.8)?;
            }
            for (point, x, level) in &marks {
                self.draw_mark(canvas, &panel, point, (*x, quantity, level))?;
            }
        }
        Ok(())
    }

    fn draw_mark(
        &self,
        canvas: &Canvas<'_>,
        panel: &Panel,
        point: &Point,
        (x, quantity, level): (f64, Quantity, &Level),
    ) -> Result<()> {
        let (colour, _) = self.style(&point.curve);
        for value in level.values().filter(|_| level.runs() > 1) {
            canvas.faint_dot(panel.at((x, to_y(quantity.unit(), value))), 1.9, colour)?;
        }
        let (x, y) = panel.at((x, to_y(quantity.unit(), level.value)));
        canvas.hint_at((x, y), &format!("{}: {}", point.experiment.name(), numbers::level(quantity, level)));
        if point.experiment.has_leader_change {
            canvas.cross((x, y), 3.6, colour)
        } else if level.is_lower_bound() {
            canvas.polygon(&[(x, y - 5.5), (x - 4.8, y + 3.5), (x + 4.8, y + 3.5)], colour, 1.0)
        } else {
            canvas.dot((x, y), 3.2, colour)
        }
    }
}

/// Returns a tick for each value, with a label unless that would touch the previous one.
fn x_ticks(trend: &Trend, positions: &[f64], panel: &Panel, label_width: f64) -> Vec<Tick> {
    let mut free_from = f64::MIN;
    let ticks = trend.points.iter().zip(positions).map(|(point, &value)| {
        let label = elided(&point.value, TICK, label_width);
        let half_width = text_width(&label, TICK) / 2.0;
        let has_room = panel.x.at(value) - half_width >= free_from;
        if has_room {
            free_from = panel.x.at(value) + half_width + 2.0;
        }
        Tick { value, label: has_room.then_some(label) }
    });
    ticks.collect()
}
