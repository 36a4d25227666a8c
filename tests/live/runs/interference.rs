//! The recorder notices other programs. `make bench-interference` checks that it ignores its own load, which needs an idle
//! machine.

use std::sync::atomic::{AtomicBool, Ordering};

use end_to_end::recorded::Recorded;
use end_to_end::user_home::Home;
use end_to_end::{Workplace, run};
use run_folder::{RunFolder, SweepManifest};

/// Keeps every CPU busy during `task`, from this process, which is not one of the recorder's.
fn with_busy_cpus<T: Send>(task: impl FnOnce() -> T + Send) -> T {
    let is_done = AtomicBool::new(false);
    let result = std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().unwrap().get() {
            scope.spawn(|| {
                // The lowest priority, so that it takes only what concurrent tests leave.
                // SAFETY: a bare system call, which affects the calling thread.
                unsafe { nix::libc::nice(19) };
                while !is_done.load(Ordering::Relaxed) {
                    std::hint::spin_loop();
                }
            });
        }
        let result = scope.spawn(task).join();
        is_done.store(true, Ordering::Relaxed);
        result
    });
    result.unwrap()
}

/// Returns a place with a plan of some baselines and one control. The control makes requests fail, which stands out
/// even from very noisy baselines.
fn place_with_plan(baselines: usize) -> Workplace {
    let place = Workplace::new();
    let plan = format!(
        "baselines = {baselines}\n[run]\nrate = 20\nduration = \"2s\"\nwarm-up = \"0s\"\ndeadline = \"1s\"\n\
         [[control]]\nlabel = \"control\"\nfault = \"delay\"\nvalue = \"600ms\"\ntarget = \"leader\"\nat = \"1s\"\n"
    );
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    place
}

mod busy {
    use super::*;

    #[test]
    fn run_reports_other_programs_and_is_not_failed() {
        let place = Workplace::new();
        let mut command = place.recorder("run x --rate 20 --warm-up 0 --duration 2");
        let finished = with_busy_cpus(|| run(&mut command)).expect_code(0);
        assert!(finished.stderr.contains("note: other programs used "), "{}", finished.stderr);
        let manifest = Recorded::only_one_in(&place.results()).manifest;
        assert!(manifest.disturbed_by().unwrap().length_ns() > 1_500_000_000, "{:?}", manifest.interference);
    }

    #[test]
    fn bench_warns_of_other_programs() {
        let place = Workplace::new();
        let mut command = place.recorder("bench --json --rate 20 --warm-up 0 --duration 1.5");
        let finished = with_busy_cpus(|| run(&mut command)).expect_code(0);
        for output in [&finished.stdout, &finished.stderr] {
            assert!(output.contains("results may be distorted: other programs used "), "{output}");
        }
    }

    #[test]
    fn bench_records_other_programs_next_to_a_running_cluster() {
        let home = Home::new();
        home.up("--nodes 1");
        let finished = with_busy_cpus(|| home.recorder("bench --record --operations 20")).expect_code(0);
        assert!(finished.stderr.contains("results may be distorted: other programs used "), "{}", finished.stderr);
        let manifest = Recorded::labelled(&home.place.results(), "bench_put").manifest;
        assert!(manifest.disturbed_by().is_some(), "{:?}", manifest.interference);
        home.recorder("down").expect_code(0);
    }

    #[test]
    fn sweep_on_a_busy_machine_warns_and_repeats_nothing() {
        let place = place_with_plan(4);
        let mut command = place.recorder("sweep plan.toml");
        let finished = with_busy_cpus(|| run(command.env_remove("LAGGARD_KEEP_DISTURBED"))).expect_code(0);
        let expected = [
            "warning: this machine is busy: other programs used",
            "ops/s  disturbed",
            "busy throughout the sweep",
            "Harm was found in control runs (control)",
        ];
        assert!(expected.iter().all(|text| finished.stderr.contains(text)), "{}", finished.stderr);
        let sweep = SweepManifest::list(&place.results()).unwrap().remove(0);
        assert!(!sweep.attempts_folder(&place.results()).exists());
    }
}

mod alone {
    use std::process::Stdio;
    use std::time::Duration;

    use end_to_end::Finished;
    use end_to_end::processes::wait_until;

    use super::*;

    #[test]
    #[ignore = "needs a machine without other load"]
    fn sweep_records_a_disturbed_run_again() {
        let place = place_with_plan(6);
        let mut command = place.recorder("sweep plan.toml");
        let child = command.env_remove("LAGGARD_KEEP_DISTURBED").stderr(Stdio::piped()).spawn().unwrap();
        wait_until("the control", Duration::from_secs(60), || {
            let folders = RunFolder::list(&place.results()).unwrap_or_default();
            let mut runs = folders.iter().filter_map(|folder| folder.manifest().ok());
            runs.any(|run| run.spec.fault.is_some() && run.clock.origin_unix_ns > 0)
        });
        with_busy_cpus(|| std::thread::sleep(Duration::from_millis(1500)));
        let finished = Finished::from(child.wait_with_output().unwrap()).expect_code(0);
        assert!(finished.stderr.contains("note: recorded 1 disturbed run again"), "{}", finished.stderr);

        let sweep = SweepManifest::list(&place.results()).unwrap().remove(0);
        assert!(Recorded::only_one_in(&sweep.attempts_folder(&place.results())).manifest.disturbed_by().is_some());
        assert_eq!(place.table("verdict --pattern control")[0]["disturbed"], false);
        assert_eq!(RunFolder::list(&place.results()).unwrap().len(), 7);
    }
}
