//! The rows of the tables of recovery.

use analyze_read::load::Factors;
use findings::design::ExperimentName;

use polars::prelude::Column;

use super::RecoveryTime;
use crate::table_row::{Cells, Documented, documented, field_columns, table_row};

table_row! {
    /// The recovery of a run, for operations of one kind or of all.
    pub struct RecoveryRow {
        run: String;
        label: String;
        factors: Factors;
        kind: String, "text", "operation kind, such as put";
        leader_changes: u64;
        dipped: Option<bool>, "yes/no or count",
            "whether throughput dropped after the fault started; for a label, the number of runs in which it did";
        recovery: Option<RecoveryTime>;
        first_write: Option<RecoveryTime>;
        response_p50_recovery: Option<RecoveryTime>;
        response_p99_recovery: Option<RecoveryTime>;
        backlog_drained: Option<RecoveryTime>;
        member_caught_up: Option<RecoveryTime>;
        watch_recovery: Option<RecoveryTime>;
        lease_recovery: Option<RecoveryTime>;
        levels: Levels;
        unavailable_censored: Option<bool>, "yes/no",
            "whether writes were still unavailable when the recording ended; per-run rows only";
        longest_gap_from_s: Option<f64>, "s",
            "start of the longest gap between writes, from the end of the warm-up; per-run rows only";
        longest_gap_phase: Option<&'static str>, "text",
            "whether the longest gap between writes was mostly before, during or after the fault; per-run rows only";
        longest_gap_censored: Option<bool>, "yes/no",
            "whether the longest gap between writes lasted until the recording ended; per-run rows only";
        slowest_member: Option<String>, "text",
            "member that lagged behind the leader longest after the fault; null if none lagged; per-run rows only";
        why: Option<&'static str>, "text", "why there is no recovery time; per-run rows only";

    }
    unprinted {
        /// Whether it covers all requests.
        is_total: bool,
        /// The recovery of all clients, as in a verdict.
        clients: Option<RecoveryTime>,
    }
}

table_row! {
    /// The recovery of a label: medians over its runs.
    #[derive(Default)]
    pub struct LabelRecoveryRow {
        label: String;
        family: String;
        sweep: Option<String>;
        role: &'static str;
        fault: Option<String>;
        fault_value: Option<f64>;
        etcd: Option<String>;
        kind: String;
        runs: u64, "count", "number of repeats; per-label rows only";
        leader_changes: u64;
        dipped: u64;
        recovery: Pooled;
        first_write: Pooled;
        response_p50_recovery: Pooled;
        response_p99_recovery: Pooled;
        backlog_drained: Pooled;
        member_caught_up: Pooled;
        watch_recovery: Pooled;
        lease_recovery: Pooled;
        levels: Levels;
        longest_gap_most_s: Option<f64>, "s",
            "longest time without an acknowledged write in any repeat; per-label rows only";
        experiment: ExperimentName;
    }
    unprinted {
        /// Whether it covers all requests.
        is_total: bool,
    }
}

table_row! {
    /// The numbers of a run besides its times, or their medians over several runs.
    #[derive(Default)]
    pub struct Levels {
        before_ops_per_s: Option<f64>, "ops/s", "throughput before the fault";
        observed_s: Option<f64>, "s", "time recorded after the fault ended";
        ops_lost: Option<f64>, "operations",
            "shortfall in operations compared with the pre-fault rate, summed over periods of low throughput until \
             recovery";
        ops_caught_up: Option<f64>, "operations",
            "extra operations completed above the pre-fault rate while catching up, until --hold seconds after \
             recovery";
        ops_missing: Option<f64>, "operations",
            "net shortfall in operations compared with the pre-fault rate, --hold seconds after recovery; negative \
             for a surplus";
        residual_ops_per_s_ratio: Option<f64>, "factor",
            "median throughput after recovery divided by throughput before the fault";
        residual_response_p50_ratio: Option<f64>, "factor",
            "median response time after recovery divided by the median before the fault; null if most operations got \
             no response";
        residual_response_p99_ratio: Option<f64>, "factor",
            "p99 response time after recovery divided by the p99 before the fault";
        backlog_before: Option<f64>, "operations",
            "backlog of unfinished operations before the fault (99th percentile); open loops only";
        backlog_at_end: Option<f64>, "operations", "backlog of unfinished operations when the fault ended";
        longest_gap_s: Option<f64>, "s", "longest time between acknowledged writes after the fault started";
        under_90_s: Option<f64>, "s",
            "time below 90 % of the pre-fault throughput after the fault started, ignoring normal variation";
        under_50_s: Option<f64>, "s", "time below 50 % of the pre-fault throughput";
        under_10_s: Option<f64>, "s", "time below 10 % of the pre-fault throughput";
        unavailable_s: Option<f64>, "s",
            "total length of gaps over 0.5 s between acknowledged writes. The 0.5 s limit rises at low request rates";
    }
}

