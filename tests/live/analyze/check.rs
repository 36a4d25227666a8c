//! `analyze check` on a benchmark during which the leader is killed.

use std::collections::BTreeSet;
use std::process::Stdio;
use std::time::Duration;

use end_to_end::external_cluster::Foreign;
use end_to_end::processes::wait_until;
use end_to_end::recorded::Recorded;
use end_to_end::user_home::etcdctl;
use end_to_end::{Finished, Workplace, run};
use run_folder::operation::Outcome;
use serde_json::Value;

#[test]
#[ignore = "the recorded run `killed` shows the same of `analyze check`; this test needs a live cluster"]
fn a_killed_leader_loses_nothing_that_was_acknowledged() {
    let (place, mut foreign) = (Workplace::new(), Foreign::start(3, ""));
    let options = format!("bench --endpoints {} --concurrency 16 --duration 5 --deadline 2s --record", foreign.typed());
    let bench = place.recorder(&options).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("it starts");
    // In the puts, which come first.
    wait_until("the first puts are there", Duration::from_secs(60), || {
        etcdctl(&foreign.endpoints[0], "get --prefix --keys-only --limit=1 laggard/bench/")
            .stdout
            .contains("laggard/bench/")
    });
    std::thread::sleep(Duration::from_secs(2));
    foreign.kill(leader(&foreign));
    Finished::from(bench.wait_with_output().expect("it ends")).expect_code(0);

    let puts = run(&mut place.analyze("summary --pattern bench_put --format json")).expect_code(0).stdout;
    assert!(puts.contains("bench_put"), "{puts}");
    let checks = run(&mut place.analyze("check --format json")).expect_code(5).stdout;
    let checks: Vec<Value> = serde_json::from_str(&checks).expect("valid JSON");
    assert!(checks.iter().all(|row| row["result"] != "violated"), "{checks:?}");
    // Others may write to such a cluster; what does not depend on that is told all the same.
    let held: Vec<_> = checks.iter().filter(|row| row["result"] == "held").map(|row| &row["check"]).collect();
    for name in ["real_time_order", "terms", "unique_revisions", "final_state", "raft_counters"] {
        assert!(held.iter().any(|check| *check == name), "{name}: {held:?}");
    }
    let rows = Recorded::labelled(&place.results(), "bench_put").rows();
    let terms: BTreeSet<_> = rows.iter().filter_map(|row| row.raft_term).collect();
    assert!(terms.len() > 1, "another member led: {terms:?}");
    assert!(rows.iter().any(|row| row.outcome != Outcome::Ok), "some operations were lost with the leader");
}

/// Returns the index of the leader.
fn leader(foreign: &Foreign) -> usize {
    let leads = |endpoint: &String| {
        let answer = etcdctl(endpoint, "endpoint status --write-out=json").stdout;
        let answer: Value = serde_json::from_str(&answer).unwrap_or_else(|_| panic!("{answer}"));
        let status = &answer[0]["Status"];
        status["leader"] == status["header"]["member_id"]
    };
    foreign.endpoints.iter().position(leads).expect("a leader")
}
