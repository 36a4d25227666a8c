//! Computes the noise floor: the largest ratio among runs that should show no effect.

use std::collections::BTreeMap;

use run_folder::manifest::Role;

use super::{Comparison, METRICS};

/// Smallest noise floor: an open loop keeps its rate within a tenth of a percent, and a difference of one percent does
/// not matter.
pub(crate) const FLOOR_MIN: f64 = 1.01;

/// Cohort and group, kind, and whether ratios are between runs.
type Setting<'a> = ((&'a str, &'a str), &'a str, bool);

/// The label of a run that should show no effect, and |log ratio| of each metric.
type Shown<'a> = (&'a str, [Option<f64>; METRICS.len()]);

pub(super) struct Noise<'a> {
    found: BTreeMap<Setting<'a>, Vec<Shown<'a>>>,
}

impl<'a> Noise<'a> {
    /// Computes the floors from comparisons of baselines and null faults without a leader change.
    pub(super) fn of(comparisons: &'a [Comparison<'a>]) -> Self {
        let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let is_null = |row: &&Comparison<'_>| {
            let factors = &row.run.factors;
            factors.is_null() && factors.role != Role::Capacity && row.run.leader_changes == 0
        };
        for row in comparisons.iter().filter(is_null) {
            let logs = row.ratios.map(|ratio| ratio.filter(|&ratio| ratio > 0.0).map(|ratio: f64| ratio.ln().abs()));
            found.entry(row.setting()).or_default().push((row.run.factors.label.as_str(), logs));
        }
        Self { found }
    }

    /// Returns every floor with its kind and whether it is one between runs; all comparisons must be of one cohort.
    pub(super) fn all(&self) -> impl Iterator<Item = (&'a str, bool, [Option<f64>; METRICS.len()])> {
        self.found.iter().map(|(&(_, kind, is_level), runs)| (kind, is_level, floors(runs, None)))
    }

    /// Returns the floor for a comparison, as a factor of at least 1 for each metric.
    ///
    /// A run is not judged by its own label: a null fault is compared with the baselines only, and a baseline has no
    /// floor, because floors are computed from baselines. `None` without other runs.
    pub(super) fn for_run(&self, row: &Comparison<'_>) -> [Option<f64>; METRICS.len()] {
        match self.found.get(&row.setting()).filter(|_| row.run.factors.fault.is_some()) {
            Some(runs) => floors(runs, Some(&row.run.factors.label)),
            None => [None; METRICS.len()],
        }
    }
}

/// Returns the floors of these runs, without those of one label.
fn floors(runs: &[Shown<'_>], except: Option<&str>) -> [Option<f64>; METRICS.len()] {
    std::array::from_fn(|metric| {
        let others = runs.iter().filter(|(label, _)| Some(*label) != except);
        let largest = others.filter_map(|(_, logs)| logs[metric]).reduce(f64::max);
        largest.map(|log| log.exp().max(FLOOR_MIN))
    })
}

/// Whether a ratio is no further from 1 than the floor.
pub(super) fn is_within(ratio: Option<f64>, floor: Option<f64>) -> Option<bool> {
    Some(ratio?.ln().abs() <= floor?.ln())
}
