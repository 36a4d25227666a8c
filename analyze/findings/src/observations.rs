//! The values of one run that findings are computed from.

use std::collections::BTreeMap;

use run_folder::Manifest;
use run_folder::other_clients::OtherClients;

use stats::bootstrap::phase::Interval;

use crate::failures::{Failures, Reasons};
use crate::flow::Backlog;
use crate::{Estimate, Level, Periods, Quantity, Unit};

/// A member is named if its watchers were this many times as late as all others: a large effect on a tail.
const LATE_RATIO: i64 = 6;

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
    /// For a percentile that is a lower bound: whether its requests failed without waiting that long.
    pub has_failed_early: bool,
    /// How far the cluster fell behind.
    pub backlog: Option<Backlog>,
    /// The member that the value belongs to.
    pub member: Option<String>,
    /// How long the recording went on after the fault, for recoveries that it did not show.
    pub recorded_ms: Option<f64>,
    /// For the members' own measurements: whether the value is well above its reference.
    pub is_raised: bool,
    /// The alarms, or the members that were sent a snapshot; for an application the programs that exited, the events, or the role of the active copy.
    pub names: Vec<String>,
    /// Time from the fault's start to the first of the counted incidents; without a fault, from time 0.
    pub onset_ms: Option<f64>,
    /// When it happened, for quantities that do not belong to one phase.
    pub periods: Periods,
    /// Why requests failed.
    pub reasons: Reasons,
    /// For a median: the 10th and the 90th percentile, if there are enough requests.
    pub bulk_ms: Option<(f64, f64)>,
    /// For a member that was away: how much of that time came after its restart.
    pub since_restart_ms: Option<f64>,
    /// For the age of the oldest stale read: how many there were, and where.
    pub stale_reads: Option<StaleReads>,
    /// For the number of alerts that fired: what became of each rule.
    pub alerts: Vec<crate::app::Alert>,
    /// The same quantity before the fault's start, which is reported but not attributed to the fault.
    pub earlier: Option<Box<Observation>>,
}

/// The serializable reads of a run that returned a revision older than one that another response had already shown.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct StaleReads {
    /// All serializable reads, stale or not.
    pub reads: u64,
    /// The stale ones, by the member that served them.
    pub by_member: BTreeMap<String, u64>,
    /// The longest time for which a newer revision had been known.
    pub oldest_ms: f64,
}

impl From<Estimate> for Observation {
    fn from(estimate: Estimate) -> Self {
        Self {
            interval: estimate.closed_interval(),
            is_lower_bound: estimate.is_lower_bound,
            ..Self::new(estimate.value)
        }
    }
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

    /// Adds the same quantity before the fault.
    pub fn with_earlier(self, earlier: Option<Self>) -> Self {
        Self { earlier: earlier.map(Box::new), ..self }
    }
}

/// The observations of one run, or of the phase that it is compared with. A quantity is absent if it does not apply,
/// and `None` if it applies but was not measured.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Observations(BTreeMap<Quantity, Option<Observation>>);

impl Observations {
    /// Adds a quantity that applies to the run; `None` if it was not measured.
    pub fn set(&mut self, quantity: Quantity, observation: Option<Observation>) {
        self.0.insert(quantity, observation);
    }

    /// Adds what became of leases, the lock and watches.
    pub fn set_other_clients(&mut self, others: &OtherClients, members: &[String]) {
        if let Some(leases) = others.leases {
            self.set(Quantity::LeasesLost, Observation::share(leases.lost, leases.count));
        }
        if let Some(lock) = others.lock {
            self.set(Quantity::LockLost, Some(Observation::new(lock.lost as f64)));
            self.set(Quantity::LockFree, Some(Observation::new(lock.free_ns as f64 / 1e6)));
        }
        if let Some(watches) = others.watches {
            self.set(Quantity::WatchMissed, Some(Observation::new(watches.missed as f64)));
            let only = watches.worst_member.filter(|(_, others_ns)| watches.late_ns / LATE_RATIO > *others_ns);
            let late = Observation {
                is_lower_bound: watches.missed > 0,
                member: only.and_then(|(member, _)| members.get(usize::from(member)).cloned()),
                ..Observation::new(watches.late_ns as f64 / 1e6)
            };
            self.set(Quantity::WatchDelay, Some(Observation { value: watches.delay_ns as f64 / 1e6, ..late.clone() }));
            self.set(Quantity::WatchLate, Some(late));
        }
    }

    /// Adds when leases, the lock and watches were harmed.
    pub fn set_periods(&mut self, failures: &Failures) {
        for (quantity, periods) in &failures.periods {
            if let Some(Some(observation)) = self.0.get_mut(quantity) {
                observation.periods.clone_from(periods);
            }
        }
    }

    /// Adds observations of requests as the application's.
    pub(crate) fn extend_for_app(&mut self, requests: Self) {
        self.0.extend(requests.0.into_iter().filter_map(|(quantity, value)| Some((quantity.for_app()?, value))));
    }

    /// Withdraws what the files of an imported run did not record.
    pub fn without_unmeasured(mut self, manifest: &Manifest) -> Self {
        let starts_midway = manifest.spec.fault.as_ref().map_or(!manifest.knows("spec.fault"), |fault| fault.at_ms > 0);
        for (quantity, is_measured) in [
            (Quantity::Failed, manifest.has_all_failures()),
            (Quantity::FailedAfter, manifest.has_all_failures()),
            (
                Quantity::Throughput,
                manifest.knows(if starts_midway { "operations.end_ns" } else { "clock.workload_end_ns" }),
            ),
            (Quantity::Recovery, manifest.knows("operations.end_ns")),
        ] {
            if !is_measured && let Some(observed) = self.get(quantity).cloned() {
                let has_failures = quantity.is_failed_share() && observed.value > 0.0;
                self.set(quantity, has_failures.then_some(Observation { is_lower_bound: true, ..observed }));
            }
        }
        self
    }

    /// Removes a quantity, so that it does not apply.
    pub fn remove(&mut self, quantity: Quantity) {
        self.0.remove(&quantity);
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
                has_failed_early: level.has_failed_early(),
                ..Observation::new(level.value)
            });
            pooled.set(quantity, observation);
        }
        pooled
    }
}
