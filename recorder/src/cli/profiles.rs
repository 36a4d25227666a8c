//! Workloads that people recognise, each a set of values for options that were not typed. Sources are in docs/workloads.md.

use clap::ValueEnum;
use recorder_system::units::Millis;
use run_folder::spec::{LeaseKind, LockKind, Mix, WatchKind};

use super::SharedOptions;
use super::values::Lock;

/// A known workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Profile {
    /// Imitates Kubernetes API servers: compare-and-swap updates, deletes, gets, lists, 10 watches, and 100 node leases
    Kubernetes,
    /// Imitates three Patroni nodes that compete for the leader lock, in addition to the --mix requests
    Patroni,
    /// Imitates three Kubernetes controllers on stacked etcd that compete for client-go's leader lock, in addition to
    /// the --mix requests
    ClientGoLock,
}

impl SharedOptions {
    /// Returns the options with the values of `--profile` for those that are not set.
    pub fn with_profile(&self) -> Self {
        let mut options = self.clone();
        match self.profile {
            None => {}
            Some(Profile::Kubernetes) => {
                options.mix.get_or_insert(Mix { txn: 95, delete: 5, get: 20, list: 5, ..Mix::default() });
                options.watchers.get_or_insert(10);
                options.watch_kind.get_or_insert(WatchKind::Kubernetes);
                if *options.keepalive.get_or_insert(Millis(30_000)) != Millis(0) {
                    options.keepalive_timeout.get_or_insert(Millis(10_000));
                }
                options.leases.get_or_insert(100);
                options.lease_kind.get_or_insert(LeaseKind::Kubernetes);
                options.ttl.get_or_insert(Millis(40_000));
                options.renew.get_or_insert(Millis(10_000));
            }
            Some(Profile::Patroni) => {
                options.candidates.get_or_insert(3);
                options.lock.get_or_insert(Lock::new(LockKind::Patroni));
            }
            Some(Profile::ClientGoLock) => {
                options.candidates.get_or_insert(3);
                options.lock.get_or_insert(Lock::new(LockKind::Kubernetes));
            }
        }
        options
    }
}
