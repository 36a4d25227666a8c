//! Reduces the rows of runs to numbers. Later stages see only these, so every loop over requests belongs here.
//!
//! Its modules, each of which uses only those below it:
//!
//! - [`model`]: the numbers of all selected runs, with their baselines, repeats and gaps; **start here**
//! - [`export`]: frames as CSV, JSON, Parquet and Arrow
//! - [`check`]: whether etcd's responses are consistent with its guarantees
//! - [`grouped`]: reads and pools the operations for `--by` and `--where`, or for neither
//! - [`sql`]: SQL queries and conditions, and the tables that they see
//! - [`per_run`]: computes tables from the frames of a run
//! - [`table_row`](mod@table_row): declares the rows of tables, with their documented columns

pub mod check;
pub mod export;
pub mod grouped;
pub mod model;
pub mod per_run;
pub mod sql;
pub mod table_row;
