//! Counts what a run has sent to a database, and holds back the write that might not fit.
//!
//! The size that etcd reports lacks the writes that are in flight, queued after a timeout, or not yet committed to the
//! disk. So each write is counted before it is sent, and reports only add what the count does not explain.

use std::sync::Mutex;

use recorder_system::lock;
use tokio::sync::watch;

/// The room that a run has in a cluster's database. It is unlimited until [`WriteBudget::begin_run`].
#[derive(Debug)]
pub struct WriteBudget {
    ledger: Mutex<Ledger>,
    is_exhausted: watch::Sender<bool>,
}

#[derive(Debug, Default)]
struct Ledger {
    /// The size that the database may reach, less the run's reserve.
    limit_bytes: u64,
    /// What the counted writes do not explain: the size at the start, and what other clients have written since.
    other_bytes: u64,
    /// The space for all writes that etcd may have stored, or may still store.
    sent_bytes: u64,
}

impl Ledger {
    fn projected_bytes(&self) -> u64 {
        self.other_bytes + self.sent_bytes
    }
}

impl Default for WriteBudget {
    fn default() -> Self {
        let ledger = Ledger { limit_bytes: u64::MAX, ..Ledger::default() };
        Self { ledger: Mutex::new(ledger), is_exhausted: watch::Sender::new(false) }
    }
}

impl WriteBudget {
    /// Sets the limit for the next run. The count starts again, unless writes of an earlier run may still be applied.
    pub fn begin_run(&self, limit_bytes: u64, has_pending_writes: bool) {
        let mut ledger = lock(&self.ledger);
        let other_bytes = if has_pending_writes { ledger.projected_bytes() } else { 0 };
        *ledger = Ledger { limit_bytes, other_bytes, sent_bytes: 0 };
    }

    /// Counts a write that is about to be sent. Never returns if it might not fit: the writer's owner waits for
    /// [`super::Cluster::run_out_of_room`] concurrently, and then stops it.
    pub async fn spend(&self, bytes: u64) {
        if !self.try_spend(bytes) {
            self.exhaust();
            std::future::pending().await
        }
    }

    fn try_spend(&self, bytes: u64) -> bool {
        let mut ledger = lock(&self.ledger);
        let fits = ledger.projected_bytes() + bytes <= ledger.limit_bytes;
        if fits {
            ledger.sent_bytes += bytes;
        }
        fits
    }

    /// Takes back a write that etcd has certainly not stored.
    pub fn refund(&self, bytes: u64) {
        let mut ledger = lock(&self.ledger);
        ledger.sent_bytes = ledger.sent_bytes.saturating_sub(bytes);
    }

    /// Whether the run was stopped for lack of room.
    pub fn is_exhausted(&self) -> bool {
        *self.is_exhausted.borrow()
    }

    /// Adds the size that a member has just reported.
    pub(super) fn observe(&self, db_bytes: u64) {
        let mut ledger = lock(&self.ledger);
        ledger.other_bytes = ledger.other_bytes.max(db_bytes.saturating_sub(ledger.sent_bytes));
    }

    /// Returns the size of the database once all counted writes are stored.
    pub(super) fn projected_bytes(&self) -> u64 {
        lock(&self.ledger).projected_bytes()
    }

    pub(super) fn exhaust(&self) {
        self.is_exhausted.send_replace(true);
    }

    pub(super) async fn wait_until_exhausted(&self) {
        // The sender lives as long as `self`.
        let _ = self.is_exhausted.subscribe().wait_for(|is_exhausted| *is_exhausted).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn budget(limit_bytes: u64, db_bytes: u64) -> WriteBudget {
        let budget = WriteBudget::default();
        budget.begin_run(limit_bytes, false);
        budget.observe(db_bytes);
        budget
    }

    #[test]
    fn writes_count_before_any_member_reports_them() {
        let budget = budget(100, 40);
        assert!(budget.try_spend(50));
        budget.observe(40);
        assert!(!budget.try_spend(11));
        assert!(budget.try_spend(10));
    }

    #[test]
    fn reports_add_only_the_writes_of_other_clients() {
        let budget = budget(100, 40);
        assert!(budget.try_spend(20));
        budget.observe(60);
        assert_eq!(budget.projected_bytes(), 60);
        budget.observe(75);
        assert!(budget.try_spend(20));
        assert_eq!(budget.projected_bytes(), 95);
    }

    #[test]
    fn pending_writes_count_in_the_next_run() {
        for (has_pending_writes, expected) in [(true, 90), (false, 40)] {
            let budget = budget(100, 40);
            assert!(budget.try_spend(50));
            budget.begin_run(100, has_pending_writes);
            budget.observe(40);
            assert_eq!(budget.projected_bytes(), expected);
        }
    }
}
