//! Runs whose endpoints are a single follower of a cluster of three.

use std::process::Stdio;
use std::time::Duration;

use end_to_end::external_cluster::Foreign;
use end_to_end::processes::wait_until;
use end_to_end::recorded::Recorded;
use end_to_end::user_home::{Home, etcdctl};
use serde_json::Value;

pub(crate) fn status(endpoint: &str) -> Value {
    let output = etcdctl(endpoint, "endpoint status --write-out json").expect_code(0);
    serde_json::from_str::<Value>(&output.stdout).unwrap()[0]["Status"].take()
}

/// Records a run through `endpoint`, and calls `action` after its warm-up.
pub(crate) fn record_with(home: &Home, label: &str, endpoint: &str, action: impl FnOnce()) {
    let start_revision = status(endpoint)["header"]["revision"].as_u64().unwrap();
    let mut command = home.command(&format!("run {label} --endpoints {endpoint} --rate 20 --duration 5 --warm-up 0.5"));
    let recorder = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the recorder starts");
    wait_until("the warm-up is over", Duration::from_secs(30), || {
        status(endpoint)["header"]["revision"].as_u64().unwrap() > start_revision + 35
    });
    action();
    let output = recorder.wait_with_output().expect("the recorder exits");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn a_leader_outside_the_endpoints_is_a_leader() {
    let home = Home::new();
    let mut cluster = Foreign::start(3, "");
    let endpoints = cluster.endpoints.clone();
    let ids: Vec<_> = endpoints.iter().map(|it| status(it)["header"]["member_id"].as_u64().unwrap()).collect();
    let leader_id = status(&endpoints[0])["leader"].as_u64().unwrap();
    let leader = ids.iter().position(|id| *id == leader_id).unwrap();
    let follower = (leader + 1) % 3;
    let other = (leader + 2) % 3;

    record_with(&home, "quiet", &endpoints[follower], || ());
    let quiet = &home.place.table("verdict --pattern quiet")[0];
    assert_eq!(home.place.finding("--pattern quiet", "leaderless"), 0.0, "{quiet}");
    assert_eq!(quiet["leader_changes"], 0, "{quiet}");

    record_with(&home, "moved", &endpoints[follower], || {
        etcdctl(&endpoints[leader], &format!("move-leader {:x}", ids[other])).expect_code(0);
    });
    let moved = &home.place.table("verdict --pattern moved")[0];
    assert!(home.place.finding("--pattern moved", "leaderless").as_f64().is_some_and(|ms| ms < 500.0), "{moved}");
    assert_eq!(moved["leader_changes"], 1, "{moved}");
    let manifest = Recorded::labelled(&home.place.results(), "moved").manifest;
    assert_eq!(manifest.cluster.outside_leaders, [leader, other].map(|member| format!("{:x}", ids[member])));
    assert_eq!((manifest.leaders.start, manifest.leaders.end), (Some(1), Some(2)));

    record_with(&home, "silent", &endpoints[follower], || cluster.kill(follower));
    assert!(home.place.finding("--pattern silent", "leaderless").is_null());
}
