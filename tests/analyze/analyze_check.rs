//! `analyze check` on recordings: real ones must pass, and tampered ones must be detected.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use end_to_end::recorded::{FIXTURE, Recorded};
use end_to_end::{Workplace, run};
use run_folder::operation::{Kind, Outcome};
use run_folder::{FinalKey, Manifest, Operation, OperationsWriter, RunFolder, final_state, reader};
use serde_json::Value;

/// Names of the checks by result.
struct Checked(Vec<Value>);

impl Checked {
    #[track_caller]
    fn new(place: &Workplace, dir: &Path, code: i32) -> Self {
        let arguments = format!("check --format json --dir {}", dir.display());
        let finished = run(&mut place.analyze(&arguments)).expect_code(code);
        Self(serde_json::from_str(&finished.stdout).unwrap_or_else(|_| panic!("{}", finished.stderr)))
    }

    fn with(&self, result: &str) -> Vec<&str> {
        let found = self.0.iter().filter(|row| row["result"] == result);
        found.map(|row| row["check"].as_str().expect("a name")).collect()
    }
}

/// The parts of a run that a test may change.
struct Content {
    manifest: Manifest,
    operations: Vec<Operation>,
    /// `None` to write no such file.
    final_state: Option<Vec<FinalKey>>,
}

/// Writes a copy of a run into `results` with changed content, and returns its folder.
fn tampered(run: &RunFolder, results: &Path, change: impl FnOnce(&mut Content)) -> PathBuf {
    let dir = results.join(run.name());
    std::fs::create_dir_all(&dir).expect("a folder can be made");
    for entry in std::fs::read_dir(run.dir()).expect("the run can be listed") {
        let path = entry.expect("an entry").path();
        std::fs::copy(&path, dir.join(path.file_name().expect("a name"))).expect("a file can be copied");
    }
    let folder = RunFolder::open(&dir).expect("a run folder");
    let recorded = Recorded::of(folder.clone());
    let final_state = reader::final_state(&folder).expect("it can be read");
    let mut content = Content { operations: recorded.rows(), manifest: recorded.manifest, final_state };
    let rows = content.manifest.rows.operations;
    change(&mut content);
    let mut writer = OperationsWriter::create(&folder).expect("a table can be made");
    writer.push(&content.operations).expect("rows can be written");
    let written = writer.finish().expect("the table can be finished");
    // Unless the test has changed what the manifest says.
    if content.manifest.rows.operations == rows {
        content.manifest.rows.operations = written;
    }
    folder.remove_journals().expect("the journal can be removed");
    std::fs::remove_file(folder.final_state_parquet()).expect("it is there");
    if let Some(keys) = content.final_state {
        final_state::write(&folder, &keys).expect("it can be written");
    }
    content.manifest.update_checksums(&folder).expect("the tables can be read");
    content.manifest.write(&folder.manifest_json()).expect("the manifest can be written");
    dir
}

#[test]
fn what_clusters_answered_holds_whatever_became_of_their_leader() {
    let place = Workplace::with_runs(FIXTURE, &["election", "killed"]);
    for label in ["election", "killed"] {
        let recorded = Recorded::labelled(&place.results(), label);
        let rows = recorded.rows();
        let terms: BTreeSet<_> = rows.iter().filter_map(|row| row.raft_term).collect();
        assert!(terms.len() > 1, "{label}: another member led: {terms:?}");
        let store = recorded.manifest.store.clone().expect("the store was asked");
        assert_eq!(store.members.len(), 3, "{label}: each member gave its hash");

        let writes: Vec<_> = rows.iter().filter(|row| !matches!(row.kind, Kind::Get | Kind::GetSerializable)).collect();
        let given_up = writes.iter().filter(|row| row.outcome == Outcome::Unknown).count();
        assert!(given_up > 20, "{label}: {given_up} writes with unknown outcome");
        // Some of them were made all the same: others saw revisions that no acknowledged write has.
        let acknowledged: BTreeSet<_> = writes.iter().filter_map(|row| row.revision).collect();
        let seen = rows.iter().filter_map(|row| row.seen_mod_revision);
        let unaccounted =
            seen.filter(|seen| *seen > store.revision_before.unwrap() && !acknowledged.contains(seen)).count();
        assert!(unaccounted > 0, "{label}: no write without an answer was seen");
    }
    let checked = Checked::new(&place, &place.results(), 0);
    assert_eq!(checked.with("held").len(), 2 * 16, "{:?}", checked.0);
    let table = run(&mut place.analyze("check")).expect_code(0);
    assert!(table.stdout.lines().all(|line| line.chars().count() <= 120), "{}", table.stdout);
}

