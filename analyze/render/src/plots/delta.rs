//! Draws the effects of faults: ratios by label, on a logarithmic scale around 1.

use std::collections::BTreeSet;

use analyze_read::Result;
use analyze_tables::effects::delta::DeltaRow;
use findings::design::RatioTo;
use findings::{Answer, Finding, IntervalKind, Quantity};
use plotters::style::RGBColor;

use super::axis::{Axis, Tick, factor_ticks, linear_ratio_ticks, percent_ticks, ratio_range};
use super::canvas::{Anchor, BLUE, Canvas, Font, GREEN, GREY, GRID, INK, VERMILLION, text_width};
use super::heading::{Heading, Swatch};
use super::marks::{Mark, PointShape, PointStyle, Side};
use super::panels::{MARGIN, TICK, WIDTH, join_notes, place_rows, ratio_axis};
use super::{AxisScale, DAGGER, Figure, Picture, counted};

const ROW: f64 = 24.0;
const FAMILY_GAP: f64 = 8.0;
const PANEL_GAP: f64 = 26.0;
/// Labels in per cent are wider than factors, and need this much more room at the end of their axis.
const PERCENT_OVERHANG: f64 = 10.0;
const NAME: Font = Font::new(11.5, INK);
const PANEL_NAME: Font = Font::new(13.0, INK).bold();
/// What is compared, its text in the legend, and its points.
const COMPARED: [(&str, &str, PointStyle); 3] = [
    ("during/before", "during / before fault", PointShape::Circle.filled(VERMILLION)),
    ("after/before", "after / before fault", PointShape::Circle.hollow(GREEN)),
    ("during/baseline", "whole-run fault / baseline", PointShape::Circle.filled(BLUE)),
];
const FLOOR: RGBColor = RGBColor(0xDE, 0xDE, 0xDE);
const WITHIN_NOISE: RGBColor = RGBColor(0x9C, 0x9C, 0x9C);

/// Draws a row for each of `labels` that has a reference, with the ratios of single `runs` behind as small dots. Of several
/// kinds of operation only their total is drawn.
pub fn draw_svg(labels: &[DeltaRow], runs: &[DeltaRow], metrics: &[Quantity], figure: &Figure) -> Result<Picture> {
    let subject = &figure.subject;
    let mut rows = rows(labels, runs, metrics);
    for row in &mut rows {
        row.name = figure.wording.name(&row.name);
    }
    let count = runs.iter().map(|row| &row.run).collect::<BTreeSet<_>>().len();
    let words: Vec<String> = rows.iter().map(Row::described).collect();
    let description = format!("Ratios by label for {subject}. {}", words.join(" "));
    let heading = Heading::for_figure("Effect of each fault", description, WIDTH, figure);
    let heading = add_legend(
        heading.context(&format!("{}; {subject}; {}", counted(count, "run"), figure.workload)),
        &rows,
        metrics.len(),
    );
    // Names that do not fit shrink, and small letters are harder to read on a screen.
    let names_max = heading.width * if figure.is_for_print { 0.4 } else { 0.5 };
    let names = rows.iter().map(|row| text_width(&row.name, NAME)).fold(60.0, f64::max).min(names_max);
    let left = MARGIN + names + 12.0;
    let columns = if figure.columns_max >= metrics.len() { metrics.len() } else { 1 };
    let width = (heading.width - left - MARGIN + PANEL_GAP) / columns as f64 - PANEL_GAP;
    let top = heading.bottom() + 50.0;
    let (places, bottom) = place_rows(&rows, top, (ROW, FAMILY_GAP), |a, b| a.first.section == b.first.section);
    let pitch = bottom - top + 64.0;
    let end = bottom + (metrics.len() / columns - 1) as f64 * pitch;
    let mut caption = caption(&rows);
    if metrics.contains(&Quantity::THROUGHPUT) && labels.iter().any(|row| row.has_fixed_rate) {
        caption += " At a fixed rate, a throughput ratio of 1 means only that the cluster kept the rate.";
    }
    heading.draw(end + 48.0, &caption, |canvas| {
        let middle = f64::midpoint(left, heading.width - MARGIN);
        canvas.x_label((middle, end + 32.0), "relative to no fault")?;
        canvas.note_panel_width(width);
        for (at, &metric) in metrics.iter().enumerate() {
            let offset = (at / columns) as f64 * pitch;
            let [top, bottom] = [top, bottom].map(|y| y + offset);
            let places = Vec::from_iter(places.iter().map(|y| y + offset));
            for (row, &y) in rows.iter().zip(&places).filter(|_| at % columns == 0) {
                // Long names often differ only at their end, so they shrink instead of being cut.
                let font = Font { size: NAME.size * (names / text_width(&row.name, NAME)).min(1.0), ..NAME };
                canvas.text((left - 12.0, y), Anchor::Right, font, &row.name)?;
                let experiment = row.first.repeats.experiment.within_sweep();
                canvas.link((MARGIN, y - ROW / 2.0), (heading.width - MARGIN, y + ROW / 2.0), &experiment);
            }
            let from = left + (at % columns) as f64 * (width + PANEL_GAP);
            let axis = Axis::new(
                figure.x_axis().for_logarithms(range(&rows, at))?,
                (from, from + width - if metric == Quantity::THROUGHPUT { PERCENT_OVERHANG } else { 0.0 }),
            );
            canvas.name((from + width / 2.0, top - 26.0), Anchor::Middle, PANEL_NAME, &metric.heading())?;
            rows.iter().zip(&places).try_for_each(|(row, &y)| row.noise(canvas, &axis, at, y))?;
            places.iter().try_for_each(|&y| canvas.line(&[(from, y), (from + width, y)], GRID, 1.0, 0.4))?;
            let ticks = if figure.x_scale == Some(AxisScale::Linear) {
                axis.spaced(linear_ratio_ticks(&axis, metric == Quantity::THROUGHPUT))
            } else if metric == Quantity::THROUGHPUT {
                percent_ticks(&axis, 46.0)
            } else {
                ticks(&axis)
            };
            ratio_axis(canvas, &axis, &ticks, (top, bottom), &[top - 9.0, bottom + 10.0])?;
            rows.iter().zip(&places).try_for_each(|(row, &y)| row.draw(canvas, &axis, at, y))?;
        }
        Ok(())
    })
}

