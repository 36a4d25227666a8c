//! Asks the Docker engine which containers run, and which mechanisms its kernel supports.

use std::collections::BTreeMap;

use itertools::Itertools;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::cluster::containers;
use recorder_cluster::transport::addresses::{self, Endpoint};
use recorder_faults::docker::sidecar::recorder_path;
use recorder_faults::docker::{Engine, FoundCluster, PinnedContainers, Selection};
use recorder_faults::faults::Mechanism;
use recorder_system::data_dir;
use recorder_system::error::{Error, Result};
use recorder_system::{runtime, signals, subprocess};
use run_folder::manifest;
use run_folder::secrets::Secrets;
use serde::{Deserialize, Serialize};

use super::in_use;
use crate::cli::Places;
use crate::ui::terminal;

/// The containers that runs use.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ContainerCluster {
    /// Names of the running containers; `None` if each run creates its own.
    pub(super) members: Option<Vec<String>>,
    pub(super) pinned: PinnedContainers,
    /// `None` if each run creates its own containers.
    pub(super) setup: Option<ContainerSetup>,
    /// Whether the recorder starts the members, or has started them.
    pub(super) is_own: bool,
    /// Mechanisms on packets that work with the engine's kernel.
    pub(super) mechanisms: Vec<Mechanism>,
    /// Whether the containers cannot be reached through this machine's network.
    pub(super) is_rootless: bool,
}

/// What containers must have in common to count as the same cluster after they were created again.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ContainerSetup {
    image: String,
    flags: Vec<String>,
    settings: BTreeMap<String, String>,
}

impl ContainerSetup {
    /// Returns the setup as a manifest has it.
    fn new(cluster: &FoundCluster) -> Self {
        let mut flags = cluster.flags.clone();
        Secrets::default().mask_flags(&mut flags);
        Self { image: cluster.describe_image(), flags, settings: cluster.settings.clone() }
    }
}

/// Says how the running containers, if there are any, differ from the cluster of an earlier run.
pub(super) fn describe_change(earlier: &manifest::Cluster, running: Option<&ContainerSetup>) -> Option<String> {
    let image = earlier.image.as_ref()?;
    let names = earlier.members.iter().map(|member| &member.name).join(", ");
    let change = match running {
        None if earlier.adopted => "are not running or not selected".to_owned(),
        Some(_) if !earlier.adopted => "were created for each run, but now other containers are running".to_owned(),
        Some(now) if now.image != *image => format!("had the image {image}, but now have {}", now.image),
        Some(now) if now.flags != earlier.flags => "now have other etcd flags".to_owned(),
        Some(now) if now.settings != earlier.container_settings => "now have other limits or variables".to_owned(),
        _ => return None,
    };
    Some(format!("the containers {names} {change}"))
}

/// How to search for containers.
#[derive(Debug, Clone, Copy)]
pub(super) struct Search {
    /// Whether a sandbox is used if none run.
    pub(super) is_optional: bool,
    /// Whether containers with other clients are refused.
    pub(super) requires_idle: bool,
}

/// Returns the containers to use; `None` if they are optional and none run.
pub(super) fn find(places: &Places, search: Search) -> Result<Option<ContainerCluster>> {
    subprocess::find_out(|| {
        runtime()?.block_on(async {
            let signals = signals::install()?;
            let signal = tokio::select! {
                found = query_engine(places, search) => return found,
                signal = signals::first_signal(signals) => signal,
            };
            containers::abandon().await?;
            Err(Error::interrupted(format!("interrupted by {signal}; nothing was recorded")))
        })
    })
}

/// Returns the containers that the options select.
pub(super) fn selection(places: &Places) -> Result<Selection> {
    if let Some(pinned) = &places.containers {
        return Ok(Selection::Pinned(pinned.clone()));
    }
    let Some(endpoints) = &places.endpoints else { return Ok(places.cluster.selection()) };
    let addresses = addresses::tcp_addresses(&addresses::parse(endpoints)?);
    addresses.map(Selection::behind).ok_or_else(|| Error::usage("--endpoints: a Unix socket cannot select containers"))
}

/// Selects the containers behind these endpoints; `None` unless they all belong to one cluster on this machine.
pub(crate) fn select_containers_behind(endpoints: &[Endpoint]) -> Result<Option<Selection>> {
    let Some(selection) = addresses::tcp_addresses(endpoints).map(Selection::behind) else { return Ok(None) };
    Ok(runtime()?.block_on(selection.exists()).then_some(selection))
}

/// Returns the containers behind `--endpoints`; `None` if the members run in none on this machine.
pub(super) fn find_behind(endpoints: &[Endpoint], places: &Places) -> Result<Option<ContainerCluster>> {
    if !subprocess::find_out(|| Ok(select_containers_behind(endpoints)?.is_some()))? {
        return Ok(None);
    }
    find(places, Search { is_optional: false, requires_idle: false })
}

/// Refuses the running containers if they have other clients.
pub(super) async fn refuse_if_in_use(credentials: &Credentials) -> Result<()> {
    match Engine::connect().await?.find_members(&Selection::Automatic).await? {
        (Some(cluster), _) => in_use::refuse(&cluster, credentials).await,
        (None, _) => Ok(()),
    }
}

async fn query_engine(places: &Places, search: Search) -> Result<Option<ContainerCluster>> {
    let engine = match Engine::connect().await {
        Ok(engine) => engine,
        Err(_) if search.is_optional => return Ok(None),
        Err(error) => return Err(error),
    };
    // First, because leftovers of a killed recorder are not a cluster.
    containers::faults::clear_left_behind(&engine).await?;
    let running = engine.find_selected(&selection(places)?).await.map_err(|error| {
        if search.is_optional {
            Error::environment(error).hint("use --cluster sandbox to run without the containers")
        } else {
            error
        }
    })?;
    match &running {
        Some(cluster) => {
            if search.requires_idle {
                in_use::refuse(cluster, &places.credentials).await?;
            }
            announce(cluster, places);
        }
        None if search.is_optional => return Ok(None),
        None => {}
    }
    let image = engine.ensure_helper_image(&recorder_path()?).await?;
    let folder = places.data_folder().join(data_dir::unique_name("probe"));
    Ok(Some(ContainerCluster {
        mechanisms: containers::mechanisms(&engine, &image, &folder).await?,
        pinned: running.as_ref().map(PinnedContainers::new).unwrap_or_default(),
        setup: running.as_ref().map(ContainerSetup::new),
        is_own: running.as_ref().is_none_or(|cluster| cluster.made_by_us),
        members: running.map(|cluster| cluster.members.into_iter().map(|member| member.name).collect()),
        is_rootless: engine.is_rootless(),
    }))
}

fn announce(cluster: &FoundCluster, places: &Places) {
    let names = cluster.naming.members(cluster.members.len() as u8);
    let alternative =
        if places.endpoints.is_some() { "" } else { "; use --cluster sandbox to run on a separate cluster instead" };
    terminal::line(format_args!(
        "using the containers {names} ({}), which will be left running{alternative}",
        cluster.image
    ));
}
