//! Measures the backlog of an open loop: operations that were due and had not ended.

use findings::recovery::series::{Cursor, STEP_NS};
use run_folder::phases::Window;

use super::RecoveryTime;
use super::timelines::KindTimeline;
use crate::per_run::seconds;

/// Returns the number of operations in flight at several times from `from_ns` to `to_ns`.
pub(super) fn under_way(
    kind: &KindTimeline,
    from_ns: i64,
    to_ns: i64,
    step_ns: i64,
) -> impl Iterator<Item = (i64, i64)> {
    let mut due = Cursor::default();
    let mut acknowledged = Cursor::default();
    let mut failed = Cursor::default();
    let moments = (0..).map(move |step| from_ns + step * step_ns).take_while(move |&at_ns| at_ns < to_ns);
    moments.map(move |at_ns| {
        let begun = due.upto_by(&kind.timeline.responses, |&(due_ns, _)| due_ns, at_ns);
        let ended = acknowledged.upto(&kind.timeline.acknowledged_ns, at_ns) + failed.upto(&kind.failed_ns, at_ns);
        (at_ns, begun as i64 - ended as i64)
    })
}

/// Returns the time from the fault's end until the backlog was at most one above its upper quartile before the fault;
/// `None` where there is no time before the fault.
pub(super) fn drained(kind: &KindTimeline, window: Window, end_ns: i64) -> Option<RecoveryTime> {
    let mut levels: Vec<i64> = under_way(kind, 0, window.from_ns, STEP_NS).map(|(_, count)| count).collect();
    levels.sort_unstable();
    // A quartile ignores stalls. One more, because the steps may fall between evenly paced requests only before the fault.
    let usual = stats::quantile(&levels, 0.75)? + 1;
    let mut after = under_way(kind, window.to_ns, end_ns.max(window.to_ns + 1), STEP_NS);
    let drained_ns = after.find(|&(_, count)| count <= usual).map(|(at_ns, _)| at_ns);
    Some(RecoveryTime::new(seconds(drained_ns.unwrap_or(end_ns) - window.to_ns), drained_ns.is_none()))
}
