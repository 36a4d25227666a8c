//! The marks of all plots. Each has one symbol and one meaning, so that figures can stand next to each other in a paper.

use analyze_read::Result;
use plotters::style::{Color, RGBColor};

use super::axis::is_outside;
use super::canvas::{Anchor, Canvas, Font, PAPER};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Side {
    Above,
    Below,
    Left,
    Right,
}

impl Side {
    /// Returns where a value leaves the range of a y axis, if it does.
    pub(super) fn find(y: f64, range: (f64, f64)) -> Option<Self> {
        is_outside(y, range).then_some(if y > range.1 { Self::Above } else { Self::Below })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mark {
    Failed,
    /// Where a distribution reaches the failed requests.
    RestFailed,
    NotSent,
    /// The time of a leader change.
    LeaderChange,
    Reelection,
    /// When a run was stopped with requests in flight.
    Interrupted,
    /// A line, point or row whose runs had a leader change.
    ChangedRun,
    /// A point with a run that other load on the machine may have slowed down.
    Disturbed,
    LowerBound,
    /// An effect whose answer is worse or better.
    Changed,
    /// One of the repeats behind a mean.
    SingleRun,
    /// A value beyond the end of an axis.
    Outside(Side),
}

impl Mark {
    /// Returns the mark as text, for legends, names and notes.
    pub(super) const fn symbol(self) -> &'static str {
        match self {
            Self::Failed | Self::RestFailed => "×",
            Self::NotSent => "|",
            Self::LeaderChange => "▼",
            Self::Reelection => "▽",
            Self::Interrupted => "⊣",
            Self::ChangedRun => "†",
            Self::Disturbed => "!",
            Self::LowerBound => "≥",
            Self::Changed => "*",
            Self::SingleRun => "•",
            Self::Outside(Side::Above) => "∧",
            Self::Outside(Side::Below) => "∨",
            Self::Outside(Side::Left) => "<",
            Self::Outside(Side::Right) => ">",
        }
    }

    pub(super) const fn meaning(self) -> &'static str {
        match self {
            Self::Failed => "failed",
            Self::RestFailed => "the rest failed",
            Self::NotSent => "not sent",
            Self::LeaderChange => "leader change",
            Self::Reelection => "leader re-elected",
            Self::Interrupted => "interrupted",
            Self::ChangedRun => "leader changed",
            Self::Disturbed => "disturbed",
            Self::LowerBound => "lower bound",
            Self::Changed => "worse or better",
            Self::SingleRun => "run",
            Self::Outside(_) => "off the axis",
        }
    }

    /// Draws the mark for a point. Marks that qualify a value stand next to it, and elections hang below it.
    pub(super) fn draw(self, canvas: &Canvas<'_>, (x, y): (f64, f64), colour: RGBColor) -> Result<()> {
        let font = Font::new(13.0, colour);
        let triangle = [(x - 5.0, y), (x + 5.0, y), (x, y + 10.0), (x - 5.0, y)];
        match self {
            Self::Failed | Self::RestFailed => {
                canvas.line(&[(x - 3.0, y - 3.0), (x + 3.0, y + 3.0)], colour, 1.0, 1.3)?;
                canvas.line(&[(x - 3.0, y + 3.0), (x + 3.0, y - 3.0)], colour, 1.0, 1.3)
            }
            Self::LeaderChange => canvas.polygon(&triangle, colour, 1.0),
            Self::Reelection => canvas.line(&triangle, colour, 1.0, 1.3),
            Self::Interrupted => canvas.text((x, y + 6.0), Anchor::Right, font, self.symbol()),
            Self::ChangedRun => canvas.text((x + 4.0, y), Anchor::Left, font, self.symbol()),
            Self::Disturbed => canvas.text((x - 5.0, y), Anchor::Right, font.bold(), self.symbol()),
            Self::LowerBound => canvas.text((x, y - 8.0), Anchor::Middle, Font::new(11.0, colour), self.symbol()),
            Self::NotSent | Self::Changed => canvas.text((x, y + 2.5), Anchor::Middle, font.bold(), self.symbol()),
            Self::SingleRun => canvas.dot((x, y), 1.8, colour.mix(0.45)),
            Self::Outside(side) => {
                let [first, last] = [-3.5, 3.5].map(|across| match side {
                    Side::Above => (x + across, y + 5.0),
                    Side::Below => (x + across, y - 5.0),
                    Side::Left => (x + 5.0, y + across),
                    Side::Right => (x - 5.0, y + across),
                });
                canvas.line(&[first, (x, y), last], colour, 1.0, 1.5)
            }
        }
    }
}

/// The shape of a series' points. Like a colour, it means only what the legend says, so no [`Mark`] has one of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PointShape {
    Circle,
    Square,
    Triangle,
    Diamond,
}

impl PointShape {
    pub(super) const ALL: [Self; 4] = [Self::Circle, Self::Square, Self::Triangle, Self::Diamond];

    pub(super) const fn filled(self, colour: RGBColor) -> PointStyle {
        PointStyle { shape: self, colour, is_hollow: false }
    }

    pub(super) const fn hollow(self, colour: RGBColor) -> PointStyle {
        PointStyle { shape: self, colour, is_hollow: true }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PointStyle {
    pub(super) shape: PointShape,
    pub(super) colour: RGBColor,
    pub(super) is_hollow: bool,
}

impl PointStyle {
    pub(super) fn draw(self, canvas: &Canvas<'_>, (x, y): (f64, f64), radius: f64) -> Result<()> {
        let near = 0.9 * radius;
        let far = 1.25 * radius;
        match self.shape {
            PointShape::Circle => canvas.dot((x, y), radius, self.colour),
            PointShape::Square => canvas.rectangle((x - near, y - near), (x + near, y + near), self.colour, 1.0),
            PointShape::Triangle => {
                canvas.polygon(&[(x, y - far), (x - far, y + near), (x + far, y + near)], self.colour, 1.0)
            }
            PointShape::Diamond => {
                canvas.polygon(&[(x, y - far), (x - far, y), (x, y + far), (x + far, y)], self.colour, 1.0)
            }
        }?;
        if self.is_hollow { self.shape.filled(PAPER).draw(canvas, (x, y), radius - 1.4) } else { Ok(()) }
    }
}
