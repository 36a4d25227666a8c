//! `recorder keep`: runs one program of an application, and makes sure that it leaves no process behind.
//!
//! When the program exits, or the keeper's standard input closes, the keeper kills every process below it. The input is a
//! pipe from the recorder, so it also closes when the recorder is killed. As a subreaper, the keeper inherits the
//! processes that a program detaches.

use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use nix::errno::Errno;
use nix::sched::{CloneFlags, unshare};
use nix::sys::prctl;
use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::{Pid, getegid, geteuid, getpid};
use recorder_system::error::Error;
use recorder_system::reporter;

/// The exit code of shells for a program that cannot be started.
const NOT_STARTED: u8 = 127;
/// Shells report death by a signal as this plus its number.
const SIGNALED: u8 = 128;
/// What the thread that watches the input sends to the main thread.
const INPUT_CLOSED: Signal = Signal::SIGUSR1;

/// Runs a command and returns its exit code. With `ids`, it sees itself as that user and group. Must be called while the
/// process has a single thread.
pub fn keep(ids: Option<(u32, u32)>, command: &[OsString]) -> u8 {
    let code = run(ids, command).unwrap_or_else(|error| {
        reporter::error(&Error::new(format!("cannot start {}: {error}", command[0].display())));
        NOT_STARTED
    });
    kill_descendants();
    code
}

fn run(ids: Option<(u32, u32)>, command: &[OsString]) -> io::Result<u8> {
    if let Some((user, group)) = ids {
        map_user(user, group).map_err(|error| io::Error::other(format!("cannot create a user namespace: {error}")))?;
    }
    prctl::set_child_subreaper(true)?;
    let signals: SigSet = [Signal::SIGCHLD, Signal::SIGTERM, INPUT_CLOSED].into_iter().collect();
    signals.thread_block()?;
    let program = spawn(command)?;
    std::thread::Builder::new().spawn(|| {
        // A broken input counts as closed.
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        kill(getpid(), INPUT_CLOSED)
    })?;
    loop {
        match signals.wait()? {
            // The id is still the program's, because only this thread reaps it.
            Signal::SIGTERM => kill(program, Signal::SIGTERM)?,
            INPUT_CLOSED => kill(program, Signal::SIGKILL)?,
            _ => {
                if let Some(code) = reap(program)? {
                    return Ok(code);
                }
            }
        }
    }
}

/// Enters a user namespace in which the current user has other ids, and the same rights to files.
fn map_user(user: u32, group: u32) -> io::Result<()> {
    let user_map = format!("{user} {} 1", geteuid());
    let group_map = format!("{group} {} 1", getegid());
    unshare(CloneFlags::CLONE_NEWUSER)?;
    std::fs::write("/proc/self/setgroups", "deny")?;
    std::fs::write("/proc/self/uid_map", user_map)?;
    std::fs::write("/proc/self/gid_map", group_map)
}

fn spawn(words: &[OsString]) -> io::Result<Pid> {
    let mut command = Command::new(&words[0]);
    // In a separate group, so that a script's `kill 0` spares the keeper.
    command.args(&words[1..]).stdin(Stdio::null()).process_group(0);
    // SAFETY: both are bare system calls; they neither allocate nor lock.
    unsafe {
        command.pre_exec(|| {
            SigSet::empty().thread_set_mask()?;
            Ok(prctl::set_pdeathsig(Signal::SIGKILL)?)
        })
    };
    Ok(Pid::from_raw(command.spawn()?.id() as i32))
}

/// Reaps the children that have exited. Returns the exit code of `program` if it is one of them.
fn reap(program: Pid) -> io::Result<Option<u8>> {
    loop {
        match waitpid(None, Some(WaitPidFlag::WNOHANG))? {
            WaitStatus::Exited(pid, code) if pid == program => return Ok(Some(code as u8)),
            WaitStatus::Signaled(pid, signal, _) if pid == program => return Ok(Some(SIGNALED + signal as u8)),
            WaitStatus::StillAlive => return Ok(None),
            _ => {}
        }
    }
}

/// Kills all children, and then theirs, which become this process's, until there are none.
fn kill_descendants() {
    let own_id = getpid().as_raw();
    loop {
        match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
            Err(Errno::ECHILD) => return,
            Ok(WaitStatus::StillAlive) => {}
            _ => continue,
        }
        let processes = procfs::process::all_processes().into_iter().flatten().flatten();
        let children = processes.filter(|process| process.stat().is_ok_and(|stat| stat.ppid == own_id));
        if children.filter(|child| kill(Pid::from_raw(child.pid), Signal::SIGKILL).is_ok()).count() == 0 {
            reporter::warning("cannot kill some of the application's child processes; they are still running");
            return;
        }
        // The next iteration handles an error.
        let _ = waitpid(None, None);
    }
}
