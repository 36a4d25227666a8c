//! Runs by the real recorder on real etcd: the folder must contain what was requested.

use std::collections::BTreeMap;

use end_to_end::invariants::assert_nothing_left;
use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run};
use run_folder::{FaultEvent, RunFolder, Status};

/// The window's edges may be this far from what was asked. Measured: 2 ms; a busy CI machine gets room.
const EDGE_NS_MAX: i64 = 100_000_000;

fn record(arguments: &str) -> (Workplace, Recorded) {
    let place = Workplace::new();
    let finished = run(&mut place.recorder(arguments)).expect_code(0);
    let recorded = Recorded::only_one_in(&place.results());
    assert_eq!(finished.stdout.trim_end(), place_relative(&place, &recorded), "standard output is the folder's path");
    assert_whole(&place, &recorded);
    (place, recorded)
}

fn place_relative(place: &Workplace, recorded: &Recorded) -> String {
    let path = recorded.folder.dir();
    path.strip_prefix(place.path()).unwrap_or(path).display().to_string()
}

fn assert_whole(place: &Workplace, recorded: &Recorded) {
    assert_eq!(recorded.manifest.status, Status::Finished);
    recorded.assert_consistent();
    recorded.assert_older_files_agree();
    assert_nothing_left(place.path());
    assert!(!recorded.folder.operations_journal().exists(), "a journal was left behind");
    assert!(!place.results().join(".laggard-data").exists(), "members' data were left behind");
}

/// A fault without an end stays beyond `to_s` until the last request has ended.
fn assert_window(run: &Recorded, fault: &FaultEvent, from_s: i64, to_s: i64) {
    let mut to_ns = to_s * 1_000_000_000;
    if run.manifest.spec.faults().all(|fault| fault.for_ms.is_none()) {
        to_ns = run.longs("end_ns").into_iter().flatten().fold(to_ns, i64::max);
    }
    for (time_ns, asked_ns) in [(fault.applied_ns, from_s * 1_000_000_000), (fault.cleared_ns, to_ns)] {
        let time_ns = time_ns.expect("the edge happened");
        assert!((time_ns - asked_ns).abs() <= EDGE_NS_MAX, "edge at {time_ns} ns, asked {asked_ns} ns");
    }
    assert_eq!(fault.confirmed, Some(true), "{}", fault.evidence);
    assert!(fault.confirmed_ns.is_some() && fault.clear_confirmed_ns.is_some(), "{fault:?}");
    assert_eq!(fault.packets_matched, fault.packets_received, "packets bypassed the shaper");
}

#[test]
fn mixed_kinds_record_what_reads_saw_and_transactions_decided() {
    let (_place, run) = record(
        "run mixed --mix put=4,get=2,get_serializable=1,txn=2,delete=1 --operations 3000 --keys 50 --warm-up 0.5 --nodes 5",
    );
    assert_eq!(run.due_after_warm_up(), 3000);
    assert_eq!(run.manifest.cluster.members.len(), 5);
    let (kinds, seen) = (run.texts("kind"), run.longs("seen_mod_revision"));
    let (outcomes, decided) = (run.texts("outcome"), run.operations.column_by_name("txn_succeeded").unwrap());
    for kind in ["put", "get", "get_serializable", "txn", "delete"] {
        let rows: Vec<_> = (0..kinds.len()).filter(|row| kinds[*row].as_deref() == Some(kind)).collect();
        assert!(rows.len() > 200, "{} of {kind}", rows.len());
        for row in rows.into_iter().filter(|row| outcomes[*row].as_deref() == Some("ok")) {
            assert!(!kind.starts_with("get") || seen[row].is_some(), "a get without what it saw");
            assert_eq!(arrow_array::Array::is_null(decided, row), kind != "txn", "{kind}");
        }
    }
    let decided = arrow_array::cast::AsArray::as_boolean(decided);
    assert!(decided.true_count() > 0 && decided.false_count() > 0, "with 50 keys some transactions must lose");
}

#[test]
fn a_fault_shorter_than_a_second_is_shown_by_its_packets() {
    let (_place, run) =
        record("run short --fault delay --value 100ms --at 1 --for 0.3 --duration 2 --warm-up 0 --rate 100");
    let fault = &run.faults[0];
    assert!(fault.confirmed == Some(true) && fault.evidence.contains("too brief"), "{}", fault.evidence);
}

