//! The catalogue of measures. Each is declared here once, with its names and with how it is compared and ranked.
//!
//! To add one, give it a variant and an entry here, observe it in another module of this stage, and word it in
//! `text/clause.rs`. It then applies to every [`Subject`] and [`Period`] for which it is observed.

use super::entry::{Direction, Entry, Name, Rank, Scale, Unit};
use super::quantity::{Period, Subject};

/// Latencies and throughputs within this factor count as unchanged.
pub const MARGIN: f64 = 1.25;
/// Shorter outages and recoveries are no harm.
pub const OUTAGE_MS_MIN: f64 = 1000.0;

/// Between two healthy phases, a median or a throughput differs by up to a half.
const CENTRAL: Scale = Scale::Ratio { large: [2.5, 2.0, 1.5] };
/// A tail differs severalfold.
const TAIL: Scale = Scale::Ratio { large: [6.0, 3.0, 2.0] };
const SHARE: Scale = Scale::Difference { margin: 0.01 };
const EVENTS: Scale = Scale::Difference { margin: 0.0 };
const OUTAGE: Scale = Scale::Difference { margin: OUTAGE_MS_MIN };
/// For the time in which a role has no holder, or several.
const LEADERSHIP_GAP: Scale = Scale::Difference { margin: 250.0 };
/// A restarted member may wait for an election timeout before it serves.
const RESTART: Scale = Scale::Difference { margin: 2000.0 };

/// What is measured, regardless of whose it is and when. Measures of the same rank are listed in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray)]
pub enum Measure {
    // Requests.
    /// Share of the requests that were not acknowledged.
    Failed,
    /// Longest time without an acknowledged write.
    LongestGap,
    /// 99.9th percentile of the response time. This, the 95th and the mean are measured on request, and never judged.
    P99_9,
    /// 99th percentile of the response time.
    P99,
    /// 95th percentile of the response time.
    P95,
    /// 90th percentile of the response time; reported only where too few requests support the 99th.
    P90,
    /// Median response time.
    Median,
    /// Mean response time.
    Mean,
    /// Acknowledged requests per second of a closed loop.
    Throughput,
    /// The same at a fixed rate. It is compared with that rate, which needs no repeat and no interval.
    AchievedRate,
    /// 1 if throughput or latency was still worse than before the fault when the recording ended.
    ClientsNotRecovered,
    /// Longest wait of a request. Percentiles miss the stalls of closed loops and of short tasks.
    Slowest,
    /// 1 if work piled up in an open loop.
    FellBehind,

    // The application.
    /// Time in which several copies of the application's elected program claimed to be active.
    AppOverlap,
    /// Exits of the application's programs.
    AppExits,
    /// Time in which no copy of the application's elected program was active.
    AppInactive,
    /// How often a copy became active in place of another one.
    AppFailovers,
    /// Log lines of the application that matched the pattern of an event.
    AppEvents,

    // The cluster's health.
    /// Responses that violate etcd's guarantees.
    WrongAnswers,
    /// Alarms that etcd raised. It applies only to runs that have one.
    Alarms,
    /// 1 if a member was still behind the leader when the recording ended.
    MemberNotRecovered,
    /// Time from killing a member until it served again.
    MemberAway,

    // Locks, leases and watches.
    /// How often a holder lost the lock.
    LockLost,
    /// Time in which no candidate held the lock.
    LockFree,
    /// Share of the leases that were lost.
    LeasesLost,
    /// Writes that a watcher never received.
    WatchMissed,
    /// Longest time from when the first client knew of a write until a watcher did.
    WatchLate,
    /// Longest time from sending a write until a watcher knew of it.
    WatchDelay,

    // Leadership and recovery.
    /// Changes of leader.
    LeaderChanges,
    /// Elections that the previous leader won again.
    Reelections,
    /// Time in which no majority reported a leader, unless the members only responded late.
    Leaderless,
    /// Time from the fault's end until no member was behind the leader.
    CatchUp,
    /// Time from the fault's end until throughput and latency were as before it.
    Recovery,

    // Resources, which are only compared between variants.
    /// CPU time of all members per second.
    Cpu,
    /// CPU time of all members for each acknowledged request, in closed loops.
    CpuPerRequest,
    /// The largest resident memory of any member.
    PeakMemory,

    // Evidence of causes, which is no harm itself.
    /// The application's alert rules that fired.
    Alerts,
    /// Age of the oldest stale serializable read.
    StaleReads,
    /// Members that were sent a snapshot. It applies only to runs that have one.
    Snapshots,
    /// 99th percentile of the WAL fsync time.
    Fsync,
    /// 99th percentile of the backend commit time.
    Commit,
    /// How far a member was behind the leader.
    Lag,
    /// Connect time on links that the fault did not touch.
    OtherLinks,
    /// CPU cores that the hypervisor withheld from the host.
    Steal,
}

