//! The local side of copying results to and from the clients' host: archives and their verification.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Seek};
use std::path::{Path, PathBuf};
use std::process::Command;

use recorder_system::error::{Error, Result};
use run_folder::folder::{MANIFEST, subfolders};
use run_folder::{Manifest, RunFolder, Status, SweepManifest, reader};

use crate::hosts::ssh::sha256;

/// The SHA-256 of each file in a results folder, by its relative path.
pub(super) type Checksums = BTreeMap<PathBuf, String>;

/// Parses the output of `sha256sum` for paths that start with `./`.
pub(super) fn parse_checksums(output: &str) -> Result<Checksums> {
    let mut checksums = Checksums::new();
    for line in output.lines() {
        let Some((checksum, path)) = line.split_once("  ./") else {
            return Err(Error::run(format!("unexpected output of sha256sum: {line:?}")));
        };
        checksums.insert(path.into(), checksum.to_owned());
    }
    Ok(checksums)
}

/// Creates an unnamed file in the results folder, which is more likely to have room than `/tmp`.
pub(super) fn create_archive(results: &Path) -> Result<File> {
    fs::create_dir_all(results).and_then(|()| tempfile::tempfile_in(results)).map_err(failed("write to", results))
}

fn is_intact(folder: &Path) -> bool {
    Manifest::read(&folder.join(MANIFEST)).is_ok_and(|manifest| {
        manifest.status == Status::Finished
            && reader::check(&RunFolder::from_manifest(folder, &manifest), &manifest).is_ok()
    })
}

/// Packs the manifests of sweeps and of finished, undamaged runs; `None` if there are none.
///
/// Other runs are left out. A resumed sweep would recover or move them, and with only a manifest to go by, it would
/// produce empty tables.
pub(super) fn pack_manifests(results: &Path) -> Result<Option<File>> {
    if !results.exists() {
        return Ok(None);
    }
    let folders = subfolders(results).map_err(failed("read", results))?;
    let mut paths: Vec<_> =
        folders.iter().filter(|folder| is_intact(folder)).map(|folder| folder.join(MANIFEST)).collect();
    paths.extend(Some(SweepManifest::folder(results)).filter(|sweeps| sweeps.exists()));
    if paths.is_empty() {
        return Ok(None);
    }
    let mut archive = create_archive(results)?;
    let output = archive.try_clone().map_err(failed("write to", results))?;
    let names = paths.iter().map(|path| path.strip_prefix(results).expect("it is in the results folder"));
    let packed = run_tar(Command::new("tar").args(["cf", "-", "-C"]).arg(results).arg("--").args(names).stdout(output));
    packed.and_then(|()| archive.rewind()).map_err(failed("pack the manifests in", results))?;
    Ok(Some(archive))
}

/// Unpacks the archive of a remote results folder, which has the files `remote` and started with `uploaded`.
/// On success, every new or changed file is in `results`, has its checksum, and is flushed to disk.
///
/// Nothing in `results` changes until all files are verified, so a full disk or a damaged archive cannot harm it.
pub(super) fn install(archive: File, remote: &Checksums, uploaded: &Checksums, results: &Path) -> Result<()> {
    let staging = tempfile::Builder::new().prefix(".copy-").tempdir_in(results).map_err(failed("write to", results))?;
    run_tar(Command::new("tar").args(["xf", "-", "-C"]).arg(staging.path()).stdin(archive))
        .map_err(failed("unpack the archive in", results))?;

    let mut changed = Vec::new();
    for (name, checksum) in remote.iter().filter(|(name, checksum)| uploaded.get(*name) != Some(checksum)) {
        let staged = staging.path().join(name);
        if checksum_if_exists(&staged)?.as_ref() != Some(checksum) {
            return Err(Error::run(format!("{} did not arrive intact", name.display())));
        }
        // Only a file that the remote recorder has updated may be replaced, such as the manifest of a resumed sweep.
        let target = results.join(name);
        if checksum_if_exists(&target)?.is_some_and(|local| local != *checksum && uploaded.get(name) != Some(&local)) {
            return Err(Error::run(format!("{} already exists with different content", target.display())));
        }
        sync(&staged)?;
        changed.push(name);
    }

    // Manifests go last, so that a run never looks finished without its tables.
    changed.sort_by_key(|name| name.extension().is_some_and(|extension| extension == "json"));
    for name in &changed {
        let target = results.join(name);
        let folder = target.parent().expect("it is in the results folder");
        let moved = fs::create_dir_all(folder).and_then(|()| fs::rename(staging.path().join(name), &target));
        moved.map_err(failed("write", &target))?;
    }
    let folders: BTreeSet<_> = changed.iter().flat_map(|name| name.ancestors().skip(1)).collect();
    folders.into_iter().try_for_each(|folder| sync(&results.join(folder)))
}

