//! Compares the effect of a slow member on clients by where the fault is and where the clients are.
//!
//! A *placement* is a fault with its target and affected traffic, together with the location of the clients and the
//! members that they use. Runs with the same placement, workload and sweep are repeats of each other. Their ratios are
//! pooled as geometric means, and there is none where one of the runs has none; against a single baseline the interval is
//! the mean of those within the runs. Runs with a leader change have their own rows.
//!
//! How much more clients at the slow member are affected than clients at a healthy one is the ratio of two such ratios
//! from independent runs, with the interval of [`Estimate::less`].

mod rows;

use std::collections::BTreeMap;

use polars::prelude::*;
use run_folder::manifest::Role;
use run_folder::spec::{Attachment, ClientPlace, FaultSpec, Target};

use super::delta::{self, Compared, DeltaRow, IntervalKind, Measured, NOT_OK_SHARE};
use super::group_by::{group_items, join_items, keys};
use super::spread::{self, Estimate};
use super::table_row::named_enum;
use crate::load::{Listed, reading_order};
use stats::intervals::Spread;

pub use rows::{Placed, PlacedEffect, PlacementRow, TimesHealthy, rows};

/// The metrics of the table.
pub const METRICS: [&str; 5] = ["ops_per_s", "response_p50_ms", "response_p99_ms", "service_p50_ms", "service_p99_ms"];

named_enum! {
    /// Which members the clients of a run use, relative to its fault.
    pub enum Clients {
        /// Only members with the fault.
        Slow = "slow",
        /// Only members without it.
        Healthy = "healthy",
        /// All members in turn.
        All = "all",
    }
}

/// The location of the fault and of the clients of a run.
#[derive(Debug, Clone, PartialEq)]
pub struct Placement {
    /// Name of the run folder.
    pub run: String,
    /// The fault.
    pub fault: FaultSpec,
    /// The members that the clients use, as typed; `target` wherever that was the slow member.
    pub attachment: Attachment,
    /// Relation of these members to the fault.
    pub clients: Clients,
    /// Where the clients' connections start.
    pub client_at: ClientPlace,
}

impl Placement {
    /// Derives the placement from a run's manifest; `None` for a run without a fault. This function alone decides which
    /// runs are in the table.
    ///
    /// # Errors
    /// The reason why a run with a fault has no place in the table, to be printed after its name.
    pub fn of(run: &Listed) -> Result<Option<Self>, &'static str> {
        let manifest = &run.manifest;
        let Some(fault) = manifest.spec.fault.clone() else { return Ok(None) };
        if !manifest.knows("spec.fault.target") || !manifest.knows("spec.workload.attachment") {
            return Err("where its fault and its clients were is not known");
        }
        if !manifest.spec.also.is_empty() {
            return Err("has several faults");
        }
        let typed = &manifest.spec.workload.attachment;
        let member = match typed {
            Attachment::Leader => manifest.leaders.start.filter(|leader| *leader < manifest.cluster.members.len()),
            Attachment::Member(name) => manifest.cluster.members.iter().position(|member| member.name == *name),
            Attachment::RoundRobin | Attachment::Balanced | Attachment::Target | Attachment::HealthyFollower => None,
        };
        let is_hit = member.is_some_and(|member| manifest.fault_targets.contains(&member));
        let clients = match typed {
            _ if is_hit || fault.target == Target::All => Clients::Slow,
            Attachment::Target => Clients::Slow,
            Attachment::RoundRobin | Attachment::Balanced => Clients::All,
            Attachment::Leader | Attachment::Member(_) | Attachment::HealthyFollower => Clients::Healthy,
        };
        let attachment = if is_hit { Attachment::Target } else { typed.clone() };
        let client_at = manifest.spec.workload.client_at.clone();
        Ok(Some(Self { run: run.run.clone(), fault, attachment, clients, client_at }))
    }

    /// Order for reading.
    fn place(&self) -> (usize, usize, usize, [String; 3], usize, String) {
        let FaultSpec { target, scope, peer, direction, .. } = &self.fault;
        let of_target = match target {
            Target::Leader => 0,
            Target::Follower => 1,
            Target::Member(_) | Target::Used | Target::Zone { .. } => 2,
            Target::AllButLeader => 3,
            Target::All => 4,
        };
        let of_attachment = match self.attachment {
            Attachment::Target => 0,
            Attachment::HealthyFollower => 1,
            Attachment::Leader => 2,
            Attachment::Member(_) => 3,
            Attachment::RoundRobin => 4,
            Attachment::Balanced => 5,
        };
        let peer = peer.as_ref().map_or(String::new(), ToString::to_string);
        let names = [target.to_string(), peer, self.client_at.to_string()];
        (of_target, *scope as usize, *direction as usize, names, of_attachment, self.attachment.to_string())
    }
}

