//! Workloads and their client: requests, leases, locks and watches.

mod attempts;
mod client_behaviour;
mod clients;
mod etcdctl_comparison;
mod leases;
mod locks;
mod watches;
