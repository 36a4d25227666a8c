//! A short run of each shipped application, with the real programs.

use std::process::Command;

use end_to_end::invariants::assert_nothing_left;
use end_to_end::processes::mentioning;
use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run, skip, workspace};
use run_folder::app::{AppKind, AppOutcome};

use super::{rows, seconds};

/// Returns the recorder of an ordinary user, with the programs of Kubernetes on its `PATH`.
fn with_kubernetes(place: &Workplace, arguments: &str) -> Option<Command> {
    let installed = run(&mut Command::new(workspace().join(".ci/kubernetes")));
    if installed.code != Some(0) {
        skip(&format!("Kubernetes is missing: {}", installed.stderr));
        return None;
    }
    let mut command = place.recorder_unprivileged(arguments);
    // The folder that they are installed in may be closed to that user.
    let link = r#"mkdir -p bin; for name in kube-apiserver kube-controller-manager; do ln "$0/$name" bin || cp "$0/$name" bin; done"#;
    run(Command::new("sh").args(["-c", link, installed.stdout.trim()]).current_dir(place.path())).expect_code(0);
    command.env("PATH", format!("{}/bin:{}", place.path().display(), std::env::var("PATH").unwrap()));
    Some(command)
}

fn record(place: &Workplace, mut command: Command) -> Recorded {
    run(command.args(["--warm-up", "1", "--ready-timeout", "5m"])).expect_code(0);
    assert_nothing_left(place.path());
    assert!(["kube", "patroni", "postgres"].iter().all(|name| mentioning(place.path(), name).is_empty()));
    let recorded = Recorded::only_one_in(&place.results());
    let probes = rows(&recorded, AppKind::Probe);
    let mut before = probes.iter().filter(|row| row.intended_ns < 0).peekable();
    assert!(before.peek().is_some() && before.any(|row| row.outcome == Some(AppOutcome::Ok)), "{probes:?}");
    recorded
}

#[test]
#[ignore = "make test-all"]
fn stacked_controller_manager_exits_when_its_member_is_paused() {
    let place = Workplace::new();
    let options = "run stacked --app kubernetes --fault pause --target used --at 2 --for 16 --duration 20";
    let Some(command) = with_kubernetes(&place, options) else { return };
    let recorded = record(&place, command);
    let holder = rows(&recorded, AppKind::Active)[0].copy;
    assert_eq!(recorded.manifest.fault_targets, [holder as usize]);
    let exits = rows(&recorded, AppKind::Exit);
    let [exit] = &exits[..] else { panic!("{exits:?}") };
    assert_eq!((exit.name.as_str(), exit.copy), ("kube-controller-manager", holder));
    // client-go gives up 10 s after the first renewal that fails.
    assert!((11.0..17.0).contains(&seconds(exit.intended_ns)), "{exit:?}");
}

#[test]
#[ignore = "make test-all"]
fn external_api_server_goes_on_writing_without_a_killed_member() {
    let place = Workplace::new();
    let options =
        "run external --app kubernetes-external --tls --fault kill --target follower --at 1 --for 6 --duration 8";
    let Some(command) = with_kubernetes(&place, options) else { return };
    let recorded = record(&place, command);
    let probes = rows(&recorded, AppKind::Probe);
    let during: Vec<_> = probes.iter().filter(|row| (4.0..6.0).contains(&seconds(row.intended_ns))).collect();
    assert!(during.len() == 20 && during.iter().all(|row| row.outcome == Some(AppOutcome::Ok)), "{during:?}");
    assert_eq!(rows(&recorded, AppKind::Exit), []);
}

fn record_patroni(place: &Workplace, command: Command) -> Option<Recorded> {
    if !std::path::Path::new("/usr/bin/patroni").exists() {
        skip("Patroni is missing (apt install patroni python3-etcd postgresql)");
        return None;
    }
    Some(record(place, command))
}

#[test]
#[ignore = "make test-all"]
fn patroni_demotes_its_primary_when_all_responses_are_late() {
    let place = Workplace::new();
    let fault = "--fault delay --value 4s --target all --scope clients --at 1 --for 34";
    let command = place.recorder_unprivileged(&format!("run late --app patroni {fault} --duration 36"));
    let Some(recorded) = record_patroni(&place, command) else { return };
    let demoted = rows(&recorded, AppKind::Inactive);
    assert_eq!(demoted[0].copy, rows(&recorded, AppKind::Active)[0].copy);
    // It tries to renew its lock for 10 s, in its next cycle.
    assert!((9.0..35.0).contains(&seconds(demoted[0].intended_ns)), "{demoted:?}");
    // PostgreSQL's own refusals confirm what Patroni logged.
    let probes = rows(&recorded, AppKind::Probe);
    let failed: Vec<_> = probes.iter().filter(|row| row.outcome != Some(AppOutcome::Ok)).collect();
    let demoted_s = seconds(demoted[0].intended_ns);
    assert!(failed.iter().all(|row| seconds(row.end_ns) > demoted_s - 1.0), "{demoted_s} s: {failed:?}");
    assert!(failed.iter().any(|row| seconds(row.intended_ns) < demoted_s + 3.0), "{demoted_s} s: {failed:?}");
}

#[test]
fn patroni_runs_for_the_calling_user_with_tls_and_a_login() {
    let place = Workplace::new();
    let command = place
        .recorder("run secure --app patroni --tls --users --fault pause --target used --at 1 --for 2 --duration 4");
    let Some(recorded) = record_patroni(&place, command) else { return };
    let primary = rows(&recorded, AppKind::Active)[0].copy;
    let log = super::log(&recorded, &format!("patroni-{primary}.log"));
    let mut selected = log.lines().filter_map(|line| Some(line.split_once("Selected new etcd server ")?.1));
    let target = &recorded.manifest.cluster.members[recorded.manifest.fault_targets[0]];
    assert_eq!(selected.next_back(), Some(target.client_url.as_str()), "{log}");
}
