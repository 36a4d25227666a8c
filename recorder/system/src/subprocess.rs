//! Runs a task in a child process, because a process that has entered a sandbox's namespaces cannot leave them.

use std::io;
use std::time::Duration;

use nix::errno::Errno;
use nix::sys::prctl;
use nix::sys::signal::{SigSet, SigmaskHow, Signal, kill, pthread_sigmask, raise};
use nix::sys::time::TimeSpec;
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::{ForkResult, Pid, fork, getpid, getppid, setpgid};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::error::{Error, Result, exit_code};
use crate::messages::Connection;
use crate::signals;

/// Starts child processes, and passes signals on to them.
#[derive(Debug)]
pub struct Supervisor {
    watched: SigSet,
    /// How many signals have arrived.
    signals: u32,
    /// Whether the child is killed at the second signal; otherwise it handles that itself.
    kills: bool,
}

impl Supervisor {
    /// Takes over signal handling. Must be called while the process has a single thread.
    pub fn new() -> Result<Self> {
        let mut watched = signals::handled();
        watched.add(Signal::SIGCHLD);
        pthread_sigmask(SigmaskHow::SIG_BLOCK, Some(&watched), None)
            .map_err(|errno| failed("blocking signals", errno))?;
        Ok(Self { watched, signals: 0, kills: false })
    }

    /// As [`Supervisor::new`], but the second signal kills the child.
    pub fn killing_at_second_signal() -> Result<Self> {
        Ok(Self { kills: true, ..Self::new()? })
    }

    /// Whether a signal has arrived.
    pub fn interrupted(&self) -> bool {
        self.signals > 0
    }

    /// Runs `inside` in a child process, which dies with this one. Returns its exit code. If a signal killed it, that is
    /// an error for a supervisor that kills, else the code of a failed run.
    pub fn run(&mut self, inside: impl FnOnce() -> Result<u8>) -> Result<u8> {
        let child = self.start(inside)?;
        self.wait(child)
    }

    /// As [`Self::run`], but returns the child without waiting for it.
    pub fn start(&self, inside: impl FnOnce() -> Result<u8>) -> Result<Pid> {
        let supervisor = getpid();
        // SAFETY: the process has a single thread, so the child may go on using the heap and locks.
        match unsafe { fork() }.map_err(|errno| failed("fork", errno))? {
            ForkResult::Child => {
                let code = bind_to(supervisor).and_then(|()| inside()).unwrap_or_else(|error| {
                    crate::reporter::error(&error);
                    error.code()
                });
                std::process::exit(i32::from(code));
            }
            ForkResult::Parent { child } => Ok(child),
        }
    }

    /// Passes signals on to `child` until it ends, and returns its exit code.
    pub fn wait(&mut self, child: Pid) -> Result<u8> {
        loop {
            if let Some((_, code)) = self.wait_for_any(&[child], Duration::from_hours(1))? {
                return Ok(code);
            }
        }
    }

    /// Passes signals on to all `children` until one ends, and returns it with its exit code; `None` if nothing happened
    /// within `timeout`.
    pub fn wait_for_any(&mut self, children: &[Pid], timeout: Duration) -> Result<Option<(Pid, u8)>> {
        while let Some(signal) = self.next_signal(timeout)? {
            if signal != Signal::SIGCHLD {
                self.pass_on(signal, children);
                continue;
            }
            for &child in children {
                let Some(code) = self.reap(child)? else { continue };
                if children.len() > 1 {
                    // One signal stands for all children that have ended.
                    raise(Signal::SIGCHLD).map_err(|errno| failed("raising a signal", errno))?;
                }
                return Ok(Some((child, code)));
            }
        }
        Ok(None)
    }

    fn next_signal(&self, timeout: Duration) -> Result<Option<Signal>> {
        let timeout = TimeSpec::from(timeout);
        // SAFETY: the set and the timeout live through the call, which needs no place for details.
        let number = unsafe { libc::sigtimedwait(self.watched.as_ref(), std::ptr::null_mut(), timeout.as_ref()) };
        match Errno::result(number).and_then(Signal::try_from) {
            Ok(signal) => Ok(Some(signal)),
            Err(Errno::EAGAIN | Errno::EINTR) => Ok(None),
            Err(errno) => Err(failed("waiting for signals", errno)),
        }
    }

