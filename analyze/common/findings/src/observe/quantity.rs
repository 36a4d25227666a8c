//! What findings are about.

/// Latencies and throughputs within this factor count as unchanged.
pub const MARGIN: f64 = 1.25;
/// Shorter outages and recoveries are no harm.
pub const OUTAGE_MS_MIN: f64 = 1000.0;

/// Something that is measured in a run. Findings are listed in this order, the most serious first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Quantity {
    /// Responses that violate etcd's guarantees.
    WrongAnswers,
    /// Time in which several copies of the application's elected program claimed to be active.
    AppOverlap,
    /// Exits of the application's programs from the fault's start on.
    AppExits,
    /// Time in which no copy of the application's elected program was active.
    AppInactive,
    /// How often a copy became active in place of another one.
    AppFailovers,
    /// Log lines of the application that matched the pattern of an event.
    AppEvents,
    /// Share of the application's requests that failed or were too slow during the fault.
    AppFailed,
    /// The same after the fault.
    AppFailedAfter,
    /// Longest time without a successful request of the application.
    AppLongestGap,
    /// As [`Self::GapDuring`].
    AppGapDuring,
    /// As [`Self::P99`], for the application's requests.
    AppP99,
    /// As [`Self::P90`].
    AppP90,
    /// As [`Self::Median`].
    AppMedian,
    /// Successful operations per second, of those that the programs report.
    AppThroughput,
    /// As [`Self::Slowest`].
    AppSlowest,
    /// As [`Self::MedianAfter`].
    AppMedianAfter,
    /// As [`Self::SlowestAfter`].
    AppSlowestAfter,
    /// Time from the fault's end until the application's requests were as fast as before it.
    AppRecovery,
    /// Alarms that etcd raised. It applies only to runs that have one.
    Alarms,
    /// 1 if a member was still behind the leader when the recording ended.
    MemberNotRecovered,
    /// How often a holder lost the lock.
    LockLost,
    /// Share of the leases that were lost.
    LeasesLost,
    /// Writes that a watcher never received.
    WatchMissed,
    /// Share of the operations that were not acknowledged during the fault.
    Failed,
    /// The same after the fault.
    FailedAfter,
    /// Longest time without an acknowledged write.
    LongestGap,
    /// The same among those that began during the fault. It is reported only if a longer one came afterwards.
    GapDuring,
    /// Median response time of the worst group of requests. It applies only if groups fared differently.
    GroupMedian,
    /// Throughput of the member's clients that fared worst, in a closed loop whose clients are pinned to their members.
    PinnedThroughput,
    /// 99.9th percentile of the response time. This, the 95th and the mean are measured on request, and never judged.
    P99_9,
    /// 99th percentile of the response time.
    P99,
    /// 95th percentile of the response time.
    P95,
    /// 90th percentile of the response time; reported only where too few operations support the 99th.
    P90,
    /// Median response time.
    Median,
    /// Mean response time.
    Mean,
    /// Acknowledged operations per second of a closed loop.
    Throughput,
    /// The same at a fixed rate. It is compared with that rate, which needs no repeat and no interval.
    AchievedRate,
    /// As [`Self::Failed`], in the worst stretch. This and the next five apply only if the whole fault hides their harm.
    StretchFailed,
    /// As [`Self::PinnedThroughput`].
    StretchPinnedThroughput,
    /// As [`Self::P99`].
    StretchP99,
    /// As [`Self::P90`].
    StretchP90,
    /// As [`Self::Median`].
    StretchMedian,
    /// As [`Self::Throughput`].
    StretchThroughput,
    /// Longest wait of a request that met the fault. Percentiles miss the stalls of closed loops and of short tasks.
    Slowest,
    /// 1 if work piled up in an open loop.
    FellBehind,
    /// Time from killing a member until it served again.
    MemberAway,
    /// Median response time after the fault.
    MedianAfter,
    /// 1 if throughput or latency was still worse than before the fault when the recording ended.
    ClientsNotRecovered,
    /// Longest wait of a request that was due after the fault.
    SlowestAfter,
    /// Time in which no candidate held the lock.
    LockFree,
    /// Longest time from when the first client knew of a write until a watcher did.
    WatchLate,
    /// Longest time from sending a write until a watcher knew of it.
    WatchDelay,
    /// Median lateness of watch events at the worst member. This and the next two apply only if they point to harm.
    WatchMedian,
    /// Its 99th percentile.
    WatchP99,
    /// Its 90th percentile, where too few events support the 99th.
    WatchP90,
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
    /// CPU time of all members per second. This and the next two are only compared between variants.
    Cpu,
    /// CPU time of all members for each acknowledged request, in closed loops.
    CpuPerRequest,
    /// The largest resident memory of any member.
    PeakMemory,
    /// The application's alert rules that fired from the fault's start on.
    Alerts,
    /// Age of the oldest stale serializable read. This and the following are no harm themselves.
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

