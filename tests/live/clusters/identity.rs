//! Endpoints that are not simply one member each: proxies, load balancers, several addresses, Unix sockets.

use std::io::{Read, Write};
use std::net::TcpStream;

use end_to_end::external_cluster::Foreign;
use end_to_end::namespace::wait_for_host_network;
use end_to_end::proxies::{EtcdProcess, forward, free_port};
use end_to_end::recorded::Recorded;
use end_to_end::run;
use end_to_end::user_home::{Home, etcdctl};
use run_folder::operation::Outcome;
use run_folder::sample::{etcd, metric};
use serde_json::Value;

use super::outside_leader::{record_with, status};

const SHORT: &str = "--rate 20 --duration 2 --warm-up 0";

fn member_id(endpoint: &str) -> String {
    format!("{:x}", status(endpoint)["header"]["member_id"].as_u64().unwrap())
}

/// Returns how many puts a member says that it has served.
fn served_puts(endpoint: &str) -> usize {
    let mut connection = TcpStream::connect(endpoint).unwrap();
    connection.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
    let mut page = String::new();
    connection.read_to_string(&mut page).unwrap();
    let prefix = r#"grpc_server_handled_total{grpc_code="OK",grpc_method="Put""#;
    page.lines()
        .find(|line| line.starts_with(prefix))
        .map_or(0, |line| line.rsplit(' ').next().unwrap().parse().unwrap())
}

fn attributes_by_id_behind(kind: &str) {
    let home = Home::new();
    let cluster = Foreign::start(3, "");
    let proxy = EtcdProcess::proxy(kind, &cluster.endpoints);
    let ids: Vec<_> = cluster.endpoints.iter().map(|endpoint| member_id(endpoint)).collect();
    let old_leader = format!("{:x}", status(&proxy.endpoint)["leader"].as_u64().unwrap());
    let leader = ids.iter().position(|id| *id == old_leader).unwrap();

    record_with(&home, "balanced", &proxy.endpoint, || {
        etcdctl(&cluster.endpoints[leader], &format!("move-leader {}", ids[(leader + 1) % 3])).expect_code(0);
    });
    let recorded = Recorded::labelled(&home.place.results(), "balanced");
    let manifest = &recorded.manifest;
    assert_eq!(manifest.cluster.shared_endpoints, [0]);
    assert!(manifest.warnings.iter().any(|warning| warning.contains("forwards to several members")), "{manifest:?}");
    assert!(recorded.samples(metric::RAFT_INDEX, 0).is_empty(), "the proxy has no index");
    let rows = recorded.rows();
    let unacknowledged = rows.iter().filter(|row| row.outcome != Outcome::Ok).count();
    let mut scrapes = 0;
    for (endpoint, id) in cluster.endpoints.iter().zip(&ids) {
        let index = 1 + manifest.cluster.outside_leaders.iter().position(|known| known == id).unwrap();
        let attributed = rows.iter().filter(|row| row.member == Some(index as u8)).count();
        assert!((attributed..=attributed + unacknowledged).contains(&served_puts(endpoint)), "{id}: {attributed}");
        // A member counts the bytes that it sends to each of the others, and never to itself.
        let sent = recorded.samples(etcd::PEER_SENT, index as i8);
        assert!(sent.iter().all(|sample| !sample.label.as_ref().unwrap().contains(id)), "{id}: {sent:?}");
        scrapes += sent.len();
    }
    assert!(scrapes > 0);

    let verdict = &home.place.table("verdict")[0];
    assert_eq!(verdict["leader_changes"], 1, "{verdict}");
    assert!(home.place.finding("", "leaderless").as_f64().is_some_and(|ms| ms < 500.0), "{verdict}");
    run(&mut home.place.analyze("report")).expect_code(0);

    let at_proxy = format!("--endpoints {}", proxy.endpoint);
    // A cached response has an old revision, which is no fault of the member that once sent it.
    let reads = "--rate 100 --duration 1 --warm-up 0 --keys 20 --mix put=1,get_serializable=3";
    home.recorder(&format!("run cached {at_proxy} {reads}")).expect_code(0);
    // No guarantee is violated; one cannot be checked on clusters of others.
    run(&mut home.place.analyze("check")).expect_code(5);

    let refused = home.recorder(&format!("run paused {at_proxy} {SHORT} --fault pause --target leader")).expect_code(3);
    assert!(refused.stderr.contains("routes to several members"), "{}", refused.stderr);
    let skipped = "--skip consistency --skip lease --skip transaction --skip watch";
    let tested: Value =
        serde_json::from_str(&home.recorder(&format!("test --json {at_proxy} {skipped}")).expect_code(1).stdout)
            .unwrap();
    let results = tested["checks"].as_array().unwrap().iter().filter(|check| check["result"] != "skipped");
    assert_eq!(results.map(|check| &check["result"]).collect::<Vec<_>>(), ["not_made", "not_made"], "{tested}");
}

