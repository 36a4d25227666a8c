//! Comparison of two runs with known rows.

use std::sync::Arc;

use analyze_judge::effects::compare::{CompareRow, compare_runs};
use analyze_measure::model::{Ratio, RunAnalysis};
use analyze_measure::per_run::metric::Metric;
use analyze_read::load::RunInfo;
use analyze_render::text::compare::overall;
use findings::design::RatioTo;
use run_folder::FaultEvent;
use run_folder::phases::Phases;
use run_folder::spec::{Effect, FaultSpec, Target};

use super::coverage::measured;
use super::{MS, Row, S, facts, operations, summarise};

fn analyze_rows(rows: &[Row], info: RunInfo) -> RunAnalysis {
    let run = measured(0, 0, &info.run, summarise(&operations(rows), &info, false));
    RunAnalysis { info, ..run }
}

/// Returns the rows that the text shows.
fn compare(a: &RunAnalysis, b: &RunAnalysis, noise: fn(Ratio<'_>) -> Option<f64>) -> Vec<CompareRow> {
    let mut rows = compare_runs(a, b, 1.25, noise);
    rows.retain(|row| !Metric::ACKNOWLEDGED.contains(&row.metric));
    rows
}

/// A run of 30 seconds with the middle third slow: one operation every 5 ms, with a spread of a fifth.
fn side(name: &str, before_ms: i64, during_ms: i64, has_fault: bool) -> RunAnalysis {
    let rows: Vec<Row> = (0..6000)
        .map(|at| {
            let slow = (2000..4000).contains(&at) && has_fault;
            let ms = if slow { during_ms } else { before_ms } * (10 + at * 7919 % 3) / 10;
            ("put", at * 5, Some(at * 5), at * 5 + ms, "ok", 0)
        })
        .collect();
    let fault = FaultEvent {
        asked_ns: 10 * S,
        asked_clear_ns: Some(20 * S),
        applied_ns: Some(10 * S),
        cleared_ns: Some(20 * S),
        ..FaultEvent::default()
    };
    let phases = Phases::derive(if has_fault { std::slice::from_ref(&fault) } else { &[] }, 0, 30_000 * MS);
    analyze_rows(&rows, RunInfo { run: name.to_owned(), phases, ..facts(false) })
}

fn verdicts(rows: &[CompareRow]) -> Vec<String> {
    rows.iter().map(|row| format!("{} {} {}", row.compared, row.metric, row.verdict.as_str())).collect()
}

#[test]
fn equal_effects_agree_although_the_levels_differ() {
    let rows = compare(&side("a", 20, 220, true), &side("b", 10, 110, true), |_| None);
    let expected: Vec<String> = ["during/before", "after/before"]
        .iter()
        .flat_map(|part| [Metric::Throughput, Metric::P50, Metric::P99].map(|metric| format!("{part} {metric} agree")))
        .collect();
    assert_eq!(verdicts(&rows), expected);
    assert!(rows.iter().filter_map(|row| row.ratio).all(|ratio| (ratio - 1.0).abs() < 0.1), "{rows:?}");
    assert!(overall(&rows).starts_with("agree: all 6 effects"), "{rows:?}");
}

#[test]
fn another_effect_differs_unless_the_noise_is_as_large() {
    let (a, b) = (side("a", 20, 220, true), side("b", 20, 440, true));
    let rows = compare(&a, &b, |_| None);
    assert_eq!(verdicts(&rows)[1], "during/before response_due_p50_ms differ");
    assert_eq!(verdicts(&rows)[0], "during/before ops_per_s agree");
    let words = overall(&rows);
    assert!(
        words
            .starts_with("differ: 2 of 6 effects differ between A and B: response_due_p50_ms during/before 2.00 times"),
        "{words}"
    );
    let rows = compare(&a, &b, |ratio| (ratio.to == RatioTo::Before && ratio.metric == Metric::P50).then_some(2.5));
    assert_eq!(verdicts(&rows)[1], "during/before response_due_p50_ms agree");
    assert_eq!(rows[1].margin, 2.5);
}

#[test]
fn runs_without_a_before_are_compared_by_their_levels() {
    let rows = compare(&side("a", 20, 0, false), &side("b", 40, 0, false), |_| None);
    assert_eq!(
        verdicts(&rows),
        ["all ops_per_s agree", "all response_due_p50_ms differ", "all response_due_p99_ms differ"]
    );
    // Four responses arrive after the end.
    assert_eq!((rows[0].effect_a, rows[2].effect_a), (Some(5996.0 / 30.0), Some(24.0)));
}

#[test]
fn too_short_or_too_different_to_tell() {
    // Before, during and after of one second each: no blocks to draw.
    let short = || {
        let rows: Vec<Row> = (0..300).map(|at| ("put", at * 10, Some(at * 10), at * 10 + 2, "ok", 0)).collect();
        analyze_rows(&rows, facts(true))
    };
    let rows = compare(&short(), &short(), |_| None);
    assert!(verdicts(&rows).iter().all(|verdict| verdict.ends_with("cannot tell")), "{rows:?}");
    assert_eq!(rows[0].ratio, Some(1.0), "the ratio itself is known");

    let rows = compare(&side("a", 20, 220, true), &side("b", 20, 0, false), |_| None);
    assert!(rows.is_empty());
    insta::assert_snapshot!(overall(&rows), @"cannot tell: the runs have no comparable phase, and so no effect in common");
}

#[test]
fn closed_loops_do_not_differ_if_a_delay_added_the_same_time() {
    fn closed_loop(healthy_ms: i64, added_ms: i64) -> RunAnalysis {
        let mut rows: Vec<Row> = Vec::new();
        let mut now_ms = 0;
        while now_ms < 30_000 {
            let end_ms = now_ms + healthy_ms + if (10_000..20_000).contains(&now_ms) { added_ms } else { 0 };
            rows.push(("put", now_ms, Some(now_ms), end_ms, "ok", 0));
            now_ms = end_ms;
        }
        analyze_rows(&rows, side("closed", 1, 1, true).info)
    }
    for (added_ms, expected) in [(40, ["cannot tell", "agree"]), (200, ["differ", "differ"])] {
        let rows = compare(&closed_loop(2, 40), &closed_loop(4, added_ms), |_| None);
        assert_eq!([&rows[0], &rows[1]].map(|row| row.verdict.as_str()), expected);
    }
}

#[test]
fn single_runs_under_loss_differ_only_if_fault_and_effect_are_far_apart() {
    for (loss_b, during_b_ms, expected) in
        [(20.0, 400, "cannot tell"), (30.0, 100, "cannot tell"), (30.0, 400, "differ")]
    {
        let [a, b] = [(20.0, 20), (loss_b, during_b_ms)].map(|(loss_percent, during_ms)| {
            let mut run = side("loss", 10, during_ms, true);
            let fault = FaultSpec::new(Effect::Loss { loss_percent }, Target::Follower);
            Arc::make_mut(&mut run.factors.condition).faults = vec![fault];
            run
        });
        assert_eq!(compare(&a, &b, |_| None)[1].verdict.as_str(), expected);
    }
}
