//! Draws throughput and backlog around the end of faults, with a panel for each label.

use plotters::style::RGBColor;

use super::axis::{Tick, linear_ticks, log_ticks};
use super::canvas::{Anchor, BLUE, Canvas, FAULT_EDGE, GREEN, INK, Stroke, VERMILLION};
use super::heading::{Heading, Swatch};
use super::panels::{Labelled, Panel, TICK, join_notes};
use super::sections::{PanelTitle, Sections, Shape, left_of};
use super::{DAGGER, PlottedRun, by_experiment, counted, grouped};
use super::{Figure, Picture};
use crate::tables::recovery::curve::CurveRow;
use crate::tables::recovery::{RecoveryRow, RecoveryTime, Rule};
use crate::{Error, OptionName, Result};

/// Shares above this one are drawn at it: what is caught up at once would make everything else flat.
const SHARE_MAX: f64 = 2.0;
/// Share of a panel's height that throughput takes, and the gap below it.
const UPPER: f64 = 0.62;
const GAP: f64 = 0.10;
/// The picture shows at least so much of the time after the fault.
const VIEW_S_MIN: f64 = 5.0;
const X_TITLE: &str = "time since the fault ended (s)";

/// A run with the curve around the fault's end, and its recovery by kind of operation.
pub(crate) type RecoveredRun = PlottedRun<(Vec<CurveRow>, Vec<RecoveryRow>)>;

/// Draws the runs as SVG with a panel for each label; all panels have the same scales.
pub(crate) fn draw_svg(runs: &[RecoveredRun], rule: &Rule, figure: &Figure) -> Result<Picture> {
    let subject = &figure.subject;
    let recoveries: Vec<RunRecovery<'_>> = runs.iter().filter_map(RunRecovery::new).collect();
    let groups = by_experiment(runs);
    let words: Vec<String> = recoveries.iter().map(RunRecovery::described).collect();
    let description = format!("Throughput around the end of the fault for {subject}. {}", words.join(" "));
    let held = format!("recovered (≥ {} % of normal for {} s)", rule.share_percent, rule.hold_s);
    let has_recovered = recoveries.iter().any(|run| run.dipped() && run.recovery_s().is_some());
    let heading = Heading::from_runs("Recovery", runs, description, figure)
        .key(Swatch::Line((BLUE, Stroke::Solid), 1.3), "throughput (1 = before the fault)")
        .key(Swatch::Line((INK, Stroke::Solid), 1.0), "backlog")
        .key(Swatch::Area(VERMILLION, 0.22), "lost throughput")
        .key_if(has_recovered, Swatch::Line((GREEN, Stroke::Solid), 2.2), &held)
        .key(Swatch::FAULT, "fault")
        .key_if(runs.iter().any(PlottedRun::has_changes), Swatch::Symbol(DAGGER, INK), "leader changed");

    let mut x = visible_range(&recoveries);
    if figure.range.is_zoomed() {
        let (from_s, to_s) = figure.time_axis(recoveries.iter().map(RunRecovery::observed_s).fold(1e-3, f64::max))?;
        let first_s = recoveries.iter().flat_map(|run| run.points).map(|point| point.since_s).fold(0.0, f64::min);
        if to_s <= first_s {
            return Err(Error::usage(
                OptionName::To + " is before the run\nhint: this plot's time counts from the fault's end",
            ));
        }
        x = (if figure.range.from_ns.is_some() { from_s.max(first_s) } else { first_s }, to_s);
    }
    let is_visible = |at: &&CurveRow| at.until_s > x.0 && at.since_s < x.1;
    let points = || recoveries.iter().flat_map(|run| run.points.iter()).filter(is_visible);
    let share = points().map(|at| at.share).fold(1.1, f64::max).min(SHARE_MAX);
    let under_way = points().map(|at| at.under_way as f64).fold(1.0, f64::max).max(10.0).log10();
    let (upper_y, lower_y) = ((0.0, share * 1.04), (0.0, under_way * 1.04));
    let (upper_ticks, mut lower_ticks) = (linear_ticks((0.0, share), 4), log_ticks((0.0, under_way)));
    let left = left_of(&upper_ticks).max(left_of(&lower_ticks));
    // The lower part is too flat for labels between powers of ten.
    lower_ticks.retain(Tick::is_decade);
    let titles: Vec<_> = groups.iter().map(|(_, group)| PanelTitle::new(group)).collect();
    let layout = Sections::new(&titles, &heading, left, Shape::Stacked(190.0), (x, upper_y));
    layout.draw(&heading, (X_TITLE, None), &caption(runs, share >= SHARE_MAX), |canvas, at, whole, labelled| {
        let own: Vec<&RunRecovery<'_>> = recoveries.iter().filter(|run| run.run.experiment == *groups[at].0).collect();
        let (upper, lower) = split_panel(whole, upper_y, lower_y);
        if labelled.y {
            upper.y_title(canvas, "relative throughput")?;
            lower.y_title(canvas, "backlog")?;
        }
        // Repeats have the same window but for the milliseconds of its edges.
        if let Some(windows_s) = own.iter().find_map(|run| run.windows_since_end_s()) {
            for panel in [&upper, &lower] {
                panel.shade(canvas, &windows_s, 1.0)?;
            }
        }
        own.iter().try_for_each(|run| run.draw_lost(canvas, &upper))?;
        upper.axes(canvas, &[], &upper_ticks, Labelled { x: false, ..labelled })?;
        lower.axes(canvas, &x_ticks(&lower), &lower_ticks, labelled)?;
        canvas.line(&[upper.at((x.0, 1.0)), upper.at((x.1, 1.0))], FAULT_EDGE, 1.0, 0.9)?;
        for run in &own {
            let width = if own.len() > 3 { 0.9 } else { 1.3 };
            run.line(canvas, &upper, BLUE, width, |point| point.share)?;
            run.line(canvas, &lower, INK, width * 0.8, |point| (point.under_way as f64).max(1.0).log10())?;
        }
        whole.hints(canvas, hints(&own));
        for (place, run) in own.iter().enumerate() {
            run.draw_hold(canvas, &upper, rule, place)?;
        }
        Ok(captions(&own))
    })
}

