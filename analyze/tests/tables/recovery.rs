//! Tests with made-up runs for which the time of recovery is known.

use analyze_measure::model::Pooling;
use analyze_measure::per_run::recovery::{self, *};
use analyze_measure::per_run::summary::Summary;
use analyze_measure::table_row::TableRow;
use analyze_read::load::RunInfo;
use analyze_tables::effects::recovery::{self as table, RecoveryRow};
use analyze_tables::text;
use findings::cluster::leader_periods::Leadership;
use polars::prelude::*;
use run_folder::FaultEvent;
use run_folder::phases::Phases;

const MS: i64 = 1_000_000;
const S: i64 = 1_000 * MS;

/// Kind, due, sent, ended, outcome.
type Planted = (&'static str, i64, Option<i64>, i64, &'static str);

fn put(due_ns: i64, ended_ns: i64) -> Planted {
    ("put", due_ns, Some(due_ns), ended_ns, "ok")
}

/// Returns a put every 5 ms for 30 seconds, each answered after 2 ms unless `answered` returns another time.
fn every_5_ms(answered: impl Fn(i64) -> Option<i64>) -> Vec<Planted> {
    let at = |due_ns| match answered(due_ns) {
        Some(ended_ns) => put(due_ns, ended_ns),
        None => ("put", due_ns, Some(due_ns), due_ns + 5 * S, "unknown"),
    };
    (0..6000).map(|number| at(number * 5 * MS)).collect()
}

fn operations(rows: &[Planted]) -> DataFrame {
    df!(
        "kind" => rows.iter().map(|row| row.0).collect::<Vec<_>>(),
        "intended_ns" => rows.iter().map(|row| row.1).collect::<Vec<_>>(),
        "start_ns" => rows.iter().map(|row| row.2).collect::<Vec<_>>(),
        "end_ns" => rows.iter().map(|row| row.3).collect::<Vec<_>>(),
        "outcome" => rows.iter().map(|row| row.4).collect::<Vec<_>>(),
    )
    .expect("a frame")
}

fn timelines(rows: &[Planted], facts: &RunInfo) -> Timelines {
    Timelines::new([Ok(operations(rows))], &facts.phases, &[], true).expect("timelines")
}

/// Returns a run of 30 seconds with a fault from second 10 to second 20, or to the end.
fn facts(to_ns: Option<i64>) -> RunInfo {
    let fault = FaultEvent {
        asked_ns: 10 * S,
        asked_clear_ns: to_ns,
        applied_ns: Some(10 * S),
        cleared_ns: to_ns,
        ..FaultEvent::default()
    };
    RunInfo {
        run: "1_planted".to_owned(),
        label: "planted".to_owned(),
        phases: Phases::derive(&[fault], 0, 30 * S),
        deadline_ms: 5000.0,
        members: vec!["etcd0".to_owned()],
    }
}

/// Returns the recovery of the last kind of operation: of all of them.
fn row_of(planted: &[Planted], to_ns: Option<i64>, is_open_loop: bool) -> RunRecovery {
    let context = Context { others: Default::default(), is_open_loop, leadership: &Leadership::default() };
    let facts = facts(to_ns);
    let mut rows = rows(&timelines(planted, &facts), &facts, &context, &Rule::default());
    rows.pop().expect("a row")
}

fn recovered(rows: &[Planted]) -> RunRecovery {
    row_of(rows, Some(20 * S), true)
}

/// Returns the table of these repeats.
fn pool(repeats: &[RunRecovery], pooling: Pooling) -> Vec<RecoveryRow> {
    let runs = repeats.iter().enumerate().map(|(number, recovery)| {
        let factors = super::factors("planted", Some("delay 20ms"));
        let mut run = super::analysed(&format!("{number}_planted"), factors, 0, Summary::default());
        run.results.recovery = vec![recovery.clone()].into();
        run
    });
    table::rows(&super::model(&runs.collect::<Vec<_>>()), pooling)
}

