//! Converts folders of the older shell scripts to run folders.
//!
//! The files of such a folder ([`source`]) are parsed ([`logs`], [`texts`]), combined ([`run`]) and written with the
//! same writers as a recording ([`write`]). People have edited these files with other programs, whose formats
//! [`lines`], [`log_format`] and [`number`] handle. Values that no file contains stay unknown: null where the format allows
//! it, and else a placeholder that the manifest lists as unknown ([`run_folder::manifest::Imported::unknown`]).
//!
//! The operations of one folder are held in memory, with 20 bytes for each ([`operations`]).

mod consistency;
mod lines;
mod log_format;
mod logs;
mod number;
mod operations;
mod run;
mod source;
#[cfg(test)]
mod tests;
mod texts;
mod window;
mod write;

pub(crate) use source::Source;
pub(crate) use write::{Imported, Known, import};

use std::path::Path;

use clap::Args;
use run_folder::RunFolder;
use run_folder::units::{self, Unit};

use crate::{Error, Result};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Args)]
pub(crate) struct Options {
    /// Skip invalid lines instead of rejecting the folder
    #[arg(long = "lenient")]
    pub(crate) is_lenient: bool,
    /// When the fault started, in seconds into the run
    ///
    /// Used only if metadata.txt has no inject_at.
    #[arg(long = "inject-at", value_name = "SECONDS", value_parser = parse_seconds)]
    pub(crate) at_ms: Option<u64>,
    /// Duration of the fault in seconds, or `end`
    ///
    /// Used only if metadata.txt has no inject_for.
    #[arg(long = "inject-for", value_name = "SECONDS", value_parser = parse_end)]
    pub(crate) lasts: Option<StatedEnd>,
}

/// Parses a time, by default in seconds, and returns milliseconds.
fn parse_seconds(text: &str) -> Result<u64, &'static str> {
    match units::parse_in(text, Unit::SECOND) {
        Ok(seconds) if (0.0..=1e9).contains(&seconds) => Ok((seconds * 1e3).round() as u64),
        _ => Err("expected a number of seconds or a duration, such as 2.5 or 1m30s"),
    }
}

fn parse_end(text: &str) -> Result<StatedEnd, &'static str> {
    if text == "end" { Ok(StatedEnd::OfRun) } else { parse_seconds(text).map(StatedEnd::AfterMs) }
}

/// Length of a fault, as typed by the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StatedEnd {
    AfterMs(u64),
    /// Until the end of the run.
    OfRun,
}

/// Returns the older recordings at `asked`: those in the folder itself, or those in its direct subfolders, ordered by
/// name.
pub(crate) fn sources(asked: &Path) -> Result<Vec<Source>> {
    let cannot_read = |error: std::io::Error| Error::import(asked, format!("cannot be read: {error}"));
    if !asked.is_dir() {
        return Err(Error::nothing(format!(
            "{}: no such folder\nhint: specify a results folder written by the older scripts",
            asked.display()
        )));
    }
    let own = Source::of(asked).map_err(cannot_read)?;
    if !own.is_empty() {
        return Ok(own);
    }
    let mut folders = Vec::new();
    for entry in asked.read_dir().map_err(cannot_read)? {
        folders.extend(Some(entry.map_err(cannot_read)?.path()).filter(|path| path.is_dir()));
    }
    folders.sort();
    let below = folders.iter().map(|folder| Source::of(folder)).collect::<std::io::Result<Vec<_>>>();
    let below = below.map_err(cannot_read)?.concat();
    if below.is_empty() {
        return Err(Error::nothing(format!(
            "{}: nothing to import in this folder or its direct subfolders\n\
             hint: specify a folder that contains any of {}",
            asked.display(),
            RunFolder::OLDER.join(", ")
        )));
    }
    Ok(below)
}
