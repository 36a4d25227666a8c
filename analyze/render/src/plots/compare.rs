//! Draws the comparison of two runs or two sets of runs: the effects of B relative to those of A, with the margin, and
//! for a single label also the distributions of both.

use analyze_read::Result;
use analyze_tables::conclusions::compare::Conclusion;
use findings::agreement::{Agreement, EffectComparison};
use findings::{IntervalKind, Quantity};
use plotters::style::RGBColor;
use polars::prelude::DataFrame;

use super::axis::{Axis, Tick, extent, factor_ticks, log_ticks, percent_ticks};
use super::canvas::{Anchor, BLUE, Canvas, Font, GREY, INK, Stroke, VERMILLION, elided, text_width};
use super::cdf::{self, Scale};
use super::heading::{Heading, Swatch};
use super::marks::{Mark, PointShape, PointStyle, Side};
use super::panels::{Labelled, MARGIN, Panel, WIDTH, place_rows, ratio_axis};
use super::{Figure, Picture, distinct};

/// So wide every panel is at least; many make the picture wider.
const PANEL_MIN: f64 = 130.0;
const ROW: f64 = 22.0;
const GROUP_GAP: f64 = 8.0;
const PANEL_GAP: f64 = 22.0;
/// Room for both effects in figures, at the right of each panel.
const FIGURES: f64 = 92.0;
const CDF_HEIGHT: f64 = 230.0;
const NAME: Font = Font::new(11.5, INK);
const FIGURE: Font = Font::new(10.0, GREY);
const PANEL_NAME: Font = Font::new(13.0, INK).bold();
/// How the distributions of each side are drawn; wide lines lie below narrow ones.
const LINES: [(&str, RGBColor, f64); 2] = [("A", BLUE, 2.2), ("B", VERMILLION, 1.1)];
const MARGIN_BAND: RGBColor = RGBColor(0xE0, 0xE0, 0xE0);

/// Draws the comparison of two runs or of two sets as SVG, and where `curves` are given the
/// [`analyze_measure::per_run::cdf::table`]s of A's runs over those of B's. Of several kinds of operation only their total is
/// drawn.
pub fn draw_svg(
    conclusion: &Conclusion,
    overall: &str,
    curves: (&[DataFrame], &[DataFrame]),
    figure: &Figure,
) -> Result<Picture> {
    let [a, b] = &conclusion.sides;
    let rows = rows(conclusion);
    let metrics = distinct(rows.iter().flat_map(|row| &row.effects).map(|effect| effect.metric));
    let overlays = overlays(curves)?;
    let words: Vec<String> = rows.iter().map(Row::described).collect();
    let names = rows.iter().map(|row| text_width(&row.name, NAME)).fold(60.0, f64::max);
    let left = MARGIN + names + 12.0;
    let count = metrics.len().max(1) as f64;
    let around = left + MARGIN + (count - 1.0) * PANEL_GAP + count * FIGURES;
    let whole = WIDTH.max(around + count * PANEL_MIN);
    let width = (whole - around) / count;
    let description = format!("A: {a}. B: {b}. {overall}. {}", words.join(" "));
    // Single effects are in the picture; the caption needs their number only.
    let verdict = overall.splitn(3, ": ").take(2).collect::<Vec<_>>().join(": ");
    let heading = Heading::for_figure("Fault effects in B relative to A", description, whole, figure)
        .context(&format!("A: {a}; B: {b}"));
    let heading = add_legend(heading, [a, b], !overlays.is_empty());
    let top = heading.bottom() + 36.0;
    let has_reasons = rows.iter().flat_map(|row| &row.effects).any(|effect| effect.reason.is_some());
    let row_height = if has_reasons { ROW + 14.0 } else { ROW };
    let (places, bottom) = place_rows(&rows, top, (row_height, GROUP_GAP), |_, _| false);
    let below = if overlays.is_empty() { 0.0 } else { CDF_HEIGHT + 80.0 };
    let is_within_run = rows.iter().flat_map(|row| &row.effects).any(|effect| effect.is_within_run);
    let caption = format!("{verdict}.{}", if is_within_run { " Hollow ends: interval from a single run." } else { "" });
    heading.draw(bottom + below + 56.0, &caption, |canvas| {
        for (row, &y) in rows.iter().zip(&places) {
            canvas.text((left - 12.0, y), Anchor::Right, NAME, &row.name)?;
        }
        for (at, metric) in metrics.iter().enumerate() {
            let from = left + at as f64 * (width + FIGURES + PANEL_GAP);
            let axis = Axis::new(range(&rows, *metric), (from, from + width));
            let ticks = match *metric {
                Quantity::FAILED => ticks_of_shares(&axis),
                Quantity::THROUGHPUT => percent_ticks(&axis, 44.0),
                _ => ticks(&axis),
            };
            canvas.text((from + width / 2.0, top - 14.0), Anchor::Middle, PANEL_NAME, &metric.heading())?;
            canvas.text((from + width + FIGURES / 2.0 + 4.0, top - 2.0), Anchor::Middle, FIGURE, "A → B")?;
            let effects = || {
                let effects = rows.iter().zip(&places).flat_map(|(row, &y)| row.effects.iter().map(move |it| (it, y)));
                effects.filter(|(effect, _)| effect.metric == *metric)
            };
            for (effect, y) in effects() {
                let (from, to) = (axis.at(-effect.margin), axis.at(effect.margin));
                canvas.rectangle((from, y - row_height / 2.0), (to, y + row_height / 2.0), MARGIN_BAND, 1.0)?;
            }
            ratio_axis(canvas, &axis, &ticks, (top, bottom), &[bottom + 10.0])?;
            let x_title = if *metric == Quantity::FAILED { "B − A (percentage points)" } else { "B / A" };
            canvas.x_label((from + width / 2.0, bottom + 28.0), x_title)?;
            effects().try_for_each(|(effect, y)| effect.draw(canvas, &axis, y))?;
        }
        draw_overlays(canvas, &overlays, (whole, bottom + 60.0))
    })
}

