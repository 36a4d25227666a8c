//! Invalid arguments: each gives one clear error that names the argument and the documented exit code, and leaves no
//! files.

use end_to_end::{Workplace, run};
use insta::assert_snapshot;

const USAGE: i32 = 2;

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
fn sample_intervals() {
    assert_snapshot!(usage_errors(&[
        "run x --sample-interval 0",
        "run x --sample-interval never",
        "run x --sample-interval off --keep-raw"
    ]));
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

#[test]
fn errors_omit_misplaced_secrets() {
    const KEY: &str = "-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----";
    let place = Workplace::new();
    std::fs::write(place.path().join("plan.toml"), "password = \"hunter2\"\n").unwrap();
    for (args, secret) in [
        ("status --endpoints", "https://root:hunter2,x@127.0.0.1:1"),
        ("status --endpoints", "root:hunter2@127.0.0.1:1"),
        ("status", "https://root:hunter2@127.0.0.1:1"),
        ("status --endpoints https://127.0.0.1:1 --key", KEY),
        ("status --endpoints https://127.0.0.1:1", &format!("--cacert={KEY}")),
        ("status --endpoints https://127.0.0.1:1 --cacert", &"hunter2+".repeat(20)),
        ("status --user root", "hunter2"),
        ("--user root", "hunter2"),
        ("collect --from 1h --prometheus", "http://me:hunter2@127.0.0.1:1"),
        ("sweep", "plan.toml"),
    ] {
        let stderr = run(place.recorder(args).arg(secret)).stderr;
        assert!(stderr.contains("error: ") && !stderr.contains("hunter2"), "{args}: {stderr}");
    }
    let stderr = run(&mut place.analyze("diagnose https://me:hunter2@127.0.0.1:1/metrics")).stderr;
    assert!(stderr.contains("error: ") && !stderr.contains("hunter2"), "{stderr}");
}
