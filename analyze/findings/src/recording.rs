//! Reads summaries and findings directly from a finished run's folder, without the analyzer's tables.

mod references;
mod sweep;

use std::collections::BTreeMap;

use run_folder::operation::Kind;
use run_folder::other_clients::OtherClients;
use run_folder::phases::{Phase, Phases};
use run_folder::sample::metric;
use run_folder::spec::Pacing;
use run_folder::{FaultEvent, Manifest, Operation, Result, RunFolder, leaders, reader};

use crate::claims::reference::FailingReference;
use crate::claims::{RunContext, SetupLimit};
use crate::judge::design::{Elections, Factors, RunFacts};
use crate::judge::overview::RunLevels;
use crate::observe::absence::{self, Status};
use crate::observe::app::AppSummary;
use crate::observe::bootstrap::{Bootstrap, PhaseIntervals};
use crate::observe::failures::Failures;
use crate::observe::groups::{GroupCollector, RunGroups};
use crate::observe::outage::{Waits, Writes};
use crate::observe::resources::{ResourceCollector, Resources};
use crate::observe::stretches::StretchCollector;
use crate::observe::summary::{PhaseSummary, Summarizer, Timing};
use crate::observe::{Estimate, Observation, Observations, PhaseLevels, Quantity, watches};
use crate::text::{Subject, reference, run_line};

pub use references::judge_run;
pub use sweep::{RunVerdict, Sweep};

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
        Self::read_with(folder, manifest, reader::phases(folder, manifest)?, |_, _| {})
    }

    fn read_with(
        folder: &RunFolder,
        manifest: &Manifest,
        phases: Phases,
        mut inspect: impl FnMut(&Operation, Timing),
    ) -> Result<Self> {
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
            inspect(&operation, timing);
        })?;
        let kind = if let [only] = kinds[..] { only.as_str() } else { "all" };
        let mut summaries: BTreeMap<Phase, PhaseSummary> = summarizer.finish().collect();
        let mut whole = PhaseSummary::default();
        summaries.iter().filter(|(phase, _)| **phase != Phase::WarmUp).for_each(|(_, part)| whole.merge(part));
        summaries.insert(Phase::All, whole);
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

    /// Returns the levels of a phase without intervals and details.
    fn plain_levels(&self, phase: Phase) -> Option<PhaseLevels> {
        PhaseLevels::new(&self.phases, phase, self.summaries.get(&phase)?, PhaseIntervals::default(), self.deadline_ms)
    }

    fn levels(
        &self,
        phase: Phase,
        intervals: &[(Phase, PhaseIntervals)],
        failures: &Failures,
        groups: &RunGroups,
    ) -> Option<PhaseLevels> {
        let intervals = intervals.iter().find(|(drawn, _)| *drawn == phase).map(|(_, found)| *found);
        let levels = PhaseLevels::new(
            &self.phases,
            phase,
            self.summaries.get(&phase)?,
            intervals.unwrap_or_default(),
            self.deadline_ms,
        )?;
        Some(PhaseLevels { pinned: groups.pinned(phase), ..levels.with_failures(failures, phase) })
    }
}

/// What the members' samples show.
#[derive(Debug)]
struct MemberFacts {
    leader_changes_ns: Vec<i64>,
    elections: Elections,
    resources: Resources,
    longest_absence: Option<Observation>,
}

