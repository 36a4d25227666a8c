use std::collections::BTreeSet;

use clap::Parser;

use super::*;
use crate::cli::{Cli, ClusterKind, Command, Places};
use crate::commands::random_faults::command_line;

const LENGTH_MS: u64 = 12_000;

const ALL: [Mechanism; 5] =
    [Mechanism::Netem, Mechanism::Queue, Mechanism::Signals, Mechanism::Cgroup, Mechanism::Seccomp];

fn many() -> Vec<Timeline> {
    (0..150).flat_map(|seed| timelines(seed, 10, LENGTH_MS, &ALL)).collect()
}

fn faults() -> Vec<FaultSpec> {
    many().into_iter().flat_map(|timeline| timeline.faults).collect()
}

#[test]
fn a_seed_makes_the_same_timelines_however_many() {
    let ten = timelines(3, 10, LENGTH_MS, &ALL);
    assert_eq!(ten, timelines(3, 10, LENGTH_MS, &ALL));
    assert_eq!(ten[..4], timelines(3, 4, LENGTH_MS, &ALL));
    assert_ne!(ten[0].faults, timelines(4, 1, LENGTH_MS, &ALL)[0].faults);
    assert_eq!(ten.iter().map(|timeline| timeline.seed).collect::<BTreeSet<_>>().len(), 10);
    assert_eq!(ten[6].label, "torture3_t07");
}

#[test]
fn what_is_typed_is_what_was_drawn() {
    let places = Places { dir: "results".into(), cluster: ClusterKind::Sandbox, ..Places::default() };
    for timeline in many() {
        let planned = command_line::plan(&timeline, &places);
        let planned = planned.unwrap_or_else(|error| panic!("{timeline:?}: {error}"));
        assert_eq!(planned.spec.faults().cloned().collect::<Vec<_>>(), timeline.faults);
        assert_eq!((planned.spec.seed, planned.spec.label.as_str()), (timeline.seed, timeline.label.as_str()));
        let Command::Run(args) = Cli::parse_from(command_line::words(&timeline, &places)).command else { panic!() };
        assert_eq!(crate::plan::run(&args.label, &args.options).unwrap().spec, planned.spec);
        let line = command_line::command_line(&timeline, &places);
        assert!(line.starts_with(&format!("recorder run {} --fault ", timeline.label)), "{line}");
        assert!(line.ends_with("--dir results --cluster sandbox"), "{line}");
    }
}

#[test]
fn every_kind_place_and_shape_comes_up() {
    let faults = faults();
    let kinds: BTreeSet<_> = faults.iter().map(|fault| fault.effect.kind()).collect();
    let maintenance = ["defrag", "compact", "snapshot", "move-leader", "restart", "upgrade", "replace"];
    let left_out = ["none", "pass", "null", "write-burst", "read-burst"].len() + maintenance.len();
    assert_eq!(kinds.len(), FaultKind::value_variants().len() - left_out, "{kinds:?}");
    let targets: BTreeSet<_> = faults.iter().map(|fault| fault.target.to_string()).collect();
    assert_eq!(targets.len(), MEMBERS.len() + 4, "{targets:?}");
    let any = |is_it: fn(&FaultSpec) -> bool| assert!(faults.iter().any(is_it));
    any(|fault| fault.follow_leader);
    any(|fault| fault.peer.is_some());
    any(|fault| fault.scope == Scope::Peers && fault.direction == Direction::Both);
    any(|fault| fault.scope == Scope::Clients && fault.direction == Direction::Ingress);
    any(|fault| matches!(fault.shape, Shape::Ramp { .. }));
    any(|fault| matches!(fault.shape, Shape::Pulse { .. }));
    any(|fault| fault.mechanism == Some(Mechanism::Queue));
    any(|fault| fault.mechanism == Some(Mechanism::Signals) && matches!(fault.effect, Effect::Cpu { .. }));
    let counts: BTreeSet<_> = many().iter().map(|timeline| timeline.faults.len()).collect();
    assert_eq!(counts, BTreeSet::from([1, 2, 3]));
    let overlap = |timeline: &Timeline| {
        let two = |pair: &[FaultSpec]| pair[1].at_ms < pair[0].at_ms + pair[0].for_ms.unwrap_or(0);
        timeline.faults.windows(2).any(two)
    };
    let overlapping = many().iter().filter(|timeline| overlap(timeline)).count();
    assert!(overlapping > many().len() / 10, "{overlapping}");
}

#[test]
fn ten_timelines_begin_with_ten_kinds_and_only_with_those_that_work() {
    let here = [Mechanism::Queue, Mechanism::Signals];
    let timelines = timelines(1, 18, LENGTH_MS, &here);
    let kinds: BTreeSet<_> =
        timelines.iter().flat_map(|timeline| &timeline.faults).map(|fault| fault.effect.kind()).collect();
    let able = ["cpu", "delay", "gemodel", "kill", "loss", "partition", "pause", "rate", "reorder"];
    assert_eq!(kinds, BTreeSet::from(able), "no netem for duplicate and corrupt, no seccomp for fsync");
    let of_mechanism =
        |mechanism| timelines.iter().flat_map(|timeline| &timeline.faults).all(|f| f.mechanism != Some(mechanism));
    assert!(of_mechanism(Mechanism::Netem) && of_mechanism(Mechanism::Cgroup));
    assert_eq!(super::timelines(1, 3, LENGTH_MS, &[]), []);
}

#[test]
fn windows_lie_between_the_quiet_time_and_the_room_at_the_end() {
    for length_ms in [10_000, LENGTH_MS, 60_000] {
        for timeline in timelines(5, 40, length_ms, &ALL) {
            for fault in &timeline.faults {
                let for_ms = fault.for_ms.unwrap();
                assert!((WINDOW_MIN_MS..=WINDOW_MAX_MS).contains(&for_ms), "{fault:?}");
                assert!(fault.at_ms >= QUIET_MS && fault.at_ms + for_ms + ROOM_MS <= length_ms, "{fault:?}");
            }
        }
    }
}

#[test]
fn no_two_faults_take_from_each_other_what_proves_them() {
    let end = |fault: &FaultSpec| fault.at_ms + fault.for_ms.unwrap();
    for timeline in many() {
        for (at, one) in timeline.faults.iter().enumerate() {
            for other in &timeline.faults[at + 1..] {
                let meet = one.at_ms < end(other) && other.at_ms < end(one);
                let named = |fault: &FaultSpec| matches!(fault.target, Target::Member(_));
                let at_one_member = !(named(one) && named(other)) || one.target == other.target;
                let exclude = recorder_faults::faults::placement::collide(one, other);
                assert!(!(meet && at_one_member && exclude), "{timeline:?}");
                assert!(named(other) || other.target == Target::All || other.at_ms == one.at_ms, "{timeline:?}");
                let is_delay = |fault: &FaultSpec| matches!(fault.effect, Effect::Delay { .. });
                let on_packets = one.effect.is_on_packets() && other.effect.is_on_packets();
                assert!(!(meet && on_packets && (is_delay(one) || is_delay(other))), "{timeline:?}");
                let killed = |fault: &FaultSpec| fault.effect == Effect::Kill;
                assert!(!(meet && at_one_member && (killed(one) || killed(other))), "{timeline:?}");
            }
        }
    }
}
