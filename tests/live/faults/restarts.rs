//! Restarts wait for etcd's clean shutdown and report a kill; replacements work with users.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use end_to_end::processes::wait_until;
use end_to_end::recorded::Recorded;
use end_to_end::user_home::{Home, etcdctl};
use end_to_end::{run, skip};
use run_folder::operation::{Kind, Outcome};

/// Returns the longest time between two acknowledged puts.
fn longest_write_gap(recorded: &Recorded) -> Duration {
    let puts = recorded.rows().into_iter().filter(|row| row.kind == Kind::Put && row.outcome == Outcome::Ok);
    let mut ends_ns: Vec<_> = puts.map(|row| row.end_ns).collect();
    ends_ns.sort_unstable();
    let last_ns = ends_ns.last().copied();
    assert!(
        last_ns.unwrap() > recorded.faults[0].cleared_ns.unwrap(),
        "the writes must outlast the restart: {:?}",
        recorded.faults
    );
    Duration::from_nanos(ends_ns.windows(2).map(|pair| (pair[1] - pair[0]) as u64).max().unwrap())
}

#[test]
fn leader_with_long_election_timeout_hands_over_before_it_restarts() {
    let home = Home::new();
    // With watchers, the shutdown takes 13 s.
    let mut command = home.command(
        "run patient --cluster sandbox --rate 20 --duration 22 --warm-up 0.5 --watchers 3 \
         --etcd-flag election-timeout=4000 --etcd-flag heartbeat-interval=200",
    );
    let finished = run(command.args(["--do", "restart target=leader at=1s"])).expect_code(0);
    assert!(!finished.stderr.contains("SIGKILL"), "{}", finished.stderr);
    // After a kill, the followers would wait for at least their election timeout.
    let gap = longest_write_gap(&Recorded::only_one_in(&home.place.results()));
    assert!(gap < Duration::from_millis(3700), "{gap:?} without a write");
}

#[test]
fn member_that_does_not_shut_down_is_killed_with_a_warning() {
    let home = Home::new();
    // Real etcd, in a process that outlives SIGTERM.
    let program = home.place.path().join("stuck-etcd");
    std::fs::write(&program, "#!/bin/sh\ntrap 'exec sleep 600' TERM\netcd \"$@\"\n").unwrap();
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
    let mut command = home.command("run stuck --cluster sandbox --rate 10 --duration 2 --warm-up 0.5 --etcd");
    let finished = run(command.arg(&program).args(["--do", "restart target=etcd1 at=1s"])).expect_code(0);

    let killed = "was killed with SIGKILL, because it did not shut down within 21 s";
    assert!(finished.stderr.contains(&format!("etcd1 {killed}")), "{}", finished.stderr);
    let recorded = Recorded::only_one_in(&home.place.results());
    assert!(recorded.manifest.warnings.iter().any(|warning| warning.contains(killed)));
    assert!(recorded.faults[0].evidence.contains(killed), "{}", recorded.faults[0].evidence);
}

#[test]
fn restart_command_waits_for_open_watches_and_reports_a_kill() {
    let home = Home::new();
    let listeners = home.up("");
    let events = home.place.path().join("events");
    let mut watch = Command::new("etcdctl");
    watch.args(["--endpoints", &listeners[1], "watch", "key"]).env_remove("ETCDCTL_ENDPOINTS");
    let mut watcher = watch.stdout(std::fs::File::create(&events).unwrap()).stderr(Stdio::null()).spawn().unwrap();
    wait_until("the watch is open", Duration::from_secs(20), || {
        etcdctl(&listeners[0], "put key value");
        std::fs::read_to_string(&events).unwrap().contains("value")
    });
    let clean = home.recorder("restart etcd1");
    watcher.kill().and_then(|()| watcher.wait()).unwrap();
    let clean = clean.expect_code(0);
    assert!(!clean.stderr.contains("warning"), "{}", clean.stderr);

    home.recorder("pause etcd1").expect_code(0);
    let forced = home.recorder("restart etcd1").expect_code(0);
    assert!(forced.stderr.contains("warning: etcd1 was killed with SIGKILL, because a paused"), "{}", forced.stderr);
}

#[test]
fn member_of_an_old_version_with_users_is_replaced() {
    // Followers of 3.4, and of 3.5 before 3.5.28, cannot promote a learner if there are users.
    let program = "/usr/bin/etcd";
    if !Path::new(program).exists() {
        return skip(&format!("there is no {program}; the package etcd-server has it"));
    }
    let home = Home::new();
    // Cheap password hashes, so that logins do not time out on a busy machine.
    let options = "--cluster sandbox --users --etcd-flag bcrypt-cost=4 --rate 10 --duration 5 --warm-up 0.5";
    let mut command = home.command(&format!("run users {options} --etcd {program}"));
    // The first of the remaining members is a follower then.
    command.args(["--do", "move-leader target=etcd2 at=1s; replace target=etcd1 at=4s"]);
    let mut limited = Command::new("timeout");
    limited.arg("90");
    run(&mut end_to_end::wrapped(limited, &command)).expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    let replaced = &recorded.faults[1];
    assert_eq!(replaced.confirmed, Some(true), "{}", replaced.evidence);
}
