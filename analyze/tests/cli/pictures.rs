//! Further kinds of plots, and the data beside them.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use analyze::commands::{PlotKind, ValueEnum};
use insta::assert_snapshot;
use run_folder::{Manifest, RunFolder, Sample, SamplesWriter};

use crate::planted::{MS, S, analyze, analyze_in, plant, plant_leaders, put, slow_middle};
use crate::{Picture, results, same};

/// Every kind of plot but these.
fn kinds_except(others: &[&str]) -> Vec<String> {
    let kinds = PlotKind::value_variants().iter().map(PlotKind::to_string);
    kinds.filter(|kind| !others.contains(&kind.as_str())).collect()
}

/// Returns the texts that have letters, without repetitions.
fn wording(picture: &Picture) -> String {
    let mut seen = BTreeSet::new();
    let texts = picture.texts.iter().filter(|text| text.contains(char::is_alphabetic) && seen.insert(*text));
    texts.cloned().collect::<Vec<_>>().join("\n")
}

/// The lines of a caption are drawn last, at the same x and in the same size.
fn assert_caption_has_one_line(path: &Path) {
    let text = fs::read_to_string(path).expect("a picture");
    let svg = roxmltree::Document::parse(&text).expect("XML");
    let texts = svg.descendants().filter(|node| node.has_tag_name("text"));
    let mut styles = texts.map(|node| (node.attribute("x"), node.attribute("font-size")));
    let last = styles.next_back();
    assert_ne!(styles.next_back(), last, "{}", path.display());
}

fn sample(time_ns: i64, member: i8, metric: &str, label: Option<&str>, value: f64) -> Sample {
    Sample { time_ns, member: Some(member), metric: metric.to_owned(), label: label.map(str::to_owned), value }
}

/// Gives a run of 30 s other samples: etcd1 leads, etcd2 from 15 s on; a sync takes 0.5 ms, that of etcd2 40 ms from 10 s
/// to 20 s; etcd0 does not answer status requests from 10 s to 12 s.
pub(crate) fn plant_samples(folder: &RunFolder) {
    let mut rows = Vec::new();
    for second in 0..31 {
        for member in 0..3_i8 {
            let at_ns = i64::from(second) * S;
            let slow = if member == 2 { (second - 10).clamp(0, 10) } else { 0 };
            let (count, slow) = (f64::from(100 * second), f64::from(100 * slow));
            let name = |suffix: &str| format!("etcd_disk_wal_fsync_duration_seconds_{suffix}");
            rows.push(sample(at_ns, member, &name("count"), None, count));
            rows.push(sample(at_ns, member, &name("sum"), None, (count - slow) * 0.0005 + slow * 0.04));
            rows.push(sample(at_ns, member, &name("bucket"), Some("le=0.001"), count - slow));
            rows.push(sample(at_ns, member, &name("bucket"), Some("le=0.064"), count));
            rows.push(sample(at_ns, member, &name("bucket"), Some("le=+Inf"), count));
            if member == 0 && (10..12).contains(&second) {
                rows.push(sample(at_ns + 50 * MS, member, "status_failed", None, 1.0));
                continue;
            }
            let leader = if second < 15 { 1.0 } else { 2.0 };
            rows.push(sample(at_ns + 50 * MS, member, "leader", None, leader));
            rows.push(sample(at_ns + 50 * MS, member, "raft_term", None, leader + 1.0));
            rows.push(sample(at_ns + 50 * MS, member, "status_time_us", None, 700.0));
        }
    }
    fs::remove_file(folder.samples_parquet()).expect("samples");
    let mut writer = SamplesWriter::create(folder).expect("a writer");
    writer.push(&rows).expect("rows");
    let mut manifest = folder.manifest().expect("a manifest");
    manifest.rows.samples = writer.finish().expect("a table");
    manifest.update_checksums(folder).expect("checksums");
    manifest.write(&folder.manifest_json()).expect("a manifest");
    folder.remove_journals().expect("no journals");
}

