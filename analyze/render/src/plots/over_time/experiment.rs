//! Combines the repeats of an experiment into a panel of the default plot.

use analyze_measure::per_run::latency::LatencyRow;
use findings::over_time::align;
use findings::text::numbers;
use findings::text::phrases::in_some_runs;
use findings::{GROUP_REQUESTS_MIN, Level, Unit};

use super::{BASELINE, BASELINE_TAIL, DEADLINE, MEDIAN, Run, TAIL, THROUGHPUT};
use crate::plots::canvas::GREY;
use crate::plots::latency::graphs::{P50, P99, Percentile};
use crate::plots::legend::Pen;
use crate::plots::lines::{Bin, Graph, Lane, LaneKind, Lanes, Measure, RANGE_ALPHA, Spread};
use crate::plots::marks::Mark;
use crate::plots::titles::PanelName;
use crate::plots::{Figure, baselines, counted, distinct, throughput};

/// The median of all requests already shows a group with a larger share of them.
const GROUP_SHARE_MAX: f64 = 0.6;

/// Requests that fared differently from most.
pub(super) struct RequestGroup {
    pub(super) name: String,
    latency: Spread,
    pub(super) throughput: Spread,
}

pub(super) struct Experiment<'a> {
    /// Either all or none of them have a leader change.
    pub(super) runs: Vec<&'a Run>,
    /// Empty if the runs have a time before their fault.
    pub(super) baselines: Vec<&'a Run>,
    pub(super) groups: Vec<RequestGroup>,
    /// Failed requests per second, where there are any. It is the mean of the runs, so that none goes unseen.
    pub(super) failure_rates: Vec<Bin>,
}

impl<'a> Experiment<'a> {
    pub(super) fn new(runs: Vec<&'a Run>) -> Self {
        let rows = runs.iter().flat_map(|run| run.completed(&run.table.latency));
        let rates = align(rows.map(|row| (row.span_s(), Some(row.failed as f64 / row.bin.length_s))));
        let means = rates.iter().map(|bin| Bin { span_s: bin.span_s, value: bin.mean() });
        Self {
            baselines: if runs[0].has_whole_run_fault { baselines(&runs) } else { Vec::new() },
            groups: find_groups(&runs),
            failure_rates: means.filter(|bin| bin.value > 0.0).collect(),
            runs,
        }
    }

    pub(super) fn latency_graph(&self, figure: &Figure, group_pen: impl Fn(&str) -> Pen) -> Graph {
        let first = self.runs[0];
        let mut graph = Graph::over_time(Measure::Latency, &self.runs);
        for fault in
            first.faults.iter().filter(|fault| fault.windows_s.iter().any(|&span_s| figure.range.overlaps(span_s)))
        {
            let lane = Lane::periods("", Pen::solid(GREY, 1.0), &fault.windows_s);
            graph.lanes.extend(Lanes::new(LaneKind::Periods(fault.name.clone()), vec![lane]));
        }
        graph.add_named_line("baseline p99", BASELINE_TAIL, &spread(&self.baselines, P99).median);
        graph.add_named_line("baseline", BASELINE, &spread(&self.baselines, P50).median);
        graph.add_spread("p99", TAIL, RANGE_ALPHA, &spread(&self.runs, P99));
        graph.add_spread("median", MEDIAN, RANGE_ALPHA, &spread(&self.runs, P50));
        for group in &self.groups {
            graph.add_spread(&group.name, group_pen(&group.name), RANGE_ALPHA, &group.latency);
        }
        if self.reaches_deadline(&graph) {
            graph.add_path(DEADLINE, &[(0.0, first.deadline_ms), (first.end_s, first.deadline_ms)]);
        }
        graph
    }

    /// Whether failures cut a line of this graph of latency off at the deadline.
    pub(super) fn reaches_deadline(&self, graph: &Graph) -> bool {
        let deadline_ms = self.runs[0].deadline_ms;
        deadline_ms > 0.0 && !self.failure_rates.is_empty() && graph.reaches(deadline_ms)
    }

    pub(super) fn throughput_graph(&self, figure: &Figure, group_pen: impl Fn(&str) -> Pen) -> Graph {
        let mut graph = Graph::over_time(Measure::Rate, &self.runs);
        graph.events.moments.clear();
        let normal = throughput::spread(self.baselines.iter().flat_map(|run| &run.table.throughput));
        graph.add_named_line("baseline", BASELINE, &normal.median);
        let rates = throughput::spread(self.runs.iter().flat_map(|run| &run.table.throughput));
        graph.add_spread("throughput", THROUGHPUT, 0.7 * RANGE_ALPHA, &rates);
        for group in &self.groups {
            graph.add_spread("pinned clients", group_pen(&group.name), 0.7 * RANGE_ALPHA, &group.throughput);
        }
        graph.failure_rates.clone_from(&self.failure_rates);
        // A mean over the whole fault would misdescribe a part of the run.
        if !figure.range.is_zoomed() {
            graph.remark = self.describe_shortfall();
        }
        graph
    }

