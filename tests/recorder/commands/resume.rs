//! `--resume` on a recorded sweep: a baseline and `delay10ms`, and an extension of `delay20ms` between two baselines.

use std::fs;
use std::process::Command;

use end_to_end::recorded::FORMAT_12;
use end_to_end::{Workplace, run};
use run_folder::{RunFolder, SweepManifest};

const RESUME: &str = "sweep plan.toml --cluster sandbox --resume";

/// Unpacks the sweep, and saves its plan after an edit.
fn study(edit: impl Fn(&str) -> String) -> Workplace {
    let place = Workplace::with_runs(FORMAT_12, &["baseline", "delay10ms", "delay20ms"]);
    let sweep = SweepManifest::list(&place.results()).unwrap().remove(0);
    fs::write(place.path().join("plan.toml"), edit(&sweep.plan)).unwrap();
    place
}

/// Returns the labels of the runs that would be recorded.
fn pending(place: &Workplace, options: &str) -> String {
    let table = run(&mut place.recorder(&format!("{RESUME} --dry-run {options}"))).expect_code(0).stdout;
    let rows = table.lines().skip(1).take_while(|row| !row.is_empty()).filter(|row| !row.ends_with("finished"));
    rows.map(|row| row.split_whitespace().nth(3).unwrap()).collect::<Vec<_>>().join(" ")
}

#[test]
fn repeats_and_levels_are_added_without_force() {
    let place = study(str::to_owned);
    assert_eq!(pending(&place, ""), "");
    assert_eq!(pending(&place, "--repeat 2"), "baseline delay10ms baseline delay20ms baseline");
    let place = study(|plan| plan.replace(r#"["10ms""#, r#"["2ms", "10ms""#));
    assert_eq!(pending(&place, ""), "baseline delay2ms baseline");
    // The default number of baselines would be higher than the sweep's.
    let mid = "[[experiment]]\nlabel = 'mid'\nfault = 'pause'\nwindow = 'mid'\n";
    assert_eq!(pending(&study(|plan| plan.replace("baselines = 1", "") + mid), ""), "mid");
    assert_eq!(pending(&study(|plan| format!("{plan}{mid}keys = 5")), ""), "baseline_keys5 mid");
}

#[test]
fn other_changes_need_force() {
    for (from, to, cause) in [
        (r#""10ms", "#, "", "delay10ms, repeat 1: no longer in the plan"),
        ("baselines = 1", "baselines = 2", "the number of baselines has increased"),
    ] {
        let place = study(|plan| plan.replace(from, to));
        let refused = run(&mut place.recorder(RESUME)).expect_code(2);
        assert!(refused.error().contains(cause), "{refused:?}");
    }
}

#[test]
fn renamed_and_copied_runs_are_finished_and_damaged_ones_are_recorded_again() {
    let place = study(str::to_owned);
    let results = place.results();
    let [renamed, copied, without_manifest, overwritten, excluded] =
        RunFolder::list(&results).unwrap().try_into().unwrap();
    fs::rename(renamed.dir(), results.join("first try")).unwrap();
    run(Command::new("cp").arg("-r").arg(copied.dir()).arg(results.join(copied.name() + "_old"))).expect_code(0);
    assert_eq!(pending(&place, ""), "");

    fs::write(without_manifest.manifest_json(), "{").unwrap();
    // The footer stays intact, so only decoding finds this.
    let mut table = fs::read(overwritten.operations_parquet()).unwrap();
    table[4..200].fill(0xFF);
    fs::write(overwritten.operations_parquet(), table).unwrap();
    fs::create_dir(results.join("excluded")).unwrap();
    fs::rename(excluded.dir(), results.join("excluded").join(excluded.name())).unwrap();
    assert_eq!(pending(&place, ""), "baseline delay20ms baseline");

    // The installed etcd may have another version than the recording's.
    let resumed = run(place.recorder(RESUME).arg("--force")).expect_code(0);
    assert_eq!(resumed.stderr.matches("cannot be read").count(), 2, "{resumed:?}");
    assert!(resumed.stderr.contains("note: Laggard 0.1.0 began this sweep"), "{resumed:?}");
    assert!(copied.dir().exists() && !overwritten.dir().exists());
    let sweep = SweepManifest::list(&results).unwrap().remove(0);
    assert_eq!(sweep.superseded_attempts(&results).unwrap().len(), 2, "damaged runs are kept");
    assert_eq!(place.table("list").len(), 5);
    run(&mut place.analyze("gate --rule p50<=10s")).expect_code(0);
    assert_eq!(pending(&place, ""), "");
}
