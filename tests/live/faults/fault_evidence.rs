//! A fault is confirmed if, and only if, it reached etcd.

use end_to_end::Workplace;
use end_to_end::external_cluster::Foreign;
use end_to_end::namespace::{in_own_network, shell};
use end_to_end::recorded::Recorded;
use end_to_end::run;
use end_to_end::user_home::Home;

/// Delays the traffic between a member and clients that send less than the probes, and checks that both the clients and
/// the evidence show it.
fn assert_long_delay_is_confirmed(delay_s: u32, direction: &str, seconds: u32) {
    let home = Home::new();
    home.recorder(&format!(
        "run slow --cluster sandbox --rate 5 --warm-up 0 --duration {} --deadline 20s --attach target \
         --fault delay --value {delay_s}s --scope clients --direction {direction} --at 1 --for {seconds}",
        seconds + 2
    ))
    .expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    assert!(recorded.median_ms(1.2, 2.5) >= f64::from(delay_s) * 1000.0);
    assert!(recorded.faults[0].evidence.contains("over the affected link"), "{}", recorded.faults[0].evidence);
}

#[test]
fn long_delay_with_little_traffic_is_confirmed() {
    assert_long_delay_is_confirmed(4, "egress", 12);
}

#[test]
#[ignore = "variants of long_delay_with_little_traffic_is_confirmed"]
fn long_delay_is_confirmed_in_every_direction() {
    assert_long_delay_is_confirmed(1, "egress", 12);
    assert_long_delay_is_confirmed(5, "ingress", 15);
    assert_long_delay_is_confirmed(3, "both", 15);
}

#[test]
fn delay_that_only_probes_felt_is_not_confirmed() {
    in_own_network(|| {
        let home = Home::new();
        let members = Foreign::start(1, "");
        // Packets with data pass before they reach the recorder's rules.
        shell("iptables-legacy -t mangle -A INPUT -p tcp --tcp-flags PSH PSH -j ACCEPT");
        shell("iptables-legacy -t mangle -A INPUT -m length --length 100: -j ACCEPT");
        let finished = home.recorder(&format!(
            "run missed --rate 5 --warm-up 0 --duration 5 --fault delay --value 200ms --scope clients --direction ingress \
             --target leader --at 1 --for 3 --endpoints {}",
            members.typed()
        ));
        assert_ne!(finished.code, Some(0));
        assert!(finished.stderr.contains("missed etcd's traffic"), "{}", finished.stderr);
    });
}

#[test]
fn pause_of_a_wrapper_is_not_confirmed_while_etcd_answers() {
    let home = Home::new();
    // Like `sudo` or `docker run`, it starts etcd outside its own process group.
    let wrapper = home.place.path().join("etcd-wrapper");
    shell(&format!(
        "printf '#!/bin/sh\\nexec setsid --fork --wait setpriv --pdeathsig KILL etcd \"$@\"\\n' >{0}; chmod +x {0}",
        wrapper.display()
    ));
    let arguments = "run wrapped --cluster sandbox --rate 20 --warm-up 0 --duration 5 \
                     --fault pause --mechanism signals --target leader --at 1 --for 3";
    let finished = run(home.command(arguments).env("ETCD", &wrapper));
    assert_ne!(finished.code, Some(0));
    assert!(finished.stderr.contains("still responded"), "{}", finished.stderr);
}

#[test]
fn overlapping_delays_are_each_confirmed() {
    let place = Workplace::new();
    let mut command = place.recorder(
        "run all --cluster sandbox --rate 20 --warm-up 0 --duration 4 --fault delay --value 100ms --target etcd1 --at 1 --for 2",
    );
    run(command.args(["--also", "delay 200ms target=etcd2 at=1s for=2s; delay 150ms target=etcd0 at=1s"]))
        .expect_code(0);
    let faults = Recorded::only_one_in(&place.results()).faults;
    assert_eq!(faults.iter().map(|fault| fault.confirmed).collect::<Vec<_>>(), [Some(true); 3]);
}
