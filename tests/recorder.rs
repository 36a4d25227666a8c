//! Tests of `recorder` on real etcd.

mod apps;
mod clusters;
mod commands;
mod faults;
mod integration;
mod runs;
mod workloads;
