//! Searches for the strength of a fault that causes a given loss of performance, with the real recorder on real etcd.

use std::process::Stdio;
use std::time::Duration;

use end_to_end::invariants::assert_nothing_left;
use end_to_end::processes::{signal, wait_until};
use end_to_end::{Workplace, run};
use nix::sys::signal::Signal;
use run_folder::manifest::Role;
use run_folder::{RunFolder, Status, SweepManifest};

/// Short runs of which clients sit on the slow follower.
const RUNS: &str = "--fault delay --attach target --duration 4 --warm-up 0.5 --seed 5 --repeat 1";

fn finished(place: &Workplace) -> Vec<RunFolder> {
    let mut folders = RunFolder::list(&place.results()).unwrap_or_default();
    folders.retain(|folder| folder.manifest().is_ok_and(|manifest| manifest.status == Status::Finished));
    folders
}

fn only_sweep(place: &Workplace) -> SweepManifest {
    let mut sweeps = SweepManifest::list(&place.results()).expect("sweeps can be read");
    assert_eq!(sweeps.len(), 1, "{sweeps:?}");
    sweeps.remove(0)
}

/// The answer and the line below it.
fn answer(stdout: &str) -> (&str, &str) {
    let lines: Vec<&str> = stdout.lines().collect();
    let at = lines.iter().position(|line| line.starts_with("throughput ")).unwrap_or_else(|| panic!("{stdout}"));
    (lines[at], lines[at + 1])
}

/// The ratios in a line such as `x0.43 at 5ms, x0.21 at 7ms`.
fn ratios(why: &str) -> Vec<f64> {
    let words = why.split(" at ").filter_map(|part| part.rsplit_once('x'));
    words.filter_map(|(_, ratio)| ratio.parse().ok()).collect()
}

#[test]
fn what_is_not_within_the_bounds_is_said_and_both_are_kept() {
    let place = Workplace::new();
    let found = run(&mut place.recorder(&format!("run slow {RUNS} --value 0..20ms --find 1%"))).expect_code(4);
    let (line, _) = answer(&found.stdout);
    let (answer_is, why) = line.split_once(": ").expect(line);
    assert_eq!(answer_is, "throughput does not fall to 1% of normal between 0ms and 20ms");
    assert_eq!(ratios(why).len(), 2, "{why}");
    let roles: Vec<_> = only_sweep(&place).runs.iter().map(|run| run.role).collect();
    assert_eq!(roles, [Role::Control, Role::Experiment], "at 0 all but the delay is there");
    assert_eq!(finished(&place).len(), 2);
}

#[test]
fn an_interrupted_search_shows_what_it_has() {
    let place = Workplace::new();
    let mut command = place.recorder(&format!("run slow {RUNS} --value 120ms..600ms --find p99=900ms"));
    let recorder = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the recorder starts");
    wait_until("the first run", Duration::from_secs(60), || finished(&place).len() == 1);
    signal(recorder.id() as i32, Signal::SIGINT);
    let ended = end_to_end::Finished::from(recorder.wait_with_output().expect("the recorder ends")).expect_code(130);
    assert_nothing_left(place.path());
    assert_eq!(finished(&place).len(), 1);
    assert!(ended.stdout.contains("p99") && ended.stdout.contains("120ms"), "{}", ended.stdout);
    assert!(ended.stderr.contains("search range: 120ms to 600ms"), "{}", ended.stderr);
    assert!(only_sweep(&place).ended_unix_ns.is_some(), "nothing goes on with it");
}

mod alone {
    use super::*;

    #[test]
    fn a_search_ends_with_a_bracket_and_its_runs_are_a_sweep() {
        let place = Workplace::new();
        // A delay of 2 ms leaves more than 30 % wherever a put takes longer than 0.9 ms, and one of 500 ms less wherever it takes
        // less than 200 ms.
        let found = run(&mut place.recorder(&format!("run slow {RUNS} --value 2ms..500ms --find 30% --tolerance 50%")));
        let found = found.expect_code(0);
        assert_nothing_left(place.path());
        let (answer_is, why) = answer(&found.stdout);
        assert!(answer_is.starts_with("throughput falls to 30% of normal between "), "{}", found.stdout);
        let at_bounds = ratios(why);
        assert!(at_bounds.len() == 2 && at_bounds[0] >= 0.3 && at_bounds[1] <= 0.3, "{at_bounds:?} in {why}");

        let (sweep, folders) = (only_sweep(&place), finished(&place));
        assert_eq!(sweep.name.as_str(), "slow");
        assert!(sweep.ended_unix_ns.is_some() && sweep.plan.contains("--find 30%"), "{}", sweep.plan);
        assert!(folders.len() >= 4 && folders.len() == sweep.runs.len(), "{}", found.stderr);
        for (at, folder) in folders.iter().enumerate() {
            let manifest = folder.manifest().unwrap();
            let (place, fault) = (manifest.sweep.unwrap(), manifest.spec.fault.unwrap());
            assert_eq!((place.sweep.as_str(), place.number, place.role), (sweep.id.as_str(), at + 1, Role::Experiment));
            assert_eq!((fault.at_ms, fault.for_ms), (1_333, None), "the fault has a before");
        }
        // All values are points of one curve, and its numbers are those that the search went by.
        let severity =
            run(&mut place.analyze("severity --sweep latest --metric ops_per_s --format json")).expect_code(0);
        let points: Vec<serde_json::Value> = serde_json::from_str(&severity.stdout).expect("JSON");
        assert_eq!(points.len(), folders.len(), "{}", severity.stdout);
        let families: Vec<_> = points.iter().map(|point| &point["family"]).collect();
        assert!(families.iter().all(|family| *family == "slow_#ms"), "{families:?}");
        let shown: Vec<f64> = points.iter().filter_map(|point| point["ratio"].as_f64()).collect();
        for ratio in &at_bounds {
            assert!(shown.iter().any(|shown| (shown - ratio).abs() < 0.011), "{ratio} is not among {shown:?}");
        }
    }
}
