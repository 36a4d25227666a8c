//! Tables of known rows, for which every result is known.

use std::sync::LazyLock;

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use analyze_measure::per_run::summary::Summary;
use analyze_measure::per_run::time_bins::Bins;
use analyze_measure::per_run::{latency, throughput};
use analyze_read::load::{Factors, Listed, RunInfo};
use analyze_tables::effects::delta;
use findings::Quantity;
use findings::bootstrap::Bootstrap;
use findings::design::Condition;
use findings::recording::Recording;
use polars::prelude::*;
use run_folder::leaders::LeaderChange;
use run_folder::manifest::Role;
use run_folder::phases::{Phase, Phases};
use run_folder::spec::{Effect, FaultSpec, Pacing, Target};
use run_folder::synthetic::{Fault, Shape, write_run};
use run_folder::{FaultEvent, Manifest};

#[path = "tables/causes.rs"]
mod causes;
#[path = "tables/compared.rs"]
mod compared;
#[path = "tables/coverage.rs"]
mod coverage;
#[path = "tables/detection.rs"]
mod detection;
#[path = "tables/distributions.rs"]
mod distributions;
#[path = "tables/effects.rs"]
mod effects;
#[path = "tables/levels.rs"]
mod levels;
#[path = "tables/machines.rs"]
mod machines;
#[path = "tables/placements.rs"]
mod placements;
#[path = "tables/recovery.rs"]
mod recovery;
#[path = "tables/related.rs"]
mod related;
#[path = "tables/samples.rs"]
mod samples;
#[path = "tables/severities.rs"]
mod severities;

/// The summary as a frame.
mod summary {
    use analyze_measure::per_run::summary::{SummaryRow, rows};
    use analyze_measure::table_row::TableRow;
    use analyze_read::load::RunInfo;
    use polars::prelude::*;

    pub(crate) fn table(operations: &DataFrame, facts: &RunInfo) -> PolarsResult<DataFrame> {
        SummaryRow::frame(&rows(operations, facts)?)
    }
}

const MS: i64 = 1_000_000;
const S: i64 = 1_000 * MS;

/// kind, intended, start, end, outcome, endpoint; times in milliseconds.
type Row = (&'static str, i64, Option<i64>, i64, &'static str, i8);

fn operations(rows: &[Row]) -> DataFrame {
    let endpoint = Int8Chunked::from_iter_values("endpoint".into(), rows.iter().map(|row| row.5)).into_series();
    df!(
        "kind" => rows.iter().map(|row| row.0).collect::<Vec<_>>(),
        "intended_ns" => rows.iter().map(|row| row.1 * MS).collect::<Vec<_>>(),
        "start_ns" => rows.iter().map(|row| row.2.map(|ms| ms * MS)).collect::<Vec<_>>(),
        "end_ns" => rows.iter().map(|row| row.3 * MS).collect::<Vec<_>>(),
        "outcome" => rows.iter().map(|row| row.4).collect::<Vec<_>>(),
        "endpoint" => endpoint,
    )
    .expect("a frame")
}

/// A run of 3 seconds; with a fault, in its middle second.
fn facts(has_fault: bool) -> RunInfo {
    let fault = FaultEvent {
        asked_ns: S,
        asked_clear_ns: Some(2 * S),
        applied_ns: Some(S),
        cleared_ns: Some(2 * S),
        ..FaultEvent::default()
    };
    RunInfo {
        run: "20270115_080000_planted".to_owned(),
        label: "planted".to_owned(),
        phases: Phases::derive(if has_fault { std::slice::from_ref(&fault) } else { &[] }, 500, 3 * S),
        deadline_ms: 5000.0,
        members: ["etcd0", "etcd1"].map(str::to_owned).into(),
    }
}

static MANIFEST: LazyLock<Manifest> = LazyLock::new(|| {
    let results = tempfile::tempdir().expect("a folder");
    let folder = write_run(results.path(), &Shape::busy(1, 1), Default::default()).expect("a run");
    folder.manifest().expect("a manifest")
});

/// Runs are comparable if they get the same `version`.
fn condition(version: &str) -> Arc<Condition> {
    let mut condition = Factors::new(&MANIFEST, &[]).condition;
    version.clone_into(&mut Arc::make_mut(&mut condition).setup.etcd_version);
    condition
}