fn print(repeats: &[RunRecovery], pooling: Pooling) -> String {
    text::recovery::table(&pool(repeats, pooling), &Rule::default()).to_string()
}

fn exact(time: Option<RecoveryTime>) -> Option<f64> {
    time.and_then(RecoveryTime::s)
}

fn bound(time: Option<RecoveryTime>) -> Option<f64> {
    time.and_then(RecoveryTime::bound_s)
}

#[track_caller]
fn check_near(found: Option<f64>, expected: f64, within: f64) {
    assert!(found.is_some_and(|found| (found - expected).abs() <= within), "{found:?} and not {expected}");
}

/// Returns a run without answers from second 10 to `until_ns`, when all waiting operations are answered at once.
fn stalled(until_ns: i64) -> Vec<Planted> {
    every_5_ms(|due_ns| Some(if (10 * S..until_ns).contains(&due_ns) { until_ns } else { due_ns } + 2 * MS))
}

#[test]
fn a_planted_recovery_time_is_found() {
    for late_ms in [300, 1700, 4000] {
        let row = recovered(&stalled(20 * S + late_ms * MS));
        let late_s = late_ms as f64 / 1e3;
        check_near(exact(row.throughput), late_s, 0.05);
        assert_eq!(row.throughput.map(|time| time.s().is_none()), Some(false));
        check_near(exact(row.first_write), late_s + 0.002, 1e-9);
        check_near(exact(row.backlog_drained), late_s, 0.02);
        // Bins begin a tenth of a second apart, which limits the precision.
        check_near(exact(row.p50), late_s, 0.3);
        check_near(exact(row.p99), late_s, 0.11);
        check_near(exact(row.longest_gap), 10.0 + late_s + 0.005, 1e-9);
        check_near(exact(row.unavailable), 10.0 + late_s + 0.002, 1e-9);
        check_near(row.under_50_s, 10.0 + late_s, 0.5);
        check_near(row.ops_shortfall, 200.0 * (10.0 + late_s), 100.0);
        check_near(row.ops_caught_up, 200.0 * (10.0 + late_s), 100.0);
        check_near(row.residual_ops_per_s_ratio, 1.0, 1e-9);
    }
}

#[test]
fn a_lower_level_until_a_planted_time_is_found_too() {
    // Every second operation is lost until 3 s after the fault's end, and none is caught up.
    let rows = every_5_ms(|due_ns| {
        let is_lost = (10 * S..23 * S).contains(&due_ns) && due_ns / (5 * MS) % 2 == 0;
        (!is_lost).then_some(due_ns + 2 * MS)
    });
    let row = recovered(&rows);
    check_near(exact(row.throughput), 3.0, 0.1);
    check_near(row.ops_shortfall, 1300.0, 60.0);
    check_near(row.ops_caught_up, 0.0, 1e-9);
    check_near(row.under_50_s, 0.0, 0.5);
    check_near(exact(row.first_write), 0.007, 1e-9);
}

#[test]
fn what_never_recovers_is_censored_and_no_number() {
    let rows = every_5_ms(|due_ns| (due_ns < 10 * S).then_some(due_ns + 2 * MS));
    let row = recovered(&rows);
    let times = [row.throughput, row.first_write, row.p50, row.p99];
    for time in times.into_iter().chain([row.backlog_drained]) {
        assert!(matches!(time, Some(RecoveryTime::Longer(_))), "{time:?}");
    }
    check_near(bound(row.throughput), 10.0, 1e-9);
    assert!(bound(row.longest_gap).is_some());
    assert_eq!(row.residual_ops_per_s_ratio, Some(0.0));
}

#[test]
fn without_any_acknowledged_write_all_of_the_time_is_unavailable() {
    let row = recovered(&every_5_ms(|_| None));
    check_near(bound(row.unavailable), 20.0, 1e-9);
}

