//! The parts of a rule.

mod parse;

use std::sync::Arc;

use analyze_measure::table_row::enum_cells;
use analyze_read::load::Pattern;
use findings::{Period, Quantity, Subject};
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
    /// Returns the unit in which rules limit a quantity.
    fn from_quantity(quantity: Quantity) -> Self {
        match quantity.unit() {
            findings::Unit::Ms if has_reference(quantity) => Self::Ms,
            // Outages and other durations are limited in seconds.
            findings::Unit::Ms => Self::S,
            findings::Unit::PerS => Self::PerS,
            _ if quantity.is_failed_share() => Self::Share,
            _ if quantity.subject == Subject::Requests => Self::Count,
            _ => Self::Events,
        }
    }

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
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    /// The summary of one kind of operation and one phase.
    Summary,
    /// The recovery of one kind of operation.
    Recovery,
    /// The cluster's leader or disks, its clients' leases, lock or watches, or the application.
    Health,
}

impl Source {
    /// The period is the catalogue's default for the measure, whichever phase a rule names. So `before.p99` comes from the
    /// summary, `longest_gap` and `member_caught_up` from the recovery, and `leader_changes` from the health.
    fn new(quantity: Quantity) -> Self {
        match (quantity.subject, quantity.period) {
            (Subject::Requests | Subject::SentRequests, Period::During) => Self::Summary,
            (Subject::Requests, _) | (_, Period::After) => Self::Recovery,
            _ => Self::Health,
        }
    }
}

/// Whether a limit can be relative to another time. Apart from requests and disks, quantities are normally 0, and a
/// multiple of 0 is no limit.
fn has_reference(quantity: Quantity) -> bool {
    Source::new(quantity) == Source::Summary
        || quantity.is_latency()
        || matches!(quantity, Quantity::FSYNC | Quantity::COMMIT)
}

/// Whether a rule can limit a quantity to one phase.
fn has_phases(quantity: Quantity) -> bool {
    Source::new(quantity) != Source::Recovery
        && !matches!(quantity.subject, Subject::Leases | Subject::Lock | Subject::Watches)
}

/// The left side of a rule: a quantity, and the part of a run in which it is measured.
#[derive(Debug, Clone, PartialEq)]
pub struct Operand {
    pub(crate) quantity: Quantity,
    pub(crate) phase: Phase,
    /// The kind of operation; `None` for all kinds together.
    pub(crate) kind: Option<&'static str>,
    /// The name of an alert; `None` for all alerts together.
    pub(crate) alert: Option<String>,
}

impl Operand {
    /// Returns the unit of its values.
    pub fn unit(&self) -> Unit {
        Unit::from_quantity(self.quantity)
    }

    pub(crate) fn source(&self) -> Source {
        Source::new(self.quantity)
    }

    /// Returns its name in messages, which ends in its unit.
    pub(crate) fn name(&self) -> String {
        match (&self.alert, self.source()) {
            (Some(alert), _) => format!("alerts.{alert}"),
            (None, Source::Summary) => self.quantity.column(),
            (None, _) => format!("{}{}", parse::rule_name(self.quantity), self.unit().suffix()),
        }
    }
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
    pub operand: Operand,
    pub(crate) op: Op,
    /// The right side.
    pub limit: Limit,
}

impl Condition {
    /// Whether the condition is about the effect of a fault, so that it does not apply to runs without one.
    pub(crate) fn needs_fault(&self) -> bool {
        self.operand.phase != Phase::All
            || self.operand.source() == Source::Recovery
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
