//! The supported versions of etcd: that of the distribution, the older releases, and the current one, which all other
//! tests use too. On each, clusters can be kept and tested, and runs have what the analysis reads.

use std::path::Path;
use std::process::Command;

use end_to_end::external_cluster::Foreign;
use end_to_end::proxies::forward_replacing;
use end_to_end::recorded::Recorded;
use end_to_end::user_home::Home;
use end_to_end::{run, skip, workspace};
use run_folder::sample::{etcd, metric};

/// Builds an etcd, and tests it; [`skip`]s the test if it cannot be built.
fn works_when_built(version: &str) {
    let built = run(Command::new(workspace().join("tests/support/etcd/build")).arg(version));
    match built.code {
        Some(0) => works(built.stdout.trim()),
        _ => skip(&format!("etcd {version} cannot be built: {}", built.stderr)),
    }
}

fn works(program: &str) {
    let home = Home::new();
    let version = run(Command::new(program).arg("--version")).expect_code(0).stdout;
    let version = version.lines().next().and_then(|line| line.strip_prefix("etcd Version: ")).expect("a version");

    home.up(&format!("--etcd {program}"));
    home.recorder("test").expect_code(0);
    let status = home.status(0);
    for member in status["members"].as_array().expect("members") {
        assert_eq!(member["version"], version, "{status}");
    }
    home.recorder("down").expect_code(0);
    home.assert_nothing_left();

    let record = |label: &str, fault: &str| {
        let arguments = format!("run {label} --etcd {program} --warm-up 0 --rate 100 --fault {fault} --at 2 --for 3");
        home.recorder(&format!("{arguments} --duration 8")).expect_code(0);
        let recorded = Recorded::labelled(&home.place.results(), label);
        assert_eq!(recorded.manifest.cluster.etcd_version, version);
        assert_eq!(recorded.faults[0].confirmed, Some(true), "{}", recorded.faults[0].evidence);
        recorded
    };
    let delayed = record("delayed", "delay --value 100ms --target follower");
    let states = [metric::LEADER, metric::RAFT_TERM, metric::RAFT_APPLIED_INDEX, metric::DB_SIZE_BYTES];
    for name in states.iter().chain(etcd::ALL) {
        // Histograms are recorded in parts.
        let parts = ["", "_count"].map(|part| delayed.samples(&format!("{name}{part}"), 0).len());
        assert_ne!(parts, [0, 0], "no {name} on etcd {version}");
    }

    record("killed", "kill --target leader");
    let row = &home.place.table("detection --pattern killed --wide")[0];
    // From logs, from etcd's counters, and from what the members say.
    for column in [
        "first_leader_lost_s",
        "first_election_s",
        "first_leader_elected_s",
        "first_counted_leader_changes_s",
        "leader_change_s",
    ] {
        assert!(row[column].is_number(), "no {column} on etcd {version}: {row}");
    }
}

/// No supported distribution has such a version, so a current member poses as one.
#[test]
fn running_members_older_than_3_4_are_refused() {
    let (home, members) = (Home::new(), Foreign::start(1, ""));
    let version = members.status()["version"].as_str().expect("a version").to_owned();
    let old_version = format!("3.3{}", &version[3..]);
    let endpoint = forward_replacing(&members.endpoints[0], &version, &old_version);
    for command in ["run x --duration 1", "sweep --fault none --duration 1", "bench", "test"] {
        let refused = home.recorder(&format!("{command} --endpoints {endpoint}")).expect_code(3);
        assert!(refused.error().contains(&format!("etcd {old_version}, but 3.4 or later")), "{}", refused.stderr);
    }
    assert_eq!(members.status()["header"]["revision"], 1);
}

#[test]
#[ignore = "make test-all"]
fn the_distributions_etcd_works() {
    let program = "/usr/bin/etcd";
    if Path::new(program).exists() {
        works(program)
    } else {
        skip("the distribution's etcd is missing (apt install etcd-server)")
    }
}

#[test]
#[ignore = "make test-all"]
fn etcd_3_5_works() {
    works_when_built("3.5.36");
}

#[test]
#[ignore = "make test-all"]
fn etcd_3_6_works() {
    works_when_built("3.6.17");
}

#[test]
#[ignore = "make test-all"]
fn the_current_etcd_works() {
    works("etcd");
}

#[test]
#[ignore = "make test-all"]
fn a_cluster_is_upgraded_member_by_member() {
    let built = run(Command::new(workspace().join("tests/support/etcd/build")).arg("3.6.17"));
    if built.code != Some(0) {
        return skip(&format!("etcd 3.6.17 cannot be built: {}", built.stderr));
    }
    let home = Home::new();
    let arguments = format!("run rolling --etcd {} --rate 50 --warm-up 1 --duration 20", built.stdout.trim());
    run(home.command(&arguments).args(["--do", "upgrade 3.7 target=all at=1s"])).expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    assert_eq!(recorded.manifest.cluster.etcd_version, "3.6.17");
    let evidence: Vec<_> = recorded.faults.iter().map(|fault| fault.evidence.as_str()).collect();
    assert!(evidence.len() == 3 && evidence.iter().all(|it| it.contains("from 3.6.17 to")), "{evidence:?}");
}
