//! Spans of time.

use telemetry::time::SECOND;

/// A span in nanoseconds of the Unix epoch, both ends included.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    /// Its start.
    pub start_ns: i64,
    /// Its end.
    pub end_ns: i64,
}

/// The time that lines without a timestamp get: before any real one, and after the longest wait.
pub(crate) const UNDATED_NS: i64 = 40 * 86_400 * SECOND;

impl Span {
    pub(crate) const ALWAYS: Self = Self { start_ns: i64::MIN / 4, end_ns: i64::MAX / 8 * 7 };

    pub(crate) fn instant(time_ns: i64) -> Self {
        Self::new(time_ns, time_ns)
    }

    pub(crate) fn after(start_ns: i64) -> Self {
        Self { start_ns, ..Self::ALWAYS }
    }

    /// Whether it comes from timestamps.
    pub(crate) fn is_dated(self) -> bool {
        self.start_ns.abs_diff(UNDATED_NS) >= UNDATED_NS.unsigned_abs()
    }

    pub(crate) fn new(start_ns: i64, end_ns: i64) -> Self {
        Self { start_ns, end_ns }
    }

    /// Returns its length.
    pub fn length_ns(self) -> i64 {
        self.end_ns - self.start_ns
    }

    /// Returns its length in seconds.
    pub fn seconds(self) -> f64 {
        self.length_ns() as f64 / SECOND as f64
    }

    /// Returns the shortest span that covers both.
    pub fn hull(self, other: Self) -> Self {
        Self::new(self.start_ns.min(other.start_ns), self.end_ns.max(other.end_ns))
    }

    /// Whether both have a time in common.
    pub fn overlaps(self, other: Self) -> bool {
        self.start_ns <= other.end_ns && other.start_ns <= self.end_ns
    }

    pub(crate) fn contains(self, time_ns: i64) -> bool {
        (self.start_ns..=self.end_ns).contains(&time_ns)
    }

    /// Returns it with more time at both ends; with less if `margin_ns` is negative.
    pub fn widened(self, margin_ns: i64) -> Self {
        Self::new(self.start_ns - margin_ns, self.end_ns + margin_ns)
    }
}

/// Groups items whose spans are at most `gap_ns` apart, in the order of time.
pub(crate) fn group<T>(
    items: impl IntoIterator<Item = T>,
    span: impl Fn(&T) -> Span,
    gap_ns: i64,
) -> Vec<(Span, Vec<T>)> {
    let mut items: Vec<_> = items.into_iter().collect();
    items.sort_by_key(&span);
    let mut groups: Vec<(Span, Vec<T>)> = Vec::new();
    for item in items {
        match groups.last_mut().filter(|(hull, _)| span(&item).start_ns - hull.end_ns <= gap_ns) {
            Some((hull, members)) => {
                *hull = hull.hull(span(&item));
                members.push(item);
            }
            None => groups.push((span(&item), vec![item])),
        }
    }
    groups
}
