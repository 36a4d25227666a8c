//! Rows of `faults.parquet`: one for each fault and target member, with what was requested, what was done, and the
//! evidence.

use arrow_schema::SchemaRef;
use serde::{Deserialize, Serialize};

use crate::table_row::{TableRow, table_row};

table_row! {
    /// One fault on one member. Times are nanoseconds after the run's time 0; absent means that it did not happen or
    /// was not measured.
    #[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
    pub struct FaultEvent {
        /// Number of the row, from 0. In the journal a later entry with the same number replaces an earlier one.
        pub fault_id: i64,
        /// Number of the fault in the run's spec, from 0; absent in folders of older recorders, whose runs have one
        /// fault. A fault has a row for each member that it hits, and a further one each time that it follows the
        /// leadership to another member.
        pub number: Option<i64>,
        /// As in [`crate::spec::Effect::kind`].
        pub kind: String,
        /// How the strength goes over the window, as typed: `step`, `ramp:10s` or `pulse:1s/4s`; absent in folders of
        /// older recorders, which knew `step` only.
        pub shape: Option<String>,
        /// Requested mean delay in microseconds; for `delay`, `reorder` and `fsync`.
        pub delay_us: Option<f64>,
        /// Requested jitter in microseconds; for `delay` and `fsync`.
        pub jitter_us: Option<f64>,
        /// Requested distribution of the jitter: `uniform`, `normal`, `pareto` or `paretonormal`; for `delay` and
        /// `fsync`.
        pub distribution: Option<String>,
        /// Requested loss in percent; for `loss`, and for `gemodel` its long-run average.
        pub loss_percent: Option<f64>,
        /// Requested share of packets in percent; for `duplicate`, `reorder` and `corrupt`.
        pub packets_percent: Option<f64>,
        /// Requested CPU time in percent of one CPU; for `cpu`.
        pub cpu_percent: Option<f64>,
        /// Requested rate in bits per second; for `rate`.
        pub rate_bit_per_s: Option<f64>,
        /// Requested target: `leader`, `follower`, `all`, `all-but-leader` or a member's name.
        pub target_asked: String,
        /// Member that was hit, as an index into the manifest's members.
        pub target: i8,
        /// Role of that member at injection: `leader` or `follower`; empty where the leader was not known.
        pub role: String,
        /// `all`, `peers` or `clients`; empty for faults that do not act on packets.
        pub scope: String,
        /// The only other member whose traffic with the target was hit, as an index; absent when all of it was. With a
        /// zone as the peer, each link has a row, whose packet counters cover all links of its target.
        pub peer: Option<i8>,
        /// `egress`, `ingress` or `both`; empty for faults that do not act on packets.
        pub direction: String,
        /// `queue`, `netem`, `signals`, `cgroup`, `seccomp` or `engine`.
        pub mechanism: String,
        /// The exact rules or commands, one a line.
        pub commands: String,
        /// Requested start of the window.
        pub asked_ns: i64,
        /// Requested end of the window; absent as long as it is the end of the workload, which is not known yet.
        pub asked_clear_ns: Option<i64>,
        /// When the fault came into force.
        pub applied_ns: Option<i64>,
        /// When the evidence first showed a trace of the fault. Faults that the evidence refutes in the end can have it
        /// too.
        pub confirmed_ns: Option<i64>,
        /// When it was no longer in force.
        pub cleared_ns: Option<i64>,
        /// When the last packet that netem still held had left, accurate to the 5 ms polling interval; absent for other
        /// mechanisms, which hold nothing after their end.
        pub drained_ns: Option<i64>,
        /// When the evidence first showed that the fault was gone.
        pub clear_confirmed_ns: Option<i64>,
        /// True when the evidence shows that the fault did what was requested; absent when that was not judged.
        pub confirmed: Option<bool>,
        /// The judgement in a sentence.
        pub evidence: String,
        /// Median TCP connect time across the faulted link before the window, in microseconds.
        pub probe_before_us: Option<f64>,
        /// The same during the window.
        pub probe_during_us: Option<f64>,
        /// The same after it.
        pub probe_after_us: Option<f64>,
        /// Median TCP connect time across an untouched link during the window, in microseconds.
        pub probe_untouched_us: Option<f64>,
        /// Connect attempts across the faulted link during the window, and those without an answer in time.
        pub probe_count: Option<i64>,
        /// See `probe_count`.
        pub probe_timeouts: Option<i64>,
        /// Bytes that the member's own TCP connections carried in the window, in the scope and direction of the fault,
        /// as counted by the kernel; for faults on packets.
        pub etcd_bytes: Option<i64>,
        /// Smoothed round-trip time of those connections before the window, in microseconds: that of the median byte
        /// sent.
        pub etcd_rtt_before_us: Option<f64>,
        /// The same at its end.
        pub etcd_rtt_during_us: Option<f64>,
        /// Bytes of the packets that the rule matched, headers and probes included.
        pub bytes_matched: Option<i64>,
        /// Packets that the rule matched, by the kernel's counter: that of the iptables rule, or of the netem qdisc.
        pub packets_matched: Option<i64>,
        /// Packets that reached the queue shaper; those that netem passed on or dropped.
        pub packets_received: Option<i64>,
        /// Packets that were dropped on purpose.
        pub packets_dropped: Option<i64>,
        /// Packets that were dropped because the queue was full, which fails the run; where the kernel tells them
        /// apart.
        pub packets_overflowed: Option<i64>,
        /// Bytes that the netem qdisc passed on.
        pub bytes_passed: Option<i64>,
        /// Largest number of packets that were seen waiting: in the netem qdisc, or by the queue shaper under a rate.
        pub backlog_max: Option<i64>,
        /// Mean time that the queue shaper held a packet, or the supervisor a call, in microseconds.
        pub hold_mean_us: Option<f64>,
        /// Longest time that it held one.
        pub hold_max_us: Option<f64>,
        /// Bounds of the 99.9 % Wilson interval of the drop probability, in percent.
        pub loss_low_percent: Option<f64>,
        /// See `loss_low_percent`.
        pub loss_high_percent: Option<f64>,
        /// fsync and fdatasync calls that were held to their full time; for `fsync`.
        pub calls_held: Option<i64>,
        /// CPU time that the member used in the window, in percent of one CPU; for `pause` and `cpu`.
        pub cpu_used_percent: Option<f64>,
        /// The same in the second before it.
        pub cpu_before_percent: Option<f64>,
        /// Time in the window for which the member was kept from the CPU, in microseconds: held still by signals or the
        /// engine, or throttled by its control group, which counts each CPU; for `pause` and `cpu`.
        pub held_still_us: Option<f64>,
        /// When a killed member answered again.
        pub answered_ns: Option<i64>,
        /// Bound of the error of the times at which it came into force and ended, where another host's clock measured them.
        pub clock_error_us: Option<f64>,
    }
}

/// Arrow schema of `faults.parquet`; the columns are the fields of [`FaultEvent`] in their order.
pub fn schema() -> SchemaRef {
    FaultEvent::schema()
}

/// Converts faults to the columns of [`schema`].
pub fn to_batch(faults: &[FaultEvent]) -> arrow_array::RecordBatch {
    FaultEvent::batch(faults)
}
