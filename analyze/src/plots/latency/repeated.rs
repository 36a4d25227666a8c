//! Draws latency over time of many repeats: a panel for each label, with the median run and the outermost ones. Runs in
//! which the leader changed are never pooled with others and have their own lines, as has each run if there are few.

use super::{Run, X_TITLE, Y_TITLE};
use crate::Result;
use crate::plots::Picture;
use crate::plots::axis::{extent, log_ms, log_ticks, milliseconds};
use crate::plots::canvas::{Anchor, BLUE, Canvas, FAULT_EDGE, Font, INK, LineStyle, Stroke, VERMILLION};
use crate::plots::first_windows;
use crate::plots::heading::{Heading, Swatch};
use crate::plots::panels::{Panel, TICK, join_notes};
use crate::plots::sections::{PanelTitle, Sections, Shape, left_of};
use crate::plots::{DAGGER, DAGGER_NOTE, Group, backgrounds, by_experiment, counted_runs, counts, is_pooled, steady};
use crate::tables::latency::{self, LatencyRow, RepeatsRow};
use crate::tables::repeats::Repeats;

/// Name in the key, and style.
const QUANTILES: [(&str, LineStyle); 2] = [("p99", (VERMILLION, Stroke::Dashed)), ("p50", (BLUE, Stroke::Solid))];

pub(super) fn draw_svg(runs: &[Run], across: &[Vec<RepeatsRow>], mut heading: Heading) -> Result<Picture> {
    let groups = by_experiment(runs);
    let curves: Vec<Vec<Curves>> = groups.iter().zip(across).map(of_label).collect();
    let end_s = runs.iter().map(|run| run.end_s).fold(1e-3, f64::max);
    let (lowest, highest) = extent(curves.iter().flatten().flat_map(Curves::logs)).unwrap_or((0.0, 1.0));
    let room = 0.04 * (highest - lowest).max(0.5);
    let x = heading.figure.time_axis(end_s)?;
    let y = heading.figure.latency_domain((lowest - room, highest + room))?;
    let y_ticks = y.ticks(log_ticks);
    let baselines = backgrounds(&groups);
    for (name, style) in QUANTILES.into_iter().rev() {
        heading = heading.key(Swatch::Line(style, 1.8), name);
    }
    let has_failures = curves.iter().flatten().any(|curves| !curves.not_ok_s.is_empty());
    let heading = heading
        .key(Swatch::Line((INK, Stroke::Dotted), 1.2), "max")
        .key_if(baselines.iter().any(Option::is_some), Swatch::Line((FAULT_EDGE, Stroke::Solid), 1.2), "baseline")
        .key_if(has_failures, Swatch::Symbol("×", INK), "failed or timed out")
        .event_keys(runs)
        .clip_keys(y.range, [lowest, highest].into_iter());
    let titles: Vec<_> = groups.iter().map(|(_, group)| PanelTitle::new(group)).collect();
    let layout = Sections::new(&titles, &heading, left_of(&y_ticks), Shape::Flat, (x, y));
    let y_ticks = layout.readable(y_ticks);
    let caption = join_notes([Some(caption(runs, &groups, &curves).as_str()), heading.figure.zoom_note()]);
    layout.draw(&heading, (X_TITLE, Some(Y_TITLE)), &caption, |canvas, at, panel, labelled| {
        let (_, group) = &groups[at];
        panel.shade(canvas, first_windows(group), 1.0)?;
        panel.mark_faults(canvas, &group[0].faults)?;
        panel.axes(canvas, &panel.time_ticks(6), &y_ticks, labelled)?;
        if let Some(baseline) = baselines[at] {
            let steady = curves[baseline].iter().filter(|curves| !curves.is_changed);
            for (curve, (_, (_, stroke))) in steady.flat_map(|curves| curves.quantiles.iter().zip(QUANTILES)) {
                lines(canvas, panel, &curve.middle, (FAULT_EDGE, stroke), 0.8)?;
            }
        }
        curves[at].iter().try_for_each(|curves| curves.draw(canvas, panel))?;
        panel.hints(canvas, curves[at].iter().flat_map(Curves::in_words));
        let mut changes = group.iter().flat_map(|run| &run.leader_changes);
        changes.try_for_each(|change| panel.marker(canvas, change.at_s, INK))?;
        Ok(counts(counted_runs(group), group.iter().map(|run| run.acknowledged()).sum()))
    })
}

