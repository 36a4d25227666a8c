//! Clusters that stay up between commands: `recorder up`, `down`, `exec`, and actions on single members. Each backend
//! has its own module; this one has what they share.

pub(crate) mod containers;
pub(crate) mod faults;
mod leftover_keys;
pub(crate) mod member;
pub(crate) mod sandbox;

use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::access::{Access, OWN_PASSWORD, OWN_USER};
use recorder_cluster::cluster::Footprint;
use recorder_cluster::discovery::member_status::ClusterStatus;
use recorder_faults::docker::Engine;
use recorder_faults::faults::congestion_control;
use recorder_faults::faults::leftovers;
use recorder_system::error::{Error, Result};
use recorder_system::etcd_flags::{TLS, USERS, is_set};
use recorder_system::proxy;
use recorder_system::{programs, subprocess};
use run_folder::spec::{Backend, CongestionControl};

use super::block_on;
use crate::cli::ClusterKind;
use crate::cli::up::{DownCommand, ExecCommand, UpCommand, UpKind};
use crate::plan::conditions;
use crate::resolve::{self, Purpose};
use crate::ui::terminal;

/// Exit codes with the same meaning as in shells.
const CANNOT_BE_RUN: u8 = 126;
const NOT_FOUND: u8 = 127;

/// Starts a cluster that stays up, and returns the exit code. Must be called while the process has a single thread.
pub(crate) fn up(typed: &UpCommand, credentials: &Credentials) -> Result<u8> {
    bring_up(typed, "up", credentials)?;
    match typed.cluster {
        UpKind::Sandbox => sandbox::print_addresses()?,
        UpKind::Docker => containers::print_addresses()?,
    }
    Ok(0)
}

/// Starts a cluster as [`up`] does, without printing its addresses. It is labelled with the session's name.
/// Must be called while the process has a single thread.
pub(super) fn bring_up(typed: &UpCommand, session: &str, credentials: &Credentials) -> Result<()> {
    match typed.cluster {
        UpKind::Sandbox => match sandbox::bring_up(typed, session)? {
            0 => Ok(()),
            code => Err(Error::already_reported(code)),
        },
        UpKind::Docker => match conditions::spec(&typed.conditions, typed.nodes)?.options().first() {
            Some((option, _)) => Err(conditions::needs_sandbox(&format!("--{option}"), "--cluster docker").into()),
            None => containers::bring_up(typed, session, credentials),
        },
    }
}

/// Returns the status of the running cluster; `None` when there is none. Members that do not answer are no error.
/// Starts a runtime, so async tasks must call it by `spawn_blocking`.
pub(super) fn status(cluster: &ClusterKind, credentials: &Credentials) -> Result<Option<ClusterStatus>> {
    find(cluster, sandbox::status, || containers::status(cluster, credentials))
}

/// As [`status`], for a command that will load or disturb the cluster: `None` also if the user prefers a sandbox to
/// containers that were found automatically. Must be called while the process has a single thread.
pub(super) fn status_for_load(
    cluster: &ClusterKind,
    purpose: Purpose,
    credentials: &Credentials,
) -> Result<Option<ClusterStatus>> {
    let Some(status) = subprocess::find_out(|| status(cluster, credentials))? else { return Ok(None) };
    if *cluster != ClusterKind::Auto || status.backend != Backend::Docker {
        return Ok(Some(status));
    }
    if !resolve::may_use_running_containers(purpose, credentials)? {
        return Ok(None);
    }
    // The first request may have lacked the credentials.
    subprocess::find_out(|| self::status(&cluster.pinned_to(Backend::Docker), credentials))
}

/// Returns how the members of the running cluster with this status are spoken to.
pub(super) fn access(cluster: &ClusterKind, status: &ClusterStatus, credentials: &Credentials) -> Result<Access> {
    let addresses = status.members.iter().flat_map(|row| [row.address.parse().ok(), row.reachable_at()]).flatten();
    if status.backend == Backend::Docker {
        containers::access(&cluster.selection(), credentials)
    } else {
        sandbox::access(addresses)
    }
}

/// Returns what the running cluster with this status uses of this machine, if that is known.
pub(super) fn footprint(cluster: &ClusterKind, status: &ClusterStatus) -> Result<Option<Footprint>> {
    if status.backend == Backend::Docker { containers::footprint(&cluster.selection()) } else { sandbox::footprint() }
}

/// Returns a hint that says how to get a new cluster instead of the running one.
pub(super) fn new_cluster_hint(status: &ClusterStatus) -> &'static str {
    // `recorder down` refuses containers that the user started.
    if status.backend == Backend::Docker {
        "for a new cluster, use --cluster sandbox"
    } else {
        "for a new cluster, first stop this one with `recorder down`"
    }
}

/// Handles a congestion control that cannot be set: an error if the user chose it, and a warning for the default.
fn report_congestion_control(problem: &str, chosen: Option<CongestionControl>) -> Result<()> {
    if let Some(algorithm) = chosen.and_then(CongestionControl::algorithm) {
        return Err(congestion_control::refusal(algorithm, problem));
    }
    terminal::line(format_args!(
        "warning: cannot set TCP's congestion control, so the members use this machine's: {problem}"
    ));
    Ok(())
}

/// Prints which options of etcdctl a new cluster with these flags needs.
fn print_access(flags: &[String]) {
    let options: Vec<_> = options_of_etcdctl(flags).map(|(option, value)| format!("{option}={value}")).collect();
    if !options.is_empty() {
        terminal::line(format_args!("note: to connect with etcdctl, use {}", options.join(" ")));
    }
}

