//! Rows of `operations.parquet`: one for each operation that was due, including failed, timed-out and never-sent ones.
//!
//! All times are nanoseconds after the run's time 0 on the monotonic clock; those of the warm-up are negative. service
//! time = end - start; response time = end - intended.

use arrow_array::RecordBatch;
use arrow_schema::SchemaRef;

use crate::table_row::{TableRow, Text, table_row};

/// Value of `endpoint` in imported runs, whose files do not contain the member that was asked.
pub const ENDPOINT_UNKNOWN: u8 = i8::MAX as u8;

/// Value of `worker`, `key` and `value_bytes` in imported runs.
pub const UNKNOWN: i32 = -1;

/// Timers are inexact, so times within this factor of the deadline count as the deadline.
pub const DEADLINE_TOLERANCE: f64 = 1.05;

/// Returns the time that counts for a request that was not acknowledged, which ranks behind all that were: the deadline,
/// or the slowest response if that took clearly longer. `None` without a deadline and a response.
pub fn lower_bound_ms(slowest_ok_ns: Option<i64>, deadline_ms: f64) -> Option<f64> {
    let slowest_ms = slowest_ok_ns.map(|ns| ns as f64 / 1e6);
    let bound_ms = slowest_ms.filter(|&ms| ms > deadline_ms * DEADLINE_TOLERANCE).unwrap_or(deadline_ms);
    (bound_ms > 0.0).then_some(bound_ms)
}

/// One operation that was due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Operation {
    /// Number of the row, from 0, without gaps. Operations of the mix get it when they become due, all others when they are
    /// recorded.
    pub op_id: i64,
    /// Number of the worker that issued it.
    pub worker: i32,
    /// Kind of request.
    pub kind: Kind,
    /// When it was due.
    pub intended_ns: i64,
    /// When it was sent; absent for unsent ones, and where it is not known.
    pub start_ns: Option<i64>,
    /// When its answer arrived or it was given up.
    pub end_ns: i64,
    /// Its result.
    pub outcome: Outcome,
    /// Why it was not acknowledged; absent when it was.
    pub error: Option<ErrorKind>,
    /// Member that the request was sent to, as an index into the manifest's members; [`ENDPOINT_UNKNOWN`] where it is
    /// not known.
    pub endpoint: u8,
    /// Member that answered, as an index into the manifest's members; absent without an answer.
    pub member: Option<u8>,
    /// Raft term in the answer.
    pub raft_term: Option<i64>,
    /// Store revision in the answer.
    pub revision: Option<i64>,
    /// Index of the key.
    pub key: i32,
    /// Revision of the key's last modification, 0 when the key was absent. Gets and the read branch of a transaction
    /// return it. For a transaction whose comparison succeeded it is the compared revision, which etcd has confirmed;
    /// older recorders left it out there.
    pub seen_mod_revision: Option<i64>,
    /// Whether a transaction's comparison succeeded.
    pub txn_succeeded: Option<bool>,
    /// Bytes of value written or read.
    pub value_bytes: i32,
}

/// The times and the outcome of an operation.
#[derive(Debug, Clone, Copy)]
pub struct Timing {
    /// When it was due, in nanoseconds after time 0.
    pub intended_ns: i64,
    /// When it was sent; only read if it was acknowledged.
    pub start_ns: i64,
    /// When it was answered or timed out.
    pub end_ns: i64,
    /// Its outcome.
    pub outcome: Outcome,
}

impl Timing {
    /// Whether it was acknowledged.
    #[inline]
    pub fn is_ok(self) -> bool {
        self.outcome == Outcome::Ok
    }

    /// Returns the time from when it was due until it ended.
    #[inline]
    pub fn response_ns(self) -> i64 {
        self.end_ns.saturating_sub(self.intended_ns)
    }
}

impl Operation {
    /// Returns the row of an operation that was due, of which nothing else is known.
    pub fn due(op_id: i64, worker: i32, kind: Kind, intended_ns: i64, endpoint: u8) -> Self {
        Self {
            op_id,
            worker,
            kind,
            intended_ns,
            start_ns: None,
            end_ns: intended_ns,
            outcome: Outcome::Unsent,
            error: None,
            endpoint,
            member: None,
            raft_term: None,
            revision: None,
            key: UNKNOWN,
            seen_mod_revision: None,
            txn_succeeded: None,
            value_bytes: 0,
        }
    }
}