#[test]
fn follower_that_was_cut_off_is_not_blamed() {
    // A partition of 14 s in which no put failed. The follower has the last and highest sample.
    let recording = end_to_end::workspace().join("tests/fixtures/cut-off-follower.tar.zst");
    let checked = Checked::new(&Workplace::new(), &recording, 0);
    assert!(checked.with("held").contains(&"littles_law"), "{:?}", checked.0);
}

#[test]
fn what_a_run_has_nothing_of_is_not_called_untold() {
    let place = Workplace::with_runs(FIXTURE, &["baseline"]);
    let checked = Checked::new(&place, &place.results(), 0);
    assert_eq!(checked.with("not applicable"), ["reads", "compare_and_swap", "origins"]);
    let text = run(&mut place.analyze("check --wide --format csv")).expect_code(0).stdout;
    assert!(text.starts_with("run,label,check,guarantee,result,operations,kinds,violations,examples,detail"), "{text}");
}

/// A change of a run's operations.
type Tampering = fn(&mut Vec<Operation>);

/// Returns the first acknowledged operation that `is_it` accepts, after skipping `passed_over` of them.
fn nth(rows: &mut [Operation], passed_over: usize, is_it: impl Fn(&Operation) -> bool) -> &mut Operation {
    let mut found = rows.iter_mut().filter(|row| row.outcome == Outcome::Ok && is_it(row));
    found.nth(passed_over).expect("there is such an operation")
}

fn is_put(row: &Operation) -> bool {
    row.kind == Kind::Put
}

/// Changes the last operation that `is_late` accepts, so that it returns the first put of the same key.
fn see_the_first_put(rows: &mut [Operation], is_late: impl Fn(&Operation) -> bool) {
    let first = *nth(rows, 0, is_put);
    let late = rows.iter_mut().rfind(|row| row.outcome == Outcome::Ok && row.key == first.key && is_late(row));
    late.expect("there is a late one").seen_mod_revision = first.revision;
}

#[test]
fn tampered_operations_are_found() {
    let place = Workplace::with_runs(FIXTURE, &["election"]);
    let folder = Recorded::only_one_in(&place.results()).folder;
    let cases: [(&str, Tampering); 7] = [
        ("real_time_order", |rows| {
            let (early, late) = (nth(rows, 10, is_put).revision, nth(rows, 1000, is_put).revision);
            nth(rows, 10, is_put).revision = late;
            nth(rows, 1000, is_put).revision = early;
        }),
        ("terms", |rows| nth(rows, 10, is_put).raft_term = Some(1_000_000)),
        ("reads", |rows| see_the_first_put(rows, |row| row.kind == Kind::Get)),
        ("compare_and_swap", |rows| see_the_first_put(rows, |row| row.txn_succeeded == Some(true))),
        ("unique_revisions", |rows| nth(rows, 11, is_put).revision = nth(rows, 10, is_put).revision),
        ("rows", |rows| {
            rows.remove(100);
        }),
        ("row_fields", |rows| nth(rows, 0, |row| row.kind == Kind::Get).seen_mod_revision = None),
    ];
    for (expected, change) in cases {
        let copy = tampered(&folder, &place.path().join(expected), |content| change(&mut content.operations));
        let found = Checked::new(&place, &copy, 4);
        assert!(found.with("violated").contains(&expected), "{expected}: {:?}", found.with("violated"));
    }
}

