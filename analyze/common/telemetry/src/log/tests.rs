use proptest::prelude::*;

use super::*;

const JSON: &str = r#"{"level":"warn","ts":"2026-03-02T01:02:03.456789Z","caller":"wal/wal.go:846","msg":"slow fdatasync","took":"1.52s","expected-duration":"1s"}"#;
const CONSOLE: &str = "2026-03-02T01:02:03.456789Z\twarn\twal/wal.go:846\tslow fdatasync\t{\"took\": \"1.52s\"}";
const CAPNSLOG: &str = "2026-03-02 01:02:03.456789 W | wal: sync duration of 1.52s, expected less than 1s";
const TIME_NS: i64 = 1_772_413_323_456_789_000;

fn unquote(text: &str) -> String {
    unpack(text).map_or_else(|| super::unquote(text).into_owned(), |lines| lines.concat())
}

fn event(line: &str) -> Event {
    Line::parse(&unquote(line)).and_then(|line| line.event).unwrap_or_else(|| panic!("no event in {line}"))
}

/// Returns a line in each wrapper, with the origin that the wrapper names.
fn wrapped(line: &str) -> Vec<(String, Option<&'static str>)> {
    let time = "2026-03-02T01:02:03.456789000Z";
    let quoted = serde_json::to_string(&format!("{line}\n")).unwrap();
    vec![
        (format!("{line}\r"), None),
        (format!("Mar 02 01:02:04 cp1 etcd[812]: {line}"), Some("cp1")),
        (format!("Mar 02 01:02:04 <host> etcd[812]: {line}"), None),
        (format!("Mar 02 01:02:04 *** k3s[640]: {line}"), None),
        (format!("Mar 02 01:02:04 [REDACTED] etcd: {line}"), None),
        (format!("Mar 02 01:02:04 <my host> etcd[812]: {line}"), None),
        (format!("Mar 02 01:02:04  etcd[812]: {line}"), None),
        (format!("Mar  2 01:02:04 cp1 k3s[640]: {line}"), Some("cp1")),
        (format!("2026-03-02T03:02:03.456789+02:00 cp1 etcd: {line}"), Some("cp1")),
        (format!("{time} {line}"), None),
        (format!("[pod/etcd-cp1/etcd] {time} {line}"), Some("etcd-cp1")),
        (format!("{time} stderr F {line}"), None),
        (format!(r#"{{"log":{quoted},"stream":"stderr","time":"{time}"}}"#), None),
        (format!(r#"{{"_PID":"8","MESSAGE":{quoted},"_HOSTNAME":"cp1"}}"#), Some("cp1")),
        (format!("192.0.2.11: {line}"), Some("192.0.2.11")),
        (format!("2026-03-02 01:02:04.000\t{line}"), None),
        (format!("<30>1 [any prefix] \u{1b}[31m{line}\u{1b}[0m"), None),
        (format!(r#"{{"a":[{{"labels":{{"pod":"cp1"}},"b":[["17",{quoted}]]}}]}}"#), Some("cp1")),
        (format!("etcd-1  | {line}"), Some("etcd-1")),
        (format!("\"node-c journal: {}\"", line.replace('"', "\"\"")), Some("node-c")),
        (format!("17,info,\"{}\"", line.replace('"', "\"\"")), None),
        (format!("\"Mar 2, 2026\",\"{}\",\"checked\",", line.replace('"', "\"\"")), None),
        (format!("17;\"{}\";info", line.replace('"', "\"\"")), None),
    ]
}

#[test]
fn reads_every_format_in_every_wrapper() {
    for (text, origin) in [JSON, CONSOLE, CAPNSLOG].into_iter().flat_map(wrapped) {
        assert_eq!((event(&text).kind, event(&text).took_ns), (EventKind::SlowSync, Some(1_520_000_000)), "{text}");
        let unquoted = unquote(&text);
        let line = Line::parse(&unquoted).unwrap();
        assert_eq!((line.origin, line.time.unwrap().unix_ns), (origin, TIME_NS), "{text}");
    }
}

#[test]
fn bare_message_needs_etcd_as_the_program() {
    let text = "Mar 02 01:02:03 cp1 etcd[812]: sync duration of 1.52s, expected less than 1s";
    assert_eq!(Line::parse(text).unwrap().time.unwrap().clock, Clock::WithoutYear);
    assert_eq!(event(text).took_ns, Some(1_520_000_000));
    assert_eq!(Line::parse(&text.replace("etcd[", "influxd[")), None);
}

#[test]
fn ignores_lines_of_other_programs() {
    for text in [
        r#"{"level":"info","ts":"2026-03-02T01:02:03Z","caller":"controller/main.go:7","msg":"starting manager"}"#,
        r#"{"level":"warn","ts":"2026-03-02T01:02:03Z","logger":"etcd-client","caller":"v3rpc/x.go:1","msg":"retrying"}"#,
        "E0311 04:17:19.302114    4412 leaderelection.go:325] slow fdatasync",
        "slow fdatasync",
    ] {
        assert_eq!(Line::parse(text), None, "{text}");
    }
}

#[test]
fn heartbeat_gap_includes_the_expected_duration() {
    for text in [
        r#"{"msg":"leader failed to send out heartbeat on time; took too long","to":"423b42ce2ce66e49","expected-duration":"200ms","exceeded-duration":"7.8s"}"#,
        "2026-11-23 00:21:53.986748 W | etcdserver: failed to send out heartbeat on time (exceeded the 100ms timeout for 7.8s, to 423b42ce2ce66e49)",
    ] {
        assert_eq!((event(text).took_ns, event(text).peer), (Some(8_000_000_000), Some(0x423b_42ce_2ce6_6e49)));
    }
}

#[test]
fn trace_has_its_longest_step() {
    let text = r#"{"msg":"trace[7] range","detail":"{range_begin:\"]; }","duration":"310ms","steps":["trace[7] 'agreement among raft nodes before linearized reading'  (duration: 99ms)","trace[7] 'range keys from bolt db'  (duration: 0.21s)"],"step_count":2}"#;
    assert_eq!((event(text).took_ns, event(text).step), (Some(310_000_000), Some(Step::Values)));
}

#[test]
fn reads_identities() {
    let identity = |text| Line::parse(text).unwrap().identity;
    let probe = r#"{"msg":"prober detected unhealthy status","local-member-id":"a1","remote-peer-id":"b2","error":"dial tcp [2001:db8::1]:2380: i/o timeout"}"#;
    assert_eq!((identity(probe).id, identity(probe).peer), (Some(0xa1), Some((0xb2, "2001:db8::1"))));
    assert_eq!(identity(r#"{"msg":"starting an etcd server","name":"cp1"}"#).name, Some("cp1"));
    let start =
        identity("2026-11-23 00:21:23.174258 I | etcdserver: restarting member a1 in cluster c3 at commit index 5");
    assert_eq!((start.id, start.cluster), (Some(0xa1), Some(0xc3)));
    assert_eq!(identity("raft2026/11/23 00:21:41 INFO: raft.node: a1 lost leader b2 at term 4").id, Some(0xa1));
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn cut_line_has_no_wrong_numbers(format in 0..3_usize, wrapper in 0..18_usize, length in 0..260_usize) {
        let (text, _) = wrapped([JSON, CONSOLE, CAPNSLOG][format]).swap_remove(wrapper);
        let cut = unquote(&text[..length.min(text.len())]);
        if let Some(event) = Line::parse(&cut).and_then(|line| line.event) {
            prop_assert_eq!(event.kind, EventKind::SlowSync);
            prop_assert!(event.took_ns.is_none_or(|took_ns| took_ns == 1_520_000_000));
        }
    }

    #[test]
    fn keys_do_not_change_the_event(key in r#"(slow fdatasync| lost leader |> authenticate:<| took too long \(9s\)|size:7|[",:{}\\é ]){0,5}"#) {
        let request = format!("header:<ID:1 > put:<key:{key:?} >");
        let quoted = serde_json::to_string(&request).unwrap();
        for text in [
            format!(r#"{{"msg":"apply request took too long","took":"120ms","prefix":"","request":{quoted},"response":"size:5"}}"#),
            format!(r#"2026-11-23 00:26:01.406410 W | etcdserver: request {quoted} with result "size:5" took too long (120ms) to execute"#),
        ] {
            let event = event(&text);
            prop_assert_eq!((event.kind, event.took_ns, event.bytes), (EventKind::SlowApply, Some(120_000_000), Some(5)));
        }
    }

    #[test]
    fn keys_are_no_failures(key in "(NOSPACE|crc mismatch|err is |panic: |x509: |[\" ]){1,4}") {
        let quoted = serde_json::to_string(&format!("put:<key:{key:?} >")).unwrap();
        for text in [
            format!(r#"{{"level":"warn","caller":"etcdserver/util.go:1","msg":"failed to apply request","request":{quoted},"error":"lease not found"}}"#),
            format!("2026-11-23 00:26:01.406410 W | etcdserver: failed to apply request {quoted} took (2µs) to execute, err is lease not found"),
        ] {
            prop_assert_eq!(Line::parse(&text).unwrap().problem, None);
        }
    }

    #[test]
    fn damaged_line_does_not_panic(format in 0..3_usize, wrapper in 0..18_usize, position in 0..200_usize, junk in r#"[é\\"\[\]{}:|\t ,]{1,4}"#) {
        let (mut text, _) = wrapped([JSON, CONSOLE, CAPNSLOG][format]).swap_remove(wrapper);
        text.insert_str(position.min(text.len()), &junk);
        Line::parse(&unquote(&text));
    }
}

#[test]
fn settings_are_read_from_the_lines_of_a_start() {
    let expected =
        Settings { version: Some([3, 5, 9]), heartbeat_ns: Some(250_000_000), election_ns: Some(2_500_000_000) };
    let json = r#"{"caller":"embed/etcd.go:309","msg":"starting an etcd server","etcd-version":"3.5.9","heartbeat-interval":"250ms","election-timeout":"2.5s"}"#;
    assert_eq!(Line::parse(json).unwrap().settings, expected);
    let lines = ["etcdmain: etcd Version: 3.5.9", "etcdserver: heartbeat = 250ms", "etcdserver: election = 2500ms"];
    let each = lines.map(|line| Line::parse(&format!("2026-01-02 03:04:05.000000 I | {line}")).unwrap().settings);
    assert_eq!(each.into_iter().reduce(Settings::or), Some(expected));
}

#[test]
fn reads_clipped_lines_and_dates_in_other_languages() {
    for text in [&JSON[53..], "3月 02 01:02:03 cp1 etcd[8]: sync duration of 1.52s, expected less than 1s"] {
        assert_eq!(event(text).took_ns, Some(1_520_000_000), "{text}");
    }
}

#[test]
fn url_of_a_health_check_is_no_alarm() {
    assert_eq!(Entry::parse("Liveness: http-get https://127.0.0.1:2379/health?exclude=NOSPACE"), None);
}

#[test]
fn reads_records_with_other_keys() {
    for text in [
        r#"{"severity":"WARNING","@timestamp":"2026-03-02T01:02:03.456789Z","body":"slow fdatasync","took":"1.52s"}"#,
        r#"level=warn time=2026-03-02T01:02:03.456789Z caller=wal/wal.go:846 msg="slow fdatasync" took=1.52s"#,
    ] {
        assert_eq!(event(text).took_ns, Some(1_520_000_000), "{text}");
        assert_eq!(Line::parse(&unquote(text)).unwrap().time.unwrap().unix_ns, TIME_NS, "{text}");
    }
}

fn quote(text: &str) -> Option<String> {
    let (Entry::Member(line) | Entry::Unconfirmed(line)) = Entry::parse(text)? else { return None };
    line.quote
}

#[test]
fn quotes_unrecognized_errors() {
    for (text, expected) in [
        (
            r#"{"level":"error","caller":"wal/a.go:1","msg":"failed to do it","error":"wal: new error"}"#,
            "failed to do it: wal: new error",
        ),
        ("panic: runtime error: index out of range [7] with length 3", "panic: runtime error: index out of range ..."),
        (
            "2026-03-02 01:02:03.456789 E | etcdserver: cannot monitor file descriptor usage (open)",
            "cannot monitor file descriptor usage ...",
        ),
    ] {
        assert_eq!(quote(text).as_deref(), Some(expected));
    }
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn quotes_have_no_data(secret in "qq[a-zA-Z0-9/._-]{1,12}") {
        for text in [
            format!(r#"{{"level":"error","caller":"auth/a.go:1","msg":"new failure","user-name":"{secret}","error":"bad {secret}"}}"#),
            format!(r#"{{"level":"error","caller":"mvcc/a.go:1","msg":"new failure","error":"mvcc: bad key {secret}"}}"#),
            format!("2026-03-02 01:02:03.456789 E | auth: cannot find {secret}"),
            format!("2026-03-02 01:02:03.456789 E | etcdserver: cannot look up user {secret}"),
            format!("2026-03-02 01:02:03.456789 E | mvcc: cannot store {secret:?}"),
            format!("panic: cannot decode: {secret}"),
        ] {
            prop_assert!(!quote(&text).unwrap_or_default().contains("qq"), "{}", text);
        }
    }
}
