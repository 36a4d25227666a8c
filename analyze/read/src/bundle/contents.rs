//! Defines `bundle.json`, and the paths that it may list.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::Path;

use run_folder::folder::is_run_name;
use run_folder::{DEFAULT_RESULTS_DIR, RunFolder};
use serde::{Deserialize, Serialize};

use super::{BUNDLE_JSON, SHA256SUMS, TOP, sha256};
use crate::study_file::STUDY_FILE;
use crate::{Error, Result};

/// Version of the bundle format. It is raised when a reader of the older version would misread the newer one.
pub(crate) const BUNDLE_VERSION: u32 = 2;
/// The version of a bundle without `study.toml`, which older programs can read too.
pub(super) const VERSION_WITHOUT_STUDY: u32 = 1;

/// The content of `bundle.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contents {
    /// See [`BUNDLE_VERSION`].
    pub bundle_version: u32,
    /// Version of the program that wrote it.
    pub tool_version: String,
    /// Commit that this program was built from; absent if it is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tool_commit: Option<String>,
    /// The runs, by name.
    pub runs: Vec<BundledRun>,
    /// Files and runs that belong to the selected runs but are not in the bundle, each with the reason.
    pub left_out: Vec<String>,
    /// All files except `bundle.json` and `SHA256SUMS`, in the order in which they follow these two.
    pub files: Vec<BundledFile>,
}

/// A run of a bundle.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BundledRun {
    /// Name of its folder.
    pub run: String,
    /// Why it is there.
    pub reason: Reason,
}

/// The reason why a run is in a bundle.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// The run was selected.
    Selected,
    /// Selected runs are compared with it: a baseline, a control, or the original of a reproduced run.
    Compared,
}

/// A file of a bundle.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BundledFile {
    /// Path within `laggard-bundle/`, with `/` between the parts.
    pub path: String,
    /// Its length.
    pub size_bytes: u64,
    /// SHA-256 of its bytes, in hexadecimal.
    pub sha256: String,
}

/// The kinds of paths in a bundle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    /// A text for people, which is never unpacked.
    Text,
    /// A file of a run, a sweep's manifest, or `study.toml`.
    Recorded,
}

impl Contents {
    /// Reads and checks `bundle.json`.
    pub(super) fn parse(bundle: &Path, json: &[u8]) -> Result<Self> {
        #[derive(Deserialize)]
        struct Version {
            bundle_version: u32,
        }
        let broken = |error: serde_json::Error| {
            Error::bundle(bundle, format!("{BUNDLE_JSON} is damaged: {error}\nhint: download or copy the bundle again"))
        };
        let Version { bundle_version } = serde_json::from_slice(json).map_err(broken)?;
        if bundle_version > BUNDLE_VERSION {
            return Err(Error::bundle(
                bundle,
                format!(
                    "bundle version {bundle_version} is not supported (this program reads up to version \
                     {BUNDLE_VERSION})\n\
                     hint: update Laggard"
                ),
            ));
        }
        let contents: Self = serde_json::from_slice(json).map_err(broken)?;
        // Some systems treat names that differ only in case as the same.
        let mut paths = BTreeSet::new();
        for BundledFile { path, .. } in &contents.files {
            place(path).map_err(|problem| refused(bundle, path, problem))?;
            if !paths.insert(path.to_ascii_lowercase()) {
                return Err(refused(bundle, path, "appears twice"));
            }
        }
        Ok(contents)
    }

    /// Returns the content of `SHA256SUMS`, given that of `bundle.json`.
    pub(super) fn sha256sums(&self, json: &[u8]) -> String {
        let mut text = format!("{}  {BUNDLE_JSON}\n", sha256(json));
        for file in &self.files {
            writeln!(text, "{}  {}", file.sha256, file.path).expect("writing to a string cannot fail");
        }
        text
    }
}

/// Returns the error for a bundle with invalid content.
pub(super) fn refused(bundle: &Path, path: &str, problem: &str) -> Error {
    let path = path.escape_debug();
    Error::bundle(
        bundle,
        format!("invalid bundle: entry \"{path}\" {problem}\nhint: recreate the bundle with `analyze bundle`"),
    )
}

/// Returns the kind of an entry's path, or why it is refused. Only names that this program writes are accepted, so that
/// no file can be unpacked outside of its folder on any system.
pub(super) fn place(path: &str) -> Result<Place, &'static str> {
    if path.starts_with('/') || path.contains('\\') || path.contains(':') {
        return Err("has an absolute or Windows-style path");
    }
    let parts: Vec<&str> = path.split('/').collect();
    if parts.iter().any(|part| matches!(*part, "" | "." | "..")) {
        return Err("has a path that could escape its folder");
    }
    match parts[..] {
        [name] if name == BUNDLE_JSON || name == SHA256SUMS => Err("appears twice"),
        // Later versions may add texts.
        [name] if is_plain(name) => Ok(Place::Text),
        [DEFAULT_RESULTS_DIR, STUDY_FILE] => Ok(Place::Recorded),
        [DEFAULT_RESULTS_DIR, "sweeps", name] if name.strip_suffix(".json").is_some_and(is_run_name) => {
            Ok(Place::Recorded)
        }
        [DEFAULT_RESULTS_DIR, run, _] if !is_run_name(run) => Err("is not in a run folder"),
        [DEFAULT_RESULTS_DIR, _, name] if RunFolder::RECORDED.contains(&name) || RunFolder::OLDER.contains(&name) => {
            Ok(Place::Recorded)
        }
        _ => Err("is not part of a recording"),
    }
}

fn is_plain(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
}

/// Returns the path of an entry in the archive.
pub(super) fn in_archive(path: &str) -> String {
    format!("{TOP}{path}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_that_this_program_gives_are_let_through() {
        let run = "etcd_bench_results/20270115_080000_baseline";
        for (path, expected) in [
            ("README.txt".to_owned(), Ok(Place::Text)),
            ("report.html".to_owned(), Ok(Place::Text)),
            (format!("{run}/manifest.json"), Ok(Place::Recorded)),
            (format!("{run}/operations.parquet"), Ok(Place::Recorded)),
            (format!("{run}/latency.log"), Ok(Place::Recorded)),
            ("etcd_bench_results/sweeps/20270115_080000_quick.json".to_owned(), Ok(Place::Recorded)),
        ] {
            assert_eq!(place(&path), expected, "{path}");
        }
        for path in [
            "/etc/passwd",
            "../README.txt",
            "etcd_bench_results/../manifest.json",
            "etcd_bench_results/./manifest.json",
            "etcd_bench_results//manifest.json",
            "C:\\x",
            "C:x",
            "",
            ".hidden",
            "bundle.json",
            "etcd_bench_results/baseline/manifest.json",
            "etcd_bench_results/20270115_080000_baseline/operations.journal",
            "etcd_bench_results/20270115_080000_baseline/a/manifest.json",
            "etcd_bench_results/20270115_080000_baseline",
            "etcd_bench_results/sweeps/x.json",
            "etcd_bench_results/sweeps/20270115_080000_quick.txt",
            "a\nb",
        ] {
            assert!(place(path).is_err(), "{path}");
        }
    }
}
