//! Every kind of fault that this machine supports, in a real run. Its effect must show in an independent measurement
//! (the clients' operations or the members' metrics), and must be gone afterwards.

use std::process::Command;

use end_to_end::invariants::assert_nothing_left;
use end_to_end::processes::{CpuTime, cpu_percent, mentioning};
use end_to_end::recorded::{Recorded, window_s};
use end_to_end::{Workplace, run, skip};
use run_folder::Status;
use run_folder::operation::Outcome;
use run_folder::sample::metric;

/// How the recorder is called.
type Recorder = fn(&Workplace, &str) -> Command;

fn as_caller(place: &Workplace, arguments: &str) -> Command {
    place.recorder(arguments)
}

fn unprivileged(place: &Workplace, arguments: &str) -> Command {
    place.recorder_unprivileged(arguments)
}

/// Records a run with these further faults; each was confirmed, or the run would have failed.
fn record(recorder: Recorder, arguments: &str, also: &[&str]) -> (Workplace, Recorded) {
    let place = Workplace::new();
    let recorded = record_in(&place, recorder, arguments, also);
    (place, recorded)
}

fn record_in(place: &Workplace, recorder: Recorder, arguments: &str, also: &[&str]) -> Recorded {
    let mut command = recorder(place, arguments);
    for fault in also {
        command.args(["--also", fault]);
    }
    let finished = run(&mut command).expect_code(0);
    let recorded = Recorded::only_one_in(&place.results());
    assert_eq!(recorded.manifest.status, Status::Finished, "{}", finished.stderr);
    recorded.assert_consistent();
    assert_nothing_left(place.path());
    let numbers: std::collections::BTreeSet<_> = recorded.faults.iter().filter_map(|fault| fault.number).collect();
    assert!(numbers.into_iter().eq(0..=also.len() as i64), "a fault has no row: {:?}", recorded.faults);
    for fault in &recorded.faults {
        assert!(fault.applied_ns.unwrap() < fault.cleared_ns.unwrap(), "{fault:?}");
    }
    recorded
}

fn assert_all_confirmed(run: &Recorded) {
    for fault in &run.faults {
        assert_eq!(fault.confirmed, Some(true), "{}: {}", fault.kind, fault.evidence);
        assert!(fault.clear_confirmed_ns.is_some(), "{fault:?}");
    }
}

/// Medians of the operations' times before, during and after a fault from `at_s` to `until_s`; after it, once connections have recovered.
fn medians_ms(run: &Recorded, at_s: f64, until_s: f64) -> [f64; 3] {
    [
        run.calm_median_ms(at_s - 1.5, at_s - 0.1),
        run.median_ms(at_s + 0.1, until_s - 0.2),
        run.calm_median_ms(until_s + 0.7, until_s + 1.9),
    ]
}

/// Checks that operations took about `by_ms` longer during a fault.
fn assert_delayed(run: &Recorded, at_s: f64, until_s: f64, by_ms: f64) {
    let [before, during, after] = medians_ms(run, at_s, until_s);
    let text = format!("{before} ms before, {during} ms during, {after} ms after {at_s} s to {until_s} s");
    assert!(during > before + 0.7 * by_ms && during < before + 3.0 * by_ms + 50.0, "{text}");
    assert!(after < during - 0.4 * by_ms, "{text}");
}

/// Checks that fewer operations than half were done a second during a fault.
fn assert_slowed(run: &Recorded, at_s: f64, until_s: f64) {
    let before = run.per_second(at_s - 1.5, at_s - 0.1);
    let during = run.per_second(at_s + 0.2, until_s - 0.1);
    let after = run.per_second(until_s + 1.0, until_s + 2.0);
    let text = format!("{before}/s before, {during}/s during, {after}/s after {at_s} s to {until_s} s");
    assert!(during < 0.5 * before && during < 0.6 * after, "{text}");
}

/// Ends of acknowledged operations of a kind between two times, in seconds.
fn ends_s(run: &Recorded, kind: &str, from_s: f64, to_s: f64) -> Vec<f64> {
    let (end, outcome, kinds) = (run.longs("end_ns"), run.texts("outcome"), run.texts("kind"));
    let acknowledged =
        (0..end.len()).filter(|row| outcome[*row].as_deref() == Some("ok") && kinds[*row].as_deref() == Some(kind));
    let mut ends: Vec<_> = acknowledged.filter_map(|row| Some(end[row]? as f64 / 1e9)).collect();
    ends.retain(|end| (from_s..to_s).contains(end));
    ends.sort_by(f64::total_cmp);
    ends
}

