//! The values of one run that findings are computed from.

use std::collections::BTreeMap;
use std::ops::Range;

use run_folder::other_clients::OtherClients;
use run_folder::phases::Phases;
use run_folder::{Manifest, Status};
use stats::bootstrap::phase::Interval;

use crate::observe::distortion::Distortion;
use crate::observe::failures::{Failures, Reasons};

use crate::observe::outage::OutageContext;
use crate::observe::pinned::PinnedThroughput;
use crate::observe::stretches::Stretch;
use crate::observe::{Estimate, Moment, Moments, Quantity, Rate, Subject};

/// A member is named if its watchers were this many times as late as all others: a large effect on a tail.
const LATE_RATIO: i64 = 6;
/// Why an imported run lacks a quantity.
const NOT_IMPORTED: &str = "the imported files do not record it";

/// Returns why a run lacks something that the recorder finds out about the members.
pub fn why_unmeasured(manifest: &Manifest, reason: &'static str) -> &'static str {
    if manifest.imported.is_some() { NOT_IMPORTED } else { reason }
}

/// As [`why_unmeasured`], for what samples would show.
pub fn why_unsampled(manifest: &Manifest, reason: &'static str) -> &'static str {
    let is_off = manifest.spec.workload.sample_interval().is_none();
    why_unmeasured(manifest, if is_off { "sampling was off (see --sample-interval)" } else { reason })
}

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
    /// For failures, and for what is measured of a fixed rate: how the responses compare with the requests.
    pub rate: Option<Rate>,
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
    pub moments: Moments,
    /// Why requests failed.
    pub reasons: Reasons,
    /// For a median: the 10th and the 90th percentile, if there are enough requests.
    pub bulk_ms: Option<(f64, f64)>,
    /// For a median: the mean, with failures counted as the deadline.
    pub mean_ms: Option<f64>,
    /// For a share of failures: how many of them were writes that etcd applied all the same. It is a lower bound.
    pub applied: u64,
    /// For a time without a write, and for the quantities of a stretch: when that was.
    pub span_ns: Option<Range<i64>>,
    /// For a time without a write: what else happened in it.
    pub outage: OutageContext,
    /// For a member that was away: how much of that time came after its restart.
    pub since_restart_ms: Option<f64>,
    /// For the age of the oldest stale read: how many there were, and where.
    pub stale_reads: Option<StaleReads>,
    /// For the number of alerts that fired: what became of each rule.
    pub alerts: Vec<crate::observe::app::Alert>,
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

    /// Creates a value that may have been cut off.
    pub fn with_bound(value: f64, is_lower_bound: bool) -> Self {
        Self { is_lower_bound, ..Self::new(value) }
    }

    /// Creates the share of `events` among `count` operations or leases; `None` if there are none.
    pub fn share(events: u64, count: u64) -> Option<Self> {
        (count > 0).then(|| Self { count, ..Self::new(events as f64 / count as f64) })
    }

    /// Counts the events that samples showed at these times.
    pub fn count_events(phases: &Phases, times_ns: impl Iterator<Item = i64>) -> Self {
        let moments: Vec<_> = times_ns.map(|time_ns| Moment::from_sample(phases, time_ns)).collect();
        Self { value: moments.len() as f64, moments: moments.into_iter().collect(), ..Self::default() }
    }

    /// Whether it has enough requests, so that a percentile is more than the slowest one under another name.
    pub fn supports(&self, quantity: Quantity) -> bool {
        quantity.quantile().is_none_or(|quantile| stats::is_supported(self.count as usize, quantile))
    }

    /// Adds the same quantity before the fault.
    pub fn with_earlier(self, earlier: Option<Self>) -> Self {
        Self { earlier: earlier.map(Box::new), ..self }
    }
}

/// The observations of one run, or of the phase that it is compared with.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Observations {
    /// A quantity is absent if it does not apply. An error says why it was not measured.
    values: BTreeMap<Quantity, Result<Observation, &'static str>>,
    /// The parts of the time under several faults; empty if the same faults were in force throughout.
    pub(crate) stretches: Vec<Stretch>,
    /// In the order of roles; empty unless the run is a closed loop with pinned clients.
    pub(crate) pinned: Vec<PinnedThroughput>,
    /// Whether requests may be in the wrong phase, because an imported log's times may be starts.
    pub(crate) has_uncertain_phases: bool,
    /// When the run was distorted; set only if it is compared as a variant.
    pub distortion: Distortion,
}

impl Observations {
    /// Creates the observations of a single quantity.
    pub fn with_only(quantity: Quantity, observation: Observation) -> Self {
        Self { values: BTreeMap::from([(quantity, Ok(observation))]), ..Self::default() }
    }

    /// Adds a quantity that was measured.
    pub fn set(&mut self, quantity: Quantity, observation: Observation) {
        self.values.insert(quantity, Ok(observation));
    }

