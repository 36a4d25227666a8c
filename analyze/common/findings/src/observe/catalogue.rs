//! The catalogue of measures. Each is declared here once, with its names and with how it is compared and ranked.
//!
//! To add one, declare it here, observe it in another module of `observe`, and word it in
//! `text/clause.rs`. It then applies to every [`Subject`] and [`Period`] for which it is observed.

use super::entry::{Direction, Entry, Name, Pool, Rank, Scale, measures};
use super::quantity::{Period, Quantity, Subject};

/// Latencies and throughputs within this factor count as unchanged.
pub const MARGIN: f64 = 1.25;
/// Shorter outages and recoveries are no harm.
pub const OUTAGE_MS_MIN: f64 = 1000.0;

/// Between two healthy phases, a median or a throughput differs by up to a half. The factors are a large effect in each
/// of 1, 2, and 3 or more runs.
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

/// The unit of a quantity's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// Events in a run.
    Count,
    /// From 0 to 1.
    Share,
    /// Milliseconds.
    Ms,
    /// Operations per second.
    PerS,
    /// CPU cores.
    Cores,
    /// Microseconds.
    Us,
    /// Mebibytes.
    Mib,
    /// Kibibytes.
    Kib,
    /// Kibibytes per second.
    KibPerS,
}

impl Unit {
    /// Returns the name in tables.
    pub fn as_str(self) -> &'static str {
        self.names().0
    }

    /// Returns what follows a number in text.
    pub(crate) fn suffix(self) -> &'static str {
        self.names().1
    }

    fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Count => ("count", ""),
            Self::Share => ("share", " %"),
            Self::Ms => ("ms", " ms"),
            Self::PerS => ("ops/s", "/s"),
            Self::Cores => ("cores", " cores"),
            Self::Us => ("us", " us"),
            Self::Mib => ("MiB", " MiB"),
            Self::Kib => ("KiB", " KiB"),
            Self::KibPerS => ("KiB/s", " KiB/s"),
        }
    }
}

