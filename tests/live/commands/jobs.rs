//! `recorder sweep --jobs` on real etcd: runs overlap on separate CPUs, and no crash loses one.

use std::collections::BTreeSet;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use end_to_end::invariants::assert_nothing_left;
use end_to_end::processes::{mentioning, signal, wait_until};
use end_to_end::{Finished, Workplace, run, wrapped};
use nix::sched::{CpuSet, sched_getaffinity};
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use run_folder::{Manifest, RunFolder, Status, SweepManifest};

const PLAN: &str = r#"
shuffle = false
baselines = 1

[run]
duration = "2s"
warm-up = "0.3s"
attach = "leader"
rate = 20

[[experiment]]
label = "delay{value.number}_full"
fault = "delay"
window = "full"
value = ["150ms", "160ms", "170ms"]
"#;
const LABELS: [&str; 4] = ["baseline", "delay150_full", "delay160_full", "delay170_full"];
const TIMEOUT: Duration = Duration::from_secs(60);

fn create_place() -> Workplace {
    let place = Workplace::new();
    std::fs::write(place.path().join("plan.toml"), PLAN).unwrap();
    place
}

fn first_two_cpus() -> Vec<String> {
    let allowed = sched_getaffinity(Pid::from_raw(0)).unwrap();
    (0..CpuSet::count()).filter(|cpu| allowed.is_set(*cpu).unwrap()).take(2).map(|cpu| cpu.to_string()).collect()
}

/// Returns a sweep that may use two CPUs, however many the machine has.
fn sweep(place: &Workplace, options: &str) -> Command {
    let mut taskset = Command::new("taskset");
    taskset.arg("--cpu-list").arg(first_two_cpus().join(","));
    wrapped(taskset, &place.recorder(&format!("sweep {options}")))
}

fn start(place: &Workplace) -> Child {
    sweep(place, "plan.toml --jobs 2").stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

fn wait(recorder: Child) -> Finished {
    recorder.wait_with_output().unwrap().into()
}

fn manifests(place: &Workplace, status: &Status) -> Vec<Manifest> {
    let folders = RunFolder::list(&place.results()).unwrap_or_default();
    folders.iter().filter_map(|folder| folder.manifest().ok()).filter(|manifest| manifest.status == *status).collect()
}

fn finished_labels(place: &Workplace) -> Vec<String> {
    let mut labels: Vec<_> = manifests(place, &Status::Finished).iter().map(|run| run.spec.label.to_string()).collect();
    labels.sort();
    labels
}

/// Waits until two runs have finished, and the other two have begun.
fn wait_for_second_pair(place: &Workplace) {
    wait_until("the second pair of runs", TIMEOUT, || {
        manifests(place, &Status::Finished).len() >= 2 && RunFolder::list(&place.results()).unwrap().len() == 4
    });
}

/// Returns the lists of CPUs that the kernel allows the members.
fn cpus_of_members(place: &Workplace) -> BTreeSet<String> {
    let members = mentioning(place.path(), "--initial-cluster");
    let statuses = members.iter().filter_map(|pid| std::fs::read_to_string(format!("/proc/{pid}/status")).ok());
    statuses
        .filter_map(|status| {
            Some(status.lines().find_map(|line| line.strip_prefix("Cpus_allowed_list:"))?.trim().into())
        })
        .collect()
}

#[test]
fn runs_overlap_on_separate_cpus_and_a_resumed_sweep_keeps_their_number() {
    let place = create_place();
    let recorder = start(&place);
    let expected: BTreeSet<_> = first_two_cpus().into_iter().collect();
    wait_until("members on two single CPUs", TIMEOUT, || cpus_of_members(&place) == expected);
    wait_for_second_pair(&place);
    signal(recorder.id() as i32, Signal::SIGINT);
    let interrupted = wait(recorder).expect_code(130);
    assert!(interrupted.stderr.contains("2 at a time, each on 1 CPU"), "{}", interrupted.stderr);
    assert_nothing_left(place.path());
    assert!(manifests(&place, &Status::Running).is_empty(), "both jobs closed their runs");

    run(&mut sweep(&place, "--resume --jobs 1")).expect_code(0);
    assert_eq!(finished_labels(&place), LABELS);
    assert!(manifests(&place, &Status::Finished).iter().all(|manifest| manifest.host.cores == 1));
    assert_eq!(SweepManifest::list(&place.results()).unwrap()[0].cpus_per_run, Some(1));
}

#[test]
fn killed_sweep_leaves_no_process_and_resumes_to_the_end() {
    let place = create_place();
    let recorder = start(&place);
    wait_for_second_pair(&place);
    let finished = manifests(&place, &Status::Finished);
    signal(recorder.id() as i32, Signal::SIGKILL);
    wait(recorder);
    assert_nothing_left(place.path());

    let resumed = run(&mut sweep(&place, "--resume")).expect_code(0);
    assert!(resumed.stderr.contains("2 at a time"), "{}", resumed.stderr);
    assert_eq!(finished_labels(&place), LABELS);
    let kept = manifests(&place, &Status::Finished);
    assert!(finished.iter().all(|manifest| kept.contains(manifest)));
    assert!(!place.results().join(".laggard-data").exists());
}

#[test]
fn killed_job_does_not_affect_the_other_one() {
    let place = create_place();
    let recorder = start(&place);
    wait_until("two runs", TIMEOUT, || manifests(&place, &Status::Running).len() == 2);
    let children = std::fs::read_to_string(format!("/proc/{0}/task/{0}/children", recorder.id())).unwrap();
    signal(children.split_whitespace().next().unwrap().parse().unwrap(), Signal::SIGKILL);
    let ended = wait(recorder).expect_code(1);
    assert!(ended.stderr.contains("3 of 4 runs finished"), "{}", ended.stderr);
    assert_eq!(finished_labels(&place).len(), 3);
    assert_nothing_left(place.path());
}

#[test]
fn jobs_that_cannot_be_separated_are_refused_before_anything_starts() {
    let place = create_place();
    for (options, cause) in [
        ("plan.toml --jobs 3", "only 2 CPUs"),
        ("plan.toml --jobs 2 --reuse-cluster", "only one cluster"),
        ("plan.toml --jobs 2 --endpoints 127.0.0.1:1", "only one cluster"),
        ("plan.toml --jobs 2 --concurrency 64", "closed loop"),
        ("plan.toml --jobs 2 --rate 5000", "5000 requests"),
    ] {
        let refused = run(&mut sweep(&place, options)).expect_code(2);
        assert!(refused.stderr.contains(cause), "{options}: {}", refused.stderr);
        assert!(!place.results().exists(), "{options}");
    }
}

mod alone {
    use super::*;

    /// Each member's busy loop stands for a machine that is slower than the limits assume.
    #[test]
    #[ignore = "make test-all"]
    fn run_that_saturates_its_cpu_fails_and_stops_the_sweep() {
        let place = create_place();
        let etcd = place.script(
            "busy-etcd",
            "[ \"$1\" = --version ] || timeout 20 sh -c 'while :; do :; done' &\nexec etcd \"$@\"",
        );
        let mut recorder = sweep(&place, &format!("plan.toml --jobs 2 --duration 10 --etcd {}", etcd.display()));
        let stopped = run(&mut recorder).expect_code(3);
        assert!(stopped.stderr.contains("--jobs would distort this run"), "{}", stopped.stderr);
        assert_eq!(finished_labels(&place), [""; 0]);
        assert_eq!(RunFolder::list(&place.results()).unwrap().len(), 2);
        assert_nothing_left(place.path());
    }
}
