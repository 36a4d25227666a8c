//! Simulated experiments with known effects: how often intervals contain the effect, and how often no effect is called
//! a change.

use std::sync::LazyLock;

use analyze_measure::model::RunAnalysis;
use analyze_measure::per_run::summary::Summary;
use analyze_read::load::{Factors, RunInfo};
use findings::Estimate;
use polars::prelude::*;
use run_folder::FaultEvent;
use run_folder::phases::{GUARD_NS, Phases};

use super::{MS, S, analysed, by_label, by_run, factors, facts, summarise};

const EXPERIMENTS: usize = 400;
/// The metrics that are looked at, with what the fault does to each.
const TRUTH: [(&str, f64); 3] = [("ops_per_s", 0.6), ("response_due_p50_ms", 6.0), ("response_due_p99_ms", 4.0)];

/// Returns the first case, and all of them if `LAGGARD_LONG_SERIES` is set, as in CI.
fn series<T>(cases: [T; 3]) -> impl Iterator<Item = T> {
    let count = if std::env::var_os("LAGGARD_LONG_SERIES").is_some() { cases.len() } else { 1 };
    cases.into_iter().take(count)
}

/// SplitMix64, and Box and Muller's normal numbers.
struct Random(u64);

impl Random {
    fn uniform(&mut self) -> f64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        ((mixed ^ (mixed >> 31)) >> 11) as f64 / (1_u64 << 53) as f64
    }

    fn normal(&mut self, deviation: f64) -> f64 {
        let radius = (-2.0 * (1.0 - self.uniform()).ln()).sqrt();
        deviation * radius * (std::f64::consts::TAU * self.uniform()).cos()
    }
}

/// A run of an experiment; runs of one experiment are compared with each other alone.
pub(super) fn measured(experiment: usize, run: usize, label: &str, summary: Summary) -> RunAnalysis {
    let cohort = format!("{experiment:04}");
    let is_baseline = label == "baseline";
    let name = format!("{cohort}_{run:02}_{label}");
    let factors = Factors { sweep: Some(cohort), ..factors(label, (!is_baseline).then_some("delay 20ms")) };
    RunAnalysis { is_selected: !is_baseline, ..analysed(&name, factors, 0, summary) }
}

/// A summary with these numbers of [`TRUTH`]'s metrics in each phase.
pub(super) fn planted(phases: &[(&str, [f64; TRUTH.len()])]) -> Summary {
    static TEMPLATE: LazyLock<Summary> =
        LazyLock::new(|| summarise(&super::operations(&[("put", 0, Some(0), 1, "ok", 0)]), &super::facts(true), false));
    let rows = phases.iter().map(|&(phase, [ops_per_s, p50_ms, p99_ms])| {
        let mut row = TEMPLATE.rows.iter().find(|row| row.phase.as_str() == phase).expect("a phase").clone();
        row.count = 1000;
        row.outcomes.ok = 1000;
        row.ops_per_s = Some(ops_per_s);
        row.response_times.percentiles[0] = Some(Estimate::exact(p50_ms));
        row.response_times.percentiles[3] = Some(Estimate::exact(p99_ms));
        row
    });
    Summary { rows: rows.collect(), ..Summary::default() }
}

fn numbers<'a>(table: &'a DataFrame, name: &str) -> impl Iterator<Item = Option<f64>> + use<'a> {
    table.column(name).expect(name).f64().expect("numbers").iter()
}

/// The share of rows whose interval of a metric's ratio contains a number. A row without an interval counts as a miss.
fn share(table: &DataFrame, metric: &str, number: f64) -> f64 {
    let lows = numbers(table, &format!("{metric}_ratio_low"));
    let intervals = lows.zip(numbers(table, &format!("{metric}_ratio_high"))).filter_map(|(low, high)| low.zip(high));
    intervals.filter(|&(low, high)| (low..=high).contains(&number)).count() as f64 / table.height() as f64
}

/// Counts the rows in which a metric is called worse or better.
fn count_changes(table: &DataFrame, metric: &str) -> usize {
    let answers = table[&*format!("{metric}_answer")].str().unwrap();
    answers.iter().filter(|answer| matches!(answer, Some("worse" | "better"))).count()
}

/// Checks experiments without an effect: few intervals exclude 1, and fewer are called a change.
fn check_no_effect(table: &DataFrame, what: &str) {
    for (metric, _) in TRUTH {
        let outside = ((1.0 - share(table, metric, 1.0)) * EXPERIMENTS as f64).round() as usize;
        assert!(outside <= EXPERIMENTS * 8 / 100, "{what}: {metric} {outside} times");
        let changes = count_changes(table, metric);
        assert!(changes <= outside, "{what}: {metric} changed {changes} times");
    }
}

