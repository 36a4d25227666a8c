//! Computes the 95 % intervals of one run's own numbers by the bootstrap.
//!
//! The draws are made while the run's operations are loaded, and only the ends of the intervals are kept: the draws
//! would take 56 kB for each phase and kind of each run. The interval of a difference or a ratio is combined from those
//! of its two sides, see [`stats::intervals::Bounded`].

use std::collections::BTreeMap;

use findings::bootstrap::{Bootstrap, PhaseIntervals, Tally};
use polars::prelude::*;

use super::{Intervals, IntervalsWithin};
use crate::load::RunInfo;
use crate::tables::groups::{self, ALL_KINDS};
use crate::tables::{self};

/// Columns of `operations` that are read.
pub const COLUMNS_NEEDED: [&str; 5] = groups::COLUMNS_NEEDED;

/// Returns the 95 % intervals of one run's own numbers, by the block bootstrap in time of [`stats::bootstrap`], for each
/// kind (also `all` where there are several) and each part but the warm-up; phase `all` only where `has_all` is set. An
/// interval is missing where the phase is shorter than three seconds or a draw has no data. Percentiles are rounded to
/// 0.1 %.
///
/// `operations` has the columns [`COLUMNS_NEEDED`].
pub fn within(operations: &DataFrame, facts: &RunInfo, has_all: bool) -> PolarsResult<IntervalsWithin> {
    let bootstrap = Bootstrap::new(facts.phases, has_all);
    let mut kinds: BTreeMap<&str, Tally> = BTreeMap::new();
    for operation in tables::operations(operations)? {
        bootstrap.add(kinds.entry(operation.kind).or_insert_with(|| bootstrap.tally()), operation.timing());
    }
    if kinds.len() > 1 {
        let mut total = bootstrap.tally();
        kinds.values().for_each(|tally| total.merge(tally));
        kinds.insert(ALL_KINDS, total);
    }
    let mut found = IntervalsWithin::new();
    for (kind, tally) in &kinds {
        for (phase, intervals) in bootstrap.intervals(tally) {
            found.insert(((*kind).to_owned(), phase), by_metric(intervals));
        }
    }
    Ok(found)
}

fn by_metric(intervals: PhaseIntervals) -> Intervals {
    let PhaseIntervals { ops_per_s, response, service, not_ok_share } = intervals;
    let all =
        [&[ops_per_s, response.mean][..], &response.quantiles, &[service.mean], &service.quantiles, &[not_ok_share]]
            .concat();
    std::array::from_fn(|metric| all[metric])
}
