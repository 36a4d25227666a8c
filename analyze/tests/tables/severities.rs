//! Sweeps with a known danger zone, for which every loss is known.

use analyze_measure::model::{Pooling, RunAnalysis};
use analyze_read::load::{Factors, RunInfo};
use analyze_render::plots;
use analyze_tables::effects::delta;
use analyze_tables::effects::severity::crossings::{self, CrossingRow, Side};
use analyze_tables::effects::severity::{self, SeverityRow};
use analyze_tables::text;
use findings::{IntervalKind, Quantity};
use run_folder::spec::Target;

use super::{Row, analysed, factors, facts, model, operations, summarise};

/// A run of 50 operations a second whose response time is `from_ms` before and after a fault and `to_ms` in it;
/// of 0 nothing is acknowledged.
fn run(value: f64, repeat: u32, (from_ms, to_ms): (i64, i64), leader_changes: usize) -> RunAnalysis {
    let ms = [from_ms, to_ms, from_ms];
    let row = |at: i64| match ms[at as usize / 50] {
        0 => ("put", at * 20, Some(at * 20), at * 20 + 5000, "unknown", 0),
        ms => ("put", at * 20, Some(at * 20), at * 20 + ms, "ok", 0),
    };
    let rows: Vec<Row> = (0..150).map(row).collect();
    let label = format!("delay{value}_mid");
    let name = format!("{repeat}_{label}");
    let facts = RunInfo { run: name.clone(), label: label.clone(), ..facts(true) };
    let factors = Factors { repeat: Some(repeat), ..factors(&label, Some(&format!("delay {value}ms"))) };
    let summary = summarise(&operations(&rows), &facts, false);
    analysed(&name, factors, leader_changes, summary)
}

const P50: [Quantity; 1] = [Quantity::MEDIAN];

/// The cells of a column.
fn all<R, T>(rows: &[R], cell: impl Fn(&R) -> T) -> Vec<T> {
    rows.iter().map(cell).collect()
}

fn points(runs: &[RunAnalysis], metrics: &[Quantity]) -> Vec<SeverityRow> {
    severity::rows(&model(runs), metrics)
}

fn zone(runs: &[RunAnalysis], metrics: &[Quantity], percent: (f64, f64)) -> Vec<CrossingRow> {
    crossings::rows(&model(runs), metrics, percent)
}

/// Two repeats of each value, with a latency of these times what it was before.
fn sweep(times: &[(f64, [i64; 2])]) -> Vec<RunAnalysis> {
    let runs = times
        .iter()
        .flat_map(|&(value, times)| [1, 2].map(|repeat| run(value, repeat, (10, 10 * times[repeat as usize - 1]), 0)));
    runs.collect()
}

#[test]
fn losses_at_each_value_and_where_the_danger_zone_lies() {
    let runs: Vec<_> = sweep(&[(40.0, [4, 4]), (10.0, [1, 1]), (20.0, [1, 4])]);
    let table = points(&runs, &P50);
    assert_eq!(all(&table, |row| row.fault_value), [10.0, 20.0, 40.0]);
    assert_eq!(table[0].curve.fault_unit, "ms");
    let rounded = |of: fn(&SeverityRow) -> Option<f64>| all(&table, |row| of(row).map(|it| (it * 1e6).round() / 1e6));
    assert_eq!(rounded(|row| row.ratio), [Some(1.0), Some(2.0), Some(4.0)]);
    // Twice the time is half of the speed.
    assert_eq!(rounded(|row| row.degradation_percent), [Some(0.0), Some(50.0), Some(75.0)]);
    assert_eq!(rounded(|row| row.value), [Some(10.0), Some(20.0), Some(40.0)]);
    assert_eq!(all(&table, |row| row.interval), [Some(IntervalKind::BetweenRun); 3]);
    let half = 12.706_204_7 * 2_f64.ln();
    let high = rounded(|row| row.ratio_high)[1].expect("an end");
    assert!((high.ln() - 2_f64.ln() - half).abs() < 1e-6, "t with one degree of freedom: {high}");

    let found = zone(&runs, &P50, (10.0, 75.0));
    let at = all(&found, |row| row.crossing);
    // A tenth is lost at x1.111: 0.152 of the way to x2 in logarithms.
    assert!(at[0].is_some_and(|at| (at - 11.52).abs() < 0.01), "{at:?}");
    assert!(at[1].is_some_and(|at| (at - 40.0).abs() < 1e-9), "{at:?}");
    assert_eq!(all(&found, |row| row.threshold_ratio.round()), [1.0, 4.0]);
    let found = zone(&runs, &P50, (10.0, 80.0));
    assert_eq!((found[1].crossing_side, found[1].crossing), (Some(Side::Beyond), None));
    let text = text::severity::crossings(&found).to_string();
    assert!(text.contains("> 40 ms") && text.contains("10 to 40 ms"), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 120), "{text}");
}

#[test]
fn already_lost_at_the_mildest_value() {
    let runs: Vec<_> = sweep(&[(10.0, [3, 3]), (20.0, [4, 4])]);
    let found = zone(&runs, &P50, crossings::USUAL_PERCENT);
    assert_eq!(all(&found, |row| row.crossing_side), [Some(Side::Milder); 2]);
    let text = text::severity::crossings(&found).to_string();
    assert!(text.contains("< 10 ms"), "{text}");
}

