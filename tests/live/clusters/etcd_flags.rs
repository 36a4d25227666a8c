//! Flags of etcd as people type them, and etcd's reasons for refusing them.

use std::io::Write;
use std::net::TcpStream;
use std::process::Command;

use end_to_end::recorded::Recorded;
use end_to_end::user_home::Home;
use end_to_end::{Finished, Workplace, run};

const SHORT_RUN: &str = "run typed --cluster sandbox --rate 20 --duration 1 --warm-up 0";
const UNCHECKED: &str = "cannot check the etcd flags";

fn assert_mentions(finished: &Finished, parts: &[&str]) {
    for part in parts {
        assert!(finished.stderr.contains(part), "no {part:?} in: {}", finished.stderr);
    }
}

fn dry_run(place: &Workplace, etcd_block: &str) -> Finished {
    let plan = format!("[[etcd]]\n{etcd_block}\n[[experiment]]\nlabel = \"pause\"\nfault = \"pause\"\n");
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    run(&mut place.recorder("sweep plan.toml --cluster sandbox --dry-run"))
}

#[test]
fn flags_reach_etcd_in_every_spelling() {
    let home = Home::new();
    let flags = [
        "--election-timeout=2s",
        "ETCD_HEARTBEAT_INTERVAL=200",
        "quota-backend-bytes=3Gi",
        "etcd1:ETCD_QUOTA_BACKEND_BYTES=1G",
        // Missing from the help of etcd 3.4.
        "--unsafe-no-fsync",
    ];
    let listeners = home.up(&format!("--etcd-flag {}", flags.join(" --etcd-flag ")));
    for (listener, expected) in listeners.iter().zip([3.0 * 1024.0 * 1024.0 * 1024.0, 1e9]) {
        let mut connection = TcpStream::connect(listener).unwrap();
        connection.write_all(b"GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n").unwrap();
        let page = std::io::read_to_string(connection).unwrap();
        let quota = page.lines().find_map(|line| line.strip_prefix("etcd_server_quota_backend_bytes "));
        assert_eq!(quota.map(str::parse), Some(Ok(expected)), "{listener}");
    }
    home.recorder("down").expect_code(0);
}

#[test]
fn plans_take_variables_and_units() {
    let place = Workplace::new();
    let plan = "baselines = 0\n[run]\nrate = 20\nduration = \"0m1s\"\nwarm-up = 0\nvalue-size = \"1KiB\"\n\
                [[etcd]]\nETCD_ELECTION_TIMEOUT = \"1.5s\"\n--max-wals = 3\n\
                [[experiment]]\nlabel = \"deadline{deadline.number}\"\ndeadline = \"1m30s\"\n";
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    run(&mut place.recorder("sweep plan.toml --cluster sandbox")).expect_code(0);
    let manifest = Recorded::labelled(&place.results(), "deadline90").manifest;
    assert_eq!((manifest.spec.workload.deadline_ms, manifest.spec.workload.value_bytes), (90_000, 1024));
    for flag in ["--election-timeout=1500", "--max-wals=3"] {
        assert!(manifest.cluster.flags.iter().any(|given| given == flag), "{flag}: {:?}", manifest.cluster.flags);
    }
}

#[test]
fn refused_flags_are_explained_before_anything_starts() {
    for (flag, parts) in [
        ("max-wals=many", ["invalid value \"many\" for flag -max-wals", "--help"]),
        ("pre-vote=yes", ["invalid boolean value \"yes\"", "pre-vote"]),
        ("heartbeat-interval=1000", ["5 times", "--election-timeout"]),
        ("heartbeat-interval=200,election-timeout=2000", ["-heartbeat-interval", "separate --etcd-flag"]),
        ("grpc-keepalive-interval=30", ["invalid value \"30\"", "grpc-keepalive-interval=30s"]),
        ("grpc-keepalive-interval=2min", ["invalid value \"2min\"", "grpc-keepalive-interval=120s"]),
        ("election-timeout=2G", ["election-timeout=2G", "milliseconds"]),
        ("ETCD_ELECTION_TIMEOT=2000", ["election-timeot", "no such flag"]),
        // etcd would accept this obsolete flag, and ignore it.
        ("peer-election-timeout=2000", ["peer-election-timeout", "no such flag"]),
    ] {
        let place = Workplace::new();
        assert_mentions(&run(&mut place.recorder(&format!("{SHORT_RUN} --etcd-flag {flag}"))).expect_code(2), &parts);
        assert!(!place.results().exists(), "{flag}");
    }
}

#[test]
fn dry_runs_check_flags() {
    let place = Workplace::new();
    assert_mentions(&dry_run(&place, "election-timeout = [\"5s\", \"200ms\"]").expect_code(2), &["5 times"]);
    assert_mentions(&dry_run(&place, "max-wals = \"many\"").expect_code(2), &["invalid value \"many\""]);
    let elsewhere = dry_run(&place, "etcd = \"9.9\"\nmax-wals = 3").expect_code(0);
    assert_mentions(&elsewhere, &[UNCHECKED, "9.9 is not installed"]);
}

#[test]
fn renamed_flags_and_feature_gates_are_found() {
    let place = Workplace::new();
    let mut flags = "experimental-initial-corrupt-check = true\ncorrupt-check-time = \"5m\"\n".to_owned();
    let help = run(Command::new("etcd").arg("--help"));
    if help.stdout.contains("--feature-gates") {
        flags += "experimental-stop-grpc-service-on-defrag = true\nexperimental-compact-hash-check-enabled = true\n";
    }
    let finished = dry_run(&place, &flags).expect_code(0);
    assert!(!finished.stderr.contains(UNCHECKED), "{}", finished.stderr);
    let twice = dry_run(&place, &format!("{flags}experimental-corrupt-check-time = \"1m\"")).expect_code(2);
    assert_mentions(&twice, &["corrupt-check-time", "set twice"]);
}

/// In containers and on other hosts, the reason can only come from the log of a member that has exited.
#[test]
fn the_reason_is_found_in_a_members_log() {
    for (flag, reason) in [
        ("--quota-backend-bytes=8G", "etcd logged: invalid value \"8G\" for flag -quota-backend-bytes"),
        ("--heartbeat-interval=1000", "etcd logged: --election-timeout[1000ms] should be at least"),
    ] {
        let place = Workplace::new();
        place.script("wrapper", &format!("[ $1 = --version ] || set -- \"$@\" {flag}\nexec etcd \"$@\""));
        let finished = run(&mut place.recorder(&format!("{SHORT_RUN} --etcd ./wrapper")));
        assert_ne!(finished.code, Some(0));
        assert_mentions(&finished, &[reason]);
    }
}

#[test]
fn flags_that_do_not_go_together_get_a_hint_on_pairs() {
    let lists = "--etcd-flag heartbeat-interval=100ms,500ms --etcd-flag election-timeout=1s,5s";
    let refused =
        run(&mut Workplace::new().recorder(&format!("sweep --fault none {lists} --cluster sandbox --dry-run")));
    assert!(refused.expect_code(2).stderr.contains("an [[etcd]] block for each pair"));
}
