//! Effects of faults in runs with known rows, for which every ratio is known.

use analyze_judge::effects::delta;
use analyze_measure::model::RunAnalysis;
use analyze_read::load::{Factors, RunInfo};
use analyze_render::text;
use polars::prelude::*;
use run_folder::manifest::Role;
use run_folder::phases::Phases;

use super::{Row, S, analysed, by_label, by_run, facts, model, operations, summarise};

/// What a planted run is.
#[derive(Clone, Copy)]
struct Planted {
    run: &'static str,
    label: &'static str,
    fault: Option<&'static str>,
    cohort: &'static str,
    /// Response time in milliseconds before, during and after; one operation every 20 ms.
    ms: [i64; 3],
    is_full: bool,
    leader_changes: usize,
    is_selected: bool,
}

const MID: Planted = Planted {
    run: "1_delay20_mid",
    label: "delay20_mid",
    fault: Some("delay 20ms"),
    cohort: "a",
    ms: [2, 22, 2],
    is_full: false,
    leader_changes: 0,
    is_selected: true,
};
const BASELINE: Planted = Planted { run: "2_baseline", label: "baseline", fault: None, ms: [2, 2, 2], ..MID };
const FULL: Planted = Planted { run: "3_delay20_full", label: "delay20_full", ms: [8, 8, 8], is_full: true, ..MID };

fn measured(planted: Planted) -> RunAnalysis {
    let rows: Vec<Row> =
        (0..150).map(|at| ("put", at * 20, Some(at * 20), at * 20 + planted.ms[at as usize / 50], "ok", 0)).collect();
    measured_of(planted, &rows)
}

/// The same of which nothing under the fault was acknowledged.
fn lost(planted: Planted) -> RunAnalysis {
    let row = |at: i64| match at / 50 {
        1 => ("put", at * 20, Some(at * 20), at * 20 + 5000, "unknown", 0),
        part => ("put", at * 20, Some(at * 20), at * 20 + planted.ms[part as usize], "ok", 0),
    };
    measured_of(planted, &(0..150).map(row).collect::<Vec<Row>>())
}

