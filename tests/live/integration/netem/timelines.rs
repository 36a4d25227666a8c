//! Runs with several netem faults: kinds that only netem has, shapes, and overlapping and successive faults. They are
//! checked by clients' operations, samples, and the evidence in the fault rows.

use arrow_array::cast::AsArray;
use arrow_array::types::Float64Type;
use run_folder::sample::metric;
use run_folder::{FaultEvent, Status, reader};

use super::Outcome;
use end_to_end::recorded::Recorded;

/// Their labels and arguments; all are in the sandbox, with clients in a place of their own.
pub(super) const RUNS: [(&str, &str); 8] = [
    (
        "slow_and_lossy",
        "--fault delay --value 60ms --at 2 --for 8 --also 'loss 50% at=2 for=8' --duration 11 --rate 20",
    ),
    (
        "noticed_by_tcp",
        "--fault duplicate --value 10% --target leader --at 3 --for 6 \
         --also 'corrupt 2% target=leader at=10 for=7 mechanism=netem' --duration 18 --rate 20",
    ),
    (
        "beside_each_other",
        "--fault reorder --value 25%,40ms --target follower --at 3 --for 5 \
         --also 'gemodel 5%,30% target=leader at=4 for=7 mechanism=netem' --duration 12 --rate 20",
    ),
    // What a follower is sent comes near the rate.
    (
        "cut_and_narrow",
        "--fault partition --target follower --at 4 --for 6 \
         --also 'rate 200kbit direction=ingress target=follower at=12 for=5 mechanism=netem' \
         --duration 18 --rate 12 --value-size 2048",
    ),
    (
        "shapes",
        "--fault delay --value 120ms --shape ramp:4s --target leader --at 3 --for 5 \
         --also 'loss 40% shape=pulse:2s/2s target=leader at=10 for=6 mechanism=netem' --duration 17 --rate 20",
    ),
    // Puts to the follower, who sends them on to the leader: eight times the rate.
    (
        "rate_pulses",
        "--fault rate --value 40kbit --shape pulse:2s/2s --target follower --attach target --at 2 --for 8 --duration 11 \
         --rate 20 --value-size 2048",
    ),
    (
        "two_bands",
        "--fault delay --value 60ms --scope peers --target leader --at 3 --for 5 \
         --also 'loss 20% scope=clients target=leader at=4 for=6 mechanism=netem' --duration 11 --rate 20",
    ),
    (
        "two_mechanisms",
        "--fault loss --value 20% --target leader --at 2 --for 5 \
         --also 'delay 60ms target=follower at=2 for=5 mechanism=queue' --duration 8 --rate 20",
    ),
];

/// Other faults, recorded with netem alone, in the sandbox: their names, what they are, and what must stand in their commands.
pub(super) const OTHERS: [(&str, &str, &[&str]); 4] = [
    (
        "jitter_both_peers",
        "delay --value 40ms --jitter 8ms --distribution normal --direction both --scope peers",
        &[
            "delay 40000us 8000us distribution normal",
            "sport 2380",
            "redirect dev laggard-in0",
            "link add laggard-in0 type ifb",
        ],
    ),
    // Somewhat more than fits through: what a follower is sent by its leader and its clients.
    (
        "rate_ingress",
        "rate --value 800kbit --direction ingress --rate 24 --value-size 4096",
        &["rate 800000bit", "redirect dev laggard-in0"],
    ),
    ("null_all", "null", &["pfifo"]),
    ("pass_all", "pass", &["netem limit 1000000"]),
];

/// The fault process of a fault is killed in the middle of it: the run's name and its arguments.
pub(super) const KILLED_HOLDER: (&str, &str) = (
    "killed_holder",
    "--mechanism netem --fault delay --value 50ms --target follower --direction both --at 1 --for 60 --warm-up 1 \
     --duration 70 --rate 20",
);

/// What all runs have in common.
pub(super) const COMMON: &str = "--mechanism netem --warm-up 1 --client-at own --seed 4";

/// How long lifting a cut may take in there, in seconds.
const LIFTING_MAX_S: f64 = 0.1;
/// How late a change of strength may be in there, in seconds.
const EDGE_LATE_MAX_S: f64 = 0.3;

