//! The real program on sets of synthetic runs: severity across a sweep, and comparisons of sets.

use std::fs;
use std::path::Path;

use chrono::{DateTime, TimeDelta};
use insta::assert_snapshot;
use run_folder::synthetic::SweepShape;
use run_folder::{Label, Manifest, RunFolder, Status, SweepManifest};

use crate::Picture;
use crate::planted::{S, analyze_in, delays, plant_leaders, plant_steady_leader, plant_sweep, refusal, refusals};

const FIRST: &str = "20270115_080000_slow";
const SECOND: &str = "20270116_080000_slow";
const COMPARED: &[&str] = &["baseline", "delay5_mid", "delay20_mid", "delay100_mid", "delay20_full"];

/// Writes a sweep of delays with its manifest, as if made from this plan.
fn sweep(results: &Path, id: &str, days: i64, seed: u64, labels: Option<&[&str]>) {
    plant_sweep(results, &SweepShape { seed, ..delays(id, 3) }, days, labels);
    let start = DateTime::from_timestamp(1_800_000_000, 0).expect("a time") + TimeDelta::days(days);
    fs::create_dir_all(results.join("sweeps")).expect("a folder");
    let mut manifest = SweepManifest::new(results, Label::new("slow").expect("a label"), start);
    manifest.plan = format!("seed = {seed}\n");
    assert_eq!(manifest.id, id);
    manifest.write(results).expect("a manifest");
}

fn edit(folder: &RunFolder, edit: impl FnOnce(&mut Manifest)) {
    let mut manifest = folder.manifest().expect("a manifest");
    edit(&mut manifest);
    manifest.write(&folder.manifest_json()).expect("a manifest");
}

fn is_narrow(out: &str) -> bool {
    out.lines().all(|line| line.chars().count() <= 120)
}

#[test]
fn the_danger_zone_of_a_sweep() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), FIRST, 0, 1, None);
    let (code, out, err) = analyze_in(results.path(), &["severity"]);
    assert_eq!((code, err.as_str()), (0, ""));
    assert!(is_narrow(&out), "{out}");
    assert_snapshot!("severity", out);
    let (_, json, _) = analyze_in(results.path(), &["severity", "--format", "json", "--metric", "response_due_p50_ms"]);
    let rows: serde_json::Value = serde_json::from_str(&json).expect("json");
    let rows = rows.as_array().expect("rows");
    assert_eq!(rows.len(), 10, "two windows of five values: {json}");
    assert!(rows.iter().all(|row| row["runs"] == 3 && row["interval"] == "between-run"), "{json}");
    assert!(!json.contains("ops_per_s"), "only the metric that was asked for");

    // A service of 80 ms takes 80 ms more by 80 ms of delay, somewhere between 50 and 100; a closed loop of them does half as much.
    let (code, json, _) = analyze_in(results.path(), &["severity", "--crossings", "--format", "json"]);
    assert_eq!(code, 0);
    let rows: serde_json::Value = serde_json::from_str(&json).expect("json");
    let is_it = |row: &&serde_json::Value| row["metric"] == "response_due_p50_ms" && row["threshold_percent"] == 50.0;
    for row in rows.as_array().expect("rows").iter().filter(is_it) {
        assert_eq!(row["crossing_side"], "within", "{row}");
        let number = |name: &str| row[name].as_f64().expect(name);
        let (low, at, high) = (number("crossing_low"), number("crossing"), number("crossing_high"));
        assert!(low < at && at < high && (50.0..100.0).contains(&at), "{row}");
    }
    let (code, out, _) = analyze_in(results.path(), &["severity", "--crossings"]);
    assert!(code == 0 && is_narrow(&out), "{out}");
    assert_snapshot!("crossings", out);

    let errors = [
        refusals(results.path(), &[&["severity", "--begins", "60"], &["severity", "--metric", "speed"]], 2),
        refusals(results.path(), &[&["severity", "--pattern", "baseline"]], 3),
    ];
    assert_snapshot!("severity_errors", errors.join("\n"));
}

