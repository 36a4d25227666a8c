//! Describes the panel of a trend in real units, for a [`Scene`](crate::plots::Scene).

use analyze_tables::conclusions::trends::Point;
use analyze_tables::effects::levels::interval_over_repeats;
use analyze_tables::effects::severity::is_falling;
use plotters::style::RGBColor;

use super::{NOT_MEASURED, TrendPanel, level, mark_radius, measure, reference_pen};
use crate::plots::canvas::INK;
use crate::plots::legend::Pen;
use crate::plots::marks::{Mark, Side};
use crate::plots::scene::{Colour, Direction, SceneAxis, SceneGraph, SceneScale, Shape};
use crate::plots::{Figure, distinct};

/// More numbers on the x axis get round ticks instead of one each.
const TICKS_MAX: usize = 6;

impl TrendPanel<'_> {
    pub(in crate::plots::trends) fn describe(&self, curves: &[&str], x_label: String, figure: &Figure) -> SceneGraph {
        let mut shapes = Vec::new();
        for (index, curve) in curves.iter().enumerate() {
            shapes.extend(self.line(reference_pen(index), self.references(curve)));
        }
        for (index, curve) in curves.iter().enumerate() {
            let pen = Pen::categorical(index);
            shapes.extend(self.line(pen, self.joined(curve)));
            for (point, x) in self.points(curve) {
                shapes.extend(self.point_shapes(point, self.x_value(x), pen.colour, mark_radius(index, curves.len())));
            }
        }
        if let Some(measure) = measure(self.scale.quantity) {
            shapes.extend(figure.limit_lines.shapes(measure, Direction::Horizontal));
        }
        SceneGraph {
            x: self.x_axis(x_label),
            y: SceneAxis {
                label: figure.wording.y_label(&self.scale.title()),
                scale: if self.scale.is_logarithmic { SceneScale::Log } else { SceneScale::Linear },
                range: self.y_range(),
                ticks: Vec::new(),
            },
            remark: if self.is_measured() { String::new() } else { NOT_MEASURED.to_owned() },
            shapes,
            lanes: Vec::new(),
        }
    }

    fn y_range(&self) -> [f64; 2] {
        <[f64; 2]>::from(self.scale.range).map(|end| if self.scale.is_logarithmic { 10_f64.powf(end) } else { end })
    }

    /// The inverse of [`super::positions`].
    fn x_value(&self, position: f64) -> f64 {
        let position = if self.is_numeric && is_falling(&self.trend.varied) { -position } else { position };
        if self.has_log_x { 10_f64.powf(position) } else { position }
    }

    fn x_axis(&self, label: String) -> SceneAxis {
        let points = self.trend.points.iter().zip(&self.positions);
        let mut ticks = distinct(points.map(|(point, &x)| (self.x_value(x), point.value.clone())));
        if self.is_numeric && ticks.len() > TICKS_MAX {
            ticks.clear();
        }
        let scale = if self.has_log_x { SceneScale::Log } else { SceneScale::Linear };
        SceneAxis { label, scale, range: <[f64; 2]>::from(self.panel.x.values).map(|end| self.x_value(end)), ticks }
    }

    fn line(&self, pen: Pen, points: impl Iterator<Item = (f64, f64)>) -> Option<Shape> {
        let points: Vec<_> = points.map(|(x, value)| (self.x_value(x), self.scale.shown(value))).collect();
        (!points.is_empty()).then(|| Shape::line(pen, points))
    }

    fn point_shapes(&self, point: &Point, x: f64, colour: RGBColor, radius: f64) -> Vec<Shape> {
        let Some(level) = level(point, self.scale.quantity) else { return Vec::new() };
        let mut shapes = Vec::new();
        if let Some((low, high)) = interval_over_repeats(&level) {
            shapes.push(Shape::line(Pen::solid(colour, 1.0), [low, high].map(|end| (x, self.scale.shown(end)))));
        }
        for y in level.values().map(|value| self.scale.shown(value)) {
            if y <= 0.0 && self.scale.is_logarithmic {
                // No choice of limits would show it.
                shapes.push(Shape::mark(Mark::Outside(Side::Below), colour, x, Some(self.y_range()[0])));
            } else if level.runs() > 1 {
                shapes.push(Shape::Dot { colour: Colour(colour), alpha: 0.45, radius: 1.8, x, y });
            }
        }
        let y = self.scale.shown(level.value);
        shapes.push(Shape::Dot { colour: Colour(colour), alpha: 1.0, radius, x, y });
        if point.experiment.has_leader_change {
            shapes.push(Shape::mark(Mark::ChangedRun, colour, x, Some(y)));
        }
        if point.experiment.is_disturbed() {
            shapes.push(Shape::mark(Mark::Disturbed, INK, x, Some(y)));
        }
        if level.is_lower_bound() {
            shapes.push(Shape::mark(Mark::LowerBound, INK, x, Some(y)));
        }
        shapes
    }
}
