//! `recorder doctor`: tests what this machine supports, and prints what to install or to configure where something is
//! missing.

use std::path::{Path, PathBuf};
use std::time::Duration;

use recorder_cluster::cluster::containers;
use recorder_cluster::etcd;
use recorder_cluster::etcd::installed;
use recorder_engine::app::definition;
use recorder_faults::docker::Engine;
use recorder_faults::docker::sidecar::recorder_path;
use recorder_faults::faults::Mechanism;
use recorder_system::data_dir;
use recorder_system::error::{Error, Result, exit_code};
use recorder_system::{file_system, fsync_probe, subprocess};
use run_folder::known_faults::{self, version_numbers};
use run_folder::reserve::RESERVE_BYTES;
use run_folder::spec::ClusterSpec;
use serde::Serialize;
use serde::de::DeserializeOwned;
use terminal_text::bytes_in_words;

use crate::cli::values::Nodes;
use crate::cli::{EtcdOptions, Places};
use crate::plan;
use crate::resolve::machine::{self, Requirement};
use crate::ui::terminal;

/// The newest minor release of etcd that the recorder is tested with.
const CURRENT: [u32; 2] = [3, 7];

/// What only some runs need, with what it makes possible.
const OPTIONAL: [(&str, Requirement, &str); 5] = [
    ("seccomp", Requirement::Mechanism(Mechanism::Seccomp), "available, so disk delays can be injected"),
    ("namespaces", Requirement::Namespaces, "user, mount, pid and network"),
    ("ip", Requirement::Ip, "installed"),
    ("netem", Requirement::Mechanism(Mechanism::Netem), "the kernel can delay and drop packets"),
    ("NFQUEUE", Requirement::Mechanism(Mechanism::Queue), "the recorder can delay and drop packets in user space"),
];

/// The result of a test.
enum Finding {
    /// It works; with details.
    Yes(String),
    /// It is missing and required; with the solution.
    Needed(String),
    /// It is missing and has an alternative; with the solution.
    Missing(String),
}

/// Prints all findings and returns the exit code: 0 when runs can be recorded here. Must be called while the process
/// has a single thread.
pub(crate) fn examine(place: &Path, options: &EtcdOptions, keep_image: bool) -> Result<u8> {
    let cpus = match std::thread::available_parallelism().map_or(1, std::num::NonZero::get) {
        1 => Finding::Missing(
            "only 1 CPU, shared by members, clients and the recorder; results will be unreliable".into(),
        ),
        cores => Finding::Yes(cores.to_string()),
    };
    let mut ready = print("CPUs", &cpus)?;
    ready &= print("etcd", &etcd(options))?;
    ready &= print("space", &space(place))?;
    ready &= print("fsync", &fsync(place))?;
    let cgroups = match Path::new("/sys/fs/cgroup/cgroup.controllers").exists() {
        true => Finding::Yes("version 2".into()),
        false if Path::new("/proc/cgroups").exists() => Finding::Yes("version 1".into()),
        false => Finding::Missing("none".into()),
    };
    print("cgroups", &cgroups)?;
    for (name, requirement, benefit) in OPTIONAL {
        print(name, &optional(requirement, benefit)?)?;
    }
    let docker = match tried(|| engine(place, keep_image))? {
        Ok(engine) => Finding::Yes(engine),
        Err(error) => Finding::Missing(format!("{error}; Docker is optional, because the sandbox does not need it")),
    };
    print("Docker", &docker)?;
    for app in definition::shipped() {
        match definition::check_installed(&app) {
            Ok(()) => print("application", &Finding::Yes(format!("--app {}", app.name)))?,
            Err(error) => print("application", &Finding::Missing(error.one_line()))?,
        };
    }
    print("faults", &Finding::Yes(machine::working_faults()?))?;
    terminal::data(if ready && machine::supports_packets()? {
        "runs can be recorded here"
    } else if ready {
        "runs can be recorded here, but packet loss and partitions need namespaces, ip, and netem or NFQUEUE"
    } else if matches!(docker, Finding::Yes(_)) {
        "runs cannot be recorded in a sandbox yet; fix the items marked NO, or use containers with --cluster docker"
    } else {
        "runs cannot be recorded here yet; fix the items marked NO"
    })?;
    Ok(if ready { 0 } else { exit_code::ENVIRONMENT })
}

/// Returns the etcd that runs take by default, with its known bugs, and the other versions that are installed.
fn etcd(options: &EtcdOptions) -> Finding {
    let options = options.clone().with_environment();
    let program = plan::etcd::program_of_all(&options);
    let chosen = match etcd::Program::find(program.as_deref(), options.version.as_deref()) {
        Ok(program) => program.version,
        Err(error) => return Finding::Needed(error.one_line()),
    };
    let mut others: Vec<_> = installed::all().iter().map(|program| program.version.clone()).collect();
    others.retain(|version| *version != chosen);
    others.dedup();
    let mut text = chosen.clone();
    if let Some(newest) = others.first() {
        text += &format!("; also installed: {} (select one with, for example, --etcd {newest})", others.join(", "));
    }
    let is_current = |version: &String| version_numbers(version).is_none_or(|numbers| numbers[..2] >= CURRENT[..]);
    if !others.iter().chain([&chosen]).any(is_current) {
        let [major, minor] = CURRENT;
        text += &format!("; to test a recent etcd, {}, then use --etcd {major}.{minor}", installed::how_to());
    }
    for fault in known_faults::in_version(&chosen) {
        // Indented to the column of the text.
        text += &format!("\n{:17}known issue: {fault}", "");
    }
    Finding::Yes(text)
}

