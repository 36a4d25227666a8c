//! A finished plot in real units and without a layout, for drawing with another library.
//!
//! `pybindings/python/laggard/_scene.py` declares the same types.

use plotters::style::RGBColor;
use serde::{Serialize, Serializer};

use super::canvas::Stroke;
use super::legend::Pen;
use super::marks::Mark;
use super::scale::{Domain, Transform};

/// Everything that a plot shows.
#[derive(Debug, Clone, Serialize)]
pub struct Scene {
    pub(super) title: String,
    pub(super) context: String,
    pub(super) legend: Vec<Key>,
    pub(super) rows: Vec<Vec<ScenePanel>>,
    pub(super) notes: String,
    pub(super) warnings: Vec<String>,
    pub(super) width_in: f64,
    /// Whether the user chose where y axes end.
    pub(super) has_y_limits: bool,
    pub(super) is_over_time: bool,
}

impl Scene {
    /// Serializes it.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a scene has only strings as keys")
    }
}

#[derive(Debug, Clone, Serialize)]
pub(super) struct Key {
    pub(super) text: String,
    #[serde(flatten)]
    pub(super) sample: Sample,
}

#[derive(Debug, Clone, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(super) enum Sample {
    Line { style: Style },
    Area { colour: Colour, alpha: f64 },
    Mark { symbol: &'static str },
    Interval,
    Title,
}

/// One or more graphs above each other, with a common x axis.
#[derive(Debug, Clone, Serialize)]
pub(super) struct ScenePanel {
    /// Its lines. The first one names the panel.
    pub(super) title: Vec<String>,
    pub(super) graphs: Vec<SceneGraph>,
}

#[derive(Debug, Clone, Serialize)]
pub(super) struct SceneGraph {
    pub(super) x: SceneAxis,
    pub(super) y: SceneAxis,
    pub(super) remark: String,
    /// In the order of drawing.
    pub(super) shapes: Vec<Shape>,
    pub(super) lanes: Vec<SceneLane>,
}

#[derive(Debug, Clone, Serialize)]
pub(super) struct SceneAxis {
    pub(super) label: String,
    pub(super) scale: SceneScale,
    pub(super) range: [f64; 2],
    /// Empty if any round numbers will do.
    pub(super) ticks: Vec<(f64, String)>,
}

impl SceneAxis {
    /// Describes an axis whose positions are its values.
    pub(super) fn new(domain: Domain, label: String) -> Self {
        let scale = if domain.transform == Transform::Log10 { SceneScale::Log } else { SceneScale::Linear };
        Self { label, scale, range: domain.range.into(), ticks: Vec::new() }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum SceneScale {
    Linear,
    Log,
    /// Percentiles, with 90, 99 and 99.9 evenly spaced.
    Nines,
}

/// A row of bars above a graph, each up to 1 high.
#[derive(Debug, Clone, Serialize)]
pub(super) struct SceneLane {
    pub(super) title: String,
    pub(super) name: String,
    pub(super) bars: Bars,
}

#[derive(Debug, Clone, Serialize)]
pub(super) struct Bars {
    pub(super) colour: Colour,
    pub(super) starts: Vec<f64>,
    pub(super) widths: Vec<f64>,
    pub(super) heights: Vec<f64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Direction {
    Horizontal,
    Vertical,
}

#[derive(Debug, Clone, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(super) enum Shape {
    /// A line of one point is a dot.
    Line {
        style: Style,
        x: Vec<f64>,
        y: Vec<f64>,
    },
    Band {
        colour: Colour,
        alpha: f64,
        x: Vec<f64>,
        lower: Vec<f64>,
        upper: Vec<f64>,
    },
    Bars(Bars),
    Dot {
        colour: Colour,
        alpha: f64,
        radius: f64,
        x: f64,
        y: f64,
    },
    /// Many equal marks, or dots if there is no `symbol`.
    Points {
        colour: Colour,
        symbol: Option<&'static str>,
        x: Vec<f64>,
        y: Vec<f64>,
    },
    /// Without `y`, it hangs from the top. `offset` moves it to the right and upwards, in pixels.
    Mark {
        colour: Colour,
        symbol: &'static str,
        x: f64,
        y: Option<f64>,
        offset: [f64; 2],
    },
    /// A range of x that is shaded.
    Span {
        colour: Colour,
        edge: Colour,
        alpha: f64,
        start: f64,
        end: f64,
    },
    /// A line across the whole graph.
    Rule {
        direction: Direction,
        value: f64,
        style: Style,
    },
}

impl Shape {
    pub(super) fn line(pen: Pen, points: impl IntoIterator<Item = (f64, f64)>) -> Self {
        let (x, y) = points.into_iter().unzip();
        Self::Line { style: pen.into(), x, y }
    }

    pub(super) fn mark(mark: Mark, colour: RGBColor, x: f64, y: Option<f64>) -> Self {
        let offset = match mark {
            _ if y.is_none() => [0.0, -5.0],
            Mark::ChangedRun => [8.0, 0.0],
            Mark::Disturbed => [-8.0, 0.0],
            Mark::LowerBound => [0.0, 9.0],
            _ => [0.0, 0.0],
        };
        Self::Mark { colour: Colour(colour), symbol: mark.symbol(), x, y, offset }
    }
}

#[derive(Debug, Clone, Copy, Serialize)]
pub(super) struct Style {
    colour: Colour,
    stroke: &'static str,
    /// In pixels.
    width: f64,
}

impl From<Pen> for Style {
    fn from(Pen { colour, stroke, width }: Pen) -> Self {
        let stroke = match stroke {
            Stroke::Solid => "solid",
            Stroke::Dashed => "dashed",
            Stroke::Dotted => "dotted",
            Stroke::DashDotted => "dashdot",
        };
        Self { colour: Colour(colour), stroke, width }
    }
}

/// Is written as in CSS.
#[derive(Debug, Clone, Copy)]
pub(super) struct Colour(pub(super) RGBColor);

impl Serialize for Colour {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let RGBColor(red, green, blue) = self.0;
        serializer.collect_str(&format_args!("#{red:02X}{green:02X}{blue:02X}"))
    }
}
