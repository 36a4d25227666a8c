//! Runs with known rows and clients at different locations, for which every factor is known.

use analyze_measure::model::RunAnalysis;
use analyze_measure::table_row::TableRow;
use analyze_read::load::{Factors, RunInfo};
use analyze_tables::effects::placement::{self, PlacementRow};
use analyze_tables::text;
use polars::prelude::*;
use run_folder::phases::{Phase, Phases};
use run_folder::spec::{Attachment, Direction, Effect, FaultSpec, Peer, Scope, Shape, Target};
use stats::intervals::{Spread, Tested, mean};

use super::{Row, S, analysed, factors, facts, model, operations, summarise};

/// What a planted run is.
#[derive(Clone)]
struct Planted {
    fault: Option<FaultSpec>,
    attachment: Attachment,

    /// Response time in milliseconds before and after, and under the fault; one operation every 20 ms.
    ms: (i64, i64),
    is_full: bool,
    leader_changes: usize,
}

fn fault(scope: Scope) -> FaultSpec {
    FaultSpec {
        effect: Effect::delay(20_000),
        target: Target::Follower,
        scope,
        peer: None,
        direction: Direction::Egress,
        mechanism: None,
        at_ms: 1000,
        for_ms: Some(1000),
        shape: Shape::Step,
        follow_leader: false,
    }
}

fn at_slow(from_ms: i64, to_ms: i64) -> Planted {
    Planted {
        fault: Some(fault(Scope::All)),
        attachment: Attachment::Target,

        ms: (from_ms, to_ms),
        is_full: false,
        leader_changes: 0,
    }
}

fn at_healthy(from_ms: i64, to_ms: i64) -> Planted {
    Planted { attachment: Attachment::HealthyFollower, ..at_slow(from_ms, to_ms) }
}

/// Runs and their placements; with a number, that of the repeat.
fn all(planted: &[Planted]) -> Vec<RunAnalysis> {
    let mut runs = Vec::new();
    for (number, planted) in planted.iter().enumerate() {
        let ms = [planted.ms.0, planted.ms.1, planted.ms.0];
        let row = |at: i64| {
            let took = if planted.is_full { planted.ms.1 } else { ms[at as usize / 50] };
            ("put", at * 20, Some(at * 20), at * 20 + took, "ok", 0)
        };
        let rows: Vec<Row> = (0..150).map(row).collect();
        let (run, label) = (format!("{number:02}_run"), format!("slow_at-{}", planted.attachment));
        let phases = match (&planted.fault, planted.is_full) {
            (None, _) => Phases::middle_third(500, 3 * S),
            (_, true) => super::whole_run_phases(),
            _ => facts(true).phases,
        };
        let facts = RunInfo { run: run.clone(), label: label.clone(), phases, ..facts(true) };
        let fault = planted.fault.as_ref().map(|fault| fault.effect.to_string());
        let factors = Factors { sweep: Some("sweep".to_owned()), ..factors(&label, fault.as_deref()) };
        let is_baseline = planted.fault.is_none();
        let mut run =
            analysed(&run, factors, planted.leader_changes, summarise(&operations(&rows), &facts, is_baseline));
        run.is_selected = !is_baseline;
        run.listed.manifest.spec.fault = planted.fault.clone();
        run.listed.manifest.spec.workload.attachment = planted.attachment.clone();
        run.factors.condition = Factors::new(&run.listed.manifest, &[]).condition;
        runs.push(run);
    }
    runs
}

fn table(planted: &[Planted]) -> Vec<PlacementRow> {
    let runs = all(planted);
    placement::rows(&model(&runs))
}

/// The cells of a column, as users see them.
fn numbers(table: &[PlacementRow], name: &str) -> Vec<Option<f64>> {
    let table = PlacementRow::frame(table).expect("a frame");
    let column = table.column(name).expect(name).cast(&DataType::Float64).expect("numbers");
    column.f64().expect("numbers").iter().map(|cell| cell.map(|cell| (cell * 1e6).round() / 1e6)).collect()
}

