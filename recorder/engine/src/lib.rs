//! Records one run: its workload, its applications and its faults.
//!
//! Its modules, each of which uses only those below it:
//!
//! - [`run`]: one run from start to end, with the timeline of its faults and the evidence of their effect
//! - [`workload`]: the load generator
//! - [`app`]: real applications on the cluster, and what they do
//! - [`recording`]: writes rows, and samples the members

pub mod app;
pub mod recording;
pub mod run;
pub mod workload;
