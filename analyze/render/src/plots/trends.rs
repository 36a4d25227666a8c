//! Draws latency, failures and other quantities against what a sweep varied, at any width.

mod panel;

use std::collections::BTreeSet;

use analyze_read::Result;
use analyze_tables::conclusions::trends::{Point, STRENGTH_METRICS, Trend};
use analyze_tables::effects::levels::interval_over_repeats;
use findings::text::numbers;
use findings::{Level, OUTAGE_MS_MIN, Quantity};
use run_folder::phases::Phase;
use run_folder::spec::Pacing;

use self::panel::{TrendPanel, YScale, has_log_x, has_room_for_names};
use super::canvas::{Anchor, Canvas, text_width};
use super::grouped::LINES_MAX;
use super::heading::{Heading, Swatch};
use super::legend::Pen;
use super::marks::Mark;
use super::panels::{AXIS_TITLE, MARGIN, WIDTH, join_notes};
use super::scene::ScenePanel;
use super::{Figure, Picture, counted, counted_repeats, distinct};

/// What is drawn against a setting without a fault.
const BY_SETTING: [Quantity; 6] =
    [Quantity::THROUGHPUT, Quantity::MEDIAN, Quantity::P99, Quantity::CPU, Quantity::PEAK_MEMORY, Quantity::FAILED];

const REFERENCE: Pen = Pen { width: 2.0, ..Pen::BASELINE };
/// Room above a panel for its title, and below it for the labels of its ticks.
const ABOVE: f64 = 22.0;
const BELOW: f64 = 22.0;
const X_TITLE_HEIGHT: f64 = 18.0;
const AREA_HEIGHT_MIN: f64 = 40.0;

