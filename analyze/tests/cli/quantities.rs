//! Quantities of planted runs, whose values are known by construction. Runs last 30 s, with a fault from 10 s to 20 s.

use std::path::Path;

use run_folder::operation::Outcome;
use run_folder::spec::Pacing;
use run_folder::{FaultEvent, Operation, RunFolder, reader};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::Picture;
use crate::grouping::{cells, table};
use crate::planted::{MS, S, analyze_in, lost, plant, plant_faults, plant_steady_leader, put};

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

#[test]
fn pooled_lines_step_at_the_edges_of_a_fault() {
    let fault_ns = 10_300 * MS..20_600 * MS;
    let results = tempfile::tempdir().unwrap();
    for end_ns in [30 * S, 25_500 * MS] {
        let requests = (0..end_ns).step_by(10 * MS as usize).filter_map(|due_ns| {
            if fault_ns.contains(&due_ns) {
                (due_ns % (50 * MS) == 0).then(|| put(due_ns, 8 * MS))
            } else {
                Some(put(due_ns, 2 * MS))
            }
        });
        let requests: Vec<_> = requests.collect();
        plant(results.path(), "slow", &requests, true, |manifest| manifest.clock.workload_end_ns = end_ns);
    }
    for folder in RunFolder::list(results.path()).unwrap() {
        let fault = FaultEvent {
            asked_ns: fault_ns.start,
            applied_ns: Some(fault_ns.start),
            asked_clear_ns: Some(fault_ns.end),
            cleared_ns: Some(fault_ns.end),
            ..reader::faults(&folder).unwrap().remove(0)
        };
        plant_faults(&folder, &[fault]);
    }
    for (kind, column, usual, during) in
        [("throughput", "ops_per_s", 100.0, 20.0), ("latency", "response_due_p99_ms", 2.0, 8.0)]
    {
        let bins = table(results.path(), &["plot", "--kind", kind, "--by", "value"]);
        assert_eq!(bins.len(), 30);
        for bin in bins {
            let is_during = (10.3..20.6).contains(&bin["from_s"].as_f64().unwrap());
            let expected = if is_during { during } else { usual };
            assert!((bin[column].as_f64().unwrap() - expected).abs() < 1e-6, "{bin}");
        }
    }
    for keys in ["value", "value,phase"] {
        let (_, path, _) = analyze_in(results.path(), &["plot", "--kind", "throughput", "--by", keys]);
        let hints = Picture::read(Path::new(path.trim())).hints;
        for (span, rate) in [("9 to 10.3 s", "100.0"), ("10.3 to 11 s", "20.0")] {
            assert!(hints.iter().any(|hint| hint.starts_with(span) && hint.contains(rate)), "{keys}: {hints:?}");
        }
    }
}

#[test]
fn recovery_of_repeats_is_the_same_in_every_command() {
    let results = tempfile::tempdir().unwrap();
    for slow_until_ns in [21 * S, 22 * S, 26 * S] {
        let requests = (0..30 * S).step_by(10 * MS as usize).map(|due_ns| Operation {
            revision: None,
            ..put(due_ns, if (10 * S..slow_until_ns).contains(&due_ns) { 80 * MS } else { 2 * MS })
        });
        plant_steady_leader(&plant(results.path(), "slow", &requests.collect::<Vec<_>>(), true, |_| {}));
    }
    let verdict_s = finding(results.path(), "recovery", &["value"])[0].as_f64().unwrap() / 1e3;
    assert!((verdict_s - (1.0 + 2.0 + 6.0) / 3.0).abs() < 0.2, "{verdict_s}");
    let rules = results.path().join("rules.toml");
    std::fs::write(&rules, "[[rule]]\nrule = 'recovery <= 9s'\nof = 'label'\n").unwrap();
    let gate = &table(results.path(), &["gate", rules.to_str().unwrap()])[0];
    for value in [&table(results.path(), &["recovery"])[0]["recovery_s"], &gate["observed"]] {
        assert!((value.as_f64().unwrap() - verdict_s).abs() < 1e-9, "{value} and not {verdict_s}");
    }
}

/// Returns the failed and the unanswered share, if a third of the fault's requests wait for its end or for a deadline.
fn shares_with_deadline(deadline_ns: i64) -> [Value; 2] {
    let results = plant_requests(|due_ns| match 20_001 * MS - due_ns {
        _ if !(10 * S..20 * S).contains(&due_ns) || due_ns % (30 * MS) != 0 => put(due_ns, 2 * MS),
        wait_ns if wait_ns > deadline_ns => {
            Operation { end_ns: due_ns + deadline_ns, ..lost(due_ns, Outcome::Unknown) }
        }
        wait_ns => put(due_ns, wait_ns + 100 * MS),
    });
    ["not_ok_share", "unanswered_share"].map(|quantity| finding(results.path(), quantity, &["value"])[0].clone())
}

#[test]
fn deadline_only_moves_requests_between_the_parts_of_unanswered() {
    for (deadline_s, expected_failed) in [(2, 0.267), (5, 0.167), (30, 0.0)] {
        let [failed, unanswered] = shares_with_deadline(deadline_s * S).map(|share| share.as_f64().unwrap());
        assert!((failed - expected_failed).abs() < 0.002, "{deadline_s} s: {failed}");
        assert!((unanswered - 0.333).abs() < 0.002, "{deadline_s} s: {unanswered}");
    }
}

#[test]
fn steady_delay_leaves_no_request_unanswered() {
    let results = plant_requests(|due_ns| match (10 * S..20 * S).contains(&due_ns) {
        true if due_ns % (200 * MS) == 0 => lost(due_ns, Outcome::Unknown),
        true => put(due_ns, S),
        false => put(due_ns, 2 * MS),
    });
    let findings = table(results.path(), &["verdict", "--findings"]);
    assert!(findings.iter().any(|row| row["quantity"] == "not_ok_share" && row["answer"] == "worse"));
    assert!(findings.iter().all(|row| row["quantity"] != "unanswered_share"));
}
