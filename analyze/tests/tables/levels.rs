//! Latencies by phase, pooled over repeats.

use analyze_measure::model::RunAnalysis;
use analyze_measure::per_run::summary::Summary;
use analyze_tables::effects::levels::{LevelRow, by_label, by_run};
use findings::Estimate;
use run_folder::phases::Phase;

use super::coverage::planted;
use super::{analysed, factors, model};

/// A run with these numbers of operations and median times.
fn summarised(run: &str, label: &str, phases: &[(Phase, u64, f64)], leader_changes: usize) -> RunAnalysis {
    let rows = phases.iter().map(|&(phase, count, ms)| {
        let mut row = planted(&[(phase.as_str(), [1.0; 3])]).rows.remove(0);
        row.count = count;
        row.outcomes.ok = count;
        row.response_times.percentiles =
            [1.0, 2.0, 2.5, 3.0, 4.0, 5.0].map(|factor| (count > 0).then(|| Estimate::exact(factor * ms)));
        row
    });
    let factors = factors(label, (label != "baseline").then_some("delay 20ms"));
    analysed(run, factors, leader_changes, Summary { rows: rows.collect(), ..Summary::default() })
}

/// Label, whether the leader changed, phase, runs, value and whether there is an interval, of response p50.
fn medians(runs: &[RunAnalysis]) -> Vec<String> {
    let analysis = model(runs);
    let labels = by_label(&analysis);
    let rows = labels.iter().flat_map(|label| &label.rows);
    rows.filter(|row| row.quantile == "p50")
        .map(|LevelRow { label, leader_changed, phase, runs, response_due_ms, low_ms, .. }| {
            format!("{label} {leader_changed} {phase} {runs} {response_due_ms:.1} {}", low_ms.is_some())
        })
        .collect()
}

#[test]
fn repeats_are_pooled_but_not_with_runs_in_which_the_leader_changed() {
    let of = |ms: f64| {
        [(Phase::Before, 2000, 1.0), (Phase::During, 2000, ms), (Phase::After, 2000, 1.0), (Phase::All, 6000, 1.0)]
    };
    let runs = [
        summarised("a", "delay_mid", &of(4.0), 0),
        summarised("b", "delay_mid", &of(9.0), 0),
        summarised("c", "delay_mid", &of(100.0), 1),
    ];
    let expected = [
        "delay_mid false before 2 1.0 true",
        "delay_mid false during 2 6.0 true",
        "delay_mid false after 2 1.0 true",
        "delay_mid true before 1 1.0 false",
        "delay_mid true during 1 100.0 false",
        "delay_mid true after 1 1.0 false",
    ];
    assert_eq!(medians(&runs), expected);
}

#[test]
fn a_fault_all_the_time_stands_beside_the_baselines() {
    let mut hidden = summarised("b2", "baseline", &[(Phase::Before, 9, 7.0), (Phase::All, 6000, 2.0)], 0);
    hidden.is_selected = false;
    let mut unsteady = summarised("b3", "baseline", &[(Phase::All, 6000, 50.0)], 1);
    unsteady.is_selected = false;
    let runs = [
        summarised("a", "delay_full", &[(Phase::During, 2000, 5.0), (Phase::All, 2000, 5.0)], 0),
        summarised("b1", "baseline", &[(Phase::Before, 9, 7.0), (Phase::All, 6000, 2.0)], 0),
        hidden,
        unsteady,
    ];
    let expected = [
        "baseline false baseline 1 2.0 false",
        "delay_full false baseline 2 2.0 true",
        "delay_full false during 1 5.0 false",
    ];
    let mut found = medians(&runs);
    found.sort();
    assert_eq!(found, expected);
}

#[test]
fn baselines_of_other_machines_do_not_stand_beside_a_run() {
    let on = |machine: &str, label: &str, phase: Phase, ms: f64| {
        let mut run = summarised(&format!("{machine}_{label}"), label, &[(phase, 6000, ms)], 0);
        run.factors.block = Some((1, machine.to_owned()));
        run
    };
    let runs = [
        on("a", "baseline", Phase::All, 2.0),
        on("b", "baseline", Phase::All, 4.0),
        on("b", "delay_full", Phase::During, 12.0),
    ];
    let found = medians(&runs);
    assert!(found.contains(&"delay_full false baseline 1 4.0 false".to_owned()), "{found:?}");
}

#[test]
fn too_few_operations_have_no_tail_and_none_have_nothing() {
    let runs = [summarised("a", "delay_mid", &[(Phase::Before, 150, 1.0), (Phase::During, 0, 9.0)], 0)];
    let values: Vec<f64> = by_run(&model(&runs)).iter().map(|row| row.response_due_ms).collect();
    // Of 150 operations p99 leaves one above it; p99.9 would be the maximum.
    assert_eq!(values, [1.0, 2.0, 3.0]);
    assert!(medians(&[]).is_empty());
}
