//! The glossary of the report.

use maud::{Html, html};

const WORDS: &[(&str, &str)] = &[
    (
        "operation",
        "One client request, such as a put, get, transaction or delete. Every scheduled operation is recorded, \
         whatever its outcome.",
    ),
    ("due, intended start", "The time at which an operation was scheduled to be sent."),
    ("service time", "Time from sending a request to receiving its response."),
    (
        "response time",
        "Time from an operation's scheduled start to its response. It includes any wait before the request could be \
         sent, which avoids coordinated omission.",
    ),
    (
        "open loop, closed loop",
        "An open loop schedules operations at a set rate, regardless of responses. In a closed loop, each worker \
         waits for a response before its next request, so a slow cluster gets fewer requests.",
    ),
    (
        "outcome",
        "ok: acknowledged. failed: definitely not applied. unknown: not acknowledged, but may have been applied. \
         unsent: abandoned before it was sent.",
    ),
    ("throughput", "Acknowledged operations per second, counted in the phase in which their responses arrived."),
    (
        "quantile, percentile, p50, p99",
        "p99 is the 99th percentile: 99 % of the operations took no longer. p50 is the median. High percentiles are where \
         slow members show first.",
    ),
    (
        "leader, follower",
        "Every write goes through one member, the leader, and is committed once a majority has stored it. The other \
         voting members are followers.",
    ),
    ("term, election", "Each election starts a new Raft term, which has at most one leader."),
    (
        "fault",
        "A problem injected for a set time, such as network delay, packet loss, a slow disk or a paused process. Each \
         run lists the evidence that its fault took effect.",
    ),
    ("target", "The member that the fault is injected into."),
    (
        "before, during, after",
        "The phases of a run, split at the measured start and end of the fault. If the fault lasts the whole run, \
         there is only a during phase.",
    ),
    ("label, repeat", "A label names an experiment. Runs with the same label and settings are its repeats."),
    ("family", "Labels that differ only in fault strength, such as delay10_mid and delay100_mid."),
    ("sweep", "The runs of one plan, recorded in shuffled order."),
    (
        "baseline",
        "A run without a fault. It shows normal variation, and is used for comparison when a fault lasts for a whole \
         run.",
    ),
    (
        "control, null fault",
        "A control is a run whose fault should have no effect. A null fault sets up fault injection but leaves \
         packets unchanged.",
    ),
    ("ratio", "A value during or after the fault divided by the value without the fault. 1 means no effect."),
    (
        "95 % interval, between-run, within-run",
        "A 95 % confidence interval. A between-run interval is based on the variation between repeats. A within-run \
         interval is based on one run, and does not predict the next.",
    ),
    (
        "normal variation (noise)",
        "The largest change, as a ratio, seen in runs without a real fault. Smaller effects may be due to chance. \
         They are shown in grey and marked ~.",
    ),
    (
        "worse, better",
        "Beyond x1.25 and normal variation, as the repeats or a large effect in every run show; at a fixed rate, less than \
         90 % of it answered. Marked *.",
    ),
    (
        "guard band, edge",
        "A short period around the start and end of a fault. Operations in it that succeeded, and may or may not \
         have met the fault, are counted in a separate phase called “edge”.",
    ),
    (
        "censored",
        "Known only as a lower bound, such as the latency of a request that timed out, or the recovery time of a run \
         that ended before it recovered.",
    ),
];

/// The glossary.
pub(super) fn all() -> Html {
    html! { dl .glossary { @for (word, meaning) in WORDS { dt { (word) } dd { (meaning) } } } }
}
