//! The one way from a run folder to its observations, and from these to findings, for both programs.

mod column;
mod effects;
mod references;
mod run_summary;
mod study;
mod sweep;
mod undisturbed;

use std::collections::BTreeMap;

pub use effects::Effects;
pub use references::judge_run;
use run_folder::operation::Kind;
use run_folder::other_clients::OtherClients;
use run_folder::phases::{Phase, Phases};
use run_folder::{FaultEvent, Manifest, Result, RunFolder, reader};
pub use run_summary::{Overload, RunLine, RunSummary};
pub use study::Study;
pub use sweep::{RunVerdict, Sweep};

use crate::claims::{RunContext, SetupLimit};
use crate::compare::design::Elections;
use crate::compare::overview::{OF_OTHER_CLIENTS, RunLevels};
use crate::observe::app::AppSummary;
use crate::observe::bootstrap::Bootstrap;
use crate::observe::cluster::ClusterHistory;
use crate::observe::distortion::{Distortion, phase_ns};
use crate::observe::failures::Failures;
use crate::observe::groups::{GroupCollector, RunGroups};
use crate::observe::log_gaps::LogGaps;
use crate::observe::members::{Member, slow_members};
use crate::observe::outage::Writes;
use crate::observe::recovery::{self, OtherRecoveries, Recovery, Rule, Timeline};
use crate::observe::resources::Resources;
use crate::observe::stretches::StretchCollector;
use crate::observe::{Observations, PhaseLevels, Quantity, watches, why_unsampled};

/// A run to read.
#[derive(Debug, Clone, Copy)]
pub struct RunSource<'a> {
    /// Its folder.
    pub folder: &'a RunFolder,
    /// Its manifest.
    pub manifest: &'a Manifest,
    /// Its rows of faults.
    pub faults: &'a [FaultEvent],
    /// Its phases.
    pub phases: Phases,
    /// What its samples show.
    pub cluster: &'a ClusterHistory,
    /// The only kind of operation that counts; by default all kinds of the mix.
    pub kind: Option<Kind>,
    /// How much of it to read.
    pub options: RecordingOptions,
}

/// How much of a run is read.
#[derive(Debug, Clone, Copy)]
pub struct RecordingOptions {
    /// Whether its numbers get intervals, which answers need.
    pub has_intervals: bool,
    /// What counts as recovered. Without it, recovery and outages are not observed, which saves time and memory.
    pub recovery: Option<Rule>,
}

impl RunSource<'_> {
    fn is_selected(&self, kind: Kind) -> bool {
        self.kind.map_or(kind.is_of_mix(), |selected| selected == kind)
    }
}

/// How much of a reference counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReferenceTime {
    /// All of it, as in the numbers that are shown.
    Measured,
    /// Its undisturbed repeats, and the undisturbed seconds of those that were mostly undisturbed.
    Undisturbed,
}

/// What was observed in a run.
#[derive(Debug, Clone)]
pub struct Recording {
    /// Everything but its requests. The analyzer adds what only it checks: wrong answers, and the members' metrics.
    pub events: Observations,
    /// What became of its leases, lock and watches.
    pub other_clients: OtherClients,
    /// What its members used.
    pub resources: Resources,
    /// What in its setup limited it.
    pub limit: Option<SetupLimit>,
    /// Its only kind of operation, or `all`.
    pub kind: &'static str,
    name: String,
    manifest: Manifest,
    faults: Vec<FaultEvent>,
    phases: Phases,
    elections: Elections,
    /// Without a fault, the phases are the thirds of the run.
    levels: BTreeMap<Phase, PhaseLevels>,
    /// The requests during and after the fault, or in the middle third.
    during: Observations,
    before: Option<Observations>,
    whole: Observations,
    distortion: Distortion,
    /// Takes the place of `before` and `whole` as a reference, if they were disturbed. It has their undisturbed seconds if
    /// these are most of the time, and else nothing.
    undisturbed: BTreeMap<Phase, Observations>,
    groups: RunGroups,
}