/// Declares an enumeration that is stored as a byte in the journal and as a string in Parquet.
macro_rules! stored_enum {
    ($(#[$doc:meta])* $name:ident { $($(#[$vdoc:meta])* $variant:ident = $text:literal,)* }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u8)]
        pub enum $name { $($(#[$vdoc])* $variant,)* }

        impl $name {
            /// All values; the index is the value's byte in the journal.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// The value as stored in Parquet.
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $text,)* }
            }

            /// Returns the value of this name.
            #[inline]
            pub fn named(text: &str) -> Option<Self> {
                match text {
                    $($text => Some(Self::$variant),)*
                    _ => None,
                }
            }

            /// Returns the value of a journal byte.
            pub fn from_byte(byte: u8) -> Option<Self> {
                Self::ALL.get(usize::from(byte)).copied()
            }
        }

        impl Text for $name {
            fn text(&self) -> &str {
                self.as_str()
            }
            fn from_text(text: &str) -> Option<Self> {
                Self::named(text)
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(self.as_str())
            }
        }
    };
}

stored_enum! {
    /// The kind of an operation.
    Kind {
        /// Unconditional write.
        Put = "put",
        /// Linearizable read.
        Get = "get",
        /// Serializable read.
        GetSerializable = "get_serializable",
        /// Compare-and-swap.
        Txn = "txn",
        /// Deletion.
        Delete = "delete",
        /// Renewal of a lease.
        Lease = "lease",
        /// Linearizable read of many keys.
        List = "list",
        /// A write that a watcher was told of.
        Watch = "watch",
        /// A candidate got the lock, or lost it.
        Lock = "lock",
        /// One of several attempts at a put.
        PutAttempt = "put_attempt",
        /// One of several attempts at a linearizable read.
        GetAttempt = "get_attempt",
        /// One of several attempts at a serializable read.
        GetSerializableAttempt = "get_serializable_attempt",
        /// One of several attempts at a compare-and-swap.
        TxnAttempt = "txn_attempt",
        /// One of several attempts at a deletion.
        DeleteAttempt = "delete_attempt",
        /// One of several attempts at a read of many keys.
        ListAttempt = "list_attempt",
    }
}

/// The kinds of a mix, each with that of its attempts.
const OF_MIX: [(Kind, Kind); 6] = [
    (Kind::Put, Kind::PutAttempt),
    (Kind::Get, Kind::GetAttempt),
    (Kind::GetSerializable, Kind::GetSerializableAttempt),
    (Kind::Txn, Kind::TxnAttempt),
    (Kind::Delete, Kind::DeleteAttempt),
    (Kind::List, Kind::ListAttempt),
];

impl Kind {
    /// Whether it belongs to the workload's mix. Totals count only these; the others are beside them.
    pub fn is_of_mix(self) -> bool {
        OF_MIX.iter().any(|(kind, _)| *kind == self)
    }

    /// Returns the kind of single attempts at an operation of this kind; itself if it is never tried again.
    pub fn attempt(self) -> Self {
        OF_MIX.iter().find(|(kind, _)| *kind == self).map_or(self, |(_, attempt)| *attempt)
    }

    /// Returns the kind that an attempt was at; itself if it is no attempt.
    pub fn attempted(self) -> Self {
        OF_MIX.iter().find(|(_, attempt)| *attempt == self).map_or(self, |(kind, _)| *kind)
    }

    /// Whether operations of this kind go through the Raft log.
    pub fn is_write(self) -> bool {
        matches!(self, Self::Put | Self::Txn | Self::Delete)
    }
}

stored_enum! {
    /// The result of an operation.
    Outcome {
        /// Acknowledged.
        Ok = "ok",
        /// Certainly not executed.
        Failed = "failed",
        /// Possibly executed.
        Unknown = "unknown",
        /// Never sent.
        Unsent = "unsent",
    }
}

stored_enum! {
    /// Why an operation was not acknowledged.
    ErrorKind {
        /// No answer before the operation's deadline.
        Deadline = "deadline",
        /// The connection could not be made.
        Connect = "connect",
        /// The connection broke before the answer.
        Disconnected = "disconnected",
        /// etcd: the member had no leader.
        NoLeader = "no_leader",
        /// etcd: the leader changed before the answer.
        LeaderChanged = "leader_changed",
        /// etcd: the request timed out inside the cluster.
        RequestTimeout = "request_timeout",
        /// etcd: too many requests are waiting.
        TooManyRequests = "too_many_requests",
        /// etcd: the database is at its quota.
        NoSpace = "no_space",
        /// etcd: the request is too large or otherwise refused.
        Refused = "refused",
        /// The run was interrupted before the answer.
        Interrupted = "interrupted",
        /// Anything else; the manifest's warnings give an example.
        Other = "other",
        /// The lease was not renewed for its time to live, or etcd no longer has it.
        LeaseLost = "lease_lost",
        /// The lock was not renewed in time, or another candidate has it.
        LockLost = "lock_lost",
        /// Another attempt at the same operation was answered first.
        Cancelled = "cancelled",
        /// etcd: the history that a watcher still needed was deleted.
        Compacted = "compacted",
        /// etcd: the member was new, and had no vote yet.
        Learner = "learner",
    }
}

table_row!(Operation {
    op_id: i64,
    worker: i32,
    kind: Kind,
    intended_ns: i64,
    start_ns: Option<i64>,
    end_ns: i64,
    outcome: Outcome,
    error: Option<ErrorKind>,
    endpoint: u8,
    member: Option<u8>,
    raft_term: Option<i64>,
    revision: Option<i64>,
    key: i32,
    seen_mod_revision: Option<i64>,
    txn_succeeded: Option<bool>,
    value_bytes: i32,
});

/// Arrow schema of `operations.parquet`; the columns are the fields of [`Operation`] in their order.
pub fn schema() -> SchemaRef {
    Operation::schema()
}

/// Returns `operations` as columns.
pub fn to_batch(operations: &[Operation]) -> RecordBatch {
    Operation::batch(operations)
}

/// Returns the operations of a batch that has all columns. Meant for few rows; use the columns when there are many. The
/// error is the name of a column that is missing or invalid.
pub fn from_batch(batch: &RecordBatch) -> Result<Vec<Operation>, &'static str> {
    Operation::rows(batch)
}
