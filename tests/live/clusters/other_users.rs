//! A cluster's other clients are spared, and a machine's other users are kept out.

use std::io::Read;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use end_to_end::external_cluster::Foreign;
use end_to_end::processes::wait_until;
use end_to_end::requirements::can_switch_user;
use end_to_end::user_home::{Home, etcdctl};
use end_to_end::{NOBODY, Workplace, run, skip};

const SHORT: &str = "--duration 0.2 --warm-up 0";
const TIMEOUT: Duration = Duration::from_secs(30);

fn assert_unlimited_load_is_refused(members: &Foreign, commands: &[&str], sign: &str) {
    let place = Workplace::new();
    for command in commands {
        let refused = run(place.recorder(command).args(["--endpoints", &members.typed()])).expect_code(3);
        assert!([sign, "--rate", "--concurrency"].iter().all(|part| refused.error().contains(part)), "{refused:?}");
    }
    assert!(!place.results().exists());
}

#[test]
fn cluster_with_a_watcher_gets_only_the_load_that_the_user_gave() {
    let members = Foreign::start(1, "");
    members.etcdctl("put key value").expect_code(0);
    let place = Workplace::new();
    let record =
        |options: &str| run(&mut place.recorder(&format!("run x {SHORT} {options} --endpoints {}", members.typed())));
    record("").expect_code(0);

    let mut watcher = Command::new("etcdctl");
    watcher.args(["--endpoints", &members.typed(), "watch", "key", "--rev", "1"]);
    let mut watcher = watcher.stdout(Stdio::piped()).spawn().unwrap();
    watcher.stdout.as_mut().unwrap().read_exact(&mut [0]).expect("the watch is open");
    let commands = ["run x", "run x --load 10%", "bench", "sweep slow-follower-study --fault none"];
    assert_unlimited_load_is_refused(&members, &commands, "1 open watch stream");
    record("--rate 20").expect_code(0);
    record("--concurrency 1").expect_code(0);
    watcher.kill().and_then(|()| watcher.wait()).unwrap();
}

#[test]
fn cluster_with_writers_or_readers_gets_no_unlimited_load() {
    let members = Foreign::start(1, "");
    let read_in_transaction = r"printf '\nget key\n\n\n' | etcdctl txn";
    for (request, sign) in
        [("etcdctl put key value", "write"), ("etcdctl get key", "reads"), (read_in_transaction, "reads")]
    {
        let is_done = AtomicBool::new(false);
        let result = std::thread::scope(|scope| {
            scope.spawn(|| {
                while !is_done.load(Ordering::Relaxed) {
                    run(Command::new("sh").args(["-c", request]).env("ETCDCTL_ENDPOINTS", members.typed()));
                }
            });
            let result =
                scope.spawn(|| assert_unlimited_load_is_refused(&members, &["run x --duration 1"], sign)).join();
            is_done.store(true, Ordering::Relaxed);
            result
        });
        result.unwrap();
    }
}

#[test]
fn cleanup_of_a_test_spares_the_cluster_of_up() {
    let home = Home::new();
    let listener = home.up("--nodes 1").remove(0);
    etcdctl(&listener, "put mine kept").expect_code(0);
    assert!(home.recorder("test --cleanup").expect_code(0).stderr.contains("`recorder down`"));
    assert_eq!(etcdctl(&listener, "get mine --print-value-only").stdout, "kept\n");
}

#[test]
fn faults_clear_removes_the_keys_of_a_killed_recorder_and_no_others() {
    let home = Home::new();
    let listener = home.up("--nodes 1").remove(0);
    etcdctl(&listener, "put laggard/mine kept").expect_code(0);
    let keys = || etcdctl(&listener, "get laggard/ --prefix --keys-only").expect_code(0).stdout;
    let mut command = home.command(&format!("run x --rate 50 --duration 5m --endpoints {listener}"));
    let mut recorder = command.stderr(Stdio::null()).spawn().unwrap();
    wait_until("the run writes", TIMEOUT, || keys().contains("laggard/run/"));
    let spared = home.recorder("faults clear").expect_code(0);
    assert!(spared.stderr.contains("another recorder") && keys().contains("laggard/run/"), "{spared:?}");

    recorder.kill().and_then(|()| recorder.wait()).unwrap();
    wait_until("the keys are removed", TIMEOUT, || {
        home.recorder("faults clear").expect_code(0).stdout.contains("of a killed recorder")
    });
    assert_eq!(keys().trim(), "laggard/mine");
}

#[test]
fn forwarded_ports_admit_only_the_owner_and_root() {
    if !can_switch_user() {
        return skip("only root can connect as other users");
    }
    let home = Home::of_nobody();
    let port = home.up("--nodes 1").remove(0).replace(':', "/");
    // The first connection may be closed before the recorder looks at it, and then the kernel names root as its user.
    let put_as = |user: u32, key: &str| {
        let body = format!(r#"{{"key":"{key}"}}"#);
        let request = format!("POST /v3/kv/put HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        let script = r#"printf %s "$1" >/dev/tcp/$0; exec 3<>/dev/tcp/$0; printf %s "$1" >&3; cat <&3"#;
        run(Command::new("/bin/bash").args(["-c", script, &port, &request]).uid(user).gid(user).current_dir("/")).stdout
    };
    // The keys are a, b and c in Base64.
    assert_eq!(put_as(NOBODY - 1, "YQ=="), "");
    assert!(put_as(NOBODY, "Yg==").contains("200 OK"));
    assert!(put_as(0, "Yw==").contains("200 OK"));
    let keys = etcdctl(&port.replace('/', ":"), "get a --from-key --keys-only").stdout;
    assert_eq!(keys.split_whitespace().collect::<Vec<_>>(), ["b", "c"]);
}