#[test]
fn a_loss_that_its_packets_cannot_show_fails_the_run_and_keeps_the_facts() {
    let place = Workplace::new();
    let arguments = "run rare --fault loss --value 0.01% --at 1 --for 0.2 --duration 2 --warm-up 0.5 --concurrency 1";
    let finished = run(&mut place.recorder(arguments)).expect_code(1);
    assert!(finished.stderr.contains("too few packets"), "{}", finished.stderr);
    let recorded = Recorded::only_one_in(&place.results());
    assert!(recorded.manifest.status.to_string().contains("fault not confirmed"), "{}", recorded.manifest.status);
    assert_eq!(recorded.manifest.fault_targets, [recorded.faults[0].target as usize]);
    let last_s = recorded.longs("intended_ns").into_iter().flatten().max().unwrap() as f64 / 1e9;
    assert!(last_s > 1.8, "the workload went on after the judgement: {last_s} s");
    recorded.assert_consistent();
}

#[test]
fn transactions_go_on_succeeding_beside_deletions() {
    let (_place, run) = record("run cas --mix txn=5,delete=1 --keys 20 --operations 3000 --concurrency 4 --warm-up 0");
    let decided = run.operations.column_by_name("txn_succeeded").unwrap();
    let decided = arrow_array::cast::AsArray::as_boolean(decided);
    assert!(decided.true_count() > decided.false_count() / 4, "{} of {}", decided.true_count(), decided.len());
}

#[test]
fn overloaded_open_loop_keeps_its_schedule_and_its_worker_limit() {
    // Three operations at a time, each at least 100 ms, and 200 a second due: most are never sent.
    let arguments = "run overload --rate 200 --duration 4 --concurrency 3 --deadline 500ms --warm-up 0 --attach target \
                     --fault delay --value 100ms --at 1 --for 3";
    let (_place, run) = record(arguments);
    assert_schedule_is_kept(&run);
    assert_three_sequential_workers(&run);
}

fn assert_three_sequential_workers(run: &Recorded) {
    let mut sent = BTreeMap::<i32, Vec<_>>::new();
    for row in run.rows() {
        sent.entry(row.worker).or_default().extend(row.start_ns.zip(Some(row.end_ns)));
    }
    assert_eq!(sent.keys().copied().collect::<Vec<_>>(), [0, 1, 2]);
    for times in sent.values_mut() {
        times.sort_unstable();
        assert!(times.len() > 1 && times.windows(2).all(|pair| pair[0].1 <= pair[1].0), "{times:?}");
    }
}

fn assert_schedule_is_kept(run: &Recorded) {
    assert_eq!(run.due_after_warm_up(), 800, "every operation that was due has its row");
    let mut intended: Vec<_> = run.longs("intended_ns").into_iter().flatten().collect();
    intended.sort_unstable();
    assert!(intended.windows(2).all(|pair| pair[1] - pair[0] == 5_000_000), "the schedule waited for answers");
    let outcome = run.texts("outcome");
    let count = |name: &str| outcome.iter().filter(|outcome| outcome.as_deref() == Some(name)).count();
    // One that is sent shortly before its deadline may have been done: unknown, not unsent.
    let (unsent, unknown) = (count("unsent"), count("unknown"));
    assert!(unsent + unknown > 300, "{unsent} unsent, {unknown} unknown, {} ok", count("ok"));
    // What was sent late counts from when it was due.
    let (intended, start) = (run.longs("intended_ns"), run.longs("start_ns"));
    let latest = (0..intended.len()).filter_map(|row| Some(start[row]? - intended[row]?)).max().unwrap();
    assert!((300_000_000..500_000_000).contains(&latest), "sent {latest} ns late, with a deadline of 500 ms");
}

