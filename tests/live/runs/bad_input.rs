//! An etcd or a folder that cannot be used gives one clear error, and leaves no files.

use std::process::Command;

use end_to_end::requirements::can_switch_user;
use end_to_end::{Workplace, run, skip};
use insta::assert_snapshot;
use nix::unistd::{AccessFlags, access};

const USAGE: i32 = 2;
const ENVIRONMENT: i32 = 3;

/// Runs the recorder, checks that it fails without output or files, and returns its message.
fn refused(arguments: &str, code: i32) -> String {
    let place = Workplace::new();
    let finished = run(&mut place.recorder(arguments)).expect_code(code);
    assert!(finished.stdout.is_empty(), "{arguments}: {}", finished.stdout);
    let left: Vec<_> = std::fs::read_dir(place.results()).into_iter().flatten().collect();
    assert!(left.is_empty(), "{arguments} left {left:?}");
    finished.stderr
}

/// For messages that depend on the machine.
fn check(arguments: &str, code: i32, parts: &[&str]) {
    let message = refused(arguments, code);
    for part in parts {
        assert!(message.contains(part), "{arguments}: no {part:?} in: {message}");
    }
}

/// Removes what depends on the machine.
fn portable(stderr: &str, place: &Workplace) -> String {
    let lines = stderr.split_inclusive('\n').filter(|line| !line.starts_with("note: the sandbox runs on loopback"));
    lines.collect::<String>().replace(place.path().to_str().unwrap(), "DIR")
}

#[test]
fn etcd_that_is_not_there() {
    let place = Workplace::new();
    let empty = place.path().join("empty");
    std::fs::create_dir(&empty).unwrap();
    // Programs of /usr/sbin are found without PATH; etcd is none of them.
    let finished = run(place.recorder("run x --duration 1").env("PATH", &empty)).expect_code(ENVIRONMENT);
    assert_snapshot!(portable(&finished.stderr, &place));
    check("run x --duration 1 --etcd /nowhere/etcd", ENVIRONMENT, &["--etcd", "/nowhere/etcd"]);
    check("run x --duration 1 --etcd /bin/true", ENVIRONMENT, &["is not etcd"]);
    check("run x --duration 1 --etcd-version 9.9.9", ENVIRONMENT, &["ETCD_VERSION", "9.9.9", "--etcd"]);
}

#[test]
fn etcd_that_is_too_old() {
    let place = Workplace::new();
    // The first line that Ubuntu 22.04's etcd prints.
    let script = r"printf '#!/bin/sh\necho etcd Version: 3.3.25\n' >etcd && chmod +x etcd";
    run(Command::new("sh").args(["-c", script]).current_dir(place.path())).expect_code(0);
    let finished = run(place.recorder("sweep").env("PATH", place.path())).expect_code(ENVIRONMENT);
    assert_snapshot!(portable(&finished.stderr, &place));

    // The advice works.
    let unpack = r#"mkdir -p laggard/etcd/release && ln -s "$(command -v etcd)" laggard/etcd/release"#;
    run(Command::new("sh").args(["-c", unpack]).current_dir(place.path())).expect_code(0);
    run(place.recorder("run x --operations 1 --warm-up 0").env("PATH", place.path())).expect_code(0);
}

#[test]
fn places_that_cannot_be_written() {
    let place = Workplace::new();
    std::fs::write(place.path().join("file"), "").unwrap();
    let finished = run(&mut place.recorder("run x --duration 1 --dir file/results")).expect_code(1);
    assert!(finished.stderr.contains("file/results") && finished.stderr.contains("--dir"), "{}", finished.stderr);
    let finished = run(&mut place.recorder("recover nowhere")).expect_code(1);
    assert!(finished.stderr.contains("nowhere"), "{}", finished.stderr);
    let finished = run(&mut place.recorder("run x --duration 1 --dir /run/laggard-test")).expect_code(USAGE);
    assert!(finished.stderr.contains("/run"), "{}", finished.stderr);
}

#[test]
fn folders_that_others_own() {
    if !can_switch_user() && access("/etc", AccessFlags::W_OK).is_ok() {
        return skip("this user owns /etc, and cannot become another user");
    }
    let place = Workplace::new();
    let finished = run(&mut place.recorder_unprivileged("run x --duration 1 --dir /etc")).expect_code(1);
    assert!(finished.stderr.contains("/etc") && finished.stderr.contains("ermission denied"), "{}", finished.stderr);
}
