//! The recorder's own client causes no failures: not by late responses, expired tokens or shared connections.

use std::collections::BTreeSet;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use end_to_end::external_cluster::Foreign;
use end_to_end::processes::wait_until;
use end_to_end::recorded::Recorded;
use end_to_end::user_home::Home;
use end_to_end::{Finished, run, wrapped};
use run_folder::operation::{ErrorKind, Kind, Outcome};
use run_folder::sample::metric;

/// Returns the recorder's options for a cluster whose tokens expire after two to three seconds.
fn short_lived_tokens(home: &Home) -> String {
    let key = home.place.path().join("jwt.key");
    std::fs::write(&key, "a secret that signs the tokens of this test").unwrap();
    let jwt = format!("jwt,priv-key={},sign-method=HS256,ttl=3s", key.display());
    format!("--cluster sandbox --etcd-flag auth-token={jwt} --etcd-flag bcrypt-cost=4")
}

fn workers_with_error(recorded: &Recorded, error: ErrorKind) -> BTreeSet<i32> {
    recorded.rows().iter().filter(|row| row.error == Some(error)).map(|row| row.worker).collect()
}

fn spawn(mut command: Command) -> Child {
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the recorder starts")
}

fn finish(recorder: Child) -> Finished {
    recorder.wait_with_output().expect("the recorder exits").into()
}

/// Counts the established connections to a port of 127.0.0.1, according to the kernel.
fn connections_to(endpoint: &str) -> usize {
    let arguments = ["--no-header", "--numeric", "--tcp", "state", "established", "dst", endpoint];
    run(Command::new("ss").args(arguments)).expect_code(0).stdout.lines().count()
}

/// Returns a command of the recorder that runs after `ulimit` with these arguments.
fn with_ulimit(home: &Home, ulimit: &str, arguments: &str) -> Command {
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("ulimit {ulimit} && exec \"$@\""), "sh"]);
    wrapped(shell, &home.command(arguments))
}

#[test]
fn late_responses_cause_no_disconnections() {
    let home = Home::new();
    let fault = "--fault delay --value 1500ms --scope clients --at 1 --for 7";
    let load =
        "--rate 300 --mix get_serializable=1 --keys 10 --attach target --deadline 200ms --warm-up 0 --duration 9";
    home.recorder(&format!("run late --cluster sandbox {fault} {load}")).expect_code(0);
    let rows = Recorded::only_one_in(&home.place.results()).rows();
    let late = rows.iter().filter(|row| row.outcome == Outcome::Unknown).count();
    assert!(late > 1500, "only {late} responses were late");
    assert_eq!(rows.iter().filter(|row| row.error == Some(ErrorKind::Disconnected)).count(), 0);
}

/// etcd checks the token of each renewal from 3.5.28 and 3.6.9 on.
#[test]
fn leases_survive_tokens_that_expire_while_their_stream_is_open() {
    let home = Home::new();
    let load = "--rate 20 --attach target --leases 9 --ttl 4s --warm-up 1 --duration 12";
    let fault = "--fault pause --target follower --at 5 --for 6";
    home.recorder(&format!("run jwt {} {load} {fault}", short_lived_tokens(&home))).expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    let paused = i32::from(recorded.faults[0].target);
    assert_eq!(workers_with_error(&recorded, ErrorKind::LeaseLost), BTreeSet::from([paused, paused + 3, paused + 6]));
    for renewal in recorded.rows().iter().filter(|row| row.kind == Kind::Lease && row.worker % 3 != paused) {
        assert_eq!(i32::from(renewal.endpoint), renewal.worker % 3, "a healthy member was left: {renewal:?}");
    }
}

#[test]
fn streams_log_in_at_the_next_member() {
    let home = Home::new();
    let load = "--rate 20 --attach target --leases 3 --ttl 6s --watchers 3 --candidates 3 --warm-up 1 --duration 10";
    let fault = "--fault kill --target follower --at 4 --for 1";
    let mut command = home.command(&format!("run jwt {} {load} {fault}", short_lived_tokens(&home)));
    run(command.args(["--lock", "etcd ttl=6s", "--do", "snapshot target=leader at=3s"])).expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    let killed = i32::from(recorded.faults.iter().find(|fault| fault.kind == "kill").unwrap().target);
    let rows = recorded.rows();
    for row in rows.iter().filter(|row| matches!(row.kind, Kind::Lease | Kind::Lock | Kind::Watch)) {
        assert_eq!(row.outcome, Outcome::Ok, "{row:?}");
    }
    let events = rows.iter().filter(|row| row.kind == Kind::Watch && row.worker == killed);
    let last_event = events.max_by_key(|row| row.end_ns).unwrap();
    assert_eq!(i32::from(last_event.endpoint), (killed + 1) % 3);
}