fn words(table: &[PlacementRow], name: &str) -> Vec<String> {
    let table = PlacementRow::frame(table).expect("a frame");
    let column = table.column(name).expect(name).str().expect("text");
    column.iter().map(|text| text.unwrap_or("-").to_owned()).collect()
}

fn welch(a: &[f64], b: &[f64]) -> Option<Tested> {
    Tested::from_spreads(mean(a) - mean(b), &[Spread::of(a)?, Spread::of(b)?])
}

fn rounded(value: f64) -> Option<f64> {
    Some((value * 1e6).round() / 1e6)
}

#[test]
fn clients_at_the_slow_member_beside_those_at_a_healthy_one() {
    // Factors of 4 and 9 are 6 in the middle, of 1 and 2 the square root of 2.
    let table = table(&[at_slow(10, 40), at_healthy(10, 20), at_healthy(10, 10), at_slow(10, 90)]);
    assert_eq!(words(&table, "attachment"), ["target", "healthy-follower"]);
    assert_eq!(words(&table, "interval"), ["between-run", "between-run"]);
    assert_eq!(numbers(&table, "runs"), [Some(2.0), Some(2.0)]);
    assert_eq!(words(&table, "run_names")[0], "00_run, 03_run");
    assert_eq!(numbers(&table, "response_due_p50_ms"), [Some(60.0), rounded(200_f64.sqrt())]);
    assert_eq!(numbers(&table, "response_due_p50_ms_ratio"), [Some(6.0), rounded(2_f64.sqrt())]);
    // Both runs show a large effect, but their t interval includes 1, so their range is shown.
    assert_eq!(numbers(&table, "response_due_p50_ms_ratio_low")[0], Some(4.0));
    assert_eq!(numbers(&table, "response_due_p50_ms_ratio_high")[0], Some(9.0));

    assert_eq!(words(&table, "healthy_attachment"), ["healthy-follower", "-"]);
    let expected = welch(&[4_f64.ln(), 9_f64.ln()], &[2_f64.ln(), 0.0]).expect("an interval");
    assert_eq!(numbers(&table, "response_due_p99_ms_times_healthy"), [rounded(6.0 / 2_f64.sqrt()), None]);
    assert_eq!(numbers(&table, "response_due_p99_ms_times_healthy_low"), [rounded(expected.low.exp()), None]);
    let high = numbers(&table, "response_due_p99_ms_times_healthy_high")[0].expect("an end");
    assert!((high.ln() - expected.high).abs() < 1e-6, "{high}");

    let sentences = text::placement::sentences(&table);
    assert_eq!(sentences.len(), 1);
    insta::assert_snapshot!(sentences[0], @"delay 20ms on the follower, all traffic: for clients connected there, response p50 grew 4.24 times as much as at a healthy follower (0.40..44.4, which includes 1), p99 4.24 times as much (0.40..44.4, which includes 1)");
    let text = text::placement::table(&table).to_string();
    assert!(text.contains("\ndelay 20ms, during/before (") || text.contains("\ndelay 20ms, during/before\n"), "{text}");
    assert!(text.contains("6.00") && text.lines().all(|line| line.chars().count() <= 120), "{text}");
}

/// Sets the intervals of response times before and under the fault.
fn set_intervals(run: &mut RunAnalysis, before: (f64, f64), during: (f64, f64)) {
    for row in &mut run.results.summary.rows {
        row.intervals.response.quantiles.fill(Some(if row.phase == Phase::Before { before } else { during }));
        row.response_times = row.response_times.with_intervals(row.intervals.response);
    }
}

