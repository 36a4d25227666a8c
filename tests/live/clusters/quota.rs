//! A cluster that outlives a run stays writable, whatever the run sends.

use std::process::{Command, Stdio};
use std::time::Duration;

use end_to_end::external_cluster::{Foreign, raise_no_space};
use end_to_end::processes::wait_until;
use end_to_end::proxies::free_port;
use end_to_end::recorded::Recorded;
use end_to_end::{Finished, Workplace, run};
use run_folder::{RunFolder, Status};

const MIB: u64 = 1 << 20;
const NO_ROOM: &str = "further writes might not fit";

fn start(nodes: usize, quota_bytes: u64) -> Foreign {
    Foreign::start(nodes, &format!("--quota-backend-bytes={quota_bytes}"))
}

fn record(place: &Workplace, members: &Foreign, command: &str) -> Finished {
    run(place.recorder(command).args(["--endpoints", &members.typed()]))
}

fn db_bytes(members: &Foreign) -> u64 {
    members.status()["dbSize"].as_u64().expect("a size")
}

fn revision(members: &Foreign) -> u64 {
    members.status()["header"]["revision"].as_u64().expect("a revision")
}

/// A deletion commits the database, so that etcd judges the last write by its real size.
#[track_caller]
fn assert_writable_and_clean(members: &Foreign) {
    for request in ["put mine 1", "del mine", "put mine 2"] {
        members.etcdctl(request).expect_code(0);
    }
    assert_eq!(members.etcdctl("alarm list").expect_code(0).stdout, "");
    assert_eq!(members.etcdctl("get laggard/ --prefix --keys-only").expect_code(0).stdout, "");
}

mod busy {
    use super::*;

    #[test]
    fn unlimited_load_stops_below_the_quota() {
        for (quota_mib, load) in [
            (64, "--value-size 1MB"),
            (16, "--value-size 1MB --concurrency 1"),
            // These time out, and are stored all the same.
            (64, "--value-size 1MB --deadline 10ms"),
            // Half of each page stays empty.
            (16, "--value-size 2100 --concurrency 64"),
            // Removing these keys takes as much room as writing them.
            (4, "--value-size 1 --keys 15000 --key-distribution sequential --concurrency 64"),
        ] {
            let place = Workplace::new();
            let members = start(1, quota_mib * MIB);
            let stopped = record(&place, &members, &format!("run x --duration 5m {load}")).expect_code(1);
            assert!(stopped.error().contains(NO_ROOM), "{load}: {}", stopped.stderr);
            assert_writable_and_clean(&members);
        }
    }

    #[test]
    fn burst_of_writes_stops_below_the_quota() {
        let place = Workplace::new();
        let members = start(1, 32 * MIB);
        let mut command = place.recorder("run x --value-size 200kB --rate 1 --duration 60 --warm-up 0");
        command.args(["--endpoints", &members.typed(), "--do", "write-burst 32 target=m0 at=1s for=50s"]);
        let stopped = run(&mut command).expect_code(1);
        assert!(stopped.error().contains(NO_ROOM), "{}", stopped.stderr);
        assert_writable_and_clean(&members);
    }
}

#[test]
fn load_that_cannot_fit_is_refused_before_it_writes() {
    let place = Workplace::new();
    let members = start(1, 64 * MIB);
    for (load, option) in [
        ("--value-size 1MB --rate 200", "--rate"),
        ("--value-size 1MB --pacing even --operations 200 --duration 1m", "--operations"),
        // The values alone would fit, but not their pages.
        ("--value-size 2100 --operations 20000", "--operations"),
        ("--db-size 40MB --db-value-size 2.1kB --rate 1", "--db-size"),
        ("--value-size 100kB --mix get=1 --fill-keys --keys 900 --rate 1", "--fill-keys"),
    ] {
        let refused = record(&place, &members, &format!("run x {load}")).expect_code(2);
        assert!(refused.error().contains(option) && refused.error().contains("quota"), "{}", refused.stderr);
    }
    assert_eq!(revision(&members), 1);
}

