//! How a plot is presented: its words, its width, and the ranges and scales of its axes.

use std::fmt;
use std::str::FromStr;

use analyze_measure::per_run::seconds;
use analyze_measure::per_run::time_bins::TimeRange;
use analyze_measure::sql::factors::spell_out_baseline;
use analyze_read::load::Listed;
use analyze_read::{Error, Message, OptionName, Result};
use analyze_tables::text::workload;
use run_folder::manifest::Role;
use run_folder::units::Unit;

use super::panels::WIDTH;
use super::scale::{AxisOptions, Domain, Transform};
use super::{AxisScale, LimitLines, Rename, Scene, Wording, YLimits, canvas, distinct};

/// Units and their length in CSS pixels.
const UNITS: [(&str, f64); 4] = [("px", 1.0), ("mm", PX_PER_MM), ("cm", 10.0 * PX_PER_MM), ("in", PX_PER_IN)];
pub(super) const PX_PER_IN: f64 = 96.0;
pub(super) const PX_PER_MM: f64 = PX_PER_IN / 25.4;
/// A page has margins already, so a plot with a given width loses this much of its left and right one.
const CROPPED: (f64, f64) = (16.0, 12.0);
/// Pictures below this width are meant for one column of a page.
const COLUMN_PX_MAX: f64 = 500.0;
/// Keeps notes, the smallest text of a compact plot, just above 7 pt.
const COMPACT_SCALE: f64 = 0.86;

/// The width of a picture, in the unit in which it was given.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Width {
    value: f64,
    unit: &'static str,
    unit_px: f64,
}

impl Width {
    pub(super) fn px(self) -> f64 {
        self.value * self.unit_px
    }

    /// Whether it was given as a length on paper.
    pub fn is_physical(self) -> bool {
        self.unit != "px"
    }

    /// Returns a round width that is about a tenth larger.
    fn larger(self) -> Self {
        let scale = if self.value < 30.0 { 10.0 } else { 0.2 };
        Self { value: (1.08 * self.value * scale).ceil() / scale, ..self }
    }
}

impl FromStr for Width {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (unit, unit_px) = UNITS.into_iter().find(|(unit, _)| text.ends_with(unit)).unwrap_or(UNITS[0]);
        let number = text.strip_suffix(unit).unwrap_or(text).trim();
        let width = number.parse().ok().map(|value| Self { value, unit, unit_px });
        width
            .filter(|width| (150.0..=5000.0).contains(&width.px()))
            .ok_or_else(|| "expected a width from 150px (40mm) to 5000px, such as 85mm, 3.3in or 1200px".to_owned())
    }
}

impl fmt::Display for Width {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.value, self.unit)
    }
}

/// A finished plot.
#[derive(Debug, Clone)]
pub struct Picture {
    /// The SVG text.
    pub svg: String,
    /// Its context, notes and warnings as one paragraph, whether or not they are drawn.
    pub caption: String,
    /// Its height in print.
    pub height_mm: f64,
    /// Absent for the kinds that draw straight onto their canvas.
    pub scene: Option<Scene>,
}

/// What every kind of plot needs to know besides its data.
#[derive(Debug, Clone)]
pub struct Figure {
    /// Says which runs are shown.
    pub subject: String,
    /// Replaces the heading; an empty one removes it.
    pub title: Option<String>,
    /// Says which operations are counted. It stays if the heading is replaced.
    pub filter: String,
    /// The width that the user chose.
    pub width: Option<Width>,
    /// The width of a plot of runs, unless one is given.
    pub default_width: f64,
    /// The time that is shown.
    pub range: TimeRange,
    /// Limits the panels in a row.
    pub columns_max: usize,
    /// The ends of the y axes.
    pub y_limits: YLimits,
    /// Lines at latencies or throughputs.
    pub limit_lines: LimitLines,
    /// Replaces the plot's usual x scale.
    pub x_scale: Option<AxisScale>,
    /// Replaces the plot's usual y scale.
    pub y_scale: Option<AxisScale>,
    /// The user's names and axis labels.
    pub wording: Wording,
    /// The load and the clients of the runs.
    pub workload: String,
    /// Whether a narrow plot is refused if it cannot be read in print.
    pub is_for_print: bool,
    /// Shown below the plot.
    pub warnings: Vec<Message>,
    /// Whether notes and warnings are drawn.
    pub has_notes: bool,
    /// The size of a pixel of the layout, in pixels of the picture.
    pub scale: f64,
}

