//! Messages between the recorder and a fault process: a connection that is its standard input.
//!
//! Times are readings of CLOCK_MONOTONIC, which both share.

use std::net::Ipv4Addr;

use recorder_system::error::Error;
use run_folder::spec::{Effect, Shape};
use serde::{Deserialize, Serialize};

use super::Mechanism;

/// Lengths of IP headers without options.
pub(super) const IPV4_HEADER_BYTES: u64 = 20;
pub(super) const IPV6_HEADER_BYTES: u64 = 40;

/// A request from the recorder.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Prepare what would disturb traffic if it were done later. Undone when the input closes.
    Prepare {
        /// The mechanisms to prepare.
        mechanisms: Vec<Mechanism>,
        /// Addresses of the member that may be hit, one for each of its links; empty if no link is changed.
        addresses: Vec<Ipv4Addr>,
        /// Number of the run's faults that netem makes: it has a band for each.
        faults: u16,
    },
    /// Inject a fault at a time, after preparing it.
    Inject(Injection),
    /// Heal at a time; a time in the past means at once. A window with its own end heals by itself.
    Heal {
        /// Which injection.
        id: u32,
        /// When.
        at_ns: i64,
    },
    /// The recorder is alive: restart the time after which its silence ends all faults.
    KeepAlive,
}

impl Request {
    /// Returns the same request with its times by another clock.
    pub fn with_times(self, convert: impl Fn(i64) -> i64) -> Self {
        match self {
            Self::Inject(injection) => Self::Inject(Injection {
                at_ns: convert(injection.at_ns),
                until_ns: injection.until_ns.map(convert),
                ..injection
            }),
            Self::Heal { id, at_ns } => Self::Heal { id, at_ns: convert(at_ns) },
            other @ (Self::Prepare { .. } | Self::KeepAlive) => other,
        }
    }
}

/// A fault to inject.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Injection {
    /// Its number among all injections of the run, which reports refer to.
    pub id: u32,
    /// Number of the fault among those that netem makes, from 0.
    pub number: u16,
    /// The mechanism to use.
    pub mechanism: Mechanism,
    /// The effect.
    pub effect: Effect,
    /// A loss on the same packets, if `effect` is a delay.
    pub loss: Option<Effect>,
    /// How its strength changes over the window.
    pub shape: Shape,
    /// What it acts on.
    pub subjects: Subjects,
    /// When it begins.
    pub at_ns: i64,
    /// When it ends; absent if the recorder requests the end later.
    pub until_ns: Option<i64>,
    /// Seed of the mechanism's randomness.
    pub seed: u64,
}

/// What a fault acts on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Subjects {
    /// Packets.
    Packets(Vec<Selector>),
    /// Members' processes or containers.
    Members(Vec<MemberProcess>),
}

impl Subjects {
    /// Returns the member index of each subject, in the order of their counters.
    pub fn members(&self) -> Vec<usize> {
        match self {
            Self::Packets(selectors) => selectors.iter().map(|selector| selector.member).collect(),
            Self::Members(processes) => processes.iter().map(|process| process.member).collect(),
        }
    }

    /// Returns the packets; empty for other subjects.
    pub(crate) fn packets(&self) -> &[Selector] {
        match self {
            Self::Packets(selectors) => selectors,
            Self::Members(_) => &[],
        }
    }

    /// Returns the members' processes or containers; empty for packets.
    pub fn processes(&self) -> &[MemberProcess] {
        match self {
            Self::Packets(_) => &[],
            Self::Members(processes) => processes,
        }
    }
}

/// The process or container of a member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberProcess {
    /// Index of the member.
    pub member: usize,
    /// Its name.
    pub name: String,
    /// Process or container.
    pub form: ProcessKind,
}

/// What a member runs in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProcessKind {
    /// A process with this id in the fault process's pid namespace, which leads its own process group.
    Process(i32),
    /// A process that others have started: only it is hit, not its process group.
    ProcessOfOthers(i32),
    /// A container with this id.
    Container(String),
}

/// Packets of one member in one direction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selector {
    /// Index of the member.
    pub member: usize,
    /// Its address on one of its links.
    pub address: Ipv4Addr,
    /// Address of the only other end; absent for all other ends.
    pub peer: Option<Ipv4Addr>,
    /// TCP ports, one of which is at either end; empty for every packet.
    pub ports: Vec<u16>,
    /// Direction of the packets.
    pub way: Way,
    /// Where they are selected.
    pub hook: Hook,
    /// Whether they are passed to the shaper; otherwise they are only counted.
    pub queued: bool,
}

/// Direction of packets, as seen from the member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Way {
    /// Sent by the member.
    Egress,
    /// Received by it.
    Ingress,
}

/// Where packets are selected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Hook {
    /// On a router, when they arrive.
    Forward,
    /// On a router, when they leave.
    Postrouting,
    /// Where they arrive, before all other hooks.
    Prerouting,
    /// Where they arrive, after all other hooks.
    Input,
    /// On the loopback of a machine whose members share its addresses, so that `ports` are the member's own. Packets
    /// of IPv4 and IPv6 are selected by them alone.
    Loopback,
    /// On the target's own link.
    Link,
}

/// A report from the fault process.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Report {
    /// The preparation is done.
    Prepared,
    /// The fault is in force.
    Applied {
        /// Which injection.
        id: u32,
        /// When the change was complete.
        done_ns: i64,
        /// The exact rules or commands, one a line.
        commands: String,
    },
    /// The fault is no longer in force.
    Cleared {
        /// Which injection.
        id: u32,
        /// When the healing began: until then all of the fault was in force.
        began_ns: i64,
        /// When the change was complete.
        done_ns: i64,
        /// Why it was healed.
        reason: HealReason,
        /// What happened, in the order of the subjects.
        counters: Vec<Counters>,
    },
    /// The fault process could not do what was requested; nothing of it is in force.
    Failed {
        /// Which injection; absent when all are affected.
        id: Option<u32>,
        /// Why.
        error: Error,
    },
}

