//! Finds the programs that the recorder starts.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// Folders of system programs, which unprivileged users often lack on their `PATH`.
const SYSTEM_FOLDERS: &str = "/usr/local/sbin:/usr/sbin:/sbin";

/// Finds a program by name on `PATH` and in [`SYSTEM_FOLDERS`]. Relative entries of `PATH` are skipped, so that no
/// program in the current folder is run by accident.
///
/// A name that contains a slash is a path, and is not searched for.
pub fn find(name: &str) -> Option<PathBuf> {
    if name.contains('/') {
        return Some(PathBuf::from(name)).filter(|path| is_executable(path));
    }
    all(name).next()
}

/// Returns `PATH`, followed by [`SYSTEM_FOLDERS`].
pub fn search_path() -> OsString {
    // The default of the C library.
    let mut path = std::env::var_os("PATH").unwrap_or_else(|| "/bin:/usr/bin".into());
    path.push(":");
    path.push(SYSTEM_FOLDERS);
    path
}

/// Returns all programs of this name, in the order of the folders.
pub fn all(name: &str) -> impl Iterator<Item = PathBuf> + use<> {
    let found = which::which_in_global(name.to_owned(), Some(search_path()));
    found.into_iter().flatten().filter(|path| path.is_absolute())
}

/// Whether this is a file that may be run.
pub fn is_executable(path: &Path) -> bool {
    which::which(path).is_ok()
}
