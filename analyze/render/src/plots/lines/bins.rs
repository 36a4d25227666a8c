//! Values in bins of time, and the paths through them.

use findings::over_time::align;

/// A fault is in force up to this long after the bound of a bin at which it was due.
const EDGE_TOLERANCE_S: f64 = 0.05;

/// A value in a span of time.
#[derive(Clone, Copy)]
pub(in crate::plots) struct Bin {
    pub(in crate::plots) span_s: (f64, f64),
    pub(in crate::plots) value: f64,
}

impl Bin {
    pub(in crate::plots) fn is_followed_by(&self, next: &Self) -> bool {
        next.span_s.0 - self.span_s.1 < 1e-6
    }

    pub(super) fn ends(&self) -> [(f64, f64); 2] {
        [(self.span_s.0, self.value), (self.span_s.1, self.value)]
    }

    pub(in crate::plots) fn middle(&self) -> (f64, f64) {
        (f64::midpoint(self.span_s.0, self.span_s.1), self.value)
    }
}

/// The median and the range of repeats.
#[derive(Default)]
pub(in crate::plots) struct Spread {
    pub(in crate::plots) median: Vec<Bin>,
    pub(in crate::plots) min: Vec<Bin>,
    pub(in crate::plots) max: Vec<Bin>,
    pub(super) has_repeats: bool,
}

impl Spread {
    /// Combines the bins of all runs, some of which may have no value.
    pub(in crate::plots) fn new(bins: impl Iterator<Item = ((f64, f64), Option<f64>)>) -> Self {
        let mut spread = Self::default();
        for bin in align(bins) {
            let span_s = bin.span_s;
            spread.has_repeats |= bin.runs > 1;
            spread.median.extend(bin.median().map(|value| Bin { span_s, value }));
            spread.min.extend(bin.values.first().map(|&value| Bin { span_s, value }));
            spread.max.extend(bin.values.last().map(|&value| Bin { span_s, value }));
        }
        spread
    }
}

/// Joins the middles of adjacent bins, with a step at each fault edge, where a slope would begin before its cause.
pub(super) fn join(bins: &[Bin], edges_s: &[f64]) -> Vec<(f64, f64)> {
    let mut path: Vec<(f64, f64)> = Vec::new();
    for &Bin { span_s: (from_s, to_s), value } in bins {
        let tolerance_s = EDGE_TOLERANCE_S.min((to_s - from_s) / 4.0);
        let next = edges_s.partition_point(|&edge_s| edge_s < from_s - tolerance_s);
        // A bin that an edge divides is drawn only from there on.
        let edge_s = edges_s.get(next).copied().filter(|&edge_s| edge_s < to_s - tolerance_s);
        match (path.last(), edge_s) {
            (None, _) => path.push((edge_s.unwrap_or(from_s), value)),
            (Some(&(_, previous)), Some(edge_s)) => path.extend([(edge_s, previous), (edge_s, value)]),
            (Some(_), None) => {}
        }
        path.push((f64::midpoint(edge_s.unwrap_or(from_s), to_s), value));
    }
    path.extend(bins.last().map(|bin| (bin.span_s.1, bin.value)));
    path
}
