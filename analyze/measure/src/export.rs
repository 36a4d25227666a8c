//! Encodes frames for other programs. A query may return every row of its runs, so this needs an optimised crate.

pub mod arrow;
pub mod csv;
pub mod json;
pub mod parquet;
