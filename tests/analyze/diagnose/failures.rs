//! Broken clusters: failures of a real etcd, and inputs shaped like public reports.

use std::fs;

use end_to_end::Workplace;

use super::{answers, diagnose, findings, flowing_text, unpack};

/// The cases of tests/fixtures/record-failures, with the member and the cause that each has.
const RECORDED: [(&str, &str); 26] = [
    ("address-in-use", "- listen_address"),
    ("bad-flag", "- configuration"),
    ("certificate-authority", "m3 certificate_authority"),
    ("certificate-expired", "m3 certificate_expired"),
    ("certificate-name", "m3 certificate_name"),
    ("client-certificate-expired", "- certificate_expired"),
    ("clock-drift", "m3 clock_drift"),
    ("cluster-id-mismatch", "m3 cluster_id_mismatch"),
    ("damaged-db", "m3 damaged_data"),
    ("damaged-wal", "m3 damaged_data"),
    ("disk-full", "m3 disk_full"),
    ("file-limit", "m1 file_limit"),
    ("healthy", "- none"),
    ("locked-data", "m1 data_locked"),
    ("lost-data", "m3 damaged_data"),
    ("lost-quorum", "- quorum_lost"),
    ("member-count", "m3 membership_mismatch"),
    ("member-down", "m3 member_down"),
    ("member-removed", "m3 member_removed"),
    ("memory-limit", "m1 out_of_memory"),
    ("missing-db", "m3 damaged_data"),
    ("orderly-restart", "m3 restart"),
    ("permissions", "- permissions"),
    ("quota", "- quota_reached"),
    ("quota-nearly-metrics", "- quota_nearly_reached"),
    ("restart-loop", "m3 restart_loop"),
];

/// Inputs of reports.tar.zst, their first cause, and words that their README asks for.
const REPORTS: [(&str, &str, &str); 25] = [
    (
        "certificate/client.log",
        "certificate_expired",
        "from 192.0.2.9, in 3 lines; it expired at 2025-03-04 09:00:00 UTC",
    ),
    ("certificate/peers", "certificate_expired", "on 3c4d5e6f708192a3"),
    ("clock-drift", "clock_drift", "for 2b3c4d5e6f708192, in 3 lines; the difference is 192.4 s"),
    ("cluster-id-mismatch/warnings.log", "cluster_id_mismatch", "#replace-member"),
    ("cluster-id-mismatch/with-elections.log", "cluster_id_mismatch", "on 3c4d5e6f708192a3"),
    ("fatal-at-start/address.log", "listen_address", "address.log:1"),
    ("fatal-at-start/database.log", "damaged_data", "database.log:2"),
    ("fatal-at-start/permission.log", "permissions", "cp1: exited with an error"),
    ("fatal-at-start/wal-crc.log", "damaged_data", "cp1 exited with \"crc mismatch\""),
    ("healthy-single-member", "none", "Nothing of concern: 1 slightly slow request in 30 min"),
    ("host-limits/disk-full.log", "disk_full", "df -h"),
    ("host-limits/oom-loop.log", "out_of_memory", "started 3 times in 80 s, with 0 logged shutdowns"),
    ("host-limits/open-files.log", "file_limit", "LimitNOFILE"),
    ("leader-from-log", "disk", "--target leader"),
    ("member-down", "member_down", "Add the log of 3c4d5e6f708192a3 (192.0.2.3)"),
    ("must-gather-phantoms", "none", "Members cp1: running when last seen, leader, etcd 3.5.16"),
    ("no-quorum/cp1.metrics", "quorum_lost", "has no leader"),
    ("no-quorum/refused.log", "quorum_lost", "(192.0.2.2) refused connections"),
    ("no-quorum/timeout.log", "quorum_lost", "(192.0.2.3) did not respond"),
    ("quota/cp1.log", "quota_reached", "alarm disarm"),
    ("quota/cp1.metrics", "quota_reached", "its quota is 2.1 GB; 400.0 MB are in use"),
    ("rolling-restart", "restart", "cp3 was restarted gracefully, and was down for 60 s"),
    ("status-and-clients/alarm_list.json", "quota_reached", "journalctl"),
    ("status-and-clients/apiserver.log", "unknown", "\"etcdserver: request timed out\""),
    ("status-and-clients/status.txt", "quorum_lost", "192.0.2.3:2379: not responding"),
];

