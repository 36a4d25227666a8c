//! Detects which containers form an etcd cluster, from their programs and their configured peers, whatever their names.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};

use bollard::models::{ContainerInspectResponse, ContainerSummary};
use recorder_system::error::{Error, Result};
use recorder_system::is_own_address;

use super::find::{COMPOSE_PROJECT, is_from_current_folder, labels_of, setting};
use super::state::ContainerState;
use super::{Engine, Naming, PinnedContainers, labels};

/// Which of the clusters in containers a command means.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Selection {
    /// No option asked for containers, so a single one is not taken for a cluster.
    Automatic,
    /// `--cluster docker`.
    Any,
    /// `--cluster docker:NAME`.
    Named(String),
    /// The one that the command began with.
    Pinned(PinnedContainers),
    /// The one with these addresses.
    Behind {
        /// The addresses of `--endpoints`.
        addresses: Vec<SocketAddr>,
        /// Its containers, once found. They are kept because a member has no address after it has stopped.
        names: Arc<OnceLock<Naming>>,
    },
}

impl Selection {
    /// Selects the cluster with these addresses.
    pub fn behind(addresses: Vec<SocketAddr>) -> Self {
        Self::Behind { addresses, names: Arc::default() }
    }

    /// Whether there is an engine, and a cluster on it that this selects.
    pub async fn exists(&self) -> bool {
        match Engine::connect().await {
            Ok(engine) => engine.names(self).await.is_ok(),
            Err(_) => false,
        }
    }
}

/// A container that runs etcd.
#[derive(Debug, Clone, Default)]
struct Member {
    name: String,
    made_by_us: bool,
    is_up: bool,
    is_from_current_folder: bool,
    /// Its Compose project.
    project: Option<String>,
    networks: BTreeSet<String>,
    /// Its configured peers, itself included.
    peers: BTreeSet<String>,
    /// Its addresses in its networks.
    addresses: BTreeSet<IpAddr>,
    /// Host addresses of its published ports.
    published: Vec<SocketAddr>,
}

impl Member {
    fn of(container: &ContainerInspectResponse) -> Option<Self> {
        runs_etcd(container).then(|| {
            let label = |key: &str| labels_of(container).and_then(|its| its.get(key)).cloned();
            let settings = container.network_settings.as_ref();
            let networks = || settings.and_then(|settings| settings.networks.as_ref()).into_iter().flatten();
            let ports = settings.and_then(|settings| settings.ports.as_ref()).into_iter().flatten();
            let published = ports.filter_map(|(_, bindings)| bindings.as_ref()).flatten().filter_map(|binding| {
                let address = binding.host_ip.as_deref()?.parse().ok()?;
                Some(SocketAddr::new(address, binding.host_port.as_deref()?.parse().ok()?))
            });
            let peers = setting(container, "initial-cluster").unwrap_or_default();
            Self {
                name: container.name.as_deref().unwrap_or_default().trim_start_matches('/').to_owned(),
                made_by_us: labels_of(container).is_some_and(labels::are_ours),
                is_up: ContainerState::of(container).is_up(),
                is_from_current_folder: is_from_current_folder(container),
                project: label(COMPOSE_PROJECT),
                networks: networks().filter_map(|(_, endpoint)| endpoint.network_id.clone()).collect(),
                addresses: networks().filter_map(|(_, endpoint)| endpoint.ip_address.as_ref()?.parse().ok()).collect(),
                published: published.collect(),
                peers: peers.split(',').filter_map(|peer| Some(peer.split_once('=')?.1.trim().to_owned())).collect(),
            }
        })
    }

    /// Whether two containers are configured for the same cluster.
    fn belongs_to(&self, other: &Self) -> bool {
        let is_same_project = self.project.is_some() && self.project == other.project;
        let is_near = is_same_project || !self.networks.is_disjoint(&other.networks);
        is_near
            && match (self.peers.is_empty(), other.peers.is_empty()) {
                (false, false) => !self.peers.is_disjoint(&other.peers),
                // Their peers come from discovery or a file, or the configuration lacks them.
                (true, true) => is_same_project || self.stem() == other.stem(),
                _ => false,
            }
    }

