//! Measures the machine's load that is not Laggard's, as the machine's total minus the use of our own processes.
//!
//! Totals also include processes that we cannot see, for example in other containers. docs/results/accuracy.md has the
//! measurements behind the thresholds.

mod counters;
mod own_processes;
mod saturation;
mod scheduler;

use std::path::Path;
use std::time::Duration;

use run_folder::interference::{Episode, Interference, Resource};

use self::counters::{Counters, DiskCounters, Machine};
use self::own_processes::OwnProcesses;
pub use self::saturation::wait_for_saturation;

/// Share of the CPUs that other programs, or other virtual machines, must use to disturb a run.
const CPU_SHARE_MIN: f64 = 0.2;
const DISK_BYTES_PER_S_MIN: f64 = 10e6;
/// What a file system adds to our writes in its journal and metadata, as a multiple of them.
const DISK_OVERHEAD: f64 = 1.0;
/// The kernel counts CPU time in steps of 10 ms, which is too coarse for shorter intervals.
const INTERVAL_NS_MIN: i64 = 400_000_000;
/// Length of the measurement in [`measure_now`].
const PROBE_TIME: Duration = Duration::from_millis(500);
/// Further episodes extend the last one of their kind, so that the manifest stays small.
const EPISODES_MAX: usize = 1_000;

/// A disk that jobs share has become slow if a write takes longer than this many syncs did for one job, plus the slack.
const SHARED_WRITE_FACTOR: f64 = 1.5;
const SHARED_WRITE_SLACK: Duration = Duration::from_millis(1);
/// With less traffic of others, a slow disk is not their doing.
const SHARED_BYTES_PER_S_MIN: f64 = 0.5e6;

/// The machine of a run that has only a share of its CPUs, and whose disk other jobs use too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SharedMachine {
    /// How many runs use it.
    pub jobs: usize,
    /// The time of a write and its sync under the load of one run.
    pub sync_time: Duration,
}

impl SharedMachine {
    /// Whether writes that take this long are slower than a single run's.
    pub fn is_disk_slow(self, write_time: Duration) -> bool {
        write_time > self.sync_time.mul_f64(SHARED_WRITE_FACTOR) + SHARED_WRITE_SLACK
    }
}

/// The load of others in an interval.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct OtherLoad {
    /// CPUs that other processes used.
    pub cpus: f64,
    /// CPUs that the hypervisor gave to other machines.
    pub steal_cpus: f64,
    /// Traffic on the disk that our processes do not explain; `None` if it cannot be measured.
    pub disk_bytes_per_s: Option<f64>,
    /// CPUs that all programs used, including ours.
    busy_cpus: f64,
    /// The traffic on the disk from which it disturbs.
    disk_bytes_per_s_min: f64,
}

impl OtherLoad {
    /// Returns the loads that disturb a run on a machine with `cpus` CPUs.
    fn above_thresholds(self, cpus: usize) -> impl Iterator<Item = (Resource, f64)> {
        // Nothing can be stolen from an idle CPU, so those beyond the first two do not raise that threshold.
        let wanted_cpus = (self.busy_cpus + self.steal_cpus).max(2.0).min(cpus as f64);
        let loads = [
            (Resource::Cpu, self.cpus, CPU_SHARE_MIN * cpus as f64),
            (Resource::Steal, self.steal_cpus, CPU_SHARE_MIN * wanted_cpus),
            (Resource::Disk, self.disk_bytes_per_s.unwrap_or(0.0), self.disk_bytes_per_s_min),
        ];
        loads.into_iter().filter(|(_, load, threshold)| load >= threshold).map(|(resource, load, _)| (resource, load))
    }
}

/// Samples the load of others, and collects the episodes in which it is high.
#[derive(Debug)]
pub struct InterferenceMeter {
    machine: Machine,
    own: OwnProcesses,
    history: History,
}

impl InterferenceMeter {
    /// Creates a meter for the disk with `data`. This process, those in `roots` and all their descendants are ours.
    pub fn new(roots: &[i32], data: Option<&Path>, shared_machine: Option<SharedMachine>) -> Self {
        let machine = Machine::new(data);
        Self {
            history: History { shared_machine, ..History::new(machine.cpus()) },
            machine,
            own: OwnProcesses::new(roots),
        }
    }

    /// Reads the counters, and returns the load since the previous sample if it is known. Load that ended before time 0
    /// makes no episode.
    pub fn sample(&mut self, time_ns: i64) -> Option<OtherLoad> {
        let counters = self.read()?;
        self.history.add(time_ns, counters)
    }

    /// Takes the last sample, and returns the episodes; `None` if nothing could be measured.
    pub fn finish(&mut self, time_ns: i64) -> Option<Interference> {
        if let Some(counters) = self.read() {
            self.history.add_last(time_ns, counters);
        }
        self.history.interference.clone()
    }

    fn read(&mut self) -> Option<Counters> {
        self.machine.read(self.own.usage()?)
    }
}

