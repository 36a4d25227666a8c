//! Draws one panel of a severity plot.

use analyze_read::Result;
use analyze_tables::effects::severity::USUAL;
use analyze_tables::effects::severity::crossings::{CrossingRow, Side};
use findings::Quantity;

use super::curves::{Line, Plotted, describe_point};
use super::strengths::StrengthAxis;
use crate::plots::axis::{Axis, Tick, factor_ticks, linear_ratio_ticks, log_ticks, percent_ticks};
use crate::plots::canvas::{Anchor, Canvas, Font, GREY, GRID, INK, Stroke, text_width};
use crate::plots::marks::{self, Mark};
use crate::plots::panels::{AXIS_TITLE, Panel, TICK};
use crate::plots::scale::{Domain, Transform};
use crate::plots::shared;

pub(super) const Y_LABELS: f64 = 56.0;
/// Room at the right of each panel, for the values of its danger zones.
pub(super) const NAMES: f64 = 104.0;
/// Height of a danger zone, one below the other.
pub(super) const STRIP: f64 = 15.0;
const PANEL_NAME: Font = Font::new(13.0, INK).bold();
pub(super) const NOISE_ALPHA: f64 = 0.18;
/// The width of the normal variation of a single point.
const NOISE_WIDTH: f64 = 4.0;

type Segment = ((f64, f64), (f64, f64));

/// Half the height of a threshold's name, with the gap to its line.
const NAME_REACH: f64 = 7.0;

/// A curve in pixels.
struct Places {
    points: Vec<(f64, f64)>,
    line: Vec<(f64, f64)>,
    /// From the point without a fault to the first value.
    beginning: Option<Segment>,
}

/// Whether a straight line passes through a rectangle, as by Liang and Barsky (1984).
fn passes((from, to): Segment, (least, most): Segment) -> bool {
    let (mut enters, mut leaves) = (0.0_f64, 1.0_f64);
    for (from, to, least, most) in [(from.0, to.0, least.0, most.0), (from.1, to.1, least.1, most.1)] {
        let length = to - from;
        if length == 0.0 {
            if !(least..=most).contains(&from) {
                return false;
            }
            continue;
        }
        let (a, b) = ((least - from) / length, (most - from) / length);
        enters = enters.max(a.min(b));
        leaves = leaves.min(a.max(b));
    }
    enters <= leaves
}

