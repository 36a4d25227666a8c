//! Tests of containers. Their names and ports are fixed, so they run one after the other.

mod clusters;
mod compose;
mod consent;
mod docker;
mod docker_kinds;
mod independent_runs;
