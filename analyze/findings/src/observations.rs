//! The values of one run that findings are computed from.

use std::collections::BTreeMap;

use run_folder::other_clients::OtherClients;
use run_folder::phases::{Phase, Phases};
use stats::QUANTILES;
use stats::bootstrap::phase::Interval;
use stats::intervals::t_quantile;

use crate::bootstrap::PhaseIntervals;
use crate::summary::PhaseSummary;
use crate::{Level, Quantity, Unit};

/// The value of a quantity in one run.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Observation {
    /// In the quantity's unit.
    pub value: f64,
    /// Its 95 % interval within the run.
    pub interval: Interval,
    /// The number of operations or leases behind the value; 0 where that has no meaning.
    pub count: u64,
    /// Whether the true value may be higher, because it was cut off by a timeout or by the end of the recording.
    pub is_lower_bound: bool,
    /// The member that the value belongs to.
    pub member: Option<String>,
    /// How long the recording went on after the fault, for recoveries that it did not show.
    pub recorded_ms: Option<f64>,
    /// For the members' own measurements: whether the value is well above its reference.
    pub is_raised: bool,
    /// For an application: the programs that exited, the events, or the role of the active copy.
    pub names: Vec<String>,
    /// When the first of the counted incidents happened.
    pub onset: Option<Onset>,
    /// The same quantity before the fault's start, which is reported but not attributed to the fault.
    pub earlier: Option<Box<Observation>>,
}

/// When something first happened.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Onset {
    /// Time since the fault's start; without a fault, since time 0.
    pub delay_ms: f64,
    /// Whether the fault had ended by then.
    pub is_after_fault: bool,
}

impl Observation {
    /// Creates an exact value.
    pub fn new(value: f64) -> Self {
        Self { value, ..Self::default() }
    }

    /// Creates the share of `events` among `count` operations or leases; `None` if there are none.
    pub fn share(events: u64, count: u64) -> Option<Self> {
        (count > 0).then(|| Self { count, ..Self::new(events as f64 / count as f64) })
    }

    pub(crate) fn with_earlier(self, earlier: Option<Self>) -> Self {
        Self { earlier: earlier.map(Box::new), ..self }
    }
}

/// The numbers of one phase, with their bootstrap intervals.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct PhaseLevels {
    /// Length of the phase.
    pub length_s: f64,
    /// Operations that were due.
    pub due: u64,
    /// Those that were acknowledged.
    pub ok: u64,
    /// Throughput.
    pub ops_per_s: (Option<f64>, Interval),
    /// The response time's [`QUANTILES`].
    pub response_ms: [(Option<f64>, Interval); QUANTILES.len()],
}

impl PhaseLevels {
    /// Combines a phase's summary with its intervals; `None` if the phase has no length.
    pub fn new(phases: &Phases, phase: Phase, summary: &PhaseSummary, intervals: PhaseIntervals) -> Option<Self> {
        Some(Self {
            length_s: phases.length_s(phase)?,
            due: summary.counts.due(),
            ok: summary.counts.ok,
            ops_per_s: (summary.ops_per_s(phases, phase), intervals.ops_per_s),
            response_ms: std::array::from_fn(|at| {
                (summary.response_ms(QUANTILES[at].1), intervals.response.quantiles[at])
            }),
        })
    }

    /// Returns the share of operations that were not acknowledged.
    pub fn failed(&self) -> Option<Observation> {
        Observation::share(self.due - self.ok, self.due)
    }

    fn response(&self, quantile: f64) -> Option<Observation> {
        let (value, interval) = self.response_ms[QUANTILES.iter().position(|(_, known)| *known == quantile)?];
        // The slowest operations bound the quantile from above only if several of them are expected to exceed it.
        let is_bounded = self.ok as f64 * (1.0 - quantile) >= 10.0;
        Some(Observation {
            interval: self.widen(value?, interval.filter(|_| is_bounded)),
            count: self.ok,
            is_lower_bound: stats::is_lower_bound(quantile, self.failed().map(|failed| failed.value), None),
            ..Observation::new(value?)
        })
    }

