//! Draws an application's outcome over the value of a fault, with a column of panels for each fault and target.

use analyze_read::Result;
use analyze_read::numbers::counted;
use analyze_tables::effects::app::severity::AppSeverityRow;
use analyze_tables::effects::severity::is_falling;
use run_folder::spec::SeverityScale;
use run_folder::units::Unit;

use super::shortened;
use crate::plots::axis::{Tick, extent, linear_ticks};
use crate::plots::canvas::{Anchor, BLUE, Canvas, Font, INK, Stroke, VERMILLION, wrapped};
use crate::plots::heading::Heading;
use crate::plots::marks::{Mark, PointShape, Side};
use crate::plots::panels::{LABEL, Labelled, MARGIN, NOTE_LINE, Panel, TICK, WIDTH};
use crate::plots::scale::{Domain, Transform};
use crate::plots::{AxisScale, Figure, Picture, distinct, shared};

const COLUMNS_MAX: usize = 3;
const PANEL_HEIGHT: f64 = 96.0;
/// Above each panel, for its title.
const GAP: f64 = 42.0;
/// Left of each panel, for the labels of its axis.
const AXIS_WIDTH: f64 = 44.0;
/// Above a column for its title, and below it for the values of the fault.
const TITLE_HEIGHT: f64 = 2.0 * NOTE_LINE;
const FOOT_HEIGHT: f64 = 44.0;
const NAME: Font = Font::new(12.0, INK);
const NOTES: &str =
    "Mean and range across runs. Requests are counted during the fault, other metrics during and after it.";

/// The rows of one fault and target.
type Curve<'a> = &'a [AppSeverityRow];

/// What a panel shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Failed,
    Incidents,
    Inactive,
}

/// A mean with the range of its runs.
struct Point {
    mean: f64,
    range: Option<(f64, f64)>,
}

/// Draws the rows as SVG.
pub fn draw_svg(rows: &[AppSeverityRow], figure: &Figure) -> Result<Picture> {
    let subject = &figure.subject;
    let curves: Vec<Curve<'_>> = rows.chunk_by(|a, b| a.curve == b.curve).collect();
    let mut outcomes = vec![Outcome::Failed, Outcome::Incidents, Outcome::Inactive];
    outcomes.retain(|outcome| rows.iter().any(|row| outcome.point(row).is_some()));
    let app = shared(rows.iter().map(|row| row.app.as_str()));
    let title = format!("Effect of slow etcd on {}", app.map_or("applications".to_owned(), shortened));
    let description: Vec<String> = rows.iter().map(describe).collect();
    let mut repeats = distinct(rows.iter().filter(|row| row.fault_value.is_some()).map(|row| row.runs as usize));
    repeats.sort_unstable();
    let least = if repeats.len() > 1 { format!("{} to ", repeats[0]) } else { String::new() };
    let most = counted(repeats.last().copied().unwrap_or(0), "run");
    let heading =
        Heading::for_figure(&title, format!("Outcomes for {subject}. {}", description.join(" ")), WIDTH, figure);
    let heading = heading.context(&format!("{least}{most} per fault value; {}", figure.workload));
    let is_censored = rows.iter().any(|row| row.inactive_censored == Some(true));
    let heading = heading.mark_if(is_censored, Mark::LowerBound, "(still inactive when a run ended)");

    let domains = outcomes.iter().map(|outcome| outcome.domain(rows, figure)).collect::<Result<Vec<_>>>()?;
    let sides = outcomes
        .iter()
        .zip(&domains)
        .flat_map(|(outcome, y)| outcome.values(rows).filter_map(|value| Side::find(value, y.range)));
    let heading = heading.marks(sides.min().map(Mark::Outside));

    let blocks = curves.len().div_ceil(COLUMNS_MAX.min(figure.columns_max)).max(1);
    let columns = curves.len().div_ceil(blocks).max(1);
    let column_width = heading.room() / columns as f64;
    let block_height = TITLE_HEIGHT + outcomes.len() as f64 * (PANEL_HEIGHT + GAP) + FOOT_HEIGHT;
    let bottom = heading.bottom() + blocks as f64 * block_height;
    heading.draw(bottom + 8.0, NOTES, |canvas| {
        for (index, curve) in curves.iter().enumerate() {
            let left = MARGIN + (index % columns) as f64 * column_width + AXIS_WIDTH;
            let top = heading.bottom() + (index / columns) as f64 * block_height + TITLE_HEIGHT;
            let width = column_width - AXIS_WIDTH - 8.0;
            let lines = wrapped(&figure.wording.name(&curve_title(&curve[0], &curves)), LABEL, width);
            for (line, above) in lines.iter().take(2).rev().zip(0..) {
                canvas.text((left, top - 2.0 - f64::from(above) * NOTE_LINE), Anchor::Left, LABEL, line)?;
            }
            let positions = positions(curve, figure.x_scale);
            let (first, last) = extent(positions.iter().copied()).unwrap_or_default();
            let room = 0.1 * (last - first).max(0.1);
            for (row, &outcome) in outcomes.iter().enumerate() {
                let top = top + GAP + row as f64 * (PANEL_HEIGHT + GAP);
                let panel = Panel::new((left, top), (width, PANEL_HEIGHT), (first - room, last + room), domains[row]);
                let is_last = row + 1 == outcomes.len();
                draw_panel(canvas, &panel, curve, &positions, outcome, is_last)?;
                if is_last {
                    panel.x_title(
                        canvas,
                        if figure.x_scale.is_some() { "fault value" } else { "fault value (not to scale)" },
                    )?;
                }
                if index.is_multiple_of(columns) {
                    panel.y_title(canvas, outcome.unit())?;
                }
            }
        }
        Ok(())
    })
}