#[test]
fn what_came_back_too_late_to_be_held_has_a_lower_bound() {
    let row = recovered(&stalled(29 * S));
    assert_eq!((exact(row.throughput), row.throughput.map(|time| time.s().is_none())), (None, Some(true)));
    check_near(bound(row.throughput), 9.0, 0.05);
}

#[test]
fn a_run_that_never_dips_says_so() {
    let row = recovered(&every_5_ms(|due_ns| Some(due_ns + 2 * MS)));
    assert_eq!((exact(row.throughput), row.dipped), (Some(0.0), Some(false)));
    for number in [row.ops_shortfall, row.ops_caught_up, row.under_50_s, exact(row.unavailable)] {
        assert_eq!(number, Some(0.0));
    }
    assert_eq!(exact(row.backlog_drained), Some(0.0));
}

#[test]
fn healthy_poisson_noise_and_short_standstills_are_no_fault() {
    // The generator is part of the test, so that the results are the same everywhere.
    let mut state = 7_u64;
    let mut uniform = || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((state >> 11) as f64 + 0.5) / (1_u64 << 53) as f64
    };
    let mut late = 0;
    for _ in 0..40 {
        let mut rows = Vec::new();
        let mut at_s = 0.0;
        while at_s < 30.0 {
            at_s -= f64::ln(uniform()) / 200.0;
            // The machine pauses for 60 ms each second.
            let stood_s = if at_s.fract() < 0.06 { at_s.floor() + 0.06 } else { at_s };
            rows.push(put((at_s * 1e9) as i64, (stood_s * 1e9) as i64 + 2 * MS));
        }
        let row = recovered(&rows);
        assert_eq!(row.throughput.map(|time| time.s().is_none()), Some(false), "a healthy run is recovered");
        late += usize::from(exact(row.throughput).expect("a time") > 0.5);
    }
    assert!(late <= 4, "{late} of 40 healthy runs took more than half a second");
}

#[test]
fn less_after_a_fault_than_must_be_held_has_no_recovery_and_no_bound() {
    let rows = every_5_ms(|due_ns| Some(due_ns + 2 * MS));
    let row = row_of(&rows, Some(28 * S + 100 * MS), true);
    assert_eq!((row.throughput, row.p50, row.p99), (None, None, None));
    assert_eq!(row.why, Some("the run ended too soon after the fault"));
    assert_eq!(exact(row_of(&rows, Some(28 * S), true).throughput), Some(0.0));
}

#[test]
fn a_fault_to_the_end_and_none_at_all_have_no_recovery_and_say_why() {
    let rows = every_5_ms(|due_ns| Some(due_ns + 2 * MS));
    let to_end = row_of(&rows, None, true);
    assert_eq!(to_end.why, Some("the fault lasts to the end of the run"));
    assert_eq!((exact(to_end.throughput), to_end.throughput.map(|time| time.s().is_none())), (None, None));
    check_near(exact(to_end.longest_gap), 0.005, 1e-9);
    let facts = RunInfo { phases: Phases::derive(&[], 0, 30 * S), ..facts(None) };
    let context = Context { others: Default::default(), is_open_loop: true, leadership: &Leadership::default() };
    let none = recovery::rows(&timelines(&rows, &facts), &facts, &context, &Rule::default());
    assert_eq!(none[0].why, Some("no fault period was recorded"));
    let closed = row_of(&rows, Some(20 * S), false);
    assert_eq!((exact(closed.backlog_drained), closed.backlog_drained.map(|time| time.s().is_none())), (None, None));
}

/// Returns the recovery of runs with few or no acknowledged operations.
fn sparse_runs() -> [RunRecovery; 6] {
    let lost = |due_ns: i64| ("put", due_ns, Some(due_ns), due_ns + 5 * S, "unknown");
    [
        vec![],
        vec![put(S, S + 1)],
        vec![put(25 * S, 25 * S + 1)],
        vec![lost(S)],
        (0..6000).map(|number| lost(number * 5 * MS)).collect(),
        vec![("get", S, Some(S), S + 1, "ok"), ("put", 21 * S, None, 26 * S, "unsent")],
    ]
    .map(|rows| recovered(&rows))
}

