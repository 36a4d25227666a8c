//! Searches timeouts of etcd by the real recorder on real etcd.

use end_to_end::external_cluster::Foreign;
use end_to_end::invariants::assert_nothing_left;
use end_to_end::{Workplace, run};
use run_folder::SweepManifest;

#[test]
fn timeouts_are_tried_and_the_analyzer_counts_as_the_recorder_does() {
    let place = Workplace::new();
    let members = Foreign::start(3, "");
    let endpoints = members.endpoints.join(",");
    let tune = format!("tune --endpoints {endpoints} --fsync 1ms --budget 80s --seed 3 --json --survive");
    let found = run(place.recorder(&tune).arg("pause for=100ms"));
    drop(members);
    // On a busy machine no timeout may hold.
    assert!([Some(0), Some(4)].contains(&found.code), "{}", found.stderr);
    assert_nothing_left(place.path());
    let answer: serde_json::Value = serde_json::from_str(&found.stdout).expect(&found.stderr);
    assert_eq!(answer["recommended"].is_null(), found.code == Some(4), "{answer:#}");
    assert!(answer["network"].as_str().is_some_and(|network| network.contains("ms round trip (")), "{answer:#}");
    let tried = answer["tried"].as_array().expect("a list");
    assert!(tried.iter().all(|row| row["rounds"].as_u64() > Some(0)), "{answer:#}");

    let sweep = SweepManifest::list(&place.results()).expect("sweeps can be read").remove(0);
    assert!(sweep.ended_unix_ns.is_some() && sweep.plan.contains("recorder tune --endpoints"), "{}", sweep.plan);
    let rows = place.table("plot --sweep latest --kind timeouts");
    assert_eq!(rows.len(), tried.len());
    for (own, theirs) in tried.iter().zip(&rows) {
        for (own_name, name) in [
            ("election_ms", "election_timeout_ms"),
            ("heartbeat_ms", "heartbeat_interval_ms"),
            ("rounds", "terms_with_fault"),
            ("needless", "needless"),
            ("needless_at_most", "needless_at_most"),
            ("failover_s", "failover_s"),
            ("failover_low_s", "failover_low_s"),
        ] {
            assert_eq!(own.get(own_name).expect(own_name), theirs.get(name).expect(name), "{name}: {own:#} {theirs:#}");
        }
    }
}