#[test]
fn a_picture_of_severity() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), FIRST, 0, 1, None);
    let (code, out, err) = analyze_in(results.path(), &["plot", "--kind", "severity", "--with-data"]);
    assert_eq!((code, err.as_str()), (0, ""));
    let paths: Vec<&str> = out.lines().collect();
    assert_eq!(paths.len(), 4, "the picture, its points, crossings and runs: {out}");
    let picture = Picture::read(Path::new(paths[0]));
    for text in [
        "throughput",
        "response p50",
        "response p99",
        "delay (ms)",
        "leader, whole run (3 runs)",
        "leader, part of the run (3 runs)",
        "danger zone",
        "10 % lost",
        "50 % lost",
    ] {
        assert!(picture.has(text), "no {text:?} in {:?}", picture.texts);
    }
    let svg = fs::read_to_string(paths[0]).expect("a picture");
    let beginnings = svg.matches("stroke-dasharray").count();
    assert_eq!(
        beginnings,
        2 * 3 + 1,
        "two curves in three panels, and the legend; nothing was measured below their first values"
    );
    let words = &picture.description;
    assert!(
        words.contains("delay, leader, part of the run, throughput: 5 ms ")
            && words.contains("50 % of performance lost at "),
        "{words}"
    );
    let points = fs::read_to_string(paths[1]).expect("points");
    assert!(points.starts_with("sweep,family,target,fault_kind,compared,metric,fault_unit,"), "{points}");
}

#[test]
fn sweeps_patterns_and_folders_against_each_other() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), FIRST, 0, 1, Some(COMPARED));
    sweep(results.path(), SECOND, 1, 2, Some(COMPARED));
    let compare = |args: &[&str]| analyze_in(results.path(), &[&["compare"], args].concat());
    let (code, out, err) = compare(&[FIRST, SECOND]);
    assert_eq!((code, err.as_str()), (0, ""));
    assert!(
        out.contains(&format!("  {FIRST}  {SECOND}  change\n")) && out.contains("\nNo difference between"),
        "{out}"
    );
    assert!(out.contains("\ndelay20_full. 20 ms of delay on the leader") && !out.contains("during/baseline"), "{out}");
    let (_, out, _) = compare(&[FIRST, SECOND, "--wide"]);
    assert_snapshot!("wide", out);
    assert!(is_narrow(&out), "{out}");
    assert!(!out.contains("\ndiffer: "), "the same made twice: {out}");
    assert!(out.contains("the same settings and environment"), "{out}");

    // Patterns: another fault differs; families are matched by their values.
    let (code, out, err) = compare(&["delay5_mid", "delay100_mid", "--format", "csv", "--wide"]);
    assert!(code == 0 && out.contains(",6,6,ops_per_s,") && out.contains(",differ"), "{out}");
    assert!(err.contains("note: differ: ") && err.contains("each set has a single label"), "{err}");
    let (_, gets, _) = compare(&["delay5_mid", "delay100_mid", "--format", "json", "--of", "get"]);
    let gets: Vec<serde_json::Value> = serde_json::from_str(&gets).unwrap();
    let throughput = gets.iter().find(|row| row["metric"] == "ops_per_s").unwrap();
    assert!(throughput["value_a"].as_f64().unwrap() < 4.0, "1 % of 180 requests a second are gets: {throughput}");

    // A run against a label, and another results folder.
    let run =
        RunFolder::list(results.path()).expect("runs").into_iter().find(|run| run.label().as_str() == "delay20_mid");
    let run = run.expect("a run").name();
    let (code, out, err) = compare(&[&run, "delay5_mid", "--wide"]);
    assert!(code == 0 && out.lines().any(|line| line.split_whitespace().eq(["number", "1", "6"])), "{out}{err}");
    let folder = results.path().to_str().expect("a path");
    for [a, b] in [[&run[..], "delay20_mid"], [&run, &run], [folder, "delay20_mid"], [FIRST, "delay5_mid"]] {
        let err = refusal(results.path(), &["compare", a, b], 2);
        assert!(err.contains("cannot compare runs with themselves") && err.contains(" both include 2027"), "{err}");
    }
    let other = tempfile::tempdir().expect("a folder");
    sweep(other.path(), FIRST, 0, 3, Some(COMPARED));
    let (code, out, err) = compare(&[FIRST, other.path().to_str().expect("a path"), "--wide"]);
    assert!(code == 0, "{out}{err}");
    assert!(!out.contains("\ndiffer: "), "{out}");

    // Nothing in common, nothing there, nothing finished.
    let commands = [&["compare", "delay*_mid", "baseline"][..], &["compare", "delay*_mid", "speed*"]];
    assert_snapshot!("nothing_to_compare", refusals(results.path(), &commands, 3));
    for run in RunFolder::list(other.path()).expect("runs") {
        edit(&run, |manifest| manifest.status = Status::Running);
    }
    let (code, _, err) = compare(&[FIRST, other.path().to_str().expect("a path")]);
    assert!(code == 3 && err.contains("unfinished") && err.contains("nothing to analyze"), "{err}");
    assert_snapshot!(refusal(results.path(), &["compare", FIRST], 2), @"
    error: nothing to compare sweep 20270115_080000_slow with
    hint: add a second argument; it is optional only for a run from `recorder reproduce`
    ");
}

