//! Draws each request at its due time and response time. Requests that would cover each other share a darker dot.

use std::collections::BTreeMap;

use analyze_measure::grouped::requests::Grid;
use analyze_read::Result;
use plotters::style::RGBColor;
use run_folder::operation::Outcome;
use run_folder::units::Unit;

use super::{COLOURS, RequestCounts, RequestPanel};
use crate::plots::axis::{Axis, is_outside};
use crate::plots::canvas::{Canvas, INK, PAPER, Segment};
use crate::plots::events::Events;
use crate::plots::heading::{Heading, Swatch};
use crate::plots::lines::Measure;
use crate::plots::marks::{Mark, PointShape, Side};
use crate::plots::panels::Panel;
use crate::plots::scale::{Domain, Transform};
use crate::plots::scene::{self, Colour, Direction, SceneAxis, SceneGraph, ScenePanel};
use crate::plots::sections::{Sections, Shape, left_of};
use crate::plots::{Figure, Picture, Scene, grouped};

/// The requests in a dot of each shade.
const SHADES: [&str; 4] = ["1 to 9", "10 to 99", "100 to 999", "1,000 or more"];
/// Room at the top of a panel for the marks of elections, and again for those of unsent requests.
const LANE: f64 = 11.0;
/// The least and the greatest distance between dots.
const DOT_SPACING: (f64, f64) = (1.7, 6.0);
const CROSS_RADIUS: f64 = 2.3;
const X_TITLE: &str = "scheduled time (s)";
const Y_TITLE: &str = "response time (ms)";

/// The marks of requests, in the order of drawing. They are too many to draw one by one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stamp {
    Dot,
    Cross,
    Bar,
    /// Responses above or below the axis.
    Arrowhead {
        is_upward: bool,
    },
}

/// The requests that share a mark.
#[derive(Default)]
struct Cluster {
    count: u64,
    /// A bit for each group that has requests in it.
    groups: u8,
    /// The sum of the requests' columns.
    column_sum: u64,
}

impl Cluster {
    fn shade(&self) -> usize {
        (self.count.ilog10() as usize).min(SHADES.len() - 1)
    }

    /// Groups take turns where they overlap, so that none hides another.
    fn group(&self, turn: i32) -> usize {
        let mut groups = (0..COLOURS.len()).filter(|group| self.groups >> group & 1 == 1);
        groups.nth(turn.rem_euclid(self.groups.count_ones() as i32) as usize).unwrap_or_default()
    }
}

/// A panel's marks by row and column.
type Clusters = BTreeMap<(Stamp, i32, i32), Cluster>;

/// The columns and rows of cells that a dot covers. Whole numbers avoid stripes.
#[derive(Clone, Copy)]
struct Resolution {
    columns: i32,
    rows: i32,
}

impl Resolution {
    fn new(spacing: f64, grid: &Grid, (width, height): (f64, f64), y: Domain) -> Self {
        // On a linear axis, the upper rows are already higher than a dot.
        let rows = if y.transform == Transform::Identity {
            f64::from(grid.rows_per_decade) * (y.range.1 - y.range.0)
        } else {
            1.0
        };
        Self {
            columns: (spacing * f64::from(grid.columns) / width).ceil() as i32,
            rows: (spacing * rows / height).ceil() as i32,
        }
    }

    /// Crosses and bars need more room than dots to keep their shape.
    fn for_mark(self, mark: Stamp) -> Self {
        let dots = match mark {
            Stamp::Dot => 1,
            Stamp::Cross | Stamp::Bar => 3,
            Stamp::Arrowhead { .. } => 6,
        };
        Self { columns: dots * self.columns, ..self }
    }
}

/// Draws each request over time.
pub fn draw_svg(counts: &RequestCounts, figure: &Figure) -> Result<Picture> {
    draw_within(counts, figure, 950_000)
}