    /// `all` has the runs of all panels.
    pub(super) fn name(&self, all: &[Run]) -> PanelName<'a> {
        let first = self.runs[0];
        let name = PanelName::new(&self.runs, self.describe_results());
        let placements = distinct(all.iter().filter(|run| run.factors.fault.is_some()).map(|run| &run.table.clients));
        let is_apart =
            first.has_changes() && all.iter().any(|run| run.experiment == first.experiment && !run.has_changes());
        let mut details: Vec<String> = name.details.into_iter().collect();
        let harms = first.table.other_harms.iter();
        details.extend(
            harms.map(|(quantity, level)| format!("{}: {}", quantity.title(), numbers::level(*quantity, level))),
        );
        details.extend((placements.len() > 1).then(|| first.table.clients.clone()));
        let is_untimed = first.factors.is_imported && first.factors.fault.is_some() && first.windows_s.is_empty();
        details.extend(is_untimed.then(|| "time of the fault unknown".to_owned()));
        let is_disturbed = self.runs.iter().any(|run| run.table.is_disturbed);
        details.extend((is_disturbed && self.runs.len() < all.len()).then(|| "machine disturbed".to_owned()));
        details.extend(is_apart.then(|| "leader changed".to_owned()));
        PanelName { details: (!details.is_empty()).then(|| details.join(", ")), ..name }
    }

    /// States the overview's p99 and share of failures, in wordings from long to short.
    fn describe_results(&self) -> Vec<String> {
        // The overview counts the requests that were cut off as failed.
        let cut_off: u64 = self.runs.iter().filter_map(|run| count_cut_off(run)).sum();
        if cut_off > 0 {
            return vec![format!("interrupted, {} cut off", counted(cut_off, "request"))];
        }
        let first = self.runs[0];
        let p99 = first.table.p99.as_ref().map(|level| {
            if level.has_failed_early() {
                "p99 undefined".to_owned()
            } else {
                format!("p99 {}{} ms", bound(level), numbers::milliseconds(level.value))
            }
        });
        let failed = first.table.failed_share.as_ref().map_or("failures unknown".to_owned(), |level| {
            format!("{}{} failed", bound(level), numbers::value(Unit::Share, level.value))
        });
        let results = p99.into_iter().chain([failed]).collect::<Vec<_>>().join(", ");
        let phase = if first.windows_s.is_empty() { "whole run" } else { "during the fault" };
        let runs = if self.runs.len() > 1 { format!("{}; ", counted(self.runs.len(), "run")) } else { String::new() };
        vec![format!("{runs}{phase}: {results}"), format!("{runs}{results}"), results]
    }

    /// Says how much of a fixed rate was answered if throughput was lost, in a long and a short wording.
    fn describe_shortfall(&self) -> Vec<String> {
        let Some((rate, lost)) = self.runs[0].table.achieved_rate.as_deref().and_then(Level::lost_rate) else {
            return Vec::new();
        };
        let runs = in_some_runs(lost, self.runs.len());
        vec![format!("answered {rate}/s{runs}"), format!("{rate}/s{runs}")]
    }
}

/// Counts the interrupted requests, unless all of them were due after the fault.
fn count_cut_off(run: &Run) -> Option<u64> {
    let requests = run.interrupted?;
    run.windows_s.last().is_none_or(|&(_, to_s)| requests.first_due_s < to_s).then_some(requests.count)
}

fn bound(level: &Level) -> &'static str {
    if level.is_lower_bound() { Mark::LowerBound.symbol() } else { "" }
}

fn spread(runs: &[&Run], percentile: Percentile) -> Spread {
    Spread::new(runs.iter().flat_map(|run| bridge_stalls(run.completed(&run.table.latency), percentile)))
}

/// Clients that all wait send nothing. Their line goes on at the time that they waited, so that a stall is no gap.
fn bridge_stalls(rows: &[LatencyRow], percentile: Percentile) -> Vec<((f64, f64), Option<f64>)> {
    let mut values = Vec::new();
    let mut slowest_ms = None;
    let mut in_flight_until_s = 0.0;
    for row in rows {
        let times = &row.response_due;
        let is_stalled = times.max_ms.is_none() && row.bin.from_s < in_flight_until_s;
        values.push((row.span_s(), if is_stalled { slowest_ms } else { percentile(times) }));
        if let Some(max_ms) = times.max_ms
            && row.bin.from_s + max_ms / 1e3 > in_flight_until_s
        {
            slowest_ms = Some(max_ms);
            in_flight_until_s = row.bin.from_s + max_ms / 1e3;
        }
    }
    values
}

fn find_groups(runs: &[&Run]) -> Vec<RequestGroup> {
    let Some(split) = &runs[0].table.split else { return Vec::new() };
    let (name, percentile) = if split.is_in_tail { ("p99", P99) } else { ("median", P50) };
    let counts =
        split.sides.each_ref().map(|side| side.latency.iter().map(|bin| bin.ok + bin.failed).sum::<u64>() as f64);
    let sides = (0..2).filter(|&side| split.is_in_tail || counts[side] <= GROUP_SHARE_MAX * (counts[0] + counts[1]));
    let groups = sides.map(|side| {
        let repeats = runs.iter().filter_map(|run| Some((run, &run.table.split.as_ref()?.sides[side])));
        let measured = repeats.clone().filter(|(run, side)| count_during(run, &side.latency) >= GROUP_REQUESTS_MIN);
        let times = measured.flat_map(|(run, side)| bridge_stalls(run.completed(&side.latency), percentile));
        RequestGroup {
            name: format!("{name} of {}", split.sides[side].name),
            latency: Spread::new(times),
            throughput: throughput::spread(repeats.flat_map(|(_, side)| &side.throughput)),
        }
    });
    groups.filter(|group| !(group.latency.median.is_empty() && group.throughput.median.is_empty())).collect()
}

/// Counts the requests in the bins that overlap a fault, or in all bins of a run without one.
fn count_during(run: &Run, bins: &[LatencyRow]) -> u64 {
    let during = bins.iter().filter(|bin| {
        let (from_s, to_s) = bin.span_s();
        run.windows_s.is_empty() || run.windows_s.iter().any(|&(start_s, end_s)| start_s < to_s && from_s < end_s)
    });
    during.map(|bin| bin.ok + bin.failed).sum()
}
