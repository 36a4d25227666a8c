//! The table of recovery: a row for each run, or for the repeats of a label.

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use analyze_measure::per_run::recovery::{RecoveryTime, RunRecovery};
use analyze_measure::table_row::table_row;
use findings::{Level, Quantity, Subject};

use super::repeats::{Repeats, single_run};

table_row! {
    /// The recovery of a run, or of the repeats of a label.
    pub struct RecoveryRow {
        run: Option<String>, "text", "run folder name; with --by run only";
        repeats: Repeats;
        dipped: u64, "count", "runs in which throughput dropped after the fault started";
        recovered: u64, "count", "those of them in which it came back";
        recovery_s: Option<RecoveryTime>, "s",
            "time from the end of the fault until throughput, latency, watchers and leases were all back to normal, as in \
             the verdict (see analyze recovery --help). This and the next columns are means over the runs";
        throughput_recovery_s: Option<RecoveryTime>, "s", "the same for throughput alone";
        response_p50_recovery_s: Option<RecoveryTime>, "s", "the same for the median response time";
        response_p99_recovery_s: Option<RecoveryTime>, "s", "the same for p99";
        backlog_drained_s: Option<RecoveryTime>, "s",
            "time until about as few operations were waiting as before the fault; open loops only";
        first_write_s: Option<RecoveryTime>, "s", "time until a write that was sent after the fault was acknowledged";
        member_caught_up_s: Option<RecoveryTime>, "s", "time until no member lagged behind the leader";
        watch_recovery_s: Option<RecoveryTime>, "s", "time until watchers were back to normal; null without any";
        lease_recovery_s: Option<RecoveryTime>, "s", "the same for the holders of leases";
        ops_shortfall: Option<f64>, "operations",
            "how many fewer operations completed than at the rate before the fault, until recovery; they need not have \
             failed";
        longest_gap_s: Option<RecoveryTime>, "s",
            "longest time without an acknowledged write after the fault started, in any run";
        lower_bounds: Vec<String>, "text",
            "the columns of this row that are only lower bounds, because the recording ended first; comma-separated";
        #[wide] ops_caught_up: Option<f64>, "operations",
            "operations above the rate before the fault, until --hold seconds after recovery";
        #[wide] residual_ops_per_s_ratio: Option<f64>, "factor",
            "median throughput after recovery divided by throughput before the fault";
        #[wide] under_50_s: Option<f64>, "s", "time below half of the throughput before the fault";
        #[wide] unavailable_s: Option<RecoveryTime>, "s",
            "total length of gaps over 0.5 s between acknowledged writes. The 0.5 s limit rises at low request rates";
        #[wide] slowest_member: Vec<String>, "text", "the member that lagged behind the leader longest, for each run with one";
        #[wide] why: Option<&'static str>, "text", "why a run has no recovery time";
    }
}

/// Returns a row for each group of [`Analysis::repeats`].
pub fn rows(analysis: &Analysis, pooling: Pooling) -> Vec<RecoveryRow> {
    analysis.repeats(pooling).iter().map(|runs| RecoveryRow::new(runs, pooling)).collect()
}

impl RecoveryRow {
    pub(crate) fn new(runs: &[&RunAnalysis], pooling: Pooling) -> Self {
        let totals: Vec<&RunRecovery> = runs.iter().filter_map(|run| run.results.recovery.last()).collect();
        let dipped = totals.iter().filter(|run| run.dipped == Some(true));
        let mut row = Self {
            run: single_run(runs, pooling),
            repeats: Repeats::new(runs),
            dipped: dipped.clone().count() as u64,
            recovered: dipped.filter_map(|run| run.throughput?.s()).count() as u64,
            recovery_s: pool_time(Quantity::RECOVERY, &totals),
            throughput_recovery_s: pool_time(Quantity::THROUGHPUT_RECOVERY, &totals),
            response_p50_recovery_s: pool_time(Quantity::MEDIAN_RECOVERY, &totals),
            response_p99_recovery_s: pool_time(Quantity::P99_RECOVERY, &totals),
            backlog_drained_s: pool_time(Quantity::BACKLOG_DRAINED, &totals),
            first_write_s: pool_time(Quantity::FIRST_WRITE, &totals),
            member_caught_up_s: pool_time(Quantity::CATCH_UP, &totals),
            watch_recovery_s: pool_time(Quantity::RECOVERY.with_subject(Subject::Watches), &totals),
            lease_recovery_s: pool_time(Quantity::RECOVERY.with_subject(Subject::Leases), &totals),
            ops_shortfall: pool(Quantity::SHORTFALL, &totals).map(|level| level.value),
            longest_gap_s: pool_time(Quantity::LONGEST_GAP, &totals),
            lower_bounds: Vec::new(),
            ops_caught_up: pool(Quantity::MADE_UP, &totals).map(|level| level.value),
            residual_ops_per_s_ratio: pool(Quantity::RESIDUAL_THROUGHPUT, &totals).map(|level| level.value),
            under_50_s: pool(Quantity::UNDER_HALF, &totals).map(|level| level.value / 1e3),
            unavailable_s: pool_time(Quantity::UNAVAILABLE, &totals),
            slowest_member: totals.iter().filter_map(|run| run.slowest_member.clone()).collect(),
            why: totals.iter().find_map(|run| run.why),
        };
        row.lower_bounds = name_lower_bounds(&[
            ("recovery_s", row.recovery_s),
            ("throughput_recovery_s", row.throughput_recovery_s),
            ("response_p50_recovery_s", row.response_p50_recovery_s),
            ("response_p99_recovery_s", row.response_p99_recovery_s),
            ("backlog_drained_s", row.backlog_drained_s),
            ("first_write_s", row.first_write_s),
            ("member_caught_up_s", row.member_caught_up_s),
            ("watch_recovery_s", row.watch_recovery_s),
            ("lease_recovery_s", row.lease_recovery_s),
            ("longest_gap_s", row.longest_gap_s),
            ("unavailable_s", row.unavailable_s),
        ]);
        row
    }
}

/// Returns the cell of the column `lower_bounds`.
pub(crate) fn name_lower_bounds(times: &[(&str, Option<RecoveryTime>)]) -> Vec<String> {
    let bounds = times.iter().filter(|(_, time)| matches!(time, Some(RecoveryTime::Longer(_))));
    bounds.map(|(name, _)| (*name).to_owned()).collect()
}

fn pool(quantity: Quantity, runs: &[&RunRecovery]) -> Option<Level> {
    Level::from_runs(quantity, runs, |run| run.observe(quantity))
}

fn pool_time(quantity: Quantity, runs: &[&RunRecovery]) -> Option<RecoveryTime> {
    pool(quantity, runs).map(|level| RecoveryTime::new(level.value / 1e3, level.is_lower_bound()))
}
