//! Cuts lines at the ends of a panel's y axis, and marks what lies beyond them.

use analyze_read::Result;
use plotters::style::RGBColor;

use super::axis::is_outside;
use super::canvas::{Canvas, LineStyle};
use super::marks::{Mark, PointStyle, Side};
use super::panels::Panel;

/// Pixels between the marks of a line that stays outside.
const MARK_SPACING: f64 = 24.0;

impl Panel {
    /// Draws the visible parts of a line through values, and marks the others.
    pub(super) fn clipped_line(
        &self,
        canvas: &Canvas<'_>,
        values: &[(f64, f64)],
        style: LineStyle,
        alpha: f64,
        width: f64,
    ) -> Result<()> {
        // A baseline may last longer than the axis.
        let end = values.iter().position(|value| value.0 > self.x.values.1).map_or(values.len(), |index| index + 1);
        let values = &values[..end];
        for piece in clip(values, self.y.values) {
            let pixels: Vec<_> = piece.into_iter().map(|value| self.at(value)).collect();
            canvas.stroke(&pixels, style, alpha, width)?;
        }
        self.mark_stretches_outside(canvas, values, style.0)
    }

    /// Marks where a line, or the edge of a band, is outside.
    pub(super) fn mark_stretches_outside(
        &self,
        canvas: &Canvas<'_>,
        values: &[(f64, f64)],
        colour: RGBColor,
    ) -> Result<()> {
        for stretch in values.split(|value| self.shows(value.1)) {
            let mut free_from = f64::MIN;
            for &value in stretch {
                if self.x.at(value.0) >= free_from {
                    self.mark_outside(canvas, value, colour)?;
                    free_from = self.x.at(value.0) + MARK_SPACING;
                }
            }
        }
        Ok(())
    }

    /// Draws a point, or marks it as outside.
    pub(super) fn point(&self, canvas: &Canvas<'_>, value: (f64, f64), style: PointStyle, radius: f64) -> Result<()> {
        if self.shows(value.1) {
            style.draw(canvas, self.at(value), radius)
        } else {
            self.mark_outside(canvas, value, style.colour)
        }
    }

    pub(super) fn shows(&self, y: f64) -> bool {
        !is_outside(y, self.y.values)
    }

    /// Points from the edge of the panel to a value, unless it is visible.
    pub(super) fn mark_outside(&self, canvas: &Canvas<'_>, value: (f64, f64), colour: RGBColor) -> Result<()> {
        Side::find(value.1, self.y.values)
            .map_or(Ok(()), |side| Mark::Outside(side).draw(canvas, self.at(value), colour))
    }
}

/// Returns the pieces of a line within a range of y.
fn clip(points: &[(f64, f64)], range: (f64, f64)) -> Vec<Vec<(f64, f64)>> {
    let mut pieces: Vec<Vec<(f64, f64)>> = Vec::new();
    for (&from, &to) in points.iter().zip(points.iter().skip(1)) {
        let is_on_one_side = (from.1 > range.1) == (to.1 > range.1);
        if is_outside(from.1, range) && is_outside(to.1, range) && is_on_one_side {
            continue;
        }
        let [start, end] = [from, to].map(|point| {
            if !is_outside(point.1, range) {
                return point;
            }
            let y = point.1.clamp(range.0, range.1);
            (from.0 + (to.0 - from.0) * (y - from.1) / (to.1 - from.1), y)
        });
        match pieces.last_mut() {
            Some(piece) if start == from => piece.push(end),
            _ => pieces.push(vec![start, end]),
        }
    }
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clipping_keeps_slopes_and_draws_nothing_along_the_edge() {
        let points = [(0.0, 0.0), (2.0, 20.0), (3.0, 20.0), (6.0, -10.0)];
        assert_eq!(clip(&points, (0.0, 10.0)), [[(0.0, 0.0), (1.0, 10.0)], [(4.0, 10.0), (5.0, 0.0)]]);
        assert_eq!(clip(&points, (-10.0, 20.0)), [points]);
        assert!(clip(&points, (30.0, 40.0)).is_empty());
    }
}
