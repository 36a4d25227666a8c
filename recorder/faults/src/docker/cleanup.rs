//! Removes objects that recorders created, found by their labels.

use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, Instant};

use bollard::models::{ContainerSummary, ContainerSummaryStateEnum, Network};
use bollard::query_parameters::{
    ListContainersOptionsBuilder, ListNetworksOptionsBuilder, ListVolumesOptionsBuilder, RemoveContainerOptionsBuilder,
    RemoveVolumeOptions,
};
use recorder_system::error::{Error, Result};
use serde::Deserialize;
use tracing::debug;

use super::session::{Liveness, SessionLabel};
use super::{Engine, Removed, Role, labels};

/// Time limit for the engine to remove a container completely.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(15);
const SETTLE_POLL: Duration = Duration::from_millis(50);
/// Time limit for sidecars to end by themselves; netem may take ten seconds to release its packets.
const SIDECARS_END: Duration = Duration::from_secs(12);
const SIDECARS_POLL: Duration = Duration::from_millis(20);

type Labels = HashMap<String, String>;

impl Engine {
    /// Removes what killed recorders left behind: sidecars, clusters for a single run, and clusters whose creation was
    /// not finished. Clusters that are meant to stay are kept.
    pub async fn remove_stale(&self) -> Result<Removed> {
        let ours = [labels::is(labels::MADE_BY, labels::RECORDER)];
        let containers = self.containers_with(&ours).await?;
        let mut stale = BTreeSet::new();
        let mut alone = |its: &Labels, is_over: bool| {
            if is_over && SessionLabel::liveness(its) == Liveness::Gone {
                stale.extend(its.get(labels::MADE_IN).cloned());
            }
        };
        let mut in_use = BTreeSet::new();
        for container in &containers {
            let its = container.labels.clone().unwrap_or_default();
            // All members are created before the first one is started.
            let never_started = container.state == Some(ContainerSummaryStateEnum::CREATED);
            alone(&its, !is_kept(&its) || never_started);
            in_use.extend(its.get(labels::MADE_IN).cloned());
        }
        for network in self.networks_with(&ours).await? {
            let its = network.labels.unwrap_or_default();
            let unused = its.get(labels::MADE_IN).is_none_or(|made_in| !in_use.contains(made_in));
            alone(&its, !is_kept(&its) || unused);
        }
        for (_, its) in self.volumes_with(&ours).await? {
            alone(&its, !is_kept(&its));
        }
        if !stale.is_empty() {
            let is_stale = |its: &Labels| its.get(labels::MADE_IN).is_some_and(|made_in| stale.contains(made_in));
            self.wait_until_ended(&ours, is_stale).await?;
        }
        let mut removed = Removed::default();
        for made_in in stale {
            removed.add(self.remove_labelled(&[labels::is(labels::MADE_IN, &made_in)], true).await?);
        }
        Ok(removed)
    }

    /// Removes everything that a session created and that is not meant to stay. Must be called on every way out, above
    /// all after a call of this module was cancelled by a signal, since it cannot clean up itself. The caller releases
    /// the sidecars first, which then have time to end by themselves.
    pub async fn remove_session(&self, session: &SessionLabel) -> Result<Removed> {
        self.wait_for_sidecars(session).await?;
        let mut filters = session.filters();
        filters.push(labels::is(labels::KEPT, "no"));
        self.remove_labelled(&filters, true).await
    }

    /// Waits until a session's sidecars have ended, which they do once their recorder has closed the connection.
    pub async fn wait_for_sidecars(&self, session: &SessionLabel) -> Result<()> {
        self.wait_until_ended(&session.filters(), |_| true).await
    }

    /// Waits until the sidecars with all of these labels that satisfy `is_meant` have ended by themselves. Only a
    /// sidecar can restore its member's network; killed earlier, it would leave the network changed. Returns after a
    /// timeout in any case, because the caller removes them anyway.
    async fn wait_until_ended(&self, filters: &[String], is_meant: impl Fn(&Labels) -> bool) -> Result<()> {
        let mut filters = filters.to_vec();
        filters.push(labels::is(labels::ROLE, Role::Sidecar.as_ref()));
        let deadline = Instant::now() + SIDECARS_END;
        loop {
            let mut is_over = true;
            for sidecar in self.containers_with(&filters).await? {
                if sidecar.labels.as_ref().is_some_and(&is_meant) && self.is_at_work(&sidecar).await {
                    is_over = false;
                }
            }
            if is_over || Instant::now() > deadline {
                return Ok(());
            }
            tokio::time::sleep(SIDECARS_POLL).await;
        }
    }

    /// Whether a sidecar's program runs. A paused one is resumed, since it could not end otherwise.
    async fn is_at_work(&self, sidecar: &ContainerSummary) -> bool {
        match (sidecar.state, &sidecar.id) {
            (Some(ContainerSummaryStateEnum::RUNNING | ContainerSummaryStateEnum::STOPPING), _) => true,
            (Some(ContainerSummaryStateEnum::PAUSED), Some(id)) => self.unpause(id).await.is_ok(),
            _ => false,
        }
    }