/// Makes the dots coarser until the SVG has at most `bytes_max`, as far as it stays readable.
pub(crate) fn draw_within(counts: &RequestCounts, figure: &Figure, bytes_max: usize) -> Result<Picture> {
    let mut spacing = DOT_SPACING.0;
    loop {
        let picture = draw(counts, figure, spacing)?;
        if picture.svg.len() <= bytes_max || spacing >= DOT_SPACING.1 {
            return Ok(picture);
        }
        // The size falls about in line with the spacing, because dots form lines.
        spacing = (1.3 * spacing * picture.svg.len() as f64 / bytes_max as f64).min(DOT_SPACING.1);
    }
}

fn draw(counts: &RequestCounts, figure: &Figure, spacing: f64) -> Result<Picture> {
    let x = figure.time_domain(figure.time_axis(analyze_measure::per_run::seconds(counts.grid.end_ns.max(1)))?)?;
    let y = figure.latency_domain(counts.latency_axis(|_| true))?;
    let y_ticks = Measure::Latency.ticks(y);
    let arrangement = counts.arrange(figure);
    let events: Vec<_> =
        counts.panels.iter().map(|panel| Events::new(&panel.runs.iter().collect::<Vec<_>>())).collect();
    let heading = counts.heading("Every request", figure);
    // The legend depends on the marks, and these on the size of the panels.
    let size = Sections::new(&arrangement, &heading, left_of(&y_ticks), Shape::Square, (x, y)).panel_size;
    let resolution = Resolution::new(spacing, &counts.grid, size, y);
    let clusters: Vec<_> = counts.panels.iter().map(|panel| cluster(counts, panel, resolution, y.range)).collect();
    let has_unsent = counts.cells().any(|cell| cell.outcome == Outcome::Unsent);
    let has_failures = counts.cells().any(|cell| matches!(cell.outcome, Outcome::Failed | Outcome::Unknown));
    let heading = add_shades(heading, counts, &clusters)
        .mark_if(has_failures, Mark::Failed, if counts.is_app { "or too slow" } else { "or timed out" })
        .mark_if(has_unsent, Mark::NotSent, "")
        .event_keys(&events)
        .clip_keys(y.range, counts.cells().filter_map(|cell| Some(counts.grid.log_ms(cell.row?))));
    let caption = counts.caption([
        (counts.groups.len() > 1).then_some("Colours alternate where groups overlap."),
        has_failures.then_some(if figure.y_limits.for_axis(Unit::MILLISECOND) != [None; 2] {
            "The height of a cross is the time until its request ended, or the nearer end of the axis."
        } else {
            "The height of a cross is the time until its request ended."
        }),
    ]);
    let layout = Sections::new(&arrangement, &heading, left_of(&y_ticks), Shape::Square, (x, y));
    let picture = layout.draw(&heading, (X_TITLE, Some(Y_TITLE)), &caption, |canvas, index, area, labelled| {
        let requests = &counts.panels[index];
        let top = area.top() + if has_unsent { 2.0 * LANE } else { LANE };
        let panel = Panel { y: Axis::new(y, (area.bottom(), top)), ..*area };
        events[index].draw_faults(canvas, area)?;
        panel.axes(canvas, &panel.x.time_ticks(), &panel.y.stacked(y_ticks.clone()), labelled)?;
        events[index].draw_moments(canvas, area)?;
        draw_marks(canvas, &panel, counts, &clusters[index], resolution, spacing);
        area.hints(canvas, hints(requests, &counts.grid));
        figure.limit_lines.draw(canvas, &panel, Measure::Latency, Direction::Horizontal)
    })?;
    let describe_panel = |index: usize| {
        let mut shapes = events[index].fault_shapes();
        shapes.extend(describe_marks(counts, &clusters[index], resolution, y));
        shapes.extend(events[index].moment_shapes());
        shapes.extend(figure.limit_lines.shapes(Measure::Latency, Direction::Horizontal));
        let graph = SceneGraph {
            x: SceneAxis::new(x, figure.wording.x_label(X_TITLE)),
            y: Measure::Latency.describe(y, figure.wording.y_label(Y_TITLE)),
            remark: String::new(),
            shapes,
            lanes: Vec::new(),
        };
        ScenePanel { title: arrangement.titles[index].scene_lines(), graphs: vec![graph] }
    };
    let rows = layout.rows().map(|row| row.map(describe_panel).collect()).collect();
    Ok(Picture { scene: Some(Scene { is_over_time: true, ..heading.scene(rows, &caption) }), ..picture })
}

