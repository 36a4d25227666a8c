//! The rows of the table: one for each placement.

use analyze_measure::model::{Analysis, Pooling, ids};
use analyze_measure::table_row::table_row;
use findings::agreement::EffectComparison;
use findings::design::{RatioTo, with_details};
use findings::recording::Study;
use findings::{Answer, Finding, IntervalKind, MARGIN, Quantity};
use run_folder::manifest::Role;
use run_folder::spec::{Attachment, ClientPlace, Direction, Peer, Scope, Target};

use super::{Clients, Group, groups, healthy_group};
use crate::effects::delta::first_bound;
use crate::effects::judge;
use crate::effects::repeats::{count_leader_changes, run_names};

/// The latencies of the table.
pub const TIMES: [Quantity; 2] = [Quantity::MEDIAN, Quantity::P99];

table_row! {
    /// The effect on clients of one placement.
    pub struct PlacementRow {
        label: Vec<String>, "text", "the runs' labels, comma-separated";
        sweep: Option<String>, "text", "sweep id; null outside a sweep";
        fault: String, "text", "the injected fault, such as 'delay 20ms'";
        target: Target, "text", "the fault's requested target, such as leader";
        attachment: Attachment, "text", "the members that clients send requests to; 'target' means the slow member";
        runs: u64, "count", "number of repeats pooled; runs with a leader change have separate rows";
        leader_changes: u64, "count", "total leader changes in these runs";
        ops_per_s_ratio: Option<f64>, "factor", "throughput during the fault, divided by that without it";
        response_due_bound_from: Option<&'static str>, "text", "p50 or p99, if from it on values and ratios are lower bounds";
        interval: Option<IntervalKind>, "text", "what the intervals cover, if there are any: between-run or within-run";
        #[wide] run_role: Role, "text", "experiment, or control (no effect expected)";
        #[wide] compared: RatioTo, "text", "during/before, or during/baseline for a whole-run fault";
        #[wide] healthy_attachment: Option<Attachment>, "text",
            "the healthy members used for comparison; only in rows for clients of the slow member";
        #[wide] run_names: Vec<String>, "text", "names of the runs, comma-separated";
        ..times: [PlacedTime; "{metric}" in TIMES];
    }
    unprinted {
        /// The fault, with what tells the runs from others with that fault.
        title: String,
        /// The affected traffic, for a fault on packets.
        scope: Option<Scope>,
        /// Its other end, if it is limited to one.
        peer: Option<Peer>,
        /// Its direction.
        direction: Option<Direction>,
        /// Where clients connect from.
        client_at: ClientPlace,
        /// The finding about throughput.
        throughput: Finding,
    }
}

table_row! {
    /// A latency under the fault.
    pub struct PlacedTime {
        value as "{metric}": Option<f64>, "ms", "the response time during the fault; geometric mean over repeats";
        ratio as "{metric}_ratio": Option<f64>, "factor", "that time divided by its value without the fault";
        ratio_low as "{metric}_ratio_low": Option<f64>, "factor", "lower end of the ratio's interval, as in delta";
        ratio_high as "{metric}_ratio_high": Option<f64>, "factor", "upper end of that interval";
        answer as "{metric}_answer": Answer, "text", "the verdict's answer; delta has its reason";
        times_healthy as "{metric}_times_healthy": Option<f64>, "factor",
            "for clients of the slow member: their ratio, divided by the ratio for clients of a healthy member";
        #[wide] times_healthy_low as "{metric}_times_healthy_low": Option<f64>, "factor",
            "lower 95 % confidence limit of that factor";
        #[wide] times_healthy_high as "{metric}_times_healthy_high": Option<f64>, "factor",
            "upper 95 % confidence limit of that factor";
    }
    unprinted {
        /// Where the numbers come from.
        finding: Finding,
        /// What the interval of `times_healthy` covers.
        times_healthy_interval: Option<IntervalKind>,
    }
}

impl PlacementRow {
    /// Returns the latency that is one of [`TIMES`].
    pub fn time(&self, metric: Quantity) -> &PlacedTime {
        &self.times[TIMES.iter().position(|known| *known == metric).expect("the table has this metric")]
    }

    fn new(group: &Group<'_>, healthy: Option<&Group<'_>>, study: &Study<'_>, analysis: &Analysis) -> Self {
        let Group { placement, runs, .. } = group;
        let effects = judge(study, analysis, runs, Pooling::Repeats);
        let times = TIMES.map(|metric| {
            let sides = healthy.map(|healthy| [healthy, group].map(|side| study.effect(&ids(&side.runs), metric)));
            PlacedTime::new(effects.during(metric), sides.map(|sides| EffectComparison::new(sides.each_ref(), MARGIN)))
        });
        let throughput = effects.during(Quantity::THROUGHPUT);
        let fault = &placement.fault;
        let is_on_packets = fault.effect.is_on_packets();
        let mut label: Vec<String> = runs.iter().map(|run| run.factors.label.clone()).collect();
        label.dedup();
        Self {
            label,
            sweep: runs[0].factors.sweep.clone(),
            fault: fault.in_words(),
            target: fault.target.clone(),
            attachment: placement.attachment.clone(),
            runs: runs.len() as u64,
            leader_changes: count_leader_changes(runs),
            ops_per_s_ratio: throughput.known_ratio().map(|ratio| ratio.value),
            response_due_bound_from: first_bound(
                TIMES.into_iter().zip(times.iter().map(|time| time.finding.level.as_ref())),
            ),
            interval: times.iter().find_map(|time| time.finding.interval_kind()),
            run_role: runs[0].factors.role,
            compared: runs[0].ratio_to(),
            healthy_attachment: healthy.map(|healthy| healthy.placement.attachment.clone()),
            run_names: run_names(runs),
            times,
            title: with_details(&fault.in_words(), &group.differences),
            scope: is_on_packets.then_some(fault.scope),
            peer: fault.peer.clone(),
            direction: is_on_packets.then_some(fault.direction),
            client_at: placement.client_at.clone(),
            throughput,
        }
    }
}

impl PlacedTime {
    fn new(finding: Finding, to_healthy: Option<EffectComparison>) -> Self {
        // A lower bound has no known ratio to another effect.
        let to_healthy = to_healthy.filter(|sides| sides.is_relative && !sides.are_lower_bounds[0]).unwrap_or_default();
        let [healthy, slow] = to_healthy.effects;
        let (ratio_low, ratio_high) = finding.ratio_interval().unzip();
        let (times_healthy_low, times_healthy_high) = to_healthy.interval.unzip();
        Self {
            value: finding.level.as_ref().map(|level| level.value),
            ratio: finding.known_ratio().map(|ratio| ratio.value),
            ratio_low,
            ratio_high,
            answer: finding.answer,
            times_healthy: slow.zip(healthy).map(|(slow, healthy)| slow / healthy),
            times_healthy_low,
            times_healthy_high,
            times_healthy_interval: to_healthy.interval_kind,
            finding,
        }
    }
}

/// Returns the effect on clients, in reading order.
pub fn rows(analysis: &Analysis) -> Vec<PlacementRow> {
    let groups = groups(analysis);
    let study = analysis.study();
    let rows = groups.iter().map(|group| {
        let healthy = if group.is_steady_at(Clients::Slow) { healthy_group(group, &groups) } else { None };
        PlacementRow::new(group, healthy, &study, analysis)
    });
    rows.collect()
}