/// One label, with what is known of each comparison of each metric.
struct Row<'a> {
    name: String,
    first: &'a DeltaRow,
    metrics: &'a [Quantity],
    /// In the order of [`COMPARED`], then of the metrics.
    effects: [Option<Vec<Effect>>; COMPARED.len()],
}

/// log10 of the numbers of one ratio.
struct Effect {
    ratio: Option<f64>,
    interval: Option<(f64, f64)>,
    is_within_run: bool,
    answer: Option<Answer>,
    is_lower_bound: bool,
    noise: Option<f64>,
    is_within: bool,
    runs: Vec<f64>,
}

fn rows<'a>(labels: &'a [DeltaRow], runs: &[DeltaRow], metrics: &'a [Quantity]) -> Vec<Row<'a>> {
    labels.iter().filter(|row| row.is_total && row.compared.is_some()).map(|row| Row::new(row, runs, metrics)).collect()
}

/// A ratio of nothing has no place on a logarithmic scale.
fn log10(finding: &Finding) -> Option<f64> {
    finding.known_ratio().filter(|ratio| ratio.value > 0.0).map(|ratio| ratio.value.log10())
}

impl Effect {
    fn new<'a>(finding: &Finding, answer: Option<Answer>, runs: impl Iterator<Item = &'a Finding>) -> Self {
        let ratio = log10(finding);
        let noise = finding.noise.map(f64::log10);
        Self {
            ratio,
            interval: finding.ratio_interval().map(|(low, high)| (low.log10(), high.log10())),
            is_within_run: finding.interval_kind() == Some(IntervalKind::WithinRun),
            answer,
            is_lower_bound: finding.is_lower_bound(),
            noise,
            is_within: !finding.is_lower_bound() && ratio.zip(noise).is_some_and(|(ratio, noise)| ratio.abs() <= noise),
            runs: runs.filter_map(log10).collect(),
        }
    }

    /// The interval and what is to be said of the effect, in words.
    fn described(&self) -> String {
        let interval = self.interval.map_or(String::new(), |(low, high)| {
            let within_run = if self.is_within_run { " within the run" } else { "" };
            format!(" [{:.3}, {:.3}]{within_run}", 10_f64.powf(low), 10_f64.powf(high))
        });
        let noise = self.noise.map_or(String::new(), |noise| {
            let is = if self.is_within { "within" } else { "outside" };
            format!(", {is} the ×{:.2} variation of fault-free runs", 10_f64.powf(noise))
        });
        let answer = self.answer.map_or(String::new(), |answer| format!(", {}", answer.as_str()));
        format!("{interval}{noise}{answer}")
    }

    fn is_changed(&self) -> bool {
        self.answer.is_some_and(Answer::is_change)
    }
}

