//! Draws one run's application over time: the latency of its requests, which copy was active, exits and events.

pub mod severity;

use std::collections::{BTreeMap, BTreeSet};

use analyze_measure::per_run::seconds;
use analyze_measure::per_run::time_bins::TimeRange;
use analyze_read::Result;
use analyze_read::numbers::{counted, grouped};
use findings::app::{AppSummary, Incident, IncidentKind, display_name, is_failed};
use run_folder::AppRow;
use run_folder::app::{AppKind, AppOutcome};
use run_folder::phases::Phase;

use super::axis::{Axis, extent, log_ms, log_ticks};
use super::canvas::{Anchor, BLUE, Canvas, Font, GRID, INK, Stroke, VERMILLION, text_width};
use super::events::Events;
use super::heading::{Heading, Swatch};
use super::lines::Measure;
use super::marks::{Mark, PointShape, PointStyle, Side};
use super::panels::{LABEL, Labelled, MARGIN, NOTE, Panel, WIDTH, join_notes};
use super::scene::Direction;
use super::{Figure, Picture, PlottedRun};

const PANEL_HEIGHT: f64 = 110.0;
/// Above each panel, for its title.
const GAP: f64 = 40.0;
const LANE_HEIGHT: f64 = 22.0;
const PANELS_MAX: usize = 6;
const LANES_MAX: usize = 16;
const NAME_CHARS_MAX: usize = 32;
/// Of requests within a square of this many pixels only one is drawn, which bounds the size of the picture.
const CELL: f64 = 2.0;
const NAME: Font = Font::new(12.0, INK);
const INCIDENTS: [(IncidentKind, PointStyle, &str); 3] = [
    (IncidentKind::Exit, PointShape::Square.filled(INK), "exit"),
    (IncidentKind::Restart, PointShape::Circle.hollow(INK), "restart"),
    (IncidentKind::Event, PointShape::Diamond.filled(INK), "event"),
];

/// The requests of one name.
struct RequestSeries<'a> {
    name: String,
    rows: Vec<&'a AppRow>,
    failed: usize,
}

/// A line of the lower panel: a copy of a program, an event, or the time without an active copy.
struct Lane<'a> {
    name: String,
    spans_s: Vec<(f64, f64)>,
    is_harm: bool,
    incidents: Vec<&'a Incident>,
}

