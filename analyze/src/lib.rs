//! Makes tables, plots and reports from Laggard's run folders.
//!
//! Its modules by stage, each of which uses only those below it:
//!
//! Commands:
//! - [`cli`]: the command line
//! - [`commands`]: the subcommands, a module each
//!
//! Render:
//! - `report`: the HTML report
//! - [`plots`]: SVG plots
//! - `diagrams`: diagrams of Raft
//! - [`columns`]: the documentation of every table's columns
//! - [`text`]: terminal text, a module for each table
//! - [`output`]: file formats, and the layout of text tables
//!
//! Findings:
//! - [`conclusions`]: verdicts and comparisons, built on the crate [`findings`] and on checks
//! - `gate`: rules that runs must keep
//! - [`effects`]: tables that compare runs with their references, and pool repeats
//!
//! Model:
//! - [`model`]: runs reduced to typed results, with their baselines, repeats and gaps; **start here**
//!
//! Compute:
//! - [`check`]: whether etcd's responses are consistent with its guarantees
//! - [`grouped`]: tables for `--by` and `--where`, computed by polars expressions
//! - [`sql`]: SQL queries and conditions, and the tables that they see
//! - [`tables`]: computes tables from a run's rows, with the crate [`stats`]
//!
//! Load:
//! - [`load`]: finds, reads and describes runs
//! - `import`: converts files of the older scripts to run folders
//! - [`bundle`]: archives of runs
//!
//! Shared by all stages:
//! - `numbers`: rounds and formats numbers
//! - [`interruption`]: cancels long work
//! - `error`: errors and notes
//! - `hypot`: keeps the crate from needing a newer glibc
//!
//! The crate never contacts a cluster and never changes a recording. Tables do not read files, and plots do not
//! compute. A run that is not finished is never analysed without a note.

pub mod bundle;
pub mod check;
pub mod cli;
pub mod columns;
pub mod commands;
pub mod conclusions;
mod diagrams;
pub mod effects;
mod error;
mod gate;
pub mod grouped;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod hypot;
mod import;
pub mod interruption;
pub mod load;
pub mod model;
mod numbers;
pub mod output;
pub mod plots;
mod report;
pub mod sql;
pub mod tables;
pub mod text;

pub use crate::error::{Error, Message, Messages, OptionName, Result};