impl<'a> Row<'a> {
    fn new(first: &'a DeltaRow, runs: &[DeltaRow], metrics: &'a [Quantity]) -> Self {
        let repeats = &first.repeats;
        let times = if repeats.runs > 1 { format!(" ({} runs)", repeats.runs) } else { String::new() };
        let group_name = if first.group.name.is_empty() { String::new() } else { format!(": {}", first.group.name) };
        let changed = if repeats.leader_changes > 0 { format!(" {DAGGER}") } else { String::new() };
        let runs = runs.iter().filter(|run| {
            run.is_total && run.group.name == first.group.name && repeats.run_names.contains(&run.repeats.run_names[0])
        });
        let during = metrics.iter().map(|&metric| {
            let finding = &first.effect(metric).during;
            Effect::new(finding, Some(finding.answer), runs.clone().map(|run| &run.effect(metric).during))
        });
        let after = metrics.iter().map(|&metric| {
            let own = runs.clone().filter_map(|run| run.effect(metric).after.as_ref());
            Some(Effect::new(first.effect(metric).after.as_ref()?, None, own))
        });
        let effects = if first.compared == Some(RatioTo::Before) {
            [Some(during.collect()), after.collect(), None]
        } else {
            [None, None, Some(during.collect())]
        };
        Self { name: format!("{}{group_name}{times}{changed}", repeats.experiment), first, metrics, effects }
    }

    /// The comparisons that the row has, each with the place of its lane relative to the row's middle and the height of
    /// that lane.
    fn lanes(&self, metric: usize) -> Vec<(usize, &Effect, f64, f64)> {
        let found = self.effects.iter().enumerate().filter_map(|(at, effects)| Some((at, &effects.as_ref()?[metric])));
        let height = (ROW - 2.0) / self.effects.iter().flatten().count().max(1) as f64;
        let middle = |lane: usize| (lane as f64 + 0.5) * height - (ROW - 2.0) / 2.0;
        found.enumerate().map(|(lane, (at, effect))| (at, effect, middle(lane), height)).collect()
    }

    fn noise(&self, canvas: &Canvas<'_>, axis: &Axis, metric: usize, y: f64) -> Result<()> {
        for (_, effect, middle, height) in self.lanes(metric) {
            let Some(noise) = effect.noise else { continue };
            let (top, bottom) = (y + middle - height / 2.0, y + middle + height / 2.0);
            canvas.rectangle((axis.at(-noise), top), (axis.at(noise), bottom), FLOOR, 1.0)?;
        }
        Ok(())
    }

    fn draw(&self, canvas: &Canvas<'_>, axis: &Axis, metric: usize, y: f64) -> Result<()> {
        for (compared, effect, middle, _) in self.lanes(metric) {
            let (_, _, style) = COMPARED[compared];
            let y = y + middle;
            let Some(ratio) = effect.ratio else {
                let text = effect.answer.filter(|answer| answer.is_change()).map_or("unknown", Answer::as_str);
                canvas.text((axis.at(0.0) + 6.0, y), Anchor::Left, Font::new(10.5, GREY), text)?;
                continue;
            };
            let colour = if effect.is_within && !effect.is_changed() { WITHIN_NOISE } else { style.colour };
            if effect.runs.len() > 1 {
                effect.runs.iter().try_for_each(|&run| Mark::SingleRun.draw(canvas, (axis.at(run), y), colour))?;
            }
            if let Some((low, high)) = effect.interval {
                let (from, to) = (axis.at(low), axis.at(high));
                match effect.is_within_run {
                    true => canvas.dashes((from, to), y, (4.0, 3.0), colour, 0.85, 1.2)?,
                    false => canvas.line(&[(from, y), (to, y)], colour, 1.0, 1.6)?,
                }
                for (is_beyond, end, side) in
                    [(low < axis.values.0, from, Side::Left), (high > axis.values.1, to, Side::Right)]
                {
                    if is_beyond {
                        Mark::Outside(side).draw(canvas, (end, y), colour)?;
                    }
                }
            }
            PointStyle { colour, ..style }.draw(canvas, (axis.at(ratio), y), 3.6)?;
            let compared = COMPARED[compared].0;
            let metric = self.metrics[metric].heading();
            let words = format!("{metric}, {compared}: ×{:.3}{}", 10_f64.powf(ratio), effect.described());
            canvas.hint_at((axis.at(ratio), y), &words);
            if effect.is_lower_bound {
                Mark::LowerBound.draw(canvas, (axis.at(ratio), y), INK)?;
            }
            if effect.is_changed() {
                // Behind the interval, on the side away from 1, where there is room.
                let (low, high) = effect.interval.unwrap_or((ratio, ratio));
                let (beyond, sign) = if ratio < 0.0 { (low.min(ratio), -1.0) } else { (high.max(ratio), 1.0) };
                let x =
                    (axis.at(beyond) + sign * 8.0).clamp(axis.pixels.0 + 4.0, axis.pixels.1 + PANEL_GAP / 2.0 - 4.0);
                Mark::Changed.draw(canvas, (x, y), INK)?;
            }
        }
        Ok(())
    }

