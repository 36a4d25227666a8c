//! Values near etcd's limit on requests, above a lowered limit, and below a raised one.

use end_to_end::external_cluster::Foreign;
use end_to_end::recorded::Recorded;
use end_to_end::user_home::Home;
use end_to_end::{Workplace, run};
use run_folder::operation::{ErrorKind, Kind, Outcome};

/// Larger than the 4 MiB that gRPC clients receive by default.
const LARGE_BYTES: i32 = 5 << 20;
const PATIENT: &str = "--warm-up 0 --deadline 1m --concurrency 1";

#[test]
fn values_below_a_raised_limit_are_written_read_listed_and_watched() {
    let foreign = Foreign::start(1, "--max-request-bytes=10485760");
    let place = Workplace::new();
    let cluster = format!("--endpoints {} --keys 2 {PATIENT}", foreign.typed());
    let load = "--value-size 5MiB --mix put,get,txn,list --watchers 1 --operations 16 --seed 1";
    run(&mut place.recorder(&format!("run raised {cluster} {load}"))).expect_code(0);

    let recorded = Recorded::only_one_in(&place.results());
    let rows = recorded.rows();
    assert!(rows.iter().all(|row| row.outcome == Outcome::Ok), "{:?}", recorded.manifest.warnings);
    for kind in [Kind::Put, Kind::Get, Kind::Txn, Kind::List, Kind::Watch] {
        let largest = rows.iter().filter(|row| row.kind == kind).map(|row| row.value_bytes).max();
        assert_eq!(largest, Some(if kind == Kind::List { 2 * LARGE_BYTES } else { LARGE_BYTES }), "{kind:?}");
    }
    assert_eq!(recorded.manifest.store.expect("the final state").keys, 2);
    // Exit code 5: one check needs a cluster without other clients.
    let checks = run(&mut place.analyze("check")).expect_code(5).stdout;
    for name in ["reads", "final_state", "watches"] {
        assert!(checks.lines().any(|line| line.split_whitespace().take(2).eq([name, "held"])), "{name}: {checks}");
    }
}

#[test]
fn the_suggested_limit_works_in_a_sandbox() {
    let home = Home::new();
    for command in ["run raised --cluster sandbox --keys 2", "bench"] {
        let command = format!("{command} --operations 3 --value-size 1900000 {PATIENT}");
        let refused = home.recorder(&command).expect_code(2).stderr;
        let (_, advice) = refused.split_once("lower --value-size, or use ").unwrap_or_else(|| panic!("{refused}"));
        let finished = home.recorder(&format!("{command} {advice}")).expect_code(0);
        assert!(!finished.stderr.contains("rejected"), "{}", finished.stderr);
    }
}

#[test]
fn requests_above_the_limit_fail_with_etcds_reason() {
    let foreign = Foreign::start(1, "--max-request-bytes=32768");
    // More than 512 KiB above the limit, gRPC refuses a request before etcd sees it.
    for (size, reason) in [("100kB", "request is too large"), ("8MiB", "larger than max")] {
        let place = Workplace::new();
        let options = format!("--endpoints {} --value-size {size} {PATIENT}", foreign.typed());
        for command in ["run over --rate 1 --duration 3", "bench --operations 2"] {
            let stderr = run(&mut place.recorder(&format!("{command} {options}"))).expect_code(1).stderr;
            assert!(stderr.contains(reason) && stderr.contains("--max-request-bytes"), "{command}: {stderr}");
        }
        let rows = Recorded::only_one_in(&place.results()).rows();
        let outcomes: Vec<_> = rows.iter().map(|row| (row.outcome, row.error)).collect();
        assert_eq!(outcomes, [(Outcome::Failed, Some(ErrorKind::Refused)); 3], "{size}");
    }
}