/// Measures the load of others for a moment, while nothing of ours runs.
pub fn measure_now(data: Option<&Path>) -> Option<Interference> {
    let mut meter = InterferenceMeter::new(&[], data, None);
    let start_ns = super::clock::monotonic_ns();
    meter.sample(0);
    std::thread::sleep(PROBE_TIME);
    meter.finish(super::clock::monotonic_ns() - start_ns)
}

/// Turns successive counters into loads and episodes.
#[derive(Debug)]
struct History {
    cpus: usize,
    shared_machine: Option<SharedMachine>,
    previous: Option<(i64, Counters)>,
    before_previous: Option<(i64, Counters)>,
    /// Bytes that our processes wrote, and that may still be in the page cache.
    unflushed_bytes: u64,
    interference: Option<Interference>,
}

impl History {
    fn new(cpus: usize) -> Self {
        Self {
            cpus,
            shared_machine: None,
            previous: None,
            before_previous: None,
            unflushed_bytes: 0,
            interference: None,
        }
    }

    fn add(&mut self, time_ns: i64, now: Counters) -> Option<OtherLoad> {
        if self.previous.is_some_and(|(from_ns, _)| time_ns - from_ns < INTERVAL_NS_MIN) {
            return None;
        }
        self.before_previous = self.previous.replace((time_ns, now));
        let Some((from_ns, before)) = self.before_previous else {
            self.unflushed_bytes = now.disk.map_or(0, |disk| disk.own_bytes.min(disk.dirty_bytes));
            return None;
        };
        // A process that exits without being waited for takes its counters with it.
        if now.own_cpu_s < before.own_cpu_s {
            return None;
        }
        let interval_s = (time_ns - from_ns) as f64 / 1e9;
        let steal_cpus = (now.steal_s - before.steal_s) / interval_s;
        let busy_cpus = ((now.busy_s - before.busy_s) / interval_s).min(self.cpus as f64);
        let disk_bytes = before.disk.zip(now.disk).and_then(|(before, now)| self.other_disk_bytes(before, now));
        let load = OtherLoad {
            cpus: (busy_cpus - (now.own_cpu_s - before.own_cpu_s) / interval_s).max(0.0),
            steal_cpus,
            disk_bytes_per_s: disk_bytes.map(|bytes| bytes / interval_s),
            busy_cpus,
            disk_bytes_per_s_min: self.disk_threshold(before.disk.zip(now.disk)),
        };
        if time_ns > 0 {
            self.record(from_ns, time_ns, load);
        }
        Some(load)
    }

    /// A run that is too short for an interval, as those of `bench` often are, is measured with the end of its warm-up.
    fn add_last(&mut self, time_ns: i64, now: Counters) {
        self.add(time_ns, now);
        if self.interference.is_none() {
            self.previous = self.before_previous;
            // Without the disk, because `unflushed_bytes` belongs to a later sample.
            self.add(time_ns, Counters { disk: None, ..now });
        }
    }

    /// The traffic of other jobs is expected, and disturbs only if the disk has become slow.
    fn disk_threshold(&self, counters: Option<(DiskCounters, DiskCounters)>) -> f64 {
        let (Some(shared_machine), Some((before, now))) = (self.shared_machine, counters) else {
            return DISK_BYTES_PER_S_MIN;
        };
        let writes = now.writes.saturating_sub(before.writes).max(1);
        let write_time = Duration::from_millis(now.write_ms.saturating_sub(before.write_ms)).div_f64(writes as f64);
        if shared_machine.is_disk_slow(write_time) {
            SHARED_BYTES_PER_S_MIN
        } else {
            DISK_BYTES_PER_S_MIN * shared_machine.jobs as f64
        }
    }

    /// Our writes are counted when they enter the page cache, and the disk's when they leave it.
    fn other_disk_bytes(&mut self, before: DiskCounters, now: DiskCounters) -> Option<f64> {
        let device_bytes = now.device_bytes.checked_sub(before.device_bytes)?;
        let own_bytes = now.own_bytes.checked_sub(before.own_bytes)?;
        let due_bytes = self.unflushed_bytes + own_bytes;
        self.unflushed_bytes = due_bytes.min(now.dirty_bytes);
        Some((device_bytes as f64 - due_bytes as f64 - DISK_OVERHEAD * own_bytes as f64).max(0.0))
    }

