//! Checks what a run needs of this machine before anything is started.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use itertools::Itertools;
use recorder_cluster::etcd::{self, member_name};
use recorder_engine::app::definition;
use recorder_engine::run::source::{ClusterSource, RunningMembers};
use recorder_faults::faults::{self, Mechanism};
use recorder_faults::sandbox;
use recorder_system::data_dir;
use recorder_system::error::{Error, ErrorKind, Result};
use recorder_system::{etcd_flags, subprocess};
use run_folder::spec::{Backend, ClusterSpec, RunSpec};

use crate::cli::{EtcdOptions, Places};
use crate::plan;
use crate::resolve::{containers, external};
use crate::ui::terminal;

/// Checks that a planned run can be made here, and creates the folders that it writes to.
pub(crate) fn check(spec: &RunSpec, places: &Places) -> Result<ClusterSource> {
    let members = programs(spec, places)?;
    create_folders(places)?;
    if spec.cluster.backend == Backend::Sandbox {
        data_dir::announce(&places.data_folder());
    }
    Ok(members)
}

/// Checks all runs of a command before the first one starts, and returns their versions of etcd. Must be called while the
/// process has a single thread.
pub(crate) fn check_all<'a>(specs: impl IntoIterator<Item = &'a RunSpec>, places: &Places) -> Result<String> {
    // Only repeats are skipped, so that no field of a spec can be overlooked. Specs contain floats, so their text is compared.
    let mut specs = specs.into_iter().unique_by(|spec| format!("{:?}", spec.as_planned())).collect_vec();
    let mut cache = Cache::default();
    let mut versions = Vec::new();
    for spec in &specs {
        versions.push(find_programs(spec, places, &mut cache)?.version());
    }
    specs.retain(|spec| spec.cluster.backend == Backend::Sandbox);
    check_mechanisms(&specs)?;
    if !specs.is_empty() {
        data_dir::announce(&places.data_folder());
    }
    Ok(versions.iter().unique().join(", "))
}

/// Results of the checks that start a process or contact a cluster, for runs with the same [`Places`].
#[derive(Default)]
struct Cache {
    /// By the requested program and flags.
    etcd: BTreeMap<String, etcd::Program>,
    running_members: Option<RunningMembers>,
}

/// Tries, in an empty sandbox, the mechanisms that the faults and the standing conditions of these runs need.
fn check_mechanisms(specs: &[&RunSpec]) -> Result<()> {
    if specs.iter().all(|spec| spec.fault.is_none() && spec.cluster.conditions.is_empty()) {
        return Ok(());
    }
    let code = subprocess::find_out(|| {
        sandbox::run_inside(|| {
            try_mechanisms(specs).inspect_err(terminal::error).map_or_else(|error| error.code(), |()| 0)
        })
    })?;
    if code == 0 { Ok(()) } else { Err(Error::already_reported(code)) }
}

fn try_mechanisms(specs: &[&RunSpec]) -> Result<()> {
    let mut trials = BTreeMap::new();
    let mut try_once = |mechanism: Mechanism| {
        let trial =
            trials.entry(mechanism.as_str()).or_insert_with(|| faults::try_here(mechanism).map_err(Error::environment));
        trial.clone()
    };
    for spec in specs {
        let conditions = &spec.cluster.conditions;
        if conditions.round_trips.iter().any(|round_trip| round_trip.time_us > 0) {
            try_once(Mechanism::Queue).map_err(|error| error.context("--rtt"))?;
        }
        if !conditions.disk_latencies.is_empty() {
            try_once(Mechanism::Seccomp)?;
        }
        for fault in spec.faults() {
            faults::choose_mechanism(fault.mechanism, fault.effect, &mut try_once)?;
        }
    }
    Ok(())
}

/// Checks that the programs for a planned run are installed.
pub(crate) fn programs(spec: &RunSpec, places: &Places) -> Result<ClusterSource> {
    find_programs(spec, places, &mut Cache::default())
}

fn find_programs(spec: &RunSpec, places: &Places, cache: &mut Cache) -> Result<ClusterSource> {
    plan::value_size::check_request_limit(spec)?;
    if places.keep_raw && spec.workload.sample_interval().is_none() {
        return Err(Error::usage(
            "--keep-raw cannot be used with --sample-interval off, which disables log and metrics collection",
        )
        .hint("use only one of them"));
    }
    if let Some(app) = &spec.workload.app {
        definition::check_installed(app)?;
        definition::check_placeholders(app, spec.cluster.nodes.into())?;
        check_app_can_verify(&spec.cluster)?;
    }
    match spec.cluster.backend {
        Backend::Docker => return containers::selection(places).map(ClusterSource::Containers),
        Backend::Endpoints => {
            let members = match cache.running_members.take() {
                Some(members) => members,
                None => external::find(places)?.members,
            };
            return Ok(ClusterSource::Endpoints(cache.running_members.insert(members).clone()));
        }
        Backend::Hosts => {
            let programs = etcd_programs(&spec.cluster, &places.etcd.clone().with_environment(), cache)?;
            return Ok(ClusterSource::Hosts(places.hosts.clone(), programs));
        }
        Backend::Sandbox => {}
    }
    let programs = etcd_programs(&spec.cluster, &places.etcd.clone().with_environment(), cache)?;
    check_ip_command()?;
    for fault in spec.faults() {
        faults::check_programs(fault.mechanism, fault.effect)?;
    }
    Ok(ClusterSource::Programs(programs))
}

