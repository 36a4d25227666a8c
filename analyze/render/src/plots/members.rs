//! Draws one run with panels for its members (leader, disk, peers, replication) below those for its clients. All panels
//! share one time axis.

mod lines;

use std::slice;

use analyze_measure::model::MemberSeries;
use analyze_measure::per_run::samples::{METRICS, MemberPhaseRow, Metric, position};
use analyze_measure::per_run::throughput::ThroughputRow;
use analyze_read::Result;

use self::lines::MetricLines;
use super::axis::{linear_ticks, log_ticks};
use super::canvas::{
    Anchor, BLUE, Canvas, FAULT_EDGE, Font, GREY, INK, LineStyle, PAPER, SERIES, Stroke, VERMILLION, text_width,
};
use super::events::Events;
use super::heading::{Heading, Swatch};
use super::latency::graphs::{describe_run, has_service_times};
use super::legend::Pen;
use super::lines::{Graph, Measure};
use super::marks::{Mark, Side};
use super::panels::{AXIS_TITLE, Labelled, MARGIN, NOTE, Panel, TICK, WIDTH, join_notes};
use super::scene::Direction;
use super::throughput::spread;
use super::{Figure, Picture, PlottedRun, grouped};

const X_TITLE: &str = "time (s)";
const ONLY_Y: Labelled = Labelled { x: false, y: true };
/// Height above a panel for its name.
const NAME: f64 = 22.0;
const LANE: f64 = 20.0;
const CAPTION_LINE: f64 = 14.0;
/// Gap between the panels and the names of their lines.
const NAME_GAP: f64 = 20.0;
const CAPTION: Font = Font::new(12.0, INK).bold();

/// The metrics that have a panel, each with the one that counts its failures.
const SHOWN: [(&str, Option<&str>); 8] = [
    ("wal_fsync_p99_at_most_ms", None),
    ("backend_commit_mean_ms", None),
    ("peer_rtt_slowest_ms", None),
    ("raft_lag_max_entries", None),
    ("peer_sent_mib_per_s", None),
    ("status_median_ms", Some("status_unanswered")),
    ("connect_median_ms", Some("connect_unanswered")),
    ("cpu_cores", None),
];

type Run = PlottedRun<Vec<ThroughputRow>>;

