//! What the members of a run used: CPU time, memory and the network between them.

use std::collections::BTreeMap;

use run_folder::sample::etcd::{CPU, MEMORY, PEER_SENT};

use crate::observe::cluster::Sampled;
use crate::observe::{Observation, Observations, Quantity};

/// The kernel counts CPU time in steps of 10 ms, so a smaller sum cannot be compared.
const COMPARABLE_CPU_S_MIN: f64 = 0.1;
const KIB: f64 = 1024.0;
const MIB: f64 = 1024.0 * KIB;

/// The members' use of resources after the warm-up. Each is `None` unless all members reported it.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Resources {
    /// CPU seconds per second, of all members together.
    pub cpu_cores: Option<f64>,
    /// The largest resident memory of any member.
    pub memory_peak_mib: Option<f64>,
    /// What all members together sent to each other.
    traffic_kib_per_s: Option<f64>,
    is_cpu_comparable: bool,
}

impl Resources {
    /// Returns the CPU time for each acknowledged request.
    pub fn cpu_us_per_request(&self, ops_per_s: f64) -> Option<f64> {
        Some(per_request(self.cpu_cores, ops_per_s)? * 1e6)
    }

    /// Adds what was measured. A closed loop, whose `ops_per_s` is given, uses more CPU time and traffic the faster it is,
    /// so there the use for each request counts.
    pub fn observe(&self, observations: &mut Observations, ops_per_s: Option<f64>) {
        let [cpu, traffic] = match ops_per_s {
            None => [(Quantity::CPU, self.cpu_cores), (Quantity::TRAFFIC, self.traffic_kib_per_s)],
            Some(ops_per_s) => [
                (Quantity::CPU_PER_REQUEST, self.cpu_us_per_request(ops_per_s)),
                (Quantity::TRAFFIC_PER_REQUEST, per_request(self.traffic_kib_per_s, ops_per_s)),
            ],
        };
        let mut quantities = vec![(Quantity::PEAK_MEMORY, self.memory_peak_mib), traffic];
        if self.is_cpu_comparable {
            quantities.push(cpu);
        }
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
        let mut sent_bytes = vec![BTreeMap::new(); members];
        for sample in samples.iter().filter(|sample| (0..=end_ns).contains(&sample.time_ns)) {
            match (sample.metric, sample.member_of(members)) {
                (CPU, Some(member)) => cpu_s[member].push((sample.time_ns, sample.value)),
                (PEER_SENT, Some(member)) => {
                    sent_bytes[member].entry(sample.label).or_insert_with(Vec::new).push((sample.time_ns, sample.value))
                }
                (MEMORY, Some(member)) => {
                    peak_bytes[member] = Some(peak_bytes[member].unwrap_or(0.0).max(sample.value))
                }
                _ => {}
            }
        }
        let uses: Option<Vec<(f64, f64)>> = cpu_s.into_iter().map(growth).collect();
        let uses = uses.filter(|uses| !uses.is_empty());
        let peaks: Option<Vec<f64>> = peak_bytes.into_iter().collect();
        Self {
            cpu_cores: uses.as_ref().map(|uses| uses.iter().map(|(used_s, length_s)| used_s / length_s).sum()),
            memory_peak_mib: peaks.and_then(|peaks| peaks.into_iter().reduce(f64::max)).map(|bytes| bytes / MIB),
            traffic_kib_per_s: traffic_kib_per_s(sent_bytes),
            is_cpu_comparable: uses.iter().flatten().map(|(used_s, _)| used_s).sum::<f64>() >= COMPARABLE_CPU_S_MIN,
        }
    }
}

/// The samples of a counter, each with its time in nanoseconds.
type Counter = Vec<(i64, f64)>;

fn per_request(per_s: Option<f64>, ops_per_s: f64) -> Option<f64> {
    (ops_per_s > 0.0).then_some(per_s? / ops_per_s)
}

/// Each member has a counter of bytes for each of its peers.
fn traffic_kib_per_s(members: Vec<BTreeMap<&str, Counter>>) -> Option<f64> {
    let mut total_bytes = 0.0;
    let mut longest_s: f64 = 0.0;
    for counters in members {
        let links: Vec<_> = counters.into_values().filter_map(growth).collect();
        if links.is_empty() {
            return None;
        }
        for (bytes, length_s) in links {
            total_bytes += bytes;
            // A member that was killed has fewer samples, and sent nothing afterwards.
            longest_s = longest_s.max(length_s);
        }
    }
    (longest_s > 0.0).then(|| total_bytes / KIB / longest_s)
}

/// Returns by how much a counter grew, and in how many seconds.
fn growth(mut counter: Counter) -> Option<(f64, f64)> {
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
