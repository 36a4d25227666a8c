//! Reads summaries and findings directly from a finished run's folder, without the analyzer's tables.

use std::collections::BTreeMap;

use run_folder::operation::Kind;
use run_folder::other_clients::OtherClients;
use run_folder::phases::{Phase, Phases};
use run_folder::sample::metric;
use run_folder::spec::Pacing;
use run_folder::{Manifest, Result, RunFolder, leaders, reader};

use crate::app::AppSummary;
use crate::bootstrap::{Bootstrap, PhaseIntervals};
use crate::failures::Failures;
use crate::summary::{PhaseSummary, Summarizer, Timing};
use crate::{Finding, Observations, PhaseLevels, Reference, assess};

/// The operations of a run's mix, by phase.
#[derive(Debug)]
pub struct RunSummary {
    /// The run's phases.
    pub phases: Phases,
    /// Its only kind of operation, or `all`.
    pub kind: &'static str,
    summaries: BTreeMap<Phase, PhaseSummary>,
}

impl RunSummary {
    /// Reads a finished run.
    ///
    /// # Errors
    /// When the folder cannot be read.
    pub fn read(folder: &RunFolder, manifest: &Manifest) -> Result<Self> {
        Self::read_with(folder, reader::phases(folder, manifest)?, |_| {})
    }

    fn read_with(folder: &RunFolder, phases: Phases, mut inspect: impl FnMut(Timing)) -> Result<Self> {
        let mut summarizer = Summarizer::default();
        let mut kinds: Vec<Kind> = Vec::new();
        reader::each_operation(folder, |operation| {
            if !operation.kind.is_of_mix() {
                return;
            }
            if !kinds.contains(&operation.kind) {
                kinds.push(operation.kind);
            }
            let timing = Timing {
                intended_ns: operation.intended_ns,
                start_ns: operation.start_ns.unwrap_or(operation.intended_ns),
                end_ns: operation.end_ns,
                outcome: operation.outcome,
            };
            summarizer.add(&phases, timing);
            inspect(timing);
        })?;
        let kind = if let [only] = kinds[..] { only.as_str() } else { "all" };
        Ok(Self { phases, kind, summaries: summarizer.finish().collect() })
    }

    /// Returns a part of the run, if it has a length. [`Phase::All`] is a part only without a fault.
    pub fn phase(&self, phase: Phase) -> Option<&PhaseSummary> {
        self.phases.length_s(phase).filter(|_| self.phases.parts().contains(&phase))?;
        self.summaries.get(&phase)
    }

    fn levels(&self, phase: Phase, intervals: &[(Phase, PhaseIntervals)], failures: &Failures) -> Option<PhaseLevels> {
        let intervals = intervals.iter().find(|(drawn, _)| *drawn == phase).map(|(_, found)| *found);
        let levels = PhaseLevels::new(&self.phases, phase, self.summaries.get(&phase)?, intervals.unwrap_or_default())?;
        Some(PhaseLevels { reasons: failures.reasons(phase), ..levels })
    }
}

/// Whether the samples show a change of leader during the workload.
///
/// # Errors
/// When the folder cannot be read.
pub fn has_leader_change(folder: &RunFolder, manifest: &Manifest) -> Result<bool> {
    let mut reported = Vec::new();
    reader::each_sample(folder, |sample| {
        let member = sample.member.filter(|_| sample.metric == metric::LEADER);
        reported.extend(member.map(|member| (sample.time_ns, member, sample.value as i64)));
    })?;
    let changes = leaders::changes(reported, manifest.cluster.deciding_members());
    Ok(changes.iter().any(|change| change.time_ns < manifest.clock.workload_end_ns))
}

/// Returns what a run's application and clients experienced, and the kind of its operations. The findings lack what
/// only the analyzer computes: wrong answers, recovery, elections and the members' own measurements.
///
/// # Errors
/// When the folder cannot be read.
pub fn client_findings(folder: &RunFolder, manifest: &Manifest) -> Result<(Vec<Finding>, &'static str)> {
    let (observations, before, kind) = observe_clients(folder, manifest)?;
    Ok((assess(&[observations], Reference::Paired(&[before]), |_| None), kind))
}

/// Returns what [`client_findings`] judges: the observations of a run and of its time before the fault, and its kind of
/// operations.
///
/// # Errors
/// When the folder cannot be read.
pub fn observe_clients(folder: &RunFolder, manifest: &Manifest) -> Result<(Observations, Observations, &'static str)> {
    let phases = reader::phases(folder, manifest)?;
    let bootstrap = Bootstrap::new(phases, false);
    let mut tally = bootstrap.tally();
    let run = RunSummary::read_with(folder, phases, |timing| bootstrap.add(&mut tally, timing))?;
    let intervals = bootstrap.intervals(&tally);
    let is_closed_loop = manifest.spec.workload.pacing == Pacing::Closed;
    let failures = Failures::read(folder, &phases, Kind::is_of_mix)?;
    let mut observations = if phases.window().is_some() {
        Observations::from_fault(|phase| run.levels(phase, &intervals, &failures), is_closed_loop)
    } else {
        Observations::from_phase(&run.levels(Phase::All, &intervals, &failures).unwrap_or_default(), is_closed_loop)
    };
    observations.set_other_clients(&OtherClients::of(folder, manifest)?);
    observations.set_periods(&failures);
    let before = run.levels(Phase::Before, &intervals, &failures);
    let mut before = before.map(|levels| Observations::from_phase(&levels, is_closed_loop)).unwrap_or_default();
    if let Some(app) = AppSummary::read(folder, manifest, phases)? {
        app.observe(&mut observations);
        app.observe_requests(Phase::Before, &mut before);
    }
    Ok((observations, before, run.kind))
}