impl Outcome {
    fn unit(self) -> &'static str {
        match self {
            Self::Failed => "% of requests",
            Self::Incidents => "count",
            Self::Inactive => "seconds",
        }
    }

    fn point(self, row: &AppSeverityRow) -> Option<Point> {
        Some(match self {
            Self::Failed => Point {
                mean: 100.0 * row.failed_share?,
                range: row.failed_share_min.zip(row.failed_share_max).map(|(min, max)| (100.0 * min, 100.0 * max)),
            },
            Self::Incidents => Point { mean: row.exits, range: None },
            Self::Inactive => Point { mean: row.inactive_s?, range: row.inactive_min_s.zip(row.inactive_max_s) },
        })
    }

    fn values(self, rows: &[AppSeverityRow]) -> impl Iterator<Item = f64> {
        let points = rows.iter().filter_map(move |row| self.point(row));
        points.flat_map(|point| point.range.map_or([point.mean; 3], |(min, max)| [min, point.mean, max]))
    }

    /// Returns the y axis, which all columns share.
    fn domain(self, rows: &[AppSeverityRow], figure: &Figure) -> Result<Domain> {
        let highest = self.values(rows).fold(0.0, f64::max);
        let (unit, top) = match self {
            Self::Failed => (Unit::PERCENT, 100.0),
            Self::Incidents => (Unit::NONE, rows.iter().filter_map(|row| row.failovers).fold(highest, f64::max).ceil()),
            Self::Inactive => (Unit::SECOND, 1.1 * highest),
        };
        figure.y_axis(unit).for_values(self.values(rows), top.max(1.0))
    }
}

/// Returns the x of each row: evenly spaced by default. Runs without a fault come before the mildest one.
fn positions(curve: Curve<'_>, scale: Option<AxisScale>) -> Vec<f64> {
    let Some(scale) = scale else { return (0..curve.len()).map(|index| index as f64).collect() };
    let transform = if scale == AxisScale::Log { Transform::Log10 } else { Transform::Identity };
    let sign = if is_falling(curve[0].fault_kind) { -1.0 } else { 1.0 };
    let strengths = curve.iter().map(|row| Some(sign * transform.apply(row.fault_value?)));
    let (mildest, strongest) = extent(strengths.clone().flatten()).unwrap_or_default();
    let has_origin = scale == AxisScale::Linear && sign > 0.0;
    let none = if has_origin { 0.0 } else { mildest - 0.3 * (strongest - mildest).max(1.0) };
    strengths.map(|strength| strength.unwrap_or(none)).collect()
}

