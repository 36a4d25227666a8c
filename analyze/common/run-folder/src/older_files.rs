//! Writes the five files that the older shell scripts wrote, derived from `operations.parquet` and the manifest.
//!
//! `latency.log` has the response times of acknowledged operations, and percentiles cover all, without the warm-up.
//! Existing programs for the scripts' files
//! reject numbers with decimals in some places. So in both logs, and wherever the scripts wrote the same key or
//! line, milliseconds are whole numbers. Memory holds only a count per second and a histogram, so it does not grow with
//! the number of rows.

mod logs;
mod quantiles;
mod texts;

use arrow_array::cast::AsArray;
use arrow_array::types::Int64Type;

use crate::operation::{Kind, Outcome};
use crate::{Manifest, Result, RunFolder, reader};

const NS_PER_S: i64 = 1_000_000_000;
const NS_PER_MS: u64 = 1_000_000;

/// Writes all five files and replaces existing ones.
pub fn write(folder: &RunFolder, manifest: &Manifest) -> Result<()> {
    let mut quantiles = quantiles::Quantiles::new(&texts::PERCENTILES);
    let seconds = logs::write(folder, manifest, &mut quantiles)?;
    quantiles.locate(seconds.failed);
    // The histogram has the bucket of each quantile; a second pass over the rows finds its exact value.
    each_request(folder, |request| {
        if request.is_ok && !request.is_warm_up {
            quantiles.refine(request.response_ns);
        }
        Ok(())
    })?;
    texts::write(folder, manifest, &quantiles, &seconds)
}

/// Returns the number of seconds in `throughput.csv`, at least one. The end of the workload would look like a collapse, so
/// only its whole seconds count, as in the scripts.
pub fn whole_seconds(manifest: &Manifest) -> usize {
    (manifest.clock.workload_end_ns / NS_PER_S).max(1) as usize
}

/// What the older files need of a request.
struct Request<'a> {
    kind: &'a str,
    is_warm_up: bool,
    is_ok: bool,
    end_ns: i64,
    response_ns: u64,
}

/// Calls `take` with each operation of the mix. The older scripts know no others.
fn each_request(folder: &RunFolder, mut take: impl FnMut(Request<'_>) -> Result<()>) -> Result<()> {
    for batch in reader::operations(folder, &["kind", "intended_ns", "end_ns", "outcome"])? {
        let batch = batch?;
        // The reader has checked names and types.
        let (kind, outcome) = (batch["kind"].as_string::<i32>(), batch["outcome"].as_string::<i32>());
        let [intended_ns, end_ns] = ["intended_ns", "end_ns"].map(|name| batch[name].as_primitive::<Int64Type>());
        for row in (0..batch.num_rows()).filter(|&row| Kind::named(kind.value(row)).is_none_or(Kind::is_of_mix)) {
            take(Request {
                kind: kind.value(row),
                is_warm_up: intended_ns.value(row) < 0,
                is_ok: outcome.value(row) == Outcome::Ok.as_str(),
                end_ns: end_ns.value(row),
                response_ns: u64::try_from(end_ns.value(row).saturating_sub(intended_ns.value(row))).unwrap_or(0),
            })?;
        }
    }
    Ok(())
}

/// Formats nanoseconds as milliseconds, with all digits: a float of a time of today has only three exact decimals.
fn millis(ns: u64) -> String {
    format!("{}.{:06}", ns / NS_PER_MS, ns % NS_PER_MS)
}

fn whole_millis(ns: u64) -> u64 {
    (ns + NS_PER_MS / 2) / NS_PER_MS
}