impl Recording {
    /// Reads all of a finished run.
    ///
    /// # Errors
    /// When the folder cannot be read.
    pub fn read(folder: &RunFolder) -> Result<Self> {
        let manifest = &folder.manifest()?;
        manifest.verify_tables(folder)?;
        let faults = &reader::faults(folder)?;
        let phases = reader::phases(folder, manifest)?;
        let cluster = &ClusterHistory::read(folder, manifest, faults, phases.end_ns())?;
        let options = RecordingOptions { has_intervals: true, recovery: Some(Rule::default()) };
        Self::new(&RunSource { folder, manifest, faults, phases, cluster, kind: None, options })
    }

    /// Reads a run.
    ///
    /// # Errors
    /// When the folder cannot be read.
    pub fn new(source: &RunSource<'_>) -> Result<Self> {
        let RunSource { folder, manifest, faults, phases, cluster, options, .. } = *source;
        let workload = &manifest.spec.workload;
        let has_fault = manifest.may_have_fault();
        let compared = if has_fault { phases } else { Phases::middle_third(workload.warm_up_ms, phases.end_ns()) };

        let bootstrap = Bootstrap::new(compared, !has_fault, workload.pacing);
        let mut tally = bootstrap.tally();
        let mut groups = GroupCollector::new(manifest, faults, phases);
        let mut stretches = StretchCollector::new(manifest, faults, phases);
        let mut writes = Writes::new(manifest);
        let mut timeline = Timeline::new(&Member::list(manifest, faults));
        if options.recovery.is_some() {
            timeline.reserve(manifest.rows.operations);
        }
        let is_selected = |kind| source.is_selected(kind);
        let summary = RunSummary::read_with(folder, manifest, compared, is_selected, |endpoint, kind, request| {
            groups.add(endpoint, kind, request);
            stretches.add(endpoint, kind, request);
            if options.has_intervals {
                bootstrap.add(&mut tally, request);
            }
            if options.recovery.is_some() {
                writes.add(kind, request);
                timeline.add(endpoint, request);
            }
        })?;
        let watchers = if source.kind.is_none() { watches::read(folder, manifest, faults, phases)? } else { None };
        let groups = groups.finish().with_watchers(watchers);
        let intervals =
            if options.has_intervals { bootstrap.intervals(&tally, workload.deadline_ms as f64) } else { Vec::new() };
        let other_clients = OtherClients::of(folder, manifest)?;
        let failures = if summary.has_failures() || other_clients != OtherClients::default() {
            Failures::read(folder, manifest, &phases, is_selected)?
        } else {
            Failures::default()
        };
        let levels = Phase::ALL.into_iter().filter_map(|phase| {
            let drawn = intervals.iter().find(|(drawn, _)| *drawn == phase).map(|(_, intervals)| *intervals);
            let levels = summary.levels(phase, drawn.unwrap_or_default())?.with_failures(&failures, phase);
            Some((phase, PhaseLevels { pinned: groups.pinned(phase), ..levels }))
        });
        let mut run = Self {
            events: Observations::default(),
            levels: levels.collect(),
            other_clients,
            resources: cluster.resources,
            limit: SetupLimit::find(folder, &RunContext { manifest, faults, resources: cluster.resources })?,
            name: folder.name(),
            manifest: manifest.clone(),
            faults: faults.to_vec(),
            phases,
            elections: elections(cluster),
            kind: summary.kind,
            during: Observations::default(),
            before: None,
            whole: Observations::default(),
            distortion: Distortion {
                log_gaps: LogGaps::read(folder, manifest, faults, &phases)?,
                ..Distortion::new(manifest, &phases)
            },
            undisturbed: BTreeMap::new(),
            groups,
        };
        drop(summary);
        run.observe_undisturbed(source, &compared)?;
        run.observe_requests(AppSummary::read(folder, manifest, phases)?.as_ref());
        stretches.finish().observe(&failures, &mut run.during);
        run.events.set_other_clients(&other_clients, manifest);
        run.events.set_moments(&failures);
        cluster.observe(manifest, &phases, &mut run.events);
        if has_fault && let Some(rule) = options.recovery {
            writes.observe(&compared, &phases, &cluster.elections_ns(), &mut run.events);
            run.observe_recovery(source, timeline, &rule)?;
        }
        Ok(run)
    }

