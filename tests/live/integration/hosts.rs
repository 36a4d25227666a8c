//! Clusters over several hosts: three namespaces of this machine, each with an address, an SSH server and a monotonic clock of
//! its own, which is weeks ahead.

use std::process::Command;

use end_to_end::requirements::has_programs;
use end_to_end::{Finished, Workplace, run, skip, workspace};
use run_folder::{FaultEvent, Manifest, RunFolder, Status, reader};

use super::schedulers::path;

/// A script that waits in vain would keep all other tests waiting.
const LIMIT: &str = "240";
const OPTIONS: &str = "--hosts node1,node2,node3 --warm-up 0 --rate 50";
/// A week, by which each host's clock is ahead of the one before.
const WEEK_NS: i64 = 7 * 86_400 * 1_000_000_000;

/// Runs a script beside the three hosts; `None` where this machine cannot have them.
fn beside_hosts(place: &Workplace, script: &str) -> Option<Finished> {
    if !has_programs("sshd ssh ssh-keygen unshare ip", "openssh-server openssh-client util-linux iproute2") {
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

#[test]
fn fault_is_confirmed_with_clients_on_another_host() {
    let place = Workplace::new();
    let script = "recorder run delay $OPTIONS --duration 6 --fault delay --value 100ms --scope peers --at 2 --for 2 \
        --client-at node3";
    let Some(finished) = beside_hosts(&place, script) else { return };
    let printed = finished.expect_code(0).stdout;
    assert!(place.path().join(printed.trim()).join("manifest.json").exists(), "{printed}");
    let (manifest, faults) = recorded(&place, "delay");
    assert_eq!((manifest.status, faults[0].confirmed), (Status::Finished, Some(true)), "{faults:?}");
    assert!(faults[0].clock_error_us.is_some_and(|error_us| error_us > 0.0), "{faults:?}");
}

#[test]
fn etcd_is_closed_to_other_machines_and_avoids_public_addresses() {
    let place = Workplace::new();
    // With two hosts as members, the third is an outsider. The last address is reserved for documentation.
    let script = r#"
        connects() { ssh $1 "timeout 1 bash -c '</dev/tcp/10.99.0.1/$2'"; }
        has_rules() { ssh node1 'iptables-legacy-save; iptables-save' 2>/dev/null | grep -q LAGGARD; }
        recorder run open --hosts node1,node2 --warm-up 0 --rate 10 --duration 60 2>log &
        await_run log
        for port in 2379 2380; do
            connects node2 $port
            if connects node3 $port; then echo "an outsider reached port $port"; exit 1; fi
        done
        has_rules
        ssh node1 'pkill -9 --full "^[^ ]*/laggard/[0-9a-f]+ host$"'
        wait $! || true
        while has_rules; do sleep 0.1; done

        ssh node3 'ip address add 203.0.113.3/32 dev eth0'
        ip route add 203.0.113.3 dev nodes
        printf 'Host cloud\n  HostName 203.0.113.3\n  HostKeyAlias 10.99.0.3\n' >>~/.ssh/config
        recorder run public --hosts cloud --duration 1 2>refused && exit 1
        recorder run typed --hosts cloud=203.0.113.3 --warm-up 0 --rate 10 --duration 1
        ! ssh node3 'iptables-legacy-save; iptables-save' | grep LAGGARD"#;
    let Some(finished) = beside_hosts(&place, &format!("{REMOTE}{script}")) else { return };
    finished.expect_code(0);
    let error = error_in(&place, "refused");
    assert!(error.contains("public address 203.0.113.3") && error.contains("cloud=203.0.113.3"), "{error}");
}

#[test]
fn hosts_are_admitted_from_the_addresses_that_they_really_use() {
    let place = Workplace::new();
    // Both members are named by a second address. One connects from its first, and the other one through NAT.
    let script = "
        for n in 1 2; do ssh node$n \"ip address add 10.99.0.10$n/24 dev eth0\"; done
        ssh node2 'ip address add 10.99.0.202/24 dev eth0
            rule=\"-t nat -A POSTROUTING -d 10.99.0.101 -j SNAT --to-source 10.99.0.202\"
            iptables $rule || iptables-legacy $rule'
        recorder run second --hosts node1=10.99.0.101,node2=10.99.0.102 --warm-up 0 --rate 10 --duration 1";
    let Some(finished) = beside_hosts(&place, script) else { return };
    finished.expect_code(0);
    let (manifest, _) = recorded(&place, "second");
    assert!(manifest.warnings.iter().all(|warning| !warning.contains("cannot close")), "{:?}", manifest.warnings);
}

/// Shell definitions for tests of `--client-at` with a single host, whose home is the folder `node1`.
const REMOTE: &str = r#"
    ONE='--hosts node1 --client-at node1 --warm-up 0 --rate 50'
    # Prints the process that SSH started for the command.
    remote_recorder() { pgrep --oldest --full '^[^ ]*/laggard/[0-9a-f]+ (run|sweep) '; }
    # Waits until the background command has reported progress in this file.
    await_run() { until grep -qs ops/s $1; do kill -0 $! || { cat $1; exit 1; }; sleep 0.05; done; }
"#;

fn read(place: &Workplace, file: &str) -> String {
    std::fs::read_to_string(place.path().join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
}

/// Returns the only error in a file with a command's standard error.
fn error_in(place: &Workplace, file: &str) -> String {
    Finished { code: None, stdout: String::new(), stderr: read(place, file) }.error().to_owned()
}

#[test]
#[ignore = "make test-all"]
fn results_of_a_killed_remote_recorder_are_copied_and_survive_a_resume() {
    let place = Workplace::new();
    let plan = "hosts = ['node1']\nrepeat = 1\nbaselines = 1\n\
                [run]\nclient-at = 'node1'\nduration = '1s'\nwarm-up = '0s'\nrate = 50\n\
                [[experiment]]\nlabel = 'pause'\nfault = 'pause'\ntarget = 'etcd0'\nat = '0.3s'\nfor = '0.5s'\n";
    std::fs::write(place.path().join("plan.toml"), plan).expect("it can be written");
    // Kills the sweep in its second run, and then writes a file, as a child that outlives it could.
    let script = r#"
        ssh node1 "$(declare -f remote_recorder)"'
            until [ -e .cache/laggard/clients.*/*/*/summary.txt ]; do sleep 0.05; done
            cd .cache/laggard/clients.*
            until [ -e "$(ls -d */2* | sed -n 2p)/.reserve" ]; do sleep 0.05; done
            kill -9 $(remote_recorder); sleep 1; touch etcd_bench_results/late' &
        recorder sweep plan.toml 2>killed && exit 1
        cat killed >&2
        ls etcd_bench_results/late
        sha256sum etcd_bench_results/2*/* >sums
        recorder sweep plan.toml --resume
        sha256sum --check sums
        recorder recover "$(dirname etcd_bench_results/*/operations.journal)"
        recorder hosts clean node1"#;
    let Some(finished) = beside_hosts(&place, &format!("{REMOTE}{script}")) else { return };
    finished.expect_code(0);
    let error = error_in(&place, "killed");
    assert!(error.contains("the recorder on node1 was killed") && error.contains("recorder recover"), "{error}");
    let runs = RunFolder::list(&place.results()).expect("there are results");
    let statuses: Vec<_> = runs.iter().map(|run| run.manifest().expect("a manifest").status).collect();
    assert!(
        matches!(statuses[..], [Status::Finished, Status::Failed { recovered: true, .. }, Status::Finished]),
        "{statuses:?}"
    );
}

#[test]
#[ignore = "make test-all"]
fn results_stay_on_the_clients_host_unless_they_were_copied() {
    let place = Workplace::new();
    let script = r#"
        mkdir small; mount -t tmpfs -o size=8k none small
        recorder run full $ONE --duration 1 --dir small 2>full && exit 1
        recorder hosts clean node1 2>clean && exit 1
        eval "$(grep -o 'scp [^`]*' full | sed s/NEW_FOLDER/etcd_bench_results/)"

        # The remote recorder is stopped, so that it cannot exit at the first signal.
        recorder run aborted $ONE --duration 60 2>aborted &
        await_run aborted; stopped=$(remote_recorder); kill -STOP $stopped
        while kill $! 2>/dev/null; do sleep 0.1; done
        wait $! || [ $? = 130 ]
        kill -CONT $stopped; while remote_recorder; do sleep 0.05; done

        recorder run lost $ONE --duration 60 2>lost &
        await_run lost; kill -9 $(ps -o ppid= $(remote_recorder))
        wait $! && exit 1

        # Neither a failing cleanup nor a failing standard output prevents the copy.
        ssh node1 'mount --bind /bin/false $(command -v rm)'
        recorder run copied $ONE --duration 1 2>copied >/dev/full && exit 1
        ls -d node1/.cache/laggard/clients.*/*/*_{full,aborted,lost}"#;
    let Some(finished) = beside_hosts(&place, &format!("{REMOTE}{script}")) else { return };
    finished.expect_code(0);
    for (file, cause) in [
        ("full", "No space left on device"),
        ("clean", "has results that may not have been copied"),
        ("aborted", "aborted by a second interrupt"),
        ("lost", "lost the SSH connection to node1"),
    ] {
        let error = error_in(&place, file);
        assert!(error.contains(cause) && error.contains("`scp -r node1:/"), "{error}");
    }
    assert!(read(&place, "copied").contains("warning: cannot remove"));
    assert!(error_in(&place, "copied").contains("cannot write to standard output"));
    for label in ["full", "copied"] {
        assert_eq!(recorded(&place, label).0.status, Status::Finished);
    }
}

#[test]
#[ignore = "make test-all"]
fn a_host_that_is_lost_keeps_nothing() {
    let place = Workplace::new();
    // Waits until the member at node2 is gone, with its data and the rules of the fault.
    let script = "
        began() { until grep -q ops/s $1; do kill -0 $! || { cat $1; exit 1; }; sleep 0.1; done; sleep 1; }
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
#[ignore = "make test-all"]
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
    let script = "recorder run patient --hosts node1,node2,node3 --warm-up 1s --rate 50 --duration 45 --watchers 3 \
        --do 'restart target=etcd1 at=1s' --etcd-flag election-timeout=15000 --etcd-flag heartbeat-interval=200";
    let Some(finished) = beside_hosts(&place, script) else { return };
    finished.expect_code(0);
    let (_, faults) = recorded(&place, "patient");
    assert!(faults[0].evidence.starts_with("the restarted member responded"), "{}", faults[0].evidence);
    assert!(faults[0].cleared_ns > Some(30_000_000_000), "{faults:?}");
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

mod alone {
    use super::*;

    #[test]
    #[ignore = "make test-all"]
    fn faults_are_placed_although_clocks_are_weeks_apart() {
        let place = Workplace::new();
        std::fs::write(place.path().join("watch.py"), WATCH).expect("it can be written");
        let script = "python3 watch.py >seen & \
        recorder run pause $OPTIONS --duration 6 --fault pause --target etcd1 --at 2 --for 2; wait";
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
    }
}