/// Returns the measured start and end of the run's fault with this number.
fn window_of(run: &Recorded, number: i64) -> (f64, f64) {
    window_s(run.faults.iter().find(|fault| fault.number == Some(number)).expect("the fault has a row"))
}

/// Value of a metric at a member at a time: of the last sample before.
fn value_at(run: &Recorded, name: &str, member: i8, at_s: f64) -> f64 {
    let samples = run.samples(name, member);
    let before = samples.iter().rfind(|sample| sample.time_ns as f64 / 1e9 <= at_s);
    before.unwrap_or_else(|| panic!("no {name} of member {member} before {at_s} s")).value
}

/// fsyncs of a member's log that took longer than 16 ms, and all of them, between two times, by its own `/metrics`.
fn slow_fsyncs(run: &Recorded, member: i8, from_s: f64, to_s: f64) -> (f64, f64) {
    let buckets = run.samples("etcd_disk_wal_fsync_duration_seconds_bucket", member);
    let counted = |label: &str, at_s: f64| {
        let mut of_label = buckets.iter().filter(|sample| sample.label.as_deref() == Some(label));
        let before = of_label.rfind(|sample| sample.time_ns as f64 / 1e9 <= at_s);
        before.unwrap_or_else(|| panic!("no bucket {label} of member {member} before {at_s} s")).value
    };
    let between = |label: &str| counted(label, to_s) - counted(label, from_s);
    let all = between("le=+Inf");
    (all - between("le=0.016"), all)
}

#[test]
fn delay_with_jitter_rate_and_loss_follow_each_other_in_one_run() {
    let (_place, run) = record(
        as_caller,
        "run links --warm-up 0 --duration 16 --attach etcd1 --target etcd1 --fault delay --value 100ms --jitter 20ms --at 2 \
         --for 2",
        &["rate 250kbit target=etcd1 at=6s for=2s", "loss 40% target=etcd1 at=10s for=2s"],
    );
    assert_all_confirmed(&run);
    assert_delayed(&run, 2.0, 4.0, 100.0);
    assert_slowed(&run, 6.0, 8.0);
    assert_slowed(&run, 10.0, 12.0);
}

#[test]
fn reordering_and_bursts_of_loss() {
    let (_place, run) = record(
        as_caller,
        "run bursts --warm-up 0 --duration 12 --attach etcd1 --target etcd1 --fault reorder --value 25%,100ms --at 2 --for 2",
        &["gemodel 30%,30% target=etcd1 at=6s for=2s"],
    );
    assert_all_confirmed(&run);
    assert_delayed(&run, 2.0, 4.0, 100.0);
    assert_slowed(&run, 6.0, 8.0);
}

#[test]
fn a_cut_member_answers_only_reads_that_may_be_old() {
    let (_place, run) = record(
        as_caller,
        "run cut --warm-up 0 --duration 20 --rate 60 --mix put=1,get=1,get_serializable=1 --deadline 1s --attach etcd1 \
         --target etcd1 --fault partition --scope peers --at 2 --for 2",
        &["partition target=etcd1 at=11s for=2s"],
    );
    assert_all_confirmed(&run);
    for kind in ["put", "get"] {
        assert_eq!(ends_s(&run, kind, 2.3, 4.0), [0.0; 0], "{kind} needs the others");
        assert!(ends_s(&run, kind, 4.5, 10.9).len() > 5, "{kind} is served again");
    }
    assert!(ends_s(&run, "get_serializable", 2.3, 4.0).len() > 5, "what the member has it may say");
    for kind in ["put", "get", "get_serializable"] {
        assert_eq!(ends_s(&run, kind, 11.1, 13.0), [0.0; 0], "{kind} does not reach it");
        assert!(ends_s(&run, kind, 13.5, 20.0).len() > 5, "{kind} is served again");
    }
}

