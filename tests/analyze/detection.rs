//! Detection of recorded faults: by clients, in the logs of members, and in samples of the leader.

use end_to_end::Workplace;
use end_to_end::recorded::{FIXTURE, Recorded};
use serde_json::Value;

/// Returns the seconds from the injection to the first sample of `metric` that `is_it` accepts, at any member.
fn first_s(recorded: &Recorded, metric: &str, is_it: impl Fn(f64) -> bool) -> f64 {
    let injection_ns = recorded.faults[0].applied_ns.expect("the fault was applied");
    let samples = (0..3).flat_map(|member| recorded.samples(metric, member));
    let times = samples.filter(|sample| sample.time_ns >= injection_ns && is_it(sample.value));
    let first = times.map(|sample| sample.time_ns).min().unwrap_or_else(|| panic!("no {metric}"));
    (first - injection_ns) as f64 / 1e9
}

#[test]
fn a_leader_out_of_reach_is_noticed_by_clients_members_and_samples() {
    let place = Workplace::with_runs(FIXTURE, &["election"]);
    let recorded = Recorded::only_one_in(&place.results());
    let row = &place.table("detection --wide")[0];
    let number = |name: &str| row[name].as_f64().unwrap_or_else(|| panic!("{name} in {row}"));
    assert_eq!(row["signs_from"], "logs and counters", "{row}");
    for (column, metric) in [
        ("first_leader_lost_s", "sign_leader_lost"),
        ("first_election_s", "sign_election"),
        ("first_leader_elected_s", "sign_leader_elected"),
    ] {
        let expected = first_s(&recorded, metric, |_| true);
        assert!((number(column) - expected).abs() < 1e-6, "{column}: {expected} s in the samples: {row}");
    }
    let (change_s, old) = (number("leader_change_s"), recorded.manifest.leaders.injection.expect("a leader") as f64);
    let named_s = first_s(&recorded, "leader", |leader| leader != old);
    // The first member that names the new leader is no majority yet; each is asked ten times a second.
    assert!((named_s..named_s + 0.3).contains(&change_s), "first named after {named_s} s: {row}");
    assert!(number("sign_s") <= number("election_s") && number("election_s") <= change_s, "{row}");
    assert!((0.0..=change_s).contains(&number("client_breach_s")), "clients waited before another one led: {row}");
}

#[test]
fn a_healthy_cluster_shows_no_election() {
    let place = Workplace::with_runs(FIXTURE, &["baseline"]);
    let row = &place.table("detection --wide")[0];
    assert_eq!(row["signs_from"], "logs and counters", "{row}");
    for name in ["election_s", "election_sign", "leader_change_s", "first_leader_lost_s", "first_leader_elected_s"] {
        assert_eq!(row[name], Value::Null, "{name} in {row}");
    }
    assert_eq!((row["fault"].as_str(), row["injection_s"].as_f64()), (None, Some(2.0)), "a third of 6 s: {row}");
}
