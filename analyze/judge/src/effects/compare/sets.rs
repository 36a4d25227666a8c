//! Compares two sets of runs experiment by experiment, with intervals between runs.
//!
//! Each run gives one effect. The effects of a label's repeats are averaged as logarithms; those of `not_ok_share`,
//! which are differences, are averaged as they are and compared by difference. The ratio of two labels has the interval
//! of Welch's t test (B. L. Welch, "The generalization of 'Student's' problem when several different population
//! variances are involved", Biometrika 34(1/2), 1947), widened by the variation of the baselines that full runs of a
//! set share. Where a label has one run in a set, its within-run interval replaces the one between runs, and the result
//! is labelled accordingly. Intervals of differences are combined from those of the two sides (G. Y. Zou and A. Donner,
//! "Construction of confidence limits about effect measures: a general approach", Statistics in Medicine 27(10), 2008).

mod effects;
mod rows;

use analyze_measure::per_run::metric::Metric;
use effects::{Effects, levels, ratios};
use run_folder::manifest::Role;
use run_folder::phases::Phase;

use super::CompareRow;
use super::pairing::{Arm, Pairing};

/// Default metrics for comparing sets.
pub const USUAL: [Metric; 4] = [Metric::Throughput, Metric::P50, Metric::P99, Metric::NotOkShare];

/// The comparison of two sets.
pub struct SetComparison {
    /// The compared effects; all rows of an experiment are neighbours.
    pub rows: Vec<CompareRow>,
    /// For each set, the experiments and parts of experiments that are in no row.
    pub left_out: [Vec<String>; 2],
}

/// Compares two sets with these names: one row for each pair of experiments, and each kind, phase and metric that both
/// have. Runs with a leader change are compared only with each other.
pub fn compare_sets(pairing: &Pairing<'_>, names: [&str; 2], metrics: &[Metric], margin: f64) -> SetComparison {
    let mut left_out = pairing.unpaired_names();
    let mut rows = Vec::new();
    for pair in &pairing.pairs {
        for (has_change, which) in [(false, "without"), (true, "with")] {
            let arms = pair.each_ref().map(|arm| arm.with_leader_change(has_change));
            let [Some(a), Some(b)] = &arms else {
                for (list, arm) in left_out.iter_mut().zip(arms) {
                    list.extend(arm.map(|arm| format!("{} (runs {which} a leader change)", arm.name)));
                }
                continue;
            };
            let shared = shared_effects([a, b], metrics);
            for (list, (own, other)) in left_out.iter_mut().zip([(a, b), (b, a)]) {
                list.extend(if shared.is_empty() { Some(own.name.clone()) } else { own.unmatched_parts(other) });
            }
            rows.extend(shared.iter().map(|effects| rows::row(effects, [a, b], names, margin)));
        }
    }
    SetComparison { rows, left_out }
}

/// Returns the effects that both arms have, in reading order.
fn shared_effects(arms: [&Arm<'_>; 2], metrics: &[Metric]) -> Vec<[Effects; 2]> {
    let has_fault = arms.iter().any(|arm| arm.factors().fault.is_some());
    // Against a fault, an experiment without one is compared by the ratios between its thirds, unless it is a baseline.
    let mut shared = intersect(arms.map(|arm| {
        if has_fault && arm.factors().role != Role::Baseline {
            ratios(arm, metrics)
        } else {
            levels(arm, Phase::All, metrics)
        }
    }));
    // Faults that last the whole run are also compared by their values if baselines are missing, or the labels differ.
    let are_whole_runs = arms.iter().all(|arm| arm.runs[0].results.summary.total(Phase::Before).is_none());
    if are_whole_runs && (shared.is_empty() || arms[0].factors().label != arms[1].factors().label) {
        shared.extend(intersect(arms.map(|arm| levels(arm, Phase::During, metrics))));
    }
    shared.retain(|[a, b]| !(a.is_nothing() && b.is_nothing() && a.key.metric.is_latency()));
    shared.sort_by_cached_key(|[Effects { key, .. }, _]| {
        let part = ["during/before", "after/before", "during/baseline"].iter().position(|part| *part == key.compared);
        (key.kind == "all", key.kind.clone(), part)
    });
    shared
}

fn intersect([effects_a, effects_b]: [Vec<Effects>; 2]) -> Vec<[Effects; 2]> {
    effects_a.iter().filter_map(|a| Some([a.clone(), effects_b.iter().find(|b| b.key == a.key)?.clone()])).collect()
}
