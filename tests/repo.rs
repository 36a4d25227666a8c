//! Tests of the repository: its docs, its dependencies and its released interface.

pub(crate) mod docs;
mod edges;
mod help;
mod interface;
mod schedule;
mod scripts;
mod studies;
