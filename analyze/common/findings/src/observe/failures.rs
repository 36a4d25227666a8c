//! Reads why a run's requests failed, whether its writes were applied all the same, and when its leases, its lock and its
//! watchers were harmed.

use std::collections::BTreeMap;

use arrow_array::Array;
use arrow_array::cast::AsArray;
use arrow_array::types::Int64Type;
use run_folder::operation::{ErrorKind, Kind, Outcome};
use run_folder::phases::{Phase, Phases};
use run_folder::{Manifest, Result, RunFolder, reader};

use crate::observe::entry::Scale;
use crate::observe::revisions::RevisionCounter;
use crate::observe::{Moment, Moments, Quantity, Unit};

/// The number of failed requests by their reason.
pub(crate) type Reasons = BTreeMap<String, u64>;

/// The reasons and the times of a run's failures.
#[derive(Debug, Clone, Default)]
pub struct Failures {
    errors: BTreeMap<(Phase, &'static str), u64>,
    pub(crate) moments: BTreeMap<Quantity, Moments>,
    /// Writes that may or may not have been applied.
    unknown_writes: BTreeMap<Phase, u64>,
    /// How many of these, in the whole run, etcd's revisions leave in doubt; `None` if they cannot tell.
    unapplied_max: Option<u64>,
}

impl Failures {
    /// Reads the operations of a run. Reasons are counted for the kinds that are `is_selected`.
    ///
    /// # Errors
    /// When the operations cannot be read.
    pub fn read(
        folder: &RunFolder,
        manifest: &Manifest,
        phases: &Phases,
        is_selected: impl Fn(Kind) -> bool,
    ) -> Result<Self> {
        let mut failures = Self::default();
        let mut counter = RevisionCounter::default();
        let columns = ["kind", "intended_ns", "end_ns", "outcome", "error", "revision", "txn_succeeded"];
        for batch in reader::operations(folder, &columns)? {
            let batch = batch?;
            let [kinds, outcomes, errors] = ["kind", "outcome", "error"].map(|name| batch[name].as_string::<i32>());
            let [intended_ns, end_ns, revisions] =
                ["intended_ns", "end_ns", "revision"].map(|name| batch[name].as_primitive::<Int64Type>());
            let comparisons = batch["txn_succeeded"].as_boolean();
            for row in 0..batch.num_rows() {
                let Some(kind) = Kind::named(kinds.value(row)) else { continue };
                let span_ns = intended_ns.value(row)..end_ns.value(row);
                let is_ok = outcomes.value(row) == Outcome::Ok.as_str();
                let error = (!is_ok).then(|| ErrorKind::named(errors.value(row)).unwrap_or(ErrorKind::Other));
                let phase = phases.operation_phase(span_ns.start, span_ns.end, is_ok);
                if let Some(error) = error.filter(|_| is_selected(kind)) {
                    *failures.errors.entry((phase, reason(error))).or_default() += 1;
                }
                let may_have_written = kind.is_write() && (comparisons.is_null(row) || comparisons.value(row));
                if may_have_written && is_ok {
                    counter.add_acknowledged(revisions.is_valid(row).then(|| revisions.value(row)));
                } else if may_have_written && outcomes.value(row) == Outcome::Unknown.as_str() {
                    counter.add_unknown();
                    *failures.unknown_writes.entry(phase).or_default() += u64::from(is_selected(kind));
                }
                let (quantity, span_ns) = match (kind, error) {
                    (Kind::Lease, Some(ErrorKind::LeaseLost)) => (Quantity::LEASES_LOST, span_ns.end..span_ns.end),
                    _ if span_ns.end < 0 => continue,
                    (Kind::Lock, Some(ErrorKind::LockLost)) => (Quantity::LOCK_LOST, span_ns.end..span_ns.end),
                    (Kind::Lock, _) => (Quantity::LOCK_FREE, span_ns),
                    (Kind::Watch, None) => (Quantity::WATCH_LATE, span_ns),
                    (Kind::Watch, Some(_)) => (Quantity::WATCH_MISSED, span_ns.start..span_ns.start),
                    _ => continue,
                };
                let length_ms = span_ns.end.saturating_sub(span_ns.start) as f64 / 1e6;
                if quantity.unit() != Unit::Ms
                    || matches!(quantity.scale(), Scale::Difference { margin } if length_ms > margin)
                {
                    failures.moments.entry(quantity).or_default().extend(Moment::spanning(phases, &span_ns));
                }
            }
        }
        Ok(Self { unapplied_max: counter.unapplied_max(manifest), ..failures })
    }

    /// Returns how many unacknowledged writes of a phase etcd certainly applied.
    pub(super) fn applied(&self, phase: Phase) -> u64 {
        let parts = self.unknown_writes.iter().filter(|(part, _)| phase.includes(**part));
        self.applied_among(parts.map(|(_, count)| count).sum())
    }

    /// Returns how many of any `count` writes with an unknown outcome etcd certainly applied.
    pub(super) fn applied_among(&self, count: u64) -> u64 {
        self.unapplied_max.map_or(0, |unapplied| count.saturating_sub(unapplied))
    }

    /// Returns the reasons of a phase.
    pub(super) fn reasons(&self, phase: Phase) -> Reasons {
        let mut reasons = Reasons::new();
        for (&(other, reason), count) in &self.errors {
            if phase.includes(other) {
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
