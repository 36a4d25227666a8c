//! Chooses the cluster to test: a running one, a new one, or an external one.

use std::net::SocketAddr;

use recorder_cluster::access::Access;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::discovery::member_status::{ClusterStatus, MemberStatusRow};
use recorder_cluster::discovery::query::count_voters;
use recorder_cluster::discovery::survey::Survey;
use recorder_cluster::transport::addresses::{self, Endpoint};
use recorder_system::address::Address;
use recorder_system::error::{Error, Result};
use recorder_system::etcd_version;
use run_folder::DEFAULT_RESULTS_DIR;
use run_folder::spec::Backend;
use serde::Serialize;

use crate::cli::ClusterKind;
use crate::cli::cluster_test::{TestCommand, parse_node_count};
use crate::cli::conditions::ConditionOptions;
use crate::cli::up::{UpCommand, UpKind};
use crate::cli::values::Nodes;
use crate::commands::up;
use crate::resolve::{self, Purpose};
use crate::ui::terminal;

/// Label of a cluster that a test starts, by which `--cleanup` recognises it.
pub(super) const SESSION: &str = "test";

/// The cluster, and how to reach it.
pub(super) struct TestedCluster {
    pub(super) backend: Backend,
    pub(super) nodes: Vec<Node>,
    /// How the members are spoken to.
    pub(super) access: Access,
    /// The backend that can kill and restart its members; `None` for an external cluster.
    pub(super) kept: Option<ClusterKind>,
    /// Whether a recorder started it.
    pub(super) is_ours: bool,
    /// Whether this test started it.
    pub(super) is_new: bool,
    pub(super) reach: Reach,
}

/// Which members the nodes lead to.
#[derive(Debug, Clone)]
pub(super) enum Reach {
    /// Each leads to one member, and none is known to be missing.
    All,
    /// They are fewer than this number of voting members.
    Subset(usize),
    /// This endpoint is a load balancer or a proxy that hides the members.
    Hidden(String),
}

impl Reach {
    fn from_survey(survey: &Survey) -> Self {
        let voters = count_voters(survey.answers());
        let hiding = survey.responses.iter().find(|(endpoint, _)| endpoint.is_shared() || endpoint.is_grpc_proxy);
        match (hiding, voters) {
            (Some((endpoint, _)), _) => Self::Hidden(endpoint.name.clone()),
            (None, Some(voters)) if voters > survey.responses.len() => Self::Subset(voters),
            (None, _) => Self::All,
        }
    }
}

/// A member. Two fields are part of the report.
#[derive(Debug, Clone, Serialize)]
pub(super) struct Node {
    pub(super) name: String,
    /// Its address for users.
    pub(super) endpoint: Option<String>,
    /// Its address for this process.
    #[serde(skip)]
    pub(super) address: Option<Address>,
    /// Why it is not healthy, as far as the backend reports it.
    #[serde(skip)]
    pub(super) problem: Option<String>,
}

impl TestedCluster {
    /// Finds or starts the cluster. Must be called while the process has a single thread.
    pub(super) fn find(typed: &TestCommand, credentials: &Credentials) -> Result<Self> {
        let asked = nodes_asked(typed.nodes, std::env::var("NODES").ok())?;
        let check_count = |count: usize, problem: Error| match asked {
            Some((nodes, by)) if usize::from(nodes) != count => {
                Err(Error::usage(problem).map_message(|message| format!("{by} is {nodes}, but {message}")))
            }
            _ => Ok(()),
        };
        let mut kind = typed.cluster.clone().unwrap_or(ClusterKind::Auto);
        if let Some(text) = &typed.endpoints {
            let endpoints = addresses::parse(text)?;
            // Members can be killed only through their backend, so the containers behind these addresses are used if
            // they exist.
            let selection = if typed.kill_member { resolve::select_containers_behind(&endpoints)? } else { None };
            let Some(selection) = selection else {
                let (survey, access) = resolve::survey(endpoints, credentials)?;
                survey.notes.iter().for_each(|note| terminal::line(format_args!("warning: {note}")));
                let count = survey.responses.len();
                check_count(
                    count,
                    Error::new(format!("--endpoints lists {count}"))
                        .hint("list every member in --endpoints, or omit the member count"),
                )?;
                let nodes = survey.endpoints().into_iter().map(|endpoint| Node::external(endpoint, &access)).collect();
                let reach = Reach::from_survey(&survey);
                return Ok(Self {
                    backend: Backend::Endpoints,
                    nodes,
                    access,
                    kept: None,
                    is_ours: false,
                    is_new: false,
                    reach,
                });
            };
            kind = ClusterKind::Docker(selection);
        }
        let Some(status) = up::status_for_load(&kind, Purpose::Test, credentials)? else {
            return Self::bring_up(typed, asked.map_or(Nodes::default().0, |(count, _)| count), credentials);
        };
        if typed.once {
            return Err(Error::usage(format!(
                "--once needs a new cluster, but one is already running: {}",
                status.about
            ))
            .hint("omit --once to test the running cluster")
            .hint(up::new_cluster_hint(&status)));
        }
        let count = status.members.len();
        let problem = Error::new(format!("the size of the running cluster is {count}"))
            .hint("omit the member count")
            .hint(up::new_cluster_hint(&status));
        check_count(count, problem)?;
        terminal::line(format_args!("testing the running cluster (it will be left running): {}", status.about));
        for option in typed.etcd.typed().chain(typed.dir.as_ref().map(|_| "--dir")) {
            terminal::line(format_args!("warning: ignoring {option}, which only applies to a new cluster"));
        }
        Self::running(&kind, status, credentials)
    }

