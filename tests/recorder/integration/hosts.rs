//! Clusters over several hosts: three namespaces of this machine, each with an address, an SSH server and a monotonic clock of
//! its own, which is weeks ahead.

use std::process::Command;

use end_to_end::{Finished, Workplace, run, skip, workspace};
use run_folder::{FaultEvent, Manifest, RunFolder, Status, reader};

use super::schedulers::{has, path};

/// A script that waits in vain would keep all other tests waiting.
const LIMIT: &str = "240";
const OPTIONS: &str = "--hosts node1,node2,node3 --warm-up 1s --rate 50";
/// A week, by which each host's clock is ahead of the one before.
const WEEK_NS: i64 = 7 * 86_400 * 1_000_000_000;

/// Runs a script beside the three hosts; `None` where this machine cannot have them.
fn beside_hosts(place: &Workplace, script: &str) -> Option<Finished> {
    if !has("sshd ssh ssh-keygen unshare ip", "openssh-server openssh-client util-linux iproute2") {
        return None;
    }
    if !nix::unistd::geteuid().is_root() {
        skip("only root can make hosts of namespaces");
        return None;
    }
    let mut command = Command::new("timeout");
    command.args([LIMIT, &workspace().join("tests/support/hosts/run").to_string_lossy()]);
    command.arg(place.path()).args(["bash", "-eu", "-c", script]).env("PATH", path()).env("OPTIONS", OPTIONS);
    Some(run(command.current_dir(place.path())))
}

fn recorded(place: &Workplace, label: &str) -> (Manifest, Vec<FaultEvent>) {
    let runs = RunFolder::list(&place.results()).expect("there are results");
    let run = runs.iter().find(|run| run.label().as_str() == label).unwrap_or_else(|| panic!("no {label} in {runs:?}"));
    (run.manifest().expect("a manifest"), reader::faults(run).expect("its faults"))
}

/// Writes down, by the wall clock, when a process was first seen to be stopped, and when it was last seen so.
const WATCH: &str = "
import subprocess, time
stopped = []
while not stopped or time.time() - stopped[-1] < 1:
    found = subprocess.run(['pgrep', '-f', 'name=etcd1'], capture_output=True, text=True).stdout.split()
    try:
        if found and open(f'/proc/{found[0]}/stat').read().rsplit(')')[1].split()[0] == 'T':
            stopped.append(time.time())
    except OSError:
        pass
print(int(stopped[0] * 1e9), int(stopped[-1] * 1e9))
";

#[test]
fn faults_are_placed_although_clocks_are_weeks_apart() {
    let place = Workplace::new();
    std::fs::write(place.path().join("watch.py"), WATCH).expect("it can be written");
    let script = "python3 watch.py >seen & \
        recorder run pause $OPTIONS --duration 6 --fault pause --target etcd1 --at 2 --for 2; wait; \
        recorder run delay $OPTIONS --duration 6 --fault delay --value 100ms --scope peers --at 2 --for 2 --client-at node3";
    let Some(finished) = beside_hosts(&place, script) else { return };
    finished.expect_code(0);
    let (manifest, faults) = recorded(&place, "pause");
    for (host, weeks) in manifest.cluster.hosts.iter().zip(1..) {
        // Whatever the machine did meanwhile, the error is never above its bound.
        let error_ns = (host.clock_ahead_ns - weeks * WEEK_NS).abs();
        assert!(error_ns as f64 <= host.clock_error_us * 1000.0, "{error_ns} ns: {host:?}");
    }
    assert_eq!(manifest.cluster.hosts.len(), 3);
    let seen = std::fs::read_to_string(place.path().join("seen")).expect("the process was watched");
    let seen: Vec<i64> = seen.split_whitespace().map(|time| time.parse().expect("a time")).collect();
    let fault = &faults[0];
    for (edge_ns, seen_ns) in [fault.applied_ns, fault.cleared_ns].into_iter().zip(seen) {
        let apart_ns = manifest.clock.origin_unix_ns + edge_ns.expect("it was measured") - seen_ns;
        // Looking takes some milliseconds, more on a busy machine.
        assert!(apart_ns.abs() < 300_000_000, "{apart_ns} ns: {fault:?}");
    }
    let (manifest, faults) = recorded(&place, "delay");
    assert_eq!((manifest.status, faults[0].confirmed), (Status::Finished, Some(true)), "{faults:?}");
    assert!(faults[0].clock_error_us.is_some_and(|error_us| error_us > 0.0), "{faults:?}");
}

