//! Writes run folders in which every row is known.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use chrono::{DateTime, TimeDelta};
use run_folder::operation::{ErrorKind, Kind, Outcome};
use run_folder::spec::Effect;
use run_folder::synthetic::{self, Fault, Shape, SweepShape};
use run_folder::{
    FaultEvent, FaultsWriter, Label, Manifest, Operation, OperationsWriter, RunFolder, Sample, SamplesWriter, reader,
};

pub(crate) const MS: i64 = 1_000_000;
pub(crate) const S: i64 = 1_000 * MS;

/// A put that was due and sent at `at_ns`, and acknowledged `took_ns` later.
pub(crate) fn put(at_ns: i64, took_ns: i64) -> Operation {
    Operation {
        op_id: 0,
        worker: 0,
        kind: Kind::Put,
        intended_ns: at_ns,
        start_ns: Some(at_ns),
        end_ns: at_ns + took_ns,
        outcome: Outcome::Ok,
        error: None,
        endpoint: 0,
        member: Some(0),
        raft_term: Some(2),
        revision: Some(1),
        key: 0,
        seen_mod_revision: None,
        txn_succeeded: None,
        value_bytes: 256,
    }
}

/// A put that was due at `at_ns` and given up after five seconds.
pub(crate) fn lost(at_ns: i64, outcome: Outcome) -> Operation {
    let start_ns = (outcome != Outcome::Unsent).then_some(at_ns);
    let error = Some(ErrorKind::Deadline);
    Operation { outcome, error, start_ns, member: None, raft_term: None, revision: None, ..put(at_ns, 5 * S) }
}

/// A finished run with exactly these operations, of 30 seconds, with a delay of 20 ms from second 10 to second 20 where
/// asked for. `edit` may change the manifest before it is written.
pub(crate) fn plant(
    results: &Path,
    label: &str,
    operations: &[Operation],
    has_fault: bool,
    edit: impl FnOnce(&mut Manifest),
) -> RunFolder {
    let fault = Fault { effect: Effect::delay(20_000), at_ms: 10_000, for_ms: Some(10_000) };
    let shape =
        Shape { label: Label::new(label).expect("a label"), fault: has_fault.then_some(fault), ..Shape::busy(10, 1) };
    let now = DateTime::from_timestamp(1_800_000_000, 0).expect("a time") + TimeDelta::minutes(count(results) * 5);
    let folder = synthetic::write_run(results, &shape, now).expect("a run");
    let mut manifest = folder.manifest().expect("a manifest");
    fs::remove_file(folder.operations_parquet()).expect("operations");
    let mut writer = OperationsWriter::create(&folder).expect("a writer");
    let numbered: Vec<_> =
        operations.iter().enumerate().map(|(at, row)| Operation { op_id: at as i64, ..*row }).collect();
    writer.push(&numbered).expect("rows");
    manifest.rows.operations = writer.finish().expect("a table");
    manifest.update_checksums(&folder).expect("checksums");
    manifest.spec.workload.warm_up_ms = 1000;
    manifest.clock.workload_end_ns = 30 * S;
    edit(&mut manifest);
    manifest.write(&folder.manifest_json()).expect("a manifest");
    folder.remove_journals().expect("no journals");
    let exact: Vec<FaultEvent> = reader::faults(&folder)
        .expect("faults")
        .into_iter()
        .map(|event| FaultEvent { applied_ns: Some(10 * S), cleared_ns: Some(20 * S), ..event })
        .collect();
    plant_faults(&folder, &exact);
    folder
}

/// Returns a sweep of delays with runs of 9 seconds.
pub(crate) fn delays(id: &str, repeats: u32) -> SweepShape {
    SweepShape {
        id: id.to_owned(),
        only: "delay".to_owned(),
        has_full: true,
        repeats,
        seconds: 9,
        rate_per_s: 200,
        seed: 1,
    }
}

/// Writes [`delays`], as if it had begun `days` later.
pub(crate) fn sweep(results: &Path, id: &str, repeats: u32, days: i64) {
    plant_sweep(results, &delays(id, repeats), days, None);
}

/// As [`sweep`], with one run of each kind: a baseline, a control, two values of a fault, and one that lasts throughout.
pub(crate) fn small_sweep(results: &Path, id: &str, repeats: u32, days: i64) {
    let labels = ["baseline", "null_mid", "delay5_mid", "delay20_mid", "delay20_full"];
    plant_sweep(results, &delays(id, repeats), days, Some(&labels));
}

/// Writes a sweep, as if it had begun `days` later. With `labels`, it writes only the first run of each of them in
/// every repeat, which saves most of a test's time.
pub(crate) fn plant_sweep(results: &Path, shape: &SweepShape, days: i64, labels: Option<&[&str]>) {
    let start = DateTime::from_timestamp(1_800_000_000, 0).expect("a time") + TimeDelta::days(days);
    let mut seen = BTreeSet::new();
    for (minute, run) in (0..).zip(synthetic::planned(shape)) {
        let is_first = seen.insert((run.label.clone(), run.place.as_ref().map(|place| place.repeat)));
        if labels.is_none_or(|labels| is_first && labels.contains(&run.label.as_str())) {
            synthetic::write_run(results, &run, start + TimeDelta::minutes(minute)).expect("a run");
        }
    }
}

