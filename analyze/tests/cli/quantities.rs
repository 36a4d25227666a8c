//! Quantities of planted runs, whose values are known by construction. Runs last 30 s, with a fault from 10 s to 20 s.

use std::path::Path;

use run_folder::Operation;
use run_folder::operation::Outcome;
use run_folder::spec::Pacing;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::grouping::{cells, table};
use crate::planted::{MS, S, lost, plant, put};

/// Returns a run with 100 requests a second, which `request` makes from the times at which they are due.
fn plant_requests(request: impl Fn(i64) -> Operation) -> TempDir {
    let results = tempfile::tempdir().unwrap();
    let requests: Vec<_> = (0..3000).map(|index| Operation { revision: None, ..request(index * 10 * MS) }).collect();
    plant(results.path(), "slow", &requests, true, |manifest| {
        manifest.spec.workload.pacing = Pacing::Constant;
        manifest.spec.workload.rate_per_s = Some(100.0);
    });
    results
}

fn finding(results: &Path, quantity: &str, columns: &[&str]) -> Value {
    cells(&table(results, &["verdict", "--findings"]), json!({"quantity": quantity}), columns)[0].clone()
}

#[test]
fn waiting_for_a_last_request_is_no_outage() {
    for last in [lost(28 * S, Outcome::Unknown), put(28 * S, 4 * S)] {
        let results = plant_requests(|due_ns| if due_ns == last.intended_ns { last } else { put(due_ns, 2 * MS) });
        assert_eq!(finding(results.path(), "longest_gap", &["value", "at_least"]), json!([20.0, false]));
        let recovery = table(results.path(), &["recovery", "--wide"]);
        assert_eq!(cells(&recovery, json!({}), &["longest_gap_s", "unavailable_s"]), json!([[0.02, 0.0]]));
    }
}

#[test]
fn outage_ends_with_the_load() {
    let results =
        plant_requests(|due_ns| if due_ns > 27 * S { lost(due_ns, Outcome::Unknown) } else { put(due_ns, 0) });
    assert_eq!(finding(results.path(), "longest_gap", &["value", "at_least"]), json!([3000.0, true]));
    let recovery = &table(results.path(), &["recovery"])[0];
    assert_eq!(recovery["longest_gap_s"], 3.0);
    assert!(recovery["lower_bounds"].to_string().contains("longest_gap_s"), "{recovery}");
}

#[test]
fn backlog_grows_only_while_requests_get_stuck() {
    let fell_behind = |until_ns| {
        let results = plant_requests(|due_ns| {
            if (10 * S..until_ns).contains(&due_ns) && due_ns % (20 * MS) == 0 {
                Operation { end_ns: 21 * S, ..lost(due_ns, Outcome::Unknown) }
            } else {
                put(due_ns, 12 * MS)
            }
        });
        finding(results.path(), "fell_behind", &["value"])
    };
    assert_eq!([20 * S, 18 * S].map(fell_behind), [json!([1.0]), json!([0.0])]);
}

#[test]
fn failures_over_time_add_up_to_those_of_each_phase() {
    // Every other request times out: those in flight when the fault begins, those due in it, and the last ones.
    let results = plant_requests(|due_ns| match due_ns / MS {
        9900..20_010 | 29_000.. if due_ns % (20 * MS) == 0 => lost(due_ns, Outcome::Unknown),
        15_000..16_000 => put(due_ns, 2 * S),
        _ => put(due_ns, 2 * MS),
    });
    let summary = table(results.path(), &["summary"]);
    for command in [&["throughput"][..], &["throughput", "--by", "label,outcome", "--bin", "500ms"]] {
        let bins = table(results.path(), command);
        for (phase, expected) in [("before", 0), ("during", 506), ("after", 50)] {
            let failed = bins.iter().filter(|bin| bin["phase"] == phase).map(|bin| bin["failed"].as_u64().unwrap());
            assert_eq!(failed.sum::<u64>(), expected, "{command:?} {phase}");
            assert_eq!(cells(&summary, json!({"phase": phase}), &["failed"]), json!([[expected]]));
        }
    }
    // The other half of this second's requests was acknowledged later.
    let stalled = cells(&table(results.path(), &["throughput"]), json!({"second": 15}), &["ok", "not_ok_share"]);
    assert_eq!(stalled, json!([[0, 0.5]]));
}
