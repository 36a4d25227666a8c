//! Members whose client port serves no metrics, as in k3s and RKE2, and so may not tell their quota.

use std::path::Path;

use end_to_end::external_cluster::Foreign;
use end_to_end::proxies::{forward, free_port};
use end_to_end::recorded::Recorded;
use end_to_end::skip;
use end_to_end::user_home::Home;
use run_folder::sample::etcd;

/// Before version 3.6, etcd reports its quota only in its metrics.
const OLD_ETCD: &str = "/usr/bin/etcd";
/// How connections of gRPC begin.
const HTTP2: &[u8] = b"PRI";
const SHORT: &str = "--rate 20 --duration 2 --warm-up 0";

fn has_warning(recorded: &Recorded, part: &str) -> bool {
    recorded.manifest.warnings.iter().any(|warning| warning.contains(part))
}

/// Asserts that these members have their own metrics: none counts bytes that it sends to itself.
fn assert_own_metrics(recorded: &Recorded, members: &[i8]) {
    for (index, member) in (0..).zip(&recorded.manifest.cluster.members) {
        let sent = recorded.samples(etcd::PEER_SENT, index);
        assert_eq!(!sent.is_empty(), members.contains(&index), "{}", member.name);
        assert!(sent.iter().all(|sample| !sample.label.as_ref().unwrap().contains(&member.id)), "{sent:?}");
    }
}

#[test]
fn metrics_at_another_port_are_found_or_reported_missing() {
    let home = Home::new();
    let port = free_port();
    let cluster = Foreign::start(3, &format!("--listen-client-http-urls=http://127.0.0.1@N:{port}"));
    let record = |label: &str, options: &str| {
        home.recorder(&format!("run {label} {SHORT} {options}")).expect_code(0);
        Recorded::labelled(&home.place.results(), label)
    };

    let found = record("found", &format!("--endpoints {}", cluster.typed()));
    assert_own_metrics(&found, &[0, 1, 2]);
    assert!(!has_warning(&found, "metrics"), "{:?}", found.manifest.warnings);

    // Behind forwarders, the members are as opaque as those on other machines.
    let forwarders: Vec<_> = cluster.endpoints.chunks(1).map(|member| forward(member, b"")).collect();
    let far = format!("--endpoints {}", forwarders.join(","));
    let named =
        record("named", &format!("{far} --metrics-endpoints 127.0.0.12:{port},http://127.0.0.10:{port}/metrics"));
    assert_own_metrics(&named, &[0, 2]);
    assert!(has_warning(&named, "cannot read metrics from m1,"), "{:?}", named.manifest.warnings);

    let missed = record("missed", &far);
    assert_own_metrics(&missed, &[]);
    assert!(has_warning(&missed, "cannot read metrics from m0, m1, m2"), "{:?}", missed.manifest.warnings);

    let wrong = format!("run wrong {SHORT} --endpoints {} --metrics-endpoints", forwarders[0]);
    let refused = home.recorder(&format!("{wrong} 127.0.0.11:{port}")).expect_code(2);
    assert!(refused.stderr.contains("is not in --endpoints"), "{}", refused.stderr);
    let refused = home.recorder(&format!("{wrong} {}", cluster.endpoints[0])).expect_code(3);
    assert!(refused.stderr.contains("none of the endpoints returned etcd metrics"), "{}", refused.stderr);
}

fn protects_a_small_quota(program: &str, is_in_status: bool) {
    let home = Home::new();
    let metrics = format!("127.0.0.1:{}", free_port());
    let flags = format!("--quota-backend-bytes=16777216 --listen-metrics-urls=http://{metrics}");
    let cluster = Foreign::start_program(program, 1, &flags);
    let endpoints = format!("--endpoints {}", forward(&cluster.endpoints, HTTP2));
    let load = "--rate 100 --duration 4 --value-size 100000";

    let refused = home.recorder(&format!("bench {endpoints} {load}")).expect_code(2);
    let reason = if is_in_status { "its quota of 16.8 MB" } else { "because etcd's storage quota is unknown" };
    assert!(refused.stderr.contains(reason), "{}", refused.stderr);
    for next_step in [&format!("--metrics-endpoints {metrics}"), "--quota 16MiB"] {
        let refused = home.recorder(&format!("bench {endpoints} {load} {next_step}")).expect_code(2);
        assert!(refused.stderr.contains("its quota of 16.8 MB"), "{}", refused.stderr);
    }

    let fill = format!("{endpoints} --concurrency 1 --duration 60 --value-size 100000");
    let ended = home.recorder(&format!("run filling {fill}")).expect_code(1);
    assert!(ended.stderr.contains(reason), "{}", ended.stderr);
    let recorded = Recorded::labelled(&home.place.results(), "filling");
    assert_eq!(has_warning(&recorded, "the storage quota is unknown"), !is_in_status);
    // Further runs do not add up to the quota.
    for label in ["second", "third", "fourth"] {
        let ended = home.recorder(&format!("run {label} {fill}"));
        assert!(ended.error().contains(reason), "{}", ended.stderr);
    }
    assert_eq!(cluster.etcdctl("alarm list").expect_code(0).stdout, "");
    cluster.etcdctl("put other client").expect_code(0);
}

#[test]
fn a_quota_in_the_status_is_not_filled() {
    protects_a_small_quota("etcd", true);
}

#[test]
fn an_unknown_quota_is_not_filled() {
    if !Path::new(OLD_ETCD).exists() {
        return skip("the distribution's etcd is missing (apt install etcd-server)");
    }
    protects_a_small_quota(OLD_ETCD, false);
}
