//! Finds the unusual times without a request in an imported log. Requests may have hung or failed in them, unlogged.

use std::ops::Range;

use run_folder::phases::Phases;
use run_folder::{FaultEvent, Manifest, Result, RunFolder, reader};

/// A script that starts a program for each request sometimes pauses this long.
const GAP_NS_MIN: i64 = 250_000_000;
/// A gap is this many times the 90th percentile of the pauses, which random arrivals reach once in 100,000 requests.
const GAP_FACTOR: i64 = 5;
/// The fewest pauses before a fault that show what is usual.
const USUAL_PAUSES_MIN: usize = 10;

/// Returns the gaps of a run; none unless it was imported.
///
/// # Errors
/// When the folder cannot be read.
pub fn read(
    folder: &RunFolder,
    manifest: &Manifest,
    faults: &[FaultEvent],
    phases: &Phases,
) -> Result<Vec<Range<i64>>> {
    if manifest.imported.is_none() || !manifest.knows("operations.end_ns") {
        return Ok(Vec::new());
    }
    let mut requests = Vec::new();
    reader::each_timing(folder, &mut |_, _, request| requests.push(request))?;
    requests.sort_by_key(|request| request.intended_ns);
    let Some(first) = requests.first() else { return Ok(Vec::new()) };
    let has_all_failures = manifest.has_all_failures();
    let mut busy_until_ns = first.end_ns;
    let mut pauses_ns = Vec::new();
    for request in &requests[1..] {
        // A failure may be logged with only its end, and then accounts for the pause before it.
        if request.is_ok() || !has_all_failures {
            pauses_ns.push(busy_until_ns..request.intended_ns.max(busy_until_ns));
        }
        busy_until_ns = busy_until_ns.max(request.end_ns);
    }
    let usual_ns = longest_usual_ns(&pauses_ns, phases.window().map_or(0, |window| window.from_ns));
    // An outage that lasts as long as the fault can end a log early, and so can a crash of its client.
    if let Some(fault_end_ns) = faults.iter().filter_map(|fault| fault.asked_clear_ns).max() {
        // The run ends with the log, and the gap must reach into it.
        pauses_ns.push(busy_until_ns.min(phases.end_ns() - 1)..fault_end_ns);
    }
    pauses_ns.retain(|pause_ns| pause_ns.end - pause_ns.start > usual_ns);
    Ok(pauses_ns)
}

/// Returns the length of the longest gap that reaches into a time.
pub fn longest_ns(gaps_ns: &[Range<i64>], time_ns: &Range<i64>) -> Option<i64> {
    let within = gaps_ns.iter().filter(|gap_ns| gap_ns.start < time_ns.end && gap_ns.end > time_ns.start);
    within.map(|gap_ns| gap_ns.end - gap_ns.start).max()
}

/// Judges by the time before the fault if possible, because a fault can cause any number of gaps.
fn longest_usual_ns(pauses_ns: &[Range<i64>], fault_start_ns: i64) -> i64 {
    let before_ns = &pauses_ns[..pauses_ns.partition_point(|pause_ns| pause_ns.end <= fault_start_ns)];
    let has_before = before_ns.len() >= USUAL_PAUSES_MIN;
    let usual_ns = if has_before { before_ns } else { pauses_ns };
    let mut lengths_ns: Vec<i64> = usual_ns.iter().map(|pause_ns| pause_ns.end - pause_ns.start).collect();
    lengths_ns.sort_unstable();
    let p90_ns = stats::nearest_rank(lengths_ns.len(), 0.9).map_or(0, |rank| lengths_ns[rank]);
    // A client that sends in bursts has long pauses before the fault too.
    let recurring_ns = if has_before { lengths_ns[lengths_ns.len() - 2] } else { 0 };
    GAP_NS_MIN.max(GAP_FACTOR * p90_ns).max(2 * recurring_ns)
}