impl Plotted<'_> {
    /// Draws the panel, the danger zones of its curves below it.
    pub(super) fn draw(
        &self,
        canvas: &Canvas<'_>,
        (left, top): (f64, f64),
        size: (f64, f64),
        x: &StrengthAxis,
        y: Domain,
    ) -> Result<()> {
        let panel = Panel::new((left + Y_LABELS, top + 26.0), size, x.range(), y);
        let is_fixed_rate = self.curves.iter().all(|curve| curve.rows[0].curve.is_fixed_rate());
        let name = self.of.metric.heading() + if is_fixed_rate { " at a fixed rate" } else { "" };
        canvas.name((panel.left(), top + 10.0), Anchor::Left, PANEL_NAME, &name)?;
        let shared_noise = shared(self.curves.iter().flat_map(|curve| &curve.points).map(|point| point.row.noise));
        draw_noise(canvas, &panel, panel.x.pixels, shared_noise.flatten())?;
        self.frame(canvas, &panel, x)?;

        let mut covered = Vec::new();
        for (at, curve) in self.curves.iter().enumerate() {
            let places = curve.places(&panel, x);
            // One band would lend the widest variation to the curves of other sweeps and workloads.
            if shared_noise.is_none() {
                for (point, (x, _)) in curve.points.iter().zip(&places.points) {
                    draw_noise(canvas, &panel, (x - NOISE_WIDTH / 2.0, x + NOISE_WIDTH / 2.0), point.row.noise)?;
                }
            }
            curve.draw(canvas, &panel, &places)?;
            // Where the worst ratios are.
            let inset = 9.0 + 12.0 * at as f64;
            let worst = if self.of.metric == USUAL[0] { panel.bottom() - inset } else { panel.top() + inset };
            for value in curve.silent() {
                Mark::Failed.draw(canvas, (panel.x.at(x.place(value)), worst), curve.style.colour)?;
            }
            covered.extend(curve.covered(&panel, &places));
        }
        self.threshold_names(canvas, &panel, &covered)?;

        let strips = panel.bottom() + 46.0;
        for (at, curve) in self.curves.iter().enumerate() {
            curve.zone(canvas, &panel, |value| x.place(value), strips + (at as f64 + 0.5) * STRIP)?;
        }
        canvas.text((panel.right() + 6.0, strips - 7.0), Anchor::Left, Font::new(10.5, GREY), "danger zone")?;
        let title = x.label();
        let width = text_width(&canvas.wording.x_label(&title), AXIS_TITLE);
        let middle = f64::midpoint(panel.left(), panel.right()).min(panel.right() - width / 2.0);
        canvas.x_label((middle, panel.bottom() + 31.0), &title)
    }

    /// Grid, ticks, the line of no effect, and the thresholds of the danger zone.
    fn frame(&self, canvas: &Canvas<'_>, panel: &Panel, x: &StrengthAxis) -> Result<()> {
        let ticks = if panel.y.transform != Transform::Identity {
            linear_ratio_ticks(&panel.y, self.of.metric == Quantity::THROUGHPUT)
        } else if self.of.metric == Quantity::THROUGHPUT {
            percent_ticks(&panel.y, 17.0)
        } else {
            ratio_ticks(&panel.y)
        };
        for tick in ticks {
            let at = panel.y.at(tick.value);
            let (colour, width) = if tick.value == 0.0 { (INK, 0.9) } else { (GRID, 0.8) };
            canvas.line(&[(panel.left(), at), (panel.right(), at)], colour, 1.0, width)?;
            if let Some(label) = &tick.label {
                canvas.text((panel.left() - 6.0, at), Anchor::Right, TICK, label)?;
            }
        }
        for (ratio, _) in self.thresholds_in(panel) {
            canvas.dashes(panel.x.pixels, panel.y.at(*ratio), (5.0, 4.0), GREY, 1.0, 0.8)?;
        }
        canvas.line(&[(panel.left(), panel.bottom()), (panel.right(), panel.bottom())], INK, 1.0, 1.0)?;
        for Tick { value, label } in x.ticks(&panel.x) {
            let at = panel.x.at(value);
            canvas.line(&[(at, panel.bottom()), (at, panel.bottom() + 4.0)], INK, 1.0, 1.0)?;
            if let Some(label) = label {
                canvas.text((at, panel.bottom() + 14.0), Anchor::Middle, TICK, &label)?;
            }
        }
        Ok(())
    }

    fn thresholds_in(&self, panel: &Panel) -> impl Iterator<Item = &(f64, String)> {
        let (from, to) = panel.y.values;
        self.thresholds.iter().filter(move |(ratio, _)| (from..to).contains(ratio))
    }

    /// The names of the thresholds beside their lines, as far right as nothing is covered: the larger share stands off
    /// the line of no effect, the smaller one between both, or where that is too narrow on the other side of the line
    /// of no effect.
    fn threshold_names(&self, canvas: &Canvas<'_>, panel: &Panel, covered: &[Segment]) -> Result<()> {
        let font = Font::new(10.5, GREY);
        let one = panel.y.at(0.0);
        let lines: Vec<f64> = self.thresholds_in(panel).map(|(ratio, _)| panel.y.at(*ratio)).collect();
        let farthest =
            lines.iter().copied().fold(one, |far, at| if (at - one).abs() > (far - one).abs() { at } else { far });
        for ((_, name), at) in self.thresholds_in(panel).zip(lines) {
            let away = if farthest > one { 1.0 } else { -1.0 };
            let has_room = at == farthest || (farthest - at).abs() >= 2.0 * NAME_REACH;
            let y = if has_room { at + away * NAME_REACH } else { one - away * NAME_REACH };
            let y = y.clamp(panel.top(), panel.bottom() - NAME_REACH);
            // On a linear axis, both thresholds can lie at the bottom.
            if at != farthest && (y - farthest - away * NAME_REACH).abs() < font.size {
                continue;
            }
            let width = text_width(name, font);
            let is_free = |right: &f64| {
                let rectangle = ((right - width - 2.0, y - NAME_REACH + 1.0), (right + 2.0, y + NAME_REACH - 1.0));
                !covered.iter().any(|&segment| passes(segment, rectangle))
            };
            let right = std::iter::successors(Some(panel.right() - 2.0), |right| Some(right - 3.0))
                .take_while(|right| right - width >= panel.left() + 2.0)
                .find(is_free)
                .unwrap_or(panel.right() - 2.0);
            canvas.text((right, y), Anchor::Right, font, name)?;
        }
        Ok(())
    }
}