#[test]
fn elections_on_one_side_give_findings_and_manifests() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), FIRST, 0, 1, Some(&["delay5_mid", "delay20_mid"]));
    for run in RunFolder::list(results.path()).expect("runs") {
        match run.label().as_str() {
            "delay20_mid" => plant_leaders(
                &run,
                &Vec::from_iter((0..).map(|second| second * S).zip([1, 1, 1, 1, -1, 2, 2, 2, 2, 2])),
            ),
            "delay5_mid" => plant_steady_leader(&run),
            _ => {}
        }
    }
    let (code, out, err) = analyze_in(results.path(), &["compare", "delay20_mid", "delay5_mid"]);
    assert_eq!((code, err.as_str()), (0, ""));
    assert_snapshot!("elections_on_one_side", out);
}

#[test]
#[cfg_attr(windows, ignore = "expects Unix paths")]
fn a_name_that_is_two_things() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), FIRST, 0, 1, Some(&["delay20_mid"]));
    sweep(&results.path().join("delay20_mid"), FIRST, 0, 2, Some(&["delay20_mid"]));
    assert_snapshot!("ambiguous_name", refusal(results.path(), &["compare", FIRST, "delay20_mid"], 2));
    let (code, out, err) = analyze_in(results.path(), &["compare", "./delay20_mid", "delay20_mi?", "--wide"]);
    assert!(code == 0 && out.contains("delay20_mid    delay20_mi?  change\n"), "{out}{err}");
}

#[test]
fn pictures_of_comparisons() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), FIRST, 0, 1, Some(&COMPARED[..4]));
    sweep(results.path(), SECOND, 1, 2, Some(&COMPARED[..4]));
    let to = results.path().join("picture.svg");
    let path = to.to_str().expect("a path");
    let (code, _, err) = analyze_in(results.path(), &["compare", FIRST, SECOND, "--plot", path]);
    assert_eq!((code, err.as_str()), (0, ""));
    let picture = Picture::read(&to);
    for text in ["throughput", "response p99", "delay20_mid", "agree", "cannot tell", "baseline"] {
        assert!(picture.has(text), "no {text:?} in {:?}", picture.texts);
    }
    assert!(
        !picture.has("during the fault") && picture.description.contains("ops_per_s B/A 1.0"),
        "{}",
        picture.description
    );
    analyze_in(results.path(), &["compare", "delay5_mid", "delay100_mid", "--plot", path]);
    let picture = Picture::read(&to);
    for text in ["before the fault", "during the fault", "after the fault", "p99", "A: delay5_mid", "B: delay100_mid"] {
        assert!(picture.has(text), "no {text:?} in {:?}", picture.texts);
    }
    let runs = RunFolder::list(results.path()).expect("runs");
    let runs: Vec<String> = runs.iter().filter(|run| run.label().as_str() == "baseline").map(RunFolder::name).collect();
    let (code, _, err) = analyze_in(results.path(), &["compare", &runs[0], &runs[1], "--plot", path]);
    assert_eq!((code, err.as_str()), (0, ""));
    assert!(Picture::read(&to).has("the whole run"));
}

#[test]
#[cfg_attr(windows, ignore = "expects Unix paths")]
fn every_name_of_a_sweep_gives_the_same_comparison() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), FIRST, 0, 1, Some(&["delay20_mid"]));
    sweep(results.path(), SECOND, 1, 2, Some(&["delay20_mid"]));
    let compare = |args: &[&str]| analyze_in(results.path(), &[&["compare", "--format", "csv"], args].concat());
    let (_, out, _) = compare(&[FIRST, SECOND]);
    let (_, again, _) = compare(&[FIRST, SECOND]);
    assert_eq!(out, again);

    // A sweep by its manifest, by its plan, and as the latest.
    let manifest = results.path().join("sweeps").join(format!("{FIRST}.json"));
    let plan = results.path().join("slow.toml");
    fs::write(&plan, "seed = 2\n").expect("a plan");
    let (manifest, plan) = (manifest.to_str().expect("a path"), plan.to_str().expect("a path"));
    let (code, by_file, err) = compare(&[manifest, plan]);
    assert_eq!((code, &by_file), (0, &out), "{err}");
    assert_eq!(compare(&[FIRST, "latest"]).1, out);
    fs::write(plan, "seed = 3\n").expect("a plan");
    assert_snapshot!(refusal(results.path(), &["compare", FIRST, plan], 3), @"
    error: no sweep in DIR has the current contents of DIR/slow.toml as its plan
    hint: pass the sweep's manifest (sweeps/ID.json), or record the sweep with `recorder sweep DIR/slow.toml`
    ");
}
