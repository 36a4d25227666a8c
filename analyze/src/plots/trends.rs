//! Draws latency, failures and other quantities against what a sweep varied, at any width.

mod panel;

use findings::text::{load, numbers};
use findings::{Level, Quantity};
use run_folder::phases::Phase;
use run_folder::spec::Pacing;

use self::panel::{TrendPanel, YScale, has_log_x};
use super::canvas::{self, Anchor, Canvas, GREY, SERIES};
use super::heading::{Heading, Swatch};
use super::lines::legend::Pen;
use super::panels::{AXIS_TITLE, MARGIN, WIDTH, join_notes};
use super::{Figure, Picture, YLimits, counted, counted_repeats, distinct, shared};
use crate::Result;
use crate::conclusions::curves::strength_name;
use crate::conclusions::trends::{Point, Trend, interval_over_repeats};

/// What is drawn against a setting.
pub(crate) const BY_SETTING: [Quantity; 6] =
    [Quantity::Throughput, Quantity::Median, Quantity::P99, Quantity::Cpu, Quantity::PeakMemory, Quantity::Failed];
/// More curves than colours cannot be told apart.
pub(crate) const CURVES_MAX: usize = SERIES.len();

const REFERENCE: Pen = Pen { width: 2.0, ..Pen::BASELINE };
/// Room above a panel for its title, and below it for the labels of its ticks.
const ABOVE: f64 = 22.0;
const BELOW: f64 = 22.0;
const X_TITLE_HEIGHT: f64 = 18.0;
const AREA_HEIGHT_MIN: f64 = 40.0;

/// Returns the names of all curves.
pub(crate) fn curves(trends: &[Trend]) -> Vec<&str> {
    distinct(points(trends).map(|point| point.curve.as_str()))
}

fn points(trends: &[Trend]) -> impl Iterator<Item = &Point> {
    trends.iter().flat_map(|trend| &trend.points)
}

fn level(point: &Point, quantity: Quantity) -> Option<Level> {
    point.experiment.level(Phase::During, quantity)
}

/// Returns the level without the fault.
fn reference(point: &Point, quantity: Quantity) -> Option<f64> {
    point.experiment.level(Phase::Before, quantity).map(|level| level.value)
}

/// Draws the plot of `--kind settings`.
pub(crate) fn draw_by_setting(trend: &Trend, figure: &Figure) -> Result<Picture> {
    let notes = "Lines join the means. CPU use is the sum over all members, and peak memory the largest member's.";
    let grid = Grid::for_figure(std::slice::from_ref(trend), &BY_SETTING, figure)?;
    let heading = Heading::for_figure(&format!("Performance by {}", trend.varied), grid.describe(), WIDTH, figure);
    grid.draw_figure(heading.context(&format!("runs without a fault; {}", figure.subject)), notes)
}

/// Draws the plot of `--kind overview`.
pub(crate) fn draw_by_strength(trends: &[Trend], quantities: &[Quantity], figure: &Figure) -> Result<Picture> {
    let figure = &figure.compact();
    let grid = Grid::for_figure(trends, quantities, figure)?;
    let workloads: Vec<_> = points(trends).map(|point| &point.experiment.manifest.spec.workload).collect();
    let repeats: Vec<usize> = points(trends).map(|point| point.experiment.runs.len()).collect();
    let has_fixed_rate = workloads.iter().any(|workload| workload.pacing != Pacing::Closed);
    let notes = join_notes([
        Some(&format!("During the fault; {} per point.", counted_repeats(&repeats))),
        (has_fixed_rate && quantities.contains(&Quantity::Throughput))
            .then_some("At a fixed rate, throughput does not show capacity."),
    ]);
    let load = shared(workloads.into_iter().map(load::describe)).unwrap_or_else(|| "loads differ".to_owned());
    let heading = Heading::for_figure("Performance by fault strength", grid.describe(), WIDTH, figure);
    grid.draw_figure(heading.context(&format!("{}; {load}", counted(repeats.iter().sum(), "run"))), &notes)
}

/// Draws the plot that opens a report.
pub(crate) fn draw_for_report(trends: &[Trend], quantities: &[Quantity], width: f64) -> Result<String> {
    let grid = Grid::new(trends, quantities, width, YLimits::default())?;
    let legend = grid.add_keys(Heading::legend_only(width));
    canvas::draw((width, legend.bottom() + grid.height()), "Results by what was varied", &grid.describe(), |canvas| {
        legend.draw_legend(canvas)?;
        grid.draw(canvas, (0.0, legend.bottom()))
    })
}

/// A panel for each trend and quantity.
struct Grid<'a> {
    trends: &'a [Trend],
    /// One for each quantity, which all trends share.
    scales: Vec<YScale>,
    width: f64,
    columns: usize,
    /// The height of a panel without its texts.
    area_height: f64,
}

