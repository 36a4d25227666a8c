//! What happened to runs, as all plots over time show it: shaded faults, and marks of elections.

use analyze_read::Result;
use findings::design::group;
use plotters::style::RGBColor;

use super::canvas::{Anchor, Canvas, FAULT, FAULT_EDGE, INK, LineStyle, Stroke, text_width};
use super::heading::{Heading, Swatch};
use super::legend::Pen;
use super::marks::Mark;
use super::panels::{NOTE, Panel};
use super::scene::{Colour, Direction, Shape};
use super::{FaultPeriod, LeaderChange, PlottedRun, by_experiment};

/// Where one of several faults starts or ends.
const FAULT_BOUND: LineStyle = (INK, Stroke::Dotted);
/// Faults whose edges differ by less are shaded as one.
const SHADE_TOLERANCE_S: f64 = 0.25;
/// Between the mark of a leader change and its label.
const LABEL_GAP: f64 = 9.0;
/// A label counts the changes if it stands for more.
const LEADERS_NAMED: usize = 4;

/// A mark at the top of a panel.
pub(super) struct Moment {
    at_s: f64,
    mark: Mark,
    colour: RGBColor,
}

#[derive(Default)]
pub(super) struct Events {
    /// The times of the faults, once for all runs that agree in them.
    pub(super) windows_s: Vec<Vec<(f64, f64)>>,
    /// Each fault, if a run has several.
    pub(super) faults: Vec<FaultPeriod>,
    pub(super) moments: Vec<Moment>,
    /// Empty for several runs, whose members have different roles.
    pub(super) named_changes: Vec<LeaderChange>,
}

impl Events {
    pub(super) fn new<T>(runs: &[&PlottedRun<T>]) -> Self {
        let experiments = by_experiment(runs.iter().copied());
        Self {
            windows_s: distinct_windows(runs, SHADE_TOLERANCE_S),
            faults: experiments.iter().flat_map(|(_, repeats)| repeats[0].faults.clone()).collect(),
            moments: find_moments(runs, INK),
            named_changes: if let [run] = runs { run.leader_changes.clone() } else { Vec::new() },
        }
    }

    /// Returns the times at which a fault starts or ends, in order.
    pub(super) fn edges_s(&self) -> Vec<f64> {
        let windows_s = self.windows_s.iter().chain(self.faults.iter().map(|fault| &fault.windows_s));
        let mut edges_s: Vec<f64> = windows_s.flatten().flat_map(|&(from_s, to_s)| [from_s, to_s]).collect();
        edges_s.sort_by(f64::total_cmp);
        edges_s
    }

    pub(super) fn draw_faults(&self, canvas: &Canvas<'_>, panel: &Panel) -> Result<()> {
        for windows_s in &self.windows_s {
            panel.shade(canvas, windows_s, self.shade_alpha())?;
        }
        // The common shading hides where each of several faults starts and ends.
        let spans = self.faults.iter().flat_map(|fault| panel.spans(&fault.windows_s));
        for x in spans.flat_map(|(from, to)| [from, to]).filter(|&x| panel.left() < x && x < panel.right()) {
            canvas.stroke(&[(x, panel.top()), (x, panel.bottom())], FAULT_BOUND, 1.0, 0.8)?;
        }
        Ok(())
    }

    pub(super) fn draw_moments(&self, canvas: &Canvas<'_>, panel: &Panel) -> Result<()> {
        for moment in self.moments.iter().filter(|moment| panel.x.contains(moment.at_s)) {
            let x = panel.x.at(moment.at_s);
            if !self.named_changes.is_empty() {
                panel.vertical(canvas, x, moment.colour, 0.6, 0.8)?;
            }
            moment.mark.draw(canvas, (x, panel.top()), moment.colour)?;
        }
        Ok(())
    }

    pub(super) fn fault_shapes(&self) -> Vec<Shape> {
        let alpha = self.shade_alpha();
        let spans = self.windows_s.iter().flatten();
        let spans = spans.map(|&(start, end)| Shape::Span {
            colour: Colour(FAULT),
            edge: Colour(FAULT_EDGE),
            alpha,
            start,
            end,
        });
        let bounds_s = self.faults.iter().flat_map(|fault| &fault.windows_s).flat_map(|&(from_s, to_s)| [from_s, to_s]);
        let (colour, stroke) = FAULT_BOUND;
        let style = Pen { colour, stroke, width: 0.8 }.into();
        spans.chain(bounds_s.map(|value| Shape::Rule { direction: Direction::Vertical, value, style })).collect()
    }

