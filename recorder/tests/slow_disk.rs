//! Tests slow disks of real etcd members in a sandbox: as the current user and, if that is root, also as an
//! unprivileged one.

use std::path::Path;
use std::process::{Command, ExitCode};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use recorder_cluster::cluster::Cluster;
use recorder_cluster::etcd;
use recorder_cluster::etcd::action::{Condition, MemberAction};
use recorder_cluster::transport;
use recorder_cluster::transport::http;
use recorder_faults::faults::Mechanism;
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::placement::Site;
use recorder_faults::faults::protocol::{Counters, HealReason, Injection, Report, Request, Subjects};
use recorder_faults::faults::seccomp::serve;
use recorder_faults::sandbox;
use recorder_system::clock::monotonic_ns;
use run_folder::spec::{ClusterSpec, Distribution, Effect, Loopback, Shape};
use tokio::sync::mpsc::UnboundedReceiver;

const NOBODY: u32 = 65_534;
const DELAY_US: u64 = 100_000;
const PUTS: usize = 5;
/// Time limit that is long enough for a busy machine.
const PATIENCE: Duration = Duration::from_secs(60);

fn main() -> ExitCode {
    recorder_system::reporter::install(recorder::ui::terminal::report);
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        // The recorder's own program starts the supervisor with the same arguments.
        ["supervise", latency_us] => ExitCode::from(serve::serve(latency_us.parse().expect("a number"))),
        ["inside", place] => {
            let lacks_namespaces = sandbox::try_inside(sandbox::network::try_here).expect("a trial").is_err();
            let spec =
                ClusterSpec { loopback: lacks_namespaces.then_some(Loopback::Direct), ..ClusterSpec::sandbox(3) };
            ExitCode::from(sandbox::run_for(&spec, || in_sandbox(&spec, Path::new(place))).expect("a sandbox"))
        }
        // A filter that excludes this test.
        [first, ..] if !(first.starts_with('-') || "slow_disk".contains(first)) => ExitCode::SUCCESS,
        _ => outside(),
    }
}

/// Runs the test in child processes.
fn outside() -> ExitCode {
    let place = tempfile::tempdir().expect("a folder");
    // Other users may have no access to cargo's build folder, where etcd may be too.
    let program = place.path().join("slow_disk");
    std::fs::copy("/proc/self/exe", &program).expect("this program can be copied");
    let etcd = etcd::Program::find(None, None).expect("etcd is there");
    std::fs::copy(etcd.path(), place.path().join("etcd")).expect("etcd can be copied");
    let path = format!("{}:{}", place.path().display(), std::env::var("PATH").unwrap_or_default());
    let run = |who: &str, command: &mut Command| {
        let status = command.env("PATH", &path).status().expect("it starts");
        println!("test slow_disk as {who} ... {}", if status.success() { "ok" } else { "FAILED" });
        status.success()
    };
    let mut passed = run("this user", Command::new(&program).arg("inside").arg(place.path().join("own")));
    // Root without capabilities cannot give a folder away, and is an ordinary user already.
    if nix::unistd::geteuid().is_root() && std::os::unix::fs::chown(place.path(), Some(NOBODY), Some(NOBODY)).is_ok() {
        let mut command = Command::new("setpriv");
        command.args([&format!("--reuid={NOBODY}"), &format!("--regid={NOBODY}"), "--clear-groups"]);
        command.args(["--bounding-set=-all", "--inh-caps=-all", "--no-new-privs"]);
        passed &= run("nobody", command.arg(&program).arg("inside").arg(place.path().join("nobodys")));
    }
    if passed { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn in_sandbox(spec: &ClusterSpec, place: &Path) -> u8 {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let program = etcd::Program::find(None, None).expect("etcd is there").with_supervised_disk();
        let mut cluster = Cluster::up(&vec![program; 3], spec, place, None).await.expect("supervised members come up");
        let leader = cluster.leader().await.expect("members answer").expect("there is a leader");

        let mut disk = cluster.platform.fault_process(Site::Disk(leader)).expect("it is supervised");
        let (sender, mut reports) = tokio::sync::mpsc::unbounded_channel();
        disk.report_to(move |report| drop(sender.send(report))).expect("a thread");
        slow_only_while_asked(&cluster, leader, &disk, &mut reports).await;

        // A restarted member has the same disk.
        cluster.platform.act(leader, MemberAction::Kill).await.expect("it lives");
        cluster.platform.act(leader, MemberAction::Restart).await.expect("it starts again");
        cluster.wait_until_ready().await.expect("it comes back");
        slow_only_while_asked(&cluster, leader, &disk, &mut reports).await;
        drop(disk);

        a_member_without_supervisor_ends_and_says_so(&cluster).await;
    });
    0
}