/// A run of each member's samples, and its folder.
fn sampled() -> (tempfile::TempDir, String) {
    let results = tempfile::tempdir().expect("a folder");
    let folder = plant(results.path(), "delay20_mid", &slow_middle(), true, same);
    plant_samples(&folder);
    let name = folder.name();
    (results, name)
}

#[test]
fn members_lie_beneath_clients_on_one_axis_of_time() {
    let (results, run) = sampled();
    let (code, out, err) = analyze_in(results.path(), &["plot", "--kind", "members"]);
    assert_eq!((code, err.as_str()), (0, ""));
    let path = results.path().join("plots").join(format!("members_{run}.svg"));
    assert_eq!(out.trim_end(), path.to_str().expect("a path"));
    let picture = Picture::read(&path);
    assert_eq!(picture.title, format!("Members of {run}"));
    // Throughput, latency, the ribbon, fsync and status; nothing else was sampled.
    assert_eq!(picture.shaded.len(), 5, "{:?}", picture.shaded);
    assert!(picture.shaded.iter().all(|window| *window == picture.shaded[0]), "one axis of time: {:?}", picture.shaded);
    let (from, to) = picture.shaded[0];
    assert!((from - picture.x_of(&path, "10")).abs() < 2.0 && (to - picture.x_of(&path, "20")).abs() < 2.0);
    for text in [
        "leader, term 2",
        "leader, term 3",
        "follows etcd1",
        "failed or no response",
        "leader etcd1 → etcd2",
        "etcd1 (fault)",
    ] {
        assert!(picture.has(text), "no {text:?} in {:?}", picture.texts);
    }
    let is_fsync = |hint: &String| hint.starts_with("12 to 13 s\n") && hint.contains("etcd2: 64.00 ms");
    assert!(picture.hints.iter().any(is_fsync), "{:?}", picture.hints);
    assert_snapshot!(picture.texts.last().expect("a caption"), @"Gaps in a line: no samples. 6 of 8 metrics were not sampled.");
    let expected = "etcd2 before 1.000 ms, etcd2 during 64.000 ms, etcd2 after 1.000 ms";
    assert!(picture.description.contains(expected), "{}", picture.description);
    assert!(picture.description.contains("Leader changed from etcd1 to etcd2 at 15.1 s."), "{}", picture.description);
}

#[test]
fn samples_are_a_table_second_by_second() {
    let (results, run) = sampled();
    let (code, out, _) = analyze_in(
        results.path(),
        &["samples", "--format", "csv", "--metric", "wal_fsync_mean_ms", "--metric", "status_unanswered"],
    );
    assert_eq!(code, 0);
    let mut lines = out.lines();
    assert_eq!(
        lines.next(),
        Some(
            "run,label,second,phase,member,metric,unit,value,seen_from,role,fault_kind,fault_value,repeat,disturbed,since_fault_s"
        )
    );
    assert_eq!(lines.clone().count(), 30 * 3 * 2);
    // etcd0 was asked in second 10 and did not answer; in each second of this run a member was asked.
    for row in ["10,during,etcd0,status_unanswered,requests,1.0", "9,before,etcd0,status_unanswered,requests,0.0"] {
        let start = format!("{run},delay20_mid,{row},,");
        let from_role = out.lines().find_map(|line| line.strip_prefix(&start));
        let fault_kind = from_role.and_then(|cells| cells.split(',').nth(1));
        assert_eq!(fault_kind, Some("delay"), "{row} in {out}");
    }
    let value = |second: i64, member: &str| -> f64 {
        // Both seconds are next to the fault's start, and etcd's own metrics are interpolated between scrapes.
        let start = format!("{run},delay20_mid,{second},edge,{member},wal_fsync_mean_ms,ms,");
        out.lines()
            .find_map(|line| line.strip_prefix(&start)?.split(',').next())
            .expect("a row")
            .parse()
            .expect("a number")
    };
    assert!((value(9, "etcd2") - 0.5).abs() < 1e-9 && (value(10, "etcd2") - 40.0).abs() < 1e-9, "{out}");

    let (_, people, _) = analyze_in(results.path(), &["samples"]);
    assert!(people.lines().all(|line| line.chars().count() <= 120), "{people}");
    let row = people.lines().find(|line| line.trim_start().starts_with("12  etcd2")).expect("a row");
    assert!(row.contains("40.00") && row.contains("64.00") && row.contains('-'), "{row}");

    let (code, _, err) = analyze_in(results.path(), &["samples", "--metric", "fsync"]);
    assert_eq!(code, 2);
    assert_snapshot!("unknown_metric", err);
}

