//! The recorder: runs etcd clusters, workloads and faults, and records every operation.
//!
//! Its modules, each of which uses only those below it:
//!
//! - [`commands`]: the subcommands, a module each
//! - `series`: the runs of a sweep or a search, with their manifest and their attempts
//! - [`launch`]: forks the process that records a run, and returns its outcome
//! - [`resolve`]: chooses the cluster, asks for consent, and checks that it supports the runs
//! - [`plan`]: turns arguments and plan files into run specs
//! - [`cli`]: the command line
//! - [`ui`]: the terminal
//! - [`run`]: one run from start to end, with the timeline of its faults and the evidence of their effect
//! - [`workload`]: the load generator
//! - [`app`]: real applications on the cluster, and what they do
//! - [`recording`]: writes rows, and samples the members
//! - [`cluster`]: a running cluster, and the backends that its members run on
//! - [`hosts`]: other machines, reached over SSH
//! - [`agent`]: the recorder's processes inside containers
//! - [`discovery`]: what running members report about themselves: identity, status, metrics
//! - [`transport`]: connections and requests to etcd
//! - [`access`]: TLS and the credentials of etcd's user
//! - [`etcd`]: etcd programs, their flags and their processes
//! - [`sandbox`]: the namespaces that a run is confined to, and their network
//! - [`faults`]: kinds of faults, and their mechanisms
//! - [`docker`]: the Docker engine and its containers
//! - [`system`]: clocks, signals, errors

pub mod access;
pub mod agent;
pub mod app;
pub mod cli;
pub mod cluster;
pub mod commands;
pub mod discovery;
pub mod docker;
pub mod etcd;
pub mod faults;
pub mod hosts;
pub mod launch;
pub mod plan;
pub mod recording;
pub mod resolve;
pub mod run;
pub mod sandbox;
mod series;
pub mod system;
pub mod transport;
pub mod ui;
pub mod workload;
