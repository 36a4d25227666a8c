//! Combines the repeats of an experiment into the lines of the default plot.

use findings::flow::Backlog;
use plotters::style::RGBColor;
use run_folder::phases::Phase;
use stats::intervals::mean;

use super::{BASELINE, FAILED, MEDIAN, P99, Run, THROUGHPUT};
use crate::plots::axis::log_ms;
use crate::plots::canvas::{GREEN, ORDERED, SERIES, Stroke};
use crate::plots::lines::legend::Pen;
use crate::plots::lines::{Bin, Line, Trace};
use crate::plots::sections::PanelTitle;
use crate::plots::throughput::align_rates;
use crate::plots::{counted, distinct, failure_counts};
use crate::tables::latency::LatencyRow;
use crate::tables::repeats::align;

const GROUP_COLOURS: [RGBColor; 5] = [ORDERED[5], GREEN, SERIES[3], RGBColor(0x7A, 0x4A, 0x12), SERIES[6]];
/// The median of all requests already shows a group with a larger share of them.
const GROUP_SHARE_MAX: f64 = 0.6;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Percentile {
    Median,
    P99,
}

impl Percentile {
    fn line<'a>(self, runs: &[&'a Run], bins: impl Fn(&'a Run) -> &'a [LatencyRow]) -> Line {
        let line = if self == Self::Median { Line::new("median", MEDIAN, runs) } else { Line::new("p99", P99, runs) };
        line.with_repeats(align(runs.iter().flat_map(|run| self.values(bins(run)))))
    }

    /// Clients that all wait send nothing. Their line goes on at the time that they waited, so that a stall is no gap.
    fn values(self, bins: &[LatencyRow]) -> Vec<((f64, f64), Option<f64>)> {
        let mut values = Vec::new();
        let mut slowest_ms = None;
        let mut in_flight_until_s = 0.0;
        for bin in bins {
            let times = bin.response_due();
            let value_ms = match self {
                _ if times.max_ms.is_none() && bin.from_s < in_flight_until_s => slowest_ms,
                Self::Median => times.p50_ms,
                Self::P99 => times.p99_ms,
            };
            values.push((bin.span_s(), value_ms.map(log_ms)));
            if let Some(max_ms) = times.max_ms
                && bin.from_s + max_ms / 1e3 > in_flight_until_s
            {
                slowest_ms = Some(max_ms);
                in_flight_until_s = bin.from_s + max_ms / 1e3;
            }
        }
        values
    }
}

pub(super) struct ExperimentLines<'a> {
    /// Either all or none of them have a leader change.
    pub(super) runs: Vec<&'a Run>,
    median: Line,
    p99: Line,
    /// The latency of requests that fared differently from most.
    pub(super) groups: Vec<Line>,
    /// The median latency without a fault, if the runs have no time before theirs.
    pub(super) baseline: Option<Line>,
    pub(super) throughput: Line,
    /// Failed requests per second, where there are any. It is the mean of the runs, so that none goes unseen.
    pub(super) failed: Line,
}

impl<'a> ExperimentLines<'a> {
    /// `all` has the runs of all panels.
    pub(super) fn new(runs: Vec<&'a Run>, all: &[Run]) -> Self {
        let rates = align_rates(runs.iter().flat_map(|run| &run.table.throughput));
        Self {
            median: Percentile::Median.line(&runs, |run| &run.table.latency),
            p99: Percentile::P99.line(&runs, |run| &run.table.latency),
            groups: group_lines(&runs),
            baseline: baseline_line(runs[0], all),
            throughput: Line::new("throughput", THROUGHPUT, &runs).with_repeats(rates),
            failed: failure_line(&runs),
            runs,
        }
    }

    /// In the order of drawing.
    pub(super) fn latencies(&self) -> impl DoubleEndedIterator<Item = &Line> {
        self.baseline.iter().chain([&self.p99, &self.median]).chain(&self.groups)
    }

    pub(super) fn has_failures(&self) -> bool {
        !self.failed.points().is_empty()
    }

    /// Returns log10 of the deadline in milliseconds, if failures cut a percentile off there.
    pub(super) fn reached_deadline(&self) -> Option<f64> {
        let deadline_ms = self.runs[0].deadline_ms;
        let deadline = log_ms(deadline_ms);
        let is_reached = self.latencies().flat_map(Line::points).any(|(_, value)| value >= deadline);
        (deadline_ms > 0.0 && is_reached && self.has_failures()).then_some(deadline)
    }

