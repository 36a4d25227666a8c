//! Reads a container's CPU use from this machine's kernel, because the engine's own statistics are up to two seconds
//! old.

use recorder_system::clock::monotonic_ns;

use crate::faults::process::cgroup::GroupReader;
use crate::faults::process::proc::cpu_ns;

/// CPU time of a container's first process, and how often its control group throttled it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Reading {
    /// When it was read.
    pub(super) at_ns: i64,
    /// CPU time since its start; `None` when it has ended or is not visible.
    pub(super) used_ns: Option<u64>,
    /// Periods in which it had to wait for the next one.
    pub(super) throttled_times: u64,
    /// Time that it waited, summed over all CPUs.
    pub(super) throttled_ns: u64,
}

/// The first process of a container, and its control group.
#[derive(Debug, Clone)]
pub(super) struct Inside {
    pid: i32,
    group: GroupReader,
}

impl Inside {
    /// Returns the process with this id if it belongs to the container; `None` when the engine's ids mean nothing here,
    /// because the engine is in a virtual machine or the recorder in a container.
    pub(super) fn of(pid: i32, container: &str) -> Option<Self> {
        let groups = std::fs::read_to_string(format!("/proc/{pid}/cgroup")).ok()?;
        if container.is_empty() || !groups.contains(container) {
            return None;
        }
        Some(Self { pid, group: GroupReader::of_process(pid).ok()? })
    }

    /// Reads the counters.
    pub(super) fn reading(&self) -> Reading {
        // The group is gone when the container has ended.
        let throttled = self.group.throttled().unwrap_or_default();
        Reading {
            at_ns: monotonic_ns(),
            used_ns: cpu_ns(self.pid),
            throttled_times: throttled.times,
            throttled_ns: throttled.waited_ns,
        }
    }
}
