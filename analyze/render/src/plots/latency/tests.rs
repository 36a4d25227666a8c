use analyze_measure::per_run::time_bins::{BinColumns, Bins};
use analyze_measure::per_run::{latency, summary, throughput};
use analyze_read::load::{Factors, RunInfo};
use polars::prelude::*;
use run_folder::phases::{Phase, Phases};
use run_folder::synthetic::{Shape, write_run};

use super::*;

const OPERATIONS: i64 = 600_000;
const SLOW_AT: i64 = 123_456;

/// 600,000 operations of a millisecond in a minute, one of which took 900 ms, and one that was never answered.
fn one_slow() -> (Run, Vec<SummaryRow>) {
    let due_ns: Vec<i64> = (0..OPERATIONS).map(|at| at * 100_000).collect();
    let took_ns = |at: i64| if at == SLOW_AT { 900_000_000 } else { 1_000_000 };
    let end_ns: Vec<i64> = (0..OPERATIONS).map(|at| at * 100_000 + took_ns(at)).collect();
    let outcome: Vec<&str> = (0..OPERATIONS).map(|at| if at == 400_000 { "unknown" } else { "ok" }).collect();
    let endpoint = Int8Chunked::from_iter_values("endpoint".into(), (0..OPERATIONS).map(|_| 0));
    let operations = df!(
        "kind" => vec!["put"; due_ns.len()],
        "intended_ns" => due_ns.clone(), "start_ns" => due_ns, "end_ns" => end_ns, "outcome" => outcome,
        "endpoint" => endpoint.into_series(),
    )
    .expect("a frame");
    let phases = Phases::derive(&[], 0, OPERATIONS * 100_000);
    let (run, label) = ("20270115_080000_x".to_owned(), "x".to_owned());
    let facts = RunInfo { run, label, phases, deadline_ms: 5000.0, members: vec!["etcd0".to_owned()] };
    let table = latency::rows(
        &operations,
        &facts,
        Bins::new(latency::bin_ns(phases.end_ns(), bins(1))).divide(&facts),
        &Default::default(),
    )
    .expect("rows");
    let results = tempfile::tempdir().unwrap();
    let manifest = write_run(results.path(), &Shape::busy(1, 1), Default::default()).unwrap().manifest().unwrap();
    let factors = Factors { label: "x".to_owned(), family: "x".to_owned(), etcd: None, ..Factors::new(&manifest, &[]) };
    let run = PlottedRun {
        run: facts.run.clone(),
        factors,
        fault: "no fault".to_owned(),
        planned_fault: "no fault".to_owned(),
        workload: "puts".to_owned(),
        windows_s: Vec::new(),
        faults: Vec::new(),
        end_s: 60.0,
        deadline_ms: 5000.0,
        leader_changes: Vec::new(),
        baselines: Vec::new(),
        has_whole_run_fault: false,
        strength: None,
        settings: Vec::new(),
        experiment: Default::default(),
        interrupted: None,
        reelections_s: Vec::new(),
        rates: throughput::by_phase(&operations, &facts).expect("rates"),
        table,
    };
    (run, summary::rows(&operations, &facts).expect("a summary"))
}

#[test]
fn one_slow_operation_of_600_000_and_one_without_an_answer_are_seen() {
    let (run, summary) = one_slow();
    let svg = draw_svg(std::slice::from_ref(&run), &[summary], &Figure::new("x")).expect("a picture").svg;
    let document = roxmltree::Document::parse(&svg).expect("XML");
    let number = |node: roxmltree::Node<'_, '_>, name: &str| -> f64 {
        node.attribute(name).expect(name).parse().expect("a number")
    };
    let text = |wanted: &str| {
        let is_it = |node: &roxmltree::Node<'_, '_>| node.text().is_some_and(|text| text.trim() == wanted);
        document.descendants().find(is_it).unwrap_or_else(|| panic!("no {wanted:?} in the picture"))
    };
    // The tick of 1,000 ms and that of 10 ms tell where 900 ms lie.
    let (high, low) = (number(text("1,000"), "y"), number(text("10"), "y"));
    let y = high + (3.0 - 900_f64.log10()) * (low - high) / 2.0;
    let (left, right) = (number(text("0"), "x"), number(text("60"), "x"));
    let x = left + (SLOW_AT as f64 / 1e4 + 0.25) / 60.0 * (right - left);
    let dot = document.descendants().find(|node| node.has_tag_name("circle")).expect("a dot");
    let (dot_x, dot_y) = (number(dot, "cx"), number(dot, "cy"));
    // Labels of ticks lie around their ticks; half a bin is 25 units wide.
    assert!((dot_x - x).abs() < 60.0 && (dot_y - y).abs() < 60.0, "({dot_x}, {dot_y}) for ({x}, {y})");
    let envelope = document
        .descendants()
        .filter_map(|node| node.attribute("points"))
        .any(|points| points.split_whitespace().any(|point| point == format!("{dot_x},{dot_y}")));
    assert!(envelope, "the outline of the slowest runs through it");
    text("slowest response: 900 ms");
    let caption = document.descendants().rfind(|node| node.has_tag_name("text")).and_then(|node| node.text());
    insta::assert_snapshot!(caption.expect("a caption").trim(), @"599,999 of 600,000 operations acknowledged; 0.5 s bins. 1 operation failed or timed out; percentiles count failures as the deadline.");
    assert!(svg.contains("put all: response p50 1.000 ms, p99 1.000 ms, max at least 5000.000 ms."));
}

#[test]
fn service_time_is_drawn_only_where_it_differs_visibly() {
    let factors = [1.0, 1.2, 1.2, 3.0, 1.0, 2.0, 9.0, 1.0];
    let rows = factors.into_iter().zip(0..).map(|(factor, second)| LatencyRow {
        run: String::new(),
        label: String::new(),
        bin: BinColumns { second, from_s: second as f64, length_s: 1.0, phase: Some(Phase::All), is_whole: true },
        ok: 1,
        failed: 0,
        response_due: latency::Quantiles {
            min_ms: None,
            p50_ms: Some(factor),
            p90_ms: None,
            p99_ms: None,
            max_ms: None,
        },
        response_due_bound_from: None,
        service_p50_ms: Some(1.0),
        service_p99_ms: None,
        slowest_response_ms: None,
    });
    let bins = graphs::service_times(&rows.collect::<Vec<_>>(), graphs::P50);
    let drawn: Vec<f64> = bins.iter().map(|bin| bin.span_s.0).collect();
    assert_eq!(drawn, [5.0, 6.0]);
}