#[test]
fn empty_and_tiny_runs_make_rows_without_numbers() {
    for run in sparse_runs() {
        for column in RecoveryRow::frame(&pool(&[run], Pooling::Run)).expect("a frame").columns() {
            let finite = |value: Option<f64>| value.is_none_or(f64::is_finite);
            assert!(column.f64().map_or(true, |values| values.iter().all(finite)), "{}", column.name());
        }
    }
}

#[test]
fn labels_tell_how_many_came_back() {
    let never = every_5_ms(|due_ns| (due_ns < 10 * S).then_some(due_ns + 2 * MS));
    let runs = [stalled(21 * S), stalled(22 * S), never].map(|rows| recovered(&rows));
    let [label] = &pool(&runs, Pooling::Repeats)[..] else { panic!("several rows") };
    check_near(bound(label.throughput_recovery_s), (1.0 + 2.0 + 10.0) / 3.0, 0.05);
    assert_eq!((label.dipped, label.recovered), (3, 2));
    let [first, _, never] = runs;
    let label = &pool(&[first, never], Pooling::Repeats)[0];
    check_near(bound(label.throughput_recovery_s), (1.0 + 10.0) / 2.0, 0.05);
    assert!(label.lower_bounds.contains(&"throughput_recovery_s".to_owned()), "{label:?}");
    check_near(label.under_50_s, (11.0 + 20.0) / 2.0, 0.5);
}

#[test]
fn the_curve_shows_what_the_table_says() {
    let rows = stalled(21 * S);
    let curve_until = |to_ns| curve::rows(&timelines(&rows, &facts(to_ns)), &facts(to_ns), &Rule::default());
    let curve = curve_until(Some(20 * S));
    let at = |s: f64| curve.iter().find(|step| step.since_s == s).expect("steps begin at the fault's edges").ops_per_s;
    assert_eq!((at(-11.0), at(-5.0), at(0.5), at(2.0)), (200.0, 0.0, 0.0, 200.0));
    assert!(at(-10.0) < 200.0 && at(0.0) < 200.0);
    assert!(curve.iter().any(|step| step.under_way > 2000));
    assert_eq!(curve_until(None), []);
}

#[test]
fn what_gets_worse_again_has_not_recovered() {
    // Normal for 3 s after the fault, and then ten times slower to the end, in an open loop without lost operations.
    let slow = every_5_ms(|due_ns| Some(due_ns + if due_ns >= 23 * S { 20 * MS } else { 2 * MS }));
    let row = recovered(&slow);
    assert_eq!(exact(row.throughput), Some(0.0), "throughput is as it was");
    assert_eq!(row.p50.map(|time| time.s().is_none()), Some(true));
    // The same for 3 s only.
    let row = recovered(&every_5_ms(|due_ns| {
        Some(due_ns + if (23 * S..26 * S).contains(&due_ns) { 20 * MS } else { 2 * MS })
    }));
    check_near(exact(row.p50), 6.0, 0.3);
    // Throughput halves 3 s after the fault.
    let lossy = |until_ns: i64| {
        every_5_ms(move |due_ns| {
            let is_lost = (23 * S..until_ns).contains(&due_ns) && due_ns / (5 * MS) % 2 == 0;
            (!is_lost).then_some(due_ns + 2 * MS)
        })
    };
    assert_eq!(recovered(&lossy(30 * S)).throughput.map(|time| time.s().is_none()), Some(true));
    let row = recovered(&lossy(26 * S));
    check_near(exact(row.throughput), 6.0, 0.3);
    check_near(exact(row.clients), 6.0, 0.3);
}

