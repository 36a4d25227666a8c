//! Reads why a run's requests failed, and when its leases, its lock and its watchers were harmed.

use std::collections::BTreeMap;

use arrow_array::cast::AsArray;
use arrow_array::types::Int64Type;
use run_folder::operation::{ErrorKind, Kind, Outcome};
use run_folder::phases::{Phase, Phases};
use run_folder::{Result, RunFolder, reader};

use crate::quantity::Scale;
use crate::{Period, Periods, Quantity, Unit};

/// The number of failed requests by their reason.
pub type Reasons = BTreeMap<String, u64>;

/// The reasons and the times of a run's failures.
#[derive(Debug, Clone, Default)]
pub struct Failures {
    errors: BTreeMap<(Phase, &'static str), u64>,
    pub(crate) periods: BTreeMap<Quantity, Periods>,
}

impl Failures {
    /// Reads the operations of a run. Reasons are counted for the kinds that are `is_selected`.
    ///
    /// # Errors
    /// When the operations cannot be read.
    pub fn read(folder: &RunFolder, phases: &Phases, is_selected: impl Fn(Kind) -> bool) -> Result<Self> {
        let mut failures = Self::default();
        for batch in reader::operations(folder, &["kind", "intended_ns", "end_ns", "outcome", "error"])? {
            let batch = batch?;
            let [kinds, outcomes, errors] = ["kind", "outcome", "error"].map(|name| batch[name].as_string::<i32>());
            let [intended_ns, end_ns] = ["intended_ns", "end_ns"].map(|name| batch[name].as_primitive::<Int64Type>());
            for row in 0..batch.num_rows() {
                let Some(kind) = Kind::named(kinds.value(row)) else { continue };
                let span_ns = intended_ns.value(row)..end_ns.value(row);
                let is_ok = outcomes.value(row) == Outcome::Ok.as_str();
                let error = (!is_ok).then(|| ErrorKind::named(errors.value(row)).unwrap_or(ErrorKind::Other));
                if let Some(error) = error.filter(|_| is_selected(kind)) {
                    *failures
                        .errors
                        .entry((phases.operation_phase(span_ns.start, span_ns.end, false), reason(error)))
                        .or_default() += 1;
                }
                let (quantity, span_ns) = match (kind, error) {
                    (Kind::Lease, Some(ErrorKind::LeaseLost)) => (Quantity::LeasesLost, span_ns.end..span_ns.end),
                    _ if span_ns.end < 0 => continue,
                    (Kind::Lock, Some(ErrorKind::LockLost)) => (Quantity::LockLost, span_ns.end..span_ns.end),
                    (Kind::Lock, _) => (Quantity::LockFree, span_ns),
                    (Kind::Watch, None) => (Quantity::WatchLate, span_ns),
                    (Kind::Watch, Some(_)) => (Quantity::WatchMissed, span_ns.start..span_ns.start),
                    _ => continue,
                };
                let length_ms = span_ns.end.saturating_sub(span_ns.start) as f64 / 1e6;
                if quantity.unit() != Unit::Ms
                    || matches!(quantity.scale(), Scale::Difference { margin } if length_ms > margin)
                {
                    failures.periods.entry(quantity).or_default().extend(Period::spanning(phases, &span_ns));
                }
            }
        }
        Ok(failures)
    }

    /// Returns the reasons of a phase.
    pub fn reasons(&self, phase: Phase) -> Reasons {
        let mut reasons = Reasons::new();
        for (&(other, reason), count) in &self.errors {
            if other == phase || (phase == Phase::All && other != Phase::WarmUp) {
                *reasons.entry(reason.to_owned()).or_default() += count;
            }
        }
        reasons
    }
}

fn reason(error: ErrorKind) -> &'static str {
    match error {
        ErrorKind::Deadline => "timeout",
        ErrorKind::RequestTimeout => "timeout within etcd",
        ErrorKind::Connect => "no connection",
        ErrorKind::Disconnected => "broken connection",
        ErrorKind::NoLeader => "no leader",
        ErrorKind::LeaderChanged => "leader changed",
        ErrorKind::TooManyRequests => "too many requests",
        ErrorKind::NoSpace => "database full",
        ErrorKind::Refused => "refused by etcd",
        ErrorKind::Interrupted => "run interrupted",
        ErrorKind::LeaseLost => "lease lost",
        ErrorKind::LockLost => "lock lost",
        ErrorKind::Cancelled => "another attempt was faster",
        ErrorKind::Compacted => "history compacted",
        ErrorKind::Learner => "sent to a learner",
        ErrorKind::Other => "unclassified error",
    }
}
