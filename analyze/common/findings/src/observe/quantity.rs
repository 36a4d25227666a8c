//! A quantity is a measure, of a subject, in a period. Its properties follow from these three.

use std::cmp::Ordering;

use strum::VariantArray;

use super::catalogue::{Measure, Unit};
use super::entry::{Direction, Entry, Pool, Rank, Scale};

/// Something that is measured in a run. Quantities are ordered by how serious harm in them is, the most serious first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Quantity {
    /// What is measured.
    pub measure: Measure,
    /// Whose it is.
    pub subject: Subject,
    /// When it is measured.
    pub period: Period,
}

/// Whom a quantity is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, strum::VariantArray)]
pub enum Subject {
    /// The recorder's requests.
    Requests,
    /// The same requests, timed from when they were sent instead of when they were due.
    SentRequests,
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
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, strum::VariantArray)]
pub enum Period {
    /// From the fault's start to the end of the run.
    SinceFault,
    /// While the fault was in force.
    During,
    /// After its end.
    After,
    /// With several faults, the part of their time in which clients fared worst, such as the 2 s in which two of them
    /// overlapped. It is reported only if the values of the whole time hide that harm.
    Stretch,
}

impl Quantity {
    /// The longest gap that began during the fault. It is reported only if a longer one came afterwards.
    pub const GAP_DURING: Self = Self::LONGEST_GAP.with_period(Period::During);
    /// The median of the group of requests that fared worst.
    pub const GROUP_MEDIAN: Self = Self::MEDIAN.with_subject(Subject::SlowestGroup);
    /// The throughput of the pinned clients that fared worst.
    pub const PINNED_THROUGHPUT: Self = Self::THROUGHPUT.with_subject(Subject::PinnedClients);
    /// The statistics of response times, in the order of their columns.
    pub const RESPONSE_TIMES: [Self; 7] =
        [Self::MEDIAN, Self::P90, Self::P95, Self::P99, Self::P99_9, Self::MAX, Self::MEAN];
    /// What `--metric` can choose, where effects are compared.
    pub const METRICS: [Self; 8] =
        [Self::THROUGHPUT, Self::MEDIAN, Self::P90, Self::P95, Self::P99, Self::P99_9, Self::MEAN, Self::FAILED];

    /// Returns every measure, of its usual subject and in its usual period.
    pub fn all() -> impl Iterator<Item = Self> {
        Measure::VARIANTS.iter().copied().map(Self::new)
    }

    /// Returns a measure of its usual subject, in its usual period.
    pub const fn new(measure: Measure) -> Self {
        let Entry { subject, period, .. } = *measure.entry();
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

    /// Whether a measure that is normally taken during the fault is taken after it. A time to recover is no such measure.
    pub(crate) fn is_repeated_after_fault(self) -> bool {
        self.other_period() == Some(Period::After)
    }

    /// Returns the quantity that stands for this one in a reference, which has no time after a fault.
    pub(crate) fn in_reference(self) -> Self {
        if self.is_repeated_after_fault() { self.with_period(self.measure.entry().period) } else { self }
    }

    /// Returns the unit.
    pub fn unit(self) -> Unit {
        self.measure.entry().unit
    }

    pub(crate) fn scale(self) -> Scale {
        self.measure.entry().scale
    }

    /// Returns the quantity that is a part of this one, if any, as failed requests are of the unanswered ones.
    pub(crate) fn included(self) -> Option<Self> {
        Some(Self { measure: self.measure.entry().includes?, ..self })
    }

    pub(crate) fn pool(self) -> Pool {
        self.measure.entry().pool
    }

    /// Whether it is a statistic of response times.
    pub fn is_latency(self) -> bool {
        Self::RESPONSE_TIMES.contains(&Self::new(self.measure))
    }

    /// Whether it is compared by ratio: a latency, a throughput, or the use of a resource.
    pub fn is_ratio(self) -> bool {
        matches!(self.scale(), Scale::Ratio { .. })
    }

    /// Whether a change for the worse is harm, not only evidence of its cause.
    pub fn is_harm(self) -> bool {
        self.rank() != Rank::Evidence
    }

    /// Whether it is worse if it falls, as a throughput is.
    pub fn is_lower_worse(self) -> bool {
        self.measure.entry().worse == Direction::Lower
    }

    /// Whether a verdict lists it even if there is nothing to report.
    pub(crate) fn is_routine(self) -> bool {
        self.measure.entry().is_routine && self.other_period().is_none() && !self.is_watch_percentile()
    }

    /// Returns its section in the order of harm. All quantities of the application form one section, as do those of watch
    /// events and those of a stretch; [`Self::inner_rank`] orders them within it. So the order is, for example: the
    /// application's failures, its median, failed requests, their median, and their median after the fault.
    pub(crate) fn rank(self) -> Rank {
        match (self.other_subject(), self.period) {
            _ if self.measure.entry().rank == Rank::Evidence => Rank::Evidence,
            (Some(Subject::Application), _) => Rank::Application,
            (Some(Subject::Watches), _) => Rank::WatchEvents,
            (_, Period::Stretch) => Rank::Stretch,
            _ => self.inner_rank(),
        }
    }

    /// Returns the rank of its measure. That rises if only some clients were slow, and falls after the fault.
    fn inner_rank(self) -> Rank {
        match (self.measure.entry().rank, self.subject) {
            (Rank::Speed, Subject::SlowestGroup | Subject::PinnedClients) => Rank::Group,
            // A late median of watch events says more than a late tail, so it ranks ahead of the other percentiles.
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
        self.subject == Subject::Watches && self.is_latency()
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
    pub fn quantile(self) -> Option<f64> {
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
