//! The real program on synthetic sweeps.

use std::fs;
use std::path::Path;

use chrono::DateTime;
use insta::assert_snapshot;
use run_folder::manifest::{Generator, Role, SweepPlace};
use run_folder::synthetic::{self, SweepShape};
use run_folder::{FaultEvent, Manifest, Part, RunFolder};

use crate::Picture;
use crate::planted::{
    MS, analyze, analyze_in, delays, plant, plant_faults, plant_steady_leader, plant_sweep, put, refusal, small_sweep,
    sweep, without_plan_note,
};

pub(crate) const SWEEP: &str = "20270115_080000_slow";

fn edit(folder: &RunFolder, edit: impl FnOnce(&mut Manifest)) {
    let mut manifest = folder.manifest().expect("a manifest");
    edit(&mut manifest);
    manifest.write(&folder.manifest_json()).expect("a manifest");
}

fn run_of(results: &Path, label: &str) -> RunFolder {
    let runs = RunFolder::list(results).expect("runs");
    runs.into_iter().find(|run| run.label().as_str() == label).expect(label)
}

#[test]
fn tables_for_people_fit_120_characters() {
    let results = tempfile::tempdir().expect("a folder");
    let labels = ["baseline", "unusedlink_mid", "delay100_full", "delay100_mid", "delay50_mid", "delay5_mid"];
    plant_sweep(results.path(), &delays(SWEEP, 2), 0, Some(&labels));
    plant_sweep(results.path(), &delays("20270117_080000_slow", 1), 2, Some(&labels[..4]));
    for folder in RunFolder::list(results.path()).expect("runs") {
        let because = "1 of 100 operations began 267 ms late or more for no other reason (limit 20 ms)";
        edit(&folder, |manifest| {
            let generator = manifest.generator.get_or_insert_with(Generator::default);
            generator.client_saturated = Some(format!("{}: {because}", manifest.spec.seed));
        });
    }
    let other = tempfile::tempdir().expect("a folder");
    plant_sweep(other.path(), &delays(SWEEP, 2), 5, Some(&labels[4..]));
    let sure = "during.throughput >= 0.8 * before";
    for args in [
        &["list"][..],
        &["summary", "--pattern", "delay5*"],
        &["delta"],
        &["delta", "--by", "run"],
        &["delta", "--sweep", "20270117_080000_slow"],
        &["recovery"],
        &["recovery", "--by", "run"],
        &["causes"],
        &["verdict"],
        &["severity"],
        &["severity", "--crossings"],
        &["placement"],
        &["cdf", "--pattern", "baseline"],
        &["throughput", "--pattern", "baseline"],
        &["samples", "--pattern", "delay50_mid"],
        &["check"],
        &["gate", "--rule", "during.put.response.p99 <= 3 * before", "--rule", sure, "--rule", "recovery <= 5s"],
        &["compare", "delay*", other.path().to_str().expect("a path")],
        &["compare", "delay5_mid", "delay100_mid"],
    ] {
        let (code, out, err) = analyze_in(results.path(), args);
        assert!(matches!(code, 0 | 4 | 5), "{args:?}: {code}: {err}");
        assert!(out.lines().count() > 3, "{args:?}: {out}");
        let wide: Vec<&str> = out.lines().filter(|line| line.chars().count() > 120).collect();
        assert!(wide.is_empty(), "{args:?}: {wide:#?}");
    }
}

