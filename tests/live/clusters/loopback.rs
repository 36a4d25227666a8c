//! The sandbox on loopback ports, and delays through its relay.

use std::process::{Command, Stdio};
use std::time::Duration;

use end_to_end::invariants::assert_nothing_left;
use end_to_end::namespace::without_namespaces;
use end_to_end::processes::{mentioning, signal, wait_until};
use end_to_end::recorded::Recorded;
use end_to_end::user_home::Home;
use end_to_end::{Finished, Workplace, run};
use nix::sys::signal::Signal;
use run_folder::spec::Loopback;

const NOTE: &str = "note: the sandbox runs on loopback ports";

/// Checks that every put took the delays on its way, and that etcd's responses and sockets confirmed them.
fn assert_puts_are_delayed(place: &Workplace, least_ms: f64) {
    let recorded = Recorded::only_one_in(&place.results());
    recorded.assert_consistent();
    recorded.assert_delayed_only_during_fault(least_ms);
    assert_eq!(recorded.manifest.spec.cluster.loopback, Some(Loopback::Relay));
    let fault = &recorded.faults[0];
    assert_eq!((fault.mechanism.as_str(), fault.confirmed), ("relay", Some(true)));
    assert!(fault.evidence.contains("fastest response"), "{}", fault.evidence);
    assert!(fault.etcd_bytes.unwrap() > 0, "{}", fault.evidence);
}

#[test]
fn relay_delays_connections_that_a_member_accepted_or_opened() {
    let place = Workplace::new();
    let recorder = place.recorder(
        "run slow --tls --rtt 20ms --rate 20 --warm-up 0 --duration 6 --attach leader \
         --fault delay --value 150ms --target leader --direction both --at 2 --for 3",
    );
    let finished = run(&mut without_namespaces(recorder)).expect_code(0);
    assert_eq!(finished.stderr.matches(NOTE).count(), 1, "{}", finished.stderr);
    // The request, the entry, its acknowledgement and the response; and one round trip between members.
    assert_puts_are_delayed(&place, 4.0 * 150.0 + 20.0);
}

#[test]
fn relay_replaces_missing_netem_and_nfqueue() {
    let place = Workplace::new();
    for program in ["tc", "iptables-legacy-restore", "iptables-restore", "nft"] {
        place.script(program, "exit 1");
    }
    let mut recorder = place.recorder(
        "run slow --rate 20 --warm-up 0 --duration 5 --attach target --fault delay --value 300ms --scope clients --at 1 --for 3",
    );
    recorder.env("PATH", format!("{}:{}", place.path().display(), std::env::var("PATH").unwrap()));
    assert!(run(&mut recorder).expect_code(0).stderr.contains(NOTE));
    assert_puts_are_delayed(&place, 300.0);
}

#[test]
fn built_in_sweep_names_what_it_leaves_out() {
    let finished = run(&mut without_namespaces(Workplace::new().recorder("sweep quick --dry-run"))).expect_code(0);
    let warning = "leaves out 2 experiments (loss5_mid, loss20_mid); to record everything, allow user namespaces as";
    assert!(finished.stderr.contains(warning), "{}", finished.stderr);
    assert!(finished.stdout.contains("delay50_mid") && !finished.stdout.contains("loss"), "{}", finished.stdout);
}

fn is_paused(pid: i32) -> bool {
    std::fs::read_to_string(format!("/proc/{pid}/status")).is_ok_and(|status| status.contains("(stopped)"))
}

#[test]
fn kill_9_leaves_no_paused_member_even_behind_a_wrapper() {
    let place = Workplace::new();
    let mut command = place.recorder("run killed --rate 20 --warm-up 0 --duration 60 --fault pause --target etcd1");
    command.env("ETCD", place.script("wrapper", "etcd \"$@\"; exit"));
    let mut recorder = without_namespaces(command).stderr(Stdio::null()).spawn().unwrap();
    wait_until("the member is paused", Duration::from_secs(60), || {
        mentioning(place.path(), "--name=etcd1").into_iter().any(is_paused)
    });
    // The process that would resume the member gets no chance to.
    let holder = mentioning(place.path(), "recorder hold")[0];
    signal(holder, Signal::SIGKILL);
    recorder.kill().unwrap();
    recorder.wait().unwrap();
    assert_nothing_left(place.path());
}

fn recorder(home: &Home, arguments: &str) -> Finished {
    run(&mut without_namespaces(home.command(arguments)))
}

#[test]
fn cluster_stays_up_next_to_a_run_and_leaves_the_machines_network_alone() {
    let home = Home::new();
    let mut bystander = Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
    assert!(run(&mut without_namespaces(home.up_command(""))).expect_code(0).stderr.contains(NOTE));
    recorder(&home, "exec -- etcdctl put key value").expect_code(0);
    recorder(&home, "kill etcd1").expect_code(0);
    recorder(&home, "run other --operations 20 --warm-up 0").expect_code(0);
    recorder(&home, "restart etcd1").expect_code(0);
    recorder(&home, "bench --operations 20").expect_code(0);
    assert_eq!(recorder(&home, "exec -- etcdctl get key").expect_code(0).stdout, "key\nvalue\n");

    recorder(&home, "exec --at etcd1 -- true").expect_code(3);
    assert!(recorder(&home, "faults show").expect_code(0).stdout.starts_with("not inspected"));
    recorder(&home, "down").expect_code(0);
    home.assert_nothing_left();
    assert!(bystander.wait().unwrap().success());
}
