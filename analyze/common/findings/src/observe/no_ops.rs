//! Finds acknowledged requests that did nothing, and reads whose size drifted. Either makes the load differ from the one
//! that was requested.

use std::collections::HashSet;

use run_folder::operation::{Kind, Outcome};
use run_folder::{Manifest, Operation, Result, RunFolder, reader};

use crate::observe::MARGIN;

/// The kinds that can be no-ops.
const KINDS: [Kind; 5] = [Kind::Get, Kind::GetSerializable, Kind::List, Kind::Delete, Kind::Txn];
/// Fewer no-ops do not mislead: any mix with deletes or concurrent transactions has some.
const MISLEADING_SHARE_MIN: f64 = 0.1;
/// A drift needs this many reads on each side, and a difference of this many standard errors.
const DRIFT_READS_MIN: f64 = 5.0;
const DRIFT_ERRORS_MIN: f64 = 4.0;

/// The acknowledged requests of one or several runs after the warm-up, by kind.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct NoOps {
    kinds: [KindCounts; Kind::ALL.len()],
    pub(crate) is_unfilled: bool,
}

/// The no-ops among the acknowledged requests of one kind.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NoOpCount {
    pub(crate) kind: Kind,
    pub(crate) acknowledged: u64,
    pub(crate) no_ops: u64,
}

impl NoOpCount {
    pub(crate) fn share(self) -> f64 {
        self.no_ops as f64 / self.acknowledged as f64
    }

    pub(crate) fn is_misleading(self) -> bool {
        self.share() >= MISLEADING_SHARE_MIN
    }

    pub(crate) fn is_lower_bound(self) -> bool {
        self.kind == Kind::Delete && self.no_ops < self.acknowledged
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq)]
struct KindCounts {
    acknowledged: u64,
    no_ops: u64,
    /// The data that reads returned in the first and the last third of the run.
    first: Sizes,
    last: Sizes,
}

#[derive(Debug, Clone, Copy, Default, PartialEq)]
struct Sizes {
    count: f64,
    sum: f64,
    squares: f64,
}

impl Sizes {
    fn new(bytes: f64) -> Self {
        Self { count: 1.0, sum: bytes, squares: bytes * bytes }
    }

    fn add(&mut self, other: Self) {
        self.count += other.count;
        self.sum += other.sum;
        self.squares += other.squares;
    }

    fn mean(self) -> f64 {
        self.sum / self.count
    }

    fn standard_error(self) -> f64 {
        ((self.squares / self.count - self.mean().powi(2)).max(0.0) / (self.count - 1.0)).sqrt()
    }
}

impl KindCounts {
    fn has_drifted(&self) -> bool {
        let Self { first, last, .. } = *self;
        let lower = first.mean().min(last.mean());
        let higher = first.mean().max(last.mean());
        first.count.min(last.count) >= DRIFT_READS_MIN
            && higher > MARGIN * lower
            // `hypot` would make the recorder require glibc 2.35.
            && higher - lower > DRIFT_ERRORS_MIN * (first.standard_error().powi(2) + last.standard_error().powi(2)).sqrt()
    }
}

/// Rows do not say whether a delete found its key, but only one that did gets a new revision.
#[derive(Debug, Default)]
struct WriteHistory {
    put_revisions: HashSet<i64>,
    put_keys: HashSet<i32>,
    deletes: Vec<Operation>,
}

impl WriteHistory {
    fn add(&mut self, operation: &Operation) {
        match operation.kind {
            Kind::Put | Kind::Txn if operation.txn_succeeded != Some(false) => {
                self.put_revisions.extend(operation.revision);
                self.put_keys.insert(operation.key);
            }
            Kind::Delete if operation.outcome == Outcome::Ok => self.deletes.push(*operation),
            _ => {}
        }
    }

    /// Returns a lower bound, which is exact if every write to the cluster is an acknowledged request of the mix.
    fn count_no_op_deletes(self, manifest: &Manifest) -> u64 {
        let workload = &manifest.spec.workload;
        let began_empty = !workload.filled && !workload.key_prefix.is_empty() && manifest.cluster.earlier_runs == 0;
        let first_revision = manifest.store.as_ref().and_then(|store| store.revision_before).unwrap_or(1);
        let mut used_revisions = self.put_revisions;
        let mut count = 0;
        for delete in self.deletes {
            let Some(revision) = delete.revision else { continue };
            let never_had_value = began_empty && !self.put_keys.contains(&delete.key);
            let is_no_op = never_had_value || revision <= first_revision || !used_revisions.insert(revision);
            count += u64::from(is_no_op && delete.intended_ns >= 0);
        }
        count
    }
}

