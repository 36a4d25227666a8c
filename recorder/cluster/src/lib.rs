//! Starts or reaches etcd clusters, and talks to their members.
//!
//! Its modules, each of which uses only those below it:
//!
//! - [`cluster`]: a running cluster, and the backends that its members run on
//! - [`hosts`]: other machines, reached over SSH
//! - [`agent`]: the recorder's processes inside containers
//! - [`discovery`]: what running members report about themselves: identity, status, metrics
//! - [`transport`]: connections and requests to etcd
//! - [`access`]: TLS and the credentials of etcd's user
//! - [`etcd`]: etcd programs, their flags and their processes

pub mod access;
pub mod agent;
pub mod cluster;
pub mod discovery;
pub mod etcd;
pub mod hosts;
pub mod transport;