    /// Returns the recording of only some of its requests, given their levels in each phase.
    pub fn with_requests(&self, levels: BTreeMap<Phase, PhaseLevels>) -> Self {
        let mut part = Self {
            events: Observations::default(),
            name: self.name.clone(),
            manifest: self.manifest.clone(),
            faults: self.faults.clone(),
            levels,
            during: Observations::default(),
            before: None,
            whole: Observations::default(),
            distortion: self.distortion.clone(),
            undisturbed: self.undisturbed.keys().map(|&phase| (phase, Observations::default())).collect(),
            groups: RunGroups::default(),
            ..*self
        };
        part.observe_requests(None);
        part
    }

    fn observe_undisturbed(&mut self, source: &RunSource<'_>, compared: &Phases) -> Result<()> {
        let can_be_baseline = !self.manifest.spec.has_fault() || self.manifest.spec.is_control();
        let phases: &[Phase] = if can_be_baseline { &[Phase::Before, Phase::All] } else { &[Phase::Before] };
        for &phase in phases {
            let time_ns = phase_ns(compared, phase);
            if !time_ns.is_empty() && self.distortion.disturbed_share(&time_ns) > 0.0 {
                let part = self.distortion.undisturbed_part(&time_ns);
                let observations = part.map(|part| undisturbed::observe(source, &part)).transpose()?;
                self.undisturbed.insert(phase, observations.unwrap_or_default());
            }
        }
        Ok(())
    }

    /// Returns the time before the fault, or the whole run, as a reference.
    fn observe_reference(&self, phase: Phase, time: ReferenceTime) -> Observations {
        let measured = if phase == Phase::Before { self.before.as_ref() } else { Some(&self.whole) };
        let undisturbed = if time == ReferenceTime::Undisturbed { self.undisturbed.get(&phase) } else { None };
        undisturbed.or(measured).cloned().unwrap_or_default()
    }

    fn observe_requests(&mut self, app: Option<&AppSummary>) {
        let is_closed_loop = !self.manifest.is_open_loop();
        let observe_phase = |phase| {
            let mut observations = Observations::from_phase(self.levels.get(&phase)?, is_closed_loop);
            if let Some(app) = app {
                app.observe_requests(phase, &mut observations);
            }
            Some(observations.without_unmeasured(&self.manifest))
        };
        self.whole = observe_phase(Phase::All).unwrap_or_default();
        self.before = observe_phase(Phase::Before);
        if self.manifest.may_have_fault() {
            self.during = Observations::from_fault(|phase| self.levels.get(&phase).cloned(), is_closed_loop);
        } else {
            self.during = observe_phase(Phase::During).unwrap_or_default();
            // Without a fault, no part of the run excuses failures in another.
            for quantity in [Quantity::FAILED, Quantity::SLOWEST, Quantity::ACHIEVED_RATE] {
                self.before.iter_mut().for_each(|before| before.remove(quantity));
            }
        }
        if self.phases.window().is_none()
            && let Some(whole) = self.levels.get(&Phase::All)
        {
            self.during.set_failures(whole);
            if !is_closed_loop {
                self.during.set_rate(whole);
            }
        }
        if let Some(app) = app {
            app.observe(&mut self.events);
        }
    }