/// A run with its recovery, over all operations.
struct RunRecovery<'a> {
    run: &'a RecoveredRun,
    points: &'a [CurveRow],
    recovery: &'a RecoveryRow,
}

impl<'a> RunRecovery<'a> {
    fn new(run: &'a RecoveredRun) -> Option<Self> {
        let (points, recovery) = &run.table;
        Some(Self { run, points, recovery: recovery.iter().find(|row| row.is_total)? })
    }

    /// Seconds from the fault's end to the recovery.
    fn recovery_s(&self) -> Option<f64> {
        self.recovery.recovery.and_then(RecoveryTime::s)
    }

    fn lower_bound_s(&self) -> Option<f64> {
        self.recovery.recovery.and_then(RecoveryTime::bound_s)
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
            count(self.recovery.levels.ops_lost),
            count(self.recovery.levels.ops_caught_up)
        )
    }

    fn line(
        &self,
        canvas: &Canvas<'_>,
        panel: &Panel,
        colour: RGBColor,
        width: f64,
        of: impl Fn(&CurveRow) -> f64,
    ) -> Result<()> {
        let (from_s, to_s) = panel.x.values;
        let seen = self.points.iter().filter(|point| point.until_s > from_s && point.since_s < to_s);
        let corners = seen.flat_map(|point| [(point.since_s, of(point)), (point.until_s, of(point))]);
        panel.line(canvas, &corners.collect::<Vec<_>>(), (colour, Stroke::Solid), 1.0, width)
    }

    /// What is missing in low bins from the fault's beginning to the recovery.
    fn draw_lost(&self, canvas: &Canvas<'_>, panel: &Panel) -> Result<()> {
        let from_s = (-self.window_s().unwrap_or(0.0)).max(panel.x.values.0);
        let to_s = self.recovery_s().unwrap_or(f64::INFINITY).min(panel.x.values.1);
        let low = self.points.iter().filter(|point| point.is_low && point.share < 1.0);
        // Bins are aligned with the fault's end, so the first one may begin just before the fault.
        low.filter(|point| point.until_s > from_s && point.since_s < to_s).try_for_each(|point| {
            let from = panel.at((point.since_s.max(from_s), 1.0));
            let to = panel.at((point.until_s, point.share));
            canvas.rectangle(from, to, VERMILLION, 0.22)
        })
    }

    /// The recovery, and the time for which the level was held.
    fn draw_hold(&self, canvas: &Canvas<'_>, panel: &Panel, rule: &Rule, place: usize) -> Result<()> {
        let Some(at_s) = self.recovery_s().filter(|&at_s| self.dipped() && panel.x.contains(at_s)) else {
            return Ok(());
        };
        let y = panel.bottom() - 6.0 - 5.0 * place as f64;
        let (from, to) = (panel.x.at(at_s), panel.x.at(at_s + rule.hold_s));
        canvas.line(&[(from, y), (to, y)], GREEN, 1.0, 2.2)?;
        if self.run.has_changes() {
            canvas.text((to + 3.0, y), Anchor::Left, TICK, DAGGER)?;
        }
        canvas.dot((from, y), 3.0, GREEN)
    }
}

