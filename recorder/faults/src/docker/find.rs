//! Finds a cluster by the names of its containers.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::env;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

use bollard::models::{ContainerInspectResponse, PortBinding};
use itertools::Itertools;
use recorder_system::error::{Error, Result};
use recorder_system::{CLIENT_PORT, PEER_PORT};
use serde::{Deserialize, Serialize};

use super::naming::MEMBERS_USUAL;
use super::state::ContainerState;
use super::{Engine, Naming, labels};

/// The label with which docker-compose marks its containers.
pub(super) const COMPOSE_PROJECT: &str = "com.docker.compose.project";
/// The label with the folder of a Compose project.
const COMPOSE_FOLDER: &str = "com.docker.compose.project.working_dir";
/// The `--initial-cluster-token` of the files in `compose/`.
const COMPOSE_FILE_TOKEN: &str = "laggard";

/// The engine's own networks, in which containers have no names or no addresses.
const NETWORKS_WITHOUT_ADDRESSES: [&str; 2] = ["host", "none"];

/// Who started containers. Later variants need more consent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Owner {
    /// One of the files in `compose/`.
    OurComposeFile,
    /// A recorder.
    Recorder,
    /// The Compose project in the current folder.
    CurrentFolder,
    /// Any other program or project.
    Other,
}

/// A cluster with all members running.
#[derive(Debug, Clone)]
pub struct FoundCluster {
    /// How its containers are named.
    pub naming: Naming,
    /// Its members, in the order of their numbers.
    pub members: Vec<MemberContainer>,
    /// The network that all members share.
    pub network: String,
    /// That network's id; the engine allows several networks with one name.
    pub network_id: String,
    /// Whether the recorder created it. Other clusters are left running.
    pub made_by_us: bool,
    /// Who started it.
    pub owner: Owner,
    /// The first member's image, as it was requested.
    pub image: String,
    /// That image's id.
    pub image_id: String,
    /// Identifies everything created together with the first member; `None` for other clusters.
    pub(super) made_in: Option<String>,
    /// Why that image was chosen, if none was requested.
    pub image_note: Option<String>,
    /// Arguments of the first member's program.
    pub flags: Vec<String>,
    /// The first member's limits and variables that can change a result.
    pub settings: BTreeMap<String, String>,
}

impl FoundCluster {
    /// Returns its image with the image's id, as manifests have it.
    pub fn describe_image(&self) -> String {
        format!("{} ({})", self.image, self.image_id)
    }
}

/// A member's container.
#[derive(Debug, Clone)]
pub struct MemberContainer {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: String,
    /// Its address in the cluster's network.
    pub address: Ipv4Addr,
    /// Its address in each network, by the network's name.
    pub addresses: BTreeMap<String, Ipv4Addr>,
    /// Its port for clients.
    pub client_port: u16,
    /// Its port for other members.
    pub peer_port: u16,
    /// The host that it advertises to clients, if it speaks TLS with them.
    pub tls_host: Option<String>,
    /// Host address of its client port, when it is published.
    pub published_client: Option<SocketAddr>,
    /// Its state.
    pub state: ContainerState,
    /// Its mounts: `kind source -> destination`.
    pub mounts: Vec<String>,
}

impl MemberContainer {
    /// Returns its client address within its network.
    pub fn client_address(&self) -> SocketAddr {
        (self.address, self.client_port).into()
    }

    /// Returns the client addresses at which the host may reach it.
    pub fn client_addresses(&self) -> impl Iterator<Item = SocketAddr> + use<> {
        [Some(self.client_address()), self.published_client].into_iter().flatten()
    }
}

/// A container with a member's name, running or not.
#[derive(Debug, Clone)]
pub struct Listed {
    /// Its name.
    pub name: String,
    id: String,
    /// Whether the recorder created it.
    pub made_by_us: bool,
    /// Its image, as it was requested.
    pub image: String,
    /// Its state.
    pub state: ContainerState,
    /// Host address of its client port, when it is published.
    pub published_client: Option<SocketAddr>,
    inspected: ContainerInspectResponse,
}

