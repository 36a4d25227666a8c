//! `recorder up` for a sandbox: starts a daemon that outlives the command, and waits until it is ready.

use std::fs::File;
use std::io::Read;
use std::net::TcpListener;
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{SigmaskHow, Signal, kill, pthread_sigmask};
use nix::sys::signalfd::SignalFd;
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::{ForkResult, Pid, dup2_stderr, dup2_stdin, dup2_stdout, fork, setsid};
use recorder_cluster::etcd::{self, member_name};
use recorder_faults::sandbox;
use recorder_system::error::{Error, ErrorKind, Result, exit_code};
use recorder_system::signals;
use recorder_system::{data_dir, file_system, reporter};
use run_folder::spec::ClusterSpec;

use super::daemon::run_cluster;
use super::listeners::{self, OwnerGate};
use super::state::{Listener, ProcessIdentity, State, StateFolder};
use crate::cli::up::UpCommand;
use crate::commands::temporary_folder;
use crate::plan;
use crate::resolve::{self, requirements};
use crate::ui::terminal;

/// The byte that the daemon sends when the cluster is ready.
pub(super) const READY: u8 = b'R';

/// The sandbox to start.
struct Planned {
    programs: Vec<etcd::Program>,
    cluster: ClusterSpec,
    /// Folder of the members' data.
    data: PathBuf,
    /// Its parent folder, if it was created for it.
    made: Option<PathBuf>,
}

impl Planned {
    fn new(typed: &UpCommand) -> Result<Self> {
        let options = typed.etcd.clone().with_environment();
        let mut cluster = ClusterSpec {
            etcd: plan::etcd::spec(&options)?,
            conditions: plan::conditions::spec(&typed.conditions, typed.nodes)?,
            congestion_control: typed.conditions.congestion_control,
            ..ClusterSpec::sandbox(typed.nodes)
        };
        plan::conditions::check_election_timeout(&cluster)?;
        plan::etcd::check_members(&cluster.etcd, typed.nodes)?;
        resolve::sandbox::fit_without_faults(&mut cluster)?;
        let data_folder = if typed.data_dir.is_some() { data_dir::inside } else { data_dir::default_for };
        let (option, place) = typed.data_dir.as_ref().map_or(("--dir", &typed.dir), |place| ("--data-dir", place));
        let programs = requirements::check_cluster(&cluster, &options, &data_folder(place))?;
        let made = !place.exists();
        let place = requirements::place(option, place)?;
        let folder = data_folder(&place);
        if let Some(warning) = folder.parent().and_then(|parent| file_system::warning(&file_system::name(parent))) {
            reporter::warning(warning);
        }
        let data = temporary_folder(&folder, "kept");
        Ok(Self { programs, cluster, data, made: made.then_some(place) })
    }
}

/// Starts the daemon and waits until its cluster is ready; returns the exit code. The daemon's errors are printed from
/// its log. Must be called while the process has a single thread.
pub(in super::super) fn bring_up(typed: &UpCommand, session: &str) -> Result<u8> {
    let inherited = inherited_files();
    let folder = super::claim()?;
    // From here on, the folder belongs to this command, which removes it after a failure.
    let started = start(typed, session, &folder, &inherited);
    if !matches!(started, Ok(0)) {
        folder.remove_with_data();
    }
    started
}

fn start(typed: &UpCommand, session: &str, folder: &StateFolder, inherited: &[i32]) -> Result<u8> {
    let planned = Planned::new(typed)?;
    let log = folder.new_log()?;
    pthread_sigmask(SigmaskHow::SIG_BLOCK, Some(&signals::handled()), None)
        .map_err(|errno| failed("blocking signals", errno))?;
    let (starter, daemons_end) = UnixStream::pair()
        .map_err(|error| Error::environment(format!("cannot create a socket for the sandbox daemon: {error}")))?;
    // SAFETY: the process has a single thread, so the child may go on using the heap and locks.
    match unsafe { fork() }.map_err(|errno| failed("fork", errno))? {
        ForkResult::Child => {
            drop(starter);
            let ended = become_daemon(&log, inherited).and_then(|()| run(&planned, session, folder, daemons_end));
            let code = ended.unwrap_or_else(print_error);
            if code == 0 {
                folder.remove_with_data();
            } else if let Some(state) = folder.state() {
                // The command that started it, or the next one, prints its log and removes the folder.
                state.remove_data();
            }
            std::process::exit(i32::from(code));
        }
        ForkResult::Parent { child } => {
            drop(daemons_end);
            let code = wait_until_ready(child, starter)?;
            // The daemon's errors and warnings are this command's output.
            let log = folder.log();
            if !log.is_empty() {
                terminal::line(log);
            }
            Ok(code)
        }
    }
}

fn print_error(error: Error) -> u8 {
    terminal::error(&error);
    error.code()
}

