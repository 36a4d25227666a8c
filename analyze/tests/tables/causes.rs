//! Tests with made-up samples.

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::per_run::causes::{self, CausesRow, Judgement, Scene};
use analyze_read::load::{Listed, RunInfo};
use analyze_tables::text;
use findings::cluster::leader_periods::Leadership;
use findings::cluster::status_replies;
use polars::prelude::*;
use run_folder::FaultEvent;
use run_folder::phases::Phases;
use run_folder::sample::metric;
use run_folder::synthetic::{Shape, write_run};

const S: i64 = 1_000_000_000;
const FSYNC: &str = "etcd_disk_wal_fsync_duration_seconds_bucket";

type Row = (i64, Option<i8>, &'static str, Option<&'static str>, f64);

/// Returns counters that grow in each of 30 seconds, where `slow` of 100 fsyncs take 8 to 16 ms while the fault is in
/// force.
fn samples(slow: f64) -> Vec<Row> {
    let mut rows: Vec<Row> = Vec::new();
    let (mut fast_sum, mut all_sum) = (0.0, 0.0);
    for second in 0..30_i64 {
        let (at_ns, is_on) = (second * S, (10..20).contains(&second));
        fast_sum += if is_on { 100.0 - slow } else { 100.0 };
        all_sum += 100.0;
        for member in 0..3_i8 {
            let own = Some(member);
            rows.push((at_ns, own, FSYNC, Some("le=0.001"), fast_sum));
            rows.push((at_ns, own, FSYNC, Some("le=0.008"), fast_sum));
            rows.push((at_ns, own, FSYNC, Some("le=0.016"), all_sum));
            rows.push((at_ns, own, FSYNC, Some("le=+Inf"), all_sum));
            rows.push((at_ns, own, metric::LEADER, None, 0.0));
            let connect_us = if member == 1 && is_on { 20_000.0 } else { 200.0 };
            let from = ["from=etcd2", "from=etcd2", "from=etcd0"][member as usize];
            rows.push((at_ns, own, metric::PROBE_CONNECT_US, Some(from), connect_us));
            rows.push((at_ns, own, "process_cpu_seconds_total", None, 0.1 * second as f64));
        }
        rows.push((at_ns, None, metric::HOST_STEAL_S, None, 0.0));
    }
    rows
}

fn frame_of(rows: &[Row]) -> DataFrame {
    df!(
        "time_ns" => rows.iter().map(|row| row.0).collect::<Vec<_>>(),
        "member" => Int8Chunked::from_iter_options("member".into(), rows.iter().map(|row| row.1)).into_series(),
        "metric" => rows.iter().map(|row| row.2).collect::<Vec<_>>(),
        "label" => rows.iter().map(|row| row.3).collect::<Vec<_>>(),
        "value" => rows.iter().map(|row| row.4).collect::<Vec<_>>(),
    )
    .expect("a frame")
}

fn seen(run: &str, fault: Option<&str>, rows: &[Row], is_full: bool) -> RunAnalysis {
    let event = FaultEvent {
        asked_ns: if is_full { 0 } else { 10 * S },
        asked_clear_ns: (!is_full).then_some(20 * S),
        applied_ns: Some(if is_full { 0 } else { 10 * S }),
        cleared_ns: (!is_full).then_some(20 * S),
        ..FaultEvent::default()
    };
    let facts = RunInfo {
        run: run.to_owned(),
        label: run.to_owned(),
        phases: Phases::derive(&[event], 0, 30 * S),
        deadline_ms: 5000.0,
        members: ["etcd0", "etcd1", "etcd2"].map(str::to_owned).into(),
    };
    let samples = frame_of(rows);
    let rows: Vec<_> = analyze_measure::per_run::sampled::rows(&samples, |_| true).expect("samples").collect();
    let leadership = Leadership::of(status_replies::replies(&rows, 3), 3);
    let factors = super::factors(run, fault);
    let scene = Scene {
        members: &[],
        facts: &facts,
        factors: &factors,
        leader_changes: 0,
        targets: &[1],
        leader: Some(0),
        leadership: &leadership,
    };
    let rows = causes::rows(&samples, &scene).expect("rows");
    let results = tempfile::tempdir().expect("a folder");
    let manifest = write_run(results.path(), &Shape::busy(1, 1), Default::default())
        .expect("a run")
        .manifest()
        .expect("a manifest");
    let listed = Listed { run: run.to_owned(), label: run.to_owned(), manifest, faults: Vec::new(), held_back: None };
    let mut run = RunAnalysis::new(listed, factors, facts);
    run.results.causes = rows.into();
    run
}

fn judged(runs: &[RunAnalysis]) -> Vec<CausesRow> {
    Analysis::new(runs.to_vec(), Vec::new()).selected().flat_map(|run| run.results.causes.to_vec()).collect()
}

