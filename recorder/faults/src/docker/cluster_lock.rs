//! Locks a cluster for one recorder, because the faults of two would interfere.

use bollard::models::{ContainerCreateBody, HostConfig};
use bollard::query_parameters::CreateContainerOptionsBuilder;
use recorder_system::error::{Error, Result};
use tracing::debug;

use super::down::in_use;
use super::session::{Liveness, SessionLabel, unique};
use super::{Engine, FoundCluster};

/// The lock on a cluster, until it is released or its recorder has ended.
#[derive(Debug)]
#[must_use = "release it when the run is over"]
pub struct ClusterLock {
    id: String,
}

impl Engine {
    /// Locks a cluster for this session. The lock is a container that is never started: the engine allows a name only
    /// once, and recorders of other users and in other containers see it too. Fails when another running recorder has
    /// locked it.
    pub async fn lock(&self, cluster: &FoundCluster, session: &SessionLabel) -> Result<ClusterLock> {
        debug!(cluster = %cluster.naming, "locking the containers");
        let name = format!("laggard-claim-{}", cluster.naming.cluster());
        let what = format!("to create container {name}");
        // The second attempt follows the removal of a killed recorder's lock.
        for attempt in 0..2 {
            let options = CreateContainerOptionsBuilder::new().name(&name).build();
            let body = lock_body(cluster, session);
            let failure = match self.call(self.docker.create_container(Some(options), body)).await {
                Ok(created) => return Ok(ClusterLock { id: created.id }),
                Err(failure) => failure,
            };
            if !failure.is_conflict() || attempt > 0 {
                return Err(self.explain(&what, &failure));
            }
            let Some(container) = self.inspect(&name).await? else { continue };
            let its = container.config.and_then(|config| config.labels).unwrap_or_default();
            match SessionLabel::liveness(&its) {
                Liveness::Alive(pid) => return Err(in_use(&cluster.naming, pid)),
                Liveness::Gone => self.remove_container(&container.id.unwrap_or_else(|| name.clone())).await?,
                Liveness::Unknown => {
                    return Err(Error::environment(format!(
                        "the containers {} are locked by another recorder that was started in a different container \
                         or namespace",
                        cluster.naming
                    ))
                    .hint(format!(
                        "wait for it to finish; if it is no longer running, remove the lock with `docker rm {name}`"
                    )));
                }
            }
        }
        Err(Error::environment(format!(
            "cannot lock the cluster: another process keeps creating the lock container {name}"
        ))
        .hint("try again"))
    }

    /// Unlocks a cluster.
    pub async fn unlock(&self, lock: ClusterLock) -> Result<()> {
        self.remove_container(&lock.id).await
    }
}

fn lock_body(cluster: &FoundCluster, session: &SessionLabel) -> ContainerCreateBody {
    ContainerCreateBody {
        image: Some(cluster.image_id.clone()),
        entrypoint: Some(vec!["/never-started".into()]),
        labels: Some(session.labels(&cluster.naming, "claim", false, &unique())),
        host_config: Some(HostConfig { network_mode: Some("none".into()), ..Default::default() }),
        ..Default::default()
    }
}
