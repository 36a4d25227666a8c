//! Bursts of load, and the members' logs and pages that `--keep-raw` keeps.

use std::fs;

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run, unwrapped};

/// Returns the last value of a metric in a file of pages.
fn last_value(pages: &str, metric: &str) -> f64 {
    pages.lines().rev().find_map(|line| line.strip_prefix(metric)?.strip_prefix(' ')).unwrap().parse().unwrap()
}

#[test]
fn bursts_reach_their_member_and_raw_files_show_them() {
    let place = Workplace::new();
    let mut command =
        place.recorder("run bursts --cluster sandbox --rate 10 --duration 12 --warm-up 0.5 --db-size 4MB --keep-raw");
    run(command.args(["--do", "write-burst 20 target=etcd0 at=1s for=1s; read-burst 2 target=etcd1 at=2s for=2s"]))
        .expect_code(0);

    let recorded = Recorded::only_one_in(&place.results());
    recorded.assert_consistent();
    let acknowledged: Vec<f64> =
        recorded.faults.iter().map(|fault| fault.evidence.split(' ').next().unwrap().parse().unwrap()).collect();
    let pages = ["etcd1", "etcd2"]
        .map(|member| fs::read_to_string(recorded.folder.raw().join(format!("{member}.metrics"))).unwrap());
    // The members restarted after the filling, and replayed its puts.
    let puts = last_value(&pages[1], "etcd_mvcc_put_total");
    assert!((acknowledged[0]..acknowledged[0] + 500.0).contains(&puts), "{puts} puts, {acknowledged:?}");
    let sent = pages.each_ref().map(|pages| last_value(pages, "etcd_network_client_grpc_sent_bytes_total"));
    assert!(sent[0] >= acknowledged[1] * 3.9e6 && sent[1] < 1e6, "{sent:?} bytes, {acknowledged:?}");

    let notes = run(place.analyze("diagnose").arg(recorded.folder.raw())).expect_code(0).stdout;
    assert_eq!(unwrapped(&notes).matches(" scrapes of ").count(), 3, "{notes}");
    let checked = run(&mut place.analyze("check"));
    assert!(matches!(checked.code, Some(0 | 5)), "the burst's writes are no violation: {checked:?}");
}