/// A change of the other files, the expected exit code and result, and the checks that have it.
type Case = (fn(&mut Content), i32, &'static str, &'static [&'static str]);

#[test]
fn tampered_manifests_and_final_states_are_found() {
    let place = Workplace::with_runs(FIXTURE, &["election"]);
    let folder = Recorded::only_one_in(&place.results()).folder;
    fn keys(content: &mut Content) -> impl Iterator<Item = &mut FinalKey> {
        content.final_state.as_mut().expect("a final state").iter_mut()
    }
    let cases: [Case; 7] = [
        // The copy itself must pass.
        (|_| (), 0, "violated", &[]),
        // One row less than the manifest says: other commands do not read such a run.
        (|content| content.manifest.rows.operations += 1, 4, "violated", &["rows"]),
        // The newest key's last write is undone.
        (
            |content| {
                let written_twice = keys(content).filter(|key| key.mod_revision > key.create_revision);
                let newest = written_twice.max_by_key(|key| key.mod_revision).expect("a key");
                newest.mod_revision = newest.create_revision;
            },
            4,
            "violated",
            &["final_state"],
        ),
        // Fewer writes are counted than were acknowledged.
        (
            |content| keys(content).max_by_key(|key| key.version).expect("a key").version = 1,
            4,
            "violated",
            &["final_state"],
        ),
        (|content| content.final_state = None, 5, "not checkable", &["final_state"]),
        // As older recorders left it.
        (
            |content| (content.final_state, content.manifest.store) = (None, None),
            5,
            "not checkable",
            &["final_state", "members_agree"],
        ),
        (
            |content| {
                let hash = &mut content.manifest.store.as_mut().expect("a store").members[1].hash;
                *hash = hash.map(|hash| hash ^ 1);
            },
            4,
            "violated",
            &["members_agree"],
        ),
    ];
    for (number, (change, code, result, expected)) in cases.into_iter().enumerate() {
        let copy = tampered(&folder, &place.path().join(number.to_string()), change);
        let found = Checked::new(&place, &copy, code);
        assert_eq!(found.with(result), expected, "case {number}");
    }
}

#[test]
fn a_damaged_run_does_not_stop_the_others() {
    let place = Workplace::with_runs(FIXTURE, &["election", "killed"]);
    let damaged = Recorded::labelled(&place.results(), "killed").folder;
    let bytes = std::fs::read(damaged.operations_parquet()).expect("the table can be read");
    std::fs::write(damaged.operations_parquet(), &bytes[..bytes.len() / 2]).expect("the table can be cut");
    let found = run(&mut place.analyze("check --format json")).expect_code(1);
    assert_eq!(found.stdout.matches("\"held\"").count(), 16, "the whole one is checked all the same: {}", found.stdout);
    assert!(found.stderr.contains(&damaged.name()), "{}", found.stderr);
}

#[test]
fn a_wrong_answer_is_the_first_thing_that_a_verdict_says() {
    let place = Workplace::with_runs(FIXTURE, &["election"]);
    let folder = Recorded::only_one_in(&place.results()).folder;
    let stale = tampered(&folder, &place.path().join("stale"), |content| {
        see_the_first_put(&mut content.operations, |row| row.kind == Kind::Get)
    });
    let verdict = &place.table(&format!("verdict --dir {}", stale.display()))[0];
    let headline = verdict["headline"].as_str().expect("a headline");
    assert!(
        headline.starts_with("With 2.5 s of delay on the leader (etcd0), etcd gave 1 wrong answer. "),
        "{headline}"
    );
    assert!(place.table("verdict")[0]["sentence"].as_str().is_some_and(|list| list.contains("wrong answers: none")));
}
