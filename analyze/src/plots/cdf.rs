//! Draws distributions of response time: the share of operations that took no longer, against milliseconds.
//!
//! On the default scale the distance is the same for each nine: p90, p99, p99.9. Slow members show in the tail, and
//! little below the median. Distributions are over all operations that were due: a curve ends, with a cross, where
//! those without an answer begin. Over the acknowledged ones alone, a cluster that loses every slow operation would
//! look fast.

use clap::ValueEnum;
use polars::prelude::*;

use super::axis::{Tick, extent, is_outside, linear_ticks, log_ms, log_ticks};
use super::canvas::{Anchor, BLUE, FAULT_EDGE, Font, GREEN, GRID, INK, LineStyle, Stroke, VERMILLION};
use super::heading::{Heading, Swatch};
use super::panels::TICK;
use super::scale::Domain;
use super::sections::{PanelTitle, Sections, Shape, left_of};
use super::{DAGGER, PlottedRun, by_experiment, compact_count, counted_runs, distinct, grouped};
use super::{Figure, Picture, YLimits};
use crate::Result;

/// Phases and their line styles, the same in every picture; `all` is a run without a fault.
const PHASES: [(&str, LineStyle); 4] = [
    ("before", (BLUE, Stroke::Dashed)),
    ("during", (VERMILLION, Stroke::Solid)),
    ("after", (GREEN, Stroke::Dotted)),
    ("all", (FAULT_EDGE, Stroke::Solid)),
];
const REFERENCE: LineStyle = (FAULT_EDGE, Stroke::DashDotted);
const CAPTION: &str =
    "One line per run and phase, up to the highest percentile that has enough samples. n: scheduled operations.";
/// Shares that have ticks; all but the last are also in the description.
const NAMED: [(f64, &str); 5] = [(0.5, "p50"), (0.9, "p90"), (0.99, "p99"), (0.999, "p99.9"), (0.9999, "p99.99")];

/// The scale of the shares of operations.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum Scale {
    /// Stretch the tail: p90, p99 and p99.9 are evenly spaced
    #[default]
    Nines,
    /// Linear, from 0 to 100 %
    Linear,
}

impl Scale {
    /// Returns the position of a share on the axis; the share 1 has none on the scale of nines.
    pub(super) fn place(self, fraction: f64) -> Option<f64> {
        match self {
            Self::Nines => (fraction < 1.0).then(|| -(1.0 - fraction).log10()),
            Self::Linear => Some(fraction),
        }
    }

    /// Returns the range of an axis that shows these positions. Limits are percentiles.
    pub(super) fn range(self, positions: impl Iterator<Item = f64>, limits: YLimits) -> Result<(f64, f64)> {
        let top = positions.fold(1.0, f64::max) * if self == Self::Nines { 1.03 } else { 1.0 };
        limits.apply((0.0, top), |percent| {
            if percent > 100.0 {
                return Err("the axis shows percentiles\nhint: use a value from 0 to 100, such as 99.9");
            }
            self.place(percent / 100.0)
                .ok_or("the scale of nines never reaches 100\nhint: use 99.99, or the linear scale")
        })
    }

    pub(super) fn ticks(self, range: (f64, f64)) -> Vec<Tick> {
        let named = match self {
            Self::Nines => &NAMED,
            Self::Linear => &[(0.0, "0"), (0.25, "25"), (0.5, "50"), (0.75, "75"), (1.0, "100")],
        };
        let named = named.iter().filter_map(|&(fraction, label)| Some(Tick::new(self.place(fraction)?, label)));
        let ticks: Vec<Tick> = named.filter(|tick| !is_outside(tick.value, range)).collect();
        if ticks.len() > 1 {
            return ticks;
        }
        let [from, to] = [range.0, range.1]
            .map(|position| if self == Self::Nines { 1.0 - 10_f64.powf(-position) } else { position });
        let round = linear_ticks((100.0 * from, 100.0 * to), 5).into_iter();
        round.filter_map(|tick| Some(Tick { value: self.place(tick.value / 100.0)?, ..tick })).collect()
    }
}

