//! Latencies by phase, pooled over repeats.

use analyze_judge::effects::levels::{LevelRow, by_label, by_run};
use analyze_measure::model::RunAnalysis;
use analyze_measure::per_run::summary::{DueTimes, Summary, SummaryRow, Times};
use analyze_read::load::Factors;
use run_folder::manifest::Role;
use run_folder::phases::Phase;

use super::{analysed, model};

fn summarised(run: &str, label: &str, phases: &[(Phase, u64, f64)], leader_changes: usize) -> RunAnalysis {
    let fault = (label != "baseline").then(|| "delay 20ms".to_owned());
    let factors = Factors {
        is_failed: false,
        is_imported: false,
        section: String::new(),
        has_real_fault: fault.is_some(),
        label: label.to_owned(),
        family: label.to_owned(),
        value: fault.as_ref().map(|_| 20.0),
        etcd: None,
        role: if fault.is_some() { Role::Experiment } else { Role::Baseline },
        fault,
        sweep: None,
        repeat: None,
        block: None,
        extension: None,
        client_target: None,
        condition: super::condition("a"),
    };
    let times = |ms: f64| Times {
        mean_ms: None,
        p50_ms: Some(ms),
        p90_ms: Some(ms * 2.0),
        p95_ms: None,
        p99_ms: Some(ms * 3.0),
        p99_9_ms: Some(ms * 4.0),
        max_ms: None,
    };
    let row = |&(phase, ok, ms): &(Phase, u64, f64)| SummaryRow {
        run: run.to_owned(),
        label: label.to_owned(),
        kind: "put".to_owned(),
        phase,
        length_s: None,
        count: ok,
        ok,
        failed: 0,
        unknown: 0,
        unsent: 0,
        in_flight: None,
        ops_per_s: None,
        response_times: Default::default(),
        backlog: None,
        rate: None,
        intervals: Default::default(),
        times: [times(ms), times(ms)],
        due: DueTimes::default(),
    };
    let summary = phases.iter().map(row).collect();
    analysed(run, factors, leader_changes, Summary { rows: summary, ..Summary::default() })
}

/// Label, whether the leader changed, phase, runs, value and whether there is an interval, of response p50.
fn medians(runs: &[RunAnalysis]) -> Vec<String> {
    let analysis = model(runs);
    let labels = by_label(&analysis);
    let rows = labels.iter().flat_map(|label| &label.rows);
    rows.filter(|row| row.time == "response" && row.quantile == "p50")
        .map(|row| {
            let LevelRow { label, leader_changed, phase, runs, value_ms, low_ms, .. } = row;
            format!("{label} {leader_changed} {phase} {runs} {:?} {}", value_ms.unwrap_or(0.0), low_ms.is_some())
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
    let values: Vec<Option<f64>> = by_run(&model(&runs)).iter().map(|row| row.value_ms).collect();
    // Of 150 operations p99 leaves one above it; p99.9 would be the maximum.
    assert_eq!(&values[..4], [Some(1.0), Some(2.0), Some(3.0), None]);
    assert_eq!(&values[8..12], [None; 4]);
    assert!(medians(&[]).is_empty());
}
