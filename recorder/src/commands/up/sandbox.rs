//! A sandbox that stays up. `recorder up` starts a daemon, which is the parent of the sandbox as in
//! [`recorder_faults::sandbox`]: when it is killed, the sandbox ends. Other commands find it by its [`state`] folder,
//! and send requests to [`daemon`], its part inside the sandbox, by [`protocol`].

mod daemon;
mod guests;
mod listeners;
mod protocol;
mod start;
mod state;

use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use nix::sched::{CloneFlags, setns};
use nix::sys::signal::{Signal, kill};
use nix::sys::stat::{fstat, stat};
use nix::unistd::Pid;
use recorder_cluster::access::Access;
use recorder_cluster::cluster::Footprint;
use recorder_cluster::discovery::member_status::ClusterStatus;
use recorder_cluster::etcd::action::{ForcedKill, MemberAction};
use recorder_cluster::etcd::authority::Authority;
use recorder_faults::faults::leftovers;
use recorder_system::error::{Error, ErrorKind, Result, all_done};
use recorder_system::etcd_flags::{TLS, scheme};
use recorder_system::messages::Connection;
use recorder_system::subprocess;
use run_folder::spec::Loopback;
use serde::de::DeserializeOwned;

use crate::cli::up::FaultsAction;
use crate::ui::terminal;
use daemon::CLIENT;
use guests::Networks;
use protocol::Request;
pub(super) use start::bring_up;
use state::{Listener, State, StateFolder};

/// Time limit for a sandbox to finish starting or ending.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(1);
const CHANGE_POLL: Duration = Duration::from_millis(20);
/// Time limit for a clean end of the sandbox before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// The state of the user's sandbox.
enum Found {
    /// There is none; the remains of a killed one have been removed.
    Nothing,
    /// It accepts requests.
    Up(StateFolder, Connection),
    /// It accepts no requests: it is starting, ending, or stuck.
    Unresponsive(StateFolder),
}

/// Returns the status of the sandbox's members; `None` when there is no sandbox.
pub(super) fn status() -> Result<Option<ClusterStatus>> {
    let Some(daemon) = connect()? else { return Ok(None) };
    let (response, _) = protocol::ask::<protocol::StatusResponse>(&daemon, &Request::Status)?;
    Ok(Some(response.into_status()))
}

/// Returns how its members are spoken to, at these addresses.
pub(super) fn access(addresses: impl Iterator<Item = SocketAddr>) -> Result<Access> {
    Access::to_own(&flags()?, addresses, std::iter::empty())
}

/// Returns what it uses of this machine. Its members descend from the daemon.
pub(super) fn footprint() -> Result<Option<Footprint>> {
    let state = StateFolder::open()?.and_then(|folder| folder.state());
    Ok(state.map(|state| Footprint { processes: vec![state.process.pid], data: Some(state.data) }))
}

/// Returns the certificate file of its members' authority, if they have one.
pub(super) fn authority() -> Result<Option<PathBuf>> {
    let state = StateFolder::open()?.and_then(|folder| folder.state());
    Ok(state.and_then(|state| Authority::certificate_file(&state.data)))
}

/// Returns the flags that the user gave its members.
pub(super) fn flags() -> Result<Vec<String>> {
    let state = StateFolder::open()?.and_then(|folder| folder.state());
    Ok(state.map_or_else(Vec::new, |state| state.flags))
}

/// Returns how its members are connected if they run on loopback ports.
pub(in crate::commands) fn loopback() -> Result<Option<Loopback>> {
    Ok(StateFolder::open()?.and_then(|folder| folder.state()?.loopback))
}

/// Ends the sandbox and the programs in its networks, and waits until all are gone; `None` when there was none.
pub(super) fn down() -> Result<Option<()>> {
    let mut done = "stopped the sandbox".to_owned();
    let mut networks = Networks::default();
    let folder = match find()? {
        Found::Nothing => return Ok(None),
        Found::Up(folder, _) => {
            let stopped =
                open_networks(&folder, &mut networks).and_then(|()| request::<(Vec<String>, PathBuf)>(&Request::Stop));
            match stopped {
                Ok(((members, data), _)) => {
                    let (members, data) = (members.join(", "), data.display());
                    done =
                        format!("stopped {members}; removed the sandbox, its forwarded ports and the data in {data}");
                }
                Err(error) => {
                    let reason = error.one_line();
                    terminal::line(format_args!("warning: killing the sandbox after a failed shutdown: {reason}"));
                    signal(&folder, Signal::SIGKILL);
                }
            }
            folder
        }
        Found::Unresponsive(folder) => {
            terminal::line("stopping a sandbox that is still starting or not responding");
            signal(&folder, Signal::SIGTERM);
            folder
        }
    };
    if !is_gone(&folder, STOP_TIMEOUT)? {
        signal(&folder, Signal::SIGKILL);
        if !is_gone(&folder, STOP_TIMEOUT)? {
            let process = folder.state().map_or_else(String::new, |state| format!(" (process {})", state.process.pid));
            return Err(Error::run(format!("the sandbox{process} did not exit after SIGKILL"))
                .hint("check whether a debugger is attached to it"));
        }
    }
    terminal::line(done);
    networks.end_guests().map(Some)
}

