//! A quantity is a measure, of a subject, in a period. Its properties follow from these three.

use std::cmp::Ordering;

use super::catalogue::Measure;
use super::entry::{Direction, Entry, Rank, Scale, Unit};

/// Something that is measured in a run. Quantities are ordered by how serious harm in them is, the most serious first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Quantity {
    /// What is measured.
    pub measure: Measure,
    /// Whose it is.
    pub subject: Subject,
    /// When it is measured.
    pub period: Period,
}

/// Whom a quantity is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray)]
pub enum Subject {
    /// The recorder's requests.
    Requests,
    /// The group of them that fared worst, if groups fared differently.
    SlowestGroup,
    /// The clients of the member that fared worst, in a closed loop whose clients are pinned to their members.
    PinnedClients,
    /// The recorder's leases.
    Leases,
    /// Its lock.
    Lock,
    /// Its watches. A measure of requests applies to the events of the member whose watchers fared worst.
    Watches,
    /// The application, and its requests.
    Application,
    /// The members.
    Cluster,
}

/// The time that a quantity covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray)]
pub enum Period {
    /// From the fault's start to the end of the run.
    SinceFault,
    /// While the fault was in force.
    During,
    /// After its end.
    After,
    /// The worst stretch of several faults, if their whole time hides its harm.
    Stretch,
}

#[allow(missing_docs, reason = "each is the measure of the same name, with its usual subject and period")]
impl Quantity {
    pub const FAILED: Self = Self::new(Measure::Failed);
    pub const LONGEST_GAP: Self = Self::new(Measure::LongestGap);
    pub const P99_9: Self = Self::new(Measure::P99_9);
    pub const P99: Self = Self::new(Measure::P99);
    pub const P95: Self = Self::new(Measure::P95);
    pub const P90: Self = Self::new(Measure::P90);
    pub const MEDIAN: Self = Self::new(Measure::Median);
    pub const MEAN: Self = Self::new(Measure::Mean);
    pub const THROUGHPUT: Self = Self::new(Measure::Throughput);
    pub const ACHIEVED_RATE: Self = Self::new(Measure::AchievedRate);
    pub const CLIENTS_NOT_RECOVERED: Self = Self::new(Measure::ClientsNotRecovered);
    pub const SLOWEST: Self = Self::new(Measure::Slowest);
    pub const FELL_BEHIND: Self = Self::new(Measure::FellBehind);
    pub const APP_OVERLAP: Self = Self::new(Measure::AppOverlap);
    pub const APP_EXITS: Self = Self::new(Measure::AppExits);
    pub const APP_INACTIVE: Self = Self::new(Measure::AppInactive);
    pub const APP_FAILOVERS: Self = Self::new(Measure::AppFailovers);
    pub const APP_EVENTS: Self = Self::new(Measure::AppEvents);
    pub const WRONG_ANSWERS: Self = Self::new(Measure::WrongAnswers);
    pub const ALARMS: Self = Self::new(Measure::Alarms);
    pub const MEMBER_NOT_RECOVERED: Self = Self::new(Measure::MemberNotRecovered);
    pub const MEMBER_AWAY: Self = Self::new(Measure::MemberAway);
    pub const LOCK_LOST: Self = Self::new(Measure::LockLost);
    pub const LOCK_FREE: Self = Self::new(Measure::LockFree);
    pub const LEASES_LOST: Self = Self::new(Measure::LeasesLost);
    pub const WATCH_MISSED: Self = Self::new(Measure::WatchMissed);
    pub const WATCH_LATE: Self = Self::new(Measure::WatchLate);
    pub const WATCH_DELAY: Self = Self::new(Measure::WatchDelay);
    pub const LEADER_CHANGES: Self = Self::new(Measure::LeaderChanges);
    pub const REELECTIONS: Self = Self::new(Measure::Reelections);
    pub const LEADERLESS: Self = Self::new(Measure::Leaderless);
    pub const CATCH_UP: Self = Self::new(Measure::CatchUp);
    pub const RECOVERY: Self = Self::new(Measure::Recovery);
    pub const CPU: Self = Self::new(Measure::Cpu);
    pub const CPU_PER_REQUEST: Self = Self::new(Measure::CpuPerRequest);
    pub const PEAK_MEMORY: Self = Self::new(Measure::PeakMemory);
    pub const ALERTS: Self = Self::new(Measure::Alerts);
    pub const STALE_READS: Self = Self::new(Measure::StaleReads);
    pub const SNAPSHOTS: Self = Self::new(Measure::Snapshots);
    pub const FSYNC: Self = Self::new(Measure::Fsync);
    pub const COMMIT: Self = Self::new(Measure::Commit);
    pub const LAG: Self = Self::new(Measure::Lag);
    pub const OTHER_LINKS: Self = Self::new(Measure::OtherLinks);
    pub const STEAL: Self = Self::new(Measure::Steal);
}

impl Quantity {
    /// The longest gap that began during the fault. It is reported only if a longer one came afterwards.
    pub const GAP_DURING: Self = Self::LONGEST_GAP.with_period(Period::During);
    /// The median of the group of requests that fared worst.
    pub const GROUP_MEDIAN: Self = Self::MEDIAN.with_subject(Subject::SlowestGroup);
    /// The throughput of the pinned clients that fared worst.
    pub const PINNED_THROUGHPUT: Self = Self::THROUGHPUT.with_subject(Subject::PinnedClients);