/// Draws a run as SVG. Metrics that were never sampled have no panel; the description names them.
pub fn draw_svg(run: &Run, sampled: &MemberSeries, figure: &Figure) -> Result<Picture> {
    let events = Events::new(&[run]);
    let mut throughput = Graph::over_time(Measure::Rate, &[run]);
    throughput.ceiling = f64::INFINITY;
    throughput.has_steps = true;
    throughput.names_leaders = true;
    throughput.add_named_line("throughput", Pen::solid(BLUE, 1.4), &spread(run.table.iter()).median);
    let latency = describe_run(run, &sampled.latency);
    let lines = SHOWN.into_iter().filter_map(|(name, failures)| MetricLines::new(sampled, figure, name, failures));
    let (panels, missing): (Vec<MetricLines>, Vec<MetricLines>) = lines.partition(|lines| !lines.is_empty());

    let x = figure.time_domain(figure.time_axis(run.end_s.max(1e-3))?)?;
    let rates = Measure::Rate.domain(slice::from_ref(&throughput), figure)?;
    let times = Measure::Latency.domain(slice::from_ref(&latency), figure)?;
    let mut outside = throughput.side_outside(rates).or(latency.side_outside(times));
    for lines in &panels {
        let y = lines.domain(figure)?;
        outside = outside.or(lines.values().find_map(|value| Side::find(value, y.range)));
    }

    let missing: Vec<&str> = missing.iter().map(|lines| lines.metric.meaning).collect();
    let not_sampled = (!missing.is_empty()).then(|| format!("Not sampled: {}.", missing.join("; ")));
    let description =
        join_notes([Some(run.described().as_str()), Some(described(&sampled.phases).as_str()), not_sampled.as_deref()]);
    let mut heading = Heading::for_figure(&format!("Members of {}", run.run), description, WIDTH, figure)
        .context(&format!("{}; {}", run.fault, run.workload));
    for (member, name) in sampled.members.iter().enumerate() {
        heading = heading.labelled_key(Swatch::Line(style(member), 2.0), &shown_name(name, &sampled.targets), name);
    }
    let has_failures = panels.iter().any(MetricLines::has_failures);
    let heading = heading
        .mark_if(has_failures || run.failed() > 0, Mark::Failed, "or no response")
        .event_keys([&events])
        .marks(outside.map(Mark::Outside));
    let captions = panels
        .iter()
        .flat_map(MetricLines::names)
        .map(|name| text_width(name, CAPTION))
        .fold(110.0, f64::max)
        .min(400.0);
    let lane_names =
        sampled.members.iter().map(|name| text_width(&figure.wording.name(name), TICK)).fold(0.0, f64::max);
    let left = (MARGIN + 62.0).max(MARGIN + lane_names.min(150.0) + 10.0);
    let width = heading.width - left - captions - NAME_GAP - MARGIN;
    let ribbon_height = LANE * sampled.members.len().max(1) as f64;
    // Panels below each other: their tops, and where the last one ends.
    let mut bottom = heading.bottom() + 8.0;
    let heights = [78.0, 104.0, ribbon_height].into_iter().chain(panels.iter().map(MetricLines::height));
    let places: Vec<(f64, f64)> = heights
        .map(|height| {
            let top = bottom + NAME;
            bottom = top + height + 10.0;
            (top, height)
        })
        .collect();
    let panel_at = |at: usize, y| Panel::new((left, places[at].0), (width, places[at].1), x, y);
    let omitted = if missing.len() > 3 {
        Some(format!("{} of {} metrics were not sampled.", missing.len(), SHOWN.len()))
    } else {
        not_sampled
    };
    let notes = join_notes([Some("Gaps in a line: no samples."), omitted.as_deref(), figure.zoom_note()]);

    heading.draw(bottom + 50.0, &notes, |canvas| {
        let panel = panel_at(0, rates);
        let x_ticks = panel.x.time_ticks();
        name_panel(canvas, &panel, "client throughput", "ops/s")?;
        throughput.draw(canvas, &panel, &x_ticks, ONLY_Y)?;
        figure.limit_lines.draw(canvas, &panel, Measure::Rate, Direction::Horizontal)?;
        let not_ok = match run.failed() {
            0 => "all acknowledged".to_owned(),
            count => format!("{} failed", grouped(count)),
        };
        side(canvas, &panel, &[&format!("n = {}", grouped(run.acknowledged())), &not_ok])?;

        let panel = panel_at(1, times);
        name_panel(canvas, &panel, "client response time", "ms")?;
        latency.draw(canvas, &panel, &x_ticks, ONLY_Y)?;
        figure.limit_lines.draw(canvas, &panel, Measure::Latency, Direction::Horizontal)?;
        let mut words = vec!["line: p50", "bands: p90, p99,", "min and max"];
        words.extend(has_service_times(&sampled.latency).then_some("dashed: service time"));
        side(canvas, &panel, &words)?;

        let panel = panel_at(2, (0.0, 1.0).into());
        name_panel(canvas, &panel, "role reported by each member", "")?;
        events.draw_faults(canvas, &panel)?;
        panel.axes(canvas, &x_ticks, &[], ONLY_Y)?;
        ribbon(canvas, &panel, sampled)?;

        for (at, lines) in panels.iter().enumerate() {
            let y = lines.domain(figure)?;
            let panel = panel_at(3 + at, y);
            let y_ticks = y.ticks(|range| if is_log(lines.metric) { log_ticks(range) } else { linear_ticks(range, 3) });
            name_panel(canvas, &panel, lines.metric.meaning, lines.metric.unit)?;
            events.draw_faults(canvas, &panel)?;
            panel.axes(canvas, &x_ticks, &panel.y.stacked(y_ticks), ONLY_Y)?;
            events.draw_moments(canvas, &panel)?;
            lines.draw(canvas, &panel)?;
        }
        for tick in x_ticks {
            let label = tick.label.unwrap_or_default();
            canvas.text((panel.x.at(tick.value), bottom + 6.0), Anchor::Middle, TICK, &label)?;
        }
        canvas.x_label((left + width / 2.0, bottom + 28.0), X_TITLE)
    })
}

/// Times differ by orders of magnitude.
fn is_log(metric: &Metric) -> bool {
    metric.unit == "ms"
}