/// Returns the names of all curves.
pub fn curves(trends: &[Trend]) -> Vec<&str> {
    distinct(points(trends).map(|point| point.legend.as_str()))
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

/// Draws the plot of `--kind settings`, with the usual quantities if none is chosen.
pub fn draw_by_setting(trend: &Trend, chosen: &[Quantity], figure: &Figure) -> Result<Picture> {
    let trend = &add_kinds(trend);
    let trends = std::slice::from_ref(trend);
    let fault = trend.points[0].experiment.factors.fault.as_ref();
    // CPU and memory are known only for a whole run, not for the time of a fault.
    let mut usual = if fault.is_some() { default_quantities(trends) } else { BY_SETTING.to_vec() };
    if points(trends).filter_map(|point| level(point, Quantity::LONGEST_GAP)).any(|gap| gap.range().1 > OUTAGE_MS_MIN) {
        usual.push(Quantity::LONGEST_GAP);
    }
    let harms = points(trends).flat_map(|point| point.experiment.harms_to_other_clients());
    usual.extend(BTreeSet::from_iter(harms.map(|(quantity, _)| quantity)));
    let quantities = if chosen.is_empty() { &usual } else { chosen };
    let notes = join_notes([
        Some("Latency and throughput are geometric means over repeats."),
        quantities.contains(&Quantity::LONGEST_GAP).then_some("The time without a write is that of the worst run."),
        quantities
            .contains(&Quantity::CPU)
            .then_some("CPU use is the sum over all members, and peak memory the largest member's."),
    ]);
    let grid = Grid::new(trends, quantities, figure)?;
    let heading = Heading::for_figure(&format!("Performance by {}", trend.axis_label), grid.describe(), WIDTH, figure);
    let runs = match fault {
        None => "runs without a fault".to_owned(),
        Some(_) if trend.points.iter().any(|point| point.experiment.factors.fault.as_ref() != fault) => {
            "during the fault".to_owned()
        }
        Some(fault) => format!("during {fault}"),
    };
    grid.draw_figure(heading.context(&format!("{runs}; {}; {}", figure.subject, figure.workload)), &notes)
}

/// Adds a curve for each kind of request, as far as the kinds differ from the total and the curves can be told apart.
fn add_kinds(totals: &Trend) -> Trend {
    let mut trend = totals.clone();
    trend.points.extend(totals.by_kind().points);
    if trend.points.len() == totals.points.len() || curves(std::slice::from_ref(&trend)).len() > LINES_MAX {
        return totals.clone();
    }
    for point in trend.points.iter_mut().filter(|point| point.legend.is_empty()) {
        "all requests".clone_into(&mut point.legend);
    }
    trend
}

/// Draws the plot of `--kind overview`.
pub fn draw_by_strength(trends: &[Trend], quantities: &[Quantity], figure: &Figure) -> Result<Picture> {
    let figure = &figure.compact();
    let grid = Grid::new(trends, quantities, figure)?;
    let workloads: Vec<_> = points(trends).map(|point| &point.experiment.manifest.spec.workload).collect();
    let repeats: Vec<usize> = points(trends).map(|point| point.experiment.runs.len()).collect();
    let has_fixed_rate = workloads.iter().any(|workload| workload.pacing != Pacing::Closed);
    let mean = match quantities {
        _ if repeats.iter().all(|&count| count == 1) => "each point is ",
        [Quantity::FAILED] => "each point pools ",
        [.., Quantity::FAILED] => "geometric mean (failures: pooled) of ",
        _ => "geometric mean of ",
    };
    let notes = join_notes([
        Some(&format!("During the fault; {mean}{}.", counted_repeats(&repeats))),
        (has_fixed_rate && quantities.contains(&Quantity::THROUGHPUT))
            .then_some("At a fixed rate, throughput does not show capacity."),
    ]);
    let load = &figure.workload;
    let heading = Heading::for_figure("Performance by fault strength", grid.describe(), WIDTH, figure);
    grid.draw_figure(heading.context(&format!("{}; {load}", counted(repeats.iter().sum::<usize>(), "run"))), &notes)
}

/// Returns what is drawn against a strength by default. An empty panel of failures would only take room.
pub fn default_quantities(trends: &[Trend]) -> Vec<Quantity> {
    let has_failures = points(trends).filter_map(|point| level(point, Quantity::FAILED)).any(|share| share.value > 0.0);
    let all = STRENGTH_METRICS.into_iter();
    all.filter(|&quantity| quantity != Quantity::FAILED || has_failures).collect()
}

fn x_title(trend: &Trend, has_log_x: bool) -> String {
    trend.axis_label.clone() + if has_log_x { ", log scale" } else { "" }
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
    fn new(trends: &'a [Trend], quantities: &[Quantity], figure: &Figure) -> Result<Self> {
        let width = figure.layout_width().unwrap_or(WIDTH) - 2.0 * MARGIN;
        let scales: Vec<_> =
            quantities.iter().map(|&quantity| YScale::new(trends, quantity, figure)).collect::<Result<_>>()?;
        let title_width = scales.iter().map(|scale| text_width(&scale.title(), AXIS_TITLE.bold())).fold(0.0, f64::max);
        let columns = match quantities.len() {
            count if width < 600.0 => count.min(2),
            count @ ..=4 => count,
            _ => 3,
        };
        let mut columns = columns.min(figure.columns_max);
        while columns > 1 {
            let panel_width = width / columns as f64;
            if title_width < panel_width && trends.iter().all(|trend| has_room_for_names(trend, panel_width)) {
                break;
            }
            columns -= 1;
        }
        // Panels that are stacked for the sake of their names stay low.
        let height_max = if columns == 1 && quantities.len() > 1 { 130.0 } else { 380.0 };
        Ok(Self { trends, scales, width, columns, area_height: (0.75 * width / columns as f64).min(height_max) })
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
            .key_if(has_intervals, Swatch::Interval, "95 % interval")
            .mark_if(levels.iter().any(|level| level.runs() > 1), Mark::SingleRun, "")
            .mark_if(levels.iter().any(Level::is_lower_bound), Mark::LowerBound, "")
            .mark_if(has_changes, Mark::ChangedRun, "")
            .mark_if(points(self.trends).any(|point| point.experiment.is_disturbed()), Mark::Disturbed, "")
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
        let picture = heading.draw(heading.content_top() + self.height(), notes, |canvas| {
            self.draw(canvas, (MARGIN, heading.content_top()), &heading.figure)
        })?;
        Ok(Picture { scene: Some(heading.scene(self.describe_rows(&heading.figure)?, notes)), ..picture })
    }

    /// If the panels do not fill the rows, the first rows have fewer.
    fn rows(&self) -> impl Iterator<Item = &[YScale]> {
        self.scales.rchunks(self.columns).rev()
    }

    fn describe_rows(&self, figure: &Figure) -> Result<Vec<Vec<ScenePanel>>> {
        let curves = curves(self.trends);
        let mut rows = Vec::new();
        for trend in self.trends {
            let has_log_x = has_log_x(trend, figure)?;
            let x_label = figure.wording.x_label(&x_title(trend, has_log_x));
            for row in self.rows() {
                let panels = row.iter().map(|scale| {
                    let panel = TrendPanel::new(trend, has_log_x, scale, (0.0, 0.0), (self.width, self.area_height));
                    ScenePanel { title: Vec::new(), graphs: vec![panel.describe(&curves, x_label.clone(), figure)] }
                });
                rows.push(panels.collect());
            }
        }
        Ok(rows)
    }

    fn draw(&self, canvas: &Canvas<'_>, (left, mut top): (f64, f64), figure: &Figure) -> Result<()> {
        let curves = curves(self.trends);
        for trend in self.trends {
            let has_log_x = has_log_x(trend, figure)?;
            for row in self.rows() {
                let width = self.width / row.len() as f64;
                for (column, scale) in row.iter().enumerate() {
                    let left = left + column as f64 * width;
                    let title = canvas.wording.y_label(&scale.title());
                    canvas.text((left, top + ABOVE / 2.0 - 1.5), Anchor::Left, AXIS_TITLE.bold(), &title)?;
                    TrendPanel::new(trend, has_log_x, scale, (left, top + ABOVE), (width, self.area_height))
                        .draw(canvas, &curves, figure)?;
                }
                top += ABOVE + self.area_height + BELOW;
            }
            let title = x_title(trend, has_log_x);
            canvas.x_label((left + self.width / 2.0 + 16.0, top + X_TITLE_HEIGHT / 2.0), &title)?;
            top += X_TITLE_HEIGHT;
        }
        Ok(())
    }
}
