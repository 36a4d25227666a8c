//! Converts folders of the older shell scripts to run folders.
//!
//! The files of such a folder ([`source`]) are parsed ([`logs`], [`texts`]), combined ([`run`]) and written with the
//! same writers as a recording ([`write`]). A latency log is split into cells ([`layout`], [`table`]) and read
//! twice: first to test what its columns can mean ([`survey`], [`reading`], [`rules`], [`statuses`], [`choice`]), and then
//! to parse its requests ([`row_parser`]). If two readings fit and give different numbers, it asks ([`question`]).
//!
//! Values that no file contains stay unknown: null where the format allows it, and else a placeholder that the
//! manifest lists as unknown ([`run_folder::manifest::Imported::unknown`]).
//!
//! The operations of one folder are held in memory, with 28 bytes for each ([`operations`]).

mod cells;
mod choice;
mod consistency;
mod duplicates;
mod fault;
mod fault_names;
mod gaps;
mod header;
mod intervals;
mod json;
mod layout;
mod lines;
mod logs;
mod number;
mod operations;
mod options;
mod question;
mod reading;
mod requests;
mod row_parser;
mod rules;
mod run;
mod run_name;
mod search;
mod source;
mod statuses;
mod survey;
mod table;
#[cfg(test)]
mod tests;
mod texts;
mod warm_up;
mod words;
mod write;

pub use options::Options;
pub use search::{find, hint};
pub(crate) use source::Source;
pub use write::{Imported, Known, import};
