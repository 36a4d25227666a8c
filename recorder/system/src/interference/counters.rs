//! Reads the kernel's counters of the CPUs and of one disk.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::sys::stat::{major, minor};
use procfs::KernelVersion;

use super::own_processes::{OwnUsage, counter};
use super::scheduler::SchedulerClock;
use crate::clock::monotonic_ns;
use crate::cpus::Cpus;
use crate::host_info::ticks_to_s;

/// The unit of `/sys/block/*/stat`, whatever the size of the device's sectors.
const SECTOR_BYTES: u64 = 512;

/// Totals at one time.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Counters {
    /// CPU time of all programs, since an arbitrary start.
    pub(super) busy_s: f64,
    pub(super) steal_s: f64,
    pub(super) own_cpu_s: f64,
    pub(super) disk: Option<DiskCounters>,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct DiskCounters {
    /// Read and written by anyone.
    pub(super) device_bytes: u64,
    /// Read and written by our processes, on any disk.
    pub(super) own_bytes: u64,
    /// In the page cache and not yet on a disk.
    pub(super) dirty_bytes: u64,
    /// Anyone's completed writes, and the time that they took.
    pub(super) writes: u64,
    pub(super) write_ms: u64,
}

/// The CPUs that this process may use, and the disk with the members' data.
#[derive(Debug)]
pub(super) struct Machine {
    cpus: Vec<usize>,
    /// Without one, the busy time is derived from the idle time in `/proc/stat`.
    scheduler: Option<SchedulerClock>,
    disk_stat: Option<PathBuf>,
}

impl Machine {
    pub(super) fn new(data: Option<&Path>) -> Self {
        let Cpus(cpus) = Cpus::allowed();
        let has_exact_idle_time = KernelVersion::current().is_ok_and(|version| version < KernelVersion::new(7, 2, 0));
        let stat = fs::read_to_string("/proc/stat").unwrap_or_default();
        let has_all_cpus = stat.matches("\ncpu").count() == cpus.len();
        let scheduler =
            if has_exact_idle_time { None } else { SchedulerClock::find(Path::new("/"), &cpus, has_all_cpus) };
        Self { cpus, scheduler, disk_stat: data.and_then(disk_stat) }
    }

    pub(super) fn cpus(&self) -> usize {
        self.cpus.len()
    }

    /// Returns `None` if `/proc/stat` is hidden, or lacks one of the CPUs.
    pub(super) fn read(&self, own: OwnUsage) -> Option<Counters> {
        let mut counters = Counters { own_cpu_s: ticks_to_s(own.cpu_ticks), ..Counters::default() };
        let mut cpus_found = 0;
        let mut idle_s = 0.0;
        for line in fs::read_to_string("/proc/stat").ok()?.lines().skip(1).map_while(|line| line.strip_prefix("cpu")) {
            let numbers: Vec<u64> = line.split(' ').flat_map(str::parse).collect();
            let [cpu, _user, _nice, _system, idle, iowait, _irq, _softirq, steal, ..] = numbers[..] else {
                return None;
            };
            if self.cpus.contains(&(cpu as usize)) {
                cpus_found += 1;
                idle_s += ticks_to_s(idle + iowait);
                counters.steal_s += ticks_to_s(steal);
            }
        }
        counters.busy_s = match &self.scheduler {
            Some(scheduler) => scheduler.busy_ns(&self.cpus)? as f64 / 1e9,
            None => self.cpus.len() as f64 * monotonic_ns() as f64 / 1e9 - idle_s - counters.steal_s,
        };
        counters.disk = own.disk_bytes.and_then(|own_bytes| self.read_disk(own_bytes));
        // Some sandboxed kernels report zeros only.
        (cpus_found == self.cpus.len() && idle_s > 0.0).then_some(counters)
    }

    fn read_disk(&self, own_bytes: u64) -> Option<DiskCounters> {
        let stat = fs::read_to_string(self.disk_stat.as_ref()?).ok()?;
        let numbers: Vec<u64> = stat.split_ascii_whitespace().flat_map(str::parse).collect();
        let [_, _, sectors_read, _, writes, _, sectors_written, write_ms, ..] = numbers[..] else { return None };
        let memory = fs::read_to_string("/proc/meminfo").ok()?;
        Some(DiskCounters {
            device_bytes: (sectors_read + sectors_written) * SECTOR_BYTES,
            own_bytes,
            writes,
            write_ms,
            dirty_bytes: (counter(&memory, "\nDirty:")? + counter(&memory, "\nWriteback:")?) * 1024,
        })
    }
}

/// Returns the statistics of the whole disk under a path. File systems without a device of their own, such as tmpfs,
/// overlayfs, btrfs and ZFS, have none.
fn disk_stat(path: &Path) -> Option<PathBuf> {
    let device = std::path::absolute(path).ok()?.ancestors().find_map(|path| path.metadata().ok())?.dev();
    let folder = format!("/sys/dev/block/{}:{}", major(device), minor(device));
    Some(whole_disk(Path::new(&folder))?.join("stat"))
}

/// Follows a device's folder in sysfs through partitions, LVM and LUKS. It stops at a device on several disks, since a
/// RAID multiplies our own writes.
fn whole_disk(device: &Path) -> Option<PathBuf> {
    let device = fs::canonicalize(device).ok()?;
    if device.join("partition").exists() {
        return whole_disk(device.parent()?);
    }
    let lower = fs::read_dir(device.join("slaves")).into_iter().flatten().flatten();
    let mut disks: BTreeSet<_> = lower.filter_map(|entry| whole_disk(&entry.path())).collect();
    if disks.len() == 1 { disks.pop_first() } else { Some(device) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_disk_below_mapped_devices_but_not_below_a_raid() {
        let folder = tempfile::tempdir().unwrap();
        let sysfs = folder.path().canonicalize().unwrap();
        for partition in ["sda/sda1", "sdb/sdb1"] {
            fs::create_dir_all(sysfs.join(partition).join("partition")).unwrap();
        }
        for (upper, lower) in [("luks", "sda/sda1"), ("lvm", "luks"), ("raid", "sda/sda1"), ("raid", "sdb/sdb1")] {
            let links = sysfs.join(upper).join("slaves");
            fs::create_dir_all(&links).unwrap();
            std::os::unix::fs::symlink(sysfs.join(lower), links.join(lower.replace('/', "-"))).unwrap();
        }
        for (device, disk) in [("sda", "sda"), ("sda/sda1", "sda"), ("lvm", "sda"), ("raid", "raid")] {
            assert_eq!(whole_disk(&sysfs.join(device)), Some(sysfs.join(disk)));
        }
    }
}