/// The numbers of the panels in words.
fn described(phases: &[MemberPhaseRow]) -> String {
    let of_metric = |(name, _): (&str, _)| {
        let metric = &METRICS[position(name)?];
        let rows = phases.iter().filter(|row| row.metric == name);
        let found = rows.filter_map(|row| {
            let other_end = row.seen_from.as_ref().map_or(String::new(), |name| format!(" from {name}"));
            Some(format!("{}{other_end} {} {:.3} {}", row.member, row.phase, row.median?, row.unit))
        });
        let found: Vec<String> = found.collect();
        (!found.is_empty()).then(|| format!("{} (median per phase): {}.", metric.meaning, found.join(", ")))
    };
    SHOWN.into_iter().filter_map(of_metric).collect::<Vec<_>>().join(" ")
}

fn shown_name(name: &str, targets: &[String]) -> String {
    let is_target = targets.iter().any(|target| target == name);
    format!("{}{}", shortened(name, 18), if is_target { " (fault)" } else { "" })
}

/// The beginning of a long name.
fn shortened(name: &str, most: usize) -> String {
    match name.char_indices().nth(most) {
        Some((at, _)) => format!("{}…", &name[..at]),
        None => name.to_owned(),
    }
}

/// How a member's lines look, by its place.
fn style(member: usize) -> LineStyle {
    (SERIES[member % SERIES.len()], Stroke::ALL[member % Stroke::ALL.len()])
}

fn name_panel(canvas: &Canvas<'_>, panel: &Panel, name: &str, unit: &str) -> Result<()> {
    // The name lies above, so that no line can lie over it.
    canvas.name((panel.left(), panel.top() - 9.0), Anchor::Left, AXIS_TITLE, name)?;
    if !unit.is_empty() {
        panel.y_title(canvas, unit)?;
    }
    Ok(())
}

/// Words beside a panel.
fn side(canvas: &Canvas<'_>, panel: &Panel, lines: &[&str]) -> Result<()> {
    for (at, line) in lines.iter().enumerate() {
        let y = panel.top() + 8.0 + at as f64 * CAPTION_LINE;
        canvas.text((panel.right() + NAME_GAP - 8.0, y), Anchor::Left, NOTE, line)?;
    }
    Ok(())
}

/// The role of each member over time.
fn ribbon(canvas: &Canvas<'_>, panel: &Panel, sampled: &MemberSeries) -> Result<()> {
    let top_of = |member: usize| panel.top() + member as f64 * LANE + 2.0;
    for (member, name) in sampled.members.iter().enumerate() {
        let y = top_of(member) + LANE / 2.0 - 2.0;
        canvas.text((panel.left() - 8.0, y), Anchor::Right, TICK, &shortened(&canvas.wording.name(name), 20))?;
    }
    for row in sampled.roles.iter().filter(|row| row.to_s >= panel.x.values.0 && row.from_s <= panel.x.values.1) {
        let Some(member) = sampled.members.iter().position(|name| *name == row.member) else { continue };
        // By lightness too, for those who print in grey.
        let (colour, alpha, text) = match row.standing {
            "leads" => (BLUE, 0.45, row.term.map_or("leader".to_owned(), |term| format!("leader, term {term}"))),
            "follows" => (BLUE, 0.10, format!("follows {}", row.leader.as_deref().unwrap_or("?"))),
            "leaderless" => (VERMILLION, 1.0, "no leader".to_owned()),
            _ => (GREY, 0.0, "no response".to_owned()),
        };
        let (from, to) = (panel.x.at(row.from_s), panel.x.at(row.to_s));
        // One that is too short to be seen is drawn two pixels wide.
        let to = to.max(from + 2.0);
        let (top, bottom) = (top_of(member), top_of(member) + LANE - 4.0);
        canvas.rectangle((from, top), (to, bottom), PAPER, 1.0)?;
        canvas.rectangle((from, top), (to, bottom), colour, alpha)?;
        canvas.line(&[(from, top), (from, bottom)], FAULT_EDGE, 1.0, 0.6)?;
        let is_silent = alpha == 0.0;
        for y in [top, bottom].into_iter().filter(|_| is_silent) {
            canvas.stroke(&[(from, y), (to, y)], (colour, Stroke::Dashed), 1.0, 0.8)?;
        }
        canvas.hint((from, top), (to, bottom), &text);
        if text_width(&text, NOTE) + 8.0 <= to - from {
            let font = Font { colour: INK, ..NOTE };
            canvas.text((f64::midpoint(from, to), (top + bottom) / 2.0), Anchor::Middle, font, &text)?;
        }
    }
    Ok(())
}
