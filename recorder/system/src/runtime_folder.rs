//! Locates the folder in which a user's recorder processes find each other's files.

use std::fs::DirBuilder;
use std::io::ErrorKind::AlreadyExists;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

use nix::unistd::geteuid;

use crate::error::{Error, Result};

/// Returns the parent and the name of the recorder's folder: in the user's runtime folder if there is one.
pub fn location() -> (PathBuf, String) {
    let own = |folder: &Path| {
        // After `su`, the variable still contains the other user's folder.
        folder.is_absolute() && folder.metadata().is_ok_and(|data| data.is_dir() && data.uid() == geteuid().as_raw())
    };
    let usual = PathBuf::from(format!("/run/user/{}", geteuid()));
    let runtime = std::env::var_os("XDG_RUNTIME_DIR").map(PathBuf::from).into_iter().chain([usual]).find(|at| own(at));
    runtime.map_or_else(
        || (PathBuf::from("/tmp"), format!("laggard-{}", geteuid())),
        |runtime| (runtime, "laggard".to_owned()),
    )
}

/// Returns the folder for files of another kind, beside that of a sandbox that stays up.
pub fn beside(kind: &str) -> PathBuf {
    let (parent, name) = location();
    parent.join(format!("{name}-{kind}"))
}

/// Creates the folder if it is missing, and checks that no other user can use it. `what` says what it has, in errors.
pub fn open(folder: &Path, what: &str) -> Result<()> {
    let failed = |error| Error::environment(format!("cannot create or access {}: {error}", folder.display()));
    match DirBuilder::new().mode(0o700).create(folder) {
        Err(error) if error.kind() != AlreadyExists => return Err(failed(error)),
        _ => {}
    }
    let found = std::fs::symlink_metadata(folder).map_err(failed)?;
    if !found.is_dir() || found.uid() != geteuid().as_raw() || found.mode() & 0o077 != 0 {
        return Err(Error::environment(format!(
            "cannot store {what} in {}: it must be a folder that you own and that other users cannot access",
            folder.display()
        ))
        .hint("remove it, or set XDG_RUNTIME_DIR to a folder that you own"));
    }
    Ok(())
}
