//! Everything that one entry of the legend has in one panel.

use findings::design::group;
use run_folder::spec::Pacing;

use super::Chart;
use super::legend::Pen;
use crate::Result;
use crate::plots::canvas::{Anchor, Canvas, Font};
use crate::plots::panels::{Panel, TICK};
use crate::plots::{DAGGER, FaultPeriod, LeaderChange, PlottedRun};
use crate::tables::repeats::{AlignedBin, Repeats};

/// The axis of throughput ends at this multiple of the offered rate, so that a burst does not flatten a fall.
const RATE_FACTOR_MAX: f64 = 1.6;
/// A fault is in force up to this long after the bound of a bin at which it was due.
const EDGE_TOLERANCE_S: f64 = 0.05;

/// A value in a span of time.
#[derive(Clone, Copy)]
pub(in crate::plots) struct Bin {
    pub(in crate::plots) span_s: (f64, f64),
    pub(in crate::plots) value: f64,
}

impl Bin {
    fn is_followed_by(&self, next: &Self) -> bool {
        next.span_s.0 - self.span_s.1 < 1e-6
    }

    fn middle(&self) -> (f64, f64) {
        (f64::midpoint(self.span_s.0, self.span_s.1), self.value)
    }
}

/// One stroke of a line.
#[derive(Clone)]
pub(in crate::plots) enum Trace {
    OverTime(Vec<Bin>),
    /// A run that is drawn apart from its repeats, because its leader changed.
    Apart(Vec<Bin>),
    Distribution {
        points: Vec<(f64, f64)>,
        has_failures: bool,
    },
}

#[derive(Clone)]
pub(in crate::plots) struct Line {
    pub(in crate::plots) name: String,
    pub(in crate::plots) pen: Pen,
    pub(in crate::plots) traces: Vec<Trace>,
    /// The lowest and the highest run in each bin; empty without a band.
    pub(in crate::plots) range: [Vec<Bin>; 2],
    /// The share of failed requests, in the bins that have any.
    pub(in crate::plots) failures: Vec<Bin>,
    pub(super) runs: usize,
    /// The fault periods of each run. One that lasts until the run ends has no end.
    pub(super) windows_s: Vec<Vec<(f64, f64)>>,
    /// Of the first run.
    pub(super) faults: Vec<FaultPeriod>,
    pub(super) leader_changes: Vec<LeaderChange>,
    pub(in crate::plots) end_s: f64,
    /// A higher throughput is a backlog that drains, and does not stretch the axis.
    pub(super) burst_from: f64,
}

impl Line {
    /// Creates a line with the events of its runs, and without values.
    pub(in crate::plots) fn new<T>(name: &str, pen: Pen, runs: &[&PlottedRun<T>]) -> Self {
        Self {
            name: name.to_owned(),
            pen,
            traces: Vec::new(),
            range: Default::default(),
            failures: Vec::new(),
            runs: runs.len(),
            windows_s: runs.iter().map(|run| open_ended_windows(run)).collect(),
            faults: runs.first().map_or(Vec::new(), |run| run.faults.clone()),
            leader_changes: runs.iter().flat_map(|run| run.leader_changes.clone()).collect(),
            end_s: runs.iter().map(|run| run.end_s).fold(0.0, f64::max),
            burst_from: runs.iter().map(|run| burst_from(run)).fold(0.0, f64::max),
        }
    }

    /// Adds the median of repeats, and their range if there are several.
    pub(in crate::plots) fn with_repeats(mut self, bins: Vec<AlignedBin>) -> Self {
        let mut medians = Vec::new();
        for AlignedBin { span_s, runs, values } in bins {
            let Repeats { min, median, max, .. } = Repeats::new(runs, values);
            medians.extend(median.map(|value| Bin { span_s, value }));
            if self.runs > 1 {
                self.range[0].extend(min.map(|value| Bin { span_s, value }));
                self.range[1].extend(max.map(|value| Bin { span_s, value }));
            }
        }
        self.traces.push(Trace::OverTime(medians));
        self
    }

    /// Returns all drawn values.
    pub(in crate::plots) fn points(&self) -> Vec<(f64, f64)> {
        let mut all: Vec<_> = self.range.iter().flatten().map(Bin::middle).collect();
        for trace in &self.traces {
            match trace {
                Trace::OverTime(bins) | Trace::Apart(bins) => all.extend(bins.iter().map(Bin::middle)),
                Trace::Distribution { points, .. } => all.extend(points),
            }
        }
        all
    }

    pub(in crate::plots) fn has_gaps(&self) -> bool {
        self.traces
            .iter()
            .any(|trace| matches!(trace, Trace::OverTime(bins) if bins.chunk_by(Bin::is_followed_by).count() > 1))
    }

    pub(super) fn ends_in_failures(&self) -> bool {
        self.traces.iter().any(|trace| matches!(trace, Trace::Distribution { has_failures: true, .. }))
    }

    pub(in crate::plots) fn bins(&self) -> impl Iterator<Item = &Bin> {
        self.traces.iter().flat_map(|trace| match trace {
            Trace::OverTime(bins) | Trace::Apart(bins) => &bins[..],
            Trace::Distribution { .. } => &[],
        })
    }

