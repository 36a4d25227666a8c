//! `recorder reproduce`: repeats a run with the spec in its manifest.

mod app;

use std::path::Path;

use recorder_engine::run::PlannedRun;
use recorder_system::error::{Error, Result};
use run_folder::message::one_line;
use run_folder::shell::quoted;
use run_folder::spec::{Backend, ClientPlace, ClusterSpec, CongestionControl, EtcdSpec, Mechanism};
use run_folder::{Manifest, RunFolder, RunSpec, Status, SweepManifest, reader};

use super::run;
use crate::cli::values::Nodes;
use crate::cli::{ClusterKind, Places};
use crate::plan;
use crate::resolve::{self, Purpose, Request, machine, requirements};
use crate::ui::terminal;

/// Records the run again and returns the exit code.
pub(crate) fn record(run: &Path, trust_app: bool, app_file: Option<&str>, places: &Places) -> Result<u8> {
    let original = RunFolder::open(run)?;
    let manifest = original.manifest()?;
    check_reproducible(&original, &manifest)?;
    app::prepare(&original, &manifest, trust_app, app_file)?;
    let mut spec = spec_to_repeat(&original, &manifest, places)?;
    let places = &Places { cluster: choose_kind(&mut spec, &manifest, places)?, ..places.clone() };
    let was_external = manifest.spec.cluster.backend == Backend::Endpoints;
    let request =
        Request { sets_nodes: true, inherits_load: !was_external, ..Request::new(places, Purpose::Reproduce) };
    let cluster = resolve::cluster(&request, &[&spec])?;
    let places = &cluster.pin(places);
    if spec.cluster.backend == Backend::Docker && cluster.backend() == Backend::Sandbox {
        move_from_containers_to_sandbox(&mut spec);
    }
    if cluster.backend() == Backend::Sandbox && spec.cluster.loopback.is_none() && !machine::has_namespaces()? {
        terminal::line("warning: unlike the original, this run can only use loopback ports, so its results may differ");
        forget_network(&mut spec);
    }
    if spec.workload.filled && !cluster.is_exclusive() && !was_external && manifest.command != plan::bench::COMMAND {
        spec.workload.filled = false;
        terminal::line(
            "warning: unlike the original, this run does not fill its keys, because the cluster may have other users; to \
             fill them, use `recorder run --fill-keys`",
        );
    }
    let mut planned =
        PlannedRun { reproduces: Some(original.name()), ..plan::planned_run(&manifest.command, spec, places) };
    warn_of_other_version(&planned, places, &manifest)?;
    cluster.fit([&mut planned.spec])?;
    let outcome = run::record_fitted(planned, places)?;
    if let (0, Some(repeated)) = (outcome.code, outcome.finished.first()) {
        if let Some(command) = command_to_resume(&original, &manifest) {
            terminal::line(format_args!(
                "note: this run is not part of the original's sweep; to add repeats there, use `{command} --repeat N`"
            ));
        }
        let original = quoted(&original.dir().to_string_lossy());
        terminal::verbatim(format_args!("next: analyze compare {original} {}", quoted(&repeated.to_string_lossy())));
    }
    Ok(outcome.code)
}

fn check_reproducible(original: &RunFolder, manifest: &Manifest) -> Result<()> {
    if let Some(imported) = &manifest.imported {
        return Err(Error::usage(format!(
            "cannot reproduce {}: it was imported from {}, and the older scripts do not record all settings",
            original.name(),
            imported.source
        ))
        .hint("record a similar run with `recorder run`"));
    }
    match &manifest.status {
        Status::Finished => {}
        Status::Running => {
            let dir = original.dir().display();
            return Err(Error::usage(format!("cannot reproduce {dir}: the run has not finished"))
                .hint(format!("if it crashed, run `recorder recover {}`", quoted(&dir.to_string()))));
        }
        Status::Failed { reason, .. } => {
            terminal::line(format_args!("warning: the original run failed: {}", one_line(reason)));
        }
    }
    Ok(())
}

/// Returns the original spec, without what the options replace.
fn spec_to_repeat(original: &RunFolder, manifest: &Manifest, places: &Places) -> Result<RunSpec> {
    let mut spec = manifest.spec.clone();
    spec.cluster.congestion_control.get_or_insert(CongestionControl::Host);
    if places.etcd.program.is_some() {
        spec.cluster.etcd.forget_programs();
    }
    if places.endpoints.is_some() {
        spec.fault.iter_mut().chain(&mut spec.also).for_each(|fault| fault.mechanism = None);
        spec.cluster = ClusterSpec { backend: Backend::Endpoints, etcd: EtcdSpec::default(), ..spec.cluster };
        spec.workload.client_at = ClientPlace::Auto;
        if spec.workload.concurrency == plan::OWN_OPEN_CONCURRENCY
            && manifest.spec.cluster.backend != Backend::Endpoints
        {
            spec.workload.concurrency = plan::OPEN_CONCURRENCY;
        }
    } else {
        manifest.verify_table(&original.faults_parquet())?;
        spec = spec.with_used_mechanisms(&reader::faults(original)?);
    }
    if spec.cluster.loopback.is_some()
        && let Some(option) = plan::conditions::other_cluster(places)
    {
        terminal::line(format_args!("warning: the original run used loopback ports; this run uses {option}"));
        forget_network(&mut spec);
    }
    if (spec.cluster.backend == Backend::Hosts) == places.hosts.is_empty() {
        spec.workload.client_at = ClientPlace::Auto;
    }
    Ok(spec)
}

