//! `--attach pinned`.

use end_to_end::recorded::Recorded;
use end_to_end::user_home::Home;
use run_folder::operation::Outcome;

#[test]
fn paused_follower_stalls_only_its_own_clients() {
    let home = Home::new();
    // The round trip keeps the closed loop from using the CPUs.
    let finished = home.recorder(
        "run pinned --cluster sandbox --attach pinned --concurrency 7 --rtt 20ms --warm-up 0 --duration 6 \
         --fault pause --at 2 --for 3",
    );
    let stderr = finished.expect_code(0).stderr;
    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    let rows = recorded.rows();
    assert!(rows.iter().all(|row| row.worker % 3 == i32::from(row.endpoint)));
    let fault = &recorded.faults[0];
    let paused_ns = fault.applied_ns.unwrap()..fault.cleared_ns.unwrap() - 500_000_000;
    for worker in 0..7 {
        let mut own = rows.iter().filter(|row| row.worker == worker && row.outcome == Outcome::Ok);
        let went_on = own.any(|row| paused_ns.contains(&row.intended_ns) && paused_ns.contains(&row.end_ns));
        assert_eq!(went_on, worker % 3 != i32::from(fault.target), "worker {worker}");
    }
    assert!(stderr.contains(&format!("clients of etcd{} fared worst", fault.target)), "{stderr}");
}
