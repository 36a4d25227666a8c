//! The rows of the table: one for each placement, kind of operation and comparison.

use analyze_measure::model::Analysis;
use analyze_measure::per_run::metric::Metric;
use analyze_measure::table_row::table_row;
use findings::Estimate;
use findings::design::with_details;
use polars::prelude::*;
use run_folder::manifest::Role;
use run_folder::spec::{Attachment, ClientPlace, Direction, Peer, Scope, Target};

use super::{Clients, Group, METRICS, groups, healthy_group};
use crate::effects::comparison::{Bounds, Compared, IntervalKind, Repeats, is_within};

table_row! {
    /// The effect on clients of one placement.
    pub struct Placed {
        sweep: Option<String>, "text", "sweep id; null outside a sweep";
        label: Vec<String>, "text", "the runs' labels, comma-separated";
        role: Role, "text", "experiment, or control (no effect expected)";
        fault: String, "text", "the injected fault, such as 'delay 20ms'";
        fault_value: Option<f64>, "number",
            "fault strength: ms for delay and fsync, Mbit/s for rate, otherwise percent; null if not applicable";
        target: Target, "text", "the fault's requested target, such as leader";
        scope: Option<Scope>, "text",
            "affected traffic: all, peers or clients; null for non-network faults";
        peer: Option<Peer>, "text",
            "the peer whose traffic the fault was limited to, if any";
        direction: Option<Direction>, "text",
            "egress, ingress or both, seen from the target; null for non-network faults";
        attachment: Attachment, "text",
            "the members that clients send requests to; 'target' means the slow member";
        clients_ask: Clients, "text", "whether clients use the slow member, healthy members, or all in turn";
        client_at: ClientPlace, "text", "where clients connect from: own (a separate network), host or a member's name";
        kind: String, "text", "operation kind, such as put";
        compared: Compared, "text", "phases compared: during/before, or during/baseline for a whole-run fault";
        runs: u64, "count", "number of repeats pooled; runs with a leader change have separate rows";
        run_names: Vec<String>, "text", "names of the runs, comma-separated";
        leader_changes: u64, "count", "total leader changes in these runs";
        baselines: Option<u64>, "count",
            "number of baseline (fault-free) runs used; null when comparing phases within a run";
        interval: Option<IntervalKind>, "text",
            "confidence interval type, if any: between-run, or within-run with only one run or baseline";
        ok: u64, "count", "acknowledged operations during the fault";
        not_ok_share: Option<f64>, "share",
            "share of the scheduled operations during the fault that were not acknowledged; pooled over repeats";
        not_ok_share_reference: Option<f64>, "share",
            "share of unacknowledged operations before the fault, or in the baselines";
        ..effects: [PlacedEffect; "{metric}" in METRICS];
        ..bounds: Bounds;
    }
    unprinted {
        /// The fault, with what tells the runs from others with that fault.
        title: String,
        /// Whether it covers all requests of its runs.
        is_total: bool,
    }
}

table_row! {
    /// A metric under the fault and without it.
    #[derive(Copy, Default)]
    pub struct PlacedEffect {
        value as "{metric}": Option<f64>, "as its name says",
            "the metric during the fault; geometric mean over repeats";
        reference as "{metric}_reference": Option<f64>, "as its name says",
            "the metric before the fault, or in the baselines";
        ratio as "{metric}_ratio": Option<f64>, "factor",
            "the metric divided by its no-fault value, geometric mean over runs; null if any is missing, or all are 0";
        ratio_low as "{metric}_ratio_low": Option<f64>, "factor", "lower 95 % confidence limit of the ratio";
        ratio_high as "{metric}_ratio_high": Option<f64>, "factor", "upper 95 % confidence limit of the ratio";
        noise as "{metric}_noise": Option<f64>, "factor",
            "normal variation: the largest ratio seen without a real fault";
        within_noise as "{metric}_within_noise": Option<bool>, "yes/no", "whether the ratio is within normal variation";
        estimate: Option<Estimate>;
    }
}

table_row! {
    /// The effect on clients of one placement and, for those at the slow member, how much larger it is than on clients
    /// at healthy members.
    pub struct PlacementRow {
        placed: Placed;
        healthy_attachment: Option<Attachment>, "text",
            "the healthy members used for comparison; only in rows for clients of the slow member";
        times_healthy_interval: Option<IntervalKind>, "text",
            "confidence interval type, if any: between-run, or within-run if either client group has only one run or \
             baseline";
        ..times_healthy: [TimesHealthy; "{metric}" in METRICS];
    }
}

table_row! {
    /// The ratio of a metric by that of clients at healthy members.
    #[derive(Copy, Default)]
    pub struct TimesHealthy {
        times as "{metric}_times_healthy": Option<f64>, "factor",
            "the fault's effect (ratio) on clients of the slow member, divided by its effect on clients of healthy \
             members";
        low as "{metric}_times_healthy_low": Option<f64>, "factor",
            "lower 95 % confidence limit of the slow-to-healthy ratio";
        high as "{metric}_times_healthy_high": Option<f64>, "factor",
            "upper 95 % confidence limit of the slow-to-healthy ratio";
    }
}

