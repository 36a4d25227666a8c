//! Tests of the judgement with made-up measurements.

use run_folder::spec::{Direction, Distribution, Target};

use super::*;
use crate::faults::connections::{Connection, ConnectionFilter, Reading};

const WINDOW: Window<'_> = Window {
    is_slow_and_lossy: false,
    no_fsync_reason: None,
    member: 1,
    targets: &[1],
    peers: &[],
    peer: None,
    applied_ns: 5_000_000_000,
    whole_until_ns: 9_950_000_000,
    cleared_ns: 10_000_000_000,
    others: &[],
};

fn probes(during_us: f64) -> Vec<Probe> {
    let probe = |member, from, start_ms: i64, us: f64| Probe {
        member,
        from: Some(from),
        start_ns: start_ms * 1_000_000,
        connect_us: Some(us),
        standing: Standing::default(),
    };
    (0..150)
        .map(|tick| tick * 100)
        .flat_map(|ms| {
            let us = if (5_000..10_000).contains(&ms) { during_us } else { 300.0 };
            [probe(1, 2, ms, us), probe(2, 0, ms, 310.0)]
        })
        .collect()
}

fn asked(effect: Effect) -> FaultSpec {
    FaultSpec::new(effect, Target::Follower)
}

fn judged(effect: Effect, probes: &[Probe], counters: Counters) -> FaultEvent {
    judged_as(&asked(effect), probes, counters)
}

fn judged_as(asked: &FaultSpec, probes: &[Probe], counters: Counters) -> FaultEvent {
    let mut event = FaultEvent::default();
    judge(&mut event, asked, &WINDOW, probes, None, &counters);
    event
}

const DELAY: Effect = Effect::Delay { delay_us: 10_000, jitter_us: 0, distribution: Distribution::Uniform };
const LOSS: Effect = Effect::Loss { loss_percent: 20.0 };

fn dropped(received: u64, dropped: u64) -> Counters {
    Counters { matched: received, received, dropped, ..Counters::default() }
}

fn held(mean_us: u64) -> Counters {
    Counters { held: 1000, hold_sum_ns: 1000 * mean_us * 1000, hold_max_ns: mean_us * 2000, ..dropped(1000, 0) }
}

#[test]
fn a_delay_that_probes_and_shaper_show_is_confirmed() {
    let mut all = probes(10_400.0);
    all.push(Probe { member: 1, from: Some(2), start_ns: 9_995_000_000, connect_us: Some(7_000.0), ..all[0] });
    let event = judged(DELAY, &all, held(10_100));
    assert_eq!(event.confirmed, Some(true), "{}", event.evidence);
    assert_eq!(event.probe_before_us, Some(300.0));
    assert_eq!(event.probe_during_us, Some(10_400.0));
    assert_eq!(event.probe_untouched_us, Some(310.0));
    assert_eq!(event.probe_count, Some(50), "the probe that the healing cut short must not count");
    assert_eq!(event.confirmed_ns, Some(5_010_400_000));
    assert_eq!(clear_confirmed_ns(&event, &WINDOW, &probes(10_400.0)), Some(10_000_300_000));
    // Called before the judgement here, for a delay that is no longer than connecting takes.
    let small = FaultEvent { delay_us: Some(500.0), ..FaultEvent::default() };
    assert_eq!(clear_confirmed_ns(&small, &WINDOW, &probes(800.0)), Some(10_000_300_000));
}

#[test]
fn a_link_that_another_fault_slows_is_no_untouched_one() {
    let mut all = probes(10_400.0);
    all.iter_mut().filter(|probe| probe.member == 2).for_each(|probe| probe.connect_us = Some(40_000.0));
    let judge_beside = |others: &[Other]| {
        let mut event = FaultEvent::default();
        judge(&mut event, &asked(DELAY), &Window { others, ..WINDOW }, &all, None, &held(10_100));
        event
    };
    assert_eq!(judge_beside(&[]).confirmed, Some(false), "what looks untouched is slower than the fault");
    let event = judge_beside(&[other(DELAY, &[0])]);
    assert_eq!((event.confirmed, event.probe_untouched_us), (Some(true), None), "{}", event.evidence);
}

