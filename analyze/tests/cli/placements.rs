//! `analyze placement`: the locations of faults and clients, from manifests to the table and the picture.

use std::path::Path;

use insta::assert_snapshot;
use run_folder::Manifest;
use run_folder::manifest::Imported;
use run_folder::spec::{Attachment, Scope};

use crate::planted::{MS, analyze_in, plant, put, refusals, slow_middle};
use crate::{Picture, same};

/// A run with its clients there, under a fault on the leader, etcd1, of which they feel something or nothing.
fn plant_at(results: &Path, attachment: Attachment, scope: Scope, is_felt: bool) {
    let steady: Vec<_> = (-100..3000).map(|at| put(i64::from(at) * 10 * MS, 2 * MS)).collect();
    let operations = if is_felt { slow_middle() } else { steady };
    let label = format!("slow-leader_at-{attachment}");
    plant(results, &label, &operations, true, |manifest: &mut Manifest| {
        manifest.spec.workload.attachment = attachment;
        manifest.spec.fault.as_mut().expect("a fault").scope = scope;
    });
}

/// Rows as the table has them in JSON.
fn rows(results: &Path) -> Vec<serde_json::Value> {
    let (code, json, _) = analyze_in(results, &["placement", "--format", "json", "--wide"]);
    assert_eq!(code, 0);
    serde_json::from_str(&json).expect("json")
}

#[test]
fn clients_are_placed_by_whom_the_fault_hit() {
    let results = tempfile::tempdir().expect("a folder");
    let dir = results.path();
    let member = |name: &str| Attachment::Member(name.to_owned());
    for (attachment, is_felt) in [
        (Attachment::RoundRobin, true),
        (member("etcd0"), false),
        (Attachment::Leader, true),
        (member("etcd1"), true),
        (Attachment::HealthyFollower, false),
        (Attachment::Target, true),
    ] {
        plant_at(dir, attachment, Scope::All, is_felt);
    }
    plant_at(dir, Attachment::Target, Scope::Clients, true);
    let rows = rows(dir);
    let placed: Vec<String> = rows
        .iter()
        .map(|row| format!("{} {} {}", row["fault_scope"], row["attachment"], row["label"]).replace('"', ""))
        .collect();
    let expected = [
        // Clients of the leader, or of etcd1 by its name, ask the slow member; these have other workloads, and are no repeats.
        "all target slow-leader_at-etcd1",
        "all target slow-leader_at-leader, slow-leader_at-target",
        "all healthy-follower slow-leader_at-healthy-follower",
        "all etcd0 slow-leader_at-etcd0",
        "all round-robin slow-leader_at-round-robin",
        "clients target slow-leader_at-target",
    ];
    let mut sorted = placed.clone();
    sorted.sort_by_key(|row| expected.iter().position(|known| known == row));
    assert_eq!(sorted, expected);
    let row = |label: &str| rows.iter().find(|row| row["label"] == label).expect(label);
    let slow = row("slow-leader_at-leader, slow-leader_at-target");
    assert_eq!((slow["runs"].as_u64(), slow["healthy_attachment"].as_str()), (Some(2), Some("healthy-follower")));
    // 22 ms under the fault and 2 ms before it; of the others 2 ms all the time.
    let near =
        |value: &serde_json::Value, number: f64| value.as_f64().is_some_and(|value| (value - number).abs() < 1e-9);
    assert!(near(&slow["response_due_p50_ms_ratio"], 11.0) && near(&slow["response_due_p99_ms"], 22.0), "{slow}");
    assert!(near(&slow["response_due_p99_ms_times_healthy"], 11.0), "{slow}");
    assert!(near(&row("slow-leader_at-etcd0")["response_due_p50_ms_ratio"], 1.0));

    let (code, out, err) = analyze_in(dir, &["placement"]);
    assert_eq!((code, err.as_str()), (0, ""));
    assert_snapshot!("table", out);
    assert!(out.lines().all(|line| line.chars().count() <= 120), "{out}");
    let (code, wide, _) = analyze_in(dir, &["placement", "--wide"]);
    assert!(code == 0 && wide.contains("times_healthy_low"), "{wide}");
}

#[test]
fn the_picture_has_a_cell_for_each_place_and_says_which_are_empty() {
    let results = tempfile::tempdir().expect("a folder");
    let dir = results.path();
    plant_at(dir, Attachment::Target, Scope::All, true);
    plant_at(dir, Attachment::HealthyFollower, Scope::All, false);
    plant_at(dir, Attachment::Target, Scope::Clients, true);
    // A slow follower, whose clients at the leader are not those of the slow member.
    let steady: Vec<_> = (-100..3000).map(|at| put(i64::from(at) * 10 * MS, 2 * MS)).collect();
    plant(dir, "slow-follower_at-leader", &steady, true, |manifest| {
        manifest.spec.workload.attachment = Attachment::Leader;
        manifest.spec.fault.as_mut().expect("a fault").target = run_folder::spec::Target::Follower;
        manifest.fault_targets = vec![2];
    });
    let (code, out, err) = analyze_in(dir, &["plot", "--kind", "placement"]);
    assert_eq!((code, err.as_str()), (0, ""));
    let picture = Picture::read(Path::new(out.trim_end()));
    for text in ["slow leader", "slow follower", "all traffic", "client traffic", "×11.0", "~×1.00", "×10"] {
        assert!(picture.has(text) || picture.has(text.trim_start_matches('~')), "no {text:?} in {:?}", picture.texts);
    }
    let count = |text: &str| picture.texts.iter().filter(|own| *own == text).count();
    // Columns target, healthy follower and leader, in two panels: of the nine places of each four have runs, and two are clients
    // at the leader that is slow.
    assert_eq!((count("not recorded"), count("= slow member")), (2 * 3, 2 * 2), "{:?}", picture.texts);
    assert_eq!(count("×11.0"), 2 * 2);
    let described = "slow leader, all traffic, clients at slow member: p50 11.0 (9.02..13.4), p99 11.0 (9.02..13.4).";
    assert!(picture.description.contains(described), "{}", picture.description);
    assert!(picture.description.contains("response p50 grew 11.0 times as much"), "{}", picture.description);
}

#[test]
fn what_cannot_be_placed_is_named() {
    let results = tempfile::tempdir().expect("a folder");
    let dir = results.path();
    plant(dir, "baseline", &slow_middle(), false, same);
    assert_snapshot!("no_placements", refusals(dir, &[&["placement"], &["plot", "--kind", "placement"]], 3));

    plant_at(dir, Attachment::Target, Scope::All, true);
    plant(dir, "older", &slow_middle(), true, |manifest| {
        let unknown = vec!["spec.workload.attachment".to_owned()];
        manifest.imported = Some(Imported { unknown, ..Imported::default() });
    });
    let (code, out, err) = analyze_in(dir, &["placement", "--format", "csv"]);
    assert_eq!((code, out.lines().count()), (0, 2), "{out}");
    assert!(err.contains("_older: its fault target or the member its clients used is unknown"), "{err}");
}