    fn record(&mut self, from_ns: i64, to_ns: i64, load: OtherLoad) {
        let interference = self.interference.get_or_insert(Interference { cpus: self.cpus, ..Interference::default() });
        interference.is_disk_measured |= load.disk_bytes_per_s.is_some();
        for (resource, mean) in load.above_thresholds(self.cpus) {
            let episode = Episode { resource, from_ns, to_ns, mean };
            let is_full = interference.episodes.len() >= EPISODES_MAX;
            match interference.episodes.iter_mut().rfind(|last| last.resource == resource) {
                Some(last) if last.to_ns == from_ns || is_full => {
                    let total = last.mean * last.length_ns() as f64 + mean * episode.length_ns() as f64;
                    last.to_ns = to_ns;
                    last.mean = total / last.length_ns() as f64;
                }
                _ => interference.episodes.push(episode),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND_NS: i64 = 1_000_000_000;
    const MB: u64 = 1_000_000;

    /// Returns the episodes on two CPUs, given what was added to the counters in each second from -1 s on.
    fn episodes(seconds: &[Counters]) -> Vec<(Resource, i64, i64, f64)> {
        episodes_of(History::new(2), seconds)
    }

    fn episodes_of(mut history: History, seconds: &[Counters]) -> Vec<(Resource, i64, i64, f64)> {
        let mut total = Counters { disk: Some(DiskCounters::default()), ..Counters::default() };
        history.add(-SECOND_NS, total);
        for (end_s, added) in (0..).zip(seconds) {
            total.busy_s += added.busy_s;
            total.steal_s += added.steal_s;
            total.own_cpu_s += added.own_cpu_s;
            total.disk = total.disk.zip(added.disk).map(|(total, added)| DiskCounters {
                device_bytes: total.device_bytes + added.device_bytes,
                own_bytes: total.own_bytes + added.own_bytes,
                writes: total.writes + added.writes,
                write_ms: total.write_ms + added.write_ms,
                ..added
            });
            history.add(end_s * SECOND_NS, total);
        }
        let episodes = history.interference.unwrap().episodes.into_iter();
        episodes.map(|one| (one.resource, one.from_ns / SECOND_NS, one.to_ns / SECOND_NS, one.mean)).collect()
    }

    fn cpu(own_cpu_s: f64, other_s: f64, steal_s: f64) -> Counters {
        Counters { busy_s: own_cpu_s + other_s, steal_s, own_cpu_s, disk: None }
    }

    fn disk(own_mb: u64, device_mb: u64, dirty_mb: u64) -> Counters {
        let disk = DiskCounters {
            device_bytes: device_mb * MB,
            own_bytes: own_mb * MB,
            dirty_bytes: dirty_mb * MB,
            ..DiskCounters::default()
        };
        Counters { disk: Some(disk), ..cpu(0.0, 0.0, 0.0) }
    }

    #[test]
    fn episodes_omit_the_warm_up_and_our_own_load() {
        let seconds =
            [cpu(0.0, 2.0, 0.0), cpu(2.0, 0.0, 0.0), cpu(0.5, 1.0, 0.0), cpu(0.5, 1.5, 0.0), cpu(1.0, 0.0, 1.0)];
        assert_eq!(episodes(&seconds), [(Resource::Cpu, 1, 3, 1.25), (Resource::Steal, 3, 4, 1.0)]);
    }

    #[test]
    fn short_run_is_measured_with_the_end_of_its_warm_up() {
        let mut history = History::new(2);
        history.add(-SECOND_NS * 3 / 4, cpu(0.0, 0.0, 0.0));
        history.add(0, cpu(0.0, 0.75, 0.0));
        history.add_last(SECOND_NS / 4, cpu(0.0, 1.0, 0.0));
        let episode = Episode { resource: Resource::Cpu, from_ns: -SECOND_NS * 3 / 4, to_ns: SECOND_NS / 4, mean: 1.0 };
        assert_eq!(history.interference.unwrap().episodes, [episode]);
    }

    #[test]
    fn idle_cpus_absorb_other_programs_but_not_steal() {
        let load = OtherLoad {
            cpus: 1.0,
            steal_cpus: 1.5,
            disk_bytes_per_s: None,
            busy_cpus: 3.0,
            disk_bytes_per_s_min: DISK_BYTES_PER_S_MIN,
        };
        assert!(load.above_thresholds(96).eq([(Resource::Steal, 1.5)]));
    }

    #[test]
    fn own_writes_explain_a_later_flush_only_once() {
        let seconds = [disk(0, 0, 0), disk(500, 0, 500), disk(0, 0, 500), disk(0, 500, 0), disk(0, 100, 0)];
        assert_eq!(episodes(&seconds), [(Resource::Disk, 3, 4, 100e6)]);
    }

    #[test]
    fn other_jobs_disturb_only_while_the_disk_is_disk_slow_or_has_more_traffic_than_they_explain() {
        let shared_machine = Some(SharedMachine { jobs: 2, sync_time: Duration::from_millis(1) });
        let seconds = [(0, 0), (19, 2), (7, 4), (4, 9), (30, 1)].map(|(device_mb, write_ms)| {
            let mut counters = disk(2, device_mb, 0);
            counters.disk = counters.disk.map(|disk| DiskCounters { writes: 100, write_ms: 100 * write_ms, ..disk });
            counters
        });
        let episodes = episodes_of(History { shared_machine, ..History::new(2) }, &seconds);
        assert_eq!(episodes, [(Resource::Disk, 1, 2, 3e6), (Resource::Disk, 3, 4, 26e6)]);
    }

    #[test]
    fn lost_counters_of_our_processes_are_no_load() {
        assert_eq!(episodes(&[cpu(2.0, 0.0, 0.0), cpu(-1.5, 2.0, 0.0), cpu(2.0, 0.0, 0.0)]), []);
    }
}
