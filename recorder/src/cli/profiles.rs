//! Workloads that people recognise, each a set of values for options that were not typed. Sources are in docs/workloads.md.

use clap::ValueEnum;
use run_folder::spec::{LeaseKind, Mix};

use super::SharedOptions;
use super::values::Lock;
use crate::system::units::Millis;

/// A known workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Profile {
    /// An API server of Kubernetes: updates with a compare, deletions, gets, lists, 10 watches, and the leases of 100 nodes
    Kubernetes,
    /// Three nodes of Patroni that compete for its leader lock, beside the mix
    Patroni,
    /// Three controllers of Kubernetes that compete for client-go's leader lock, beside the mix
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
                options.leases.get_or_insert(100);
                options.lease_kind.get_or_insert(LeaseKind::Kubernetes);
                options.ttl.get_or_insert(Millis(40_000));
                options.renew.get_or_insert(Millis(10_000));
            }
            Some(Profile::Patroni) => {
                options.candidates.get_or_insert(3);
                options.lock.get_or_insert(Lock {
                    kind: LeaseKind::Etcd,
                    ttl: Millis(30_000),
                    renew: Some(Millis(10_000)),
                    give_up: Some(Millis(10_000)),
                });
            }
            Some(Profile::ClientGoLock) => {
                options.candidates.get_or_insert(3);
                options.lock.get_or_insert(Lock::new(LeaseKind::Kubernetes));
            }
        }
        options
    }
}
