//! The imitations of Patroni and of Kubernetes API servers. The expected results are those of Patroni 4.1 and Kubernetes
//! 1.34 under the same faults, with shorter times.

use end_to_end::recorded::Recorded;
use end_to_end::user_home::Home;
use end_to_end::{run, unwrapped};
use run_folder::operation::{ErrorKind, Kind, Operation, Outcome};

/// Gives each member 3 s.
const PATRONI_LOCK: &str = "patroni ttl=40s renew=1s give-up=9s";

fn record(home: &Home, options: &str, more_args: &[&str]) -> (Recorded, String) {
    let mut command = home.command(&format!("run imitation --cluster sandbox --rate 20 --warm-up 1 {options}"));
    let stderr = run(command.args(more_args)).expect_code(0).stderr;
    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    (recorded, stderr)
}

fn rows_of(recorded: &Recorded, kind: Kind) -> Vec<Operation> {
    let mut rows = recorded.rows();
    rows.retain(|row| row.kind == kind);
    rows.sort_by_key(|row| row.end_ns);
    rows
}

#[test]
fn patroni_steps_down_when_all_members_are_slow_and_keeps_its_lease() {
    let home = Home::new();
    let fault = "--fault delay --value 4s --scope clients --target all --at 2 --for 13";
    let (recorded, stderr) = record(&home, &format!("--candidates 3 {fault} --duration 24"), &["--lock", PATRONI_LOCK]);
    let changes = rows_of(&recorded, Kind::Lock);
    let [first, lost, again] = changes[..] else { panic!("{changes:?}") };
    assert_eq!(lost.error, Some(ErrorKind::LockLost));
    // Long before the lease would have expired.
    assert_eq!((again.outcome, again.worker), (Outcome::Ok, first.worker));

    let verdict = run(&mut home.place.analyze("verdict")).expect_code(0).stdout;
    for text in [stderr, unwrapped(&verdict)] {
        assert!(text.contains("lock was lost once") && text.contains("--app patroni"), "{text}");
    }
}

#[test]
fn patroni_leaves_one_member_that_hangs() {
    let home = Home::new();
    let options = "--candidates 1 --fault pause --target etcd1 --at 2 --for 13 --duration 16";
    let (recorded, _) = record(&home, options, &["--lock", PATRONI_LOCK]);
    let changes = rows_of(&recorded, Kind::Lock);
    let [acquired] = changes[..] else { panic!("{changes:?}") };
    assert_eq!((acquired.outcome, acquired.endpoint), (Outcome::Ok, 1));
}

/// etcd ends a watch that requires a leader after three election timeouts without one.
#[test]
fn balanced_api_servers_leave_a_member_without_a_leader() {
    let home = Home::new();
    let fault = "--fault partition --scope peers --target follower --at 1 --for 15";
    let options = format!("--attach balanced --watchers 3 --watch-kind kubernetes {fault} --duration 17");
    let (recorded, _) = record(&home, &options, &[]);
    let events = rows_of(&recorded, Kind::Watch);
    let late_s = events.iter().map(|event| event.end_ns - event.intended_ns).max().unwrap() as f64 / 1e9;
    assert!((2.0..12.0).contains(&late_s), "{late_s} s");
}

#[test]
fn stacked_api_servers_wait_for_their_member() {
    let home = Home::new();
    let options =
        "--profile kubernetes --leases 1 --watchers 3 --fault kill --target etcd1 --at 1 --for 5 --duration 10";
    let (recorded, stderr) = record(&home, options, &[]);
    let events = rows_of(&recorded, Kind::Watch);
    assert!(events.iter().all(|event| i32::from(event.endpoint) == event.worker));
    assert!(
        events.iter().any(|event| event.worker == 1 && event.end_ns > 6_000_000_000 && event.outcome == Outcome::Ok)
    );
    assert!(stderr.contains("--app kubernetes"), "{stderr}");
}