/// Draws the tables of [`crate::tables::cdf::table`] as SVG, a panel for each label, a line for each run and phase.
///
/// `references` are, for each run that has no `before` of its own, the baselines that it is compared with (results of
/// [`crate::tables::cdf::geometric_mean`]), drawn in grey.
pub(crate) fn draw_svg(
    runs: &[PlottedRun<DataFrame>],
    references: &[Option<DataFrame>],
    scale: Scale,
    figure: &Figure,
) -> Result<Picture> {
    let subject = &figure.subject;
    let curves = runs.iter().map(|run| curves(&run.table, scale)).collect::<Result<Vec<_>>>()?;
    let reference = |(run, table): (&PlottedRun<_>, &Option<DataFrame>)| match table {
        Some(table) if !run.windows_s.is_empty() => Ok(points(&rows(table, "response_due")?, scale)),
        _ => Ok(Points::new()),
    };
    let references = runs.iter().zip(references).map(reference).collect::<Result<Vec<_>>>()?;
    let mut description = format!("Response time distributions for {subject}.");
    for (run, curves) in runs.iter().zip(&curves) {
        description += &format!(" {}{}", run.described(), curves.iter().map(Curve::described).collect::<String>());
    }
    let mut heading = Heading::from_runs("Latency distribution", runs, description, figure);
    for (phase, style) in PHASES {
        let is_drawn = curves.iter().flatten().any(|curve| curve.phase == phase);
        heading = heading.key_if(is_drawn, Swatch::Line(style, 2.0), if phase == "all" { "whole run" } else { phase });
    }
    let has_reference = references.iter().any(|points| !points.is_empty());
    let has_unanswered = curves.iter().flatten().any(|curve| curve.unanswered_from.is_some());
    let heading = heading
        .key_if(has_reference, Swatch::Line(REFERENCE, 2.0), "baselines (geometric mean)")
        .key_if(has_unanswered, Swatch::Symbol("×", INK), "the rest failed or timed out")
        .key_if(runs.iter().any(PlottedRun::has_changes), Swatch::Symbol(DAGGER, INK), "leader changed");

    let groups = by_experiment(runs);
    let all = || curves.iter().flatten().map(|curve| &curve.points).chain(&references).flatten();
    let (from, to) = extent(all().map(|point| point.0)).unwrap_or((0.0, 1.0));
    let room = 0.03 * (to - from).max(0.3);
    let y = scale.range(all().map(|point| point.1), figure.y_limits)?;
    let heading = heading.clip_keys(y, all().map(|point| point.1));
    let x = Domain::for_logarithms((from - room, to + room), YLimits::default(), figure.x_scale)?;
    let y_ticks = scale.ticks(y);
    let titles: Vec<_> = groups.iter().map(|(_, group)| PanelTitle::new(group)).collect();
    let layout = Sections::new(&titles, &heading, left_of(&y_ticks), Shape::Square, (x, y));
    layout.draw(&heading, ("response time (ms)", Some("percentile")), CAPTION, |canvas, at, panel, labelled| {
        let (label, group) = &groups[at];
        let x_ticks = panel.x.spaced(x.ticks(log_ticks));
        for tick in &x_ticks {
            panel.vertical(canvas, panel.x.at(tick.value), GRID, 1.0, 0.8)?;
        }
        panel.axes(canvas, &x_ticks, &y_ticks, labelled)?;
        let own = || runs.iter().zip(&curves).zip(&references).filter(|((run, _), _)| run.experiment == **label);
        // Repeats share their baselines, unless several machines made them.
        for points in distinct(own().map(|(_, points)| points).filter(|points| !points.is_empty())) {
            panel.clipped_line(canvas, points, REFERENCE, 1.0, 1.4)?;
        }
        let (alpha, width) = if group.len() > 1 { (0.8, 1.1) } else { (1.0, 1.5) };
        let of_phase = |phase: &'static str| {
            let all = own().flat_map(|((run, curves), _)| curves.iter().map(move |curve| (run, curve)));
            all.filter(move |(_, curve)| curve.phase == phase)
        };
        // What was during the fault lies on top.
        let mut phases = PHASES;
        phases.sort_by_key(|(phase, _)| *phase == "during");
        for (phase, style) in phases {
            for (run, curve) in of_phase(phase) {
                panel.clipped_line(canvas, &curve.points, style, alpha, width)?;
                for (point, words) in &curve.named {
                    canvas.hint_at(panel.at(*point), &format!("{phase}: {words}"));
                }
                let Some(&end) = curve.points.last() else { continue };
                let (x, y) = panel.at(end);
                if curve.unanswered_from.is_some() {
                    canvas.cross((x, y), 3.4, style.0)?;
                }
                if run.has_changes() {
                    canvas.text((x + 5.0, y), Anchor::Left, Font { colour: style.0, ..TICK }, DAGGER)?;
                }
            }
        }
        let due = PHASES.map(|(phase, _)| of_phase(phase).map(|(_, curve)| curve.operations).reduce(|a, b| a + b));
        let total = compact_count(due.iter().flatten().sum());
        let due: Vec<String> = due.into_iter().flatten().map(compact_count).collect();
        let runs = counted_runs(group);
        Ok(vec![format!("{runs}, n = {}", due.join("/")), format!("{runs}, n = {total}"), runs])
    })
}

