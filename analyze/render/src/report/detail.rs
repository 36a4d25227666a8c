//! Decides which experiments and runs a page shows in detail, so that a large sweep gives a page that can be sent.

use std::collections::{HashMap, HashSet};

use analyze_measure::model::RunAnalysis;
use analyze_read::load::Run;
use run_folder::manifest::Role;

use super::Tables;

/// A page with more runs has sections only for some, and no tables with a row for each.
pub const RUNS_MAX: usize = 200;
/// A part has plots for only this many experiments, the worst ones.
pub(super) const EXPERIMENTS_MAX: usize = 50;
/// The plots of members and of applications are large.
const TIMELINES_MAX: usize = 16;

/// Returns the names of the runs that may get a section: all, or the first repeats of each experiment.
pub fn choose_examples(runs: &[Run]) -> HashSet<String> {
    let experiments: HashSet<String> = runs.iter().map(|run| run.experiment.to_string()).collect();
    let repeats = if runs.len() <= RUNS_MAX { runs.len() } else { (RUNS_MAX / experiments.len()).max(1) };
    first_repeats(runs, repeats).map(|run| run.listed.run.clone()).collect()
}

/// Returns the names of the runs whose members and application are plotted.
pub fn choose_timelines(runs: &[Run]) -> HashSet<String> {
    let faulted =
        first_repeats(runs, 1).filter(|run| run.factors.role == Role::Experiment && run.factors.fault.is_some());
    faulted.take(TIMELINES_MAX).map(|run| run.listed.run.clone()).collect()
}

fn first_repeats(runs: &[Run], repeats: usize) -> impl Iterator<Item = &Run> {
    let mut counts: HashMap<String, usize> = HashMap::new();
    runs.iter().filter(move |run| {
        let count = counts.entry(run.experiment.to_string()).or_default();
        *count += 1;
        *count <= repeats
    })
}

/// What a part shows in detail.
pub struct Detail {
    /// Whether each run has a section, and rows in tables.
    pub(super) has_all_runs: bool,
    /// The experiments with plots.
    experiments: HashSet<String>,
}

impl Detail {
    /// Chooses the worst experiments.
    pub fn new(tables: &Tables, has_all_runs: bool) -> Self {
        let mut experiments = HashSet::new();
        for verdict in tables.ranked_verdicts() {
            if experiments.len() < EXPERIMENTS_MAX {
                experiments.insert(verdict.repeats.experiment.within_sweep());
            }
        }
        Self { has_all_runs, experiments }
    }

    /// Whether the experiment of a run has plots.
    pub(super) fn has_experiment(&self, run: &RunAnalysis) -> bool {
        self.experiments.contains(&run.experiment.within_sweep())
    }

    /// Whether a run has a section.
    pub(super) fn has_run(&self, run: &RunAnalysis) -> bool {
        let is_example = run.results.cdf.if_requested().is_some();
        self.has_all_runs || (is_example && self.has_experiment(run))
    }
}
