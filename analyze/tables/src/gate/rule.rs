//! The parts of a rule.

mod parse;

use std::sync::Arc;

use analyze_measure::per_run::metric::Metric;
use analyze_measure::table_row::enum_cells;
use analyze_read::load::Pattern;
pub(super) use parse::near;
use run_folder::phases::Phase;
use run_folder::units;
use serde::Deserialize;

/// Limit on the rules of one gate. Each gives a row for every run.
pub const RULES_MAX: usize = 1000;

enum_cells!(Unit, Op, Reference, Of);

/// The unit of a limit or a quantity.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// Milliseconds.
    Ms,
    /// Seconds.
    S,
    /// A rate per second.
    PerS,
    /// A share between 0 and 1.
    Share,
    /// A number of operations.
    Count,
    /// A number of anything else, such as leader changes.
    Events,
}

impl Unit {
    /// Returns the name in tables, the suffix of column names, and examples of limits.
    fn words(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Ms => ("ms", "_ms", "50ms, 0.5s or 200us"),
            Self::S => ("s", "_s", "5s or 500ms"),
            Self::PerS => ("ops/s", "", "100 ops/s"),
            Self::Share => ("share", "", "0.1% or 0.001"),
            Self::Count => ("operations", "", "1000"),
            Self::Events => ("events", "", "0 or 3"),
        }
    }

    /// Returns the name in tables.
    pub fn as_str(self) -> &'static str {
        self.words().0
    }

    fn suffix(self) -> &'static str {
        self.words().1
    }

    fn examples(self) -> &'static str {
        self.words().2
    }

    /// Returns the unit into which limits are converted.
    fn limit_unit(self) -> units::Unit {
        match self {
            Self::Ms => units::Unit::MILLISECOND,
            Self::S => units::Unit::SECOND,
            Self::PerS => units::Unit::PER_SECOND,
            Self::Share => units::Unit::FRACTION,
            Self::Count | Self::Events => units::Unit::NONE,
        }
    }
}

/// Where the number of a quantity comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    /// The summary of one kind of operation and one phase.
    Summary(Metric),
    /// The recovery of one kind of operation.
    Recovery(RecoveryMetric),
    /// A metric of the cluster, not of the operations of the mix.
    Health(HealthMetric),
}

/// A number of [`analyze_measure::per_run::recovery`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecoveryMetric {
    /// Throughput, latency, watchers and leases, as in the verdict.
    Clients,
    Throughput,
    FirstWrite,
    P50,
    P99,
    Backlog,
    CatchUp,
    LongestGap,
    Unavailable,
    OpsLost,
}

/// A metric of the cluster's leader or disks, of its clients' leases, lock or watches, or of the application.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HealthMetric {
    LeaderChanges,
    /// Leader changes, and elections that the same member won again.
    Elections,
    Leaderless,
    FsyncP99,
    CommitP99,
    LeasesLost,
    LockLost,
    LockFree,
    WatchLate,
    WatchMissed,
    App(AppMetric),
    /// How often alerts of the application started firing.
    Alerts,
}

/// A metric of a run's application.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AppMetric {
    Exits,
    Restarts,
    Events,
    Failovers,
    Inactive,
    Overlap,
    /// The share of requests that failed or were too slow.
    Failed,
    P50,
    P99,
}

impl HealthMetric {
    /// Only latencies can be compared with a reference: the other metrics are normally 0.
    fn is_latency(self) -> bool {
        matches!(self, Self::FsyncP99 | Self::CommitP99 | Self::App(AppMetric::P50 | AppMetric::P99))
    }

    fn has_phases(self) -> bool {
        self.is_latency()
            || matches!(self, Self::LeaderChanges | Self::Elections | Self::Leaderless | Self::App(_) | Self::Alerts)
    }
}

/// The quantity that a rule is about.
#[derive(Debug, Clone, PartialEq)]
pub struct Quantity {
    pub(crate) source: Source,
    pub(crate) column: String,
    /// The unit of its values.
    pub unit: Unit,
    pub(crate) phase: Phase,
    /// The kind of operation; `None` for all kinds together.
    pub(crate) kind: Option<&'static str>,
    /// The name of an alert; `None` for all alerts together.
    pub(crate) alert: Option<String>,
}

/// The comparison of a quantity with its limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Op {
    /// `<=`
    AtMost,
    /// `<`
    Below,
    /// `>=`
    AtLeast,
    /// `>`
    Above,
    /// `==`
    Equal,
}

impl Op {
    const ALL: [Self; 5] = [Self::AtMost, Self::AtLeast, Self::Below, Self::Above, Self::Equal];

    /// Returns the sign in rules.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::AtMost => "<=",
            Self::Below => "<",
            Self::AtLeast => ">=",
            Self::Above => ">",
            Self::Equal => "==",
        }
    }

    pub(crate) fn holds(self, value: f64, limit: f64) -> bool {
        match self {
            Self::AtMost => value <= limit,
            Self::Below => value < limit,
            Self::AtLeast => value >= limit,
            Self::Above => value > limit,
            Self::Equal => value == limit,
        }
    }

    /// Whether a value can be too high.
    pub(crate) fn is_upper(self) -> bool {
        matches!(self, Self::AtMost | Self::Below | Self::Equal)
    }

    /// Returns how far a value is on the wrong side of the limit; negative on the right side.
    pub(crate) fn excess(self, value: f64, limit: f64) -> f64 {
        match self {
            Self::AtMost | Self::Below => value - limit,
            Self::AtLeast | Self::Above => limit - value,
            Self::Equal => (value - limit).abs(),
        }
    }
}

/// The reference of a relative limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reference {
    /// The same quantity in another part of the same run.
    Phase(Phase),
    /// The same quantity of the baselines, over the whole run: their geometric mean.
    Baseline,
}

impl Reference {
    /// Returns the name in rules.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Phase(phase) => phase.as_str(),
            Self::Baseline => "baseline",
        }
    }
}

/// The right side of a rule.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Limit {
    /// A number in the quantity's unit.
    Number(f64),
    /// A multiple of another number.
    Relative {
        /// The multiplier.
        factor: f64,
        /// The other number.
        to: Reference,
    },
}

/// A quantity, compared with a limit.
#[derive(Debug, Clone, PartialEq)]
pub struct Condition {
    /// The left side.
    pub quantity: Quantity,
    pub(crate) op: Op,
    /// The right side.
    pub limit: Limit,
}

impl Condition {
    /// Whether the condition is about the effect of a fault, so that it does not apply to runs without one.
    pub(crate) fn needs_fault(&self) -> bool {
        let quantity = &self.quantity;
        quantity.phase != Phase::All
            || matches!(quantity.source, Source::Recovery(_))
            || matches!(self.limit, Limit::Relative { .. })
    }
}

/// What a rule is applied to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Of {
    /// Each run alone.
    Run,
    /// The repeats of a label together.
    Label,
}

impl Of {
    /// The value as typed, which is also its name in tables.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Run => "run",
            Self::Label => "label",
        }
    }
}

/// A parsed rule.
#[derive(Debug, Clone, PartialEq)]
pub struct Rule {
    /// The rule's name, or its text where it has none.
    pub name: String,
    /// The condition as the user wrote it.
    pub text: String,
    /// Labels of the runs that the rule applies to; for an empty list see [`Rule::takes`] in [`super::evaluate`].
    /// Rules share the default list of their file, which may be long.
    pub runs: Arc<[Pattern]>,
    pub(crate) of: Of,
    /// Whether the whole 95 % interval has to keep the limit.
    pub(crate) is_sure: bool,
    /// The parsed condition.
    pub condition: Condition,
}