    fn described(&self) -> String {
        let mut words = format!("{}:", self.name);
        for (at, name) in self.metrics.iter().map(|metric| metric.heading()).enumerate() {
            for (compared, effect, ..) in self.lanes(at) {
                let compared = COMPARED[compared].0;
                words += &match effect.ratio {
                    Some(ratio) => format!(" {name} {compared} {:.3}{};", 10_f64.powf(ratio), effect.described()),
                    None => format!(" {name} {compared} unknown{};", effect.described()),
                };
            }
        }
        words
    }
}

fn any_effect(rows: &[Row<'_>], predicate: fn(&Effect) -> bool) -> bool {
    rows.iter().flat_map(|row| row.effects.iter().flatten().flatten()).any(predicate)
}

fn caption(rows: &[Row<'_>]) -> String {
    join_notes([
        any_effect(rows, |effect| effect.runs.len() > 1).then_some("Large dots: geometric mean; small dots: runs."),
        any_effect(rows, |effect| effect.interval.is_some()).then_some("Lines: 95 % confidence interval."),
        any_effect(rows, |effect| effect.interval.is_some() && effect.is_within_run)
            .then_some("Dashed: interval from one run; repeats may vary more."),
        any_effect(rows, Effect::is_changed)
            .then_some("Stars: the verdict during the fault; no star does not mean unchanged."),
    ])
}

fn range(rows: &[Row<'_>], metric: usize) -> (f64, f64) {
    let effects = || rows.iter().flat_map(|row| row.effects.iter().flatten().map(move |of| &of[metric]));
    let ratios = effects().flat_map(|effect| effect.ratio.into_iter().chain(effect.runs.iter().copied()));
    ratio_range(ratios, effects().filter_map(|effect| effect.interval), 2.0, 0.04)
}

/// Ticks as factors, `/4 /2 1 ×2 ×4` or, over more decades, `/100 /10 1 ×10 ×100`; those whose labels have no room left
/// are left out, the rounder ones last.
fn ticks(axis: &Axis) -> Vec<Tick> {
    let decades = (1..9).map(|decade| 10_f64.powi(decade));
    let factors: Vec<f64> = match axis.values.1 - axis.values.0 {
        span if span < 1.6 => [2.0, 10.0, 4.0, 1.5, 3.0, 6.0].into(),
        span if span < 3.2 => [10.0, 100.0, 2.0, 4.0, 20.0, 40.0].into(),
        _ => decades.collect(),
    };
    let half = |tick: &Tick| text_width(tick.label.as_deref().unwrap_or_default(), TICK) / 2.0;
    factor_ticks(axis, &factors, |a, b| half(a) + half(b) + 10.0)
}

fn add_legend(mut heading: Heading, rows: &[Row<'_>], metrics: usize) -> Heading {
    for (at, (_, name, style)) in COMPARED.into_iter().enumerate() {
        let is_drawn = rows.iter().any(|row| row.effects[at].is_some());
        heading = heading.key_if(is_drawn, Swatch::Point(style), name);
    }
    let is_clipped = (0..metrics).any(|metric| {
        let (from, to) = range(rows, metric);
        let effects = rows.iter().flat_map(|row| row.effects.iter().flatten());
        effects.filter_map(|effects| effects[metric].interval).any(|(low, high)| low < from || high > to)
    });
    let within_noise = Swatch::Point(PointShape::Circle.filled(WITHIN_NOISE));
    heading
        .mark_if(is_clipped, Mark::Outside(Side::Right), "")
        .key_if(any_effect(rows, |effect| effect.is_within), within_noise, "within normal variation")
        .key_if(any_effect(rows, |effect| effect.noise.is_some()), Swatch::Area(FLOOR, 1.0), "normal variation")
        .mark_if(any_effect(rows, Effect::is_changed), Mark::Changed, "")
        .mark_if(any_effect(rows, |effect| effect.is_lower_bound), Mark::LowerBound, "")
        .mark_if(rows.iter().any(|row| row.first.repeats.leader_changes > 0), Mark::ChangedRun, "")
}