#[test]
fn each_failure_of_old_and_current_etcd_is_named() {
    let place = unpack("failures");
    for version in ["3.4", "3.7"] {
        let folder = place.path().join(version);
        for (case, truth) in RECORDED {
            let answers = answers(&folder, case);
            // Only the newer version logs its name before it finds the address in use.
            let truth = if (version, case) == ("3.7", "address-in-use") { "m1 listen_address" } else { truth };
            assert_eq!(answers[0].rsplit_once(' ').unwrap().0, truth, "{version} {case}");
            assert!(answers[1..].iter().all(|answer| answer.contains("member_down")), "{version} {case}: {answers:?}");
        }
        for (case, cause) in [
            ("healthy", "none"),
            ("quota", "quota_reached"),
            ("lost-quorum", "quorum_lost"),
            ("member-down", "member_unreachable"),
        ] {
            for form in ["metrics", "simple", "table", "json"] {
                // etcdctl cannot list alarms as a table, so that file has only its error.
                let cause = if (case, form) == ("healthy", "table") { "unknown" } else { cause };
                assert_eq!(findings(&folder, &format!("{case}-{form}"))[0]["cause"], cause, "{version} {case} {form}");
            }
        }
    }
    insta::assert_snapshot!(diagnose(&place.path().join("3.7/damaged-wal"), ".").stdout);
}

#[test]
fn each_report_gets_what_its_readme_asks() {
    let place = unpack("reports");
    for (input, cause, expected) in REPORTS {
        assert_eq!(findings(place.path(), input)[0]["cause"], cause, "{input}");
        let text = flowing_text(place.path(), input);
        assert!(text.contains(expected), "{input}: {text}");
        for forbidden in ["private", "network trouble", "there was trouble", "installer-1-cp1:", "services.yaml:"] {
            assert!(!text.contains(forbidden), "{input}: {text}");
        }
    }
    for export in ["colour.log", "elastic.ndjson", "grafana.txt", "k0s.log", "loki.json", "pretty.json", "untimed.log"]
    {
        let finding = findings(&place.path().join("wrappers"), export).remove(0);
        let evidence = finding["evidence"][0]["text"].as_str().unwrap();
        assert!(evidence.ends_with("2 WAL syncs of more than 1 s; the longest took 2.4 s"), "{finding}");
        assert_eq!(finding["episodes"].as_array().unwrap().is_empty(), export == "untimed.log", "{finding}");
    }
}