fn other(effect: Effect, targets: &[usize]) -> Other {
    Other {
        fault: asked(effect),
        targets: targets.to_vec(),
        peers: Vec::new(),
        from_ns: 4_000_000_000,
        until_ns: i64::MAX,
    }
}

/// Judges netem's delay of 10 ms, given what the connects to and from its target took.
fn confirmed_with(other: Other, incoming_us: Option<f64>, outgoing_us: Option<f64>) -> bool {
    let mut all = probes(0.0);
    all.retain(|probe| probe.member == 1);
    all.extend(all.clone().into_iter().map(|probe| Probe { member: 0, from: Some(1), ..probe }));
    for probe in all.iter_mut().filter(|probe| WINDOW.is_in_force_at(probe.start_ns)) {
        probe.connect_us = if probe.member == 1 { incoming_us } else { outgoing_us };
    }
    let mut event = FaultEvent::default();
    judge(&mut event, &asked(DELAY), &Window { others: &[other], ..WINDOW }, &all, None, &through_netem(1000));
    event.confirmed.unwrap()
}

#[test]
fn overlapping_faults_neither_hide_nor_feign_a_delay() {
    let slow = Effect::delay(100_000);
    for (own_us, is_real) in [(10_400.0, true), (400.0, false)] {
        let both_us = Some(own_us + 100_000.0);
        assert_eq!(confirmed_with(other(slow, &[2]), both_us, Some(own_us)), is_real);
        assert_eq!(confirmed_with(other(slow, &[0, 2]), both_us, both_us), is_real);
        assert_eq!(confirmed_with(other(Effect::Partition, &[2]), None, Some(own_us)), is_real);
        let elsewhere = Other { peers: vec![3], ..other(slow, &[0, 2]) };
        assert_eq!(confirmed_with(elsewhere, Some(own_us), Some(own_us)), is_real);
    }
    assert!(!confirmed_with(other(Effect::Partition, &[0, 2]), None, None));
}

fn through_netem(packets: u64) -> Counters {
    Counters { overflowed: Some(0), bytes_passed: Some(100 * packets), backlog_max: Some(3), ..dropped(packets, 0) }
}

#[test]
fn what_netem_does_is_shown_by_probes_and_by_the_kernels_counters() {
    let check = |effect, probe_us, counters| judged(effect, &probes(probe_us), counters).confirmed;
    assert_eq!(check(DELAY, 10_400.0, through_netem(1000)), Some(true));
    assert_eq!(check(DELAY, 320.0, through_netem(1000)), Some(false), "the probes show nothing");
    let small = Effect::delay(100);
    assert_eq!(check(small, 400.0, through_netem(1000)), Some(false), "nothing shows so small a delay");
    assert_eq!(check(DELAY, 10_400.0, through_netem(0)), Some(false), "no packet came");
    let full = Counters { overflowed: Some(7), ..through_netem(1000) };
    let event = judged(DELAY, &probes(10_400.0), full);
    assert_eq!((event.confirmed, event.packets_overflowed), (Some(false), Some(7)));
    assert!(event.evidence.contains("queue was full"), "{}", event.evidence);
    assert_eq!(check(LOSS, 300.0, Counters { dropped: 205, ..through_netem(1000) }), Some(true));
    assert_eq!(check(LOSS, 300.0, Counters { dropped: 20, ..through_netem(1000) }), Some(false));
    assert_eq!(check(Effect::Pass, 300.0, through_netem(1000)), Some(true));
    assert_eq!(check(Effect::Null, 300.0, Counters { received: 0, ..through_netem(1000) }), Some(true));
}

#[test]
fn a_strength_that_changes_must_have_been_met() {
    let shape = Shape::Pulse { on_ms: 50, off_ms: 5_000 };
    let fsync = Effect::Fsync { delay_us: 20_000, jitter_us: 0, distribution: Distribution::Uniform };
    let reorder = Effect::Reorder { reorder_percent: 25.0, delay_us: 20_000 };
    for effect in [fsync, reorder] {
        let confirmed = |hold_max_us: u64| {
            let counters = Counters { held: 750, hold_max_ns: hold_max_us * 1000, ..dropped(1000, 0) };
            judged_as(&FaultSpec { shape, ..asked(effect) }, &probes(300.0), counters).confirmed
        };
        assert_eq!([confirmed(20_100), confirmed(0)], [Some(true), Some(false)], "{effect}");
    }
}

