//! Rows of `samples.parquet`: the state of members and of the recorder over time, one measured value per row.
//!
//! The table is long, not wide, so that a new metric is a new value of `metric` and not a new column. The names are in
//! [`metric`], [`etcd`] and [`sign`].

use arrow_array::RecordBatch;
use arrow_schema::SchemaRef;
use serde::{Deserialize, Serialize};

use crate::table_row::{TableRow, table_row};

/// One measured value.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Sample {
    /// Time of the measurement, in nanoseconds after the run's time 0.
    pub time_ns: i64,
    /// Member, as an index into the manifest's members; absent for the recorder and the host.
    pub member: Option<i8>,
    /// Name of the metric.
    pub metric: String,
    /// etcd's labels where the metric has them, as in `le=0.001` or `To=8e9e05c52164694d`.
    pub label: Option<String>,
    /// The value, in the metric's own unit.
    #[serde(with = "any_float")]
    pub value: f64,
}

/// Declares the names of a group of metrics, and a list of them.
macro_rules! names {
    ($($(#[$doc:meta])* $name:ident = $text:literal;)*) => {
        $($(#[$doc])* pub const $name: &str = $text;)*
        /// All of them.
        pub const ALL: &[&str] = &[$($name),*];
    };
}

/// Metrics that do not come from etcd's `/metrics` page.
pub mod metric {
    names! {
        /// Index of the member that this member reports as the leader; -1 for none. Indices beyond the manifest's members
        /// are its outside leaders. 10 Hz.
        LEADER = "leader";
        /// Raft term. 10 Hz.
        RAFT_TERM = "raft_term";
        /// Raft index. 10 Hz.
        RAFT_INDEX = "raft_index";
        /// Raft index that is applied. 10 Hz.
        RAFT_APPLIED_INDEX = "raft_applied_index";
        /// Revision of the member's key-value store. 10 Hz.
        REVISION = "revision";
        /// Size of the database file in bytes. 10 Hz.
        DB_SIZE_BYTES = "db_size_bytes";
        /// Time that the member took to answer the status request, in microseconds. 10 Hz.
        STATUS_TIME_US = "status_time_us";
        /// 1 when the member did not answer the status request; there is no row when it did. 10 Hz.
        STATUS_FAILED = "status_failed";
        /// 1 for each alarm of the cluster that the member reports; the label is its name, as in `NOSPACE`. 10 Hz.
        ALARM = "alarm";
        /// TCP connect time across the member's link, in microseconds; dated by its start; the label says from where.
        /// 10 Hz.
        PROBE_CONNECT_US = "probe_connect_us";
        /// 1 for a connect attempt without an answer in time. 10 Hz.
        PROBE_FAILED = "probe_failed";
        /// CPU time that the recorder has used since its start, in seconds. 1 Hz.
        RECORDER_CPU_S = "recorder_cpu_s";
        /// Resident memory of the recorder in bytes. 1 Hz.
        RECORDER_RSS_BYTES = "recorder_rss_bytes";
        /// Longest lag of a paced operation behind its intended start in this second, in microseconds. 1 Hz.
        RECORDER_LAG_MAX_US = "recorder_lag_max_us";
        /// CPU time that the hypervisor gave to other machines since the boot, in seconds. 1 Hz.
        HOST_STEAL_S = "host_steal_s";
        /// CPUs that other programs used since the previous row. 1 Hz.
        OTHER_CPUS = "other_cpus";
        /// Bytes per second on the members' disk since the previous row that Laggard's processes do not explain. 1 Hz.
        OTHER_DISK_BYTES_PER_S = "other_disk_bytes_per_s";
        /// Lines added to the member's log since the previous row; a row shows that the log was read. 1 Hz.
        LOG_LINES = "log_lines";
    }
}

/// The metrics of etcd's `/metrics` page that are recorded, 1 Hz: all whose names begin with one of these, so that
/// histograms have their `_bucket`, `_sum` and `_count`.
pub mod etcd {
    names! {
        /// Histogram: an fsync of the write-ahead log, in seconds.
        WAL_FSYNC = "etcd_disk_wal_fsync_duration_seconds";
        /// Histogram: a commit of the database, in seconds.
        BACKEND_COMMIT = "etcd_disk_backend_commit_duration_seconds";
        /// Histogram: the member's own probe of another one, every 30 s or so, in seconds.
        PEER_RTT = "etcd_network_peer_round_trip_time_seconds";
        /// Bytes sent to the other members.
        PEER_SENT = "etcd_network_peer_sent_bytes_total";
        /// Bytes received from the other members.
        PEER_RECEIVED = "etcd_network_peer_received_bytes_total";
        /// Proposals that were committed.
        PROPOSALS_COMMITTED = "etcd_server_proposals_committed_total";
        /// Proposals that were applied.
        PROPOSALS_APPLIED = "etcd_server_proposals_applied_total";
        /// Proposals that wait for their commit.
        PROPOSALS_PENDING = "etcd_server_proposals_pending";
        /// Proposals that failed.
        PROPOSALS_FAILED = "etcd_server_proposals_failed_total";
        /// Changes of leader that the member saw.
        LEADER_CHANGES = "etcd_server_leader_changes_seen_total";
        /// Heartbeats that the leader sent late.
        LATE_HEARTBEATS = "etcd_server_heartbeat_send_failures_total";
        /// Entries that took longer than a tenth of a second to apply.
        SLOW_APPLIES = "etcd_server_slow_apply_total";
        /// Reads whose confirmation by the leader took too long.
        SLOW_READ_INDEXES = "etcd_server_slow_read_indexes_total";
        /// CPU time of the process in seconds.
        CPU = "process_cpu_seconds_total";
        /// Resident memory of the process in bytes.
        MEMORY = "process_resident_memory_bytes";
    }
}

/// Signs of trouble in a member's own log.
///
/// A row stands for the lines of one sign and label within a tenth of a second. Its time is the timestamp of the first
/// of them, on the recorder's clock, and its value is their number. Lines without a timestamp to the millisecond get
/// the time at which they were read, a tenth of a second late at most. The label has the other member (`peer=etcd1`),
/// the leader or the term if the line does.
pub mod sign {
    names! {
        /// An fsync of the write-ahead log took longer than a second.
        SLOW_FDATASYNC = "sign_slow_fdatasync";
        /// The leader sent a heartbeat late by more than the heartbeat interval: mostly because of its own disk or CPU.
        LATE_HEARTBEAT = "sign_late_heartbeat";
        /// Applying a write took longer than a tenth of a second.
        SLOW_APPLY = "sign_slow_apply";
        /// A read took longer than a tenth of a second.
        SLOW_READ = "sign_slow_read";
        /// The leader's confirmation that a linearizable read waits for took too long, or did not come.
        SLOW_READ_INDEX = "sign_slow_read_index";
        /// A request that the member served took longer than a tenth of a second from its arrival to its answer.
        SLOW_REQUEST = "sign_slow_request";
        /// A connection with another member was lost, or messages to it failed.
        PEER_LOST = "sign_peer_lost";
        /// The member's own probe of another member, every few seconds, failed.
        PEER_UNHEALTHY = "sign_peer_unhealthy";
        /// A message to another member was dropped because too many were queued.
        MESSAGE_DROPPED = "sign_message_dropped";
        /// The clocks of two members seem to differ. A slow link looks the same.
        CLOCK_DRIFT = "sign_clock_drift";
        /// A whole database was sent to, or received by, a member that was too far behind.
        SNAPSHOT = "sign_snapshot";
        /// The member lost its leader, or stepped down as the leader.
        LEADER_LOST = "sign_leader_lost";
        /// The member started an election.
        ELECTION = "sign_election";
        /// The member got a new leader.
        LEADER_ELECTED = "sign_leader_elected";
    }
}

table_row!(Sample {
    time_ns: i64,
    member: Option<i8>,
    metric: String,
    label: Option<String>,
    value: f64,
});

/// Returns the rows of a batch of `samples.parquet` with all columns, as [`crate::reader::samples`] returns them.
///
/// # Errors
/// The name of a column that is missing, of another type, or damaged.
pub fn from_batch(batch: &RecordBatch) -> Result<Vec<Sample>, &'static str> {
    Sample::rows(batch)
}

/// Arrow schema of `samples.parquet`; the columns are the fields of [`Sample`] in their order.
pub fn schema() -> SchemaRef {
    Sample::schema()
}

/// Stores NaN and the infinities, which occur on `/metrics` pages, as text: JSON cannot represent them.
mod any_float {
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub(super) fn serialize<S: Serializer>(value: &f64, serializer: S) -> Result<S::Ok, S::Error> {
        if value.is_finite() { serializer.serialize_f64(*value) } else { serializer.collect_str(value) }
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<f64, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum Number {
            Finite(f64),
            Text(String),
        }
        match Number::deserialize(deserializer)? {
            Number::Finite(value) => Ok(value),
            Number::Text(text) => text.parse().map_err(D::Error::custom),
        }
    }
}