/// As [`down`], if a session of this name started the sandbox.
pub(super) fn down_session(session: &str) -> Result<Option<()>> {
    let state = StateFolder::open()?.and_then(|folder| folder.state());
    if state.is_some_and(|state| state.session == session) { down() } else { Ok(None) }
}

/// Adds the networks of the members and the clients to `networks`.
fn open_networks(folder: &StateFolder, networks: &mut Networks) -> Result<()> {
    for at in places(folder) {
        let (_, mut namespaces) = request::<Vec<String>>(&Request::Place { at })?;
        if let Some(network) = namespaces.pop() {
            networks.add(network)?;
        }
    }
    Ok(())
}

/// Returns the names of the locations that have a network: the members, and the clients.
fn places(folder: &StateFolder) -> impl Iterator<Item = String> + use<> {
    let members = folder.state().map(|state| state.members).unwrap_or_default();
    members.into_iter().map(|listener| listener.member).chain([CLIENT.to_owned()])
}

/// Performs an action on a member. Does not wait until a started member is ready.
pub(super) fn act(action: MemberAction, member: &str) -> Result<Option<ForcedKill>> {
    request(&Request::Act { action, member: member.to_owned() }).map(|(done, _)| done)
}

/// Sends a request to the daemon on a new connection.
fn request<T: DeserializeOwned>(request: &Request) -> Result<(T, Vec<OwnedFd>)> {
    protocol::ask(&connect()?.ok_or_else(super::nothing_up)?, request)
}

/// Moves this process, which must have a single thread, into the network of a member or of the clients. Returns the
/// members' addresses there; `None` when there is no sandbox.
pub(in crate::commands) fn enter(place: &str) -> Result<Option<Vec<String>>> {
    let Some(daemon) = connect()? else { return Ok(None) };
    let (endpoints, namespaces) = protocol::ask(&daemon, &Request::Place { at: place.to_owned() })?;
    if loopback()?.is_some() {
        if place == CLIENT {
            return Ok(Some(endpoints));
        }
        // A command that is meant for a member's link, such as `tc`, would change the machine's.
        return Err(Error::environment(format!("--at {place}: members on loopback ports have no separate networks"))
            .hint("omit --at, or run `recorder doctor` to see how to get the full sandbox"));
    }
    let [user, network] = <[OwnedFd; 2]>::try_from(namespaces).map_err(|_| {
        Error::run("cannot enter the sandbox: its daemon did not send the namespaces")
            .hint("restart the cluster with `recorder down` and `recorder up`")
    })?;
    let refused = |errno| {
        Error::environment(format!("cannot enter the cluster's network namespace: {errno}"))
            .hint("run this as the same user and with the same privileges as `recorder up`")
    };
    // A sandbox of root has no user namespace of its own, and a process cannot enter the one that it is in.
    let (own, its) = (stat("/proc/self/ns/user").map_err(refused)?, fstat(&user).map_err(refused)?);
    if (own.st_dev, own.st_ino) != (its.st_dev, its.st_ino) {
        setns(&user, CloneFlags::CLONE_NEWUSER).map_err(refused)?;
    }
    setns(&network, CloneFlags::CLONE_NEWNET).map_err(refused)?;
    Ok(Some(endpoints))
}

/// Moves this process into the clients' network, as [`enter`] does; `None` when there is no sandbox.
pub(in crate::commands) fn enter_clients() -> Result<Option<()>> {
    Ok(enter(CLIENT)?.map(drop))
}

/// Lists or clears the faults at each location of the sandbox; `None` when there is no sandbox. Must be called while
/// the process has a single thread.
pub(super) fn faults(action: &FaultsAction) -> Result<Option<()>> {
    let Found::Up(folder, _) = find_responsive()? else { return Ok(None) };
    if loopback()?.is_some() {
        return terminal::data("not inspected: the members run on loopback ports, in this machine's network").map(Some);
    }
    let mut printed = Ok(());
    let at_place = |place: String| {
        // Each in a child process, because a process cannot leave a namespace again.
        let lines = subprocess::find_out(|| {
            enter(&place)?.ok_or_else(super::nothing_up)?;
            match action {
                FaultsAction::Show { .. } => leftovers::show(),
                FaultsAction::Clear { all, .. } => leftovers::clear(*all),
            }
        });
        let lines = lines.map_err(|error| match error.kind() {
            ErrorKind::AlreadyReported(code) => {
                Error::run(format!("cannot inspect the network of {place} (exit code {code}); see the error above"))
            }
            _ => error,
        })?;
        if printed.is_ok() {
            printed = terminal::data_lines(super::faults::describe(action, &place, &lines));
        }
        Ok(None::<String>)
    };
    // An error at one location does not prevent the action at the others.
    all_done(places(&folder).map(at_place))?;
    printed.map(Some)
}

