//! Sums up the CPU time and the disk traffic of a family of processes.

use std::collections::BTreeMap;
use std::fs;

/// A reading is repeated if a process exits during it, because its counters then move to its parent.
const ATTEMPTS_MAX: usize = 3;

/// What the processes, and the children that they have waited for, have used so far.
#[derive(Debug, Clone, Copy)]
pub(super) struct OwnUsage {
    pub(super) cpu_ticks: u64,
    /// `None` if a process belongs to another user, or the kernel does not count it.
    pub(super) disk_bytes: Option<u64>,
}

/// Some processes and their descendants.
#[derive(Debug)]
pub(super) struct OwnProcesses {
    /// For each process seen, whether it is ours. Other programs' files are thus read only once.
    known: BTreeMap<i32, bool>,
}

impl OwnProcesses {
    pub(super) fn new(roots: &[i32]) -> Self {
        let roots = roots.iter().copied().chain([std::process::id() as i32]);
        Self { known: roots.map(|pid| (pid, true)).collect() }
    }

    pub(super) fn usage(&mut self) -> Option<OwnUsage> {
        (0..ATTEMPTS_MAX).find_map(|_| self.read())
    }

    fn read(&mut self) -> Option<OwnUsage> {
        let entries = fs::read_dir("/proc").ok()?.flatten();
        let mut pids: Vec<i32> = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
        pids.sort_unstable();
        self.known.retain(|pid, _| pids.binary_search(pid).is_ok());
        let mut usage = OwnUsage { cpu_ticks: 0, disk_bytes: Some(0) };
        for pid in pids {
            if self.is_own(pid) {
                // The file of the CPU time is read last, so that it notices an exit in between.
                usage.disk_bytes = usage.disk_bytes.and_then(|total| Some(total + disk_bytes(pid)?));
                usage.cpu_ticks += ProcessTimes::read(pid)?.cpu_ticks;
            }
        }
        Some(usage)
    }

    fn is_own(&mut self, pid: i32) -> bool {
        if let Some(is_own) = self.known.get(&pid) {
            return *is_own;
        }
        let is_own = ProcessTimes::read(pid).is_some_and(|process| self.is_own(process.parent));
        self.known.insert(pid, is_own);
        is_own
    }
}

/// Two facts of `/proc/PID/stat`. The procfs crate parses all 52 fields, which delays requests in a debug build.
struct ProcessTimes {
    parent: i32,
    /// User and system time of the process, and of the children that it has waited for.
    cpu_ticks: u64,
}

impl ProcessTimes {
    fn read(pid: i32) -> Option<Self> {
        let bytes = fs::read(format!("/proc/{pid}/stat")).ok()?;
        // The name comes before, and may contain any byte.
        let after_name = bytes.rsplit(|byte| *byte == b')').next()?;
        let mut fields = str::from_utf8(after_name).ok()?.split_ascii_whitespace();
        let parent = fields.nth(1)?.parse().ok()?;
        let cpu_ticks = fields.skip(9).take(4).map(|ticks| ticks.parse::<u64>().ok()).sum::<Option<u64>>()?;
        Some(Self { parent, cpu_ticks })
    }
}

fn disk_bytes(pid: i32) -> Option<u64> {
    let text = fs::read_to_string(format!("/proc/{pid}/io")).ok()?;
    Some(counter(&text, "\nread_bytes:")? + counter(&text, "\nwrite_bytes:")?)
}

/// Returns the number after `name` in a file of `/proc`.
pub(super) fn counter(text: &str, name: &str) -> Option<u64> {
    text.split_once(name)?.1.split_ascii_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn counts_exited_descendants_but_not_the_parent() {
        let mut own = OwnProcesses::new(&[]);
        let before = own.usage().unwrap().cpu_ticks;
        // The inner shell spins for one second of CPU time. On a busy machine, `ulimit -t` can end it earlier.
        let script = "sh -c 'while read s </proc/$$/stat; set -- $s; [ $((${14} + ${15})) -lt 100 ]; do :; done'; true";
        Command::new("sh").args(["-c", script]).output().unwrap();
        assert!(own.usage().unwrap().cpu_ticks - before >= 90);
        assert!(!own.is_own(nix::unistd::getppid().as_raw()));
    }
}
