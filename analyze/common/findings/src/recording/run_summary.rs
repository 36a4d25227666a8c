//! Summarises the requests of one run, for what the recorder says and decides between runs.

use std::collections::BTreeMap;

use run_folder::operation::{Kind, Timing};
use run_folder::phases::{Phase, Phases};
use run_folder::spec::Pacing;
use run_folder::{Manifest, Result, RunFolder, reader};

use crate::claims::reference::FailingReference;
use crate::compare::overview::RunLevels;
use crate::observe::bootstrap::PhaseIntervals;
use crate::observe::resources::Resources;
use crate::observe::summary::{PhaseSummary, Summarizer};
use crate::observe::{Estimate, Observations, PhaseLevels};
use crate::text::{Vocabulary, reference, run_line};

/// The operations of a run's mix, by phase.
#[derive(Debug)]
pub struct RunSummary {
    /// The run's phases.
    pub phases: Phases,
    /// Its only kind of operation, or `all`.
    pub kind: &'static str,
    deadline_ms: f64,
    summaries: BTreeMap<Phase, PhaseSummary>,
}

impl RunSummary {
    /// Reads a finished run.
    ///
    /// # Errors
    /// When the folder cannot be read.
    pub fn read(folder: &RunFolder, manifest: &Manifest) -> Result<Self> {
        let phases = reader::phases(folder, manifest)?;
        Self::read_with(folder, manifest, phases, Kind::is_of_mix, |_, _, _| {})
    }

    pub(super) fn read_with(
        folder: &RunFolder,
        manifest: &Manifest,
        phases: Phases,
        is_selected: impl Fn(Kind) -> bool,
        mut inspect: impl FnMut(usize, Kind, Timing),
    ) -> Result<Self> {
        let mut kinds: Vec<Kind> = Vec::new();
        let mut summarizer = Summarizer::default();
        reader::each_timing(folder, &mut |endpoint, kind, request| {
            if !is_selected(kind) {
                return;
            }
            if !kinds.contains(&kind) {
                kinds.push(kind);
            }
            summarizer.add(&phases, request);
            inspect(endpoint, kind, request);
        })?;
        let kind = if let [only] = kinds[..] { only.as_str() } else { "all" };
        let summaries = summarizer.finish();
        Ok(Self { phases, kind, deadline_ms: manifest.spec.workload.deadline_ms as f64, summaries })
    }

    /// Returns a part of the run, if it has a length. [`Phase::All`] is a part only without a fault.
    pub fn phase(&self, phase: Phase) -> Option<&PhaseSummary> {
        self.phases.length_s(phase).filter(|_| self.phases.parts().contains(&phase))?;
        self.summaries.get(&phase)
    }

    /// Returns the throughput of a part of the run.
    pub fn ops_per_s(&self, phase: Phase) -> Option<f64> {
        self.phase(phase)?.flow.ops_per_s(&self.phases, phase)
    }

    /// Returns a percentile of a part of the run.
    pub fn percentile(&self, phase: Phase, quantile: f64) -> Option<Estimate> {
        self.phase(phase)?.percentile(quantile, self.deadline_ms)
    }

    pub(super) fn has_failures(&self) -> bool {
        self.summaries.values().any(|phase| phase.counts.ok < phase.counts.due())
    }

    pub(super) fn levels(&self, phase: Phase, intervals: PhaseIntervals) -> Option<PhaseLevels> {
        PhaseLevels::new(&self.phases, phase, self.summaries.get(&phase)?, intervals, self.deadline_ms)
    }
}

/// What is said about a run as soon as it has finished.
#[derive(Debug)]
pub struct RunLine {
    /// What its requests got before and during its fault.
    pub effect: String,
    /// Present if the run missed its rate or had failures without a fault.
    pub overload: Option<Overload>,
}

/// A time without a fault in which the cluster missed its rate or had failures.
#[derive(Debug)]
pub struct Overload {
    /// A clause that says so.
    pub description: String,
    /// The throughput in that time.
    pub ops_per_s: f64,
}

impl RunLine {
    /// Reads a finished run.
    ///
    /// # Errors
    /// When the folder cannot be read.
    pub fn read(folder: &RunFolder, manifest: &Manifest) -> Result<Self> {
        let summary = RunSummary::read(folder, manifest)?;
        let is_closed_loop = manifest.spec.workload.pacing == Pacing::Closed;
        let phase_levels = |phase| summary.levels(phase, PhaseIntervals::default());
        let levels = RunLevels::new(manifest, phase_levels, Resources::default());
        let healthy_phase = if manifest.spec.fault.is_some() { Phase::Before } else { Phase::All };
        let overload = phase_levels(healthy_phase).and_then(|healthy| {
            let failing = FailingReference::from_observations(&Observations::from_phase(&healthy, is_closed_loop))?;
            let vocabulary = Vocabulary::new(summary.kind, "", &manifest.spec);
            let description = reference::clause(&failing, vocabulary.noun, vocabulary.operation());
            Some(Overload { description, ops_per_s: healthy.ops_per_s? })
        });
        Ok(Self { effect: run_line::describe(&levels, is_closed_loop), overload })
    }
}
