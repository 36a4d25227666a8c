//! Reports the time that a sweep spent between its runs.

use std::path::Path;

use recorder_system::clock;
use run_folder::{Manifest, RunFolder, SweepManifest};

/// Describes the gaps between the runs that began at or after `since_unix_ns`, superseded attempts included.
pub(super) fn describe(sweep: &SweepManifest, results: &Path, since_unix_ns: i64) -> Option<String> {
    // Concurrent runs overlap.
    if sweep.cpus_per_run.is_some() {
        return None;
    }
    let superseded = sweep.superseded_attempts(results).unwrap_or_default();
    let attempts = sweep.runs.iter().flat_map(|run| &run.attempts);
    let folders = attempts.filter_map(|attempt| RunFolder::open(&results.join(&attempt.run)).ok()).chain(superseded);
    let mut spans: Vec<_> = folders
        .filter_map(|folder| span_unix_ns(&folder.manifest().ok()?))
        .filter(|(start_ns, _)| *start_ns >= since_unix_ns)
        .collect();
    spans.sort_unstable();
    let mut gaps_s: Vec<_> = spans.windows(2).map(|pair| (pair[1].0 - pair[0].1) as f64 / 1e9).collect();
    gaps_s.sort_by(f64::total_cmp);
    let longest_s = gaps_s.last()?;
    Some(format!("between runs: median {:.1} s, max {longest_s:.1} s", gaps_s[gaps_s.len() / 2]))
}

/// Returns the start of a run's warm-up, and the run's end.
fn span_unix_ns(Manifest { clock, spec, .. }: &Manifest) -> Option<(i64, i64)> {
    let start_ns = clock.origin_unix_ns - clock::ms_to_ns(spec.workload.warm_up_ms);
    (clock.origin_unix_ns > 0 && clock.ended_unix_ns > 0).then_some((start_ns, clock.ended_unix_ns))
}
