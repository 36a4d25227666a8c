//! The metrics that a diagnosis reads, and that `recorder collect` therefore requests from Prometheus.

use strum::{EnumIter, EnumString, IntoStaticStr};

/// The counter of requests, which is one metric for each gRPC method here.
const REQUESTS: &str = "grpc_server_started_total";

/// The gauge of alarms, which is one metric for each type here.
const ALARMS: &str = "etcd_debugging_server_alarms";

/// A metric, named without the suffixes of a histogram.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, EnumIter, EnumString, IntoStaticStr)]
pub enum Metric {
    /// Histogram: syncs of the write-ahead log.
    #[strum(serialize = "etcd_disk_wal_fsync_duration_seconds")]
    WalSync,
    /// Histogram: writes to that log, since etcd 3.5.14.
    #[strum(serialize = "etcd_disk_wal_write_duration_seconds")]
    WalWrite,
    /// Histogram: commits of the database.
    #[strum(serialize = "etcd_disk_backend_commit_duration_seconds")]
    Commit,
    /// Histogram: smoothed probes of the peer in the label `To`.
    #[strum(serialize = "etcd_network_peer_round_trip_time_seconds")]
    RoundTrip,
    /// Histogram: finished defragmentations.
    #[strum(serialize = "etcd_disk_backend_defrag_duration_seconds")]
    Defrag,
    /// Histogram: batches of compactions, in milliseconds.
    #[strum(serialize = "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds")]
    CompactionPause,
    /// Heartbeats that were sent late, counted for each follower.
    #[strum(serialize = "etcd_server_heartbeat_send_failures_total")]
    LateHeartbeats,
    /// Reads and applied writes that took more than 100 ms.
    #[strum(serialize = "etcd_server_slow_apply_total")]
    SlowRequests,
    /// Proposals that failed.
    #[strum(serialize = "etcd_server_proposals_failed_total")]
    FailedProposals,
    /// Proposals that wait for their commit.
    #[strum(serialize = "etcd_server_proposals_pending")]
    PendingProposals,
    /// New leaders that the member learned of, also the same one after a loss of contact.
    #[strum(serialize = "etcd_server_leader_changes_seen_total")]
    LeaderChanges,
    /// 1 while the member leads.
    #[strum(serialize = "etcd_server_is_leader")]
    IsLeader,
    /// 1 while the member has no vote.
    #[strum(serialize = "etcd_server_is_learner")]
    IsLearner,
    /// 1 while the member knows a leader.
    #[strum(serialize = "etcd_server_has_leader")]
    HasLeader,
    /// Applied puts.
    #[strum(serialize = "etcd_mvcc_put_total")]
    Puts,
    /// Served reads, and those in applied transactions.
    #[strum(serialize = "etcd_mvcc_range_total", serialize = "etcd_debugging_mvcc_range_total")]
    Ranges,
    /// Puts that clients sent to this member.
    #[strum(serialize = "grpc_server_started_total/Put")]
    PutRequests,
    /// Likewise, reads.
    #[strum(serialize = "grpc_server_started_total/Range")]
    RangeRequests,
    /// Likewise, transactions.
    #[strum(serialize = "grpc_server_started_total/Txn")]
    TxnRequests,
    /// Likewise, deletions.
    #[strum(serialize = "grpc_server_started_total/DeleteRange")]
    DeleteRequests,
    /// Size of the database without its free pages.
    #[strum(serialize = "etcd_mvcc_db_total_size_in_use_in_bytes")]
    DatabaseBytes,
    /// Size of the database file, which the quota limits.
    #[strum(serialize = "etcd_mvcc_db_total_size_in_bytes")]
    DatabaseFileBytes,
    /// That quota.
    #[strum(serialize = "etcd_server_quota_backend_bytes")]
    QuotaBytes,
    /// Since etcd 3.6: each request to raise the alarm NOSPACE adds 1, and a disarm subtracts 1. So it can stay above 0.
    #[strum(serialize = "etcd_debugging_server_alarms/NOSPACE")]
    NoSpaceAlarm,
    /// Likewise, CORRUPT.
    #[strum(serialize = "etcd_debugging_server_alarms/CORRUPT")]
    CorruptAlarm,
    /// 1 while the member is connected to the peer in the label `Remote`.
    #[strum(serialize = "etcd_network_active_peers")]
    ActivePeers,
    /// Open file descriptors.
    #[strum(serialize = "process_open_fds")]
    OpenFiles,
    /// Their limit.
    #[strum(serialize = "process_max_fds")]
    OpenFilesMax,
    /// Bytes sent to clients.
    #[strum(serialize = "etcd_network_client_grpc_sent_bytes_total")]
    SentBytes,
    /// CPU time in seconds.
    #[strum(serialize = "process_cpu_seconds_total")]
    CpuSeconds,
    /// When the process started.
    #[strum(serialize = "process_start_time_seconds")]
    StartTime,
    /// Whether a scrape succeeded.
    #[strum(serialize = "up")]
    Up,
    /// Has the member's id in the label `server_id`.
    #[strum(serialize = "etcd_server_id")]
    ServerId,
    /// Has etcd's version in the label `server_version`.
    #[strum(serialize = "etcd_server_version")]
    Version,
}

impl Metric {
    /// Returns the metric of a series.
    pub fn parse<'a>(name: &str, label: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        match name {
            REQUESTS => format!("{name}/{}", label("grpc_method")?).parse().ok(),
            ALARMS => format!("{name}/{}", label("alarm_type")?).parse().ok(),
            _ => name.parse().ok(),
        }
    }

    /// Returns its name on a page.
    pub fn name(self) -> &'static str {
        match self {
            // strum takes the longest name, which is the older one here.
            Self::Ranges => "etcd_mvcc_range_total",
            Self::PutRequests | Self::RangeRequests | Self::TxnRequests | Self::DeleteRequests => REQUESTS,
            Self::NoSpaceAlarm | Self::CorruptAlarm => ALARMS,
            _ => self.into(),
        }
    }
}