#[test]
fn poisson_arrivals_and_zipfian_keys() {
    let (_place, run) = record(
        "run poisson --rate 300 --pacing poisson --key-distribution zipfian --keys 100 --duration 4 --warm-up 0 --seed 5",
    );
    let due = run.due_after_warm_up() as f64;
    assert!((due - 1200.0).abs() < 5.0 * 1200f64.sqrt(), "{due} operations at 300/s in 4 s");
    let keys = arrow_array::cast::AsArray::as_primitive::<arrow_array::types::Int32Type>(&run.operations["key"]);
    let first = keys.values().iter().filter(|key| **key == 0).count() as f64 / due;
    assert!((0.13..0.25).contains(&first), "key 0 has a share of {first}");
}

#[test]
fn a_run_is_reproduced_from_its_manifest() {
    let place = Workplace::new();
    let original = "run original --fault delay --value 100ms --at 1 --for 1 --duration 3 --warm-up 0.5 --rate 200 \
                    --target leader --connections 2";
    let made = run(&mut place.recorder(original)).expect_code(0).stdout;
    let again = run(&mut place.recorder(&format!("reproduce {}", made.trim()))).expect_code(0);
    assert!(again.stderr.contains("analyze compare"), "{}", again.stderr);
    let folders = RunFolder::list(&place.results()).unwrap();
    let [first, second] = [0, 1].map(|at: usize| folders[at].manifest().unwrap());
    let mut spec = first.spec.clone();
    let used = run_folder::reader::faults(&folders[0]).unwrap().remove(0).mechanism;
    spec.fault.as_mut().unwrap().mechanism = Some(serde_json::from_value(used.into()).unwrap());
    assert_eq!(second.spec, spec, "the same run, by the mechanism that was used");
    let compared = run(&mut place.analyze(&format!("compare {}", again.stdout.trim()))).expect_code(0);
    for part in ["original", "agree", "median", "differences in settings", "fault.mechanism"] {
        assert!(compared.stdout.contains(part), "no {part:?} in {}", compared.stdout);
    }
    assert_eq!(second.reproduces.as_deref(), Some(folders[0].name().as_str()));
    assert_eq!(place.table("verdict --overview")[0]["experiment"], "original", "a repeat needs no other name");
}

#[test]
fn repeats_have_their_own_seeds_and_clients_on_a_follower() {
    let place = Workplace::new();
    let args = "run twice --repeat 2 --seed 7 --attach follower --fault delay --value 100ms --target leader --rate 50 \
                --duration 1 --warm-up 0";
    let folders = run(&mut place.recorder(args)).expect_code(0).stdout;
    let manifests = folders.lines().map(|path| RunFolder::open(&place.path().join(path)).unwrap().manifest().unwrap());
    assert_eq!(manifests.map(|run| run.spec.seed).collect::<Vec<_>>(), [7, 8]);
    assert_eq!(place.table("verdict --overview")[0]["runs"], 2);
    let rows = place.table("summary --by role");
    assert!(rows.iter().any(|row| row["role"] == "healthy follower"), "{rows:?}");
    assert!(rows.iter().all(|row| !row["role"].to_string().contains("slow")), "{rows:?}");
}

mod alone {
    use super::*;

    #[test]
    fn delay_of_one_millisecond_is_confirmed() {
        let (_place, run) = record("run short --fault delay --value 1ms --at 0.5 --for 0.3 --duration 1 --warm-up 0");
        assert_eq!(run.faults[0].confirmed, Some(true), "{}", run.faults[0].evidence);
    }

    #[test]
    fn slow_follower_mid_delay() {
        let (_place, run) =
            record("slow-follower 100ms 8 delay100_mid delay 4 --warm-up 1 --seed 7 --mechanism queue --attach target");
        let [fault] = &run.faults[..] else { panic!("one fault, not {:?}", run.faults) };
        assert_window(&run, fault, 4, 8);
        assert_eq!((fault.role.as_str(), fault.mechanism.as_str()), ("follower", "queue"));
        let connect_us = fault.probe_during_us.unwrap();
        assert!((100_000.0..150_000.0).contains(&connect_us), "connecting took {connect_us} us with a delay of 100 ms");
        assert!(fault.probe_untouched_us.unwrap() < 50_000.0, "the untouched link was slow too");
        assert_eq!(run.manifest.fault_targets, [fault.target as usize]);
        // Clients sit on the slow follower: each put waits at least once for it to answer.
        let before_ms = run.calm_median_ms(1.0, 3.5);
        let during_ms = run.median_ms(4.5, 7.5);
        assert!(during_ms > before_ms + 90.0, "{before_ms} ms before, {during_ms} ms during");
        let endpoints: std::collections::HashSet<_> =
            run.operations["endpoint"].to_data().buffers()[0].iter().copied().collect();
        assert_eq!(endpoints, [fault.target as u8].into(), "sticky clients ask the slow follower only");
    }