    /// Returns the values to show under the pointer.
    pub(in crate::plots) fn hints(&self, chart: Chart) -> impl Iterator<Item = ((f64, f64), String)> {
        self.bins().map(move |bin| (bin.span_s, format!("{}: {}", self.name, chart.format(bin.value))))
    }

    pub(in crate::plots) fn draw_range(&self, canvas: &Canvas<'_>, panel: &Panel, alpha: f64) -> Result<()> {
        let [lower, upper] =
            self.range.each_ref().map(|bins| bins.chunk_by(Bin::is_followed_by).map(|piece| self.path(piece)));
        for (lower, upper) in lower.zip(upper) {
            panel.band(canvas, &lower, &upper, self.pen.colour, alpha)?;
            panel.mark_stretches_outside(canvas, &lower, self.pen.colour)?;
            panel.mark_stretches_outside(canvas, &upper, self.pen.colour)?;
        }
        Ok(())
    }

    pub(in crate::plots) fn draw(&self, canvas: &Canvas<'_>, panel: &Panel) -> Result<()> {
        let colour = self.pen.colour;
        for trace in &self.traces {
            match trace {
                Trace::OverTime(bins) => {
                    for piece in bins.chunk_by(Bin::is_followed_by) {
                        self.pen.draw(canvas, panel, &self.path(piece))?;
                    }
                }
                Trace::Apart(bins) => {
                    let path = self.path(bins);
                    Pen { width: 0.8, ..self.pen }.draw(canvas, panel, &path)?;
                    if let Some((x, y)) = path.last().map(|&end| panel.at(end)) {
                        canvas.text((x + 2.0, y), Anchor::Left, Font { colour, ..TICK }, DAGGER)?;
                    }
                }
                Trace::Distribution { points, has_failures } => {
                    self.pen.draw(canvas, panel, points)?;
                    // If all requests failed, the cross is in the lower right corner.
                    let end = panel.at(points.last().copied().unwrap_or((f64::INFINITY, 0.0)));
                    canvas.hint_at(end, &self.name);
                    if *has_failures {
                        canvas.cross(end, 3.4, colour)?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Joins the middles of adjacent bins, with a step at each fault edge, where a slope would begin before its cause.
    fn path(&self, bins: &[Bin]) -> Vec<(f64, f64)> {
        let windows_s = self.windows_s.iter().take(1).chain(self.faults.iter().map(|fault| &fault.windows_s)).flatten();
        let mut edges_s: Vec<f64> = windows_s.flat_map(|&(from_s, to_s)| [from_s, to_s]).collect();
        edges_s.sort_by(f64::total_cmp);
        let mut path: Vec<(f64, f64)> = Vec::new();
        for &Bin { span_s: (from_s, to_s), value } in bins {
            let tolerance_s = EDGE_TOLERANCE_S.min((to_s - from_s) / 4.0);
            let next = edges_s.partition_point(|&edge_s| edge_s < from_s - tolerance_s);
            // A bin that an edge divides is drawn only from there on.
            let edge_s = edges_s.get(next).copied().filter(|&edge_s| edge_s < to_s - tolerance_s);
            match (path.last(), edge_s) {
                (None, _) => path.push((edge_s.unwrap_or(from_s), value)),
                (Some(&(_, previous)), Some(edge_s)) => path.extend([(edge_s, previous), (edge_s, value)]),
                (Some(_), None) => {}
            }
            path.push((f64::midpoint(edge_s.unwrap_or(from_s), to_s), value));
        }
        path.extend(bins.last().map(|bin| (bin.span_s.1, bin.value)));
        path
    }
}

/// Runs that stop after a number of requests differ in length, but their faults last equally long: until the end.
fn open_ended_windows<T>(run: &PlottedRun<T>) -> Vec<(f64, f64)> {
    run.windows_s.iter().map(|&(from_s, to_s)| (from_s, if to_s >= run.end_s { f64::MAX } else { to_s })).collect()
}

fn burst_from<T>(run: &PlottedRun<T>) -> f64 {
    if run.factors.condition.setup.workload.pacing == Pacing::Closed {
        return f64::INFINITY;
    }
    RATE_FACTOR_MAX * run.due() as f64 / run.end_s
}

/// Returns the fault periods of the lines' runs, without those that equal others within a tolerance.
pub(super) fn distinct_windows(lines: &[Line], tolerance_s: f64) -> Vec<Vec<(f64, f64)>> {
    let faulted = lines.iter().filter(|line| line.windows_s.iter().any(|windows_s| !windows_s.is_empty()));
    let end_s = faulted.map(|line| line.end_s).fold(0.0, f64::max);
    let runs = lines.iter().flat_map(|line| &line.windows_s).filter(|windows_s| !windows_s.is_empty());
    let runs =
        runs.map(|windows_s| windows_s.iter().map(|&(from_s, to_s)| (from_s, to_s.min(end_s))).collect::<Vec<_>>());
    let groups = group(runs, |a, b| {
        a.len() == b.len() && a.iter().zip(b).all(|(a, b)| (a.0 - b.0).abs().max((a.1 - b.1).abs()) <= tolerance_s)
    });
    groups.into_iter().map(|mut equal| equal.swap_remove(0)).collect()
}
