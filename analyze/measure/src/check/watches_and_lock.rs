//! Checks what watchers and candidates saw, whose rows are beside the operations.

use std::collections::BTreeMap;

use run_folder::Operation;
use run_folder::operation::{ErrorKind, Kind, Outcome};

use super::history::History;
use super::{Check, Counted, Finding, Violations};

/// A write that a watcher was told of, or never was.
#[derive(Debug, Clone, Copy)]
struct Told {
    revision: i64,
    is_ok: bool,
}

/// The rows of watchers and candidates.
#[derive(Debug, Default)]
pub(crate) struct WatchesAndLock {
    /// By watcher, in the order in which it was told.
    watched: BTreeMap<i32, Vec<Told>>,
    /// In the order of time.
    changes: Vec<Operation>,
}

impl WatchesAndLock {
    pub(super) fn push(&mut self, row: &Operation) {
        match row.kind {
            Kind::Watch => {
                let told = Told { revision: row.revision.unwrap_or(0), is_ok: row.outcome == Outcome::Ok };
                self.watched.entry(row.worker).or_default().push(told);
            }
            Kind::Lock => self.changes.push(*row),
            _ => {}
        }
    }
}

/// Runs the checks that apply.
pub(super) fn judge(history: &History) -> impl Iterator<Item = Finding> {
    let WatchesAndLock { watched, changes } = &history.watches_and_lock;
    let watches = (!watched.is_empty()).then(|| watches(history, watched));
    let lock = (!changes.is_empty()).then(|| lock(changes));
    watches.into_iter().chain(lock)
}

/// Checks that each watcher was told of every write once, in order. Writes are those that were acknowledged, and those that
/// any watcher was told of.
fn watches(history: &History, watched: &BTreeMap<i32, Vec<Told>>) -> Finding {
    let acknowledged = history.entries.iter().filter(|entry| entry.has_put()).map(|entry| entry.revision);
    let mut writes: Vec<i64> = acknowledged.chain(watched.values().flatten().map(|told| told.revision)).collect();
    writes.sort_unstable();
    writes.dedup();
    let (mut on, mut violations, mut late) = (Counted::default(), Violations::default(), 0_u64);
    for (watcher, told) in watched {
        told.iter().for_each(|_| on.add(Kind::Watch));
        late += told.iter().filter(|told| !told.is_ok).count() as u64;
        for pair in told.windows(2).filter(|pair| pair[1].revision <= pair[0].revision) {
            let (before, revision) = (pair[0].revision, pair[1].revision);
            violations.add(|| format!("watcher {watcher} received revision {revision} after revision {before}"));
        }
        let mut revisions: Vec<i64> = told.iter().map(|told| told.revision).collect();
        revisions.sort_unstable();
        for revision in writes.iter().filter(|write| revisions.binary_search(write).is_err()) {
            violations.add(|| format!("watcher {watcher} never received revision {revision}"));
        }
    }
    let finding = Finding::new(Check::Watches, on, violations);
    match late {
        0 => finding,
        _ => finding.with(format!("{late} events were compacted away or did not arrive before the run ended")),
    }
}

/// Checks that a candidate got the lock only when all others had given it up.
fn lock(changes: &[Operation]) -> Finding {
    let mut changes = changes.to_vec();
    // At one time, the loss comes first.
    changes.sort_by_key(|row| (row.end_ns, row.outcome == Outcome::Ok));
    let (mut on, mut violations) = (Counted::default(), Violations::default());
    let mut holders: Vec<i32> = Vec::new();
    for row in &changes {
        on.add(row.kind);
        let (candidate, at_s) = (row.worker, row.end_ns as f64 / 1e9);
        if row.outcome == Outcome::Ok {
            if let Some(holder) = holders.first() {
                violations.add(|| {
                    format!(
                        "candidate {candidate} acquired the lock at {at_s:.3} s, before candidate {holder} had \
                         released it"
                    )
                });
            }
            holders.push(candidate);
        } else if row.error == Some(ErrorKind::LockLost) {
            holders.retain(|holder| *holder != candidate);
        }
    }
    Finding::new(Check::Lock, on, violations)
}
