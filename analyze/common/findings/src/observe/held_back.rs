//! Finds the requests of an open loop that waited in the recorder, because of its limit on requests in flight.

use arrow_array::Array;
use arrow_array::cast::AsArray;
use arrow_array::types::{Int32Type, Int64Type};
use run_folder::operation::Kind;
use run_folder::spec::Pacing;
use run_folder::{Manifest, Result, RunFolder, reader};

/// A busy recorder sends requests up to this late without any limit.
const WAIT_NS_MIN: i64 = 20_000_000;

/// The requests that the limit held back after the warm-up.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct HeldBack {
    pub(crate) limit: u32,
    pub(crate) requests: u64,
    pub(crate) total_wait_ms: f64,
}

impl HeldBack {
    /// Reads a run's operations; `None` if the limit held none back.
    ///
    /// # Errors
    /// When the operations cannot be read.
    pub fn read(folder: &RunFolder, manifest: &Manifest) -> Result<Option<Self>> {
        let workload = &manifest.spec.workload;
        let is_punctual = manifest.generator.as_ref().is_some_and(|sent| sent.lag_max_us * 1e3 < WAIT_NS_MIN as f64);
        if workload.pacing == Pacing::Closed
            || manifest.imported.is_some()
            || is_punctual
            || !reaches_limit(folder, workload.concurrency)?
        {
            return Ok(None);
        }
        let mut held = Self { limit: workload.concurrency, requests: 0, total_wait_ms: 0.0 };
        let mut is_limit_reached = false;
        for batch in reader::operations(folder, &["kind", "worker", "intended_ns", "start_ns", "end_ns"])? {
            let batch = batch?;
            let kinds = batch["kind"].as_string::<i32>();
            let workers = batch["worker"].as_primitive::<Int32Type>();
            let [intended_ns, start_ns, end_ns] =
                ["intended_ns", "start_ns", "end_ns"].map(|name| batch[name].as_primitive::<Int64Type>());
            for row in (0..batch.num_rows()).filter(|&row| intended_ns.value(row) >= 0) {
                let until_ns = if start_ns.is_valid(row) { start_ns } else { end_ns }.value(row);
                let wait_ns = until_ns.saturating_sub(intended_ns.value(row));
                // An open loop starts a further worker only while all others are busy.
                let is_last_worker = i64::from(workers.value(row)) + 1 >= i64::from(held.limit);
                let is_late = wait_ns >= WAIT_NS_MIN;
                if (is_late || is_last_worker) && Kind::named(kinds.value(row)).is_some_and(Kind::is_of_mix) {
                    is_limit_reached |= is_last_worker;
                    if is_late {
                        held.requests += 1;
                        held.total_wait_ms += wait_ns as f64 / 1e6;
                    }
                }
            }
        }
        Ok((is_limit_reached && held.requests > 0).then_some(held))
    }

    /// Adds up the repeats of a run.
    pub fn sum(runs: impl Iterator<Item = Self>) -> Option<Self> {
        runs.reduce(|sum, run| Self {
            requests: sum.requests + run.requests,
            total_wait_ms: sum.total_wait_ms + run.total_wait_ms,
            ..sum
        })
    }
}

/// Rules out most runs by reading a single column.
fn reaches_limit(folder: &RunFolder, limit: u32) -> Result<bool> {
    for batch in reader::operations(folder, &["worker"])? {
        let highest = batch?["worker"].as_primitive::<Int32Type>().values().iter().copied().max();
        if highest.is_some_and(|worker| i64::from(worker) + 1 >= i64::from(limit)) {
            return Ok(true);
        }
    }
    Ok(false)
}
