//! Law 12: no cause, no effect.

use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus as Random;
use run_folder::spec::Attachment;

use super::json;
use super::model::{Case, Cause, RATE, Setup};

/// Returns a steady cluster whose fault does nothing, and its throughput by Little's law.
fn draw(seed: u64) -> (Case, f64) {
    let random = &mut Random::seed_from_u64(seed);
    let round_trip_ms = random.random_range(100..1500);
    let setup = Setup {
        clients: random.random_range(3..round_trip_ms as usize / 10),
        attachment: if random.random() { &Attachment::Pinned } else { &Attachment::Balanced },
        warm_up_ms: round_trip_ms + random.random_range(0..1000),
        round_trip_ms: Some(round_trip_ms),
        ..Setup::USUAL
    };
    let case = Case { is_closed_loop: seed.is_multiple_of(2), setup, ..Case::plain(seed, Cause::Nothing) };
    (case, if case.is_closed_loop { setup.clients as f64 * 1e3 / round_trip_ms as f64 } else { RATE as f64 })
}

#[test]
fn a_steady_cluster_has_the_same_throughput_in_every_phase_and_table() {
    const BY_SECOND: &str =
        "SELECT label, count(*) AS ops FROM operations WHERE second IS NOT NULL GROUP BY label, second";
    let results = tempfile::tempdir().unwrap();
    let cases: Vec<_> = (0..8).map(draw).collect();
    for (case, _) in &cases {
        case.write(results.path(), &format!("case{}", case.seed));
    }
    // Each has the length of its shortest time, in which one request more or less may arrive.
    for (command, column, length_s) in [
        (&["summary"][..], "ops_per_s", 2.9),
        (&["summary", "--by", "label"], "ops_per_s", 2.9),
        (&["throughput"], "ops_per_s", 1.0),
        (&["throughput", "--by", "label"], "ops_per_s", 1.0),
        (&["query", BY_SECOND], "ops", 1.0),
        (&["delta"], "ops_per_s_reference", 2.9),
        (&["verdict", "--overview"], "before_ops_per_s", 2.9),
        (&["gate", "--rule", "before.throughput > 0"], "observed", 2.9),
    ] {
        let mut rows = json(results.path(), command);
        rows.retain(|row| row["phase"] != "warm_up" && row["phase"] != "edge");
        assert!(rows.len() >= cases.len(), "{command:?}");
        for row in rows {
            let (case, expected) = cases.iter().find(|(case, _)| row["label"] == format!("case{}", case.seed)).unwrap();
            let is_right = row[column].as_f64().is_some_and(|found| (found - expected).abs() * length_s <= 1.0);
            assert!(is_right, "{command:?}: {column} is not {expected} in {row}\n{case:?}");
        }
    }
}