/// The columns that have a [`RecoveryTime`] or are [`Pooled`].
pub const TIMES: [&str; 8] = [
    "recovery",
    "first_write",
    "response_p50_recovery",
    "response_p99_recovery",
    "backlog_drained",
    "member_caught_up",
    "watch_recovery",
    "lease_recovery",
];

/// What they consist of.
const TIME_COLUMNS: &[Documented] = documented! {
    "{time}_s", "s",
        "time from the end of the fault until recovery (see analyze recovery --help); null if the recording ended \
         first";
    "{time}_censored", "yes/no",
        "whether the recording ended before recovery (with repeats, in the median run)";
    "{time}_lower_bound_s", "s",
        "lower bound of the recovery time if the recording ended first (median over repeats)";
    "{time}_runs", "count",
        "runs in which recovery could be measured; per-label rows only";
    "{time}_seen", "count", "runs in which recovery was observed";
    "{time}_least_s", "s", "shortest recovery time";
    "{time}_most_s", "s", "longest recovery time; null if any run ended before recovery";
    "{time}_seen_most_s", "s", "longest observed recovery time";
    "{time}_low_s", "s", "lower 95 % confidence limit of the median recovery time; null with fewer than six runs";
    "{time}_high_s", "s", "upper 95 % confidence limit of the median recovery time; null if too few runs recovered";
};

/// A time over several runs, some of which may have only a lower bound.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Pooled {
    /// The median.
    pub median: Option<RecoveryTime>,
    /// The number of runs to which the time applies.
    pub runs: u64,
    /// In how many of them it was observed.
    pub seen: u64,
    /// The shortest.
    pub least_s: Option<f64>,
    /// The longest, if all were observed.
    pub most_s: Option<f64>,
    /// The longest that was observed.
    pub seen_most_s: Option<f64>,
    /// The 95 % interval of the median.
    pub interval_s: (Option<f64>, Option<f64>),
}

impl Pooled {
    /// Returns the median in seconds, where it was observed.
    pub fn s(&self) -> Option<f64> {
        self.median?.s()
    }

    /// Returns the lower bound of the median, where it was not observed.
    pub fn bound_s(&self) -> Option<f64> {
        self.median?.bound_s()
    }
}

/// The exact time, whether it is censored, and its lower bound.
impl Cells for Option<RecoveryTime> {
    fn describe() -> Vec<Documented> {
        TIME_COLUMNS.to_vec()
    }

    fn columns(name: &str, times: &[&Self]) -> Vec<Column> {
        let s = times.iter().map(|time| time.and_then(RecoveryTime::s));
        let is_censored = times.iter().map(|time| time.map(|time| time.s().is_none()));
        let bound = times.iter().map(|time| time.and_then(RecoveryTime::bound_s));
        vec![
            Column::new(format!("{name}_s").into(), s.collect::<Vec<_>>()),
            Column::new(format!("{name}_censored").into(), is_censored.collect::<Vec<_>>()),
            Column::new(format!("{name}_lower_bound_s").into(), bound.collect::<Vec<_>>()),
        ]
    }
}

impl Cells for Pooled {
    fn describe() -> Vec<Documented> {
        TIME_COLUMNS.to_vec()
    }

    fn columns(name: &str, times: &[&Self]) -> Vec<Column> {
        let count = |end: &str, of: fn(&Self) -> u64| {
            Column::new(format!("{name}_{end}").into(), times.iter().copied().map(of).collect::<Vec<_>>())
        };
        let number = |end: &str, of: fn(&Self) -> Option<f64>| {
            Column::new(format!("{name}_{end}").into(), times.iter().copied().map(of).collect::<Vec<_>>())
        };
        let mut columns = field_columns(name, times, |time| &time.median);
        columns.extend([
            count("runs", |time| time.runs),
            count("seen", |time| time.seen),
            number("least_s", |time| time.least_s),
            number("most_s", |time| time.most_s),
            number("seen_most_s", |time| time.seen_most_s),
            number("low_s", |time| time.interval_s.0),
            number("high_s", |time| time.interval_s.1),
        ]);
        columns
    }
}
