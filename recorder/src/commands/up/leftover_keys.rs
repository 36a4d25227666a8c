//! Removes the keys that a killed recorder has left in a running cluster, for `recorder faults clear`.

use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::cluster::containers::members::while_locked;
use recorder_cluster::discovery::query;
use recorder_cluster::transport::addresses;
use recorder_cluster::transport::sockets::Sockets;
use recorder_engine::app;
use recorder_engine::workload::cleanup::{self, KeyRange};
use recorder_faults::docker::{Engine, Owner};
use recorder_system::address::Address;
use recorder_system::error::{Error, Result};
use recorder_system::{data_dir, subprocess};
use run_folder::in_words::counted;

use super::sandbox;
use crate::cli::ClusterKind;
use crate::commands::block_on;
use crate::launch::lock_cluster;
use crate::ui::terminal;
use crate::{plan, resolve};

/// Those of `recorder test` are missing, because they expire with their leases.
const PREFIXES: [&str; 3] = [resolve::KEY_PREFIX, plan::bench::KEY_PREFIX, app::KEY_PREFIX];

/// Removes them from the running sandbox. Must be called while the process has a single thread.
pub(super) fn remove_from_sandbox() -> Result<()> {
    let removed = subprocess::find_out(|| Ok(remove_through_listeners().map_err(|error| error.one_line())))?;
    report(removed.map_err(Error::run))
}

fn remove_through_listeners() -> Result<u64> {
    let status = sandbox::status()?.ok_or_else(super::nothing_up)?;
    let listeners: Vec<_> = status.members.iter().filter_map(|row| Some((row, row.reachable_at()?))).collect();
    let sockets = Sockets::own(sandbox::access(listeners.iter().map(|(_, address)| *address))?);
    let members: Vec<_> =
        listeners.iter().map(|(row, address)| (row.member.clone(), Address::from(*address))).collect();
    block_on(remove(&members, &sockets))
}

/// Removes them from containers. Those that the user has not chosen get no login.
pub(super) fn remove_from_containers(kind: &ClusterKind, credentials: &Credentials) -> Result<()> {
    report(block_on(async {
        let selection = kind.selection();
        let (Some(cluster), _) = Engine::connect().await?.find_members(&selection).await? else { return Ok(0) };
        let is_chosen = *kind != ClusterKind::Auto || cluster.owner != Owner::Other;
        let credentials = if is_chosen { credentials.clone() } else { credentials.without_identity() };
        let folder = std::env::temp_dir().join(data_dir::unique_name("laggard-keys"));
        let removed = while_locked(&selection, &folder, &credentials, remove).await?;
        removed.unwrap_or_else(|| Err(Error::run("another recorder is using this cluster")))
    }))
}

/// Removes them from an external cluster. A failure is an error here, because there is nothing else to clear.
pub(super) fn remove_from_endpoints(typed: &str, credentials: &Credentials) -> Result<()> {
    let endpoints = addresses::parse(typed)?;
    let sockets = Sockets::own(addresses::access(&endpoints, credentials)?);
    let members: Vec<_> = endpoints.iter().map(|endpoint| (endpoint.name.clone(), endpoint.address)).collect();
    match block_on(remove(&members, &sockets))? {
        0 => terminal::data(format_args!("no keys to remove")),
        count => report(Ok(count)),
    }
}

async fn remove(members: &[(String, Address)], sockets: &Sockets) -> Result<u64> {
    let answer = query::ask_by_any(sockets, members.iter().map(|(_, address)| *address)).await.map_err(Error::run)?;
    // A run at `--endpoints` holds this lock, and still needs its keys.
    let _lock = lock_cluster(answer.identity().cluster)?;
    let mut count = 0;
    for prefix in PREFIXES {
        match cleanup::remove_at(members, sockets, &[KeyRange::with_prefix(prefix)]).await {
            Ok(removed) => count += removed,
            Err(problem) => return Err(Error::run(problem.to_string()).context(prefix)),
        }
    }
    Ok(count)
}

/// A failure is only a warning, because the faults were cleared, and the next run removes its keys too.
fn report(removed: Result<u64>) -> Result<()> {
    match removed {
        Ok(0) => Ok(()),
        Ok(count) => terminal::data(format_args!("removed {} of a killed recorder", counted(count, "key"))),
        Err(error) => {
            terminal::line(format_args!("warning: cannot check for keys of a killed recorder: {}", error.one_line()));
            Ok(())
        }
    }
}
