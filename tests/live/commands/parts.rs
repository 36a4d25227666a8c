//! Sweeps in parts: recorders that know nothing of each other make one sweep, and `analyze` takes it as one.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use end_to_end::processes::{signal, wait_until};
use end_to_end::{Workplace, run, wrapped};
use nix::sys::signal::Signal;
use run_folder::{RunFolder, Status, SweepManifest};

/// Three repeats of a baseline and a slow follower, whose clients wait for less than its delay: what fails tells them
/// apart on a busy machine too.
pub(crate) const PLAN: &str = r#"repeat = 3
baselines = 1

[run]
duration = "1s"
warm-up = "0.3s"
attach = "target"
rate = 50
deadline = "500ms"

[[experiment]]
label = "delay600_full"
fault = "delay"
value = "600ms"
window = "full"
"#;

/// Checks that `analyze delta` pools the repeats of the slow follower, and is certain that more requests failed.
pub(crate) fn check_slow_follower(place: &Workplace) {
    let rows = place.table("delta --sweep latest --wide");
    let row = rows.into_iter().find(|row| row["label"] == "delay600_full").expect("a row of the experiment");
    assert_eq!(row["not_ok_share_answer"], "worse", "{row}");
    assert_eq!((row["runs"].as_u64(), row["baselines"].as_u64()), (Some(3), Some(3)), "{row}");
}

fn machine() -> Workplace {
    let place = Workplace::new();
    std::fs::write(place.path().join("plan.toml"), PLAN).expect("the plan can be written");
    place
}

fn finished(place: &Workplace) -> usize {
    let folders = RunFolder::list(&place.results()).unwrap_or_default();
    folders.iter().filter(|run| run.manifest().is_ok_and(|manifest| manifest.status == Status::Finished)).count()
}

/// Returns the command with another host name, by which the recorder tells machines apart.
fn on_another_machine(command: &Command) -> Command {
    let mut other = Command::new("unshare");
    other.args(["--map-root-user", "--uts", "sh", "-c", "hostname another && exec \"$@\"", "sh"]);
    wrapped(other, command)
}

/// Copies everything, as people bring together what machines have recorded.
fn copy(from: &Path, to: &Path) {
    run(Command::new("cp").arg("-r").arg(from.join(".")).arg(to)).expect_code(0);
}

#[test]
fn parts_made_anywhere_are_one_sweep() {
    let (one, other) = (machine(), machine());
    // Two at once in one folder, as on a network file system; one of them is killed, and goes on on another machine.
    let mut first = one.recorder("sweep plan.toml --part 1/3");
    let mut first = first.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the recorder starts");
    let second = run(&mut one.recorder("sweep plan.toml --part 2/3")).expect_code(0);
    assert!(second.stderr.contains("2 of 2 runs finished"), "{}", second.stderr);
    wait_until("the first run", Duration::from_secs(60), || finished(&one) > 2);
    signal(first.id() as i32, Signal::SIGKILL);
    first.wait().expect("it has ended");
    run(&mut on_another_machine(&one.recorder("sweep plan.toml --part 1/3"))).expect_code(0);
    let listed = run(&mut one.analyze("list")).expect_code(0);
    assert!(listed.stderr.contains("is incomplete: part 3/3 has 0 of 2 runs"), "{}", listed.stderr);

    run(&mut other.recorder("sweep plan.toml --part 3/3")).expect_code(0);
    copy(&other.results(), &one.results());
    let listed = run(&mut one.analyze("list")).expect_code(0);
    assert!(!listed.stderr.contains("incomplete"), "{}", listed.stderr);
    let sweeps = SweepManifest::list(&one.results()).expect("sweeps can be read");
    let [sweep] = &sweeps[..] else { panic!("{sweeps:?}") };
    let (mut numbers, mut machines) = (BTreeSet::new(), BTreeSet::new());
    for folder in RunFolder::list(&one.results()).unwrap() {
        let manifest = folder.manifest().unwrap();
        let place = manifest.sweep.expect("it knows its sweep");
        let planned = sweep.runs.iter().find(|run| run.number == place.number).expect("it is planned");
        assert_eq!((&place.sweep, &manifest.spec), (&sweep.id, &planned.spec));
        numbers.insert(place.number);
        machines.insert((place.repeat, manifest.host.id));
    }
    assert_eq!(numbers, (1..=6).collect());
    assert_eq!(machines.len(), 3, "a repeat is made by one machine: {machines:?}");
    check_slow_follower(&one);

    // The same part on another machine.
    let again = machine();
    run(&mut again.recorder("sweep plan.toml --part 3/3")).expect_code(0);
    copy(&again.results(), &one.results());
    let delta = run(&mut one.analyze("delta --sweep latest")).expect_code(0);
    assert!(delta.stderr.contains("part 3/3 of") && delta.stderr.contains("recorded twice"), "{}", delta.stderr);
}

#[test]
fn a_part_needs_a_repeat_of_its_own_and_a_dry_run_leaves_nothing() {
    let place = machine();
    let refused = run(&mut place.recorder("sweep plan.toml --part 1/4")).expect_code(2);
    assert!(refused.stderr.contains("--repeat 4"), "{}", refused.stderr);
    let shown = run(&mut place.recorder("sweep plan.toml --part 2/3 --dry-run")).expect_code(0);
    assert!(shown.stdout.contains("\n2 runs "), "{}", shown.stdout);
    assert!(!place.results().exists());
}