/// The factors of a run outside of sweeps. The digits of its label are its value.
fn factors(label: &str, fault: Option<&str>) -> Factors {
    let digits: String = label.chars().filter(|char| char.is_ascii_digit() || *char == '.').collect();
    let role = match fault {
        None => Role::Baseline,
        Some("null fault") => Role::Control,
        Some(_) => Role::Experiment,
    };
    Factors {
        label: label.to_owned(),
        family: if digits.is_empty() { label.to_owned() } else { label.replace(&digits, "#") },
        section: String::new(),
        fault: fault.map(str::to_owned),
        has_real_fault: role == Role::Experiment,
        value: digits.parse().ok(),
        etcd: None,
        role,
        condition: condition("a"),
        ..Factors::new(&MANIFEST, &[])
    }
}

/// A selected run whose fault, if it has one, is a delay on the leader.
fn analysed(name: &str, factors: Factors, leader_changes: usize, summary: Summary) -> RunAnalysis {
    let mut manifest = MANIFEST.clone();
    manifest.spec.fault = factors.fault.is_some().then(|| FaultSpec::new(Effect::delay(20_000), Target::Leader));
    let listed =
        Listed { run: name.to_owned(), label: factors.label.clone(), manifest, faults: Vec::new(), held_back: None };
    let mut run = RunAnalysis::new(listed, factors, facts(true));
    run.leader_changes = vec![LeaderChange { time_ns: S, from: 0, to: 1 }; leader_changes];
    run.results.summary = summary.into();
    run
}

fn summarise(operations: &DataFrame, info: &RunInfo, is_baseline: bool) -> Summary {
    let bootstrap = Bootstrap::new(info.phases, is_baseline, Pacing::Constant).with_service_times(true);
    Summary::with_intervals(operations, info, Some(&bootstrap)).expect("a summary")
}

/// Reads a synthetic closed loop with a delay from `at_ms` on.
fn record(at_ms: Option<u64>) -> Recording {
    let results = tempfile::tempdir().unwrap();
    let fault = at_ms.map(|at_ms| Fault { effect: Effect::delay(20_000), at_ms, for_ms: (at_ms > 0).then_some(1000) });
    let shape = Shape { concurrency: 4, fault, duration_ms: Some(3000), ..Shape::busy(2400, 1) };
    Recording::read(&write_run(results.path(), &shape, Default::default()).unwrap()).unwrap()
}

/// Gives each run a recording that has the requests of its summary, and no other events.
fn model(runs: &[RunAnalysis]) -> Analysis {
    static RECORDINGS: LazyLock<[Recording; 3]> = LazyLock::new(|| [None, Some(1000), Some(0)].map(record));
    let [without_fault, mid_run, whole_run] = &*RECORDINGS;
    let mut runs = runs.to_vec();
    for run in &mut runs {
        if run.factors.condition.faults.is_empty() {
            Arc::make_mut(&mut run.factors.condition).faults = run.listed.manifest.spec.faults().cloned().collect();
        }
        let summary = &run.results.summary;
        let recording = match (&run.factors.fault, summary.total(Phase::Before)) {
            (None, _) => without_fault,
            (Some(_), Some(_)) => mid_run,
            (Some(_), None) => {
                run.info.phases = whole_run_phases();
                whole_run
            }
        };
        let levels = Phase::ALL.into_iter().filter_map(|phase| Some((phase, summary.total(phase)?.levels()?)));
        run.results.recording = recording.with_requests(levels.collect()).into();
    }
    Analysis::new(runs, Vec::new())
}

fn whole_run_phases() -> Phases {
    Phases::derive(&[FaultEvent { applied_ns: Some(0), ..FaultEvent::default() }], 500, 3 * S)
}

fn delta_frame(runs: &[RunAnalysis], pooling: Pooling) -> DataFrame {
    let metrics: Vec<_> = Quantity::METRICS.into_iter().collect();
    delta::frame(&delta::rows(&model(runs), pooling, &metrics), pooling, &metrics).expect("a frame")
}

fn by_run(runs: &[RunAnalysis]) -> DataFrame {
    delta_frame(runs, Pooling::Run)
}

fn by_label(runs: &[RunAnalysis]) -> DataFrame {
    delta_frame(runs, Pooling::Repeats)
}

