//! `recorder reproduce`: repeats a run with the spec in its manifest.

use std::path::Path;

use run_folder::spec::{AppSpec, Backend, ClientPlace, ClusterSpec, EtcdSpec, Mechanism};
use run_folder::{Manifest, RunFolder, RunSpec, Status, reader};

use crate::app::definition;
use crate::cli::values::Nodes;
use crate::cli::{ClusterKind, Places};
use crate::cluster::consent::{self, Intent};
use crate::plan::PlannedRun;
use crate::run::invocation;
use crate::system::error::{Error, Result};
use crate::system::terminal;

/// Records the run again and returns the exit code. Must be called while the process has a single thread.
pub fn record(run: &Path, trust_app: bool, places: &Places) -> Result<u8> {
    let original = RunFolder::open(run)?;
    let manifest = original.manifest()?;
    if let Some(imported) = &manifest.imported {
        let (run, source) = (original.name(), &imported.source);
        return Err(Error::usage(format!(
            "{run}: was imported from the older files of {source}, which do not say what is needed to make it again; \
             describe the run to `recorder run` instead"
        )));
    }
    match &manifest.status {
        Status::Finished => {}
        Status::Running => {
            let dir = original.dir().display();
            return Err(Error::usage(format!("{dir}: the run is not finished; `recorder recover` says how it ended")));
        }
        Status::Failed { reason, .. } => terminal::line(format_args!("warning: the original failed: {reason}")),
    }
    if let Some(app) = &manifest.spec.workload.app {
        check_app(app, trust_app, &original)?;
    }
    let mut spec = manifest.spec.clone();
    if places.endpoints.is_none() {
        use_same_mechanism(&mut spec, &original)?;
    } else {
        spec.fault.iter_mut().chain(&mut spec.also).for_each(|fault| fault.mechanism = None);
    }
    if places.etcd.program.is_some() {
        spec.cluster.etcd.forget_programs();
    }
    if places.endpoints.is_some() {
        spec.cluster = ClusterSpec { backend: Backend::Endpoints, etcd: EtcdSpec::default(), ..spec.cluster };
        spec.workload.client_at = ClientPlace::Auto;
    }
    if (spec.cluster.backend == Backend::Hosts) == places.hosts.is_empty() {
        spec.workload.client_at = ClientPlace::Auto;
    }
    let cluster = match (places.cluster, spec.cluster.backend) {
        (asked, _) if places.endpoints.is_some() || !places.hosts.is_empty() => asked,
        (ClusterKind::Auto, Backend::Hosts) => {
            return Err(Error::usage(
                "the run's members were on hosts whose names are not recorded; add --hosts HOST,HOST,HOST, or --cluster sandbox",
            ));
        }
        (ClusterKind::Auto, Backend::Sandbox) => ClusterKind::Sandbox,
        (ClusterKind::Auto, Backend::Docker) if consent::may_use_containers(Intent::Load)? => ClusterKind::Docker,
        (ClusterKind::Auto | ClusterKind::Sandbox, Backend::Docker) => {
            move_from_containers_to_sandbox(&mut spec);
            ClusterKind::Sandbox
        }
        (ClusterKind::Auto, Backend::Endpoints) => return Err(not_ours(&manifest)),
        (asked, Backend::Endpoints) => {
            move_to_own_cluster(&mut spec, asked);
            asked
        }
        (asked, _) => asked,
    };
    let places = &Places { cluster, ..places.clone() };
    let planned = PlannedRun { reproduces: Some(original.name()), ..PlannedRun::new(&manifest.command, spec, places) };
    let version = match planned.spec.cluster.backend {
        // Found when the run begins.
        Backend::Endpoints => String::new(),
        _ => crate::run::requirements::programs(&planned)?.version(),
    };
    // The version in containers is known only once they run.
    if !version.is_empty() && version != manifest.cluster.etcd_version {
        let original = &manifest.cluster.etcd_version;
        terminal::line(format_args!("warning: the original ran etcd {original}, this is {version}; see --etcd"));
    }
    let before = RunFolder::list(&planned.places.dir).unwrap_or_default();
    let code = crate::system::subprocess::Supervisor::new()?.run(|| invocation::record(&planned, places))?;
    let made = RunFolder::list(&planned.places.dir).unwrap_or_default().into_iter().find(|folder| {
        !before.contains(folder) && folder.manifest().is_ok_and(|made| made.reproduces == planned.reproduces)
    });
    if let Some(made) = made.filter(|_| code == 0) {
        let (original, made) = (original.dir().display(), made.dir().display());
        terminal::line(format_args!("whether the two agree: analyze compare {original} {made}"));
    }
    Ok(code)
}