/// Draws the application of a run as SVG; `rows` are those that `summary` was made of; `members` is the size of the
/// cluster, which may be the number of copies.
pub fn draw_svg(
    run: &PlottedRun,
    summary: &AppSummary,
    rows: &[AppRow],
    members: usize,
    figure: &Figure,
) -> Result<Picture> {
    let mut series = request_series(summary, rows, figure.range);
    let mut lanes = lanes(summary, members);
    for lane in lanes.iter_mut().filter(|_| figure.range.is_zoomed()) {
        lane.incidents.retain(|incident| figure.range.until(i64::MAX).contains(&incident.time_ns));
    }
    let omitted = series.len().saturating_sub(PANELS_MAX) + lanes.len().saturating_sub(LANES_MAX);
    series.truncate(PANELS_MAX);
    lanes.truncate(LANES_MAX);
    let omitted = (omitted > 0).then(|| format!("{} omitted; see `analyze app`.", counted(omitted, "row")));
    let outcome = describe_outcome(summary);
    let notes = join_notes([Some(outcome.as_str()), omitted.as_deref()]);
    let title = format!("{} in {}", shortened(&summary.spec.name), run.run);
    let heading = Heading::for_figure(&title, format!("{}: {}. {outcome}", run.run, run.fault), WIDTH, figure);
    let events = Events::new(&[run]);
    let mut heading = heading
        .context(&format!("{}; {}", run.fault, run.workload))
        .key_if(!series.is_empty(), Swatch::Point(PointShape::Circle.filled(BLUE)), "request")
        .mark_if(series.iter().any(|series| series.failed > 0), Mark::Failed, "or too slow")
        .key_if(!series.is_empty(), Swatch::Line((INK, Stroke::Dashed), 0.8), "latency limit")
        .key_if(!summary.active.is_empty(), Swatch::Area(BLUE, 0.45), "active copy")
        .event_keys([&events]);
    for (kind, style, name) in INCIDENTS {
        let is_drawn = summary.incidents.iter().any(|incident| incident.kind == kind);
        heading = heading.key_if(is_drawn, Swatch::Point(style), name);
    }

    let left = MARGIN + 10.0 + lanes.iter().map(|lane| text_width(&lane.name, NAME)).fold(44.0, f64::max);
    let width = heading.width - left - MARGIN;
    let first_s = summary.incidents.first().map_or(0.0, |incident| seconds(incident.time_ns));
    let shown_s = figure.time_axis(run.end_s.max(1e-3))?;
    let x = figure.time_domain(if figure.range.is_zoomed() { shown_s } else { (first_s.min(0.0), shown_s.1) })?;
    let x_ticks = Axis::new(x, (left, left + width)).time_ticks();
    let too_slow = log_ms(summary.spec.too_slow.ms.into());
    let latencies = series.iter().flat_map(|series| &series.rows).map(|row| log_latency(row));
    let (lowest, highest) = extent(latencies).map_or((0.0, 0.0), |(low, high)| (low.min(too_slow), high.max(too_slow)));
    let y = figure.latency_domain((lowest.floor(), highest + 0.2))?;
    let heading = heading.clip_keys(y.range, [lowest, highest].into_iter());
    let top = |index: usize| heading.bottom() + GAP + index as f64 * (PANEL_HEIGHT + GAP);
    let lanes_height = lanes.len() as f64 * LANE_HEIGHT;
    let lane_panel = Panel::new((left, top(series.len())), (width, lanes_height), x, (0.0, 1.0));
    let bottom = if lanes.is_empty() { lane_panel.top() - GAP } else { lane_panel.bottom() };

    heading.draw(bottom + 52.0, &notes, |canvas| {
        for (index, requests) in series.iter().enumerate() {
            let panel = Panel::new((left, top(index)), (width, PANEL_HEIGHT), x, y);
            let is_last = index + 1 == series.len() && lanes.is_empty();
            let y_ticks = panel.y.stacked(y.ticks(log_ticks));
            events.draw_faults(canvas, &panel)?;
            events.draw_moments(canvas, &panel)?;
            panel.axes(canvas, &x_ticks, &y_ticks, Labelled { x: is_last, y: true })?;
            panel.clipped_line(
                canvas,
                &[x.range.0, x.range.1].map(|x| (x, too_slow)),
                (INK, Stroke::Dashed),
                0.7,
                0.8,
            )?;
            draw_requests(canvas, &panel, summary, requests)?;
            figure.limit_lines.draw(canvas, &panel, Measure::Latency, Direction::Horizontal)?;
        }
        if !lanes.is_empty() {
            events.draw_faults(canvas, &lane_panel)?;
            lane_panel.axes(canvas, &x_ticks, &[], Labelled { x: true, y: false })?;
            events.draw_moments(canvas, &lane_panel)?;
            events.name_leaders(canvas, &lane_panel)?;
            for (index, lane) in lanes.iter().enumerate() {
                draw_lane(canvas, &lane_panel, lane_panel.top() + (index as f64 + 0.5) * LANE_HEIGHT, lane)?;
            }
        }
        canvas.x_label((left + width / 2.0, bottom + 34.0), "time (s)")
    })
}

/// Groups the requests in a range of time by name, those with the most failures first.
fn request_series<'a>(summary: &AppSummary, rows: &'a [AppRow], range: TimeRange) -> Vec<RequestSeries<'a>> {
    let mut by_name: BTreeMap<String, Vec<&AppRow>> = BTreeMap::new();
    for row in rows.iter().filter(|row| matches!(row.kind, AppKind::Probe | AppKind::Operation)) {
        if range.until(i64::MAX).contains(&row.intended_ns) && row.outcome != Some(AppOutcome::Interrupted) {
            by_name.entry(display_name(row)).or_default().push(row);
        }
    }
    let mut series = Vec::new();
    for (name, rows) in by_name {
        let failed = rows.iter().filter(|row| is_failed(&summary.spec, row)).count();
        series.push(RequestSeries { name, rows, failed });
    }
    series.sort_by_key(|series| std::cmp::Reverse(series.failed));
    series
}

fn lanes(summary: &AppSummary, members: usize) -> Vec<Lane<'_>> {
    let mut lanes = Vec::new();
    if let Some((program, election)) = summary.spec.elected() {
        let spans_s = summary.inactive.iter().map(|gap| (seconds(gap.start), seconds(gap.end))).collect();
        let name = shortened(&format!("no {}", election.role));
        lanes.push(Lane { name, spans_s, is_harm: true, incidents: Vec::new() });
        if !summary.overlaps.is_empty() {
            let spans_s = summary.overlaps.iter().map(|span| (seconds(span.start), seconds(span.end))).collect();
            lanes.push(Lane { name: "overlap".to_owned(), spans_s, is_harm: true, incidents: Vec::new() });
        }
        for copy in 0..program.copies.count(members) as i32 {
            let active = summary.active.iter().filter(|span| span.copy == copy);
            let spans_s = active.map(|span| (seconds(span.span_ns.start), seconds(span.span_ns.end))).collect();
            lanes.push(Lane { name: copy_name(&program.name, copy), spans_s, is_harm: false, incidents: Vec::new() });
        }
    }
    for incident in &summary.incidents {
        let name = match incident.kind {
            IncidentKind::Failover => continue,
            IncidentKind::Event => shortened(&incident.name),
            IncidentKind::Exit | IncidentKind::Restart => copy_name(&incident.name, incident.copy),
        };
        match lanes.iter_mut().find(|lane| lane.name == name) {
            Some(lane) => lane.incidents.push(incident),
            None => lanes.push(Lane { name, spans_s: Vec::new(), is_harm: false, incidents: vec![incident] }),
        }
    }
    lanes
}