/// The cells of the row of a kind and a phase.
fn cells(summary: &DataFrame, kind: &str, phase: &str, columns: &[&str]) -> Vec<Option<f64>> {
    let is_it = |row: usize| {
        let text = |name: &str| summary.column(name).expect(name).str().expect("text").get(row).map(str::to_owned);
        text("kind").as_deref() == Some(kind) && text("phase").as_deref() == Some(phase)
    };
    let row = (0..summary.height()).find(|&row| is_it(row)).unwrap_or_else(|| panic!("no row {kind} {phase}"));
    let number = |name: &str| {
        let column = summary.column(name).expect(name).cast(&DataType::Float64).expect("numbers");
        column.f64().expect("numbers").get(row)
    };
    columns.iter().map(|name| number(name)).collect()
}

fn rows(summary: &DataFrame) -> Vec<String> {
    let text = |name: &str, row: usize| {
        summary.column(name).expect(name).str().expect("text").get(row).unwrap_or("-").to_owned()
    };
    (0..summary.height()).map(|row| format!("{} {}", text("kind", row), text("phase", row))).collect()
}

#[test]
fn without_a_known_deadline_the_slowest_answer_is_the_bound() {
    let planted: Vec<Row> = vec![
        ("put", 0, Some(0), 3, "ok", 0),
        ("put", 10, Some(10), 17, "ok", 0),
        ("put", 20, Some(20), 25, "unknown", 0),
        ("get", 30, Some(30), 35, "unknown", 0),
    ];
    let known = facts(false);
    let unknown = RunInfo { deadline_ms: 0.0, ..known.clone() };
    let columns = ["response_due_p50_ms", "response_due_p99_ms", "response_due_max_ms"];
    for (facts, put, get) in [
        (known, [Some(7.0), Some(5000.0), Some(5000.0)], [Some(5000.0); 3]),
        (unknown, [Some(7.0), Some(7.0), Some(7.0)], [None; 3]),
    ] {
        let table = summary::table(&operations(&planted), &facts).expect("a table");
        assert_eq!(cells(&table, "put", "all", &columns), put);
        assert_eq!(cells(&table, "get", "all", &columns), get);
        let bounds: Vec<Option<&str>> =
            table.column("response_due_bound_from").expect("it").str().expect("text").iter().collect();
        let of = |kind: &str| rows(&table).iter().position(|row| row == &format!("{kind} all")).expect(kind);
        // Of two answers and one without, the second is at the median.
        assert_eq!(bounds[of("put")], Some("p90"));
        assert_eq!(bounds[of("get")], get[0].map(|_| "p50"));
    }
}

