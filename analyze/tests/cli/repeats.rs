//! Every command combines repeats in the same way, on runs whose rows are planted.

use std::ops::Range;
use std::path::Path;

use run_folder::spec::{Attachment, Effect, FaultSpec, Target};
use run_folder::{FaultEvent, Operation, reader};

use crate::claims::json;
use crate::planted::{MS, S, plant, plant_faults, plant_leaders, put};

/// Returns the puts of one client, 20 a second, but with a single long one in each stall.
fn puts(endpoint: u8, stalls_s: &[Range<i64>]) -> Vec<Operation> {
    let mut rows = Vec::new();
    let mut now_ns = 0;
    while now_ns < 30 * S {
        let stall = stalls_s.iter().find(|stall| stall.contains(&(now_ns / S)));
        let end_ns = stall.map_or(now_ns, |stall| stall.end * S) + 50 * MS;
        let revision = Some(end_ns / MS + i64::from(endpoint));
        rows.push(Operation { endpoint, worker: endpoint.into(), revision, ..put(now_ns, end_ns - now_ns) });
        now_ns = end_ns;
    }
    rows
}

fn verdicts(results: &Path) -> String {
    json(results, &["verdict"]).iter().map(|row| format!("{} {}", row["headline"], row["sentence"])).collect()
}

const FAULT_S: Range<i64> = 10..20;

#[test]
fn a_run_without_throughput_gives_the_arithmetic_mean_everywhere() {
    let results = tempfile::tempdir().unwrap();
    plant(results.path(), "mixed", &puts(0, &[]), true, |_| {});
    plant(results.path(), "mixed", &puts(0, &[FAULT_S]), true, |_| {});
    let rules = results.path().join("rules.toml");
    std::fs::write(&rules, "[[rule]]\nof = 'label'\nrule = 'during.throughput >= 5'").unwrap();
    let gate = ["gate", rules.to_str().unwrap()];
    for (command, column, expected) in [
        (&["verdict", "--overview"][..], "during_ops_per_s", 10.0),
        (&["delta"], "ops_per_s", 10.0),
        (&["delta"], "ops_per_s_ratio", 0.5),
        (&["placement"], "ops_per_s_ratio", 0.5),
        (&gate, "observed", 10.0),
    ] {
        let row = &json(results.path(), command)[0];
        assert!(row[column].as_f64().is_some_and(|found| (found / expected - 1.0).abs() < 0.01), "{column}: {row}");
    }
    assert_eq!(json(results.path(), &gate)[0]["verdict"], "cannot tell");
}

#[test]
fn leader_changes_are_counted_among_all_repeats() {
    let results = tempfile::tempdir().unwrap();
    for successor in [1, 0, 2] {
        let run = plant(results.path(), "mixed", &puts(0, &[]), true, |_| {});
        let leaders: Vec<_> = (0..=30).map(|second| (second * S, if second < 15 { 1 } else { successor })).collect();
        plant_leaders(&run, &leaders);
    }
    let text = verdicts(results.path());
    assert!(text.contains("leader changed once in 2 of 3 runs"), "{text}");
}

#[test]
fn two_followers_are_matched_by_their_faults() {
    let results = tempfile::tempdir().unwrap();
    for [first, second] in [[0, 2], [2, 0]] {
        let rows = [puts(first, &[]), puts(1, &[]), puts(second, &[FAULT_S])].concat();
        let run = plant(results.path(), "both", &rows, true, |manifest| {
            manifest.spec.workload.attachment = Attachment::Pinned;
            manifest.spec.workload.concurrency = 3;
            let main = manifest.spec.fault.as_mut().unwrap();
            main.target = Target::Follower;
            manifest.spec.also =
                vec![FaultSpec { effect: Effect::Pause, target: Target::OtherFollower, ..main.clone() }];
            manifest.fault_targets = vec![0, 2];
        });
        let event = reader::faults(&run).unwrap().remove(0);
        let events = [(0, first), (1, second)].map(|(number, target)| FaultEvent {
            fault_id: number,
            number: Some(number),
            target: target as i8,
            ..event.clone()
        });
        plant_faults(&run, &events);
    }
    let text = verdicts(results.path());
    assert!(text.contains("worst at the follower with the second fault: 0/s against 20/s"), "{text}");
}

#[test]
fn an_outage_during_the_fault_is_reported_next_to_a_longer_one() {
    for (stalls_s, is_reported) in [([12..15, 22..27], true), ([12..17, 22..25], false)] {
        let results = tempfile::tempdir().unwrap();
        plant(results.path(), "twice", &puts(0, &stalls_s), true, |_| {});
        let findings = json(results.path(), &["verdict", "--findings"]);
        let gaps = ["longest_gap", "longest_gap_during"]
            .map(|name| findings.iter().find(|row| row["quantity"] == name).and_then(|row| row["value"].as_f64()));
        assert_eq!(gaps, [Some(5050.0), is_reported.then_some(3050.0)]);
        assert_eq!(verdicts(results.path()).contains(" s during the fault"), is_reported);
    }
}
