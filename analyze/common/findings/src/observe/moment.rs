//! When something happened, relative to the fault.

use std::collections::BTreeSet;
use std::ops::Range;

use run_folder::phases::Phases;

/// What begins within this time after the fault's end comes with its removal: an election takes up to two seconds.
const REMOVAL_NS: i64 = 2_000_000_000;
/// The samples of a majority show an event up to this late.
pub(super) const SAMPLE_LAG_NS: i64 = 200_000_000;

/// A part of a run. All of a run without a fault is [`Moment::During`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Moment {
    /// Before the fault.
    Before,
    /// While it was in force.
    During,
    /// Right after its end.
    Removal,
    /// Later.
    After,
}

/// The moments in which something happened.
pub type Moments = BTreeSet<Moment>;

impl Moment {
    /// Returns the moment of a time.
    pub fn at(phases: &Phases, time_ns: i64) -> Self {
        match phases.window() {
            Some(window) if time_ns < window.from_ns => Self::Before,
            Some(window) if time_ns >= window.to_ns && window.to_ns < phases.end_ns() => {
                if time_ns < window.to_ns + REMOVAL_NS { Self::Removal } else { Self::After }
            }
            _ => Self::During,
        }
    }

    /// Returns the moment of an event that samples showed at a time.
    pub(super) fn from_sample(phases: &Phases, time_ns: i64) -> Self {
        match Self::at(phases, time_ns) {
            Self::Removal => Self::at(phases, time_ns - SAMPLE_LAG_NS).max(Self::During),
            moment => moment,
        }
    }

    /// Returns the moments of an outage. Its first and last fifth are ignored, because its ends are inexact.
    pub fn spanning(phases: &Phases, span_ns: &Range<i64>) -> Moments {
        let fifth_ns = (span_ns.end - span_ns.start) / 5;
        let first = Self::at(phases, span_ns.start + fifth_ns);
        let last = Self::at(phases, span_ns.end - fifth_ns);
        [Self::Before, Self::During, Self::Removal, Self::After]
            .into_iter()
            .filter(|moment| (first..=last).contains(moment))
            .collect()
    }
}