#[test]
fn a_rate_must_be_kept_and_felt() {
    let rate = Effect::Rate { bit_per_s: 1_000_000 };
    let check = |kbit_per_s: u64, backlog_max| {
        let counters =
            Counters { bit_per_s: Some(kbit_per_s * 1000), backlog_max: Some(backlog_max), ..through_netem(1000) };
        judged(rate, &probes(300.0), counters).confirmed
    };
    assert_eq!(check(950, 40), Some(true));
    assert_eq!(check(950, 0), Some(true), "near the limit, though nothing was seen waiting");
    assert_eq!(check(300, 0), None, "the limit was never reached");
    assert_eq!(check(300, 12), Some(true), "bursts felt it");
    assert_eq!(check(1_300, 0), Some(false), "faster than the limit");
    assert_eq!(check(1_300, 12), Some(false), "faster than the limit, though some waited");
}

#[test]
fn what_the_healing_lets_go_shows_no_delay() {
    let cut_short = |tick: i64| Probe {
        member: 1,
        from: Some(2),
        start_ns: WINDOW.whole_until_ns - tick * 1_000_000,
        standing: Standing::default(),
        connect_us: Some(tick as f64 * 1000.0 + 10_000.0),
    };
    let mut all = probes(2_000_300.0);
    all.extend((0..200).map(cut_short));
    let two_s = Effect::Delay { delay_us: 2_000_000, jitter_us: 0, distribution: Distribution::Uniform };
    let event = judged(two_s, &all, held(2_000_100));
    assert_eq!(event.confirmed, Some(true), "{}", event.evidence);
}

#[test]
fn a_delay_that_is_not_what_was_asked_is_not() {
    let check = |probe_us, counters| judged(DELAY, &probes(probe_us), counters).confirmed;
    assert_eq!(check(320.0, held(10_100)), Some(false), "the probes show nothing");
    assert_eq!(check(10_400.0, held(100)), Some(false), "the shaper held nothing");
    assert_eq!(check(359_000.0, held(10_100)), Some(false), "the probes show far too much");
    assert_eq!(check(8_000.0, held(10_100)), Some(false), "a connect was faster than the delay");
    assert_eq!(check(10_400.0, held(40_000)), Some(false), "the shaper stalled");
    assert_eq!(check(10_400.0, dropped(0, 0)), Some(false), "no packet came");
    assert_eq!(check(10_400.0, dropped(10, 0)), Some(false), "every packet was let go early");
    let bypassed = Counters { matched: 1001, ..held(10_100) };
    assert_eq!(judged(DELAY, &probes(10_400.0), bypassed).evidence, "1 of 1001 packets bypassed the fault injector");
}

#[test]
fn jitter_and_small_delays_are_judged_by_what_can_be_told() {
    let wide = Effect::Delay { delay_us: 10_000, jitter_us: 10_000, distribution: Distribution::Uniform };
    assert_eq!(judged(wide, &probes(320.0), held(10_050)).confirmed, Some(false), "jitter hides no missing delay");
    assert_eq!(judged(wide, &probes(9_000.0), held(10_050)).confirmed, Some(true));
    let small = Effect::delay(100);
    let event = judged(small, &probes(380.0), held(190));
    assert_eq!((event.confirmed, event.confirmed_ns), (Some(true), None), "{}", event.evidence);
    assert_eq!(judged(small, &probes(380.0), held(20)).confirmed, Some(false));
}

#[test]
fn a_fault_on_one_link_is_shown_by_the_probes_that_cross_it() {
    let mut all = probes(10_400.0);
    // Member 0 is probed from member 2, member 1 from member 0; only the link between 1 and 0 is faulted.
    all.iter_mut()
        .for_each(|probe| (probe.member, probe.from) = if probe.member == 1 { (0, Some(1)) } else { (1, Some(2)) });
    let judge_link = |peer| {
        let mut event = FaultEvent::default();
        judge(&mut event, &asked(DELAY), &Window { peer, ..WINDOW }, &all, None, &held(10_100));
        event
    };
    let event = judge_link(Some(0));
    assert_eq!((event.confirmed, event.probe_untouched_us), (Some(true), Some(310.0)), "{}", event.evidence);
    assert_eq!(judge_link(Some(2)).confirmed, Some(false), "the other link was not slow");
}

