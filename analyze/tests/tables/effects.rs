//! Effects of faults in runs with known rows, for which every ratio is known.

use analyze_measure::model::{Pooling, RunAnalysis};
use analyze_read::load::{Factors, RunInfo};
use analyze_tables::effects::delta;
use analyze_tables::text;
use polars::prelude::*;
use run_folder::phases::Phases;

use super::{Row, S, analysed, by_label, by_run, factors, facts, model, operations, summarise};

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
        Planted { is_full: true, .. } => super::whole_run_phases(),
        _ => facts(true).phases,
    };
    let facts = RunInfo { run: planted.run.to_owned(), label: planted.label.to_owned(), phases, ..facts(true) };
    let factors = Factors { condition: super::condition(planted.cohort), ..factors(planted.label, planted.fault) };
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
    text::delta::table(&delta::rows(&model(runs), Pooling::Repeats, &delta::METRICS), false).to_string()
}

fn texts(table: &DataFrame, name: &str) -> Vec<String> {
    let column = table.column(name).expect(name).str().expect("text");
    column.iter().map(|text| text.unwrap_or("-").to_owned()).collect()
}

#[test]
fn a_run_is_compared_with_its_own_before() {
    let table = by_run(&all(&[MID]));
    assert_eq!(texts(&table, "compared"), ["during/before"]);
    let during = |name: &str| column(&table, name, "during/before")[0];
    assert_eq!(during("response_due_p50_ms_reference"), Some(2.0));
    assert_eq!(during("response_due_p50_ms"), Some(22.0));
    assert_eq!(during("response_due_p50_ms_ratio"), Some(11.0));
    // 49 in the 0.990 s between the guard bands, 50 in the 0.995 s before them.
    assert_eq!(during("ops_per_s_ratio"), Some((49.0 / 0.99) / (50.0 / 0.995)));
    assert_eq!(during("not_ok_share"), Some(0.0));
    // Without a baseline, normal variation is unknown.
    assert_eq!((during("baselines"), during("response_due_p50_ms_noise")), (None, None));
    assert_eq!(during("response_due_p50_ms_after"), Some(2.0));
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
    assert_eq!((cell("response_due_p99_ms_reference"), cell("response_due_p99_ms_ratio")), (Some(4.0), Some(2.0)));
    assert_eq!(cell("baselines"), Some(2.0));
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
    assert_eq!(column(&table, "response_due_p50_ms_reference", "during/baseline")[1], None);
    assert_eq!(column(&table, "response_due_p50_ms_ratio", "during/baseline")[2], Some(4.0));
}

#[test]
fn a_run_that_acknowledged_nothing_is_no_loss_of_the_label() {
    let repeat = |run| Planted { run, ..MID };
    let runs = [measured(MID), measured(repeat("4_delay20_mid")), lost(repeat("5_delay20_mid"))];
    let table = by_label(&runs);
    let during = |table: &DataFrame, name: &str| column(table, name, "during/before")[0];
    assert_eq!(during(&table, "runs"), Some(3.0));
    for (name, expected) in [("ops_per_s", 50.0 * 2.0 / 3.0), ("ops_per_s_ratio", 2.0 / 3.0)] {
        assert!(
            (during(&table, name).unwrap() / expected - 1.0).abs() < 0.05,
            "{name}: two of three runs lost nothing"
        );
    }
    assert_eq!(during(&table, "ops_per_s_ratio_low"), None);
    // The geometric mean of 22, 22 and at least 5,000 ms.
    let p50_ms = during(&table, "response_due_p50_ms").unwrap();
    assert!((p50_ms - (22.0 * 22.0 * 5000.0_f64).cbrt()).abs() < 1e-9, "{p50_ms}");
    assert_eq!(texts(&table, "response_due_bound_from"), ["p50"]);
    assert_eq!(during(&table, "response_due_p50_ms_ratio_low"), None);
    assert_eq!(during(&table, "not_ok_share").map(|share| (share * 100.0).round()), Some(33.0));
    assert!(text(&runs).contains(">="), "{}", text(&runs));

    let runs = ["4_delay20_mid", "5_delay20_mid"].map(|run| lost(repeat(run)));
    let table = by_label(&runs);
    assert_eq!(during(&table, "ops_per_s_ratio"), Some(0.0));
    assert_eq!(texts(&table, "ops_per_s_answer"), ["worse"]);
    assert_eq!(during(&table, "response_due_p50_ms_ratio").map(f64::round), Some(2500.0));
}

