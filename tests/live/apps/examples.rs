//! The examples behind the studies of remedies and of alerts.

use std::process::Command;

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run, skip, unwrapped, workspace};
use run_folder::app::AppKind;

use super::recording::build_go_examples;
use super::{rows, seconds};

#[test]
fn least_request_and_hedging_avoid_a_paused_follower() {
    let Some(examples) = build_go_examples() else { return };
    let place = Workplace::new();
    let programs = ["default", "least-request", "hedged"].map(|strategy| {
        let command = format!(r#""{examples}/client", "-rate=40", "-gets=100", "-strategy={strategy}""#);
        format!("[[program]]\nname = \"{strategy}\"\ncommand = [{command}]\n")
    });
    std::fs::write(place.path().join("clients.toml"), programs.concat()).unwrap();
    let mut command = place.recorder("run clients --app clients.toml --fault pause --at 1 --for 4 --duration 6");
    run(command.args(["--warm-up", "1"])).expect_code(0);

    let operations = rows(&Recorded::only_one_in(&place.results()), AppKind::Operation);
    let failed_share = |program: &str| {
        // Later requests are answered when the pause ends, before they time out.
        let due = operations.iter().filter(|row| (1.1..3.8).contains(&seconds(row.intended_ns)));
        let due: Vec<_> = due.filter(|row| row.program.as_deref() == Some(program)).collect();
        assert!(due.len() > 100, "{program} sent {} requests", due.len());
        due.iter().filter(|row| row.detail.is_some()).count() as f64 / due.len() as f64
    };
    assert!(failed_share("default") > 0.3, "round-robin sends every third request to the paused member");
    assert!(failed_share("least-request") < failed_share("default") / 2.0);
    assert!(failed_share("hedged") < failed_share("default") / 2.0);
}

const RULES: &str = r#"
groups:
- name: test
  rules:
  - alert: SlowDisk
    expr: rate(etcd_disk_wal_fsync_duration_seconds_sum{job="store"}[4s]) / rate(etcd_disk_wal_fsync_duration_seconds_count[4s]) > 0.4
  - alert: Quiet
    expr: sum by (job) (up{instance!~"or|absent"}) < 0 or never_exported
    for: 3s
  - alert: Patient
    expr: up == 1
    for: 10m
  - alert: NeedsExtensive
    expr: histogram_quantile(0.99, rate(grpc_server_handling_seconds_bucket[5m])) > 0
  - alert: OtherJob
    expr: etcd_server_has_leader{job=~".*etcd.*"} == 1
  - alert: Watchdog
    expr: vector(1)
"#;

const KUBERNETES_RULES: &str = r#"
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
spec:
  groups:
  - name: site
    rules:
    - alert: OwnNamespace
      expr: etcd_server_has_leader{namespace="kube-system"} > 1 unless never_exported

# A comment between rules.
    - alert: OtherNamespace
      expr: (up or vector(0)) and etcd_server_has_leader{namespace="other"} unless absent(up)
    - record: site:leader
      expr: etcd_server_has_leader{cluster="prod"}
    - alert: ThroughRecording
      expr: |
        # A comment sets the indentation of its block.
          site:leader
        < 1
metadata:
  name: etcd
"#;

fn record_alerts(place: &Workplace, rules: &str) -> Command {
    std::fs::write(place.path().join("rules.yml"), rules).unwrap();
    std::fs::write(place.path().join("site.yml"), KUBERNETES_RULES).unwrap();
    for name in ["alerts.toml", "alerts.py"] {
        std::fs::copy(workspace().join("docs/examples/alerts").join(name), place.path().join(name)).unwrap();
    }
    let mut command = place.recorder("run disk --app alerts.toml --fault fsync --value 600ms --at 2 --for 8");
    command.args(["--duration", "11", "--warm-up", "0"]);
    command.envs([("ALERT_RULES", "rules.yml:site.yml"), ("ALERT_JOB", "store"), ("ALERT_INTERVAL", "1s")]);
    command.env("ALERT_LABELS", "namespace=kube-system");
    command
}

#[test]
#[ignore = "make test-all"]
fn prometheus_alerts_become_events_with_their_member() {
    if Command::new("promtool").arg("--version").output().is_err() {
        return skip("Prometheus is missing: apt-get install prometheus");
    }
    let invalid = Workplace::new();
    let refused = run(&mut record_alerts(&invalid, &RULES.replace("up == 1", "up ==")));
    assert!(refused.code == Some(1) && refused.stderr.contains("could not parse expression"), "{}", refused.stderr);

    let place = Workplace::new();
    run(&mut record_alerts(&place, RULES)).expect_code(0);
    let recorded = Recorded::only_one_in(&place.results());
    let fault = &run_folder::reader::faults(&recorded.folder).unwrap()[0];
    let target = format!("etcd{}", fault.target);
    let events = rows(&recorded, AppKind::Event);
    let slow_disk = events.iter().find(|row| row.name == "SlowDisk").expect("the alert fired");
    assert_eq!(slow_disk.detail.as_ref(), Some(&target));
    assert!(seconds(slow_disk.intended_ns) > 2.6, "no slow fsync can have ended earlier");

    let verdict = run(&mut place.analyze("verdict")).expect_code(0).stdout;
    let verdict = unwrapped(&verdict);
    for expected in [
        &format!("The alert SlowDisk fired for {target} after "),
        "; 2 rules stayed silent;",
        "Watchdog fired before the fault",
        "Patient not tested, because the fault was too short",
        "NeedsExtensive unable to fire, because etcd exported no grpc_server_handling_seconds_bucket",
        r#"OtherJob unable to fire, because etcd exported no etcd_server_has_leader{job=~".*etcd.*"}"#,
    ] {
        assert!(verdict.contains(expected), "{expected}: {verdict}");
    }
    assert!(!verdict.contains("the application"), "a monitor's survival is no result: {verdict}");
    let fails = 4;
    let cannot_tell = 5;
    for (rule, code) in [
        ("alerts.SlowDisk>=1", 0),
        ("alerts>=1", 0),
        ("alerts.Quiet==0", 0),
        ("alerts.OwnNamespace==0", 0),
        ("alerts.OtherNamespace==0", cannot_tell),
        ("alerts.OtherNamespace>=1", cannot_tell),
        ("alerts.ThroughRecording==0", cannot_tell),
        ("alerts.Quiet>=1", fails),
        ("before.alerts.Quiet==0", cannot_tell),
        ("alerts.Patient==0", cannot_tell),
        ("alerts.NeedsExtensive==0", cannot_tell),
        ("during.alerts.Watchdog==0", cannot_tell),
        ("alerts.SlowDsk==0", cannot_tell),
    ] {
        run(place.analyze("gate --rule").arg(rule)).expect_code(code);
    }
}
