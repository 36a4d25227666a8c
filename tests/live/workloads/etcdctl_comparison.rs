//! Runs the same fault against the recorder's lease, lock and watch and against etcdctl's, on the same cluster and through
//! the same member, and compares what becomes of them.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, SystemTime};

use end_to_end::processes::{family, wait_until};
use end_to_end::recorded::{Recorded, only_folder_in};
use end_to_end::user_home::Home;
use end_to_end::{Finished, run};
use run_folder::manifest::Manifest;
use run_folder::operation::{ErrorKind, Kind};

/// The faulty member. The recorder's lease and watcher with this number use it, and so does its only candidate.
const TARGET: usize = 1;
/// A renewal that is due after 4.7 s and fails after 6 s is in time; one that fails 16 s after the last response is not.
const TTL_S: u32 = 14;
/// Leaves time to start etcdctl repeatedly on a busy machine. It lies between two puts, because watchers send a ping
/// after each event, and one whose ping is cut off notices the fault 10 s earlier than the other.
const FAULT_START: Duration = Duration::from_millis(24_500);
/// Longer than any client needs to leave the member.
const FAULT_LENGTH: Duration = Duration::from_secs(20);
const SETUP_TIMEOUT: Duration = Duration::from_secs(30);

/// What became of the clients of one kind that used the faulty member.
#[derive(Debug)]
struct Outcomes {
    lease_lost: bool,
    lock_lost: bool,
    longest_watch_gap_s: f64,
}

/// The place in a sandbox from which the recorder's clients connect.
struct ClientNetwork {
    /// The folder in `/proc` of a thread there.
    thread: PathBuf,
    endpoints: Vec<String>,
}

impl ClientNetwork {
    fn command(&self, program: &str) -> Command {
        let mut command = Command::new("nsenter");
        let user = self.thread.join("ns/user");
        if fs::read_link(&user).unwrap() != fs::read_link("/proc/self/ns/user").unwrap() {
            command.arg(format!("--user={}", user.display())).arg("--preserve-credentials");
        }
        command.arg(format!("--net={}", self.thread.join("ns/net").display())).arg(program);
        command.env("ETCDCTL_API", "3").env_remove("ETCDCTL_ENDPOINTS").stdin(Stdio::null());
        command
    }

    fn etcdctl(&self, arguments: &str) -> Command {
        let mut endpoints = self.endpoints.clone();
        endpoints.rotate_left(TARGET);
        let mut command = self.command("etcdctl");
        command.args(["--endpoints", &endpoints.join(",")]).args(arguments.split(' '));
        command
    }

    /// Returns how many streams of a gRPC method are open at the target, according to its metrics.
    fn streams_at_target(&self, method: &str) -> i32 {
        let script = "exec 3<>/dev/tcp/${0/://}; printf 'GET /metrics HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3";
        let metrics = run(self.command("timeout").args(["5", "bash", "-c", script, &self.endpoints[TARGET]]))
            .expect_code(0)
            .stdout;
        sum_counter(&metrics, "grpc_server_started_total", method)
            - sum_counter(&metrics, "grpc_server_handled_total", method)
    }

    /// Starts etcdctl until it happens to open its stream at the target. `arguments` gets the number of the attempt.
    fn start_at_target(&self, method: &str, arguments: impl Fn(u32) -> String) -> Etcdctl {
        let before = self.streams_at_target(method);
        for attempt in 0..50 {
            let etcdctl = Etcdctl::start(self.etcdctl(&arguments(attempt)));
            if self.streams_at_target(method) > before {
                return etcdctl;
            }
        }
        panic!("etcdctl never sent {method} to the target");
    }
}

/// Adds up the series of a counter that belong to a gRPC method.
fn sum_counter(metrics: &str, name: &str, method: &str) -> i32 {
    let label = format!("grpc_method=\"{method}\"");
    let series = metrics.lines().filter(|line| line.starts_with(name) && line.contains(&label));
    series.map(|line| line.rsplit(' ').next().unwrap().parse::<i32>().unwrap()).sum()
}

/// A running etcdctl, which is killed when the value is dropped.
struct Etcdctl {
    process: Child,
    /// When it printed each line.
    lines: Receiver<SystemTime>,
}

impl Etcdctl {
    /// Starts it and waits for its first line.
    fn start(mut command: Command) -> Self {
        let mut process = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("etcdctl starts");
        let stdout = BufReader::new(process.stdout.take().unwrap());
        let (sender, lines) = mpsc::channel();
        std::thread::spawn(move || stdout.split(b'\n').try_for_each(|_| sender.send(SystemTime::now())));
        let etcdctl = Self { process, lines };
        etcdctl.lines.recv_timeout(SETUP_TIMEOUT).unwrap_or_else(|error| panic!("{command:?}: {error}"));
        etcdctl
    }

    fn has_exited(&mut self) -> bool {
        self.process.try_wait().unwrap().is_some()
    }
}