/// What each run shows in each step of the first one.
fn hints(own: &[&RunRecovery<'_>]) -> Vec<((f64, f64), String)> {
    let at = |point: &CurveRow| {
        let middle_s = f64::midpoint(point.since_s, point.until_s);
        let is_there = |other: &&CurveRow| other.since_s <= middle_s && middle_s < other.until_s;
        let found = own.iter().filter_map(|run| run.points.iter().find(is_there));
        let words = found.map(|at| format!("{:.0} % of normal throughput, backlog {}", at.share * 100.0, at.under_way));
        ((point.since_s, point.until_s), words.collect::<Vec<_>>().join("\n"))
    };
    own.first().map_or(Vec::new(), |run| run.points.iter().map(at).collect())
}

/// Returns the ticks of the time axis, with one after the fault's end even if little of that time is shown.
fn x_ticks(panel: &Panel) -> Vec<Tick> {
    let mut ticks = panel.time_ticks((((panel.right() - panel.left()) / 50.0) as usize).max(5));
    let end_s = panel.x.values.1;
    if end_s > 0.0 && ticks.iter().all(|tick| tick.value < 1e-9) {
        let mut extended = ticks.clone();
        extended.extend(linear_ticks((0.0, end_s), 4).pop());
        if panel.x.has_room_for(&extended) {
            ticks = extended;
        }
    }
    ticks.into_iter().map(signed).collect()
}

/// A tick with its sign: before the fault's end is negative.
fn signed(tick: Tick) -> Tick {
    let label = tick.label.map(|label| {
        let is_bare = tick.value < -1e-9 && !label.starts_with('-');
        if is_bare { format!("−{label}") } else { label.replace('-', "−") }
    });
    Tick { label, ..tick }
}

/// The part of time that is shown: as much after the fault as it takes to see every recovery, and no more before.
fn visible_range(recoveries: &[RunRecovery<'_>]) -> (f64, f64) {
    let needed = |run: &RunRecovery<'_>| {
        let needed_s = match run.recovery_s() {
            Some(s) => (2.0 * s).max(VIEW_S_MIN),
            None => f64::INFINITY,
        };
        needed_s.min(run.observed_s())
    };
    let after_s = recoveries.iter().map(needed).fold(1e-3, f64::max);
    let first_s = recoveries.iter().filter_map(|run| run.points.first()).map(|point| point.since_s).fold(0.0, f64::min);
    let window_s = recoveries.iter().filter_map(RunRecovery::window_s).fold(0.0, f64::max);
    let before_s = (1.25 * window_s).min(-first_s).min((2.0 * after_s).max(VIEW_S_MIN));
    (-before_s, after_s)
}

/// The two parts of a panel.
fn split_panel(whole: &Panel, upper_y: (f64, f64), lower_y: (f64, f64)) -> (Panel, Panel) {
    let (width, height) = (whole.right() - whole.left(), whole.bottom() - whole.top());
    let upper = Panel::new((whole.left(), whole.top()), (width, height * UPPER), whole.x.values, upper_y);
    let top = whole.top() + height * (UPPER + GAP);
    let lower = Panel::new((whole.left(), top), (width, height * (1.0 - UPPER - GAP)), whole.x.values, lower_y);
    (upper, lower)
}

/// What is said of a label beside its name, from long to short; of runs in which the leader changed apart.
fn captions(own: &[&RunRecovery<'_>]) -> Vec<String> {
    let (changed, steady): (Vec<&RunRecovery<'_>>, Vec<&RunRecovery<'_>>) =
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
fn return_in_words(own: &[&RunRecovery<'_>], (after, immediately): (&str, &str)) -> String {
    let dipped: Vec<&&RunRecovery<'_>> = own.iter().filter(|run| run.dipped() || run.recovery_s().is_none()).collect();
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

fn caption(runs: &[RecoveredRun], is_cut: bool) -> String {
    let cut = is_cut.then(|| format!("Throughput is clipped at {SHARE_MAX}."));
    join_notes([
        Some("Backlog: pending operations (0 is drawn as 1)."),
        cut.as_deref(),
        runs.iter()
            .any(|run| run.factors.fault.is_none())
            .then_some("In fault-free runs, the middle third is shaded for comparison."),
    ])
}
