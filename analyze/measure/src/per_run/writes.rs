//! Counts acknowledged writes in each phase, and measures the times without any.

use std::collections::BTreeMap;

use analyze_read::load::RunInfo;
use polars::prelude::*;
use run_folder::operation::Kind;
use run_folder::phases::Phase;

/// Columns of `operations` that are read.
pub const COLUMNS_NEEDED: [&str; 5] = ["kind", "intended_ns", "start_ns", "end_ns", "outcome"];

/// Whether operations of this kind go through the Raft log.
pub fn is_write(kind: &str) -> bool {
    Kind::named(kind).is_some_and(Kind::is_write)
}

/// The writes of all kinds in one phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Written {
    /// The phase in which they were due.
    pub phase: Phase,
    /// Those that were due.
    pub due: u64,
    /// Those that were acknowledged.
    pub acknowledged: u64,
    /// Median service time of the acknowledged ones in nanoseconds; `None` without any.
    pub service_p50_ns: Option<i64>,
}

/// The writes of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Writes {
    /// The writes in each part of the run, without the warm-up and the edges, ordered by time.
    pub by_phase: Vec<Written>,
    /// The times of the acknowledgements before the load ended, in nanoseconds after the run's time 0, ascending.
    acknowledged_ns: Vec<i64>,
}

impl Writes {
    /// Counts the writes of one run. `operations` has the columns [`COLUMNS_NEEDED`].
    pub fn of(operations: &DataFrame, facts: &RunInfo) -> PolarsResult<Self> {
        let mut by_phase: BTreeMap<Phase, (u64, Vec<i64>)> = BTreeMap::new();
        let mut acknowledged_ns = Vec::new();
        for operation in super::operations(operations)?.filter(|operation| is_write(operation.kind)) {
            let phase = facts.phases.operation_phase(operation.intended_ns, operation.end_ns, operation.is_ok());
            let (due, service_ns) = by_phase.entry(phase).or_default();
            *due += 1;
            if operation.is_ok() {
                service_ns.push(operation.service_ns());
                if operation.end_ns < facts.phases.end_ns() {
                    acknowledged_ns.push(operation.end_ns);
                }
            }
        }
        acknowledged_ns.sort_unstable();
        let written = |phase| {
            let (due, mut service_ns) = by_phase.remove(&phase).unwrap_or_default();
            service_ns.sort_unstable();
            let service_p50_ns = stats::quantile(&service_ns, 0.5);
            Written { phase, due, acknowledged: service_ns.len() as u64, service_p50_ns }
        };
        Ok(Self { by_phase: facts.phases.measured_parts().map(written).collect(), acknowledged_ns })
    }

    /// Returns the longest time without an acknowledged write that overlaps `[from_ns, to_ns]`; `None` where there is
    /// no write after it, or none before it.
    pub fn longest_gap(&self, from_ns: i64, to_ns: i64) -> Option<(i64, i64)> {
        if *self.acknowledged_ns.last()? < to_ns {
            return None;
        }
        let pairs = self.acknowledged_ns.windows(2).map(|pair| (pair[0], pair[1]));
        let touching = pairs.filter(|&(before_ns, after_ns)| before_ns <= to_ns && after_ns >= from_ns);
        touching.max_by_key(|(before_ns, after_ns)| after_ns - before_ns)
    }
}

#[cfg(test)]
mod tests {
    use run_folder::phases::Phases;

    use super::*;

    #[test]
    fn writes_are_counted_and_their_pauses_found() {
        let rows: [(&str, i64, Option<i64>, i64, &str); 6] = [
            ("put", 0, Some(0), 10, "ok"),
            ("get", 5, Some(5), 500, "ok"),
            ("txn", 20, Some(21), 40, "ok"),
            ("put", 30, None, 900, "unsent"),
            ("delete", 600, Some(600), 700, "ok"),
            ("put", 700, Some(700), 705, "ok"),
        ];
        let operations = df!(
            "kind" => rows.map(|row| row.0),
            "intended_ns" => rows.map(|row| row.1).to_vec(),
            "start_ns" => rows.map(|row| row.2).to_vec(),
            "end_ns" => rows.map(|row| row.3).to_vec(),
            "outcome" => rows.map(|row| row.4),
        )
        .expect("a frame");
        let facts = RunInfo {
            run: String::new(),
            label: String::new(),
            phases: Phases::derive(&[], 0, 1000),
            deadline_ms: 1.0,
            members: Vec::new(),
        };
        let writes = Writes::of(&operations, &facts).expect("writes");
        let expected = Written { phase: Phase::All, due: 5, acknowledged: 4, service_p50_ns: Some(10) };
        assert_eq!(writes.by_phase, [expected]);
        assert_eq!(writes.longest_gap(100, 200), Some((40, 700)));
        assert_eq!(writes.longest_gap(702, 704), Some((700, 705)));
        assert_eq!(writes.longest_gap(710, 720), None, "its length is not known");
        assert_eq!(writes.longest_gap(100, i64::MAX), None, "likewise, though there are shorter ones");
    }
}
