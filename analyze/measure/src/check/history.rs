//! The operations of a run in the compact form that the checks sort: 48 bytes per row, and up to 28 for their orders.

use std::panic::resume_unwind;
use std::thread;

use run_folder::Operation;
use run_folder::operation::{Kind, Outcome};
use stats::sorted::{bucket_sort, sort_almost_sorted};

use super::watches_and_lock::WatchesAndLock;

/// Shorter runs are checked in parallel to each other instead.
const CONCURRENT_ENTRIES_MIN: usize = 500_000;

/// An operation that was acknowledged or may have been applied. Operations that certainly were not applied are only
/// counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) start_ns: i64,
    /// When it was answered or given up.
    pub(crate) end_ns: i64,
    /// Revision of the answer; 0 without one.
    pub(crate) revision: i64,
    /// Modification revision of the key that the operation saw.
    seen: i64,
    /// Raft term of the answer; 0 without one.
    pub(crate) raft_term: u32,
    /// Only for messages. The check of the rows reports an id that is out of range.
    op_id: u32,
    pub(crate) key: i32,
    pub(crate) kind: Kind,
    /// The member that answered.
    pub(crate) member: Option<u8>,
    flags: u8,
}

const IS_OK: u8 = 1;
const IS_ATTEMPT: u8 = 2;
const TXN_SUCCEEDED: u8 = 4;
const TXN_FAILED: u8 = 8;
const NOTHING_SEEN: i64 = -1;

impl Entry {
    fn of(row: &Operation) -> Option<Self> {
        let is_ok = row.outcome == Outcome::Ok;
        if !is_ok && row.outcome != Outcome::Unknown {
            return None;
        }
        let flags = [
            (IS_OK, is_ok),
            (IS_ATTEMPT, !row.kind.is_of_mix()),
            (TXN_SUCCEEDED, row.txn_succeeded == Some(true)),
            (TXN_FAILED, row.txn_succeeded == Some(false)),
        ];
        Some(Self {
            start_ns: row.start_ns?,
            end_ns: row.end_ns,
            revision: row.revision.unwrap_or(0),
            seen: row.seen_mod_revision.unwrap_or(NOTHING_SEEN),
            raft_term: row.raft_term.unwrap_or(0).clamp(0, u32::MAX.into()) as u32,
            op_id: row.op_id as u32,
            key: row.key,
            kind: row.kind.attempted(),
            member: row.member,
            flags: flags.into_iter().map(|(flag, is_set)| flag * u8::from(is_set)).sum(),
        })
    }

    /// Whether it was acknowledged; otherwise it may have been applied.
    pub(crate) fn is_ok(&self) -> bool {
        self.flags & IS_OK != 0
    }

    /// Whether it is one of several attempts at an operation that has an entry of its own.
    pub(crate) fn is_attempt(&self) -> bool {
        self.flags & IS_ATTEMPT != 0
    }

    /// Whether its comparison held.
    pub(crate) fn txn_succeeded(&self) -> Option<bool> {
        (self.flags & (TXN_SUCCEEDED | TXN_FAILED) != 0).then_some(self.flags & TXN_SUCCEEDED != 0)
    }

    /// Modification revision that the operation saw, 0 for an absent key; `None` when it did not read the key.
    pub(crate) fn seen(&self) -> Option<i64> {
        (self.seen != NOTHING_SEEN).then_some(self.seen)
    }

    pub(crate) fn has_revision(&self) -> bool {
        self.is_ok() && self.revision > 0
    }

    /// Whether it certainly wrote its key.
    pub(crate) fn has_put(&self) -> bool {
        self.has_revision()
            && (self.kind == Kind::Put || (self.kind == Kind::Txn && self.txn_succeeded() == Some(true)))
    }

    /// Whether it goes through the Raft log.
    pub(crate) fn is_logged(&self) -> bool {
        self.kind.is_write()
    }

    /// Whether it takes part in the total order.
    pub(crate) fn is_linearizable(&self) -> bool {
        self.kind != Kind::GetSerializable
    }
}

impl std::fmt::Display for Entry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let s = |ns: i64| ns as f64 / 1e9;
        write!(
            f,
            "op {} ({} of key {}, {:.6} s to {:.6} s",
            self.op_id,
            self.kind,
            self.key,
            s(self.start_ns),
            s(self.end_ns)
        )?;
        match self.has_revision() {
            true => write!(f, ", revision {}", self.revision)?,
            false => f.write_str(", outcome unknown")?,
        }
        match (self.seen(), self.txn_succeeded()) {
            (Some(seen), Some(true)) => write!(f, ", compared with mod revision {seen})"),
            (Some(seen), _) => write!(f, ", saw mod revision {seen})"),
            (None, _) => f.write_str(")"),
        }
    }
}