    /// Counts a signal, and sends it to the children. They end their runs at the first one, and everything at the second.
    pub fn pass_on(&mut self, signal: Signal, children: &[Pid]) {
        if self.interrupted() && signals::counts_only_as_first(signal) {
            return;
        }
        self.signals += 1;
        let signal = if self.signals > 1 && self.kills { Signal::SIGKILL } else { signal };
        for &child in children {
            // An error means that it has just ended; SIGCHLD follows.
            let _ = kill(child, signal);
        }
    }

    /// Returns the exit code of a child if it has ended.
    fn reap(&self, child: Pid) -> Result<Option<u8>> {
        match waitpid(child, Some(WaitPidFlag::WNOHANG)) {
            Ok(WaitStatus::Exited(_, code)) => Ok(Some(u8::try_from(code).unwrap_or(u8::MAX))),
            Ok(WaitStatus::Signaled(..)) if self.signals > 1 && self.kills => Err(Error::interrupted(
                "aborted by a second interrupt before cleanup finished, so the newest run folder may be incomplete",
            )
            .hint("run `recorder recover RUN_FOLDER` to repair it")),
            Ok(WaitStatus::Signaled(_, signal, _)) if self.kills => {
                Err(Error::run(format!("the recorder process was killed by {signal}"))
                    .hint("if it left a run folder, run `recorder recover RUN_FOLDER` to repair it"))
            }
            Ok(WaitStatus::Signaled(_, signal, _)) => {
                crate::reporter::error(&Error::run(format!("the process recording the run was killed by {signal}")));
                Ok(Some(exit_code::RUN_FAILED))
            }
            Ok(_) => Ok(None),
            Err(errno) => Err(failed("waiting for it to exit", errno)),
        }
    }
}

/// Makes this process end with its parent, and moves it out of the terminal's process group: Ctrl-C reaches the parent
/// alone, which passes it on exactly once.
fn bind_to(parent: Pid) -> Result<()> {
    prctl::set_pdeathsig(Signal::SIGKILL).map_err(|errno| failed("setting the parent-death signal", errno))?;
    if getppid() != parent {
        return Err(Error::run("the recorder was killed while starting a run"));
    }
    setpgid(Pid::from_raw(0), Pid::from_raw(0)).map_err(|errno| failed("creating a process group", errno))?;
    // The parent waits for this signal; older kernels tell the runtime of ended processes by it.
    let mut unblocked = SigSet::empty();
    unblocked.add(Signal::SIGCHLD);
    pthread_sigmask(SigmaskHow::SIG_UNBLOCK, Some(&unblocked), None)
        .map_err(|errno| failed("unblocking signals", errno))
}

/// Runs `inside` in a child process and returns its result. Must be called while the process has a single thread.
///
/// This keeps the process free of threads, and of the signal pipe that an async runtime leaves behind and that a
/// process forked later would share.
pub fn find_out<T: Serialize + DeserializeOwned>(inside: impl FnOnce() -> Result<T>) -> Result<T> {
    let broken =
        |error: io::Error| Error::environment(format!("cannot communicate with a recorder subprocess: {error}"));
    let (answer, childs_end) = Connection::pair().map_err(broken)?;
    let mut supervisor = Supervisor::new()?;
    let code = supervisor.run(move || {
        childs_end.send(&inside()?).map_err(broken)?;
        Ok(0)
    })?;
    match code {
        0 if supervisor.interrupted() => Err(Error::interrupted("interrupted; nothing was started")),
        0 => answer.receive().map_err(broken)?.ok_or_else(|| broken(io::ErrorKind::UnexpectedEof.into())),
        // The child has printed why.
        code => Err(Error::already_reported(code)),
    }
}

fn failed(what: &str, errno: Errno) -> Error {
    Error::environment(format!("cannot run a recorder subprocess: {what} failed ({errno})"))
}

/// Runs `inside` in a child process without a sandbox, and returns its exit code. Signals are blocked until `inside`
/// handles them; the second one ends it at once.
pub fn run_here(inside: impl FnOnce() -> u8) -> Result<u8> {
    // A child process, because the process that is killed at the second signal must not be the one that waits for it.
    Supervisor::killing_at_second_signal()?.run(|| Ok(inside()))
}