fn draw_panel(
    canvas: &Canvas<'_>,
    panel: &Panel,
    curve: Curve<'_>,
    positions: &[f64],
    outcome: Outcome,
    is_last: bool,
) -> Result<()> {
    let rows = curve.iter().zip(positions.iter().copied());
    let x_ticks = panel.x.thinned(rows.clone().map(|(row, x)| Tick::new(x, value_label(row))).collect());
    let y_ticks = panel.y.stacked(panel.y.domain().ticks(|range| linear_ticks(range, 4)));
    panel.axes(canvas, &x_ticks, &y_ticks, Labelled { x: is_last, y: true })?;
    let corner = (panel.left(), panel.top() - 15.0);
    let title = match (outcome, &curve[0].role) {
        (Outcome::Failed, _) => "requests that failed or were too slow".to_owned(),
        (Outcome::Incidents, None) => "exits per run".to_owned(),
        (Outcome::Incidents, Some(_)) => "exits (●) and failovers (□) per run".to_owned(),
        (Outcome::Inactive, role) => {
            format!("time without an active {}", shortened(role.as_deref().unwrap_or("copy")))
        }
    };
    canvas.text(corner, Anchor::Left, NAME, &title)?;
    if outcome == Outcome::Incidents {
        let failovers: Vec<_> = rows.clone().filter_map(|(row, x)| Some((x, row.failovers?))).collect();
        panel.clipped_line(canvas, &failovers, (BLUE, Stroke::Dashed), 1.0, 1.5)?;
        failovers.into_iter().try_for_each(|mean| panel.point(canvas, mean, PointShape::Square.hollow(BLUE), 6.5))?;
    }
    let points: Vec<_> = rows.filter_map(|(row, x)| Some((x, row, outcome.point(row)?))).collect();
    if points.is_empty() {
        return canvas.text(
            panel.at((positions[0], panel.y.values.1 / 2.0)),
            Anchor::Left,
            TICK,
            "not measured for this application",
        );
    }
    let means: Vec<(f64, f64)> = points.iter().map(|(x, _, point)| (*x, point.mean)).collect();
    panel.clipped_line(canvas, &means, (VERMILLION, Stroke::Solid), 1.0, 1.8)?;
    for (x, row, point) in points {
        if let Some((min, max)) = point.range {
            panel.clipped_line(canvas, &[(x, min), (x, max)], (VERMILLION, Stroke::Solid), 0.7, 1.2)?;
        }
        let at = panel.at((x, point.mean));
        panel.point(canvas, (x, point.mean), PointShape::Circle.filled(VERMILLION), 3.5)?;
        canvas.hint_at(at, &describe(row));
        if outcome == Outcome::Inactive && row.inactive_censored == Some(true) {
            Mark::LowerBound.draw(canvas, at, INK)?;
        }
    }
    Ok(())
}

fn value_label(row: &AppSeverityRow) -> String {
    let Some(value) = row.fault_value else { return "none".to_owned() };
    match SeverityScale::of_kind(row.fault_kind).map(|scale| scale.unit) {
        Some("ms") if value >= 1000.0 => format!("{}s", value / 1000.0),
        Some("ms") => format!("{value}ms"),
        Some("percent") => format!("{value}%"),
        _ => format!("{value}Mbit"),
    }
}

/// Names a curve by its fault and target, and by whatever else tells it from the others.
fn curve_title(row: &AppSeverityRow, curves: &[Curve<'_>]) -> String {
    let mut title = format!("{} on {}", row.fault_kind, row.target);
    if curves.iter().any(|curve| curve[0].app != row.app) {
        title = format!("{}: {title}", shortened(&row.app));
    }
    let others = curves.iter().map(|curve| &curve[0]).filter(|other| other.curve != row.curve);
    let alike: Vec<&AppSeverityRow> = others
        .filter(|other| (&other.app, other.fault_kind, &other.target) == (&row.app, row.fault_kind, &row.target))
        .collect();
    if alike.iter().any(|other| other.family_name != row.family_name) {
        title += &format!(", {}", row.family_name);
    }
    if alike.iter().any(|other| other.sweep != row.sweep) {
        title += &format!(", {}", row.sweep.as_deref().unwrap_or("no sweep"));
    }
    title
}

/// Describes a row, for screen readers and under the pointer.
fn describe(row: &AppSeverityRow) -> String {
    let mut parts = vec![format!("{:.1} exits", row.exits)];
    parts.extend(row.failovers.map(|failovers| format!("{failovers:.1} failovers")));
    parts.extend(row.inactive_s.map(|inactive_s| {
        format!("inactive for {}{inactive_s:.1} s", if row.inactive_censored == Some(true) { "at least " } else { "" })
    }));
    parts.extend(row.failed_share.map(|share| format!("{:.1} % failed", 100.0 * share)));
    format!("{}, {} {} on {}: {}.", row.app, row.fault_kind, value_label(row), row.target, parts.join(", "))
}