impl Measure {
    pub(super) const fn entry(self) -> Entry {
        match self {
            Self::Failed => Entry {
                short: Name { column: "failed", title: "failed" },
                subject: Subject::Requests,
                period: Period::During,
                is_routine: true,
                ..Entry::new("not_ok_share", "failed requests", Unit::Share, SHARE, Rank::Failures)
            },
            Self::LongestGap => Entry {
                short: Name { column: "longest_gap", title: "outage" },
                subject: Subject::Requests,
                ..Entry::new("longest_gap", "time without a write", Unit::Ms, OUTAGE, Rank::Failures)
            },
            Self::P99_9 => Entry {
                short: Name { column: "p99_9", title: "p99.9" },
                subject: Subject::Requests,
                period: Period::During,
                quantile: Some(0.999),
                ..Entry::new("response_p99_9", "p99.9", Unit::Ms, TAIL, Rank::Speed)
            },
            Self::P99 => Entry {
                noun: "p99 latency",
                short: Name { column: "p99", title: "p99" },
                subject: Subject::Requests,
                period: Period::During,
                quantile: Some(0.99),
                is_routine: true,
                ..Entry::new("response_p99", "p99", Unit::Ms, TAIL, Rank::Speed)
            },
            Self::P95 => Entry {
                short: Name { column: "p95", title: "p95" },
                subject: Subject::Requests,
                period: Period::During,
                quantile: Some(0.95),
                ..Entry::new("response_p95", "p95", Unit::Ms, TAIL, Rank::Speed)
            },
            Self::P90 => Entry {
                noun: "p90 latency",
                short: Name { column: "p90", title: "p90" },
                subject: Subject::Requests,
                period: Period::During,
                quantile: Some(0.9),
                is_routine: true,
                ..Entry::new("response_p90", "p90", Unit::Ms, TAIL, Rank::Speed)
            },
            Self::Median => Entry {
                noun: "median latency",
                short: Name { column: "p50", title: "median" },
                subject: Subject::Requests,
                period: Period::During,
                quantile: Some(0.5),
                is_routine: true,
                ..Entry::new("response_p50", "median", Unit::Ms, CENTRAL, Rank::Speed)
            },
            Self::Mean => Entry {
                short: Name { column: "mean", title: "mean" },
                subject: Subject::Requests,
                period: Period::During,
                ..Entry::new("response_mean", "mean", Unit::Ms, CENTRAL, Rank::Speed)
            },
            Self::Throughput => Entry {
                subject: Subject::Requests,
                period: Period::During,
                worse: Direction::Lower,
                is_routine: true,
                ..Entry::new("throughput", "throughput", Unit::PerS, CENTRAL, Rank::Speed)
            },
            Self::AchievedRate => Entry {
                subject: Subject::Requests,
                period: Period::During,
                worse: Direction::Lower,
                ..Entry::new("throughput", "throughput", Unit::PerS, CENTRAL, Rank::Speed)
            },
            Self::ClientsNotRecovered => Entry {
                noun: "runs where clients did not recover",
                subject: Subject::Requests,
                period: Period::After,
                ..Entry::new("clients_not_recovered", "clients not recovered", Unit::Count, EVENTS, Rank::Aftermath)
            },
            Self::Slowest => Entry {
                noun: "the longest wait",
                short: Name { column: "max", title: "slowest" },
                subject: Subject::Requests,
                period: Period::During,
                ..Entry::new(
                    "response_max",
                    "slowest request",
                    Unit::Ms,
                    Scale::Difference { margin: 500.0 },
                    Rank::Stall,
                )
            },
            Self::FellBehind => Entry {
                noun: "runs that fell behind",
                subject: Subject::Requests,
                period: Period::During,
                ..Entry::new("fell_behind", "fell behind", Unit::Count, EVENTS, Rank::Stall)
            },
            Self::AppOverlap => Entry {
                noun: "time with several active copies",
                subject: Subject::Application,
                is_routine: true,
                ..Entry::new("app_overlap", "app overlap", Unit::Ms, LEADERSHIP_GAP, Rank::Application)
            },
            Self::AppExits => Entry {
                noun: "the application's exits",
                subject: Subject::Application,
                is_routine: true,
                ..Entry::new("app_exits", "app exits", Unit::Count, EVENTS, Rank::Application)
            },
            Self::AppInactive => Entry {
                noun: "time without an active copy",
                subject: Subject::Application,
                is_routine: true,
                ..Entry::new("app_inactive", "app inactive", Unit::Ms, LEADERSHIP_GAP, Rank::Application)
            },
            Self::AppFailovers => Entry {
                noun: "the application's failovers",
                subject: Subject::Application,
                is_routine: true,
                ..Entry::new("app_failovers", "app failovers", Unit::Count, EVENTS, Rank::Application)
            },
            Self::AppEvents => Entry {
                noun: "the application's events",
                subject: Subject::Application,
                is_routine: true,
                ..Entry::new("app_events", "app events", Unit::Count, EVENTS, Rank::Application)
            },
            Self::WrongAnswers => Entry {
                is_routine: true,
                ..Entry::new("wrong_answers", "wrong answers", Unit::Count, EVENTS, Rank::Correctness)
            },
            Self::Alarms => Entry::new("alarms", "alarms", Unit::Count, EVENTS, Rank::Incident),
            Self::MemberNotRecovered => Entry {
                noun: "runs where a member did not recover",
                period: Period::After,
                ..Entry::new("member_not_recovered", "member not recovered", Unit::Count, EVENTS, Rank::Incident)
            },
            Self::MemberAway => Entry {
                noun: "time that a member was away",
                is_routine: true,
                ..Entry::new("member_away", "member away", Unit::Ms, RESTART, Rank::Stall)
            },
            Self::LockLost => Entry {
                noun: "losses of the lock",
                subject: Subject::Lock,
                is_routine: true,
                ..Entry::new("lock_lost", "lock lost", Unit::Count, EVENTS, Rank::Incident)
            },
            Self::LockFree => Entry {
                noun: "time without a holder of the lock",
                subject: Subject::Lock,
                ..Entry::new("lock_free", "lock without a holder", Unit::Ms, LEADERSHIP_GAP, Rank::OtherClients)
            },
            Self::LeasesLost => Entry {
                noun: "lost leases",
                subject: Subject::Leases,
                is_routine: true,
                ..Entry::new("leases_lost", "leases lost", Unit::Share, SHARE, Rank::Incident)
            },
            Self::WatchMissed => Entry {
                subject: Subject::Watches,
                ..Entry::new("watch_missed", "missed watch events", Unit::Count, EVENTS, Rank::Incident)
            },
            Self::WatchLate => Entry {
                noun: "the lateness of watches",
                subject: Subject::Watches,
                is_routine: true,
                ..Entry::new("watch_late", "late watches", Unit::Ms, OUTAGE, Rank::OtherClients)
            },
            Self::WatchDelay => Entry {
                noun: "the delay of watches",
                subject: Subject::Watches,
                is_routine: true,
                ..Entry::new("watch_delay", "watch delay", Unit::Ms, OUTAGE, Rank::OtherClients)
            },
            Self::LeaderChanges => Entry {
                is_routine: true,
                ..Entry::new("leader_changes", "leader changes", Unit::Count, EVENTS, Rank::Leadership)
            },
            Self::Reelections => Entry::new("reelections", "re-elections", Unit::Count, EVENTS, Rank::Leadership),
            Self::Leaderless => Entry {
                noun: "time without a leader",
                ..Entry::new("leaderless", "no leader", Unit::Ms, LEADERSHIP_GAP, Rank::Leadership)
            },
            Self::CatchUp => Entry {
                noun: "time to catch up",
                period: Period::After,
                ..Entry::new("member_caught_up", "member catch-up", Unit::Ms, OUTAGE, Rank::Recovery)
            },
            Self::Recovery => Entry {
                noun: "recovery time",
                short: Name { column: "recovery", title: "recovery" },
                subject: Subject::Requests,
                period: Period::After,
                is_routine: true,
                ..Entry::new("recovery", "client recovery", Unit::Ms, OUTAGE, Rank::Recovery)
            },
            Self::Cpu => {
                Entry { is_routine: true, ..Entry::new("cpu", "CPU use", Unit::Cores, CENTRAL, Rank::Resources) }
            }
            Self::CpuPerRequest => Entry {
                is_routine: true,
                ..Entry::new("cpu_per_request", "CPU per request", Unit::Us, CENTRAL, Rank::Resources)
            },
            Self::PeakMemory => Entry {
                is_routine: true,
                ..Entry::new("memory_peak", "peak memory", Unit::Mib, CENTRAL, Rank::Resources)
            },
            Self::Alerts => Entry {
                is_routine: true,
                ..Entry::new("alerts", "alerts", Unit::Count, Scale::Sampled, Rank::Evidence)
            },
            Self::StaleReads => Entry {
                is_routine: true,
                ..Entry::new("stale_read_age", "stale reads", Unit::Ms, Scale::Sampled, Rank::Evidence)
            },
            Self::Snapshots => Entry::new("snapshots", "snapshots", Unit::Count, Scale::Sampled, Rank::Evidence),
            Self::Fsync => Entry {
                is_routine: true,
                ..Entry::new("wal_fsync_p99", "fsync p99", Unit::Ms, Scale::Sampled, Rank::Evidence)
            },
            Self::Commit => {
                Entry::new("backend_commit_p99", "backend commit p99", Unit::Ms, Scale::Sampled, Rank::Evidence)
            }
            Self::Lag => Entry::new("raft_behind_max", "replication lag", Unit::Ms, Scale::Sampled, Rank::Evidence),
            Self::OtherLinks => {
                Entry::new("probe_connect_p50", "untouched links", Unit::Ms, Scale::Sampled, Rank::Evidence)
            }
            Self::Steal => Entry::new("host_steal", "CPU steal", Unit::Cores, Scale::Sampled, Rank::Evidence),
        }
    }
}
