//! The remote recorder's working folder on the clients' host.
//!
//! Only two values can remove it: a [`NewFolder`], in which no recorder has run, and a [`VerifiedCopy`], which only a
//! successful [`UsedFolder::copy_to`] returns. On every other path, including a crash, the folder stays.

use std::fs::File;
use std::path::{Component, Path};

use openssh::Stdio;
use recorder_system::error::{Error, Result};
use recorder_system::reporter;
use run_folder::shell::quoted;

use super::copy::{self, Checksums};
use crate::hosts::ssh::{Prepared, Ssh};

/// Creates a folder next to the program `$1`, with the results folder `$2` in it. `hosts clean` looks for this name.
const CREATE: &str =
    r#"folder=$(mktemp -d "$(dirname "$1")/clients.XXXXXX") && mkdir -p "$folder/$2" && echo "$folder""#;
/// Waits up to 10 s until no process has `$1` as its working directory. The recorder's children inherit that directory,
/// and may outlive a recorder that was killed.
const WAIT_UNTIL_IDLE: &str = r#"for _ in $(seq 100); do
    busy=
    for cwd in /proc/[0-9]*/cwd; do [ "$cwd" -ef "$1" ] && busy=${cwd%/cwd}; done
    [ -z "$busy" ] && exit 0
    sleep 0.1
done
echo "process ${busy#/proc/} is still running and may write more results" >&2
exit 1"#;
const CHECKSUMS: &str = r#"cd "$1" && find . -type f -exec sha256sum {} +"#;

/// The folder before the recorder has started. It has only copies of local files.
pub(super) struct NewFolder(Location);

/// The folder once the recorder may have started. It may have the only copy of results.
pub(super) struct UsedFolder(Location);

/// Proof that every file recorded in the folder is on the local disk with the same checksum.
pub(super) struct VerifiedCopy<'a>(&'a Location);

struct Location {
    ssh: Ssh,
    path: String,
    /// The remote recorder's `--dir`, relative to `path`.
    results_dir: String,
}

impl NewFolder {
    /// Creates the folder, for results that will be copied to `local_results`.
    pub(super) async fn create(ssh: &Ssh, programs: &Prepared, local_results: &Path) -> Result<Self> {
        // The remote recorder's messages name its --dir, so that is the local one unless it leads out of the folder.
        let is_inside = local_results.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
        let results_dir = if is_inside { local_results.display().to_string() } else { "results".to_owned() };
        let path = ssh.run(CREATE, &[&programs.recorder.to_string_lossy(), &results_dir], Stdio::null()).await?;
        Ok(Self(Location { ssh: ssh.clone(), path: path.trim().to_owned(), results_dir }))
    }

    pub(super) fn path(&self) -> &str {
        &self.0.path
    }

    /// Uploads a plan under its file name.
    pub(super) async fn upload_plan(&self, plan: &Path) -> Result<()> {
        let file = File::open(plan).map_err(|error| Error::usage(format!("{}: {error}", plan.display())))?;
        let script = r#"cat >"$1/${2##*/}""#;
        self.0.ssh.run(script, &[self.path(), &plan.to_string_lossy()], file.into()).await.map(drop)
    }

    /// Uploads the manifests that a sweep needs to resume.
    pub(super) async fn upload_manifests(&self, local_results: &Path) -> Result<()> {
        let Some(archive) = copy::pack_manifests(local_results)? else { return Ok(()) };
        self.0.ssh.run(r#"tar xf - -C "$1""#, &[&self.0.results_path()], archive.into()).await.map(drop)
    }

    /// Returns the checksums of the files in the results folder.
    pub(super) async fn checksums(&self) -> Result<Checksums> {
        self.0.checksums().await
    }

    /// Removes the folder.
    pub(super) async fn discard(self) {
        self.0.remove().await;
    }

    /// Gives up the right to discard the folder. The recorder can only be started in the result.
    pub(super) fn into_used(self) -> UsedFolder {
        UsedFolder(self.0)
    }
}

impl UsedFolder {
    pub(super) fn path(&self) -> &str {
        &self.0.path
    }

    /// Returns the remote recorder's `--dir`, relative to [`Self::path`].
    pub(super) fn results_dir(&self) -> &str {
        &self.0.results_dir
    }

    /// Copies the files that differ from `uploaded` to `local_results`, and verifies them.
    pub(super) async fn copy_to(&self, local_results: &Path, uploaded: &Checksums) -> Result<VerifiedCopy<'_>> {
        let ssh = &self.0.ssh;
        let idle = ssh.run(WAIT_UNTIL_IDLE, &[self.path()], Stdio::null()).await;
        let mut archive = copy::create_archive(local_results)?;
        ssh.download(r#"tar cf - -C "$1" ."#, &[&self.0.results_path()], &mut archive).await?;
        // Listed after the download, so that a file that has changed since then fails the verification.
        let remote = self.0.checksums().await?;
        copy::install(archive, &remote, uploaded, local_results)?;
        // A copy of a folder that is still in use is worth having, but may be incomplete.
        idle?;
        Ok(VerifiedCopy(&self.0))
    }

    /// Adds to the message of an error where the results are, and how to get them.
    pub(super) fn with_location(&self, error: Error) -> Error {
        let host = self.0.ssh.host();
        let results = self.0.results_path();
        error.map_message(|message| format!("{message}; the results are still in {results} on {host}")).hint(format!(
            "copy them with `scp -r {} NEW_FOLDER`, then remove {} on that host",
            quoted(&format!("{host}:{results}")),
            self.path()
        ))
    }
}

impl VerifiedCopy<'_> {
    /// Removes the folder from the clients' host.
    pub(super) async fn remove_original(self) {
        self.0.remove().await;
    }
}

impl Location {
    fn results_path(&self) -> String {
        format!("{}/{}", self.path, self.results_dir)
    }

    async fn checksums(&self) -> Result<Checksums> {
        copy::parse_checksums(&self.ssh.run(CHECKSUMS, &[&self.results_path()], Stdio::null()).await?)
    }

    /// A failure is only a warning, because it must not hide the outcome of the command.
    async fn remove(&self) {
        if let Err(error) = self.ssh.run(r#"rm -rf "$1""#, &[&self.path], Stdio::null()).await {
            reporter::warning(format_args!(
                "cannot remove {}, which is no longer needed, on {}",
                self.path,
                error.one_line()
            ));
        }
    }
}
