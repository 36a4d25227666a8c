//! Chooses the cluster for a command.
//!
//! [`cluster`] does the I/O: it asks the Docker engine, the endpoints and, where `policy` requires it, the user.
//! [`ResolvedCluster::fit`] then adapts runs to the result, and [`requirements`] checks what they need of this machine.

mod capabilities;
mod congestion_control;
mod consent;
mod containers;
mod external;
mod fit;
mod ignored;
pub(crate) mod in_use;
mod keys;
pub(crate) mod machine;
mod policy;
pub(crate) mod requirements;
mod roles;
pub(crate) mod sandbox;

use std::path::Path;

use itertools::Itertools;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::etcd::installed;
use recorder_cluster::transport::addresses;
use recorder_system::error::{Error, Result};
use recorder_system::runtime;
use run_folder::spec::{Backend, EtcdSpec, is_version};
use run_folder::{RunSpec, manifest};

pub(crate) use self::containers::select_containers_behind;
use self::containers::{ContainerCluster, Search};
use self::external::ExternalCluster;
pub(crate) use self::external::survey;
pub(crate) use self::fit::KEY_PREFIX;
pub(crate) use self::policy::Purpose;
use crate::cli::values::Nodes;
use crate::cli::{ClusterKind, Places};
use crate::plan::{self, conditions};
use crate::ui::prompt::Prompt;
use crate::ui::terminal;

/// A command's request for a cluster.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Request<'a> {
    /// The options that choose the cluster.
    pub places: &'a Places,
    /// What the cluster is for.
    pub purpose: Purpose,
    /// Whether the user gave the number of members.
    pub sets_nodes: bool,
    /// Whether nothing will be recorded, so that the user need not be asked.
    pub is_dry_run: bool,
    /// Whether a preset or an earlier run sets the number of clients, instead of the user.
    pub inherits_load: bool,
}

impl<'a> Request<'a> {
    /// Returns a request for a cluster of any size.
    pub(crate) fn new(places: &'a Places, purpose: Purpose) -> Self {
        Self { places, purpose, sets_nodes: false, is_dry_run: false, inherits_load: false }
    }
}

/// The cluster that a command's runs use.
#[derive(Debug)]
pub(crate) struct ResolvedCluster {
    location: Location,
    /// Whether `--endpoints` names the members, which may still be containers.
    has_endpoints: bool,
    /// What the options ask of etcd in every run.
    etcd: EtcdSpec,
    /// Whether they name the etcd of all members.
    names_etcd: bool,
}

impl ResolvedCluster {
    /// Returns the places with which every run finds this cluster, and never another one that took its place.
    pub(crate) fn pin(&self, places: &Places) -> Places {
        Places { containers: self.containers().map(|cluster| cluster.pinned.clone()), ..places.clone() }
    }

    /// Says how this cluster differs from the containers of an earlier run, if that run had any.
    pub(crate) fn describe_change(&self, earlier: &manifest::Cluster) -> Option<String> {
        containers::describe_change(earlier, self.containers().and_then(|cluster| cluster.setup.as_ref()))
    }

    fn containers(&self) -> Option<&ContainerCluster> {
        match &self.location {
            Location::Containers(cluster) => Some(cluster),
            _ => None,
        }
    }

    /// Returns the kind of cluster.
    pub(crate) fn backend(&self) -> Backend {
        match self.location {
            Location::Sandbox => Backend::Sandbox,
            Location::Containers(_) => Backend::Docker,
            Location::Hosts(_) => Backend::Hosts,
            Location::Endpoints(_) => Backend::Endpoints,
        }
    }
}

/// Where the members run.
#[derive(Debug)]
enum Location {
    Sandbox,
    Containers(ContainerCluster),
    /// One on each of this many hosts.
    Hosts(u8),
    Endpoints(Box<ExternalCluster>),
}

impl Location {
    /// Returns the members' names if they are already running.
    fn running_members(&self) -> Option<Vec<String>> {
        match self {
            Self::Sandbox | Self::Hosts(_) => None,
            Self::Containers(cluster) => cluster.members.clone(),
            Self::Endpoints(cluster) => {
                Some(cluster.members.endpoints.iter().map(|endpoint| endpoint.name.clone()).collect())
            }
        }
    }

    /// Returns the number of members, unless each run chooses it.
    fn size(&self) -> Option<u8> {
        match self {
            Self::Hosts(count) => Some(*count),
            _ => self.running_members().map(|members| members.len() as u8),
        }
    }
}

