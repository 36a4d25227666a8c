//! Input that is damaged, mixed or of something else gives the same answer, a weaker one, or a clear message.

use std::fs;
use std::process::Command;

use end_to_end::{Workplace, run};

use super::{answers, diagnose, findings, sample};

const DISK: &str = "server-a disk likely";

fn k3s_log() -> String {
    fs::read_to_string(sample("k3s-slow-disk/k3s.journal.log")).unwrap()
}

fn place_with<T: AsRef<[u8]>>(files: &[(&str, T)]) -> Workplace {
    let place = Workplace::new();
    for (name, content) in files {
        fs::write(place.path().join(name), content).unwrap();
    }
    place
}

/// Returns a page whose syncs took `sum_s` in total, with `suffix` after each value.
fn page(id: &str, peer: &str, syncs: u32, sum_s: f64, suffix: &str) -> String {
    [
        format!("etcd_disk_wal_fsync_duration_seconds_sum {sum_s}"),
        format!("etcd_disk_wal_fsync_duration_seconds_count {syncs}"),
        format!("etcd_network_peer_round_trip_time_seconds_count{{To=\"{peer}\"}} 0"),
        "etcd_server_slow_apply_total 0".to_owned(),
        format!("etcd_server_id{{server_id=\"{id}\"}} 1"),
    ]
    .map(|line| format!("{line}{suffix}\n"))
    .concat()
}