#[test]
fn the_summary_of_a_known_run() {
    let mut planted: Vec<Row> = vec![("put", -100, Some(-100), -99, "ok", 0), ("put", 0, Some(2), 5, "ok", 0)];
    // Under way when the fault begins, due within the guard band, and due 995 ms before and never answered.
    planted.extend([("put", 990, Some(990), 999, "ok", 0), ("put", 1004, Some(1004), 1005, "ok", 0)]);
    planted.push(("put", 1, Some(1), 5001, "unknown", 0));
    // During the fault: 1 ms, 2 ms, ... 8 ms, sent at once, and two that were never answered.
    planted.extend((1..=8).map(|took| ("put", 1010 + took, Some(1010 + took), 1010 + 2 * took, "ok", 0)));
    planted.push(("put", 1500, Some(1500), 6500, "unknown", 0));
    planted.push(("put", 1600, None, 6600, "unsent", 1));
    planted.push(("put", 2010, Some(2011), 2013, "ok", 1));
    planted.push(("put", 2500, Some(2500), 2501, "failed", 1));
    let table = summary::table(&operations(&planted), &facts(true)).expect("a table");

    assert_eq!(rows(&table), ["put warm_up", "put before", "put during", "put after", "put edge", "put all"]);
    let counts = ["count", "ok", "failed_not_applied", "failed_unknown", "failed_unsent", "length_s"];
    let check = |phase: &str, columns: &[&str], expected: &[f64]| {
        let expected: Vec<_> = expected.iter().copied().map(Some).collect();
        assert_eq!(cells(&table, "put", phase, columns), expected, "{phase} {columns:?}");
    };
    check("warm_up", &counts, &[1.0, 1.0, 0.0, 0.0, 0.0, 0.5]);
    check("before", &counts, &[1.0, 1.0, 0.0, 0.0, 0.0, 0.995]);
    check("during", &counts, &[11.0, 8.0, 0.0, 2.0, 1.0, 0.99]);
    check("after", &counts, &[2.0, 1.0, 1.0, 0.0, 0.0, 0.995]);
    check("edge", &counts, &[2.0, 2.0, 0.0, 0.0, 0.0, 0.02]);
    check("all", &counts, &[16.0, 12.0, 1.0, 2.0, 1.0, 3.0]);
    for (phase, failed) in [("before", 0.0), ("during", 3.0), ("after", 1.0), ("all", 4.0)] {
        check(phase, &["failed"], &[failed]);
    }
    // Of the edge's responses, one arrives in the guard band and counts only for `all`, and one under the fault.
    for (phase, in_flight, ops_per_s) in
        [("warm_up", 0.0, 2.0), ("before", 2.0, 1.0 / 0.995), ("during", 2.0, 9.0 / 0.99), ("after", 0.0, 1.0 / 0.995)]
    {
        check(phase, &["in_flight", "ops_per_s"], &[in_flight, ops_per_s]);
    }
    check("all", &["in_flight", "ops_per_s"], &[3.0, 4.0]);
    assert_eq!(cells(&table, "put", "edge", &["in_flight", "ops_per_s"]), [None, None]);
    check(
        "before",
        &["service_mean_ms", "service_p50_ms", "response_due_mean_ms", "response_due_p99_9_ms"],
        &[3.0, 3.0, 5.0, 5.0],
    );
    let during = ["service_mean_ms", "service_p50_ms", "service_p90_ms", "service_p95_ms", "service_max_ms"];
    // Of the eleven, the last three have no answer.
    check("during", &during, &[(36.0 + 3.0 * 5000.0) / 11.0, 6.0, 5000.0, 5000.0, 5000.0]);
    check("during", &["response_due_p50_ms", "response_due_p90_ms", "response_due_max_ms"], &[6.0, 5000.0, 5000.0]);
    // 1 to 8, 3, 2, 9 and 1 for service; the median of sixteen is the eighth.
    check("all", &["service_p50_ms", "response_due_p50_ms", "response_due_max_ms"], &[5.0, 5.0, 5000.0]);

    let bound_from: Vec<_> = table.column("response_due_bound_from").expect("it").str().expect("text").iter().collect();
    assert_eq!(bound_from, [None, None, Some("p90"), Some("p90"), None, Some("p90")]);
}

#[test]
fn several_kinds_have_a_total_and_no_kind_lacks_a_phase() {
    let planted: [Row; 3] = [
        ("put", 100, Some(100), 104, "ok", 0),
        ("put", 1100, Some(1100), 1110, "ok", 0),
        ("get", 2100, Some(2100), 2101, "ok", 0),
    ];
    let table = summary::table(&operations(&planted), &facts(true)).expect("a table");
    let phases = ["warm_up", "before", "during", "after", "edge", "all"];
    let expected: Vec<_> =
        ["put", "get", "all"].iter().flat_map(|kind| phases.map(|phase| format!("{kind} {phase}"))).collect();
    assert_eq!(rows(&table), expected);
    assert_eq!(cells(&table, "get", "before", &["count", "service_p50_ms"]), [Some(0.0), None]);
    assert_eq!(cells(&table, "all", "all", &["count", "service_mean_ms", "service_p50_ms"]), [3.0, 5.0, 4.0].map(Some));
}

#[test]
fn a_run_without_a_fault_has_only_the_phase_all() {
    let table = summary::table(&operations(&[("put", 1, Some(1), 2, "ok", 0)]), &facts(false)).expect("a table");
    assert_eq!(rows(&table), ["put warm_up", "put all"]);
    assert_eq!(cells(&table, "put", "all", &["count", "service_p99_9_ms"]), [Some(1.0), Some(1.0)]);
}

#[test]
fn nothing_at_all_has_counts_of_zero_and_no_percentiles() {
    let table = summary::table(&operations(&[]), &facts(true)).expect("a table");
    assert_eq!(rows(&table), ["all warm_up", "all before", "all during", "all after", "all edge", "all all"]);
    let columns = ["count", "ops_per_s", "service_mean_ms", "response_due_mean_ms", "response_due_p50_ms"];
    assert_eq!(cells(&table, "all", "during", &columns), [Some(0.0), Some(0.0), None, None, None]);
}

#[test]
fn when_all_failed_only_lower_bounds_are_known() {
    let table = summary::table(&operations(&[("put", 1500, Some(1500), 1501, "failed", 0)]), &facts(true)).expect("it");
    let columns = ["count", "ok", "service_p50_ms", "response_due_p50_ms"];
    assert_eq!(cells(&table, "put", "during", &columns), [1.0, 0.0, 5000.0, 5000.0].map(Some));
}