/// Finds the cluster for these runs. It may fork, so the process must have a single thread.
pub(crate) fn cluster(request: &Request<'_>, specs: &[&RunSpec]) -> Result<ResolvedCluster> {
    let places = &conditions::places(request.places, specs.iter().map(|spec| &spec.cluster))?;
    let cluster = match &places.endpoints {
        Some(endpoints) => ResolvedCluster {
            location: locate_endpoints(endpoints, places, specs.iter().any(|spec| spec.has_fault()))?,
            has_endpoints: true,
            etcd: EtcdSpec::default(),
            names_etcd: false,
        },
        None => {
            let etcd = plan::etcd::spec(&places.etcd.clone().with_environment())?;
            with_etcd(locate(&Request { places, ..*request })?, etcd, places)
        }
    };
    congestion_control::check(request, &cluster.location, specs)?;
    if let Some(endpoints) = &places.endpoints
        && specs.iter().any(|spec| in_use::is_unlimited(&spec.workload, request.inherits_load))
    {
        let is_reproduced = request.purpose == Purpose::Reproduce;
        in_use::refuse_unlimited_load(endpoints, &places.credentials).map_err(|error| {
            error.hints(is_reproduced.then_some("`recorder reproduce` has neither option, so use `recorder run`"))
        })?;
    }
    // An error would break scripts that pass the default.
    if let Some(size) = cluster.location.size().filter(|size| Nodes(*size) != Nodes::default())
        && request.sets_nodes
        && fit::asks_for_default_size(specs.iter().copied())
    {
        let requested = Nodes::default().0;
        terminal::line(format_args!(
            "warning: using the cluster's size of {size} instead of the requested {requested} members"
        ));
    }
    Ok(cluster)
}

/// Returns whether a command may use the running containers, which no option has chosen. Fails if they have other
/// clients that it would hurt. It may fork, so the process must have a single thread.
pub(crate) fn may_use_running_containers(purpose: Purpose, credentials: &Credentials) -> Result<bool> {
    let is_allowed = consent::allows_containers(purpose, Prompt::open())?;
    if is_allowed && policy::requires_idle(purpose) {
        runtime()?.block_on(containers::refuse_if_in_use(credentials))?;
    }
    Ok(is_allowed)
}

fn locate(request: &Request<'_>) -> Result<Location> {
    let Request { places, purpose, is_dry_run, .. } = *request;
    if !places.hosts.is_empty() {
        return count_hosts(&places.hosts).map(Location::Hosts);
    }
    let search = match places.cluster {
        ClusterKind::Docker(_) => Search { is_optional: false, requires_idle: false },
        ClusterKind::Auto if consent::allows_containers(purpose, Prompt::open().filter(|_| !is_dry_run))? => {
            Search { is_optional: purpose != Purpose::Reproduce, requires_idle: policy::requires_idle(purpose) }
        }
        ClusterKind::Auto | ClusterKind::Sandbox => return Ok(Location::Sandbox),
    };
    Ok(containers::find(places, search)?.map_or(Location::Sandbox, Location::Containers))
}

/// Finds the cluster at `--endpoints`. Containers behind them are prepared only if a run has a fault.
fn locate_endpoints(endpoints: &str, places: &Places, has_faults: bool) -> Result<Location> {
    let kind = (places.cluster != ClusterKind::Auto).then_some("--cluster");
    if let Some(option) = kind.into_iter().chain(places.etcd.typed()).next() {
        return Err(Error::usage(format!(
            "{option} only applies to new clusters, so it cannot be used with --endpoints"
        ))
        .hint("use only one of them"));
    }
    if has_faults && let Some(cluster) = containers::find_behind(&addresses::parse(endpoints)?, places)? {
        return Ok(Location::Containers(cluster));
    }
    let cluster = external::find(places)?;
    for note in &cluster.members.notes {
        terminal::line(format_args!("warning: {note}"));
    }
    Ok(Location::Endpoints(Box::new(cluster)))
}

fn count_hosts(hosts: &[String]) -> Result<u8> {
    if let Some(host) = hosts.iter().duplicates().next() {
        return Err(
            Error::usage(format!("--hosts: {host} is listed twice")).hint("use a separate host for each member")
        );
    }
    if hosts.len() == 2 {
        terminal::line("warning: a two-member cluster loses quorum if either member fails; use 3 hosts");
    }
    u8::try_from(hosts.len()).ok().filter(|count| Nodes::RANGE.contains(count)).ok_or_else(|| {
        Error::usage(format!("--hosts lists {} hosts, but at most {} are supported", hosts.len(), Nodes::RANGE.end()))
    })
}

/// Returns the cluster with what the options ask of etcd, in the form that its location needs.
fn with_etcd(location: Location, mut etcd: EtcdSpec, places: &Places) -> ResolvedCluster {
    let program = places.etcd.program.as_ref().and_then(|_| plan::etcd::program_of_all(&places.etcd));
    match (&location, program.as_deref().and_then(Path::to_str)) {
        // In containers, a version stands for an image.
        (Location::Containers(_), Some(version)) if is_version(version) => {
            etcd.set_program(None, version);
        }
        (Location::Containers(_), Some(program)) => terminal::line(format_args!(
            "warning: ignoring --etcd {program}, because containers run the etcd in their image; use --image to \
             change it"
        )),
        (Location::Containers(_), None) => {}
        _ => resolve_versions(&mut etcd),
    }
    ResolvedCluster { location, has_endpoints: false, etcd, names_etcd: program.is_some() }
}

/// Replaces versions by the exact ones that are installed. Those that are missing are reported by the check of the programs.
fn resolve_versions(etcd: &mut EtcdSpec) {
    for program in etcd.programs_mut().filter(|program| is_version(program)) {
        if let Ok(found) = installed::newest_of(program) {
            *program = found.version;
        }
    }
}
