//! Converts the positions of graphs back to real units, for a [`Scene`](crate::plots::Scene).

use plotters::style::RGBColor;

use super::{Bin, Graph, LinePlot, Measure, Tier, XAxis, time_unit};
use crate::plots::Figure;
use crate::plots::axis::{Axis, Tick};
use crate::plots::canvas::RED;
use crate::plots::cdf::Scale;
use crate::plots::scale::{Domain, Transform};
use crate::plots::scene::{Bars, Colour, SceneAxis, SceneGraph, ScenePanel, SceneScale, Shape};

impl LinePlot {
    pub(super) fn describe_panel(&self, index: usize, x: Domain, figure: &Figure) -> ScenePanel {
        ScenePanel {
            title: self.arrangement.titles[index].scene_lines(),
            graphs: self.tiers().map(|tier| self.describe_graph(tier, index, x, figure)).collect(),
        }
    }

    fn describe_graph(&self, tier: &Tier, index: usize, x: Domain, figure: &Figure) -> SceneGraph {
        let graph = &tier.graphs[index];
        let wording = &figure.wording;
        let mut shapes = graph.events.fault_shapes();
        // A distribution in which all requests failed ends at infinity.
        shapes.extend(graph.shapes(|position| self.x.value(if position.is_finite() { position } else { x.range.1 })));
        shapes.extend(graph.events.moment_shapes());
        let (measure, direction) = self.limit_axis(tier);
        shapes.extend(figure.limit_lines.shapes(measure, direction));
        let mut y = tier.y;
        let mut peak = graph.peak.as_ref();
        // Users go on to draw on these axes, so a burst is shown whole and needs no label.
        if graph.measure == Measure::Rate && !figure.y_limits.is_given() {
            let highest = tier.graphs.iter().filter_map(Graph::highest).map(|(_, rate)| 1.03 * rate);
            y.range.1 = highest.fold(y.range.1, f64::max);
            peak = None;
        }
        let remarks: Vec<&str> =
            graph.remark.first().into_iter().chain(peak.map(|peak| &peak.text)).map(String::as_str).collect();
        SceneGraph {
            x: self.x.describe(x, wording.x_label(&self.x.title())),
            y: graph.measure.describe(y, wording.y_label(&tier.title)),
            remark: remarks.join("; "),
            shapes,
            lanes: graph.lanes.iter().flat_map(|lanes| lanes.describe(wording)).collect(),
        }
    }
}

impl XAxis {
    fn value(self, position: f64) -> f64 {
        match self {
            Self::Time { .. } => position,
            Self::ResponseTime => Measure::Latency.value(position),
        }
    }

    fn describe(self, domain: Domain, label: String) -> SceneAxis {
        if matches!(self, Self::ResponseTime) {
            return Measure::Latency.describe(domain, label);
        }
        // Times stay seconds, also where the label says hours.
        let (_, unit_s) = time_unit(domain);
        let ticks = if unit_s > 1.0 { self.ticks(&Axis::new(domain, (0.0, 300.0))) } else { Vec::new() };
        SceneAxis { ticks: labelled(ticks, |time_s| time_s), ..SceneAxis::new(domain, label) }
    }
}

impl Measure {
    pub(in crate::plots) fn describe(self, domain: Domain, label: String) -> SceneAxis {
        let scale = match (self, domain.transform) {
            (Self::Percentile(Scale::Nines), _) => SceneScale::Nines,
            (Self::Latency | Self::Backlog, Transform::Identity) | (_, Transform::Log10) => SceneScale::Log,
            _ => SceneScale::Linear,
        };
        let ticks = if scale == SceneScale::Nines { self.ticks(domain) } else { Vec::new() };
        let range = [domain.range.0, domain.range.1].map(|end| self.value(end));
        SceneAxis { label, scale, range, ticks: labelled(ticks, |position| self.value(position)) }
    }
}

fn labelled(ticks: Vec<Tick>, value: impl Fn(f64) -> f64) -> Vec<(f64, String)> {
    ticks.into_iter().filter_map(|tick| Some((value(tick.value), tick.label?))).collect()
}

impl Graph {
    pub(in crate::plots) fn shapes(&self, x_value: impl Fn(f64) -> f64) -> Vec<Shape> {
        let mut shapes = Vec::new();
        for band in &self.bands {
            let [lower, upper] =
                [&band.lower, &band.upper].map(|edge| edge.iter().map(|&(_, y)| self.measure.value(y)).collect());
            let x = band.lower.iter().map(|&(x, _)| x_value(x)).collect();
            shapes.push(Shape::Band { colour: Colour(band.colour), alpha: band.alpha, x, lower, upper });
        }
        if !self.failure_rates.is_empty() {
            shapes.push(Shape::Bars(bars(RED, &self.failure_rates)));
        }
        for line in self.lines.iter().filter(|line| !line.points.is_empty()) {
            shapes.push(Shape::line(line.pen, line.points.iter().map(|&(x, y)| (x_value(x), self.measure.value(y)))));
        }
        for placed in &self.marks {
            let (x, y) = placed.at;
            shapes.push(Shape::mark(placed.mark, placed.colour, x_value(x), Some(self.measure.value(y))));
        }
        shapes
    }
}

pub(super) fn bars(colour: RGBColor, bins: &[Bin]) -> Bars {
    Bars {
        colour: Colour(colour),
        starts: bins.iter().map(|bin| bin.span_s.0).collect(),
        widths: bins.iter().map(|bin| bin.span_s.1 - bin.span_s.0).collect(),
        heights: bins.iter().map(|bin| bin.value).collect(),
    }
}