impl Listed {
    pub(super) fn label(&self, key: &str) -> Option<&str> {
        labels_of(&self.inspected)?.get(key).map(String::as_str)
    }

    /// Returns the name of the session that created it, if a recorder did.
    pub fn session(&self) -> Option<&str> {
        self.label(labels::SESSION).filter(|_| self.made_by_us)
    }

    /// Returns who started it.
    pub fn owner(&self) -> Owner {
        let has_our_token = setting(&self.inspected, "initial-cluster-token").as_deref() == Some(COMPOSE_FILE_TOKEN);
        if self.made_by_us {
            Owner::Recorder
        } else if has_our_token && self.label(COMPOSE_PROJECT).is_some() {
            Owner::OurComposeFile
        } else if is_from_current_folder(&self.inspected) {
            Owner::CurrentFolder
        } else {
            Owner::Other
        }
    }
}

/// Whether the Compose project in the current folder started a container.
pub(super) fn is_from_current_folder(container: &ContainerInspectResponse) -> bool {
    let Some(folder) = labels_of(container).and_then(|labels| labels.get(COMPOSE_FOLDER)).map(Path::new) else {
        return false;
    };
    // Compose keeps the symbolic links in the path. A relative one would match in every folder.
    folder.is_absolute() && folder.canonicalize().is_ok_and(|folder| env::current_dir().is_ok_and(|own| own == folder))
}

/// Says how to remove these containers. Compose's own command would need the user's files and variables.
pub(super) fn removal_command(listed: &[Listed]) -> String {
    if listed.iter().all(|member| member.made_by_us) {
        return "`recorder down --cluster docker`".into();
    }
    let names = listed.iter().map(|member| &member.name).join(" ");
    format!("`docker rm --force {names}`, which deletes any data outside their volumes")
}

impl Engine {
    /// Returns the containers with names of `names`, in order, running or not.
    pub async fn list(&self, names: &Naming) -> Result<Vec<Listed>> {
        let mut found = BTreeMap::new();
        for container in self.containers_with(&[]).await? {
            let its_names = container.names.unwrap_or_default();
            let index = its_names.iter().find_map(|name| names.index_of(name.trim_start_matches('/')));
            if let (Some(index), Some(id)) = (index, container.id)
                && let Some(inspected) = self.inspect(&id).await?
            {
                found.insert(index, listed(names.member(index), inspected));
            }
        }
        Ok(found.into_values().collect())
    }

    /// Returns the cluster whose containers have names of `names`; `None` when there are none. Fails when some members
    /// are missing or do not run, or when they share no network.
    pub async fn find_cluster(&self, names: &Naming) -> Result<Option<FoundCluster>> {
        let listed = self.list(names).await?;
        if listed.is_empty() {
            return Ok(None);
        }
        running_cluster(names, &listed).map(Some)
    }

    /// Returns the requested cluster's running containers, if there are any, and those that do not run. Fails when the
    /// running ones share no network.
    pub async fn find_members(&self, selection: &super::Selection) -> Result<(Option<FoundCluster>, Vec<Listed>)> {
        let names = self.names(selection).await?;
        let (running, idle): (Vec<_>, Vec<_>) =
            self.list(&names).await?.into_iter().partition(|member| member.state.is_running());
        let cluster = if running.is_empty() { None } else { Some(cluster_of(&names, &running)?) };
        Ok((cluster, idle))
    }

    /// Removes everything that was created together with a cluster, its data included, and nothing else.
    pub async fn remove_made(&self, cluster: &FoundCluster) -> Result<()> {
        let Some(made_in) = &cluster.made_in else { return Ok(()) };
        self.remove_labelled(&[labels::is(labels::MADE_IN, made_in)], true).await.map(drop)
    }

    /// Returns the value of an etcd flag in a container, or of the corresponding environment variable.
    pub async fn etcd_setting(&self, container: &str, flag: &str) -> Result<Option<String>> {
        Ok(self.inspect(container).await?.and_then(|inspected| setting(&inspected, flag)))
    }

