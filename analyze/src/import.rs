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
mod requests;
mod run;
mod source;
#[cfg(test)]
mod tests;
mod texts;
mod units;
mod words;
mod write;

pub(crate) use options::Options;
pub(crate) use source::Source;
pub(crate) use write::{Imported, Known, import};

use std::path::Path;

use run_folder::RunFolder;

use crate::{Error, Result};

/// Returns the advice to import a file or folder, if it has a log of the older scripts.
pub(crate) fn hint(path: &Path) -> Option<String> {
    let sources = if path.is_file() { vec![Source::containing(path).ok()??] } else { sources(path).ok()? };
    let mut with_log = sources.iter().filter(|source| source.latency_log().is_some());
    with_log.any(|source| RunFolder::RECORDED.iter().all(|file| !source.dir.join(file).exists())).then(|| {
        let path = run_folder::shell::quoted(&path.to_string_lossy());
        format!("convert the older scripts' files with `analyze import {path}`, and use the folders that it prints")
    })
}

/// Returns the older recordings at `asked`: that of a file, those in a folder itself, or those in its direct subfolders,
/// ordered by name.
pub(crate) fn sources(asked: &Path) -> Result<Vec<Source>> {
    let cannot_read = |error: std::io::Error| Error::import(asked, format!("cannot be read: {error}"));
    if asked.is_file() {
        return Ok(vec![Source::containing(asked).map_err(cannot_read)?.unwrap_or_else(|| Source::from_log(asked))]);
    }
    if !asked.is_dir() {
        return Err(Error::nothing(format!(
            "{}: no such file or folder\nhint: specify a latency log, or a folder written by the older scripts",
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
             hint: specify a latency log, or a folder that contains any of {}",
            asked.display(),
            RunFolder::OLDER.join(", ")
        )));
    }
    Ok(below)
}
