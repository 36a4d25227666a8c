//! Stores the newest known revision of each key, which a compare-and-swap expects.

use std::sync::Mutex;

use recorder_system::lock;
use run_folder::spec::WorkloadSpec;

/// The newest observation of each key; empty in a workload without transactions.
#[derive(Debug)]
pub(super) struct KnownRevisions(Vec<Mutex<Observation>>);

#[derive(Debug, Clone, Copy, Default)]
struct Observation {
    /// Store revision of the observation.
    at_revision: i64,
    /// Revision of the key's last modification; 0 when the key was absent.
    mod_revision: i64,
}

impl KnownRevisions {
    pub(super) fn new(spec: &WorkloadSpec) -> Self {
        let keys = if spec.mix.txn > 0 { spec.keys } else { 0 };
        Self((0..keys).map(|_| Mutex::default()).collect())
    }

    /// Stores that `key` had `mod_revision` when the store was at `at_revision`, unless a newer observation exists.
    pub(super) fn observe(&self, key: i32, at_revision: i64, mod_revision: i64) {
        if let Some(seen) = self.0.get(key as usize) {
            let mut seen = lock(seen);
            if at_revision >= seen.at_revision {
                *seen = Observation { at_revision, mod_revision };
            }
        }
    }

    /// Returns the newest known revision of the last modification of `key`; 0 when it is absent or unknown.
    pub(super) fn mod_revision(&self, key: i32) -> i64 {
        self.0.get(key as usize).map_or(0, |seen| lock(seen).mod_revision)
    }
}
