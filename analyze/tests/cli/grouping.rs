//! `--by` and `--where` on planted runs, whose numbers are known by construction.

use std::fs;
use std::path::Path;

use run_folder::Operation;
use run_folder::operation::{Kind, Outcome};
use serde_json::{Value, json};

use crate::planted::{MS, S, analyze_in, lost, plant, plant_leaders, put, refusal, refusals};

/// 30 operations a second for 30 seconds, to the members in turn. Member `n` takes `n + 1` ms, but etcd1 takes `slow_ms`
/// from second 10 to 20. Every tenth is a get.
pub(crate) fn round_robin(slow_ms: i64) -> Vec<Operation> {
    let operations = (0..900).map(|index| {
        let due_ns = index * S / 30 + 10 * MS;
        let member = (index % 3) as u8;
        let is_slow = member == 1 && (10 * S..20 * S).contains(&due_ns);
        let took_ms = if is_slow { slow_ms } else { i64::from(member) + 1 };
        let kind = if index % 10 == 0 { Kind::Get } else { Kind::Put };
        Operation {
            kind,
            endpoint: member,
            member: Some(member),
            worker: index as i32 % 25,
            ..put(due_ns, took_ms * MS)
        }
    });
    operations.collect()
}

/// Returns a sample of the leader for each second.
fn each_second(leader: impl Fn(i64) -> i8) -> Vec<(i64, i8)> {
    (0..=30).map(|second| (second * S, leader(second))).collect()
}

/// Two repeats in which etcd0 leads, and the follower etcd1 takes 20 and 80 ms under the fault.
pub(crate) fn two_repeats() -> tempfile::TempDir {
    let results = tempfile::tempdir().unwrap();
    for slow_ms in [20, 80] {
        let run = plant(results.path(), "delay20_mid", &round_robin(slow_ms), true, |_| {});
        plant_leaders(&run, &each_second(|_| 0));
    }
    results
}

pub(crate) fn table(results: &Path, args: &[&str]) -> Vec<Value> {
    let (code, out, err) = analyze_in(results, &[args, &["--format", "json"]].concat());
    assert_eq!(code, 0, "{args:?}: {err}");
    serde_json::from_str(&out).unwrap()
}

/// Returns `columns` of the rows that have the cells of `filter`.
pub(crate) fn cells(rows: &[Value], filter: Value, columns: &[&str]) -> Value {
    let matching = rows.iter().filter(|row| filter.as_object().unwrap().iter().all(|(name, cell)| row[name] == *cell));
    matching.map(|row| columns.iter().map(|name| row.get(name).expect(name).clone()).collect::<Value>()).collect()
}

#[test]
fn summary_by_member_shows_the_slow_one() {
    let results = two_repeats();
    let rows = table(results.path(), &["summary", "--by", "member,role"]);
    assert_eq!(
        cells(&rows, json!({"kind": "all", "phase": "during"}), &["member", "role", "ok", "response_due_p50_ms"]),
        json!([
            ["etcd0", "healthy leader", 100, 1.0],
            ["etcd1", "slow follower", 100, 20.0],
            ["etcd2", "healthy follower", 100, 3.0],
            ["etcd0", "healthy leader", 100, 1.0],
            ["etcd1", "slow follower", 100, 80.0],
            ["etcd2", "healthy follower", 100, 3.0],
        ])
    );
}

#[test]
fn timeouts_count_for_the_member_that_they_were_sent_to() {
    let results = tempfile::tempdir().unwrap();
    let operations = [put(S, MS), Operation { endpoint: 2, ..lost(2 * S, Outcome::Unknown) }];
    plant(results.path(), "baseline", &operations, false, |_| {});
    let rows = table(results.path(), &["summary", "--by", "member,outcome,error"]);
    let columns = ["member", "outcome", "error", "failed_unknown", "response_due_p50_ms", "response_due_bound_from"];
    assert_eq!(
        cells(&rows, json!({"phase": "all"}), &columns),
        json!([["etcd0", "ok", null, 0, 1.0, null], ["etcd2", "unknown", "deadline", 1, 5000.0, "p50"]])
    );
}

#[test]
fn role_follows_the_leader_and_is_not_guessed() {
    let results = tempfile::tempdir().unwrap();
    let changed = plant(results.path(), "changed", &round_robin(20), true, |_| {});
    plant_leaders(&changed, &each_second(|second| i8::from(second < 15)));
    plant_leaders(&plant(results.path(), "cut_off", &round_robin(20), true, |_| {}), &each_second(|_| 0)[..10]);
    let rows = table(results.path(), &["summary", "--by", "role", "--where", "member = 'etcd1'"]);
    assert_eq!(
        cells(&rows, json!({"kind": "all", "phase": "all"}), &["label", "role", "count"]),
        json!([
            ["changed", "slow follower", 150],
            ["changed", "slow leader", 150],
            ["cut_off", "slow", 200],
            ["cut_off", "slow follower", 100]
        ])
    );
}