/// Refuses to start commands from a manifest, which anyone may have written, unless the user trusts it.
fn check_app(app: &AppSpec, is_trusted: bool, original: &RunFolder) -> Result<()> {
    let manifest = original.manifest_json();
    definition::check(app)
        .map_err(|problem| Error::usage(format!("{}: spec.workload.app: {problem}", manifest.display())))?;
    if is_trusted
        || definition::shipped().any(|shipped| AppSpec { ready_timeout: app.ready_timeout, ..shipped } == *app)
    {
        return Ok(());
    }
    Err(Error::usage(format!(
        "the run's application is not a shipped one, and its commands would run as you; read spec.workload.app in {}, then \
         add --trust-app",
        manifest.display()
    )))
}

/// Returns the error for a cluster that the recorder did not create: its manifest does not describe how to create it.
fn not_ours(manifest: &Manifest) -> Error {
    let urls = manifest.cluster.members.iter().map(|member| member.client_url.trim_start_matches("http://"));
    let endpoints = urls.collect::<Vec<_>>().join(",");
    Error::usage(format!(
        "the run measured a cluster that the recorder did not start ({endpoints}); `recorder bench --endpoints {endpoints}` \
         measures what is there now, --endpoints HOST:PORT,... repeats it there, and --cluster sandbox runs the same workload on {} members in a sandbox",
        manifest.spec.cluster.nodes
    ))
}

/// Changes the spec to a cluster that the recorder creates, with the same number of members if that is possible.
fn move_to_own_cluster(spec: &mut RunSpec, cluster: ClusterKind) {
    let backend = if cluster == ClusterKind::Docker { Backend::Docker } else { Backend::Sandbox };
    let nodes = spec.cluster.nodes.clamp(*Nodes::RANGE.start(), *Nodes::RANGE.end());
    terminal::line(format_args!(
        "warning: the original measured members that the recorder did not start; this is the same workload on {nodes} of its own"
    ));
    spec.cluster = ClusterSpec { backend, nodes, etcd: EtcdSpec::default(), ..spec.cluster.clone() };
    spec.workload.client_at = ClientPlace::Auto;
}

/// Removes what only containers have from the spec.
fn move_from_containers_to_sandbox(spec: &mut RunSpec) {
    terminal::line("warning: the original ran in containers; this run is in a sandbox");
    spec.cluster.backend = Backend::Sandbox;
    if spec.workload.client_at == ClientPlace::Host {
        spec.workload.client_at = ClientPlace::Auto;
    }
    for fault in spec.fault.iter_mut().chain(&mut spec.also) {
        fault.mechanism.take_if(|mechanism| *mechanism == Mechanism::Engine);
    }
}

/// Replaces the mechanism `auto` by the one that was used.
fn use_same_mechanism(spec: &mut RunSpec, original: &RunFolder) -> Result<()> {
    let events = reader::faults(original)?;
    for (number, fault) in spec.fault.iter_mut().chain(&mut spec.also).enumerate() {
        let event = events.iter().find(|event| event.number.unwrap_or(0) == number as i64);
        let mechanism = event.and_then(|event| serde_json::from_value(event.mechanism.as_str().into()).ok());
        fault.mechanism = mechanism.or(fault.mechanism);
    }
    Ok(())
}