#[test]
fn one_way_cuts_and_a_cut_link_hit_that_way_and_that_link_only() {
    let (_place, run) = record(
        as_caller,
        "run oneway --warm-up 0 --duration 17 --rate 100 --deadline 1s --attach etcd1 --target etcd1 --fault partition --scope \
         clients --direction egress --at 2 --for 2",
        &[
            "partition target=etcd1 scope=clients direction=ingress at=7s for=2s",
            "partition target=etcd1 peer=etcd2 at=13s for=2s",
        ],
    );
    assert_all_confirmed(&run);
    let [egress, ingress, link] = [0, 1, 2].map(|number| window_of(&run, number));
    // Requests that arrived before the second cut are still answered, within their deadline of 1 s.
    let mut earlier = run.rows();
    earlier.retain(|row| row.outcome == Outcome::Ok && (row.start_ns.unwrap() as f64 / 1e9) < ingress.0);
    let drained_s = earlier.iter().map(|row| row.end_ns as f64 / 1e9).fold(ingress.0, f64::max);
    for (from_s, to_s) in [(egress.0, 4.0), (drained_s, 9.0)] {
        assert_eq!(ends_s(&run, "put", from_s + 0.1, to_s), [0.0; 0], "no answer came");
        assert!(ends_s(&run, "put", to_s + 1.0, to_s + 2.9).len() > 20, "answers come again");
    }
    let written =
        |from_s, to_s| value_at(&run, metric::REVISION, 0, to_s) - value_at(&run, metric::REVISION, 0, from_s);
    // Without acknowledgements, TCP sends only its congestion window: about ten requests with CUBIC.
    let unanswered = value_at(&run, metric::REVISION, 0, 3.9) - 1.0 - ends_s(&run, "put", 0.0, 3.9).len() as f64;
    assert!(unanswered >= 3.0, "{unanswered} requests arrived though no answer did");
    assert_eq!(written(drained_s + 0.3, 9.0), 0.0, "no request arrived");
    let connects = |member, from: &str| {
        let mut samples = run.samples(metric::PROBE_CONNECT_US, member);
        samples.retain(|sample| sample.label.as_deref() == Some(&format!("from={from}")));
        let in_window =
            |sample: &&run_folder::sample::Sample| (link.0 + 0.1..14.9).contains(&(sample.time_ns as f64 / 1e9));
        samples.iter().filter(in_window).filter(|sample| sample.value < 900_000.0).count()
    };
    assert_eq!(connects(1, "etcd2"), 0, "the link is cut");
    assert!(connects(0, "etcd1") > 3 && connects(2, "etcd0") > 3, "the others are not");
}

/// What `a_member_that_stands_still_or_dies_comes_back` looks at, of each recording.
fn assert_stood_still_and_died(run: &Recorded) {
    assert_all_confirmed(run);
    let ends = ends_s(run, "put", 1.9, 5.5);
    let gaps = ends.windows(2).filter(|pair| pair[1] - pair[0] > 0.35).count();
    assert!((2..=4).contains(&gaps), "stopped three times for 500 ms, but {gaps} gaps");
    assert_eq!(ends_s(run, "put", window_of(run, 1).0 + 0.1, 8.95), [0.0; 0], "it stands still");
    assert!(ends_s(run, "put", 9.3, 11.0).len() > 20, "it goes on");
    assert_eq!(ends_s(run, "put", window_of(run, 2).0 + 0.1, 12.95), [0.0; 0], "it is dead");
    assert!(ends_s(run, "put", 14.0, 17.0).len() > 20, "it serves again");
    let mut fsyncs = run.samples("etcd_disk_wal_fsync_duration_seconds_bucket", 1);
    fsyncs.retain(|sample| sample.label.as_deref() == Some("le=+Inf"));
    let resets = fsyncs.windows(2).filter(|pair| pair[1].value < pair[0].value).count();
    assert_eq!(resets, 1, "a new process counts its fsyncs from 0: {fsyncs:?}");
    let index = |member| value_at(run, metric::RAFT_APPLIED_INDEX, member, 17.0);
    assert!((index(1) - index(0)).abs() < 0.2 * index(0), "{} of {} applied: it has not caught up", index(1), index(0));
    let killed = run.faults.iter().find(|fault| fault.kind == "kill").expect("a row of it");
    assert!(killed.answered_ns.unwrap() > killed.cleared_ns.unwrap(), "{killed:?}");
    assert!(run.faults.iter().all(|fault| fault.mechanism == "signals"), "{:?}", run.faults);
}

/// An open loop with a short deadline: what a leader had taken on before it stood still is lost with its office, and workers of a closed
/// loop would all wait for that until their own deadline.
const STILL_AND_DEAD: &str = "run still --warm-up 0 --duration 17 --rate 100 --deadline 1s --attach etcd1 \
                              --target etcd1 --fault pause --shape pulse:500ms/500ms --at 2 --for 3";
const STILL_AND_DEAD_ALSO: [&str; 2] = ["pause target=etcd1 at=7s for=2s", "kill target=etcd1 at=11s for=2s"];

#[test]
fn a_member_that_stands_still_or_dies_comes_back() {
    let (_place, run) = record(as_caller, STILL_AND_DEAD, &STILL_AND_DEAD_ALSO);
    assert_stood_still_and_died(&run);
}

