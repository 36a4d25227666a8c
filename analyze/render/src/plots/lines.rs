//! The renderer for lines over time and for distributions.
//!
//! A kind of plot describes each panel as a [`Graph`], in seconds, milliseconds and rates. [`LinePlot::draw`] chooses the
//! axes, explains the marks, and lays the panels out.

mod bins;
mod graph;
mod lanes;
mod measure;
mod overlay;
mod paint;
mod scene;

use analyze_read::Result;
pub(super) use bins::{Bin, Spread};
pub(super) use graph::{Graph, RANGE_ALPHA};
pub(super) use lanes::{Lane, LaneKind, Lanes};
pub(super) use measure::Measure;
pub(super) use overlay::overlay;

use super::axis::{Axis, Tick, dense_log_ticks, padded_extent};
use super::canvas::{Canvas, text_width};
use super::heading::Heading;
use super::marks::{Mark, Side};
use super::panels::{AXIS_TITLE, Labelled, MARGIN, Panel};
use super::scale::Domain;
use super::scene::Direction;
use super::sections::{Sections, Shape, left_of};
use super::titles::Arrangement;
use super::{Figure, Picture, PlottedRun, Scene};

const HEIGHT_MIN: f64 = 80.0;
/// Of two graphs above each other: their least height together, the upper one's share of it, and the gap between them.
const PAIR_HEIGHT_MIN: f64 = 180.0;
const UPPER_SHARE: f64 = 0.6;
const PAIR_GAP: f64 = 14.0;

#[derive(Clone, Copy)]
pub(super) enum XAxis {
    Time { title: &'static str, domain: Domain },
    ResponseTime,
}

impl XAxis {
    /// Returns the axis for the chosen part of these runs.
    pub(super) fn time<'a, T: 'a>(
        title: &'static str,
        runs: impl IntoIterator<Item = &'a PlottedRun<T>>,
        figure: &Figure,
    ) -> Result<Self> {
        let end_s = runs.into_iter().map(|run| run.end_s).fold(1e-3, f64::max);
        Ok(Self::Time { title, domain: figure.time_domain(figure.time_axis(end_s)?)? })
    }

    fn title(self) -> String {
        match self {
            Self::Time { title, domain } => format!("{title} ({})", time_unit(domain).0),
            Self::ResponseTime => Measure::Latency.title().to_owned(),
        }
    }

    fn ticks(self, axis: &Axis) -> Vec<Tick> {
        let Self::Time { domain, .. } = self else { return axis.spaced(axis.domain().ticks(dense_log_ticks)) };
        let (_, unit_s) = time_unit(domain);
        let in_units = Axis { values: (axis.values.0 / unit_s, axis.values.1 / unit_s), ..*axis };
        in_units.time_ticks().into_iter().map(|tick| Tick { value: tick.value * unit_s, ..tick }).collect()
    }
}

/// Returns the unit of an axis of time, and its length in seconds.
fn time_unit(Domain { range: (from_s, to_s), .. }: Domain) -> (&'static str, f64) {
    let units = [("days", 86_400.0), ("hours", 3600.0)];
    units.into_iter().find(|(_, unit_s)| to_s - from_s >= 3.0 * unit_s).unwrap_or(("s", 1.0))
}

/// One graph of each panel, and the y axis that they share.
pub(super) struct Tier {
    pub(super) title: String,
    graphs: Vec<Graph>,
    y: Domain,
}

impl Tier {
    /// There is at least one graph, and all have the same measure.
    pub(super) fn new(mut graphs: Vec<Graph>, figure: &Figure) -> Result<Self> {
        let measure = graphs[0].measure;
        let y = measure.domain(&graphs, figure)?;
        graphs.iter_mut().for_each(|graph| graph.label_peak(y));
        Ok(Self { title: measure.title().to_owned(), graphs, y })
    }

    fn sides_outside(&self) -> impl Iterator<Item = Side> {
        self.graphs.iter().filter_map(|graph| graph.side_outside(self.y))
    }

    fn header_height(&self) -> f64 {
        self.graphs.iter().map(Graph::header_height).fold(0.0, f64::max)
    }
}

pub(super) struct LinePlot {
    pub(super) arrangement: Arrangement,
    pub(super) x: XAxis,
    pub(super) main: Tier,
    /// A second quantity, below the main one in each panel.
    pub(super) lower: Option<Tier>,
}

impl LinePlot {
    /// Describes a plot with one graph for each title.
    pub(super) fn new(arrangement: Arrangement, x: XAxis, graphs: Vec<Graph>, figure: &Figure) -> Result<Self> {
        Ok(Self { arrangement, x, main: Tier::new(graphs, figure)?, lower: None })
    }

