//! Describes what one pair of axes shows. Methods take values in the measure's unit, and store their positions.

use plotters::style::RGBColor;
use run_folder::spec::Pacing;

use super::bins::join;
use super::{Bin, Lanes, Measure, Spread};
use crate::plots::events::Events;
use crate::plots::legend::Pen;
use crate::plots::marks::{Mark, Side};
use crate::plots::scale::Domain;
use crate::plots::{PlottedRun, grouped};

/// The opacity of the range of repeats.
pub(in crate::plots) const RANGE_ALPHA: f64 = 0.25;
/// The axis of throughput ends at this multiple of the offered rate, so that a burst does not flatten a fall.
const RATE_FACTOR_MAX: f64 = 1.6;

type Point = (f64, f64);

pub(super) struct Line {
    pub(super) pen: Pen,
    pub(super) points: Vec<Point>,
}

pub(super) struct Band {
    pub(super) colour: RGBColor,
    pub(super) alpha: f64,
    pub(super) lower: Vec<Point>,
    pub(super) upper: Vec<Point>,
}

pub(super) struct PlacedMark {
    pub(super) mark: Mark,
    pub(super) at: Point,
    pub(super) colour: RGBColor,
}

pub(super) struct Label {
    pub(super) at: Point,
    pub(super) text: String,
}

#[derive(Default)]
pub(in crate::plots) struct Graph {
    pub(in crate::plots) measure: Measure,
    /// A higher rate is a backlog that drains, and does not stretch the axis.
    pub(in crate::plots) ceiling: f64,
    /// Whether each bin is drawn flat, so that its ends can be read.
    pub(in crate::plots) has_steps: bool,
    pub(in crate::plots) events: Events,
    pub(in crate::plots) names_leaders: bool,
    /// A line of text above the graph, in wordings from long to short.
    pub(in crate::plots) remark: Vec<String>,
    pub(in crate::plots) lanes: Vec<Lanes>,
    /// Failed requests per second, drawn as bars.
    pub(in crate::plots) failure_rates: Vec<Bin>,
    pub(super) bands: Vec<Band>,
    pub(super) lines: Vec<Line>,
    pub(super) marks: Vec<PlacedMark>,
    /// Names the highest value.
    pub(super) peak: Option<Label>,
    /// What a browser shows in a span of time, and near a point.
    pub(super) span_hints: Vec<((f64, f64), String)>,
    pub(super) point_hints: Vec<Label>,
}

impl Graph {
    pub(in crate::plots) fn new(measure: Measure) -> Self {
        Self { measure, ..Self::default() }
    }

    /// Creates a graph with the faults and elections of these runs.
    pub(in crate::plots) fn over_time<T>(measure: Measure, runs: &[&PlottedRun<T>]) -> Self {
        let ceilings = runs.iter().map(|run| match run.factors.condition.setup.workload.pacing {
            Pacing::Closed => f64::INFINITY,
            _ => RATE_FACTOR_MAX * run.due() as f64 / run.end_s,
        });
        Self { ceiling: ceilings.fold(0.0, f64::max), events: Events::new(runs), ..Self::new(measure) }
    }

    /// Adds a line through points. A single one is a dot.
    pub(in crate::plots) fn add_path(&mut self, pen: Pen, points: &[Point]) {
        self.lines.push(Line { pen, points: points.iter().map(|&point| self.position(point)).collect() });
    }

    /// Adds a line, which is broken where bins are missing.
    pub(in crate::plots) fn add_line(&mut self, pen: Pen, bins: &[Bin]) {
        self.lines.extend(self.paths(bins).into_iter().map(|points| Line { pen, points }));
    }

    /// Adds a line whose values show under the pointer.
    pub(in crate::plots) fn add_named_line(&mut self, name: &str, pen: Pen, bins: &[Bin]) {
        self.add_line(pen, bins);
        self.span_hints
            .extend(bins.iter().map(|bin| (bin.span_s, format!("{name}: {}", self.measure.format(bin.value)))));
    }

    /// Adds a run that is drawn apart from its repeats, because its leader changed.
    pub(in crate::plots) fn add_changed_run(&mut self, name: &str, pen: Pen, bins: &[Bin]) {
        self.add_named_line(name, Pen { width: 0.8, ..pen }, bins);
        if let Some(last) = bins.last() {
            self.add_mark(Mark::ChangedRun, (last.span_s.1, last.value), pen.colour);
        }
    }

    /// Fills the area between two lines with the same bins.
    pub(in crate::plots) fn add_band(&mut self, colour: RGBColor, alpha: f64, lower: &[Bin], upper: &[Bin]) {
        let edges = self.paths(lower).into_iter().zip(self.paths(upper));
        self.bands.extend(edges.map(|(lower, upper)| Band { colour, alpha, lower, upper }));
    }

    /// Adds the median of repeats within their range, unless that has an opacity of 0.
    pub(in crate::plots) fn add_spread(&mut self, name: &str, pen: Pen, alpha: f64, spread: &Spread) {
        if spread.has_repeats && alpha > 0.0 {
            self.add_band(pen.colour, alpha, &spread.min, &spread.max);
        }
        self.add_named_line(name, pen, &spread.median);
    }

    pub(in crate::plots) fn add_mark(&mut self, mark: Mark, at: Point, colour: RGBColor) {
        self.marks.push(PlacedMark { mark, at: self.position(at), colour });
    }

    pub(in crate::plots) fn add_hint(&mut self, at: Point, text: String) {
        self.point_hints.push(Label { at: self.position(at), text });
    }

    pub(in crate::plots) fn name_peak(&mut self, name: &str, at: Point) {
        self.peak = Some(Label { at: self.position(at), text: format!("{name}: {}", self.measure.format(at.1)) });
    }

    /// Gives the height of a burst that is above the axis.
    pub(super) fn label_peak(&mut self, y: Domain) {
        if self.measure == Measure::Rate
            && let Some(at) = self.highest()
            && at.1 > y.range.1
        {
            self.peak = Some(Label { at, text: format!("peak {}", grouped(at.1.round() as u64)) });
        }
    }

    /// Whether anything is drawn at this value or above it.
    pub(in crate::plots) fn reaches(&self, value: f64) -> bool {
        self.points().any(|(_, y)| y >= self.measure.position(value))
    }

    pub(in crate::plots) fn side_outside(&self, y: Domain) -> Option<Side> {
        self.points().filter_map(|(_, position)| Side::find(position, y.range)).min()
    }

    /// Returns the positions of everything that the axes must show.
    pub(super) fn points(&self) -> impl Iterator<Item = Point> {
        let lines = self.lines.iter().flat_map(|line| &line.points);
        let bands = self.bands.iter().flat_map(|band| band.lower.iter().chain(&band.upper));
        let marks = self.marks.iter().map(|placed| &placed.at).filter(|(x, _)| x.is_finite());
        lines.chain(bands).chain(marks).copied().chain(self.failure_rates.iter().map(Bin::middle))
    }

    pub(super) fn highest(&self) -> Option<Point> {
        self.points().max_by(|a, b| a.1.total_cmp(&b.1))
    }

    fn position(&self, (x, value): Point) -> Point {
        (x, self.measure.position(value))
    }

    fn paths(&self, bins: &[Bin]) -> Vec<Vec<Point>> {
        let edges_s = self.events.edges_s();
        let paths = bins.chunk_by(Bin::is_followed_by).map(|piece| {
            if self.has_steps { piece.iter().flat_map(Bin::ends).collect() } else { join(piece, &edges_s) }
        });
        paths.map(|path| path.into_iter().map(|point| self.position(point)).collect()).collect()
    }
}