#[test]
fn encodings_junk_and_long_lines_do_not_change_the_answer() {
    let log = k3s_log();
    let utf16: Vec<u8> =
        format!("\u{feff}{}", log.replace('\n', "\r\n")).encode_utf16().flat_map(u16::to_le_bytes).collect();
    let junk: Vec<u8> = (0..50_000_u32).map(|number| (number.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
    let place = place_with(&[
        ("utf16", utf16),
        ("bom", format!("\u{feff}{log}").into_bytes()),
        ("junk", [&junk[..], b"\n\0\0\0", log.as_bytes(), &junk[..]].concat()),
        ("long", format!("{{\"level\":\"{}\n{log}", "x".repeat(3 << 20)).into_bytes()),
        ("packed", log.clone().into_bytes()),
        ("copy", log.into_bytes()),
    ]);
    run(Command::new("gzip").arg(place.path().join("packed"))).expect_code(0);
    for paths in ["utf16", "bom", "junk", "long", "packed.gz", "copy bom"] {
        assert_eq!(answers(place.path(), paths), [DISK], "{paths}");
        let evidence = findings(place.path(), paths)[0]["evidence"][0]["text"].take();
        assert_eq!(evidence, "server-a logged 1 WAL sync of more than 1 s; the longest took 7.8 s", "{paths}");
    }
}

#[test]
fn cut_gzip_file_is_read_up_to_the_cut_and_named() {
    let filler: String = (0..20_000).map(|number| format!("line {number}\n")).collect();
    let place = place_with(&[("log", k3s_log() + &filler)]);
    run(Command::new("gzip").arg(place.path().join("log"))).expect_code(0);
    let packed = fs::read(place.path().join("log.gz")).unwrap();
    fs::write(place.path().join("log.gz"), &packed[..packed.len() / 2]).unwrap();
    assert_eq!(answers(place.path(), "log.gz"), [DISK]);
    assert!(diagnose(place.path(), "log.gz").stdout.contains("log.gz could only be read in part"));
}

#[test]
fn timestamps_without_a_zone_lower_the_confidence() {
    let local = "2025-03-11 04:17:15.000000 I | etcdserver: name = server-b\n";
    let place = place_with(&[("a.log", k3s_log()), ("b.log", local.to_owned())]);
    assert_eq!(answers(place.path(), "."), ["server-a disk possible"]);
    assert!(diagnose(place.path(), ".").stdout.contains("Some timestamps have no time zone"));
}

#[test]
fn lines_of_several_members_without_names_blame_none() {
    let line = |id: &str| {
        format!(r#"{{"ts":"2025-03-11T02:17:00Z","caller":"etcdserver/a.go:1","msg":"x","local-member-id":"{id}"}}"#)
    };
    let bare: Vec<_> = k3s_log().lines().filter_map(|line| Some(line[line.find('{')?..].to_owned())).collect();
    let place = place_with(&[("all.log", [line("a1"), line("b2"), bare.join("\n")].join("\n"))]);
    assert_eq!(answers(place.path(), "."), ["- disk possible"]);
}

#[test]
fn two_clusters_are_refused() {
    let line = |id: &str| {
        format!(r#"{{"ts":"2025-03-11T02:17:00Z","caller":"etcdserver/a.go:1","msg":"x","cluster-id":"{id}"}}"#)
    };
    let pages = [page("a1", "a2", 1, 0.1, ""), page("b1", "b2", 1, 0.1, "")];
    let place = place_with(&[
        ("a.log", &line("c1")),
        ("b.log", &line("c2")),
        ("a.metrics", &pages[0]),
        ("b.metrics", &pages[1]),
    ]);
    for kind in ["log", "metrics"] {
        let refused = diagnose(place.path(), &format!("a.{kind} b.{kind}")).expect_code(2).stderr;
        assert!(refused.contains(&format!("a.{kind} and b.{kind} belong to different clusters")), "{refused}");
    }
}

#[test]
fn counters_that_a_restart_resets_are_no_slow_disk() {
    let series = |pages: [(u32, f64); 3]| -> String {
        let timed = pages.iter().zip(0..).map(|((syncs, sum_s), number)| {
            page("a1", "a2", *syncs, *sum_s, &format!(" {}", 1_772_413_000 + 15 * number))
        });
        timed.collect()
    };
    // As a difference, the second page would be 9 syncs of 10 s each.
    let place = place_with(&[
        ("reset", series([(90_000, 90.0), (9, 0.009), (1_009, 1.009)])),
        ("slow", series([(90_000, 90.0), (90_100, 95.0), (91_100, 96.0)])),
    ]);
    assert_eq!(answers(place.path(), "reset"), ["- none possible"]);
    assert_eq!(answers(place.path(), "slow"), ["a1 disk possible"]);
}

#[test]
fn pages_without_times_are_subtracted_in_either_order() {
    let place = place_with(&[("1", page("a1", "a2", 90_100, 95.0, "")), ("2", page("a1", "a2", 90_000, 90.0, ""))]);
    assert_eq!(answers(place.path(), "1"), ["- none possible"]);
    let evidence = findings(place.path(), "1 2")[0]["evidence"][0]["text"].take();
    assert_eq!(evidence, "a1 (1), between two scrapes: 100 WAL syncs took 50 ms on average");
}

#[test]
fn other_files_and_wrong_paths_get_one_message() {
    let quantiles = r#"{"status":"success","data":{"resultType":"matrix","result":[{"metric":{"instance":"a"},"values":[[1,"2"]]}]}}"#;
    let place = place_with(&[
        ("nginx.log", "192.0.2.1 - - [11/Mar/2025:04:17:08 +0200] \"GET / HTTP/1.1\" 200 5\n"),
        ("node.metrics", "up 1\nprocess_cpu_seconds_total 7\n"),
        ("empty", ""),
        ("quantiles.json", quantiles),
        ("cut.json", &quantiles[..80]),
        ("logs.zip", "PK\u{3}\u{4}"),
        ("etcd.log", &k3s_log()),
    ]);
    let refusals = [
        ("nginx.log node.metrics empty", 3),
        ("quantiles.json", 3),
        ("cut.json", 3),
        ("logs.zip", 3),
        ("missing", 2),
        ("etcd.log --html etcd.log", 2),
        ("etcd.log --svg missing/a.svg", 1),
    ];
    let messages = refusals.map(|(arguments, code)| diagnose(place.path(), arguments).expect_code(code).stderr);
    insta::assert_snapshot!(messages.concat());
    assert_eq!(fs::read_to_string(place.path().join("etcd.log")).unwrap(), k3s_log());
}

#[test]
fn names_stay_text_in_pictures_and_pages() {
    let name = "<script>&\u{1b}.metrics";
    let place = place_with(&[(name, fs::read(sample("metrics-disk-tail/member.metrics")).unwrap())]);
    let text = diagnose(place.path(), &format!("{name} --svg a.svg --html a.html")).expect_code(0).stdout;
    assert!(!text.contains('\u{1b}'), "{text}");
    for file in ["a.svg", "a.html"] {
        let content = fs::read_to_string(place.path().join(file)).unwrap();
        assert!(content.contains("&lt;script&gt;&amp;?") && !content.contains("<script"), "{file}");
    }
}

#[test]
fn warnings_without_a_rule_are_not_called_nothing() {
    let started = r#"{"ts":"2025-03-11T02:17:00Z","caller":"embed/etcd.go:1","msg":"starting an etcd server"}"#;
    for fields in [
        r#""msg":"apply request took too long","took":"3s","prefix":"read-only range ","request":"key"#,
        r#""msg":"trace[7] linearizableReadLoop","duration":"400ms"}"#,
        r#""msg":"prober found high clock drift","remote-peer-id":"b2"}"#,
    ] {
        let place = place_with(&[("log", format!("{started}\n{{\"ts\":\"2025-03-11T02:17:05Z\",{fields}\n"))]);
        assert_eq!(answers(place.path(), "log"), ["- unknown possible"], "{fields}");
        let finding = findings(place.path(), "log").remove(0);
        assert_eq!(finding["evidence"][0]["line"], 2, "{finding}");
        assert!(finding["against"].as_array().unwrap().is_empty(), "a cut line has no size: {finding}");
    }
}
