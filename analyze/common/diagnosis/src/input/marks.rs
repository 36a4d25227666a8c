//! Sums up the events of logs in slots of time, so that memory does not grow with the input.

use telemetry::log::{Event, EventKind, Step};
use telemetry::time::SECOND;

use super::file::Location;
use crate::span::Span;

/// With more marks than this, the slots are widened.
const MARKS_MAX: usize = 400_000;
/// The most recent marks, among which an event's slot is searched.
const RECENT: usize = 16;
/// A response of this size is expensive.
pub(crate) const LARGE_BYTES: u64 = 1_000_000;
const FINEST_SLOT_NS: i64 = SECOND / 10;

/// Messages about a slow request. One request can cause one of each of the traces and the other kinds.
pub(crate) const SLOW_REQUESTS: [EventKind; 5] =
    [EventKind::SlowRead, EventKind::SlowApply, EventKind::SlowLogin, EventKind::RequestTrace, EventKind::RequestStats];
/// Messages about a peer that cannot be reached.
pub(crate) const COMPLAINTS: [EventKind; 5] = [
    EventKind::PeerLost,
    EventKind::PeerUnhealthy,
    EventKind::PeerSilent,
    EventKind::PeerDown,
    EventKind::MessageDropped,
];
/// A peer refused a connection: its host is up, and etcd is not.
pub(crate) const REFUSALS: [EventKind; 2] = [EventKind::PeerDown, EventKind::PeerRefused];

/// Events of one kind and source within a slot.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Mark {
    /// Index of the source; after [`crate::cluster`] has merged those, of the member.
    pub(crate) owner: usize,
    pub(crate) kind: EventKind,
    pub(crate) peer: Option<u64>,
    pub(crate) step: Option<Step>,
    pub(crate) count: u64,
    /// From the earliest start of a wait to the last line.
    pub(crate) span: Span,
    /// The longest wait, which ends when its line is written.
    pub(crate) longest: Span,
    /// The line of the longest wait.
    pub(crate) location: Location,
    /// The largest response.
    pub(crate) bytes: u64,
}

impl Mark {
    pub(super) fn new(source: usize, event: &Event, time_ns: i64, location: Location) -> Self {
        let span = Span::new(time_ns - event.took_ns.unwrap_or(0), time_ns);
        let Event { kind, peer, step, bytes, .. } = *event;
        Self { owner: source, kind, peer, step, count: 1, span, longest: span, location, bytes: bytes.unwrap_or(0) }
    }

    fn slot(&self, slot_ns: i64) -> (i64, usize, EventKind, Option<u64>, Option<Step>, bool) {
        (self.span.end_ns / slot_ns, self.owner, self.kind, self.peer, self.step, self.bytes >= LARGE_BYTES)
    }

    fn absorb(&mut self, other: &Self) {
        self.count += other.count;
        self.span = self.span.hull(other.span);
        self.bytes = self.bytes.max(other.bytes);
        if other.longest.length_ns() > self.longest.length_ns() {
            self.longest = other.longest;
            self.location = other.location;
        }
    }
}

/// Returns the number of lines that marks stand for.
pub(crate) fn count(marks: &[&Mark]) -> u64 {
    marks.iter().map(|mark| mark.count).sum()
}

/// Returns the mark with the longest wait.
pub(crate) fn longest<'a>(marks: &[&'a Mark]) -> Option<&'a Mark> {
    marks.iter().copied().max_by_key(|mark| mark.longest.length_ns())
}

/// The marks of all sources.
#[derive(Debug)]
pub(crate) struct Marks {
    pub(crate) marks: Vec<Mark>,
    pub(crate) slot_ns: i64,
}

impl Default for Marks {
    fn default() -> Self {
        Self { marks: Vec::new(), slot_ns: FINEST_SLOT_NS }
    }
}

impl Marks {
    pub(super) fn add(&mut self, mark: Mark) {
        let slot = mark.slot(self.slot_ns);
        let mut recent = self.marks.iter_mut().rev().take(RECENT);
        match recent.find(|known| known.kind == mark.kind && known.slot(self.slot_ns) == slot) {
            Some(known) => known.absorb(&mark),
            None => self.marks.push(mark),
        }
        if self.marks.len() >= MARKS_MAX {
            self.shrink();
        }
    }

    /// Merges marks until at most half of the limit remain. A quarter of the limit in distinct peers is not a log.
    fn shrink(&mut self) {
        self.merge_slots();
        while self.marks.len() > MARKS_MAX / 2 && self.slot_ns < i64::MAX / 4 {
            self.slot_ns *= 4;
            self.merge_slots();
        }
        self.marks.truncate(MARKS_MAX / 2);
    }

    fn merge_slots(&mut self) {
        let slot_ns = self.slot_ns;
        self.marks.sort_unstable_by_key(|mark| mark.slot(slot_ns));
        self.marks.dedup_by(|later, earlier| {
            let is_same = later.slot(slot_ns) == earlier.slot(slot_ns);
            if is_same {
                earlier.absorb(later);
            }
            is_same
        });
    }

    /// Whether events are merged over more than a second, so that their order is not known.
    pub(crate) fn is_coarse(&self) -> bool {
        self.slot_ns > SECOND
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wider_slots_keep_the_count_and_the_longest_wait() {
        let mut marks = Marks::default();
        let events = MARKS_MAX as u64 + 1000;
        for line in 0..events {
            let took_ns = Some(if line == 777 { 9 * SECOND } else { SECOND });
            let event = Event { kind: EventKind::SlowSync, took_ns, peer: None, term: None, bytes: None, step: None };
            marks.add(Mark::new(0, &event, (line as i64 + 10) * SECOND, Location { file: 0, line }));
        }
        assert!(marks.marks.len() < MARKS_MAX && marks.is_coarse());
        assert_eq!(marks.marks.iter().map(|mark| mark.count).sum::<u64>(), events);
        let longest = marks.marks.iter().max_by_key(|mark| mark.longest.length_ns()).unwrap();
        assert_eq!((longest.location.line, longest.longest), (777, Span::new(778 * SECOND, 787 * SECOND)));
    }
}
