//! Describes distributions of response time: the share of operations that took no longer, against milliseconds.
//!
//! On the default scale the distance is the same for each nine: p90, p99, p99.9. Slow members show in the tail, and
//! little below the median. Distributions are over all operations that were due: a curve ends, with a cross, where
//! those without an answer begin. Over the acknowledged ones alone, a cluster that loses every slow operation would
//! look fast.

use std::collections::BTreeMap;

use analyze_measure::per_run::cdf::total_kind;
use analyze_read::Result;
use clap::ValueEnum;
use polars::prelude::*;

use super::axis::{Tick, is_outside, linear_ticks, log_ms};
use super::canvas::{BLUE, FAULT_EDGE, GREEN, Stroke, VERMILLION};
use super::heading::Heading;
use super::legend::Pen;
use super::lines::{Graph, LinePlot, Measure, XAxis};
use super::marks::Mark;
use super::scale::AxisOptions;
use super::titles::{Arrangement, PanelName};
use super::{Figure, Picture, PlottedRun, compact_count, counted_runs, distinct, group_by_key, grouped};

/// Phases and their pens, the same in every picture; `all` is a run without a fault.
const PHASES: [(&str, Pen); 4] = [
    ("before", Pen { stroke: Stroke::Dashed, ..Pen::solid(BLUE, 1.5) }),
    ("during", Pen::solid(VERMILLION, 1.5)),
    ("after", Pen { stroke: Stroke::Dotted, ..Pen::solid(GREEN, 1.5) }),
    ("all", Pen::solid(FAULT_EDGE, 1.5)),
];
const REFERENCE: Pen = Pen { stroke: Stroke::DashDotted, ..Pen::solid(FAULT_EDGE, 1.4) };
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

    /// The inverse of [`Self::place`].
    pub(super) fn fraction(self, position: f64) -> f64 {
        if self == Self::Nines { 1.0 - 10_f64.powf(-position) } else { position }
    }

    /// Returns the range of an axis that shows these positions. Limits are percentiles.
    pub(super) fn range(self, positions: impl Iterator<Item = f64>, options: AxisOptions) -> Result<(f64, f64)> {
        let top = positions.fold(1.0, f64::max) * if self == Self::Nines { 1.03 } else { 1.0 };
        options.limit((0.0, top), |percent| {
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
        let [from, to] = [range.0, range.1].map(|position| self.fraction(position));
        let round = linear_ticks((100.0 * from, 100.0 * to), 5).into_iter();
        round.filter_map(|tick| Some(Tick { value: self.place(tick.value / 100.0)?, ..tick })).collect()
    }
}

/// Draws the tables of [`analyze_measure::per_run::cdf::table`] as SVG, a panel for each label, a line for each run and phase.
///
/// `references` are, for each run that has no `before` of its own, the baselines that it is compared with (results of
/// [`analyze_measure::per_run::cdf::geometric_mean`]), drawn in grey.
pub fn draw_svg(
    runs: &[PlottedRun<DataFrame>],
    references: &[Option<DataFrame>],
    scale: Scale,
    figure: &Figure,
) -> Result<Picture> {
    let all = runs.iter().zip(references).map(|(run, reference)| RunCurves::new(run, reference.as_ref(), scale));
    let all = all.collect::<Result<Vec<_>>>()?;
    let mut description = format!("Response time distributions for {}.", figure.subject);
    for RunCurves { run, phases, .. } in &all {
        description += &format!(" {}", run.described());
        description.extend(PHASES.iter().filter_map(|(phase, _)| phases.get(phase)?.describe(phase)));
    }
    let mut heading = Heading::from_runs("Latency distribution", runs, description, figure);
    for (phase, pen) in PHASES {
        let is_drawn = all.iter().any(|curves| curves.phases.contains_key(phase));
        heading = heading.key_if(is_drawn, pen.swatch(), if phase == "all" { "whole run" } else { phase });
    }
    let has_reference = all.iter().any(|curves| curves.reference.is_some());
    let heading = heading.key_if(has_reference, REFERENCE.swatch(), "baselines (geometric mean)");
    let experiments = group_by_key(all.iter().map(|curves| (&curves.run.experiment, curves)));
    let names: Vec<_> = experiments.iter().map(|(_, repeats)| name_panel(repeats)).collect();
    let graphs = experiments.iter().map(|(_, repeats)| describe_graph(repeats, scale)).collect();
    LinePlot::new(Arrangement::by_family(&names, figure), XAxis::ResponseTime, graphs, figure)?.draw(heading, CAPTION)
}

struct RunCurves<'a> {
    run: &'a PlottedRun<DataFrame>,
    phases: BTreeMap<&'a str, Curve>,
    reference: Option<Curve>,
}

impl<'a> RunCurves<'a> {
    fn new(run: &'a PlottedRun<DataFrame>, reference: Option<&DataFrame>, scale: Scale) -> Result<Self> {
        let mut phases = read_curves(&run.table, scale)?;
        // The whole run is drawn only if it has no parts.
        if phases.len() > 1 {
            phases.remove("all");
        }
        let reference = match reference {
            Some(table) if !run.windows_s.is_empty() => read_curves(table, scale)?.remove("all"),
            _ => None,
        };
        Ok(Self { run, phases, reference })
    }
}