    /// Returns all properties of a container; `None` when it does not exist.
    pub(super) async fn inspect(&self, container: &str) -> Result<Option<ContainerInspectResponse>> {
        match self.call(self.docker.inspect_container(container, None)).await {
            Ok(inspected) => Ok(Some(inspected)),
            Err(failure) if failure.is_not_found() => Ok(None),
            Err(failure) => Err(self.explain(&format!("to inspect container {container}"), &failure)),
        }
    }
}

/// As [`cluster_of`], but fails if a member is missing or does not run.
pub(super) fn running_cluster(names: &Naming, listed: &[Listed]) -> Result<FoundCluster> {
    check_complete(names, listed)?;
    check_running(listed)?;
    cluster_of(names, listed)
}

/// Returns the cluster of these containers, at least one.
fn cluster_of(names: &Naming, listed: &[Listed]) -> Result<FoundCluster> {
    let first = &listed[0];
    let (network, network_id) = common_network(listed)?;
    let members = listed.iter().map(|member| member_of(member, &network)).collect::<Result<_>>()?;
    Ok(FoundCluster {
        naming: names.clone(),
        members,
        network,
        network_id,
        made_by_us: listed.iter().all(|member| member.made_by_us),
        owner: listed.iter().map(Listed::owner).max().unwrap_or(Owner::Other),
        image: first.image.clone(),
        image_id: first.inspected.image.clone().unwrap_or_default(),
        made_in: first.label(labels::MADE_IN).map(str::to_owned),
        image_note: None,
        flags: first.inspected.args.clone().unwrap_or_default(),
        settings: super::settings::read(&first.inspected),
    })
}

fn listed(name: String, inspected: ContainerInspectResponse) -> Listed {
    Listed {
        name,
        id: inspected.id.clone().unwrap_or_default(),
        made_by_us: labels_of(&inspected).is_some_and(labels::are_ours),
        image: inspected.config.as_ref().and_then(|config| config.image.clone()).unwrap_or_default(),
        state: ContainerState::of(&inspected),
        published_client: published(&inspected, listens_on(&inspected, "listen-client-urls", CLIENT_PORT)),
        inspected,
    }
}

pub(super) fn labels_of(container: &ContainerInspectResponse) -> Option<&HashMap<String, String>> {
    container.config.as_ref()?.labels.as_ref()
}

/// Returns the host address of a container's published port.
fn published(container: &ContainerInspectResponse, port: u16) -> Option<SocketAddr> {
    let ports = container.network_settings.as_ref()?.ports.as_ref()?;
    let bindings = ports.get(&format!("{port}/tcp"))?.as_ref()?;
    let address = |binding: &PortBinding| {
        let port: u16 = binding.host_port.as_ref()?.parse().ok()?;
        let ip: IpAddr = match binding.host_ip.as_deref() {
            // A port that is published on all addresses is published on the loopback too.
            None | Some("" | "0.0.0.0") => Ipv4Addr::LOCALHOST.into(),
            Some("::") => std::net::Ipv6Addr::LOCALHOST.into(),
            Some(ip) => ip.parse().ok()?,
        };
        Some(SocketAddr::new(ip, port))
    };
    bindings.iter().filter_map(address).min_by_key(|address| !address.is_ipv4())
}

