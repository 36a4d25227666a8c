//! Describes the panels of the members in real units, for a [`Scene`](crate::plots::Scene).

use analyze_measure::model::MemberSeries;

use super::lines::MetricLines;
use super::{Content, X_TITLE, is_log, style};
use crate::plots::Figure;
use crate::plots::canvas::LineStyle;
use crate::plots::events::Events;
use crate::plots::legend::Pen;
use crate::plots::lines::Measure;
use crate::plots::marks::Mark;
use crate::plots::scale::Domain;
use crate::plots::scene::{Direction, Key, Sample, SceneAxis, SceneGraph, ScenePanel, Shape};

/// The values of the axis of roles, from its bottom.
const STANDINGS: [(&str, &str); 4] =
    [("silent", "no response"), ("leaderless", "no leader"), ("follows", "follower"), ("leads", "leader")];

impl Content {
    pub(super) fn describe(
        &self,
        sampled: &MemberSeries,
        events: &Events,
        (x, y): (Domain, Domain),
        figure: &Figure,
    ) -> ScenePanel {
        let (name, unit) = self.title();
        let label = figure.wording.name(unit);
        let mut shapes = events.fault_shapes();
        let y = match self {
            Self::Clients(graph) => {
                shapes.extend(graph.shapes(|time_s| time_s));
                shapes.extend(figure.limit_lines.shapes(graph.measure, Direction::Horizontal));
                graph.measure.describe(y, label)
            }
            Self::Roles => {
                shapes.extend(describe_roles(sampled));
                let ticks = STANDINGS.iter().zip(0..).map(|((_, name), level)| (f64::from(level), (*name).to_owned()));
                SceneAxis { ticks: ticks.collect(), ..SceneAxis::new((-0.5, 3.5).into(), label) }
            }
            Self::Metric(lines) => {
                shapes.extend(describe_lines(lines));
                if is_log(lines.metric) { Measure::Latency.describe(y, label) } else { SceneAxis::new(y, label) }
            }
        };
        shapes.extend(events.moment_shapes());
        let x = SceneAxis::new(x, figure.wording.x_label(X_TITLE));
        let graph = SceneGraph { x, y, remark: String::new(), shapes, lanes: Vec::new() };
        ScenePanel { title: vec![figure.wording.name(name)], graphs: vec![graph] }
    }
}

/// Returns keys for the lines that the `known` keys do not name, which are those of links.
pub(super) fn link_keys(metrics: &[&MetricLines], known: &[Key]) -> Vec<Key> {
    let mut keys: Vec<Key> = Vec::new();
    for line in metrics.iter().flat_map(|metric| &metric.lines) {
        if known.iter().chain(&keys).all(|key| key.text != line.name) {
            keys.push(Key { text: line.name.clone(), sample: Sample::Line { style: pen(line.style).into() } });
        }
    }
    keys
}

fn pen((colour, stroke): LineStyle) -> Pen {
    Pen { colour, stroke, width: 1.3 }
}

fn describe_lines(metric: &MetricLines) -> Vec<Shape> {
    let mut shapes = Vec::new();
    for line in &metric.lines {
        shapes.extend(line.steps().map(|steps| Shape::line(pen(line.style), steps)));
        shapes.extend(line.failed_s.iter().map(|second| Shape::mark(Mark::Failed, line.style.0, second + 0.5, None)));
    }
    shapes
}

/// Returns a line for each member. Each is shifted a little, so that followers do not hide each other.
fn describe_roles(sampled: &MemberSeries) -> impl Iterator<Item = Shape> {
    let count = sampled.members.len() as f64;
    sampled.members.iter().enumerate().map(move |(index, member)| {
        let shift = 0.4 * ((index as f64 + 0.5) / count - 0.5);
        let periods = sampled.roles.iter().filter(|row| row.member == *member).filter_map(|row| {
            let level = STANDINGS.iter().position(|(standing, _)| *standing == row.standing)? as f64 + shift;
            Some([(row.from_s, level), (row.to_s, level)])
        });
        Shape::line(pen(style(index)), periods.flatten())
    })
}