impl Report {
    /// Returns the same report with its times by another clock.
    pub fn with_times(self, convert: impl Fn(i64) -> i64) -> Self {
        let convert_counters = |counters: Counters| Counters {
            first_drop_ns: counters.first_drop_ns.map(&convert),
            drained_ns: counters.drained_ns.map(&convert),
            process: counters.process.map(|process| ProcessCounters {
                first_seen_ns: process.first_seen_ns.map(&convert),
                seen_running_ns: process.seen_running_ns.map(&convert),
                ..process
            }),
            ..counters
        };
        match self {
            Self::Applied { id, done_ns, commands } => Self::Applied { id, done_ns: convert(done_ns), commands },
            Self::Cleared { id, began_ns, done_ns, reason, counters } => Self::Cleared {
                id,
                began_ns: convert(began_ns),
                done_ns: convert(done_ns),
                reason,
                counters: counters.into_iter().map(convert_counters).collect(),
            },
            other @ (Self::Prepared | Self::Failed { .. }) => other,
        }
    }
}

/// Why a fault was healed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HealReason {
    /// Its window ended, or the recorder requested it.
    Asked,
    /// The recorder was silent for too long.
    Deadline,
    /// The input closed, because the recorder has ended.
    InputClosed,
}

/// Counters of one selector's packets, or of one member.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counters {
    /// Packets that the kernel's rule matched.
    pub matched: u64,
    /// Bytes of those, including headers; absent if netem let none of them pass.
    pub bytes: Option<u64>,
    /// The part of `bytes` that is IP headers and, with netem, link headers.
    pub ip_header_bytes: u64,
    /// Packets that reached the shaper.
    pub received: u64,
    /// Packets that it dropped.
    pub dropped: u64,
    /// Packets held for their full time, not including those released early by healing.
    pub held: u64,
    /// Packets released early by healing.
    pub let_go_early: u64,
    /// Sum of the hold times of packets held for their full time.
    pub hold_sum_ns: u64,
    /// Longest hold time.
    pub hold_max_ns: u64,
    /// When the first packet was dropped.
    pub first_drop_ns: Option<i64>,
    /// Packets dropped because the queue was full; absent if the counter includes others.
    pub overflowed: Option<u64>,
    /// Bytes that the kernel's qdisc passed on; absent for the queue shaper.
    pub bytes_passed: Option<u64>,
    /// Average rate of those, in bits per second, over the time in which packets could pass; absent if it was not
    /// measured.
    pub bit_per_s: Option<u64>,
    /// Largest number of packets seen waiting in the kernel's qdisc; absent for the queue shaper.
    pub backlog_max: Option<u64>,
    /// When the kernel's qdisc was seen to be empty after the window, by the monotonic clock; absent for the queue shaper.
    pub drained_ns: Option<i64>,
    /// Segments that TCP itself counted as received twice, or as dropped and sent again; absent for other effects.
    pub noticed_by_tcp: Option<u64>,
    /// Counters of a member's process or container.
    pub process: Option<ProcessCounters>,
}

/// What a member's process did in the window.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessCounters {
    /// CPU time that it used.
    pub cpu_used_ns: Option<u64>,
    /// CPU time that it used before the window, while it was observed.
    pub cpu_before_ns: Option<u64>,
    /// Length of that time.
    pub watched_before_ns: u64,
    /// Time for which it was stopped or throttled, summed over all CPUs if a control group reports it.
    pub held_still_ns: u64,
    /// How often it was stopped, throttled or killed.
    pub times: u64,
    /// When it was first observed to be stopped, throttled or gone.
    pub first_seen_ns: Option<i64>,
    /// When it was observed to run again after the window.
    pub seen_running_ns: Option<i64>,
}

impl Counters {
    /// Returns the sum of both.
    pub fn joined(self, other: &Self) -> Self {
        Self {
            matched: self.matched + other.matched,
            bytes: either(self.bytes, other.bytes, |a, b| a + b),
            ip_header_bytes: self.ip_header_bytes + other.ip_header_bytes,
            received: self.received + other.received,
            dropped: self.dropped + other.dropped,
            held: self.held + other.held,
            let_go_early: self.let_go_early + other.let_go_early,
            hold_sum_ns: self.hold_sum_ns + other.hold_sum_ns,
            hold_max_ns: self.hold_max_ns.max(other.hold_max_ns),
            first_drop_ns: [self.first_drop_ns, other.first_drop_ns].into_iter().flatten().min(),
            overflowed: either(self.overflowed, other.overflowed, |a, b| a + b),
            bytes_passed: either(self.bytes_passed, other.bytes_passed, |a, b| a + b),
            bit_per_s: either(self.bit_per_s, other.bit_per_s, u64::max),
            backlog_max: either(self.backlog_max, other.backlog_max, u64::max),
            drained_ns: [self.drained_ns, other.drained_ns].into_iter().flatten().max(),
            noticed_by_tcp: either(self.noticed_by_tcp, other.noticed_by_tcp, |a, b| a + b),
            // Only one of them has it.
            process: self.process.or(other.process),
        }
    }
}

/// Joins both values, or returns the only one.
fn either(a: Option<u64>, b: Option<u64>, join: impl Fn(u64, u64) -> u64) -> Option<u64> {
    match (a, b) {
        (Some(a), Some(b)) => Some(join(a, b)),
        (one, other) => one.or(other),
    }
}