/// A login takes two round trips between members, which is longer than the time limit for a status.
#[test]
fn status_is_sampled_although_logins_are_slow() {
    let home = Home::new();
    let patient = "--etcd-flag heartbeat-interval=200 --etcd-flag election-timeout=2000";
    let fault = "--fault delay --value 350ms --scope peers --target all --at 1 --for 9";
    let load = "--rate 5 --warm-up 0 --duration 10";
    home.recorder(&format!("run slow {} {patient} {fault} {load}", short_lived_tokens(&home))).expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    for member in 0..3 {
        let samples = recorded.samples(metric::LEADER, member);
        let after_expiry = 4_500_000_000..10_000_000_000;
        assert!(samples.iter().any(|sample| after_expiry.contains(&sample.time_ns)), "member {member}: {samples:?}");
    }
}

#[test]
fn losing_access_fails_the_run_and_loses_no_lease_or_lock() {
    let home = Home::new();
    let mut members = Foreign::start(1, "--bcrypt-cost=4");
    members.ask_for_users("secret");
    members.etcdctl("user grant-role guest root").expect_code(0);
    let load = "--rate 20 --leases 1 --lease-kind kubernetes --ttl 2s --candidates 1 --warm-up 0 --duration 6";
    let mut command = home.command(&format!("run denied {load} --user guest:secret --endpoints {}", members.typed()));
    command.args(["--lock", "kubernetes ttl=3s renew=500ms give-up=2s"]);
    let recorder = spawn(command);
    wait_until("the lease and the lock are held", Duration::from_secs(30), || {
        members.etcdctl("get --prefix laggard/run/l --keys-only").stdout.split_whitespace().count() == 2
    });
    members.etcdctl("user delete guest").expect_code(0);
    let stderr = finish(recorder).expect_code(1).stderr;
    assert!(stderr.contains("--leases: etcd denied") && stderr.contains("--user"), "{stderr}");
    let recorded = Recorded::only_one_in(&home.place.results());
    assert!(workers_with_error(&recorded, ErrorKind::LeaseLost).is_empty());
    assert!(workers_with_error(&recorded, ErrorKind::LockLost).is_empty());
}

#[test]
fn each_client_has_a_connection_if_the_hard_limit_of_open_files_allows() {
    let members = Foreign::start(1, "");
    let load = "--rate 5 --leases 100 --renew 1s --candidates 10 --watchers 10 --warm-up 0";
    let arguments = format!("run many {load} --endpoints {}", members.typed());

    let home = Home::new();
    let recorder = spawn(with_ulimit(&home, "-S -n 100", &format!("{arguments} --duration 8")));
    wait_until("120 clients are connected", Duration::from_secs(20), || connections_to(&members.endpoints[0]) > 120);
    let stderr = finish(recorder).expect_code(0).stderr;
    assert!(!stderr.contains("open file"), "{stderr}");

    let home = Home::new();
    run(&mut with_ulimit(&home, "-n 100", &format!("{arguments} --duration 2 --keepalive 1s"))).expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    let warnings = recorded.manifest.warnings.join("\n");
    for expected in ["open files is 100", "ulimit -n", "--keepalive 1s", "grpc-keepalive-min-time"] {
        assert!(warnings.contains(expected), "no {expected:?} in {warnings}");
    }
    assert!(recorded.rows().iter().all(|row| row.outcome == Outcome::Ok));
}

#[test]
fn candidates_of_kubernetes_poll_with_the_jitter_of_client_go() {
    let home = Home::new();
    // An interval begins when a read ends, so reads must be short next to it, also on a busy disk.
    let members = Foreign::start(1, "--unsafe-no-fsync");
    let load = "--rate 5 --candidates 25 --warm-up 0 --duration 8";
    let mut command = home.command(&format!("run poll {load} --endpoints {}", members.typed()));
    run(command.args(["--lock", "kubernetes renew=1s"])).expect_code(0);
    let script = "exec 3<>/dev/tcp/${0/://}; printf 'GET /metrics HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3";
    let metrics = run(Command::new("bash").args(["-c", script, &members.endpoints[0]])).expect_code(0).stdout;
    let counter = metrics.lines().find(|line| line.starts_with("grpc_server_started_total{grpc_method=\"Range\""));
    let reads: u32 = counter.unwrap().rsplit(' ').next().unwrap().parse().unwrap();
    // 24 candidates wait for 8 s: 130 reads at a mean interval of 1.6 s, and 200 without jitter.
    assert!((80..175).contains(&reads), "{reads} reads");
}
