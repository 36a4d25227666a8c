//! Known bugs of etcd are named only for the versions that have them and the runs that can meet them.

use end_to_end::{Workplace, run, workspace};

#[test]
fn comparison_of_versions_names_only_bugs_that_its_runs_can_meet() {
    let place = Workplace::new();
    // In this recording, a stalled leader of 3.5.12 revoked all leases, and one of 3.5.13 did not.
    let recording = workspace().join("tests/fixtures/regressions.tar.zst");
    let compared = run(place.analyze("etcd --pattern stall* --dir").arg(recording)).expect_code(0).stdout;
    assert!(compared.contains("known issue in etcd 3.5.12: a stalled leader can revoke leases"), "{compared}");
    // Both versions have the last two bugs, but the runs have no pause and no watchers.
    for absent in ["3.5.13: a stalled leader", "reads can be stale", "a watcher that moves"] {
        assert!(!compared.contains(absent), "{absent}: {compared}");
    }
}