#[test]
fn a_null_fault_counts_packets_and_touches_none() {
    let counted = Counters { matched: 1000, ..Counters::default() };
    let event = judged(Effect::Null, &probes(320.0), counted);
    assert_eq!(event.confirmed, Some(true), "{}", event.evidence);
    assert_eq!(judged(Effect::Null, &probes(320.0), Counters::default()).confirmed, Some(false), "no packet came");
    assert_eq!(judged(Effect::Null, &probes(320.0), held(40)).confirmed, Some(false), "packets were handed over");
}

#[test]
fn a_pass_through_handles_every_packet_and_slows_none() {
    let event = judged(Effect::Pass, &probes(320.0), held(40));
    assert_eq!(event.confirmed, Some(true), "{}", event.evidence);
    assert_eq!(judged(Effect::Pass, &probes(320.0), held(4_000)).confirmed, Some(false), "packets waited");
    assert_eq!(judged(Effect::Pass, &probes(320.0), dropped(0, 0)).confirmed, Some(false), "no packet came");
    let bypassed = Counters { matched: 1001, ..held(40) };
    assert_eq!(judged(Effect::Pass, &probes(320.0), bypassed).confirmed, Some(false));
}

#[test]
fn a_connect_pays_at_every_faulted_end_and_way() {
    let check = |targets, direction, probe_us| {
        let mut event = FaultEvent::default();
        let window = Window { targets, ..WINDOW };
        judge(&mut event, &FaultSpec { direction, ..asked(DELAY) }, &window, &probes(probe_us), None, &held(10_100));
        event.confirmed
    };
    assert_eq!(check(&[0, 1, 2], Direction::Egress, 20_400.0), Some(true));
    assert_eq!(check(&[0, 1, 2], Direction::Egress, 10_400.0), Some(false));
    assert_eq!(check(&[1], Direction::Both, 20_400.0), Some(true));
    assert_eq!(check(&[0, 1, 2], Direction::Both, 40_400.0), Some(true));
}

#[test]
fn a_loss_must_agree_with_its_counters() {
    let check = |loss_percent, received, lost| {
        judged(Effect::Loss { loss_percent }, &probes(300.0), dropped(received, lost)).confirmed
    };
    let event = judged(LOSS, &probes(300.0), dropped(10_000, 2_050));
    assert!(event.loss_low_percent.unwrap() < 20.0 && event.loss_high_percent.unwrap() > 20.5);
    assert_eq!(event.confirmed, Some(true), "{}", event.evidence);
    assert_eq!(check(20.0, 10_000, 1_500), Some(false));
    assert_eq!(check(20.0, 10_000, 0), Some(false));
    assert_eq!(check(100.0, 50, 50), Some(true));
    assert_eq!(check(1.0, 61, 0), Some(false), "61 packets cannot show a loss of 1 %");
    assert_eq!(check(1.0, 600, 2), Some(true));
}

#[test]
fn the_mean_loss_of_bursts_is_rounded() {
    let bursts =
        Effect::Gemodel { enter_percent: 5.0, leave_percent: 30.0, bad_loss_percent: 100.0, good_loss_percent: 0.0 };
    let evidence = judged(bursts, &probes(300.0), dropped(7000, 1000)).evidence;
    insta::assert_snapshot!(evidence, @"1000 of 7000 packets were dropped: 14.29 % measured (99.9 % interval 11.56 to 17.53 %), 14.29 % requested");
}

