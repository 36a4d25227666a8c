//! `analyze plot` without `--kind`.

use std::path::Path;

use run_folder::manifest::{Role, SweepPlace};
use run_folder::operation::Outcome;
use run_folder::spec::{Effect, FaultSpec, Pacing, Target};
use run_folder::{FaultEvent, Operation, reader};

use crate::Picture;
use crate::planted::{MS, S, analyze_in, lost, plant, plant_faults, put, slow_middle};

fn at_fixed_rate(operations: &[Operation]) -> tempfile::TempDir {
    let results = tempfile::tempdir().unwrap();
    plant(results.path(), "delay20_mid", operations, true, |manifest| {
        manifest.spec.workload.pacing = Pacing::Constant;
        manifest.spec.workload.rate_per_s = Some(100.0);
    });
    results
}

/// Returns the picture, and the number of its bars of failed requests.
fn plot(results: &Path, args: &[&str]) -> (Picture, usize) {
    let (code, out, err) = analyze_in(results, args);
    assert_eq!((code, err.as_str()), (0, ""));
    let path = results.join("plots/throughput_all.svg");
    assert_eq!(Path::new(out.trim()), path);
    let svg = std::fs::read_to_string(&path).unwrap();
    let bars = svg.lines().filter(|line| line.starts_with("<rect") && line.contains("#E03C4B"));

    (Picture::read(&path), bars.count())
}

#[test]
fn shows_latency_and_single_failures_under_flat_throughput() {
    let results = at_fixed_rate(&slow_middle());
    let (picture, bars) = plot(results.path(), &["plot"]);
    for hint in [
        "5 to 5.5 s\nmedian: 2.00 ms\np99: 2.00 ms",
        "15 to 15.5 s\nmedian: 22.0 ms\np99: 22.0 ms",
        "15 to 16 s\nthroughput: 100.0 ops/s",
    ] {
        assert!(picture.hints.contains(&hint.to_owned()), "no {hint:?} in {:?}", picture.hints);
    }
    assert!(picture.has("during the fault: p99 22 ms, 0.3 % failed"), "{:?}", picture.texts);
    assert_eq!(bars, 3);
}

#[test]
fn run_without_responses_is_all_failures() {
    let operations: Vec<_> = (0..300).map(|index| lost(index * 100 * MS, Outcome::Unknown)).collect();
    let (picture, bars) = plot(at_fixed_rate(&operations).path(), &["plot"]);
    assert!(picture.has("during the fault: p99 ≥5000 ms, 100 % failed"), "{:?}", picture.texts);
    assert_eq!(bars, 60, "also those that timed out after the end of the run");
}

#[test]
fn explicit_kind_and_tables_have_only_throughput() {
    let results = at_fixed_rate(&slow_middle());
    assert_eq!(plot(results.path(), &["plot", "--kind", "throughput"]).0.title, "Throughput: delay20_mid");
    let [plotted, table] =
        ["plot", "throughput"].map(|command| analyze_in(results.path(), &[command, "--format", "csv"]).1);
    assert!(plotted.lines().count() > 30 && plotted == table, "{plotted}\n{table}");
}

#[test]
fn panels_of_several_sweeps_are_in_one_order() {
    let results = tempfile::tempdir().unwrap();
    for (sweep, label) in [("demo", "loss5_mid"), ("demo", "loss20_mid"), ("grid", "loss10_mid")] {
        plant(results.path(), label, &slow_middle(), true, |manifest| {
            manifest.spec.workload.pacing = Pacing::Constant;
            manifest.sweep = Some(SweepPlace {
                sweep: sweep.to_owned(),
                number: 1,
                repeat: 1,
                role: Role::Experiment,
                part: None,
                extension: None,
            });
        });
    }
    let (_, path, _) = analyze_in(results.path(), &["plot"]);
    let mut titles = Picture::read(Path::new(path.trim())).texts;
    titles.retain(|text| text.starts_with("loss"));
    assert_eq!(titles, ["loss5_mid", "loss10_mid", "loss20_mid"]);
}

#[test]
fn each_fault_is_named_and_latency_rises_only_with_it() {
    // Each fault also slows the requests that are in flight when it starts.
    let pause_ns = 14_700 * MS..16 * S;
    let operations = (0..3000).map(|index| {
        let due_ns = index * 10 * MS;
        let took_ns = if (10 * S..20 * S).contains(&(due_ns + 15 * MS)) { 55 * MS } else { 15 * MS };
        put(due_ns, if pause_ns.contains(&(due_ns + took_ns)) { pause_ns.end - due_ns } else { took_ns })
    });
    let results = tempfile::tempdir().unwrap();
    let folder = plant(results.path(), "both", &operations.collect::<Vec<_>>(), true, |manifest| {
        manifest.spec.also.push(FaultSpec::new(Effect::Pause, Target::Leader));
    });
    let delay = reader::faults(&folder).unwrap().remove(0);
    let pause = FaultEvent {
        fault_id: 1,
        number: Some(1),
        asked_ns: pause_ns.start,
        applied_ns: Some(pause_ns.start),
        asked_clear_ns: Some(pause_ns.end),
        cleared_ns: Some(pause_ns.end),
        ..delay.clone()
    };
    plant_faults(&folder, &[delay, pause]);
    let (picture, _) = plot(results.path(), &["plot"]);
    assert!(picture.has("the leader paused"), "{:?}", picture.texts);
    for (span, p99) in [("9.5 to 10 s", "15.0"), ("14 to 14.7 s", "55.0"), ("14.7 to 15 s", "1350")] {
        let hint = picture.hints.iter().find(|hint| hint.starts_with(span)).unwrap();
        assert!(hint.ends_with(&format!("p99: {p99} ms")), "{hint}");
    }
    for options in [&[][..], &["--by", "label"], &["--where", "kind = 'put'"], &["--from", "9", "--to", "16"]] {
        let args = [&["plot", "--kind", "latency", "--format", "json"], options].concat();
        let (_, json, err) = analyze_in(results.path(), &args);
        for bin in serde_json::from_str::<Vec<serde_json::Value>>(&json).expect(&err) {
            let [from_s, length_s, max_ms] = ["from_s", "length_s", "response_due_max_ms"].map(|key| bin[key].as_f64());
            let limit_ms = match from_s.unwrap() + length_s.unwrap() {
                ..10.001 => 15.0,
                ..14.701 => 55.0,
                _ => break,
            };
            assert!(max_ms.unwrap() <= limit_ms, "{options:?}: {bin}");
        }
    }
}

#[test]
fn stall_of_a_closed_loop_leaves_no_gap_in_latency() {
    let mut operations = vec![put(5 * MS, 10 * MS)];
    while let due_ns @ ..30_000_000_000 = operations.last().unwrap().end_ns {
        let is_stalled = (10 * S..13 * S).contains(&(due_ns + 10 * MS));
        operations.push(put(due_ns, if is_stalled { 3 * S } else { 10 * MS }));
    }
    let results = tempfile::tempdir().unwrap();
    plant(results.path(), "stall", &operations, true, |_| {});
    let (picture, _) = plot(results.path(), &["plot"]);
    for hint in ["9.5 to 10 s\nmedian: 10.0 ms\np99: 10.0 ms", "11.5 to 12 s\nmedian: 3000 ms\np99: 3000 ms"] {
        assert!(picture.hints.contains(&hint.to_owned()), "no {hint:?} in {:?}", picture.hints);
    }
}