/// The measures of an application's requests, each with its counterpart for the recorder's own.
const APP_MEASURES: [(Quantity, Quantity); 12] = [
    (Quantity::AppFailed, Quantity::Failed),
    (Quantity::AppFailedAfter, Quantity::FailedAfter),
    (Quantity::AppLongestGap, Quantity::LongestGap),
    (Quantity::AppGapDuring, Quantity::GapDuring),
    (Quantity::AppP99, Quantity::P99),
    (Quantity::AppP90, Quantity::P90),
    (Quantity::AppMedian, Quantity::Median),
    (Quantity::AppThroughput, Quantity::Throughput),
    (Quantity::AppSlowest, Quantity::Slowest),
    (Quantity::AppMedianAfter, Quantity::MedianAfter),
    (Quantity::AppSlowestAfter, Quantity::SlowestAfter),
    (Quantity::AppRecovery, Quantity::Recovery),
];

/// The measures of a stretch, each with its counterpart for the whole fault.
const STRETCH_MEASURES: [(Quantity, Quantity); 6] = [
    (Quantity::StretchFailed, Quantity::Failed),
    (Quantity::StretchPinnedThroughput, Quantity::PinnedThroughput),
    (Quantity::StretchP99, Quantity::P99),
    (Quantity::StretchP90, Quantity::P90),
    (Quantity::StretchMedian, Quantity::Median),
    (Quantity::StretchThroughput, Quantity::Throughput),
];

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
}

impl Unit {
    /// Returns the name in tables.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Count => "count",
            Self::Share => "share",
            Self::Ms => "ms",
            Self::PerS => "ops/s",
            Self::Cores => "cores",
            Self::Us => "us",
            Self::Mib => "MiB",
        }
    }
}

/// How two values of a quantity are compared.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Scale {
    /// By their ratio. `large` are the ratios that count as large in each of 1, 2, and 3 or more runs.
    Ratio { large: [f64; 3] },
    /// By their difference, which does not matter below the margin.
    Difference { margin: f64 },
    /// By the rule of `analyze causes`, which the caller has applied.
    Sampled,
}