impl MemberFacts {
    fn read(folder: &RunFolder, manifest: &Manifest) -> Result<Self> {
        let end_ns = manifest.clock.workload_end_ns;
        let mut reported = Vec::new();
        let mut statuses = Vec::new();
        let mut terms = [0.0_f64; 2];
        let mut resources = ResourceCollector::new(manifest.cluster.members.len(), end_ns);
        reader::each_sample(folder, |sample| {
            resources.add(sample.time_ns, sample.member, &sample.metric, sample.value);
            let member = sample.member.filter(|_| sample.metric == metric::LEADER);
            reported.extend(member.map(|member| (sample.time_ns, member, sample.value as i64)));
            if [metric::LEADER, metric::STATUS_FAILED].contains(&&*sample.metric) && sample.time_ns < end_ns {
                let is_serving = sample.metric == metric::LEADER && sample.value >= 0.0;
                let member = sample.member.and_then(|member| usize::try_from(member).ok());
                statuses.extend(member.map(|member| Status { time_ns: sample.time_ns, member, is_serving }));
            }
            if sample.metric == metric::RAFT_TERM && sample.time_ns < end_ns {
                let highest = &mut terms[usize::from(sample.time_ns >= 0 && terms[0] > 0.0)];
                *highest = highest.max(sample.value);
            }
        })?;
        let changes = leaders::changes(reported, manifest.cluster.deciding_members());
        let leader_changes_ns: Vec<_> = changes.iter().map(|change| change.time_ns).filter(|&ns| ns < end_ns).collect();
        let elections = Elections::new(!leader_changes_ns.is_empty(), terms[1] > terms[0]);
        let longest_absence = absence::longest(&reader::faults(folder)?, &statuses, &member_names(manifest));
        Ok(Self { leader_changes_ns, elections, resources: resources.finish(), longest_absence })
    }

    /// Adds only what happened: whether the samples have gaps is for the analyzer to say.
    fn observe(&self, phases: &Phases, observations: &mut Observations) {
        let start_ns = phases.window().map_or(0, |window| window.from_ns);
        let changes =
            Observation::count_events(phases, self.leader_changes_ns.iter().copied().filter(|&ns| ns >= start_ns));
        if changes.value > 0.0 {
            observations.set(Quantity::LeaderChanges, changes);
        }
        if let Some(absence) = &self.longest_absence {
            observations.set(Quantity::MemberAway, absence.clone());
        }
    }
}

fn member_names(manifest: &Manifest) -> Vec<String> {
    manifest.cluster.members.iter().map(|member| member.name.clone()).collect()
}

/// Reads what decides which other runs a finished run belongs with.
///
/// # Errors
/// When the folder cannot be read.
pub fn read_facts(folder: &RunFolder, manifest: &Manifest) -> Result<RunFacts> {
    let elections = MemberFacts::read(folder, manifest)?.elections;
    Ok(RunFacts { factors: Factors::new(manifest, &reader::faults(folder)?), elections, is_selected: true })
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
        let levels = RunLevels::new(manifest, |phase| summary.plain_levels(phase), Resources::default());
        let healthy_phase = if manifest.spec.fault.is_some() { Phase::Before } else { Phase::All };
        let overload = summary.plain_levels(healthy_phase).and_then(|healthy| {
            let failing = FailingReference::from_observations(&Observations::from_phase(&healthy, is_closed_loop))?;
            let subject = Subject::new(summary.kind, "", &manifest.spec);
            let description = reference::clause(&failing, subject.noun, subject.operation());
            Some(Overload { description, ops_per_s: healthy.ops_per_s? })
        });
        Ok(Self { effect: run_line::describe(&levels, is_closed_loop), overload })
    }
}

/// The quantities that have a noise floor.
const NOISY: [Quantity; 4] = [Quantity::Throughput, Quantity::Median, Quantity::P90, Quantity::P99];

/// What a run's application and clients experienced. It lacks what only the analyzer computes: wrong answers, alarms,
/// recovery, re-elections and the members' own measurements.
#[derive(Debug)]
pub struct Recording {
    manifest: Manifest,
    factors: Factors,
    faults: Vec<FaultEvent>,
    /// Its only kind of operation, or `all`.
    kind: &'static str,
    observations: Observations,
    before: Option<Observations>,
    /// The requests of the whole run.
    whole: Observations,
    groups: RunGroups,
    levels: RunLevels,
    members: MemberFacts,
    limit: Option<SetupLimit>,
    /// [`NOISY`] in each phase, without lower bounds. Without a fault, the phases are the thirds of the run.
    values: BTreeMap<Phase, [Option<f64>; NOISY.len()]>,
}