/// A run that went well by netem alone, with each fault's row confirmed and nothing left behind.
fn whole(outcome: &Outcome, label: &str) -> Recorded {
    let recorded = confirmed(outcome, label);
    for (number, fault) in recorded.faults.iter().enumerate() {
        assert_eq!(fault.mechanism, "netem", "{label}");
        assert_eq!(fault.packets_overflowed, Some(0), "{label}: {}", fault.kind);
        // Each has a band and a qdisc of its own.
        let (band, leaf) = (number + 1, 0x1a67 + number);
        let place = match fault.direction.as_str() {
            "ingress" => format!("dev laggard-in{number} root handle {leaf:x}:"),
            _ => format!("parent 1a66:{band} handle {leaf:x}:"),
        };
        assert!(fault.commands.contains(&place), "{label}: no {place} in:\n{}", fault.commands);
    }
    recorded
}

/// A run that went well, with each fault's row confirmed, in the order in which they were asked for, and nothing left behind.
fn confirmed(outcome: &Outcome, label: &str) -> Recorded {
    assert_eq!(outcome.seen(label, "code"), "0", "{label}:\n{}", outcome.log(label));
    for what in ["qdiscs_left", "rules_left", "processes_left", "namespaces_left"] {
        assert_eq!(outcome.seen(label, what), "", "{what} of {label}");
    }
    let mut recorded = outcome.recorded(label);
    assert_eq!(recorded.manifest.status, Status::Finished, "{label}");
    recorded.assert_consistent();
    recorded.faults.sort_by_key(|fault| fault.number);
    for (number, fault) in recorded.faults.iter().enumerate() {
        println!("{label}: {}: {}", fault.kind, fault.evidence);
        assert_eq!(fault.confirmed, Some(true), "{label}: {}: {}", fault.kind, fault.evidence);
        assert_eq!(fault.number, Some(number as i64), "{label}");
        assert!(fault.clear_confirmed_ns.unwrap() > fault.cleared_ns.unwrap(), "{label}: {}", fault.kind);
    }
    recorded
}

fn kinds(recorded: &Recorded) -> Vec<&str> {
    recorded.faults.iter().map(|fault| fault.kind.as_str()).collect()
}

/// How many packets TCP noticed, of what the row says.
fn noticed(fault: &FaultEvent) -> u64 {
    let text = fault.evidence.split_once("TCP counted ").and_then(|(_, rest)| rest.split_once(' '));
    text.and_then(|(count, _)| count.parse().ok()).unwrap_or_else(|| panic!("no count in {:?}", fault.evidence))
}

fn seconds(ns: Option<i64>) -> f64 {
    ns.expect("it happened") as f64 / 1e9
}

/// Operations that became due in `[from_s, to_s)`, and how many of them failed.
fn failed(recorded: &Recorded, from_s: f64, to_s: f64) -> (usize, usize) {
    let outcomes = recorded.longs("intended_ns").into_iter().zip(recorded.texts("outcome"));
    let due = outcomes.filter(|(intended, _)| (from_s..to_s).contains(&seconds(*intended)));
    due.fold((0, 0), |(all, failed), (_, outcome)| (all + 1, failed + usize::from(outcome.as_deref() != Some("ok"))))
}

/// Values of a member's metric in `[from_s, to_s)`.
fn sampled(recorded: &Recorded, metric: &str, member: i8, from_s: f64, to_s: f64) -> Vec<f64> {
    let columns = ["time_ns", "member", "metric", "value"];
    let batches = reader::samples(&recorded.folder, &columns).expect("samples can be read");
    let mut values = Vec::new();
    for batch in batches {
        let batch = batch.expect("a batch can be read");
        let column = |name: &str| batch.column_by_name(name).expect("it was asked for");
        let times = column("time_ns").as_primitive::<arrow_array::types::Int64Type>();
        let members = column("member").as_primitive::<arrow_array::types::Int8Type>();
        let (metrics, all) = (column("metric").as_string::<i32>(), column("value").as_primitive::<Float64Type>());
        for row in 0..batch.num_rows() {
            let is_then = (from_s..to_s).contains(&(times.value(row) as f64 / 1e9));
            if is_then && members.iter().nth(row).flatten() == Some(member) && metrics.value(row) == metric {
                values.push(all.value(row));
            }
        }
    }
    values
}

