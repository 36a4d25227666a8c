//! Reads the effects of a sweep's experiments after each repeat. They are the findings that `analyze delta` shows.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use findings::recording::{Recording, Sweep};
use findings::{Contrast, Quantity};
use recorder_system::error::Error;
use run_folder::manifest::Role;
use run_folder::{Label, RunFolder, SweepManifest};

use crate::ui::terminal;

/// The effect of each experiment, or the reason why it cannot be measured.
pub(super) type Effects = BTreeMap<Label, Result<Contrast, &'static str>>;

/// Reads the runs of a sweep, each only once.
#[derive(Debug)]
pub(super) struct EffectsReader {
    metric: Quantity,
    /// By name of the run folder; `None` where it cannot be read.
    runs: BTreeMap<String, Option<Recording>>,
}

impl EffectsReader {
    pub(super) fn new(metric: Quantity) -> Self {
        Self { metric, runs: BTreeMap::new() }
    }

    /// Returns the effects over all finished runs.
    pub(super) fn read(&mut self, manifest: &SweepManifest, results: &Path) -> Effects {
        let mut recordings = Vec::new();
        for name in manifest.runs.iter().filter(|run| run.role != Role::Capacity).filter_map(|run| run.finished()) {
            let recording = self
                .runs
                .entry(name.to_owned())
                .or_insert_with(|| read_run(&results.join(name)).inspect_err(terminal::error).ok());
            recordings.extend(recording.clone());
        }
        let sweep = Sweep::new(recordings);
        let experiments = manifest.runs.iter().filter(|run| run.role == Role::Experiment);
        let labels: BTreeSet<&Label> = experiments.map(|run| &run.spec.label).collect();
        labels.into_iter().map(|label| (label.clone(), sweep.measure_effect(label.as_str(), self.metric))).collect()
    }
}

fn read_run(path: &Path) -> Result<Recording, Error> {
    Ok(Recording::read(&RunFolder::open(path)?)?)
}
