//! The column `response_due_ms`, in which a request that was not acknowledged ranks behind those that were.

use std::sync::OnceLock;

use analyze_read::Result;
use analyze_read::load::{Kinds, Run, RunInfo};
use polars::prelude::*;
use run_folder::operation::{Outcome, lower_bound_ms};
use run_folder::phases::Phase;

use crate::per_run::{Operation, divide_exactly, ms, operations};

/// The slowest acknowledged response of each kind, by phase.
type Slowest = PlHashMap<String, [Option<i64>; Phase::ALL.len()]>;

/// What counts for the failed requests of one run. It takes a further pass over the run, once a failure is met.
#[derive(Default)]
pub(super) struct LowerBounds(OnceLock<Slowest>);

impl LowerBounds {
    pub(super) const COLUMNS_NEEDED: [&str; 4] = ["kind", "intended_ns", "end_ns", "outcome"];

    /// Returns the column for some of the run's operations.
    pub(super) fn response_due_ms(&self, rows: &DataFrame, run: &Run, info: &RunInfo) -> Result<Column> {
        if rows.column("outcome")?.str()?.equal(Outcome::Ok.as_str()).all() {
            return Ok(divide_exactly(&(rows.column("end_ns")? - rows.column("intended_ns")?)?, 1e6)?);
        }
        let slowest = self.slowest(run, info)?;
        // Without a deadline or a response in its phase, a failure must still rank last.
        let last_resort_ms = slowest.values().flatten().flatten().copied().max().map(ms);
        let times_ms = operations(rows)?.map(|operation| {
            if operation.is_ok() {
                return Some(ms(operation.response_ns()));
            }
            let slowest_ns = slowest.get(operation.kind).and_then(|phases| phases[phase_index(&operation, info)]);
            lower_bound_ms(slowest_ns, info.deadline_ms).or(last_resort_ms)
        });
        Ok(times_ms.collect::<Float64Chunked>().into_column())
    }

    fn slowest(&self, run: &Run, info: &RunInfo) -> Result<&Slowest> {
        if let Some(slowest) = self.0.get() {
            return Ok(slowest);
        }
        let mut slowest = Slowest::default();
        for part in run.operation_parts(&Self::COLUMNS_NEEDED, Kinds::All)? {
            for operation in operations(&part?)?.filter(Operation::is_ok) {
                let slowest_ns = &mut slowest.entry_ref(operation.kind).or_default()[phase_index(&operation, info)];
                *slowest_ns = Some(operation.response_ns()).max(*slowest_ns);
            }
        }
        Ok(self.0.get_or_init(|| slowest))
    }
}

fn phase_index(operation: &Operation<'_>, info: &RunInfo) -> usize {
    info.phases.operation_phase(operation.intended_ns, operation.end_ns, operation.is_ok()) as usize
}
