//! Finds the times in which no write was acknowledged.

use std::ops::Range;

use run_folder::Operation;
use run_folder::operation::Outcome;
use run_folder::phases::Phases;

use crate::{Observation, Observations, Period, Quantity};

/// A time without a write means something only if this many writes were due in it.
const WRITES_MIN: f64 = 10.0;

/// Returns the times between consecutive acknowledgements that overlap `[from_ns, to_ns]`. The first begins at the last
/// acknowledgement before `from_ns`, the last ends at `end_ns`, after which no answer was awaited.
pub fn gaps(acknowledged_ns: &[i64], from_ns: i64, to_ns: i64, end_ns: i64) -> Vec<(i64, i64)> {
    let first = acknowledged_ns.partition_point(|&at_ns| at_ns < from_ns);
    let last = acknowledged_ns.partition_point(|&at_ns| at_ns <= to_ns);
    let since_ns = first.checked_sub(1).map_or(from_ns, |before| acknowledged_ns[before]);
    let until_ns = acknowledged_ns.get(last).copied().unwrap_or(end_ns.max(to_ns));
    let inside = acknowledged_ns[first..last.max(first)].iter().copied();
    let ends = inside.chain([until_ns]);
    ends.scan(since_ns, |since_ns, at_ns| Some((std::mem::replace(since_ns, at_ns), at_ns))).collect()
}

impl Observations {
    /// Adds the longest time without a write, which `is_open` if no write followed it.
    pub fn set_outage(&mut self, phases: &Phases, gap_ns: Range<i64>, is_open: bool, writes_per_s: f64) {
        let gap_s = (gap_ns.end - gap_ns.start) as f64 / 1e9;
        if gap_s.max(1.0) * writes_per_s >= WRITES_MIN {
            let outage = Observation {
                is_lower_bound: is_open && gap_s >= 1.0,
                periods: Period::spanning(phases, &gap_ns),
                ..Observation::new(gap_s * 1e3)
            };
            self.set(Quantity::LongestGap, Some(outage));
        }
    }
}

/// Collects the writes of a run.
#[derive(Debug, Default)]
pub(crate) struct Writes {
    due: u64,
    acknowledged_ns: Vec<i64>,
    last_end_ns: i64,
}

impl Writes {
    pub(crate) fn add(&mut self, operation: &Operation) {
        self.last_end_ns = self.last_end_ns.max(operation.end_ns);
        if operation.kind.is_write() {
            self.due += u64::from(operation.intended_ns >= 0);
            self.acknowledged_ns.extend((operation.outcome == Outcome::Ok).then_some(operation.end_ns));
        }
    }

    /// Adds the longest time without a write from the fault's start on.
    pub(crate) fn observe(mut self, phases: &Phases, observations: &mut Observations) {
        let Some(window) = phases.window() else { return };
        self.acknowledged_ns.sort_unstable();
        let gaps = gaps(&self.acknowledged_ns, window.from_ns, phases.end_ns(), self.last_end_ns);
        if let Some((from_ns, to_ns)) = gaps.into_iter().max_by_key(|(from_ns, to_ns)| to_ns - from_ns) {
            let is_open = self.acknowledged_ns.last().is_none_or(|&last_ns| to_ns > last_ns);
            observations.set_outage(phases, from_ns..to_ns, is_open, self.due as f64 * 1e9 / phases.end_ns() as f64);
        }
    }
}
