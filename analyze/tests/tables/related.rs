//! Comparison of two sets of runs with known rows.

use analyze_judge::effects::compare::pairing::{MatchBy, Pairing};
use analyze_judge::effects::compare::sets::{self, SetComparison};
use analyze_judge::effects::compare::{CompareRow, Verdict};
use analyze_judge::effects::delta::IntervalKind;
use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::per_run::metric::Metric;
use analyze_read::load::{Factors, RunInfo};
use analyze_render::text::compare::overall;
use run_folder::manifest::Role;

use super::{Row, analysed, facts, model, operations, summarise};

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
    let digits: String = label.chars().filter(char::is_ascii_digit).collect();
    let factors = Factors {
        is_failed: false,
        is_imported: false,
        section: String::new(),
        has_real_fault: true,
        label: label.to_owned(),
        family: label.replace(&digits, "#"),
        fault: Some("delay".to_owned()),
        value: digits.parse().ok(),
        etcd: None,
        role: Role::Experiment,
        sweep: None,
        repeat: None,
        block: None,
        extension: None,
        client_target: None,
        condition: super::condition("a"),
    };
    let summary = summarise(&operations(&rows), &facts, false);
    analysed(&name, factors, leader_changes, summary)
}

struct Set {
    name: String,
    analysis: Analysis,
}

fn set(name: &str, labels: &[(&str, i64)], repeats: usize) -> Set {
    let measured: Vec<_> =
        labels.iter().flat_map(|&(label, ms)| (0..repeats).map(move |at| run(label, at, ms, 0))).collect();
    Set { name: name.to_owned(), analysis: model(&measured) }
}

fn extend(set: &mut Set, runs: &[RunAnalysis]) {
    set.analysis = model(&[set.analysis.runs(), runs].concat());
}

fn compare_metrics(a: &Set, b: &Set, metrics: &[Metric]) -> SetComparison {
    sets::compare_sets(&Pairing::new([&a.analysis, &b.analysis]), [&a.name, &b.name], metrics, 1.25)
}

fn compare(a: &Set, b: &Set) -> SetComparison {
    compare_metrics(a, b, &[Metric::Throughput, Metric::P50, Metric::P99])
}

/// The verdicts on the median under the fault, by label.
fn verdicts(compared: &SetComparison) -> Vec<String> {
    let is_it = |row: &&CompareRow| row.metric == Metric::P50 && row.compared == "during/before";
    let shown = |row: &CompareRow| {
        let interval = row.interval.map_or("-", IntervalKind::as_str);
        format!("{} {interval} {}", row.label_a.as_deref().unwrap_or("-"), row.verdict.as_str())
    };
    compared.rows.iter().filter(is_it).map(shown).collect()
}