    /// Returns a measure of its usual subject, in its usual period.
    pub const fn new(measure: Measure) -> Self {
        let Entry { subject, period, .. } = measure.entry();
        Self { measure, subject, period }
    }

    /// Returns the same measure of another subject.
    pub const fn with_subject(self, subject: Subject) -> Self {
        Self { subject, ..self }
    }

    /// Returns the same measure in another period.
    pub const fn with_period(self, period: Period) -> Self {
        Self { period, ..self }
    }

    /// Returns the same measure after the fault.
    pub const fn after(self) -> Self {
        self.with_period(Period::After)
    }

    /// Returns the subject if it is not the measure's usual one.
    pub(crate) fn other_subject(self) -> Option<Subject> {
        (self.subject != self.measure.entry().subject).then_some(self.subject)
    }

    /// Returns the period if it is not the measure's usual one.
    pub(crate) fn other_period(self) -> Option<Period> {
        (self.period != self.measure.entry().period).then_some(self.period)
    }

    /// Whether it takes a measure of the fault's time again after the fault. A time to recover is no such measure.
    pub(crate) fn is_measured_again(self) -> bool {
        self.other_period() == Some(Period::After)
    }

    /// Returns the quantity that stands for this one in a reference, which has no time after a fault.
    pub(crate) fn in_reference(self) -> Self {
        if self.is_measured_again() { self.with_period(self.measure.entry().period) } else { self }
    }

    /// Returns the unit.
    pub fn unit(self) -> Unit {
        self.measure.entry().unit
    }

    pub(crate) fn scale(self) -> Scale {
        self.measure.entry().scale
    }

    /// Whether it is compared by ratio: a latency, a throughput, or the use of a resource.
    pub fn is_ratio(self) -> bool {
        matches!(self.scale(), Scale::Ratio { .. })
    }

    /// Whether a change for the worse is harm, not only evidence of its cause.
    pub fn is_harm(self) -> bool {
        self.scale() != Scale::Sampled
    }

    /// Whether it is a throughput, and so is worse if it falls.
    pub fn is_lower_worse(self) -> bool {
        self.measure.entry().worse == Direction::Lower
    }

    /// Whether a verdict lists it even if there is nothing to report.
    pub(crate) fn is_routine(self) -> bool {
        self.measure.entry().is_routine && self.other_period().is_none() && !self.is_watch_percentile()
    }

    pub(crate) fn rank(self) -> Rank {
        match (self.other_subject(), self.period) {
            (Some(Subject::Application), _) => Rank::Application,
            (Some(Subject::Watches), _) => Rank::WatchEvents,
            (_, Period::Stretch) => Rank::Stretch,
            _ => self.inner_rank(),
        }
    }

    /// Returns its rank among the quantities of the application, of watch events, or of a stretch.
    fn inner_rank(self) -> Rank {
        match (self.measure.entry().rank, self.subject) {
            (Rank::Speed, Subject::SlowestGroup | Subject::PinnedClients) => Rank::Group,
            // The median of one member's watchers implies their tail.
            (Rank::Speed, Subject::Watches) if self.measure == Measure::Median => Rank::Group,
            (Rank::Speed | Rank::Stall, _) if self.period == Period::After => Rank::Aftermath,
            (rank, _) => rank,
        }
    }

    /// Whether harm in it is an incident, which matters more than any failure or slowness of the recorder's requests.
    pub fn is_incident(self) -> bool {
        matches!(self.rank(), Rank::Correctness | Rank::Application | Rank::Incident)
    }

    /// Whether it is what the members use, rather than what clients get.
    pub(crate) fn is_resource(self) -> bool {
        self.rank() == Rank::Resources
    }

    /// Whether it is about the run's application, not about etcd or the recorder's own clients.
    pub fn is_app(self) -> bool {
        self.subject == Subject::Application
    }

    /// Whether it is a percentile of the lateness of watch events.
    pub(crate) fn is_watch_percentile(self) -> bool {
        self.other_subject() == Some(Subject::Watches)
    }

    /// Whether it measures the failures, the latency or the throughput of requests.
    pub fn is_about_requests(self) -> bool {
        let is_of_requests =
            matches!(self.measure.entry().rank, Rank::Failures | Rank::Speed) || self.measure == Measure::Slowest;
        is_of_requests && self.subject != Subject::Watches
    }

    /// Whether it is a share of failed requests.
    pub fn is_failed_share(self) -> bool {
        self.measure == Measure::Failed
    }

    /// Returns the quantile of requests' response times that it is, if any.
    pub(crate) fn quantile(self) -> Option<f64> {
        if self.is_about_requests() { self.measure.entry().quantile } else { None }
    }

    fn sort_key(self) -> (Rank, Rank, Measure, Period, Subject) {
        (self.rank(), self.inner_rank(), self.measure, self.period, self.subject)
    }
}

impl Ord for Quantity {
    fn cmp(&self, other: &Self) -> Ordering {
        self.sort_key().cmp(&other.sort_key())
    }
}

impl PartialOrd for Quantity {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
