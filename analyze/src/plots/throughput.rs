//! Draws throughput over time: acknowledged operations in each second, one line for each run.

mod by_label;

use findings::design::ExperimentName;
use plotters::style::RGBColor;

use super::Figure;
use super::axis::{Tick, linear_ticks, spread};
use super::canvas::{Anchor, Canvas, FAINT, Font, GREY, INK, LineStyle, ORDERED, SERIES, Stroke, text_width};
use super::heading::{Heading, Swatch};
use super::panels::{Labelled, MARGIN, NOTE, Panel, join_notes, shared_windows};
use super::sections::{PanelTitle, left_of};
use super::{
    DAGGER, Group, MANY_REPEATS, PlottedRun, by_experiment, compact_count, counted, grouped, is_pooled, shared,
};
use crate::Result;
use crate::numbers::number;
use crate::tables::repeats::Repeats;
use crate::tables::throughput::{RepeatsRow, ThroughputRow};

const PLOT_HEIGHT: f64 = 380.0;
/// Height of the panel of operations that were not acknowledged.
const SHARES_HEIGHT: f64 = 44.0;
/// Height of the strip that shows when the fault of a label was in force.
const STRIP_HEIGHT: f64 = 8.0;
const CAPTION_HEIGHT: f64 = 50.0;
const CAPTION_WIDTH_MAX: f64 = 300.0;
const FAULT_NAME: Font = Font::new(12.0, INK).bold();
const NAME_GAP: f64 = 26.0;
const COUNT: Font = Font::new(11.5, GREY);
/// Lines this many or more are drawn thin.
const MANY_RUNS: usize = 9;
const Y_TITLE: &str = "throughput (ops/s)";
const X_TITLE: &str = "time (s)";

type Run = PlottedRun<Vec<ThroughputRow>>;

/// Draws operations as SVG, counted by run.
///
/// Repeats of a label share its colour. With more labels than there are colours, or with many repeats of several
/// labels, each label gets a panel of its own, by families and with the baselines in grey. Of many repeats the middle
/// one of each second is a line, `across` (for each label, see [`super::combine_repeats`]), in the band between the least and
/// the most. A last second that the workload did not fill is not drawn: it would look like a drop.
pub(crate) fn draw_svg(runs: &[Run], across: &[Vec<RepeatsRow>], figure: &Figure) -> Result<String> {
    let subject = &figure.subject;
    let lines: Vec<Line> = runs.iter().map(Line::new).collect();
    let bin_s = runs.iter().flat_map(|run| &run.table).map(|row| row.length_s).fold(0.0, f64::max);
    let across: Vec<Repeated> = across.iter().map(|rows| Repeated::new(rows, bin_s)).collect();
    let labels = by_experiment(runs);
    let words: Vec<String> = runs.iter().map(PlottedRun::described).collect();
    let description = format!("Acknowledged operations per second for {subject}. {}", words.join(" "));
    let heading = Heading::from_runs("Throughput", runs, description, figure);
    let most = labels.iter().map(|(_, group)| group.len()).max().unwrap_or(0);
    let is_one = labels.len() == 1 || labels.len() <= SERIES.len() && most < MANY_REPEATS;
    let names_fit = runs.iter().all(|run| {
        text_width(&run.planned_fault, FAULT_NAME).max(text_width(&run.experiment.to_string(), COUNT))
            <= CAPTION_WIDTH_MAX
    });
    let picture = if is_one && names_fit && !figure.is_narrow() { one_panel } else { by_label::draw_svg };
    picture(runs, &lines, &across, heading)
}

/// A run as steps: the start and the end of each whole second, at its rate. A slope between seconds would seem to
/// begin before the fault does.
struct Line {
    points: Vec<(f64, f64)>,
    /// The bins in which some of the operations that ended were not acknowledged.
    not_ok: Vec<ThroughputRow>,
    end_s: f64,
}

impl Line {
    fn new(run: &Run) -> Self {
        let whole = run.table.iter().filter(|row| row.is_whole);
        Self {
            points: whole.flat_map(|row| step(row.span_s(), row.ops_per_s)).collect(),
            not_ok: run.table.iter().filter(|row| row.not_ok_share > Some(0.0)).cloned().collect(),
            end_s: run.end_s,
        }
    }
}