/// Gives a run other samples: at each time, every member names this leader.
pub(crate) fn plant_leaders(folder: &RunFolder, leaders: &[(i64, i8)]) {
    let rows: Vec<Sample> = leaders
        .iter()
        .flat_map(|&(time_ns, leader)| {
            (0..3).map(move |member| Sample {
                time_ns,
                member: Some(member),
                metric: run_folder::sample::metric::LEADER.to_owned(),
                label: None,
                value: f64::from(leader),
            })
        })
        .collect();
    plant_samples(folder, &rows);
}

/// Gives a run samples without a gap, in which the leader stays.
pub(crate) fn plant_steady_leader(folder: &RunFolder) {
    plant_leaders(folder, &Vec::from_iter((0..=30).map(|second| (second * S, 1))));
}

/// Returns the messages other than the note that planted sweeps have no plan.
pub(crate) fn without_plan_note(err: &str) -> String {
    err.split_inclusive('\n').filter(|line| !line.contains("_slow.json is missing")).collect()
}

/// Replaces the samples of a run.
pub(crate) fn plant_samples(folder: &RunFolder, rows: &[Sample]) {
    fs::remove_file(folder.samples_parquet()).expect("samples");
    let mut writer = SamplesWriter::create(folder).expect("a writer");
    writer.push(rows).expect("rows");
    let mut manifest = folder.manifest().expect("a manifest");
    manifest.rows.samples = writer.finish().expect("a table");
    manifest.update_checksums(folder).expect("checksums");
    manifest.write(&folder.manifest_json()).expect("a manifest");
    folder.remove_journals().expect("no journals");
}

/// Gives a run other faults; none, as when it failed before the first.
pub(crate) fn plant_faults(folder: &RunFolder, events: &[FaultEvent]) {
    fs::remove_file(folder.faults_parquet()).expect("faults");
    let mut manifest = folder.manifest().expect("a manifest");
    let mut writer = FaultsWriter::create(folder).expect("a writer");
    events.iter().try_for_each(|event| writer.push(event)).expect("rows");
    manifest.rows.faults = writer.finish().expect("a table");
    manifest.update_checksums(folder).expect("checksums");
    manifest.write(&folder.manifest_json()).expect("a manifest");
    folder.remove_journals().expect("no journals");
}

fn count(results: &Path) -> i64 {
    RunFolder::list(results).map_or(0, |runs| runs.len() as i64)
}

/// A steady run with a slow middle: 100 puts a second of 2 ms, 22 ms during the fault, and some that were lost.
pub(crate) fn slow_middle() -> Vec<Operation> {
    let mut operations: Vec<Operation> = (-100..3000)
        .map(|at| {
            let at_ns = i64::from(at) * 10 * MS;
            let is_slow = (10 * S..20 * S).contains(&at_ns);
            put(at_ns, if is_slow { 22 * MS } else { 2 * MS })
        })
        .collect();
    operations.push(lost(12 * S, Outcome::Unknown));
    operations.push(lost(13 * S, Outcome::Failed));
    operations.push(lost(14 * S, Outcome::Unsent));
    operations
}

/// Runs the program.
pub(crate) fn analyze(args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_analyze")).args(args).output().expect("the program")
}

/// Runs the program on a results folder, and gives exit code, standard output and standard error.
pub(crate) fn analyze_in(results: &Path, args: &[&str]) -> (i32, String, String) {
    let dir = results.to_str().expect("a path");
    let output = analyze(&[&args[..1], &["--dir", dir], &args[1..]].concat());
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("text");
    (output.status.code().expect("an exit code"), text(output.stdout), text(output.stderr))
}

/// Runs a command that must exit with `code` and no data, and returns its messages with `DIR` for the results folder.
pub(crate) fn refusal(results: &Path, args: &[&str], code: i32) -> String {
    let (found, out, err) = analyze_in(results, args);
    assert_eq!((found, out.as_str()), (code, ""), "{args:?}: {err}");
    without_dir(&err, results)
}

/// Replaces the path of a temporary folder with `DIR`, for snapshots.
pub(crate) fn without_dir(text: &str, dir: &Path) -> String {
    text.replace(dir.to_str().expect("a path"), "DIR")
}

/// Runs commands that must fail with `code`, and returns each command line with its error, for a snapshot.
pub(crate) fn refusals(results: &Path, commands: &[&[&str]], code: i32) -> String {
    let entries = commands.iter().map(|args| format!("$ analyze {}\n{}", args.join(" "), refusal(results, args, code)));
    without_dir(&entries.collect::<Vec<_>>().join("\n"), results)
}