/// Connects to the sandbox's daemon; `None` when there is none.
fn connect() -> Result<Option<Connection>> {
    match find_responsive()? {
        Found::Up(_, daemon) => Ok(Some(daemon)),
        _ => Ok(None),
    }
}

/// As [`find`], but an unresponsive sandbox is an error.
fn find_responsive() -> Result<Found> {
    match find()? {
        Found::Unresponsive(_) => Err(Error::environment(
            "cannot reach the sandbox: it may be starting or stopping, or it may belong to another recorder version",
        )
        .hint("try again, or stop it with `recorder down`")),
        found => Ok(found),
    }
}

/// Searches for the sandbox. The remains of a killed one are removed and logged.
fn find() -> Result<Found> {
    let deadline = Instant::now() + CHANGE_TIMEOUT;
    loop {
        let Some(folder) = StateFolder::open()? else { return Ok(Found::Nothing) };
        if folder.lock()? {
            clear_killed(&folder);
            return Ok(Found::Nothing);
        }
        if let Ok(daemon) = Connection::open(&folder.control_socket()) {
            return Ok(Found::Up(folder, daemon));
        }
        if Instant::now() > deadline {
            return Ok(Found::Unresponsive(folder));
        }
        std::thread::sleep(CHANGE_POLL);
    }
}

/// Creates and locks the folder for a new sandbox. Fails when a sandbox is running.
fn claim() -> Result<StateFolder> {
    loop {
        let folder = StateFolder::create()?;
        if folder.lock()? {
            if folder.state().is_none() {
                return Ok(folder);
            }
            clear_killed(&folder);
            continue;
        }
        match find()? {
            // It has just ended, or another command has checked the lock at the same moment.
            Found::Nothing => {}
            Found::Up(folder, _) => {
                let what = folder.state().map_or_else(|| "one is already running".into(), |state| state.to_string());
                return Err(Error::usage(format!("cannot start a second sandbox: {what}"))
                    .hint("inspect it with `recorder status`, or stop it with `recorder down`"));
            }
            Found::Unresponsive(_) => {
                return Err(Error::usage("cannot start a sandbox while another is starting or stopping")
                    .hint("try again, or stop it with `recorder down`"));
            }
        }
    }
}

/// Removes the remains of a killed or failed sandbox, and logs it.
fn clear_killed(folder: &StateFolder) {
    if let Some(state) = folder.state() {
        let log = match folder.log() {
            log if log.is_empty() => ": it was killed, or the machine was restarted".to_owned(),
            log => format!(":\n  {log}"),
        };
        let (pid, started) = (state.process.pid, &state.started);
        terminal::line(format_args!(
            "warning: the previous sandbox (process {pid}, started {started}) exited unexpectedly{log}"
        ));
        state.remove_data();
    }
    folder.remove();
}

/// Whether the sandbox's last process ends within this time. Its remains are removed too.
fn is_gone(folder: &StateFolder, timeout: Duration) -> Result<bool> {
    let deadline = Instant::now() + timeout;
    loop {
        // The lock of a removed folder counts too: no process has it any more.
        if folder.is_unused()? {
            if folder.lock()? {
                // The daemon was killed before it could remove them.
                folder.remove_with_data();
            }
            return Ok(true);
        }
        if Instant::now() > deadline {
            return Ok(false);
        }
        std::thread::sleep(CHANGE_POLL);
    }
}

/// Sends a signal to the daemon, unless its id belongs to another process by now.
fn signal(folder: &StateFolder, signal: Signal) {
    if let Some(state) = folder.state().filter(|state| state.process.is_running()) {
        // Fails if it has just ended.
        let _ = kill(Pid::from_raw(state.process.pid), signal);
    }
}

/// Prints the addresses of the cluster that was just started. If they cannot be written, stops the cluster.
pub(super) fn print_addresses() -> Result<()> {
    let state = StateFolder::open()?.and_then(|folder| folder.state());
    let state = state.ok_or_else(|| {
        Error::run("the sandbox exited immediately after starting").hint("run `recorder doctor` to check this machine")
    })?;
    terminal::line(format_args!("{state}; stop it with `recorder down`"));
    for Listener { member, address } in &state.members {
        if let Err(error) = terminal::data(format_args!("{member}  {}://{address}", scheme(&state.flags, TLS))) {
            down()?;
            return Err(error);
        }
    }
    super::print_access(&state.flags);
    terminal::line(
        "note: the 127.0.0.1 addresses are proxied, so do not benchmark them; to connect directly, use `recorder exec \
         -- etcdctl ...`",
    );
    listeners::warn_of_low_capacity()
}

impl std::fmt::Display for State {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (members, version, pid) = (self.members.len(), &self.etcd_version, self.process.pid);
        write!(
            f,
            "a {members}-member etcd {version} cluster is running in a sandbox{} (process {pid}, since {})",
            if self.loopback.is_some() { " on loopback ports" } else { "" },
            self.started
        )
    }
}