/// One label, with what is known of each metric.
struct Row {
    name: String,
    effects: Vec<Effect>,
}

/// The ratio of two effects, as log10; of shares their difference, in percentage points.
struct Effect {
    metric: Quantity,
    related: Option<f64>,
    interval: Option<(f64, f64)>,
    is_within_run: bool,
    margin: f64,
    verdict: Agreement,
    /// Why the verdict is not the one that the interval suggests.
    reason: Option<&'static str>,
    /// The effects in A and B, each with whether it is a lower bound.
    effects: [Option<(f64, bool)>; 2],
}

fn rows(conclusion: &Conclusion) -> Vec<Row> {
    let rows = conclusion.labels.iter().map(|label| Row {
        name: label.name(),
        effects: label.effects.iter().map(|(metric, effect)| Effect::new(*metric, effect)).collect(),
    });
    rows.collect()
}

impl Row {
    fn described(&self) -> String {
        let effects = self.effects.iter().map(|effect| {
            let is_share = effect.metric == Quantity::FAILED;
            let number =
                |place: f64| if is_share { format!("{place:.3}") } else { format!("{:.3}", 10_f64.powf(place)) };
            let interval =
                effect.interval.map_or(String::new(), |(low, high)| format!(" [{}, {}]", number(low), number(high)));
            format!(
                "{} {} {}{interval}, {}",
                effect.metric,
                if is_share { "B - A in percentage points" } else { "B/A" },
                effect.related.map_or("?".to_owned(), number),
                effect.verdict.as_str()
            )
        });
        format!("{}: {}.", self.name, effects.collect::<Vec<_>>().join("; "))
    }
}

impl Effect {
    fn new(metric: Quantity, effect: &EffectComparison) -> Self {
        let is_share = metric == Quantity::FAILED;
        let place: fn(f64) -> f64 = if is_share { |share| share * 100.0 } else { f64::log10 };
        let unit = if is_share { 100.0 } else { 1.0 };
        Self {
            metric,
            related: effect.change.map(place).filter(|place| place.is_finite()),
            interval: effect.interval.map(|(low, high)| (place(low), place(high))),
            is_within_run: effect.interval_kind == Some(IntervalKind::WithinRun),
            margin: place(effect.margin),
            verdict: effect.agreement,
            reason: effect.reason,
            effects: [0, 1].map(|side| Some((effect.effects[side]? * unit, effect.are_lower_bounds[side]))),
        }
    }

