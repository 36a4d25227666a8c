//! Runs the recorder in a sandbox of user, mount, pid and network namespaces, so that nothing outlives a run.
//!
//! The recorder forks before any thread starts. The parent stays outside of the pid namespace, forwards signals and
//! waits. The child is pid 1 inside: when it ends, by whatever cause, the kernel ends every process in the sandbox, and
//! with the last one removes every link, rule and mount. When the parent is killed, the kernel kills the child.

pub mod network;
pub mod offloads;
mod restriction;

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::mount::{MsFlags, mount};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sched::{CloneFlags, unshare};
use nix::sys::prctl;
use nix::sys::signal::Signal;
use nix::unistd::{ForkResult, Pid, fork, getegid, geteuid, getppid, setpgid};
use recorder_system::error::{Error, Result};
use recorder_system::messages::Connection;
use recorder_system::subprocess::{self, Supervisor};
use run_folder::spec::ClusterSpec;

use self::restriction::namespaces_refused;

/// Runs `inside` in a child process that can start this cluster, and returns its exit code. See [`run_inside`].
pub fn run_for(cluster: &ClusterSpec, inside: impl FnOnce() -> u8) -> Result<u8> {
    if cluster.loopback.is_some() { subprocess::run_here(inside) } else { run_inside(inside) }
}

/// Runs `trial` in new namespaces, and prints nothing. The inner result is the trial's, or says why there are no
/// namespaces. Must be called while the process has a single thread.
pub fn try_inside(trial: impl FnOnce() -> Result<()>) -> Result<Result<()>> {
    subprocess::find_out(|| {
        let (receiver, sender) = Connection::pair().map_err(trial_failed)?;
        if let Err(error) = fork_init(move |setup| u8::from(sender.send(&setup.and_then(|()| trial())).is_err())) {
            return Ok(Err(error));
        }
        receiver.receive().map_err(trial_failed)?.ok_or_else(|| trial_failed(io::ErrorKind::UnexpectedEof.into()))
    })
}

fn trial_failed(error: io::Error) -> Error {
    Error::environment(format!("cannot test this machine's namespaces: {error}"))
}

/// Runs `inside` as pid 1 of new namespaces and returns its exit code.
///
/// Must be called while the process has a single thread. `inside` starts with signals blocked, so that none is lost before
/// it has handlers. The second signal kills the sandbox.
pub fn run_inside(inside: impl FnOnce() -> u8) -> Result<u8> {
    fork_init(|setup| match setup {
        Ok(()) => inside(),
        Err(error) => {
            recorder_system::reporter::error(&error);
            recorder_system::error::exit_code::ENVIRONMENT
        }
    })
}

/// Forks pid 1 of new namespaces, which calls `inside` with the result of its setup.
fn fork_init(inside: impl FnOnce(Result<()>) -> u8) -> Result<u8> {
    let mut supervisor = Supervisor::killing_at_second_signal()?;
    let death_signal = ParentDeathSignal::of_this_process();
    enter_namespaces()?;
    death_signal.restore()?;
    let (parent_alive, parent_end) = nix::unistd::pipe().map_err(|errno| refused("creating a pipe", errno))?;
    // SAFETY: the process has a single thread, so the child may go on using the heap and locks.
    match unsafe { fork() }.map_err(|errno| refused("forking into the PID namespace", errno))? {
        ForkResult::Child => {
            drop(parent_end);
            std::process::exit(i32::from(inside(become_init(parent_alive))));
        }
        ForkResult::Parent { child } => {
            drop(parent_alive);
            let code = supervisor.wait(child);
            drop(parent_end);
            code
        }
    }
}

/// The process whose death ends this one (`PR_SET_PDEATHSIG`), if any. Entering a user namespace silently clears that
/// setting.
#[derive(Debug)]
pub struct ParentDeathSignal {
    signal: Option<Signal>,
    parent: Pid,
}

impl ParentDeathSignal {
    /// Reads the current setting.
    pub fn of_this_process() -> Self {
        Self { signal: prctl::get_pdeathsig().ok().flatten(), parent: getppid() }
    }

    /// Restores the setting.
    pub fn restore(self) -> Result<()> {
        let Some(signal) = self.signal else { return Ok(()) };
        prctl::set_pdeathsig(signal).map_err(|errno| refused("setting the parent-death signal", errno))?;
        if getppid() == self.parent { Ok(()) } else { Err(Error::run("the recorder was killed while starting a run")) }
    }
}

