//! Removes the keys of a batch from a cluster that outlives it.

use std::time::Duration;

use recorder_cluster::cluster::containers::members::while_locked;
use recorder_engine::run::source::ClusterSource;
use recorder_engine::workload::cleanup::{self, Left};
use recorder_system::error::{ErrorKind, Result};
use recorder_system::{data_dir, signals};

use super::Batch;
use crate::cli::Places;
use crate::ui::terminal;

/// Time limit for removing keys after a signal.
const INTERRUPTED_TIMEOUT: Duration = Duration::from_secs(5);
/// If removing keys takes longer than this, a message says so.
const ANNOUNCE_AFTER: Duration = Duration::from_secs(3);

/// Removes keys left behind by a killed recorder.
pub(super) async fn remove_earlier(batch: &Batch, members: &ClusterSource, places: &Places) {
    match remove_keys(batch, members, places).await {
        // If no member answers, the run reports it.
        Ok(()) | Err(Left::Unserved(_)) => {}
        Err(Left::Unremoved(problem)) => terminal::line(format_args!(
            "warning: cannot remove keys left by an earlier run ({problem}); this run may read them"
        )),
    }
}

/// Removes the batch's keys, however it ended; after a signal only for a limited time.
pub(super) async fn remove_own(
    batch: &Batch,
    members: &ClusterSource,
    places: &Places,
    signals: signals::Signals,
    recorded: &Result<()>,
) {
    let impatience = async {
        signals::first_signal(signals).await;
        tokio::time::sleep(INTERRUPTED_TIMEOUT).await;
    };
    let removed = tokio::select! {
        removed = remove_keys(batch, members, places) => removed,
        () = impatience => Err(Left::Unremoved(format!("timed out after {} s", INTERRUPTED_TIMEOUT.as_secs()))),
    };
    match (recorded, removed) {
        // No member answered, so nothing was written.
        (Err(error), Err(Left::Unserved(_))) if error.kind() == ErrorKind::Environment => {}
        (_, Ok(())) => {}
        (_, Err(problem)) => {
            let prefix = key_prefix(batch);
            terminal::line(format_args!(
                "warning: keys with the prefix {prefix} may remain in the cluster ({problem}); the next run will remove \
                 them, or you can run `etcdctl del --prefix {}`",
                run_folder::shell::quoted(prefix)
            ));
        }
    }
}

/// Removes the batch's keys if the cluster outlives it, and logs that if it takes long.
async fn remove_keys(batch: &Batch, members: &ClusterSource, places: &Places) -> std::result::Result<(), Left> {
    let prefix = key_prefix(batch);
    if prefix.is_empty() {
        return Ok(());
    }
    let removing = async {
        match members {
            ClusterSource::Endpoints(running) => cleanup::remove(&running.endpoints, &running.access, prefix).await,
            ClusterSource::Containers(selection) if places.has_running_containers() => {
                let folder = places.data_folder().join(data_dir::unique_name("keys"));
                // Another recorder that has them locked removes the keys, which are its own.
                let removed = while_locked(selection, &folder, &places.credentials, async |members, sockets| {
                    cleanup::remove_at(members, sockets, prefix).await
                });
                removed.await.map_err(|error| Left::Unserved(error.one_line()))?.unwrap_or(Ok(()))
            }
            ClusterSource::Programs(_) | ClusterSource::Containers(_) | ClusterSource::Hosts(..) => Ok(()),
        }
    };
    let mut removed = std::pin::pin!(removing);
    tokio::select! {
        removed = &mut removed => removed,
        () = tokio::time::sleep(ANNOUNCE_AFTER) => {
            terminal::line("removing the test keys from the cluster");
            removed.await
        }
    }
}

fn key_prefix(batch: &Batch) -> &str {
    batch.runs.first().map_or("", |(first, _)| &first.spec.workload.key_prefix)
}