#[test]
fn an_outcome_or_a_value_that_the_format_does_not_allow_is_an_error() {
    let strange = operations(&[("put", 1, Some(1), 2, "perhaps", 0)]);
    let error = summary::table(&strange, &facts(true)).expect_err("an error").to_string();
    assert!(error.contains("outcome \"perhaps\""), "{error}");
    let unsent_but_ok = operations(&[("put", 1, None, 2, "ok", 0)]);
    assert!(summary::table(&unsent_but_ok, &facts(true)).is_err());
}

#[test]
fn every_second_is_there_and_what_ends_outside_of_the_workload_is_not() {
    let planted: [Row; 7] = [
        ("put", -100, Some(-100), 0, "ok", 0),
        ("put", 0, Some(0), 999, "ok", 0),
        ("put", 0, Some(0), 1000, "ok", 1),
        ("put", 10, Some(10), 2400, "ok", 0),
        ("put", 20, Some(20), 2499, "unknown", 1),
        ("put", 30, Some(30), 2500, "ok", 0),
        ("put", 40, None, 5040, "unsent", 0),
    ];
    let mut facts = facts(false);
    facts.phases = Phases::derive(&[], 0, 2_500 * MS);
    let rows = throughput::rows(&operations(&planted), &facts, Bins::SECONDS.divide(&facts)).expect("rows");
    let found: Vec<_> =
        rows.iter().map(|row| (row.bin.second, row.bin.length_s, row.outcomes.ok, row.outcomes.failed)).collect();
    assert_eq!(found, [(0, 1.0, 2, 2), (1, 1.0, 1, 0), (2, 0.5, 1, 0)]);
    assert_eq!(rows.iter().map(|row| row.ops_per_s).collect::<Vec<_>>(), [2.0, 1.0, 2.0]);
}

#[test]
fn latency_bins_keep_the_outliers() {
    let planted: [Row; 5] = [
        ("put", 0, Some(1), 3, "ok", 0),
        ("put", 900, Some(900), 1900, "ok", 0),
        ("put", 1000, Some(1000), 6000, "unknown", 0),
        ("put", 2000, Some(2000), 2007, "ok", 0),
        ("put", 3000, Some(3000), 3001, "ok", 0),
    ];
    let rows =
        latency::rows(&operations(&planted), &facts(false), Bins::SECONDS.divide(&facts(false)), &Default::default())
            .expect("rows");
    let found: Vec<_> = rows.iter().map(|row| (row.bin.from_s, row.ok, row.failed)).collect();
    assert_eq!(found, [(0.0, 2, 0), (1.0, 0, 1), (2.0, 1, 0)]);
    let times: Vec<_> =
        rows.iter().map(|row| [row.response_due.min_ms, row.response_due.max_ms, row.service_p50_ms]).collect();
    assert_eq!(times, [[3.0, 1000.0, 2.0].map(Some), [Some(5000.0); 3], [7.0; 3].map(Some)]);
}

#[test]
fn bins_have_round_lengths() {
    for (length_s, bins, expected_ms) in
        [(120, 240, 500), (60, 240, 500), (60, 100, 1000), (3600, 200, 20_000), (0, 9, 1)]
    {
        assert_eq!(latency::bin_ns(length_s * S, bins), expected_ms * MS, "{length_s} s in {bins}");
    }
}

#[test]
fn a_bin_that_spans_an_end_of_the_fault_is_in_neither_phase() {
    let fault = FaultEvent {
        asked_ns: 1800 * MS,
        applied_ns: Some(1800 * MS),
        asked_clear_ns: Some(4 * S),
        cleared_ns: Some(4 * S),
        ..FaultEvent::default()
    };
    let info = RunInfo { phases: Phases::derive(&[fault], 0, 6 * S), ..facts(true) };
    for (bins, expected) in [
        (Bins::SECONDS, &["before", "edge", "during", "during", "after", "after"][..]),
        (Bins::new(2 * S), &["edge", "during", "after"]),
    ] {
        let rows = throughput::rows(&operations(&[]), &info, bins.divide(&info)).unwrap();
        assert_eq!(rows.iter().map(|row| row.bin.phase.unwrap().as_str()).collect::<Vec<_>>(), expected);
    }
}
