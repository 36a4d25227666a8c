//! Finds out from etcd's revisions whether writes that timed out were applied.
//!
//! Each write that changes the store adds one revision. If nobody else wrote, the revisions that no acknowledged write
//! explains belong to writes whose outcome is unknown.

use run_folder::Manifest;

/// The writes of a whole run, with its warm-up.
#[derive(Debug, Default)]
pub(super) struct RevisionCounter {
    /// Acknowledged writes that may have added a revision.
    acknowledged: i64,
    unknown: i64,
    lowest: Option<i64>,
    highest: Option<i64>,
}

impl RevisionCounter {
    pub(super) fn add_acknowledged(&mut self, revision: Option<i64>) {
        self.acknowledged += 1;
        self.lowest = self.lowest.into_iter().chain(revision).min();
        self.highest = self.highest.max(revision);
    }

    pub(super) fn add_unknown(&mut self) {
        self.unknown += 1;
    }

    /// Returns how many of the writes with an unknown outcome may not have been applied; `None` if revisions cannot tell.
    pub(super) fn unapplied_max(&self, manifest: &Manifest) -> Option<u64> {
        let workload = &manifest.spec.workload;
        // Retries and leases add revisions too.
        if manifest.other_writers().or(manifest.more_writes()).is_some()
            || workload.on_timeout.is_some()
            || workload.leases.is_some()
        {
            return None;
        }
        let store = manifest.store.as_ref();
        let first =
            store.and_then(|store| store.revision_before).or(self.lowest.map(|lowest| lowest.saturating_sub(1)))?;
        let last = store.and_then(|store| store.revision_after).or(self.highest)?;
        let unexplained = last.checked_sub(first)?.checked_sub(self.acknowledged)?;
        u64::try_from(self.unknown.checked_sub(unexplained)?).ok()
    }
}
