//! Adapts the specs of runs to their cluster, and refuses what it does not support.

use itertools::Itertools;
use nix::unistd::geteuid;
use recorder_cluster::cluster::containers;
use recorder_cluster::etcd::{installed, member_name};
use recorder_faults::faults::Mechanism;
use recorder_system::error::{Error, Result};
use run_folder::RunSpec;
use run_folder::in_words::counted;
use run_folder::spec::{
    Attachment, Backend, ClientPlace, ClusterSpec, CongestionControl, Effect, FaultSpec, Maintenance, Pacing, Peer,
    Target, WorkloadSpec,
};

use super::{Location, ResolvedCluster, capabilities, keys, resolve_versions, roles, sandbox};
use crate::cli::values::{Nodes, members_hint};
use crate::plan::small_clusters::{self, check_partners};
use crate::plan::{self, value_size};
use crate::ui::terminal;

/// Key prefix of runs that may share a cluster with other clients, and of nothing else, so that the next run removes the
/// keys of one that was killed.
pub(crate) const KEY_PREFIX: &str = "laggard/run/";

impl ResolvedCluster {
    /// Adapts the specs to this cluster. All get the same location of the clients, so that they can be compared.
    pub(crate) fn fit<'a>(&self, specs: impl IntoIterator<Item = &'a mut RunSpec>) -> Result<()> {
        let mut specs: Vec<_> = specs.into_iter().collect();
        if matches!(self.location, Location::Sandbox) {
            sandbox::fit_runs(&mut specs)?;
        }
        self.fit_keeping_network(specs)
    }

    /// As [`Self::fit`], but never moves a sandbox to loopback ports.
    pub(crate) fn fit_keeping_network(&self, specs: Vec<&mut RunSpec>) -> Result<()> {
        let size = self.location.size().filter(|_| asks_for_default_size(specs.iter().map(|spec| &**spec)));
        let needs = ClientNeeds {
            queue: specs.iter().flat_map(|spec| spec.faults()).any(|fault| fault.mechanism == Some(Mechanism::Queue)),
            // Only root can start programs in the network of a container.
            host: !geteuid().is_root() && specs.iter().any(|spec| spec.workload.app.is_some()),
        };
        if let Location::Endpoints(external) = &self.location
            && let Some(error) = &external.process_error
            && specs.iter().any(|spec| spec.has_fault())
        {
            return Err(Error::environment(error.clone()));
        }
        let mut notes = Vec::new();
        for spec in specs {
            if self.outlives_runs() || spec.workload.app.is_some() {
                use_own_keys(&mut spec.workload);
            }
            spec.cluster.nodes = size.unwrap_or(spec.cluster.nodes);
            self.fit_cluster(&mut spec.cluster)?;
            let defaults = std::mem::take(&mut spec.workload.defaults);
            notes.extend(keys::fit(spec, defaults, self.is_exclusive())?);
            if defaults.concurrency {
                self.fit_concurrency(&mut spec.workload);
            }
            if matches!(self.location, Location::Sandbox) {
                spec.fault.iter_mut().chain(&mut spec.also).try_for_each(resolve_upgrade)?;
            }
            spec.workload.client_at = self.place_clients(&spec.workload.client_at, needs)?;
            roles::fit(spec, &self.location.running_members().unwrap_or_default())?;
            self.check_faults(spec)?;
        }
        notes.iter().unique().for_each(terminal::line);
        Ok(())
    }

    fn outlives_runs(&self) -> bool {
        self.location.running_members().is_some()
    }

    /// Whether the cluster is the recorder's and is not used as an external one, so that no other user needs protection.
    pub(crate) fn is_exclusive(&self) -> bool {
        self.is_own() && !self.has_endpoints
    }

    /// Whether the recorder starts the members, or has started them.
    fn is_own(&self) -> bool {
        match &self.location {
            Location::Sandbox | Location::Hosts(_) => true,
            Location::Containers(containers) => containers.is_own,
            Location::Endpoints(_) => false,
        }
    }

    /// Raises an open loop's default limit, so that requests to a slow member do not hold back the others.
    fn fit_concurrency(&self, workload: &mut WorkloadSpec) {
        if workload.pacing != Pacing::Closed && self.is_exclusive() {
            workload.concurrency = plan::OWN_OPEN_CONCURRENCY;
        }
        let bytes = value_size::mean_request_bytes(workload);
        workload.concurrency = value_size::cap_default_concurrency(bytes, workload.concurrency);
    }

    fn fit_cluster(&self, cluster: &mut ClusterSpec) -> Result<()> {
        cluster.backend = self.backend();
        cluster.congestion_control.get_or_insert(if self.is_own() {
            CongestionControl::default()
        } else {
            CongestionControl::Host
        });
        self.check_size(cluster.nodes)?;
        if cluster.backend != Backend::Endpoints {
            self.fit_etcd(cluster)?;
            plan::conditions::check_election_timeout(cluster)?;
        } else if !cluster.etcd.is_empty() {
            return Err(Error::usage("cannot change the etcd version or flags of an external cluster")
                .hint("remove --etcd-flag, --tls, --users and the plan's [[etcd]] blocks, or remove --endpoints"));
        }
        Ok(())
    }

    fn check_size(&self, nodes: u8) -> Result<()> {
        let Some(size) = self.location.size().filter(|size| *size != nodes) else { return Ok(()) };
        match &self.location {
            Location::Hosts(_) => Err(Error::usage(format!(
                "--hosts lists {}, but the run has {}",
                counted(size, "host"),
                counted(nodes, "member")
            ))
            .hint("list one host per member")),
            Location::Endpoints(_) => {
                Err(Error::usage(format!("--nodes does not match the number of members in --endpoints ({size})"))
                    .hint("remove --nodes (or `nodes` in the plan)"))
            }
            Location::Sandbox | Location::Containers(_) => containers::check_size(size.into(), nodes),
        }
    }

    /// Adds what the options ask of etcd, and replaces versions by the exact ones that are installed.
    fn fit_etcd(&self, cluster: &mut ClusterSpec) -> Result<()> {
        if cluster.backend != Backend::Docker {
            resolve_versions(&mut cluster.etcd);
            if self.names_etcd && cluster.etcd.program("all").is_some() {
                return Err(set_twice("--etcd"));
            }
        }
        cluster.etcd.add(&self.etcd).map_err(|name| match name.as_str() {
            "etcd" => set_twice("--etcd"),
            flag => set_twice(&format!("--etcd-flag {flag}")),
        })?;
        plan::etcd::check_members(&cluster.etcd, cluster.nodes)?;
        if self.location.running_members().is_some() && !cluster.etcd.is_empty() {
            return Err(Error::usage("cannot change the etcd version or flags of containers that are already running")
                .hint("use --cluster sandbox, or remove --etcd, --etcd-flag and any [[etcd]] blocks in the plan"));
        }
        Ok(())
    }

    /// Returns where the clients run.
    fn place_clients(&self, requested: &ClientPlace, needs: ClientNeeds) -> Result<ClientPlace> {
        use ClientPlace::{Auto, Host, Own};
        match (&self.location, requested) {
            (Location::Sandbox, Auto) => Ok(Own),
            (Location::Sandbox, Host) => {
                Err(Error::usage("--client-at host: a sandbox cluster is not reachable from the host network")
                    .hint("remove --client-at, set it to a member name, or use --cluster docker"))
            }
            // The queue shaper cannot be placed between the host and a container.
            (Location::Containers(cluster), Auto)
                if !needs.host
                    && (needs.queue || cluster.is_rootless || !cluster.mechanisms.contains(&Mechanism::Netem)) =>
            {
                Ok(Own)
            }
            (_, Auto | Host) => Ok(Host),
            (Location::Containers(_), _) if needs.host => {
                Err(Error::usage("--client-at: running --app in a container's network requires root")
                    .hint("use --client-at host"))
            }
            (Location::Sandbox | Location::Containers(_), _) => Ok(requested.clone()),
            (Location::Hosts(_), _) => Err(Error::usage(
                "--client-at: with --hosts, the clients of all runs must be on the same host",
            )
            .hint(
                "set --client-at to a host name (in a plan, under [run]), or remove it to run the clients on this host",
            )),
            (Location::Endpoints(_), _) => {
                Err(Error::usage("--client-at cannot be used with --endpoints: the clients always run on this host")
                    .hint("remove --client-at"))
            }
        }
    }

    /// Refuses the faults that are impossible because the members are external processes.
    pub(crate) fn check_external_faults(&self, spec: &RunSpec) -> Result<()> {
        let Location::Endpoints(cluster) = &self.location else { return Ok(()) };
        spec.faults().try_for_each(|fault| capabilities::check_at_endpoints(fault, cluster))
    }

    fn check_faults(&self, spec: &RunSpec) -> Result<()> {
        let running = self.location.running_members();
        if self.location.size().is_none() {
            small_clusters::check(spec)?;
        }
        // The plan has checked the names in a sandbox.
        if matches!(self.location, Location::Sandbox) {
            return Ok(());
        }
        check_names(spec, &running.unwrap_or_else(|| (0..spec.cluster.nodes).map(member_name).collect()))?;
        for fault in spec.faults() {
            match &self.location {
                Location::Hosts(_) => capabilities::check_on_hosts(fault)?,
                Location::Endpoints(cluster) => capabilities::check_at_endpoints(fault, cluster)?,
                Location::Sandbox | Location::Containers(_) => {}
            }
            check_partners(fault, spec.cluster.nodes)?;
            if let Location::Containers(cluster) = &self.location {
                capabilities::check_in_containers(fault, cluster, &spec.workload.client_at)?;
            }
        }
        Ok(())
    }
}

