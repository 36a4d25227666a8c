//! Workloads that people recognise, each a set of values for options that were not typed. Sources are in docs/workloads.md.

use clap::{Arg, ValueEnum};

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

/// Profile, id of the option, and its value.
const OPTIONS: [(&str, &str, &str); 10] = [
    ("kubernetes", "mix", "txn=95,delete=5,get=20,list=5"),
    ("kubernetes", "watchers", "10"),
    ("kubernetes", "leases", "100"),
    ("kubernetes", "lease_kind", "kubernetes"),
    ("kubernetes", "ttl", "40s"),
    ("kubernetes", "renew", "10s"),
    ("patroni", "candidates", "3"),
    ("patroni", "lock", "etcd ttl=30s renew=10s give-up=10s"),
    ("client-go-lock", "candidates", "3"),
    ("client-go-lock", "lock", "kubernetes ttl=15s renew=2s give-up=10s"),
];

/// Gives an option the values of the profiles.
pub(super) fn with_profiles(option: Arg) -> Arg {
    let own = OPTIONS.iter().filter(|(_, id, _)| option.get_id() == id);
    own.fold(option.clone(), |option, (profile, _, value)| option.default_value_if("profile", *profile, *value))
}
