//! Collects the times of a run's operations that recovery and detection are computed from.

use analyze_read::Result;
use findings::members::Member;
use findings::recovery::Timeline;
use polars::prelude::DataFrame;
use run_folder::phases::Phases;
use stats::sorted::sort_almost_sorted;

use crate::per_run::kind_fold::KindFold;
use crate::per_run::writes::is_write;
use crate::per_run::{KindDetail, Operation};

/// The operations by kind, in the order of tables. The total is last.
#[derive(Debug)]
pub struct Timelines(pub(super) Vec<(String, KindTimeline)>);

impl Timelines {
    /// Collects the total, and each kind if `has_kinds`. The parts have the columns [`super::COLUMNS_NEEDED`]. The
    /// pinned clients of each of `members` get a timeline too.
    pub fn new(
        parts: impl IntoIterator<Item = Result<DataFrame>>,
        phases: &Phases,
        members: &[Member],
        has_kinds: bool,
    ) -> Result<Self> {
        let detail = if has_kinds { KindDetail::Each } else { KindDetail::Total };
        let mut fold = KindFold::new(detail, KindTimeline { timeline: Timeline::new(members), ..Default::default() });
        let fault_end_ns = phases.window().map_or(i64::MAX, |window| window.to_ns);
        for part in parts {
            fold.add(&part?, |kind, operation| kind.add(operation, fault_end_ns))?;
        }
        let mut kinds = fold.finish();
        kinds.iter_mut().for_each(|(_, kind)| kind.sort());
        Ok(Self(kinds))
    }

    pub(super) fn total(&self) -> &KindTimeline {
        let (_, total) = self.0.last().expect("there is always a total");
        total
    }
}

/// The operations of one kind, each list in ascending order.
#[derive(Debug, Clone, Default)]
pub(super) struct KindTimeline {
    pub(super) timeline: Timeline,
    /// When the operations ended that were not acknowledged.
    pub(super) failed_ns: Vec<i64>,
    /// When writes were acknowledged.
    pub(super) written_ns: Vec<i64>,
    /// The first acknowledgement of a write that was sent after the fault.
    pub(super) first_write_ns: Option<i64>,
    pub(super) has_writes: bool,
}

impl KindTimeline {
    #[inline]
    fn add(&mut self, operation: &Operation<'_>, fault_end_ns: i64) {
        let timing = operation.timing();
        let is_write = is_write(operation.kind);
        self.has_writes |= is_write;
        self.timeline.add(operation.asked(usize::MAX).unwrap_or(usize::MAX), timing);
        if !timing.is_ok() {
            self.failed_ns.push(timing.end_ns);
        } else if is_write {
            self.written_ns.push(timing.end_ns);
            if timing.start_ns >= fault_end_ns && self.first_write_ns.is_none_or(|first_ns| timing.end_ns < first_ns) {
                self.first_write_ns = Some(timing.end_ns);
            }
        }
    }

    fn sort(&mut self) {
        sort_almost_sorted(&mut self.failed_ns, |&end_ns| end_ns);
        sort_almost_sorted(&mut self.written_ns, |&end_ns| end_ns);
        self.timeline.sort();
    }

    /// Returns when the last operation ended, with any outcome.
    pub(super) fn last_end_ns(&self) -> Option<i64> {
        self.timeline.acknowledged_ns.last().max(self.failed_ns.last()).copied()
    }
}
