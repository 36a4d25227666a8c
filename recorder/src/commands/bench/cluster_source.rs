//! Chooses the cluster for a benchmark: the one at the given endpoints, a running one, or a new one.
//!
//! A running cluster is measured at its addresses, without agents: nothing in it is changed, and a member that dies is
//! a result instead of an error.

use std::net::SocketAddr;

use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::cluster::endpoints;
use recorder_cluster::discovery::member_status::{ClusterStatus, MemberStatusRow, Role};
use recorder_cluster::transport::addresses::{self, Endpoint};
use recorder_engine::run::source::RunningMembers;
use recorder_faults::sandbox::ParentDeathSignal;
use recorder_system::error::{Error, Result};
use recorder_system::subprocess;
use run_folder::RunSpec;
use run_folder::spec::{Backend, ClientPlace};

use crate::cli::ClusterKind;
use crate::cli::Places;
use crate::cli::bench::BenchCommand;
use crate::commands::up;
use crate::resolve::{self, Purpose, Request, in_use};
use crate::ui::terminal;

/// Chooses the cluster and plans the specs for it. Returns the members of a running cluster, and `None` for a new one.
/// Must be called while the process has a single thread.
pub(super) fn choose(typed: &BenchCommand, places: &Places, specs: &mut [RunSpec]) -> Result<Option<RunningMembers>> {
    let (backend, members) = if let Some(text) = &typed.endpoints {
        let endpoints = addresses::parse(text)?;
        endpoints::check(&endpoints, typed.allow_remote)?;
        let (survey, access) = resolve::survey(endpoints, &places.credentials)?;
        if specs.iter().any(|spec| in_use::is_unlimited(&spec.workload, false)) {
            in_use::refuse_unlimited_load(text, &places.credentials)?;
        }
        let endpoints = survey.endpoints();
        let mut notes = survey.notes;
        notes.extend(note_on_listeners(&endpoints, &places.credentials));
        (Backend::Endpoints, RunningMembers { notes, ..RunningMembers::at(endpoints, access) })
    } else if let Some(status) = up::status_for_load(&typed.cluster, Purpose::Record, &places.credentials)? {
        check_options(typed, &status)?;
        let members = running_members(&typed.cluster, &status, &places.credentials)?;
        terminal::line(format_args!("benchmarking the running cluster: {}", status.about));
        // A member that has an address but does not answer is detected by the run.
        let is_noted =
            |row: &&MemberStatusRow| row.role != Role::Unreachable || client_address(row, status.backend).is_none();
        let problems =
            status.members.iter().filter(is_noted).filter_map(|row| {
                row.problem.as_ref().map(|problem| format!("{} is not healthy: {problem}", row.member))
            });
        (status.backend, RunningMembers { notes: problems.collect(), ..members })
    } else {
        let cluster = resolve::cluster(&Request::new(places, Purpose::Record), &[])?;
        if cluster.backend() == Backend::Sandbox {
            specs.iter_mut().try_for_each(|spec| resolve::sandbox::fit_without_faults(&mut spec.cluster))?;
        }
        cluster.fit(specs)?;
        return Ok(None);
    };
    members.notes.iter().for_each(|note| terminal::line(format_args!("warning: {note}")));
    let loopback = if backend == Backend::Sandbox { up::sandbox::loopback()? } else { None };
    for spec in specs {
        spec.cluster.loopback = loopback;
        spec.cluster.backend = backend;
        spec.cluster.nodes = members.endpoints.len() as u8;
        spec.workload.client_at = if members.enter.is_some() { ClientPlace::Own } else { ClientPlace::Host };
    }
    Ok(Some(members))
}

/// Returns a warning when endpoints are the listeners of a sandbox, which distort measurements.
fn note_on_listeners(endpoints: &[Endpoint], credentials: &Credentials) -> Option<String> {
    // Errors are ignored: without a sandbox that answers, there is nothing to warn of.
    let status = subprocess::find_out(|| Ok(up::status(&ClusterKind::Sandbox, credentials).ok().flatten())).ok()??;
    let is_listener = |endpoint: &&Endpoint| {
        let address = endpoint.address.to_string();
        status.members.iter().any(|row| row.listener.as_ref() == Some(&address))
    };
    let names: Vec<_> = endpoints.iter().filter(is_listener).map(|endpoint| endpoint.name.as_str()).collect();
    (!names.is_empty()).then(|| {
        format!(
            "requests to {} reach the sandbox through a proxy, which adds latency; omit --endpoints to benchmark the \
             members directly",
            names.join(", ")
        )
    })
}

/// Refuses options that contradict the running cluster.
fn check_options(typed: &BenchCommand, status: &ClusterStatus) -> Result<()> {
    let members = status.members.len();
    if let Some(nodes) = typed.nodes.filter(|nodes| usize::from(*nodes) != members) {
        return Err(Error::usage(format!("--nodes {nodes} does not match the running {members}-member cluster"))
            .hint("omit --nodes")
            .hint(up::new_cluster_hint(status)));
    }
    let data_dir = typed.data_dir.as_ref().map(|_| "--data-dir");
    if let Some(option) = typed.etcd.typed().chain(data_dir).next() {
        return Err(Error::usage(format!("{option} only applies to a new cluster, but a cluster is already running"))
            .hint(format!("omit {option} to benchmark the running cluster"))
            .hint(up::new_cluster_hint(status)));
    }
    let asked = typed.etcd.clone().with_environment().version;
    let found = status.members.iter().find_map(|row| row.version.as_deref());
    match (asked, found) {
        (Some(asked), Some(found)) if asked.trim_start_matches('v') != found => Err(Error::environment(format!(
            "the running cluster uses etcd {found}, but --etcd-version or $ETCD_VERSION requires {asked}"
        ))
        .hint("omit the version")
        .hint(up::new_cluster_hint(status))),
        _ => Ok(()),
    }
}

/// Returns the members of a running cluster with the addresses for the workload.
fn running_members(kind: &ClusterKind, status: &ClusterStatus, credentials: &Credentials) -> Result<RunningMembers> {
    let endpoint =
        |row: &MemberStatusRow| Some(Endpoint::new(row.member.clone(), client_address(row, status.backend)?));
    let endpoints: Vec<_> = status.members.iter().filter_map(endpoint).collect();
    if endpoints.is_empty() {
        return Err(Error::environment("a cluster exists, but none of its members is running")
            .hint("inspect it with `recorder status`")
            .hint(up::new_cluster_hint(status)));
    }
    let version = status.members.iter().find_map(|row| row.version.clone()).unwrap_or_default();
    let enter = (status.backend == Backend::Sandbox).then_some(enter_running_sandbox as fn() -> Result<()>);
    let footprint = up::footprint(kind, status)?;
    let access = up::access(kind, status, credentials)?;
    Ok(RunningMembers { footprint, enter, version, ..RunningMembers::at(endpoints, access) })
}

/// Enters the network of the running sandbox.
fn enter_running_sandbox() -> Result<()> {
    let death_signal = ParentDeathSignal::of_this_process();
    up::sandbox::enter_clients()?
        .ok_or_else(|| Error::environment("the sandbox is no longer running").hint("start one with `recorder up`"))?;
    death_signal.restore()
}

/// Returns a member's address for the workload: for a sandbox, the one inside its network; `None` for a container that
/// does not run.
fn client_address(row: &MemberStatusRow, backend: Backend) -> Option<SocketAddr> {
    if backend == Backend::Sandbox { row.address.parse().ok() } else { row.reachable_at() }
}