#[test]
fn a_factor_pools_runs_unless_the_run_is_a_key() {
    let results = two_repeats();
    let condition = "member IN ('etcd1') AND phase = 'during' AND fault_value >= 2e1 AND kind LIKE '%t'";
    let filter = json!({"kind": "all", "phase": "during"});
    let pooled = table(results.path(), &["summary", "--by", "value", "--where", condition]);
    let columns = ["fault_value", "runs", "ok", "response_due_p50_ms", "response_due_p90_ms", "response_due_mean_ms"];
    assert_eq!(cells(&pooled, filter.clone(), &columns), json!([[20.0, 2, 200, 20.0, 80.0, 50.0]]));
    let rate = cells(&pooled, filter.clone(), &["ops_per_s"])[0][0].as_f64().unwrap();
    // The last response of the slower run arrives after the fault.
    assert!((rate - 99.5 / 9.99).abs() < 1e-9, "the mean of the runs, not their sum: {rate}");
    let apart = table(results.path(), &["summary", "--by", "value,run", "--where", condition]);
    assert_eq!(cells(&apart, filter, &["fault_value", "response_due_p90_ms"]), json!([[20.0, 20.0], [20.0, 80.0]]));
}

#[test]
fn throughput_has_every_second_of_every_group() {
    let results = tempfile::tempdir().unwrap();
    plant(results.path(), "baseline", &[put(0, MS), Operation { endpoint: 1, ..put(0, S) }], false, |_| {});
    let rows = table(results.path(), &["throughput", "--by", "member"]);
    assert_eq!(rows.len(), 30 * 3);
    assert_eq!(
        cells(&rows[..6], json!({}), &["second", "member", "ok", "not_ok_share"]),
        json!([
            [0, "etcd0", 1, 0.0],
            [0, "etcd1", 0, 0.0],
            [0, "etcd2", 0, null],
            [1, "etcd0", 0, null],
            [1, "etcd1", 1, null],
            [1, "etcd2", 0, null],
        ])
    );
}

#[test]
fn bins_have_one_row_each_even_if_the_phase_is_a_key() {
    let results = two_repeats();
    let rows = table(results.path(), &["throughput", "--by", "label,phase", "--bin", "7s"]);
    assert_eq!(
        cells(&rows, json!({}), &["from_s", "phase"]),
        json!([[0.0, "before"], [7.0, "edge"], [14.0, "edge"], [21.0, "after"], [28.0, "after"]])
    );
    assert_eq!(cells(&rows, json!({"phase": "before"}), &["length_s", "ops_per_s"]), json!([[14.0, 30.0]]));
}

#[test]
fn cdf_has_a_distribution_for_each_group() {
    let results = two_repeats();
    let rows = table(results.path(), &["cdf", "--by", "label,member"]);
    let filter = json!({"kind": "all", "phase": "during", "fraction": 0.51});
    assert_eq!(
        cells(&rows, filter, &["member", "operations", "response_due_ms"]),
        json!([["etcd0", 200, 1.0], ["etcd1", 200, 80.0], ["etcd2", 200, 3.0]])
    );
}

#[test]
fn delta_compares_each_group_with_itself() {
    let results = two_repeats();
    let rows = table(results.path(), &["delta", "--by", "role"]);
    let during = json!({"kind": "all", "compared": "during/before"});
    assert_eq!(
        cells(&rows, during.clone(), &["role", "run_role", "runs"]),
        json!([
            ["healthy follower", "experiment", 2],
            ["healthy leader", "experiment", 2],
            ["slow follower", "experiment", 2]
        ])
    );
    assert_eq!(cells(&rows, during.clone(), &["response_due_p50_ms_answer"])[2], json!(["worse"]));
    let ratios = cells(&rows, during, &["response_due_p50_ms_ratio"]);
    // The geometric mean of 20 / 2 and 80 / 2.
    for (ratio, expected) in ratios.as_array().unwrap().iter().zip([1.0, 1.0, 20.0]) {
        assert!((ratio[0].as_f64().unwrap() - expected).abs() < 1e-9, "{ratios}");
    }
    let rows = table(results.path(), &["delta", "--by", "run,kind", "--where", "member = 'etcd1'"]);
    assert_eq!(
        cells(&rows, json!({"compared": "during/before"}), &["kind", "response_due_p50_ms"]),
        json!([["get", 20.0], ["put", 20.0], ["get", 80.0], ["put", 80.0]])
    );
}