    /// Adds a quantity that applies to the run, with the reason if it was not measured.
    pub fn try_set(&mut self, quantity: Quantity, observation: Option<Observation>, why_not: &'static str) {
        self.values.insert(quantity, observation.ok_or(why_not));
    }

    /// Adds what became of leases, the lock and watches.
    pub fn set_other_clients(&mut self, others: &OtherClients, manifest: &Manifest) {
        if let Some(leases) = others.leases {
            self.try_set(Quantity::LEASES_LOST, Observation::share(leases.lost, leases.count), "no lease was granted");
        }
        if let Some(lock) = others.lock {
            self.set(Quantity::LOCK_LOST, Observation::new(lock.lost as f64));
            self.set(Quantity::LOCK_FREE, Observation::new(lock.free_ns as f64 / 1e6));
        }
        if let Some(watches) = others.watches {
            self.set(Quantity::WATCH_MISSED, Observation::new(watches.missed as f64));
            let only = watches.worst_member.filter(|(_, others_ns)| watches.late_ns / LATE_RATIO > *others_ns);
            let late = Observation {
                is_lower_bound: watches.missed > 0,
                member: only.map(|(member, _)| manifest.member_name(member.into()).to_owned()),
                ..Observation::new(watches.late_ns as f64 / 1e6)
            };
            self.set(Quantity::WATCH_DELAY, Observation { value: watches.delay_ns as f64 / 1e6, ..late.clone() });
            self.set(Quantity::WATCH_LATE, late);
        }
    }

    /// Adds when leases, the lock and watches were harmed.
    pub fn set_moments(&mut self, failures: &Failures) {
        for (quantity, moments) in &failures.moments {
            if let Some(Ok(observation)) = self.values.get_mut(quantity) {
                observation.moments.clone_from(moments);
            }
        }
    }

    /// Adds the quantities of other observations.
    pub(crate) fn extend(&mut self, other: &Self) {
        self.values.extend(other.values.clone());
    }

    /// Adds observations of requests as the application's.
    pub(crate) fn extend_for_app(&mut self, requests: Self) {
        // An application has no fixed rate that it could fall behind.
        let values = requests
            .values
            .into_iter()
            .filter(|(quantity, _)| !matches!(*quantity, Quantity::ACHIEVED_RATE | Quantity::FELL_BEHIND));
        self.values.extend(values.map(|(quantity, value)| (quantity.with_subject(Subject::Application), value)));
    }

    /// Withdraws what the files of an imported or a recovered run did not record.
    pub fn without_unmeasured(mut self, manifest: &Manifest) -> Self {
        if let Status::Failed { recovered: true, .. } = manifest.status
            && let Some(Ok(failed)) = self.values.get_mut(&Quantity::FAILED)
        {
            // The requests that were still waiting are missing, and these are the ones that a fault hurts.
            failed.is_lower_bound = true;
        }
        self.has_uncertain_phases = manifest.may_be_starts().is_some();
        let starts_midway = manifest.spec.fault.as_ref().map_or(!manifest.knows("spec.fault"), |fault| fault.at_ms > 0);
        let knows_throughput =
            manifest.knows(if starts_midway { "operations.end_ns" } else { "clock.workload_end_ns" });
        for (quantity, is_measured) in [
            (Quantity::FAILED, manifest.has_all_failures()),
            (Quantity::FAILED.after(), manifest.has_all_failures()),
            (Quantity::THROUGHPUT, knows_throughput),
            (Quantity::ACHIEVED_RATE, knows_throughput),
            (Quantity::RECOVERY, manifest.knows("operations.end_ns")),
        ] {
            if !is_measured && let Some(observed) = self.get(quantity).cloned() {
                let has_failures = quantity.is_failed_share() && observed.value > 0.0;
                let bound = has_failures.then_some(Observation { is_lower_bound: true, ..observed });
                self.try_set(quantity, bound, NOT_IMPORTED);
            }
        }
        self
    }

    /// Removes a quantity, so that it does not apply.
    pub fn remove(&mut self, quantity: Quantity) {
        self.values.remove(&quantity);
    }

    /// Returns a quantity's value, if it was measured.
    pub fn get(&self, quantity: Quantity) -> Option<&Observation> {
        self.values.get(&quantity)?.as_ref().ok()
    }

    pub(crate) fn why_unmeasured(&self, quantity: Quantity) -> Option<&'static str> {
        self.values.get(&quantity)?.as_ref().err().copied()
    }

    pub(crate) fn applies(&self, quantity: Quantity) -> bool {
        self.values.contains_key(&quantity)
    }

    pub(crate) fn quantities(&self) -> impl Iterator<Item = Quantity> {
        self.values.keys().copied()
    }
}