/// Returns the counts in slices of time, to be shown under the pointer.
fn hints(panel: &RequestPanel, grid: &Grid) -> impl Iterator<Item = ((f64, f64), String)> {
    const SLICES: i32 = 20;
    let columns = grid.columns / SLICES;
    let mut slices: BTreeMap<i32, (u64, u64)> = BTreeMap::new();
    for (cell, count) in panel.layers.iter().flat_map(|layer| &layer.counts) {
        let (failed, due) = slices.entry(cell.column - cell.column % columns).or_default();
        *due += count;
        if cell.outcome != Outcome::Ok {
            *failed += count;
        }
    }
    slices.into_iter().map(move |(first, (failed, due))| {
        ((grid.time_s(first), grid.time_s(first + columns)), format!("{} of {} failed", grouped(failed), grouped(due)))
    })
}

fn cluster(counts: &RequestCounts, panel: &RequestPanel, resolution: Resolution, y: (f64, f64)) -> Clusters {
    let mut clusters = Clusters::new();
    for layer in &panel.layers {
        let group = counts.group_index(layer);
        for (cell, count) in &layer.counts {
            let log_ms = counts.grid.log_ms(cell.row.unwrap_or_default());
            let mark = match cell.outcome {
                Outcome::Ok if is_outside(log_ms, y) => Stamp::Arrowhead { is_upward: log_ms > y.1 },
                Outcome::Ok => Stamp::Dot,
                Outcome::Failed | Outcome::Unknown => Stamp::Cross,
                Outcome::Unsent => Stamp::Bar,
            };
            let Resolution { columns, rows } = resolution.for_mark(mark);
            let row =
                if matches!(mark, Stamp::Arrowhead { .. }) { 0 } else { cell.row.unwrap_or_default().div_euclid(rows) };
            let cluster = clusters.entry((mark, row, cell.column / columns)).or_default();
            cluster.count += count;
            cluster.column_sum += count * cell.column as u64;
            cluster.groups |= 1 << group;
        }
    }
    clusters
}

/// Shades would make groups look alike in grey, so only a single group has them.
fn add_shades(mut heading: Heading, counts: &RequestCounts, clusters: &[Clusters]) -> Heading {
    let dots = clusters.iter().flatten().filter(|((mark, ..), _)| *mark == Stamp::Dot && counts.groups.len() == 1);
    let shades = dots.map(|(_, cluster)| cluster.shade() + 1).max().unwrap_or(0);
    for (shade, count) in SHADES[..shades].iter().enumerate() {
        let unit = if shade == 0 { " responses" } else { "" };
        heading =
            heading.key(Swatch::Point(PointShape::Circle.filled(darken(COLOURS[0], shade))), &format!("{count}{unit}"));
    }
    heading
}

fn darken(RGBColor(red, green, blue): RGBColor, shade: usize) -> RGBColor {
    let [red, green, blue] = [red, green, blue].map(|value| (f64::from(value) * (1.0 - 0.28 * shade as f64)) as u8);
    RGBColor(red, green, blue)
}

/// The mark of a cluster.
struct PlacedMark {
    stamp: Stamp,
    /// The index of its group, or its shade if there is only one group.
    style: usize,
    row: i32,
    column: i32,
    time_s: f64,
    log_ms: f64,
}

fn place_marks(
    counts: &RequestCounts,
    clusters: &Clusters,
    resolution: Resolution,
) -> impl Iterator<Item = PlacedMark> {
    let grid = &counts.grid;
    clusters.iter().map(move |(&(stamp, row, column), cluster)| {
        let Resolution { columns, rows } = resolution.for_mark(stamp);
        // The middle of a wide cluster could put a failure before the fault that caused it.
        let mean = (cluster.column_sum / cluster.count) as i32;
        let [from, to] =
            if stamp == Stamp::Dot { [column * columns, (column + 1) * columns] } else { [mean, mean + 1] };
        PlacedMark {
            stamp,
            style: if counts.groups.len() > 1 { cluster.group(row + column) } else { cluster.shade() },
            row,
            column,
            time_s: f64::midpoint(grid.time_s(from), grid.time_s(to)),
            log_ms: f64::midpoint(grid.log_ms(row * rows), grid.log_ms((row + 1) * rows)),
        }
    })
}

