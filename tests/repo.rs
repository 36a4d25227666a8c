//! Tests of the repository: its docs, its dependencies and its interface.

mod container;
pub(crate) mod docs;
mod edges;
mod examples;
mod help;
mod interface;
mod outputs;
mod release;
mod rerun;
mod scripts;
mod studies;
