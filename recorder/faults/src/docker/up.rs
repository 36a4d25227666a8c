//! Creates a cluster of containers in a private network.

use std::collections::HashMap;

use bollard::models::{
    ContainerCreateBody, HealthConfig, HostConfig, HostConfigLogConfig, Mount, MountType, NetworkCreateRequest,
    PortBinding, RestartPolicy, RestartPolicyNameEnum, VolumeCreateRequest,
};
use bollard::query_parameters::CreateContainerOptionsBuilder;
use recorder_system::error::{Error, Result};
use recorder_system::etcd_flags::{self, PEER_TLS, TLS, scheme};
use recorder_system::{CLIENT_PORT, PEER_PORT, reporter};
use run_folder::spec::EtcdSpec;
use tracing::debug;

use super::calls::Failure;
use super::naming::MEMBERS_MAX;
use super::ports::{PublishPorts, is_port_taken};
use super::session::{Liveness, SessionLabel, unique};
use super::{Engine, FoundCluster, Naming, labels};

/// Path of a member's data in its container.
const DATA_DIR: &str = "/var/lib/etcd";
/// Number of ports that are replaced because other programs took them before the members were started.
const PORTS_REPLACED_MAX: usize = 20;
/// Limit on a container's processes and threads.
const THREADS_MAX: i64 = 2048;

/// The properties of a cluster to create.
#[derive(Debug, Clone)]
pub struct UpSpec {
    /// The names of its members.
    pub naming: Naming,
    /// Its number of members.
    pub nodes: u8,
    /// The members' image; `None` uses `$ETCD_IMAGE` or the default.
    pub image: Option<String>,
    /// The required version of etcd, which chooses the image if nothing else does.
    pub version: Option<String>,
    /// Images and flags that are asked for by member.
    pub etcd: EtcdSpec,
    /// Where client ports are published.
    pub publish: PublishPorts,
    /// The session that creates it.
    pub session: SessionLabel,
    /// Whether it outlives the session. It then uses the data of the previous cluster with these names, unless they
    /// were removed; a cluster for one session always starts empty.
    pub kept: bool,
}

/// A cluster during its creation.
struct Creation<'a> {
    engine: &'a Engine,
    spec: &'a UpSpec,
    /// The image of each member.
    images: Vec<String>,
    /// Identifies the objects that this call creates.
    made_in: String,
}

impl Engine {
    /// Creates a cluster's network and containers, and starts them. Does not wait until they have a leader. If
    /// something fails, everything created so far is removed. That is impossible when this future is dropped: then call
    /// [`Self::remove_session`], or [`Self::down`] for a cluster that is kept.
    pub async fn up(&self, spec: &UpSpec) -> Result<FoundCluster> {
        if !(1..=MEMBERS_MAX).contains(&spec.nodes) {
            return Err(Error::usage(format!(
                "--nodes {}: a Docker cluster must have 1 to {MEMBERS_MAX} members",
                spec.nodes
            )));
        }
        let stale = self.remove_stale().await?;
        if !stale.is_empty() {
            reporter::note(format_args!("removed Docker resources left behind by an earlier recorder: {stale}"));
        }
        // Checked first, so that no image is pulled if a name is in use.
        for index in 0..MEMBERS_MAX {
            if let Some(conflict) = self.name_conflict(&spec.naming.member(index)).await? {
                return Err(conflict);
            }
        }
        let (mut images, mut image_note) = (Vec::new(), None);
        for index in 0..spec.nodes {
            let (image, note) = self.choose_image(spec, &Naming::etcd().member(index)).await?;
            images.push(image);
            image_note = image_note.or(note);
        }
        let creation = Creation { engine: self, spec, images, made_in: unique() };
        let created = creation.create().await;
        if created.is_err() {
            let mine = [labels::is(labels::MADE_IN, &creation.made_in)];
            if let Err(error) = self.remove_labelled(&mine, true).await {
                let error = error.one_line();
                reporter::warning(format_args!("cannot remove the partially created cluster: {error}"));
            }
        }
        created.map(|cluster| FoundCluster { image_note, ..cluster })
    }

