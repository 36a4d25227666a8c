//! Creates the folder of a run, and completes or removes it at the end.

use recorder_cluster::cluster::Cluster;
use recorder_system::error::{Error, ErrorKind, Result};
use recorder_system::reporter;
use recorder_system::signals::{Signals, first_signal};
use run_folder::manifest::{Manifest, Status};
use run_folder::spec::Backend;
use run_folder::{RunFolder, RunSpec, older_files};
use tracing::debug;

use super::manifest;
use super::observers::member_failure;
use crate::recording::{Finished, Recording};
use crate::run::PlannedRun;
use crate::workload::final_state;

/// Creates the folder with its tables and its manifest.
pub(super) fn create(planned: &PlannedRun) -> Result<(RunFolder, Recording, Manifest)> {
    let dir = &planned.results;
    let now = chrono::Utc::now();
    let folder = match planned.sweep.as_ref().and_then(|sweep| sweep.part) {
        Some(part) => RunFolder::create_in_part(dir, &planned.spec.label, now, part)?,
        None => RunFolder::create(dir, &planned.spec.label, now)?,
    };
    match begin(planned, &folder) {
        Ok((recording, manifest)) => Ok((folder, recording, manifest)),
        Err(error) => Err(remove(&folder, error)),
    }
}

/// Opens the folder's tables and its manifest.
fn begin(planned: &PlannedRun, folder: &RunFolder) -> Result<(Recording, Manifest)> {
    // First, because its lock shows `recorder recover` that this run is alive.
    let recording = Recording::start(folder, &planned.spec)?;
    let manifest = manifest::manifest(planned);
    manifest.write(&folder.manifest_json())?;
    folder.reserve_space()?;
    Ok((recording, manifest))
}

/// Ends a run whose cluster did not start, and returns the error to report. The folder is removed, unless the run's
/// failure would otherwise be missing among the runs of its sweep or its repeats.
pub(super) fn abandon(
    planned: &PlannedRun,
    folder: &RunFolder,
    recording: Recording,
    manifest: Manifest,
    error: Error,
) -> Error {
    let is_evidence = match error.kind() {
        ErrorKind::Interrupted => false,
        // A sweep's plan lists the runs that were never started.
        kind => planned.follows_repeats || (kind == ErrorKind::Run && planned.sweep.is_some()),
    };
    if is_evidence {
        return close(planned, folder, manifest, recording.finish(), Err(error)).expect_err("the run has failed");
    }
    drop(recording);
    remove(folder, error)
}

/// Removes the folder of a run in which nothing was recorded. Returns `error`, unless removing fails.
fn remove(folder: &RunFolder, error: Error) -> Error {
    match run_folder::folder::remove_all(folder.dir()) {
        Ok(()) => error,
        Err(error) => run_folder::Error::io(folder.dir(), "cannot remove")(error).into(),
    }
}

/// Reads what the workload left in the store, if it had begun; skipped for interrupted runs.
pub(super) async fn record_final_state(
    spec: &RunSpec,
    cluster: &Cluster,
    folder: &RunFolder,
    manifest: &mut Manifest,
    signals: Signals,
) {
    let Some(store) = &mut manifest.store else { return };
    let is_users_cluster = cluster.adopted && spec.cluster.backend == Backend::Docker;
    let problem = tokio::select! {
        biased;
        signal = first_signal(signals) => format!("interrupted by {signal}"),
        () = final_state::record(spec, cluster, folder, store) => return,
        _ = member_failure(cluster), if is_users_cluster => "a container was stopped or restarted".to_owned(),
    };
    store.problem = Some(problem);
}

/// Stores the tables' checksums, writes the older scripts' files, and warns if the load was not the one that was requested.
fn derive_from_rows(folder: &RunFolder, manifest: &mut Manifest) -> run_folder::Result<()> {
    manifest.update_checksums(folder)?;
    manifest.warnings.extend(findings::HeldBack::read(folder, manifest)?.map(|held| held.to_string()));
    manifest.warnings.extend(findings::NoOps::read(folder, manifest)?.warnings());
    older_files::write(folder, manifest)
}

/// Completes the folder after its tables were closed: writes the older file formats and the manifest, or leaves the
/// journals to recover from.
pub(super) fn close(
    planned: &PlannedRun,
    folder: &RunFolder,
    mut manifest: Manifest,
    finished: Finished,
    ended: Result<()>,
) -> Result<()> {
    // Holds the lock until the manifest has the run's result.
    let Finished { rows, lost, lock: _lock } = finished;
    manifest.rows = rows.as_ref().copied().unwrap_or_default();
    manifest.warnings = manifest.warnings.iter().map(|warning| flatten(warning)).collect();
    let recorded = rows.and_then(|_| match lost {
        0 => Ok(()),
        lost => Err(Error::run(format!("{lost} rows of the recording were lost because the disk could not keep up"))
            .hint("lower the request rate, or use --dir to record to a faster disk")),
    });
    let tables_whole = recorded.is_ok();
    // What ended the run comes first, because incomplete tables may follow from it.
    let mut result = ended.and(recorded);
    manifest.status = status_of(&result);
    if tables_whole && let Err(error) = derive_from_rows(folder, &mut manifest) {
        result = result.and(Err(error.into()));
        manifest.status = status_of(&result);
    }
    debug!(status = ?manifest.status, rows = ?manifest.rows, "closing the run");
    // On a full disk the manifest needs the reserved space.
    folder.release_reserve()?;
    manifest.write(&folder.manifest_json())?;
    if tables_whole {
        folder.remove_journals()?;
    }
    if result.is_err() && !planned.is_temporary {
        let dir = folder.dir().display();
        reporter::note(format_args!("the data recorded so far is in {dir}"));
        if !tables_whole {
            let dir = run_folder::shell::quoted(&dir.to_string());
            reporter::warning(format_args!(
                "the run's data files are incomplete; run `recorder recover {dir}` to rebuild them"
            ));
        }
    }
    result
}

fn status_of(result: &Result<()>) -> Status {
    match result {
        Ok(()) => Status::Finished,
        Err(error) => Status::Failed { reason: flatten(&error.one_line()), recovered: false },
    }
}

/// Puts a message on one line for the manifest, with the log lines that it quotes.
fn flatten(message: &str) -> String {
    message.replace(":\n  ", ": ").lines().map(str::trim).collect::<Vec<_>>().join(" | ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_failure_reason_is_one_line() {
        let status = status_of(&Err(Error::run("etcd0 exited:\n  first\n  second").hint("try again")));
        let reason = "etcd0 exited: first | second; try again".to_owned();
        assert_eq!(status, Status::Failed { reason, recovered: false });
    }
}
