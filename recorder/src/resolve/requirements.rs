//! Checks what a run needs of this machine before anything is started.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use itertools::Itertools;
use recorder_cluster::etcd::{self, member_name};
use recorder_engine::app::definition;
use recorder_engine::run::source::{ClusterSource, RunningMembers};
use recorder_system::data_dir;
use recorder_system::error::{Error, ErrorKind, Result};
use recorder_system::etcd_flags;
use run_folder::spec::{Backend, ClusterSpec, FaultSpec, RunSpec};

use crate::cli::{EtcdOptions, Places};
use crate::plan;
use crate::resolve::{containers, external, machine, sandbox};
use crate::ui::terminal;

/// Checks that a planned run can be made here, and creates the folders that it writes to.
pub(crate) fn check(spec: &RunSpec, places: &Places) -> Result<ClusterSource> {
    let members = check_runs(&[spec], places)?.pop().expect("each run has its members");
    create_folders(places)?;
    Ok(members)
}

/// Checks all runs of a command before the first one starts, and returns their versions of etcd. Must be called while the
/// process has a single thread.
pub(crate) fn check_all<'a>(specs: impl IntoIterator<Item = &'a RunSpec>, places: &Places) -> Result<String> {
    // Only repeats are skipped, so that no field of a spec can be overlooked. Specs contain floats, so their text is compared.
    let specs = specs.into_iter().unique_by(|spec| format!("{:?}", spec.as_planned())).collect_vec();
    Ok(check_runs(&specs, places)?.iter().map(ClusterSource::version).unique().join(", "))
}

/// Returns the members of each run, or one error with everything that the machine lacks.
fn check_runs(specs: &[&RunSpec], places: &Places) -> Result<Vec<ClusterSource>> {
    let mut cache = Cache::default();
    let mut shortfall = Shortfall::default();
    let mut members = Vec::new();
    for spec in specs {
        shortfall.collect(check_workload(spec, places))?;
        let found = find_programs(spec, places, &mut cache);
        if spec.cluster.backend == Backend::Sandbox {
            members.extend(shortfall.collect(found)?);
            shortfall.check_sandbox(&spec.cluster, &spec.faults().collect_vec(), &places.data_folder())?;
        } else {
            members.push(found?);
        }
    }
    shortfall.into_result().map(|()| members)
}

/// What a command lacks on this machine.
#[derive(Default)]
struct Shortfall {
    programs: Vec<Error>,
    space: Option<Error>,
    /// What only some faults and conditions need.
    features: Vec<Error>,
    has_sandbox: bool,
}

impl Shortfall {
    /// Keeps an error about the machine for later, and returns any other.
    fn collect<T>(&mut self, result: Result<T>) -> Result<Option<T>> {
        match result {
            Err(error) if error.kind() == ErrorKind::Environment => {
                self.programs.push(error);
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    fn check_sandbox(&mut self, cluster: &ClusterSpec, faults: &[&FaultSpec], data: &Path) -> Result<()> {
        self.has_sandbox = true;
        sandbox::announce(cluster)?;
        data_dir::announce(data);
        if self.space.is_none() && machine::check_space(cluster, data).is_err() {
            // The data of killed runs may be what fills the disk.
            data_dir::remove_stale(data);
            self.space = machine::check_space(cluster, data).err();
        }
        self.features.extend(sandbox::problems(cluster, faults)?.into_iter().map(|problem| problem.error));
        Ok(())
    }

    fn into_result(self) -> Result<()> {
        let essentials = self.programs.into_iter().chain(self.space).collect_vec();
        let alternative = if !self.features.is_empty() {
            let condition = if essentials.is_empty() { "work here anyway" } else { "need only etcd and space" };
            Some(format!("these faults {condition}: {}", machine::working_faults()?))
        } else {
            self.has_sandbox.then(|| "`recorder doctor` lists what works on this machine".to_owned())
        };
        match Error::list("several requirements are not met", [essentials, self.features].concat()) {
            Some(error) => Err(Error::environment(error).hints(alternative)),
            None => Ok(()),
        }
    }
}

/// Results of the checks that start a process or contact a cluster, for runs with the same [`Places`].
#[derive(Default)]
struct Cache {
    /// By the requested program and flags.
    etcd: BTreeMap<String, etcd::Program>,
    running_members: Option<RunningMembers>,
}

/// Checks that the programs for a planned run are installed.
pub(crate) fn programs(spec: &RunSpec, places: &Places) -> Result<ClusterSource> {
    find_programs(spec, places, &mut Cache::default())
}

fn check_workload(spec: &RunSpec, places: &Places) -> Result<()> {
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
    Ok(())
}

fn find_programs(spec: &RunSpec, places: &Places, cache: &mut Cache) -> Result<ClusterSource> {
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

/// Checks that a sandbox without faults can start with its data in `data`, and returns the etcd of each member.
pub(crate) fn check_cluster(cluster: &ClusterSpec, options: &EtcdOptions, data: &Path) -> Result<Vec<etcd::Program>> {
    let mut shortfall = Shortfall::default();
    let programs = shortfall.collect(etcd_programs(cluster, options, &mut Cache::default()))?;
    shortfall.check_sandbox(cluster, &[], data)?;
    shortfall.into_result().map(|()| programs.expect("nothing is missing"))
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
