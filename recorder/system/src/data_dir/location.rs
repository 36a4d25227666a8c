//! Chooses where members' data go: next to the results, or on a local disk if the results' file system is unfit.

use std::fs::{self, DirBuilder};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Once};

use nix::unistd::{AccessFlags, access, geteuid};
use run_folder::RunFolder;
use sha2::{Digest, Sha256};

use crate::{file_system, host_info, reporter};

/// Folder next to the run folders, or in `--data-dir`, for the members' data during runs.
const DATA_FOLDER: &str = ".laggard-data";
/// Followed by the user's id, it names that folder in a temporary folder, which all users share.
const LOCAL_PREFIX: &str = "laggard-data-";
/// Each member reserves some 130 MB for its log.
const FREE_BYTES_MIN: u64 = 1 << 30;

/// Chosen once, because the user has another id after entering a sandbox.
static LOCAL_FOLDER: LazyLock<Option<PathBuf>> = LazyLock::new(|| {
    let candidates = std::env::var_os("TMPDIR").into_iter().chain(["/var/tmp".into(), "/tmp".into()]);
    candidates
        .flat_map(fs::canonicalize)
        .filter(|parent| is_usable_disk(parent))
        .map(|parent| parent.join(format!("{LOCAL_PREFIX}{}", geteuid())))
        .find(|folder| !is_foreign(folder))
});

fn is_usable_disk(folder: &Path) -> bool {
    // The sandbox has its own /run.
    !folder.starts_with("/run")
        && file_system::warning(&file_system::name(folder)).is_none()
        && access(folder, AccessFlags::W_OK | AccessFlags::X_OK).is_ok()
        && file_system::free_bytes(folder).is_some_and(|bytes| bytes >= FREE_BYTES_MIN)
}

/// Whether the path is taken by anything but a folder of this user.
fn is_foreign(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|found| !found.is_dir() || found.uid() != geteuid().as_raw())
}

/// Returns the folder for data inside `dir`.
pub fn inside(dir: &Path) -> PathBuf {
    dir.join(DATA_FOLDER)
}

/// Returns a folder on a local disk, if the file system of `results` is unfit and the machine has such a disk.
pub fn local_substitute(results: &Path) -> Option<PathBuf> {
    if file_system::describe_unfit_at(results).is_some() { LOCAL_FOLDER.clone() } else { None }
}

/// Returns the folder for data if `--data-dir` is not set.
pub fn default_for(results: &Path) -> PathBuf {
    local_substitute(results).unwrap_or_else(|| inside(results))
}

/// Says where the data go if `folder` is the local substitute, once for each command.
pub fn announce(folder: &Path) {
    static ONCE: Once = Once::new();
    if is_substitute(folder) {
        ONCE.call_once(|| {
            reporter::note(format_args!(
                "the results folder's file system would distort latency, so etcd's data goes to {}; use \
                 --data-dir to choose another disk",
                folder.display()
            ));
        });
    }
}

fn is_substitute(folder: &Path) -> bool {
    folder.file_name().is_some_and(|name| name.to_string_lossy().starts_with(LOCAL_PREFIX))
}

/// Creates a folder for data. Another user may have taken the substitute's name since it was chosen.
pub(super) fn create(folder: &Path) -> io::Result<()> {
    if !is_substitute(folder) {
        return fs::create_dir_all(folder);
    }
    // Others may pass through, because root runs applications as another user.
    DirBuilder::new().recursive(true).mode(0o711).create(folder)?;
    if is_foreign(folder) {
        return Err(io::Error::other("its parent folder belongs to another user"));
    }
    Ok(())
}

/// Returns the name for a run's data. Runs in different results folders can have the same name, hence the hash.
pub fn name_for_run(run: &RunFolder) -> String {
    let path = run.dir().canonicalize().unwrap_or_else(|_| run.dir().to_owned());
    let hash = Sha256::digest(format!("{} {}", host_info::id(), path.display()));
    format!("{}_{}_{}", run.stamp(), hex::encode(&hash[..3]), run.label())
}

/// Returns a new name for other temporary data. A process id would not do, since it is 1 in every sandbox.
pub fn unique_name(purpose: &str) -> String {
    let now = chrono::Utc::now();
    format!("{}_{purpose}{:06x}", now.format("%Y%m%d_%H%M%S"), RandomState::new().hash_one(now) >> 40)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_with_the_same_name_get_different_data_folders() {
        let [first, second] = ["/a", "/b"].map(|results| {
            name_for_run(&RunFolder::from_name(&Path::new(results).join("20270115_080000_same")).unwrap())
        });
        assert_ne!(first, second);
        assert_ne!(unique_name("app"), unique_name("app"));
    }

    #[test]
    fn refuses_a_substitute_that_is_a_link() {
        let parent = tempfile::tempdir().unwrap();
        let link = parent.path().join("laggard-data-7");
        std::os::unix::fs::symlink(parent.path(), &link).unwrap();
        assert!(create(&link).is_err());
        create(&parent.path().join("laggard-data-8")).unwrap();
    }
}
