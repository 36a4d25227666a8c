//! Documents the columns of the files in a run folder.

use analyze_measure::table_row::{Documented, documented};

pub(super) const OPERATIONS: &[Documented] = documented! {
    "op_id", "number", "sequence number, from 0, without gaps";
    "worker", "number",
        "worker that ran the operation; for leases, locks and watches, the number of the lease, candidate or watcher";
    "kind", "text",
        "put, get, get_serializable, txn (compare-and-swap), delete or list. Also lease (a renewal), lock (a change \
         of holder), watch (an event), or put_attempt etc. (one attempt at a request)";
    "intended_ns", "ns",
        "when the operation was scheduled to start, from the end of the warm-up; negative in the warm-up";
    "start_ns", "ns", "when the request was sent; null if it never was";
    "end_ns", "ns", "when the response arrived or the operation was abandoned";
    "outcome", "text", "ok, failed (definitely not applied), unknown (may have been applied) or unsent";
    "error", "text", "why the operation was not acknowledged; null on success";
    "endpoint", "number", "member that the request was sent to, as an index into the manifest's members";
    "member", "number", "member that responded, as an index into the manifest's members; null without a response";
    "raft_term", "number", "Raft term in the response";
    "revision", "number", "store revision in the response";
    "key", "number", "index of the key in the workload's key set";
    "seen_mod_revision", "number", "the key's mod revision as seen by a read; 0 if the key did not exist";
    "txn_succeeded", "yes/no", "whether the transaction's comparison succeeded";
    "value_bytes", "bytes", "size of the value written or read";
};

