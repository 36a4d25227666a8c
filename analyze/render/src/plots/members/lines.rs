//! Draws one sampled metric, with a line for each member or for each link between two members.

use analyze_measure::model::MemberSeries;
use analyze_measure::per_run::samples::{METRICS, Metric, position};
use analyze_read::Result;
use analyze_read::numbers::number;
use run_folder::units::Unit;

use super::{CAPTION, CAPTION_LINE, NAME_GAP, is_log, shown_name, style};
use crate::plots::axis::{log_ms, padded_extent, spread};
use crate::plots::canvas::{Anchor, Canvas, Font, GREY, LineStyle, Stroke};
use crate::plots::marks::Mark;
use crate::plots::panels::Panel;
use crate::plots::scale::Domain;
use crate::plots::{Figure, group_by_key};

pub(super) struct SampledLine {
    pub(super) name: String,
    pub(super) style: LineStyle,
    /// Each sampled second with its value.
    points: Vec<(f64, f64)>,
    /// The seconds in which requests got no response.
    pub(super) failed_s: Vec<f64>,
}

impl SampledLine {
    /// Returns the corners of each piece of the line that has no gap.
    pub(super) fn steps(&self) -> impl Iterator<Item = impl Iterator<Item = (f64, f64)>> {
        let pieces = self.points.chunk_by(|a, b| b.0 == a.0 + 1.0);
        pieces.map(|piece| piece.iter().flat_map(|&(second, value)| [(second, value), (second + 1.0, value)]))
    }
}

pub(super) struct MetricLines {
    pub(super) metric: &'static Metric,
    pub(super) lines: Vec<SampledLine>,
}

impl MetricLines {
    /// Returns `None` for an unknown metric.
    pub(super) fn new(sampled: &MemberSeries, figure: &Figure, name: &str) -> Option<Self> {
        let column = position(name)?;
        // The times of a probe, such as `status_max_ms`, lack its requests without a response.
        let probe = name.split_once('_').filter(|_| is_log(&METRICS[column]));
        let failures = probe.and_then(|(probe, _)| position(&format!("{probe}_unanswered")));
        let mut lines = Vec::new();
        for (index, member) in sampled.members.iter().enumerate() {
            let rows = sampled.seconds.iter().filter(|row| row.member == *member);
            for (other_end, rows) in group_by_key(rows.map(|row| (row.seen_from[column].as_ref(), row))) {
                let ends = other_end.into_iter().chain([member]);
                let names = ends.map(|end| {
                    let shown = shown_name(end, &sampled.targets);
                    let name = figure.wording.find(&[end, &shown]);
                    // Where room is scarce, a link's colour alone shows the fault.
                    name.unwrap_or(if other_end.is_some() && figure.is_narrow() { end.clone() } else { shown })
                });
                let failed = rows.iter().filter(|row| failures.and_then(|column| row.values[column]) > Some(0.0));
                lines.push(SampledLine {
                    name: names.collect::<Vec<_>>().join(" ↔ "),
                    style: other_end.map_or(style(index), |other| link_style(sampled, index, other)),
                    points: rows.iter().filter_map(|row| Some((row.second as f64, row.values[column]?))).collect(),
                    failed_s: failed.map(|row| row.second as f64).collect(),
                });
            }
        }
        lines.retain(|line| !line.points.is_empty() || !line.failed_s.is_empty());
        Some(Self { metric: &METRICS[column], lines })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    pub(super) fn has_failures(&self) -> bool {
        self.lines.iter().any(|line| !line.failed_s.is_empty())
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.lines.iter().map(|line| line.name.as_str())
    }

    /// Returns a height with room for all names.
    pub(super) fn height(&self) -> f64 {
        self.lines.len().max(5) as f64 * CAPTION_LINE
    }

    /// Returns the positions of all values on the y axis.
    pub(super) fn values(&self) -> impl Iterator<Item = f64> {
        self.lines.iter().flat_map(|line| &line.points).map(|&(_, value)| self.position(value))
    }

    pub(super) fn domain(&self, figure: &Figure) -> Result<Domain> {
        if is_log(self.metric) {
            return figure.y_axis(Unit::MILLISECOND).for_logarithms(padded_extent(self.values()));
        }
        let highest = self.values().fold(0.0, f64::max);
        figure.y_axis(Unit::NONE).for_values(self.values(), if highest > 0.0 { 1.08 * highest } else { 1.0 })
    }

    fn position(&self, value: f64) -> f64 {
        if is_log(self.metric) { log_ms(value) } else { value }
    }

    pub(super) fn draw(&self, canvas: &Canvas<'_>, panel: &Panel) -> Result<()> {
        let mut hints = Vec::new();
        let mut last_heights = Vec::new();
        for (index, line) in self.lines.iter().enumerate() {
            for piece in line.steps() {
                let steps = piece.map(|(x, value)| (x, self.position(value)));
                panel.clipped_line(canvas, &steps.collect::<Vec<_>>(), line.style, 1.0, 1.3)?;
            }
            for &(second, value) in &line.points {
                hints.push(((second, second + 1.0), format!("{}: {} {}", line.name, number(value), self.metric.unit)));
            }
            // Each line has a separate height for its marks, so that none hides another's.
            let marks_y = panel.top() + 5.0 + 7.0 * index as f64;
            for second in &line.failed_s {
                Mark::Failed.draw(canvas, (panel.x.at(second + 0.5), marks_y), line.style.0)?;
            }
            last_heights.push(line.points.last().map_or(marks_y, |&(_, value)| panel.y.at(self.position(value))));
        }
        panel.hints(canvas, hints);
        let heights = spread(&last_heights, CAPTION_LINE, (panel.top() + 4.0, panel.bottom() - 4.0));
        let x = panel.right() + NAME_GAP;
        for ((line, from_y), y) in self.lines.iter().zip(last_heights).zip(heights) {
            canvas.stroke(&[(panel.right() + 2.0, from_y), (x - 5.0, y)], line.style, 0.7, 0.8)?;
            canvas.text((x, y), Anchor::Left, Font { colour: line.style.0, ..CAPTION }, &line.name)?;
        }
        Ok(())
    }
}

/// A link never has the colour of a healthy member, which would then look slow whenever the other end is.
fn link_style(sampled: &MemberSeries, member: usize, other_end: &str) -> LineStyle {
    let Some(other) = sampled.members.iter().position(|name| name == other_end) else { return style(member) };
    let target = [member, other].into_iter().find(|&end| sampled.targets.contains(&sampled.members[end]));
    let colour = target.map_or(GREY, |target| style(target).0);
    (colour, Stroke::ALL[(member + other) % Stroke::ALL.len()])
}