    fn is_behind(&self, address: SocketAddr) -> bool {
        let is_published_at = |published: &SocketAddr| {
            let is_ip =
                published.ip() == address.ip() || published.ip().is_unspecified() && is_own_address(address.ip());
            published.port() == address.port() && is_ip
        };
        self.addresses.contains(&address.ip()) || self.published.iter().any(is_published_at)
    }

    /// Returns its name without the number at the end.
    fn stem(&self) -> &str {
        self.name.trim_end_matches(|letter: char| letter.is_ascii_digit())
    }
}

/// Whether a container runs a member of etcd, not a proxy, a client, or a program with etcd in its path.
fn runs_etcd(container: &ContainerInspectResponse) -> bool {
    let arguments = container.args.as_deref().unwrap_or_default();
    let words = container.path.iter().chain(arguments).flat_map(|argument| argument.split_whitespace());
    let is_etcd = |word: &str| matches!(word, "etcd" | "/etcd") || word.ends_with("bin/etcd");
    let is_tool = |word: &str| word.ends_with("etcdctl") || word.ends_with("etcdutl");
    if words.clone().any(|word| matches!(word, "gateway" | "grpc-proxy")) && words.clone().any(|word| word == "start") {
        return false;
    }
    if words.clone().any(is_etcd) {
        return true;
    }
    // Images with a start script of their own are configured by environment variables.
    let is_configured = ["listen-client-urls", "advertise-client-urls", "initial-cluster"];
    !words.clone().any(is_tool) && is_configured.iter().any(|flag| setting(container, flag).is_some())
}

/// Groups containers into clusters, with the members in the order of their names.
fn clusters_of(members: Vec<Member>) -> Vec<Vec<Member>> {
    let mut clusters: Vec<Vec<Member>> = Vec::new();
    for member in members {
        let belongs = |cluster: &Vec<Member>| cluster.iter().any(|other| member.belongs_to(other));
        let (its, others): (Vec<_>, Vec<_>) = clusters.into_iter().partition(belongs);
        clusters = others;
        clusters.push(its.into_iter().flatten().chain([member]).collect());
    }
    for cluster in &mut clusters {
        // Puts etcd10 after etcd9.
        cluster.sort_by(|one, other| (one.name.len(), &one.name).cmp(&(other.name.len(), &other.name)));
    }
    clusters.sort_by(|one, other| one[0].name.cmp(&other[0].name));
    clusters
}

/// Chooses the cluster: the requested one, else the recorder's own, else the current folder's, else the only running one.
/// A single container probably belongs to another program, and is chosen only if containers were requested. Without a
/// choice, the result is the recorder's own names, under which callers also find a single `etcd0`.
fn choose(clusters: Vec<Vec<Member>>, selection: &Selection) -> Result<Naming> {
    let names = |cluster: &[Member]| cluster.iter().map(|member| member.name.clone()).collect::<Vec<_>>();
    let list = |clusters: &[Vec<Member>]| {
        let line = |cluster: &Vec<Member>| {
            let title = cluster[0].project.as_ref().unwrap_or(&cluster[0].name);
            format!("\n  {title}: {}", names(cluster).join(", "))
        };
        clusters.iter().map(line).collect::<String>()
    };
    if let Selection::Behind { addresses, .. } = selection {
        let is_behind = |cluster: &&Vec<Member>| {
            addresses.iter().all(|address| cluster.iter().any(|member| member.is_behind(*address)))
        };
        return clusters.iter().find(is_behind).map(|cluster| naming(names(cluster))).ok_or_else(|| {
            Error::usage("these endpoints do not belong to a single cluster of containers on this machine")
        });
    }
    if let Selection::Named(name) = selection {
        let has_name = |cluster: &&Vec<Member>| {
            cluster.iter().any(|member| member.name == *name || member.project.as_ref() == Some(name))
        };
        let named: Vec<_> = clusters.iter().filter(has_name).collect();
        return match named[..] {
            [cluster] => Ok(naming(names(cluster))),
            [] if clusters.is_empty() => {
                Err(Error::environment(format!("--cluster docker:{name}: no Docker container is running etcd")))
            }
            _ => Err(Error::usage(format!(
                "--cluster docker:{name}: {}; available clusters:{}",
                if named.is_empty() { "there is no such cluster" } else { "the name matches several clusters" },
                list(&clusters)
            ))
            .hint("use the name of a Compose project or container from this list")),
        };
    }
    let own = Naming::etcd();
    if clusters.iter().flatten().any(|member| member.made_by_us && own.index_of(&member.name).is_some()) {
        return Ok(own);
    }
    let mut up: Vec<_> = clusters
        .into_iter()
        .filter(|cluster| cluster.iter().any(|member| member.is_up))
        .filter(|cluster| cluster.len() > 1 || *selection == Selection::Any)
        .collect();
    if up.iter().any(|cluster| cluster[0].is_from_current_folder) {
        up.retain(|cluster| cluster[0].is_from_current_folder);
    }
    match &up[..] {
        [] => Ok(own),
        [cluster] => Ok(naming(names(cluster))),
        several => {
            Err(Error::environment(format!("several etcd clusters are running in containers:{}", list(several)))
                .hint("choose one with --cluster docker:NAME"))
        }
    }
}

