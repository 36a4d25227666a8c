//! Reads the state and the start time of a process from `/proc`.

use procfs::FromRead;
use procfs::process::Stat;

/// A process at the moment of the call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProcessStat {
    /// As in `R` or `T`.
    pub state: char,
    /// When it was started, in clock ticks since boot. With the id this identifies a process.
    pub start_ticks: u64,
}

impl ProcessStat {
    /// Returns `None` without such a process.
    pub fn of(pid: i32) -> Option<Self> {
        let stat = Stat::from_file(format!("/proc/{pid}/stat")).ok()?;
        Some(Self { state: stat.state, start_ticks: stat.starttime })
    }

    /// Whether it has ended, and its parent has not asked for its exit code yet.
    pub fn is_dead(self) -> bool {
        matches!(self.state, 'Z' | 'X' | 'x')
    }

    /// Whether it is stopped, by a signal or a debugger.
    pub fn is_stopped(self) -> bool {
        matches!(self.state, 'T' | 't')
    }
}