#[test]
fn without_a_baseline_there_are_nulls_and_a_note() {
    let runs = all(&[FULL]);
    let table = by_label(&runs);
    assert_eq!(column(&table, "response_due_p50_ms", "during/baseline"), [Some(8.0)]);
    for name in ["response_due_p50_ms_reference", "response_due_p50_ms_ratio", "response_due_p50_ms_ratio_low"] {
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
    let ratio = cells("response_due_p50_ms_ratio")[0].expect("a ratio");
    assert!((ratio - 4.0).abs() < 1e-9, "{ratio}");
    // Student's t for two degrees of freedom gives 0.71 to 22, so the range of the runs is shown.
    let ends = ["low", "high"].map(|end| cells(&format!("response_due_p50_ms_ratio_{end}"))[0].unwrap());
    assert!((ends[0] - 2.0).abs() < 1e-9 && (ends[1] - 8.0).abs() < 1e-9, "{ends:?}");
    assert_eq!(cells("response_due_p50_ms_ratio_low")[1], None, "one run has no interval");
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
    assert_eq!(texts(&table, "label"), ["delay1_mid", "delay20_mid", "null_mid"]);
    let rounded = |name: &str| -> Vec<Option<f64>> {
        let cells = column(&table, name, "during/before");
        cells.into_iter().map(|cell| cell.map(|cell| (cell * 1e9).round() / 1e9)).collect()
    };
    // The null fault moves most; it is itself held against the baselines alone.
    assert_eq!(rounded("response_due_p50_ms_noise"), [Some(1.15), Some(1.15), Some(1.1)]);
    let text = text(&runs);
    assert!(text.contains("x1.05") && text.contains("x11"), "{text}");
    assert!(text.contains("normal variation without a fault: median x1.15"), "{text}");
}

#[test]
fn outside_of_sweeps_a_baseline_is_compared_with_its_first_third() {
    let table = by_run(&all(&[BASELINE, Planted { run: "b2", ms: [4, 8, 4], ..BASELINE }]));
    assert_eq!(column(&table, "response_due_p50_ms_ratio", "during/before"), [Some(1.0), Some(2.0)]);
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

/// A run of 200 operations in each third, of which `lost` under the fault are not acknowledged.
fn lossy(run: &'static str, lost: i64) -> RunAnalysis {
    let outcome = |at| if (380 - lost..380).contains(&at) { "failed" } else { "ok" };
    let rows: Vec<Row> = (0..600).map(|at| ("put", at * 5, Some(at * 5), at * 5 + 2, outcome(at), 0)).collect();
    let planted = measured(Planted { run, ..MID });
    analysed(planted.name(), planted.factors.clone(), 0, summarise(&operations(&rows), &facts(true), false))
}

#[test]
fn the_share_of_failures_is_pooled_and_has_an_answer() {
    let table = by_label(&[("1", 20), ("2", 24), ("3", 22)].map(|(run, lost)| lossy(run, lost)));
    // 198 are due between the guard bands.
    let share = column(&table, "not_ok_share", "during/before")[0].unwrap();
    assert!((share - 22.0 / 198.0).abs() < 1e-12, "{share}");
    assert_eq!(column(&table, "not_ok_share_reference", "during/before"), [Some(0.0)]);
    assert_eq!(texts(&table, "not_ok_share_answer"), ["worse"]);
}