    /// Widens an interval from the normal to Student's distribution. The bootstrap draws blocks of a second, and is too
    /// narrow when a phase has few of them.
    fn widen(&self, value: f64, interval: Interval) -> Interval {
        let blocks = self.length_s.clamp(3.0, 60.0);
        let stretch = t_quantile(blocks - 1.0) / 1.96 * (blocks / (blocks - 1.0)).sqrt();
        let (low, high) = interval.filter(|(low, _)| *low > 0.0)?;
        Some((value * (low / value).min(1.0).powf(stretch), value * (high / value).max(1.0).powf(stretch)))
    }
}

/// The observations of one run, or of the phase that it is compared with. A quantity is absent if it does not apply,
/// and `None` if it applies but was not measured.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Observations(BTreeMap<Quantity, Option<Observation>>);

impl Observations {
    /// Creates the observations of a phase's operations.
    pub fn from_phase(levels: &PhaseLevels, is_closed_loop: bool) -> Self {
        let mut observations = Self::default();
        observations.set(Quantity::Failed, levels.failed());
        for quantity in [Quantity::P99, Quantity::P90, Quantity::Median] {
            observations.set(quantity, quantity.quantile().and_then(|quantile| levels.response(quantile)));
        }
        if is_closed_loop {
            let (value, interval) = levels.ops_per_s;
            let throughput =
                value.map(|value| Observation { interval: levels.widen(value, interval), ..Observation::new(value) });
            observations.set(Quantity::Throughput, throughput);
        }
        observations
    }

    /// Adds a quantity that applies to the run; `None` if it was not measured.
    pub fn set(&mut self, quantity: Quantity, observation: Option<Observation>) {
        self.0.insert(quantity, observation);
    }

    /// Adds what became of leases, the lock and watches.
    pub fn set_other_clients(&mut self, others: &OtherClients) {
        if let Some(leases) = others.leases {
            self.set(Quantity::LeasesLost, Observation::share(leases.lost, leases.count));
        }
        if let Some(lock) = others.lock {
            self.set(Quantity::LockLost, Some(Observation::new(lock.lost as f64)));
            self.set(Quantity::LockFree, Some(Observation::new(lock.free_ns as f64 / 1e6)));
        }
        if let Some(watches) = others.watches {
            self.set(Quantity::WatchMissed, Some(Observation::new(watches.missed as f64)));
            let late =
                Observation { is_lower_bound: watches.missed > 0, ..Observation::new(watches.late_ns as f64 / 1e6) };
            self.set(Quantity::WatchLate, Some(late));
        }
    }

    /// Returns a quantity's value, if it was measured.
    pub fn get(&self, quantity: Quantity) -> Option<&Observation> {
        self.0.get(&quantity)?.as_ref()
    }

    pub(crate) fn applies(&self, quantity: Quantity) -> bool {
        self.0.contains_key(&quantity)
    }

    pub(crate) fn quantities(&self) -> impl Iterator<Item = Quantity> {
        self.0.keys().copied()
    }

    /// Pools the baselines of one repeat into the single reference of its runs.
    pub fn pool(baselines: &[Self]) -> Self {
        let mut pooled = Self::default();
        for quantity in baselines.iter().flat_map(Self::quantities) {
            let runs = baselines.iter().filter_map(|run| run.get(quantity)).cloned().collect();
            let observation = Level::new(quantity, runs).map(|level| Observation {
                interval: level.interval,
                count: if quantity.unit() == Unit::Share { level.count() } else { level.count() / level.runs() as u64 },
                is_lower_bound: level.is_lower_bound(),
                ..Observation::new(level.value)
            });
            pooled.set(quantity, observation);
        }
        pooled
    }
}
