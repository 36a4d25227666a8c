//! A sweep in parts, by two machines of which one is twice as slow: no table compares runs of different machines.

use analyze_measure::model::RunAnalysis;
use analyze_tables::effects::{delta, placement, severity};
use findings::{IntervalKind, Quantity};
use run_folder::leaders::LeaderChange;

use super::coverage::{measured, planted};
use super::model;
use super::related::compare_metrics;

const P50: Quantity = Quantity::MEDIAN;
const LABEL: &str = "delay20_full";

/// Five repeats in which latency is exactly three times that of the machine's baseline; that of the last one is useless.
fn runs() -> Vec<RunAnalysis> {
    let mut runs = Vec::new();
    for (repeat, machine, slower) in [(1, "a", 1.0), (2, "b", 2.0), (3, "a", 1.0), (4, "b", 2.0), (5, "b", 2.0)] {
        for (label, phase, times) in [("baseline", "all", 1.0), (LABEL, "during", 3.0)] {
            let numbers = [100.0 / slower / times, 10.0 * slower * times, 20.0 * slower * times];
            let number = runs.len();
            let mut run = measured(0, number, label, planted(&[(phase, numbers)]));
            run.factors.block = Some((repeat, machine.to_owned()));
            run.factors.value = (label == LABEL).then_some(20.0);
            if repeat == 5 && label == "baseline" {
                run.leader_changes.push(LeaderChange { time_ns: 0, from: 0, to: 1 });
            }
            runs.push(run);
        }
    }
    runs
}

/// The interval has no width, because nothing but the machine differs.
fn check(interval: Option<(f64, f64)>, effect: f64) {
    let (low, high) = interval.expect("an interval");
    assert!((low - effect).abs() < 1e-9 && (high - effect).abs() < 1e-9, "{low} {high}");
}

#[test]
fn sets_are_compared_by_effects_within_machines() {
    let set = model(&runs());
    let compared = compare_metrics(&set, &set, &[P50]);
    let [(_, effect)] = &compared.labels[0].effects[..] else { panic!("{compared:?}") };
    assert_eq!(effect.interval_kind, Some(IntervalKind::BetweenRun));
    check(effect.effects[0].zip(effect.effects[1]), 3.0);
    check(effect.interval, 1.0);
}

#[test]
fn severity_is_that_within_machines() {
    let runs = runs();
    let rows = severity::rows(&model(&runs), &[P50]);
    let [row] = &rows[..] else { panic!("{rows:?}") };
    assert_eq!((row.runs, row.interval), (5, Some(IntervalKind::BetweenRun)));
    check(row.ratio_interval(), 3.0);
}

#[test]
fn placements_are_compared_within_machines() {
    let runs = runs();
    let rows = placement::rows(&model(&runs));
    let [row] = &rows[..] else { panic!("{rows:?}") };
    assert_eq!((row.runs, row.interval), (5, Some(IntervalKind::BetweenRun)));
    check(row.time(P50).finding.ratio_interval(), 3.0);
}

fn machines_note(runs: &[RunAnalysis]) -> Option<String> {
    delta::warnings(&model(runs)).iter().map(ToString::to_string).find(|note| note.contains("machines"))
}

#[test]
fn notes_say_how_much_machines_differ() {
    insta::assert_snapshot!(machines_note(&runs()).expect("a note"), @"the runs come from 2 machines, whose baselines differ by up to x2.00 in throughput and x2.00 in median response time; effects are computed separately for each machine");
    let mut of_one = runs();
    of_one.retain(|run| run.factors.block.as_ref().is_some_and(|(_, machine)| machine == "b"));
    assert_eq!(machines_note(&of_one), None);
}
