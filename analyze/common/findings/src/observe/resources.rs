//! What the members of a run used: CPU time and memory.

use run_folder::sample::etcd::{CPU, MEMORY};

use crate::observe::cluster::Sampled;
use crate::observe::{Observation, Observations, Quantity};

/// The kernel counts CPU time in steps of 10 ms, so a smaller sum cannot be compared.
const COMPARABLE_CPU_S_MIN: f64 = 0.1;
const MIB: f64 = 1024.0 * 1024.0;

/// The members' use of resources after the warm-up. Each is `None` unless all members reported it.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Resources {
    /// CPU seconds per second, of all members together.
    pub cpu_cores: Option<f64>,
    /// The largest resident memory of any member.
    pub memory_peak_mib: Option<f64>,
    is_cpu_comparable: bool,
}

impl Resources {
    /// Returns the CPU time for each acknowledged request.
    pub fn cpu_us_per_request(&self, ops_per_s: f64) -> Option<f64> {
        self.cpu_cores.filter(|_| ops_per_s > 0.0).map(|cores| cores / ops_per_s * 1e6)
    }

    /// Adds what was measured. A closed loop, whose `ops_per_s` is given, uses more CPU time the faster it is, so there
    /// the time for each request counts.
    pub fn observe(&self, observations: &mut Observations, ops_per_s: Option<f64>) {
        let cpu = match ops_per_s {
            Some(ops_per_s) => (Quantity::CPU_PER_REQUEST, self.cpu_us_per_request(ops_per_s)),
            None => (Quantity::CPU, self.cpu_cores),
        };
        let quantities =
            [(Quantity::PEAK_MEMORY, self.memory_peak_mib)].into_iter().chain(self.is_cpu_comparable.then_some(cpu));
        for (quantity, value) in quantities {
            if let Some(value) = value {
                observations.set(quantity, Observation::new(value));
            }
        }
    }

    /// Sums up the samples of a workload that ends at `end_ns`.
    pub(super) fn new(samples: &[Sampled<'_>], members: usize, end_ns: i64) -> Self {
        let mut cpu_s = vec![Vec::new(); members];
        let mut peak_bytes: Vec<Option<f64>> = vec![None; members];
        for sample in samples.iter().filter(|sample| (0..=end_ns).contains(&sample.time_ns)) {
            match (sample.metric, sample.member_of(members)) {
                (CPU, Some(member)) => cpu_s[member].push((sample.time_ns, sample.value)),
                (MEMORY, Some(member)) => {
                    peak_bytes[member] = Some(peak_bytes[member].unwrap_or(0.0).max(sample.value))
                }
                _ => {}
            }
        }
        let uses: Option<Vec<(f64, f64)>> = cpu_s.into_iter().map(cpu_use).collect();
        let uses = uses.filter(|uses| !uses.is_empty());
        let peaks: Option<Vec<f64>> = peak_bytes.into_iter().collect();
        Self {
            cpu_cores: uses.as_ref().map(|uses| uses.iter().map(|(used_s, length_s)| used_s / length_s).sum()),
            memory_peak_mib: peaks.and_then(|peaks| peaks.into_iter().reduce(f64::max)).map(|bytes| bytes / MIB),
            is_cpu_comparable: uses.iter().flatten().map(|(used_s, _)| used_s).sum::<f64>() >= COMPARABLE_CPU_S_MIN,
        }
    }
}

/// Returns the CPU seconds that a member used, and in how many seconds.
fn cpu_use(mut counter: Vec<(i64, f64)>) -> Option<(f64, f64)> {
    counter.sort_by_key(|(time_ns, _)| *time_ns);
    let length_ns = counter.last()?.0 - counter.first()?.0;
    // A restart resets the counter.
    let steps = counter.windows(2).map(|pair| if pair[1].1 < pair[0].1 { pair[1].1 } else { pair[1].1 - pair[0].1 });
    (length_ns > 0).then(|| (steps.sum(), length_ns as f64 / 1e9))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_cpu_time_across_a_restart_and_needs_every_member() {
        for (members, expected) in [(1, (Some(0.5), Some(3.0))), (2, (None, None))] {
            let mut samples = Vec::new();
            for (second, cpu_s, mib) in [(-1, 0.0, 9.0), (0, 5.0, 1.0), (2, 6.5, 3.0), (4, 0.5, 2.0)] {
                let cpu =
                    Sampled { time_ns: second * 1_000_000_000, member: Some(0), metric: CPU, label: "", value: cpu_s };
                samples.extend([cpu, Sampled { metric: MEMORY, value: mib * MIB, ..cpu }]);
            }
            let resources = Resources::new(&samples, members, 4_000_000_000);
            assert_eq!((resources.cpu_cores, resources.memory_peak_mib), expected);
        }
    }
}