impl Quantity {
    /// Returns the name in tables.
    pub fn as_str(self) -> &'static str {
        self.describe().0
    }

    /// Returns the name in text.
    pub fn title(self) -> &'static str {
        self.describe().1
    }

    /// Returns the unit.
    pub fn unit(self) -> Unit {
        self.describe().2
    }

    fn describe(self) -> (&'static str, &'static str, Unit) {
        match self {
            Self::WrongAnswers => ("wrong_answers", "wrong answers", Unit::Count),
            Self::AppOverlap => ("app_overlap", "app overlap", Unit::Ms),
            Self::AppExits => ("app_exits", "app exits", Unit::Count),
            Self::AppInactive => ("app_inactive", "app inactive", Unit::Ms),
            Self::AppFailovers => ("app_failovers", "app failovers", Unit::Count),
            Self::AppEvents => ("app_events", "app events", Unit::Count),
            Self::AppFailed => ("app_failed", "app failed", Unit::Share),
            Self::AppFailedAfter => ("app_failed_after", "app failed afterwards", Unit::Share),
            Self::AppMedian => ("app_p50", "app median", Unit::Ms),
            Self::AppLongestGap => ("app_longest_gap", "app outage", Unit::Ms),
            Self::AppGapDuring => ("app_longest_gap_during", "app outage in the fault", Unit::Ms),
            Self::AppP99 => ("app_p99", "app p99", Unit::Ms),
            Self::AppP90 => ("app_p90", "app p90", Unit::Ms),
            Self::AppThroughput => ("app_throughput", "app throughput", Unit::PerS),
            Self::AppSlowest => ("app_max", "app slowest", Unit::Ms),
            Self::AppMedianAfter => ("app_p50_after", "app median afterwards", Unit::Ms),
            Self::AppSlowestAfter => ("app_max_after", "app slowest afterwards", Unit::Ms),
            Self::AppRecovery => ("app_recovery", "app recovery", Unit::Ms),
            Self::Alarms => ("alarms", "alarms", Unit::Count),
            Self::MemberNotRecovered => ("member_not_recovered", "member not recovered", Unit::Count),
            Self::LockLost => ("lock_lost", "lock lost", Unit::Count),
            Self::LeasesLost => ("leases_lost", "leases lost", Unit::Share),
            Self::WatchMissed => ("watch_missed", "missed watch events", Unit::Count),
            Self::Failed => ("not_ok_share", "failed requests", Unit::Share),
            Self::FailedAfter => ("not_ok_share_after", "failed afterwards", Unit::Share),
            Self::LongestGap => ("longest_gap", "time without a write", Unit::Ms),
            Self::GapDuring => ("longest_gap_during", "outage in the fault", Unit::Ms),
            Self::GroupMedian => ("group_response_p50", "worst group", Unit::Ms),
            Self::PinnedThroughput => ("pinned_throughput", "pinned throughput", Unit::PerS),
            Self::P99_9 => ("response_p99_9", "p99.9", Unit::Ms),
            Self::P99 => ("response_p99", "p99", Unit::Ms),
            Self::P95 => ("response_p95", "p95", Unit::Ms),
            Self::Mean => ("response_mean", "mean", Unit::Ms),
            Self::P90 => ("response_p90", "p90", Unit::Ms),
            Self::Median => ("response_p50", "median", Unit::Ms),
            Self::Throughput | Self::AchievedRate => ("throughput", "throughput", Unit::PerS),
            Self::StretchFailed => ("stretch_not_ok_share", "stretch failures", Unit::Share),
            Self::StretchPinnedThroughput => ("stretch_pinned_throughput", "stretch pinned throughput", Unit::PerS),
            Self::StretchP99 => ("stretch_response_p99", "stretch p99", Unit::Ms),
            Self::StretchP90 => ("stretch_response_p90", "stretch p90", Unit::Ms),
            Self::StretchMedian => ("stretch_response_p50", "stretch median", Unit::Ms),
            Self::StretchThroughput => ("stretch_throughput", "stretch throughput", Unit::PerS),
            Self::Slowest => ("response_max", "slowest request", Unit::Ms),
            Self::FellBehind => ("fell_behind", "fell behind", Unit::Count),
            Self::MemberAway => ("member_away", "member away", Unit::Ms),
            Self::MedianAfter => ("response_p50_after", "median afterwards", Unit::Ms),
            Self::SlowestAfter => ("response_max_after", "slowest afterwards", Unit::Ms),
            Self::ClientsNotRecovered => ("clients_not_recovered", "clients not recovered", Unit::Count),
            Self::LockFree => ("lock_free", "lock without a holder", Unit::Ms),
            Self::WatchLate => ("watch_late", "late watches", Unit::Ms),
            Self::WatchDelay => ("watch_delay", "watch delay", Unit::Ms),
            Self::WatchMedian => ("watch_p50", "watch median", Unit::Ms),
            Self::WatchP99 => ("watch_p99", "watch p99", Unit::Ms),
            Self::WatchP90 => ("watch_p90", "watch p90", Unit::Ms),
            Self::LeaderChanges => ("leader_changes", "leader changes", Unit::Count),
            Self::Reelections => ("reelections", "re-elections", Unit::Count),
            Self::Leaderless => ("leaderless", "no leader reported", Unit::Ms),
            Self::CatchUp => ("member_caught_up", "member catch-up", Unit::Ms),
            Self::Recovery => ("recovery", "client recovery", Unit::Ms),
            Self::Cpu => ("cpu", "CPU use", Unit::Cores),
            Self::CpuPerRequest => ("cpu_per_request", "CPU per request", Unit::Us),
            Self::PeakMemory => ("memory_peak", "peak memory", Unit::Mib),
            Self::Alerts => ("alerts", "alerts", Unit::Count),
            Self::StaleReads => ("stale_read_age", "stale reads", Unit::Ms),
            Self::Snapshots => ("snapshots", "snapshots", Unit::Count),
            Self::Fsync => ("wal_fsync_p99", "fsync p99", Unit::Ms),
            Self::Commit => ("backend_commit_p99", "backend commit p99", Unit::Ms),
            Self::Lag => ("raft_behind_max", "replication lag", Unit::Ms),
            Self::OtherLinks => ("probe_connect_p50", "untouched links", Unit::Ms),
            Self::Steal => ("host_steal", "CPU steal", Unit::Cores),
        }
    }

    pub(crate) fn scale(self) -> Scale {
        match self {
            Self::StretchFailed
            | Self::StretchPinnedThroughput
            | Self::StretchP99
            | Self::StretchP90
            | Self::StretchMedian
            | Self::StretchThroughput => self.measure().scale(),
            // Between two healthy phases, the tail differs severalfold and the median by up to a half.
            Self::P99_9
            | Self::P99
            | Self::P95
            | Self::P90
            | Self::AppP99
            | Self::AppP90
            | Self::WatchP99
            | Self::WatchP90 => Scale::Ratio { large: [6.0, 3.0, 2.0] },
            Self::Median
            | Self::Mean
            | Self::GroupMedian
            | Self::PinnedThroughput
            | Self::WatchMedian
            | Self::Cpu
            | Self::CpuPerRequest
            | Self::PeakMemory
            | Self::AppMedian
            | Self::AppThroughput
            | Self::MedianAfter
            | Self::AppMedianAfter
            | Self::AchievedRate
            | Self::Throughput => Scale::Ratio { large: [2.5, 2.0, 1.5] },
            Self::Slowest | Self::SlowestAfter | Self::AppSlowest | Self::AppSlowestAfter => {
                Scale::Difference { margin: 500.0 }
            }
            Self::Failed | Self::FailedAfter | Self::AppFailed | Self::AppFailedAfter | Self::LeasesLost => {
                Scale::Difference { margin: 0.01 }
            }
            Self::LockFree | Self::Leaderless | Self::AppOverlap | Self::AppInactive => {
                Scale::Difference { margin: 250.0 }
            }
            // A restarted member may wait for an election timeout before it serves.
            Self::MemberAway => Scale::Difference { margin: 2000.0 },
            Self::LongestGap
            | Self::WatchLate
            | Self::WatchDelay
            | Self::CatchUp
            | Self::GapDuring
            | Self::AppLongestGap
            | Self::AppGapDuring
            | Self::AppRecovery
            | Self::Recovery => Scale::Difference { margin: OUTAGE_MS_MIN },
            Self::WrongAnswers
            | Self::AppExits
            | Self::AppFailovers
            | Self::AppEvents
            | Self::MemberNotRecovered
            | Self::LockLost
            | Self::WatchMissed
            | Self::ClientsNotRecovered
            | Self::Alarms
            | Self::FellBehind
            | Self::Reelections
            | Self::LeaderChanges => Scale::Difference { margin: 0.0 },
            Self::Alerts
            | Self::StaleReads
            | Self::Snapshots
            | Self::Fsync
            | Self::Commit
            | Self::Lag
            | Self::OtherLinks
            | Self::Steal => Scale::Sampled,
        }
    }

    /// Whether a change for the worse is harm, not only evidence of its cause.
    pub fn is_harm(self) -> bool {
        self.scale() != Scale::Sampled
    }

    /// Whether it is about the run's application, not about etcd or the recorder's own clients.
    pub fn is_app(self) -> bool {
        (Self::AppOverlap..=Self::AppRecovery).contains(&self)
    }

    /// Returns the same quantity during the fault for one that is measured after it, and any other unchanged.
    pub(crate) fn during(self) -> Self {
        match self {
            Self::FailedAfter => Self::Failed,
            Self::AppFailedAfter => Self::AppFailed,
            Self::MedianAfter => Self::Median,
            Self::AppMedianAfter => Self::AppMedian,
            Self::SlowestAfter => Self::Slowest,
            Self::AppSlowestAfter => Self::AppSlowest,
            other => other,
        }
    }

    /// Returns what is measured, regardless of whose requests and when.
    pub(crate) fn measure(self) -> Self {
        let during = match self {
            Self::GroupMedian => Self::Median,
            Self::PinnedThroughput | Self::StretchPinnedThroughput | Self::AchievedRate => Self::Throughput,
            _ => self.during(),
        };
        let mut measures = APP_MEASURES.iter().chain(&STRETCH_MEASURES);
        measures.find(|(special, _)| *special == during).map_or(during, |(_, own)| *own)
    }

    /// Returns the same measure of the application's requests.
    pub(crate) fn for_app(self) -> Option<Self> {
        APP_MEASURES.iter().find(|(_, own)| *own == self).map(|(app, _)| *app)
    }

    /// The inverse of [`Self::for_app`]; any other quantity stays as it is.
    pub(crate) fn for_recorder(self) -> Self {
        APP_MEASURES.iter().find(|(app, _)| *app == self).map_or(self, |(_, own)| *own)
    }

    /// Returns the same measure of a stretch.
    pub(crate) fn for_stretch(self) -> Option<Self> {
        STRETCH_MEASURES.iter().find(|(_, whole)| *whole == self).map(|(stretch, _)| *stretch)
    }

    /// Whether it is about one stretch, not about the whole fault.
    pub(crate) fn is_of_stretch(self) -> bool {
        (Self::StretchFailed..=Self::StretchThroughput).contains(&self)
    }

    /// Whether it is what the members use, rather than what clients get.
    pub(crate) fn is_resource(self) -> bool {
        matches!(self, Self::Cpu | Self::CpuPerRequest | Self::PeakMemory)
    }

    /// Whether harm in it is an incident, which matters more than any failure or slowness of the recorder's requests.
    pub fn is_incident(self) -> bool {
        self < Self::Failed
    }

    /// Whether it measures the failures, the latency or the throughput of requests.
    pub fn is_about_requests(self) -> bool {
        (Self::Failed..=Self::Slowest).contains(&self.measure())
    }

    /// Whether it is a percentile of the lateness of watch events.
    pub(crate) fn is_watch_percentile(self) -> bool {
        (Self::WatchMedian..=Self::WatchP90).contains(&self)
    }

    /// Whether it is compared by ratio: a latency, a throughput, or the use of a resource.
    pub fn is_ratio(self) -> bool {
        matches!(self.scale(), Scale::Ratio { .. })
    }

    /// Whether it is a share of failed requests.
    pub fn is_failed_share(self) -> bool {
        self.measure() == Self::Failed
    }

    /// Returns the quantile of response times that it is, if any.
    pub(crate) fn quantile(self) -> Option<f64> {
        match self.measure() {
            Self::P99_9 => Some(0.999),
            Self::P99 => Some(0.99),
            Self::P95 => Some(0.95),
            Self::P90 => Some(0.9),
            Self::Median => Some(0.5),
            _ => None,
        }
    }
}
