//! Judges the clients of each member in a closed loop with pinned clients.
//!
//! The clients of a slow member send hardly any requests, and the others may make up for them. So neither the total
//! throughput nor any percentile need show that they stalled.

use super::{Finding, Reference, rules};
use crate::observe::members::{Member, shared_name};
use crate::observe::pinned::PinnedThroughput;
use crate::observe::{Observation, Observations, Quantity};

/// Returns the finding about the clients that kept the least of their throughput; `None` unless clients are pinned.
pub(super) fn assess(runs: &[Observations], reference: Reference<'_>, noise: Option<f64>) -> Option<Finding> {
    let members = runs.iter().map(|run| run.pinned.len()).max()?;
    let findings = (0..members).filter_map(|position| assess_member(runs, position, reference, noise));
    findings.min_by(|a, b| remaining(a).total_cmp(&remaining(b)))
}

/// Judges the member that has this position in the order of roles.
fn assess_member(
    runs: &[Observations],
    position: usize,
    reference: Reference<'_>,
    noise: Option<f64>,
) -> Option<Finding> {
    let rates: Vec<_> = runs.iter().map(|run| run.pinned.get(position).filter(has_clients)).collect();
    let first = rates.iter().flatten().next()?;
    let reference = match reference {
        Reference::Paired(others) => {
            let usual =
                others.iter().zip(&rates).map(|(other, rate)| observe_usual(other, &rate.unwrap_or(first).member));
            Reference::Paired(&usual.collect::<Vec<_>>())
        }
        Reference::Independent(others) => {
            Reference::Independent(&others.iter().map(|other| observe_usual(other, &first.member)).collect::<Vec<_>>())
        }
    };
    Some(rules::assess_quantity(Quantity::PINNED_THROUGHPUT, &observe(&rates), reference, noise))
}

/// Compares the slowest member's clients of two variants, whose roles need not match. The arguments are as for
/// [`rules::compare_quantity`].
pub(super) fn compare(runs: &[Observations], other: &[Observations], alpha: f64, margin: f64) -> Option<Finding> {
    let [own, other] = [runs, other].map(|side| side.iter().map(slowest).collect::<Vec<_>>());
    rules::compare_quantity(Quantity::PINNED_THROUGHPUT, &observe(&own), &observe(&other), alpha, margin)
}

fn slowest(run: &Observations) -> Option<&PinnedThroughput> {
    run.pinned.iter().filter(has_clients).min_by(|a, b| a.ops_per_s.total_cmp(&b.ops_per_s))
}

fn has_clients(rate: &&PinnedThroughput) -> bool {
    rate.member.clients > 0
}

/// Returns the observations of one member in each repeat.
fn observe(rates: &[Option<&PinnedThroughput>]) -> Vec<Observations> {
    let name = shared_name(&rates.iter().flatten().map(|rate| &rate.member).collect::<Vec<_>>());
    rates.iter().map(|rate| observe_throughput(rate.map(|rate| rate.ops_per_s), name.clone())).collect()
}

/// Returns the throughput that a member's clients would have in a reference.
fn observe_usual(reference: &Observations, member: &Member) -> Observations {
    let candidates = reference.pinned.iter().filter(has_clients);
    let nearest = candidates.clone().map(|rate| member.distance(&rate.member)).min();
    let counterparts = candidates.filter(|rate| Some(member.distance(&rate.member)) == nearest);
    // The members' numbers of clients can differ by one.
    let rates = counterparts.map(|rate| rate.ops_per_s * (member.clients as f64 / rate.member.clients as f64));
    observe_throughput(stats::mean_of_repeats(&rates.collect::<Vec<_>>()), None)
}

fn observe_throughput(ops_per_s: Option<f64>, member: Option<String>) -> Observations {
    let mut observations = Observations::default();
    if let Some(ops_per_s) = ops_per_s {
        observations.set(Quantity::PINNED_THROUGHPUT, Observation { member, ..Observation::new(ops_per_s) });
    }
    observations
}

/// Returns the share of their throughput that the clients kept or, without a reference, the throughput itself.
fn remaining(finding: &Finding) -> f64 {
    let throughput = finding.level.as_ref().map_or(f64::INFINITY, |level| level.value);
    finding.ratio.map_or(throughput, |ratio| ratio.value)
}
