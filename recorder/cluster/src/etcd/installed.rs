//! Finds the versions of etcd that are installed on this machine.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use itertools::Itertools;
use recorder_system::error::{Error, Result};
use recorder_system::{programs, reporter};
use run_folder::known_faults::version_numbers;

use super::Program;

/// Folder below the user's data folder in which releases of etcd can be unpacked.
const RELEASES: &str = "laggard/etcd";

/// Returns the etcd programs on PATH and in the folder for releases, the newest first.
pub fn all() -> &'static [Program] {
    // Each has to be started to tell its version, and a sweep asks for every run.
    static ALL: OnceLock<Vec<Program>> = OnceLock::new();
    ALL.get_or_init(|| {
        let entries = std::fs::read_dir(folder()).into_iter().flatten().flatten();
        let releases = entries.map(|entry| entry.path().join("etcd")).filter(|path| programs::is_executable(path));
        let paths = programs::all("etcd").chain(releases);
        let mut found = Vec::new();
        for path in paths.filter_map(|path| path.canonicalize().ok()).sorted().dedup() {
            match Program::at(&path) {
                Ok(program) => found.push(program),
                // Another version may be chosen in its place.
                Err(error) => reporter::warning(format_args!("skipping an installed etcd: {}", error.one_line())),
            }
        }
        found.sort_by_key(|program| std::cmp::Reverse(version_numbers(&program.version)));
        found
    })
}

/// Returns the newest etcd of this version, which may lack the patch number.
pub fn newest_of(version: &str) -> Result<Program> {
    let asked = version.trim_start_matches('v');
    let (of_version, others): (Vec<_>, Vec<_>) = all().iter().partition(|program| {
        program.version.strip_prefix(asked).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    });
    of_version.first().map(|program| (*program).clone()).ok_or_else(|| {
        let others: Vec<_> = others.iter().map(|program| program.version.as_str()).collect();
        let found = if others.is_empty() {
            "no versions found".to_owned()
        } else {
            format!("installed: {}", others.join(", "))
        };
        Error::environment(format!("etcd {asked} is not installed ({found})")).hint(how_to())
    })
}

/// Says how to install a version.
pub fn how_to() -> String {
    format!("unpack a release from https://github.com/etcd-io/etcd/releases into {}", folder().display())
}

fn folder() -> PathBuf {
    let of = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|folder| folder.is_absolute());
    let data = of("XDG_DATA_HOME").or_else(|| Some(of("HOME")?.join(".local/share")));
    data.unwrap_or_else(|| Path::new("/usr/local/share").to_owned()).join(RELEASES)
}
