//! Recorders and fault processes that are killed during a fault, for each mechanism: the fault must be removed, and the
//! surviving process must report what happened.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use end_to_end::invariants::assert_nothing_left;
use end_to_end::processes::{mentioning, signal, wait_until};
use end_to_end::recorded::{Recorded, only_folder_in};
use end_to_end::{Finished, Workplace, run, skip};
use nix::sys::signal::Signal;
use run_folder::{RunFolder, Status};

/// A fault of each mechanism in a sandbox, and a word in the command line of its fault process.
const FAULTS: [(&str, &str, &str); 4] = [
    ("queue", "delay --value 20ms", "hold"),
    ("signals", "pause", "hold"),
    ("cgroup", "cpu --value 10%", "hold"),
    ("seccomp", "fsync --value 20ms", "supervise"),
];

/// A run whose fault is in force.
struct Running {
    place: Workplace,
    recorder: Child,
    /// Control groups of ours that were there before it.
    groups: BTreeSet<PathBuf>,
}

impl Running {
    fn start(mechanism: &str, fault: &str) -> Self {
        let place = Workplace::new();
        let groups = groups();
        let arguments = format!(
            "run killed --duration 60 --rate 100 --warm-up 0.2 --target etcd1 --fault {fault} --mechanism {mechanism} --at 0.5"
        );
        let mut command = place.recorder(&arguments);
        let recorder = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the recorder starts");
        wait_until("the fault is in force", Duration::from_secs(40), || in_force(&place));
        // Some operations and probes of it.
        std::thread::sleep(Duration::from_millis(800));
        Self { place, recorder, groups }
    }

    fn end(self) -> (Workplace, Finished, BTreeSet<PathBuf>) {
        let finished = self.recorder.wait_with_output().expect("the recorder ends").into();
        (self.place, finished, self.groups)
    }

    /// The processes that hold the fault, or could.
    fn fault_processes(&self, word: &str) -> Vec<i32> {
        let own = mentioning(self.place.path(), "run killed");
        let mut fault_processes = mentioning(self.place.path(), word);
        fault_processes.retain(|pid| !own.contains(pid));
        assert!(!fault_processes.is_empty(), "no {word} is there");
        fault_processes
    }
}

fn in_force(place: &Workplace) -> bool {
    let folders = RunFolder::list(&place.results()).unwrap_or_default();
    let journal = folders.first().and_then(|folder| std::fs::read_to_string(folder.faults_journal()).ok());
    let entry = |line: &str| serde_json::from_str::<serde_json::Value>(line).ok();
    journal.unwrap_or_default().lines().filter_map(entry).any(|entry| entry["applied_ns"].is_i64())
}

/// All control groups of ours on this machine.
fn groups() -> BTreeSet<PathBuf> {
    let mut found = BTreeSet::new();
    let mut waiting = vec![PathBuf::from("/sys/fs/cgroup")];
    while let Some(folder) = waiting.pop() {
        for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                waiting.push(entry.path());
                if entry.file_name().to_string_lossy().starts_with("laggard-") {
                    found.insert(entry.path());
                }
            }
        }
    }
    found
}

/// Checks that neither a process, a control group nor a rule of the host is left.
fn assert_clean(place: &Workplace, groups_before: &BTreeSet<PathBuf>, what: &str) {
    assert_nothing_left(place.path());
    // Others may limit something at the same time, but not for long.
    wait_until(&format!("{what}: control groups go"), Duration::from_secs(15), || groups().is_subset(groups_before));
    if let Ok(rules) = Command::new("iptables-save").output() {
        assert!(!String::from_utf8_lossy(&rules.stdout).contains("NFQUEUE"), "{what}: a rule is left on the host");
    }
}

/// The only folder's run, made whole.
fn recover(place: &Workplace, what: &str) -> Recorded {
    let folder = only_folder_in(&place.results());
    assert_eq!(folder.manifest().unwrap().status, Status::Running, "{what}: it must not look finished");
    run(&mut place.recorder(&format!("recover {}", folder.dir().display()))).expect_code(0);
    let recorded = Recorded::only_one_in(&place.results());
    assert!(matches!(recorded.manifest.status, Status::Failed { recovered: true, .. }), "{what}");
    recorded.assert_older_files_agree();
    assert!(recorded.faults[0].applied_ns.is_some(), "{what}: {:?}", recorded.faults);
    recorded
}