#[test]
fn effects_of_a_sweep_with_baselines_that_the_pattern_leaves_out() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), SWEEP, 2, 0);
    let (code, out, err) = analyze_in(results.path(), &["delta", "--pattern", "delay*"]);
    assert_eq!((code, without_plan_note(&err).as_str()), (0, ""));
    assert!(out.lines().all(|line| line.chars().count() <= 120), "{out}");
    assert_snapshot!("delta", out);

    let (_, json, _) =
        analyze_in(results.path(), &["delta", "--pattern", "delay100_full", "--format", "json", "--wide"]);
    let rows: serde_json::Value = serde_json::from_str(&json).expect("json");
    let row = rows.as_array().expect("rows").iter().find(|row| row["kind"] == "all").expect("a row");
    // A delay of 100 ms on 80 ms: more than the double, and less than half of the operations.
    let ratio = |name: &str| row[name].as_f64().expect(name);
    assert!((1.8..3.0).contains(&ratio("response_due_p50_ms_ratio")), "{row}");
    assert!(ratio("ops_per_s_ratio_high") < 0.6 && ratio("ops_per_s_ratio_low") > 0.2, "{row}");
    assert_eq!((row["runs"].as_u64(), row["baselines"].as_u64()), (Some(2), Some(8)));
    assert_eq!(row["ops_per_s_answer"], "worse");

    let (_, by_run, _) =
        analyze_in(results.path(), &["delta", "--by", "run", "--format", "csv", "--pattern", "null_mid"]);
    assert!(by_run.starts_with("run,label,experiment,sweep,run_role,fault,fault_value,"), "{by_run}");
    assert_eq!(by_run.lines().filter(|line| line.contains(",all,")).count(), 2, "{by_run}");
    let (code, by_run, _) = analyze_in(results.path(), &["delta", "--by", "run"]);
    assert!(code == 0 && by_run.lines().all(|line| line.chars().count() <= 120), "{by_run}");
}

#[test]
fn a_sweep_is_chosen_by_its_id_or_as_the_latest() {
    let results = tempfile::tempdir().expect("a folder");
    small_sweep(results.path(), SWEEP, 1, 0);
    small_sweep(results.path(), "20270116_080000_slow", 1, 1);
    let count = |args: &[&str]| {
        let (code, out, err) = analyze_in(results.path(), args);
        assert_eq!(code, 0, "{err}");
        out.lines().count() - 1
    };
    let all = count(&["list", "--format", "csv"]);
    assert_eq!(count(&["list", "--format", "csv", "--sweep", SWEEP]) * 2, all);
    assert_eq!(count(&["list", "--format", "csv", "--sweep", "latest", "--pattern", "delay5_mid"]), 1);
    let (_, out, _) = analyze_in(results.path(), &["list", "--format", "csv", "--sweep", "latest"]);
    assert!(!out.contains(SWEEP) && out.contains(",20270116_080000_slow,1,baseline,"), "{out}");
    let (code, out, err) = analyze_in(results.path(), &["delta", "--sweep", "fast"]);
    assert_eq!((code, out.as_str()), (3, ""));
    assert!(err.contains("--sweep fast: no such sweep") && err.contains(SWEEP), "{err}");
    // Runs of different sweeps are not pooled.
    let (_, out, _) = analyze_in(results.path(), &["delta", "--pattern", "delay5_mid", "--format", "csv"]);
    assert_eq!(out.lines().filter(|line| line.contains(",1,0,all,during/before,")).count(), 2, "{out}");
    let (_, out, _) = analyze_in(results.path(), &["list"]);
    assert!(out.contains("\nsweep 20270116_080000_slow\n"), "{out}");
}