/// The start and the end of a bin, at its rate.
pub(super) fn step((from_s, to_s): (f64, f64), rate: f64) -> [(f64, f64); 2] {
    [(from_s, rate), (to_s, rate)]
}

/// The rates of steps, to show them under the pointer.
fn rates(name: &str, steps: &[(f64, f64)]) -> Vec<((f64, f64), String)> {
    let of_step = |ends: &[(f64, f64)]| ((ends[0].0, ends[1].0), format!("{name}: {} ops/s", number(ends[0].1)));
    steps.chunks_exact(2).map(of_step).collect()
}

/// The repeats of a label as steps: the middle, and the band between the outermost.
struct Repeated {
    middle: Vec<(f64, f64)>,
    least: Vec<(f64, f64)>,
    most: Vec<(f64, f64)>,
}

impl Repeated {
    fn new(rows: &[RepeatsRow], bin_s: f64) -> Self {
        let steps = |rate: fn(&Repeats) -> Option<f64>| {
            let points =
                rows.iter().filter_map(|row| Some(step((row.second, row.second + bin_s), rate(&row.columns[0])?)));
            points.flatten().collect()
        };
        Self { middle: steps(|rates| rates.median), least: steps(|rates| rates.min), most: steps(|rates| rates.max) }
    }

    fn line(&self, canvas: &Canvas<'_>, panel: &Panel, colour: RGBColor, width: f64) -> Result<()> {
        panel.line(canvas, &self.middle, (colour, Stroke::Solid), 1.0, width)
    }

    fn band(&self, canvas: &Canvas<'_>, panel: &Panel, colour: RGBColor) -> Result<()> {
        panel.band(canvas, &self.least, &self.most, colour, 0.25)
    }
}

fn ranges(lines: &[Line], figure: &Figure) -> Result<((f64, f64), (f64, f64))> {
    let end_s = lines.iter().map(|line| line.end_s).fold(1.0, f64::max);
    let highest = lines.iter().flat_map(|line| &line.points).map(|point| point.1).fold(1.0, f64::max);
    Ok((figure.time_axis(end_s)?, (0.0, highest * 1.06)))
}