/// The faults that can be tried here.
fn each(mut attempt: impl FnMut(&str, &str, &str)) {
    for (mechanism, fault, fault_process) in FAULTS {
        if mechanism == "cgroup" && !nix::unistd::geteuid().is_root() {
            skip("only root can limit control groups");
            continue;
        }
        eprintln!("{mechanism}: {fault}");
        attempt(mechanism, fault, fault_process);
    }
}

/// The one line that says what went wrong.
fn error_of(finished: &Finished) -> &str {
    finished.error().lines().next().unwrap()
}

#[test]
fn a_killed_recorder_leaves_nothing() {
    each(|mechanism, fault, _| {
        let running = Running::start(mechanism, fault);
        signal(running.recorder.id() as i32, Signal::SIGKILL);
        let (place, _, groups) = running.end();
        assert_nothing_left(place.path());
        // What is left of a control group is empty; the next recorder removes it.
        recover(&place, mechanism);
        assert_clean(&place, &groups, mechanism);
    });
}

#[test]
fn a_killed_sandbox_is_cleared_up_by_its_parent() {
    each(|mechanism, fault, _| {
        let running = Running::start(mechanism, fault);
        let own = mentioning(running.place.path(), "run killed");
        let inner = own.iter().find(|pid| **pid != running.recorder.id() as i32).expect("the inner process is there");
        signal(*inner, Signal::SIGKILL);
        let (place, finished, groups) = running.end();
        assert_eq!(finished.code, Some(1), "{}", finished.stderr);
        assert!(finished.error().contains("recorder recover"), "{}", finished.stderr);
        assert_clean(&place, &groups, mechanism);
        recover(&place, mechanism);
    });
}

#[test]
fn a_killed_fault_process_fails_the_run_and_leaves_no_fault() {
    each(|mechanism, fault, fault_process| {
        let running = Running::start(mechanism, fault);
        let fault_processes = running.fault_processes(fault_process);
        // Of supervisors the one of the member that is hit, which was started second.
        let held_by = if mechanism == "seccomp" { fault_processes[1] } else { fault_processes[0] };
        signal(held_by, Signal::SIGKILL);
        let (place, finished, groups) = running.end();
        assert_eq!(finished.code, Some(1), "{}", finished.stderr);
        let error = error_of(&finished);
        // Who notices first that a supervisor is gone, its line or the look at the processes, is a matter of milliseconds.
        let said = match mechanism {
            "seccomp" => "etcd1",
            "queue" => "on the sandbox router failed: it exited unexpectedly",
            _ => "on this host failed: it exited unexpectedly",
        };
        assert!(error.contains(said), "{mechanism}: {error}");
        if fault == "pause" {
            assert!(finished.stderr.contains("etcd1 was resumed"), "{}", finished.stderr);
        }
        assert_clean(&place, &groups, mechanism);
        assert_failed(place.path(), mechanism);
        let recorded = Recorded::only_one_in(&place.results());
        assert!(recorded.faults[0].cleared_ns.is_some(), "{mechanism}: its fault has no end: {:?}", recorded.faults);
    });
}

#[test]
fn a_killed_member_fails_the_run_and_is_named() {
    each(|mechanism, fault, _| {
        let running = Running::start(mechanism, fault);
        let member = mentioning(running.place.path(), "--name=etcd1");
        signal(member[0], Signal::SIGKILL);
        let (place, finished, groups) = running.end();
        assert_eq!(finished.code, Some(1), "{}", finished.stderr);
        assert!(error_of(&finished).contains("etcd1"), "{mechanism}: {}", finished.stderr);
        assert_clean(&place, &groups, mechanism);
        assert_failed(place.path(), mechanism);
    });
}

/// Checks that the run's folder is whole and says that it failed.
fn assert_failed(place: &Path, what: &str) {
    let recorded = Recorded::only_one_in(&place.join("etcd_bench_results"));
    let status = &recorded.manifest.status;
    assert!(matches!(status, Status::Failed { recovered: false, .. }), "{what}: {status}");
    recorded.assert_consistent();
}
