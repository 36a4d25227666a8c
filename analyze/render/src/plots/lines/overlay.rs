//! The events of a graph whose lines stand for different runs.

use super::{Graph, Lane, LaneKind, Lanes, Measure};
use crate::plots::events::{distinct_windows, find_moments};
use crate::plots::legend::Entry;
use crate::plots::{PlottedRun, shared};

/// The shading alone explains fault periods whose edges differ by less.
const PERIOD_TOLERANCE_S: f64 = 1.0;

/// Creates a graph for lines with these runs. Elections, and faults at different times, get the colour of their line.
pub(in crate::plots) fn overlay<T>(measure: Measure, lines: &[(&Entry, &[&PlottedRun<T>])]) -> Graph {
    if shared(lines.iter().map(|(_, runs)| &runs[0].run)).is_some() {
        return Graph::over_time(measure, lines[0].1);
    }
    let runs: Vec<_> = lines.iter().flat_map(|&(_, runs)| runs).copied().collect();
    let mut graph = Graph::over_time(measure, &runs);
    graph.events.moments = lines.iter().flat_map(|(entry, runs)| find_moments(runs, entry.pen.colour)).collect();
    if distinct_windows(&runs, PERIOD_TOLERANCE_S).len() > 1 {
        let lanes = lines.iter().map(|(entry, runs)| {
            Lane::periods(&entry.name, entry.pen, &distinct_windows(runs, PERIOD_TOLERANCE_S).concat())
        });
        graph.lanes.extend(Lanes::new(LaneKind::Periods("fault periods".to_owned()), lanes.collect()));
    }
    graph
}
