//! Documents the columns of the files in a run folder.

use crate::tables::table_row::{Documented, documented};

pub(super) const OPERATIONS: &[Documented] = documented! {
    "op_id", "number", "number in order of becoming due, from 0, without gaps";
    "worker", "number", "worker that carried it out; of kinds that are not of the mix the lease, candidate or watcher";
    "kind", "text", "put, get, get_serializable, txn (compare-and-swap), delete, list; not of the mix: lease (a renewal), lock (a change of its holder), watch (an event), put_attempt and the like (one of several attempts)";
    "intended_ns", "ns", "when it was due, after time 0; negative in the warm-up";
    "start_ns", "ns", "when it was sent; null for unsent ones";
    "end_ns", "ns", "when its answer came or it was given up";
    "outcome", "text", "ok; failed (certainly not done); unknown (may have been done); unsent";
    "error", "text", "why it was not acknowledged; null when it was";
    "endpoint", "number", "member asked, as an index into the manifest's members";
    "member", "number", "member that answered, likewise; null without an answer";
    "raft_term", "number", "Raft term in the answer";
    "revision", "number", "store revision in the answer";
    "key", "number", "index of the key";
    "seen_mod_revision", "number", "revision of the key's last change as a read saw it, 0 when the key was absent";
    "txn_succeeded", "yes/no", "whether a transaction's comparison held";
    "value_bytes", "bytes", "bytes of value written or read";
};

pub(super) const FAULTS: &[Documented] = documented! {
    "fault_id", "number", "number of the row, from 0";
    "number", "number",
        "number of the fault in the run's spec, from 0; null in folders of older recorders, whose runs have one";
    "kind", "text", "kind of fault, named as in recorder run --fault";
    "shape", "text",
        "how the strength goes over the window: step, ramp:TIME or pulse:ON/OFF; null in older folders, likewise";
    "delay_us", "us", "mean delay asked for; of delay, reorder and fsync";
    "jitter_us", "us", "jitter asked for";
    "distribution", "text", "distribution of the jitter asked for: uniform, normal, pareto or paretonormal";
    "loss_percent", "percent", "loss asked for; of gemodel what it comes to in the long run";
    "packets_percent", "percent", "share of packets asked for; of duplicate, reorder and corrupt";
    "cpu_percent", "percent", "CPU time asked for, 100 being one CPU; of cpu";
    "rate_bit_per_s", "bit/s", "rate asked for";
    "target_asked", "text", "target as asked: leader, follower, all, all-but-leader, used or a member's name";
    "target", "number", "member that was hit, as an index into the manifest's members";
    "role", "text", "role of that member at injection: leader or follower; empty where the leader was not known";
    "scope", "text", "all, peers or clients; empty of faults that are not on packets";
    "peer", "number",
        "the only other member whose traffic with the target was hit, as an index; null when all of it was";
    "direction", "text", "egress, ingress or both; empty of faults that are not on packets";
    "mechanism", "text", "queue, netem, signals, cgroup, seccomp or engine";
    "commands", "text", "the exact rules or commands, one a line";
    "asked_ns", "ns", "start of the window as asked, after time 0";
    "asked_clear_ns", "ns", "end of the window as asked; null while it is to last to an end that is not known yet";
    "applied_ns", "ns", "when the fault was in force; null when it never was";
    "confirmed_ns", "ns", "when the evidence first showed it";
    "cleared_ns", "ns", "when it was no longer in force";
    "drained_ns", "ns", "when the last packet that netem still held had left; null of other mechanisms";
    "clear_confirmed_ns", "ns", "when the evidence first showed that it was gone";
    "confirmed", "yes/no",
        "whether the evidence shows that the fault did what was asked; null when that was not judged";
    "evidence", "text", "the judgement in a sentence";
    "probe_before_us", "us", "median TCP connect time across the faulted link before the window";
    "probe_during_us", "us", "the same during the window";
    "probe_after_us", "us", "the same after it";
    "probe_untouched_us", "us", "median TCP connect time across an untouched link during the window";
    "probe_count", "count", "connect attempts across the faulted link during the window";
    "probe_timeouts", "count", "those without an answer in time";
    "etcd_bytes", "bytes",
        "what the member's own TCP connections carried in the window, in the fault's scope and direction; of faults on packets";
    "etcd_rtt_before_us", "us", "smoothed round-trip time of those connections before the window, the median byte's";
    "etcd_rtt_during_us", "us", "the same at its end";
    "bytes_matched", "bytes", "bytes of the packets that the rule matched, headers and probes included";
    "packets_matched", "count", "packets that the rule matched, by the kernel's counter";
    "packets_received", "count", "packets that reached the queue shaper, or that netem passed on or dropped";
    "packets_dropped", "count", "packets that were dropped on purpose";
    "packets_overflowed", "count", "packets that were dropped because the queue was full, which fails the run";
    "bytes_passed", "bytes", "bytes that the netem qdisc passed on";
    "backlog_max", "count",
        "largest number of packets seen waiting: in the netem qdisc, or by the queue shaper under a rate";
    "hold_mean_us", "us", "mean time that the queue shaper held a packet, or the supervisor a call";
    "hold_max_us", "us", "longest time that it held one";
    "loss_low_percent", "percent", "lower end of the 99.9 % Wilson interval of the drop probability";
    "loss_high_percent", "percent", "upper end";
    "calls_held", "count", "fsync and fdatasync calls that were held to their full time; of fsync";
    "cpu_used_percent", "percent", "CPU time that the member used in the window, 100 being one CPU; of pause and cpu";
    "cpu_before_percent", "percent", "the same before the window";
    "held_still_us", "us",
        "time in the window for which the member was kept from the CPU; throttled time counts for each CPU; of pause and cpu";
    "answered_ns", "ns", "when a killed member answered again";
    "clock_error_us", "us",
        "bound of the error of applied_ns and cleared_ns where another host's clock measured them; guard bands are wider by it";
};

pub(super) const SAMPLES: &[Documented] = documented! {
    "time_ns", "ns", "when, after time 0";
    "member", "number", "member, as an index into the manifest's members; null for the recorder and the host";
    "metric", "text", "what was measured; metrics of a member's /metrics page keep etcd's own names";
    "label", "text", "etcd's labels where the metric has them, as in le=0.001";
    "value", "number", "the value, in the metric's own unit";
};

pub(super) const APP: &[Documented] = documented! {
    "kind", "text", "requests: probe, or operation (reported by a program); else event, exit, restart, active or inactive";
    "name", "text", "name of the probe, operation or event; for other kinds, of the program";
    "program", "text", "the program that reported it; null for probes";
    "copy", "number", "number of the program's or probe's copy, from 0";
    "intended_ns", "ns", "when the probe was due, the operation began, or the event was seen, after time 0";
    "end_ns", "ns", "when the request ended; for other kinds, equal to intended_ns";
    "outcome", "text", "ok, failed, timed_out, unsent or interrupted; null for other kinds than requests";
    "detail", "text", "why a request failed, or how a program exited";
};

pub(super) const FINAL_STATE: &[Documented] = documented! {
    "key", "number", "index of the key";
    "create_revision", "number", "revision at which it was last created";
    "mod_revision", "number", "revision of its last modification";
    "version", "count", "writes since its last creation, which counts too";
};