impl Placed {
    /// Returns the effect on one of [`METRICS`].
    pub fn effect(&self, metric: Metric) -> PlacedEffect {
        self.effects[METRICS.iter().position(|known| *known == metric).expect("the table has this metric")]
    }

    /// Whether the ratio of a metric is only a lower bound.
    pub fn is_at_least(&self, metric: Metric) -> bool {
        self.effect(metric).estimate.is_some_and(|ratio| ratio.is_lower_bound)
    }

    /// Whether enough operations support the ratio of a metric.
    pub fn is_supported(&self, metric: Metric) -> bool {
        self.effect(metric).estimate.is_none_or(|ratio| ratio.is_supported)
    }
}

impl PlacedEffect {
    /// Returns the 95 % interval of the ratio.
    pub fn ratio_interval(&self) -> Option<(f64, f64)> {
        self.ratio_low.zip(self.ratio_high)
    }
}

/// Returns the effect on clients, in reading order.
pub fn rows(analysis: &Analysis) -> PolarsResult<Vec<PlacementRow>> {
    let groups = groups(analysis)?;
    Ok(groups.iter().map(|group| row(group, healthy_group(group, &groups), analysis)).collect())
}

fn row(group: &Group<'_>, healthy: Option<&Group<'_>>, analysis: &Analysis) -> PlacementRow {
    let placed = placed(group, analysis);
    let Some(healthy) = healthy.filter(|_| group.is_steady_at(Clients::Slow)) else {
        let times_healthy = [TimesHealthy::default(); METRICS.len()];
        return PlacementRow { placed, healthy_attachment: None, times_healthy_interval: None, times_healthy };
    };
    let times_healthy = std::array::from_fn(|metric| {
        // A lower bound has no known ratio to another effect.
        let is_known = !healthy.repeats.is_lower_bound(METRICS[metric]);
        let logs = group.logs[metric].as_ref().zip(healthy.logs[metric].as_ref()).filter(|_| is_known);
        logs.map_or_else(TimesHealthy::default, |(own, other)| {
            let times = own.minus(other);
            let (low, high) = times.interval().filter(|_| !group.repeats.is_lower_bound(METRICS[metric])).unzip();
            TimesHealthy { times: Some(times.difference.exp()), low: low.map(f64::exp), high: high.map(f64::exp) }
        })
    });
    let is_between = [group, healthy].iter().all(|group| group.interval() == Some(IntervalKind::BetweenRun));
    let interval = if is_between { IntervalKind::BetweenRun } else { IntervalKind::WithinRun };
    PlacementRow {
        placed,
        healthy_attachment: Some(healthy.placement.attachment.clone()),
        times_healthy_interval: times_healthy.iter().any(|times| times.low.is_some()).then_some(interval),
        times_healthy,
    }
}

fn placed(group: &Group<'_>, analysis: &Analysis) -> Placed {
    let repeats = &group.repeats;
    let first = repeats.first();
    let fault = &group.placement.fault;
    let (not_ok_share, not_ok_share_reference) = group.not_ok_shares();
    let is_on_packets = fault.effect.is_on_packets();
    let mut label: Vec<String> = repeats.0.iter().map(|repeat| repeat.run.factors.label.clone()).collect();
    label.dedup();
    Placed {
        sweep: first.run.factors.sweep.clone(),
        label,
        role: first.run.factors.role,
        fault: fault.in_words(),
        fault_value: first.run.factors.value,
        target: fault.target.clone(),
        scope: is_on_packets.then_some(fault.scope),
        peer: fault.peer.clone(),
        direction: is_on_packets.then_some(fault.direction),
        attachment: group.placement.attachment.clone(),
        clients_ask: group.placement.clients,
        client_at: group.placement.client_at.clone(),
        kind: first.kind().to_owned(),
        compared: first.compared,
        runs: repeats.0.len() as u64,
        run_names: repeats.names(),
        leader_changes: repeats.leader_changes(),
        baselines: repeats.baselines(),
        interval: group.interval(),
        ok: repeats.0.iter().map(|run| run.changed.ok).sum(),
        not_ok_share,
        not_ok_share_reference,
        effects: METRICS.map(|metric| effect(repeats, metric, analysis)),
        bounds: Bounds::new(repeats),
        title: with_details(&fault.in_words(), &group.differences),
        is_total: first.is_total(),
    }
}

fn effect(repeats: &Repeats<'_>, metric: Metric, analysis: &Analysis) -> PlacedEffect {
    let estimate = repeats.estimate(metric).filter(|ratio| ratio.value > 0.0);
    let (ratio_low, ratio_high) = estimate.and_then(Estimate::closed_interval).unzip();
    let noise = repeats.first().noise(analysis, metric);
    PlacedEffect {
        value: repeats.value(metric),
        reference: repeats.reference(metric),
        ratio: estimate.map(|ratio| ratio.value),
        ratio_low,
        ratio_high,
        noise,
        within_noise: is_within(estimate, noise),
        estimate,
    }
}
