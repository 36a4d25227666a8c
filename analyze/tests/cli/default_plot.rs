//! `analyze plot` without `--kind`, on runs at a fixed rate.

use std::path::Path;

use run_folder::Operation;
use run_folder::manifest::{Role, SweepPlace};
use run_folder::operation::Outcome;
use run_folder::spec::Pacing;

use crate::Picture;
use crate::planted::{MS, analyze_in, lost, plant, slow_middle};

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
    let dark_rectangles = svg.lines().filter(|line| line.starts_with("<rect") && line.contains("#222222"));

    (Picture::read(&path), dark_rectangles.count())
}

#[test]
fn shows_latency_and_single_failures_under_flat_throughput() {
    let results = at_fixed_rate(&slow_middle());
    let (picture, bars) = plot(results.path(), &["plot"]);
    for hint in [
        "5 to 5.5 s\nmedian 2.000 ms, p99 2.000 ms",
        "15 to 15.5 s\nmedian 22.00 ms, p99 22.00 ms",
        "15 to 16 s\n100 acknowledged",
    ] {
        assert!(picture.hints.contains(&hint.to_owned()), "no {hint:?} in {:?}", picture.hints);
    }
    assert!(picture.has("3 of 3,003 failed"), "{:?}", picture.texts);
    assert_eq!(bars, 3);
}

#[test]
fn run_without_responses_is_all_failures() {
    let operations: Vec<_> = (0..300).map(|index| lost(index * 100 * MS, Outcome::Unknown)).collect();
    let (picture, bars) = plot(at_fixed_rate(&operations).path(), &["plot"]);
    assert!(picture.has("300 of 300 failed"), "{:?}", picture.texts);
    assert_eq!(bars, 60, "also those that timed out after the end of the run");
}

#[test]
fn explicit_kind_and_tables_have_only_throughput() {
    let results = at_fixed_rate(&slow_middle());
    assert_eq!(plot(results.path(), &["plot", "--kind", "throughput"]).0.title, "Throughput: delay20_mid");
    let [plotted, table] =
        ["plot", "throughput"].map(|command| analyze_in(results.path(), &[command, "--format", "csv"]));
    assert_eq!(plotted, table);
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
