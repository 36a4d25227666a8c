//! Draws quantiles of response time before, during and after a fault side by side, with a panel for each label and a
//! common scale.

use analyze_read::Result;
use analyze_tables::effects::levels::{LabelLevels, LevelRow, QUANTILES};
use findings::design::ExperimentName;

use super::axis::{Tick, extent, log_ms, milliseconds};
use super::canvas::{Anchor, BLUE, Canvas, Font, GREEN, GREY, GRID, INK, Stroke, VERMILLION};
use super::heading::{Heading, Swatch};
use super::lines::Measure;
use super::marks::{Mark, PointShape, PointStyle};
use super::panels::{NOTE, Panel, WIDTH};
use super::scene::Direction;
use super::sections::{Sections, Shape, left_of};
use super::titles::{Arrangement, PanelName};
use super::{Figure, Picture, counted, counts, planned_fault};

const TITLES: (&str, Option<&str>) = ("percentile", Some("response time (ms)"));
/// The time that is drawn.
/// From this width of a panel on there is room for the values in numbers.
const NUMBERS_FROM: f64 = 420.0;

/// How far beyond what was measured an interval is drawn, in log10.
const CUT: f64 = 0.3;

/// Phases with their colours, the same as in the distributions.
const PHASES: [(&str, PointStyle); 4] = [
    ("baseline", PointShape::Diamond.filled(GREY)),
    ("before", PointShape::Circle.filled(BLUE)),
    ("during", PointShape::Square.filled(VERMILLION)),
    ("after", PointShape::Triangle.filled(GREEN)),
];

