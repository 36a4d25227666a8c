//! Clients that watch the keys. etcd itself counts the writes of each key, and so the events.

use std::collections::{BTreeMap, BTreeSet};

use end_to_end::recorded::Recorded;
use end_to_end::run;
use end_to_end::user_home::Home;
use run_folder::operation::{ErrorKind, Kind, Operation, Outcome};
use run_folder::reader;

/// The events of each watcher.
fn events(recorded: &Recorded) -> BTreeMap<i32, Vec<Operation>> {
    let mut events: BTreeMap<i32, Vec<Operation>> = BTreeMap::new();
    for row in recorded.rows().into_iter().filter(|row| row.kind == Kind::Watch) {
        events.entry(row.worker).or_default().push(row);
    }
    events
}

#[test]
fn each_watcher_is_told_of_every_write_and_late_through_a_slow_member() {
    let home = Home::new();
    let fault = "--fault pause --target follower --at 2 --for 3";
    run(&mut home.command(&format!(
        "run watched {fault} --watchers 3 --rate 100 --warm-up 0 --duration 9 --keys 50 --cluster sandbox"
    )))
    .expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    recorded.assert_older_files_agree();
    let keys = reader::final_state(&recorded.folder).unwrap().expect("the final state was read");
    let writes: i64 = keys.iter().map(|key| key.version).sum();
    let (events, slow) = (events(&recorded), recorded.faults[0].target);
    assert_eq!(events.len(), 3);
    for (watcher, events) in &events {
        let revisions: BTreeSet<_> = events.iter().map(|event| event.revision).collect();
        assert_eq!((events.len() as i64, revisions.len()), (writes, events.len()), "watcher {watcher}");
        assert!(events.iter().all(|event| event.outcome == Outcome::Ok));
        let late_s = events.iter().map(|event| event.end_ns - event.intended_ns).max().unwrap() as f64 / 1e9;
        let is_slow = *watcher == i32::from(slow);
        assert_eq!(is_slow, (2.5..5.0).contains(&late_s), "watcher {watcher}, member {slow} stood still: {late_s} s");
    }
    run(&mut home.place.analyze("gate --rule before.watch.delay.p99<1s")).expect_code(0);
    run(&mut home.place.analyze("gate --rule during.watch.delay.p99<1s")).expect_code(4);
    run(&mut home.place.analyze("check")).expect_code(0);
    // Tables and plots of nothing but the events.
    let by_kind = home.place.table("summary --of watch");
    assert!(by_kind.iter().all(|row| row["kind"] == "watch") && !by_kind.is_empty(), "{by_kind:?}");
    run(&mut home.place.analyze("plot --kind latency --of watch")).expect_code(0);
    let none = run(&mut home.place.analyze("summary --of lease")).expect_code(3);
    assert!(none.stderr.contains("no operations of kind lease"), "{}", none.stderr);
}

#[test]
fn a_watcher_that_comes_back_after_a_compaction_has_missed_writes() {
    let home = Home::new();
    // Its connection is given up 7 s after it was cut.
    let fault = "--fault partition --scope clients --target follower --at 1 --for 11 --keepalive 1s";
    let mut command = home
        .command(&format!("run compacted {fault} --watchers 3 --rate 50 --warm-up 1 --duration 14 --cluster sandbox"));
    run(command.args(["--do", "compact target=leader at=4s"])).expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    let cut = i32::from(recorded.faults.iter().find(|fault| fault.kind == "partition").unwrap().target);
    for (watcher, events) in events(&recorded) {
        let missed = events.iter().filter(|event| event.error == Some(ErrorKind::Compacted)).count();
        // Two thirds of 50 a second were written from the cut to the compaction; the others asked the member that was cut.
        let expected = if watcher == cut { 90..=110 } else { 0..=0 };
        assert!(expected.contains(&missed), "watcher {watcher} missed {missed}");
    }
    let checks = home.place.table("check");
    let watches = checks.iter().find(|check| check["check"] == "watches").unwrap();
    assert_eq!(watches["result"], "held", "etcd said so: {watches}");
}

#[test]
fn the_traffic_of_kubernetes_has_all_its_parts() {
    let home = Home::new();
    run(&mut home
        .command("run api --profile kubernetes --renew 2s --rate 100 --duration 6 --warm-up 1 --cluster sandbox"))
    .expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    let rows = recorded.rows();
    let count = |kind: Kind| rows.iter().filter(|row| row.kind == kind).count();
    assert!([Kind::Txn, Kind::Delete, Kind::Get, Kind::List].iter().all(|kind| count(*kind) > 5));
    assert!(count(Kind::Lease) >= 200, "100 nodes renew every two seconds: {}", count(Kind::Lease));
    assert_eq!(events(&recorded).len(), 10);
    let swaps: Vec<_> = rows.iter().filter_map(|row| row.txn_succeeded).collect();
    let failed = swaps.iter().filter(|succeeded| !**succeeded).count();
    assert!(failed * 20 <= swaps.len(), "clients know what they compare with: {failed} of {}", swaps.len());
    run(&mut home.place.analyze("check")).expect_code(0);
}