/// Returns the effect on a metric in these repeats, and the logarithm of its ratio, which is absent where one of the runs
/// has no ratio, or a ratio of 0. `shared` is the result of [`spread::shared`].
fn pooled(runs: &[&DeltaRow], metric: &str, shared: Option<&[Spread]>) -> (PlacedEffect, Option<Estimate>) {
    let all = |of: fn(delta::Effect) -> Option<f64>| -> Option<Vec<f64>> {
        runs.iter().map(|run| of(run.effect(metric))).collect()
    };
    let log = |of: fn(delta::Effect) -> Option<f64>| -> Option<Vec<f64>> {
        all(of)?.into_iter().map(|value| (value > 0.0).then(|| value.ln())).collect()
    };
    let mean = |values: Vec<f64>| values.iter().sum::<f64>() / values.len() as f64;
    // No narrower with several runs, because they may share a baseline.
    let within = log(|effect| effect.ratio_low).map(mean).zip(log(|effect| effect.ratio_high).map(mean));
    let estimate = log(|effect| effect.ratio).map(|logs| Estimate::of(&logs, shared, within));
    let (low, high) = estimate.as_ref().and_then(Estimate::interval).unzip();
    let log = estimate.as_ref().map(|estimate| estimate.value);
    let noise = runs[0].effect(metric).noise;
    let effect = PlacedEffect {
        value: all(|effect| effect.value).and_then(|levels| stats::geometric_mean(&levels)),
        reference: all(|effect| effect.reference).and_then(|levels| stats::geometric_mean(&levels)),
        ratio: log.map(f64::exp),
        ratio_low: low.map(f64::exp),
        ratio_high: high.map(f64::exp),
        noise,
        within_noise: log.zip(noise).map(|(log, noise)| log.abs() <= noise.ln()),
    };
    (effect, estimate)
}

struct Group<'a> {
    placement: &'a Placement,
    /// The cohort without the members that clients use: groups with the same setting can be compared.
    setting: String,
    runs: Vec<&'a DeltaRow>,
    /// Number of baselines; absent where runs are compared with themselves.
    baselines: Option<u64>,
    /// As [`pooled`] returns them, in the order of [`METRICS`].
    effects: [PlacedEffect; METRICS.len()],
    logs: [Option<Estimate>; METRICS.len()],
}

impl Group<'_> {
    fn leader_changes(&self) -> u64 {
        self.runs.iter().map(|run| run.leader_changes).sum()
    }

    /// Returns the mean share that was not acknowledged.
    fn not_ok_share(&self, of: fn(delta::Effect) -> Option<f64>) -> Option<f64> {
        let all: Vec<f64> = self.runs.iter().map(|run| of(run.effect(NOT_OK_SHARE))).collect::<Option<_>>()?;
        Some(all.iter().sum::<f64>() / all.len() as f64)
    }

    fn interval(&self) -> Option<IntervalKind> {
        // Between-run where one of them is.
        self.logs.iter().flatten().filter_map(Estimate::kind).min()
    }

    /// Whether its clients use these members, and the leader did not change.
    fn is_steady_at(&self, clients: Clients) -> bool {
        self.placement.clients == clients && self.leader_changes() == 0
    }
}