#[test]
fn unrecognized_lines_are_reported_without_their_data() {
    let place = unpack("reports");
    let healthy = fs::read_to_string(place.path().join("healthy-single-member/cp1.log")).unwrap();
    for (line, cause) in [
        (r#"{"level":"error","caller":"new/code.go:1","msg":"s3cret","error":"s3cret"}"#, "unknown"),
        (r#"{"level":"warn","caller":"mvcc/code.go:1","msg":"s3cret"}"#, "unknown"),
        ("2025-03-04 10:31:00.000000 C | auth: s3cret", "crash"),
        ("panic: s3cret", "crash"),
    ] {
        fs::write(place.path().join("log"), format!("{healthy}{line}\n")).unwrap();
        let finding = findings(place.path(), "log").remove(0);
        assert!(finding["cause"] == cause && finding["evidence"][0]["line"] == 6, "{finding}");
        assert!(!diagnose(place.path(), "log").stdout.contains("s3cret"));
    }
    let finding = findings(&place.path().join("healthy-single-member"), "cp1.log README.md").remove(0);
    assert_eq!(
        finding["summary"],
        "Cannot tell: there is too little input to judge the cluster's health. Could not fully parse README.md"
    );
}

#[test]
fn collected_status_shows_an_alarm_that_is_not_logged() {
    let place = Workplace::new();
    let status = r#"{"time":"2026-03-02T01:02:03Z","members":[{"member":"m1","member_id":"a1","alarms":["NOSPACE"]}]}"#;
    fs::write(place.path().join("status.jsonl"), status).unwrap();
    assert_eq!(answers(place.path(), "."), ["- quota_reached likely"]);
}

#[test]
fn left_over_members_are_reported() {
    let place = Workplace::new();
    let rows = ["a1", "b2"].map(|id| format!("{id}, started, m1, http://192.0.2.1:2380, http://192.0.2.1:2379\n"));
    fs::write(place.path().join("members"), rows.concat()).unwrap();
    assert_eq!(answers(place.path(), "."), ["- membership_mismatch possible"]);
}

#[test]
fn warning_before_a_successful_start_is_no_failure() {
    let place = Workplace::new();
    let warning = "2026-03-02 01:02:03.000000 W | embed: expected IP in URL for binding (http://m1:2380)\n";
    let ready = "2026-03-02 01:02:04.000000 I | embed: ready to serve client requests\n";
    for (rest, answer) in [("", "- listen_address possible"), (ready, "- none possible")] {
        fs::write(place.path().join("log"), [warning, rest].concat()).unwrap();
        assert_eq!(answers(place.path(), "log"), [answer]);
    }
}

#[test]
fn incomplete_input_gets_no_all_clear() {
    let place = unpack("failures");
    let folder = place.path().join("3.4");
    let page = fs::read_to_string(folder.join("lost-quorum-metrics/m1.metrics")).unwrap();
    for (name, content) in [
        ("cut", page.split("etcd_grpc_proxy").next().unwrap()),
        ("no-leader", "http://m1:2379, a1, 3.3.9, 37 kB, false, 2, 18"),
        ("new-error", "http://m1:2379, a1, 3.5.9, 37 kB, true, false, 2, 18, 18, etcdserver: something new"),
        ("healthy/m3.log.1.bz2", "BZh91AY&SY"),
    ] {
        fs::write(folder.join(name), content).unwrap();
    }
    for input in ["cut", "no-leader", "new-error", "healthy", "quota-simple/health.txt"] {
        assert_eq!(answers(&folder, input), ["- unknown possible"], "{input}");
    }
}

#[test]
fn rejected_certificate_comes_before_the_join_that_it_prevented() {
    let place = Workplace::new();
    let log = "2026-03-02 01:02:03.000000 W | etcdserver: could not get cluster response from https://m2:2380: \
               Get https://m2:2380/members: remote error: tls: bad certificate\n\
               2026-03-02 01:02:03.100000 C | etcdmain: cannot fetch cluster info from peer urls\n";
    fs::write(place.path().join("log"), log).unwrap();
    assert_eq!(answers(place.path(), "log")[0], "- certificate_rejected likely");
}

/// Writes a dump of Prometheus in which each series has a sample every 15 s.
fn write_series(place: &Workplace, series: &[(&str, &str, &[u32])]) {
    let mut dump = String::new();
    for (name, labels, values) in series {
        for (index, value) in values.iter().enumerate() {
            dump += &format!("{name}{{instance=\"m1\"{labels}}} {value} {}\n", 1_772_413_200 + 15 * index);
        }
    }
    fs::write(place.path().join("dump"), dump).unwrap();
}

#[test]
fn disarmed_alarm_is_reported_with_its_time() {
    let place = Workplace::new();
    write_series(
        &place,
        &[
            ("etcd_server_has_leader", "", &[1, 1, 1, 1]),
            ("etcd_debugging_server_alarms", r#",alarm_type="NOSPACE""#, &[0, 16, 16, 15]),
        ],
    );
    let finding = findings(place.path(), "dump").remove(0);
    insta::assert_snapshot!(finding["time"], @r#""2026-03-02 01:00:15 to 01:00:30 UTC (15 s)""#);
    assert_eq!(finding["is_over"], true);
    assert!(!finding["next_step"].as_str().unwrap().contains("compact"), "{finding}");
}

#[test]
fn earlier_finding_does_not_hide_that_a_member_stopped_responding() {
    let place = Workplace::new();
    write_series(
        &place,
        &[
            ("etcd_server_has_leader", "", &[1, 1, 1, 1]),
            ("process_start_time_seconds", "", &[1_772_000_000, 1_772_413_210, 1_772_413_210, 1_772_413_210]),
            ("up", "", &[1, 1, 1, 1, 0, 0]),
        ],
    );
    assert_eq!(
        answers(place.path(), "dump"),
        ["m1 member_unreachable possible", "m1 restart possible", "- unknown possible"]
    );
}

#[test]
fn heavy_traffic_without_slow_requests_gets_no_all_clear() {
    let place = Workplace::new();
    for (sent, answer) in [
        ([100_000, 200_000, 300_000], "- none possible"),
        ([100_000, 200_000, 900_000_000], "m1 unknown possible"),
        ([0, 900_000_000, 1_800_000_000], "m1 unknown possible"),
    ] {
        write_series(
            &place,
            &[
                ("etcd_server_has_leader", "", &[1, 1, 1]),
                ("etcd_server_slow_apply_total", "", &[0, 0, 0]),
                ("etcd_network_client_grpc_sent_bytes_total", "", &sent),
            ],
        );
        assert_eq!(answers(place.path(), "dump"), [answer]);
    }
}

#[test]
fn member_that_stays_unreachable_may_be_down_or_have_another_address() {
    let place = unpack("recorded");
    let log = "loss1-follower/etcd2.log";
    assert_eq!(answers(place.path(), log)[0], "ee926666d65d923 member_unreachable possible");
    let text = flowing_text(place.path(), log);
    assert!(text.contains("was down, frozen or cut off") && text.contains("now has another address"), "{text}");
}