#[test]
fn a_partition_lets_nothing_through() {
    let cut = || {
        probes(0.0).into_iter().map(|probe| {
            let in_window = (WINDOW.applied_ns..WINDOW.cleared_ns).contains(&probe.start_ns) && probe.member == 1;
            Probe { connect_us: probe.connect_us.filter(|_| !in_window), ..probe }
        })
    };
    let cut: Vec<_> = cut().collect();
    let event = judged(Effect::Partition, &cut, dropped(300, 300));
    assert_eq!(event.confirmed, Some(true), "{}", event.evidence);
    assert_eq!(judged(Effect::Partition, &cut, dropped(300, 299)).confirmed, Some(false), "a packet got through");
    assert_eq!(judged(Effect::Partition, &probes(300.0), dropped(300, 300)).confirmed, Some(false), "connects did");
    let with_connect = |start_ms: i64| {
        let probe =
            Probe { member: 1, from: Some(2), start_ns: start_ms * 1_000_000, connect_us: Some(50_000.0), ..cut[0] };
        let all: Vec<_> = cut.iter().copied().chain([probe]).collect();
        judged(Effect::Partition, &all, dropped(300, 300)).confirmed
    };
    assert_eq!(with_connect(9_890), Some(false), "it was through before the cut was lifted anywhere");
    assert_eq!(with_connect(9_910), Some(true), "it was not, until the cut was being lifted");
}

#[test]
fn what_changes_its_strength_is_judged_by_its_peak() {
    let ramp = FaultSpec { shape: Shape::Ramp { rise_ms: 5000 }, ..asked(DELAY) };
    let mut rising = probes(300.0);
    for probe in rising.iter_mut().filter(|probe| probe.member == 1) {
        let risen = (probe.start_ns - WINDOW.applied_ns) as f64 / 5e9;
        if (0.0..1.0).contains(&risen) {
            probe.connect_us = Some(300.0 + 10_000.0 * risen);
        }
    }
    let half = Counters { hold_max_ns: 10_050_000, ..held(5_100) };
    let event = judged_as(&ramp, &rising, half);
    assert_eq!(event.confirmed, Some(true), "{}", event.evidence);
    let low = Counters { hold_max_ns: 6_000_000, ..half };
    assert_eq!(judged_as(&ramp, &rising, low).confirmed, Some(false), "it never came to its strength");
    assert_eq!(judged_as(&ramp, &probes(300.0), half).confirmed, Some(false), "the probes show nothing");
    let pulse = FaultSpec { shape: Shape::Pulse { on_ms: 100, off_ms: 900 }, ..asked(LOSS) };
    assert_eq!(judged_as(&pulse, &probes(300.0), dropped(1000, 21)).confirmed, Some(true));
    assert_eq!(judged_as(&pulse, &probes(300.0), dropped(1000, 0)).confirmed, Some(false));
    assert_eq!(judged_as(&pulse, &probes(300.0), dropped(1000, 400)).confirmed, Some(false), "more than at its peak");
}

/// Readings of a connection of the faulted member that sends 100 kB a second, of which `acked` is the acknowledged
/// share.
fn sending(acked: f64) -> Vec<Reading> {
    let connection = |second: u64| Connection {
        congestion_control: None,
        cookie: 1,
        inode: 0,
        local: "10.0.0.2:2380".parse().unwrap(),
        remote: "10.9.9.9:40000".parse().unwrap(),
        sent: 100_000 * second,
        acked: (acked * 100_000.0 * second as f64) as u64,
        received: 0,
        rtt_us: if second > 5 { 10_500 } else { 400 },
        has_timestamps: true,
    };
    (0..15)
        .map(|second| Reading { time_ns: second as i64 * 1_000_000_000, connections: vec![connection(second)] })
        .collect()
}

/// Adds the bytes of IPv4 packets that carried this much data in all.
fn with_data(counters: Counters, data: u64) -> Counters {
    Counters { bytes: Some(52 * counters.matched + data), ip_header_bytes: 20 * counters.matched, ..counters }
}

/// Probes of member 1 of which none connects in time during the fault.
fn probes_timed_out() -> Vec<Probe> {
    let mut all = probes(4_000_000.0);
    all.iter_mut().for_each(|probe| probe.connect_us = probe.connect_us.filter(|us| *us < 4_000_000.0));
    all
}