fn check_complete(names: &Naming, listed: &[Listed]) -> Result<()> {
    if matches!(names, Naming::Listed(_)) {
        // Listed names do not show whether members are missing; the members themselves report it later.
        return Ok(());
    }
    let present: BTreeSet<u8> = listed.iter().filter_map(|member| names.index_of(&member.name)).collect();
    let highest = present.last().map_or(0, |index| index + 1);
    let said = listed.iter().filter_map(|member| said_size(&member.inspected)).max();
    let expected = highest.max(said.unwrap_or(MEMBERS_USUAL));
    let missing: Vec<_> =
        (0..expected).filter(|index| !present.contains(index)).map(|index| names.member(index)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let there: Vec<_> = listed.iter().map(|member| member.name.as_str()).collect();
    Err(Error::environment(format!(
        "some of the cluster's containers are missing: found {}, but not {}",
        there.join(", "),
        missing.join(", ")
    ))
    .hint(format!("use --cluster sandbox, or remove the remaining containers with {}", removal_command(listed))))
}

/// Returns the cluster's size according to a member: from the recorder's label, or from etcd's configuration.
fn said_size(container: &ContainerInspectResponse) -> Option<u8> {
    let label = labels_of(container).and_then(|its| its.get(labels::NODES)).and_then(|count| count.parse().ok());
    if label.is_some() {
        return label;
    }
    let members = setting(container, "initial-cluster")?;
    u8::try_from(members.split(',').filter(|member| member.contains('=')).count()).ok().filter(|count| *count > 0)
}

/// Returns the value of an etcd flag in a container, or of the corresponding environment variable.
pub(super) fn setting(container: &ContainerInspectResponse, flag: &str) -> Option<String> {
    let config = container.config.as_ref();
    let variables = config.and_then(|config| config.env.as_deref()).unwrap_or_default();
    let arguments = container.args.as_deref().unwrap_or_default();
    // With a shell, the whole command line is one argument.
    let mut words = arguments.iter().flat_map(|argument| argument.split_whitespace());
    let mut from_flag = None;
    while let Some(word) = words.next() {
        let Some(named) = word.strip_prefix('-').map(|word| word.trim_start_matches('-')) else { continue };
        match named.split_once('=') {
            None if named == flag => from_flag = words.next(),
            Some((name, value)) if name == flag => from_flag = Some(value),
            _ => {}
        }
    }
    let variable = format!("ETCD_{}=", flag.to_uppercase().replace('-', "_"));
    let from_variable = || variables.iter().find_map(|set| set.strip_prefix(&variable));
    from_flag.or_else(from_variable).map(|value| value.trim_matches(['"', '\'']).to_owned())
}

/// Returns the host that a member advertises to clients, if it speaks TLS with them.
fn tls_host(container: &ContainerInspectResponse) -> Option<String> {
    let advertised =
        setting(container, "advertise-client-urls").or_else(|| setting(container, "listen-client-urls"))?;
    let url = advertised.split(',').next()?;
    if url.starts_with("https://") { run_folder::address::host(url) } else { None }
}

/// Returns the port of the first URL that a member listens on.
fn listens_on(container: &ContainerInspectResponse, flag: &str, usual: u16) -> u16 {
    let urls = setting(container, flag);
    let first = urls.as_deref().and_then(|urls| urls.split(',').next());
    first.and_then(|url| url.trim_end_matches('/').rsplit(':').next()?.parse().ok()).unwrap_or(usual)
}

fn check_running(listed: &[Listed]) -> Result<()> {
    let idle: Vec<_> = listed.iter().filter(|member| !member.state.is_running()).collect();
    if idle.is_empty() {
        return Ok(());
    }
    let what: Vec<_> = idle.iter().map(|member| format!("{} {}", member.name, member.state)).collect();
    let names: Vec<_> = idle.iter().map(|member| member.name.as_str()).collect();
    let verb = if idle.iter().all(|member| member.state.status == super::Status::Paused) { "unpause" } else { "start" };
    Err(Error::environment(format!("container {}", what.join(", "))).hint(format!(
        "run `docker {verb} {}`, or remove the whole cluster with {}",
        names.join(" "),
        removal_command(listed)
    )))
}

/// Returns the network in which all members have an address; the first by name if there are several.
fn common_network(listed: &[Listed]) -> Result<(String, String)> {
    let networks = |member: &Listed| -> BTreeMap<String, String> {
        let settings = member.inspected.network_settings.clone().unwrap_or_default();
        let all = settings.networks.unwrap_or_default().into_iter();
        all.filter(|(name, endpoint)| {
            !NETWORKS_WITHOUT_ADDRESSES.contains(&name.as_str())
                && endpoint.ip_address.as_ref().is_some_and(|address| address.parse::<Ipv4Addr>().is_ok())
        })
        .map(|(name, endpoint)| (name, endpoint.network_id.unwrap_or_default()))
        .collect()
    };
    let mut common = networks(&listed[0]);
    for member in &listed[1..] {
        let its = networks(member);
        common.retain(|name, _| its.contains_key(name));
    }
    common.into_iter().next().ok_or_else(|| {
        Error::environment(format!(
            "containers {} do not share an IPv4 Docker network, so a fault cannot be limited to one of them",
            listed.iter().map(|member| member.name.as_str()).join(", ")
        ))
        .hint("attach them to one bridge network; `network_mode: host` is not supported")
    })
}

fn member_of(listed: &Listed, network: &str) -> Result<MemberContainer> {
    let container = &listed.inspected;
    let networks = container.network_settings.as_ref().and_then(|settings| settings.networks.as_ref());
    let addresses = networks
        .into_iter()
        .flatten()
        .filter_map(|(network, endpoint)| Some((network.clone(), endpoint.ip_address.as_ref()?.parse().ok()?)));
    let addresses: BTreeMap<String, Ipv4Addr> = addresses.collect();
    let mounts = container.mounts.as_deref().unwrap_or_default();
    let mounts = mounts.iter().map(|mount| {
        let kind = mount.typ.clone().unwrap_or_default();
        let source = mount.name.as_deref().or(mount.source.as_deref()).unwrap_or_default();
        format!("{kind} {source} -> {}", mount.destination.as_deref().unwrap_or_default())
    });
    let client_port = listens_on(container, "listen-client-urls", CLIENT_PORT);
    Ok(MemberContainer {
        client_port,
        peer_port: listens_on(container, "listen-peer-urls", PEER_PORT),
        tls_host: tls_host(container),
        name: listed.name.clone(),
        id: listed.id.clone(),
        address: *addresses.get(network).ok_or_else(|| {
            let name = &listed.name;
            Error::environment(format!("container {name} has no address in network {network}"))
                .hint(format!("check `docker logs {name}`"))
        })?,
        addresses,
        published_client: published(container, client_port),
        state: listed.state.clone(),
        mounts: mounts.collect(),
    })
}

#[cfg(test)]
mod tests {
    use bollard::models::ContainerConfig;

    use super::*;

    fn container(arguments: &[&str], variables: &[&str]) -> ContainerInspectResponse {
        let owned = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
        ContainerInspectResponse {
            args: Some(owned(arguments)),
            config: Some(ContainerConfig { env: Some(owned(variables)), ..Default::default() }),
            ..Default::default()
        }
    }

    #[test]
    fn ports_are_those_that_a_member_is_told_to_listen_on() {
        let port = |arguments: &[&str], variables: &[&str]| {
            listens_on(&container(arguments, variables), "listen-client-urls", 2379)
        };
        assert_eq!(port(&[], &[]), 2379);
        assert_eq!(port(&["--listen-client-urls=http://0.0.0.0:4001,http://0.0.0.0:2379"], &[]), 4001);
        assert_eq!(port(&["-c", "exec etcd -listen-client-urls 'http://0.0.0.0:4001/'"], &[]), 4001);
        assert_eq!(
            port(&["--advertise-client-urls=http://a:1"], &["ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:5000"]),
            5000
        );
    }

    #[test]
    fn the_size_of_a_cluster_is_read_from_its_configuration() {
        let three = "etcd0=http://etcd0:2380,etcd1=http://etcd1:2380,etcd2=http://etcd2:2380";
        let joined = format!("--initial-cluster={three}");
        assert_eq!(said_size(&container(&[&joined], &[])), Some(3));
        assert_eq!(said_size(&container(&["-initial-cluster", three], &[])), Some(3));
        assert_eq!(said_size(&container(&["-c", &format!("exec etcd {joined}")], &[])), Some(3));
        assert_eq!(said_size(&container(&[], &[&format!("ETCD_INITIAL_CLUSTER={three}")])), Some(3));
        assert_eq!(said_size(&container(&["--initial-cluster-state=new"], &["ETCD_INITIAL_CLUSTER_TOKEN=a=b"])), None);
    }
}