#[test]
fn intervals_of_single_runs_are_those_within_them_and_say_so() {
    let mut runs = all(&[at_slow(10, 40), at_healthy(10, 20), at_healthy(10, 20)]);
    set_intervals(&mut runs[0], (10.0, 10.0), (30.0, 60.0));
    set_intervals(&mut runs[1], (10.0, 10.0), (20.0, 20.0));
    set_intervals(&mut runs[2], (10.0, 10.0), (20.0, 20.0));
    let table = placement::rows(&model(&runs));
    assert_eq!(words(&table, "interval"), ["within-run", "between-run"]);
    assert_eq!(numbers(&table, "response_due_p50_ms_ratio_low"), [Some(3.0), Some(2.0)]);
    assert_eq!(numbers(&table, "response_due_p50_ms_ratio_high"), [Some(6.0), Some(2.0)]);
    // 4 (3 to 6) by 2, of which two repeats that agree leave no doubt.
    for (end, expected) in [("", 2.0), ("_low", 1.5), ("_high", 3.0)] {
        assert_eq!(
            numbers(&table, &format!("response_due_p50_ms_times_healthy{end}")),
            [Some(expected), None],
            "{end}"
        );
    }
    let sentences = text::placement::sentences(&table);
    insta::assert_snapshot!(sentences[0], @"delay 20ms on the follower, all traffic: for clients connected there, response p50 grew 2.00 times as much as at a healthy follower (1.50..3.00), p99 2.00 times as much (1.50..3.00); intervals are from single runs");
    let text = text::placement::table(&table).to_string();
    assert!(text.contains("(3.0..6.0)") && text.contains("intervals in parentheses"), "{text}");

    // Single runs on both sides: what both reach upwards and downwards adds up in quadrature, on the scale of logarithms.
    runs.pop();
    set_intervals(&mut runs[1], (10.0, 10.0), (10.0, 40.0));
    let table = placement::rows(&model(&runs));
    let (below, above) = ((4.0_f64 / 3.0).ln().hypot(2_f64.ln()), 1.5_f64.ln().hypot(2_f64.ln()));
    assert_eq!(numbers(&table, "response_due_p50_ms_times_healthy_low")[0], rounded(2.0 * (-below).exp()));
    assert_eq!(numbers(&table, "response_due_p50_ms_times_healthy_high")[0], rounded(2.0 * above.exp()));
}

#[test]
fn full_runs_are_compared_with_baselines_whose_clients_are_at_the_same_place() {
    let full = |planted: Planted| {
        let fault = FaultSpec { at_ms: 0, for_ms: None, ..fault(Scope::All) };
        Planted { fault: Some(fault), is_full: true, ..planted }
    };
    let baseline = |planted: Planted| Planted { fault: None, ..planted };
    let table = table(&[
        full(at_slow(0, 40)),
        full(at_slow(0, 90)),
        full(at_healthy(0, 30)),
        full(at_healthy(0, 30)),
        baseline(at_slow(10, 10)),
        baseline(at_slow(20, 20)),
        baseline(at_healthy(15, 15)),
        baseline(at_healthy(15, 15)),
    ]);
    assert_eq!(words(&table, "compared"), ["during/baseline", "during/baseline"]);
    let ratio = 60.0 / 200_f64.sqrt();
    assert_eq!(numbers(&table, "response_due_p50_ms_ratio"), [rounded(ratio), Some(2.0)]);
    let logs = |values: [f64; 2]| values.map(f64::ln);
    let expected = welch(&logs([40.0, 90.0]), &logs([10.0, 20.0])).expect("an interval");
    assert_eq!(numbers(&table, "response_due_p50_ms_ratio_low")[0], Some(40.0 / 20.0), "the range of the runs");
    // The others do not vary, and add nothing to what the ratio of ratios may differ by.
    assert_eq!(numbers(&table, "response_due_p50_ms_times_healthy")[0], rounded(ratio / 2.0));
    assert_eq!(numbers(&table, "response_due_p50_ms_times_healthy_low")[0], rounded(expected.low.exp() / 2.0));
    let sentences = text::placement::sentences(&table);
    assert!(sentences[0].starts_with("delay 20ms on the follower for the whole run, all traffic: "), "{sentences:?}");
}

