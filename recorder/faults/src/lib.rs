//! Injects faults into members, in a sandbox or in containers.
//!
//! Its modules, each of which uses only those below it:
//!
//! - [`sandbox`]: the namespaces that a run is confined to, and their network
//! - [`faults`]: kinds of faults, and their mechanisms
//! - [`docker`]: the Docker engine and its containers

pub mod docker;
pub mod faults;
pub mod sandbox;
