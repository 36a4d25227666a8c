//! Any numbers in the metrics give an answer.

use std::path::PathBuf;

use diagnosis::{describe, diagnose};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use strum::IntoEnumIterator;
use telemetry::metrics::Metric;

const MEMBERS: usize = 3;

/// Returns a member's scrapes, 15 s apart, in which all series take the values in turn.
fn scrapes(member: usize, values: &[f64]) -> String {
    let mut values = values.iter().cycle();
    let mut text = String::new();
    for time_s in (1_772_413_000..).step_by(15).take(5) {
        text += &format!("etcd_server_id{{server_id=\"a{member}\"}} 1 {time_s}\n");
        for metric in Metric::iter().filter(|metric| ![Metric::ServerId, Metric::IsLearner].contains(metric)) {
            let name = metric.name();
            for peer in (0..MEMBERS).filter(|peer| *peer != member) {
                let labels = format!("To=\"a{peer}\",grpc_method=\"Put\"");
                let value = values.next().unwrap();
                let count = (time_s - 1_772_412_000) as f64;
                text += &format!("{name}{{{labels}}} {value} {time_s}\n");
                text += &format!("{name}_bucket{{{labels},le=\"0.128\"}} {} {time_s}\n", value.min(count));
                text +=
                    &format!("{name}_count{{{labels}}} {count} {time_s}\n{name}_sum{{{labels}}} {value} {time_s}\n");
            }
        }
    }
    text
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(43), failure_persistence: None, ..Default::default() })]

    #[test]
    fn any_numbers_give_the_same_answer_in_any_order_of_files(
        values in prop::collection::vec(prop::collection::vec(prop_oneof![Just(0.0), 0.0..2.0, 0.0..1e4, Just(1e300)], 1..40), MEMBERS),
    ) {
        let folder = tempfile::tempdir().unwrap();
        let paths: Vec<_> = (0..MEMBERS).map(|member| folder.path().join(format!("m{member}"))).collect();
        for (member, path) in paths.iter().enumerate() {
            std::fs::write(path, scrapes(member, &values[member])).unwrap();
        }
        let reversed: Vec<PathBuf> = paths.iter().rev().cloned().collect();
        let [forward, backward] = [&paths, &reversed].map(|paths| {
            let findings = diagnose(paths, &|| false).unwrap().findings;
            findings.into_iter().map(|finding| (finding.summary, finding.episodes)).collect::<Vec<_>>()
        });
        prop_assert!(!forward.is_empty());
        prop_assert_eq!(forward, backward);
        prop_assert_eq!(describe(&paths).unwrap().members.len(), MEMBERS);
    }
}