#[test]
fn responses_behind_a_load_balancer_are_attributed_by_id() {
    attributes_by_id_behind("gateway");
}

#[test]
fn responses_behind_a_grpc_proxy_are_attributed_by_id() {
    attributes_by_id_behind("grpc-proxy");
}

#[test]
fn a_proxy_of_one_member_gets_no_fault() {
    let home = Home::new();
    let cluster = Foreign::start(1, "");
    for kind in ["gateway", "grpc-proxy"] {
        let proxy = EtcdProcess::proxy(kind, &cluster.endpoints);
        let options = format!("--endpoints {} {SHORT} --fault pause --target leader", proxy.endpoint);
        let refused = home.recorder(&format!("run paused {options}")).expect_code(3);
        assert!(refused.stderr.contains("it is a gateway or proxy"), "{kind}: {}", refused.stderr);
    }
}

#[test]
fn an_endpoint_that_fails_over_is_not_taken_for_its_first_member() {
    let home = Home::new();
    let mut cluster = Foreign::start(3, "");
    let backup_id = member_id(&cluster.endpoints[1]);
    let virtual_address = forward(&cluster.endpoints, b"");
    record_with(&home, "failover", &virtual_address, || cluster.kill(0));

    let recorded = Recorded::labelled(&home.place.results(), "failover");
    let manifest = &recorded.manifest;
    let backup = 1 + manifest.cluster.outside_leaders.iter().position(|id| *id == backup_id).unwrap();
    let first_of_backup = recorded.samples(metric::RAFT_INDEX, backup as i8)[0].time_ns;
    for name in [metric::RAFT_INDEX, etcd::PEER_SENT] {
        assert!(recorded.samples(name, 0).last().unwrap().time_ns < first_of_backup, "{name} of a dead member");
    }
    assert!(manifest.warnings.iter().any(|warning| warning.contains("m0's endpoint were answered by")), "{manifest:?}");
}

#[test]
fn a_member_with_a_unix_socket_and_a_port_is_one_member() {
    let _turn = wait_for_host_network();
    let home = Home::new();
    let folder = home.place.path().display();
    let socket = format!("unix://{folder}/clients.sock");
    let port = format!("http://127.0.0.1:{}", free_port());
    let peer = format!("http://127.0.0.1:{}", free_port());
    let _member = EtcdProcess::start(
        &format!(
            "--name solo --data-dir {folder}/data --listen-client-urls {socket},{port} \
             --advertise-client-urls {port} \
             --listen-peer-urls {peer} --initial-advertise-peer-urls {peer} --initial-cluster solo={peer}"
        ),
        port.clone(),
    );
    // A relative path, in a list as JSON has it.
    let both = format!(r#"--endpoints ["unix://clients.sock","{port}",]"#);

    let status: Value =
        serde_json::from_str(&home.recorder(&format!("status --format json {both}")).expect_code(0).stdout).unwrap();
    assert_eq!(status["members"].as_array().unwrap().len(), 1, "{status}");
    assert_eq!(status["members"][0]["member_id"], member_id(&port));
    home.recorder(&format!("test {both} --skip lease")).expect_code(0);
    home.recorder(&format!("bench --endpoints {socket} --operations 20 --warm-up 0")).expect_code(0);

    let fault = "--rate 20 --duration 3 --warm-up 0 --target leader --at 1 --for 1 --fault";
    let paused = home.recorder(&format!("run paused {both} {fault} pause")).expect_code(0);
    assert!(paused.stderr.contains("are the same member"), "{}", paused.stderr);
    let recorded = Recorded::labelled(&home.place.results(), "paused");
    assert_eq!(recorded.manifest.cluster.members[0].client_url, "unix://clients.sock");
    assert!(recorded.median_ms(1.0, 1.5) > 300.0);
    assert!(!recorded.samples(etcd::PROPOSALS_PENDING, 0).is_empty());
    let delayed =
        home.recorder(&format!("run delayed {both} {fault} delay --value 5ms --scope clients")).expect_code(2);
    assert!(delayed.stderr.contains("do not work on Unix sockets"), "{}", delayed.stderr);
}