impl Figure {
    /// Shows whole runs, with the default title and width.
    pub fn new(subject: impl Into<String>) -> Self {
        Self {
            subject: subject.into(),
            title: None,
            filter: String::new(),
            width: None,
            default_width: WIDTH,
            range: TimeRange::default(),
            columns_max: 4,
            y_limits: YLimits::default(),
            limit_lines: LimitLines::default(),
            x_scale: None,
            y_scale: None,
            wording: Wording::default(),
            workload: String::new(),
            is_for_print: true,
            warnings: Vec::new(),
            has_notes: true,
            scale: 1.0,
        }
    }

    /// Adds what captions and legends must know about the drawn runs.
    pub fn with_runs(&self, runs: &[&Listed]) -> Self {
        let mut figure = Self { workload: workload::describe(runs.iter().map(|run| &run.manifest)), ..self.clone() };
        let baselines =
            runs.iter().filter(|run| run.manifest.sweep.as_ref().is_some_and(|place| place.role == Role::Baseline));
        figure.wording.generated_labels =
            distinct(baselines.map(|run| Rename { old: run.label.clone(), new: spell_out_baseline(&run.label) }));
        figure
    }

    /// Returns the figure for a page that has its title and its caption.
    pub(crate) fn embedded(&self, width_px: f64) -> Self {
        let width = Some(Width { value: width_px, unit: "px", unit_px: 1.0 });
        Self { width, title: Some(String::new()), has_notes: false, is_for_print: false, ..self.clone() }
    }

    /// Returns the y axis for log10 of milliseconds.
    pub(super) fn latency_domain(&self, default: (f64, f64)) -> Result<Domain> {
        self.y_axis(Unit::MILLISECOND).for_logarithms(self.limit_lines.widen_latencies(default))
    }

    /// Returns the x axis for log10 of milliseconds.
    pub(super) fn latency_x_domain(&self, default: (f64, f64)) -> Result<Domain> {
        self.x_axis().for_logarithms(self.limit_lines.widen_latencies(default))
    }

    pub(super) fn y_axis(&self, unit: Unit) -> AxisOptions {
        AxisOptions { limits: self.y_limits.for_axis(unit), scale: self.y_scale }
    }

    pub(super) fn x_axis(&self) -> AxisOptions {
        AxisOptions { limits: [None; 2], scale: self.x_scale }
    }

    /// Returns the axis for a range of seconds.
    pub(super) fn time_domain(&self, range: (f64, f64)) -> Result<Domain> {
        if self.x_scale != Some(AxisScale::Log) {
            return Ok(range.into());
        }
        if range.0 <= 0.0 {
            let problem = OptionName::XScale + " log needs a time axis that begins after 0\nhint: set ";
            return Err(Error::usage(problem + OptionName::From + ", such as 1"));
        }
        Ok(Domain { range, transform: Transform::Log10 })
    }

    /// Whether an x axis with these distinct, ascending values is logarithmic. By default it is if half of them would
    /// crowd into the first tenth of a linear one.
    pub(super) fn has_log_x(&self, values: &[f64]) -> Result<bool> {
        let are_positive = values.iter().all(|&value| value > 0.0);
        match (self.x_scale, values) {
            (Some(AxisScale::Log), _) if !are_positive => {
                Err(Error::invalid_value(OptionName::XScale, "log", "the axis has the value 0\nhint: use linear"))
            }
            (Some(scale), _) => Ok(scale == AxisScale::Log),
            (None, [_, _, .., highest]) => Ok(are_positive && values[(values.len() - 1) / 2] <= highest / 10.0),
            (None, _) => Ok(false),
        }
    }