/// Returns for each group the groups that differ only in that their clients use healthy members. They are in order of
/// preference: clients at a follower before those at the leader, which is faster anyway.
fn healthy_groups<'a, 'b>(groups: &'a [Group<'b>]) -> PolarsResult<Vec<Vec<&'a Group<'b>>>> {
    let healthy: Vec<&Group<'_>> = groups.iter().filter(|group| group.is_steady_at(Clients::Healthy)).collect();
    join_items(&setting_keys(&Vec::from_iter(groups))?, &healthy, &setting_keys(&healthy)?)
}

fn setting_keys(groups: &[&Group<'_>]) -> PolarsResult<DataFrame> {
    keys!(groups, |group| {
        "setting" => group.setting.as_str(),
        "fault" => format!("{:?}", group.placement.fault),
        "client_at" => format!("{:?}", group.placement.client_at),
        "kind" => group.runs[0].kind.as_str(),
        "compared" => group.runs[0].compared.as_str(),
    })
}

/// Groups the rows of [`delta::by_run`] by placement, in reading order. Runs without a placement, such as baselines,
/// are skipped.
fn groups<'a>(
    by_run: &'a [DeltaRow],
    runs: &'a [Measured],
    placements: &'a [Placement],
) -> PolarsResult<Vec<Group<'a>>> {
    let measured: BTreeMap<&str, &Measured> = runs.iter().map(|run| (run.run.as_str(), run)).collect();
    let placements: BTreeMap<&str, &Placement> =
        placements.iter().map(|placement| (placement.run.as_str(), placement)).collect();
    let placed = by_run.iter().filter(|row| row.compared != Compared::AfterBefore).filter_map(|row| {
        let name = row.run.as_deref()?;
        Some((row, &measured.get(name)?.factors, *placements.get(name)?))
    });
    let placed: Vec<_> = placed.collect();
    let keys = keys!(placed.iter().copied(), |(row, factors, placement)| {
        "cohort" => factors.cohort.as_str(),
        "fault" => format!("{:?}", placement.fault),
        "client_at" => format!("{:?}", placement.client_at),
        "attachment" => format!("{:?}", placement.attachment),
        "clients" => placement.clients.as_str(),
        "role" => row.role.as_str(),
        "kind" => row.kind.as_str(),
        "compared" => row.compared.as_str(),
        "leader_changed" => row.leader_changes > 0,
    })?;
    let mut groups: Vec<Group<'a>> = Vec::new();
    for repeats in group_items(&placed, &keys)? {
        let (first, factors, placement) = repeats[0];
        let mut own: Vec<&DeltaRow> = repeats.iter().map(|(row, ..)| *row).collect();
        delta::leave_out_without_baseline(&mut own, |row| row.baselines != Some(0));
        let cohort = first.compared.shared_cohort(factors);
        let baselines = match cohort {
            Some(_) => first.baselines,
            None => own.iter().map(|row| row.baselines).sum(),
        };
        let (mut effects, mut logs) = ([PlacedEffect::default(); METRICS.len()], [const { None }; METRICS.len()]);
        for (at, metric) in METRICS.into_iter().enumerate() {
            let shared = spread::shared(runs, cohort, &first.kind, metric)?;
            (effects[at], logs[at]) = pooled(&own, metric, shared.as_deref());
        }
        let setting = factors.cohort_anywhere_attached();
        groups.push(Group { placement, setting, runs: own, baselines, effects, logs });
    }
    groups.sort_by(|a, b| {
        let sweep = |group: &Group<'a>| (&group.runs[0].sweep, group.runs[0].role != Role::Experiment);
        let fault = |group: &Group<'a>| group.placement.fault.effect.to_string();
        let place = |group: &Group<'a>| {
            let compared = group.runs[0].compared.as_str();
            (compared, group.setting.clone(), group.placement.place(), group.leader_changes() > 0)
        };
        let of_faults = || reading_order(&fault(a), &fault(b));
        sweep(a).cmp(&sweep(b)).then_with(of_faults).then_with(|| place(a).cmp(&place(b)))
    });
    Ok(groups)
}
