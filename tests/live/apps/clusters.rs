//! Applications reach the members of every kind of cluster, which etcdctl proves.

use std::process::Command;

use end_to_end::external_cluster::Foreign;
use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, engine, run};
use run_folder::app::{AppKind, AppOutcome};

use super::{log, rows};

/// Records an application whose probe writes a key, and returns the seconds that each write took, by when it was due.
fn record_writes(place: &Workplace, mut command: Command) -> Vec<(i64, f64)> {
    command.args([
        "--app",
        "sleep 600",
        "--probe",
        "etcdctl --dial-timeout 30s --command-timeout 30s put {prefix}key value",
    ]);
    run(&mut command).expect_code(0);
    let probes = rows(&Recorded::only_one_in(&place.results()), AppKind::Probe);
    assert!(probes.len() >= 2 && probes.iter().all(|row| row.outcome == Some(AppOutcome::Ok)), "{probes:?}");
    probes.iter().map(|row| (row.intended_ns, super::seconds(row.end_ns - row.intended_ns))).collect()
}

#[test]
fn ordinary_user_verifies_every_member_with_one_authority_and_logs_in() {
    let place = Workplace::new();
    let body = "id -u\nprintf '<%s>\\n' \"$@\"\nenv | grep -c INSECURE\netcdctl endpoint health && touch \"$2/ready\"\nexec sleep 600";
    place.script("server", body);
    let mut command = place.recorder_unprivileged("run secure --tls --users --duration 1 --warm-up 0");
    command.env("ETCDCTL_INSECURE_SKIP_TLS_VERIFY", "true").args(["--dir", "etcd_bench_results/$(a b)"]);
    run(command.args(["--app", "./server {user} {dir}", "--ready", "test -e {dir}/ready"])).expect_code(0);

    let recorded = Recorded::only_one_in(&place.results().join("$(a b)"));
    let log = log(&recorded, "server-0.log");
    let lines: Vec<&str> = log.lines().collect();
    let owner = std::os::unix::fs::MetadataExt::uid(&recorded.folder.dir().metadata().unwrap());
    assert_eq!([lines[0], lines[1], lines[3]], [owner.to_string().as_str(), "<root>", "0"], "{log}");
    assert!(owner != 0 && lines[2].contains("/$(a b)/"), "{log}");
    assert_eq!(
        lines.iter().filter(|line| line.starts_with("https://") && line.contains("is healthy")).count(),
        3,
        "{log}"
    );
}

#[test]
fn keys_below_the_prefix_are_removed_from_an_external_cluster() {
    let members = Foreign::start(1, "");
    members.etcdctl("put /registry/mine yes").expect_code(0);
    let place = Workplace::new();
    record_writes(
        &place,
        place.recorder(&format!("run theirs --endpoints {} --duration 2 --warm-up 0", members.typed())),
    );
    assert_eq!(members.etcdctl("get --from-key ! --keys-only").stdout.trim(), "/registry/mine");
}

mod containers {
    use super::*;

    #[test]
    fn application_uses_containers_through_the_fault() {
        let Some(place) = engine::ready() else { return };
        let fault = "--fault delay --value 1s --target all --scope clients --direction ingress --at 2 --for 3";
        let command =
            place.recorder_beside_engine(&format!("run boxed --cluster docker {fault} --duration 8 --warm-up 0"));
        let writes = record_writes(&place, command);
        let mut during = writes.iter().filter(|(due_ns, _)| (2_100_000_000..3_500_000_000).contains(due_ns)).peekable();
        assert!(during.peek().is_some() && during.all(|(_, took_s)| *took_s >= 1.0), "{writes:?}");
        assert!(writes.iter().any(|(_, took_s)| *took_s < 1.0), "{writes:?}");
    }
}
