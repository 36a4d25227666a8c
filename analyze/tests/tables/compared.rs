//! Comparison of two runs with known rows.

use std::sync::Arc;

use analyze_measure::model::RunAnalysis;
use analyze_read::load::RunInfo;
use analyze_tables::conclusions::compare::Conclusion;
use analyze_tables::text::compare::overall;
use findings::Quantity;
use findings::agreement::EffectComparison;
use run_folder::FaultEvent;
use run_folder::phases::Phases;
use run_folder::spec::{Effect, FaultSpec, Target};

use super::related::compare_metrics;
use super::{MS, Row, S, analysed, factors, facts, model, operations, summarise};

fn analyze_rows(rows: &[Row], info: RunInfo) -> RunAnalysis {
    let fault = info.phases.window().map(|_| "delay 20ms");
    let summary = summarise(&operations(rows), &info, fault.is_none());
    let run = analysed(&info.run, factors("slow", fault), 0, summary);
    RunAnalysis { info, ..run }
}

fn compare(a: &RunAnalysis, b: &RunAnalysis) -> Conclusion {
    let [a, b] = [a, b].map(|run| model(std::slice::from_ref(run)));
    compare_metrics(&a, &b, &[Quantity::THROUGHPUT, Quantity::MEDIAN, Quantity::P99])
}

fn effects(conclusion: &Conclusion) -> Vec<&EffectComparison> {
    conclusion.effects().map(|(.., effect)| effect).collect()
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

/// Whether the effects on throughput, p50 and p99 agree.
fn verdicts(conclusion: &Conclusion) -> Vec<&'static str> {
    conclusion.effects().map(|(.., effect)| effect.agreement.as_str()).collect()
}

#[test]
fn equal_effects_agree_although_the_levels_differ() {
    let compared = compare(&side("a", 20, 220, true), &side("b", 10, 110, true));
    assert_eq!(verdicts(&compared), ["agree"; 3]);
    assert!(effects(&compared).iter().all(|effect| (effect.change.unwrap() - 1.0).abs() < 0.1), "{compared:?}");
    assert!(overall(&compared).starts_with("agree: all 3 effects"), "{compared:?}");
}

#[test]
fn another_effect_differs() {
    let compared = compare(&side("a", 20, 220, true), &side("b", 20, 440, true));
    assert_eq!(verdicts(&compared), ["agree", "differ", "differ"]);
    let words = overall(&compared);
    assert!(
        words.starts_with("differ: 2 of 3 effects differ between A and B: slow response_due_p50_ms 2.00 times"),
        "{words}"
    );
}

#[test]
fn runs_without_a_before_are_compared_by_their_levels() {
    let compared = compare(&side("a", 20, 0, false), &side("b", 40, 0, false));
    assert_eq!(verdicts(&compared), ["cannot tell"; 3], "one run of each does not show how much runs differ");
    // Four responses arrive after the end.
    let effects = effects(&compared);
    assert_eq!((effects[0].effects[0], effects[2].effects[0]), (Some(5996.0 / 30.0), Some(24.0)));
}

#[test]
fn too_short_to_tell() {
    // Before, during and after of one second each: no blocks to draw.
    let short = || {
        let rows: Vec<Row> = (0..300).map(|at| ("put", at * 10, Some(at * 10), at * 10 + 2, "ok", 0)).collect();
        analyze_rows(&rows, facts(true))
    };
    let compared = compare(&short(), &short());
    assert_eq!(verdicts(&compared), ["cannot tell"; 3]);
    assert_eq!(effects(&compared)[0].change, Some(1.0), "the ratio itself is known");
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
        assert_eq!(verdicts(&compare(&closed_loop(2, 40), &closed_loop(4, added_ms)))[..2], expected);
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
        assert_eq!(verdicts(&compare(&a, &b))[1], expected);
    }
}