#[test]
fn little_traffic_is_distinguished_from_probes() {
    let meant = ConnectionFilter::default();
    let long_delay = Effect::delay(4_000_000);
    // 2.4 kB in the window. The 50 probes send 150 handshake packets in it, with 8 bytes of options each.
    let confirmed = |bytes_beyond_headers: u64, rtt_us: u32| {
        let mut readings = sending(1.0);
        for connection in readings.iter_mut().flat_map(|reading| &mut reading.connections) {
            connection.sent = connection.sent * 6 / 1000;
            connection.rtt_us = rtt_us;
        }
        let own = Own { readings: Ok(&readings), meant: &meant };
        let counters = with_data(held(4_000_100), bytes_beyond_headers);
        let mut event = FaultEvent::default();
        judge(&mut event, &asked(long_delay), &WINDOW, &probes_timed_out(), Some(own), &counters);
        event.confirmed == Some(true)
    };
    assert!(confirmed(1200 + 2400, 400));
    assert!(!confirmed(1200, 400), "only probes");
    assert!(!confirmed(2000, 400), "only probes, with more retransmissions than estimated");
    assert!(confirmed(2000, 900_000), "the round trip shows that the estimate is too high");
}

#[test]
fn netem_delay_beyond_the_probe_timeout_is_shown_by_timeouts() {
    let confirmed = |delay_us, probes: &[Probe]| judged(Effect::delay(delay_us), probes, through_netem(1000)).confirmed;
    assert_eq!(confirmed(4_500_000, &probes_timed_out()), Some(true));
    assert_eq!(confirmed(4_500_000, &probes(300.0)), Some(false), "connecting was fast");
    assert_eq!(confirmed(10_000, &probes_timed_out()), Some(false), "so short a delay explains no timeouts");
}

#[test]
fn only_answers_within_the_window_refute_a_pause() {
    let confirmed = |member, sent_ms: i64, received_ms: i64| {
        let answer = StatusAnswer { member, sent_ns: sent_ms * 1_000_000, received_ns: received_ms * 1_000_000 };
        let mut event = FaultEvent { confirmed: Some(true), ..FaultEvent::default() };
        check_silence(&mut event, &WINDOW, &[answer]);
        event.confirmed == Some(true)
    };
    assert!(!confirmed(1, 7_000, 7_010));
    assert!(confirmed(2, 7_000, 7_010), "another member");
    assert!(confirmed(1, 4_990, 5_010), "sent before the pause");
    assert!(confirmed(1, 9_800, 10_010), "answered after the pause");
}

#[test]
fn what_only_probes_felt_is_not_confirmed_whatever_it_is() {
    let (meant, readings) = (ConnectionFilter { ports: vec![2380], ..ConnectionFilter::default() }, sending(1.0));
    let judged = |effect: Effect, during_us: f64, counters: Counters| {
        let own = Own { readings: Ok(&readings), meant: &meant };
        let mut event = FaultEvent::default();
        judge(&mut event, &asked(effect), &WINDOW, &probes(during_us), Some(own), &counters);
        (event.confirmed, event.evidence)
    };
    let cut_off = Counters { first_drop_ns: Some(1), ..dropped(1000, 1000) };
    let netem = |dropped: u64| Counters { dropped, noticed_by_tcp: Some(500), ..through_netem(1000) };
    let cases = [
        (DELAY, 10_400.0, held(10_100)),
        (LOSS, 310.0, dropped(1000, 200)),
        (
            Effect::Gemodel {
                enter_percent: 10.0,
                leave_percent: 40.0,
                bad_loss_percent: 100.0,
                good_loss_percent: 0.0,
            },
            310.0,
            dropped(10_000, 2000),
        ),
        (
            Effect::Rate { bit_per_s: 1_000_000 },
            310.0,
            Counters { bit_per_s: Some(1_000_000), backlog_max: Some(9), ..dropped(1000, 0) },
        ),
        (
            Effect::Reorder { reorder_percent: 25.0, delay_us: 10_000 },
            10_400.0,
            Counters { held: 750, hold_sum_ns: 750 * 10_100_000, ..held(10_100) },
        ),
        (Effect::Duplicate { duplicate_percent: 50.0 }, 310.0, netem(0)),
        (Effect::Corrupt { corrupt_percent: 50.0 }, 310.0, netem(0)),
        (Effect::Pass, 310.0, held(20)),
        (Effect::Null, 310.0, Counters { matched: 1000, ..Counters::default() }),
    ];
    for (effect, during_us, counters) in cases {
        let met = |data: u64| judged(effect, during_us, with_data(counters, data));
        // Five seconds at 100 kB a second.
        let (confirmed, evidence) = met(500_000);
        assert_eq!(confirmed, Some(true), "{effect}: {evidence}");
        let (confirmed, evidence) = met(0);
        assert_eq!(confirmed, Some(false), "{effect}: {evidence}");
        assert!(evidence.contains("test connections but missed etcd's traffic"), "{evidence}");
        assert!(evidence.contains("10.9.9.9:40000"), "{evidence}");
    }
    let (confirmed, evidence) = judged(Effect::Partition, 0.0, cut_off);
    assert_eq!(confirmed, Some(false), "{evidence}");
}

