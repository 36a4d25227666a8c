//! Runs on containers that stay up inherit no writes, and never move to another cluster.

use std::time::Duration;

use end_to_end::engine::{Kept, all_left, lines_of, ready, recorder, started};
use end_to_end::processes::wait_until;
use end_to_end::recorded::Recorded;
use end_to_end::{Finished, Workplace};
use run_folder::RunFolder;

use super::compose::{Project, kinds};

#[test]
fn sweep_stops_when_its_containers_are_removed() {
    let Some(place) = ready() else { return };
    let Some(kind) = kinds().pop() else { return };
    let project = Project::new(kind, "docker-compose-etcd.yml", 3);
    project.compose("up --detach").expect_code(0);
    let plan = "shuffle = false\nbaselines = 0\n[[experiment]]\nlabel = 'for{duration}'\nduration = [1, 300, 2]\n\
                rate = 20\nwarm-up = 0\nclient-at = 'own'";
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    let sweep = started(&place, "sweep plan.toml --cluster docker --yes");
    wait_until("the second run has begun", Duration::from_secs(90), || {
        let runs = RunFolder::list(&place.results()).unwrap_or_default();
        runs.get(1).is_some_and(|run| run.manifest().is_ok_and(|manifest| manifest.leaders.start.is_some()))
    });
    project.compose("stop --timeout 1").expect_code(0);
    wait_until("the clients have left", Duration::from_secs(60), || {
        lines_of("ps --quiet --filter label=laggard.role=client").is_empty()
    });
    project.compose("down --volumes").expect_code(0);
    let stopped = Finished::from(sweep.wait_with_output().unwrap()).expect_code(3);
    assert!(stopped.stderr.contains("stopped with 2 of 3 runs remaining"), "{}", stopped.stderr);
    assert_eq!([project.remains(), all_left()].concat(), [""; 0]);

    let refused = recorder(&place, "sweep plan.toml --cluster docker --resume").expect_code(2);
    assert!(refused.error().contains("etcd0, etcd1, etcd2 are not running"), "{}", refused.stderr);
    project.compose("up --detach").expect_code(0);
    recorder(&place, "sweep plan.toml --cluster docker --resume --dry-run").expect_code(0);
}

/// Drops what a follower sends to the other members. It still hears the leader, and so looks ready.
fn silence_a_follower(place: &Workplace) -> String {
    let status: serde_json::Value = serde_json::from_str(&recorder(place, "status --format json").stdout).unwrap();
    let members = status["members"].as_array().unwrap();
    let follower = members.iter().find(|member| member["role"] == "follower").unwrap()["member"].as_str().unwrap();
    // A member sends its messages as responses on connections that its peers open, or else in POST requests.
    iptables(follower, "-A OUTPUT -p tcp -m multiport --ports 2380 -m length --length 100: -j DROP");
    follower.to_owned()
}

fn iptables(member: &str, arguments: &str) {
    lines_of(&format!(
        "run --rm --network container:{member} --cap-add NET_ADMIN --cap-add NET_RAW --entrypoint iptables-legacy \
         laggard/tools {arguments}"
    ));
}

#[test]
#[ignore = "make test-all"]
fn run_waits_for_a_stalled_follower_and_then_warns() {
    let Some(place) = ready() else { return };
    let _kept = Kept::up(&place);
    let follower = silence_a_follower(&place);
    let options = "--cluster docker --rate 20 --duration 1 --warm-up 0";
    recorder(&place, &format!("run stalled {options} --attach leader")).expect_code(0);
    let warnings = Recorded::labelled(&place.results(), "stalled").manifest.warnings;
    assert!(
        warnings.iter().any(|warning| warning.starts_with(&format!("{follower} did not catch up"))),
        "{warnings:?}"
    );

    iptables(&follower, "-F OUTPUT");
    let healed = recorder(&place, &format!("run healed {options} --attach {follower}")).expect_code(0);
    assert!(!healed.stderr.contains("did not catch up"), "{}", healed.stderr);
    let store = Recorded::labelled(&place.results(), "healed").manifest.store.unwrap();
    // The first run's keys were removed in one revision.
    assert_eq!((store.revision_before, store.revision_after), (Some(1 + 20 + 1), Some(1 + 20 + 1 + 20)));
}
