//! What was typed against what is run.

use clap::Parser;

use super::*;
use crate::cli::values::FromText;
use crate::cli::{Cli, Command};
use run_folder::spec::{Direction, Effect, Mix};

fn plan(line: &str) -> RunSpec {
    let typed = Cli::try_parse_from(line.split(' ')).unwrap_or_else(|error| panic!("{line}: {error}"));
    let planned = match &typed.command {
        Command::Run(typed) => run(&typed.label, &typed.options),
        Command::SlowLeader(typed) => slow_leader(typed),
        Command::SlowFollower(typed) => slow_follower(typed),
        _ => panic!("{line} records nothing"),
    };
    planned.unwrap_or_else(|error| panic!("{line}: {error}")).spec
}

/// Checks the positional arguments: `(pacing, operations, duration, fault, target, at, for, attachment)`.
fn check(line: &str, fault: Option<(Effect, Target, u64, Option<u64>)>) {
    let spec = plan(line);
    let workload = &spec.workload;
    assert_eq!(
        (workload.pacing, workload.concurrency, workload.duration_ms),
        (Pacing::Closed, 10, Some(120_000)),
        "{line}"
    );
    assert_eq!(workload.attachment, Attachment::RoundRobin, "{line}");
    let planned = spec.fault.map(|fault| (fault.effect, fault.target, fault.at_ms, fault.for_ms));
    assert_eq!(planned, fault, "{line}");
}

#[test]
fn the_older_scripts_arguments_work_as_typed_and_give_one_load() {
    let delay = |ms: u64| Effect::delay(ms * 1000);
    check("recorder slow-leader 0ms 0 baseline none 0", None);
    check(
        "recorder slow-leader 20ms 60 slowleader_mid20ms delay 30",
        Some((delay(20), Target::Leader, 30_000, Some(60_000))),
    );
    check("recorder slow-follower 0ms 120 baseline delay 0", None);
    check("recorder slow-follower 100ms 120 delay100_mid delay 60", Some((delay(100), Target::Follower, 60_000, None)));
    check(
        "recorder slow-follower 20% 120 loss20_full loss 0",
        Some((Effect::Loss { loss_percent: 20.0 }, Target::Follower, 0, None)),
    );
    // These arguments require a value, also for kinds without one.
    for (kind, effect) in [("pause", Effect::Pause), ("kill", Effect::Kill), ("partition", Effect::Partition)] {
        check(
            &format!("recorder slow-follower 0 120 {kind}_mid {kind} 60"),
            Some((effect, Target::Follower, 60_000, None)),
        );
    }
}

#[test]
fn slow_leader_and_slow_follower_can_have_the_same_load() {
    for (options, pacing, operations, rate_per_s) in [
        ("--pacing closed", Pacing::Closed, None, None),
        ("--pacing even", Pacing::Even, Some(10_000), None),
        ("--rate 50", Pacing::Constant, None, Some(50.0)),
        ("--rate 50 --pacing poisson", Pacing::Poisson, None, Some(50.0)),
    ] {
        let [leader, follower] = ["slow-leader", "slow-follower"]
            .map(|command| plan(&format!("recorder {command} 20ms 30 x delay 0 --attach target {options}")).workload);
        assert_eq!(leader, follower);
        assert_eq!((leader.pacing, leader.operations, leader.rate_per_s), (pacing, operations, rate_per_s));
    }
}

#[test]
fn a_run_is_thirty_seconds_unless_something_limits_it() {
    assert_eq!(plan("recorder run x").workload.duration_ms, Some(30_000));
    assert_eq!(plan("recorder run x --operations 10").workload.duration_ms, None);
    assert_eq!(plan("recorder run x --fault delay --value 0ms").fault, None);
    let fault = plan("recorder run x --fault delay --value 1ms --at 500ms --for 2 --direction both").fault.unwrap();
    assert_eq!((fault.at_ms, fault.for_ms, fault.direction), (500, Some(2_000), Direction::Both));
}

#[test]
fn additional_faults_are_separated_by_semicolons_or_repeated() {
    let spec = plan("recorder run x --fault null --also pause;partition --do compact --do snapshot --target leader");
    let kinds: Vec<_> = spec.faults().map(|fault| fault.effect.kind()).collect();
    assert_eq!(kinds, ["null", "pause", "partition", "compact", "snapshot"]);
}

#[test]
fn profiles_set_only_missing_options() {
    let workload = plan("recorder run x --profile kubernetes --leases 7 --mix put").workload;
    let leases = workload.leases.unwrap();
    assert_eq!((leases.count, leases.ttl_s, workload.watchers, workload.mix), (7, 40, 10, Mix::PUTS));
}

#[test]
fn kubernetes_profile_has_the_keepalive_of_an_api_server() {
    for (options, expected) in [
        ("", (Some(10_000), None)),
        ("--keepalive-timeout 6s", (Some(10_000), None)),
        ("--profile kubernetes", (Some(30_000), Some(10_000))),
        ("--profile kubernetes --keepalive 0", (None, None)),
    ] {
        let workload = plan(format!("recorder run x {options}").trim_end()).workload;
        assert_eq!((workload.keepalive_ms, workload.keepalive_timeout_ms), expected, "{options}");
    }
}

#[test]
fn mixes_are_weights() {
    assert_eq!(Mix::from_text("put").unwrap(), Mix::PUTS);
    assert_eq!(Mix::from_text("put=60, get=30,txn=10").unwrap(), Mix { put: 60, get: 30, txn: 10, ..Mix::default() });
    for text in ["", "put=-1", "put=x", "get=0"] {
        assert!(Mix::from_text(text).is_err(), "{text}");
    }
}
