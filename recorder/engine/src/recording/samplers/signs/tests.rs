//! Lines as etcd 3.4.23 and 3.7.4 wrote them while members were stopped and continued, with all of their loggers.

use super::*;

fn known() -> Known {
    let member = |id: &str, name: &str| (telemetry::parse_id(id).unwrap(), name.to_owned());
    let members = vec![
        member("9e737febb6b99eee", "etcd0"),
        member("423b42ce2ce66e49", "etcd1"),
        member("230792f3a0d701ab", "etcd2"),
    ];
    Known { members, own: 0 }
}

fn check(line: &str, metric: &str, label: &str) {
    let sign = sign_of(line, &known()).unwrap_or_else(|| panic!("is no sign: {line}"));
    assert_eq!((sign.metric, sign.label.as_deref().unwrap_or_default()), (metric, label), "{line}");
}

#[test]
fn signs_are_found_in_lines_of_json() {
    for (line, metric, label) in [
        (
            r#"{"level":"warn","ts":"2026-11-23T00:21:13.006Z","caller":"wal/wal.go:808","msg":"slow fdatasync","took":"8.005335528s","expected-duration":"1s"}"#,
            sign::SLOW_FDATASYNC,
            "",
        ),
        (
            r#"{"level":"warn","ts":"2026-11-23T00:21:13.007Z","caller":"etcdserver/raft.go:440","msg":"leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk","to":"423b42ce2ce66e49","heartbeat-interval":"100ms","expected-duration":"200ms","exceeded-duration":"7.883173777s"}"#,
            sign::LATE_HEARTBEAT,
            "peer=etcd1",
        ),
        (
            r#"{"level":"warn","ts":"2026-11-23T00:25:37.329Z","caller":"etcdserver/util.go:167","msg":"apply request took too long","took":"500.721282ms","expected-duration":"100ms","prefix":"read-only range ","request":"key:\"\\000\" range_end:\"\\000\" ","response":"range_response_count:30 size:475"}"#,
            sign::SLOW_READ,
            "",
        ),
        (
            r#"{"level":"info","ts":"2026-11-23T00:25:22.368Z","caller":"traceutil/trace.go:152","msg":"trace[99826475] put","detail":"{key:a2; req_size:7; response_revision:6; }","duration":"495.46204ms","start":"2026-11-23T00:25:21.872Z","end":"2026-11-23T00:25:22.368Z","steps":["trace[99826475] 'process raft request'  (duration: 495.41135ms)"]}"#,
            sign::SLOW_REQUEST,
            "",
        ),
        (
            r#"{"level":"info","ts":"2026-11-23T00:25:37.328Z","caller":"traceutil/trace.go:152","msg":"trace[1405554105] linearizableReadLoop","detail":"{readStateIndex:96; appliedIndex:96; }","duration":"500.459009ms","start":"2026-11-23T00:25:36.828Z","end":"2026-11-23T00:25:37.328Z","steps":["trace[1405554105] 'read index received'  (duration: 500.453852ms)"]}"#,
            sign::SLOW_READ_INDEX,
            "",
        ),
        (
            r#"{"level":"warn","ts":"2026-11-23T00:25:41.612Z","caller":"etcdserver/v3_server.go:814","msg":"waiting for ReadIndex response took too long, retrying","sent-request-id":5986869425423139660,"retry-timeout":"500ms"}"#,
            sign::SLOW_READ_INDEX,
            "",
        ),
        (
            r#"{"level":"warn","ts":"2026-11-23T00:21:13.005Z","caller":"rafthttp/stream.go:436","msg":"lost TCP streaming connection with remote peer","stream-reader-type":"stream Message","local-member-id":"9e737febb6b99eee","remote-peer-id":"230792f3a0d701ab","error":"read tcp 127.0.0.1:55844->127.0.0.1:22384: i/o timeout"}"#,
            sign::PEER_LOST,
            "peer=etcd2",
        ),
        (
            r#"{"level":"warn","ts":"2026-11-23T00:20:49.430Z","caller":"rafthttp/probing_status.go:70","msg":"prober detected unhealthy status","round-tripper-name":"ROUND_TRIPPER_RAFT_MESSAGE","remote-peer-id":"230792f3a0d701ab","rtt":"0s"}"#,
            sign::PEER_UNHEALTHY,
            "peer=etcd2",
        ),
        (
            r#"{"level":"info","ts":"2026-11-23T00:20:54.930Z","caller":"raft/node.go:333","msg":"raft.node: 9e737febb6b99eee lost leader 230792f3a0d701ab at term 3"}"#,
            sign::LEADER_LOST,
            "leader=etcd2,term=3",
        ),
        (
            r#"{"level":"warn","ts":"2026-11-23T00:21:25.024Z","caller":"raft/raft.go:1017","msg":"9e737febb6b99eee stepped down to follower since quorum is not active"}"#,
            sign::LEADER_LOST,
            "",
        ),
        (
            r#"{"level":"info","ts":"2026-11-23T00:21:00.624Z","caller":"raft/raft.go:929","msg":"9e737febb6b99eee is starting a new election at term 3"}"#,
            sign::ELECTION,
            "term=3",
        ),
        (
            r#"{"level":"info","ts":"2026-11-23T00:20:44.629Z","caller":"raft/node.go:327","msg":"raft.node: 9e737febb6b99eee elected leader 230792f3a0d701ab at term 2"}"#,
            sign::LEADER_ELECTED,
            "leader=etcd2,term=2",
        ),
        (
            r#"{"level":"info","ts":"2026-11-23T00:21:13.008Z","caller":"raft/node.go:329","msg":"raft.node: 9e737febb6b99eee changed leader from 9e737febb6b99eee to 423b42ce2ce66e49 at term 5"}"#,
            sign::LEADER_ELECTED,
            "leader=etcd1,term=5",
        ),
    ] {
        check(line, metric, label);
    }
}