    fn draw(&self, canvas: &Canvas<'_>, axis: &Axis, y: f64) -> Result<()> {
        let figures = self.effects.map(|effect| match effect {
            Some((value, true)) => format!("≥{}", analyze_read::numbers::number(value)),
            Some((value, false)) => analyze_read::numbers::number(value),
            None => "?".to_owned(),
        });
        canvas.text((axis.pixels.1 + FIGURES / 2.0 + 4.0, y), Anchor::Middle, FIGURE, &figures.join(" → "))?;
        let colour = point_style(self.verdict).colour;
        if let Some(reason) = &self.reason {
            let text = elided(
                &format!("{}: {reason}", self.verdict.as_str()),
                FIGURE,
                axis.pixels.1 - axis.pixels.0 + FIGURES + PANEL_GAP,
            );
            canvas.text((axis.pixels.0, y + 12.0), Anchor::Left, Font { colour, ..FIGURE }, &text)?;
        }
        if let Some((low, high)) = self.interval {
            let (from, to) = (axis.at(low), axis.at(high));
            canvas.line(&[(from, y), (to, y)], colour, 1.0, 1.6)?;
            for (is_beyond, end, side) in
                [(low < axis.values.0, from, Side::Left), (high > axis.values.1, to, Side::Right)]
            {
                if is_beyond {
                    Mark::Outside(side).draw(canvas, (end, y), colour)?;
                } else if self.is_within_run {
                    PointShape::Circle.hollow(colour).draw(canvas, (end, y), 2.7)?;
                } else {
                    canvas.line(&[(end, y - 3.5), (end, y + 3.5)], colour, 1.0, 1.2)?;
                }
            }
        }
        let Some(related) = self.related else {
            return canvas.text((axis.at(0.0) + 6.0, y), Anchor::Left, Font::new(10.0, GREY), "unknown");
        };
        point_style(self.verdict).draw(canvas, (axis.at(related), y), 3.8)
    }
}

fn point_style(verdict: Agreement) -> PointStyle {
    match verdict {
        Agreement::Agree => PointShape::Circle.filled(BLUE),
        Agreement::Differ => PointShape::Square.filled(VERMILLION),
        Agreement::CannotTell => PointShape::Circle.hollow(GREY),
    }
}

fn add_legend(mut heading: Heading, names: [&str; 2], has_lines: bool) -> Heading {
    for verdict in [Agreement::Agree, Agreement::Differ, Agreement::CannotTell] {
        heading = heading.key(Swatch::Point(point_style(verdict)), verdict.as_str());
    }
    heading = heading
        .key(Swatch::Line((GREY, Stroke::Solid), 1.6), "95 % interval (arrow: it continues)")
        .key(Swatch::Area(MARGIN_BAND, 1.0), "counts as equal");
    for ((letter, colour, width), name) in LINES.into_iter().zip(names) {
        heading = heading.key_if(has_lines, Swatch::Line((colour, Stroke::Solid), width), &format!("{letter}: {name}"));
    }
    heading
}

/// The range of a metric, no difference in its middle: every mark and margin, and of intervals a factor of three (of
/// shares twenty percentage points) more.
fn range(rows: &[Row], metric: Quantity) -> (f64, f64) {
    let effects = || rows.iter().flat_map(|row| &row.effects).filter(|effect| effect.metric == metric);
    let most = |numbers: &mut dyn Iterator<Item = f64>| {
        numbers.filter(|number| number.is_finite()).map(f64::abs).fold(0.0, f64::max)
    };
    let (least, beyond) = if metric == Quantity::FAILED { (1.5, 20.0) } else { (1.3_f64.log10(), 3_f64.log10()) };
    let of_marks = most(&mut effects().flat_map(|effect| [effect.related.unwrap_or(0.0), effect.margin])).max(least);
    let of_ends = most(&mut effects().filter_map(|effect| effect.interval).flat_map(|(low, high)| [low, high]));
    let most = of_ends.min(of_marks + beyond).max(of_marks) * 1.06;
    (-most, most)
}