impl<'a> Grid<'a> {
    fn new(trends: &'a [Trend], quantities: &[Quantity], width: f64, limits: YLimits) -> Result<Self> {
        let scales = quantities.iter().map(|&quantity| YScale::new(trends, quantity, limits)).collect::<Result<_>>()?;
        let columns = match quantities.len() {
            count if width < 600.0 => count.min(2),
            count @ ..=4 => count,
            _ => 3,
        };
        Ok(Self { trends, scales, width, columns, area_height: 88.0 })
    }

    fn for_figure(trends: &'a [Trend], quantities: &[Quantity], figure: &Figure) -> Result<Self> {
        let width = figure.layout_width().unwrap_or(WIDTH) - 2.0 * MARGIN;
        let grid = Self::new(trends, quantities, width, figure.y_limits)?;
        let columns = grid.columns.min(figure.columns_max);
        Ok(Self { columns, area_height: (0.75 * width / columns as f64).min(380.0), ..grid })
    }

    fn rows_per_trend(&self) -> f64 {
        self.scales.len().div_ceil(self.columns) as f64
    }

    fn height(&self) -> f64 {
        self.trends.len() as f64 * (self.rows_per_trend() * (ABOVE + self.area_height + BELOW) + X_TITLE_HEIGHT)
    }

    fn add_keys(&self, mut heading: Heading) -> Heading {
        for (index, curve) in curves(self.trends).into_iter().enumerate() {
            heading = heading.key_if(!curve.is_empty(), Pen::categorical(index).swatch(), curve);
        }
        let mut levels = Vec::new();
        let mut has_reference = false;
        for scale in &self.scales {
            levels.extend(points(self.trends).filter_map(|point| level(point, scale.quantity)));
            has_reference |= points(self.trends).any(|point| reference(point, scale.quantity).is_some());
        }
        let has_intervals = levels.iter().any(|level| interval_over_repeats(level).is_some());
        let has_changes = points(self.trends).any(|point| point.experiment.has_leader_change);
        heading
            .key_if(has_reference, REFERENCE.swatch(), "no fault")
            .key_if(has_intervals, Swatch::Symbol("|", GREY), "95 % interval")
            .key_if(levels.iter().any(|level| level.runs() > 1), Swatch::Symbol("•", GREY), "run")
            .key_if(levels.iter().any(Level::is_lower_bound), Swatch::Symbol("▲", GREY), "at least")
            .key_if(has_changes, Swatch::Symbol("×", GREY), "leader changed")
            .clip_keys((0.0, 1.0), self.scales.iter().flat_map(|scale| scale.relative_extent))
    }

    fn describe(&self) -> String {
        let points = points(self.trends).map(|point| {
            let levels = self.scales.iter().filter_map(|&YScale { quantity, .. }| {
                Some(format!("{} {}", quantity.title(), numbers::level(quantity, &level(point, quantity)?)))
            });
            format!("{}: {}.", point.experiment.name(), levels.collect::<Vec<_>>().join(", "))
        });
        points.collect::<Vec<_>>().join(" ")
    }

    fn draw_figure(mut self, heading: Heading, notes: &str) -> Result<Picture> {
        let heading = self.add_keys(heading);
        let free = (heading.free_height(notes) - X_TITLE_HEIGHT) / self.rows_per_trend() - ABOVE - BELOW;
        self.area_height = self.area_height.min(free).max(AREA_HEIGHT_MIN);
        heading.draw(heading.content_top() + self.height(), notes, |canvas| {
            self.draw(canvas, (MARGIN, heading.content_top()))
        })
    }

    fn draw(&self, canvas: &Canvas<'_>, (left, mut top): (f64, f64)) -> Result<()> {
        let curves = curves(self.trends);
        for trend in self.trends {
            // If the panels do not fill the rows, the first ones get wider.
            for row in self.scales.rchunks(self.columns).rev() {
                let width = self.width / row.len() as f64;
                for (column, scale) in row.iter().enumerate() {
                    let left = left + column as f64 * width;
                    canvas.text((left, top + ABOVE / 2.0 - 1.5), Anchor::Left, AXIS_TITLE.bold(), &scale.title())?;
                    TrendPanel::new(trend, scale, (left, top + ABOVE), (width, self.area_height))
                        .draw(canvas, &curves)?;
                }
                top += ABOVE + self.area_height + BELOW;
            }
            let mut title =
                trend.unit.map_or(trend.varied.clone(), |unit| format!("{} ({unit})", strength_name(&trend.varied)));
            if has_log_x(trend) {
                title += ", log scale";
            }
            canvas.text(
                (left + self.width / 2.0 + 16.0, top + X_TITLE_HEIGHT / 2.0),
                Anchor::Middle,
                AXIS_TITLE,
                &title,
            )?;
            top += X_TITLE_HEIGHT;
        }
        Ok(())
    }
}
