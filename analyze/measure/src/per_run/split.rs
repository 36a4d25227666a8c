//! Follows the requests that fared differently from the others over time.

use analyze_read::Result;
use analyze_read::load::{Listed, Run};
use findings::Split;
use findings::members::{Member, slow_members};
use polars::prelude::*;
use run_folder::operation::Kind;

use super::latency::{self, LatencyRow, Onsets};
use super::throughput::{self, ThroughputRow};
use super::time_bins::Bins;

const COLUMNS_NEEDED: [&str; 6] = ["kind", "endpoint", "intended_ns", "start_ns", "end_ns", "outcome"];

/// The requests that were hurt, and the others.
#[derive(Debug, Clone)]
pub struct SplitSeries {
    /// The hurt ones come first.
    pub sides: [SideSeries; 2],
    /// Whether the sides differ only in their slowest requests.
    pub is_in_tail: bool,
}

/// One side of a split over time.
#[derive(Debug, Clone)]
pub struct SideSeries {
    /// What it consists of.
    pub name: String,
    /// Its latency.
    pub latency: Vec<LatencyRow>,
    /// Only for a closed loop with pinned clients, where the total hides that some of them stalled.
    pub throughput: Vec<ThroughputRow>,
}

/// How to divide the requests of a run.
pub struct Splitter<'a> {
    names: [String; 2],
    is_in_tail: bool,
    is_hurt: Box<dyn Fn(usize, Kind) -> bool + 'a>,
}

impl<'a> Splitter<'a> {
    /// Divides the split's repeat with the index `repeat`.
    pub fn from_split(split: &'a Split, repeat: usize, has_leader_change: bool) -> Self {
        Self {
            names: split.names_by_role(has_leader_change),
            is_in_tail: split.is_in_tail(),
            is_hurt: Box::new(move |member, kind| split.is_hurt(repeat, member, kind)),
        }
    }

    /// Sets apart the pinned clients of the members with a fault, if other members have clients too. When they stall,
    /// they send too few requests for a [`Split`].
    pub fn from_pinned_targets(run: &'a Listed, has_leader_change: bool) -> Option<Self> {
        let manifest = &run.manifest;
        let members = Member::list(manifest, &run.faults);
        let with_clients = members.iter().filter(|member| member.clients > 0).map(|member| member.index);
        let slow_members = slow_members(manifest, &run.faults);
        let (targets, others): (Vec<_>, Vec<_>) = with_clients.partition(|index| slow_members.contains(index));
        if targets.is_empty() || others.is_empty() {
            return None;
        }
        // These are the words of a split, so that both share a key of the legend.
        let role = match targets[..] {
            [target] if manifest.leaders.injection.or(manifest.leaders.start) == Some(target) => "the leader",
            [_] => "the follower with the fault",
            _ => "the members with a fault",
        };
        let role =
            if has_leader_change && targets.len() == 1 { format!("what was {role} at first") } else { role.to_owned() };
        let has_only_puts =
            Kind::ALL.iter().all(|&kind| kind == Kind::Put || !kind.is_of_mix() || !manifest.spec.workload.has(kind));
        let noun = if has_only_puts { "puts" } else { "requests" };
        Some(Self {
            names: [format!("{noun} through {role}"), "other requests".to_owned()],
            is_in_tail: false,
            is_hurt: Box::new(move |member, _| targets.contains(&member)),
        })
    }

    /// Reads the run's requests, and bins both sides.
    pub fn read(self, run: &Run, latency_bins: Bins, throughput_bins: Bins) -> Result<SplitSeries> {
        let info = &run.info()?;
        let operations = run.operations(&COLUMNS_NEEDED)?;
        let onsets = Onsets::new(&run.listed, &operations, info)?;
        let is_hurt = super::operations(&operations)?.map(|operation| {
            let member = operation.asked(info.members.len()).unwrap_or(usize::MAX);
            Kind::named(operation.kind).is_some_and(|kind| (self.is_hurt)(member, kind))
        });
        let is_hurt: BooleanChunked = is_hurt.collect();
        let read_side = |name, mask: &BooleanChunked| -> Result<SideSeries> {
            let requests = operations.filter(mask)?;
            let throughput = if run.listed.manifest.spec.workload.is_pinned_closed_loop() {
                throughput::rows(&requests, info, throughput_bins.cut_at_faults(&run.listed, info))?
            } else {
                Vec::new()
            };
            let latency = latency::rows(&requests, info, latency_bins.cut_at_faults(&run.listed, info), &onsets)?;
            Ok(SideSeries { name, latency, throughput })
        };
        let [hurt, others] = self.names;
        Ok(SplitSeries {
            sides: [read_side(hurt, &is_hurt)?, read_side(others, &!&is_hurt)?],
            is_in_tail: self.is_in_tail,
        })
    }
}