    /// Returns an error if a container's name is in use.
    async fn name_conflict(&self, name: &str) -> Result<Option<Error>> {
        let Some(container) = self.inspect(name).await? else { return Ok(None) };
        let its = container.config.and_then(|config| config.labels).unwrap_or_default();
        let ours = labels::are_ours(&its);
        Ok(Some(Error::environment(match SessionLabel::liveness(&its) {
            Liveness::Alive(pid) if ours => Error::new(format!(
                "a container named {name} already exists and is in use by another recorder (process {pid})"
            ))
            .hint(format!("wait for it to finish, or stop it with `kill {pid}`")),
            _ if ours => Error::new(format!(
                "a container named {name} already exists in a cluster that the recorder created earlier"
            ))
            .hint("remove that cluster with `recorder down --cluster docker`"),
            _ => Error::new(format!("a container named {name} already exists and was not created by the recorder"))
                .hint(format!(
                    "rename it with `docker rename {name} {name}-old`, or remove it with `docker rm --force {name}`"
                )),
        })))
    }
}

impl Creation<'_> {
    async fn create(&self) -> Result<FoundCluster> {
        let (engine, spec) = (self.engine, self.spec);
        let members: Vec<String> = (0..spec.nodes).map(|index| spec.naming.member(index)).collect();
        let network_id = self.create_network().await?;
        if spec.kept {
            self.check_volumes(&members).await?;
        }
        let (mut ids, mut ports) = (Vec::new(), Vec::new());
        for (index, member) in members.iter().enumerate() {
            self.create_volume(member).await?;
            let port = engine.choose_port(spec.publish, &ports).await?;
            ports.push(port);
            ids.push(self.create_member(index, &network_id, port).await?);
        }
        // Ports that the engine chooses are hardly ever taken.
        let replaced_max = if spec.publish == PublishPorts::Free { 2 } else { PORTS_REPLACED_MAX };
        for (index, (member, id)) in members.iter().zip(&mut ids).enumerate() {
            while let Err(failure) = engine.call(engine.docker.start_container(id, None)).await {
                if !is_port_taken(failure.message()) || ports.len() == members.len() + replaced_max {
                    return Err(self.explain_start(member, &self.images[index], &failure));
                }
                // A container's port cannot be changed.
                engine.remove_container(id).await?;
                let port = engine.choose_port(spec.publish, &ports).await?;
                ports.push(port);
                *id = self.create_member(index, &network_id, port).await?;
            }
        }
        for (member, id) in members.iter().zip(&ids) {
            let state = engine.state(id).await?;
            if !state.is_running() {
                let log = engine.last_log_lines(id).await;
                return Err(Error::environment(format!("container {member} {state}{log}")));
            }
        }
        let found = engine.find_cluster(&spec.naming).await?;
        let found = found.filter(|found| found.members.iter().map(|member| &member.id).eq(&ids));
        found.ok_or_else(|| {
            let names = &spec.naming;
            Error::environment(format!(
                "another process removed or replaced the containers {names} while the cluster was starting"
            ))
            .hint("try again")
        })
    }

    /// Creates the members' network, and returns its id.
    async fn create_network(&self) -> Result<String> {
        let engine = self.engine;
        // The engine allows several networks with one name; this name is unique.
        let name = format!("laggard-{}-{}", self.spec.naming.cluster(), self.made_in);
        let request = NetworkCreateRequest {
            name: name.clone(),
            driver: Some("bridge".into()),
            labels: Some(self.labels("network")),
            ..Default::default()
        };
        let made = engine.call(engine.docker.create_network(request)).await;
        let made = made.map_err(|failure| match failure.message() {
            message if message.contains("address pool") => {
                Error::environment(format!("Docker has no free address range for a new network ({message})"))
                    .hint("remove unused networks with `docker network prune`")
            }
            _ => engine.explain(&format!("to create network {name}"), &failure),
        })?;
        Ok(made.id)
    }

    /// Checks that existing data of a previous cluster fit this one.
    async fn check_volumes(&self, members: &[String]) -> Result<()> {
        let engine = self.engine;
        let mut there = Vec::new();
        for member in members {
            let name = self.volume(member);
            let volume = match engine.call(engine.docker.inspect_volume(&name)).await {
                Ok(volume) => volume,
                Err(failure) if failure.is_not_found() => continue,
                Err(failure) => return Err(engine.explain(&format!("to inspect volume {name}"), &failure)),
            };
            if !labels::are_ours(&volume.labels) {
                return Err(Error::environment(format!(
                    "a volume named {name} already exists and was not created by the recorder"
                ))
                .hint(format!("if you no longer need its data, remove it with `docker volume rm {name}`")));
            }
            let nodes = volume.labels.get(labels::NODES).cloned().unwrap_or_default();
            if nodes != self.spec.nodes.to_string() {
                return Err(Error::environment(format!("volume {name} holds data from a {nodes}-member cluster"))
                    .hint(format!(
                        "use --nodes {nodes}, or delete the data with `recorder down --cluster docker --volumes`"
                    )));
            }
            there.push(name);
        }
        match there.len() {
            0 => Ok(()),
            count if count == members.len() => {
                reporter::note(format_args!(
                    "reusing the previous cluster's data (volumes {}); `recorder down --cluster docker --volumes` deletes it",
                    there.join(", ")
                ));
                Ok(())
            }
            _ => Err(Error::environment(format!(
                "cannot reuse the previous cluster's data: only some of its volumes remain ({})",
                there.join(", ")
            ))
            .hint("delete them with `recorder down --cluster docker --volumes`")),
        }
    }

    async fn create_volume(&self, member: &str) -> Result<()> {
        let name = self.volume(member);
        let what = format!("to create volume {name}");
        let request = VolumeCreateRequest { name: Some(name), labels: Some(self.labels("data")), ..Default::default() };
        self.engine.call_to(&what, self.engine.docker.create_volume(request)).await.map(drop)
    }

    /// Creates a member's container, and returns its id.
    async fn create_member(&self, index: usize, network_id: &str, port: u16) -> Result<String> {
        debug!(index, port, "creating a member's container");
        let engine = self.engine;
        let member = &self.spec.naming.member(index as u8);
        let exposed = format!("{CLIENT_PORT}/tcp");
        let host_port = if port == 0 { String::new() } else { port.to_string() };
        let binding = PortBinding { host_ip: Some("127.0.0.1".into()), host_port: Some(host_port) };
        let data = Mount {
            typ: Some(MountType::VOLUME),
            source: Some(self.volume(member)),
            target: Some(DATA_DIR.into()),
            ..Default::default()
        };
        let rotation = HashMap::from([("max-size".into(), "10m".into()), ("max-file".into(), "2".into())]);
        let host = HostConfig {
            network_mode: Some(network_id.to_owned()),
            port_bindings: Some(HashMap::from([(exposed.clone(), Some(vec![binding]))])),
            mounts: Some(vec![data]),
            cap_drop: Some(vec!["ALL".into()]),
            security_opt: Some(engine.security_options()),
            readonly_rootfs: Some(true),
            // The engine's limit of open files is kept: an engine without full privileges (rootless, in a container)
            // cannot raise it, and fails to start a container that requests it.
            pids_limit: Some(THREADS_MAX),
            // An automatic restart would hide the effect of a fault.
            restart_policy: Some(RestartPolicy { name: Some(RestartPolicyNameEnum::NO), maximum_retry_count: None }),
            log_config: Some(HostConfigLogConfig { typ: Some("json-file".into()), config: Some(rotation) }),
            ..Default::default()
        };
        let arm = matches!(engine.architecture(), "aarch64" | "arm64");
        let body = ContainerCreateBody {
            hostname: Some(member.clone()),
            // Root without any capability: the volume with the data belongs to root, whatever the image's user is.
            user: Some("0:0".into()),
            image: Some(self.images[index].clone()),
            entrypoint: Some(vec!["etcd".into()]),
            cmd: Some(flags(self.spec, index as u8, &self.made_in)),
            // On ARM, etcd before 3.5 refuses to run without this variable.
            env: arm.then(|| vec!["ETCD_UNSUPPORTED_ARCH=arm64".into()]),
            // The recorder queries the members itself; a check that starts a program every few seconds is additional
            // load.
            healthcheck: Some(HealthConfig { test: Some(vec!["NONE".into()]), ..Default::default() }),
            exposed_ports: Some(vec![exposed.clone()]),
            labels: Some(self.labels("member")),
            host_config: Some(host),
            ..Default::default()
        };
        let options = CreateContainerOptionsBuilder::new().name(member).build();
        match engine.call(engine.docker.create_container(Some(options), body)).await {
            Ok(created) => Ok(created.id),
            Err(failure) => {
                let taken = if failure.is_conflict() { engine.name_conflict(member).await? } else { None };
                Err(taken.unwrap_or_else(|| engine.explain(&format!("to create container {member}"), &failure)))
            }
        }
    }

    fn explain_start(&self, member: &str, image: &str, failure: &Failure) -> Error {
        let message = failure.message();
        if lacks_etcd(message) {
            return Error::environment(format!(
                "cannot start container {member}: image {image} has no etcd on its PATH ({message})"
            ))
            .hint("choose another image with --image");
        }
        self.engine.explain(&format!("to start container {member}"), failure)
    }

    /// Returns the name of the volume with a member's data. A kept cluster finds it again by this name.
    fn volume(&self, member: &str) -> String {
        if self.spec.kept { format!("laggard-{member}") } else { format!("laggard-{member}-{}", self.made_in) }
    }

    fn labels(&self, role: &str) -> HashMap<String, String> {
        let mut its = self.spec.session.labels(&self.spec.naming, role, self.spec.kept, &self.made_in);
        its.insert(labels::NODES.into(), self.spec.nodes.to_string());
        its
    }
}

