//! The tables that summarise experiments: at the end of a sweep and of a verdict, at the top of a report, and as
//! `analyze verdict --overview`.

mod table;
mod targets;
#[cfg(test)]
mod tests;

use std::cmp::Ordering;

use run_folder::Manifest;
use run_folder::manifest::Role;
use run_folder::phases::Phase;
use run_folder::spec::WorkloadSpec;

use crate::design::Factors;
use crate::resources::Resources;
use crate::{Level, Observation, Observations, PhaseLevels, Quantity};

pub use table::{Table, tables};

/// The phases that the tables show.
pub const PHASES: [Phase; 3] = [Phase::Before, Phase::During, Phase::After];

/// What the tables need of a run.
#[derive(Debug, Clone)]
pub struct RunLevels {
    /// In the order of [`PHASES`].
    phases: [Option<Observations>; PHASES.len()],
    resources: Resources,
}

impl RunLevels {
    /// Collects the phases of a run. All of a run without a fault counts as [`Phase::During`].
    pub fn new(manifest: &Manifest, levels: impl Fn(Phase) -> Option<PhaseLevels>, resources: Resources) -> Self {
        let has_fault = manifest.spec.fault.is_some() || !manifest.knows("spec.fault");
        let phases = if has_fault { PHASES.map(levels) } else { [None, levels(Phase::All), None] };
        let phases = phases.map(|levels| Some(Observations::from_phase(&levels?, true).without_unmeasured(manifest)));
        Self { phases, resources }
    }

    fn phase(&self, phase: Phase) -> Option<&Observations> {
        self.phases[PHASES.iter().position(|known| *known == phase)?].as_ref()
    }

    fn observe(&self, phase: Phase, quantity: Quantity) -> Option<Observation> {
        let observations = self.phase(phase)?;
        match quantity {
            Quantity::Cpu => self.resources.cpu_cores.map(Observation::new),
            Quantity::CpuPerRequest => {
                self.resources.cpu_us_per_request(observations.get(Quantity::Throughput)?.value).map(Observation::new)
            }
            Quantity::PeakMemory => self.resources.memory_peak_mib.map(Observation::new),
            _ => observations.get(quantity).cloned(),
        }
    }
}

/// The repeats of a label, either all with or all without a leader change.
#[derive(Debug, Clone)]
pub struct Experiment {
    /// The runs' label, with what tells them from other runs with that label.
    pub label: String,
    /// The factors of the first run.
    pub factors: Factors,
    /// The manifest of the first run.
    pub manifest: Manifest,
    /// Whether the leader changed in them.
    pub has_leader_change: bool,
    /// One for each repeat.
    pub runs: Vec<RunLevels>,
    /// What a whole-run fault is compared with; empty for other runs.
    pub baselines: Vec<RunLevels>,
}

impl Experiment {
    /// Returns the label, with whatever sets these runs apart.
    pub fn name(&self) -> String {
        let change = if self.has_leader_change { ", leader changed" } else { "" };
        format!("{}{change}{}", self.label, if self.factors.role == Role::Control { " (control)" } else { "" })
    }

    /// Whether the runs have a fault.
    pub fn has_fault(&self) -> bool {
        self.factors.fault.is_some()
    }

    /// Pools a quantity of a phase over the repeats. The baselines of a whole-run fault stand in for the time before it.
    pub fn level(&self, phase: Phase, quantity: Quantity) -> Option<Level> {
        let observations = if phase == Phase::Before && !self.baselines.is_empty() {
            self.baselines.iter().filter_map(|run| run.observe(Phase::During, quantity)).collect()
        } else {
            self.runs.iter().filter_map(|run| run.observe(phase, quantity)).collect()
        };
        Level::new(quantity, observations)
    }

    fn workload(&self) -> &WorkloadSpec {
        &self.manifest.spec.workload
    }
}

/// Orders labels for reading: by words, and by value where they contain numbers, so that `delay20` comes before
/// `delay100`.
pub fn reading_order(a: &str, b: &str) -> Ordering {
    words_and_numbers(a).cmp(&words_and_numbers(b)).then_with(|| a.cmp(b))
}

fn words_and_numbers(text: &str) -> Vec<(String, u64)> {
    let mut parts = vec![(String::new(), 0_u64)];
    for c in text.chars() {
        let last = parts.last_mut().expect("there is always a part");
        match c.to_digit(10) {
            Some(digit) => last.1 = last.1.saturating_mul(10).saturating_add(digit.into()),
            None if last.1 > 0 => parts.push((c.to_string(), 0)),
            None => last.0.push(c),
        }
    }
    parts
}
