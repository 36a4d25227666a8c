//! Derives failovers, inactive times and overlaps from the changes of state of an elected program's copies.

use std::ops::Range;

use run_folder::AppRow;
use run_folder::app::AppKind;

use super::{Incident, IncidentKind, display_name};

/// A time in which one copy was active.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ActiveSpan {
    /// Number of the copy.
    pub copy: i32,
    /// Nanoseconds after time 0; it ends with the workload at the latest.
    pub span_ns: Range<i64>,
}

#[derive(Debug, Default)]
pub(super) struct ElectionHistory {
    pub(super) active: Vec<ActiveSpan>,
    pub(super) inactive: Vec<Range<i64>>,
    pub(super) overlaps: Vec<Range<i64>>,
    pub(super) failovers: Vec<Incident>,
}

impl ElectionHistory {
    /// Replays the `active` and `inactive` rows of a workload that ended at `end_ns`.
    pub(super) fn new(mut changes: Vec<AppRow>, end_ns: i64) -> Self {
        changes.sort_by_key(|row| row.intended_ns);
        let mut active: Vec<ActiveSpan> = Vec::new();
        let mut failovers = Vec::new();
        // Indices into `active`. A deposed copy may notice only after its successor has taken over.
        let mut open: Vec<usize> = Vec::new();
        let mut holder = None;
        for row in &changes {
            let time_ns = row.intended_ns.min(end_ns);
            match (row.kind, open.iter().position(|&index| active[index].copy == row.copy)) {
                (AppKind::Active, None) => {
                    let is_initial = time_ns < 0 && !open.is_empty();
                    if holder.is_some_and(|holder| holder != row.copy) && !is_initial {
                        let name = display_name(row);
                        failovers.push(Incident {
                            kind: IncidentKind::Failover,
                            name,
                            copy: row.copy,
                            time_ns,
                            members: None,
                        });
                    }
                    open.push(active.len());
                    active.push(ActiveSpan { copy: row.copy, span_ns: time_ns..end_ns });
                }
                (AppKind::Inactive, Some(position)) => active[open.remove(position)].span_ns.end = time_ns,
                _ => {}
            }
            holder = open.last().map(|&index| active[index].copy).or(holder);
        }
        Self { inactive: gaps(&active, end_ns), overlaps: overlaps(&active), active, failovers }
    }
}

/// Returns the times from 0 to `end_ns` that no span covers.
fn gaps(active: &[ActiveSpan], end_ns: i64) -> Vec<Range<i64>> {
    let mut gaps = Vec::new();
    let mut covered_ns = 0;
    for ActiveSpan { span_ns, .. } in active {
        gaps.push(covered_ns..span_ns.start);
        covered_ns = covered_ns.max(span_ns.end);
    }
    gaps.push(covered_ns..end_ns);
    gaps.retain(|gap| !gap.is_empty());
    gaps
}

/// Returns the times after 0 that several spans cover.
fn overlaps(active: &[ActiveSpan]) -> Vec<Range<i64>> {
    let mut overlaps: Vec<Range<i64>> = Vec::new();
    let mut covered_ns = 0;
    for ActiveSpan { span_ns, .. } in active {
        let overlap = span_ns.start.max(0)..span_ns.end.min(covered_ns);
        match overlaps.last_mut() {
            _ if overlap.is_empty() => {}
            Some(last) if overlap.start <= last.end => last.end = last.end.max(overlap.end),
            _ => overlaps.push(overlap),
        }
        covered_ns = covered_ns.max(span_ns.end);
    }
    overlaps
}
