//! Derives the round-trip time between members from etcd's histogram, whose mean is not that time.
//!
//! A member probes each peer every 4 s with two probers: one keeps its connection, the other opens a new one every time.
//! Each smooths its samples, and adds the result to the same histogram after 5 s and then every 30 s
//! (`rafthttp/probing_status.go` in etcd).

use super::{Metric, samples_with_prefix};
use crate::Version;

const PROBE_INTERVAL_S: u32 = 4;
const FIRST_OBSERVATION_S: u32 = 5;
const OBSERVATION_INTERVAL_S: u32 = 30;
/// Weight of a new probe in a prober's smoothed value.
const PROBE_WEIGHT: f64 = 0.125;
/// After this many observations, the first probe has no weight any more.
const SETTLED_OBSERVATIONS: u32 = 40;
/// The histogram's lowest bucket. It counts the zeros that are observed until a peer first responds.
const ZERO_BUCKET_S: f64 = 0.0001;

/// How a cluster's members probe each other. The default gives the longest round-trip time.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Probers {
    /// Whether a new connection needs a TLS handshake.
    has_tls: bool,
    /// Whether smoothing starts at the first probe, as from etcd 3.7 on, instead of at zero.
    starts_at_first_probe: bool,
}

impl Probers {
    /// Returns the probers of members that run this version.
    pub fn new(has_tls: bool, version: Option<Version>) -> Self {
        Self { has_tls, starts_at_first_probe: version >= Some([3, 7, 0]) }
    }

    /// Returns the round-trip time of each link that a member's metrics page has measured, in seconds.
    pub fn round_trips_s(self, page: &str) -> Vec<f64> {
        let name = Metric::RoundTrip.name();
        let links = samples_with_prefix(page, name).filter(|sample| sample.name.ends_with("_sum")).filter_map(|sum| {
            let own = samples_with_prefix(page, name).filter(|sample| sample.label("To") == sum.label("To"));
            let buckets: Vec<_> =
                own.filter_map(|bucket| Some((bucket.label("le")?.parse().ok()?, bucket.value))).collect();
            self.round_trip_s(sum.value, &buckets)
        });
        links.collect()
    }

    /// Returns the round-trip time by a histogram since the member's start: its sum, and its bounds with cumulative
    /// counts in ascending order. `None` if it has measured nothing.
    pub fn round_trip_s(self, sum_s: f64, buckets: &[(f64, f64)]) -> Option<f64> {
        let zeros = buckets.iter().rfind(|(bound_s, _)| *bound_s <= ZERO_BUCKET_S).map_or(0.0, |(_, count)| *count);
        let observations = ((buckets.last()?.1 - zeros) as u32).max(1);
        // Handshakes also cost CPU time, which the sum cannot tell from distance. The prober that keeps its connection
        // has none, so the lower quartile limits the result.
        let rank = observations.div_ceil(4);
        let quartile = buckets.iter().find(|(_, count)| *count >= zeros + f64::from(rank));
        let share = self.expected_observation((rank - 1) / 2, 1.0).min(1.0);
        let limit_s = quartile.map_or(f64::INFINITY, |(bound_s, _)| bound_s / share);
        (sum_s > 0.0).then(|| (sum_s / self.expected_sum(observations)).min(limit_s))
    }

    /// Returns the histogram's sum after this many observations, in round trips.
    fn expected_sum(self, observations: u32) -> f64 {
        let early = observations.min(SETTLED_OBSERVATIONS);
        let mean_probe = self.new_connection().midpoint(1.0);
        let early_sum: f64 = (0..early).map(|index| self.expected_observation(index / 2, mean_probe)).sum();
        early_sum + f64::from(observations - early) * self.expected_observation(SETTLED_OBSERVATIONS, mean_probe)
    }

