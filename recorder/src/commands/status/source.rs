//! Reads the status of a running cluster, or of members at given addresses.

use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::discovery::endpoint_members::EndpointMembers;
use recorder_cluster::discovery::member_status::ClusterStatus;
use recorder_system::error::{Error, Result};

use crate::cli::ClusterKind;
use crate::commands::up;

/// The cluster whose status is shown.
pub(super) enum Source {
    /// The running cluster of this kind.
    Running(ClusterKind, Credentials),
    /// The members at some addresses.
    Endpoints(EndpointMembers),
}

impl Source {
    /// Returns the current status; `None` when no cluster is running. Members that do not respond are no error.
    pub(super) async fn status(&mut self) -> Result<Option<ClusterStatus>> {
        match self {
            Self::Running(cluster, credentials) => {
                let cluster = cluster.clone();
                let credentials = credentials.clone();
                // It blocks, and starts another runtime.
                let status = tokio::task::spawn_blocking(move || up::status(&cluster, &credentials)).await;
                status.map_err(|error| Error::run(format!("a status request failed: {error}")))?
            }
            Self::Endpoints(members) => Ok(Some(members.status().await)),
        }
    }
}