#[test]
fn repeat_without_room_stays_as_a_failed_run() {
    let place = Workplace::new();
    let members = start(1, 32 * MIB);
    let options = "--value-size 100kB --rate 50 --duration 2 --warm-up 0 --repeat 5";
    let stopped = record(&place, &members, &format!("run x {options}")).expect_code(3);
    assert!(stopped.stderr.contains("stopped with 2 of 5 runs finished"), "{}", stopped.stderr);
    assert_eq!(RunFolder::list(&place.results()).unwrap().len(), 3);
    let gate = run(place.analyze("gate --rule").arg("error_rate <= 50%"));
    assert!(gate.code != Some(0) && format!("{gate:?}").contains("failed"), "{gate:?}");
    assert_writable_and_clean(&members);
}

#[test]
fn printed_commands_make_room_after_a_stop() {
    let place = Workplace::new();
    let members = start(1, 32 * MIB);
    let stopped = record(&place, &members, "run x --value-size 100kB --duration 5m").expect_code(1);
    assert!(db_bytes(&members) > 24 * MIB, "the run stopped too early");
    let commands: Vec<_> = stopped.stderr.lines().filter(|line| line.contains("etcdctl --endpoints")).collect();
    run(Command::new("sh").args(["-ec", &commands.join("\n")])).expect_code(0);
    assert!(db_bytes(&members) < MIB, "{}", stopped.stderr);
}

#[test]
fn requests_that_reach_no_member_take_no_room() {
    let place = Workplace::new();
    let members = start(1, 16 * MIB);
    let closed = format!("127.0.0.1:{}", free_port());
    let options = format!("--endpoints {},{closed} --attach {closed}", members.typed());
    let failed = run(&mut place.recorder(&format!("run x --value-size 1MB --concurrency 1 --duration 2 {options}")))
        .expect_code(1);
    assert!(failed.error().contains("no operation was acknowledged"), "{}", failed.stderr);
    assert!(Recorded::only_one_in(&place.results()).manifest.rows.operations > 16);
}

#[test]
fn run_fails_if_the_alarm_is_raised() {
    let place = Workplace::new();
    let members = start(1, 64 * MIB);
    let mut command = place.recorder(&format!("run x --rate 20 --duration 5m --endpoints {}", members.typed()));
    let recorder = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    wait_until("the run writes", Duration::from_secs(30), || revision(&members) > 1);
    raise_no_space(&members.endpoints[0], members.status()["header"]["member_id"].as_u64().unwrap());
    let failed = Finished::from(recorder.wait_with_output().unwrap()).expect_code(1);
    assert!(failed.error().contains("rejects all writes"), "{}", failed.stderr);
    let status = Recorded::only_one_in(&place.results()).manifest.status;
    assert!(matches!(&status, Status::Failed { reason, .. } if reason.contains("NOSPACE")), "{status:?}");

    let refused = record(&place, &members, "run y --rate 20").expect_code(3);
    assert!(refused.error().contains("NOSPACE") && refused.stderr.contains("alarm disarm"), "{}", refused.stderr);
}

#[test]
fn repeats_share_a_filling_that_is_removed_at_the_end() {
    let options = "--db-size 10MB --rate 20 --duration 0.5 --warm-up 0 --repeat 3";
    for command in ["run x", "sweep --fault none"] {
        let place = Workplace::new();
        let members = start(1, 64 * MIB);
        record(&place, &members, &format!("{command} {options}")).expect_code(0);
        assert!(RunFolder::list(&place.results()).unwrap().len() >= 3);
        let bytes = db_bytes(&members);
        assert!((10_000_000..15_000_000).contains(&bytes), "{command}: {bytes}");
        assert_writable_and_clean(&members);
    }
}

#[test]
fn faults_clear_removes_the_keys_of_a_killed_recorder() {
    let place = Workplace::new();
    let members = start(1, 64 * MIB);
    let mut command = place.recorder(&format!("run x --rate 20 --duration 5m --endpoints {}", members.typed()));
    let mut killed = command.stderr(Stdio::null()).spawn().unwrap();
    wait_until("the run writes", Duration::from_secs(30), || revision(&members) > 1);
    killed.kill().and_then(|()| killed.wait()).unwrap();
    wait_until("the keys are removed", Duration::from_secs(30), || {
        record(&place, &members, "faults clear").stdout.contains("of a killed recorder")
    });
    assert_writable_and_clean(&members);
}