#[test]
fn only_what_differs_by_its_clients_alone_is_put_in_relation() {
    let scoped = |planted: Planted, scope| Planted { fault: Some(fault(scope)), ..planted };
    let led = |planted: Planted| Planted { leader_changes: 1, ..planted };
    let at_leader = |planted: Planted| Planted { attachment: Attachment::Leader, ..planted };
    let table = table(&[
        scoped(at_slow(10, 50), Scope::Clients),
        at_slow(10, 30),
        led(at_slow(10, 80)),
        led(at_healthy(10, 70)),
        at_leader(at_healthy(10, 20)),
        scoped(at_healthy(10, 20), Scope::Peers),
        Planted { attachment: Attachment::RoundRobin, ..at_slow(10, 20) },
    ]);
    let scopes: Vec<_> = table.iter().filter_map(|row| row.scope).collect();
    assert_eq!(scopes, [&[Scope::All; 5][..], &[Scope::Peers, Scope::Clients]].concat());
    let attachments = ["target", "target", "healthy-follower", "leader", "round-robin", "healthy-follower", "target"];
    assert_eq!(words(&table, "attachment"), attachments);
    assert_eq!(numbers(&table, "leader_changes")[..4], [Some(0.0), Some(1.0), Some(1.0), Some(0.0)]);
    // Not with other traffic, not with runs in which the leader changed: with clients at the leader, who led all the time.
    assert_eq!(words(&table, "healthy_attachment"), ["leader", "-", "-", "-", "-", "-", "-"]);
    assert_eq!(numbers(&table, "response_due_p50_ms_times_healthy")[0], Some(1.5));
    let text = text::placement::table(&table).to_string();
    assert!(text.contains("1†"), "{text}");
    let sentences = text::placement::sentences(&table);
    assert!(
        sentences.len() == 1 && sentences[0].contains("p50 grew 1.50 times as much as at the healthy leader"),
        "{sentences:?}"
    );

    let link = FaultSpec { peer: Some(Peer::OtherFollower), direction: Direction::Both, ..fault(Scope::Peers) };
    let rows =
        [Planted { fault: Some(link.clone()), ..at_slow(10, 30) }, Planted { fault: Some(link), ..at_healthy(10, 10) }];
    let sentences = text::placement::sentences(&self::table(&rows));
    assert!(sentences[0].contains(", the link to other-follower in both directions: "), "{sentences:?}");
}

#[test]
fn where_nothing_is_acknowledged_factors_are_lower_bounds() {
    let mut runs = all(&[at_slow(10, 40), at_slow(10, 40), at_healthy(10, 20)]);
    let rows: Vec<Row> = (0..150)
        .map(|at| match at / 50 {
            1 => ("put", at * 20, Some(at * 20), at * 20 + 5000, "unknown", 0),
            _ => ("put", at * 20, Some(at * 20), at * 20 + 10, "ok", 0),
        })
        .collect();
    let facts = RunInfo { run: runs[0].name().to_owned(), label: runs[0].factors.label.clone(), ..facts(true) };
    runs[0].results.summary = summarise(&operations(&rows), &facts, false).into();
    let table = placement::rows(&model(&runs));
    assert_eq!(numbers(&table, "runs"), [Some(2.0), Some(1.0)]);
    assert!((numbers(&table, "ops_per_s_ratio")[0].unwrap() - 0.5).abs() < 0.02, "one of two runs kept its rate");
    assert_eq!(words(&table, "response_due_bound_from"), ["p50", "-"]);
    assert_eq!(numbers(&table, "response_due_p50_ms_times_healthy_low")[0], None);
    // The geometric mean of 4 and at least 500, divided by 2.
    assert!(text::placement::sentences(&table)[0].contains("p50 grew at least 22.4 times"));
}
