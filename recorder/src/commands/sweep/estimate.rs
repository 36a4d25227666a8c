//! Estimates how long the runs of a sweep take, from their planned lengths and the overhead measured so far.

use std::collections::HashMap;

use run_folder::manifest::Role;
use run_folder::spec::{ClusterSpec, DatabaseSpec};
use run_folder::{RunSpec, SweepManifest};

use super::BETWEEN_RUNS_MS;
use crate::launch::progress::Estimate;
use crate::plan::sweep::length_ms;

/// What a run has to set up. The first run on a cluster fills its database, and later ones usually copy or reuse it,
/// so their overheads differ widely.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Setup {
    database: Option<DatabaseSpec>,
    is_first_fill: bool,
}

impl Setup {
    /// Returns the setup of the next run, and adds its cluster to `filled`.
    fn next(spec: &RunSpec, filled: &mut Vec<ClusterSpec>) -> Self {
        let database = spec.cluster.database;
        let is_first_fill = database.is_some() && !filled.contains(&spec.cluster);
        if is_first_fill {
            filled.push(spec.cluster.clone());
        }
        Self { database, is_first_fill }
    }
}

/// The time that runs took beyond their planned lengths.
#[derive(Debug, Default)]
pub(super) struct Estimator {
    filled: Vec<ClusterSpec>,
    /// Total overhead in milliseconds, and the number of runs.
    overheads: HashMap<Setup, (u64, u64)>,
}

impl Estimator {
    /// Adds runs that took `elapsed_ms` together.
    pub(super) fn add(&mut self, runs: &[&RunSpec], elapsed_ms: u64) {
        let overhead_ms = elapsed_ms.saturating_sub(runs.iter().map(|spec| length_ms(spec)).sum());
        for spec in runs {
            let (total_ms, count) = self.overheads.entry(Setup::next(spec, &mut self.filled)).or_default();
            *total_ms += overhead_ms / runs.len() as u64;
            *count += 1;
        }
    }

    /// Returns the estimated time of one repeat of a sweep.
    pub(super) fn repeat_ms(&self, sweep: &SweepManifest) -> u64 {
        let last_repeat = sweep.runs.iter().filter(|run| run.repeat == sweep.repeat && run.role != Role::Capacity);
        self.total(last_repeat.map(|run| &run.spec)).ms
    }

    /// Returns an estimate for each of the next runs.
    pub(super) fn each<'a>(&self, runs: impl Iterator<Item = &'a RunSpec>) -> Vec<Estimate> {
        let mut filled = self.filled.clone();
        runs.map(|spec| {
            let setup = Setup::next(spec, &mut filled);
            let overhead_ms = self.overheads.get(&setup).map(|(total_ms, count)| total_ms / count);
            Estimate {
                ms: length_ms(spec) + overhead_ms.unwrap_or(BETWEEN_RUNS_MS),
                omits_filling: overhead_ms.is_none() && setup.database.is_some(),
            }
        })
        .collect()
    }

    /// Returns the estimate for the next runs together.
    pub(super) fn total<'a>(&self, runs: impl Iterator<Item = &'a RunSpec>) -> Estimate {
        self.each(runs).into_iter().fold(Estimate::default(), Estimate::plus)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::file::PlanFile;
    use crate::plan::sweep::SweepPlan;

    #[test]
    fn filling_counts_once_for_each_cluster() {
        let text = "baselines = 0\n[run]\nduration = \"9s\"\nwarm-up = \"1s\"\ndb-size = \"1GB\"\n\
                    [[experiment]]\nlabel = \"idle\"\n[[etcd]]\netcd = [\"3.6\", \"3.7\"]\n";
        let plan = SweepPlan::new(&PlanFile::parse("plan.toml", text).unwrap()).unwrap();
        let first = &plan.runs[0].spec;
        let second = &plan.runs[1].spec;
        let mut estimator = Estimator::default();
        assert_eq!(estimator.total([first].into_iter()), Estimate { ms: 12_500, omits_filling: true });
        estimator.add(&[first], 70_000);
        estimator.add(&[first], 15_000);
        let total = estimator.total([first, second, second].into_iter());
        assert_eq!(total, Estimate { ms: 15_000 + 70_000 + 15_000, omits_filling: false });
    }
}
