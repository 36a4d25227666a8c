//! Finds the files of older recordings, also under names that other programs gave them.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use itertools::Itertools;
use regex::Regex;
use run_folder::RunFolder;
use sha2::{Digest, Sha256};

use super::lines::{self, cannot_read, check_size};
use super::texts::Pairs;
use crate::{Result, bundle};

/// Names of files of the oldest scripts.
const OLDEST: [&str; 2] = ["benchmark.log", "latencies_ms.log"];
/// The logs of the two scripts for disk delays, without their extension.
const WAL_LOG: &str = "per_op_latency";
const IO_LOG: &str = "latency_data";
/// `latency_per_sec.csv` has no single requests.
const AVERAGES: &str = "per_sec";
/// What browsers, Windows and macOS add to the name of a copy, in lower case.
static COPY_MARK: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r" ?\([0-9]+\)|(?: -)? copy(?: [0-9]+)?").expect("the pattern is valid"));

/// A recording of the older scripts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Source {
    pub dir: PathBuf,
    /// Name of the recording: the folder's name, or the suffix of `latency_20ms.log` if a folder has several such
    /// files.
    pub(super) name: String,
    /// Original name of each file, and its current name.
    files: Vec<(&'static str, String)>,
}

impl Source {
    /// Finds the recordings in a folder itself.
    pub(crate) fn of(dir: &Path) -> io::Result<Vec<Self>> {
        let mut names = Vec::new();
        for entry in dir.read_dir()? {
            let entry = entry?;
            if entry.path().is_file() {
                names.extend(entry.file_name().into_string());
            }
        }
        names.sort_by_cached_key(|name| (COPY_MARK.is_match(&name.to_ascii_lowercase()), name.clone()));
        // Resolving gives `.` a name.
        let resolved = dir.canonicalize().unwrap_or_else(|_| dir.to_path_buf());
        let name = resolved.file_name().unwrap_or_default().to_string_lossy().into_owned();
        // The order is that of the checksum, which identifies a recording.
        let find = |known: &'static str| {
            let as_it_is = names.iter().find(|name| *name == known);
            as_it_is
                .or_else(|| names.iter().find(|name| original(name) == Some(known)))
                .map(|name| (known, name.clone()))
        };
        let files: Vec<_> = RunFolder::OLDER.into_iter().chain(OLDEST).filter_map(find).collect();
        names.retain(|name| files.iter().all(|(_, used)| used != name));
        let mut sources = Vec::new();
        if !files.is_empty() {
            sources.push(Self { dir: dir.to_owned(), name, files });
        }
        // `gzip --keep` leaves a log next to its compressed copy.
        sources.extend(names.iter().unique_by(|file| decompressed(file)).filter_map(|file| {
            let stem = stem(decompressed(file))?;
            let label = stem.strip_prefix("latency_").filter(|label| *label != AVERAGES);
            let label = label.or((stem == WAL_LOG).then_some(WAL_LOG))?.to_owned();
            Some(Self { dir: dir.to_owned(), name: label, files: vec![("latency.log", file.clone())] })
        }));
        Ok(sources)
    }

    /// Returns the recording that a file belongs to by its name, if any.
    pub(super) fn containing(file: &Path) -> io::Result<Option<Self>> {
        let sources = Self::of(&Self::from_log(file).dir)?;
        Ok(sources.into_iter().find(|source| source.has_file(file)))
    }

    pub(super) fn has_file(&self, file: &Path) -> bool {
        self.files.iter().any(|(_, name)| file.ends_with(name))
    }

    /// Takes a file with any name for a latency log.
    pub(super) fn from_log(file: &Path) -> Self {
        let dir = file.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let file = lines::name(file);
        let name = Path::new(decompressed(&file)).file_stem().unwrap_or_default().to_string_lossy().into_owned();
        Self { dir: dir.to_owned(), name, files: vec![("latency.log", file)] }
    }

    pub(super) fn latency_log(&self) -> Option<PathBuf> {
        self.file("latency.log").or_else(|| self.file("latencies_ms.log"))
    }

    pub(super) fn file(&self, name: &str) -> Option<PathBuf> {
        self.files.iter().find(|(known, _)| *known == name).map(|(_, file)| self.dir.join(file))
    }

    /// Returns the original names of the files that exist.
    pub(super) fn names(&self) -> Vec<String> {
        self.files.iter().map(|(known, _)| (*known).to_owned()).collect()
    }

    /// Returns the older scripts' files that it lacks. A log with a name of its own is not expected to have them.
    pub(super) fn missing(&self) -> Vec<&'static str> {
        match self.files.as_slice() {
            [(_, name)] if original(name).is_none() => Vec::new(),
            _ => RunFolder::OLDER.into_iter().filter(|name| self.file(name).is_none()).collect(),
        }
    }

    /// Reads the named values of a file; empty if the file does not exist.
    pub(super) fn pairs(&self, name: &str) -> Result<Pairs> {
        self.file(name).map_or_else(|| Ok(Pairs::default()), |path| Pairs::read(&path))
    }

    /// Returns the checksum of all files together.
    pub(crate) fn sha256(&self) -> Result<String> {
        let mut all = Sha256::new();
        for (known, name) in &self.files {
            let path = self.dir.join(name);
            check_size(&path)?;
            let (bytes, sha256) = bundle::checksum(&path).map_err(cannot_read(&path))?;
            all.update(format!("{sha256} {bytes} {known}\n"));
        }
        Ok(bundle::hex(all))
    }
}