#[test]
fn signs_are_found_in_lines_of_text() {
    for (line, metric, label) in [
        (
            "2026-11-23 00:21:53.986562 W | wal: sync duration of 8.007832844s, expected less than 1s",
            sign::SLOW_FDATASYNC,
            "",
        ),
        (
            "2026-11-23 00:21:53.986748 W | etcdserver: failed to send out heartbeat on time (exceeded the 100ms timeout for 7.829583048s, to 423b42ce2ce66e49)",
            sign::LATE_HEARTBEAT,
            "peer=etcd1",
        ),
        (
            r#"2026-11-23 00:26:01.406410 W | etcdserver: read-only range request "key:\"\\000\" range_end:\"\\000\" " with result "range_response_count:20 size:315" took too long (506.614411ms) to execute"#,
            sign::SLOW_READ,
            "",
        ),
        (
            "2026-11-23 00:26:01.400075 W | etcdserver: waiting for ReadIndex response took too long, retrying (sent-request-id: 9783966861257244966, retry-timeout: 500ms)",
            sign::SLOW_READ_INDEX,
            "",
        ),
        (
            "2026-11-23 00:21:55.993372 W | rafthttp: lost the TCP streaming connection with peer 423b42ce2ce66e49 (stream Message reader)",
            sign::PEER_LOST,
            "peer=etcd1",
        ),
        (
            "2026-11-23 00:21:55.993399 I | rafthttp: peer 423b42ce2ce66e49 became inactive (message send to peer failed)",
            sign::PEER_LOST,
            "peer=etcd1",
        ),
        (
            "2026-11-23 00:26:22.943350 W | rafthttp: health check for peer 423b42ce2ce66e49 could not connect: dial tcp 127.0.0.1:25380: connect: connection refused",
            sign::PEER_UNHEALTHY,
            "peer=etcd1",
        ),
        (
            "raft2026/11/23 00:21:41 INFO: 9e737febb6b99eee is starting a new election at term 3",
            sign::ELECTION,
            "term=3",
        ),
        (
            "raft2026/11/23 00:21:41 INFO: raft.node: 9e737febb6b99eee lost leader 423b42ce2ce66e49 at term 4",
            sign::LEADER_LOST,
            "leader=etcd1,term=4",
        ),
        (
            "raft2026/11/23 00:21:53 INFO: raft.node: 9e737febb6b99eee changed leader from 9e737febb6b99eee to 230792f3a0d701ab at term 5",
            sign::LEADER_ELECTED,
            "leader=etcd2,term=5",
        ),
        (
            "raft2026/11/23 00:22:05 WARN: 9e737febb6b99eee stepped down to follower since quorum is not active",
            sign::LEADER_LOST,
            "",
        ),
    ] {
        check(line, metric, label);
    }
}

