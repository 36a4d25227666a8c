//! Checks what a run needs of this machine before anything is started.

use std::path::{Path, PathBuf};

use run_folder::spec::{Backend, ClusterSpec};

use crate::app::definition;
use crate::cli::EtcdOptions;
use crate::etcd::{self, member_name};
use crate::faults;
use crate::plan::{self, PlannedRun};
use crate::run::external::{self, RunningMembers};
use crate::system::error::{Error, Result};
use crate::system::etcd_flags;

/// Where a run's cluster comes from: its backend, with what is needed to start or to reach the members.
#[derive(Debug, Clone)]
pub enum ClusterSource {
    /// Members started in the sandbox, each from its etcd program.
    Programs(Vec<etcd::Program>),
    /// The Docker engine's containers.
    Containers,
    /// Members that are started on other hosts, over SSH: the hosts and their programs.
    Hosts(Vec<String>, Vec<etcd::Program>),
    /// Members that are already running, and keep running.
    Endpoints(RunningMembers),
}

impl ClusterSource {
    /// Returns the version of etcd, as far as it is known before the members run.
    pub fn version(&self) -> String {
        match self {
            Self::Programs(programs) | Self::Hosts(_, programs) => {
                etcd::common_version(programs.iter().map(|program| program.version.as_str()))
            }
            Self::Containers => String::new(),
            Self::Endpoints(addressed) => addressed.version.clone(),
        }
    }
}

/// Checks that a planned run can be made here, and creates the folders that it writes to.
pub fn check(planned: &PlannedRun) -> Result<ClusterSource> {
    let members = programs(planned)?;
    places(planned)?;
    Ok(members)
}

/// Checks that the programs for a planned run are installed.
pub fn programs(planned: &PlannedRun) -> Result<ClusterSource> {
    plan::value_size::check_request_limit(&planned.spec)?;
    if planned.places.keep_raw && planned.spec.workload.sample_interval().is_none() {
        return Err(Error::usage(
            "--keep-raw cannot be used with --sample-interval off, which disables log and metrics collection\n\
             hint: use only one of them",
        ));
    }
    if let Some(app) = &planned.spec.workload.app {
        definition::check_installed(app)?;
        check_app_can_verify(&planned.spec.cluster)?;
    }
    match planned.spec.cluster.backend {
        Backend::Docker => return Ok(ClusterSource::Containers),
        Backend::Endpoints => {
            return external::find(&planned.places).map(|found| ClusterSource::Endpoints(found.members));
        }
        Backend::Hosts => {
            let programs = etcd_programs(&planned.spec.cluster, &planned.places.etcd)?;
            return Ok(ClusterSource::Hosts(planned.places.hosts.clone(), programs));
        }
        Backend::Sandbox => {}
    }
    let programs = sandbox_programs(&planned.spec.cluster, &planned.places.etcd)?;
    for fault in planned.spec.faults() {
        faults::check_programs(fault.mechanism, fault.effect)?;
    }
    Ok(ClusterSource::Programs(programs))
}

/// Refuses TLS where each member signs its certificate itself: an application may then use only some members, silently.
fn check_app_can_verify(cluster: &ClusterSpec) -> Result<()> {
    let has_tls = cluster.etcd.flags(&member_name(0)).get(etcd_flags::TLS).is_some_and(|value| *value != "false");
    if has_tls && cluster.backend != Backend::Sandbox {
        return Err(Error::usage(
            "--tls with --app requires a sandbox cluster: elsewhere the members use self-signed certificates that the \
             application cannot verify\n\
             hint: use --cluster sandbox",
        ));
    }
    Ok(())
}

/// Checks that the programs for a cluster in a sandbox are installed, and returns the etcd of each member.
pub fn sandbox_programs(cluster: &ClusterSpec, options: &EtcdOptions) -> Result<Vec<etcd::Program>> {
    let programs = etcd_programs(cluster, options)?;
    if crate::system::programs::find("ip").is_none() {
        return Err(Error::environment(
            "the sandbox requires the `ip` command, which was not found on PATH\n\
             hint: install iproute2 (Debian, Ubuntu: `apt install iproute2`)",
        ));
    }
    Ok(programs)
}

/// Has etcd check a planned run's flags. Containers check theirs only when they start.
pub fn etcd_flags(planned: &PlannedRun) -> Result<()> {
    let cluster = &planned.spec.cluster;
    let has_flags = (0..cluster.nodes).any(|index| !cluster.etcd.flags(&member_name(index)).is_empty());
    if has_flags && matches!(cluster.backend, Backend::Sandbox | Backend::Hosts) {
        etcd_programs(cluster, &planned.places.etcd)?;
    }
    Ok(())
}

/// Finds the etcd of each member.
fn etcd_programs(cluster: &ClusterSpec, options: &EtcdOptions) -> Result<Vec<etcd::Program>> {
    let mut found: Vec<(_, etcd::Program)> = Vec::new();
    let mut programs = Vec::new();
    for member in (0..cluster.nodes).map(member_name) {
        let asked = (cluster.etcd.program(&member), cluster.etcd.flags(&member));
        let known = found.iter().find(|(known, _)| *known == asked).map(|(_, program)| program.clone());
        let program = match (known, asked.0) {
            (Some(program), _) => program,
            (None, Some(program)) => etcd::Program::find(Some(Path::new(program)), None)?.with_flags(&asked.1)?,
            (None, None) => {
                let program = plan::etcd::program_of_all(options);
                etcd::Program::find(program.as_deref(), options.version.as_deref())?.with_flags(&asked.1)?
            }
        };
        found.push((asked, program.clone()));
        programs.push(program);
    }
    Ok(programs)
}

/// Checks and creates the folders that a planned run writes to.
pub fn places(planned: &PlannedRun) -> Result<()> {
    for (option, at) in [("--dir", Some(&planned.places.dir)), ("--data-dir", planned.places.own_data_dir())] {
        if let Some(at) = at {
            place(option, at)?;
        }
    }
    Ok(())
}

/// Checks and creates a folder that is written to from the sandbox, and returns its resolved path.
pub fn place(option: &str, place: &Path) -> Result<PathBuf> {
    let message = |problem: String| {
        format!("{option}: cannot use {}: {problem}\nhint: choose a different folder", place.display())
    };
    // Created first, because only an existing path can be resolved.
    let resolved = std::fs::create_dir_all(place).and_then(|()| place.canonicalize());
    let resolved = resolved.map_err(|error| Error::run(message(error.to_string())))?;
    if resolved.starts_with("/run") {
        // An error means that the folder is not empty, so it was not created here.
        let _ = std::fs::remove_dir(&resolved);
        return Err(Error::usage(message("folders under /run are not visible inside the sandbox".into())));
    }
    Ok(resolved)
}