/// Moves this process into new namespaces; only its children enter the pid namespace.
fn enter_namespaces() -> Result<()> {
    let needed = CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWNET;
    // Removes the shared memory of an application that is killed, such as PostgreSQL.
    let needed = needed | CloneFlags::CLONE_NEWIPC;
    let (uid, gid) = (geteuid(), getegid());
    // Root needs no user namespace. Root without `CAP_SYS_ADMIN`, as in many containers, creates one like any other
    // user.
    if uid.is_root() && unshare(needed).is_ok() {
        return Ok(());
    }
    unshare(CloneFlags::CLONE_NEWUSER | needed).map_err(|errno| match errno {
        // Its usual text would be "No space left on device".
        Errno::ENOSPC => namespaces_refused("their limit is reached"),
        errno => namespaces_refused(errno.desc()),
    })?;
    // AppArmor may allow an ordinary user to create a namespace, and then forbid every action in it.
    let write = |file: &str, text: String| {
        std::fs::write(file, text).map_err(|error| namespaces_refused(&format!("{file}: {error}")))
    };
    write("/proc/self/setgroups", "deny".into())?;
    write("/proc/self/uid_map", format!("0 {uid} 1"))?;
    write("/proc/self/gid_map", format!("0 {gid} 1"))
}

/// The child's part: binds its life to the parent's, and mounts its own file systems.
fn become_init(parent_alive: OwnedFd) -> Result<()> {
    prctl::set_pdeathsig(Signal::SIGKILL).map_err(|errno| refused("setting the parent-death signal", errno))?;
    // The parent may have died before the line above. Its pid does not show that (it is 0 in here); a closed pipe does.
    let mut parent = [PollFd::new(parent_alive.as_fd(), PollFlags::POLLIN)];
    let hung_up =
        poll(&mut parent, PollTimeout::ZERO).map_err(|errno| refused("polling the parent process", errno))? > 0;
    if hung_up {
        return Err(Error::run("the recorder was killed during startup"));
    }
    // In its own process group, so that Ctrl-C reaches only the parent, which forwards it exactly once.
    setpgid(Pid::from_raw(0), Pid::from_raw(0)).map_err(|errno| refused("creating a process group", errno))?;
    let none: Option<&Path> = None;
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none)
        .map_err(|errno| namespaces_refused(&format!("cannot mount: {errno}")))?;
    let safe = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    // Without its own /proc, pids in here would name processes of the host.
    mount(Some("proc"), "/proc", Some("proc"), safe, none).map_err(|errno| match errno {
        Errno::EPERM => namespaces_refused("parts of /proc are masked"),
        errno => refused("mounting /proc", errno),
    })?;
    // iptables keeps its lock in `/run`; the host's is not writable without root, and must not be locked from here.
    let programs = Kept::below_run();
    mount(Some("tmpfs"), "/run", Some("tmpfs"), safe, Some("mode=0755,size=16m"))
        .map_err(|errno| refused("mounting a tmpfs on /run", errno))?;
    programs.into_iter().try_for_each(Kept::put_back).map_err(|error| {
        Error::environment(format!("cannot make programs under /run available in the sandbox: {error}"))
    })
}

/// An entry directly below `/run` that PATH leads through, as on NixOS.
#[derive(Debug)]
enum Kept {
    /// A symbolic link and its target.
    Link(PathBuf, PathBuf),
    /// A folder, kept open.
    Folder(PathBuf, File),
}

impl Kept {
    fn below_run() -> Vec<Self> {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let top =
            |folder: PathBuf| Some(Path::new("/run").join(folder.strip_prefix("/run").ok()?.components().next()?));
        let tops: BTreeSet<PathBuf> = std::env::split_paths(&path).filter_map(top).collect();
        let kept = |top: PathBuf| match std::fs::read_link(&top) {
            Ok(target) => Some(Self::Link(top, target)),
            Err(_) => File::open(&top).ok().map(|open| Self::Folder(top, open)),
        };
        tops.into_iter().filter_map(kept).collect()
    }

    fn put_back(self) -> std::io::Result<()> {
        match self {
            Self::Link(at, target) => std::os::unix::fs::symlink(target, at),
            Self::Folder(at, open) => {
                std::fs::create_dir(&at)?;
                let source = format!("/proc/self/fd/{}", open.as_raw_fd());
                Ok(mount(Some(source.as_str()), &at, None::<&str>, MsFlags::MS_BIND | MsFlags::MS_REC, None::<&str>)?)
            }
        }
    }
}

fn refused(what: &str, errno: Errno) -> Error {
    Error::environment(format!("cannot set up the sandbox: {what} failed ({errno})"))
        .hint("in a container, check that the seccomp profile allows this")
}
