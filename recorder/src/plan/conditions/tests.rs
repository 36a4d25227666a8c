use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use run_folder::{Label, RunSpec};

use super::*;
use crate::cli::RunOptions;

const SITES: (&str, &str) = ("zone", "east=etcd0,etcd1,clients; west=etcd2");

fn plan(keys: &[(&str, &str)]) -> Result<RunSpec, OptionError> {
    let spec = crate::plan::run(&Label::new("run").unwrap(), &RunOptions::from_keys(keys)?)?.spec;
    check_election_timeout(&spec.cluster)?;
    Ok(spec)
}

/// Returns the milliseconds of etcd0-etcd1, etcd0-etcd2, etcd1-etcd2, clients-etcd0 and clients-etcd2.
fn round_trips_ms(keys: &[(&str, &str)]) -> [u64; 5] {
    let conditions = plan(keys).unwrap().cluster.conditions;
    [("etcd0", "etcd1"), ("etcd0", "etcd2"), ("etcd1", "etcd2"), (CLIENTS, "etcd0"), (CLIENTS, "etcd2")].map(
        |(one, other)| {
            assert_eq!(conditions.round_trip_us(one, other), conditions.round_trip_us(other, one));
            conditions.round_trip_us(one, other) / 1000
        },
    )
}

#[test]
fn most_specific_round_trip_applies() {
    assert_eq!(round_trips_ms(&[("rtt", "2ms")]), [2, 2, 2, 0, 0]);
    assert_eq!(round_trips_ms(&[SITES, ("rtt", "60ms")]), [0, 60, 60, 0, 60]);
    assert_eq!(round_trips_ms(&[SITES, ("rtt", "west-east=60ms; east-east=1ms")]), [1, 60, 60, 1, 60]);
    assert_eq!(round_trips_ms(&[SITES, ("rtt", "etcd1-west=9ms; east-west=60ms")]), [0, 60, 9, 0, 60]);
    assert_eq!(round_trips_ms(&[("rtt", "clients-etcd2=5ms; 2ms")]), [2, 2, 2, 0, 5]);
    let dashed = [("zone", "us-1a=etcd0; us-1b=etcd1"), ("rtt", "us-1a-us-1b=3ms")];
    assert_eq!(round_trips_ms(&dashed), [3, 0, 0, 0, 0]);
}

#[test]
fn most_specific_disk_latency_applies() {
    let conditions = plan(&[SITES, ("disk-latency", "etcd1=9ms; east=5ms; 1ms")]).unwrap().cluster.conditions;
    assert_eq!(["etcd0", "etcd1", "etcd2"].map(|member| conditions.disk_latency_us(member)), [5000, 9000, 1000]);
}

#[test]
fn zones_stand_for_their_members() {
    let spec =
        plan(&[SITES, ("fault", "pause"), ("target", "east"), ("attach", "target"), ("leader", "west")]).unwrap();
    let members = vec!["etcd0".to_owned(), "etcd1".to_owned()];
    assert_eq!(spec.fault.unwrap().target, Target::Zone { name: "east".to_owned(), members });
    assert_eq!(spec.workload.attachment, Attachment::Member("etcd0".to_owned()));
    assert_eq!(spec.cluster.conditions.leader.as_deref(), Some("etcd2"));
    assert_eq!(plan(&[SITES, ("attach", "east")]).unwrap().workload.attachment, spec.workload.attachment);
}

#[test]
fn invalid_conditions_get_one_message() {
    let cases: &[&[(&str, &str)]] = &[
        &[("zone", "east")],
        &[("zone", "a b=etcd0")],
        &[("zone", "east=etcd0; west=etcd0")],
        &[("zone", "east=etcd0; east=etcd1")],
        &[("zone", "leader=etcd0")],
        &[("zone", "east=etcd3")],
        &[SITES, ("rtt", "east-wset=60ms")],
        &[SITES, ("rtt", "east=60ms")],
        &[SITES, ("rtt", "east-west=60ms; 1ms")],
        &[SITES, ("rtt", "east-west=60ms; west-east=50ms")],
        &[("zone", "a=etcd0; a-a=etcd1"), ("rtt", "a-a-a=1ms")],
        &[("rtt", "60")],
        &[("rtt", "1s")],
        &[("rtt", "2ms"), ("nodes", "1")],
        &[("rtt", "2ms"), ("rtt-jitter", "3ms")],
        &[("disk-latency", "2s")],
        &[("disk-latency", "clients=2ms")],
        &[("disk-latency", "1ms; 2ms")],
        &[("zone", "office=clients"), ("leader", "office")],
        &[SITES, ("fault", "pause"), ("target", "north")],
        &[SITES, ("do", "defrag target=east")],
        &[SITES, ("client-at", "etcd2")],
    ];
    insta::assert_snapshot!(cases.iter().map(|keys| plan(keys).unwrap_err()).join("\n"));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(44), failure_persistence: None, ..Default::default() })]

    #[test]
    fn printed_options_give_the_same_conditions(
        zones in "(a|a-b)=etcd0(,clients)?(;b=etcd[12])?",
        rtt in "((a|b|etcd[0-2]|clients)-(a|b|etcd[0-2])=)?[0-9]{1,3}(us|ms)",
        disk in "((a|etcd[0-2])=)?[0-9]{1,3}(us|ms)",
    ) {
        if let Ok(spec) = plan(&[("zone", &zones), ("rtt", &rtt), ("disk-latency", &disk)]) {
            let options = spec.cluster.conditions.options();
            let keys: Vec<_> = options.iter().map(|(key, value)| (*key, value.as_str())).collect();
            prop_assert_eq!(plan(&keys).unwrap().cluster, spec.cluster);
        }
    }

    #[test]
    fn no_text_panics(key in "zone|rtt|disk-latency|leader", text in "([-=,; aé]|etcd0|clients|1ms){0,8}") {
        let _ = plan(&[(&key, &text)]);
    }
}
