//! Standing conditions on real members, against the latency that Raft must have under them.

use std::thread;

use end_to_end::external_cluster::Foreign;
use end_to_end::recorded::Recorded;
use end_to_end::user_home::Home;
use end_to_end::{Workplace, run, unwrapped};

const LOAD: &str = "--rate 60 --warm-up 0.5";
const MEMBERS_IN_SANDBOX: &str = "10.77.0.2:2379,10.77.1.2:2379,10.77.2.2:2379";

fn record(place: &Workplace, label: &str, options: &str) -> Recorded {
    run(&mut place.recorder_unprivileged(&format!("run {label} {LOAD} {options}"))).expect_code(0);
    Recorded::labelled(&place.results(), label)
}

fn median(sorted: &[f64]) -> f64 {
    sorted[sorted.len() / 2]
}

#[test]
fn a_fault_hits_every_member_of_a_zone() {
    let place = Workplace::new();
    let zones =
        "--nodes 5 --zone east=etcd0,etcd1,etcd2 --zone west=etcd3,etcd4 --rtt 20ms --leader east --attach east";
    let recorded =
        record(&place, "lost", &format!("{zones} --fault partition --target west --at 1 --for 2 --duration 4"));
    let hit: Vec<_> = recorded.faults.iter().map(|event| (event.target_asked.as_str(), event.target)).collect();
    assert_eq!(hit, [("west", 3), ("west", 4)]);
    assert!(recorded.texts("outcome").iter().all(|outcome| outcome.as_deref() == Some("ok")));
    let verdict = run(&mut place.analyze("verdict")).expect_code(0).stdout;
    assert!(unwrapped(&verdict).contains("zone west (2 followers) cut off"), "{verdict}");
}

#[test]
fn slow_disk_without_fsync_calls_is_a_result() {
    let place = Workplace::new();
    let options = "--disk-latency 10ms --etcd-flag unsafe-no-fsync --fault fsync --value 50ms --rate 50 --duration 1";
    let recorded = run(&mut place.recorder(&format!("run unsynced --warm-up 0 {options}"))).expect_code(0);
    assert!(recorded.stderr.contains("--disk-latency has no effect on etcd0, etcd1, etcd2"), "{}", recorded.stderr);
    let fault = Recorded::only_one_in(&place.results()).faults.remove(0);
    assert!(fault.confirmed.is_none() && fault.evidence.contains("unsafe-no-fsync"), "{fault:?}");
}

#[test]
fn baselines_of_a_plan_have_its_conditions() {
    let place = Workplace::new();
    // Concurrent tests can make every fsync take longer than the round trip.
    let plan = "baselines = 1\n[run]\nduration = 1\nwarm-up = 0.2\nrate = 50\nattach = \"leader\"\n\
                etcd-flag = \"unsafe-no-fsync\"\n\
                [[experiment]]\nlabel = \"null{rtt}\"\nfault = \"null\"\nrtt = [\"10ms\", \"40ms\"]\n";
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    run(&mut place.recorder("sweep plan.toml")).expect_code(0);
    for rtt_ms in [10, 40] {
        let [baseline, experiment] =
            ["baseline_rtt", "null"].map(|prefix| Recorded::labelled(&place.results(), &format!("{prefix}{rtt_ms}ms")));
        assert_eq!(baseline.manifest.spec.cluster.conditions, experiment.manifest.spec.cluster.conditions);
        let median_ms = baseline.calm_median_ms(0.0, 1.0);
        assert!((0.0..25.0).contains(&(median_ms - f64::from(rtt_ms))), "{median_ms} ms with {rtt_ms} ms");
    }
}

