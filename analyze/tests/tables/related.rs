//! Comparison of two sets of runs with known rows.

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_read::load::{Factors, RunInfo};
use analyze_tables::conclusions::compare::Conclusion;
use analyze_tables::conclusions::compare::pairing::{MatchBy, Pairing};
use analyze_tables::text::compare::overall;
use findings::agreement::{Agreement, EffectComparison};
use findings::{IntervalKind, Quantity};

use super::{Row, analysed, factors, facts, model, operations, summarise};

/// A run whose response time goes from 100 ms to `during_ms` and back (of 0 nothing is acknowledged), as one of `repeats` that differ by a few percent.
fn run(label: &str, repeat: usize, during_ms: i64, leader_changes: usize) -> RunAnalysis {
    let spread = [0, 3, -3, 1][repeat % 4];
    let ms = [100, during_ms + during_ms * spread / 100, 100];
    let row = |at: i64| match ms[at as usize / 50] {
        0 => ("put", at * 20, Some(at * 20), at * 20 + 5000, "unknown", 0),
        // An outage also takes the requests in flight.
        ms if during_ms == 0 && (995 - ms..1000).contains(&(at * 20)) => {
            ("put", at * 20, Some(at * 20), at * 20 + 5000, "unknown", 0)
        }
        ms => ("put", at * 20, Some(at * 20), at * 20 + ms, "ok", 0),
    };
    let rows: Vec<Row> = (0..150).map(row).collect();
    let name = format!("{repeat}_{label}");
    let facts = RunInfo { run: name.clone(), label: label.to_owned(), ..facts(true) };
    let summary = summarise(&operations(&rows), &facts, false);
    analysed(&name, factors(label, Some("delay")), leader_changes, summary)
}

fn set(labels: &[(&str, i64)], repeats: usize) -> Analysis {
    let runs: Vec<_> =
        labels.iter().flat_map(|&(label, ms)| (0..repeats).map(move |at| run(label, at, ms, 0))).collect();
    model(&runs)
}

fn extend(set: &mut Analysis, runs: &[RunAnalysis]) {
    *set = model(&[set.runs(), runs].concat());
}

pub(super) fn compare_metrics(a: &Analysis, b: &Analysis, metrics: &[Quantity]) -> Conclusion {
    Conclusion::new(&Pairing::new([a, b]), ["A", "B"].map(str::to_owned), metrics, 1.25)
}

fn compare(a: &Analysis, b: &Analysis) -> Conclusion {
    compare_metrics(a, b, &[Quantity::THROUGHPUT, Quantity::MEDIAN, Quantity::P99])
}

/// The comparison of the median in a pair.
fn median(compared: &Conclusion, pair: usize) -> &EffectComparison {
    &compared.labels[pair].effects[1].1
}

/// The verdicts on the median under the fault, by label.
fn verdicts(compared: &Conclusion) -> Vec<String> {
    let medians = compared.effects().filter(|(_, metric, _)| *metric == Quantity::MEDIAN);
    let verdicts = medians.map(|(label, _, effect)| {
        let interval = effect.interval_kind.map_or("-", IntervalKind::as_str);
        format!("{} {interval} {}", label.names[0], effect.agreement.as_str())
    });
    verdicts.collect()
}

