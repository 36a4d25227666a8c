//! Random fault timelines by the real recorder on real etcd: all runs must finish, and every answer must be correct.

use std::process::Stdio;
use std::time::Duration;

use end_to_end::invariants::assert_nothing_left;
use end_to_end::processes::{signal, wait_until};
use end_to_end::{Workplace, run};
use nix::sys::signal::Signal;
use run_folder::{RunFolder, Status, SweepManifest};

fn newest_sweep(place: &Workplace) -> SweepManifest {
    SweepManifest::list(&place.results()).expect("sweeps can be read").pop().expect("there is a sweep")
}

#[test]
fn interrupted_timelines_are_kept_and_leave_nothing() {
    let place = Workplace::new();
    let mut command = place.recorder("torture --seed 2 --timelines 3 --length 10s");
    let recorder = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the recorder starts");
    wait_until("the first run", Duration::from_secs(60), || {
        RunFolder::list(&place.results()).is_ok_and(|folders| !folders.is_empty())
    });
    signal(recorder.id() as i32, Signal::SIGINT);
    let ended = end_to_end::Finished::from(recorder.wait_with_output().expect("the recorder ends")).expect_code(130);
    assert_nothing_left(place.path());
    assert!(ended.stderr.contains("interrupted after 0 of 3 timelines"), "{}", ended.stderr);
    let sweep = newest_sweep(&place);
    assert!(sweep.ended_unix_ns.is_some(), "nothing goes on with it");
    assert!(sweep.runs.iter().all(|run| run.attempts.iter().all(|attempt| attempt.status != Status::Running)));
}

mod long {
    use super::*;

    #[test]
    #[ignore = "make test-all"]
    fn drawn_timelines_end_well_and_no_answer_was_wrong() {
        let place = Workplace::new();
        let drawn = "torture --seed 1 --timelines 2 --length 10s";
        let shown = run(&mut place.recorder(&format!("{drawn} --dry-run"))).expect_code(0);
        assert_eq!(shown.stdout.matches("  recorder run torture1_t0").count(), 2, "{}", shown.stdout);
        assert!(!place.results().exists(), "nothing is recorded");

        let ended = run(&mut place.recorder(drawn)).expect_code(0);
        assert_nothing_left(place.path());
        assert!(ended.stdout.contains("2 of 2 timelines passed"), "{}", ended.stdout);
        let sweep = newest_sweep(&place);
        assert_eq!((sweep.seed, sweep.runs.len()), (1, 2));
        assert!(sweep.ended_unix_ns.is_some());
        for planned in &sweep.runs {
            let name = planned.finished().expect("every run is finished");
            let folder = RunFolder::open(&place.results().join(name)).expect("its folder is there");
            let events = run_folder::reader::faults(&folder).expect("faults can be read");
            let numbers = planned.spec.faults().count() as i64;
            assert!(numbers > 0 && (0..numbers).all(|number| events.iter().any(|event| event.number == Some(number))));
            // What was shown beforehand is what was made, and stands in the sweep, so that it can be made again.
            assert!(sweep.plan.contains(&format!("# recorder run {} --fault ", planned.spec.label)), "{}", sweep.plan);
        }
        run(&mut place.analyze("check --sweep latest")).expect_code(0);
    }
}
