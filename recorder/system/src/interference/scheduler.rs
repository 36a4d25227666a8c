//! Reads the scheduler's exact CPU time of all programs.
//!
//! Since Linux 7.2, `/proc/stat` samples short idle periods at the tick. A load in step with the tick, such as 500 requests
//! a second, then seems up to a whole CPU larger or smaller than it is.

use std::fs;
use std::path::{Path, PathBuf};

use super::own_processes::counter;

/// A source of CPU time that ordinary users can read.
#[derive(Debug)]
pub(super) enum SchedulerClock {
    /// `cpuacct.usage_percpu` of the root of cgroup v1.
    Cpuacct(PathBuf),
    /// The groups below the root of cgroup v2. The root's own figure comes from ticks.
    TopLevelGroups(PathBuf),
    /// `/proc/schedstat`. It advances only at a context switch, so a program that has a CPU to itself shows late.
    Schedstat(PathBuf),
}

impl SchedulerClock {
    /// Returns the best source below `root` that covers all programs on `cpus`, and no other CPU.
    pub(super) fn find(root: &Path, cpus: &[usize], has_all_cpus: bool) -> Option<Self> {
        let groups = root.join("sys/fs/cgroup");
        let mut candidates = Vec::new();
        // A container sees only its own group. Only the machine's root group has `release_agent`, or lacks `cgroup.type`.
        if groups.join("cpuacct/release_agent").exists() {
            candidates.push(Self::Cpuacct(groups.join("cpuacct/cpuacct.usage_percpu")));
        }
        // systemd leaves only kernel threads in the root group.
        if has_all_cpus && groups.join("init.scope").exists() && !groups.join("cgroup.type").exists() {
            candidates.push(Self::TopLevelGroups(groups));
        }
        candidates.push(Self::Schedstat(root.join("proc/schedstat")));
        candidates.into_iter().find(|clock| clock.busy_ns(cpus).is_some_and(|ns| ns > 0))
    }

    pub(super) fn busy_ns(&self, cpus: &[usize]) -> Option<u64> {
        match self {
            Self::Cpuacct(path) => {
                let text = fs::read_to_string(path).ok()?;
                let times: Vec<&str> = text.split_ascii_whitespace().collect();
                cpus.iter().map(|cpu| times.get(*cpu)?.parse::<u64>().ok()).sum()
            }
            Self::TopLevelGroups(path) => {
                let entries = fs::read_dir(path).ok()?.flatten();
                let groups = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
                let texts = groups.map(|group| fs::read_to_string(group.path().join("cpu.stat")));
                texts.map(|text| Some(counter(&text.ok()?, "usage_usec")? * 1000)).sum()
            }
            Self::Schedstat(path) => {
                let text = fs::read_to_string(path).ok()?;
                let times = text.lines().filter_map(parse_schedstat_line);
                Some(times.filter(|(cpu, _)| cpus.contains(cpu)).map(|(_, ns)| ns).sum())
            }
        }
    }
}

/// Returns a CPU's number, and the time for which tasks have run on it.
fn parse_schedstat_line(line: &str) -> Option<(usize, u64)> {
    let mut fields = line.strip_prefix("cpu")?.split(' ');
    Some((fields.next()?.parse().ok()?, fields.nth(6)?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(root: &Path, name: &str, text: &str) {
        let path = root.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Reads a machine with two CPUs.
    fn busy_ns(root: &Path, cpus: &[usize]) -> Option<u64> {
        SchedulerClock::find(root, cpus, cpus.len() == 2)?.busy_ns(cpus)
    }

    #[test]
    fn chooses_a_source_that_sees_all_programs_on_our_cpus() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        assert_eq!(busy_ns(root, &[0, 1]), None);

        write(
            root,
            "proc/schedstat",
            "version 17\ncpu0 0 0 0 0 0 0 10 7 7\ndomain0 MC 3 0 0\ncpu1 0 0 0 0 0 0 20 7 7\n",
        );
        write(root, "sys/fs/cgroup/init.scope/cpu.stat", "usage_usec 1\nuser_usec 7\n");
        write(root, "sys/fs/cgroup/user.slice/cpu.stat", "usage_usec 2\nuser_usec 7\n");
        assert_eq!(busy_ns(root, &[0, 1]), Some(3000));
        assert_eq!(busy_ns(root, &[1]), Some(20), "groups do not tell CPUs apart");

        write(root, "sys/fs/cgroup/cgroup.type", "domain\n");
        write(root, "sys/fs/cgroup/cpuacct/cpuacct.usage_percpu", "100 200 \n");
        assert_eq!(busy_ns(root, &[0, 1]), Some(30), "a container's groups omit other programs");

        write(root, "sys/fs/cgroup/cpuacct/release_agent", "");
        assert_eq!(busy_ns(root, &[1]), Some(200));
    }
}
