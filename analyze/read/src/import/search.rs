//! Searches a folder for older recordings, and names whatever else in it looks like one.

use std::io;
use std::path::{Path, PathBuf};

use run_folder::RunFolder;
use run_folder::folder::{MANIFEST, split_stamp, subfolders};
use run_folder::shell::quoted;

use super::lines::{cannot_read, name};
use super::source::{Source, is_named_like_log};
use crate::{Error, Result};

/// Unpacking an archive often adds a level or two.
const DEPTH_MAX: usize = 4;

#[derive(Debug, Default)]
pub struct Found {
    pub sources: Vec<Source>,
    /// Warnings about what looks like a recording, but is not among them.
    pub skipped: Vec<String>,
}

/// Returns the advice to import a file or folder, if it has a log of the older scripts.
pub fn hint(path: &Path) -> Option<String> {
    let sources = if path.is_file() { vec![Source::containing(path).ok()??] } else { search(path, 1).ok()?.sources };
    sources.iter().any(is_importable).then(|| {
        let path = quoted(&path.to_string_lossy());
        format!("convert the older scripts' files with `analyze import {path}`, and use the folders that it prints")
    })
}

/// Finds the recording of a file, or the recordings at the first level of a folder that has any logs.
pub fn find(path: &Path) -> Result<Found> {
    if path.is_file() {
        let source = Source::containing(path).map_err(cannot_read(path))?.unwrap_or_else(|| Source::from_log(path));
        return Ok(Found { sources: vec![source], skipped: Vec::new() });
    }
    if !path.is_dir() {
        return Err(Error::nothing(format!(
            "{}: no such file or folder\nhint: specify a latency log, or a folder written by the older scripts",
            path.display()
        )));
    }
    let found = search(path, DEPTH_MAX)?;
    if found.sources.is_empty() {
        return Err(Error::nothing(format!(
            "{}: nothing to import in this folder or its subfolders\n\
             hint: specify a latency log, or an unpacked folder that contains any of {}",
            path.display(),
            RunFolder::OLDER.join(", ")
        )));
    }
    Ok(found)
}

fn is_importable(source: &Source) -> bool {
    source.latency_log().is_some() && RunFolder::RECORDED.iter().all(|file| !source.dir.join(file).exists())
}

fn search(root: &Path, depth_max: usize) -> Result<Found> {
    let mut found = Found::default();
    let mut level = vec![root.to_owned()];
    for depth in 0..=depth_max {
        let has_logs = found.sources.iter().any(is_importable);
        let mut sources = Vec::new();
        for dir in std::mem::take(&mut level) {
            match read_folder(&dir, &mut level, &mut found.skipped) {
                Ok(own) => sources.extend(own),
                Err(error) if has_logs => found.skipped.push(format!("skipped {}: {error}", dir.display())),
                Err(error) => return Err(cannot_read(&dir)(error)),
            }
        }
        // A summary of a study may lie above its runs.
        if (found.sources.is_empty() && depth <= 1) || (!has_logs && sources.iter().any(is_importable)) {
            let above = std::mem::replace(&mut found.sources, sources);
            found.skipped.extend(
                above.iter().map(|source| format!("skipped the files directly in {source}: none is a log to import")),
            );
        } else {
            let deeper = sources.iter().filter(|source| is_importable(source));
            found.skipped.extend(deeper.map(|source| skipped(&source.dir, "it lies deeper than the other logs")));
        }
    }
    Ok(found)
}

/// Returns the recordings in a folder itself, and adds its subfolders to `next_level`.
fn read_folder(dir: &Path, next_level: &mut Vec<PathBuf>, warnings: &mut Vec<String>) -> io::Result<Vec<Source>> {
    let sources = Source::of(dir)?;
    if dir.join(MANIFEST).exists() && !sources.is_empty() {
        return Ok(sources);
    }
    let mut below = subfolders(dir)?;
    // The data of our own plots have names such as `latency_latest.csv`.
    below.retain(|path| path.is_dir() && !path.ends_with("plots"));
    below.sort();
    if sources.is_empty() && below.is_empty() && split_stamp(&name(dir)).is_some() {
        warnings.push(format!("skipped {}: it has no latency.log; pass its log to `analyze import`", dir.display()));
    }
    next_level.append(&mut below);
    let mut files = dir.read_dir()?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    files.retain(|file| file.is_file() && !sources.iter().any(|source| source.has_file(file)));
    files.retain(|file| is_named_like_log(&name(file)) || is_archived_run(&name(file)));
    files.sort();
    warnings.extend(files.iter().map(|file| skipped(file, "it is a copy, an archive, or a log with another name")));
    Ok(sources)
}

fn is_archived_run(name: &str) -> bool {
    split_stamp(name).is_some() && [".zip", ".tar", ".gz", ".tgz"].iter().any(|ending| name.ends_with(ending))
}

fn skipped(path: &Path, reason: &str) -> String {
    format!("skipped {}: {reason}; if it is another run, import it separately", path.display())
}