    pub(super) fn moment_shapes(&self) -> impl Iterator<Item = Shape> {
        self.moments.iter().map(|moment| Shape::mark(moment.mark, moment.colour, moment.at_s, None))
    }

    fn shade_alpha(&self) -> f64 {
        if self.windows_s.len() > 1 { 0.5 } else { 1.0 }
    }

    /// Names the leaders above a panel. Changes that are too close for separate labels share one.
    pub(super) fn name_leaders(&self, canvas: &Canvas<'_>, panel: &Panel) -> Result<()> {
        let mut changes = self.named_changes.iter().filter(|change| panel.x.contains(change.at_s)).peekable();
        while let Some(first) = changes.next() {
            let mut label = format!("leader {} → {}", first.from, first.to);
            let mut x = panel.x.at(first.at_s) + LABEL_GAP;
            let mut count = 1;
            while let Some(next) =
                changes.next_if(|next| panel.x.at(next.at_s) < x + text_width(&label, NOTE) + LABEL_GAP)
            {
                count += 1;
                label = if count > LEADERS_NAMED {
                    format!("leader changed {count} times")
                } else {
                    format!("{label} → {}", next.to)
                };
                x = panel.x.at(next.at_s) + LABEL_GAP;
            }
            if x + text_width(&label, NOTE) > panel.right() {
                x = panel.x.at(first.at_s) - LABEL_GAP - text_width(&label, NOTE);
            }
            canvas.text((x, panel.top() - 8.0), Anchor::Left, NOTE, &label)?;
        }
        Ok(())
    }
}

impl Heading {
    /// Explains the visible events of these panels.
    pub(super) fn event_keys<'a>(self, panels: impl IntoIterator<Item = &'a Events>) -> Self {
        let panels: Vec<&Events> = panels.into_iter().collect();
        let range = self.figure.range;
        let has_fault = panels.iter().flat_map(|events| events.windows_s.concat()).any(|span_s| range.overlaps(span_s));
        let times_differ = panels.iter().any(|events| events.windows_s.len() > 1);
        let has_several = panels.iter().any(|events| !events.faults.is_empty());
        let moments = panels.iter().flat_map(|events| &events.moments);
        self.key_if(has_fault, Swatch::FAULT, if times_differ { "fault (times differ)" } else { "fault" })
            .key_if(has_several, Swatch::Line(FAULT_BOUND, 1.0), "start or end of one fault")
            .marks(moments.filter(|moment| range.overlaps((moment.at_s, moment.at_s))).map(|moment| moment.mark))
    }
}

pub(super) fn find_moments<T>(runs: &[&PlottedRun<T>], colour: RGBColor) -> Vec<Moment> {
    let mut moments = Vec::new();
    for run in runs {
        moments.extend(run.leader_changes.iter().map(|change| Moment {
            // An election that outlasted the workload is marked at its end.
            at_s: change.at_s.min(run.end_s),
            mark: Mark::LeaderChange,
            colour,
        }));
        moments.extend(run.reelections_s.iter().map(|&at_s| Moment { at_s, mark: Mark::Reelection, colour }));
        let stopped_s = run.interrupted.map(|requests| requests.at_s.min(run.end_s));
        moments.extend(stopped_s.map(|at_s| Moment { at_s, mark: Mark::Interrupted, colour }));
    }
    moments
}

/// Returns the fault periods of each run, without those that equal others within a tolerance.
pub(super) fn distinct_windows<T>(runs: &[&PlottedRun<T>], tolerance_s: f64) -> Vec<Vec<(f64, f64)>> {
    let faulted = runs.iter().filter(|run| !run.windows_s.is_empty());
    let end_s = faulted.clone().map(|run| run.end_s).fold(0.0, f64::max);
    // Runs that stop after a number of requests differ in length, but their faults last equally long: until the end.
    let periods = faulted.map(|run| -> Vec<_> {
        run.windows_s.iter().map(|&(from_s, to_s)| (from_s, if to_s >= run.end_s { end_s } else { to_s })).collect()
    });
    let groups = group(periods, |a, b| {
        a.len() == b.len() && a.iter().zip(b).all(|(a, b)| (a.0 - b.0).abs().max((a.1 - b.1).abs()) <= tolerance_s)
    });
    groups.into_iter().map(|mut equal| equal.swap_remove(0)).collect()
}