#[test]
fn equal_sets_agree_and_a_label_that_differs_is_found() {
    let labels = [("delay10_mid", 200), ("delay20_mid", 400)];
    let compared = compare(&set("a", &labels, 4), &set("b", &labels, 4));
    assert_eq!(verdicts(&compared), ["delay10_mid between-run agree", "delay20_mid between-run agree"]);
    assert!(overall(&compared.rows).starts_with("agree: all 12 effects"), "{:?}", compared.rows);

    let other = [("delay10_mid", 200), ("delay20_mid", 700), ("delay50_mid", 900)];
    let compared = compare(&set("a", &labels, 4), &set("b", &other, 4));
    assert_eq!(verdicts(&compared), ["delay10_mid between-run agree", "delay20_mid between-run differ"]);
    assert_eq!(compared.left_out[1], ["delay50_mid"]);
    let words = overall(&compared.rows);
    assert!(
        words.starts_with("differ: 3 of 12 effects differ between A and B: delay20_mid ops_per_s")
            && words.contains("delay20_mid response_due_p50_ms during/before 1.75 times"),
        "{words}"
    );
    let first = compared.rows.iter().position(|row| row.label_a.as_deref() == Some("delay20_mid")).expect("a row");
    let row = &compared.rows[first + 1];
    assert!(row.effect_a_low.unwrap() < row.effect_a.unwrap() && row.effect_a.unwrap() < row.effect_a_high.unwrap());
    // Welch's interval of equal spreads with four runs each: 2.447 standard errors of the difference, six degrees of freedom.
    let logs = [0.0, 0.03_f64.ln_1p(), (-0.03_f64).ln_1p(), 0.01_f64.ln_1p()];
    let mean = logs.iter().sum::<f64>() / 4.0;
    let error = (2.0 * logs.iter().map(|log| (log - mean).powi(2)).sum::<f64>() / 3.0 / 4.0).sqrt();
    assert!(
        (row.ratio_high.expect("an end").ln() - row.ratio.expect("a ratio").ln() - 2.446_9 * error).abs() < 2e-3,
        "{:?}",
        compared.rows
    );
    let effects = row.effect_a.zip(row.effect_b).expect("both effects");
    assert!((row.difference.expect("a difference") - (effects.1 - effects.0)).abs() < 1e-9);
    assert!(row.difference_low.is_some());
    assert!(
        row.difference_low.unwrap() < row.difference.unwrap() && row.difference.unwrap() < row.difference_high.unwrap()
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
    let set_of = |name: &str, measured: Vec<RunAnalysis>| Set { name: name.to_owned(), analysis: model(&measured) };
    let (whole, lossy) = (set("a", &[("delay10_mid", 100)], 4), set_of("b", (0..4).map(lossy).collect()));
    let shares = |a: &Set, b: &Set| {
        let compared = compare_metrics(a, b, &[Metric::NotOkShare]);
        (compared.rows[0].verdict, compared)
    };
    let (verdict, compared) = shares(&whole, &lossy);
    assert_eq!(verdict, Verdict::Differ);
    let row = &compared.rows[0];
    let difference = row.difference.expect("a difference");
    let (low, high) = (row.difference_low, row.difference_high);
    assert!((difference - 0.25).abs() < 0.011 && low.unwrap() < 0.25 && high.unwrap() > 0.25, "{:?}", compared.rows);
    assert_eq!((row.ratio, row.margin), (None, 0.01));
    let words = overall(&compared.rows);
    assert!(words.contains("delay10_mid not_ok_share during/before +25 points ("), "{words}");
    assert!(words.contains("; margin 1)"), "{words}");

    let (verdict, compared) = shares(&whole, &whole);
    assert_eq!((verdict, compared.rows[0].difference), (Verdict::Agree, Some(0.0)));
}

#[test]
fn labels_are_matched_by_value_or_alone_where_no_name_is_common() {
    let a = set("a", &[("delay10_mid", 200), ("delay20_mid", 400)], 3);
    let b = set("b", &[("slow10_mid", 200), ("slow20_mid", 400), ("slow50_mid", 800)], 3);
    let compared = compare(&a, &b);
    assert_eq!((Pairing::new([&a.analysis, &b.analysis]).match_by, verdicts(&compared).len()), (MatchBy::Strength, 2));
    assert_eq!(compared.left_out[1], ["slow50_mid"]);
    let compared = compare(&set("a", &[("delay10_mid", 200)], 3), &set("b", &[("loss5_mid", 200)], 3));
    assert_eq!(verdicts(&compared).len(), 1);
    let compared = compare(&a, &set("b", &[("loss5_mid", 200), ("rate3_mid", 100)], 3));
    assert!(compared.rows.is_empty(), "several families have nothing in common");
}

#[test]
fn runs_in_which_the_leader_changed_are_compared_with_such_only() {
    let (mut a, b) = (set("a", &[("delay10_mid", 200)], 3), set("b", &[("delay10_mid", 200)], 3));
    extend(&mut a, &[run("delay10_mid", 7, 900, 1)]);
    let unmatched = compare(&a, &b);
    assert_eq!(unmatched.left_out[0], ["delay10_mid (runs with a leader change)"]);
    assert!(unmatched.left_out[1].is_empty(), "{:?}", unmatched.left_out);
    let compared = compare(&a, &b);
    assert_eq!(verdicts(&compared), ["delay10_mid between-run agree"]);
    assert_eq!(compared.rows[0].runs_a, 3);
}

#[test]
fn runs_that_acknowledged_nothing_are_told() {
    let label = [("delay10_mid", 200)];
    let (whole, lost) = (set("a", &label, 3), set("b", &[("delay10_mid", 0)], 3));
    let mut partly = set("b", &label, 2);
    extend(&mut partly, &[run("delay10_mid", 2, 0, 0)]);
    // Verdicts on throughput and the median under the fault; of all B's runs that acknowledged nothing.
    let told = |a: &Set, b: &Set| {
        let compared = compare(a, b);
        let part = |row: &&CompareRow| row.compared == "during/before" && row.metric != Metric::P99;
        let rows: Vec<&CompareRow> = compared.rows.iter().filter(part).collect();
        let told: Vec<_> = rows.iter().map(|row| format!("{} {}", row.metric, row.verdict.as_str())).collect();
        (told, rows[0].lost_b, overall(&compared.rows), rows[0].ratio)
    };
    let (rows, lost_b, words, ratio) = told(&whole, &lost);
    assert_eq!(rows, ["ops_per_s differ", "response_due_p50_ms differ"]);
    assert_eq!((lost_b, ratio), (3, Some(0.0)));
    insta::assert_snapshot!(words, @"differ: 3 of 6 effects differ between A and B: delay10_mid ops_per_s during/before (3 of 3 runs of B had no successful operations), delay10_mid response_due_p50_ms during/before (B is a lower bound), delay10_mid response_due_p99_ms during/before (B is a lower bound); runs with no successful operations affect 1 of the comparisons");

    let (rows, lost_b, words, ratio) = told(&whole, &partly);
    assert_eq!(rows, ["ops_per_s cannot tell", "response_due_p50_ms cannot tell"]);
    assert_eq!(lost_b, 1);
    assert!((ratio.unwrap() - 2.0 / 3.0).abs() < 0.01, "two of three runs lost nothing: {ratio:?}");
    // The fourth is the throughput afterwards, to which the lost run adds no late responses.
    assert!(words.starts_with("cannot tell: 4 of 6"), "{words}");

    let (rows, ..) = told(&lost, &lost);
    assert_eq!(rows, ["ops_per_s agree", "response_due_p50_ms cannot tell"], "two bounds never agree");
}

#[test]
fn runs_of_other_conditions_are_no_repeats() {
    // As two sweeps in one folder, the second at another target with another effect.
    let of_sweep = |sweep: &str, target: &str, ms: i64| {
        let mut set = set(sweep, &[("delay10_mid", ms)], 3);
        let mut runs = set.analysis.runs().to_vec();
        for run in &mut runs {
            run.factors.sweep = Some(sweep.to_owned());
            run.listed.run = format!("{sweep}_{}", run.name());
            run.factors.condition = super::condition(target);
        }
        set.analysis = model(&runs);
        set
    };
    let both = |ms: i64| {
        let mut both = of_sweep("first", "leader", 200);
        extend(&mut both, of_sweep("second", "follower", ms).analysis.runs());
        both
    };
    let compared = compare(&both(400), &both(800));
    assert_eq!(verdicts(&compared), ["delay10_mid between-run agree", "delay10_mid between-run differ"]);
    assert!(compared.rows.iter().all(|row| row.runs_a == 3), "{:?}", compared.rows);
    let names: Vec<_> = compared.rows.iter().map(CompareRow::name).collect();
    assert!(
        names[0] == "delay10_mid (sweep first)"
            && names.last().is_some_and(|name| name == "delay10_mid (sweep second)")
    );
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
        let mut set = set("set", &[("delay10_mid", ms)], 3);
        let mut null = run("null0_mid", 0, 400, 0);
        null.factors = Factors {
            fault: Some("null fault".to_owned()),
            has_real_fault: false,
            value: None,
            role: Role::Control,
            ..null.factors
        };
        set.analysis = model(&[set.analysis.runs(), &[RunAnalysis { is_selected: false, ..null }]].concat());
        set
    };
    let because =
        |compared: &SetComparison| compared.rows.iter().filter_map(|row| row.because.clone()).collect::<Vec<_>>();
    let compared = compare(&with_floor(200), &with_floor(400));
    assert_eq!(verdicts(&compared), ["delay10_mid between-run cannot tell"]);
    assert!(because(&compared).iter().all(|why| why == "within normal variation"), "{:?}", because(&compared));
    assert!(compared.rows[1].noise > Some(3.9) && compared.rows[1].margin == 1.25);
    // What is within the margin agrees, floor or not; what is far outside of both differs.
    assert_eq!(verdicts(&compare(&with_floor(200), &with_floor(200))), ["delay10_mid between-run agree"]);
    assert_eq!(verdicts(&compare(&with_floor(100), &with_floor(900))), ["delay10_mid between-run differ"]);
}