#[test]
fn runs_are_compared_with_baselines_of_their_own_machine() {
    let results = tempfile::tempdir().expect("a folder");
    let dir = results.path();
    // One part on each machine, of which the second is twice as slow. The fault lasts all the time.
    for (repeat, ms) in [(1, 2), (2, 4)] {
        for (label, role, times) in [("baseline", Role::Baseline, 1), ("delay20_full", Role::Experiment, 3)] {
            let operations: Vec<_> = (0..3000).map(|at| put(at * 10 * MS, times * ms * MS)).collect();
            let has_fault = role == Role::Experiment;
            let run = plant(dir, label, &operations, has_fault, |manifest| {
                manifest.host.id = format!("machine{repeat}");
                let (number, part) = (10 * repeat as usize + times as usize, Some(Part { number: repeat, of: 2 }));
                manifest.sweep =
                    Some(SweepPlace { sweep: SWEEP.to_owned(), number, repeat, role, part, extension: None });
            });
            plant_steady_leader(&run);
            if has_fault {
                plant_faults(&run, &[FaultEvent { applied_ns: Some(0), ..FaultEvent::default() }]);
            }
        }
    }
    let rule = "during.p50 <= 3.1 * baseline";
    let (code, out, err) = analyze_in(dir, &["gate", "--rule", rule]);
    assert_eq!(code, 0, "{out}{err}");
    let file = dir.join("rules.toml");
    fs::write(&file, format!("of = \"label\"\n[[rule]]\nsure = true\nrule = \"{rule}\"\n")).expect("rules");
    let (code, out, err) = analyze_in(dir, &["gate", file.to_str().expect("a path")]);
    assert_eq!(code, 0, "{out}{err}");

    let picture = dir.join("cdf.svg");
    let picture = picture.to_str().expect("a path");
    let (code, _, err) =
        analyze_in(dir, &["plot", "--kind", "cdf", "--pattern", "delay20_full", "--with-data", "--output", picture]);
    assert_eq!(code, 0, "{err}");
    let baselines = fs::read_to_string(dir.join("cdf_baselines.csv")).expect("the baselines");
    let medians: Vec<&str> =
        baselines.lines().filter_map(|line| line.split_once(",put,1,0.5,")).map(|at| at.1).collect();
    assert_eq!(medians, ["2.0,delay,20.0,1,", "4.0,delay,20.0,2,"], "{baselines}");

    let (_, out, _) = analyze_in(dir, &["delta"]);
    assert!(out.contains("from 2 machines"), "{out}");
    let notes = |command: &str| analyze_in(dir, &[command]).2;
    assert!(!notes("list").contains("different clusters"), "{}", notes("list"));
    for run in RunFolder::list(dir).expect("runs") {
        edit(&run, |manifest| {
            if manifest.host.id == "machine2" {
                manifest.cluster.etcd_version = "3.6.0".to_owned();
            }
        });
    }
    for command in ["list", "delta"] {
        let err = notes(command);
        assert!(err.contains("etcd 3.5.1 (sandbox) in 1/2; etcd 3.6.0 (sandbox) in 2/2"), "{command}: {err}");
    }
}

#[test]
fn runs_in_which_the_leader_changed_are_told_apart() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), SWEEP, 1, 0);
    let shape = SweepShape {
        id: SWEEP.to_owned(),
        only: "delay5".to_owned(),
        has_full: false,
        repeats: 1,
        seconds: 9,
        rate_per_s: 200,
        seed: 2,
    };
    let mut run = synthetic::planned(&shape).into_iter().find(|run| run.fault.is_some()).expect("a run");
    run.leader_change_ms = Some(4000);
    let label = run.label.to_string();
    let now = DateTime::from_timestamp(1_800_090_000, 0).expect("a time");
    synthetic::write_run(results.path(), &run, now).expect("a run");
    let (code, json, _) = analyze_in(results.path(), &["delta", "--format", "json", "--pattern", &label]);
    assert_eq!(code, 0);
    let rows: serde_json::Value = serde_json::from_str(&json).expect("json");
    let of_all = rows.as_array().expect("rows").iter().filter(|row| row["kind"] == "all");
    let during: Vec<_> = of_all.filter(|row| row["compared"] == "during/before").collect();
    let counts: Vec<_> = during.iter().map(|row| (row["runs"].as_u64(), row["leader_changes"].as_u64())).collect();
    assert_eq!(counts, [(Some(1), Some(0)), (Some(1), Some(1))], "{json}");
    let (_, out, _) = analyze_in(results.path(), &["delta", "--pattern", &label]);
    assert!(out.contains(&format!("\n{label}  ")) && out.contains(&format!("\n{label}, leader changed  ")), "{out}");
    let to = results.path().join("picture.svg");
    let path = to.to_str().expect("a path");
    analyze_in(results.path(), &["plot", "--kind", "delta", "--pattern", &label, "--output", path]);
    assert!(Picture::read(&to).has(&format!("{label} †")));
}

#[test]
fn runs_that_measure_the_capacity_are_left_out_unless_named() {
    let results = tempfile::tempdir().expect("a folder");
    small_sweep(results.path(), SWEEP, 1, 0);
    let capacity = run_of(results.path(), "delay5_mid");
    edit(&capacity, |manifest| manifest.sweep.as_mut().expect("a sweep").role = Role::Capacity);
    let (code, out, err) = analyze_in(results.path(), &["delta", "--format", "csv"]);
    assert_eq!(code, 0);
    assert!(!out.contains("delay5_mid") && err.contains("left out 1 capacity"), "{err}");
    let (_, out, err) = analyze_in(results.path(), &["delta", "--format", "csv", "--pattern", "delay5_mid"]);
    assert!(out.contains("delay5_mid") && without_plan_note(&err).is_empty(), "{err}");
    let (_, out, _) = analyze_in(results.path(), &["summary", "--format", "csv"]);
    assert!(out.contains("delay5_mid"), "a summary has every run");
}

