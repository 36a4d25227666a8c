//! Finds the files below folders, and reads what their paths say about members.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use walkdir::WalkDir;

use super::file::STDIN;
use crate::error::Error;
use crate::words::printable;

/// Returns the named files and those below the named folders, each once.
pub(super) fn expand(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Error> {
    let mut files = Vec::new();
    for path in paths {
        if path != Path::new(STDIN) && path.metadata().map_err(|source| unreadable(path, source))?.is_dir() {
            for entry in WalkDir::new(path).sort_by_file_name() {
                let entry = entry.map_err(|error| Error::Unreadable {
                    path: error.path().unwrap_or(path).to_owned(),
                    source: error.into(),
                })?;
                // Follows links to files, as in /var/log/containers. Reading a pipe in a folder would block.
                // A broken link is reported when it is opened.
                if entry.path().is_file() || !entry.path().exists() {
                    files.push(entry.into_path());
                }
            }
        } else {
            files.push(path.clone());
        }
    }
    let mut seen = HashSet::new();
    files.retain(|file| seen.insert(file.canonicalize().unwrap_or_else(|_| file.clone())));
    Ok(files)
}

fn unreadable(path: &Path, source: std::io::Error) -> Error {
    Error::Unreadable { path: path.to_owned(), source }
}

/// Returns the pod whose log a file is, by the layouts of must-gather and of the kubelet.
pub(super) fn pod(path: &Path) -> Option<String> {
    let mut below_pods = path.iter().skip_while(|part| *part != "pods").skip(1);
    let folder = below_pods.next()?.to_str().filter(|_| below_pods.next().is_some())?;
    // The kubelet's folders are NAMESPACE_POD_UID.
    Some(printable(folder.split('_').nth(1).unwrap_or(folder)))
}

/// Whether a file is documentation, a manifest, or the log of another pod than etcd's.
pub(super) fn is_unrelated(path: &Path) -> bool {
    path.extension().is_some_and(|extension| ["md", "yaml", "yml"].iter().any(|known| extension == *known))
        || pod(path).is_some_and(|pod| !pod.contains("etcd"))
}

/// Returns the path without what differs between the files of one member: `cp1.log`, `cp1.log.2.gz`, `cp1.metrics`.
/// Its separator is `/` on every system, as in archives.
pub(super) fn stem(path: &str) -> String {
    let path = path.replace(std::path::MAIN_SEPARATOR, "/");
    let name_start = path.rfind('/').map_or(0, |slash| slash + 1);
    let extensions = [".log", ".metrics", ".txt", ".prom", ".json", ".gz"];
    let end = extensions.iter().filter_map(|extension| path[name_start..].find(extension)).min();
    path[..end.map_or(path.len(), |end| name_start + end)].to_owned()
}
