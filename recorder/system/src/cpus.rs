//! Divides the CPUs that this process may use among concurrent jobs.

use std::fs;
use std::num::NonZero;

use itertools::Itertools;
use nix::sched::{CpuSet, sched_getaffinity, sched_setaffinity};
use nix::unistd::Pid;

use crate::error::{Error, Result};

/// Some of the machine's CPUs, by their numbers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cpus(pub Vec<usize>);

impl Cpus {
    /// Returns the CPUs that this thread may run on.
    pub fn allowed() -> Self {
        let allowed = sched_getaffinity(Pid::from_raw(0)).unwrap_or_default();
        Self((0..CpuSet::count()).filter(|cpu| allowed.is_set(*cpu) == Ok(true)).collect())
    }

    /// Confines this thread to them, and all that it starts from now on.
    pub fn confine(&self) -> Result<()> {
        let mut set = CpuSet::new();
        let filled = self.0.iter().try_for_each(|cpu| set.set(*cpu));
        filled.and_then(|()| sched_setaffinity(Pid::from_raw(0), &set)).map_err(|errno| {
            Error::environment(format!("cannot confine a run to the CPUs {}: {errno}", self.0.iter().join(", ")))
        })
    }
}

/// The usable CPUs, grouped by the core whose hardware threads they are.
#[derive(Debug, Clone)]
pub struct Topology {
    cores: Vec<Vec<usize>>,
    usable: usize,
}

impl Topology {
    /// Reads the topology of this process's CPUs.
    pub fn read() -> Self {
        let by_core = Cpus::allowed().0.into_iter().into_group_map_by(|cpu| {
            let path = format!("/sys/devices/system/cpu/cpu{cpu}/topology/thread_siblings_list");
            fs::read_to_string(path).unwrap_or_else(|_| cpu.to_string())
        });
        let usable = std::thread::available_parallelism().map_or(1, NonZero::get);
        Self { cores: by_core.into_values().sorted().collect(), usable }
    }

    /// Returns how many CPUs can be busy at once. A container's quota may allow fewer than it shows.
    pub fn usable(&self) -> usize {
        self.usable
    }

    /// Returns the most CPUs that each of so many jobs can have. Jobs share a core only if there are too few.
    pub fn cpus_per_job(&self, jobs: usize) -> usize {
        let most = self.usable / jobs;
        (1..=most).rev().find(|count| self.deal_cores(*count).len() >= jobs).unwrap_or(most)
    }

    /// Returns `count` CPUs for each job; `None` if there are too few.
    pub fn divide(&self, jobs: usize, count: usize) -> Option<Vec<Cpus>> {
        if !(1..=self.usable / jobs).contains(&count) {
            return None;
        }
        let mut shares = self.deal_cores(count);
        if shares.len() < jobs {
            shares = self.cores.concat().chunks_exact(count).map(|cpus| Cpus(cpus.to_vec())).collect();
        }
        shares.truncate(jobs);
        (shares.len() == jobs).then_some(shares)
    }

    /// Returns as many shares of `count` CPUs as there are without splitting a core.
    fn deal_cores(&self, count: usize) -> Vec<Cpus> {
        let mut shares = Vec::new();
        let mut share: Vec<usize> = Vec::new();
        for core in &self.cores {
            share.extend(core.iter().take(count - share.len()));
            if share.len() == count {
                shares.push(Cpus(std::mem::take(&mut share)));
            }
        }
        shares
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn divide(cores: &[&[usize]], usable: usize, jobs: usize) -> Option<Vec<Vec<usize>>> {
        let topology = Topology { cores: cores.iter().map(|core| core.to_vec()).collect(), usable };
        Some(topology.divide(jobs, topology.cpus_per_job(jobs))?.into_iter().map(|cpus| cpus.0).collect())
    }

    #[test]
    fn jobs_get_equally_many_cpus_from_whole_cores_while_there_are_enough() {
        let cores: [&[usize]; 3] = [&[0, 3], &[1, 4], &[2, 5]];
        assert_eq!(divide(&cores, 6, 2).unwrap(), [[0, 3], [1, 4]]);
        assert_eq!(divide(&cores, 6, 3).unwrap(), [[0, 3], [1, 4], [2, 5]]);
        assert_eq!(divide(&cores, 6, 4).unwrap(), [[0], [3], [1], [4]]);
        assert_eq!(divide(&cores, 6, 7), None);
        assert_eq!(divide(&cores, 2, 2).unwrap(), [[0], [1]], "a quota of two CPUs");
        assert_eq!(divide(&[&[0, 1], &[2], &[3], &[4]], 5, 2).unwrap(), [[0, 1], [2, 3]], "cores of two kinds");
    }
}
