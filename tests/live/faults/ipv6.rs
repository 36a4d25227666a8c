//! Faults on members with IPv6 addresses.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::os::unix::fs::symlink;

use end_to_end::certificates::Certificates;
use end_to_end::external_cluster::Foreign;
use end_to_end::namespace::{in_own_network, shell};
use end_to_end::recorded::Recorded;
use end_to_end::run;
use end_to_end::user_home::Home;

const IPV4: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
const IPV6: IpAddr = IpAddr::V6(Ipv6Addr::LOCALHOST);
const LOAD: &str = "--rate 20 --warm-up 0 --duration 4 --attach target --target leader --at 1 --for 2";
const DELAY: &str = "--fault delay --value 200ms";

/// Checks that the workload felt the delay, and that no rule is left.
fn assert_delayed(home: &Home) {
    let recorded = Recorded::labelled(&home.place.results(), "delay");
    let fault = &recorded.faults[0];
    // The end of the fault releases held packets early.
    let delayed_ns = fault.applied_ns.unwrap()..fault.asked_clear_ns.unwrap() - 300_000_000;
    let fastest_ns = recorded
        .rows()
        .iter()
        .filter(|operation| delayed_ns.contains(&operation.intended_ns))
        .map(|operation| operation.end_ns - operation.intended_ns)
        .min();
    assert!(fastest_ns >= Some(200_000_000), "{fastest_ns:?} {fault:?} {:?}", recorded.manifest.warnings);
    assert!(fault.evidence.contains("over the affected link"), "{}", fault.evidence);
    assert!(fault.clear_confirmed_ns.is_some());
    let rules = shell("for save in iptables iptables-legacy ip6tables ip6tables-legacy; do $save-save -t mangle; done");
    assert!(!rules.contains("LAGGARD"), "{rules}");
}

#[test]
fn ipv6_only_members_are_tested_paused_and_delayed() {
    in_own_network(|| {
        let home = Home::new();
        let certificates = Certificates::create();
        certificates.sign("member", "IP:::1", 1);
        let [ca, cert, key] = ["ca.pem", "member.pem", "member.key"].map(|name| certificates.file(name));
        let [ca, cert, key] = [ca.display(), cert.display(), key.display()];
        let flags = format!("--cert-file={cert} --key-file={key} --trusted-ca-file={ca} --client-cert-auth");
        let options = format!("--cacert {ca} --cert {cert} --key {key}");
        let members = Foreign::start_at([IPV6, IPV6], "https", 3, &flags, &options);
        for command in
            ["test".to_owned(), format!("run delay {LOAD} {DELAY}"), format!("run pause {LOAD} --fault pause")]
        {
            home.recorder(&format!("{command} --endpoints {} {options}", members.typed())).expect_code(0);
        }
        assert_delayed(&home);
    });
}

#[test]
fn peers_on_ipv6_are_delayed_with_clients_on_ipv4_and_leftovers_are_removed() {
    in_own_network(|| {
        let home = Home::new();
        let members = Foreign::start_at([IPV4, IPV6], "http", 3, "", "");
        shell(
            "for program in ip6tables ip6tables-legacy; do
                 $program -t mangle -N LAGGARD7-0
                 $program -t mangle -A INPUT -i lo -j LAGGARD7-0
             done",
        );
        home.recorder(&format!("run delay {LOAD} {DELAY} --endpoints {}", members.typed())).expect_code(0);
        assert_delayed(&home);
    });
}

#[test]
fn without_rules_for_ipv6_only_ipv6_members_are_refused() {
    in_own_network(|| {
        let home = Home::new();
        for program in ["ip6tables-legacy-restore", "ip6tables-restore", "nft"] {
            symlink("/bin/false", home.place.path().join(program)).unwrap();
        }
        let path = format!("{}:{}", home.place.path().display(), std::env::var("PATH").unwrap());
        let delay = |members: Foreign| {
            let arguments = format!("run delay {LOAD} {DELAY} --scope clients --endpoints {}", members.typed());
            run(home.command(&arguments).env("PATH", &path))
        };
        delay(Foreign::start(1, "")).expect_code(0);
        let commands = &Recorded::only_one_in(&home.place.results()).faults[0].commands;
        assert!(commands.contains("# no rules for IPv6"), "{commands}");
        let refused = delay(Foreign::start_at([IPV6, IPV4], "http", 1, "", "")).expect_code(3);
        assert!(refused.stderr.contains("cannot intercept IPv6"), "{}", refused.stderr);
    });
}