pub(super) const FAULTS: &[Documented] = documented! {
    "fault_id", "number", "row number, from 0";
    "number", "number",
        "index of the fault in the run's spec, from 0; null in older recordings, which have only one fault";
    "kind", "text", "kind of fault, named as in recorder run --fault";
    "shape", "text",
        "how the strength varies over time: step, ramp:TIME or pulse:ON/OFF; null in older recordings";
    "delay_us", "us", "requested mean delay, for delay, reorder and fsync faults";
    "jitter_us", "us", "requested jitter";
    "distribution", "text", "requested jitter distribution: uniform, normal, pareto or paretonormal";
    "loss_percent", "percent", "requested packet loss; the long-run average if loss is bursty";
    "packets_percent", "percent", "requested share of packets to duplicate, reorder or corrupt";
    "cpu_percent", "percent", "requested CPU limit (100 is one CPU), for cpu faults";
    "rate_bit_per_s", "bit/s", "requested bandwidth limit";
    "target_asked", "text",
        "requested target: leader, follower, all, all-but-leader, used (by the application) or a member's name";
    "target", "number", "targeted member, as an index into the manifest's members";
    "role", "text", "the target's role at injection: leader or follower; empty if unknown";
    "scope", "text", "affected traffic: all, peers or clients; empty for non-network faults";
    "peer", "number",
        "index of the peer, if the fault affected only the target's traffic with that peer; otherwise null";
    "direction", "text", "egress, ingress or both, seen from the target; empty for non-network faults";
    "mechanism", "text", "injection method: queue, netem, relay, signals, cgroup, seccomp or engine";
    "commands", "text", "the rules or commands that injected the fault, one per line";
    "asked_ns", "ns", "requested start of the fault, from the end of the warm-up";
    "asked_clear_ns", "ns", "requested end of the fault; null while the end time is not yet known";
    "applied_ns", "ns", "when the fault was injected; null if it never was";
    "confirmed_ns", "ns", "when a measurement first confirmed the fault";
    "cleared_ns", "ns", "when the fault was removed";
    "drained_ns", "ns", "when netem released the last delayed packet; null for other mechanisms";
    "clear_confirmed_ns", "ns", "when a measurement first confirmed that the fault was gone";
    "confirmed", "yes/no",
        "whether measurements confirm that the fault worked as requested; null if not checked";
    "evidence", "text", "one-sentence summary of the evidence for the fault";
    "probe_before_us", "us", "median TCP connect time across the faulted link before the fault";
    "probe_during_us", "us", "median TCP connect time across the faulted link during the fault";
    "probe_after_us", "us", "median TCP connect time across the faulted link after the fault";
    "probe_untouched_us", "us", "median TCP connect time across an unaffected link during the fault";
    "probe_count", "count", "connect attempts across the faulted link during the fault";
    "probe_timeouts", "count", "TCP connects across the faulted link that timed out";
    "etcd_bytes", "bytes",
        "traffic on the member's TCP connections during a network fault, in the fault's scope and direction";
    "etcd_rtt_before_us", "us",
        "smoothed round-trip time of the member's connections before the fault (median, weighted by bytes)";
    "etcd_rtt_during_us", "us", "smoothed round-trip time of the member's connections at the end of the fault";
    "bytes_matched", "bytes", "bytes matched by the fault's packet filter, including headers and probes";
    "packets_matched", "count", "packets matched by the fault's packet filter";
    "packets_received", "count", "packets handled by the injector (the recorder's queue or netem)";
    "packets_dropped", "count", "packets that the fault dropped on purpose";
    "packets_overflowed", "count", "packets dropped because the fault's queue overflowed, which fails the run";
    "bytes_passed", "bytes", "bytes that the netem qdisc passed on";
    "backlog_max", "count", "peak length of the packet queue, for netem or a rate limit";
    "hold_mean_us", "us", "mean delay that the recorder added to a packet or fsync call";
    "hold_max_us", "us", "longest delay of a packet or fsync call";
    "loss_low_percent", "percent", "lower end of the 99.9 % Wilson confidence interval for packet loss";
    "loss_high_percent", "percent", "upper end of the 99.9 % Wilson confidence interval for packet loss";
    "calls_held", "count", "fsync and fdatasync calls that received the full delay, for fsync faults";
    "cpu_used_percent", "percent", "the member's CPU usage during the fault (100 is one CPU), for pause and cpu faults";
    "cpu_before_percent", "percent", "the member's CPU usage before the fault";
    "held_still_us", "us",
        "time the member was paused or throttled (throttled time is summed over CPUs), for pause and cpu faults";
    "answered_ns", "ns", "when a killed member responded again";
    "clock_error_us", "us",
        "maximum error of applied_ns and cleared_ns if another host's clock was used. Operations within this margin \
         belong to no fault phase";
};

pub(super) const SAMPLES: &[Documented] = documented! {
    "time_ns", "ns", "time of the sample, from the end of the warm-up";
    "member", "number", "member, as an index into the manifest's members; null for the recorder and the host";
    "metric", "text", "what was measured; metrics of a member's /metrics page keep etcd's own names";
    "label", "text", "the metric's labels, if any, such as le=0.001";
    "value", "number", "the value, in the metric's own unit";
};

pub(super) const APP: &[Documented] = documented! {
    "kind", "text",
        "row type: probe (recorder's request), operation (application-reported request), event, exit, restart, active \
         or inactive";
    "name", "text", "name of the probe, operation or event; for other kinds, the program's name";
    "program", "text", "program that reported the request or event; null for probes";
    "copy", "number", "which copy of the program or probe, from 0";
    "intended_ns", "ns",
        "when the probe was scheduled, the operation began or the event was seen, from the end of the warm-up";
    "end_ns", "ns", "when the request ended; for other kinds, equal to intended_ns";
    "outcome", "text", "ok, failed, timed_out, unsent or interrupted; null if the row is not a request";
    "detail", "text", "why a request failed, or how a program exited";
};

pub(super) const FINAL_STATE: &[Documented] = documented! {
    "key", "number", "index of the key in the workload's key set";
    "create_revision", "number", "revision at which the key was last created";
    "mod_revision", "number", "revision at which the key was last modified";
    "version", "count", "writes to the key since it was last created, including the creation";
};