#[test]
fn a_picture_of_each_run_needs_room_for_all() {
    let results = results();
    let (code, out, _) = analyze_in(results.path(), &["plot", "--kind", "members", "--pattern", "delay*"]);
    assert_eq!((code, out.lines().count()), (0, 2), "{out}");
    let to = results.path().join("one.svg");
    let args = ["plot", "--kind", "members", "--output", to.to_str().expect("a path")];
    let (code, out, err) = analyze_in(results.path(), &args);
    assert_eq!((code, out.as_str()), (2, ""));
    assert_snapshot!(err, @"
    error: --output names one file, but --kind members writes one per run and 3 runs match
    hint: remove --output, or pass a single run folder to --dir
    ");
    assert!(!to.exists());
}

#[test]
fn phases_stand_side_by_side_with_their_numbers() {
    let results = results();
    let (code, out, err) = analyze_in(results.path(), &["plot", "--kind", "phases", "--with-data"]);
    assert_eq!((code, err.as_str()), (0, ""));
    let paths: Vec<&Path> = out.lines().map(Path::new).collect();
    let picture = Picture::read(paths[0]);
    for text in ["before", "during", "after", "p50", "p99", "delay20_mid", "baseline", "2 runs, n = 6,004"] {
        assert!(picture.has(text), "no {text:?} in {:?}", picture.texts);
    }
    let expected = "delay20_mid during: p50 22.000 ms [22.000, 22.000], p90 22.000 ms [22.000, 22.000]";
    assert!(picture.description.contains(expected), "{}", picture.description);
    let labels = fs::read_to_string(paths[1]).expect("data");
    let row = labels.lines().find(|line| line.contains("false,during,p50,")).expect("a row");
    assert!(row.contains("during,p50,2,2006,22.0,22.0"), "{row}");
}

#[test]
fn every_kind_leaves_its_data_beside_it_the_same_as_its_table() {
    let results = results();
    let run = RunFolder::list(results.path()).expect("runs").remove(1);
    plant_samples(&run);
    crate::app::add_harmed_app(&run);
    // One run has only one value of its fault or of a setting.
    for kind in kinds_except(&["app-severity", "settings"]) {
        let dir = run.dir().to_str().expect("a path");
        let output = analyze(&["plot", "--kind", &kind, "--dir", dir, "--with-data"]);
        let out = String::from_utf8(output.stdout).expect("text");
        assert_eq!(output.status.code(), Some(0), "{kind}");
        let (svg, data) = out.split_once('\n').expect("a path");
        let picture = Picture::read(Path::new(svg));
        assert_caption_has_one_line(Path::new(svg));
        // The cells of placements have their numbers in them.
        assert_eq!(picture.hints.is_empty(), kind == "placement", "{kind}");
        let csv = svg.strip_suffix(".svg").expect("a picture").to_owned() + ".csv";
        assert_eq!(data.lines().next(), Some(csv.as_str()), "{kind}");
        for path in data.lines() {
            let text = fs::read_to_string(path).expect("data");
            assert!(text.lines().count() >= 2 && text.lines().next().is_some_and(|line| line.contains(',')), "{path}");
            assert!(!text.contains("NaN"), "{path}");
        }
        let table = analyze(&["plot", "--kind", &kind, "--dir", dir, "--format", "csv"]);
        assert_eq!(fs::read(&csv).expect("data"), table.stdout, "{kind}");
        let people = analyze(&["plot", "--kind", &kind, "--dir", dir, "--format", "table"]);
        assert_eq!(people.status.code(), Some(0), "{kind}: {}", String::from_utf8_lossy(&people.stderr));
    }
}

#[test]
fn shares_are_nines_or_even_and_end_where_answers_do() {
    let results = results();
    let picture = |scale: &str| {
        let to = results.path().join(format!("{scale}.svg"));
        let file = to.to_str().expect("a path");
        let args = ["plot", "--kind", "cdf", "--pattern", "delay*", "--scale", scale, "--output", file];
        let (code, _, err) = analyze_in(results.path(), &args);
        assert_eq!((code, err.as_str()), (0, ""));
        (Picture::read(&to), fs::read_to_string(&to).expect("a picture"))
    };
    let (nines, svg) = picture("nines");
    for text in ["p50", "p90", "p99", "2 runs, n = 2,000/2,006/1,998"] {
        assert!(nines.has(text), "no {text:?} in {:?}", nines.texts);
    }
    // 3 of 1002 operations of each run had no answer: the tail of `during` ends below p99.9.
    let expected = "during (1,003 operations): p50 22.000 ms, p90 22.000 ms, p99 22.000 ms, no response above p99.71.";
    assert!(nines.description.contains(expected), "{}", nines.description);
    let crosses = svg.matches("stroke=\"#D55E00\" stroke-width=\"13\"").count();
    assert_eq!(crosses, 4, "two lines a cross, one for each run");
    let (linear, _) = picture("linear");
    for text in ["0", "25", "50", "75", "100"] {
        assert!(linear.has(text), "no {text:?} in {:?}", linear.texts);
    }
    assert!(!linear.has("p99"), "{:?}", linear.texts);
    let (code, _, err) = analyze_in(results.path(), &["plot", "--kind", "latency", "--scale", "nines"]);
    assert_eq!(code, 2);
    assert_snapshot!(err, @"
    error: --scale only applies to --kind cdf, not latency
    hint: change the kind, or remove --scale
    ");
    let (code, _, err) = analyze_in(results.path(), &["plot", "--with-data", "--format", "csv"]);
    assert_eq!(code, 2);
    assert_snapshot!(err, @"
    error: --with-data only works with a picture
    hint: remove --format, and end --output in .svg, .png or .pdf
    ");
}

#[test]
fn what_was_not_acknowledged_is_seen_in_the_throughput() {
    let results = results();
    let run = RunFolder::list(results.path()).expect("runs").remove(1);
    let output =
        analyze(&["plot", "--kind", "throughput", "--dir", run.dir().to_str().expect("a path"), "--with-data"]);
    let out = String::from_utf8(output.stdout).expect("text");
    let paths: Vec<&Path> = out.lines().map(Path::new).collect();
    let picture = Picture::read(paths[0]);
    assert!(picture.has("share that failed (full row: all)"), "{:?}", picture.texts);
    assert!(picture.has("3 of 3,003 requests failed."), "{:?}", picture.texts);
    assert_eq!(picture.hints.iter().filter(|hint| *hint == "delay20_mid: 1.0 %").count(), 3, "a bar for each failure");
    let data = fs::read_to_string(paths[1]).expect("data");
    // One of the 101 operations that were due in second 12 timed out.
    let row = data.lines().find(|line| line.contains(",12,12.0,1.0,during,")).expect("a row");
    assert!(row.contains(&format!(",100,1,0,1,0,100.0,{},", 1.0 / 101.0)), "{row}");
}

#[test]
fn one_label_or_none_long_names_and_a_hundred_runs_are_no_trouble() {
    let results = tempfile::tempdir().expect("a folder");
    let few: Vec<_> = (0..30).map(|at| put(at * S, 2 * MS)).collect();
    let nothing = |manifest: &mut Manifest| manifest.clock.workload_end_ns = 30 * S;
    plant(results.path(), "empty", &[], true, nothing);
    plant(results.path(), &format!("very-long-label-{}", "x".repeat(40)), &few, true, same);
    // Nothing was done to the members of such runs.
    for kind in kinds_except(&["severity", "recovery", "timeouts", "app", "app-severity", "settings"]) {
        let (code, out, err) = analyze_in(results.path(), &["plot", "--kind", &kind, "--with-data"]);
        assert_eq!(code, 0, "{kind}: {err}");
        for path in out.lines().filter(|path| path.ends_with(".svg")) {
            Picture::read(Path::new(path));
        }
    }
    for at in 0..98 {
        plant(results.path(), &format!("delay{}_mid", at % 14), &few, true, same);
    }
    // Members have a picture each, and intervals within each of a hundred runs are another test's matter.
    for kind in kinds_except(&[
        "members",
        "delta",
        "placement",
        "severity",
        "recovery",
        "timeouts",
        "app",
        "app-severity",
        "settings",
    ]) {
        let (code, out, err) = analyze_in(results.path(), &["plot", "--kind", &kind]);
        assert_eq!(code, 0, "{kind}: {err}");
        Picture::read(Path::new(out.trim_end()));
    }
}

#[test]
fn runs_with_a_change_of_leader_and_runs_without_an_answer_are_never_hidden_among_repeats() {
    let results = tempfile::tempdir().expect("a folder");
    let dir = results.path();
    let puts = |silent: std::ops::Range<i64>| -> Vec<_> {
        let at = (0..300).filter(|at| !silent.contains(at));
        at.map(|at| put(at * 100 * MS, 2 * MS)).collect()
    };
    for repeat in 0..4 {
        let folder = plant(dir, "changed", &puts(0..0), true, same);
        if repeat == 1 {
            plant_leaders(&folder, &[(0, 1), (12 * S, 2)]);
        }
        plant(dir, "silent", &puts(if repeat == 0 { 150..170 } else { 0..0 }), true, same);
        plant(dir, "plain", &puts(0..0), true, same);
    }
    let pair = [plant(dir, "pair", &puts(0..0), true, same), plant(dir, "pair", &puts(0..0), true, same)];
    plant_leaders(&pair[0], &[(0, 1), (12 * S, 2)]);
    let draw = |kind: &str| {
        let (code, out, err) = analyze_in(dir, &["plot", "--kind", kind]);
        assert_eq!((code, err.as_str()), (0, ""), "{kind}");
        assert_caption_has_one_line(Path::new(out.trim_end()));
        Picture::read(Path::new(out.trim_end()))
    };
    let (latency, throughput) = (draw("latency"), draw("throughput"));
    for (kind, picture) in [("latency", &latency), ("throughput", &throughput), ("cdf", &draw("cdf"))] {
        assert!(picture.texts.iter().filter(|text| *text == "†").count() >= 2, "{kind}: lines are marked");
        assert_snapshot!(format!("repeats_in_{kind}"), wording(picture));
    }
    // p50 of "changed" and the run beside it, of "silent", whose other runs have values, of "plain", and two of "pair"; and one in
    // the key.
    assert_eq!(latency.lines, 7);
    let phases = draw("phases").texts.join(" ");
    assert!(phases.contains("3 of 4 runs, n = ") && phases.contains("1 of 2 runs, n = "), "{phases}");
}

#[test]
fn recovery_counts_only_runs_that_dipped_and_names_changes_of_leader() {
    let results = tempfile::tempdir().expect("a folder");
    let dir = results.path();
    let steady = |lasts_s: i64| -> Vec<_> {
        let at = (0..3000_i64).filter(|at| !(2000 - lasts_s * 50..2000 + lasts_s * 100).contains(at));
        at.map(|at| put(at * 10 * MS, 2 * MS)).collect()
    };
    plant(dir, "flat_mid", &steady(0), true, same);
    plant(dir, "flat_mid", &steady(2), true, same);
    plant(dir, "led_mid", &steady(1), true, same);
    plant_leaders(&plant(dir, "led_mid", &steady(3), true, same), &[(0, 1), (12 * S, 2)]);
    let (code, out, err) = analyze_in(dir, &["plot", "--kind", "recovery"]);
    assert_eq!((code, err.as_str()), (0, ""));
    let picture = Picture::read(Path::new(out.trim_end()));
    assert_snapshot!("repeats_in_recovery", wording(&picture));
    let (_, out, _) = analyze_in(dir, &["recovery"]);
    let row = out.lines().find(|line| line.starts_with("flat_mid")).expect("a row");
    let words: Vec<&str> = row.split_whitespace().collect();
    assert_eq!(words[..6], ["flat_mid", "2", "0", "1", "of", "1"], "{out}");
}
