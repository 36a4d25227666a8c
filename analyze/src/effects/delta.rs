//! Computes the effects of faults: compares a run's numbers under the fault with its own before, or with those of
//! baselines.
//!
//! A run with a `before` is compared with itself: `during/before` and, where the fault was removed, `after/before`. A
//! run whose fault lasts the whole run has no `before` and is compared with the baselines of its sweep:
//! `during/baseline`. The run is the replicate: however many operations it contains, it gives one difference and one
//! ratio. Repeats are pooled, ratios as geometric means. Intervals are 95 % ones:
//!
//! - *between-run*, for two or more repeats: t intervals of the mean of the runs' differences, and of the mean
//!   logarithm of their ratios ([`stats::intervals::student`]). Against two or more baselines, Welch's interval
//!   ([`stats::intervals::welch`]) includes the variation of the baselines. In a sweep whose parts were made on several
//!   machines, each repeat is compared with its own baselines, and the t interval is that of these ratios. In
//!   simulations with three or more runs, such intervals contain the truth as often as they claim, while bootstraps over
//!   so few runs do not.
//! - *within-run*, where there is one run or one baseline: the block bootstrap in time ([`stats::bootstrap`]), which
//!   tells how exactly these runs determine their own numbers, and nothing about the next run. No effect is called
//!   significant because of such an interval.
//!
//! A sweep has many tests, and one in twenty of those without any effect is significant by chance. The p values are
//! therefore corrected by Holm's method ([`stats::intervals::holm`]), separately for each sweep and metric, over the
//! experiments' rows of the main kind. One correction over all metrics would be too strict: a median, a 90th percentile
//! and a mean of service and response time ask the same question about the same operations, and with six hundred tests
//! three repeats (two degrees of freedom) could not reach significance, however large the effect.
//!
//! Runs that should show no effect show how large a ratio is without any reason, the *noise floor*: null faults, and
//! baselines between their thirds (for ratios within a run, of `during` and `after` alike) and against each other (for
//! ratios between runs). The noise floor is the largest ratio among single runs, not an interval: with fewer such runs
//! it is smaller by chance. An effect within it is not called significant, whatever its p value: repeats can make a
//! small difference certain, but not that the fault caused it. Nor is a change of up to 1 %, or of throughput by up to
//! two operations a run, which results from where a phase happens to end.

mod notes;
mod rows;
mod tail;

pub use super::comparison::{Compared, IntervalKind};
pub use notes::notes;
pub use rows::{DeltaRow, Effect, by_label, by_repeats, by_run, frame_by_label, frame_by_run, group_count};
pub use tail::{is_at_least, is_supported};

/// The compared metrics: columns of the summary, and `not_ok_share`, the share of due operations that were not
/// acknowledged.
pub const METRICS: [&str; 14] = [
    "ops_per_s",
    "response_mean_ms",
    "response_p50_ms",
    "response_p90_ms",
    "response_p95_ms",
    "response_p99_ms",
    "response_p99_9_ms",
    "service_mean_ms",
    "service_p50_ms",
    "service_p90_ms",
    "service_p95_ms",
    "service_p99_ms",
    "service_p99_9_ms",
    NOT_OK_SHARE,
];

/// The one of [`METRICS`] that is a share and is compared by difference.
pub const NOT_OK_SHARE: &str = "not_ok_share";