#[test]
#[ignore = "boots virtual machines: make test-netem"]
fn other_faults_are_placed_and_shown_too() {
    let Some(outcome) = super::outcome() else { return };
    for (label, asked, commands) in OTHERS {
        assert_eq!(outcome.seen(label, "code"), "0", "{label}:\n{}", outcome.log(label));
        let recorded = outcome.recorded(label);
        let [fault] = &recorded.faults[..] else { panic!("{label} has {} faults", recorded.faults.len()) };
        assert_eq!(fault.confirmed, Some(true), "{label}: {}", fault.evidence);
        assert_eq!((fault.mechanism.as_str(), asked.split(' ').next()), ("netem", Some(fault.kind.as_str())));
        for command in commands {
            assert!(fault.commands.contains(command), "{label}: no {command} in:\n{}", fault.commands);
        }
        assert_eq!(fault.packets_overflowed, Some(0), "{label}");
        for what in ["qdiscs_left", "rules_left", "processes_left", "namespaces_left"] {
            assert_eq!(outcome.seen(label, what), "", "{what} of {label}");
        }
    }
}

#[test]
#[ignore = "boots virtual machines: make test-netem"]
fn duplicated_and_corrupted_packets_show_in_what_tcp_counts() {
    let Some(outcome) = super::outcome() else { return };
    let recorded = whole(outcome, "noticed_by_tcp");
    let [duplicate, corrupt] = &recorded.faults[..] else { panic!("{:?}", kinds(&recorded)) };
    assert!(duplicate.commands.contains("netem limit 1000000 duplicate 10%"), "{}", duplicate.commands);
    assert!(corrupt.commands.contains("netem limit 1000000 corrupt 2%"), "{}", corrupt.commands);
    for fault in [duplicate, corrupt] {
        let (noticed, passed) = (noticed(fault), fault.packets_matched.expect("netem counts") as u64);
        assert!((1..passed).contains(&noticed), "{}", fault.evidence);
        assert_eq!(fault.packets_dropped, Some(0), "{}: it loses none itself", fault.kind);
    }
    assert!(duplicate.cleared_ns.unwrap() < corrupt.applied_ns.unwrap(), "one after the other");
}

#[test]
#[ignore = "boots virtual machines: make test-netem"]
fn faults_on_different_members_overlap() {
    let Some(outcome) = super::outcome() else { return };
    let recorded = whole(outcome, "beside_each_other");
    let [reorder, gemodel] = &recorded.faults[..] else { panic!("{:?}", kinds(&recorded)) };
    assert!(reorder.commands.contains("delay 40000us reorder 25%"), "{}", reorder.commands);
    assert!(gemodel.commands.contains("loss gemodel 5% 30% 100% 0%"), "{}", gemodel.commands);
    assert_ne!(reorder.target, gemodel.target);
    assert!(gemodel.applied_ns.unwrap() < reorder.cleared_ns.unwrap(), "both at once");
    let during = reorder.probe_during_us.expect("there were probes");
    assert!(during > 40_000.0 * super::PROBE_SHARE_MIN, "most connects were held: {during} us");
    let (low, high) = (gemodel.loss_low_percent.expect("loss"), gemodel.loss_high_percent.expect("loss"));
    assert!(low < 5.0 / 35.0 * 100.0 && high > 5.0 / 35.0 * 100.0, "{low} to {high}");
}

