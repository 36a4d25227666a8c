//! Candidates that compete for a lock. etcdctl tells who has it: it uses etcd's own package for elections.

use std::process::{Command, Stdio};
use std::time::Duration;

use end_to_end::external_cluster::Foreign;
use end_to_end::processes::wait_until;
use end_to_end::recorded::Recorded;
use end_to_end::run;
use end_to_end::user_home::{Home, etcdctl};
use run_folder::operation::{ErrorKind, Kind, Operation, Outcome};

const LOCK: &str = "laggard/run/lock";

/// Records a run of 14 seconds with a lock, and calls `meanwhile` with an endpoint of its cluster once there are `keys`.
fn record(lock: &str, keys: usize, meanwhile: impl FnOnce(&str)) -> (Home, Recorded, String) {
    let (home, members) = (Home::new(), Foreign::start(3, ""));
    let endpoint = &members.endpoints[0];
    let mut command = home.command("run lock --candidates 3 --rate 50 --warm-up 1 --duration 14");
    command.args(["--lock", lock, "--endpoints", &members.typed()]).stdout(Stdio::piped()).stderr(Stdio::piped());
    let recorder = command.spawn().expect("the recorder starts");
    let found = || etcdctl(endpoint, &format!("get --prefix {LOCK}/ --keys-only")).stdout;
    let count = || found().lines().filter(|line| !line.is_empty()).count();
    wait_until("the lock is held", Duration::from_secs(30), || count() == keys);
    std::thread::sleep(Duration::from_secs(3));
    meanwhile(endpoint);
    let ended = recorder.wait_with_output().expect("it ends");
    let said = String::from_utf8_lossy(&ended.stderr).into_owned();
    assert!(ended.status.success(), "{said}");
    assert_eq!(found().trim(), "", "the keys are removed");
    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    recorded.assert_older_files_agree();
    (home, recorded, said)
}

/// What `analyze check` says of the lock.
fn lock_check(home: &Home) -> String {
    // The exit code is about all checks.
    let checks = home.place.analyze("check --format json").output().expect("it runs").stdout;
    let checks: Vec<serde_json::Value> = serde_json::from_slice(&checks).expect("it prints a table");
    let lock = checks.iter().find(|check| check["check"] == "lock").expect("it is checked");
    lock["result"].as_str().expect("it has a result").to_owned()
}

/// The candidates that lost the lock after time 0, and those that got it, with the seconds for which it was free.
fn changes(recorded: &Recorded) -> (Vec<i32>, Vec<(i32, f64)>) {
    let changes: Vec<Operation> =
        recorded.rows().into_iter().filter(|row| row.kind == Kind::Lock && row.end_ns >= 0).collect();
    let lost = changes.iter().filter(|row| row.error == Some(ErrorKind::LockLost)).map(|row| row.worker);
    let got = changes.iter().filter(|row| row.outcome == Outcome::Ok);
    (lost.collect(), got.map(|row| (row.worker, (row.end_ns - row.intended_ns) as f64 / 1e9)).collect())
}

/// The key of the holder, as etcd's own package finds it.
fn holder(endpoint: &str) -> String {
    let mut listen = Command::new("timeout");
    listen.args(["2", "etcdctl", "--endpoints", endpoint, "elect", "--listen", LOCK]).env("ETCDCTL_API", "3");
    run(&mut listen).stdout.lines().next().unwrap_or_default().to_owned()
}

#[test]
fn a_lock_with_leases_is_that_of_etcds_own_package() {
    let (home, recorded, said) = record("etcd ttl=9s renew=3s", 3, |endpoint| {
        let first = holder(endpoint);
        let lease = first.strip_prefix(&format!("{LOCK}/")).unwrap_or_else(|| panic!("{first:?} has the lock"));
        // Right before a renewal, the holder would notice its loss before the next candidate does.
        wait_until("the lease has just been renewed", Duration::from_secs(10), || {
            etcdctl(endpoint, &format!("lease timetolive {lease}")).stdout.contains("remaining(8s)")
        });
        etcdctl(endpoint, &format!("lease revoke {lease}")).expect_code(0);
        let next = holder(endpoint);
        assert!(next != first && next.starts_with(LOCK), "{next:?}");
    });
    let (lost, got) = changes(&recorded);
    assert_eq!((lost.len(), got.len()), (1, 1), "{lost:?} {got:?}");
    assert!(lost[0] != got[0].0 && got[0].1 < 1.0, "the next one waits for the key to go: {lost:?} {got:?}");
    assert!(said.contains("lock was lost once"), "{said}");
    assert_eq!(lock_check(&home), "violated", "the holder knew only at its next renewal that its lease had gone");
    run(&mut home.place.analyze("gate --rule all.lock.lost<=1")).expect_code(0);
}

#[test]
fn a_lock_of_kubernetes_goes_to_the_next_when_it_has_not_changed_for_its_time() {
    let (home, recorded, _) = record("kubernetes ttl=3s renew=500ms give-up=2s", 1, |endpoint| {
        etcdctl(endpoint, &format!("put {LOCK}/holder another")).expect_code(0);
    });
    let (lost, got) = changes(&recorded);
    assert_eq!((lost.len(), got.len()), (1, 1), "{lost:?} {got:?}");
    assert!((2.4..6.0).contains(&got[0].1), "the other client kept it for three seconds: {got:?}");
    assert_eq!(lock_check(&home), "held");
}

#[test]
fn patroni_creates_its_key_again_when_only_the_lease_was_lost() {
    let (home, recorded, _) = record("patroni ttl=20s renew=1s give-up=9s", 1, |endpoint| {
        let leader_key = || {
            let json = etcdctl(endpoint, &format!("get {LOCK}/leader --write-out json")).expect_code(0).stdout;
            serde_json::from_str::<serde_json::Value>(&json).unwrap()["kvs"][0].clone()
        };
        let before = leader_key();
        etcdctl(endpoint, &format!("lease revoke {:x}", before["lease"].as_i64().unwrap())).expect_code(0);
        wait_until("the key is back", Duration::from_secs(8), || !leader_key().is_null());
        let after = leader_key();
        assert_eq!(after["value"].as_str().unwrap(), before["value"]);
        assert_ne!(after["lease"].as_i64().unwrap(), before["lease"]);
    });
    assert_eq!(changes(&recorded).0, [0; 0], "the primary did not step down");
    assert_eq!(lock_check(&home), "held");
}
