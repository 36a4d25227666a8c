//! Clusters: how they are started, reached, identified and kept.

mod access;
mod certificate_kinds;
mod conditions;
mod congestion_control;
mod etcd_flags;
mod full_storage;
mod identity;
mod large_values;
mod loopback;
mod members;
mod metrics_port;
mod other_users;
mod outside_leader;
mod persistent_cluster;
mod persistent_programs;
mod quota;
mod rights;
mod size;
mod versions;