/// Returns the kind of cluster to request. It stays automatic for a run in containers, which may belong to others.
fn choose_kind(spec: &mut RunSpec, manifest: &Manifest, places: &Places) -> Result<ClusterKind> {
    match (places.cluster.clone(), spec.cluster.backend) {
        (requested, _) if places.endpoints.is_some() || !places.hosts.is_empty() => Ok(requested),
        (ClusterKind::Auto, Backend::Hosts) => {
            Err(Error::usage("the original run used remote hosts, and their names were not recorded")
                .hint("use --hosts HOST,HOST,HOST or --cluster sandbox"))
        }
        (ClusterKind::Auto, Backend::Sandbox) => Ok(ClusterKind::Sandbox),
        (ClusterKind::Auto, Backend::Endpoints) => Err(not_ours(manifest)),
        (requested, Backend::Endpoints) => {
            move_to_own_cluster(spec, &requested);
            Ok(requested)
        }
        (requested, _) => Ok(requested),
    }
}

fn warn_of_other_version(planned: &PlannedRun, places: &Places, manifest: &Manifest) -> Result<()> {
    // The version at endpoints and in containers is known only when the run begins.
    if planned.spec.cluster.backend == Backend::Endpoints {
        return Ok(());
    }
    let version = requirements::programs(&planned.spec, places)?.version();
    let original = &manifest.cluster.etcd_version;
    if !version.is_empty() && version != *original {
        terminal::line(format_args!(
            "warning: the original run used etcd {original}, but this run uses {version}; use --etcd to choose the \
             version"
        ));
    }
    Ok(())
}

/// Returns the error for a cluster that the recorder did not create: its manifest does not describe how to create it.
fn not_ours(manifest: &Manifest) -> Error {
    let urls = manifest.cluster.members.iter().map(|member| member.client_url.trim_start_matches("http://"));
    let endpoints = quoted(&urls.collect::<Vec<_>>().join(","));
    Error::usage("the original run used an external cluster, so you must choose where to reproduce it").hint(format!(
        "use --endpoints {endpoints} for the same addresses, or --cluster sandbox for a local {}-member cluster",
        manifest.spec.cluster.nodes
    ))
}

/// Changes the spec to a cluster that the recorder creates, with the same number of members if that is possible.
fn move_to_own_cluster(spec: &mut RunSpec, cluster: &ClusterKind) {
    let backend = if cluster.is_docker() { Backend::Docker } else { Backend::Sandbox };
    let nodes = spec.cluster.nodes.clamp(*Nodes::RANGE.start(), *Nodes::RANGE.end());
    terminal::line(format_args!(
        "warning: the original run used an external cluster; this run uses a local {nodes}-member cluster"
    ));
    spec.cluster = ClusterSpec { backend, nodes, etcd: EtcdSpec::default(), ..spec.cluster.clone() };
    spec.workload.client_at = ClientPlace::Auto;
}

/// Leaves the network, and the mechanisms of its faults, to be chosen again.
fn forget_network(spec: &mut RunSpec) {
    spec.cluster.loopback = None;
    spec.cluster.congestion_control = None;
    for fault in spec.fault.iter_mut().chain(&mut spec.also).filter(|fault| fault.effect.is_on_packets()) {
        fault.mechanism = None;
    }
}

/// Removes what only containers have from the spec.
fn move_from_containers_to_sandbox(spec: &mut RunSpec) {
    terminal::line("warning: the original run used containers; this run uses a sandbox");
    spec.cluster.backend = Backend::Sandbox;
    if spec.workload.client_at == ClientPlace::Host {
        spec.workload.client_at = ClientPlace::Auto;
    }
    for fault in spec.fault.iter_mut().chain(&mut spec.also) {
        fault.mechanism.take_if(|mechanism| *mechanism == Mechanism::Engine);
    }
}

/// Returns the command that continues the original's sweep.
fn command_to_resume(original: &RunFolder, manifest: &Manifest) -> Option<String> {
    let results = original.dir().parent()?;
    SweepManifest::read(results, &manifest.sweep.as_ref()?.sweep).ok()?.command_to_resume(results)
}
