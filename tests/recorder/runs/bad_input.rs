//! Invalid arguments: each gives one clear error that names the argument and the documented exit code, and leaves no
//! files.

use std::process::Command;

use end_to_end::{Workplace, run};
use insta::assert_snapshot;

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

/// Returns each command with its message.
fn usage_errors(commands: &[&str]) -> String {
    commands.iter().map(|arguments| format!("$ recorder {arguments}\n{}\n", refused(arguments, USAGE))).collect()
}

/// For messages that depend on the machine.
fn check(arguments: &str, code: i32, parts: &[&str]) {
    let message = refused(arguments, code);
    for part in parts {
        assert!(message.contains(part), "{arguments}: no {part:?} in: {message}");
    }
}

#[test]
fn strengths() {
    assert_snapshot!(usage_errors(&[
        "slow-follower 120% 10 x loss 0",
        "slow-follower 100 10 x delay 0",
        "slow-follower 20ms 10 x loss 0",
        "slow-leader fast 10 x delay 0",
        "run x --fault delay",
        "run x --value 100ms",
        "run x --fault delay --value 500ms --for 0.3",
        "run x --fault delay --value 0.4us",
        "run x --fault delay --value 10ms --jitter 20ms",
        "run x --fault loss --value 10% --jitter 2ms"
    ]));
}

#[test]
fn times() {
    assert_snapshot!(usage_errors(&[
        "slow-follower 20ms 10 x delay 10",
        "slow-follower 20ms 0 x delay 0",
        "slow-leader 20ms 0 x delay 30",
        "run x --duration 10 --at 11 --fault delay --value 1ms",
        "run x --duration 10 --at 5 --for 6 --fault delay --value 1ms",
        "run x --duration 10 --at 5",
        "run x --duration soon"
    ]));
}

#[test]
fn kinds_and_names() {
    assert_snapshot!(usage_errors(&[
        "slow-follower 20ms 10 x lag 0",
        "run x --fault loss --value 1% --target etcd9",
        "run x --attach etcd3",
        "run x --mix put=1,post=2",
        "run x --mix put=0",
        "run x --nodes 0",
        "run x --concurrency 0",
        "run x --key-size 2",
        "run x --value-size 99999999",
        "run x --pacing even",
        "run x --pacing even --operations 9000000000 --duration 1",
        "run x --operations 9000000000000000000",
        "run x --pacing poisson",
        "run x --rate 0",
        "run x --rate 100 --pacing even --operations 5",
        "run x --rate 100 --operations 5",
        "run x --mix put=1,put=2",
        "run x --attach target --target leader",
        "run x --fault loss --value 1% --target all --attach healthy-follower",
        "run x --rate 5 --load 5%",
        "run x --db-history 5%"
    ]));
}

#[test]
fn labels() {
    assert_snapshot!(usage_errors(&["run a/b", "run a:b", "run ..", "run ../up", "run ."]));
    let place = Workplace::new();
    let finished = run(place.recorder("run").arg("").args(["--duration", "1"])).expect_code(USAGE);
    assert!(finished.stderr.contains("is empty"), "{}", finished.stderr);
}

#[test]
fn etcd_that_is_not_there() {
    let place = Workplace::new();
    let empty = place.path().join("empty");
    std::fs::create_dir(&empty).unwrap();
    // Programs of /usr/sbin are found without PATH; etcd is none of them.
    let finished = run(place.recorder("run x --duration 1").env("PATH", &empty)).expect_code(ENVIRONMENT);
    assert_snapshot!(finished.stderr.replace(place.path().to_str().unwrap(), "DIR"));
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
    assert_snapshot!(finished.stderr.replace(place.path().to_str().unwrap(), "DIR"));

    // The advice works.
    let unpack = r#"mkdir -p laggard/etcd/release && ln -s "$(command -v etcd)" laggard/etcd/release"#;
    run(Command::new("sh").args(["-c", unpack]).current_dir(place.path())).expect_code(0);
    run(place.recorder("run x --operations 1 --warm-up 0").env("PATH", place.path())).expect_code(0);
}

#[test]
fn sample_intervals() {
    assert_snapshot!(usage_errors(&[
        "run x --sample-interval 0",
        "run x --sample-interval never",
        "run x --sample-interval off --keep-raw"
    ]));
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
    let place = Workplace::new();
    let finished = run(&mut place.recorder_unprivileged("run x --duration 1 --dir /etc")).expect_code(1);
    assert!(finished.stderr.contains("/etc") && finished.stderr.contains("ermission denied"), "{}", finished.stderr);
}

#[test]
fn timeouts_to_tune() {
    assert_snapshot!(usage_errors(&[
        "tune --rtt 10ms",
        "tune --survive pause",
        "tune --rtt 10ms --survive pause",
        "tune --rtt 10ms --jitter 20ms --survive pause",
        "tune --rtt 10ms --survive pause --cluster docker"
    ]));
}

#[test]
fn endless_plan_file() {
    assert_snapshot!(usage_errors(&["sweep /dev/zero"]));
}