fn checksum_if_exists(path: &Path) -> Result<Option<String>> {
    match sha256(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        checksum => checksum.map(Some).map_err(failed("read", path)),
    }
}

fn sync(path: &Path) -> Result<()> {
    match File::open(path).and_then(|file| file.sync_all()) {
        // Some file systems cannot flush folders.
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => Ok(()),
        synced => synced.map_err(failed("flush", path)),
    }
}

fn run_tar(command: &mut Command) -> io::Result<()> {
    let output = command.output().map_err(|error| io::Error::other(format!("cannot run tar: {error}")))?;
    if output.status.success() {
        return Ok(());
    }
    // The first line has the cause; on a full disk, one follows for each file.
    let stderr = String::from_utf8_lossy(&output.stderr);
    Err(io::Error::other(stderr.lines().next().unwrap_or("tar failed")))
}

fn failed(action: &str, path: &Path) -> impl FnOnce(io::Error) -> Error {
    move |error| Error::run(format!("cannot {action} {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    type Files<'a> = &'a [(&'a str, &'a str)];

    fn folder_with(files: Files) -> TempDir {
        let folder = tempfile::tempdir().unwrap();
        for (name, content) in files {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        folder
    }

    fn checksums_in(folder: &TempDir) -> Checksums {
        let mut find = Command::new("find");
        let output = find.args([".", "-type", "f", "-exec", "sha256sum", "{}", "+"]).current_dir(folder).output();
        parse_checksums(&String::from_utf8(output.unwrap().stdout).unwrap()).unwrap()
    }

    fn checksums(files: Files) -> Checksums {
        checksums_in(&folder_with(files))
    }

    fn archive(files: Files) -> File {
        let mut archive = tempfile::tempfile().unwrap();
        let folder = folder_with(files);
        run_tar(Command::new("tar").args(["cf", "-", "."]).current_dir(&folder).stdout(archive.try_clone().unwrap()))
            .unwrap();
        archive.rewind().unwrap();
        archive
    }

    #[test]
    fn installs_only_files_that_the_remote_recorder_wrote() {
        let uploaded = checksums(&[("sweeps/a.json", "begun"), ("plan.toml", "original")]);
        let remote = [("sweeps/a.json", "ended"), ("plan.toml", "original"), ("run/table", "rows")];
        let results = folder_with(&[("sweeps/a.json", "begun"), ("plan.toml", "edited")]);
        install(archive(&remote), &checksums(&remote), &uploaded, results.path()).unwrap();
        let expected = [("sweeps/a.json", "ended"), ("plan.toml", "edited"), ("run/table", "rows")];
        assert_eq!(checksums_in(&results), checksums(&expected));
    }

    #[test]
    fn missing_damaged_or_conflicting_files_change_nothing() {
        let remote = [("a/table", "first"), ("b/table", "second")];
        let cases: [(Files, Files, &str); 3] = [
            (&remote[..1], &[], "b/table did not arrive intact"),
            (&[remote[0], ("b/table", "sec0nd")], &[], "b/table did not arrive intact"),
            (&remote, &[("b/table", "local")], "b/table already exists with different content"),
        ];
        for (packed, local, expected) in cases {
            let results = folder_with(local);
            let error = install(archive(packed), &checksums(&remote), &Checksums::new(), results.path()).unwrap_err();
            assert!(error.to_string().ends_with(expected), "{error}");
            assert_eq!(checksums_in(&results), checksums(local));
        }
    }
}
