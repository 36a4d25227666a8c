//! Draws one run with panels for its members (leader, disk, peers, replication) below those for its clients. All panels
//! share one time axis.

mod lines;
mod scene;

use std::slice;

use analyze_measure::model::MemberSeries;
use analyze_measure::per_run::samples::{METRICS, MemberPhaseRow, Metric, position};
use analyze_measure::per_run::throughput::ThroughputRow;
use analyze_read::{Error, Message, OptionName, Result};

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
use super::scale::Domain;
use super::scene::Direction;
use super::throughput::spread;
use super::{Figure, Picture, PlottedRun, Scene, grouped};

const X_TITLE: &str = "time (s)";
const ONLY_Y: Labelled = Labelled { x: false, y: true };
/// Height above a panel for its name.
const NAME: f64 = 22.0;
const LANE: f64 = 20.0;
const CAPTION_LINE: f64 = 14.0;
/// Gap between the panels and the names of their lines.
const NAME_GAP: f64 = 20.0;
const CAPTION: Font = Font::new(12.0, INK).bold();

/// The panels that are no sampled metric.
const THROUGHPUT: &str = "throughput";
const LATENCY: &str = "latency";
const ROLE: &str = "role";

/// The panels, unless the user chooses others.
const USUAL: [&str; 11] = [
    THROUGHPUT,
    LATENCY,
    ROLE,
    "wal_fsync_p99_at_most_ms",
    "backend_commit_mean_ms",
    "peer_rtt_slowest_ms",
    "raft_lag_max_entries",
    "peer_sent_mib_per_s",
    "status_median_ms",
    "connect_median_ms",
    "cpu_cores",
];

type Run = PlottedRun<Vec<ThroughputRow>>;

/// What a panel shows.
enum Content {
    Clients(Box<Graph>),
    Roles,
    Metric(MetricLines),
}

impl Content {
    fn new(name: &str, run: &Run, sampled: &MemberSeries, figure: &Figure) -> Option<Self> {
        match name {
            THROUGHPUT => {
                let mut graph = Graph::over_time(Measure::Rate, &[run]);
                graph.ceiling = f64::INFINITY;
                graph.has_steps = true;
                graph.names_leaders = true;
                graph.add_named_line("throughput", Pen::solid(BLUE, 1.4), &spread(run.table.iter()).median);
                Some(Self::Clients(graph.into()))
            }
            LATENCY => Some(Self::Clients(describe_run(run, &sampled.latency).into())),
            ROLE => Some(Self::Roles),
            _ => MetricLines::new(sampled, figure, name).map(Self::Metric),
        }
    }

    fn lines(&self) -> Option<&MetricLines> {
        if let Self::Metric(lines) = self { Some(lines) } else { None }
    }

    /// Returns its name and its unit.
    fn title(&self) -> (&'static str, &'static str) {
        match self {
            Self::Clients(graph) if graph.measure == Measure::Rate => ("client throughput", "ops/s"),
            Self::Clients(_) => ("client response time", "ms"),
            Self::Roles => ("role reported by each member", ""),
            Self::Metric(lines) => (lines.metric.meaning, lines.metric.unit),
        }
    }

    fn height(&self, sampled: &MemberSeries) -> f64 {
        match self {
            Self::Clients(graph) if graph.measure == Measure::Rate => 78.0,
            Self::Clients(_) => 104.0,
            Self::Roles => LANE * sampled.members.len().max(1) as f64,
            Self::Metric(lines) => lines.height(),
        }
    }

    fn domain(&self, figure: &Figure) -> Result<Domain> {
        match self {
            Self::Clients(graph) => graph.measure.domain(slice::from_ref(graph), figure),
            Self::Roles => Ok((0.0, 1.0).into()),
            Self::Metric(lines) => lines.domain(figure),
        }
    }

    fn side_outside(&self, y: Domain) -> Option<Side> {
        match self {
            Self::Clients(graph) => graph.side_outside(y),
            Self::Roles => None,
            Self::Metric(lines) => lines.values().find_map(|value| Side::find(value, y.range)),
        }
    }
}

/// Returns the names of all panels that can be chosen.
pub fn panel_names() -> impl Iterator<Item = &'static str> {
    [THROUGHPUT, LATENCY, ROLE].into_iter().chain(METRICS.iter().map(|metric| metric.name))
}