/// Returns the style of each label for lines that share a panel: colours are ordered by value if all faults are of one
/// family. Strokes differ too, for print in grey.
fn styles(groups: &[Group<'_, Vec<ThroughputRow>>]) -> Vec<LineStyle> {
    let faulted = || groups.iter().filter(|(_, runs)| runs[0].factors.value.is_some());
    let ordered = faulted().count();
    let is_ordered = ordered > 1 && shared(faulted().map(|(_, runs)| runs[0].factors.family.as_str())).is_some();
    // The palest of the ordered colours is for when all are needed.
    let first = if ordered == ORDERED.len() { 0 } else { 1 };
    let (mut styles, mut next) = (Vec::new(), 0);
    for (at, (_, runs)) in groups.iter().enumerate() {
        let colour = match (is_ordered, runs[0].factors.value) {
            (false, _) => SERIES[at % SERIES.len()],
            (true, None) => GREY,
            (true, Some(_)) => {
                next += 1;
                ORDERED[first + (next - 1) * (ORDERED.len() - 1 - first) / (ordered - 1)]
            }
        };
        styles.push((colour, Stroke::ALL[at % Stroke::ALL.len()]));
    }
    styles
}

/// The number of runs, unless there is only one, and of operations, in a long and a short wording.
fn counts(group: &[&Run], runs: &str) -> [String; 2] {
    let acknowledged: u64 = group.iter().map(|run| run.acknowledged()).sum();
    let due: u64 = group.iter().map(|run| run.due()).sum();
    let of_due = if due == acknowledged { String::new() } else { format!(" of {}", grouped(due)) };
    let runs = if group.len() > 1 || runs.ends_with(DAGGER) { format!("{runs}, ") } else { String::new() };
    [format!("{runs}n = {}{of_due}", grouped(acknowledged)), format!("{runs}n = {}", compact_count(acknowledged))]
}

fn repeat_keys(heading: Heading, has_band: bool) -> Heading {
    heading.key_if(has_band, Swatch::Line((SERIES[0], Stroke::Solid), 2.0), "median of runs").key_if(
        has_band,
        Swatch::Area(SERIES[0], 0.25),
        "range of runs",
    )
}

/// Returns the fault, the label and the counts that name a line.
fn line_caption(group: &[&Run]) -> [String; 3] {
    let title = PanelTitle::new(group);
    let [count, _] = counts(group, &counted(group.len(), "run"));
    [title.fault, group[0].experiment.to_string(), count]
}

fn one_panel(runs: &[Run], lines: &[Line], across: &[Repeated], heading: Heading) -> Result<String> {
    let groups = by_experiment(runs);
    let styles = styles(&groups);
    let style_of = |run: &Run| styles[groups.iter().position(|(label, _)| **label == run.experiment).unwrap_or(0)];
    // The repeats of a single label.
    let banded = across.first().filter(|_| groups.len() == 1 && is_pooled(&groups[0].1));
    let captions: Vec<[String; 3]> = groups.iter().map(|(_, group)| line_caption(group)).collect();
    let widths = captions.iter().flat_map(|[fault, label, count]| {
        [text_width(fault, FAULT_NAME), text_width(label, COUNT), text_width(count, COUNT)]
    });
    let heading = repeat_keys(heading, banded.is_some()).event_keys(runs);
    let windows_s = shared_windows(runs.iter().map(|run| run.windows_s.clone()));
    // Windows that differ: each label gets a strip of its colour above the plot, and all are shaded lightly.
    let mut strips: Vec<_> = groups.iter().map(|(_, group)| super::first_windows(group)).enumerate().collect();
    strips.retain(|(_, own_s)| windows_s.is_empty() && !own_s.is_empty());
    let has_changes = runs.iter().any(PlottedRun::has_changes);

    let (x, y) = ranges(lines, &heading.figure)?;
    let y_ticks = linear_ticks(y, 6);
    let left = left_of(&y_ticks);
    let strips_top = heading.bottom() + 16.0;
    let strips_height = strips.len() as f64 * STRIP_HEIGHT;
    let top = strips_top + strips_height + if has_changes { 16.0 } else { 0.0 };
    let width = heading.width - left - widths.fold(60.0, f64::max) - NAME_GAP - MARGIN;
    let panel = Panel::new((left, top), (width, PLOT_HEIGHT), x, y);
    let has_not_ok = lines.iter().any(|line| !line.not_ok.is_empty());
    let shares = Panel::new((left, panel.bottom() + 28.0), (width, SHARES_HEIGHT), x, (0.0, 1.0));
    let lowest = if has_not_ok { shares } else { panel };
    let note = join_notes([
        Some("n: acknowledged operations. Operations count when they end. An incomplete last bin is omitted."),
        heading.figure.zoom_note(),
        (banded.is_some() && has_changes).then_some("Median and range exclude runs with a leader change."),
    ]);

    heading.draw(lowest.bottom() + 84.0, &note, |canvas| {
        panel.shade(canvas, &windows_s, 1.0)?;
        for (strip, &(at, own_s)) in strips.iter().enumerate() {
            panel.shade(canvas, own_s, 0.5)?;
            let y = strips_top + strip as f64 * STRIP_HEIGHT;
            for (from, to) in panel.spans(own_s) {
                canvas.rectangle((from, y), (to, y + STRIP_HEIGHT - 3.0), styles[at].0, 1.0)?;
            }
        }
        if !strips.is_empty() {
            let middle = strips_top + strips_height / 2.0 - 1.5;
            canvas.text((panel.right() + NAME_GAP, middle), Anchor::Left, NOTE, "fault periods")?;
        }
        panel.axes(canvas, &panel.time_ticks(10), &y_ticks, Labelled { x: !has_not_ok, y: true })?;
        let (alpha, width) = match runs.len() {
            _ if banded.is_some() => (0.35, 0.6),
            MANY_RUNS.. => (0.55, 0.9),
            _ => (1.0, 1.8),
        };
        if let Some(across) = banded {
            across.band(canvas, &panel, styles[0].0)?;
        }
        for (run, line) in runs.iter().zip(lines) {
            panel.line(canvas, &line.points, style_of(run), alpha, width)?;
        }
        if has_not_ok {
            let not_ok = runs.iter().zip(lines).map(|(run, line)| (style_of(run).0, &line.not_ok));
            draw_shares(canvas, &shares, &windows_s, &not_ok.collect::<Vec<_>>())?;
        }
        if let Some(across) = banded {
            across.line(canvas, &panel, styles[0].0, 2.0)?;
        }
        if let [run] = runs {
            panel.leader_changes(canvas, &run.leader_changes)?;
        } else {
            for run in runs {
                let mut changes = run.leader_changes.iter();
                changes.try_for_each(|change| panel.marker(canvas, change.at_s, style_of(run).0))?;
            }
        }
        panel.hints(
            canvas,
            match banded {
                Some(across) => rates("median of runs", &across.middle),
                None => runs
                    .iter()
                    .zip(lines)
                    .flat_map(|(run, line)| rates(&run.experiment.to_string(), &line.points))
                    .collect(),
            },
        );
        let ends: Vec<(f64, f64)> = groups.iter().map(|(label, _)| panel.at(end_of(label, runs, lines))).collect();
        let colours: Vec<RGBColor> = styles.iter().map(|style| style.0).collect();
        draw_captions(canvas, &panel, &captions, &ends, &colours)?;
        lowest.x_title(canvas, X_TITLE)?;
        panel.y_title(canvas, Y_TITLE)
    })
}

/// Draws the shares of each run that were not acknowledged as steps in its colour.
fn draw_shares(
    canvas: &Canvas<'_>,
    panel: &Panel,
    windows_s: &[(f64, f64)],
    runs: &[(RGBColor, &Vec<ThroughputRow>)],
) -> Result<()> {
    panel.y_title(canvas, "failed (%)")?;
    panel.shade(canvas, windows_s, 1.0)?;
    let ticks = [Tick::new(0.0, "0"), Tick::new(1.0, "100")];
    panel.axes(canvas, &panel.time_ticks(10), &ticks, Labelled { x: true, y: true })?;
    for (colour, shares) in runs {
        for row in *shares {
            let from = panel.at((row.from_s, row.not_ok_share.unwrap_or_default()));
            let to = panel.at((row.span_s().1, 0.0));
            canvas.rectangle(from, to, *colour, if runs.len() == 1 { 0.8 } else { 0.35 })?;
            canvas.line(&[from, (to.0, from.1)], *colour, 1.0, 1.4)?;
        }
    }
    Ok(())
}

/// Draws each label with its counts beside the end of its line.
fn draw_captions(
    canvas: &Canvas<'_>,
    panel: &Panel,
    captions: &[[String; 3]],
    ends: &[(f64, f64)],
    colours: &[RGBColor],
) -> Result<()> {
    let wanted: Vec<f64> = ends.iter().map(|end| end.1).collect();
    let room = (panel.top() + CAPTION_HEIGHT / 2.0, panel.bottom() - CAPTION_HEIGHT / 2.0);
    for (at, y) in spread(&wanted, CAPTION_HEIGHT, room).into_iter().enumerate() {
        let from = ends[at];
        let colour = colours[at];
        let [fault, label, count] = &captions[at];
        let x = panel.right() + NAME_GAP;
        // A run that ended early gets a dot, and a connection that does not look like data.
        let ended_early = panel.right() - from.0 > 0.03 * (panel.right() - panel.left());
        let connection = if ended_early { FAINT } else { colour };
        canvas.line(&[(from.0 + 2.0, from.1), (panel.right() + 6.0, from.1), (x - 5.0, y)], connection, 0.7, 0.8)?;
        if ended_early {
            canvas.dot(from, 2.5, colour)?;
        }
        canvas.text((x, y - 14.0), Anchor::Left, Font { colour, ..FAULT_NAME }, fault)?;
        canvas.text((x, y), Anchor::Left, COUNT, label)?;
        canvas.text((x, y + 14.0), Anchor::Left, COUNT, count)?;
    }
    Ok(())
}

/// The last point of a label's lines, that of the middle run where there are several.
fn end_of(label: &ExperimentName, runs: &[Run], lines: &[Line]) -> (f64, f64) {
    let own = runs.iter().zip(lines).filter(|(run, _)| run.experiment == *label);
    let mut ends: Vec<(f64, f64)> = own.filter_map(|(_, line)| line.points.last().copied()).collect();
    ends.sort_by(|a, b| a.1.total_cmp(&b.1));
    ends.get(ends.len() / 2).copied().unwrap_or_default()
}
