//! Starts agents in sidecar containers and waits until they connect.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use recorder_faults::docker::sidecar::{RECORDER_INSIDE, SOCKET_DIR_INSIDE, recorder_path};
use recorder_faults::docker::{
    Capability, Engine, FoundCluster, Naming, Role, SessionLabel, Sidecar, SidecarNetwork, SidecarSpec,
};
use recorder_faults::faults::Mechanism;
use recorder_system::data_dir::DataDir;
use recorder_system::error::{Error, ErrorKind, Result};
use run_folder::spec::ClientPlace;

use super::this_session;
use crate::agent::protocol::SOCKET;
use crate::agent::{Agent, KEEP_OFFLOADS, Listener};

/// Name of the clients' own location.
pub(super) const CLIENT: &str = "client";
/// Name of the location where mechanisms are tested.
const PROBE: &str = "probe";
/// Time limit for containers to start and their agents to connect.
const AGENTS_TIMEOUT: Duration = Duration::from_secs(20);

/// Starts a sidecar beside each member, and a container for clients that get their own. Without a place for clients,
/// the agents only list and clear faults, and change nothing else.
pub(super) async fn start_agents(
    engine: &Engine,
    cluster: &FoundCluster,
    session: &SessionLabel,
    folder: &Path,
    clients: Option<&ClientPlace>,
) -> Result<(Vec<Arc<Agent>>, Option<Arc<Agent>>, Vec<Sidecar>)> {
    let image = engine.ensure_helper_image(&recorder_path()?).await?;
    let template = probe_spec(&image, &cluster.naming, session, folder)?;
    let listener = listen(folder)?;
    let mut locations = Vec::new();
    for member in &cluster.members {
        locations.push((member.name.as_str(), Role::Sidecar, SidecarNetwork::Of(member.id.clone())));
    }
    let has_client = clients == Some(&ClientPlace::Own);
    if has_client {
        locations.push((CLIENT, Role::Client, SidecarNetwork::On(cluster.network_id.clone())));
    }
    let names: Vec<_> = locations.iter().map(|(name, ..)| name.to_string()).collect();
    let starting = locations.into_iter().map(|(name, role, network)| {
        let spec = SidecarSpec { role, network, command: agent_command(name, clients.is_none()), ..template.clone() };
        async move { engine.start_sidecar(&spec).await }
    });
    // All at once, because most of the time is spent waiting for the engine; and all to their end, so that a failure
    // leaves none half made.
    let sidecars = join_all(starting).await.into_iter().collect::<Result<_>>()?;
    let (agents, sidecars) = expect(engine, listener, &names, sidecars).await?;
    let mut agents: Vec<_> = agents.into_iter().map(Arc::new).collect();
    let client = if has_client { agents.pop() } else { None };
    Ok((agents, client, sidecars))
}

/// Returns the mechanisms that the engine's kernel supports, tested in a container of this helper image, without a network.
pub async fn mechanisms(engine: &Engine, image: &str, folder: &Path) -> Result<Vec<Mechanism>> {
    let session = this_session();
    let folder = DataDir::create(folder)?;
    let tried = async {
        let listener = listen(folder.path())?;
        let spec = probe_spec(image, &Naming::etcd(), &session, folder.path())?;
        let sidecars = vec![engine.start_sidecar(&spec).await?];
        let agents = expect(engine, listener, &[PROBE.to_owned()], sidecars).await?.0;
        let works = |mechanism: &Mechanism| agents[0].try_mechanism(*mechanism).is_ok();
        Ok([Mechanism::Netem, Mechanism::Queue].into_iter().filter(works).collect())
    };
    let tried = tried.await;
    engine.remove_session(&session).await?;
    tried
}

fn listen(folder: &Path) -> Result<Listener> {
    let listener = Listener::open(folder)?;
    // A sidecar's root is an ordinary user here, but in this folder's group. The sticky bit protects a copied recorder.
    let modes = [(folder.to_path_buf(), 0o1770), (folder.join(SOCKET), 0o660)];
    for (path, mode) in modes {
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode))
            .map_err(|error| Error::run(format!("{}: {error}", path.display())))?;
    }
    Ok(listener)
}

/// Waits for agents on a blocking thread, so that the sidecars' output is still read, and checks their process ids.
async fn expect(
    engine: &Engine,
    listener: Listener,
    names: &[String],
    mut sidecars: Vec<Sidecar>,
) -> Result<(Vec<Agent>, Vec<Sidecar>)> {
    let awaited = names.to_vec();
    let waiting = tokio::task::spawn_blocking(move || listener.expect(&awaited, AGENTS_TIMEOUT));
    let come = match waiting.await.map_err(|error| Error::run(format!("an internal task failed: {error}")))? {
        Ok(come) => come,
        Err(error) if error.kind() == ErrorKind::Run => {
            let mut said = String::new();
            for sidecar in &mut sidecars {
                said += &sidecar.last_words().await;
            }
            return Err(error.map_message(|message| message + &said));
        }
        Err(error) => return Err(error),
    };
    let mut agents = Vec::new();
    for (((agent, process), sidecar), name) in come.into_iter().zip(&mut sidecars).zip(names) {
        // The kernel's id for a process that this one cannot see.
        if process == 0 {
            return Err(Error::environment(
                "the Docker engine runs in another PID namespace, so the recorder cannot see the containers' processes",
            )
            .hint("use --cluster sandbox, or run the recorder next to the engine (in a container: with --pid=host)"));
        }
        // The socket's folder is writable for a group, so another process could have connected.
        if engine.state(&sidecar.id).await?.pid != Some(process) {
            return Err(Error::run(format!(
                "an unknown process ({process}) connected to the recorder, claiming to be its helper for {name}"
            )));
        }
        sidecar.pid = Some(process);
        agents.push(agent);
    }
    Ok((agents, sidecars))
}

/// Returns the container of an agent without a network.
fn probe_spec(image: &str, naming: &Naming, session: &SessionLabel, folder: &Path) -> Result<SidecarSpec> {
    Ok(SidecarSpec {
        session: session.clone(),
        cluster: naming.clone(),
        role: Role::Probe,
        network: SidecarNetwork::Alone,
        capabilities: vec![Capability::NetAdmin, Capability::NetRaw],
        image: image.to_owned(),
        executable: recorder_path()?,
        socket_dir: Some(folder.to_owned()),
        command: agent_command(PROBE, true),
    })
}

fn agent_command(name: &str, keep_offloads: bool) -> Vec<String> {
    let command = [RECORDER_INSIDE, "agent", SOCKET_DIR_INSIDE, name].into_iter();
    command.chain(keep_offloads.then_some(KEEP_OFFLOADS)).map(str::to_owned).collect()
}