    fn observe_recovery(&mut self, source: &RunSource<'_>, mut timeline: Timeline, rule: &Rule) -> Result<()> {
        let RunSource { folder, manifest, phases, cluster, .. } = source;
        let Some(window) = phases.window().filter(|window| window.to_ns < phases.end_ns()) else { return Ok(()) };
        let recorded_s = (phases.end_ns() - window.to_ns) as f64 / 1e9;
        timeline.sort();
        let requests = timeline.recovery(phases, rule);
        let why_not = requests.as_ref().err().copied().unwrap_or("too few requests succeeded before the fault");
        let others = match source.kind {
            None => OtherRecoveries::read(folder, manifest, phases, rule)?,
            Some(_) => OtherRecoveries::default(),
        };
        let clients = Recovery::with_other_clients(requests.ok().as_ref(), others);
        let quantities = [Quantity::RECOVERY, Quantity::CLIENTS_NOT_RECOVERED];
        recovery::observe_longest(&mut self.events, quantities, &clients, recorded_s, why_not);

        let names: Vec<_> = manifest.cluster.members.iter().map(|member| member.name.clone()).collect();
        let member = recovery::caught_up(&cluster.leadership, phases, &names, rule);
        let why_not = why_unsampled(manifest, "the members were not sampled for long enough after the fault");
        let quantities = [Quantity::CATCH_UP, Quantity::MEMBER_NOT_RECOVERED];
        recovery::observe_longest(&mut self.events, quantities, member.as_slice(), recorded_s, why_not);
        Ok(())
    }

    /// Returns all observations, with the requests of the whole run or else of its fault.
    fn observe(&self, is_whole: bool) -> Observations {
        let mut observations = if is_whole { &self.whole } else { &self.during }.clone();
        observations.extend(&self.events);
        observations.without_unmeasured(&self.manifest)
    }

    /// Returns every statistic of the requests of a phase.
    fn observe_statistics(&self, phase: Phase) -> Observations {
        let observations = self.levels.get(&phase).map(Observations::from_all_statistics).unwrap_or_default();
        observations.without_unmeasured(&self.manifest)
    }

    /// Observes the run under its fault, or as a whole if it has none.
    fn observe_as_variant(&self) -> Observations {
        let mut observations = self.observe(!self.manifest.may_have_fault());
        let whole = self.levels.get(&Phase::All).filter(|_| observations.get(Quantity::THROUGHPUT).is_some());
        self.resources.observe(&mut observations, whole.and_then(|whole| whole.ops_per_s));
        observations.distortion.clone_from(&self.distortion);
        observations
    }

    /// Whether the requests of an open loop kept their rate during the fault.
    pub fn has_kept_rate(&self) -> bool {
        self.levels.get(&Phase::During).and_then(|levels| levels.rate).is_some_and(|rate| rate.is_kept)
    }

    /// Returns what the tables of the overview need.
    pub fn run_levels(&self) -> RunLevels {
        let mut levels = RunLevels::new(&self.manifest, |phase| self.levels.get(&phase).cloned(), self.resources);
        levels.is_disturbed = self.distortion.is_disturbed();
        for quantity in OF_OTHER_CLIENTS.into_iter().chain([Quantity::LONGEST_GAP]) {
            levels.events.try_set(quantity, self.events.get(quantity).cloned(), "the run does not have it");
        }
        levels.slow_members = slow_members(&self.manifest, &self.faults);
        levels.slow_member = self.groups.slow_member();
        levels.kinds = self.observe_kinds();
        levels
    }

    /// Returns a quantity that has a noise floor, unless it is a lower bound.
    fn value(&self, phase: Phase, quantity: Quantity) -> Option<f64> {
        let levels = self.levels.get(&phase)?;
        match quantity {
            Quantity::THROUGHPUT | Quantity::ACHIEVED_RATE => levels.ops_per_s,
            _ if Quantity::RESPONSE_TIMES.contains(&quantity) => levels.times.get(quantity)?.exact_value(),
            _ => None,
        }
    }
}

fn elections(cluster: &ClusterHistory) -> Elections {
    Elections::new(!cluster.leader_changes.is_empty(), !cluster.elections_ns().is_empty())
}