/// log10 of milliseconds against the place of the share.
pub(super) type Points = Vec<(f64, f64)>;

/// One phase of one run.
struct Curve {
    phase: &'static str,
    /// Operations that were due.
    operations: u64,
    points: Points,
    /// The first share that falls among operations without an answer.
    unanswered_from: Option<f64>,
    /// Points with names, in words.
    named: Vec<((f64, f64), String)>,
}

/// The curves of one run; the whole run is drawn where it has no parts.
fn curves(table: &DataFrame, scale: Scale) -> Result<Vec<Curve>> {
    let rows = rows(table, "response_due")?;
    let of_phase = |(phase, _): (&'static str, _)| {
        let own: Vec<Row<'_>> = rows.iter().copied().filter(|row| row.phase == phase).collect();
        let named = |row: &Row<'_>| {
            let (_, name) = NAMED[..4].iter().find(|(fraction, _)| *fraction == row.fraction)?;
            Some((row.point(scale)?, format!("{name} {:.3} ms", row.value_ms?)))
        };
        Some(Curve {
            phase,
            operations: own.first()?.operations,
            points: points(&own, scale),
            unanswered_from: own.iter().find(|row| row.value_ms.is_none()).map(|row| row.fraction),
            named: own.iter().filter_map(named).collect(),
        })
    };
    let mut curves: Vec<Curve> = PHASES.into_iter().filter_map(of_phase).collect();
    if curves.len() > 1 {
        curves.retain(|curve| curve.phase != "all");
    }
    Ok(curves)
}

impl Curve {
    fn described(&self) -> String {
        if self.operations == 0 {
            return String::new();
        }
        let end = self.unanswered_from.map(|share| format!("no response above p{:.2}", share * 100.0));
        let words: Vec<String> = self.named.iter().map(|(_, words)| words.clone()).chain(end).collect();
        format!(" {} ({} operations): {}.", self.phase, grouped(self.operations), words.join(", "))
    }
}

/// A row of a distribution.
#[derive(Clone, Copy)]
pub(super) struct Row<'a> {
    pub(super) phase: &'a str,
    operations: u64,
    fraction: f64,
    value_ms: Option<f64>,
}

impl Row<'_> {
    fn point(&self, scale: Scale) -> Option<(f64, f64)> {
        Some((log_ms(self.value_ms?), scale.place(self.fraction)?))
    }
}

pub(super) fn points(rows: &[Row<'_>], scale: Scale) -> Points {
    rows.iter().filter_map(|row| row.point(scale)).collect()
}

/// The rows of the main kind and one time.
pub(super) fn rows<'a>(table: &'a DataFrame, time: &str) -> Result<Vec<Row<'a>>> {
    let text = |name: &str| -> PolarsResult<&StringChunked> { table.column(name)?.str() };
    let (kinds, times) = (text("kind")?, text("time")?);
    let (fractions, values_ms) = (table.column("fraction")?.f64()?, table.column("value_ms")?.f64()?);
    // The mean over baselines is one of whole runs, and does not count operations.
    let (phases, operations) = (text("phase").ok(), table.column("operations").and_then(|column| column.u64()).ok());
    let main = crate::tables::cdf::total_kind(table)?;
    let of_row = |row: usize| {
        let is_wanted = kinds.get(row) == Some(main) && times.get(row) == Some(time);
        Some(Row {
            phase: phases.map_or(Some("all"), |phases| phases.get(row)).filter(|_| is_wanted)?,
            operations: operations.and_then(|column| column.get(row)).unwrap_or(0),
            fraction: fractions.get(row)?,
            value_ms: values_ms.get(row),
        })
    };
    Ok((0..table.height()).filter_map(of_row).collect())
}