/// Returns a run with a stall of 0.8 s before the fault, and these response times after it.
fn after_an_earlier_stall(took_ns: impl Fn(i64) -> i64) -> RunRecovery {
    recovered(&every_5_ms(|due_ns| {
        Some(match due_ns / MS {
            3000..3800 => 3802 * MS,
            20_000.. => due_ns + took_ns(due_ns),
            _ => due_ns + 2 * MS,
        })
    }))
}

#[test]
fn an_earlier_stall_hides_no_lasting_slowdown() {
    assert_eq!(after_an_earlier_stall(|_| 80 * MS).p50, Some(RecoveryTime::Longer(10.0)));
    let slow_tail = after_an_earlier_stall(|due_ns| if due_ns % (125 * MS) == 0 { 200 * MS } else { 2 * MS });
    assert_eq!(slow_tail.p99, Some(RecoveryTime::Longer(10.0)));
    let lossy = after_an_earlier_stall(|due_ns| if due_ns % (15 * MS) == 0 { 60 * S } else { 2 * MS });
    assert_eq!(lossy.throughput, Some(RecoveryTime::Longer(10.0)));
}

#[test]
fn later_spikes_and_drift_are_no_slow_recovery() {
    let row = after_an_earlier_stall(|due_ns| match due_ns / MS {
        24_000..24_300 | 27_000..27_300 => 150 * MS,
        21_000.. => 3_500_000,
        _ => 2 * MS,
    });
    assert_eq!([row.p50, row.p99].map(exact), [Some(0.0); 2]);
}

#[test]
fn recovery_of_all_is_that_of_the_slowest_part() {
    // From the fault's end on, clients send a fifth less, and their requests are slow for a time.
    for (slow_s, expected) in [(0, Some(0.0)), (3, Some(3.0)), (10, None)] {
        let is_slow = |due_ns| (10 * S..(20 + slow_s) * S).contains(&due_ns);
        let mut rows = every_5_ms(|due_ns| Some(due_ns + if is_slow(due_ns) { 20 * MS } else { 2 * MS }));
        rows.retain(|&(_, due_ns, ..)| due_ns < 20 * S || due_ns % (25 * MS) != 0);
        let row = row_of(&rows, Some(20 * S), false);
        let parts_s = [row.throughput, row.p50, row.p99].map(|time| time.unwrap().at_least_s());
        assert_eq!(row.clients.unwrap().at_least_s(), parts_s.into_iter().fold(0.0, f64::max), "{row:?}");
        for time in [row.clients, row.throughput] {
            match expected {
                Some(expected_s) => check_near(exact(time), expected_s, 0.3),
                None => check_near(bound(time), 10.0, 1e-9),
            }
        }
    }
}

#[test]
fn missing_recovery_is_printed_as_a_lower_bound() {
    let row = recovered(&every_5_ms(|due_ns| (due_ns < 10 * S).then_some(due_ns + 2 * MS)));
    let text = print(&[row], Pooling::Run);
    assert!(text.contains("> 10.0"), "{text}");
    assert!(!text.contains("NaN") && !text.contains("inf"), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 120), "{text}");
}

#[test]
fn steady_run_is_printed_as_no_dip() {
    let row = recovered(&every_5_ms(|due_ns| Some(due_ns + 2 * MS)));
    let text = print(&[row], Pooling::Run);
    assert!(text.contains("no dip"), "{text}");
}

#[test]
fn labels_show_how_many_runs_recovered() {
    let never = every_5_ms(|due_ns| (due_ns < 10 * S).then_some(due_ns + 2 * MS));
    let runs = [stalled(21 * S), stalled(22 * S), never].map(|rows| recovered(&rows));
    let text = print(&runs, Pooling::Repeats);
    assert!(text.contains("2 of 3"), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 120), "{text}");
}

#[test]
fn prints_runs_with_few_operations() {
    insta::assert_snapshot!("sparse_by_run", print(&sparse_runs(), Pooling::Run));
    insta::assert_snapshot!("sparse_by_label", print(&sparse_runs(), Pooling::Repeats));
}