/// Returns the value before and under the fault, and the result.
fn found(
    judged: &[CausesRow],
    run: &str,
    member: Option<&str>,
    metric: &str,
) -> (Option<f64>, Option<f64>, Option<Judgement>) {
    let is_it = |row: &&CausesRow| row.run == run && row.metric == metric && row.member.as_deref() == member;
    let row = judged.iter().find(is_it).unwrap_or_else(|| panic!("no {metric} of {run}"));
    (row.reference, row.during, row.judged)
}

#[test]
fn slow_fsyncs_and_a_slow_link_are_raised_and_the_rest_is_normal() {
    let runs = [
        seen("slow", Some("delay 20ms"), &samples(10.0), false),
        seen("healthy", Some("delay 20ms"), &samples(0.0), false),
    ];
    let judged = judged(&runs);
    let (before, during, is) = found(&judged, "slow", Some("etcd0"), "wal_fsync_p99_ms");
    // The 99th of 100 fsyncs lies at nine tenths of the bucket with the slowest ten. One fast fsync spans the end
    // of the fault.
    assert!(
        (before.expect("it") - 0.99).abs() < 1e-9 && (during.expect("it") - 15.2).abs() < 1e-2,
        "{before:?} {during:?}"
    );
    assert_eq!(is, Some(Judgement::Raised));
    assert_eq!(found(&judged, "healthy", Some("etcd0"), "wal_fsync_p99_ms").2, Some(Judgement::Normal));
    let link = |member: &str| found(&judged, "healthy", Some(member), "connect_median_ms");
    assert_eq!(link("etcd1"), (Some(0.2), Some(20.0), Some(Judgement::Raised)));
    assert_eq!(link("etcd0"), (Some(0.2), Some(0.2), Some(Judgement::Normal)));
    assert_eq!(found(&judged, "slow", None, "elections"), (Some(0.0), Some(0.0), Some(Judgement::Normal)));
    let (_, cpu, is) = found(&judged, "slow", Some("etcd2"), "cpu_cores");
    assert!((cpu.expect("it") - 0.1).abs() < 1e-9 && is == Some(Judgement::Normal));
}

#[test]
fn what_baselines_show_too_is_no_cause() {
    let runs = [
        seen("slow", Some("delay 20ms"), &samples(10.0), false),
        seen("full", Some("delay 20ms"), &samples(10.0), true),
        seen("baseline", None, &samples(10.0), false),
    ];
    let judged = judged(&runs);
    assert_eq!(found(&judged, "slow", Some("etcd0"), "wal_fsync_p99_ms").2, Some(Judgement::Normal));
    // A fault that lasts the whole run is compared with whole baselines.
    let (reference, during, is) = found(&judged, "full", Some("etcd0"), "wal_fsync_p99_ms");
    assert_eq!((reference, is), (during, Some(Judgement::Normal)));
}

#[test]
fn a_run_is_compared_with_baselines_of_its_own_machine() {
    let on = |machine: &str, mut run: RunAnalysis| {
        run.factors.block = Some((1, machine.to_owned()));
        run.results.causes.iter_mut().for_each(|row| row.factors = run.factors.clone());
        run
    };
    // Fsyncs are always slow on the first machine, and on the second one only under the fault.
    let runs = [
        on("a", seen("baseline_a", None, &samples(10.0), true)),
        on("b", seen("baseline_b", None, &samples(0.0), true)),
        on("b", seen("full", Some("delay 20ms"), &samples(10.0), true)),
    ];
    let (reference, _, is) = found(&judged(&runs), "full", Some("etcd0"), "wal_fsync_p99_ms");
    assert!((reference.expect("it") - 0.99).abs() < 1e-9, "{reference:?}");
    assert_eq!(is, Some(Judgement::Raised));
}

#[test]
fn nothing_sampled_is_nothing_judged() {
    let runs =
        [seen("silent", Some("delay 20ms"), &[], false), seen("one", Some("delay 20ms"), &samples(0.0)[..8], false)];
    let judged = judged(&runs);
    assert!(judged.iter().all(|row| row.judged != Some(Judgement::Raised)));
}

#[test]
fn raised_metrics_fit_the_terminal() {
    let runs = [
        seen("slow", Some("delay 20ms"), &samples(10.0), false),
        seen("healthy", Some("delay 20ms"), &samples(0.0), false),
    ];
    let judged = judged(&runs);
    let text = text::causes::table(&judged, false).expect("a table").to_string();
    let mut fsync_rows = text.lines().filter(|line| line.trim_start().starts_with("wal_fsync_p99_ms"));
    assert!(fsync_rows.any(|row| row.ends_with(" raised")), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 120), "{text}");
}

#[test]
fn prints_runs_without_samples() {
    let runs =
        [seen("silent", Some("delay 20ms"), &[], false), seen("one", Some("delay 20ms"), &samples(0.0)[..8], false)];
    let judged = judged(&runs);
    insta::assert_snapshot!(text::causes::table(&judged, false).expect("a table").to_string());
}