/// What is drawn of a label: its runs together where there are enough of them in which the leader did not change, else
/// each.
fn of_label(((_, group), across): (&Group<'_, Vec<LatencyRow>>, &Vec<RepeatsRow>)) -> Vec<Curves> {
    let of_run = |run: &Run| Curves::new(&latency::across(&Default::default(), false, &[&run.table]), &[run]);
    let own = match is_pooled(group) {
        true => vec![Curves::new(across, &steady(group).collect::<Vec<_>>())],
        false => steady(group).map(of_run).collect(),
    };
    own.into_iter().chain(group.iter().filter(|run| run.has_changes()).map(|run| of_run(run))).collect()
}

fn caption(runs: &[Run], groups: &[Group<'_, Vec<LatencyRow>>], curves: &[Vec<Curves>]) -> String {
    join_notes([
        groups.iter().any(|(_, group)| is_pooled(group)).then_some("Lines with bands: median and range across runs."),
        Some("n: acknowledged operations."),
        runs.iter().any(|run| run.acknowledged() < run.due()).then_some("Others count as the deadline."),
        curves.iter().flatten().any(|curves| curves.has_gaps).then_some("Gaps: a run had no requests."),
        runs.iter().any(Run::has_changes).then_some(DAGGER_NOTE),
    ])
}

/// Points in time, broken where there is none: seconds against log10 of milliseconds.
type Pieces = Vec<Vec<(f64, f64)>>;

/// Makes pieces of the start, the length and the value of bins.
fn pieces(bins: impl Iterator<Item = (f64, f64, Option<f64>)>) -> Pieces {
    let mut pieces = vec![Vec::new()];
    for (from_s, length_s, ms) in bins {
        let piece = pieces.last_mut().expect("there is always a piece");
        match ms {
            // The ends of a bin and not its middle: one between two gaps is seen too.
            Some(ms) => piece.extend([from_s, from_s + length_s].map(|at_s| (at_s, log_ms(ms)))),
            None => pieces.push(Vec::new()),
        }
    }
    pieces.retain(|piece| !piece.is_empty());
    pieces
}

fn lines(canvas: &Canvas<'_>, panel: &Panel, pieces: &Pieces, style: LineStyle, width: f64) -> Result<()> {
    pieces.iter().try_for_each(|piece| panel.clipped_line(canvas, piece, style, 1.0, width))
}

/// One quantile of a run, or of the repeats of a label.
struct Curve {
    middle: Pieces,
    /// The outermost of several runs, where all have a value: piece by piece of the same bins.
    least: Pieces,
    most: Pieces,
}

/// What is drawn of a run, or of the repeats of a label together.
struct Curves {
    /// In the order of [`QUANTILES`].
    quantiles: [Curve; QUANTILES.len()],
    slowest: Pieces,
    /// Start of each bin in which an operation was not acknowledged.
    not_ok_s: Vec<f64>,
    /// log10 of milliseconds.
    deadline: f64,
    /// Whether a run had no answer in some bin.
    has_gaps: bool,
    /// Whether it is a run in which the leader changed.
    is_changed: bool,
}

impl Curves {
    /// Makes the curves of these runs, which `across` combines.
    fn new(across: &[RepeatsRow], runs: &[&Run]) -> Self {
        let longest = runs.iter().map(|run| &run.table).max_by_key(|rows| rows.len());
        let pieces = |value: &dyn Fn(&RepeatsRow) -> Option<f64>| {
            let bins = across.iter().zip(longest.into_iter().flatten());
            pieces(bins.map(|(row, bin)| (row.from_s, bin.length_s, value(row))))
        };
        let curve = |at: usize| {
            let outermost = |end: fn(&Repeats) -> Option<f64>| {
                let is_of_all = |row: &RepeatsRow| runs.len() > 1 && row.columns[at].runs == row.runs;
                pieces(&|row| end(&row.columns[at]).filter(|_| is_of_all(row)))
            };
            Curve {
                middle: pieces(&|row| row.columns[at].median),
                least: outermost(|values| values.min),
                most: outermost(|values| values.max),
            }
        };
        let [not_ok, p50, p99, max] = [3, 4, 5, 6];
        Self {
            quantiles: [curve(p99), curve(p50)],
            slowest: pieces(&|row| row.columns[max].max),
            not_ok_s: across.iter().filter(|row| row.columns[not_ok].max > Some(0.0)).map(|row| row.from_s).collect(),
            deadline: log_ms(runs.iter().map(|run| run.deadline_ms).fold(0.0, f64::max)),
            has_gaps: across.iter().any(|row| row.columns[p50].runs < row.runs),
            is_changed: runs.iter().any(|run| run.has_changes()),
        }
    }

    fn draw(&self, canvas: &Canvas<'_>, panel: &Panel) -> Result<()> {
        lines(canvas, panel, &self.slowest, (INK, Stroke::Dotted), 0.8)?;
        for (curve, (_, (colour, stroke))) in self.quantiles.iter().zip(QUANTILES) {
            for (least, most) in curve.least.iter().zip(&curve.most) {
                panel.band(canvas, least, most, colour, 0.25)?;
                [least, most].iter().try_for_each(|edge| panel.mark_stretches_outside(canvas, edge, colour))?;
            }
            lines(canvas, panel, &curve.middle, (colour, stroke), if self.is_changed { 0.8 } else { 1.2 })?;
            if let Some(&end) = curve.middle.last().and_then(|piece| piece.last()).filter(|_| self.is_changed) {
                let (x, y) = panel.at(end);
                canvas.text((x + 2.0, y), Anchor::Left, Font { colour, ..TICK }, DAGGER)?;
            }
        }
        self.not_ok_s.iter().try_for_each(|&at_s| canvas.cross(panel.at((at_s, self.deadline)), 2.4, INK))
    }

    /// The quantiles of each bin.
    fn in_words(&self) -> impl Iterator<Item = ((f64, f64), String)> {
        let of_bin = |name: &str, ends: &[(f64, f64)]| {
            ((ends[0].0, ends[1].0), format!("{name} {} ms", milliseconds(ends[0].1)))
        };
        let quantiles = self.quantiles.iter().zip(QUANTILES).rev();
        quantiles.flat_map(move |(curve, (name, _))| {
            curve.middle.iter().flat_map(move |piece| piece.chunks_exact(2).map(move |ends| of_bin(name, ends)))
        })
    }

    /// Every value that is drawn, as log10 of milliseconds.
    fn logs(&self) -> impl Iterator<Item = f64> {
        let quantiles = self.quantiles.iter().flat_map(|curve| [&curve.middle, &curve.least, &curve.most]);
        let points = quantiles.chain([&self.slowest]).flatten().flatten().map(|point| point.1);
        points.chain((!self.not_ok_s.is_empty()).then_some(self.deadline))
    }
}