    /// Returns the figure with smaller text and a denser legend, if it is as narrow as a column.
    pub(super) fn compact(&self) -> Self {
        let is_column = self.is_for_print && self.width.is_some_and(|width| width.px() < COLUMN_PX_MAX);
        Self { scale: if is_column { COMPACT_SCALE } else { 1.0 }, ..self.clone() }
    }

    pub(super) fn is_compact(&self) -> bool {
        self.scale < 1.0
    }

    /// Returns the height that a compact layout aims for without its title: just under 75 mm at a width of 85 mm.
    pub(super) fn height_budget(&self) -> f64 {
        match self.width {
            Some(width) if self.is_compact() => 0.875 * width.px() / self.scale,
            _ => f64::INFINITY,
        }
    }

    /// Returns the width to lay out, margins included, if one was given.
    pub(super) fn layout_width(&self) -> Option<f64> {
        self.width.map(|width| width.px() / self.scale + CROPPED.0 + CROPPED.1)
    }

    /// Whether there is less room than plots are designed for, so that their texts must be checked.
    pub(super) fn is_narrow(&self) -> bool {
        self.layout_width().is_some_and(|width| width < WIDTH)
    }

    /// Returns the range of x that remains after [`Self::crop`].
    pub(super) fn visible_x(layout_width: f64) -> (f64, f64) {
        (CROPPED.0, layout_width - CROPPED.1)
    }

    /// Returns what a caption must add for a plot whose counts ignore the zoom.
    pub(super) fn zoom_note(&self) -> Option<&'static str> {
        self.range.is_zoomed().then_some("Counts are for whole runs.")
    }

    /// Returns the ends of the time axis in seconds, for runs that end at `end_s`.
    pub fn time_axis(&self, end_s: f64) -> Result<(f64, f64)> {
        let from_s = self.range.from_ns.map_or(0.0, seconds);
        if from_s >= end_s {
            let problem = format!(
                " {from_s} is beyond the plot's end at {end_s:.1} s\nhint: use an earlier time on its axis, or longer runs"
            );
            return Err(Error::usage(OptionName::From + problem));
        }
        Ok((from_s, self.range.to_ns.map_or(end_s, seconds).min(end_s)))
    }

    /// Draws a plot with as many columns as fit its width. If none do, the error names a width that works.
    pub fn fit(&self, draw: impl Fn(&Self) -> Result<Picture>) -> Result<Picture> {
        let Some(requested) = self.width else { return draw(self) };
        let mut figure = self.clone();
        let mut width = requested;
        loop {
            match draw(&figure) {
                Ok(picture) if width == requested => return Ok(picture),
                Ok(_) => break,
                Err(Error::Plot(_)) if figure.columns_max > 1 => figure.columns_max -= 1,
                Err(Error::Plot(_)) if figure.is_narrow() => {
                    width = width.larger();
                    figure.width = Some(width);
                }
                Err(error) => return Err(error),
            }
        }
        let problem = format!(" {requested} is too narrow for this plot: texts would overlap or be smaller than 7 pt");
        Err(Error::usage(OptionName::Width + problem + format!("\nhint: it fits a width of {width}")))
    }

    /// Gives a finished picture the requested width and unit.
    pub(super) fn crop(&self, svg: String, height: f64) -> Result<String> {
        match self.width {
            Some(width) => canvas::crop(
                &svg,
                CROPPED.0,
                (width.px() / self.scale, height),
                (width.unit, width.unit_px / self.scale),
            ),
            None => Ok(svg),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(81), ..Default::default() })]

        #[test]
        fn accepted_widths_round_trip(text in "(-?[0-9]{0,4}(\\.[0-9])?|nan|inf) ?(px|mm|cm|in|µm|)") {
            if let Ok(width) = text.parse::<Width>() {
                prop_assert_eq!(width.to_string().parse(), Ok(width));
                prop_assert!(width.larger().px() > width.px() && width.px() >= 150.0);
            }
        }
    }
}