#[test]
fn one_and_two_members_are_recorded_and_tested() {
    for (nodes, fault) in [(1, "delay --value 150ms --target leader"), (2, "delay --value 150ms --attach leader")] {
        let home = Home::new();
        let options = format!("--nodes {nodes} --fault {fault} --at 1 --for 2 --duration 4");
        home.recorder(&format!("run small {LOAD} {options}")).expect_code(0);
        let recorded = Recorded::only_one_in(&home.place.results());
        recorded.assert_consistent();
        assert_eq!(recorded.manifest.cluster.members.len(), nodes);
        // Two members are a majority only together, so the leader waits for its slow follower.
        assert!(recorded.median_ms(1.25, 2.75) >= 150.0);
        for command in ["verdict", "check", "report"] {
            run(&mut home.place.analyze(command)).expect_code(0);
        }
        home.recorder(&format!("test --nodes {nodes} --once --skip lease")).expect_code(0);
    }
}

#[test]
fn larger_zone_goes_on_when_the_links_between_zones_are_cut() {
    let place = Workplace::new();
    let zones = "--nodes 5 --zone dc1=etcd0,etcd1,etcd2,clients --zone dc2=etcd3,etcd4 --leader dc1 --attach dc1";
    let fault = "--fault partition --target dc1 --peer dc2 --at 1 --for 5";
    run(&mut place.recorder(&format!("run split {zones} {fault} --rate 20 --warm-up 0 --duration 7"))).expect_code(0);
    let recorded = Recorded::only_one_in(&place.results());
    let confirmed = recorded.faults.iter().filter(|fault| fault.confirmed == Some(true));
    let links = Vec::from_iter(confirmed.map(|fault| (fault.target, fault.peer.unwrap())));
    assert_eq!(links, [(0, 3), (0, 4), (1, 3), (1, 4), (2, 3), (2, 4)]);
    let mut writes = recorded.rows().into_iter().filter(|row| row.revision.is_some());
    assert!(writes.any(|row| row.intended_ns > 2_000_000_000 && row.end_ns < 5_500_000_000));
}

#[test]
fn like_leaves_out_a_learner() {
    let (cluster, learner) = Foreign::start(1, "").with_learner();
    let place = Workplace::new();
    let collect = format!("collect --endpoints {},{learner} --duration 2 --interval 1 --output saved", cluster.typed());
    run(&mut place.recorder(&collect)).expect_code(0);
    let stderr = run(&mut place.recorder("run copy --like saved --warm-up 0 --duration 1")).expect_code(0).stderr;
    assert!(stderr.contains("--nodes 1") && stderr.contains("learner learner is omitted"), "{stderr}");
}

mod alone {
    use super::*;

    #[test]
    fn writes_take_the_round_trips_that_raft_needs() {
        let place = Workplace::new();
        // A write goes from the clients to their member, on to the leader, to a majority, and back.
        // East has a majority.
        for (leader, clients, round_trips) in
            [("east", "east", [0, 2]), ("east", "west", [1, 1]), ("west", "east", [2, 2]), ("west", "west", [3, 1])]
        {
            let [east, west] = ["east", "west"].map(|zone| if zone == clients { ",clients" } else { "" });
            let zones = format!("--zone east=etcd0,etcd1{east} --zone west=etcd2{west} --rtt east-west=60ms");
            // Two fsyncs in a row would add the speed of the machine's disk to the round trips.
            let options = format!("{zones} --leader {leader} --duration 3 --etcd-flag unsafe-no-fsync");
            let recorded = record(&place, &format!("{leader}_{clients}"), &options);
            assert_eq!(recorded.manifest.leaders.start, Some(if leader == "east" { 0 } else { 2 }));
            for (member, round_trips) in [0, 2].into_iter().zip(round_trips) {
                let times_ms = recorded.times_at(member, 0.0, 3.0);
                let median_ms = median(&times_ms);
                println!("leader {leader}, clients {clients}, at etcd{member}: {median_ms:.1} ms");
                // A busy machine raises the median, but not by half a round trip.
                let expected_ms = f64::from(60 * round_trips);
                assert!(
                    (0.0..5.0).contains(&(times_ms[0] - expected_ms)) && median_ms < expected_ms + 30.0,
                    "{times_ms:?}"
                );
            }
        }
        let by_leader = place.table("summary --by leader");
        assert_eq!(by_leader.iter().filter(|row| row["leader_asked"] == "etcd2").count() * 2, by_leader.len());
    }