measures! {
    // Requests.
    /// Share of the requests that were not acknowledged.
    Failed / FAILED = Entry {
        short: Name { column: "failed", title: "failed" },
        subject: Subject::Requests,
        period: Period::During,
        is_routine: true,
        rule_names: &["not_ok_share", "error_rate"],
        ..Entry::new("not_ok_share", "failed requests", Unit::Share, SHARE, Rank::Failures)
    };

    /// Longest time without an acknowledged write.
    LongestGap / LONGEST_GAP = Entry {
        short: Name { column: "longest_gap", title: "outage" },
        subject: Subject::Requests,
        pool: Pool::Worst,
        rule_names: &["longest_gap"],
        ..Entry::new("longest_gap", "time without a write", Unit::Ms, OUTAGE, Rank::Failures)
    };

    /// 99.9th percentile of the response time.
    P99_9 / P99_9 = Entry {
        short: Name { column: "p99_9", title: "p99.9" },
        subject: Subject::Requests,
        period: Period::During,
        quantile: Some(0.999),
        column: "response_due_p99_9_ms",
        rule_names: &["p99_9"],
        ..Entry::new("response_p99_9", "p99.9", Unit::Ms, TAIL, Rank::Speed)
    };

    /// 99th percentile of the response time.
    P99 / P99 = Entry {
        noun: "p99 latency",
        short: Name { column: "p99", title: "p99" },
        subject: Subject::Requests,
        period: Period::During,
        quantile: Some(0.99),
        is_routine: true,
        column: "response_due_p99_ms",
        rule_names: &["p99"],
        ..Entry::new("response_p99", "p99", Unit::Ms, TAIL, Rank::Speed)
    };

    /// 95th percentile of the response time.
    P95 / P95 = Entry {
        short: Name { column: "p95", title: "p95" },
        subject: Subject::Requests,
        period: Period::During,
        quantile: Some(0.95),
        column: "response_due_p95_ms",
        rule_names: &["p95"],
        ..Entry::new("response_p95", "p95", Unit::Ms, TAIL, Rank::Speed)
    };

    /// 90th percentile of the response time; reported only where too few requests support the 99th.
    P90 / P90 = Entry {
        noun: "p90 latency",
        short: Name { column: "p90", title: "p90" },
        subject: Subject::Requests,
        period: Period::During,
        quantile: Some(0.9),
        is_routine: true,
        column: "response_due_p90_ms",
        rule_names: &["p90"],
        ..Entry::new("response_p90", "p90", Unit::Ms, TAIL, Rank::Speed)
    };

    /// Median response time.
    Median / MEDIAN = Entry {
        noun: "median latency",
        short: Name { column: "p50", title: "median" },
        subject: Subject::Requests,
        period: Period::During,
        quantile: Some(0.5),
        is_routine: true,
        column: "response_due_p50_ms",
        rule_names: &["p50", "median"],
        ..Entry::new("response_p50", "median", Unit::Ms, CENTRAL, Rank::Speed)
    };

    /// Mean response time.
    Mean / MEAN = Entry {
        short: Name { column: "mean", title: "mean" },
        subject: Subject::Requests,
        period: Period::During,
        column: "response_due_mean_ms",
        rule_names: &["mean"],
        ..Entry::new("response_mean", "mean", Unit::Ms, CENTRAL, Rank::Speed)
    };

    /// Acknowledged requests per second of a closed loop.
    Throughput / THROUGHPUT = Entry {
        subject: Subject::Requests,
        period: Period::During,
        worse: Direction::Lower,
        is_routine: true,
        column: "ops_per_s",
        rule_names: &["ops_per_s", "throughput"],
        ..Entry::new("throughput", "throughput", Unit::PerS, CENTRAL, Rank::Speed)
    };

    /// Acknowledged requests per second at a fixed rate. It is compared with that rate, which needs no repeat and no interval.
    AchievedRate / ACHIEVED_RATE = Entry {
        subject: Subject::Requests,
        period: Period::During,
        worse: Direction::Lower,
        column: "ops_per_s",
        ..Entry::new("throughput", "throughput", Unit::PerS, CENTRAL, Rank::Speed)
    };

    /// 1 if throughput or latency was still worse than before the fault when the recording ended.
    ClientsNotRecovered / CLIENTS_NOT_RECOVERED = Entry {
        noun: "runs where clients did not recover",
        subject: Subject::Requests,
        period: Period::After,
        ..Entry::new("clients_not_recovered", "clients not recovered", Unit::Count, EVENTS, Rank::Aftermath)
    };

    /// Longest wait of a request. Percentiles miss the stalls of closed loops and of short tasks.
    Slowest / SLOWEST = Entry {
        noun: "the longest wait",
        short: Name { column: "max", title: "slowest" },
        subject: Subject::Requests,
        period: Period::During,
        ..Entry::new("response_max", "slowest request", Unit::Ms, Scale::Difference { margin: 500.0 }, Rank::Stall)
    };

    /// 1 if work piled up in an open loop.
    FellBehind / FELL_BEHIND = Entry {
        noun: "runs that fell behind",
        subject: Subject::Requests,
        period: Period::During,
        ..Entry::new("fell_behind", "fell behind", Unit::Count, EVENTS, Rank::Stall)
    };

    // The application.
    /// Time in which several copies of the application's elected program claimed to be active.
    AppOverlap / APP_OVERLAP = Entry {
        noun: "time with several active copies",
        subject: Subject::Application,
        is_routine: true,
        rule_names: &["app.overlap"],
        ..Entry::new("app_overlap", "app overlap", Unit::Ms, LEADERSHIP_GAP, Rank::Application)
    };

    /// Exits of the application's programs.
    AppExits / APP_EXITS = Entry {
        noun: "the application's exits",
        subject: Subject::Application,
        is_routine: true,
        rule_names: &["app.exits"],
        ..Entry::new("app_exits", "app exits", Unit::Count, EVENTS, Rank::Application)
    };

    /// Time in which no copy of the application's elected program was active.
    AppInactive / APP_INACTIVE = Entry {
        noun: "time without an active copy",
        subject: Subject::Application,
        is_routine: true,
        rule_names: &["app.inactive"],
        ..Entry::new("app_inactive", "app inactive", Unit::Ms, LEADERSHIP_GAP, Rank::Application)
    };

    /// How often a copy became active in place of another one.
    AppFailovers / APP_FAILOVERS = Entry {
        noun: "the application's failovers",
        subject: Subject::Application,
        is_routine: true,
        rule_names: &["app.failovers"],
        ..Entry::new("app_failovers", "app failovers", Unit::Count, EVENTS, Rank::Application)
    };

    /// Log lines of the application that matched the pattern of an event.
    AppEvents / APP_EVENTS = Entry {
        noun: "the application's events",
        subject: Subject::Application,
        is_routine: true,
        rule_names: &["app.events"],
        ..Entry::new("app_events", "app events", Unit::Count, EVENTS, Rank::Application)
    };

    // The cluster's health.
    /// Responses that violate etcd's guarantees.
    WrongAnswers / WRONG_ANSWERS = Entry {
        is_routine: true,
        ..Entry::new("wrong_answers", "wrong answers", Unit::Count, EVENTS, Rank::Correctness)
    };

    /// Alarms that etcd raised. It applies only to runs that have one.
    Alarms / ALARMS = Entry::new("alarms", "alarms", Unit::Count, EVENTS, Rank::Incident);

    /// 1 if a member was still behind the leader when the recording ended.
    MemberNotRecovered / MEMBER_NOT_RECOVERED = Entry {
        noun: "runs where a member did not recover",
        period: Period::After,
        ..Entry::new("member_not_recovered", "member not recovered", Unit::Count, EVENTS, Rank::Incident)
    };

    /// Time from killing a member until it served again.
    MemberAway / MEMBER_AWAY = Entry {
        noun: "time that a member was away",
        is_routine: true,
        ..Entry::new("member_away", "member away", Unit::Ms, RESTART, Rank::Stall)
    };

    // Locks, leases and watches.
    /// How often a holder lost the lock.
    LockLost / LOCK_LOST = Entry {
        noun: "losses of the lock",
        subject: Subject::Lock,
        is_routine: true,
        rule_names: &["lock_lost"],
        ..Entry::new("lock_lost", "lock lost", Unit::Count, EVENTS, Rank::Incident)
    };

    /// Time in which no candidate held the lock.
    LockFree / LOCK_FREE = Entry {
        noun: "time without a holder of the lock",
        subject: Subject::Lock,
        rule_names: &["lock_free"],
        ..Entry::new("lock_free", "lock without a holder", Unit::Ms, LEADERSHIP_GAP, Rank::OtherClients)
    };

    /// Share of the leases that were lost.
    LeasesLost / LEASES_LOST = Entry {
        noun: "lost leases",
        subject: Subject::Leases,
        is_routine: true,
        rule_names: &["leases_lost"],
        ..Entry::new("leases_lost", "leases lost", Unit::Share, SHARE, Rank::Incident)
    };

    /// Writes that a watcher never received.
    WatchMissed / WATCH_MISSED = Entry {
        subject: Subject::Watches,
        rule_names: &["watch_missed"],
        ..Entry::new("watch_missed", "missed watch events", Unit::Count, EVENTS, Rank::Incident)
    };

    /// Longest time from when the first client knew of a write until a watcher did.
    WatchLate / WATCH_LATE = Entry {
        noun: "the lateness of watches",
        gloss: Some("longest delay of an event, from when the first client knew of the write"),
        subject: Subject::Watches,
        is_routine: true,
        rule_names: &["watch_late"],
        ..Entry::new("watch_late", "late watches", Unit::Ms, OUTAGE, Rank::OtherClients)
    };

    /// Longest time from sending a write until a watcher knew of it.
    WatchDelay / WATCH_DELAY = Entry {
        noun: "the delay of watches",
        subject: Subject::Watches,
        is_routine: true,
        ..Entry::new("watch_delay", "watch delay", Unit::Ms, OUTAGE, Rank::OtherClients)
    };

    // Leadership and recovery.
    /// Changes of leader.
    LeaderChanges / LEADER_CHANGES = Entry {
        is_routine: true,
        rule_names: &["leader_changes"],
        ..Entry::new("leader_changes", "leader changes", Unit::Count, EVENTS, Rank::Leadership)
    };

    /// Elections that the previous leader won again.
    Reelections / REELECTIONS = Entry::new("reelections", "re-elections", Unit::Count, EVENTS, Rank::Leadership);

    /// Time in which no majority reported a leader, unless the members only responded late.
    Leaderless / LEADERLESS = Entry {
        noun: "time without a leader",
        rule_names: &["leaderless"],
        ..Entry::new("leaderless", "no leader", Unit::Ms, LEADERSHIP_GAP, Rank::Leadership)
    };

    /// Time from the fault's end until no member was behind the leader.
    CatchUp / CATCH_UP = Entry {
        noun: "time to catch up",
        period: Period::After,
        rule_names: &["member_caught_up"],
        ..Entry::new("member_caught_up", "member catch-up", Unit::Ms, OUTAGE, Rank::Recovery)
    };

    /// Time from the fault's end until throughput and latency were as before it.
    Recovery / RECOVERY = Entry {
        noun: "recovery time",
        short: Name { column: "recovery", title: "recovery" },
        subject: Subject::Requests,
        period: Period::After,
        is_routine: true,
        rule_names: &["recovery"],
        ..Entry::new("recovery", "client recovery", Unit::Ms, OUTAGE, Rank::Recovery)
    };

    // Resources, which are only compared between variants.
    /// CPU time of all members per second.
    Cpu / CPU = Entry {
        is_routine: true,
        ..Entry::new("cpu", "CPU use", Unit::Cores, CENTRAL, Rank::Resources)
    };

    /// CPU time of all members for each acknowledged request, in closed loops.
    CpuPerRequest / CPU_PER_REQUEST = Entry {
        is_routine: true,
        ..Entry::new("cpu_per_request", "CPU per request", Unit::Us, CENTRAL, Rank::Resources)
    };

    /// The largest resident memory of any member.
    PeakMemory / PEAK_MEMORY = Entry {
        is_routine: true,
        ..Entry::new("memory_peak", "peak memory", Unit::Mib, CENTRAL, Rank::Resources)
    };

    // Evidence, which is no harm in itself.
    /// Share of the requests that failed, or were answered only after the fault, apart from a steady delay. A deadline only
    /// moves requests between these two parts, each of which shows as harm in other measures.
    Unanswered / UNANSWERED = Entry {
        noun: "requests that were unanswered during the fault",
        subject: Subject::Requests,
        period: Period::During,
        gloss: Some("failed, or answered only after the fault"),
        includes: Some(Measure::Failed),
        ..Entry::new("unanswered_share", "unanswered in the fault", Unit::Share, SHARE, Rank::Evidence)
    };

    /// Share of the gets that returned an older revision than one that was already known. Only tables of variants have it.
    StaleShare / STALE_SHARE = Entry {
        subject: Subject::Requests,
        gloss: Some("counted over the whole run"),
        ..Entry::new("stale_read_share", "reads that were stale", Unit::Share, SHARE, Rank::Evidence)
    };

    /// How long a maintenance task took. Only tables of variants have it.
    TaskLength / TASK_LENGTH = Entry {
        gloss: Some("the rows of requests cover that time"),
        pool: Pool::Worst,
        ..Entry::new("task_ms", "length of the task", Unit::Ms, OUTAGE, Rank::Evidence)
    };

    /// Data that the members sent to each other per second. It is only compared between variants.
    Traffic / TRAFFIC = Entry {
        noun: "traffic between the members",
        ..Entry::new("traffic", "peer traffic", Unit::KibPerS, CENTRAL, Rank::Evidence)
    };

    /// Data that the members sent to each other for each acknowledged request, in closed loops.
    TrafficPerRequest / TRAFFIC_PER_REQUEST = Entry {
        noun: "traffic between the members per request",
        ..Entry::new("traffic_per_request", "peer traffic per request", Unit::Kib, CENTRAL, Rank::Evidence)
    };

    /// The application's alert rules that fired.
    Alerts / ALERTS = Entry {
        is_routine: true,
        rule_names: &["alerts"],
        ..Entry::new("alerts", "alerts", Unit::Count, Scale::Sampled, Rank::Evidence)
    };

    /// Age of the oldest stale serializable read.
    StaleReads / STALE_READS = Entry {
        is_routine: true,
        ..Entry::new("stale_read_age", "stale reads", Unit::Ms, Scale::Sampled, Rank::Evidence)
    };

    /// Members that were sent a snapshot. It applies only to runs that have one.
    Snapshots / SNAPSHOTS = Entry::new("snapshots", "snapshots", Unit::Count, Scale::Sampled, Rank::Evidence);

    /// 99th percentile of the WAL fsync time.
    Fsync / FSYNC = Entry {
        is_routine: true,
        rule_names: &["fsync.p99", "wal_fsync_p99"],
        ..Entry::new("wal_fsync_p99", "fsync p99", Unit::Ms, Scale::Sampled, Rank::Evidence)
    };

    /// 99th percentile of the backend commit time.
    Commit / COMMIT = Entry {
        rule_names: &["commit.p99", "backend_commit_p99"],
        ..Entry::new("backend_commit_p99", "backend commit p99", Unit::Ms, Scale::Sampled, Rank::Evidence)
    };

    /// How far a member was behind the leader.
    Lag / LAG = Entry::new("raft_behind_max", "replication lag", Unit::Ms, Scale::Sampled, Rank::Evidence);

    /// Connect time on links that the fault did not touch.
    OtherLinks / OTHER_LINKS =
        Entry::new("connect_median", "untouched links", Unit::Ms, Scale::Sampled, Rank::Evidence);

    /// CPU cores that the hypervisor withheld from the host.
    Steal / STEAL = Entry::new("host_steal", "CPU steal", Unit::Cores, Scale::Sampled, Rank::Evidence);

    // Details, which only tables and rules ask for. No finding judges them.
    /// The 100th percentile of the response time. Unlike in [`Measure::Slowest`], a failure counts as the deadline.
    Max / MAX = Entry {
        short: Name { column: "max", title: "max" },
        subject: Subject::Requests,
        period: Period::During,
        quantile: Some(1.0),
        column: "response_due_max_ms",
        rule_names: &["max"],
        ..Entry::new("response_due_max", "maximum", Unit::Ms, TAIL, Rank::Speed)
    };

    /// Requests that were due.
    DueCount / DUE_COUNT = Entry {
        subject: Subject::Requests,
        period: Period::During,
        worse: Direction::Lower,
        rule_names: &["count"],
        ..Entry::new("count", "requests", Unit::Count, EVENTS, Rank::Failures)
    };

    /// Requests that were acknowledged.
    OkCount / OK_COUNT = Entry {
        subject: Subject::Requests,
        period: Period::During,
        worse: Direction::Lower,
        rule_names: &["ok"],
        ..Entry::new("ok", "acknowledged", Unit::Count, EVENTS, Rank::Failures)
    };

    /// Requests that were not.
    FailedCount / FAILED_COUNT = Entry {
        subject: Subject::Requests,
        period: Period::During,
        rule_names: &["failed"],
        ..Entry::new("failed", "not acknowledged", Unit::Count, EVENTS, Rank::Failures)
    };

    /// Failed requests that etcd certainly did not apply.
    NotAppliedCount / NOT_APPLIED_COUNT = Entry {
        subject: Subject::Requests,
        period: Period::During,
        rule_names: &["failed_not_applied", "lost"],
        ..Entry::new("failed_not_applied", "not applied", Unit::Count, EVENTS, Rank::Failures)
    };

    /// Failed requests that it may have applied.
    UnknownCount / UNKNOWN_COUNT = Entry {
        subject: Subject::Requests,
        period: Period::During,
        rule_names: &["failed_unknown", "unknown"],
        ..Entry::new("failed_unknown", "possibly applied", Unit::Count, EVENTS, Rank::Failures)
    };

    /// Requests that were never sent.
    UnsentCount / UNSENT_COUNT = Entry {
        subject: Subject::Requests,
        period: Period::During,
        rule_names: &["failed_unsent", "unsent"],
        ..Entry::new("failed_unsent", "not sent", Unit::Count, EVENTS, Rank::Failures)
    };

    /// Time from the fault's end until throughput was as before it.
    ThroughputRecovery / THROUGHPUT_RECOVERY = Entry {
        subject: Subject::Requests,
        period: Period::After,
        rule_names: &["throughput_recovery"],
        ..Entry::new("throughput_recovery", "recovery of throughput", Unit::Ms, OUTAGE, Rank::Recovery)
    };

    /// Time from the fault's end until the median was as before it.
    MedianRecovery / MEDIAN_RECOVERY = Entry {
        subject: Subject::Requests,
        period: Period::After,
        rule_names: &["response_p50_recovery"],
        ..Entry::new("response_p50_recovery", "recovery of the median", Unit::Ms, OUTAGE, Rank::Recovery)
    };

    /// Time from the fault's end until the 99th percentile was as before it.
    P99Recovery / P99_RECOVERY = Entry {
        subject: Subject::Requests,
        period: Period::After,
        rule_names: &["response_p99_recovery"],
        ..Entry::new("response_p99_recovery", "recovery of p99", Unit::Ms, OUTAGE, Rank::Recovery)
    };

    /// Time from the fault's end until a write that was sent afterwards was acknowledged.
    FirstWrite / FIRST_WRITE = Entry {
        subject: Subject::Requests,
        period: Period::After,
        rule_names: &["first_write"],
        ..Entry::new("first_write", "first write", Unit::Ms, OUTAGE, Rank::Recovery)
    };

    /// Time from the fault's end until as few requests were waiting as before it.
    BacklogDrained / BACKLOG_DRAINED = Entry {
        subject: Subject::Requests,
        period: Period::After,
        rule_names: &["backlog_drained"],
        ..Entry::new("backlog_drained", "backlog drained", Unit::Ms, OUTAGE, Rank::Recovery)
    };

    /// Total length of the long gaps between acknowledged writes.
    Unavailable / UNAVAILABLE = Entry {
        subject: Subject::Requests,
        rule_names: &["unavailable"],
        ..Entry::new("unavailable", "unavailable", Unit::Ms, OUTAGE, Rank::Failures)
    };

    /// Time below half of the throughput before the fault.
    UnderHalf / UNDER_HALF = Entry {
        subject: Subject::Requests,
        ..Entry::new("under_50", "below half", Unit::Ms, OUTAGE, Rank::Recovery)
    };

    /// How many fewer requests completed than at the rate before the fault, until recovery.
    Shortfall / SHORTFALL = Entry {
        subject: Subject::Requests,
        rule_names: &["ops_shortfall", "ops_lost"],
        ..Entry::new("ops_shortfall", "shortfall", Unit::Count, EVENTS, Rank::Recovery)
    };

    /// How many more completed than at that rate.
    MadeUp / MADE_UP = Entry {
        subject: Subject::Requests,
        period: Period::After,
        worse: Direction::Lower,
        ..Entry::new("ops_caught_up", "made up", Unit::Count, EVENTS, Rank::Recovery)
    };

    /// Throughput after recovery, as a share of the throughput before the fault.
    ResidualThroughput / RESIDUAL_THROUGHPUT = Entry {
        subject: Subject::Requests,
        period: Period::After,
        worse: Direction::Lower,
        ..Entry::new("residual_ops_per_s_ratio", "throughput regained", Unit::Share, CENTRAL, Rank::Recovery)
    };

    /// Leader changes and re-elections together.
    Elections / ELECTIONS = Entry {
        rule_names: &["elections"],
        ..Entry::new("elections", "elections", Unit::Count, EVENTS, Rank::Leadership)
    };

    /// Restarts of the application's programs.
    AppRestarts / APP_RESTARTS = Entry {
        subject: Subject::Application,
        rule_names: &["app.restarts"],
        ..Entry::new("app_restarts", "app restarts", Unit::Count, EVENTS, Rank::Application)
    };
}