#[test]
fn saturated_clients_and_links_and_null_faults_are_named() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), SWEEP, 1, 0);
    edit(&run_of(results.path(), "delay5_mid"), |manifest| {
        let generator =
            Generator { client_saturated: Some("its threads were busy".to_owned()), ..Generator::default() };
        manifest.generator = Some(generator);
        manifest.spec.workload.connections = 4;
        manifest.cluster.earlier_runs = 3;
    });
    for command in ["list", "summary", "delta"] {
        let (_, out, _) = analyze_in(results.path(), &[command]);
        let expected = "results may be distorted in 2027";
        assert!(out.contains(expected) && out.contains("_delay5_mid: its threads were busy"), "{command}: {out}");
    }
    let (_, json, _) = analyze_in(results.path(), &["list", "--format", "json", "--wide"]);
    let rows: serde_json::Value = serde_json::from_str(&json).expect("json");
    let row = |label: &str| rows.as_array().expect("rows").iter().find(|row| row["label"] == label).expect(label);
    assert_eq!(
        (row("delay5_mid")["connections"].as_u64(), row("delay5_mid")["earlier_runs"].as_u64()),
        (Some(4), Some(3))
    );
    assert_eq!(row("delay5_mid")["client_saturated"], "its threads were busy");
    assert_eq!((&row("null_mid")["fault"], &row("null_mid")["run_role"]), (&"null fault".into(), &"control".into()));
    let to = results.path().join("picture.svg");
    let args = ["plot", "--pattern", "unusedlink_mid", "--output", to.to_str().expect("a path")];
    analyze_in(results.path(), &args);
    let words = Picture::read(&to).description;
    assert!(words.contains("the link from a follower (etcd2) to another follower (etcd0) as a control"), "{words}");
}

#[test]
fn pictures_of_a_whole_sweep() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), SWEEP, 3, 0);
    let draw = |kind: &str, pattern: &str| {
        let (code, out, err) = analyze_in(results.path(), &["plot", "--kind", kind, "--pattern", pattern]);
        assert_eq!((code, without_plan_note(&err).as_str()), (0, ""), "{kind}");
        Picture::read(Path::new(out.trim_end()))
    };
    for kind in ["throughput", "latency", "cdf"] {
        let picture = draw(kind, "*");
        for text in ["delay5_full", "delay5_mid", "delay100_full", "delay100_mid", "null_mid", "baseline"] {
            assert!(picture.has(text), "{kind}: no {text:?} in {:?}", picture.texts);
        }
    }
    // Twelve labels, the fault's window in each but the baseline's.
    assert_eq!(draw("throughput", "*").shaded.len(), 12);
    let picture = draw("delta", "*");
    for text in ["throughput", "response p50", "response p99", "delay5_full (3 runs)", "null_mid (3 runs)", "1", "/2"] {
        assert!(picture.has(text), "no {text:?} in {:?}", picture.texts);
    }
    assert!(
        picture.description.contains("delay100_mid (3 runs): throughput during/before 0."),
        "{}",
        picture.description
    );
    let picture = draw("cdf", "delay100_full");
    assert!(picture.has("baselines (geometric mean)"), "{:?}", picture.texts);
    let picture = draw("throughput", "delay20_mid");
    assert!(picture.has("Lines in bands: median of 3 runs."), "{:?}", picture.texts);
    let (code, out, _) = analyze_in(results.path(), &["plot", "--kind", "delta", "--format", "csv"]);
    assert!(code == 0 && out.starts_with("label,experiment,sweep,run_role,"), "{out}");
    let (code, out, _) = analyze_in(results.path(), &["cdf", "--pattern", "delay5_mid", "--format", "csv"]);
    assert!(code == 0 && out.starts_with("run,label,kind,phase,operations,fraction,response_due_ms"), "{out}");
}

