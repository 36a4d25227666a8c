//! How a host's process is reached: over SSH from this machine, or through the machine that has the SSH connections, where the
//! clients are on a host of their own ([`super::clients`]).

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use recorder_system::error::{Error, Result};
use serde::{Deserialize, Serialize};

/// Variable with the routes to the hosts by name, as JSON.
pub(super) const VARIABLE: &str = "LAGGARD_HOSTS";

/// What is known of a host before its process runs.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Route {
    /// Its address for other members and for clients.
    pub(super) address: Ipv4Addr,
    /// Where a connection from this machine leads to the member over SSH, which no fault slows down.
    pub(super) forwarded: SocketAddr,
    /// Folder for the data of all runs.
    pub(super) data: PathBuf,
    /// The etcd that was copied there.
    pub(super) etcd: PathBuf,
    /// Unix socket at which each connection gets a process of the recorder on the host; absent with SSH.
    pub(super) socket: Option<PathBuf>,
}

/// Whether another machine has the SSH connections, so that this one has the clients.
pub fn is_client_host() -> bool {
    std::env::var_os(VARIABLE).is_some()
}

/// Returns the route to a host if another machine has the SSH connection.
pub(super) fn from_environment(host: &str) -> Result<Option<Route>> {
    let Ok(text) = std::env::var(VARIABLE) else { return Ok(None) };
    let routes: BTreeMap<String, Route> = serde_json::from_str(&text).map_err(|error| {
        Error::usage(format!("${VARIABLE} is invalid: {error}")).hint("unset it; it is for the recorder's internal use")
    })?;
    let route = routes.get(host).cloned();
    route.map(Some).ok_or_else(|| {
        Error::usage(format!("${VARIABLE} has no entry for {host}"))
            .hint("unset it; it is for the recorder's internal use")
    })
}