#[test]
fn a_change_of_leader_explains_a_curve_that_turns_back() {
    let mut runs: Vec<_> = sweep(&[(10.0, [2, 2]), (20.0, [8, 8])]);
    for repeat in [1, 2] {
        runs.push(run(40.0, repeat, (10, 10), 1));
    }
    let table = points(&runs, &P50);
    assert_eq!(all(&table, |row| row.is_reversal == Some(true)), [false, false, true]);
    assert_eq!(all(&table, |row| row.leader_changes), [0, 0, 2]);
    let text = text::severity::table(&table).to_string();
    assert!(text.contains("1.00!") && text.contains("2*") && text.contains("1_delay40_mid, 2_delay40_mid"), "{text}");
    let found = zone(&runs, &P50, crossings::USUAL_PERCENT);
    assert_eq!(found[0].reversals, ["40"]);
    assert_eq!(found[0].leader_changed, ["40"]);
    assert_eq!(found[0].value_severest, Some(20.0), "the curve ends where the leader changed");

    // Without a change of leader the same points are flagged.
    runs.iter_mut().for_each(|run| run.leader_changes.clear());
    let table = points(&runs, &P50);
    assert_eq!(table[2].is_reversal, Some(true));

    // Repeats that differ as much as the values do flag nothing.
    let runs: Vec<_> = sweep(&[(10.0, [2, 9]), (20.0, [8, 1]), (40.0, [1, 3])]);
    let table = points(&runs, &P50);
    assert_eq!(all(&table, |row| row.is_reversal == Some(true)), [false; 3]);
}

#[test]
fn leader_and_follower_are_different_curves() {
    let mut runs: Vec<_> = sweep(&[(10.0, [2, 2])]);
    let mut run = run(10.0, 3, (10, 50), 0);
    run.listed.manifest.spec.fault.as_mut().unwrap().target = Target::Follower;
    runs.push(run);

    let table = points(&runs, &P50);
    assert_eq!(all(&table, |row| format!("{} {}", row.curve.target, row.runs)), ["follower 1", "leader 2"]);
    runs.iter_mut().for_each(|run| run.listed.manifest.spec.fault = None);
    assert_eq!(points(&runs, &P50), []);
}

#[test]
fn a_curve_is_one_however_its_labels_are_written() {
    let mut runs: Vec<_> = sweep(&[(1.0, [1, 1]), (0.5, [2, 2])]);
    for (at, run) in runs.iter_mut().enumerate() {
        run.factors.family = ["delay#ms", "delay#us"][at / 2].to_owned();
    }
    assert_eq!(points(&runs, &P50)[0].curve.family, "delay#ms");
    let found = zone(&runs, &P50, crossings::USUAL_PERCENT);
    assert_eq!(all(&found, |row| row.values), [2; 2], "one curve");
    // Labels and faults are others: two curves.
    for run in &mut runs[2..] {
        let spec = &mut run.listed.manifest.spec;
        spec.also.extend(spec.fault.clone());
    }
    let found = zone(&runs, &P50, crossings::USUAL_PERCENT);
    assert_eq!(all(&found, |row| row.values), [1; 4]);
}

#[test]
fn where_nothing_is_acknowledged_no_number_is_made_up() {
    // Of the most severe value one run acknowledged nothing, or both.
    for (last, lost) in [([2, 0], 1), ([0, 0], 2)] {
        let runs: Vec<_> = sweep(&[(10.0, [1, 1]), (20.0, [1, 1]), (40.0, last)]);
        let table = points(&runs, &[Quantity::THROUGHPUT]);
        assert_eq!(all(&table, |row| row.runs_lost), [0, 0, lost]);
        assert_eq!((table[2].ratio, table[2].degradation_percent), (None, None));
        let text = text::severity::table(&table).to_string();
        assert!(text.contains(&format!("40 ms: no ratio, because {lost} of 2 runs")), "{text}");
        let found = zone(&runs, &[Quantity::THROUGHPUT], crossings::USUAL_PERCENT);
        assert_eq!((found[0].crossing, found[0].value_severest), (None, Some(20.0)));
        assert_eq!(found[0].crossing_side, Some(Side::Beyond));
        assert_eq!(found[0].nothing_acknowledged, ["40"]);
        let text = text::severity::crossings(&found).to_string();
        assert!(text.contains("> 20 ms") && text.contains("runs at 40 ms had no successful"), "{text}");
        let by_run = delta::rows(&model(&runs), Pooling::Run, &[Quantity::THROUGHPUT]);
        let picture =
            plots::severity::draw_svg(&table, &found, &by_run, &plots::Figure::new("made up")).expect("a picture").svg;
        assert!(picture.contains("40 ms (all requests failed in a run)"), "{picture}");
        assert!(picture.contains("failed (all requests of a run)"), "{picture}");
        assert_eq!(picture.matches(r#"stroke-width="13""#).count(), 2, "the two strokes of a cross: {picture}");
    }
}