#[test]
fn a_run_and_the_one_that_it_repeats() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), SWEEP, 2, 0);
    let runs = RunFolder::list(results.path()).expect("runs");
    let repeats: Vec<&RunFolder> = runs.iter().filter(|run| run.label().as_str() == "delay50_full").collect();
    let other = run_of(results.path(), "delay5_full");
    edit(repeats[1], |manifest| {
        manifest.reproduces = Some(repeats[0].name());
        manifest.host.kernel = "6.2.0".to_owned();
        let name = manifest.reproduces.clone().unwrap_or_default();
        manifest.cluster.flags = vec![format!("--data-dir=x/{name}"), "--heartbeat-interval=200".to_owned()];
        manifest.cluster.flags.push("--pre-vote".to_owned());
        manifest.warnings = vec!["a sentence that is too long to stand in a column of a table".to_owned()];
    });
    let (code, out, err) = analyze_in(results.path(), &["compare", &repeats[1].name(), "--wide"]);
    assert!(code == 0 && err.starts_with("warning: the runs were recorded on different machines"), "{err}");
    assert!(
        out.starts_with(&format!("A is {}, and", repeats[0].name())) && out.contains("\nNo difference between"),
        "{out}"
    );
    // Single runs with a fault from start to end do not show how much runs differ.
    assert!(out.contains("\ncannot tell: 3 of 4 comparisons"), "{out}");
    assert!(out.contains("kernel") && out.contains("6.1.0-synthetic") && out.contains("6.2.0"), "{out}");
    let flag = out.lines().find(|line| line.starts_with("flags.--heartbeat-interval")).expect("a flag");
    assert_eq!(flag.split_whitespace().skip(1).collect::<Vec<_>>(), ["100", "200"]);
    let switch = out.lines().find(|line| line.starts_with("flags.--pre-vote")).expect("a flag");
    assert!(switch.ends_with(" true"), "{switch}");
    assert!(
        !out.contains("data-dir") && out.contains(&format!("\nwarnings:\n  {}: synthetic run", repeats[0].name())),
        "{out}"
    );
    assert!(out.lines().all(|line| line.chars().count() <= 120), "{out}");
    let (_, again, _) = analyze_in(results.path(), &["compare", &repeats[1].name(), "--wide"]);
    assert_eq!(out, again, "the same runs always give the same intervals");

    // By path, against another fault: the exit code is the same.
    let (a, b) = (repeats[0].dir().to_str().expect("a path"), other.dir().to_str().expect("a path"));
    let output = analyze(&["compare", a, b, "--format", "csv"]);
    assert_eq!(output.status.code(), Some(0));
    let out = String::from_utf8_lossy(&output.stdout);
    assert!(out.starts_with("experiment_a,experiment_b,runs_a,runs_b,metric,unit,value_a,value_b,"), "{out}");

    assert_snapshot!(refusal(results.path(), &["compare", &repeats[0].name()], 2), @"
    error: nothing to compare 20270115_080100_delay50_full with: it is not a reproduction of another run
    hint: pass the other run as a second argument
    ");
    assert_snapshot!(refusal(results.path(), &["compare", "delay50"], 3), @r#"
    error: argument A (delay50) matches no run, results folder, sweep or label
      as a run: delay50 is not a run folder or the name of a run in DIR; the closest names are 20270115_080000_baseline, 20270115_080600_baseline, 20270115_080900_null_mid
      as a label pattern: --pattern "delay50" matches no label in DIR
    hint: a pattern must match the whole label, as '*delay50*' does
    hint: the closest labels are delay50_mid, delay50_full, delay5_mid, delay10_mid, delay20_mid (13 labels in total; see `analyze list DIR`)
    "#);
    let (code, _, err) = analyze_in(results.path(), &["compare", a, b, "--margin", "0.5"]);
    assert!(code == 2 && err.contains("--margin"), "{err}");
    fs::remove_dir_all(repeats[0].dir()).expect("gone");
    assert_snapshot!(refusal(results.path(), &["compare", &repeats[1].name()], 3), @"
    error: 20270115_082000_delay50_full is a reproduction of 20270115_080100_delay50_full, which is not in the same results folder
    hint: pass both run folders as arguments, the original first
    ");
}