    fn bring_up(typed: &TestCommand, nodes: u8, credentials: &Credentials) -> Result<Self> {
        let kind = typed.cluster.as_ref().unwrap_or(&ClusterKind::Sandbox);
        let up = UpCommand {
            nodes,
            cluster: if kind.is_docker() { UpKind::Docker } else { UpKind::Sandbox },
            etcd: typed.etcd.clone(),
            dir: typed.dir.clone().unwrap_or_else(|| DEFAULT_RESULTS_DIR.into()),
            data_dir: None,
            conditions: ConditionOptions::default(),
        };
        up::bring_up(&up, SESSION, credentials)?;
        let found = up::status(kind, credentials).and_then(|status| {
            let status = status.ok_or_else(|| {
                Error::run("the cluster exited immediately after starting")
                    .hint("run `recorder doctor` to check this machine")
            })?;
            terminal::line(&status.about);
            Ok(Self { is_new: true, ..Self::running(kind, status, credentials)? })
        });
        if found.is_err() && typed.once {
            remove(kind)?;
        }
        found
    }

    fn running(kind: &ClusterKind, status: ClusterStatus, credentials: &Credentials) -> Result<Self> {
        for row in &status.members {
            row.version.iter().try_for_each(|version| etcd_version::check_member(&row.member, version))?;
        }
        let kind = kind.pinned_to(status.backend);
        let is_ours = kind == ClusterKind::Sandbox || up::containers::are_made_by_recorder(&kind.selection())?;
        let access = up::access(&kind, &status, credentials)?;
        let nodes = status.members.into_iter().map(|row| Node::running(row, &access)).collect();
        Ok(Self { backend: status.backend, nodes, access, kept: Some(kind), is_ours, is_new: false, reach: Reach::All })
    }
}

impl Node {
    fn external(Endpoint { name, address, .. }: Endpoint, access: &Access) -> Self {
        Self { endpoint: Some(access.url(&name, address)), name, address: Some(address), problem: None }
    }

    fn running(row: MemberStatusRow, access: &Access) -> Self {
        let address = row.reachable_at();
        let endpoint = address.map(|address| access.url(as_typed(address), address.into()));
        Self {
            name: row.member,
            endpoint,
            address: address.map(Address::Tcp),
            problem: row.problem.map(|problem| problem.to_string()),
        }
    }
}

/// Removes the cluster that a test started, and no other.
pub(super) fn remove(cluster: &ClusterKind) -> Result<()> {
    if !up::take_down(cluster, SESSION)? {
        terminal::line("no cluster that a test started is running; `recorder down` stops one from `recorder up`");
    }
    Ok(())
}

/// Returns the requested number of members, and the option or variable that requests it. An empty variable counts as
/// unset.
fn nodes_asked(typed: Option<u8>, variable: Option<String>) -> Result<Option<(u8, &'static str)>> {
    if let Some(count) = typed {
        return Ok(Some((count, "--nodes")));
    }
    let Some(text) = variable.filter(|text| !text.is_empty()) else { return Ok(None) };
    match parse_node_count(&text) {
        Some(count) => Ok(Some((count, "$NODES"))),
        None => {
            Err(Error::usage(format!("invalid $NODES value {text:?}")).hint("set it to 1, 2, 3, 5 or 7, or unset it"))
        }
    }
}

/// Formats an address as users type it.
fn as_typed(address: SocketAddr) -> String {
    if address.ip().is_loopback() && address.is_ipv4() {
        return format!("localhost:{}", address.port());
    }
    address.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_is_called_localhost() {
        assert_eq!(as_typed("127.0.0.1:2379".parse().unwrap()), "localhost:2379");
        assert_eq!(as_typed("172.18.0.2:2379".parse().unwrap()), "172.18.0.2:2379");
        assert_eq!(as_typed("[::1]:2379".parse().unwrap()), "[::1]:2379");
    }

    #[test]
    fn the_flag_comes_before_the_variable() {
        let asked = |typed, variable: Option<&str>| nodes_asked(typed, variable.map(str::to_owned));
        assert_eq!(asked(None, None).unwrap(), None);
        assert_eq!(asked(None, Some("")).unwrap(), None);
        assert_eq!(asked(None, Some("5")).unwrap(), Some((5, "$NODES")));
        assert_eq!(asked(Some(7), Some("nonsense")).unwrap(), Some((7, "--nodes")));
        for wrong in ["4", "0", "three", "3 ", "-3"] {
            let message = asked(None, Some(wrong)).unwrap_err().to_string();
            assert!(message.contains("$NODES") && message.contains(wrong), "{message}");
        }
    }
}
