//! Tests of containers. Their names and ports are fixed, so they run one after the other. They take the longest in
//! total, so the module's name sorts them before most others, which run in parallel.

mod clusters;
mod compose;
mod consent;
mod docker;
mod docker_kinds;