/// Shades the ratios within a factor of 1. It is translucent, because other curves may already be drawn there.
fn draw_noise(canvas: &Canvas<'_>, panel: &Panel, (left, right): (f64, f64), factor: Option<f64>) -> Result<()> {
    let Some(noise) = factor.map(f64::log10) else { return Ok(()) };
    canvas.rectangle((left, panel.y.at(noise)), (right, panel.y.at(-noise)), GREY, NOISE_ALPHA)
}

/// Ticks as factors, the rounder ones first, as many as have room.
fn ratio_ticks(axis: &Axis) -> Vec<Tick> {
    let factors: &[f64] = match axis.values.1 - axis.values.0 {
        span if span < 0.7 => &[2.0, 1.5, 1.2, 1.1, 3.0],
        span if span < 1.8 => &[2.0, 10.0, 4.0, 5.0, 1.5, 20.0, 40.0],
        _ => &[10.0, 100.0, 1e3, 1e4],
    };
    if axis.contains(0.0) {
        return factor_ticks(axis, factors, |_, _| 17.0);
    }
    let ticks = axis.stacked(log_ticks(axis.values)).into_iter();
    ticks.map(|tick| Tick { label: tick.label.map(|factor| format!("×{factor}")), ..tick }).collect()
}

impl Line<'_> {
    /// Where the points lie, and the line with its beginning.
    fn places(&self, panel: &Panel, x: &StrengthAxis) -> Places {
        let points: Vec<_> =
            self.points.iter().map(|point| panel.at((x.place(point.row.fault_value), point.ratio))).collect();
        let line: Vec<_> = self
            .points
            .iter()
            .zip(&points)
            .filter(|(point, _)| point.row.leader_changes == 0)
            .map(|(_, &position)| position)
            .collect();
        let beginning = if x.has_origin() { line.first().map(|&first| (panel.at((0.0, 0.0)), first)) } else { None };
        Places { points, line, beginning }
    }

    /// What lies under no name: the line, the bars and the marks.
    fn covered(&self, panel: &Panel, places: &Places) -> Vec<Segment> {
        let mut covered: Vec<Segment> = places.line.windows(2).map(|ends| (ends[0], ends[1])).collect();
        covered.extend(places.beginning);
        for (point, &(x, y)) in self.points.iter().zip(&places.points) {
            covered.push(((x - 4.5, y), (x + 4.5, y)));
            covered.push(((x, y - 4.5), (x, y + 4.5)));
            covered.extend(point.interval.map(|(low, high)| ((x, panel.y.at(low)), (x, panel.y.at(high)))));
        }
        covered
    }

    fn draw(&self, canvas: &Canvas<'_>, panel: &Panel, places: &Places) -> Result<()> {
        let colour = self.style.colour;
        let width = if self.style.is_hollow { 1.2 } else { 2.0 };
        // The places are pixels already; only the ratios are still to be scaled.
        let panel = &Panel { x: Axis { values: panel.x.pixels, ..panel.x }, ..*panel };
        let solid = (colour, Stroke::Solid);
        let steady = self.points.iter().filter(|point| point.row.leader_changes == 0);
        let line: Vec<_> = steady.zip(&places.line).map(|(point, &(x, _))| (x, point.ratio)).collect();
        if let Some(((zero, _), _)) = places.beginning {
            panel.clipped_line(canvas, &[(zero, 0.0), line[0]], (colour, Stroke::Dashed), 1.0, width)?;
        }
        panel.clipped_line(canvas, &line, solid, 1.0, width)?;
        for (point, &(x, _)) in self.points.iter().zip(&places.points) {
            for &run in point.runs.iter().filter(|&&run| point.runs.len() > 1 && panel.shows(run)) {
                Mark::SingleRun.draw(canvas, panel.at((x, run)), colour)?;
            }
            if let Some((low, high)) = point.interval {
                panel.clipped_line(canvas, &[(x, low), (x, high)], solid, 0.9, 1.2)?;
            }
            point
                .runs
                .iter()
                .chain([&point.ratio])
                .try_for_each(|&ratio| panel.mark_outside(canvas, (x, ratio), colour))?;
            if !panel.shows(point.ratio) {
                continue;
            }
            self.style.draw(canvas, (x, panel.y.at(point.ratio)), 3.8)?;
            canvas.hint_at((x, panel.y.at(point.ratio)), &format!("{}: {}", self.name, describe_point(point.row)));
            if let Some(run) = point.row.run_names.first() {
                canvas.link_at((x, panel.y.at(point.ratio)), run);
            }
            if point.row.leader_changes > 0 {
                Mark::ChangedRun.draw(canvas, panel.at((x, point.ratio)), INK)?;
            }
            if point.row.is_at_least {
                Mark::LowerBound.draw(canvas, panel.at((x, point.ratio)), INK)?;
            }
        }
        Ok(())
    }

    /// The danger zone on the axis of the panel: a bar between its edges, each with its interval.
    fn zone(&self, canvas: &Canvas<'_>, panel: &Panel, place: impl Fn(f64) -> f64 + Copy, y: f64) -> Result<()> {
        canvas.line(&[(panel.left(), y), (panel.right(), y)], GRID, 1.0, 0.6)?;
        let colour = self.style.colour;
        let at = |value: f64| panel.x.at(place(value));
        // At an end of the measured values stands what lies outside of them.
        let x = |edge: &CrossingRow| match edge.crossing_side? {
            Side::Within => edge.crossing.map(at),
            Side::Milder => edge.value_mildest.map(at),
            Side::Beyond => edge.value_severest.map(at),
        };
        let edges: Vec<_> = self.zone.iter().copied().filter(|edge| !edge.has_kept_rate()).collect();
        if let [begins, certain] = edges[..]
            && let (Some(from), Some(to)) = (x(begins), x(certain))
            && begins.crossing_side != Some(Side::Beyond)
            && to > from
        {
            canvas.rectangle((from, y - 4.5), (to, y + 4.5), colour, 0.35)?;
        }
        for (edge, width) in edges.iter().zip([1.2, 2.6]) {
            let (Some(x), Some(side)) = (x(edge), edge.crossing_side) else { continue };
            if side == Side::Within && edge.interval.is_some() {
                let ends = [edge.crossing_low.or(edge.value_mildest), edge.crossing_high.or(edge.value_severest)];
                canvas.line(&ends.map(|end| (end.map_or(x, at), y)), colour, 0.9, width)?;
            }
            match side {
                Side::Within => canvas.line(&[(x, y - 5.0), (x, y + 5.0)], colour, 1.0, width)?,
                Side::Milder => Mark::Outside(marks::Side::Left).draw(canvas, (x - 6.0, y), colour)?,
                Side::Beyond => Mark::Outside(marks::Side::Right).draw(canvas, (x + 6.0, y), colour)?,
            }
        }
        self.style.draw(canvas, (panel.left() - 10.0, y), 3.0)?;
        let font = Font::new(10.5, INK);
        let mut words = self.zone_in_words(" … ");
        if text_width(&words, font) > NAMES {
            words = self.zone_in_words("…");
        }
        canvas.text((panel.right() + 6.0, y), Anchor::Left, font, &words)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_covered_by_what_passes_through_them() {
        let rectangle = ((10.0, 10.0), (20.0, 14.0));
        for (segment, expected) in [
            (((0.0, 12.0), (30.0, 12.0)), true),
            (((15.0, 0.0), (15.0, 30.0)), true),
            (((0.0, 0.0), (30.0, 24.0)), true),
            (((12.0, 11.0), (13.0, 12.0)), true),
            (((15.0, 0.0), (15.0, 9.0)), false),
            (((0.0, 15.0), (30.0, 15.0)), false),
            (((0.0, 10.0), (12.0, 30.0)), false),
        ] {
            assert_eq!(passes(segment, rectangle), expected, "{segment:?}");
        }
    }
}