impl Recording {
    /// Reads a finished run.
    ///
    /// # Errors
    /// When the folder cannot be read.
    pub fn read(folder: &RunFolder) -> Result<Self> {
        let manifest = folder.manifest()?;
        let phases = reader::phases(folder, &manifest)?;
        let has_fault = phases.window().is_some();
        let compared =
            if has_fault { phases } else { Phases::middle_third(manifest.spec.workload.warm_up_ms, phases.end_ns()) };
        let is_closed_loop = manifest.spec.workload.pacing == Pacing::Closed;
        let bootstrap = Bootstrap::new(compared, !has_fault, manifest.spec.workload.pacing);
        let mut tally = bootstrap.tally();
        let faults = reader::faults(folder)?;
        let mut groups = GroupCollector::new(&manifest, &faults, phases);
        let mut stretches = StretchCollector::new(&manifest, &faults, phases);
        let mut writes = Writes::default();
        let mut waits = Waits::new(&manifest);
        let summary = RunSummary::read_with(folder, &manifest, compared, |operation, timing| {
            bootstrap.add(&mut tally, timing);
            writes.add(operation);
            waits.add(timing);
            stretches.add(operation.endpoint.into(), operation.kind, timing);
            groups.add(operation.endpoint.into(), operation.kind, timing);
        })?;
        let groups = groups.finish();
        let intervals = bootstrap.intervals(&tally, summary.deadline_ms);
        let failures = Failures::read(folder, &manifest, &phases, Kind::is_of_mix)?;

        let whole = summary.levels(Phase::All, &intervals, &failures, &groups).unwrap_or_default();
        let mut whole = Observations::from_phase(&whole, is_closed_loop);
        let mut observations = if has_fault {
            Observations::from_fault(|phase| summary.levels(phase, &intervals, &failures, &groups), is_closed_loop)
        } else {
            whole.clone()
        };
        observations.set_other_clients(&OtherClients::of(folder, &manifest)?, &member_names(&manifest));
        observations.set_periods(&failures);
        stretches.finish().observe(&failures, &mut observations);
        let members = MemberFacts::read(folder, &manifest)?;
        members.observe(&phases, &mut observations);
        if let Some(outages) = writes.outages(&phases) {
            outages.observe(&phases, writes.per_s(&phases), &waits, &members.leader_changes_ns, &mut observations);
        }
        let before = summary.levels(Phase::Before, &intervals, &failures, &groups).filter(|_| has_fault);
        let mut before = before.map(|levels| Observations::from_phase(&levels, is_closed_loop));
        if let Some(app) = AppSummary::read(folder, &manifest, phases)? {
            app.observe(&mut observations);
            app.observe_requests(Phase::All, &mut whole);
            before.iter_mut().for_each(|before| app.observe_requests(Phase::Before, before));
        }
        let values = summary.summaries.iter().map(|(&phase, part)| {
            let values = NOISY.map(|quantity| match quantity.quantile() {
                Some(quantile) => part.percentile(quantile, summary.deadline_ms)?.exact_value(),
                None => part.flow.ops_per_s(&compared, phase),
            });
            (phase, values)
        });
        let context = RunContext { manifest: &manifest, faults: &faults, resources: members.resources };
        Ok(Self {
            limit: SetupLimit::find(folder, &context)?,
            values: values.collect(),
            levels: RunLevels::new(
                &manifest,
                |phase| summary.levels(phase, &intervals, &failures, &groups),
                members.resources,
            ),
            kind: summary.kind,
            groups: groups.with_watchers(watches::read(folder, &manifest, &faults, phases)?),
            factors: Factors::new(&manifest, &faults),
            manifest,
            faults,
            observations,
            before,
            whole,
            members,
        })
    }

    fn observe_as_variant(&self) -> Observations {
        let mut observations = self.observations.clone();
        self.members.resources.observe(&mut observations, self.whole.get(Quantity::Throughput).map(|run| run.value));
        observations
    }

    fn value(&self, phase: Phase, quantity: Quantity) -> Option<f64> {
        self.values.get(&phase)?[NOISY.iter().position(|noisy| *noisy == quantity)?]
    }
}