/// Uses the recorder's naming pattern where the names follow it, so that missing members are detected.
pub(super) fn naming(names: Vec<String>) -> Naming {
    let own = Naming::etcd();
    let is_own = names.first() == Some(&own.member(0)) && names.iter().all(|name| own.index_of(name).is_some());
    if is_own { own } else { Naming::Listed(names) }
}

impl Engine {
    /// Returns the names of the cluster's containers, or the default names if there is no cluster. Fails when the
    /// choice is ambiguous.
    pub async fn names(&self, selection: &Selection) -> Result<Naming> {
        if let Selection::Pinned(pinned) = selection {
            return Ok(pinned.naming());
        }
        if let Selection::Behind { names, .. } = selection
            && let Some(names) = names.get()
        {
            return Ok(names.clone());
        }
        let mut members = Vec::new();
        for container in self.containers_with(&[]).await?.into_iter().filter(may_be_member) {
            if let Some(id) = container.id
                && let Some(inspected) = self.inspect(&id).await?
            {
                members.extend(Member::of(&inspected));
            }
        }
        let chosen = choose(clusters_of(members), selection)?;
        if let Selection::Behind { names, .. } = selection {
            names.get_or_init(|| chosen.clone());
        }
        Ok(chosen)
    }
}

/// Whether a container may run etcd and is inspected: its command, image or name contains etcd.
fn may_be_member(container: &ContainerSummary) -> bool {
    let role = container.labels.as_ref().and_then(|its| its.get(labels::ROLE));
    let texts = container.command.iter().chain(&container.image).chain(container.names.iter().flatten());
    role.is_none_or(|role| role == "member") && texts.into_iter().any(|text| text.contains("etcd"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(name: &str, project: &str, peers: &[&str]) -> Member {
        Member {
            name: name.into(),
            is_up: true,
            project: (!project.is_empty()).then(|| project.into()),
            networks: [format!("{project}-network")].into(),
            peers: peers.iter().map(|peer| format!("http://{peer}:2380")).collect(),
            ..Member::default()
        }
    }

    fn chosen(members: &[Member], asked: Option<Option<&str>>) -> std::result::Result<String, String> {
        let selection = match asked {
            None => Selection::Automatic,
            Some(None) => Selection::Any,
            Some(Some(name)) => Selection::Named(name.to_owned()),
        };
        choose(clusters_of(members.to_vec()), &selection)
            .map(|naming| naming.to_string())
            .map_err(|error| error.to_string())
    }

    #[test]
    fn members_are_found_by_what_they_are_told_to_find() {
        let all = ["a", "b", "c"];
        let infra = ["infra2", "infra0", "infra1"].map(|name| member(name, "", &all));
        assert_eq!(chosen(&infra, None).unwrap(), "infra0, infra1, infra2");
        let compose = ["p-etcd10-1", "p-etcd9-1", "p-etcd8-1"].map(|name| member(name, "p", &all));
        assert_eq!(chosen(&compose, None).unwrap(), "p-etcd8-1, p-etcd9-1, p-etcd10-1");
        // Without configured peers, the Compose project or the names decide.
        let lone = ["etcd0", "etcd1"].map(|name| member(name, "p", &[]));
        assert_eq!(chosen(&lone, None).unwrap(), "etcd0, etcd1, ...");
        let numbered_from_1 = ["etcd1", "etcd2", "etcd3"].map(|name| member(name, "p", &all));
        assert_eq!(chosen(&numbered_from_1, None).unwrap(), "etcd1, etcd2, etcd3");
        let added = [&infra[..], &[member("late", "", &["a", "b", "c", "d"])]].concat();
        assert_eq!(chosen(&added, None).unwrap(), "late, infra0, infra1, infra2");
    }

    #[test]
    fn of_several_clusters_one_is_chosen_by_name() {
        let of = |project: &str| ["a", "b"].map(|name| member(&format!("{project}-{name}"), project, &["a", "b"]));
        let both = [of("blue"), of("green")].concat();
        let several = chosen(&both, None).unwrap_err();
        assert!(several.contains("blue: blue-a, blue-b") && several.contains("--cluster docker:NAME"), "{several}");
        assert_eq!(chosen(&both, Some(Some("green"))).unwrap(), "green-a, green-b");
        assert_eq!(chosen(&both, Some(Some("blue-b"))).unwrap(), "blue-a, blue-b");
        assert!(chosen(&both, Some(Some("red"))).unwrap_err().contains("there is no such cluster"));
        let here =
            both.iter().cloned().map(|one| Member { is_from_current_folder: one.name.starts_with("green"), ..one });
        assert_eq!(chosen(&here.collect::<Vec<_>>(), None).unwrap(), "green-a, green-b");
        let own = Member { made_by_us: true, ..member("etcd0", "", &["x"]) };
        assert_eq!(chosen(&[&both[..], &[own]].concat(), None).unwrap(), "etcd0, etcd1, ...", "ours comes first");
        let stopped = both.iter().cloned().map(|one| Member { is_up: one.project.as_deref() == Some("blue"), ..one });
        assert_eq!(chosen(&stopped.collect::<Vec<_>>(), None).unwrap(), "blue-a, blue-b");
    }

    #[test]
    fn a_cluster_is_found_behind_its_addresses() {
        let published = |number: u16| ("0.0.0.0".parse::<IpAddr>().unwrap(), 2378 + number).into();
        let members = [1, 2, 3].map(|number| Member {
            published: vec![published(number)],
            addresses: [IpAddr::from([172, 18, 0, number as u8])].into(),
            ..member(&format!("store{number}"), "p", &["x"])
        });
        let behind = |addresses: [&str; 2]| {
            let selection = Selection::behind(addresses.map(|address| address.parse().unwrap()).into());
            choose(clusters_of(members.to_vec()), &selection).map(|naming| naming.to_string())
        };
        assert_eq!(behind(["127.0.0.1:2379", "172.18.0.3:2379"]).unwrap(), "store1, store2, store3");
        assert!(behind(["127.0.0.1:2379", "127.0.0.1:9999"]).is_err());
    }

    #[test]
    fn a_single_container_is_taken_on_request_only() {
        let store = [member("some-app-etcd", "app", &["x"])];
        assert_eq!(chosen(&store, None).unwrap(), "etcd0, etcd1, ...");
        assert_eq!(chosen(&store, Some(None)).unwrap(), "some-app-etcd");
    }

    #[test]
    fn what_only_has_etcd_in_a_path_is_no_member() {
        let runs = |path: &str, arguments: &[&str], variables: &[&str]| {
            let owned = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
            runs_etcd(&ContainerInspectResponse {
                path: Some(path.into()),
                args: Some(owned(arguments)),
                config: Some(bollard::models::ContainerConfig { env: Some(owned(variables)), ..Default::default() }),
                ..Default::default()
            })
        };
        assert!(runs("etcd", &["--name=a"], &[]) && runs("/bin/sh", &["-c", "exec /usr/local/bin/etcd"], &[]));
        assert!(runs("/entrypoint.sh", &["/run.sh"], &["ETCD_ADVERTISE_CLIENT_URLS=http://a:2379"]));
        assert!(!runs("etcd", &["gateway", "start"], &[]) && !runs("/bin/sh", &["-c", "etcd grpc-proxy start"], &[]));
        assert!(runs("etcd", &["--name", "gateway"], &[]));
        assert!(!runs("tar", &["-c", "/var/lib/etcd"], &[]));
        assert!(!runs("etcdctl", &["endpoint", "health"], &["ETCD_ADVERTISE_CLIENT_URLS=http://a:2379"]));
    }
}