/// Returns the options of etcdctl for a cluster that the recorder started with these flags.
fn options_of_etcdctl(flags: &[String]) -> impl Iterator<Item = (&'static str, String)> {
    let tls = is_set(flags, TLS).then(|| ("--insecure-skip-tls-verify", "true".to_owned()));
    let user = is_set(flags, USERS).then(|| ("--user", format!("{OWN_USER}:{OWN_PASSWORD}")));
    tls.into_iter().chain(user)
}

/// Removes the running cluster, and returns the exit code.
pub(crate) fn down(typed: &DownCommand) -> Result<u8> {
    leftovers::release_groups();
    if find(&typed.cluster, sandbox::down, || containers::down(typed.volumes))?.is_none() {
        terminal::line("no cluster is running");
    }
    Ok(0)
}

/// Removes the running cluster with its data, if a session of this name started it. Returns whether it did.
pub(super) fn take_down(cluster: &ClusterKind, session: &str) -> Result<bool> {
    Ok(find(cluster, || sandbox::down_session(session), || containers::down_session(session))?.is_some())
}

/// How programs reach a running cluster.
struct Reached {
    endpoints: Vec<String>,
    /// The members' flags, if the recorder started them.
    flags: Option<Vec<String>>,
    /// The certificate file of their authority, if the recorder created one.
    authority: Option<PathBuf>,
}

/// Whether a program is etcdctl 3.4 or later, which needs no `ETCDCTL_API`. Recent versions warn about that variable.
fn is_etcdctl_with_api_3(program: &Path) -> bool {
    if !program.ends_with("etcdctl") {
        return false;
    }
    let output =
        Command::new(program).arg("version").env("PATH", programs::search_path()).env_remove("ETCDCTL_API").output();
    output.is_ok_and(|output| String::from_utf8_lossy(&output.stdout).contains("API version: 3"))
}

/// Replaces this process by a program in the running cluster's network; returns an exit code only if that fails. Must
/// be called while the process has a single thread.
pub(crate) fn exec(typed: &ExecCommand, credentials: &Credentials) -> Result<u8> {
    let sandbox = || {
        let flags = sandbox::flags()?;
        let authority = sandbox::authority()?;
        Ok(sandbox::enter(&typed.at)?.map(|endpoints| Reached { endpoints, flags: Some(flags), authority }))
    };
    let found = find(&typed.cluster, sandbox, || {
        if typed.cluster == ClusterKind::Auto && !resolve::may_use_running_containers(Purpose::Exec, credentials)? {
            return Ok(None);
        }
        containers::endpoints(&typed.cluster.selection(), &typed.at, credentials)
    })?;
    let Reached { endpoints, flags, authority } = found.ok_or_else(nothing_up)?;
    let (program, arguments) = typed.program.split_first().expect("clap asks for one");
    let mut command = Command::new(program);
    command.args(arguments).env("PATH", programs::search_path());
    command.envs(proxy::exemptions(&endpoints));
    if is_etcdctl_with_api_3(Path::new(program)) {
        command.env_remove("ETCDCTL_API");
    } else {
        command.env("ETCDCTL_API", "3");
    }
    match flags {
        // The user's variables are for clusters that others have started.
        Some(_) => ["CACERT", "CERT", "KEY", "USER", "PASSWORD", "INSECURE_SKIP_TLS_VERIFY"].iter().for_each(|name| {
            command.env_remove(format!("ETCDCTL_{name}"));
        }),
        None => drop(command.envs(credentials.clone().variables())),
    }
    let access = flags.iter().flat_map(|flags| options_of_etcdctl(flags));
    let access = access.chain(authority.map(|file| ("--cacert", file.display().to_string())));
    for (option, value) in [("--endpoints", endpoints.join(","))].into_iter().chain(access) {
        let variable = format!("ETCDCTL_{}", option.trim_start_matches('-').to_uppercase().replace('-', "_"));
        // etcdctl refuses to run with both the option and the variable.
        match arguments.iter().any(|argument| argument.as_encoded_bytes().starts_with(option.as_bytes())) {
            true => command.env_remove(variable),
            false => command.env(variable, value),
        };
    }
    let error = command.exec();
    // This is also the system's error when `PATH` contains a folder that the user cannot read.
    let not_found = error.kind() == io::ErrorKind::NotFound
        || program.to_str().is_some_and(|name| !name.contains('/') && programs::find(name).is_none());
    let (problem, code) =
        if not_found { ("command not found".into(), NOT_FOUND) } else { (error.to_string(), CANNOT_BE_RUN) };
    terminal::error(&Error::usage(format!("cannot run {}: {problem}", program.display())));
    Ok(code)
}

/// Calls the requested backend; by default the sandbox and then, if there is an engine, the containers.
fn find<T>(
    cluster: &ClusterKind,
    sandbox: impl FnOnce() -> Result<Option<T>>,
    containers: impl FnOnce() -> Result<Option<T>>,
) -> Result<Option<T>> {
    match cluster {
        ClusterKind::Sandbox => sandbox(),
        ClusterKind::Docker(_) => containers(),
        ClusterKind::Auto => match sandbox()? {
            Some(found) => Ok(Some(found)),
            None if block_on(async { Ok(Engine::connect().await.is_ok()) })? => containers(),
            None => Ok(None),
        },
    }
}

/// Returns the error for an action without a running cluster.
pub(super) fn nothing_up() -> Error {
    Error::environment("no cluster is running").hint("start one with `recorder up`")
}