#[test]
fn a_host_that_is_lost_keeps_nothing() {
    let place = Workplace::new();
    // Waits until the member at node2 is gone, with its data and the rules of the fault.
    let script = "
        began() { until grep -q ops/s $1; do kill -0 $! || { cat $1; exit 1; }; sleep 0.1; done; sleep 2; }
        gone() {
            for _ in $(seq 300); do
                ssh node2 '! pgrep -x etcd && ! ls ~/.cache/laggard/.laggard-data/* && ! iptables-save | grep -i laggard' && return
                sleep 0.1
            done >/dev/null 2>&1
            echo still there; exit 1
        }
        recorder run cut $OPTIONS --duration 60 --fault delay --value 20ms --scope peers --target etcd1 2>cut &
        began cut; ip link set node2 down; if wait $!; then exit 1; fi; ip link set node2 up; gone
        recorder run killed $OPTIONS --duration 60 --fault delay --value 20ms --scope peers --target etcd1 2>killed &
        began killed; kill -9 $!; gone
        # What it left does not keep other commands from their folder.
        recorder down";
    let Some(finished) = beside_hosts(&place, script) else { return };
    finished.expect_code(0);
    let said = std::fs::read_to_string(place.path().join("cut")).expect("it said something");
    assert!(said.contains("lost the connection to the host"), "{said}");
}

#[test]
fn what_hosts_lack_is_named_with_the_next_step() {
    let place = Workplace::new();
    let script = "
        try() { recorder run x $OPTIONS --duration 1 2>$1 && exit 1; true; }
        mv ~/.ssh/known_hosts ~/.ssh/other; try key; mv ~/.ssh/other ~/.ssh/known_hosts
        ssh node1 'mkdir ~/.cache; mount -t tmpfs -o size=9m none ~/.cache'; try disk; ssh node1 'umount ~/.cache'
        recorder doctor --hosts node1,node2
        recorder hosts clean node1,node2";
    let Some(finished) = beside_hosts(&place, script) else { return };
    let shown = finished.expect_code(0).stdout;
    for (file, expected) in
        [("key", "run `ssh node"), ("disk", "cannot copy a program to"), ("disk", "No space left on device")]
    {
        let said = std::fs::read_to_string(place.path().join(file)).expect("it said something");
        assert!(said.contains(expected), "{said}");
    }
    let clocks: Vec<_> = shown.lines().filter_map(|line| line.trim().strip_prefix("clock")).collect();
    assert_eq!(clocks.len(), 2, "{shown}");
    for (clock, weeks) in clocks.into_iter().zip([1.0, 2.0]) {
        let numbers: Vec<f64> = clock.split([' ', '±']).filter_map(|word| word.parse().ok()).collect();
        let [ahead_s, error_ms] = numbers[..] else { panic!("expected an offset and its error: {clock}") };
        let off_ms = (ahead_s - weeks * 604_800.0).abs() * 1e3;
        // The offset is rounded to milliseconds.
        assert!(off_ms <= error_ms + 0.501, "{shown}");
    }
    assert!(shown.contains("node2: removed"), "{shown}");
    assert!(RunFolder::list(&place.results()).unwrap_or_default().is_empty(), "nothing was recorded");
}

#[test]
#[ignore = "make test-all"]
fn restart_waits_for_a_long_shutdown() {
    let place = Workplace::new();
    // With watchers, the shutdown takes 35 s, longer than any other request to a host may.
    let script = "recorder run patient $OPTIONS --duration 45 --watchers 3 --do 'restart target=etcd1 at=1s' \
        --etcd-flag election-timeout=15000 --etcd-flag heartbeat-interval=200";
    let Some(finished) = beside_hosts(&place, script) else { return };
    finished.expect_code(0);
    let (_, faults) = recorded(&place, "patient");
    assert!(faults[0].evidence.starts_with("the restarted member responded"), "{}", faults[0].evidence);
    assert!(faults[0].cleared_ns > Some(30_000_000_000), "{faults:?}");
}