/// The operations of a run that may have had an effect, with indices sorted by start and by end.
#[derive(Debug, Default)]
pub(crate) struct History {
    /// The operations, in the order of the rows.
    pub(crate) entries: Vec<Entry>,
    /// Entries that the Raft log may have without an effect on keys: operations that were refused, and grants and ends of
    /// leases.
    pub(crate) logged_without_effect: u64,
    /// What watchers and candidates saw.
    pub(crate) watches_and_lock: WatchesAndLock,
    /// Indices ordered by start.
    pub(super) by_start: Vec<u32>,
    /// Indices ordered by end.
    pub(super) by_end: Vec<u32>,
    /// Indices of the entries that have a revision, ordered by it.
    pub(super) by_revision: Vec<u32>,
    /// Revision and index of the entries that certainly wrote their key, ordered by revision.
    pub(super) puts: Vec<(i64, u32)>,
}

impl History {
    /// Reserves room for the rows that a manifest announces, within reason.
    pub(crate) fn with_capacity(rows: u64) -> Self {
        Self { entries: Vec::with_capacity(rows.min(1 << 24) as usize), ..Self::default() }
    }

    pub(crate) fn push(&mut self, row: &Operation) {
        match row.kind {
            // Renewals are not logged, but the end of a lost lease and the grant of the next one are.
            Kind::Lease => self.logged_without_effect += 2 * u64::from(row.outcome == Outcome::Failed),
            Kind::Watch | Kind::Lock => self.watches_and_lock.push(row),
            // Its operation has the same answer.
            kind if !kind.is_of_mix() && row.outcome == Outcome::Ok => {}
            kind => match Entry::of(row) {
                Some(entry) => self.entries.push(entry),
                None => {
                    let is_logged = row.outcome == Outcome::Failed && kind.attempted().is_write();
                    self.logged_without_effect += u64::from(is_logged);
                }
            },
        }
    }

    /// Builds the orders once all operations are added.
    #[must_use]
    pub(crate) fn sorted(mut self) -> Self {
        ((self.by_start, self.by_end), (self.by_revision, self.puts)) =
            self.join(|| self.order_by_times(), || self.order_by_revision());
        self
    }

    /// Runs two passes over the history, concurrently if it is long.
    pub(super) fn join<A, B: Send>(&self, first: impl FnOnce() -> A, second: impl FnOnce() -> B + Send) -> (A, B) {
        if self.entries.len() < CONCURRENT_ENTRIES_MIN {
            return (first(), second());
        }
        thread::scope(|scope| {
            let second = scope.spawn(second);
            (first(), second.join().unwrap_or_else(|panic| resume_unwind(panic)))
        })
    }

    fn order_by_times(&self) -> (Vec<u32>, Vec<u32>) {
        (self.ordered(|_| true, |entry| entry.start_ns), self.ordered(|_| true, |entry| entry.end_ns))
    }

    fn order_by_revision(&self) -> (Vec<u32>, Vec<(i64, u32)>) {
        let by_revision = self.ordered(Entry::has_revision, |entry| entry.revision);
        let puts = by_revision.iter().filter(|&&at| self.at(at).has_put());
        let puts = puts.map(|&at| (self.at(at).revision, at)).collect();
        (by_revision, puts)
    }

    /// Orders indices by a time or a revision, and keeps the order of equal ones.
    fn ordered(&self, is_wanted: impl Fn(&Entry) -> bool, key: impl Fn(&Entry) -> i64) -> Vec<u32> {
        let mut indices = self.indices(is_wanted);
        sort_almost_sorted(&mut indices, |&at| key(self.at(at)));
        indices
    }

    /// Returns the indices of the entries that have a revision, ordered by key and then by revision.
    pub(super) fn by_key(&self) -> Vec<u32> {
        let mut indices = self.by_revision.clone();
        bucket_sort(&mut indices, |&at| self.at(at).key.into());
        indices
    }

    /// The entry at an index.
    pub(crate) fn at(&self, at: u32) -> &Entry {
        &self.entries[at as usize]
    }

    /// Indices of the entries for which `is_wanted` is true.
    pub(crate) fn indices(&self, is_wanted: impl Fn(&Entry) -> bool) -> Vec<u32> {
        (0..).zip(&self.entries).filter(|(_, entry)| is_wanted(entry)).map(|(at, _)| at).collect()
    }
}
