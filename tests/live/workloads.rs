//! Workloads and their client: requests, leases, locks and watches.

mod attempts;
mod balanced;
mod client_behaviour;
mod clients;
mod etcdctl_comparison;
mod filled_keys;
mod imitations;
mod leases;
mod locks;
mod pinned;
mod requested_load;
mod watches;