/// Runs `what` in a child process and returns its result. A process that had threads may not be able to enter a user
/// namespace until the kernel has removed them completely.
fn tried<T: Serialize + DeserializeOwned>(what: impl FnOnce() -> Result<T>) -> Result<std::result::Result<T, String>> {
    subprocess::find_out(|| Ok(what().map_err(|error| error.one_line())))
}

/// Returns the Docker engine's version, once a helper has run as it does for a run.
fn engine(results: &Path, keep_image: bool) -> Result<String> {
    super::block_on(async {
        let engine = Engine::connect().await?;
        let folder = data_dir::default_for(&existing(results)).join(data_dir::unique_name("probe"));
        let probe = async |image: &str| containers::mechanisms(&engine, image, &folder).await;
        if keep_image {
            let image = engine.ensure_helper_image(&recorder_path()?).await?;
            probe(&image).await?;
            return Ok(format!("engine {}, helper image {image}", engine.version()));
        }
        engine.with_temporary_helper_image(&recorder_path()?, probe).await?;
        Ok(format!("engine {}", engine.version()))
    })
}

fn optional(requirement: Requirement, benefit: &str) -> Result<Finding> {
    Ok(match (requirement.problem()?, requirement) {
        (Some(problem), _) => Finding::Missing(problem.one_line()),
        (None, Requirement::Mechanism(mechanism)) if !machine::supports(mechanism)? => {
            Finding::Missing("cannot be tried without namespaces and ip".to_owned())
        }
        (None, _) => Finding::Yes(benefit.to_owned()),
    })
}

fn space(results: &Path) -> Finding {
    let data = data_dir::default_for(results);
    if let Err(error) = machine::check_space(&ClusterSpec::sandbox(Nodes::default().0), &data) {
        return Finding::Needed(error.one_line());
    }
    let is_elsewhere = data_dir::local_substitute(results).is_some();
    match file_system::free_bytes(results) {
        Some(bytes) if bytes < RESERVE_BYTES as u64 => Finding::Needed(format!(
            "{} has only {} of free space; free some, or choose another --dir",
            results.display(),
            bytes_in_words(bytes)
        )),
        Some(bytes) if is_elsewhere => Finding::Yes(format!("{} free for the results", bytes_in_words(bytes))),
        Some(bytes) => Finding::Yes(format!("{} free", bytes_in_words(bytes))),
        None => Finding::Missing("unknown, because the file system reports no size".to_owned()),
    }
}

/// Prints a finding; false when it prevents recording.
fn print(what: &str, finding: &Finding) -> Result<bool> {
    let (mark, text) = match finding {
        Finding::Yes(text) => ("yes", text),
        Finding::Needed(text) => ("NO", text),
        Finding::Missing(text) => ("no", text),
    };
    terminal::data(format_args!("{what:<11} {mark:<4} {}", cli_help::redact(text)))?;
    Ok(!matches!(finding, Finding::Needed(_)))
}

/// Returns the nearest existing folder, so that nothing has to be created to test it.
fn existing(place: &Path) -> PathBuf {
    let place = std::path::absolute(place).unwrap_or_else(|_| place.to_path_buf());
    place.ancestors().find(|folder| folder.is_dir()).unwrap_or(Path::new("/")).to_path_buf()
}

/// Measures fsync where the members' data would be, in microseconds.
pub(super) fn fsync_us(places: &Places) -> Result<u64> {
    let (option, dir) = places.own_data_dir().map_or(("--dir", &places.dir), |dir| ("--data-dir", dir));
    fsync_ms(&places.data_folder()).map(|time_ms| (time_ms * 1e3) as u64).map_err(|error| {
        let dir = dir.display();
        Error::run(format!("{option} {dir}: cannot measure fsync latency: {error}")).hint("choose a writable folder")
    })
}

/// Measures fsync where runs would be recorded: the median of some small writes, in milliseconds.
fn fsync_ms(place: &Path) -> std::io::Result<f64> {
    Ok(fsync_probe::median(place, 1, Duration::ZERO)?.as_secs_f64() * 1000.0)
}

fn fsync(results: &Path) -> Finding {
    let substitute = data_dir::local_substitute(results);
    // The results must be writable too, wherever etcd's data goes.
    if substitute.is_some()
        && let Err(error) = fsync_ms(results)
    {
        return unwritable(&existing(results), &error);
    }
    let place = existing(substitute.as_deref().unwrap_or(results));
    let kind = file_system::name(&place);
    match (fsync_ms(&place), file_system::describe_unfit_at(results)) {
        (Ok(_), Some(server)) if substitute.is_none() => Finding::Missing(format!(
            "{} is on {server}, and no local disk was found; give runs one with --data-dir",
            place.display()
        )),
        (Ok(median_ms), Some(server)) => Finding::Yes(format!(
            "median {median_ms:.2} ms on {kind} in {}, because the results folder is on {server}",
            place.display()
        )),
        (Ok(median_ms), None) => Finding::Yes(format!("median {median_ms:.2} ms on {kind}")),
        (Err(error), _) => unwritable(&place, &error),
    }
}

fn unwritable(folder: &Path, error: &std::io::Error) -> Finding {
    Finding::Needed(format!("{}: {error}; choose another --dir", folder.display()))
}
