//! Leases that are kept alive beside the operations. etcd itself tells which are there, and when one is taken away.

use std::collections::BTreeSet;
use std::process::Stdio;
use std::time::Duration;

use end_to_end::external_cluster::Foreign;
use end_to_end::processes::wait_until;
use end_to_end::recorded::Recorded;
use end_to_end::user_home::{Home, etcdctl};
use end_to_end::{run, unwrapped};
use run_folder::operation::{ErrorKind, Kind, Operation, Outcome};

/// The ids of all leases that the cluster has.
fn leases(endpoint: &str) -> Vec<String> {
    let list = etcdctl(endpoint, "lease list").expect_code(0).stdout;
    list.lines().skip(1).map(|line| line.trim().to_owned()).filter(|line| !line.is_empty()).collect()
}

fn renewals(recorded: &Recorded) -> Vec<Operation> {
    recorded.rows().into_iter().filter(|row| row.kind == Kind::Lease).collect()
}

fn lost(renewals: &[Operation]) -> BTreeSet<i32> {
    renewals.iter().filter(|row| row.error == Some(ErrorKind::LeaseLost)).map(|row| row.worker).collect()
}

#[test]
fn leases_are_renewed_and_those_that_etcd_ends_are_lost() {
    let (home, members) = (Home::new(), Foreign::start(3, ""));
    let endpoint = &members.endpoints[0];
    let keep = "run keep --leases 6 --ttl 4s --renew 500ms --rate 50 --warm-up 1 --duration 8";
    let mut command = home.command(&format!("{keep} --endpoints {}", members.typed()));
    let recorder = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the recorder starts");
    wait_until("all leases are there", Duration::from_secs(30), || leases(endpoint).len() == 6);
    std::thread::sleep(Duration::from_secs(2));
    for id in &leases(endpoint)[..2] {
        etcdctl(endpoint, &format!("lease revoke {id}")).expect_code(0);
    }
    let ended = recorder.wait_with_output().expect("it ends");
    let said = String::from_utf8_lossy(&ended.stderr).into_owned();
    assert!(ended.status.success() && said.contains("2 of 6 leases were lost"), "{said}");
    assert!(leases(endpoint).is_empty(), "they are ended with the run");

    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    recorded.assert_older_files_agree();
    let renewals = renewals(&recorded);
    assert_eq!(lost(&renewals).len(), 2);
    let renewed = renewals.iter().filter(|row| row.outcome == Outcome::Ok).count();
    assert_eq!(renewals.len() - renewed, 2, "{renewals:?}");
    // Half a second after each response, for eight seconds and the warm-up.
    let in_flight_ns: i64 = renewals.iter().map(|row| row.end_ns - row.intended_ns).sum();
    let displaced = (in_flight_ns / 500_000_000) as usize;
    assert!(renewed + displaced >= 80 && renewed <= 108, "{renewed} renewals, and the time of {displaced} in flight");
    let puts =
        home.place.table("summary").into_iter().find(|row| row["kind"] == "put" && row["phase"] == "all").unwrap();
    assert_eq!(puts["count"], 400, "renewals are not among them");
    run(&mut home.place.analyze("gate --rule all.lease.lost<=2 --rule all.lease.p90<1s")).expect_code(0);
    run(&mut home.place.analyze("gate --rule all.lease.lost<=1")).expect_code(4);
    run(&mut home.place.analyze("gate --rule leases_lost==2 --rule lease.lost==2")).expect_code(0);
    run(&mut home.place.analyze("gate --rule leases_lost==0")).expect_code(4);
}

#[test]
fn leases_are_lost_through_a_member_that_stands_still() {
    let home = Home::new();
    let fault = "--fault pause --target follower --at 2 --for 5";
    let keep = "--leases 6 --ttl 2s --renew 500ms --rate 50 --warm-up 1 --duration 10 --cluster sandbox";
    run(&mut home.command(&format!("run stuck {fault} {keep}"))).expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    let slow = recorded.faults[0].target;
    let through_it: BTreeSet<i32> = (0..6).filter(|lease| lease % 3 == i32::from(slow)).collect();
    assert_eq!(lost(&renewals(&recorded)), through_it);
    run(&mut home.place.analyze("check")).expect_code(0);
    let verdict = run(&mut home.place.analyze("verdict")).expect_code(0).stdout;
    assert!(unwrapped(&verdict).contains("2 of 6 leases were lost"), "{verdict}");

    let short = run(&mut home.command("run short --leases 2 --ttl 1s --duration 2 --cluster sandbox")).expect_code(1);
    assert!(short.stderr.contains("--ttl 1s") && short.stderr.contains("at least 2s"), "{}", short.stderr);
}

#[test]
fn a_lease_of_kubernetes_is_a_key_that_is_updated() {
    let (home, members) = (Home::new(), Foreign::start(3, ""));
    let endpoint = &members.endpoints[0];
    let keep = "run nodes --leases 3 --lease-kind kubernetes --ttl 4s --renew 500ms --rate 50 --warm-up 1 --duration 8";
    let mut command = home.command(&format!("{keep} --endpoints {}", members.typed()));
    let recorder = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the recorder starts");
    let updates = || -> Option<u64> {
        let found = etcdctl(endpoint, "get laggard/run/lease/0 --write-out json").stdout;
        serde_json::from_str::<serde_json::Value>(&found).ok()?["kvs"][0]["version"].as_u64()
    };
    wait_until("a lease was renewed", Duration::from_secs(30), || updates().is_some_and(|updates| updates > 4));
    etcdctl(endpoint, "put laggard/run/lease/1 another").expect_code(0);
    let ended = recorder.wait_with_output().expect("it ends");
    let said = String::from_utf8_lossy(&ended.stderr).into_owned();
    assert!(ended.status.success() && said.contains("1 of 3 leases was lost"), "{said}");
    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    assert_eq!(lost(&renewals(&recorded)), BTreeSet::from([1]));
    assert!(leases(endpoint).is_empty(), "etcd has no lease for them");
}