#[test]
#[ignore = "boots virtual machines: make test-netem"]
fn a_partition_cuts_a_member_off_and_a_rate_slows_it() {
    let Some(outcome) = super::outcome() else { return };
    let recorded = whole(outcome, "cut_and_narrow");
    let [partition, rate] = &recorded.faults[..] else { panic!("{:?}", kinds(&recorded)) };
    for command in ["loss random 100%", "redirect dev laggard-in0", "link add laggard-in0 type ifb"] {
        assert!(partition.commands.contains(command), "no {command} in:\n{}", partition.commands);
    }
    assert_eq!(partition.packets_dropped, partition.packets_received, "{}", partition.evidence);
    let (from_s, to_s) = (seconds(partition.applied_ns), seconds(partition.cleared_ns));
    // What was tried meanwhile comes through when its SYN is sent again, after the healing. This takes its time in here: what is tried
    // while the cut is being lifted may come through at once.
    let connects = sampled(&recorded, metric::PROBE_CONNECT_US, partition.target, from_s, to_s - LIFTING_MAX_S);
    assert!(connects.len() > 5, "{connects:?}");
    assert!(connects.iter().all(|us| *us > 900_000.0), "{connects:?}");
    // The member itself says that it lost its leader, and clients that ask it are not answered.
    assert!(sampled(&recorded, metric::LEADER, partition.target, 0.0, from_s).iter().all(|leader| *leader >= 0.0));
    assert!(sampled(&recorded, metric::LEADER, partition.target, from_s, to_s).contains(&-1.0), "it kept its leader");
    let ((before, failed_before), (during, failed_during)) =
        (failed(&recorded, 0.0, from_s - 0.5), failed(&recorded, from_s, to_s - 2.0));
    assert!(
        failed_during * before > 2 * failed_before * during && failed_during > 0,
        "{failed_before} of {before} failed before, {failed_during} of {during} during it"
    );
    assert!(rate.commands.contains("rate 200000bit") && rate.commands.contains("redirect dev laggard-in1"));
    assert!(rate.backlog_max > Some(0), "{}", rate.evidence);
    assert!(rate.probe_during_us.unwrap() > rate.probe_before_us.unwrap(), "{}", rate.evidence);
}

#[test]
#[ignore = "boots virtual machines: make test-netem"]
fn a_delay_rises_and_a_loss_comes_and_goes() {
    let Some(outcome) = super::outcome() else { return };
    let recorded = whole(outcome, "shapes");
    let [delay, loss] = &recorded.faults[..] else { panic!("{:?}", kinds(&recorded)) };
    assert_eq!((delay.shape.as_deref(), loss.shape.as_deref()), (Some("ramp:4s"), Some("pulse:2s/2s")));
    // What clients wait for crosses the leader's link to a follower and to them.
    let (rising, risen) = (recorded.median_ms(3.0, 4.0), recorded.median_ms(7.0, 8.0));
    assert!(risen > 120.0 && risen > rising + 60.0, "{rising} ms in the first second, {risen} ms in the last one");
    let first = sampled(&recorded, metric::PROBE_CONNECT_US, delay.target, 3.0, 4.0);
    let last = sampled(&recorded, metric::PROBE_CONNECT_US, delay.target, 7.0, 8.0);
    let least = |values: &[f64]| values.iter().copied().fold(f64::INFINITY, f64::min);
    assert!(least(&first) < 60_000.0 && least(&last) > 110_000.0, "{first:?} and {last:?}");
    assert!(
        loss.packets_dropped > Some(0) && loss.packets_dropped.unwrap() < loss.packets_received.unwrap(),
        "{}",
        loss.evidence
    );
    // Pulses of two seconds: a SYN or its answer that is lost comes again after a second. The edges may be late in here.
    let slow = |starts: &[f64]| {
        let tried = |from_s: &f64| {
            sampled(&recorded, metric::PROBE_CONNECT_US, loss.target, from_s + EDGE_LATE_MAX_S, from_s + 2.0)
        };
        let all: Vec<f64> = starts.iter().flat_map(tried).collect();
        (all.iter().filter(|us| **us > 900_000.0).count(), all.len())
    };
    let (on, off) = (slow(&[10.0, 14.0]), slow(&[12.0]));
    assert!(on.0 >= 2, "{} of {} connects lost a packet while 40 % were to", on.0, on.1);
    assert_eq!(off.0, 0, "of {} connects some lost a packet while none was to", off.1);
}