    /// Draws the plot below a heading that has the keys of its lines and bands.
    pub(super) fn draw(mut self, heading: Heading, notes: &str) -> Result<Picture> {
        let heading = self.add_keys(heading);
        for graph in &mut self.main.graphs {
            graph.names_leaders = self.arrangement.is_untitled() && !heading.figure.is_narrow();
        }
        let shape = self.choose_shape(&heading, notes);
        for (title, graph) in self.arrangement.titles.iter_mut().zip(&self.main.graphs) {
            title.clearance = graph.header_height();
        }
        let x = match self.x {
            XAxis::Time { domain, .. } => domain,
            XAxis::ResponseTime => {
                let points = self.main.graphs.iter().flat_map(Graph::points);
                heading.figure.latency_x_domain(padded_extent(points.map(|(x, _)| x)))?
            }
        };
        let layout = Sections::new(&self.arrangement, &heading, self.left(&heading), shape, (x, self.main.y));
        let figure = &heading.figure;
        let picture = layout.draw(&heading, (&self.x.title(), None), notes, |canvas, index, area, labelled| {
            let Some(lower) = &self.lower else {
                return self.draw_graph(canvas, figure, (&self.main, index), area, labelled);
            };
            let gap = PAIR_GAP + lower.header_height();
            let divide = area.top() + UPPER_SHARE * (area.bottom() - area.top() - gap);
            let above = Panel { y: Axis::new(self.main.y, (divide, area.top())), ..*area };
            let below = Panel { y: Axis::new(lower.y, (area.bottom(), divide + gap)), ..*area };
            self.draw_graph(canvas, figure, (&self.main, index), &above, Labelled { x: false, ..labelled })?;
            self.draw_graph(canvas, figure, (lower, index), &below, labelled)
        })?;
        let rows = layout.rows().map(|row| row.map(|index| self.describe_panel(index, x, figure)).collect());
        let is_over_time = matches!(self.x, XAxis::Time { .. });
        Ok(Picture { scene: Some(Scene { is_over_time, ..heading.scene(rows.collect(), notes) }), ..picture })
    }

    /// Returns the axis on which a graph of this tier shows the user's limits.
    fn limit_axis(&self, tier: &Tier) -> (Measure, Direction) {
        match self.x {
            XAxis::ResponseTime => (Measure::Latency, Direction::Vertical),
            XAxis::Time { .. } => (tier.graphs[0].measure, Direction::Horizontal),
        }
    }

    fn tiers(&self) -> impl Iterator<Item = &Tier> {
        [&self.main].into_iter().chain(&self.lower)
    }

    fn add_keys(&self, heading: Heading) -> Heading {
        heading
            .marks(self.main.graphs.iter().flat_map(|graph| &graph.marks).map(|placed| placed.mark))
            .event_keys(self.main.graphs.iter().map(|graph| &graph.events))
            .marks(self.tiers().flat_map(Tier::sides_outside).min().map(Mark::Outside))
    }

    /// Returns where the panels begin, after the labels of ticks and the shorter names of lanes.
    fn left(&self, heading: &Heading) -> f64 {
        let lanes = self.main.graphs.iter().flat_map(|graph| &graph.lanes);
        let names = lanes.map(Lanes::names_width).filter(|&width| width < 0.18 * heading.room());
        let ticks = self.tiers().map(|tier| left_of(&tier.graphs[0].measure.ticks(tier.y)));
        ticks.chain(names.map(|width| MARGIN + width)).fold(0.0, f64::max)
    }

    fn choose_shape(&mut self, heading: &Heading, notes: &str) -> Shape {
        if let Some(lower) = &self.lower {
            return Shape::Stacked(PAIR_HEIGHT_MIN + PAIR_GAP + lower.header_height());
        }
        let [graph] = &mut self.main.graphs[..] else {
            return if matches!(self.x, XAxis::ResponseTime) { Shape::Square } else { Shape::Flat };
        };
        // A single panel must fit a column of a paper. Its lanes lose their names before it gets too flat.
        let free = heading.free_height(notes) - Sections::FRAME_HEIGHT;
        if free - graph.header_height() < 1.6 * HEIGHT_MIN {
            graph.lanes.iter_mut().for_each(|lanes| lanes.is_thin = true);
        }
        let usual = (0.4 * heading.room()).clamp(230.0, 380.0);
        Shape::Fixed((free - graph.header_height()).clamp(HEIGHT_MIN, usual))
    }

    fn draw_graph(
        &self,
        canvas: &Canvas<'_>,
        figure: &Figure,
        (tier, index): (&Tier, usize),
        panel: &Panel,
        labelled: Labelled,
    ) -> Result<()> {
        if self.arrangement.is_untitled() {
            // A title that is longer than its axis overhangs at the bottom, away from the legend.
            let length = text_width(&canvas.wording.y_label(&tier.title), AXIS_TITLE).max(panel.bottom() - panel.top());
            canvas.y_label((MARGIN, panel.top() + length / 2.0), &tier.title)?;
        } else if labelled.y {
            panel.y_title(canvas, &tier.title)?;
        }
        let x_ticks = if labelled.x { self.x.ticks(&panel.x) } else { Vec::new() };
        tier.graphs[index].draw(canvas, panel, &x_ticks, labelled)?;
        let (measure, direction) = self.limit_axis(tier);
        figure.limit_lines.draw(canvas, panel, measure, direction)
    }
}
