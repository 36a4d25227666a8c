//! What is printed, and in which order, when the input has several things to say.

use std::fs;

use end_to_end::Workplace;

use super::{answers, findings, flowing_text, unpack};

/// Words of the advice that can lose data.
const DESTRUCTIVE: [&str; 3] = ["#replace-member", "#restoring-a-cluster", "etcdctl compact"];

/// Inputs of weighing.tar.zst, all their answers, and words that their README asks for.
const INCIDENTS: [(&str, &[&str], &str); 16] = [
    (
        "disarmed-alarm",
        &["- quota_reached possible", "b71f75320dc06a6c disk possible"],
        "Whether the alarm is still active",
    ),
    (
        "distribution-messages-not-read/k3s.log",
        &["- membership_mismatch likely"],
        "has 192.0.2.1, but the host has 192.0.2.77",
    ),
    (
        "distribution-messages-not-read/kubeadm-join.log",
        &["- stuck_learner possible"],
        "a learner that is not promoted",
    ),
    ("distribution-messages-not-read/talos-members.txt", &["cp2 stuck_learner possible"], "cp2 is a learner"),
    ("docker-large-lease", &["- expensive_requests possible"], "one lease revocation took up to 11 s"),
    ("etcdctl-numbers-ignored", &["- leader_changes possible"], "the leader, term 9400"),
    ("false-member-state/alive-after-stop.log", &["cp1 restart likely"], "cp1: running when last seen"),
    ("false-member-state/rke2", &["- none possible"], "running when last seen, leader, etcd 3.5.16, 0 restarts"),
    ("healthy-not-confirmed", &["- none possible"], "All members were healthy at that moment"),
    (
        "journald-flapping-link",
        &["1c70f9bbb41018f3 network possible"],
        "4 times in 141 s, and was the leader each time",
    ),
    (
        "later-failure-hides-earlier-error",
        &["cp1 damaged_data likely", "- stuck_learner possible"],
        "vanished while it was running",
    ),
    (
        "quorum-claimed-after-recovery",
        &["- none possible", "- quorum_lost likely"],
        "cp2 joined the cluster, which had no leader until it had started (now over)",
    ),
    ("reshaped-lines/wrapped.log", &["- unknown possible"], "taking up to 9.5 s"),
    ("strangers", &["- cluster_id_mismatch likely"], "Members of another cluster keep connecting to a1"),
    ("symptom-outranks-cause", &["cp1 configuration likely"], "status=1/FAILURE"),
    ("two-pages-write-stall", &["6e2d0a55c3b7e914 disk possible"], "22 of them over 512 ms"),
];

#[test]
fn each_incident_gets_what_its_readme_asks_and_no_destructive_advice() {
    let place = unpack("weighing");
    for (input, expected_answers, words) in INCIDENTS {
        assert_eq!(answers(place.path(), input), expected_answers, "{input}");
        let text = flowing_text(place.path(), input);
        assert!(text.contains(words) && !DESTRUCTIVE.iter().any(|words| text.contains(words)), "{input}: {text}");
        assert!(text.matches("recorder collect --endpoints").count() <= 1, "{input}: {text}");
    }
    assert_eq!(answers(place.path(), "reshaped-lines/renamed.log"), ["- damaged_data likely"]);
    assert_eq!(flowing_text(place.path(), "strangers").matches("; no metrics").count(), 3, "strangers are no members");
}

/// Returns a line of the member a1 at a second after 10:00.
fn line(second: u32, level: &str, fields: &str) -> String {
    let time = format!("2025-03-04T{:02}:{:02}:{:02}Z", 10 + second / 3600, second / 60 % 60, second % 60);
    format!(
        "{{\"level\":\"{level}\",\"ts\":\"{time}\",\"caller\":\"etcdserver/a.go:1\",\"local-member-id\":\"a1\",{fields}}}\n"
    )
}

fn place_with(content: &str) -> Workplace {
    let place = Workplace::new();
    fs::write(place.path().join("input"), content).unwrap();
    place
}