    #[test]
    fn faults_add_to_standing_conditions() {
        let place = Workplace::new();
        let fault = "--value 20ms --at 2 --for 2 --duration 6 --attach leader";
        let network = record(
            &place,
            "network",
            &format!("--rtt 10ms --leader etcd0 --fault delay --target leader --scope peers {fault}"),
        );
        let disk =
            record(&place, "disk", &format!("--disk-latency 10ms --nodes 1 --fault fsync --target leader {fault}"));
        for recorded in [&network, &disk] {
            recorded.assert_consistent();
            let event = &recorded.faults[0];
            assert!((20_000.0..23_000.0).contains(&event.hold_mean_us.unwrap()), "{}", event.evidence);
            let [before_ms, during_ms, after_ms] =
                [0.0, 2.0, 4.0].map(|from_s| recorded.times_at(0, from_s + 0.2, from_s + 1.8)[0]);
            assert!((10.0..15.0).contains(&before_ms) && after_ms < 15.0, "{before_ms} {after_ms}");
            assert!((30.0..45.0).contains(&during_ms), "{during_ms}");
        }
        let event = &network.faults[0];
        assert!((10_000.0..12_000.0).contains(&event.probe_before_us.unwrap()), "{event:?}");
        assert!((30_000.0..33_000.0).contains(&event.probe_during_us.unwrap()), "{event:?}");
        let measured = network.manifest.cluster.conditions.unwrap();
        assert!(
            measured.round_trips.len() == 3 && measured.round_trips.iter().all(|link| link.measured_us >= 10_000.0)
        );
        assert!(disk.manifest.cluster.conditions.unwrap().fsyncs[0].measured_us >= 10_000.0);
    }

    #[test]
    fn sandbox_like_another_has_its_write_latency() {
        let home = Home::new();
        let listeners = home.up("--rtt 20ms --disk-latency 5ms --leader etcd2");
        // Conditions are not faults, so the latency below must survive this.
        home.recorder("faults clear").expect_code(0);
        let recorder = end_to_end::binaries().recorder.display().to_string();
        let load =
            format!("--endpoints {MEMBERS_IN_SANDBOX} --allow-remote --rate 40 --mix put=3,get=1 --attach etcd0");
        let mut original = home.command(&format!("exec -- {recorder} run original {load} --warm-up 0 --duration 12"));
        thread::scope(|scope| {
            scope.spawn(|| run(&mut original).expect_code(0));
            home.recorder(&format!("collect --endpoints {} --duration 10 --interval 2", listeners.join(",")))
                .expect_code(0);
        });
        home.recorder("down").expect_code(0);

        let printed = home.recorder("run copy --like incident --duration 5 --warm-up 1").expect_code(0).stderr;
        let [original, copy] = ["original", "copy"].map(|label| Recorded::labelled(&home.place.results(), label));
        let [original_ms, copy_ms] = [&original, &copy].map(|recorded| {
            let puts = recorded.rows().into_iter().filter(|row| row.kind.is_write());
            let mut times_ms: Vec<_> = puts.map(|row| (row.end_ns - row.intended_ns) as f64 / 1e6).collect();
            times_ms.sort_by(f64::total_cmp);
            median(&times_ms)
        });
        println!("{printed}\nmedian write: {original_ms:.1} ms, and {copy_ms:.1} ms in the copy");
        assert!(original_ms > 45.0 && (0.75..1.25).contains(&(copy_ms / original_ms)));
        let spec = copy.manifest.spec;
        assert_eq!(spec.cluster.conditions.leader.as_deref(), Some("etcd2"));
        assert!(
            (36.0..=44.0).contains(&spec.workload.rate_per_s.unwrap()) && (60..90).contains(&spec.workload.mix.put)
        );
    }
}
