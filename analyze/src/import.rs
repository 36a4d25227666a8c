//! Converts folders of the older shell scripts to run folders.
//!
//! The files of such a folder ([`source`]) are parsed ([`logs`], [`texts`]), combined ([`run`]) and written with the
//! same writers as a recording ([`write`]). People have edited these files with other programs, whose formats
//! [`log_format`] detects. Values that no file contains stay unknown: null where the format allows
//! it, and else a placeholder that the manifest lists as unknown ([`run_folder::manifest::Imported::unknown`]).
//!
//! The operations of one folder are held in memory, with 28 bytes for each ([`operations`]).

mod cells;
mod columns;
mod consistency;
mod fault;
mod fault_names;
mod gaps;
mod layout;
mod lines;
mod log_format;
mod logs;
mod number;
mod operations;
mod options;
mod questions;
mod requests;
mod run;
mod run_name;
mod search;
mod source;
#[cfg(test)]
mod tests;
mod texts;
mod units;
mod warm_up;
mod words;
mod write;

pub(crate) use options::Options;
pub(crate) use search::{find, hint};
pub(crate) use source::Source;
pub(crate) use write::{Imported, Known, import};