fn check_coverage(table: &DataFrame, what: &str, truth: [(&str, f64); 3], expected: std::ops::RangeInclusive<f64>) {
    for (metric, ratio) in truth {
        let found = share(table, metric, ratio);
        assert!(expected.contains(&found), "{what}: {metric}: {:.1} % of the intervals", found * 100.0);
    }
}

/// Runs differ in their level by a third, and each of their phases by an eighth.
fn phase(level: f64, random: &mut Random, effect: impl Fn(usize) -> f64) -> [f64; TRUTH.len()] {
    std::array::from_fn(|metric| 100.0 * level * effect(metric) * random.normal(0.12).exp())
}

#[test]
fn intervals_of_repeats_contain_the_truth_as_often_as_they_say_and_nothing_is_rarely_called_something() {
    let mut random = Random(1);
    for repeats in series([3, 5, 20]) {
        let mut of = |effect: fn(usize) -> f64| {
            let mut runs = Vec::new();
            for experiment in 0..EXPERIMENTS {
                for run in 0..repeats {
                    let level = random.normal(0.3).exp();
                    let phases =
                        [("before", phase(level, &mut random, |_| 1.0)), ("during", phase(level, &mut random, effect))];
                    runs.push(measured(experiment, run, "delay_mid", planted(&phases)));
                }
            }
            by_label(&runs)
        };
        let table = of(|metric| TRUTH[metric].1);
        assert_eq!(table.height(), EXPERIMENTS);
        check_coverage(&table, &format!("{repeats} repeats"), TRUTH, 0.92..=0.98);

        check_no_effect(&of(|_| 1.0), &format!("{repeats} repeats"));
    }
}

#[test]
fn intervals_against_baselines_contain_the_truth_as_often_as_they_say() {
    let mut random = Random(2);
    for (repeats, baselines) in series([(3, 4), (5, 5), (20, 6)]) {
        let mut of = |effect: fn(usize) -> f64| {
            let mut runs = Vec::new();
            for experiment in 0..EXPERIMENTS {
                for run in 0..repeats + baselines {
                    // Under the fault runs vary more from one to the next.
                    let is_baseline = run >= repeats;
                    let level = random.normal(if is_baseline { 0.15 } else { 0.3 }).exp();
                    let (label, name) = if is_baseline { ("baseline", "all") } else { ("delay_full", "during") };
                    let numbers = phase(level, &mut random, |metric| if is_baseline { 1.0 } else { effect(metric) });
                    runs.push(measured(experiment, run, label, planted(&[(name, numbers)])));
                }
            }
            by_label(&runs)
        };
        let table = of(|metric| TRUTH[metric].1);
        assert_eq!(table.height(), EXPERIMENTS);
        check_coverage(&table, &format!("{repeats} against {baselines}"), TRUTH, 0.92..=0.98);
        check_no_effect(&of(|_| 1.0), &format!("{repeats} against {baselines}"));
    }
}

#[test]
fn intervals_over_machines_contain_the_truth_although_machines_differ() {
    let mut random = Random(6);
    for machines in series([3, 5, 20]) {
        let mut runs = Vec::new();
        for experiment in 0..EXPERIMENTS {
            for machine in 0..machines {
                let speed = random.normal(0.8).exp();
                for run in 0..3 {
                    let (label, name) = if run > 0 { ("baseline", "all") } else { ("delay_full", "during") };
                    let effect = |metric: usize| if run > 0 { 1.0 } else { TRUTH[metric].1 };
                    let numbers = phase(speed * random.normal(0.15).exp(), &mut random, effect);
                    let number = 3 * machine + run;
                    let mut run = measured(experiment, number, label, planted(&[(name, numbers)]));
                    run.factors.block = Some((machine as u32 + 1, format!("host{machine}")));
                    runs.push(run);
                }
            }
        }
        let table = by_label(&runs);
        assert_eq!(table.height(), EXPERIMENTS);
        check_coverage(&table, &format!("{machines} machines"), TRUTH, 0.92..=0.98);
    }
}

/// What the fault multiplies service times by.
const SLOWER: f64 = 3.0;
/// The fault lasts from here to the end.
const FROM: i64 = S;
const END: i64 = 4 * S;