    pub(super) fn title(&self, all: &[Run]) -> PanelTitle<'a> {
        let first = self.runs[0];
        let title = PanelTitle::new(&self.runs);
        let placements = distinct(all.iter().filter(|run| run.factors.fault.is_some()).map(|run| &run.table.clients));
        let is_apart =
            first.has_changes() && all.iter().any(|run| run.experiment == first.experiment && !run.has_changes());
        let mut details: Vec<String> = title.details.into_iter().collect();
        details.extend((placements.len() > 1).then(|| first.table.clients.clone()));
        let is_untimed = first.factors.is_imported && first.factors.fault.is_some() && first.windows_s.is_empty();
        details.extend(is_untimed.then(|| "time of the fault unknown".to_owned()));
        let is_disturbed = self.runs.iter().any(|run| run.table.is_disturbed);
        details.extend((is_disturbed && self.runs.len() < all.len()).then(|| "machine disturbed".to_owned()));
        details.extend(is_apart.then(|| "leader changed".to_owned()));
        PanelTitle { details: (!details.is_empty()).then(|| details.join(", ")), ..title }
    }

    pub(super) fn failure_counts(&self) -> Vec<String> {
        let due = self.runs.iter().map(|run| run.due()).sum();
        let failed = due - self.runs.iter().map(|run| run.acknowledged()).sum::<u64>();
        if failed == 0 && !self.runs.iter().all(|run| run.table.has_all_failures) {
            return vec!["failures unknown".to_owned()];
        }
        failure_counts(self.runs.len(), failed, due)
    }

    /// Says by how much responses fell short of a fixed rate, in a long and a short wording.
    pub(super) fn describe_backlog(&self) -> Option<[String; 2]> {
        let mut backlogs: Vec<Backlog> = self.runs.iter().filter_map(|run| run.backlog).collect();
        if backlogs.iter().any(|backlog| backlog.have_waits_grown) {
            backlogs.retain(|backlog| backlog.have_waits_grown);
        }
        let backlog = Backlog::mean(backlogs.iter().copied())?;
        let runs = if backlogs.len() < self.runs.len() {
            format!(" in {}", counted(backlogs.len(), "run"))
        } else {
            String::new()
        };
        Some(if backlog.have_waits_grown {
            [format!("fell behind{runs}: answered {backlog}/s"), format!("behind{runs}: {backlog}/s")]
        } else {
            [format!("answered {backlog}/s{runs}"), format!("{backlog}/s{runs}")]
        })
    }
}

fn group_lines(runs: &[&Run]) -> Vec<Line> {
    let Some(split) = &runs[0].table.split else { return Vec::new() };
    let percentile = if split.is_in_tail { Percentile::P99 } else { Percentile::Median };
    let counts = split.bins.each_ref().map(|bins| bins.iter().map(|bin| bin.ok + bin.not_ok).sum::<u64>() as f64);
    let sides = (0..2).filter(|&side| split.is_in_tail || counts[side] <= GROUP_SHARE_MAX * (counts[0] + counts[1]));
    let lines = sides.map(|side| {
        let mut line = percentile.line(runs, |run| run.table.split.as_ref().map_or(&[], |split| &split.bins[side]));
        line.name = format!("{} of {}", line.name, split.names[side]);
        line
    });
    lines.collect()
}

/// Gives each group of requests one pen in all panels.
pub(super) fn style_groups(experiments: &mut [ExperimentLines<'_>]) {
    let names = distinct(experiments.iter().flat_map(|lines| &lines.groups).map(|line| line.name.clone()));
    for line in experiments.iter_mut().flat_map(|lines| &mut lines.groups) {
        let index = names.iter().take_while(|name| **name != line.name).count();
        let stroke = [Stroke::Dashed, Stroke::Dotted][index % 2];
        line.pen = Pen { colour: GROUP_COLOURS[index % GROUP_COLOURS.len()], stroke, width: 1.7 };
    }
}

fn baseline_line(run: &Run, all: &[Run]) -> Option<Line> {
    let name = run.baseline.as_ref()?;
    if run.windows_s.is_empty() || run.rates.iter().any(|rate| rate.phase == Phase::Before) {
        return None;
    }
    let baselines: Vec<&Run> = all.iter().filter(|other| other.experiment == *name && !other.has_changes()).collect();
    let mut line = Percentile::Median.line(&baselines, |run| &run.table.latency);
    line.name = "baseline".to_owned();
    line.pen = BASELINE;
    line.range = Default::default();
    (!baselines.is_empty()).then_some(line)
}

fn failure_line(runs: &[&Run]) -> Line {
    let bins = runs.iter().flat_map(|run| &run.table.latency);
    let rates = align(bins.map(|bin| (bin.span_s(), Some(bin.not_ok as f64 / bin.length_s))));
    let means = rates.iter().map(|bin| Bin { span_s: bin.span_s, value: mean(&bin.values) });
    let mut line = Line::new("failed", FAILED, runs);
    line.traces.push(Trace::OverTime(means.filter(|bin| bin.value > 0.0).collect()));
    line
}
