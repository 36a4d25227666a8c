//! Tests that start etcd, or need a browser or a daemon. Plain `cargo test` omits them: see CONTRIBUTING.md.

mod analyze;
mod apps;
mod clusters;
mod commands;
mod faults;
mod integration;
mod repo;
mod runs;
mod schedule;
mod workloads;