#[test]
fn equal_sets_agree_and_a_label_that_differs_is_found() {
    let labels = [("delay10_mid", 200), ("delay20_mid", 400)];
    let a = set(&labels, 4);
    let compared = compare(&a, &a);
    assert_eq!(verdicts(&compared), ["delay10_mid between-run agree", "delay20_mid between-run agree"]);
    assert!(overall(&compared).starts_with("agree: all 6 effects"), "{compared:?}");

    let b = set(&[("delay10_mid", 200), ("delay20_mid", 700), ("delay50_mid", 900)], 4);
    let compared = compare(&a, &b);
    assert_eq!(verdicts(&compared), ["delay10_mid between-run agree", "delay20_mid between-run differ"]);
    assert_eq!(Pairing::new([&a, &b]).unpaired_names()[1], ["delay50_mid"]);
    let words = overall(&compared);
    assert!(
        words.starts_with("differ: 3 of 6 effects differ between A and B: delay20_mid ops_per_s")
            && words.contains("delay20_mid response_due_p50_ms 1.75 times"),
        "{words}"
    );
    // Welch's interval of equal spreads with four runs each: 2.447 standard errors of the difference, six degrees of freedom.
    let logs = [0.0, 0.03_f64.ln_1p(), (-0.03_f64).ln_1p(), 0.01_f64.ln_1p()];
    let mean = logs.iter().sum::<f64>() / 4.0;
    let error = (2.0 * logs.iter().map(|log| (log - mean).powi(2)).sum::<f64>() / 3.0 / 4.0).sqrt();
    let effect = median(&compared, 1);
    assert!(
        (effect.interval.unwrap().1.ln() - effect.change.unwrap().ln() - 2.446_9 * error).abs() < 2e-3,
        "{effect:?}"
    );
}

#[test]
fn shares_are_compared_by_differences() {
    // Of the 50 operations under the fault, each fourth is lost in B; the lost ones change with the repeat.
    let lossy = |repeat: usize| {
        let row = |at: i64| match (50..100).contains(&at) && at % 4 == repeat as i64 {
            true => ("put", at * 20, Some(at * 20), at * 20 + 5000, "unknown", 0),
            false => ("put", at * 20, Some(at * 20), at * 20 + 2, "ok", 0),
        };
        let rows: Vec<Row> = (0..150).map(row).collect();
        let whole = run("delay10_mid", repeat, 100, 0);
        let facts = RunInfo { run: whole.name().to_owned(), label: "delay10_mid".to_owned(), ..facts(true) };
        analysed(whole.name(), whole.factors.clone(), 0, summarise(&operations(&rows), &facts, false))
    };
    let whole = set(&[("delay10_mid", 100)], 4);
    let compared = compare_metrics(&whole, &model(&[0, 1, 2, 3].map(lossy)), &[Quantity::FAILED]);
    let (_, effect) = &compared.labels[0].effects[0];
    assert_eq!((effect.agreement, effect.margin), (Agreement::Differ, 0.01));
    let (low, high) = effect.interval.unwrap();
    assert!((effect.change.unwrap() - 0.25).abs() < 0.011 && low < 0.25 && high > 0.25, "{effect:?}");
    let words = overall(&compared);
    assert!(words.contains("delay10_mid not_ok_share +25 points ("), "{words}");

    let compared = compare_metrics(&whole, &whole, &[Quantity::FAILED]);
    let (_, effect) = &compared.labels[0].effects[0];
    assert_eq!((effect.agreement, effect.change), (Agreement::Agree, Some(0.0)));
}

#[test]
fn labels_are_matched_by_value_or_alone_where_no_name_is_common() {
    let a = set(&[("delay10_mid", 200), ("delay20_mid", 400)], 3);
    let b = set(&[("slow10_mid", 200), ("slow20_mid", 400), ("slow50_mid", 800)], 3);
    let compared = compare(&a, &b);
    assert_eq!((Pairing::new([&a, &b]).match_by, verdicts(&compared).len()), (MatchBy::Strength, 2));
    assert_eq!(Pairing::new([&a, &b]).unpaired_names()[1], ["slow50_mid"]);
    let compared = compare(&set(&[("delay10_mid", 200)], 3), &set(&[("loss5_mid", 200)], 3));
    assert_eq!(verdicts(&compared).len(), 1);
    let compared = compare(&a, &set(&[("loss5_mid", 200), ("rate3_mid", 100)], 3));
    assert!(compared.labels.is_empty(), "several families have nothing in common");
}

#[test]
fn runs_with_a_leader_change_count_because_that_may_be_the_difference() {
    let b = set(&[("delay10_mid", 200)], 3);
    let a = model(&[b.runs(), &[run("delay10_mid", 7, 900, 1)]].concat());
    let compared = compare(&a, &b);
    assert_eq!(verdicts(&compared), ["delay10_mid between-run cannot tell"]);
    assert_eq!(compared.labels[0].runs, [4, 3]);
}