async fn slow_only_while_asked(
    cluster: &Cluster,
    member: usize,
    disk: &FaultProcess,
    reports: &mut UnboundedReceiver<Report>,
) {
    let (fsyncs_before, seconds_before) = wal_fsyncs(cluster, member).await;
    let counters = held(cluster, member, disk, reports, DELAY_US).await;
    // Compares the supervisor's counters with those of etcd, which are independent.
    assert!(counters.held > 0 && counters.hold_sum_ns >= counters.held * DELAY_US * 1000, "{counters:?}");
    let (fsyncs, seconds) = wal_fsyncs(cluster, member).await;
    assert!(fsyncs > fsyncs_before && seconds - seconds_before >= DELAY_US as f64 / 1e6, "{seconds_before} {seconds}");

    // A fault without a delay counts calls, without those of the previous fault.
    let counters = held(cluster, member, disk, reports, 0).await;
    assert!(counters.held > 0 && counters.hold_sum_ns < counters.held * DELAY_US * 1000, "{counters:?}");
    cluster.platform.check().await.expect("every member is well");
}

/// Makes some puts during a fault with this delay, and returns its counters.
async fn held(
    cluster: &Cluster,
    member: usize,
    disk: &FaultProcess,
    reports: &mut UnboundedReceiver<Report>,
    delay_us: u64,
) -> Counters {
    let effect = Effect::Fsync { delay_us, jitter_us: 0, distribution: Distribution::Uniform };
    let (mechanism, shape, subjects) = (Mechanism::Seccomp, Shape::Step, Subjects::Members(Vec::new()));
    let (at_ns, until_ns) = (monotonic_ns(), None);
    let injection =
        Injection { id: 0, number: 0, mechanism, effect, loss: None, shape, subjects, at_ns, until_ns, seed: 1 };
    assert!(disk.send(&Request::Inject(injection)), "the supervisor is gone");
    assert!(matches!(reports.recv().await, Some(Report::Applied { .. })));
    put(cluster, member).await;
    assert!(disk.send(&Request::Heal { id: 0, at_ns: 0 }), "the supervisor is gone");
    match reports.recv().await {
        Some(Report::Cleared { reason: HealReason::Asked, counters, .. }) => counters[0],
        other => panic!("{other:?}"),
    }
}

async fn a_member_without_supervisor_ends_and_says_so(cluster: &Cluster) {
    let supervisors = supervisors();
    assert_eq!(supervisors.len(), cluster.members.len(), "one each, though one member was started again");
    // They were started in the order of the members.
    kill(supervisors[0], Signal::SIGKILL).expect("it lives");
    let began = Instant::now();
    loop {
        let sockets = cluster.client.sockets().clone();
        let address = cluster.members[0].client_address;
        let put = cluster.client.run(async move {
            let mut client = transport::client(&sockets, address).await?;
            Ok::<_, recorder_system::error::Error>(client.put("key", "value", None).await.map(drop))
        });
        // It fails after some time, like the member.
        let _ = tokio::time::timeout(Duration::from_secs(1), put).await;
        if cluster.platform.child_processes().expect("a sandbox's members").states()[0].0 == Condition::Ended {
            break;
        }
        assert!(began.elapsed() < PATIENCE, "etcd goes on without its supervisor");
    }
    let message = cluster.platform.check().await.expect_err("the member is gone").to_string();
    let name = &cluster.members[0].name;
    let cause =
        "the helper process that delays its fsync calls exited (signal: 9 (SIGKILL)), so etcd fails on its next fsync";
    assert!(message.starts_with(&format!("{name}: {cause}")), "{message}");
    let (_, standing) = cluster.platform.child_processes().expect("a sandbox's members").states().remove(0);
    assert!(standing.is_some_and(|standing| standing.causes.iter().any(|found| found == cause)));
}

/// Returns the supervisors in this sandbox, the oldest first.
fn supervisors() -> Vec<Pid> {
    let mut found: Vec<i32> = std::fs::read_dir("/proc")
        .expect("the sandbox has its /proc")
        .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok())
        .filter(|pid| {
            let command = std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
            command.split(|byte| *byte == 0).nth(1) == Some(b"supervise")
        })
        .collect();
    found.sort_unstable();
    found.into_iter().map(Pid::from_raw).collect()
}

/// Makes some puts, one after the other.
async fn put(cluster: &Cluster, member: usize) {
    let (sockets, address) = (cluster.client.sockets().clone(), cluster.members[member].client_address);
    let puts = cluster.client.run(async move {
        let mut client = transport::client(&sockets, address).await.expect("a client");
        for number in 0..PUTS {
            client.put(format!("key{number}"), "value", None).await.expect("the put is served");
        }
    });
    tokio::time::timeout(PATIENCE, puts).await.expect("in time").expect("the clients' place is there");
}

/// Returns the number and the total time in seconds of a member's WAL syncs.
async fn wal_fsyncs(cluster: &Cluster, member: usize) -> (f64, f64) {
    let member = &cluster.members[member];
    let (sockets, address) = (member.location.sockets().clone(), member.own_address);
    let page = member.location.run(async move { http::get(&sockets, address, "/metrics").await });
    let page = page.await.expect("the member's place is there").expect("the member answers");
    let page = String::from_utf8_lossy(page.body()).into_owned();
    let value = |name: &str| {
        let line = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        line.and_then(|value| value.parse::<f64>().ok()).unwrap_or_else(|| panic!("no {name} in {page}"))
    };
    (value("etcd_disk_wal_fsync_duration_seconds_count"), value("etcd_disk_wal_fsync_duration_seconds_sum"))
}
