//! Pools the recovery of repeats by label.

use findings::design::ExperimentName;
use polars::prelude::PolarsResult;
use stats::median;

use super::{LabelRecoveryRow, Levels, Pooled, RecoveryRow, RecoveryTime};
use crate::per_run::group_by::{group_items, keys};
use crate::per_run::groups::ALL_KINDS;

const CONFIDENCE: f64 = 0.95;

/// Pools the rows of repeats, one row for each kind of operation.
///
/// The median of an even number of runs is the mean of the two middle ones, so that the better of two runs does not
/// represent both. Censored runs rank above all others; where a middle one is censored, the median is a lower bound:
/// that of the times with each censored run at its own bound. Its 95 % interval comes from order statistics (binomial,
/// without any assumption about the distribution; W. R. Thompson, 1936).
pub fn by_kind<'a>(repeats: impl IntoIterator<Item = &'a RecoveryRow>) -> PolarsResult<Vec<LabelRecoveryRow>> {
    let rows = Vec::from_iter(repeats);
    let mut groups = group_items(&rows, &keys!(&rows, |row| { "kind" => row.kind.as_str() })?)?;
    groups.sort_by_key(|rows| rows[0].kind == ALL_KINDS);
    Ok(groups.iter().map(|group| pooled(group)).collect())
}

/// Pools rows of the same label and kind, of which there must be one.
pub fn pooled(runs: &[&RecoveryRow]) -> LabelRecoveryRow {
    let factors = &runs[0].factors;
    let time = |of: fn(&RecoveryRow) -> Option<RecoveryTime>| {
        Pooled::from_times(&runs.iter().filter_map(|row| of(row)).collect::<Vec<_>>())
    };
    let level = |of: fn(&Levels) -> Option<f64>| median(runs.iter().filter_map(|row| of(&row.levels)).collect());
    LabelRecoveryRow {
        experiment: ExperimentName::new(factors),
        is_total: runs[0].is_total,
        label: factors.label.clone(),
        family: factors.family.clone(),
        sweep: factors.sweep.clone(),
        role: factors.role.as_str(),
        fault: factors.fault.clone(),
        fault_value: factors.value,
        etcd: factors.etcd.clone(),
        kind: runs[0].kind.clone(),
        runs: runs.len() as u64,
        leader_changes: runs.iter().map(|row| row.leader_changes).sum(),
        dipped: runs.iter().filter(|row| row.dipped == Some(true)).count() as u64,
        recovery: time(|row| row.recovery),
        first_write: time(|row| row.first_write),
        response_p50_recovery: time(|row| row.response_p50_recovery),
        response_p99_recovery: time(|row| row.response_p99_recovery),
        backlog_drained: time(|row| row.backlog_drained),
        member_caught_up: time(|row| row.member_caught_up),
        watch_recovery: time(|row| row.watch_recovery),
        lease_recovery: time(|row| row.lease_recovery),
        levels: Levels {
            before_ops_per_s: level(|of| of.before_ops_per_s),
            observed_s: level(|of| of.observed_s),
            ops_lost: level(|of| of.ops_lost),
            ops_caught_up: level(|of| of.ops_caught_up),
            ops_missing: level(|of| of.ops_missing),
            residual_ops_per_s_ratio: level(|of| of.residual_ops_per_s_ratio),
            residual_response_p50_ratio: level(|of| of.residual_response_p50_ratio),
            residual_response_p99_ratio: level(|of| of.residual_response_p99_ratio),
            backlog_before: level(|of| of.backlog_before),
            backlog_at_end: level(|of| of.backlog_at_end),
            longest_gap_s: level(|of| of.longest_gap_s),
            under_90_s: level(|of| of.under_90_s),
            under_50_s: level(|of| of.under_50_s),
            under_10_s: level(|of| of.under_10_s),
            unavailable_s: level(|of| of.unavailable_s),
        },
        longest_gap_most_s: runs.iter().filter_map(|row| row.levels.longest_gap_s).reduce(f64::max),
    }
}

impl Pooled {
    /// Pools the times of repeats.
    pub fn from_times(times: &[RecoveryTime]) -> Self {
        let mut seen_s: Vec<f64> = times.iter().filter_map(|time| time.s()).collect();
        seen_s.sort_by(f64::total_cmp);
        let with = |censored_s: fn(f64) -> f64| {
            let s = |time: &RecoveryTime| time.s().or(time.bound_s().map(censored_s));
            median(times.iter().filter_map(s).collect())
        };
        let is_seen = times.len() / 2 < seen_s.len();
        let median = if is_seen {
            with(|_| f64::INFINITY).map(RecoveryTime::Exactly)
        } else {
            with(|s| s).map(RecoveryTime::Longer)
        };
        let rank = median_rank(times.len());
        let at = |rank: usize| seen_s.get(rank).copied();
        Self {
            runs: times.len() as u64,
            seen: seen_s.len() as u64,
            median,
            interval_s: (rank.and_then(at), rank.and_then(|rank| at(times.len() - 1 - rank))),
            least_s: at(0),
            most_s: seen_s.last().copied().filter(|_| seen_s.len() == times.len()),
            seen_most_s: seen_s.last().copied(),
        }
    }
}

/// Returns the rank, from 0, of the lower end of the shortest symmetric interval of ranks that contains the median with
/// this confidence; `None` where even all values do not suffice.
fn median_rank(count: usize) -> Option<usize> {
    let outside = (1.0 - CONFIDENCE) / 2.0;
    // Probability that at most `rank` values lie below the median.
    let mut term = 0.5_f64.powi(i32::try_from(count).ok()?);
    let mut below = 0.0;
    let mut found = None;
    for rank in 0..count / 2 {
        below += term;
        if below > outside {
            break;
        }
        found = Some(rank);
        term *= (count - rank) as f64 / (rank + 1) as f64;
    }
    found
}