#[test]
#[ignore = "boots virtual machines: make test-netem"]
fn a_rate_comes_and_goes() {
    let Some(outcome) = super::outcome() else { return };
    let recorded = whole(outcome, "rate_pulses");
    let [rate] = &recorded.faults[..] else { panic!("{:?}", kinds(&recorded)) };
    assert_eq!(rate.shape.as_deref(), Some("pulse:2s/2s"));
    // What a new connection is sent waits behind all that the limit has let pile up, and behind nothing while it is away.
    let connects = |from_s: f64| sampled(&recorded, metric::PROBE_CONNECT_US, rate.target, from_s + 0.5, from_s + 1.9);
    let both = |one: f64, other: f64| [connects(one), connects(other)].concat();
    let (on, off) = (both(2.0, 6.0), both(4.0, 8.0));
    let slowest = on.iter().copied().fold(0.0, f64::max);
    let fastest = off.iter().copied().fold(f64::INFINITY, f64::min);
    assert!(fastest < 100_000.0, "connecting took {off:?} us while the limit was away");
    assert!(slowest > 2.0 * fastest, "{on:?} us while it was there, {off:?} us while it was not");
}

#[test]
#[ignore = "boots virtual machines: make test-netem"]
fn two_faults_at_one_member_overlap_in_bands_of_their_own() {
    let Some(outcome) = super::outcome() else { return };
    let recorded = whole(outcome, "two_bands");
    let [delay, loss] = &recorded.faults[..] else { panic!("{:?}", kinds(&recorded)) };
    assert_eq!((delay.scope.as_str(), loss.scope.as_str()), ("peers", "clients"));
    assert!(delay.commands.contains("sport 2380") && loss.commands.contains("sport 2379"), "{}", loss.commands);
    assert!(loss.applied_ns.unwrap() < delay.cleared_ns.unwrap(), "both at once");
    let waited = recorded.median_ms(seconds(delay.applied_ns), seconds(delay.cleared_ns));
    assert!(waited > 60.0 * super::PROBE_SHARE_MIN, "clients waited {waited} ms for what crosses a link of 60 ms");
    assert_eq!(delay.packets_dropped, Some(0), "the loss is in the other band");
    assert!(loss.packets_dropped > Some(0), "{}", loss.evidence);
}

#[test]
#[ignore = "boots virtual machines: make test-netem"]
fn the_queue_shaper_beside_netem_holds_packets_once() {
    let Some(outcome) = super::outcome() else { return };
    let recorded = confirmed(outcome, "two_mechanisms");
    let [loss, delay] = &recorded.faults[..] else { panic!("{:?}", kinds(&recorded)) };
    assert_eq!((loss.mechanism.as_str(), delay.mechanism.as_str()), ("netem", "queue"));
    assert!(delay.commands.contains("FORWARD") && !delay.commands.contains("PREROUTING"), "{}", delay.commands);
    let during = delay.probe_during_us.expect("there were probes");
    assert!((60_000.0..110_000.0).contains(&during), "{during} us for a delay of 60 ms");
}

#[test]
#[ignore = "boots virtual machines: make test-netem"]
fn a_run_whose_fault_process_is_killed_fails_and_leaves_nothing() {
    let Some(outcome) = super::outcome() else { return };
    let (name, _) = KILLED_HOLDER;
    let in_force = outcome.seen(name, "in_force");
    assert!(in_force.contains("netem") && in_force.contains("delay 50"), "{in_force:?}\n{}", outcome.log(name));
    assert_eq!(outcome.seen(name, "code"), "1", "{}", outcome.log(name));
    assert!(outcome.log(name).contains("it exited unexpectedly"), "{}", outcome.log(name));
    for what in ["qdiscs_left", "processes_left", "namespaces_left"] {
        assert_eq!(outcome.seen(name, what), "", "{what} of {name}");
    }
}

#[test]
#[ignore = "boots virtual machines: make test-netem"]
fn delay_and_loss_share_one_qdisc() {
    let Some(outcome) = super::outcome() else { return };
    let recorded = confirmed(outcome, "slow_and_lossy");
    assert_eq!(kinds(&recorded), ["delay", "loss"]);
    assert!(recorded.faults[1].commands.contains("delay 60000us loss random 50%"));
    assert!(recorded.faults[0].probe_during_us.unwrap() >= 60_000.0);
}
