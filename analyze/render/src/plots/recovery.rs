//! Describes throughput and backlog around the end of faults, with a panel for each label.

use analyze_measure::per_run::recovery::curve::CurveRow;
use analyze_measure::per_run::recovery::{RecoveryTime, Rule, RunRecovery};
use analyze_read::{Error, OptionName, Result};

use super::canvas::{BLUE, FAULT_EDGE, GREEN, INK, VERMILLION};
use super::heading::{Heading, Swatch};
use super::legend::Pen;
use super::lines::{Bin, Graph, Lane, LaneKind, Lanes, LinePlot, Measure, Tier, XAxis};
use super::panels::join_notes;
use super::titles::{Arrangement, PanelName};
use super::{DAGGER, Figure, Picture, PlottedRun, by_experiment, counted, grouped};

/// The axis ends at this share, because a backlog that drains would make everything else flat.
const SHARE_MAX: f64 = 2.0;
/// The picture shows at least so much of the time after the fault.
const VIEW_S_MIN: f64 = 5.0;
const THROUGHPUT: Pen = Pen::solid(BLUE, 1.2);
const BACKLOG: Pen = Pen::solid(INK, 1.0);
const HELD: Pen = Pen::solid(GREEN, 2.2);
const LOST_ALPHA: f64 = 0.22;

/// A run with the curve around the fault's end, and its recovery by kind of operation.
pub(crate) type RecoveredRun = PlottedRun<(Vec<CurveRow>, Vec<RunRecovery>)>;

/// Draws the runs as SVG with a panel for each label; all panels have the same scales.
pub fn draw_svg(runs: &[RecoveredRun], rule: &Rule, figure: &Figure) -> Result<Picture> {
    let subject = &figure.subject;
    let recoveries: Vec<PlottedRecovery<'_>> = runs.iter().filter_map(PlottedRecovery::new).collect();
    let words: Vec<String> = recoveries.iter().map(PlottedRecovery::described).collect();
    let description = format!("Throughput around the end of the fault for {subject}. {}", words.join(" "));
    let held = format!("recovered (≥ {} % of normal for {} s)", rule.share_percent, rule.hold_s);
    let has_recovered = recoveries.iter().any(|run| run.dipped() && run.recovery_s().is_some());
    let heading = Heading::from_runs("Recovery", runs, description, figure)
        .key(THROUGHPUT.swatch(), "throughput (1 = before the fault)")
        .key(BACKLOG.swatch(), "backlog")
        .key(Swatch::Area(VERMILLION, LOST_ALPHA), "lost throughput")
        .key_if(has_recovered, HELD.swatch(), &held);

    let range_s =
        if figure.range.is_zoomed() { zoomed_range(&recoveries, figure)? } else { visible_range(&recoveries) };
    let mut names = Vec::new();
    let mut shares = Vec::new();
    let mut backlogs = Vec::new();
    for (experiment, runs) in by_experiment(runs) {
        let repeats: Vec<_> = recoveries.iter().filter(|run| run.run.experiment == *experiment).collect();
        names.push(PanelName::new(&runs, captions(&repeats)));
        shares.push(throughput_graph(&repeats, range_s, rule));
        let mut backlog = shaded_graph(Measure::Backlog, &repeats);
        for run in repeats {
            backlog.add_named_line("backlog", BACKLOG, &run.bins(range_s, |point| Some(point.under_way as f64)));
        }
        backlogs.push(backlog);
    }
    let plot = LinePlot {
        arrangement: Arrangement::by_family(&names, figure),
        x: XAxis::Time { title: "time since the fault ended", domain: figure.time_domain(range_s)? },
        main: Tier::new(shares, figure)?,
        lower: Some(Tier::new(backlogs, figure)?),
    };
    plot.draw(heading, &caption(runs))
}

