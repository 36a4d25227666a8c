//! `--resume` on a recorded sweep.

use std::fs;
use std::process::Command;

use end_to_end::resumable::{RESUME, pending, study};
use end_to_end::run;
use run_folder::{RunFolder, SweepManifest};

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
    assert!(resumed.stderr.contains("note: Laggard 0.7.0 began this sweep"), "{resumed:?}");
    assert!(copied.dir().exists() && !overwritten.dir().exists());
    let sweep = SweepManifest::list(&results).unwrap().remove(0);
    assert_eq!(sweep.superseded_attempts(&results).unwrap().len(), 2, "damaged runs are kept");
    assert_eq!(place.table("list").len(), 5);
    run(&mut place.analyze("gate --rule p50<=10s")).expect_code(0);
    assert_eq!(pending(&place, ""), "");
}
