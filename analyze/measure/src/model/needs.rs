//! What a command needs of the model.

use std::collections::{BTreeMap, HashSet};

use analyze_read::load::Run;

use crate::grouped::Grouping;
use crate::per_run::recovery::Rule;
use crate::per_run::summary::{self, Summary};
use crate::per_run::time_bins::TimeRange;
use crate::per_run::{ALL_KINDS, KindDetail, NS_PER_S, closed_loop, detection, latency, throughput};

/// A part of the model that is computed only on request. Most fill the field of [`super::Results`] with their name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs, reason = "named after their fields")]
pub enum Need {
    /// Baselines and controls, even if they are not selected.
    References,
    /// [`super::Analysis::missing`].
    MissingRuns,
    Summary,
    /// The intervals within the run, of the summary and the recording.
    Intervals,
    /// These also for service times.
    ServiceIntervals,
    App,
    AppRows,
    Causes,
    Cdf,
    /// Only the rows of [`Self::Cdf`] that plots draw.
    CdfLine,
    /// All checks.
    Checks,
    /// Only the checks that can find a wrong answer. Either also counts the no-ops.
    ResponseChecks,
    ClosedLoop,
    Detection,
    /// The histograms of fsyncs and commits.
    Disks,
    Latency,
    /// Latency in bins that are cut at the faults.
    LatencyLine,
    LogGaps,
    Members,
    OtherClients,
    Rates,
    /// What findings are computed from.
    Recording,
    /// Its outages and recovery.
    RecordedRecovery,
    Recovery,
    /// Makes [`Self::Recovery`] have a row for each kind of operation too.
    RecoveryByKind,
    RecoveryCurve,
    Settings,
    SetupLimit,
    Throughput,
    /// Throughput in bins that are cut at the faults.
    ThroughputLine,
    Undisturbed,
}

impl Need {
    /// What the findings about requests are computed from.
    pub const ANSWERS: &[Self] =
        &[Self::References, Self::Summary, Self::Intervals, Self::SetupLimit, Self::Recording, Self::MissingRuns];

    /// Whether it depends on no other run, and its size hardly on the run's length.
    pub(super) fn is_small(self) -> bool {
        use Need::*;
        Self::ANSWERS.contains(&self)
            || matches!(self, Causes | Detection | RecordedRecovery | Recovery | RecoveryByKind | ResponseChecks)
    }

    /// Returns the columns of `operations` that it needs in memory as a whole.
    pub(super) fn columns(self) -> &'static [&'static str] {
        match self {
            Self::Cdf | Self::CdfLine | Self::Rates => &summary::COLUMNS_NEEDED,
            Self::ClosedLoop | Self::Undisturbed => &closed_loop::COLUMNS_NEEDED,
            Self::Detection => &detection::COLUMNS_NEEDED,
            Self::Latency | Self::LatencyLine | Self::Members => &latency::COLUMNS_NEEDED,
            Self::Throughput | Self::ThroughputLine => &throughput::COLUMNS_NEEDED,
            _ => &[],
        }
    }
}

/// What a command needs of the model, with the options that shape it.
#[derive(Debug, Clone)]
pub struct Needs {
    /// The parts to compute.
    pub parts: Vec<Need>,
    /// The kinds of operation that get intervals.
    pub kinds: KindDetail,
    /// The groups that are summarised in place of whole runs.
    pub grouping: Option<Grouping>,
    /// What counts as recovered.
    pub recovery: Rule,
    /// Returns the length of the latency bins of runs that are drawn together.
    pub bin_ns: fn(&[Run]) -> i64,
    /// The time that latency and throughput are binned for.
    pub range: TimeRange,
    /// Parts that are too large to hold for every selected run, with the names of the runs that get them.
    pub limited_parts: BTreeMap<Need, HashSet<String>>,
}

impl Needs {
    /// Requests these parts with default options.
    pub fn new(parts: &[Need]) -> Self {
        Self {
            parts: parts.to_vec(),
            kinds: KindDetail::Each,
            grouping: None,
            recovery: Rule::default(),
            bin_ns: |_| NS_PER_S,
            range: TimeRange::default(),
            limited_parts: BTreeMap::new(),
        }
    }

    /// Requests everything that findings are computed from.
    pub fn for_findings(recovery: Rule) -> Self {
        use Need::*;
        let parts =
            [References, Intervals, SetupLimit, Recording, MissingRuns, RecordedRecovery, ResponseChecks, Causes];
        Self { recovery, kinds: KindDetail::Total, ..Self::new(&parts) }
    }

    /// Requests what the findings about all requests together are computed from.
    pub fn for_totals() -> Self {
        Self { kinds: KindDetail::Total, ..Self::new(Need::ANSWERS) }
    }

    pub(super) fn has(&self, need: Need) -> bool {
        self.parts.contains(&need)
    }

    pub(super) fn has_any(&self, needs: &[Need]) -> bool {
        needs.iter().any(|&need| self.has(need))
    }

    /// Whether the rate and the intervals of each kind are needed. The recording covers the total.
    pub(super) fn judges_kinds(&self, summary: &Summary) -> bool {
        self.kinds == KindDetail::Each && (!self.has(Need::Recording) || summary.main_kind() == ALL_KINDS)
    }
}