#[test]
fn runs_that_acknowledged_nothing_are_told() {
    let label = [("delay10_mid", 200)];
    let (whole, lost) = (set(&label, 3), set(&[("delay10_mid", 0)], 3));
    let mut partly = set(&label, 2);
    extend(&mut partly, &[run("delay10_mid", 2, 0, 0)]);
    let agreements = |compared: &Conclusion| [0, 1].map(|at| compared.labels[0].effects[at].1.agreement.as_str());

    let compared = compare(&whole, &lost);
    assert_eq!(agreements(&compared), ["differ"; 2]);
    insta::assert_snapshot!(overall(&compared), @"differ: 3 of 3 effects differ between A and B: delay10_mid ops_per_s (no successful operations), delay10_mid response_due_p50_ms (B is a lower bound), delay10_mid response_due_p99_ms (B is a lower bound)");

    let compared = compare(&whole, &partly);
    assert_eq!(agreements(&compared), ["cannot tell"; 2]);
    let ratio = compared.labels[0].effects[0].1.change.unwrap();
    assert!((ratio - 2.0 / 3.0).abs() < 0.01, "two of three runs lost nothing: {ratio}");

    assert_eq!(agreements(&compare(&lost, &lost)), ["agree", "cannot tell"], "two bounds never agree");
}

#[test]
fn runs_of_other_conditions_are_no_repeats() {
    // As two sweeps in one folder, the second at another target with another effect.
    let of_sweep = |sweep: &str, target: &str, ms: i64| {
        let mut runs = set(&[("delay10_mid", ms)], 3).runs().to_vec();
        for run in &mut runs {
            run.factors.sweep = Some(sweep.to_owned());
            run.listed.run = format!("{sweep}_{}", run.name());
            run.factors.condition = super::condition(target);
        }
        model(&runs)
    };
    let both = |ms: i64| {
        let mut both = of_sweep("first", "leader", 200);
        extend(&mut both, of_sweep("second", "follower", ms).runs());
        both
    };
    let compared = compare(&both(400), &both(800));
    assert_eq!(
        verdicts(&compared),
        ["delay10_mid (sweep first) between-run agree", "delay10_mid (sweep second) between-run differ"]
    );
    assert!(compared.labels.iter().all(|label| label.runs == [3; 2]), "{compared:?}");
    // Another sweep with the same conditions, and one with others that nothing else could be meant by.
    let compared = compare(&of_sweep("first", "leader", 200), &of_sweep("third", "leader", 200));
    assert_eq!(verdicts(&compared), ["delay10_mid between-run agree"]);
    let compared = compare(&of_sweep("first", "leader", 200), &of_sweep("third", "etcd2", 200));
    assert_eq!(verdicts(&compared), ["delay10_mid between-run agree"]);
}

#[test]
fn a_noise_floor_makes_nothing_agree() {
    // Null faults whose halves differ by a factor of four.
    let with_floor = |ms: i64| {
        let factors = Factors { value: None, ..factors("null0_mid", Some("null fault")) };
        let null = RunAnalysis { is_selected: false, factors, ..run("null0_mid", 0, 400, 0) };
        model(&[set(&[("delay10_mid", ms)], 3).runs(), &[null]].concat())
    };
    let compared = compare(&with_floor(200), &with_floor(400));
    assert_eq!(verdicts(&compared), ["delay10_mid between-run cannot tell"]);
    assert_eq!((median(&compared, 0).reason, median(&compared, 0).margin), (Some("within normal variation"), 1.25));
    // What is within the margin agrees, floor or not; what is far outside of both differs.
    assert_eq!(verdicts(&compare(&with_floor(200), &with_floor(200))), ["delay10_mid between-run agree"]);
    assert_eq!(verdicts(&compare(&with_floor(100), &with_floor(900))), ["delay10_mid between-run differ"]);
}