/// Draws labels as marks with intervals, and runs as dots beside them, as SVG. Runs in which the leader changed are
/// dots only.
pub fn draw_svg(shown: &[LabelLevels<'_>], runs: &[LevelRow], figure: &Figure) -> Result<Picture> {
    let subject = &figure.subject;
    let kind = super::shared(shown.iter().map(|label| label.first.results.recording.kind)).unwrap_or("all");
    let of_label: Vec<Vec<Level>> =
        shown.iter().map(|label| label.rows.iter().filter_map(Level::new).collect()).collect();
    let levels = || of_label.iter().flatten();
    let steady = |at: usize| -> Vec<&Level> { of_label[at].iter().filter(|level| !level.leader_changed).collect() };
    let mut dots: Vec<Dot> = runs.iter().filter_map(Dot::new).collect();
    dots.retain(|dot| shown.iter().enumerate().any(|(at, label)| dot.is_of(&label.first.experiment, &steady(at))));
    let count: usize = shown.iter().map(|label| label.runs).sum();
    let description = format!("Response time percentiles by phase for {subject}.{}", described(&of_label, shown));
    let means = if dots.iter().any(|dot| !dot.leader_changed) {
        "; geometric means with 95 % confidence intervals; small dots are single runs"
    } else {
        ""
    };
    let mut heading = Heading::for_figure("Latency before, during and after the fault", description, WIDTH, figure)
        .context(&format!("{}; {}; {kind} operations{means}", counted(count, "run"), figure.workload));
    for (phase, (name, style)) in PHASES.into_iter().enumerate() {
        let is_drawn = levels().any(|level| level.phase == phase) || dots.iter().any(|dot| dot.phase == phase);
        heading = heading.key_if(is_drawn, Swatch::Point(style), name);
    }
    let has_changes = dots.iter().any(|dot| dot.leader_changed);
    let heading = heading.mark_if(has_changes, Mark::ChangedRun, "(excluded from means and n)").mark_if(
        levels().any(|level| level.is_lower_bound),
        Mark::LowerBound,
        "(failures count as the deadline)",
    );
    let logs = levels().map(|level| level.value).chain(dots.iter().map(|dot| dot.value));
    let (lowest, highest) = extent(logs).unwrap_or((0.0, 1.0));
    // Intervals of few runs can span decades in which nothing was measured: they are cut, and say so.
    let ends = levels().flat_map(|level| [level.low, level.high]).flatten();
    let (cut, within): (Vec<f64>, Vec<f64>) = ends.partition(|end| !(lowest - CUT..=highest + CUT).contains(end));
    let has_cut = !cut.is_empty();
    let room = if has_cut { CUT } else { 0.05 * (highest - lowest).max(0.5) };
    let (lowest, highest) = within.into_iter().fold((lowest, highest), |(a, b), end| (a.min(end), b.max(end)));
    let last_quantile = levels().map(|level| level.quantile).max().unwrap_or(0);
    let quantiles = &QUANTILES[..=last_quantile];
    let x = (0.0, quantiles.len() as f64);
    let y = figure.latency_domain((lowest - room, highest + room))?;
    let heading = heading.clip_keys(y.range, cut.into_iter().chain([lowest, highest]));
    let y_ticks = Measure::Latency.ticks(y);
    let names: Vec<_> = shown.iter().enumerate().map(|(index, label)| name_panel(label, &steady(index))).collect();
    let layout = Sections::new(
        &Arrangement::by_family(&names, figure),
        &heading,
        left_of(&y_ticks),
        Shape::Square,
        (x.into(), y),
    );
    let notes = "n: operations. Percentiles with too few samples are omitted.";
    // A phase has one place in every panel, so that panels can be compared.
    let places: Vec<usize> = (0..PHASES.len()).filter(|&phase| levels().any(|level| level.phase == phase)).collect();
    layout.draw(&heading, TITLES, notes, |canvas, at, panel, labelled| {
        for edge in 1..quantiles.len() {
            panel.vertical(canvas, panel.x.at(edge as f64), GRID, 1.0, 0.8)?;
        }
        let tick = |(at, name): (usize, &&str)| Tick::new(at as f64 + 0.5, name.replace('_', "."));
        let x_ticks: Vec<_> = quantiles.iter().enumerate().map(tick).collect();
        panel.axes(canvas, &x_ticks, &panel.y.stacked(y_ticks.clone()), labelled)?;
        let (label, of_label) = (&shown[at], steady(at));
        for dot in dots.iter().filter(|dot| dot.is_of(&label.first.experiment, &of_label)) {
            let (phase, style) = PHASES[dot.phase];
            let point = (dot.quantile as f64 + place(&places, dot.phase), dot.value);
            let at = panel.at(point);
            canvas.hint_at(at, &format!("{phase}: {}", in_words(dot.quantile, dot.value, None)));
            if !panel.shows(dot.value) {
                panel.mark_outside(canvas, point, style.colour)?;
            } else if dot.leader_changed {
                style.draw(canvas, at, 2.4)?;
                Mark::ChangedRun.draw(canvas, at, style.colour)?;
            } else {
                Mark::SingleRun.draw(canvas, (at.0 + 4.0, at.1), style.colour)?;
            }
        }
        for level in &of_label {
            level.draw(canvas, panel, place(&places, level.phase))?;
        }
        figure.limit_lines.draw(canvas, panel, Measure::Latency, Direction::Horizontal)
    })
}

/// Where a phase lies within its quantile, from 0 to 1.
fn place(places: &[usize], phase: usize) -> f64 {
    let at = places.iter().position(|&place| place == phase).unwrap_or(0);
    (at as f64 + 0.7) / (places.len().max(1) as f64 + 0.4)
}

/// One quantile of one phase of a label, as log10 of milliseconds.
struct Level {
    leader_changed: bool,
    phase: usize,
    quantile: usize,
    runs: u64,
    count: u64,
    value: f64,
    low: Option<f64>,
    high: Option<f64>,
    is_lower_bound: bool,
}

fn place_of(phase: &str, quantile: &str) -> Option<(usize, usize)> {
    let phase = PHASES.iter().position(|(name, _)| *name == phase)?;
    Some((phase, QUANTILES.iter().position(|name| *name == quantile)?))
}

impl Level {
    fn new(row: &LevelRow) -> Option<Self> {
        let (phase, quantile) = place_of(row.phase, row.quantile)?;
        Some(Self {
            leader_changed: row.leader_changed,
            phase,
            quantile,
            runs: row.runs,
            count: row.count,
            value: log_ms(row.response_due_ms),
            low: row.low_ms.map(log_ms),
            high: row.high_ms.map(log_ms),
            is_lower_bound: row.is_at_least,
        })
    }

    fn draw(&self, canvas: &Canvas<'_>, panel: &Panel, place: f64) -> Result<()> {
        let (phase, style) = PHASES[self.phase];
        let colour = style.colour;
        let position = self.quantile as f64 + place;
        if let (Some(low), Some(high)) = (self.low, self.high) {
            panel.clipped_line(canvas, &[(position, low), (position, high)], (colour, Stroke::Solid), 1.0, 1.4)?;
        }
        if !panel.shows(self.value) {
            return panel.mark_outside(canvas, (position, self.value), colour);
        }
        let (x, y) = panel.at((position, self.value));
        style.draw(canvas, (x, y), 3.7)?;
        if self.is_lower_bound {
            Mark::LowerBound.draw(canvas, (x, y), colour)?;
        }
        canvas.hint_at((x, y), &format!("{phase}: {}", self.in_words()));
        if panel.right() - panel.left() >= NUMBERS_FROM {
            let font = Font { colour: INK, ..NOTE };
            canvas.text((x + 8.0, y - 8.0), Anchor::Left, Font { size: 10.5, ..font }, &milliseconds(self.value))?;
        }
        Ok(())
    }

    fn in_words(&self) -> String {
        in_words(self.quantile, self.value, self.low.zip(self.high)) + if self.is_lower_bound { " or more" } else { "" }
    }
}

/// A quantile with its interval, as in `p99 51.200 ms [48.100, 55.000]`.
fn in_words(quantile: usize, value: f64, interval: Option<(f64, f64)>) -> String {
    let ms = |log: f64| format!("{:.3}", 10_f64.powf(log));
    let interval = interval.map_or(String::new(), |(low, high)| format!(" [{}, {}]", ms(low), ms(high)));
    format!("{} {} ms{interval}", QUANTILES[quantile].replace('_', "."), ms(value))
}

/// A quantile of one phase of one run.
struct Dot {
    experiment: ExperimentName,
    phase: usize,
    quantile: usize,
    leader_changed: bool,
    value: f64,
}

impl Dot {
    /// As [`Level::new`].
    fn new(row: &LevelRow) -> Option<Self> {
        let (phase, quantile) = place_of(row.phase, row.quantile)?;
        let experiment = row.experiment.name.clone();
        Some(Self {
            experiment,
            phase,
            quantile,
            leader_changed: row.leader_changed,
            value: log_ms(row.response_due_ms),
        })
    }

    /// Whether it stands beside the marks of a label: a mean of one run needs no dot.
    fn is_of(&self, experiment: &ExperimentName, levels: &[&Level]) -> bool {
        let mean = levels.iter().find(|level| (level.phase, level.quantile) == (self.phase, self.quantile));
        self.experiment == *experiment && (self.leader_changed || mean.is_some_and(|level| level.runs > 1))
    }
}

/// The numbers in words.
fn described(of_label: &[Vec<Level>], shown: &[LabelLevels<'_>]) -> String {
    let mut words = String::new();
    for (label, levels) in shown.iter().zip(of_label) {
        for (phase, (name, _)) in PHASES.iter().enumerate() {
            let is_it = |level: &&Level| level.phase == phase && !level.leader_changed;
            let found: Vec<String> = levels.iter().filter(is_it).map(Level::in_words).collect();
            if !found.is_empty() {
                words += &format!(" {} {name}: {}.", label.first.experiment, found.join(", "));
            }
        }
    }
    words
}

fn name_panel<'a>(label: &LabelLevels<'a>, levels: &[&Level]) -> PanelName<'a> {
    // Baselines that a label is compared with are counted elsewhere.
    let is_baseline = levels.iter().all(|level| level.phase == 0);
    let own = levels.iter().filter(|level| is_baseline || level.phase > 0);
    let operations = own.clone().filter(|level| level.quantile == 0).map(|level| level.count).sum();
    let runs = counted(label.runs, "run");
    let numbers = match own.map(|level| level.runs).max().unwrap_or(0) {
        0 => vec![runs],
        pooled if pooled < label.runs as u64 => counts(format!("{pooled} of {runs}"), operations),
        _ => counts(runs, operations),
    };
    let factors = &label.first.factors;
    let fault = planned_fault(&label.first.listed.manifest);
    PanelName {
        factors,
        run: label.first.name(),
        fault,
        details: label.first.experiment.details(),
        label: factors.label.clone(),
        numbers,
    }
}