/// Draws a run as SVG, with the `chosen` ones of [`panel_names`], or else the usual ones. Metrics that were never sampled
/// have no panel; the description names them.
pub fn draw_svg(run: &Run, sampled: &MemberSeries, chosen: &[String], figure: &Figure) -> Result<Picture> {
    let events = Events::new(&[run]);
    let names: Vec<&str> = if chosen.is_empty() { USUAL.to_vec() } else { chosen.iter().map(String::as_str).collect() };
    let contents = names.iter().filter_map(|name| Content::new(name, run, sampled, figure));
    let (missing, contents): (Vec<_>, Vec<_>) =
        contents.partition(|content| content.lines().is_some_and(MetricLines::is_empty));
    let missing: Vec<&str> = missing.iter().map(|content| content.title().0).collect();
    let not_sampled = (!missing.is_empty()).then(|| format!("Not sampled: {}.", missing.join("; ")));
    if contents.is_empty() {
        let problem = format!("{} has no samples of {}\nhint: choose another ", run.run, names.join(" or "));
        return Err(Error::nothing(Message::from(problem) + OptionName::Metric));
    }
    let metrics: Vec<&MetricLines> = contents.iter().filter_map(Content::lines).collect();

    let x = figure.time_domain(figure.time_axis(run.end_s.max(1e-3))?)?;
    let domains = contents.iter().map(|content| content.domain(figure)).collect::<Result<Vec<_>>>()?;
    let outside = contents.iter().zip(&domains).find_map(|(content, &y)| content.side_outside(y));

    let numbers = described(&sampled.phases, &names);
    let description = join_notes([Some(run.described().as_str()), Some(numbers.as_str()), not_sampled.as_deref()]);
    let mut heading = Heading::for_figure(&format!("Members of {}", run.run), description, WIDTH, figure)
        .context(&format!("{}; {}", run.fault, run.workload));
    for (member, name) in sampled.members.iter().enumerate() {
        heading = heading.labelled_key(Swatch::Line(style(member), 2.0), &shown_name(name, &sampled.targets), name);
    }
    let has_clients = contents.iter().any(|content| matches!(content, Content::Clients(_)));
    let has_failures = metrics.iter().any(|lines| lines.has_failures()) || (has_clients && run.failed() > 0);
    let heading = heading
        .mark_if(has_failures, Mark::Failed, "or no response")
        .event_keys([&events])
        .marks(outside.map(Mark::Outside));
    let captions = metrics
        .iter()
        .flat_map(|lines| lines.names())
        .map(|name| text_width(name, CAPTION))
        .fold(110.0, f64::max)
        .min(400.0);
    let lane_names =
        sampled.members.iter().map(|name| text_width(&figure.wording.name(name), TICK)).fold(0.0, f64::max);
    let left = (MARGIN + 62.0).max(MARGIN + lane_names.min(150.0) + 10.0);
    let width = heading.width - left - captions - NAME_GAP - MARGIN;
    let mut bottom = heading.bottom() + 8.0;
    let mut panels = Vec::new();
    for (content, &y) in contents.iter().zip(&domains) {
        let height = content.height(sampled);
        panels.push(Panel::new((left, bottom + NAME), (width, height), x, y));
        bottom += NAME + height + 10.0;
    }
    let omitted = if missing.len() > 3 {
        Some(format!("{} of {} metrics were not sampled.", missing.len(), missing.len() + metrics.len()))
    } else {
        not_sampled
    };
    let notes = join_notes([Some("Gaps in a line: no samples."), omitted.as_deref(), figure.zoom_note()]);

    let picture = heading.draw(bottom + 50.0, &notes, |canvas| {
        let x_ticks = panels[0].x.time_ticks();
        for ((content, panel), y) in contents.iter().zip(&panels).zip(&domains) {
            let (name, unit) = content.title();
            name_panel(canvas, panel, name, unit)?;
            match content {
                Content::Clients(graph) => {
                    graph.draw(canvas, panel, &x_ticks, ONLY_Y)?;
                    figure.limit_lines.draw(canvas, panel, graph.measure, Direction::Horizontal)?;
                    side(canvas, panel, &describe_clients(graph.measure, run, sampled))?;
                }
                Content::Roles => {
                    events.draw_faults(canvas, panel)?;
                    panel.axes(canvas, &x_ticks, &[], ONLY_Y)?;
                    ribbon(canvas, panel, sampled)?;
                }
                Content::Metric(lines) => {
                    let y_ticks =
                        y.ticks(|range| if is_log(lines.metric) { log_ticks(range) } else { linear_ticks(range, 3) });
                    events.draw_faults(canvas, panel)?;
                    panel.axes(canvas, &x_ticks, &panel.y.stacked(y_ticks), ONLY_Y)?;
                    events.draw_moments(canvas, panel)?;
                    lines.draw(canvas, panel)?;
                }
            }
        }
        for tick in x_ticks {
            let label = tick.label.unwrap_or_default();
            canvas.text((panels[0].x.at(tick.value), bottom + 6.0), Anchor::Middle, TICK, &label)?;
        }
        canvas.x_label((left + width / 2.0, bottom + 28.0), X_TITLE)
    })?;
    let rows =
        contents.iter().zip(domains).map(|(content, y)| vec![content.describe(sampled, &events, (x, y), figure)]);
    let mut scene = Scene { is_over_time: true, ..heading.scene(rows.collect(), &notes) };
    scene.legend.extend(scene::link_keys(&metrics, &scene.legend));
    Ok(Picture { scene: Some(scene), ..picture })
}

/// Returns the words next to a panel of the clients.
fn describe_clients(measure: Measure, run: &Run, sampled: &MemberSeries) -> Vec<String> {
    if measure == Measure::Rate {
        let not_ok = match run.failed() {
            0 => "all acknowledged".to_owned(),
            count => format!("{} failed", grouped(count)),
        };
        return vec![format!("n = {}", grouped(run.acknowledged())), not_ok];
    }
    let mut words = vec!["line: p50", "bands: p90, p99,", "min and max"];
    words.extend(has_service_times(&sampled.latency).then_some("dashed: service time"));
    words.into_iter().map(str::to_owned).collect()
}

/// Times differ by orders of magnitude.
fn is_log(metric: &Metric) -> bool {
    metric.unit == "ms"
}

/// The numbers of the panels in words.
fn described(phases: &[MemberPhaseRow], names: &[&str]) -> String {
    let of_metric = |&name: &&str| {
        let metric = &METRICS[position(name)?];
        let rows = phases.iter().filter(|row| row.metric == name);
        let found = rows.filter_map(|row| {
            let other_end = row.seen_from.as_ref().map_or(String::new(), |name| format!(" from {name}"));
            Some(format!("{}{other_end} {} {:.3} {}", row.member, row.phase, row.median?, row.unit))
        });
        let found: Vec<String> = found.collect();
        (!found.is_empty()).then(|| format!("{} (median per phase): {}.", metric.meaning, found.join(", ")))
    };
    names.iter().filter_map(of_metric).collect::<Vec<_>>().join(" ")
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
fn side(canvas: &Canvas<'_>, panel: &Panel, lines: &[String]) -> Result<()> {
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