fn copy_name(program: &str, copy: i32) -> String {
    format!("{} {copy}", shortened(program))
}

fn shortened(name: &str) -> String {
    if name.chars().count() <= NAME_CHARS_MAX {
        return name.to_owned();
    }
    name.chars().take(NAME_CHARS_MAX - 1).chain(['…']).collect()
}

fn describe_outcome(summary: &AppSummary) -> String {
    let totals = summary.totals(Phase::All);
    let mut parts = vec![counted(totals.exits, "exit")];
    parts.extend(totals.failovers.map(|failovers| counted(failovers, "failover")));
    if let Some((inactive_ns, (_, election))) = totals.inactive_ns.zip(summary.spec.elected()) {
        let at_least = if totals.ends_inactive { "at least " } else { "" };
        parts.push(format!("{at_least}{:.1} s without an active {}", seconds(inactive_ns), election.role));
    }
    if let Some(overlap_ns) = totals.overlap_ns.filter(|&ns| ns > 0) {
        let at_least = if totals.ends_overlapping { "at least " } else { "" };
        parts.insert(0, format!("{at_least}{:.1} s with several copies claiming to be active", seconds(overlap_ns)));
    }
    parts.extend(totals.events.map(|events| counted(events, "event")));
    format!("Whole run: {}.", parts.join(", "))
}

fn log_latency(row: &AppRow) -> f64 {
    // A request that was not sent has no latency, and would stretch the axis.
    log_ms((row.end_ns.saturating_sub(row.intended_ns) as f64 / 1e6).max(0.1))
}

fn draw_requests(canvas: &Canvas<'_>, panel: &Panel, summary: &AppSummary, series: &RequestSeries<'_>) -> Result<()> {
    let y = panel.top() - 14.0;
    let x = canvas.text_until((panel.left(), y), LABEL, &canvas.wording.name(&shortened(&series.name)))?;
    canvas.y_label(((panel.left() - 60.0).max(MARGIN), f64::midpoint(panel.top(), panel.bottom())), "latency (ms)")?;
    let counts = format!("{} of {} failed", grouped(series.failed as u64), grouped(series.rows.len() as u64));
    canvas.text((x + 12.0, y), Anchor::Left, NOTE, &counts)?;
    let mut cells = BTreeSet::new();
    for row in &series.rows {
        let point = panel.at((seconds(row.intended_ns), log_latency(row)));
        let has_failed = is_failed(&summary.spec, row);
        if !cells.insert((has_failed, (point.0 / CELL) as i32, (point.1 / CELL) as i32)) {
            continue;
        }
        if has_failed {
            Mark::Failed.draw(canvas, point, VERMILLION)?;
        } else if let Some(side) = Side::find(log_latency(row), panel.y.values) {
            Mark::Outside(side).draw(canvas, point, BLUE)?;
        } else {
            canvas.dot(point, 1.4, BLUE)?;
        }
    }
    Ok(())
}

fn draw_lane(canvas: &Canvas<'_>, panel: &Panel, y: f64, lane: &Lane<'_>) -> Result<()> {
    canvas.text((panel.left() - 10.0, y), Anchor::Right, NAME, &lane.name)?;
    canvas.line(&[(panel.left(), y), (panel.right(), y)], GRID, 1.0, 0.8)?;
    let (colour, alpha) = if lane.is_harm { (VERMILLION, 1.0) } else { (BLUE, 0.45) };
    for &(from_s, to_s) in lane.spans_s.iter().filter(|span| span.1 >= panel.x.values.0 && span.0 <= panel.x.values.1) {
        let left = panel.x.at(from_s);
        let right = panel.x.at(to_s).max(left + 1.5);
        canvas.rectangle((left, y - 6.0), (right, y + 6.0), colour, alpha)?;
        canvas.hint((left, y - 6.0), (right, y + 6.0), &format!("{}: {from_s:.1} to {to_s:.1} s", lane.name));
    }
    let mut cells = BTreeSet::new();
    for incident in &lane.incidents {
        let time_s = seconds(incident.time_ns);
        let x = panel.x.at(time_s);
        if !cells.insert((incident.kind as u8, (x / CELL) as i32)) {
            continue;
        }
        let Some((_, style, what)) = INCIDENTS.iter().find(|(kind, ..)| *kind == incident.kind) else { continue };
        style.draw(canvas, (x, y), 5.0)?;
        canvas.hint_at((x, y), &format!("{}: {what} at {time_s:.1} s", lane.name));
    }
    Ok(())
}