#[test]
#[ignore = "make test-all"]
fn an_unprivileged_user_stops_and_kills_members_too() {
    let (_place, run) = record(unprivileged, STILL_AND_DEAD, &STILL_AND_DEAD_ALSO);
    assert_stood_still_and_died(&run);
}

/// Records a run, and the CPU time of its second member.
fn record_cpu_time(recorder: Recorder, arguments: &str, also: &[&str]) -> (Workplace, Recorded, Vec<(f64, f64)>) {
    let place = Workplace::new();
    let folder = place.path().to_path_buf();
    let member = CpuTime::watch(move || mentioning(&folder, "--name=etcd1").first().copied());
    let run = record_in(&place, recorder, arguments, also);
    let times = member.seen(run.manifest.clock.origin_unix_ns);
    (place, run, times)
}

/// Checks that a member had little CPU time for 4 s, and did more afterwards.
fn assert_starved(run: &Recorded, cpu_time: &[(f64, f64)], at_s: f64) {
    let during = cpu_percent(cpu_time, at_s + 0.1, at_s + 3.9);
    assert!(during < 10.0, "{during} % of a CPU at {at_s} s");
    let after = run.per_second(at_s + 4.5, at_s + 5.9);
    assert!(after > 1.3 * run.per_second(at_s + 0.3, at_s + 3.9), "{after}/s after {at_s} s");
}

fn assert_slow_disk(run: &Recorded, member: i8, at_s: f64) {
    let (slow, all) = slow_fsyncs(run, member, at_s + 1.1, at_s + 3.0);
    assert!(all > 5.0 && slow > 0.9 * all, "{slow} of {all} fsyncs were slow during the fault");
    let (slow, all) = slow_fsyncs(run, member, at_s + 4.1, at_s + 6.0);
    assert!(all > 5.0 && slow < 0.5 * all, "{slow} of {all} fsyncs were slow after it");
}

#[test]
fn a_slow_disk_shows_in_etcds_own_histogram() {
    let arguments = "run disk --warm-up 0 --duration 8 --target etcd1 --fault fsync --value 100ms --at 2 --for 3";
    let (_place, run) = record(as_caller, arguments, &[]);
    assert_all_confirmed(&run);
    assert_slow_disk(&run, 1, 2.0);
    let (slow, all) = slow_fsyncs(&run, 0, 3.1, 5.0);
    assert!(slow < 0.5 * all, "{slow} of {all} fsyncs of another member were slow");
}

#[test]
fn a_ramp_rises_and_all_but_the_leader_are_hit() {
    let (_place, run) = record(
        as_caller,
        "run ramp --warm-up 0 --duration 13 --rate 50 --attach etcd1 --target etcd1 --fault delay --value 200ms \
         --shape ramp:4s --at 2 --for 4",
        &["delay 100ms target=all-but-leader at=9s for=2s"],
    );
    assert_all_confirmed(&run);
    let low = run.median_ms(2.2, 3.2);
    let high = run.median_ms(4.8, 5.8);
    assert!(high > 1.7 * low && low > 15.0 && high > 110.0, "{low} ms low on the ramp, {high} ms high on it");
    assert!(run.calm_median_ms(7.0, 8.8) < 0.5 * high, "healed");
    assert_delayed(&run, 9.0, 11.0, 100.0);
    let hit: Vec<_> = run.faults.iter().filter(|fault| fault.number == Some(1)).collect();
    assert!(hit.len() == 2 && hit.iter().all(|fault| fault.role == "follower"), "{hit:?}");
}

#[test]
fn a_fault_on_the_leader_follows_the_leadership() {
    let arguments = "run chase --warm-up 0 --duration 14 --target leader --follow-leader --fault delay --value 2500ms --at 2 \
                     --for 8";
    let (_place, run) = record(as_caller, arguments, &[]);
    let hit: std::collections::BTreeSet<_> = run.faults.iter().map(|fault| fault.target).collect();
    assert!(run.faults.len() > 1 && hit.len() > 1, "it hit one member only: {:?}", run.faults);
    for pair in run.faults.windows(2) {
        assert!(pair[0].cleared_ns.unwrap() <= pair[1].applied_ns.unwrap(), "it is at one member at a time: {pair:?}");
        // The one that is hit next was seen to lead.
        let seen = run.samples(metric::LEADER, pair[1].target);
        let leads = |sample: &run_folder::sample::Sample| {
            sample.value as i8 == pair[1].target && sample.time_ns <= pair[1].applied_ns.unwrap()
        };
        assert!(seen.iter().any(leads), "{:?} did not lead", pair[1].target);
    }
    assert!(run.faults.iter().all(|fault| fault.role == "leader"), "{:?}", run.faults);
    assert!(run.per_second(12.0, 14.0) > 0.0, "the cluster serves again");
}