fn describe_graph(repeats: &[&RunCurves<'_>], scale: Scale) -> Graph {
    let mut graph = Graph::new(Measure::Percentile(scale));
    // Repeats share their baselines, unless several machines made them.
    for points in distinct(repeats.iter().flat_map(|curves| &curves.reference).map(|curve| &curve.points)) {
        graph.add_path(REFERENCE, points);
    }
    // The time of the fault lies on top.
    let mut phases = PHASES;
    phases.sort_by_key(|(phase, _)| *phase == "during");
    for (phase, pen) in phases {
        for curves in repeats {
            let Some(curve) = curves.phases.get(phase) else { continue };
            curve.add_to(&mut graph, phase, if repeats.len() > 1 { Pen { width: 1.0, ..pen } } else { pen });
            if curves.run.has_changes() {
                graph.add_mark(Mark::ChangedRun, curve.end(), pen.colour);
            }
        }
    }
    graph
}

fn name_panel<'a>(repeats: &[&RunCurves<'a>]) -> PanelName<'a> {
    let due = PHASES.iter().filter_map(|(phase, _)| {
        repeats.iter().filter_map(|curves| Some(curves.phases.get(phase)?.operations)).reduce(|a, b| a + b)
    });
    let total = compact_count(due.clone().sum());
    let by_phase = due.map(compact_count).collect::<Vec<_>>().join("/");
    let runs: Vec<_> = repeats.iter().map(|curves| curves.run).collect();
    let count = counted_runs(&runs);
    PanelName::new(&runs, vec![format!("{count}, n = {by_phase}"), format!("{count}, n = {total}"), count])
}

/// log10 of milliseconds against the position of the share.
type Point = (f64, f64);

/// One distribution.
#[derive(Default)]
pub(super) struct Curve {
    pub(super) points: Vec<Point>,
    /// Operations that were due; 0 if that is not known.
    operations: u64,
    /// The first share that falls among the failed operations.
    failed_from: Option<f64>,
    /// The usual percentiles, with their values as text.
    named: Vec<(Point, String)>,
}

impl Curve {
    /// Takes ascending shares with their milliseconds, which failed operations lack.
    pub(super) fn new(quantiles: &[(f64, Option<f64>)], scale: Scale) -> Self {
        let mut curve = Self::default();
        quantiles.iter().for_each(|&(fraction, value_ms)| curve.push(fraction, value_ms, scale));
        curve
    }

    fn push(&mut self, fraction: f64, value_ms: Option<f64>, scale: Scale) {
        let Some(value_ms) = value_ms else {
            self.failed_from.get_or_insert(fraction);
            return;
        };
        let Some(position) = scale.place(fraction) else { return };
        self.points.push((log_ms(value_ms), position));
        if let Some((_, name)) = NAMED[..4].iter().find(|(named, _)| *named == fraction) {
            self.named.push((self.end(), format!("{name} {value_ms:.3} ms")));
        }
    }

    /// If all requests failed, the curve ends in the lower right corner.
    fn end(&self) -> Point {
        self.points.last().copied().unwrap_or((f64::INFINITY, 0.0))
    }

    pub(super) fn add_to(&self, graph: &mut Graph, name: &str, pen: Pen) {
        graph.add_path(pen, &self.points);
        for (point, text) in &self.named {
            graph.add_hint(*point, format!("{name}: {text}"));
        }
        if self.failed_from.is_some() {
            graph.add_mark(Mark::RestFailed, self.end(), pen.colour);
        }
    }

    fn describe(&self, phase: &str) -> Option<String> {
        let end = self.failed_from.map(|share| format!("no response above p{:.2}", share * 100.0));
        let texts: Vec<String> = self.named.iter().map(|(_, text)| text.clone()).chain(end).collect();
        (self.operations > 0)
            .then(|| format!(" {phase} ({} operations): {}.", grouped(self.operations), texts.join(", ")))
    }
}

/// Returns the response times of all operations that were due, by phase.
pub(super) fn read_curves(table: &DataFrame, scale: Scale) -> Result<BTreeMap<&str, Curve>> {
    let total = total_kind(table)?;
    let kinds = table.column("kind")?.str()?;
    let values_ms = table.column("response_due_ms")?.f64()?;
    // The mean over baselines is one of whole runs, and does not count operations.
    let phases = table.column("phase").and_then(Column::str).ok();
    let operations = table.column("operations").and_then(Column::u64).ok();
    let mut curves: BTreeMap<&str, Curve> = BTreeMap::new();
    for (row, fraction) in table.column("fraction")?.f64()?.into_no_null_iter().enumerate() {
        let phase = phases.and_then(|column| column.get(row)).unwrap_or("all");
        let is_drawn = PHASES.iter().any(|(drawn, _)| *drawn == phase);
        if is_drawn && kinds.get(row) == Some(total) {
            let curve = curves.entry(phase).or_default();
            curve.operations = operations.and_then(|column| column.get(row)).unwrap_or(0);
            curve.push(fraction, values_ms.get(row), scale);
        }
    }
    Ok(curves)
}