const READY: &str = r#""msg":"ready to serve client requests""#;
const DAMAGED: &str = r#""msg":"failed to open","error":"walpb: crc mismatch""#;

#[test]
fn repair_is_withheld_once_the_member_has_served_again() {
    let exit = line(0, "fatal", DAMAGED);
    for (later, has_repair, is_over) in [
        (String::new(), true, false),
        (line(60, "info", READY), false, false),
        (line(4000, "info", READY), false, true),
    ] {
        let finding = findings(place_with(&(exit.clone() + &later)).path(), "input").remove(0);
        assert_eq!(finding["next_step"].as_str().unwrap().contains(DESTRUCTIVE[0]), has_repair, "{finding}");
        assert_eq!(finding["is_over"], is_over, "{finding}");
    }
}

#[test]
fn later_failure_hides_no_earlier_error() {
    let log = line(0, "error", r#""msg":"something new went wrong""#) + &line(500, "fatal", DAMAGED);
    let place = place_with(&log);
    assert_eq!(answers(place.path(), "input"), ["a1 damaged_data likely", "- unknown possible"]);
    assert!(flowing_text(place.path(), "input").contains(r#"the unrecognized error "something new went wrong""#));
}

#[test]
fn large_unexplained_episode_comes_before_a_small_explained_one() {
    let sync = line(0, "warn", r#""msg":"slow fdatasync","took":"1.1s""#);
    let slow_read = r#""msg":"apply request took too long","took":"3s","prefix":"read-only range ""#;
    for (reads, first) in [(3, "a1 disk possible"), (100, "- unknown possible")] {
        let log = sync.clone() + &String::from_iter((0..reads).map(|read| line(3000 + read, "warn", slow_read)));
        assert_eq!(answers(place_with(&log).path(), "input")[0], first);
    }
}

#[test]
fn duration_that_was_not_read_is_not_printed() {
    for message in ["slow fdatasync", "apply request took too long"] {
        let text = flowing_text(place_with(&line(0, "warn", &format!("\"msg\":\"{message}\""))).path(), "input");
        assert!(!text.contains("0.0 ms"), "{text}");
    }
}

#[test]
fn every_number_of_a_status_counts() {
    let leader = "http://m1:2379, a1, 3.5.9, 20 MB, true, false, 7, 90000, 90000, \n";
    for (other, answer) in [
        ("20 MB, false, false, 7, 90002, 90001, ", "- none possible"),
        ("20 MB, true, false, 7, 12, 12, ", "- cluster_id_mismatch possible"),
        ("20 MB, false, false, 5, 90000, 90000, ", "- leader_changes possible"),
        ("20 MB, false, false, 7, 90000, 70000, ", "m2:2379 unknown possible"),
        ("20 MB, false, true, 7, 12, 12, ", "m2:2379 stuck_learner possible"),
        ("900 MB, false, false, 7, 90000, 90000, ", "- unknown possible"),
        ("2.0 GB, false, false, 7, 90000, 90000, ", "- quota_nearly_reached possible"),
        ("20 MB, false, false, 7, 90000, 90000, etcdserver: no leader", "m2:2379 network possible"),
    ] {
        let place = place_with(&format!("{leader}http://m2:2379, b2, 3.5.9, {other}\n"));
        assert_eq!(answers(place.path(), "input"), [answer], "{other}");
    }
}

#[test]
fn clock_difference_is_uncertain_while_probes_fail() {
    let drift = line(0, "warn", r#""msg":"prober found high clock drift","remote-peer-id":"b2","clock-drift":"89s""#);
    let failed =
        line(0, "warn", r#""msg":"prober detected unhealthy status","remote-peer-id":"b2","error":"i/o timeout""#);
    assert_eq!(answers(place_with(&drift).path(), "input")[0], "b2 clock_drift likely");
    assert!(answers(place_with(&(drift + &failed)).path(), "input").contains(&"b2 clock_drift possible".to_owned()));
}

#[test]
fn members_with_the_same_instance_stay_apart() {
    let mut dump = String::new();
    for (node, sync_s) in [(1, 0.001), (2, 0.2), (3, 0.001)] {
        let labels = format!(r#"job="etcd",instance="127.0.0.1:2381",node="cp{node}""#);
        for scrape in 0..4_u32 {
            let time_s = 1_772_413_000 + 15 * scrape;
            let syncs = f64::from(50 * scrape);
            dump += &format!("etcd_server_id{{{labels},server_id=\"a{node}\"}} 1 {time_s}\n");
            for (part, value) in [("count", syncs), ("sum", syncs * sync_s)] {
                dump += &format!("etcd_disk_wal_fsync_duration_seconds_{part}{{{labels}}} {value} {time_s}\n");
            }
        }
    }
    assert_eq!(answers(place_with(&dump).path(), "input"), ["cp2 disk possible"]);
}

#[test]
fn peers_get_their_names_from_the_initial_cluster() {
    let log = line(
        0,
        "info",
        r#""msg":"starting an etcd server","initial-cluster":"cp1=https://192.0.2.1:2380,cp2=https://192.0.2.2:2380""#,
    ) + &line(
        1,
        "info",
        r#""msg":"added member","added-peer-id":"b2","added-peer-peer-urls":["https://192.0.2.2:2380"]"#,
    );
    assert!(flowing_text(place_with(&log).path(), "input").contains(" cp2: state unknown"));
}

#[test]
fn misleading_inputs_get_true_statements() {
    let place = unpack("misleading");
    for (input, cause, words) in [
        ("first-start-called-trouble", "none", "Nothing wrong"),
        ("member-was-never-added", "membership_mismatch", "Next If this member is not in etcdctl member list"),
        ("quorum-claimed-for-isolated-member", "network", "had no leader, but c3c3c3c3c3c3c3c3"),
        ("quorum-claimed-for-isolated-member/db1.log", "quorum_lost", "Whether only"),
        ("rejected-joiner-blames-its-peers", "certificate_name", "the rejected certificate above"),
        ("rejected-joiner-blames-its-peers/new.log", "member_unreachable", "unreachable, or rejected it"),
        ("stalls-are-counted-not-weighed/stalled.metrics", "disk", "counted 25 slow requests"),
        ("stalls-are-counted-not-weighed/steady.metrics", "none", "30 of them over 128 ms"),
    ] {
        let text = flowing_text(place.path(), input);
        assert!(findings(place.path(), input)[0]["cause"] == cause && text.contains(words), "{input}: {text}");
    }
    let text = flowing_text(place.path(), "quorum-claimed-for-isolated-member");
    assert_eq!(
        (text.matches("; no metrics").count(), text.matches("running when last seen").count()),
        (3, 2),
        "{text}"
    );

    let unreadable = place.path().join("first-start-called-trouble/m3.log");
    for content in [Some("in another format\n"), Some(""), None] {
        match content {
            Some(content) => fs::write(&unreadable, content).unwrap(),
            None => std::os::unix::fs::symlink("rotated-away.log", &unreadable).unwrap(),
        }
        let finding = findings(place.path(), "first-start-called-trouble")[0].clone();
        let summary = finding["summary"].as_str().unwrap();
        let reason = if content.is_some() { "nothing was read from" } else { "Could not fully parse" };
        let names_file = summary.contains(&format!("{reason} first-start-called-trouble/m3.log"));
        assert!(summary.starts_with("Cannot tell: ") && names_file, "{content:?}: {summary}");
        assert_eq!(finding["cause"], "unknown");
        fs::remove_file(&unreadable).unwrap();
    }
}

#[test]
fn the_evidence_of_one_episode_gives_the_total() {
    let place = Workplace::new();
    let log = [10, 15, 600, 1200, 1800].map(|second| line(second, "warn", r#""msg":"slow fdatasync","took":"2s""#));
    fs::write(place.path().join("a1.log"), log.join("\n")).unwrap();
    let text = flowing_text(place.path(), "a1.log");
    assert!(
        text.contains("Worst episode: ") && text.contains("2 WAL syncs of more than 1 s (5 in its whole log)"),
        "{text}"
    );
}