#[test]
fn faults_on_two_members_at_once() {
    let arguments =
        "run both --warm-up 0 --duration 8 --deadline 2s --target etcd1 --fault delay --value 100ms --at 2 --for 3";
    let (_place, run) = record(as_caller, arguments, &["pause target=etcd2 at=3s for=1s"]);
    assert_all_confirmed(&run);
    let (end, outcome) = (run.longs("end_ns"), run.texts("outcome"));
    let endpoints = run.operations.column_by_name("endpoint").expect("the column is there");
    let endpoints = arrow_array::cast::AsArray::as_primitive::<arrow_array::types::Int8Type>(endpoints);
    let answers = |member: i8, from_s: f64, to_s: f64| {
        (0..end.len())
            .filter(|row| outcome[*row].as_deref() == Some("ok") && endpoints.value(*row) == member)
            .filter(|row| end[*row].is_some_and(|ns| (from_s..to_s).contains(&(ns as f64 / 1e9))))
            .count()
    };
    assert_eq!(answers(2, 3.2, 3.95), 0, "etcd2 stands still");
    assert!(answers(2, 1.0, 1.9) > 5 && answers(2, 5.5, 7.5) > 5, "and answers before and after");
    // All that etcd1 answers comes late.
    let applied_ns = run.faults[0].applied_ns.unwrap();
    let start = run.longs("start_ns");
    let quick = (0..end.len())
        .filter(|row| endpoints.value(*row) == 1 && outcome[*row].as_deref() == Some("ok"))
        .filter(|row| {
            start[*row].is_some_and(|ns| (applied_ns..4_840_000_000).contains(&ns))
                && end[*row].unwrap() < start[*row].unwrap() + 99_000_000
        });
    assert_eq!(quick.count(), 0, "etcd1 is slow");
    let [slow, still] = [&run.faults[0], &run.faults[1]];
    assert!(
        slow.applied_ns.unwrap() < still.applied_ns.unwrap() && still.cleared_ns.unwrap() < slow.cleared_ns.unwrap(),
        "they overlap"
    );
}

mod alone {
    use super::*;

    #[test]
    fn cpu_time_is_kept_from_a_member_by_the_scheduler_and_by_signals() {
        let arguments =
            "run starved --warm-up 0 --duration 15 --attach etcd1 --target etcd1 --fault cpu --value 5% --at 2 --for 4";
        let also = ["cpu 5% target=etcd1 mechanism=signals at=9s for=4s"];
        let (_place, run, cpu_time) = record_cpu_time(as_caller, arguments, &also);
        assert_all_confirmed(&run);
        assert_starved(&run, &cpu_time, 2.0);
        assert_starved(&run, &cpu_time, 9.0);
        if run.faults[0].mechanism != "cgroup" {
            skip("no control group can be limited here; run as root");
        }
    }

    #[test]
    fn an_unprivileged_user_starves_a_member_and_slows_its_disk() {
        let arguments =
            "run poor --warm-up 0 --duration 15 --attach etcd1 --target etcd1 --fault cpu --value 5% --at 2 --for 4";
        let (_place, run, cpu_time) =
            record_cpu_time(unprivileged, arguments, &["fsync 30ms target=etcd1 at=9s for=3s"]);
        assert_all_confirmed(&run);
        let mechanisms: Vec<_> = run.faults.iter().map(|fault| fault.mechanism.as_str()).collect();
        assert_eq!(mechanisms, ["signals", "seccomp"], "control groups are not theirs to limit");
        assert_starved(&run, &cpu_time, 2.0);
        assert_slow_disk(&run, 1, 9.0);
    }

    #[test]
    #[ignore = "make test-all"]
    fn a_member_that_stands_still_makes_no_other_fault_late() {
        let arguments = "run still --warm-up 1 --duration 11 --target etcd2 --fault pause --at 1 --for 8";
        let also = ["delay 40ms target=etcd1 at=3s for=3s shape=pulse:500ms/500ms", "pass target=leader at=7s for=1s"];
        let (_place, run) = record(as_caller, arguments, &also);
        assert_all_confirmed(&run);
        for fault in &run.faults {
            let late_ms = (fault.applied_ns.unwrap_or(i64::MAX) - fault.asked_ns) / 1_000_000;
            assert!(late_ms < 200, "{} was {late_ms} ms late", fault.kind);
        }
    }
}