#[test]
fn what_goes_well_and_what_users_write_are_no_signs() {
    for line in [
        "",
        r#"{"level":"info","ts":"2026-11-23T00:20:44.154Z","caller":"rafthttp/peer_status.go:51","msg":"peer became active","peer-id":"423b42ce2ce66e49"}"#,
        r#"{"level":"warn","ts":"2026-11-23T00:20:44.154Z","caller":"rafthttp/stream.go:277","msg":"established TCP streaming connection with remote peer","stream-writer-type":"stream Message","local-member-id":"9e737febb6b99eee","remote-peer-id":"423b42ce2ce66e49"}"#,
        r#"{"level":"info","ts":"2026-11-23T00:20:54.930Z","caller":"raft/raft.go:966","msg":"9e737febb6b99eee [logterm: 2, index: 1049, vote: 0] cast MsgVote for 423b42ce2ce66e49 [logterm: 2, index: 1049] at term 3"}"#,
        r#"{"level":"info","ts":"2026-11-23T00:20:44.140Z","msg":"starting \"msg\":\"slow fdatasync\" server","name":"\"msg\":\"slow fdatasync\""}"#,
        "2026-11-23 00:21:23.174258 I | pkg/fileutil: started to purge file, dir: e0/member/snap, suffix: snap.db, max: 5, interval: 30s",
        "raft2026/11/23 00:21:23 INFO: 9e737febb6b99eee became follower at term 0",
        "slow fdatasync",
    ] {
        assert_eq!(sign_of(line, &known()), None, "{line}");
    }
}

#[test]
fn a_request_that_quotes_a_sign_is_what_it_is() {
    let line = r#"2026-11-23 00:26:01.406410 W | etcdserver: request "put:<key:\"lost leader slow fdatasync\">" with result "size:5" took too long (120.5ms) to execute"#;
    check(line, sign::SLOW_APPLY, "");
}

#[test]
fn times_are_those_of_the_lines() {
    let of = |line: &str| sign_of(line, &known()).and_then(|sign| sign.unix_ns);
    let at = |ms: i64| 1_795_393_273_000_000_000 + ms * 1_000_000;
    for time in ["2026-11-23T00:21:13.006Z", "2026-11-23T02:21:13.006+0200", "2026-11-23T00:21:13.006000Z"] {
        let line = format!(r#"{{"level":"warn","ts":"{time}","msg":"slow fdatasync","took":"8.0s"}}"#);
        assert_eq!(of(&line), Some(at(6)), "{time}");
    }
    assert_eq!(of("2026-11-23 00:21:13.500000 W | wal: sync duration of 8s, expected less than 1s"), Some(at(500)));
    // Its timestamp has no milliseconds.
    assert_eq!(of("raft2026/11/23 00:21:41 INFO: 9e737febb6b99eee is starting a new election at term 3"), None);
    let line = r#"{"level":"warn","ts":"yesterday","msg":"slow fdatasync","took":"8.0s"}"#;
    assert!(sign_of(line, &known()).is_some() && of(line).is_none());
}

#[test]
fn signs_are_found_in_lines_of_newer_versions() {
    for (line, metric, label) in [
        (
            r#"{"level":"info","ts":"2026-12-20T19:37:09.290662Z","caller":"traceutil/trace.go:195","msg":"trace","trace_id":1823968160,"operation":"put","detail":"{key:a; req_size:6; response_revision:5; }","duration":"106.50962ms"}"#,
            sign::SLOW_REQUEST,
            "",
        ),
        (
            r#"{"level":"info","ts":"2026-12-20T19:37:09.290662Z","caller":"traceutil/trace.go:195","msg":"trace","trace_id":7,"operation":"linearizableReadLoop","duration":"106.5ms"}"#,
            sign::SLOW_READ_INDEX,
            "",
        ),
        (
            "2026-12-20T19:37:33.816429Z\twarn\tetcdserver/raft.go:390\tleader failed to send out heartbeat on time; took too long, \
             leader is overloaded likely from slow disk\t{\"to\": \"423b42ce2ce66e49\", \"heartbeat-interval\": \"100ms\"}",
            sign::LATE_HEARTBEAT,
            "peer=etcd1",
        ),
        (
            "2026-12-20T19:37:27.636024Z\tinfo\traft\tv3@v3.7.0/node.go:370\traft.node: 9e737febb6b99eee elected leader \
             230792f3a0d701ab at term 2",
            sign::LEADER_ELECTED,
            "leader=etcd2,term=2",
        ),
        (
            "2026-12-20T19:37:27.632720Z\tinfo\traft\tv3@v3.7.0/raft.go:988\t9e737febb6b99eee is starting a new election at term 1",
            sign::ELECTION,
            "term=1",
        ),
    ] {
        check(line, metric, label);
    }
    let line = "2026-12-20T19:37:27.632720Z\tinfo\traft\tv3@v3.7.0/raft.go:988\t9e737febb6b99eee is starting a new election at term 1";
    assert_eq!(sign_of(line, &known()).unwrap().unix_ns, Some(1_797_795_447_632_720_000));
}
