//! Finds when clients first noticed a fault.

use std::collections::BTreeMap;

use analyze_read::load::RunInfo;
use polars::prelude::*;

use crate::per_run;

const SLOT_NS: i64 = 100_000_000;
/// Minimum number of consecutive bad slots in a breach.
const SLOTS_MIN: usize = 3;
/// Minimum number of operations before the fault for computing a limit.
const OPERATIONS_MIN: usize = 20;
/// The quantile of response times before the fault above which an operation is slow.
const QUANTILE: f64 = 0.95;

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Breach {
    /// When the first of its operations had waited for longer than the limit, or failed.
    pub(super) at_ns: i64,
    /// The kind of its operations.
    pub(super) kind: String,
    /// The member that they were sent to, where that is known.
    pub(super) asked: Option<usize>,
    /// The response time that was exceeded.
    pub(super) limit_ns: i64,
}

/// What counts of an operation here: there may be millions of them.
#[derive(Debug, Clone, Copy)]
struct Timed {
    due_ns: i64,
    end_ns: i64,
    is_ok: bool,
}

impl Timed {
    fn took_ns(self) -> i64 {
        self.end_ns.saturating_sub(self.due_ns)
    }

    fn is_slow(self, limit_ns: i64) -> bool {
        !self.is_ok || self.took_ns() > limit_ns
    }

    /// Returns when a client that waits for it could notice that it is slow.
    fn noticed_ns(self, limit_ns: i64) -> i64 {
        self.end_ns.min(self.due_ns.saturating_add(limit_ns))
    }
}

/// Returns the first breach from the injection to `until_ns`, or why there is none.
pub(super) fn first(
    operations: &DataFrame,
    facts: &RunInfo,
    until_ns: i64,
) -> PolarsResult<Result<Breach, &'static str>> {
    let Some(window) = facts.phases.window() else { return Ok(Err("no fault period was recorded")) };
    if window.from_ns <= 0 {
        return Ok(Err("nothing was recorded before the fault"));
    }
    let mut found: Result<Breach, &'static str> = Err("there were too few operations before the fault");
    let mut groups = BTreeMap::new();
    for operation in per_run::operations(operations)?.filter(|operation| operation.intended_ns >= 0) {
        let timed = Timed { due_ns: operation.intended_ns, end_ns: operation.end_ns, is_ok: operation.is_ok() };
        let key = (operation.kind_index, operation.asked(facts.members.len()));
        groups.entry(key).or_insert((operation.kind, Vec::new())).1.push(timed);
    }
    let by_name: BTreeMap<_, _> =
        groups.into_iter().map(|((_, asked), (kind, group))| ((kind, asked), group)).collect();
    for ((kind, asked), group) in by_name {
        let Some(limit_ns) = limit_ns(&group, window.from_ns) else { continue };
        match of_group(&group, limit_ns, window.from_ns, until_ns) {
            Some(at_ns) if found.as_ref().is_ok_and(|first| first.at_ns <= at_ns) => {}
            Some(at_ns) => found = Ok(Breach { at_ns, kind: kind.to_owned(), asked, limit_ns }),
            None => found = found.map_err(|_| "no sustained slowdown affected most operations"),
        }
    }
    Ok(found)
}

/// Returns the response time above which an operation is slow; `None` with too few operations before the fault.
fn limit_ns(group: &[Timed], from_ns: i64) -> Option<i64> {
    let before = group.iter().filter(|operation| operation.is_ok && operation.end_ns <= from_ns);
    let mut took_ns: Vec<i64> = before.map(|operation| operation.took_ns()).collect();
    if took_ns.len() < OPERATIONS_MIN {
        return None;
    }
    let rank = stats::nearest_rank(took_ns.len(), QUANTILE)?;
    Some(*took_ns.select_nth_unstable(rank).1)
}

/// Returns when a breach began among operations of one kind and member.
fn of_group(group: &[Timed], limit_ns: i64, from_ns: i64, until_ns: i64) -> Option<i64> {
    // Operations in flight at the injection do not count as before the fault.
    let before = group.iter().filter(|operation| operation.end_ns <= from_ns);
    let before = bad_sequences(&bad_slots(before, limit_ns, 0, from_ns));
    let longest = before.iter().map(|(_, slots)| *slots).max().unwrap_or(0);
    let since = group.iter().filter(|operation| operation.end_ns > from_ns && operation.due_ns < until_ns);
    let slots = bad_slots(since.clone(), limit_ns, from_ns, until_ns);
    let wanted = SLOTS_MIN.max(longest + 1);
    let (slot, _) = bad_sequences(&slots).into_iter().find(|(_, slots)| *slots >= wanted)?;
    let slot_ns = from_ns + slot as i64 * SLOT_NS;
    let slow = since.filter(|operation| operation.is_slow(limit_ns) && operation.end_ns >= slot_ns);
    slow.map(|operation| operation.noticed_ns(limit_ns)).filter(|&at_ns| at_ns >= from_ns).min()
}

/// Returns for each slot between two times whether most operations in flight in it are slow; `None` for a slot without
/// any.
fn bad_slots<'a>(group: impl Iterator<Item = &'a Timed>, limit_ns: i64, from_ns: i64, to_ns: i64) -> Vec<Option<bool>> {
    let count = ((to_ns - from_ns).max(0) as u64).div_ceil(SLOT_NS as u64) as usize;
    // Change of the number of all and of slow operations in flight, from each slot to the next.
    let mut changes = vec![(0_i64, 0_i64); count + 1];
    let slot = |at_ns: i64| ((at_ns.clamp(from_ns, to_ns) - from_ns) / SLOT_NS) as usize;
    for operation in group {
        let slow = i64::from(operation.is_slow(limit_ns));
        let (first, past) = (slot(operation.due_ns).min(count), (slot(operation.end_ns) + 1).min(count));
        changes[first] = (changes[first].0 + 1, changes[first].1 + slow);
        changes[past] = (changes[past].0 - 1, changes[past].1 - slow);
    }
    let sums = changes[..count].iter().scan((0, 0), |sum, change| {
        *sum = (sum.0 + change.0, sum.1 + change.1);
        Some(*sum)
    });
    sums.map(|(all, slow)| (all > 0).then_some(2 * slow > all)).collect()
}

/// Returns the sequences of bad slots: the first slot and the length of each. Slots without operations neither end a
/// sequence nor count.
fn bad_sequences(slots: &[Option<bool>]) -> Vec<(usize, usize)> {
    let judged: Vec<(usize, bool)> =
        slots.iter().enumerate().filter_map(|(at, is_bad)| is_bad.map(|is_bad| (at, is_bad))).collect();
    let parts = judged.chunk_by(|(_, one), (_, next)| one == next);
    parts.filter(|part| part[0].1).map(|part| (part[0].0, part.len())).collect()
}