/// Probes of which none gets through to the cut-off member.
fn probes_cut_off() -> Vec<Probe> {
    probes(310.0)
        .into_iter()
        .filter(|probe| probe.member != 1 || !(5_000..10_000).contains(&(probe.start_ns / 1_000_000)))
        .collect()
}

#[test]
fn a_fault_on_a_link_that_etcd_does_not_use_says_so() {
    let (meant, readings) = (ConnectionFilter { ports: vec![1], ..ConnectionFilter::default() }, sending(1.0));
    let cut_off = Counters { first_drop_ns: Some(1), ..dropped(1000, 1000) };
    let cases = [(DELAY, probes(10_400.0), held(10_100)), (Effect::Partition, probes_cut_off(), cut_off)];
    for (effect, probes, counters) in cases {
        let mut event = FaultEvent::default();
        let own = Own { readings: Ok(&readings), meant: &meant };
        judge(&mut event, &asked(effect), &WINDOW, &probes, Some(own), &counters);
        assert!(
            event.evidence.ends_with("; etcd itself hardly used this link (0 bytes)"),
            "{effect}: {}",
            event.evidence
        );
    }
}

#[test]
fn a_member_is_cut_off_when_nothing_is_acknowledged() {
    let (meant, readings) = (ConnectionFilter::default(), sending(0.0));
    let mut event = FaultEvent::default();
    let own = Own { readings: Ok(&readings), meant: &meant };
    judge(&mut event, &asked(Effect::Partition), &WINDOW, &probes_cut_off(), Some(own), &dropped(1000, 1000));
    assert_eq!(event.confirmed, Some(true), "{}", event.evidence);
    assert_eq!((event.etcd_rtt_before_us, event.etcd_bytes), (Some(400.0), Some(400_000)));
}

#[test]
fn a_one_way_cut_through_which_nothing_arrives_is_not_an_idle_link() {
    let mut event = FaultEvent::default();
    let readings = sending(0.0);
    let own = Own { readings: Ok(&readings), meant: &ConnectionFilter::default() };
    let cut = FaultSpec { direction: Direction::Ingress, ..asked(Effect::Partition) };
    judge(&mut event, &cut, &WINDOW, &probes_cut_off(), Some(own), &dropped(1000, 1000));
    assert_eq!(event.etcd_bytes, Some(0));
    assert!(event.evidence.contains("etcd's own traffic was blocked"), "{}", event.evidence);
}

#[test]
fn standing_round_trips_are_subtracted_link_by_link() {
    for (faulted_us, other_us) in [(60_000.0, 0.0), (0.0, 60_000.0)] {
        let [delayed, unchanged] = [10_400.0, 300.0].map(|during_us| {
            let mut all = probes(during_us);
            for probe in &mut all {
                probe.standing.rtt_us = if probe.member == WINDOW.member { faulted_us } else { other_us };
                probe.connect_us = probe.connect_us.map(|us| us + probe.standing.rtt_us);
            }
            judged(DELAY, &all, held(10_100))
        });
        assert!(delayed.evidence.contains("10.09 ms added, 10 ms requested"), "{}", delayed.evidence);
        assert_eq!([delayed.confirmed, unchanged.confirmed], [Some(true), Some(false)]);
    }
}