    /// Removes containers and networks, and with `volumes` their data, that have all of these labels.
    pub(super) async fn remove_labelled(&self, filters: &[String], volumes: bool) -> Result<Removed> {
        let mut removed = Removed::default();
        for container in self.containers_with(filters).await? {
            let Some(id) = container.id else { continue };
            self.remove_container(&id).await?;
            let name = container.names.unwrap_or_default().into_iter().next().unwrap_or(id);
            removed.containers.push(name.trim_start_matches('/').to_owned());
        }
        for network in self.networks_with(filters).await? {
            let name = network.name.unwrap_or_default();
            self.remove_network(&network.id.unwrap_or_else(|| name.clone()), &name).await?;
            removed.networks.push(name);
        }
        if volumes {
            for (name, _) in self.volumes_with(filters).await? {
                let call = self.docker.remove_volume(&name, None::<RemoveVolumeOptions>);
                match self.call(call).await {
                    Ok(()) => removed.volumes.push(name),
                    Err(failure) if failure.is_not_found() => {}
                    Err(failure) => return Err(self.explain(&format!("to remove volume {name}"), &failure)),
                }
            }
        }
        removed.containers.sort();
        removed.volumes.sort();
        Ok(removed)
    }

    /// Removes a container, running or not, and waits until its name is free.
    pub(super) async fn remove_container(&self, id: &str) -> Result<()> {
        debug!(id, "removing a container");
        let options = RemoveContainerOptionsBuilder::new().force(true).v(true).build();
        match self.call(self.docker.remove_container(id, Some(options))).await {
            Ok(()) => {}
            Err(failure) if failure.is_not_found() => return Ok(()),
            // The engine is removing it already, as after a sidecar's end.
            Err(failure) if failure.is_conflict() => {}
            Err(failure) => return Err(self.explain(&format!("to remove container {id}"), &failure)),
        }
        let deadline = Instant::now() + SETTLE_TIMEOUT;
        while self.inspect(id).await?.is_some() {
            if Instant::now() > deadline {
                return Err(Error::environment(format!(
                    "timed out after {} s waiting for container {id} to be removed",
                    SETTLE_TIMEOUT.as_secs()
                ))
                .hint(format!("check `docker inspect {id}`, and restart Docker if the container is stuck")));
            }
            tokio::time::sleep(SETTLE_POLL).await;
        }
        Ok(())
    }

    async fn remove_network(&self, id: &str, name: &str) -> Result<()> {
        debug!(name, "removing a network");
        let deadline = Instant::now() + Duration::from_secs(2);
        loop {
            let failure = match self.call(self.docker.remove_network(id)).await {
                Ok(()) => return Ok(()),
                Err(failure) if failure.is_not_found() => return Ok(()),
                Err(failure) => failure,
            };
            if !failure.message().contains("active endpoints") {
                return Err(self.explain(&format!("to remove network {name}"), &failure));
            }
            if Instant::now() > deadline {
                let users = self.users_of(id).await;
                return Err(Error::environment(format!(
                    "network {name} is still used by container {users}, which the recorder did not create"
                ))
                .hint("remove that container, then run `recorder down --cluster docker` again"));
            }
            tokio::time::sleep(SETTLE_POLL).await;
        }
    }

    /// Returns the names of the containers in a network.
    async fn users_of(&self, network: &str) -> String {
        let inspected = self.call(self.docker.inspect_network(network, None)).await;
        let users = inspected.ok().and_then(|network| network.containers).unwrap_or_default();
        let mut names: Vec<_> = users.into_values().filter_map(|user| user.name).collect();
        names.sort();
        names.join(", ")
    }

    pub(super) async fn containers_with(&self, filters: &[String]) -> Result<Vec<ContainerSummary>> {
        let options = ListContainersOptionsBuilder::new().all(true).filters(&by_labels(filters)).build();
        let listing = async { self.docker.list_containers(Some(options)).await.or_else(parse_podman_list) };
        self.call_to("to list containers", listing).await
    }

    async fn networks_with(&self, filters: &[String]) -> Result<Vec<Network>> {
        let options = ListNetworksOptionsBuilder::new().filters(&by_labels(filters)).build();
        self.call_to("to list networks", self.docker.list_networks(Some(options))).await
    }

    async fn volumes_with(&self, filters: &[String]) -> Result<Vec<(String, Labels)>> {
        let options = ListVolumesOptionsBuilder::new().filters(&by_labels(filters)).build();
        let list = self.call_to("to list volumes", self.docker.list_volumes(Some(options))).await?;
        Ok(list.volumes.unwrap_or_default().into_iter().map(|volume| (volume.name, volume.labels)).collect())
    }
}

/// Parses a list again that bollard refused, because Podman has states that Docker lacks, such as `stopped`. These become unknown.
fn parse_podman_list(error: bollard::errors::Error) -> Result<Vec<ContainerSummary>, bollard::errors::Error> {
    let bollard::errors::Error::JsonDataError { contents, .. } = &error else { return Err(error) };
    let mut containers: Vec<serde_json::Map<String, serde_json::Value>> = serde_json::from_str(contents)?;
    for container in &mut containers {
        container.retain(|field, value| field != "State" || ContainerSummaryStateEnum::deserialize(&*value).is_ok());
    }
    Ok(serde_json::from_value(containers.into())?)
}

/// Returns a filter for the engine's lists that requires all of these labels.
fn by_labels(filters: &[String]) -> HashMap<String, Vec<String>> {
    HashMap::from([("label".to_owned(), filters.to_vec())])
}

/// Whether an object is meant to outlive the recorder that created it.
pub(super) fn is_kept(its: &Labels) -> bool {
    its.get(labels::KEPT).is_some_and(|kept| kept == "yes")
}
