//! Removes the keys of runs from a cluster that outlives them.
//!
//! The keys of `--db-size` stay for the command's next batch. etcd keeps the values of deleted keys, so each further
//! filling would make the database grow by that size.

use std::time::Duration;

use recorder_cluster::cluster::containers::members::while_locked;
use recorder_engine::run::source::ClusterSource;
use recorder_engine::workload::cleanup::{self, KeyRange, Left};
use recorder_engine::workload::database;
use recorder_system::error::{ErrorKind, Result};
use recorder_system::{data_dir, runtime, signals};
use run_folder::RunSpec;

use crate::cli::Places;
use crate::resolve::requirements;
use crate::ui::terminal;

/// Time limit for removing keys after a signal.
const INTERRUPTED_TIMEOUT: Duration = Duration::from_secs(5);
/// If removing keys takes longer than this, a message says so.
const ANNOUNCE_AFTER: Duration = Duration::from_secs(3);

/// The batches of a command with which a batch shares its filled database.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct SharedFilling {
    pub(super) with_earlier: bool,
    pub(super) with_later: bool,
}

/// The keys of the runs with a spec.
#[derive(Debug, Clone, Copy)]
pub(super) struct RunKeys<'a> {
    pub(super) spec: &'a RunSpec,
    /// Whether the keys of `--db-size` stay.
    pub(super) keeps_filling: bool,
}

impl RunKeys<'_> {
    fn prefix(&self) -> &str {
        &self.spec.workload.key_prefix
    }

    fn ranges(&self) -> Vec<KeyRange> {
        let all = KeyRange::with_prefix(self.prefix());
        if self.keeps_filling {
            all.without(KeyRange::with_prefix(&database::key_prefix(self.prefix())))
        } else {
            vec![all]
        }
    }
}

/// Removes keys left behind by a killed recorder.
pub(super) async fn remove_earlier(keys: RunKeys<'_>, members: &ClusterSource, places: &Places) {
    match remove_keys(keys, members, places).await {
        // If no member answers, the run reports it.
        Ok(()) | Err(Left::Unserved(_)) => {}
        Err(Left::Unremoved(problem)) => terminal::line(format_args!(
            "warning: cannot remove keys left by an earlier run ({problem}); this run may read them"
        )),
    }
}

/// Removes the batch's keys, however it ended; after a signal only for a limited time.
pub(super) async fn remove_own(
    keys: RunKeys<'_>,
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
        removed = remove_keys(keys, members, places) => removed,
        () = impatience => Err(Left::Unremoved(format!("timed out after {} s", INTERRUPTED_TIMEOUT.as_secs()))),
    };
    match (recorded, removed) {
        // No member answered, so nothing was written.
        (Err(error), Err(Left::Unserved(_))) if error.kind() == ErrorKind::Environment => {}
        (_, Ok(())) => {}
        (_, Err(problem)) => warn_of_remaining(keys.spec, problem),
    }
}

/// Removes the keys that a batch with this spec has left for later ones.
pub(super) fn remove_filling(spec: &RunSpec, places: &Places) -> Result<()> {
    let members = requirements::programs(spec, places)?;
    runtime()?.block_on(async {
        let keys = RunKeys { spec, keeps_filling: false };
        remove_own(keys, &members, places, signals::install()?, &Ok(())).await;
        Ok(())
    })
}

pub(super) fn warn_of_remaining(spec: &RunSpec, problem: impl std::fmt::Display) {
    let prefix = &spec.workload.key_prefix;
    terminal::line(format_args!(
        "warning: keys with the prefix {prefix} may remain in the cluster ({problem}); the next run will remove them, or \
         you can run `etcdctl del --prefix {}`",
        run_folder::shell::quoted(prefix)
    ));
}

/// Removes the keys if the cluster outlives the runs, and logs that if it takes long.
async fn remove_keys(keys: RunKeys<'_>, members: &ClusterSource, places: &Places) -> std::result::Result<(), Left> {
    if keys.prefix().is_empty() {
        return Ok(());
    }
    let ranges = &keys.ranges();
    let removing = async {
        match members {
            ClusterSource::Endpoints(running) => {
                cleanup::remove(&running.endpoints, &running.access, ranges).await.map(drop)
            }
            ClusterSource::Containers(selection) if places.has_running_containers() => {
                let folder = places.data_folder().join(data_dir::unique_name("keys"));
                // Another recorder that has them locked removes the keys, which are its own.
                let removed = while_locked(selection, &folder, &places.credentials, async |members, sockets| {
                    cleanup::remove_at(members, sockets, ranges).await.map(drop)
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