fn ticks(axis: &Axis) -> Vec<Tick> {
    let factors: &[f64] = match axis.values.1 {
        most if most < 0.25 => &[1.25, 1.1, 1.5],
        most if most < 0.8 => &[2.0, 4.0, 1.5],
        _ => &[10.0, 100.0, 1000.0, 3.0],
    };
    let ticks = factor_ticks(axis, factors, |_, _| 32.0);
    if ticks.len() > 1 {
        return ticks;
    }
    // A narrow panel: the largest factor that it shows, which is the one with the most room.
    let largest = [8.0_f64, 5.0, 4.0, 3.0, 2.0, 1.5, 1.25, 1.1].into_iter().find(|it| it.log10() <= axis.values.1);
    factor_ticks(axis, largest.as_slice(), |_, _| 0.0)
}

/// Percentage points: nothing, and the largest round number to either side.
fn ticks_of_shares(axis: &Axis) -> Vec<Tick> {
    let side = [100.0, 50.0, 20.0, 10.0, 5.0, 2.0].into_iter().find(|&side| side <= axis.values.1).unwrap_or(1.0);
    vec![Tick::new(-side, format!("{:+}", -side)), Tick::new(0.0, "0"), Tick::new(side, format!("{side:+}"))]
}

/// The lines of one phase: whether they are of B, and their points.
struct Overlay {
    phase: &'static str,
    lines: Vec<(bool, Vec<(f64, f64)>)>,
}

fn overlays((a, b): (&[DataFrame], &[DataFrame])) -> Result<Vec<Overlay>> {
    let tables = a.iter().map(|table| (false, table)).chain(b.iter().map(|table| (true, table)));
    let tables =
        tables.map(|(is_b, table)| Ok((is_b, cdf::read_curves(table, Scale::Nines)?))).collect::<Result<Vec<_>>>()?;
    let mut overlays: Vec<Overlay> = Vec::new();
    for phase in ["before", "during", "after", "all"] {
        let mut lines = Vec::new();
        for (is_b, curves) in &tables {
            lines.extend(curves.get(phase).map(|curve| (*is_b, curve.points.clone())));
        }
        lines.retain(|(_, points)| !points.is_empty());
        let has_both = lines.iter().any(|(is_b, _)| *is_b) && lines.iter().any(|(is_b, _)| !is_b);
        // The whole run is drawn where it has no parts.
        if has_both && (phase != "all" || overlays.is_empty()) {
            overlays.push(Overlay { phase, lines });
        }
    }
    Ok(overlays)
}

fn draw_overlays(canvas: &Canvas<'_>, overlays: &[Overlay], (width, top): (f64, f64)) -> Result<()> {
    const Y_LABELS: f64 = 62.0;
    let all = || overlays.iter().flat_map(|overlay| &overlay.lines).flat_map(|(_, points)| points);
    let (from, to) = extent(all().map(|point| point.0)).unwrap_or_default();
    let most = all().map(|point| point.1).fold(1.0, f64::max);
    let pitch = (width - 2.0 * MARGIN) / overlays.len().max(1) as f64;
    for (at, overlay) in overlays.iter().enumerate() {
        let left = MARGIN + at as f64 * pitch + Y_LABELS;
        let size = (pitch - Y_LABELS - 16.0, CDF_HEIGHT);
        let panel = Panel::new((left, top + 20.0), size, (from - 0.05, to + 0.05), (0.0, most * 1.03));
        let name =
            if overlay.phase == "all" { "the whole run".to_owned() } else { format!("{} the fault", overlay.phase) };
        canvas.text((left, top + 6.0), Anchor::Left, PANEL_NAME, &name)?;
        let ticks = (log_ticks(panel.x.values), Scale::Nines.ticks((0.0, most)));
        panel.axes(canvas, &ticks.0, &ticks.1, Labelled { x: true, y: true })?;
        panel.x_title(canvas, "response time (ms)")?;
        if at == 0 {
            panel.y_title(canvas, "percentile")?;
        }
        for (is_b, points) in &overlay.lines {
            let (_, colour, width) = LINES[usize::from(*is_b)];
            panel.clipped_line(canvas, points, (colour, Stroke::Solid), 0.85, width)?;
        }
    }
    Ok(())
}