/// Refuses TLS where each member signs its certificate itself: an application may then use only some members, silently.
fn check_app_can_verify(cluster: &ClusterSpec) -> Result<()> {
    let has_tls = cluster.etcd.flags(&member_name(0)).get(etcd_flags::TLS).is_some_and(|value| *value != "false");
    if has_tls && cluster.backend != Backend::Sandbox {
        return Err(Error::usage(
            "--tls with --app requires a sandbox cluster: elsewhere the members use self-signed certificates that \
             the application cannot verify",
        )
        .hint("use --cluster sandbox"));
    }
    Ok(())
}

/// Checks that the programs for a cluster in a sandbox are installed, and returns the etcd of each member.
pub(crate) fn sandbox_programs(cluster: &ClusterSpec, options: &EtcdOptions) -> Result<Vec<etcd::Program>> {
    let programs = etcd_programs(cluster, options, &mut Cache::default())?;
    check_ip_command()?;
    Ok(programs)
}

fn check_ip_command() -> Result<()> {
    if recorder_system::programs::find("ip").is_none() {
        return Err(Error::environment("the sandbox requires the `ip` command, which was not found on PATH")
            .hint("install iproute2 (Debian, Ubuntu: `sudo apt install iproute2`)"));
    }
    Ok(())
}

/// Has etcd check the flags of all runs, for a dry run, which also works on a machine that lacks their versions. Containers
/// check theirs only when they start.
pub(crate) fn etcd_flags<'a>(specs: impl IntoIterator<Item = &'a RunSpec>, places: &Places) -> Result<()> {
    let options = places.etcd.clone().with_environment();
    let mut cache = Cache::default();
    let mut missing = BTreeSet::new();
    for cluster in specs.into_iter().map(|spec| &spec.cluster).unique_by(|cluster| format!("{cluster:?}")) {
        let has_flags = (0..cluster.nodes).any(|index| !cluster.etcd.flags(&member_name(index)).is_empty());
        if has_flags && matches!(cluster.backend, Backend::Sandbox | Backend::Hosts) {
            match etcd_programs(cluster, &options, &mut cache) {
                Err(error) if error.kind() == ErrorKind::Environment => {
                    missing.insert(error.one_line());
                }
                result => drop(result?),
            }
        }
    }
    for problem in missing {
        terminal::line(format_args!("warning: cannot check the etcd flags: {problem}"));
    }
    Ok(())
}

/// Finds the etcd of each member.
fn etcd_programs(cluster: &ClusterSpec, options: &EtcdOptions, cache: &mut Cache) -> Result<Vec<etcd::Program>> {
    let mut programs = Vec::new();
    for member in (0..cluster.nodes).map(member_name) {
        let asked = (cluster.etcd.program(&member), cluster.etcd.flags(&member));
        let key = format!("{asked:?}");
        let known = cache.etcd.get(&key).cloned();
        let program = match (known, asked.0) {
            (Some(program), _) => program,
            (None, Some(program)) => etcd::Program::find(Some(Path::new(program)), None)?.with_flags(&asked.1)?,
            (None, None) => {
                let program = plan::etcd::program_of_all(options);
                etcd::Program::find(program.as_deref(), options.version.as_deref())?.with_flags(&asked.1)?
            }
        };
        cache.etcd.insert(key, program.clone());
        programs.push(program);
    }
    Ok(programs)
}

/// Checks and creates the folders that runs write to.
pub(crate) fn create_folders(places: &Places) -> Result<()> {
    for (option, at) in [("--dir", Some(&places.dir)), ("--data-dir", places.own_data_dir())] {
        if let Some(at) = at {
            place(option, at)?;
        }
    }
    Ok(())
}

/// Checks and creates a folder that is written to from the sandbox, and returns its resolved path.
pub(crate) fn place(option: &str, place: &Path) -> Result<PathBuf> {
    let message = |problem: String| {
        Error::new(format!("{option}: cannot use {}: {problem}", place.display())).hint("choose a different folder")
    };
    // Only an existing path can be resolved.
    let absolute = std::path::absolute(place).unwrap_or_default();
    if absolute.ancestors().find_map(|path| path.canonicalize().ok()).is_some_and(|path| path.starts_with("/run")) {
        return Err(Error::usage(message("folders under /run are not visible inside the sandbox".into())));
    }
    let resolved = std::fs::create_dir_all(place).and_then(|()| place.canonicalize());
    resolved.map_err(|error| Error::run(message(error.to_string())))
}