/// Runs the daemon. It is the sandbox's parent: when it ends, so does the sandbox.
fn run(planned: &Planned, session: &str, folder: &StateFolder, starter: UnixStream) -> Result<u8> {
    // Opened here because the process leaves the host's network below.
    let listeners = listeners::open(planned.programs.len() as u8)?;
    let gate = OwnerGate::new();
    let member = |(index, listener): (usize, &TcpListener)| {
        let address = listener
            .local_addr()
            .map_err(|error| Error::environment(format!("cannot get the address of a forwarded port: {error}")))?;
        Ok(Listener { member: member_name(index as u8), address })
    };
    let state = State {
        process: ProcessIdentity::of(std::process::id() as i32)
            .ok_or_else(|| Error::environment("cannot read /proc/self/stat").hint("check that /proc is mounted"))?,
        started: chrono::Utc::now().format("%Y-%m-%d %H:%M:%S UTC").to_string(),
        session: session.to_owned(),
        etcd_version: etcd::common_version(planned.programs.iter().map(|program| program.version.as_str())),
        flags: planned.programs.first().map_or_else(Vec::new, |program| program.flags().to_vec()),
        members: listeners.iter().enumerate().map(member).collect::<Result<_>>()?,
        loopback: planned.cluster.loopback,
        data: planned.data.clone(),
        made: planned.made.clone(),
    };
    folder.write_state(&state)?;
    let ended = sandbox::run_for(&planned.cluster, || {
        run_cluster(&planned.programs, &planned.cluster, folder, &state, listeners, gate, starter)
            .map_or_else(print_error, |()| 0)
    });
    // These errors are worded for runs, and offer to recover results that do not exist here.
    ended.map_err(|error| match error.kind() {
        ErrorKind::Interrupted => Error::interrupted("aborted; the cluster was not started"),
        ErrorKind::Run => Error::run("the sandbox was killed by a signal")
            .hint("check `dmesg` for an out-of-memory kill, then try again"),
        _ => error,
    })
}

/// Detaches this process from the command's terminal, session, working folder and open files.
fn become_daemon(log: &File, inherited: &[i32]) -> Result<()> {
    setsid().map_err(|errno| failed("setsid", errno))?;
    std::env::set_current_dir("/")
        .map_err(|error| Error::environment(format!("cannot change directory to /: {error}")))?;
    let nothing =
        File::open("/dev/null").map_err(|error| Error::environment(format!("cannot open /dev/null: {error}")))?;
    dup2_stdin(&nothing)
        .and_then(|()| dup2_stdout(log))
        .and_then(|()| dup2_stderr(log))
        .map_err(|errno| failed("redirecting its output", errno))?;
    for file in inherited {
        // `make` and some test runners wait until such a file is closed everywhere; they must not wait for the daemon.
        // SAFETY: nothing in this program uses these files, which were open before it began.
        unsafe { libc::close(*file) };
    }
    Ok(())
}

/// Returns the files beyond the three standard ones that the parent process left open.
fn inherited_files() -> Vec<i32> {
    let Ok(entries) = std::fs::read_dir("/proc/self/fd") else { return Vec::new() };
    let files = entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
    let files: Vec<i32> = files.filter(|file| *file > 2).collect();
    // The folder that was just read was open too, and is closed by now.
    files.into_iter().filter(|file| std::fs::read_link(format!("/proc/self/fd/{file}")).is_ok()).collect()
}

/// Waits until the daemon is ready (0) or has ended (its exit code), and forwards signals meanwhile.
fn wait_until_ready(daemon: Pid, mut starter: UnixStream) -> Result<u8> {
    let signals = SignalFd::new(&signals::handled()).map_err(|errno| failed("waiting for signals", errno))?;
    loop {
        let mut waits =
            [PollFd::new(starter.as_fd(), PollFlags::POLLIN), PollFd::new(signals.as_fd(), PollFlags::POLLIN)];
        match poll(&mut waits, PollTimeout::NONE) {
            Ok(_) | Err(Errno::EINTR) => {}
            Err(errno) => return Err(failed("waiting for the daemon", errno)),
        }
        if waits[1].any().unwrap_or(false) {
            let signal = signals.read_signal().ok().flatten();
            if let Some(signal) = signal.and_then(|signal| Signal::try_from(signal.ssi_signo as i32).ok()) {
                // The first signal ends the start cleanly, the second one kills the daemon. Fails if the daemon has
                // ended.
                let _ = kill(daemon, signal);
            }
            continue;
        }
        let mut received = [0];
        if starter.read(&mut received).is_ok_and(|length| length == 1) && received == [READY] {
            return Ok(0);
        }
        return match waitpid(daemon, None) {
            // The daemon must not end before it is ready, so code 0 is a failure too.
            Ok(WaitStatus::Exited(_, 0)) => Ok(exit_code::RUN_FAILED),
            Ok(WaitStatus::Exited(_, code)) => Ok(u8::try_from(code).unwrap_or(exit_code::RUN_FAILED)),
            Ok(status) => Err(Error::run(format!("the sandbox daemon was killed during startup ({status:?})"))
                .hint("check `dmesg` for an out-of-memory kill, then try again")),
            Err(errno) => Err(failed("waiting for the daemon", errno)),
        };
    }
}

fn failed(what: &str, errno: Errno) -> Error {
    Error::environment(format!("cannot start the sandbox daemon: {what} failed ({errno})"))
}