impl Drop for Etcdctl {
    fn drop(&mut self) {
        // An error means that it has exited.
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

/// Returns the folder in `/proc` of a thread that runs a recorder's clients.
fn client_thread(recorder: &Child) -> Option<PathBuf> {
    let processes = family(recorder.id(), "recorder").into_iter();
    let threads = processes.filter_map(|pid| fs::read_dir(format!("/proc/{pid}/task")).ok()).flatten().flatten();
    threads
        .map(|thread| thread.path())
        .find(|thread| fs::read_to_string(thread.join("comm")).is_ok_and(|name| name == "client\n"))
}

/// Waits until the run's clock has started, and returns its manifest.
fn wait_for_start(results: &Path) -> Manifest {
    let mut manifest = None;
    wait_until("the run starts", SETUP_TIMEOUT, || {
        manifest = Manifest::read(&only_folder_in(results).manifest_json()).ok();
        manifest.as_ref().is_some_and(|manifest| manifest.store.is_some())
    });
    manifest.unwrap()
}

fn longest_gap_s(times_s: &[f64]) -> f64 {
    times_s.windows(2).map(|pair| pair[1] - pair[0]).fold(0.0, f64::max)
}

fn etcdctl_outcomes(network: &ClientNetwork, origin: SystemTime) -> Outcomes {
    // The recorder's streams come first, so that they are not taken for etcdctl's.
    wait_until("the recorder watches", SETUP_TIMEOUT, || network.streams_at_target("Watch") == 1);
    let watch = network.start_at_target("Watch", |_| "watch --rev 1 --prefix 0".into());
    let granted = run(&mut network.etcdctl(&format!("lease grant {TTL_S}"))).expect_code(0).stdout;
    let id = granted.split(' ').nth(1).unwrap();
    wait_until("the recorder renews", SETUP_TIMEOUT, || network.streams_at_target("LeaseKeepAlive") == 2);
    let mut lease = network.start_at_target("LeaseKeepAlive", |_| format!("lease keep-alive {id}"));
    let mut lock = network.start_at_target("LeaseKeepAlive", |attempt| format!("lock --ttl {TTL_S} lock{attempt}"));
    println!("etcdctl was ready after {:?}", origin.elapsed());
    let until_fault = (origin + FAULT_START).duration_since(SystemTime::now()).expect("etcdctl is ready in time");
    std::thread::sleep(until_fault + FAULT_LENGTH);

    let times = watch.lines.try_iter().chain([SystemTime::now()]);
    let times_s: Vec<_> =
        times.map(|time| time.duration_since(SystemTime::UNIX_EPOCH).unwrap().as_secs_f64()).collect();
    Outcomes {
        lease_lost: lease.has_exited(),
        lock_lost: lock.has_exited(),
        longest_watch_gap_s: longest_gap_s(&times_s),
    }
}

fn recorder_outcomes(recorded: &Recorded) -> Outcomes {
    let rows = recorded.rows();
    let events = rows.iter().filter(|row| row.kind == Kind::Watch && row.worker == TARGET as i32);
    let mut times_s: Vec<_> = events.map(|event| event.end_ns as f64 / 1e9).collect();
    times_s.sort_by(f64::total_cmp);
    Outcomes {
        lease_lost: rows.iter().any(|row| row.error == Some(ErrorKind::LeaseLost) && row.worker == TARGET as i32),
        lock_lost: rows.iter().any(|row| row.error == Some(ErrorKind::LockLost)),
        longest_watch_gap_s: longest_gap_s(&times_s),
    }
}

/// Checks that both kinds of clients have the same outcomes under a fault, and whether leases and locks are lost.
fn compare(fault: &str, expect_losses: bool) {
    let home = Home::new();
    let mut command = home.command(&format!(
        "run compared --cluster sandbox --rate 1 --attach etcd0 --warm-up 0 --duration {} --leases 4 --ttl {TTL_S}s \
         --watchers 2 --candidates 1 {fault} --target etcd{TARGET} --at {} --for {}",
        (FAULT_START + FAULT_LENGTH).as_secs_f64() + 1.0,
        FAULT_START.as_secs_f64(),
        FAULT_LENGTH.as_secs(),
    ));
    command.args(["--lock", &format!("etcd ttl={TTL_S}s")]);
    let recorder = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the recorder starts");
    wait_until("the sandbox has clients", SETUP_TIMEOUT, || client_thread(&recorder).is_some());
    let manifest = wait_for_start(&home.place.results());
    let endpoints = manifest.cluster.members.iter().map(|member| member.client_url.replace("http://", "")).collect();
    let network = ClientNetwork { thread: client_thread(&recorder).unwrap(), endpoints };
    let origin = SystemTime::UNIX_EPOCH + Duration::from_nanos(manifest.clock.origin_unix_ns as u64);

    let theirs = etcdctl_outcomes(&network, origin);
    Finished::from(recorder.wait_with_output().expect("the recorder exits")).expect_code(0);
    let ours = recorder_outcomes(&Recorded::only_one_in(&home.place.results()));
    println!("etcdctl: {theirs:?}\nrecorder: {ours:?}");
    assert_eq!((theirs.lease_lost, theirs.lock_lost), (expect_losses, expect_losses));
    assert_eq!((ours.lease_lost, ours.lock_lost), (theirs.lease_lost, theirs.lock_lost));
    assert!((ours.longest_watch_gap_s - theirs.longest_watch_gap_s).abs() < 2.0);
}

#[test]
fn both_lose_lease_and_lock_at_a_paused_member() {
    compare("--fault pause", true);
}

#[test]
fn both_keep_lease_and_lock_when_cut_off_from_a_member() {
    compare("--fault partition --scope clients", false);
}

#[test]
#[ignore = "make test-all"]
fn both_keep_lease_and_lock_when_a_member_is_killed() {
    compare("--fault kill", false);
}