    /// Returns what a prober observes in a round, if each probe but its first takes `later_probe` round trips.
    fn expected_observation(self, round: u32, later_probe: f64) -> f64 {
        let first = self.new_connection() * if self.starts_at_first_probe { 1.0 } else { PROBE_WEIGHT };
        let elapsed_s = FIRST_OBSERVATION_S + round.min(SETTLED_OBSERVATIONS) * OBSERVATION_INTERVAL_S;
        later_probe + (first - later_probe) * (1.0 - PROBE_WEIGHT).powi((elapsed_s / PROBE_INTERVAL_S - 1) as i32)
    }

    /// Returns the round trips of a probe that has to connect: TCP's and TLS 1.3's handshakes, and the request.
    fn new_connection(self) -> f64 {
        if self.has_tls { 3.0 } else { 2.0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PEER_RTT: &str = "etcd_network_peer_round_trip_time_seconds";

    fn page(zeros: u32, count: u32, sum_s: f64) -> String {
        format!(
            "{PEER_RTT}_bucket{{To=\"a\",le=\"0.0001\"}} {zeros}\n{PEER_RTT}_sum{{To=\"a\"}} {sum_s}\n{PEER_RTT}_bucket{{To=\"a\",le=\"+Inf\"}} {count}\n"
        )
    }

    #[test]
    fn recovers_the_round_trip_of_real_clusters() {
        // Counts and sums of members whose packets were delayed by 116 ms per round trip, after 12, 42 and 102 s.
        // The machine was busy, which made probes slower, and TLS handshakes most of all.
        for (version, has_tls, histograms) in [
            ("3.4.23", false, [(2, 0.059), (4, 0.299), (8, 0.952)]),
            ("3.4.23", true, [(2, 0.115), (4, 0.472), (8, 1.408)]),
            ("3.7.4", false, [(2, 0.511), (4, 0.941), (8, 1.726)]),
            ("3.7.4", true, [(2, 0.912), (4, 1.638), (8, 2.887)]),
        ] {
            let limit_s = if has_tls { 0.155 } else { 0.13 };
            let probers = Probers { has_tls, starts_at_first_probe: version == "3.7.4" };
            for (count, sum_s) in histograms {
                let round_trip_s = probers.round_trips_s(&page(0, count, sum_s))[0];
                assert!((0.116..limit_s).contains(&round_trip_s), "{version} {probers:?} {count}: {round_trip_s}");
            }
        }
    }

    #[test]
    fn old_clusters_report_the_mean_of_both_probers() {
        for (has_tls, mean_s) in [(false, 0.15), (true, 0.2)] {
            let probers = Probers { has_tls, starts_at_first_probe: true };
            let round_trip_s = probers.round_trips_s(&page(0, 2_000_000, 2e6 * mean_s))[0];
            assert!((round_trip_s - 0.1).abs() < 1e-4, "{round_trip_s}");
        }
    }

    #[test]
    fn slow_handshakes_are_not_distance() {
        // A link of 0.3 ms, on which a handshake costs 20 ms.
        let buckets = [(0.0001, 0.0), (0.0002, 0.0), (0.0004, 500.0), (0.0128, 500.0), (0.0256, 1000.0)];
        for version in [[3, 4, 23], [3, 7, 4]] {
            let round_trip_s = Probers::new(true, Some(version)).round_trip_s(10.6, &buckets).unwrap();
            assert!((0.0003..0.00041).contains(&round_trip_s), "{round_trip_s}");
        }
    }

    #[test]
    fn small_first_observations_do_not_lower_the_result() {
        // Before 3.7, both probers first report a quarter of a round trip of 100 ms.
        let round_trip_s = Probers::default().round_trip_s(0.05, &[(0.0128, 0.0), (0.0256, 2.0)]).unwrap();
        assert!((round_trip_s - 0.1).abs() < 1e-9, "{round_trip_s}");
    }

    #[test]
    fn ignores_observations_before_a_peer_responded() {
        let probers = Probers::default();
        assert_eq!(probers.round_trips_s(&page(6, 10, 0.3)), probers.round_trips_s(&page(0, 4, 0.3)));
        assert!(probers.round_trips_s(&page(6, 6, 0.0)).is_empty());
        assert!(probers.round_trips_s(&page(2, 2, 0.0001))[0] < 0.001, "a fast link is measured too");
    }
}