#[test]
fn a_slow_member_is_compared_with_healthy_ones_of_the_baselines() {
    let results = tempfile::tempdir().unwrap();
    let baseline = plant(results.path(), "baseline", &round_robin(2), false, |_| {});
    let operations: Vec<Operation> =
        round_robin(30).into_iter().filter(|row| row.intended_ns < 20 * S).skip(300).collect();
    let slow = plant(results.path(), "delay20_full", &operations, true, |_| {});
    let mut faults = run_folder::reader::faults(&slow).unwrap();
    faults[0].asked_ns = 0;
    crate::planted::plant_faults(&slow, &faults);
    for run in [baseline, slow] {
        plant_leaders(&run, &each_second(|_| 0));
    }
    let rows = table(results.path(), &["delta", "--by", "role", "--pattern", "delay*"]);
    let filter = json!({"kind": "all", "compared": "during/baseline", "role": "slow follower"});
    // The baseline's two followers take 2 and 3 ms; the throughput of one member says nothing about that of two.
    assert_eq!(cells(&rows, filter, &["response_due_p99_ms_ratio", "ops_per_s_ratio"]), json!([[10.0, null]]));
}

#[test]
fn a_condition_that_matches_nothing_gives_an_empty_table_and_a_note() {
    let results = two_repeats();
    for command in ["summary", "throughput", "cdf", "delta"] {
        let (code, out, err) = analyze_in(results.path(), &[command, "--where", "member = 'etcd9'", "--format", "csv"]);
        assert_eq!((code, out.lines().count()), (0, 1), "{command}: {out}{err}");
        assert!(err.contains("note: no operations match member = 'etcd9'"), "{command}: {err}");
    }
}

#[test]
fn operations_that_a_table_leaves_out_are_not_said_to_be_absent() {
    let results = tempfile::tempdir().unwrap();
    plant(results.path(), "baseline", &[put(-S / 2, MS), put(S, MS)], false, |_| {});
    let condition = ["--where", "phase = 'warm_up'"];
    assert_eq!(
        cells(&table(results.path(), &[&["summary"][..], &condition].concat()), json!({}), &["ok"]),
        json!([[1]])
    );
    for kind in ["throughput", "latency", "cdf"] {
        let (code, out, err) = analyze_in(results.path(), &[&["plot", "--kind", kind][..], &condition].concat());
        assert_eq!((code, out.as_str()), (3, ""), "{kind}: {err}");
        assert!(err.contains("operation kinds and phases"), "{kind}: {err}");
    }
}

#[test]
fn bad_keys_and_conditions_say_what_to_write() {
    let results = two_repeats();
    let commands = [
        &["summary", "--by", "memebr"][..],
        &["summary", "--where", "outcom = 'ok'"],
        &["summary", "--where", "kind = = 'put'"],
        &["summary", "--where", "kind = 1"],
        &["summary", "--where", "response_ms"],
        &["summary", "--where", "response_ms > AVG(response_ms)"],
    ];
    insta::assert_snapshot!("bad_keys_and_conditions", refusals(results.path(), &commands, 2));

    // This error quotes rows, and which ones is up to polars.
    let err = refusal(results.path(), &["summary", "--where", "CAST(kind AS INT) = 1"], 2);
    assert!(err.matches("error: ").count() == 1 && err.contains("condition CAST(kind AS INT) = 1"), "{err}");
}

#[test]
fn plots_have_a_line_for_each_group_up_to_a_limit() {
    let results = two_repeats();
    for kind in ["latency", "throughput", "cdf", "delta"] {
        let (code, path, err) = analyze_in(results.path(), &["plot", "--kind", kind, "--by", "member"]);
        assert_eq!(code, 0, "{kind}: {err}");
        assert!(path.trim().ends_with(&format!("{kind}_all_by_member.svg")), "{path}");
        let svg = fs::read_to_string(path.trim()).unwrap();
        let picture = roxmltree::Document::parse(&svg).unwrap();
        let texts = picture.descendants().filter(|node| node.has_tag_name("text")).filter_map(|node| node.text());
        assert_eq!(texts.filter(|text| text.contains("etcd")).count(), 3, "{kind}");

        let (code, _, err) = analyze_in(results.path(), &["plot", "--kind", kind, "--by", "worker"]);
        assert_eq!(code, 2, "{kind}: {err}");
        assert!(err.contains("25 lines (at most 20)") && err.contains("--where"), "{err}");
    }
    let bins = table(results.path(), &["plot", "--kind", "latency", "--by", "label,member"]);
    assert_eq!(
        cells(&bins, json!({"from_s": 15.0}), &["member", "ok", "response_due_p50_ms", "response_due_max_ms"]),
        json!([["etcd0", 10, 1.0, 1.0], ["etcd1", 10, 20.0, 80.0], ["etcd2", 10, 3.0, 3.0]])
    );
}
