//! Identifies a member's process even if its id is reused, reads its state and CPU time, and sends signals to its
//! process group.

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill, killpg};
use nix::time::{clock_getcpuclockid, clock_gettime};
use nix::unistd::{Pid, getpgid};
use recorder_system::error::{Error, Result};
use recorder_system::process_stat::ProcessStat;

use crate::faults::protocol::{MemberProcess, ProcessKind};

/// A member's process, with its process group if the recorder started it.
#[derive(Debug, Clone)]
pub(super) struct Proc {
    name: String,
    pid: Pid,
    start_ticks: u64,
    /// Whether signals go to its whole process group, which it leads.
    has_group: bool,
}

impl Proc {
    /// Returns the process of a member.
    ///
    /// # Errors
    /// A run error when it is a container, has ended, or shares its process group with others, which would be hit
    /// too.
    pub(super) fn of(member: &MemberProcess) -> Result<Self> {
        let name = member.name.clone();
        let (pid, has_group) = match member.form {
            ProcessKind::Process(pid) => (pid, true),
            ProcessKind::ProcessOfOthers(pid) => (pid, false),
            ProcessKind::Container(_) => {
                return Err(Error::run(format!(
                    "{name} is a container, so this fault must be injected through Docker"
                ))
                .hint("use --mechanism engine"));
            }
        };
        let ended = || Error::run(format!("{name}: process {pid} has exited"));
        let stat = ProcessStat::of(pid).filter(|stat| pid > 0 && !stat.is_dead()).ok_or_else(ended)?;
        let pid = Pid::from_raw(pid);
        if has_group && getpgid(Some(pid)) != Ok(pid) {
            return Err(Error::run(format!(
                "cannot signal {name} without affecting other processes: process {pid} does not have a process group \
                 of its own"
            )));
        }
        Ok(Self { name, pid, start_ticks: stat.start_ticks, has_group })
    }

    /// Returns the member's name.
    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// Returns the process id.
    pub(super) fn pid(&self) -> i32 {
        self.pid.as_raw()
    }

    /// Returns what signals are sent to, as `kill` takes it.
    pub(super) fn signalled(&self) -> String {
        if self.has_group { format!("-- -{}", self.pid) } else { self.pid.to_string() }
    }

    /// Returns its state, as in `R` or `T`; `None` when it has ended.
    pub(super) fn state(&self) -> Option<char> {
        let stat = ProcessStat::of(self.pid())?;
        (stat.start_ticks == self.start_ticks && !stat.is_dead()).then_some(stat.state)
    }

    /// Whether it is stopped.
    pub(super) fn is_stopped(&self) -> bool {
        self.state() == Some('T')
    }

    /// Returns the CPU time of all its threads since its start, from the process's CPU clock; `None` when it has ended.
    ///
    /// `/proc` has this in ticks of 10 ms only, too coarse for a limit of a few percent.
    pub(super) fn cpu_ns(&self) -> Option<u64> {
        cpu_ns(self.pid())
    }

    /// Stops it.
    pub(super) fn stop(&self) -> Result<()> {
        self.signal(Signal::SIGSTOP)
    }

    /// Kills it.
    pub(super) fn kill(&self) -> Result<()> {
        self.signal(Signal::SIGKILL)
    }

    /// Continues it; does nothing if it has ended.
    pub(super) fn resume(&self) -> Result<()> {
        if self.state().is_none() { Ok(()) } else { self.signal(Signal::SIGCONT) }
    }

    fn signal(&self, signal: Signal) -> Result<()> {
        let (name, pid) = (&self.name, self.pid);
        if self.state().is_none() {
            return Err(Error::run(format!("cannot send {signal} to {name}: process {pid} has exited")));
        }
        match if self.has_group { killpg(pid, signal) } else { kill(pid, signal) } {
            Err(Errno::ESRCH) if signal == Signal::SIGCONT => Ok(()),
            sent => {
                sent.map_err(|errno| Error::run(format!("cannot send {signal} to {name} (process {pid}): {errno}")))
            }
        }
    }
}

/// Returns the CPU time of all threads of a process since its start; `None` when it has ended.
pub(super) fn cpu_ns(pid: i32) -> Option<u64> {
    let time = clock_getcpuclockid(Pid::from_raw(pid)).and_then(clock_gettime).ok()?;
    u64::try_from(time.tv_sec() * 1_000_000_000 + time.tv_nsec()).ok()
}
