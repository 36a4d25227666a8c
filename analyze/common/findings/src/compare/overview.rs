//! The levels of experiments in each phase, for the tables of the overview and for plots of trends.

use std::collections::{BTreeMap, BTreeSet};

use run_folder::Manifest;
use run_folder::manifest::Role;
use run_folder::operation::Kind;
use run_folder::phases::Phase;
use run_folder::spec::WorkloadSpec;

use crate::compare::Level;
use crate::compare::design::Factors;
use crate::observe::groups::SlowMember;
use crate::observe::resources::Resources;
use crate::observe::{OUTAGE_MS_MIN, Observation, Observations, PhaseLevels, Quantity, Unit};

/// The phases that the tables show.
pub const PHASES: [Phase; 3] = [Phase::Before, Phase::During, Phase::After];

/// What can happen to leases, the lock and watches, and is hidden in the totals of requests.
pub(crate) const OF_OTHER_CLIENTS: [Quantity; 4] =
    [Quantity::LEASES_LOST, Quantity::LOCK_LOST, Quantity::WATCH_MISSED, Quantity::WATCH_LATE];

/// What the tables need of a run.
#[derive(Debug, Clone)]
pub struct RunLevels {
    /// In the order of [`PHASES`].
    phases: [Option<Observations>; PHASES.len()],
    resources: Resources,
    /// Whether other programs or a saturated load generator may have slowed it down.
    pub is_disturbed: bool,
    /// See [`crate::members::slow_members`].
    pub(crate) slow_members: Vec<usize>,
    pub(crate) slow_member: Option<SlowMember>,
    /// The requests of each kind in [`Phase::During`], if it has several kinds.
    pub(crate) kinds: BTreeMap<Kind, Observations>,
    /// Its longest gap, and [`OF_OTHER_CLIENTS`]. They count as [`Phase::During`].
    pub(crate) events: Observations,
}

impl RunLevels {
    /// Collects the phases of a run. All of a run without a fault counts as [`Phase::During`].
    pub fn new(manifest: &Manifest, levels: impl Fn(Phase) -> Option<PhaseLevels>, resources: Resources) -> Self {
        let phases = if manifest.may_have_fault() { PHASES.map(levels) } else { [None, levels(Phase::All), None] };
        let phases = phases.map(|levels| {
            let levels = levels?;
            let mut observations = Observations::from_all_statistics(&levels);
            if manifest.is_open_loop() {
                observations.set_rate(&levels);
            }
            Some(observations.without_unmeasured(manifest))
        });
        Self {
            phases,
            resources,
            is_disturbed: false,
            slow_members: Vec::new(),
            slow_member: None,
            kinds: BTreeMap::new(),
            events: Observations::default(),
        }
    }

    /// Returns the latency and the failures of one kind of request in [`Phase::During`].
    fn with_only(&self, kind: Kind) -> Self {
        Self {
            phases: [None, self.kinds.get(&kind).cloned(), None],
            resources: Resources::default(),
            events: Observations::default(),
            ..self.clone()
        }
    }

    fn phase(&self, phase: Phase) -> Option<&Observations> {
        self.phases[PHASES.iter().position(|known| *known == phase)?].as_ref()
    }

    /// Returns a quantity of a phase, if it was measured.
    pub fn observe(&self, phase: Phase, quantity: Quantity) -> Option<Observation> {
        let observations = self.phase(phase)?;
        match quantity {
            Quantity::CPU => self.resources.cpu_cores.map(Observation::new),
            Quantity::CPU_PER_REQUEST => {
                self.resources.cpu_us_per_request(observations.get(Quantity::THROUGHPUT)?.value).map(Observation::new)
            }
            Quantity::PEAK_MEMORY => self.resources.memory_peak_mib.map(Observation::new),
            _ if phase == Phase::During => observations.get(quantity).or(self.events.get(quantity)).cloned(),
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

    /// Returns what happened to its leases, lock and watches, if that was harm in any run.
    pub fn harms_to_other_clients(&self) -> impl Iterator<Item = (Quantity, Level)> {
        OF_OTHER_CLIENTS.into_iter().filter_map(|quantity| {
            let level = self.level(Phase::During, quantity)?;
            let negligible = if quantity.unit() == Unit::Ms { OUTAGE_MS_MIN } else { 0.0 };
            (level.range().1 > negligible).then_some((quantity, level))
        })
    }

    /// Returns each kind of request as an experiment with only its latency and failures; nothing if there is only one.
    pub fn by_kind(&self) -> Vec<(Kind, Self)> {
        let kinds: BTreeSet<Kind> = self.runs.iter().flat_map(|run| run.kinds.keys().copied()).collect();
        let experiments = kinds.into_iter().map(|kind| {
            let runs = self.runs.iter().map(|run| run.with_only(kind)).collect();
            (kind, Self { runs, baselines: Vec::new(), ..self.clone() })
        });
        experiments.collect()
    }

    /// Pools a quantity of the requests through the member with the fault, if others went through healthy members.
    pub fn slow_member_level(&self, quantity: Quantity) -> Option<Level> {
        let runs = self.runs.iter().filter_map(|run| run.slow_member.as_ref()?.observations.get(quantity));
        Level::new(quantity, runs.cloned().collect())
    }

    /// Whether those requests fared clearly worse than the others in at least half of the runs.
    pub(crate) fn has_hurt_slow_member(&self) -> bool {
        let hurt = self.runs.iter().filter_map(|run| run.slow_member.as_ref()).filter(|member| member.is_hurt);
        2 * hurt.count() >= self.runs.len()
    }

    /// Whether any of its runs was disturbed.
    pub fn is_disturbed(&self) -> bool {
        self.runs.iter().any(|run| run.is_disturbed)
    }

    pub(crate) fn workload(&self) -> &WorkloadSpec {
        &self.manifest.spec.workload
    }
}
