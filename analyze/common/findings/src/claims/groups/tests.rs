//! Tests on simulated requests which groups are singled out.

use std::sync::LazyLock;

use rand::{RngExt, SeedableRng};
use rand_distr::{Distribution, LogNormal};
use rand_xoshiro::Xoshiro256PlusPlus as Random;
use run_folder::operation::{Kind, Outcome, Timing};
use run_folder::phases::Phases;
use run_folder::synthetic::{Shape, write_run};
use run_folder::{FaultEvent, Manifest};

use super::*;
use crate::compare::{Reference, assess};
use crate::observe::groups::{GroupCollector, RunGroups};
use crate::observe::{Observation, Observations};

const S: i64 = 1_000_000_000;

/// Three members, of which etcd0 leads and etcd1 has the fault.
static MANIFEST: LazyLock<Manifest> = LazyLock::new(|| {
    let results = tempfile::tempdir().unwrap();
    let mut manifest = write_run(results.path(), &Shape::busy(1, 1), Default::default()).unwrap().manifest().unwrap();
    manifest.leaders.start = Some(0);
    manifest.fault_targets = vec![1];
    manifest
});

/// Returns the milliseconds that a fault adds to a request, or `None` if it fails.
type Harm = fn(usize, Kind) -> Option<f64>;
/// A member and a kind of request.
type Group = (usize, Kind);

/// Simulates three members that serve puts and much faster serializable gets, with a fault in the second half.
fn simulate(harm: Harm, random: &mut Random) -> RunGroups {
    let fault = FaultEvent { asked_ns: 6 * S, applied_ns: Some(6 * S), ..FaultEvent::default() };
    let mut collector = GroupCollector::new(&MANIFEST, &[], Phases::derive(&[fault], 0, 12 * S));
    let noise = LogNormal::new(0.0, 0.5).unwrap();
    for number in 0..1200 {
        let intended_ns = number * S / 100;
        let member = random.random_range(0..3);
        let (kind, usual_ms) = if random.random() { (Kind::Put, 3.0) } else { (Kind::GetSerializable, 0.3) };
        let added_ms = if intended_ns < 6 * S { Some(0.0) } else { harm(member, kind) };
        let end_ns = intended_ns + ((usual_ms * noise.sample(random) + added_ms.unwrap_or(1.0)) * 1e6) as i64;
        let outcome = if added_ms.is_some() { Outcome::Ok } else { Outcome::Failed };
        collector.add(member, kind, Timing { intended_ns, start_ns: intended_ns, end_ns, outcome });
    }
    collector.finish()
}

fn hurt_groups(split: &Split) -> Vec<Group> {
    let groups = (0..3).flat_map(|member| [(member, Kind::Put), (member, Kind::GetSerializable)]);
    groups.filter(|&(member, kind)| split.is_hurt(0, member, kind)).collect()
}

#[test]
fn split_has_exactly_the_groups_that_were_harmed() {
    let cases: [(Harm, Option<Vec<Group>>); 6] = [
        (|_, _| Some(0.0), None),
        (|_, _| Some(50.0), None),
        (|_, _| None, None),
        (
            |_, kind| Some(if kind == Kind::Put { 50.0 } else { 0.0 }),
            Some(vec![(0, Kind::Put), (1, Kind::Put), (2, Kind::Put)]),
        ),
        (|member, kind| Some(if (member, kind) == (1, Kind::Put) { 50.0 } else { 0.0 }), Some(vec![(1, Kind::Put)])),
        (|member, _| (member != 2).then_some(0.0), Some(vec![(2, Kind::Put), (2, Kind::GetSerializable)])),
    ];
    let mut random = Random::seed_from_u64(1);
    for (harm, expected) in cases {
        for repeats in [1, 3].repeat(10) {
            let runs: Vec<_> = (0..repeats).map(|_| simulate(harm, &mut random)).collect();
            let split = Split::find(&runs.iter().collect::<Vec<_>>(), &[], |_| None);
            assert_eq!(split.as_ref().map(hurt_groups), expected, "{repeats} repeats");
        }
    }
}

/// Fails all requests through etcd1. Elsewhere only the gets get slower, and they stay faster than the puts.
fn uneven_harm(member: usize, kind: Kind) -> Option<f64> {
    match (member, kind) {
        (1, _) => None,
        (_, Kind::Put) => Some(0.0),
        _ => Some(0.3),
    }
}

#[test]
fn slow_kind_of_request_does_not_hide_the_kind_that_slowed_down() {
    let mut random = Random::seed_from_u64(1);
    let runs: Vec<_> = (0..5).map(|_| simulate(uneven_harm, &mut random)).collect();
    let split = Split::find(&runs.iter().collect::<Vec<_>>(), &[], |_| None).unwrap();
    assert_eq!(hurt_groups(&split), [(1, Kind::Put), (1, Kind::GetSerializable)]);
    let facts = other_outcomes(&split);
    let GroupOutcome::Latency(latency) = facts.last().unwrap() else { panic!("{facts:?}") };
    assert_eq!(latency.group.kind, Kind::GetSerializable);
    assert!(!latency.is_upper_limit);
}

fn group(count: u64, p90_ms: f64, p99_ms: f64) -> GroupFindings {
    let mut run = Observations::default();
    run.set(Quantity::P90, Observation { count, ..Observation::new(p90_ms) });
    run.set(Quantity::P99, Observation { count, ..Observation::new(p99_ms) });
    let runs = [run];
    let findings = assess(&runs, Reference::Paired(&runs), |_| None);
    GroupFindings { member: None, role: None, indices: vec![None], kind: Kind::Put, findings }
}

fn has_upper_limit(groups: Vec<GroupFindings>) -> bool {
    worst_latency(&groups, Quantity::P99).unwrap().is_upper_limit
}

#[test]
fn p99_is_no_upper_limit_for_a_group_that_has_only_a_p90() {
    assert!(has_upper_limit(vec![group(5000, 4.0, 10.0), group(5000, 5.0, 20.0)]));
    assert!(!has_upper_limit(vec![group(5000, 4.0, 10.0), group(50, 5.0, 20.0)]));
}