fn shaded_graph(measure: Measure, repeats: &[&PlottedRecovery<'_>]) -> Graph {
    let mut graph = Graph::new(measure);
    // Repeats have the same window but for the milliseconds of its edges.
    graph.events.windows_s.extend(repeats.iter().find_map(|run| run.windows_since_end_s()));
    graph.has_steps = true;
    graph
}

fn throughput_graph(repeats: &[&PlottedRecovery<'_>], range_s: (f64, f64), rule: &Rule) -> Graph {
    let mut graph = shaded_graph(Measure::RelativeRate, repeats);
    graph.ceiling = SHARE_MAX;
    graph.add_path(Pen::solid(FAULT_EDGE, 0.9), &[(range_s.0, 1.0), (range_s.1, 1.0)]);
    let mut lanes = Vec::new();
    for run in repeats {
        let low = run.low_bins(range_s);
        let normal: Vec<_> = low.iter().map(|&bin| Bin { value: 1.0, ..bin }).collect();
        graph.add_band(VERMILLION, LOST_ALPHA, &low, &normal);
        let shares = run.bins(range_s, |point| Some(point.share));
        if run.run.has_changes() {
            graph.add_changed_run("throughput", THROUGHPUT, &shares);
        } else {
            graph.add_named_line("throughput", THROUGHPUT, &shares);
        }
        if run.dipped()
            && let Some(at_s) = run.recovery_s()
        {
            lanes.push(Lane::periods("", HELD, &[(at_s, at_s + rule.hold_s)]));
        }
    }
    graph.lanes.extend(Lanes::new(LaneKind::Periods("recovered".to_owned()), lanes));
    graph
}

/// A run with its recovery, over all operations.
struct PlottedRecovery<'a> {
    run: &'a RecoveredRun,
    points: &'a [CurveRow],
    recovery: &'a RunRecovery,
}

impl<'a> PlottedRecovery<'a> {
    fn new(run: &'a RecoveredRun) -> Option<Self> {
        let (points, recovery) = &run.table;
        Some(Self { run, points, recovery: recovery.iter().find(|row| row.is_total)? })
    }

    /// Seconds from the fault's end to the recovery.
    fn recovery_s(&self) -> Option<f64> {
        self.recovery.throughput.and_then(RecoveryTime::s)
    }

    fn lower_bound_s(&self) -> Option<f64> {
        self.recovery.throughput.and_then(RecoveryTime::bound_s)
    }

    fn dipped(&self) -> bool {
        self.recovery.dipped == Some(true)
    }

    /// Length of the fault.
    fn window_s(&self) -> Option<f64> {
        Some(self.run.windows_s.last()?.1 - self.run.windows_s.first()?.0)
    }

    /// Returns the fault's windows, counted from the end of the last one.
    fn windows_since_end_s(&self) -> Option<Vec<(f64, f64)>> {
        let (_, end_s) = self.run.windows_s.last()?;
        Some(self.run.windows_s.iter().map(|(from_s, to_s)| (from_s - end_s, to_s - end_s)).collect())
    }

    fn observed_s(&self) -> f64 {
        self.points.last().map_or(0.0, |point| point.until_s)
    }

    fn described(&self) -> String {
        let took = match (self.recovery_s(), self.lower_bound_s()) {
            (Some(_), _) if !self.dipped() => "throughput never dipped".to_owned(),
            (Some(s), _) => format!("throughput recovered in {s:.2} s"),
            (None, Some(bound_s)) => format!("throughput had not recovered after {bound_s:.1} s"),
            (None, None) => "no recovery".to_owned(),
        };
        let count = |ops: Option<f64>| grouped(ops.unwrap_or(0.0).max(0.0).round() as u64);
        format!(
            "{}: {}; {took}; {} fewer operations than normal, {} made up later.",
            self.run.run,
            self.run.fault,
            count(self.recovery.ops_shortfall),
            count(self.recovery.ops_caught_up)
        )
    }

    /// Returns the values in a range of time. Bins are aligned with the fault's end, so the first one may be cut.
    fn bins(&self, (from_s, to_s): (f64, f64), value: impl Fn(&CurveRow) -> Option<f64>) -> Vec<Bin> {
        let visible = self.points.iter().filter(|point| point.until_s > from_s && point.since_s < to_s);
        visible
            .filter_map(|point| Some(Bin { span_s: (point.since_s.max(from_s), point.until_s), value: value(point)? }))
            .collect()
    }

    /// Returns the low throughput from the fault's start to the recovery.
    fn low_bins(&self, (from_s, to_s): (f64, f64)) -> Vec<Bin> {
        let from_s = from_s.max(-self.window_s().unwrap_or(0.0));
        let to_s = to_s.min(self.recovery_s().unwrap_or(to_s));
        self.bins((from_s, to_s), |point| (point.is_low && point.share < 1.0).then_some(point.share))
    }
}

fn zoomed_range(recoveries: &[PlottedRecovery<'_>], figure: &Figure) -> Result<(f64, f64)> {
    let (from_s, to_s) = figure.time_axis(recoveries.iter().map(PlottedRecovery::observed_s).fold(1e-3, f64::max))?;
    let first_s = recoveries.iter().flat_map(|run| run.points).map(|point| point.since_s).fold(0.0, f64::min);
    if to_s <= first_s {
        return Err(Error::usage(
            OptionName::To + " is before the run\nhint: this plot's time counts from the fault's end",
        ));
    }
    Ok((if figure.range.from_ns.is_some() { from_s.max(first_s) } else { first_s }, to_s))
}

/// The part of time that is shown: as much after the fault as it takes to see every recovery, and no more before.
fn visible_range(recoveries: &[PlottedRecovery<'_>]) -> (f64, f64) {
    let needed = |run: &PlottedRecovery<'_>| {
        let needed_s = match run.recovery_s() {
            Some(s) => (2.0 * s).max(VIEW_S_MIN),
            None => f64::INFINITY,
        };
        needed_s.min(run.observed_s())
    };
    let after_s = recoveries.iter().map(needed).fold(1e-3, f64::max);
    let first_s = recoveries.iter().filter_map(|run| run.points.first()).map(|point| point.since_s).fold(0.0, f64::min);
    let window_s = recoveries.iter().filter_map(PlottedRecovery::window_s).fold(0.0, f64::max);
    let before_s = (1.25 * window_s).min(-first_s).min((2.0 * after_s).max(VIEW_S_MIN));
    (-before_s, after_s)
}

/// What is said of a label beside its name, from long to short; of runs in which the leader changed apart.
fn captions(own: &[&PlottedRecovery<'_>]) -> Vec<String> {
    let (changed, steady): (Vec<&PlottedRecovery<'_>>, Vec<&PlottedRecovery<'_>>) =
        own.iter().partition(|run| run.run.has_changes());
    let runs = counted(own.len(), "run");
    let [long, short] = [("recovered in ", "recovered immediately"), ("took ", "took 0 s")].map(|wording| {
        let mut parts = Vec::new();
        parts.extend((!steady.is_empty()).then(|| return_in_words(&steady, wording)));
        parts.extend((!changed.is_empty()).then(|| format!("{DAGGER} {}", return_in_words(&changed, wording))));
        parts.join(", ")
    });
    vec![format!("{long}, {runs}"), long, short, runs]
}

/// When throughput was back, of the runs in which it dipped. `after` precedes a time, and `immediately` replaces one
/// that is nearly 0.
fn return_in_words(own: &[&PlottedRecovery<'_>], (after, immediately): (&str, &str)) -> String {
    let dipped: Vec<&&PlottedRecovery<'_>> =
        own.iter().filter(|run| run.dipped() || run.recovery_s().is_none()).collect();
    let mut seen: Vec<f64> = dipped.iter().filter_map(|run| run.recovery_s()).collect();
    seen.sort_by(f64::total_cmp);
    let back = match (seen.first(), seen.last()) {
        _ if dipped.is_empty() => return "no dip".to_owned(),
        (_, Some(most)) if seen.len() == dipped.len() && *most < 0.05 => immediately.to_owned(),
        (Some(least), Some(most)) if seen.len() == dipped.len() && most - least < 0.05 => {
            format!("{after}{most:.1} s")
        }
        (Some(least), Some(most)) if seen.len() == dipped.len() => format!("{after}{least:.1} to {most:.1} s"),
        (Some(_), Some(_)) => format!("{} of {} recovered", seen.len(), dipped.len()),
        _ => match dipped.iter().filter_map(|run| run.lower_bound_s()).reduce(f64::min) {
            Some(bound_s) => format!("low for > {bound_s:.1} s"),
            None => "not recovered".to_owned(),
        },
    };
    match own.len() - dipped.len() {
        0 => back,
        flat => format!("{} {back}, {flat} no dip", dipped.len()),
    }
}

fn caption(runs: &[RecoveredRun]) -> String {
    join_notes([
        Some("Backlog: pending operations (0 is drawn as 1)."),
        runs.iter()
            .any(|run| run.factors.fault.is_none())
            .then_some("In fault-free runs, the middle third is shaded for comparison."),
    ])
}