    #[test]
    fn slow_follower_full_loss_as_an_unprivileged_user() {
        let place = Workplace::new();
        let arguments = "slow-follower 20% 5 loss20_full loss 0 --warm-up 1";
        run(&mut place.recorder_unprivileged(arguments)).expect_code(0);
        let recorded = Recorded::only_one_in(&place.results());
        assert_whole(&place, &recorded);
        let [fault] = &recorded.faults[..] else { panic!("one fault, not {:?}", recorded.faults) };
        assert_window(&recorded, fault, 0, 5);
        let (low, high) = (fault.loss_low_percent.unwrap(), fault.loss_high_percent.unwrap());
        assert!(low < 20.0 && 20.0 < high, "[{low}, {high}]");
        let owner = std::os::unix::fs::MetadataExt::uid(&recorded.folder.manifest_json().metadata().unwrap());
        let results_owner = std::os::unix::fs::MetadataExt::uid(&place.results().metadata().unwrap());
        assert_eq!(owner, results_owner, "the results belong to the caller");
    }

    #[test]
    fn slow_leader_paces_ten_thousand_puts_evenly_and_lifts_the_fault() {
        let (_place, run) = record("slow-leader 20ms 6 slowleader_mid20ms delay 3 --warm-up 0 --pacing even");
        let [fault] = &run.faults[..] else { panic!("one fault, not {:?}", run.faults) };
        assert_window(&run, fault, 3, 9);
        assert_eq!(fault.role, "leader");
        assert_eq!(run.manifest.leaders.injection, Some(fault.target as usize));
        assert_eq!(run.due_after_warm_up(), 10_000, "every put that was due has its row");
        let mut intended: Vec<_> = run.longs("intended_ns").into_iter().flatten().collect();
        intended.sort_unstable();
        assert!(intended.windows(2).all(|pair| pair[1] - pair[0] == 1_200_000), "12 s over 10,000 puts, never waiting");
        assert!(run.median_ms(3.5, 8.5) > run.calm_median_ms(0.0, 2.5) + 15.0, "a slow leader slows all clients");
    }

    /// One short run for each factor of a fault that the other tests leave at its default; the evidence must fit each.
    #[test]
    fn every_factor_of_a_fault_is_placed_and_shown() {
        let cases = [
            ("--fault delay --value 20ms --target all --for 2", 3, 40_000.0),
            ("--fault delay --value 20ms --direction both --for 2", 1, 40_000.0),
            ("--fault delay --value 20ms --direction ingress --scope peers --for 2", 1, 20_000.0),
            ("--fault delay --value 20ms --jitter 4ms --scope clients --attach target --for 2", 1, 20_000.0),
            ("--fault delay --value 20ms --target etcd2 --attach healthy-follower --for 2", 1, 20_000.0),
        ];
        for (arguments, members, crossing_us) in cases {
            let (_place, run) = record(&format!("run factor {arguments} --at 2 --duration 5 --warm-up 0"));
            assert_eq!(run.faults.len(), members, "{arguments}");
            for fault in &run.faults {
                assert_window(&run, fault, 2, 4);
                // Not the difference to the time before: without the fault, clients keep a small machine busy.
                let connect_us = fault.probe_during_us.unwrap();
                let room_us = 0.8 * crossing_us..1.5 * crossing_us + 20_000.0;
                assert!(room_us.contains(&connect_us), "{arguments}: {connect_us} us");
            }
        }
    }

    #[test]
    fn an_open_window_under_even_pacing_lasts_to_the_end_of_the_schedule() {
        let (_place, run) =
            record("run sparse --pacing even --operations 4 --duration 6 --at 1 --fault delay --value 5ms --warm-up 0");
        assert_window(&run, &run.faults[0], 1, 6);
    }
}