fn find_colour(counts: &RequestCounts, stamp: Stamp, style: usize) -> RGBColor {
    match stamp {
        _ if counts.groups.len() > 1 => COLOURS[style],
        Stamp::Dot => darken(COLOURS[0], style),
        Stamp::Cross | Stamp::Bar | Stamp::Arrowhead { .. } => INK,
    }
}

/// Returns the marks in real units. Those without a height on the axis are at its ends.
fn describe_marks(counts: &RequestCounts, clusters: &Clusters, resolution: Resolution, y: Domain) -> Vec<scene::Shape> {
    let (bottom, top) = y.range;
    let mut points: BTreeMap<(Stamp, usize), Vec<(f64, f64)>> = BTreeMap::new();
    for PlacedMark { stamp, style, time_s, log_ms, .. } in place_marks(counts, clusters, resolution) {
        let height = match stamp {
            Stamp::Dot | Stamp::Cross => log_ms.max(bottom).min(top),
            Stamp::Bar | Stamp::Arrowhead { is_upward: true } => top,
            Stamp::Arrowhead { is_upward: false } => bottom,
        };
        points.entry((stamp, style)).or_default().push((time_s, 10_f64.powf(height)));
    }
    let shapes = points.into_iter().map(|((stamp, style), points)| {
        let mark = match stamp {
            Stamp::Dot => None,
            Stamp::Cross => Some(Mark::Failed),
            Stamp::Bar => Some(Mark::NotSent),
            Stamp::Arrowhead { is_upward } => Some(Mark::Outside(if is_upward { Side::Above } else { Side::Below })),
        };
        let (x, y) = points.into_iter().unzip();
        scene::Shape::Points { colour: Colour(find_colour(counts, stamp, style)), symbol: mark.map(Mark::symbol), x, y }
    });
    shapes.collect()
}

fn draw_marks(
    canvas: &Canvas<'_>,
    panel: &Panel,
    counts: &RequestCounts,
    clusters: &Clusters,
    resolution: Resolution,
    spacing: f64,
) {
    let mut paths: BTreeMap<(Stamp, usize), Vec<Segment>> = BTreeMap::new();
    let mut previous = None;
    for PlacedMark { stamp: mark, style, row, column, time_s, log_ms } in place_marks(counts, clusters, resolution) {
        let x = panel.x.at(time_s);
        let y = panel.y.at(log_ms);
        let path = paths.entry((mark, style)).or_default();
        let follows_same = previous.replace((style, row, column)) == Some((style, row, column - 1));
        match mark {
            // Neighbouring dots form one segment, which keeps a dense picture small.
            Stamp::Dot => match path.last_mut().filter(|_| follows_same) {
                Some([_, end]) => *end = (x, y),
                None => path.push([(x, y); 2]),
            },
            Stamp::Cross => path.extend(
                [CROSS_RADIUS, -CROSS_RADIUS].map(|rise| [(x - CROSS_RADIUS, y - rise), (x + CROSS_RADIUS, y + rise)]),
            ),
            Stamp::Arrowhead { is_upward } => {
                let (tip, length) = if is_upward { (panel.top(), 4.0) } else { (panel.bottom(), -4.0) };
                path.extend([-CROSS_RADIUS, CROSS_RADIUS].map(|side| [(x, tip), (x + side, tip + length)]));
            }
            Stamp::Bar => path.push([(x, panel.top() - LANE), (x, panel.top() - 3.0)]),
        }
    }
    for ((mark, style), path) in paths {
        if mark == Stamp::Cross {
            // An outline keeps a failure visible among dark dots.
            canvas.overlay(&path, PAPER, 2.8);
        }
        canvas.overlay(&path, find_colour(counts, mark, style), if mark == Stamp::Dot { 1.7 * spacing } else { 1.1 });
    }
}