/// The rows of a run of four workers in a closed loop, whose service times are log-normal, slower from [`FROM`] on.
fn closed_loop(random: &mut Random) -> DataFrame {
    let level = random.normal(0.3).exp();
    let levels = [level * random.normal(0.1).exp(), level * SLOWER * random.normal(0.1).exp()];
    let mut rows: Vec<(i64, i64)> = Vec::new();
    for _ in 0..4 {
        let mut at = -(random.uniform() * 20.0 * MS as f64) as i64;
        while at < END {
            let took = 20.0 * MS as f64 * levels[usize::from(at >= FROM)] * random.normal(0.4).exp();
            rows.push((at, at + took as i64));
            at += took as i64;
        }
    }
    acknowledged_puts(&rows)
}

/// Returns puts with these starts and ends.
fn acknowledged_puts(rows: &[(i64, i64)]) -> DataFrame {
    df!(
        "kind" => vec!["put"; rows.len()],
        "intended_ns" => rows.iter().map(|row| row.0).collect::<Vec<_>>(),
        "start_ns" => rows.iter().map(|row| Some(row.0)).collect::<Vec<_>>(),
        "end_ns" => rows.iter().map(|row| row.1).collect::<Vec<_>>(),
        "outcome" => vec!["ok"; rows.len()],
    )
    .expect("a frame")
}

#[test]
fn the_truth_is_found_from_the_operations_too() {
    let mut random = Random(3);
    let fault = FaultEvent { asked_ns: FROM, applied_ns: Some(FROM), ..FaultEvent::default() };
    let facts = RunInfo { phases: Phases::derive(&[fault], 20, END), ..facts(true) };
    for (repeats, experiments) in series([(3, 400), (5, 150), (20, 40)]) {
        let mut runs = Vec::new();
        for experiment in 0..experiments {
            for run in 0..repeats {
                let summary = summarise(&closed_loop(&mut random), &facts, false);
                runs.push(measured(experiment, run, "delay_mid", summary));
            }
        }
        let table = by_label(&runs);
        assert_eq!(table.height(), experiments);
        let truth = [("ops_per_s", 1.0 / SLOWER), ("response_due_p50_ms", SLOWER), ("response_due_p99_ms", SLOWER)];
        // Of 40 experiments the share is known to a tenth.
        let expected = if experiments == 400 { 0.92..=0.98 } else { 0.87..=1.0 };
        check_coverage(&table, &format!("{repeats} repeats, from operations"), truth, expected);
    }
}

/// Simulates 100 puts a second before and under a fault. The puts of a second share part of their latency.
fn correlated_run(phase_s: i64, random: &mut Random) -> Summary {
    let at_ns = phase_s * S + GUARD_NS;
    let fault = FaultEvent { asked_ns: at_ns, applied_ns: Some(at_ns), ..FaultEvent::default() };
    let run = RunInfo { phases: Phases::derive(&[fault], 0, 2 * at_ns), ..facts(true) };
    let levels = Vec::from_iter((0..=2 * phase_s).map(|_| random.normal(0.2)));
    let rows = (0..2 * at_ns).step_by(10 * MS as usize).map(|due_ns| {
        let factor = if due_ns >= at_ns { SLOWER } else { 1.0 };
        let ms = 2.0 * factor * (levels[(due_ns / S) as usize] + random.normal(0.3)).exp();
        (due_ns, due_ns + (ms * MS as f64) as i64)
    });
    summarise(&acknowledged_puts(&Vec::from_iter(rows)), &run, false)
}

#[test]
fn intervals_within_a_run_cover_the_truth() {
    let mut random = Random(4);
    for phase_s in series([3, 10, 30]) {
        let runs = (0..EXPERIMENTS).map(|run| measured(run, 0, "delay_mid", correlated_run(phase_s, &mut random)));
        let runs = Vec::from_iter(runs);
        for table in [by_run(&runs), by_label(&runs)] {
            assert!(table["interval"].str().unwrap().iter().all(|kind| kind == Some("within-run")));
            for metric in ["response_due_mean_ms", "response_due_p50_ms", "response_due_p90_ms"] {
                let covered = share(&table, metric, SLOWER);
                println!("{phase_s} s, {metric}: {covered}");
                assert!((0.92..1.0).contains(&covered), "{phase_s} s, {metric}: {covered}");
                let [low, ratio, high] = ["_low", "", "_high"]
                    .map(|end| numbers(&table, &format!("{metric}_ratio{end}")).collect::<Vec<_>>());
                let mut with_interval = (0..EXPERIMENTS).filter(|&row| low[row].is_some());
                assert!(with_interval.all(|row| (low[row]..=high[row]).contains(&ratio[row])), "{metric}");
            }
            assert_eq!(table["response_due_p99_9_ms_ratio_low"].null_count(), EXPERIMENTS, "too few puts lie above it");
        }
    }
}