/// Counts the no-ops of a run in a single pass.
#[derive(Debug)]
pub struct NoOpCounter<'a> {
    manifest: &'a Manifest,
    /// False if the run has only puts, or was imported.
    is_needed: bool,
    no_ops: NoOps,
    writes: WriteHistory,
}

impl<'a> NoOpCounter<'a> {
    /// Starts without operations.
    pub fn new(manifest: &'a Manifest) -> Self {
        let workload = &manifest.spec.workload;
        Self {
            manifest,
            is_needed: workload.mix.needs_keys() && manifest.imported.is_none(),
            no_ops: NoOps { is_unfilled: !workload.filled, ..NoOps::default() },
            writes: WriteHistory::default(),
        }
    }

    /// Adds an operation.
    pub fn add(&mut self, operation: &Operation) {
        if self.is_needed && self.manifest.spec.workload.mix.delete > 0 {
            self.writes.add(operation);
        }
        if self.is_needed && operation.outcome == Outcome::Ok && operation.intended_ns >= 0 {
            self.no_ops.add(operation, self.manifest);
        }
    }

    /// Returns the counts.
    pub fn finish(mut self) -> NoOps {
        self.no_ops.kinds[Kind::Delete as usize].no_ops = self.writes.count_no_op_deletes(self.manifest);
        self.no_ops
    }
}

impl NoOps {
    /// Reads a run's operations, unless it has only puts.
    ///
    /// # Errors
    /// When the operations cannot be read.
    pub fn read(folder: &RunFolder, manifest: &Manifest) -> Result<Self> {
        let mut counter = NoOpCounter::new(manifest);
        if counter.is_needed {
            reader::each_operation(folder, |operation| counter.add(&operation))?;
        }
        Ok(counter.finish())
    }

    fn add(&mut self, operation: &Operation, manifest: &Manifest) {
        let counts = &mut self.kinds[operation.kind as usize];
        counts.acknowledged += 1;
        counts.no_ops += u64::from(match operation.kind {
            Kind::Get | Kind::GetSerializable => operation.seen_mod_revision == Some(0),
            Kind::List => operation.value_bytes == 0 && manifest.spec.workload.value_bytes > 0,
            _ => operation.txn_succeeded == Some(false),
        });
        let size = Sizes::new(operation.value_bytes.into());
        match operation.intended_ns / (manifest.clock.workload_end_ns / 3).max(1) {
            0 => counts.first.add(size),
            1 => {}
            _ => counts.last.add(size),
        }
    }

    /// Adds up the repeats of a run.
    pub fn sum<'a>(runs: impl Iterator<Item = &'a Self>) -> Self {
        let mut sum = Self::default();
        for run in runs {
            sum.is_unfilled |= run.is_unfilled;
            for (total, counts) in sum.kinds.iter_mut().zip(&run.kinds) {
                total.acknowledged += counts.acknowledged;
                total.no_ops += counts.no_ops;
                total.first.add(counts.first);
                total.last.add(counts.last);
            }
        }
        sum
    }

    fn by_kind(&self) -> impl Iterator<Item = (Kind, &KindCounts)> {
        KINDS.into_iter().map(|kind| (kind, &self.kinds[kind as usize]))
    }

    /// Returns the kinds that have no-ops.
    pub(crate) fn counts(&self) -> impl Iterator<Item = NoOpCount> {
        let kinds = self.by_kind().filter(|(_, counts)| counts.no_ops > 0);
        kinds.map(|(kind, counts)| NoOpCount { kind, acknowledged: counts.acknowledged, no_ops: counts.no_ops })
    }

    /// Returns a kind of read whose size drifted, with its mean bytes in the first and the last third of the run.
    pub(crate) fn drift(&self) -> Option<(Kind, [f64; 2])> {
        // Lists come last, and matter most.
        let (kind, counts) = self.by_kind().filter(|(kind, counts)| !kind.is_write() && counts.has_drifted()).last()?;
        Some((kind, [counts.first.mean(), counts.last.mean()]))
    }
}
