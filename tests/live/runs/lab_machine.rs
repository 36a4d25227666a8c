//! Runs on a lab's machine. Mounting NFS needs root and a server, so `lab_machine.c` imitates its type and its locks,
//! and likewise a shared folder of Docker Desktop.

use std::fs;
use std::process::{Command, Stdio};
use std::time::Duration;

use end_to_end::invariants::assert_nothing_left;
use end_to_end::processes::{mentioning, signal, wait_until};
use end_to_end::recorded::{Recorded, only_folder_in};
use end_to_end::requirements::{has_programs, has_user_namespaces};
use end_to_end::{Workplace, run, workspace, wrapped};
use nix::sys::signal::Signal;
use run_folder::Manifest;

use super::crashes::{wait, wait_for_rows};

const LONG_RUN: &str = "run long --nodes 1 --rate 200 --warm-up 0 --duration 60";

fn lab() -> Workplace {
    let place = Workplace::new();
    let mut compiler = Command::new("cc");
    compiler.args(["-std=gnu23", "-shared", "-fPIC", "-Wall", "-Werror", "-o"]).arg(place.path().join("lab.so"));
    run(compiler.arg(workspace().join("tests/fixtures/lab_machine.c")).arg("-ldl")).expect_code(0);
    place
}

/// Returns a command whose results folder seems to be on NFS.
fn recorder(place: &Workplace, args: &str) -> Command {
    fs::create_dir_all(place.results()).unwrap();
    let mut command = place.recorder(args);
    command.env("LD_PRELOAD", place.path().join("lab.so")).env("NFS_FOLDER", place.results().canonicalize().unwrap());
    command.env("TMPDIR", place.path()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

#[test]
fn killed_run_on_nfs_is_recovered_and_cleaned_up() {
    let place = lab();
    let child = recorder(&place, &format!("{LONG_RUN} --data-dir etcd_bench_results")).spawn().unwrap();
    wait_for_rows(&place);
    signal(child.id() as i32, Signal::SIGKILL);
    wait(child);
    assert_nothing_left(place.path());
    let killed = only_folder_in(&place.results());
    run(recorder(&place, "recover").arg(killed.dir())).expect_code(0);
    let warnings = killed.manifest().unwrap().warnings;
    assert!(warnings.iter().any(|warning| warning.contains("network file system (nfs)")), "{warnings:?}");

    let next = run(&mut recorder(&place, "run next --nodes 1 --operations 5 --warm-up 0")).expect_code(0);
    assert!(!place.results().join(".laggard-data").exists(), "{}", next.stderr);
    assert_eq!(next.stderr.matches("so etcd's data goes to /").count(), 1, "{}", next.stderr);
    assert_ne!(Recorded::labelled(&place.results(), "next").manifest.cluster.data_file_system, "nfs");
}

#[test]
fn run_without_locks_survives_recover_and_a_closed_terminal() {
    let place = lab();
    let mut command = recorder(&place, &format!("{LONG_RUN} --data-dir etcd_bench_results"));
    let child = command.env("NO_LOCKS", "1").spawn().unwrap();
    let pid = child.id() as i32;
    wait_for_rows(&place);
    let folder = only_folder_in(&place.results());
    let refused = run(recorder(&place, "recover").env("NO_LOCKS", "1").arg(folder.dir()));

    // The recording process is stopped, so that both signals arrive before its cleanup.
    let inner = mentioning(place.path(), "run long").into_iter().find(|other| *other != pid).unwrap();
    signal(inner, Signal::SIGSTOP);
    for _ in 0..2 {
        signal(pid, Signal::SIGHUP);
        wait_until("the signal's delivery", Duration::from_secs(10), || {
            fs::read_to_string(format!("/proc/{pid}/status")).unwrap().contains("ShdPnd:\t0000000000000000")
        });
    }
    signal(inner, Signal::SIGCONT);
    wait(child).expect_code(130);

    assert!(refused.stderr.contains("still being recorded"), "{}", refused.stderr);
    assert!(folder.manifest().unwrap().status.to_string().contains("interrupted by SIGHUP"));
    assert!(!place.results().join(".laggard-data").exists());
}

#[test]
fn second_recorder_in_a_shared_folder_leaves_the_first_alone() {
    let place = lab();
    let mut command = recorder(&place, &format!("{LONG_RUN} --data-dir etcd_bench_results"));
    let child = command.env("FAKEOWNER", "1").spawn().unwrap();
    wait_for_rows(&place);
    let first = only_folder_in(&place.results());
    let second = run(recorder(&place, "run second --nodes 1 --operations 5 --warm-up 0").env("FAKEOWNER", "1"));
    let recovery = run(recorder(&place, "recover").env("FAKEOWNER", "1").arg(first.dir()));
    let kept_data = fs::read_dir(place.results().join(".laggard-data")).map(Iterator::count);
    signal(child.id() as i32, Signal::SIGINT);
    wait(child).expect_code(130);

    assert_eq!(kept_data.unwrap(), 1, "{}", second.stderr);
    assert!(recovery.stderr.contains("still being recorded"), "{}", recovery.stderr);
    assert!(second.stderr.contains("delete it if no other recorder is running"), "{}", second.stderr);
    assert!(second.expect_code(0).stderr.contains("so etcd's data goes to /"));
    let warnings = first.manifest().unwrap().warnings;
    assert!(warnings.iter().any(|warning| warning.contains("shared folder (fakeowner)")), "{warnings:?}");
}

#[test]
fn sweep_that_began_in_a_shared_folder_is_not_silently_resumed_elsewhere() {
    let place = lab();
    let sweep = "sweep quick --fault none --cluster sandbox --nodes 1 --duration 1 --warm-up 0";
    run(recorder(&place, &format!("{sweep} --data-dir etcd_bench_results")).env("FAKEOWNER", "1")).expect_code(0);
    // As version 0.6.1 recorded it.
    let manifest = only_folder_in(&place.results()).dir().join("manifest.json");
    fs::write(&manifest, fs::read_to_string(&manifest).unwrap().replace("\"fakeowner\"", "\"0x6a656a63\"")).unwrap();

    for (options, is_warned) in [("--data-dir etcd_bench_results", false), ("--data-dir .", true)] {
        let args = format!("{sweep} --resume --repeat 2 --dry-run {options}");
        let resumed = run(recorder(&place, &args).env("FAKEOWNER", "1")).expect_code(0);
        assert_eq!(resumed.stderr.contains("had etcd's data on fakeowner"), is_warned, "{}", resumed.stderr);
    }
}

#[test]
fn doctor_checks_the_results_folder_when_the_data_goes_elsewhere() {
    if !has_user_namespaces() {
        return;
    }
    let place = lab();
    for (options, problem) in [("size=64k", "space       NO "), ("ro", "Read-only file system")] {
        let script = format!(r#"mount -t tmpfs -o {options} none etcd_bench_results && "$@""#);
        let mut unshare = Command::new("unshare");
        unshare.args(["--map-root-user", "--mount", "sh", "-c", &script, "sh"]);
        let finished = run(&mut wrapped(unshare, &recorder(&place, "doctor"))).expect_code(3);
        assert!(finished.stdout.contains(problem), "{}", finished.stdout);
    }
}

#[test]
#[ignore = "needs /dev/fuse: make test-all"]
fn data_avoids_a_real_fuse_mount() {
    if !has_programs("bindfs", "bindfs") || !has_user_namespaces() {
        return;
    }
    let place = Workplace::new();
    let script = r#"mkdir etcd_bench_results shared && bindfs --no-allow-other etcd_bench_results shared && "$@""#;
    // The end of the namespace of processes also ends the mount.
    let mut unshare = Command::new("unshare");
    unshare.args(["--map-root-user", "--pid", "--fork", "--mount-proc", "sh", "-c", script, "sh"]);
    let recorder = place.recorder("run quiet --nodes 1 --operations 5 --warm-up 0 --dir shared");
    let finished = run(&mut wrapped(unshare, &recorder)).expect_code(0);
    assert!(finished.stderr.contains("so etcd's data goes to /"), "{}", finished.stderr);
    assert_ne!(Recorded::only_one_in(&place.results()).manifest.cluster.data_file_system, "fuse");
}

#[test]
fn data_avoids_file_systems_where_fsync_does_nothing() {
    if !has_user_namespaces() {
        return;
    }
    let overlay = "-t overlay -o volatile,lowerdir=layers/lower,upperdir=layers/upper,workdir=layers/work";
    for (mount, name) in [("-t tmpfs", "tmpfs"), (overlay, "volatile overlay")] {
        let place = Workplace::new();
        // An overlay cannot lie on another one, as which a container has its /tmp.
        let script = format!(
            r#"mkdir layers fast && mount -t tmpfs none layers && mkdir layers/lower layers/upper layers/work &&
               mount {mount} none fast && "$@" --dir fast && "$@" --data-dir fast && cp -r fast/2* default"#
        );
        let mut unshare = Command::new("unshare");
        unshare.args(["--map-root-user", "--mount", "sh", "-c", &script, "sh"]);
        let recorder = place.recorder("run quiet --nodes 1 --operations 5 --warm-up 0");
        let stderr = run(&mut wrapped(unshare, &recorder)).expect_code(0).stderr;
        assert_eq!(stderr.matches(&format!("fsync does nothing ({name})")).count(), 1, "{stderr}");
        assert_eq!(Recorded::only_one_in(&place.results()).manifest.cluster.data_file_system, name);
        let default = Manifest::read(&place.path().join("default/manifest.json")).unwrap();
        assert_ne!(default.cluster.data_file_system, name);
    }
}

#[test]
fn cpu_ramp_throttles_a_member_on_96_cpus() {
    let place = lab();
    let args = "run ramp --nodes 1 --rate 200 --warm-up 0 --duration 3.5 --target leader --fault cpu --value 1% \
                --mechanism signals --shape ramp:2s --at 1 --for 2";
    run(recorder(&place, args).env("SIMULATED_CPUS", "96")).expect_code(0);
    let recorded = Recorded::only_one_in(&place.results());
    assert!(recorded.faults[0].held_still_us.unwrap() > 200_000.0, "{:?}", recorded.faults);
}
