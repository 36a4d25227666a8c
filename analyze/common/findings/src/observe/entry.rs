//! What the catalogue declares about each measure.

use super::catalogue::{Measure, Unit};
use super::quantity::{Period, Subject};

/// Declares each measure as `Variant / CONSTANT = entry;`. The constant is its quantity with the usual subject and period.
macro_rules! measures {
    ($($(#[$doc:meta])* $variant:ident / $constant:ident = $entry:expr;)*) => {
        /// What is measured, regardless of whose it is and when. Measures of the same rank are listed in this order.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, strum::VariantArray)]
        pub enum Measure {
            $($(#[$doc])* $variant,)*
        }

        impl Measure {
            pub(super) const fn entry(self) -> &'static Entry {
                const ENTRIES: &[Entry] = &[$($entry,)*];
                &ENTRIES[self as usize]
            }
        }

        impl Quantity {
            $($(#[$doc])* pub const $constant: Self = Self::new(Measure::$variant);)*
        }
    };
}
pub(super) use measures;

/// The declaration of a measure.
#[derive(Debug, Clone, Copy)]
pub(super) struct Entry {
    /// Its name among findings.
    pub(super) name: Name,
    /// Its name when another subject or period is added, as in `app p99`.
    pub(super) short: Name,
    /// Its name in a sentence. A title is often no noun.
    pub(super) noun: &'static str,
    /// What follows its value in a list, if its title could be misread.
    pub(super) gloss: Option<&'static str>,
    /// Its column in the summary of requests, and so its name for `--metric`.
    pub(super) column: &'static str,
    /// Its names in the rules of a gate; none if no rule can limit it.
    pub(super) rule_names: &'static [&'static str],
    /// Whose it is, unless a quantity names another subject.
    pub(super) subject: Subject,
    /// When it is measured, unless a quantity names another period.
    pub(super) period: Period,
    pub(super) unit: Unit,
    pub(super) scale: Scale,
    pub(super) pool: Pool,
    pub(super) worse: Direction,
    pub(super) rank: Rank,
    /// The quantile of response times that it is. This decides how many requests it needs.
    pub(super) quantile: Option<f64>,
    /// Another measure that is a part of it. It gets a finding only if it exceeds that part in some run.
    pub(super) includes: Option<Measure>,
    /// Whether a verdict lists it even if there is nothing to report.
    pub(super) is_routine: bool,
}

impl Entry {
    /// Declares a measure of the cluster from the fault's start on, of which more is worse.
    pub(super) const fn new(column: &'static str, title: &'static str, unit: Unit, scale: Scale, rank: Rank) -> Self {
        let name = Name { column, title };
        Self {
            name,
            short: name,
            noun: title,
            gloss: None,
            column,
            rule_names: &[],
            subject: Subject::Cluster,
            period: Period::SinceFault,
            unit,
            scale,
            pool: match (scale, unit) {
                (Scale::Ratio { .. }, _) => Pool::GeometricMean,
                (_, Unit::Share) => Pool::Share,
                _ => Pool::Mean,
            },
            worse: Direction::Higher,
            rank,
            quantile: None,
            includes: None,
            is_routine: false,
        }
    }
}

/// A name in tables, and in text.
#[derive(Debug, Clone, Copy)]
pub(super) struct Name {
    pub(super) column: &'static str,
    pub(super) title: &'static str,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    Higher,
    Lower,
}

/// How the values of repeats become one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pool {
    /// See [`stats::mean_of_repeats`].
    GeometricMean,
    Mean,
    /// The events of all runs, divided by all their requests or leases.
    Share,
    /// The highest value.
    Worst,
}

/// How serious harm in a quantity is, the most serious first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rank {
    /// etcd broke its guarantees.
    Correctness,
    /// Anything that the application suffered.
    Application,
    /// Something was lost, or stayed broken.
    Incident,
    /// Requests failed, or none succeeded for a time.
    Failures,
    /// Some of the clients were slow.
    Group,
    /// Latency and throughput.
    Speed,
    /// Harm that only one stretch of several faults shows.
    Stretch,
    /// Single requests or members stalled.
    Stall,
    /// Requests were still slow after the fault.
    Aftermath,
    /// Locks and watches were late.
    OtherClients,
    /// Percentiles of watch events, which their longest lateness usually implies.
    WatchEvents,
    /// Elections.
    Leadership,
    /// Times to recover.
    Recovery,
    /// What the members use, rather than what clients get.
    Resources,
    /// Signs of a cause.
    Evidence,
}

/// How two values of a quantity are compared.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Scale {
    /// By their ratio. `large` are the ratios that count as large in each of 1, 2, and 3 or more runs.
    Ratio { large: [f64; 3] },
    /// By their difference, which does not matter below the margin.
    Difference { margin: f64 },
    /// By whether it is raised: see [`crate::sampled`].
    Sampled,
}