/// The same of these kinds in turn.
fn run_with_kinds(planted: Planted, kinds: &[&'static str]) -> RunAnalysis {
    let row = |at: i64| {
        let kind = kinds[at as usize % kinds.len()];
        (kind, at * 20, Some(at * 20), at * 20 + planted.ms[at as usize / 50], "ok", 0)
    };
    measured_of(planted, &(0..150).map(row).collect::<Vec<Row>>())
}

fn measured_of(planted: Planted, rows: &[Row]) -> RunAnalysis {
    let phases = match planted {
        Planted { fault: None, .. } => Phases::middle_third(500, 3 * S),
        Planted { is_full: true, .. } => {
            let fault = run_folder::FaultEvent { applied_ns: Some(0), ..Default::default() };
            Phases::derive(&[fault], 500, 3 * S)
        }
        _ => facts(true).phases,
    };
    let facts = RunInfo { run: planted.run.to_owned(), label: planted.label.to_owned(), phases, ..facts(true) };
    let role = match planted.fault {
        None => Role::Baseline,
        Some("null fault") => Role::Control,
        Some(_) => Role::Experiment,
    };
    let digits: String = planted.label.chars().filter(char::is_ascii_digit).collect();
    let factors = Factors {
        is_failed: false,
        is_imported: false,
        section: String::new(),
        has_real_fault: planted.fault.is_some_and(|fault| fault != "null fault"),
        label: planted.label.to_owned(),
        family: planted.label.replace(&digits, "#"),
        fault: planted.fault.map(str::to_owned),
        value: digits.parse().ok(),
        etcd: None,
        role,
        sweep: None,
        repeat: None,
        block: None,
        extension: None,
        client_target: None,
        condition: super::condition(planted.cohort),
    };
    let summary = summarise(&operations(rows), &facts, planted.fault.is_none());
    RunAnalysis { is_selected: planted.is_selected, ..analysed(planted.run, factors, planted.leader_changes, summary) }
}

fn all(planted: &[Planted]) -> Vec<RunAnalysis> {
    planted.iter().copied().map(measured).collect()
}

/// The cells of a column, by label or run and comparison.
fn column(table: &DataFrame, name: &str, compared: &str) -> Vec<Option<f64>> {
    let found = table.column("compared").expect("it").str().expect("text");
    let column = table.column(name).expect(name).cast(&DataType::Float64).expect("numbers");
    let numbers = column.f64().expect("numbers").clone();
    (0..table.height()).filter(|&row| found.get(row) == Some(compared)).map(|row| numbers.get(row)).collect()
}

fn text(runs: &[RunAnalysis]) -> String {
    text::delta::table(&delta::by_label(&model(runs))).to_string()
}

fn texts(table: &DataFrame, name: &str) -> Vec<String> {
    let column = table.column(name).expect(name).str().expect("text");
    column.iter().map(|text| text.unwrap_or("-").to_owned()).collect()
}

#[test]
fn a_run_is_compared_with_its_own_before() {
    let table = by_run(&all(&[MID]));
    assert_eq!(texts(&table, "compared"), ["during/before", "after/before"]);
    let during = |name: &str| column(&table, name, "during/before")[0];
    assert_eq!(during("response_p50_ms_reference"), Some(2.0));
    assert_eq!(during("response_p50_ms"), Some(22.0));
    assert_eq!(during("response_p50_ms_ratio"), Some(11.0));
    // 49 in the 0.990 s between the guard bands, 50 in the 0.995 s before them.
    assert_eq!(during("ops_per_s_ratio"), Some((49.0 / 0.99) / (50.0 / 0.995)));
    // The one that is due at the fault's start is delayed, and so counts for it.
    assert_eq!((during("ok"), during("ok_reference"), during("not_ok_share")), (Some(50.0), Some(50.0), Some(0.0)));
    // Nothing was lost before, so that there is no ratio; no baseline, so that there is no floor.
    assert_eq!((during("not_ok_share_ratio"), during("response_p50_ms_noise")), (None, None));
    assert_eq!(column(&table, "response_p50_ms_ratio", "after/before"), [Some(1.0)]);
    assert_eq!(column(&table, "baselines", "after/before"), [None]);
}

#[test]
fn a_full_run_is_compared_with_the_geometric_mean_of_its_own_baselines() {
    let planted = [
        FULL,
        BASELINE,
        Planted { run: "4_baseline", ms: [8, 8, 8], ..BASELINE },
        // Neither one of another cohort nor one in which the leader changed counts.
        Planted { run: "5_baseline", ms: [90, 90, 90], cohort: "b", ..BASELINE },
        Planted { run: "6_baseline", ms: [90, 90, 90], leader_changes: 1, ..BASELINE },
    ];
    let hidden = planted.map(|planted| Planted { is_selected: planted.is_full, ..planted });
    let table = by_run(&all(&hidden));
    assert_eq!(texts(&table, "compared"), ["during/baseline"]);
    let cell = |name: &str| column(&table, name, "during/baseline")[0].map(|value| (value * 1e9).round() / 1e9);
    assert_eq!((cell("response_p99_ms_reference"), cell("response_p99_ms_ratio")), (Some(4.0), Some(2.0)));
    assert_eq!((cell("baselines"), cell("ok_reference")), (Some(2.0), Some(300.0)));
    let notes = model(&all(&hidden)).reference_warnings();
    assert_eq!(notes.len(), 1, "{notes:?}");
    insta::assert_snapshot!(notes[0], @"ignored 1 baseline with an election: 6_baseline");
}

#[test]
fn runs_that_lack_a_rare_kind_keep_their_baselines_and_repeats() {
    let (all, rare) = (["put", "get", "txn"], ["put", "txn"]);
    let runs = [
        run_with_kinds(FULL, &all),
        run_with_kinds(Planted { run: "4_delay20_full", ..FULL }, &rare),
        run_with_kinds(Planted { is_selected: false, ..BASELINE }, &rare),
        run_with_kinds(Planted { run: "5_baseline", is_selected: false, ..BASELINE }, &rare),
    ];
    let table = by_label(&runs);
    assert_eq!(texts(&table, "kind"), ["put", "get", "txn", "all"]);
    assert_eq!(column(&table, "runs", "during/baseline"), [2.0, 1.0, 2.0, 2.0].map(Some));
    assert_eq!(column(&table, "baselines", "during/baseline"), [2.0, 0.0, 2.0, 2.0].map(Some));
    assert_eq!(column(&table, "response_p50_ms_ratio", "during/baseline")[2], Some(4.0));
}

#[test]
fn a_run_that_acknowledged_nothing_is_no_loss_of_the_label() {
    let repeat = |run| Planted { run, ..MID };
    let runs = [measured(MID), measured(repeat("4_delay20_mid")), lost(repeat("5_delay20_mid"))];
    let table = by_label(&runs);
    let during = |table: &DataFrame, name: &str| column(table, name, "during/before")[0];
    assert_eq!((during(&table, "runs"), during(&table, "runs_ok")), (Some(3.0), Some(2.0)));
    for (name, expected) in [("ops_per_s", 50.0 * 2.0 / 3.0), ("ops_per_s_ratio", 2.0 / 3.0)] {
        assert!(
            (during(&table, name).unwrap() / expected - 1.0).abs() < 0.05,
            "{name}: two of three runs lost nothing"
        );
    }
    assert_eq!(during(&table, "ops_per_s_ratio_low"), None);
    let difference = during(&table, "ops_per_s_difference").expect("the mean of the differences is known");
    assert!((-20.0..-10.0).contains(&difference), "a third of 50/s: {difference}");
    // The times are those of the other two.
    let p50 = |end: &str| during(&table, &format!("response_p50_ms{end}")).map(|value| (value * 1e9).round() / 1e9);
    assert_eq!(
        (p50(""), p50("_reference"), p50("_ratio"), p50("_difference")),
        (Some(22.0), Some(2.0), Some(11.0), Some(20.0))
    );
    assert_eq!(during(&table, "not_ok_share").map(|share| (share * 100.0).round()), Some(33.0));
    let text = text(&runs);
    assert!(text.contains("delay20_mid during/before: 1 of 3 runs had no successful"), "{text}");

    let runs = ["4_delay20_mid", "5_delay20_mid"].map(|run| lost(repeat(run)));
    let table = by_label(&runs);
    assert_eq!((during(&table, "ops_per_s_ratio"), during(&table, "runs_ok")), (Some(0.0), Some(0.0)));
    assert_eq!(during(&table, "response_p50_ms_ratio"), None);
}

#[test]
fn without_a_baseline_there_are_nulls_and_a_note() {
    let runs = all(&[FULL]);
    let table = by_label(&runs);
    assert_eq!(column(&table, "response_p50_ms", "during/baseline"), [Some(8.0)]);
    for name in ["response_p50_ms_reference", "response_p50_ms_ratio", "response_p50_ms_ratio_low", "ok_reference"] {
        assert_eq!(column(&table, name, "during/baseline"), [None], "{name}");
    }
    let notes = delta::warnings(&model(&runs));
    insta::assert_snapshot!(notes[0], @"no baseline for 3_delay20_full; record a run without a fault, with the same workload and cluster, in the same sweep (or the same results folder, if there is no sweep)");
    let text = text(&runs);
    assert!(text.contains("normal variation is unknown"), "{text}");
}

#[test]
fn repeats_are_pooled_but_not_with_those_in_which_the_leader_changed() {
    let repeat = |run, during| Planted { run, ms: [2, during, 2], ..MID };
    let runs = all(&[
        repeat("1", 4),
        repeat("2", 8),
        repeat("3", 16),
        Planted { leader_changes: 2, ..repeat("4", 400) },
        Planted { cohort: "b", ..repeat("5", 6) },
    ]);
    let table = by_label(&runs);
    let cells = |name: &str| column(&table, name, "during/before");
    assert_eq!(cells("runs"), [Some(3.0), Some(1.0), Some(1.0)]);
    assert_eq!(cells("leader_changes"), [Some(0.0), Some(2.0), Some(0.0)]);
    let ratio = cells("response_p50_ms_ratio")[0].expect("a ratio");
    assert!((ratio - 4.0).abs() < 1e-9, "{ratio}");
    let interval = stats::ratio_interval(&[2.0, 4.0, 8.0]).expect("an interval");
    assert_eq!(cells("response_p50_ms_ratio_low")[0], Some(interval.0));
    assert_eq!(cells("response_p50_ms_ratio_high")[0], Some(interval.1));
    assert_eq!(cells("response_p50_ms_ratio_low")[1], None, "one run has no interval");
}

#[test]
fn the_noise_floor_is_the_largest_ratio_of_runs_that_should_show_none() {
    let runs = all(&[
        MID,
        Planted { run: "m2", label: "delay1_mid", ms: [20, 21, 20], ..MID },
        Planted { is_selected: false, ms: [20, 22, 19], ..BASELINE },
        Planted { run: "b2", is_selected: false, ms: [20, 19, 20], ..BASELINE },
        Planted { run: "n", label: "null_mid", fault: Some("null fault"), ms: [20, 23, 20], ..MID },
    ]);
    let table = by_label(&runs);
    assert_eq!(
        texts(&table, "label"),
        ["delay1_mid", "delay1_mid", "delay20_mid", "delay20_mid", "null_mid", "null_mid"]
    );
    let rounded = |name: &str| -> Vec<Option<f64>> {
        let cells = column(&table, name, "during/before");
        cells.into_iter().map(|cell| cell.map(|cell| (cell * 1e9).round() / 1e9)).collect()
    };
    // The null fault moves most; it is itself held against the baselines alone.
    assert_eq!(rounded("response_p50_ms_noise"), [Some(1.15), Some(1.15), Some(1.1)]);
    let within = table.column("response_p50_ms_within_noise").expect("it").bool().expect("yes or no");
    assert_eq!(
        (0..6).step_by(2).map(|row| within.get(row)).collect::<Vec<_>>(),
        [Some(true), Some(false), Some(false)]
    );
    let text = text(&runs);
    assert!(text.contains("x1.05") && text.contains("x11"), "{text}");
    assert!(text.contains("normal variation without a fault: median x1.15"), "{text}");
}

#[test]
fn baselines_are_compared_with_themselves_and_each_other() {
    let runs = all(&[BASELINE, Planted { run: "b2", ms: [4, 4, 4], ..BASELINE }]);
    let table = by_run(&runs);
    assert_eq!(column(&table, "response_p50_ms_ratio", "during/before"), [Some(1.0); 2]);
    assert_eq!(column(&table, "response_p50_ms_ratio", "during/baseline"), [Some(0.5), Some(2.0)]);
    assert_eq!(column(&table, "response_p50_ms_noise", "during/baseline"), [None; 2], "they are the floor");
}

#[test]
fn labels_stand_by_role_family_and_value() {
    let of = |run, label| Planted { run, label, ..MID };
    let mut runs = all(&[
        BASELINE,
        of("1", "loss5_mid"),
        of("2", "delay100_mid"),
        Planted { fault: Some("null fault"), ..of("3", "null_mid") },
        of("4", "delay20_mid"),
        of("5", "delay20_full"),
    ]);
    runs[1].listed.manifest.spec.fault.as_mut().unwrap().effect = run_folder::spec::Effect::Loss { loss_percent: 5.0 };
    let mut labels = texts(&by_label(&runs), "label");
    labels.dedup();
    assert_eq!(labels, ["delay20_full", "delay20_mid", "delay100_mid", "loss5_mid", "null_mid", "baseline"]);
}

/// A run of 200 operations in each third, of which the last `lost` under the fault are not acknowledged.
fn lossy(run: &'static str, label: &'static str, lost: [i64; 2]) -> RunAnalysis {
    let rows: Vec<Row> = (0..600)
        .map(|at| {
            let is_lost =
                [(200, lost[0]), (400, lost[1])].iter().any(|&(end, lost)| (end - 20 - lost..end - 20).contains(&at));
            ("put", at * 5, Some(at * 5), at * 5 + 2, if is_lost { "failed" } else { "ok" }, 0)
        })
        .collect();
    let planted = measured(Planted { run, label, ..MID });
    analysed(planted.name(), planted.factors.clone(), 0, summarise(&operations(&rows), &facts(true), false))
}

#[test]
fn a_share_that_was_zero_before_has_a_difference_and_a_test_but_no_ratio() {
    let runs =
        [lossy("1", "delay20_mid", [0, 20]), lossy("2", "delay20_mid", [0, 24]), lossy("3", "delay20_mid", [0, 22])];
    let table = by_label(&runs);
    let cell = |name: &str| column(&table, name, "during/before")[0];
    for name in ["not_ok_share_ratio", "not_ok_share_ratio_low", "not_ok_share_noise"] {
        assert_eq!(cell(name), None, "{name}");
    }
    // 198 are due between the guard bands: each is half a percent.
    let expected = 22.0 / 198.0;
    assert!((cell("not_ok_share").expect("a share") - expected).abs() < 1e-12);
    assert!((cell("not_ok_share_difference").expect("a difference") - expected).abs() < 1e-12);
    let half = 4.302_65 * (2.0 / 198.0) / 3_f64.sqrt();
    assert!((cell("not_ok_share_difference_low").expect("an end") - (expected - half)).abs() < 1e-6);
    assert!((cell("not_ok_share_difference_high").expect("an end") - (expected + half)).abs() < 1e-6);
    assert!(cell("not_ok_share_p").is_some_and(|p| p < 0.01));

    // Where there was some before, there is a ratio.
    let runs = [lossy("1", "delay20_mid", [2, 20]), lossy("2", "delay20_mid", [2, 24])];
    let table = by_label(&runs);
    assert!(column(&table, "not_ok_share_ratio_low", "during/before")[0].is_some());
}

#[test]
fn what_is_significant_is_corrected_over_the_experiments_of_a_sweep_and_outside_of_the_noise() {
    let repeats = |label, fault, during: [i64; 3], names: [&'static str; 3]| {
        let run = move |(run, ms)| Planted { run, label, fault: Some(fault), ms: [2000, ms, 2000], ..MID };
        names.into_iter().zip(during).map(run).collect::<Vec<_>>()
    };
    let planted = [
        repeats("delay5_mid", "delay 5ms", [2040, 2041, 2042], ["1", "2", "3"]),
        repeats("delay20_mid", "delay 20ms", [4000, 4100, 4050], ["4", "5", "6"]),
        repeats("delay30_mid", "delay 30ms", [2100, 9000, 3000], ["7", "8", "9"]),
        repeats("null_mid", "null fault", [2100, 2110, 2090], ["10", "11", "12"]),
    ];
    // Guard bands are counted from the edges alone: nothing of these runs is under way for seconds.
    let runs: Vec<RunAnalysis> = planted.concat().into_iter().map(slow).collect();
    let table = by_label(&runs);
    let during = |name: &str| column(&table, name, "during/before");
    let (p, corrected) = (during("response_p50_ms_p"), during("response_p50_ms_p_holm"));
    assert!(p.iter().all(Option::is_some), "every label has a test: {p:?}");
    assert_eq!(corrected[3], None, "a control is no experiment");
    // Six tests: three labels, during and after.
    for (p, corrected) in p.iter().zip(&corrected).take(3) {
        let p = p.unwrap();
        assert!((p..=6.0 * p).contains(&corrected.unwrap()), "{corrected:?} for {p}");
    }
    let significant = table.column("response_p50_ms_significant").expect("it").bool().expect("yes or no");
    let significant: Vec<_> = (0..table.height()).step_by(2).map(|row| significant.get(row)).collect();
    // 2 % is sure but within the 5 % of the null fault; the double is sure; from 1.05 to 4.5 is not.
    assert_eq!(significant, [Some(false), Some(true), Some(false), None], "{p:?} {corrected:?}");
}

/// The run with its milliseconds taken for microseconds.
fn slow(planted: Planted) -> RunAnalysis {
    let mut run = measured(planted);
    let rows = (0..150).map(|at| (at * 20, planted.ms[at as usize / 50]));
    let rows: Vec<(i64, i64)> = rows.map(|(at, us)| (at * 1_000_000, at * 1_000_000 + us * 1000)).collect();
    let frame = df!(
        "kind" => vec!["put"; rows.len()],
        "intended_ns" => rows.iter().map(|row| row.0).collect::<Vec<_>>(),
        "start_ns" => rows.iter().map(|row| Some(row.0)).collect::<Vec<_>>(),
        "end_ns" => rows.iter().map(|row| row.1).collect::<Vec<_>>(),
        "outcome" => vec!["ok"; rows.len()],
    )
    .expect("a frame");
    run.results.summary = summarise(&frame, &facts(true), false).into();
    run
}
