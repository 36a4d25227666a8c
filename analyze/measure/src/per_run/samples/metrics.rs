//! The metrics of members by second: what they are called, what they mean and how they are computed.

use run_folder::sample::etcd::*;
use run_folder::sample::metric::*;

use crate::per_run::sample_series::{MEDIAN, Source, Statistic};

/// A metric of a member.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Metric {
    /// Its name; it ends in its unit.
    pub name: &'static str,
    /// The unit of its values.
    pub unit: &'static str,
    /// What its values mean, in a few words.
    pub meaning: &'static str,
    pub(in crate::per_run) source: Source,
    /// The common heading and the heading in the printed table; `None` where that shows it only on request.
    pub heading: Option<(&'static str, &'static str)>,
}

const fn metric(name: &'static str, unit: &'static str, meaning: &'static str, source: Source) -> Metric {
    Metric { name, unit, meaning, source, heading: None }
}

impl Metric {
    /// Returns the metric on etcd's page `/metrics` that it is computed from; `None` if Laggard measures it itself.
    pub fn etcd_name(&self) -> Option<&'static str> {
        let (Values(name, ..)
        | Growth(name)
        | Rate(name, _)
        | CountRate(name)
        | Mean(name)
        | SlowestPeerMean(name)
        | P99AtMost(name)) = self.source
        else {
            return None;
        };
        run_folder::sample::etcd::ALL.contains(&name).then_some(name)
    }

    const fn printed(self, above: &'static str, heading: &'static str) -> Self {
        Self { heading: Some((above, heading)), ..self }
    }
}

pub(crate) const MIB: f64 = 1024.0 * 1024.0;

// Series that are derived from the members' answers to status requests.
pub(super) const LEADS: &str = "leads";
pub(super) const LAG_ENTRIES: &str = "lag_entries";
pub(super) const BEHIND_US: &str = "behind_us";
pub(super) const UNAPPLIED: &str = "unapplied";

use Source::{CountRate, Growth, Mean, P99AtMost, Rate, SlowestPeerMean, Unanswered, Values};
use Statistic::{Last, Max};

/// Every metric, in the order of the table.
#[rustfmt::skip]
pub const METRICS: [Metric; 29] = [
    metric("leads_share", "share", "status responses in which the member was the leader",
        Values(LEADS, Statistic::Mean, 1.0))
        .printed("", "leads"),
    metric("status_median_ms", "ms", "median status request latency", Values(STATUS_TIME_US, MEDIAN, 1e3))
        .printed("status", "median"),
    metric("status_max_ms", "ms", "maximum status request latency", Values(STATUS_TIME_US, Max, 1e3)),
    metric("status_unanswered", "requests", "status requests without a response",
        Unanswered(STATUS_TIME_US, STATUS_FAILED)),
    metric("connect_median_ms", "ms", "median TCP connect time over a link", Values(PROBE_CONNECT_US, MEDIAN, 1e3))
        .printed("connect", "median"),
    metric("connect_max_ms", "ms", "maximum TCP connect time over a link", Values(PROBE_CONNECT_US, Max, 1e3)),
    metric("connect_unanswered", "requests", "unanswered TCP connects over a link",
        Unanswered(PROBE_CONNECT_US, PROBE_FAILED)),
    metric("raft_lag_median_entries", "entries", "median Raft log lag behind the leader",
        Values(LAG_ENTRIES, MEDIAN, 1.0)),
    metric("raft_lag_max_entries", "entries", "maximum Raft log lag behind the leader", Values(LAG_ENTRIES, Max, 1.0))
        .printed("raft lag", "entries"),
    metric("raft_behind_max_ms", "ms", "maximum time lag behind the leader", Values(BEHIND_US, Max, 1e3)),
    metric("unapplied_max_entries", "entries", "maximum committed but unapplied entries",
        Values(UNAPPLIED, Max, 1.0)),
    metric("db_size_mib", "MiB", "size of the database file", Values(DB_SIZE_BYTES, Last, MIB)),
    metric("wal_fsyncs_per_s", "1/s", "WAL fsyncs", CountRate(WAL_FSYNC)),
    metric("wal_fsync_mean_ms", "ms", "mean WAL fsync latency", Mean(WAL_FSYNC)).printed("fsync", "mean"),
    metric("wal_fsync_p99_at_most_ms", "ms", "p99 WAL fsync latency (upper bound)", P99AtMost(WAL_FSYNC))
        .printed("fsync", "p99 <="),
    metric("backend_commits_per_s", "1/s", "backend commits", CountRate(BACKEND_COMMIT)),
    metric("backend_commit_mean_ms", "ms", "mean commit latency", Mean(BACKEND_COMMIT)).printed("commit", "mean"),
    metric("backend_commit_p99_at_most_ms", "ms", "p99 backend commit latency (upper bound)",
        P99AtMost(BACKEND_COMMIT)),
    metric("peer_rtt_mean_ms", "ms", "mean round-trip time to all peers", Mean(PEER_RTT)),
    metric("peer_rtt_slowest_ms", "ms", "mean round-trip time to the slowest peer", SlowestPeerMean(PEER_RTT))
        .printed("peer RTT", "slowest"),
    metric("peer_sent_mib_per_s", "MiB/s", "data sent to peers", Rate(PEER_SENT, MIB)),
    metric("peer_received_mib_per_s", "MiB/s", "data received from peers", Rate(PEER_RECEIVED, MIB)),
    metric("proposals_committed_per_s", "1/s", "proposals committed", Rate(PROPOSALS_COMMITTED, 1.0)),
    metric("proposals_pending", "proposals", "proposals pending", Values(PROPOSALS_PENDING, Last, 1.0)),
    metric("heartbeat_send_failures_per_s", "1/s", "heartbeats sent too late", Rate(LATE_HEARTBEATS, 1.0)),
    metric("slow_applies_per_s", "1/s", "entries applied slowly", Rate(SLOW_APPLIES, 1.0)),
    metric("leader_changes_seen", "changes", "leader changes seen", Growth(LEADER_CHANGES)),
    metric("cpu_cores", "cores", "CPU usage", Rate(CPU, 1.0)).printed("CPU", "cores"),
    metric("memory_mib", "MiB", "resident memory", Values(MEMORY, Last, MIB)),
];

/// Returns the position of a metric in [`METRICS`].
pub fn position(name: &str) -> Option<usize> {
    METRICS.iter().position(|metric| metric.name == name)
}

#[cfg(test)]
mod tests {
    use run_folder::sample::{etcd, metric};

    use super::*;

    #[test]
    fn every_metric_is_made_from_something_that_is_recorded() {
        let derived = [LEADS, LAG_ENTRIES, BEHIND_US, UNAPPLIED];
        let recorded = [etcd::ALL, metric::ALL, &derived].concat();
        for Metric { name, source, .. } in METRICS {
            let source = format!("{source:?}");
            let mut names = source.split('"').skip(1).step_by(2);
            assert!(names.all(|name| recorded.contains(&name)), "{name}: {source}");
        }
    }
}