/// What any of a command's runs needs of the clients' location.
#[derive(Debug, Clone, Copy)]
struct ClientNeeds {
    queue: bool,
    host: bool,
}

/// Whether a running cluster may have any size for these runs: they neither ask for a special one, nor compare sizes.
pub(super) fn asks_for_default_size<'a>(specs: impl IntoIterator<Item = &'a RunSpec>) -> bool {
    specs.into_iter().all(|spec| Nodes(spec.cluster.nodes) == Nodes::default())
}

fn use_own_keys(workload: &mut WorkloadSpec) {
    let digits = (workload.keys - 1).max(1).ilog10() + 1;
    KEY_PREFIX.clone_into(&mut workload.key_prefix);
    workload.key_bytes = workload.key_bytes.max(KEY_PREFIX.len() as u32 + digits);
}

fn set_twice(option: &str) -> Error {
    Error::usage(format!("{option} conflicts with a value that the run or plan already sets"))
        .hint("set it in only one place")
}

/// Replaces the version of an upgrade by the exact one. Fails if it is not installed.
fn resolve_upgrade(fault: &mut FaultSpec) -> Result<()> {
    if let Effect::Maintain { task: Maintenance::Upgrade { to } } = &mut fault.effect {
        let version = installed::newest_of(&to.to_string())?.version;
        *to = version.parse().map_err(|problem| Error::environment(format!("--do upgrade: {problem}")))?;
    }
    Ok(())
}

/// Refuses names of members that do not exist.
fn check_names(spec: &RunSpec, members: &[String]) -> Result<()> {
    let mut named = Vec::new();
    for fault in spec.faults() {
        if let Target::Member(name) = &fault.target {
            named.push(("--target", name));
        }
        if let Some(Peer::Member(name)) = &fault.peer {
            named.push(("--peer", name));
        }
    }
    if let Attachment::Member(name) = &spec.workload.attachment {
        named.push(("--attach", name));
    }
    if let ClientPlace::Member(name) = &spec.workload.client_at {
        named.push(("--client-at", name));
    }
    match named.into_iter().find(|(_, name)| !members.contains(name)) {
        Some((option, name)) => {
            Err(Error::usage(format!("{option}: unknown member {name:?}")).hint(members_hint(option, members)))
        }
        None => Ok(()),
    }
}
