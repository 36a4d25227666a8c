//! Judges the clients of each member in a closed loop with pinned clients.
//!
//! The clients of a slow member send hardly any requests, and the others may make up for them. So neither the total
//! throughput nor any percentile need show that they stalled.

use super::split::{ReferenceSource, find_members, name_member, order_by_role};
use super::{Finding, rules};
use crate::observe::groups::RunGroups;
use crate::observe::{Observation, Observations, Quantity};

/// Returns the finding about the clients that fared worst; `None` unless clients are pinned.
pub(super) fn assess(runs: &[&RunGroups], baselines: &[&RunGroups], noise: Option<f64>) -> Option<Finding> {
    let source = ReferenceSource::choose(runs, baselines)?;
    let members = runs.iter().map(|run| run.pinned.len()).min()?;
    let orders: Vec<_> = runs.iter().map(|run| order_by_role(&run.members)).collect();
    let has_fixed_roles = orders.iter().all(|order| *order == orders[0]);
    let findings = (0..members).flat_map(|position| {
        let indices: Vec<_> = orders.iter().map(|order| Some(order[position])).collect();
        let name = name_member(&find_members(runs, &indices), has_fixed_roles);
        let clients = runs.iter().zip(&orders).map(|(run, order)| run.pinned[order[position]]);
        let during: Vec<_> = clients.clone().map(|clients| observe(clients.during, name.clone())).collect();
        let references: Vec<_> = match source {
            ReferenceSource::Before => clients.map(|clients| observe(clients.before, None)).collect(),
            ReferenceSource::Baselines(baselines) => baselines
                .iter()
                .map(|baseline| observe(usual_throughput(baseline, runs[0], orders[0][position]), None))
                .collect(),
            ReferenceSource::FastestMember => Vec::new(),
        };
        rules::assess(&during, source.reference(&references), |_| noise)
    });
    findings.min_by(|a, b| remaining(a).total_cmp(&remaining(b)))
}

/// Returns the throughput at a baseline's member with the same role as this member of `run`.
fn usual_throughput(baseline: &RunGroups, run: &RunGroups, member: usize) -> Option<f64> {
    let counterpart = (0..baseline.pinned.len())
        .min_by_key(|other| (baseline.is_leader(Some(*other)) != run.is_leader(Some(member)), *other != member))?;
    // The members' numbers of clients can differ by one.
    let usual = baseline.pinned[counterpart];
    Some(usual.during? * run.pinned[member].clients as f64 / usual.clients as f64)
}

fn observe(ops_per_s: Option<f64>, member: Option<String>) -> Observations {
    let mut observations = Observations::default();
    let observation = ops_per_s.map(|value| Observation { member, ..Observation::new(value) });
    observations.try_set(Quantity::PinnedThroughput, observation, "that time was too short");
    observations
}

/// Returns the share of their throughput that the clients kept or, without a reference, the throughput itself.
fn remaining(finding: &Finding) -> f64 {
    let throughput = finding.level.as_ref().map_or(f64::INFINITY, |level| level.value);
    finding.ratio.map_or(throughput, |ratio| ratio.value)
}