impl std::fmt::Display for Source {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.files.as_slice() {
            [(known, file)] if known != file => write!(f, "{}", self.dir.join(file).display()),
            _ => write!(f, "{}", self.dir.display()),
        }
    }
}

/// Whether a file is named like a log of requests or failures, perhaps a compressed one.
pub(super) fn is_named_like_log(name: &str) -> bool {
    let unpacked = [".gz", ".zip", ".xz", ".zst", ".xlsx"].iter().find_map(|ending| name.strip_suffix(ending));
    let stem = unpacked.map(str::to_ascii_lowercase).or_else(|| stem(name)).unwrap_or_default();
    !name.starts_with('.') && !stem.contains(AVERAGES) && (stem.contains("latenc") || stem.starts_with("anomaly"))
}

/// Returns the name that a file had before a browser, an editor or a spreadsheet saved it: `Latency.log.txt` was
/// `latency.log`.
fn original(name: &str) -> Option<&'static str> {
    let stem = stem(decompressed(name))?;
    if [WAL_LOG, IO_LOG].contains(&stem.as_str()) {
        return Some("latency.log");
    }
    let known = RunFolder::OLDER.into_iter().chain(OLDEST);
    known.into_iter().find(|known| known.split_once('.').is_some_and(|(known, _)| known == stem))
}

fn decompressed(name: &str) -> &str {
    [".gz", ".xz", ".zst"].iter().find_map(|ending| name.strip_suffix(ending)).unwrap_or(name)
}

/// Returns a name in lower case without a copy's mark and its extensions, if these are extensions of text files.
fn stem(name: &str) -> Option<String> {
    let name = COPY_MARK.replace_all(&name.to_ascii_lowercase(), "").into_owned();
    let (stem, endings) = name.split_once('.')?;
    let is_text = |ending: &str| ["log", "txt", "csv", "tsv"].contains(&ending);
    // `latency_2.5ms.log` has a dot of its own.
    match endings.split('.').all(is_text) {
        true => Some(stem.to_owned()),
        false => name.rsplit_once('.').filter(|(_, ending)| is_text(ending)).map(|(stem, _)| stem.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_known_by_the_names_that_they_had() {
        for (name, expected) in [
            ("latency.log", Some("latency.log")),
            ("Latency.log.txt", Some("latency.log")),
            ("latency.log.gz", Some("latency.log")),
            ("latency.log.1.gz", None),
            ("latency.csv", Some("latency.log")),
            ("latency (1).log", Some("latency.log")),
            ("anomaly - Copy.log", Some("anomaly.log")),
            ("latencies_ms.log", Some("latencies_ms.log")),
            ("latency_2.5ms.log", None),
            ("summary.md", None),
            ("latency", None),
        ] {
            assert_eq!(original(name), expected, "{name}");
        }
        assert_eq!(stem("latency_2.5ms.log").as_deref(), Some("latency_2.5ms"));
    }
}