/// Whether a container's start failed because its image has no etcd, and not because the engine lacks a program.
fn lacks_etcd(message: &str) -> bool {
    let reasons = ["executable file not found", "no such file or directory"];
    message.contains("\"etcd\"") && reasons.iter().any(|reason| message.contains(reason))
}

/// Returns the flags of a member; they are recorded in the manifest.
fn flags(spec: &UpSpec, index: u8, token: &str) -> Vec<String> {
    let (naming, member) = (&spec.naming, spec.naming.member(index));
    // An image's etcd is not asked for its flags' names: it ends with a message where it has no such flag.
    let asked = spec.etcd.flags(&Naming::etcd().member(index));
    let asked: Vec<_> = asked.iter().map(|(name, value)| format!("--{name}={value}")).collect();
    let (clients, peers) = (scheme(&asked, TLS), scheme(&asked, PEER_TLS));
    let peer = |index| format!("{0}={peers}://{0}:{PEER_PORT}", naming.member(index));
    let initial_cluster: Vec<_> = (0..spec.nodes).map(peer).collect();
    let own = vec![
        format!("--name={member}"),
        format!("--data-dir={DATA_DIR}"),
        // All addresses, because the one in the private network is not known yet and the samplers use the loopback.
        format!("--listen-client-urls={clients}://0.0.0.0:{CLIENT_PORT}"),
        format!("--advertise-client-urls={clients}://{member}:{CLIENT_PORT}"),
        format!("--listen-peer-urls={peers}://0.0.0.0:{PEER_PORT}"),
        format!("--initial-advertise-peer-urls={peers}://{member}:{PEER_PORT}"),
        format!("--initial-cluster={}", initial_cluster.join(",")),
        format!("--initial-cluster-token=laggard-{token}"),
    ];
    etcd_flags::joined(own, &asked)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_image_without_etcd_is_blamed() {
        let of = |program: &str| format!("exec: \"{program}\": executable file not found in $PATH: unknown");
        assert!(lacks_etcd(&of("etcd")));
        assert!(!lacks_etcd(&format!(
            "driver failed programming external connectivity on etcd0: {}",
            of("docker-proxy")
        )));
    }
}
