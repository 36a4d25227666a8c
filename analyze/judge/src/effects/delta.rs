//! The effect of a fault is measured by comparing a run's values during the fault with its values before the fault, or
//! with baselines.
//!
//! A run with a `before` phase is compared with itself: `during/before` and, if the fault was removed, `after/before`.
//! A run whose fault lasts the whole run is compared with the baselines of its sweep: `during/baseline`. The run is the
//! unit of replication: it yields one difference and one ratio, however many operations it contains. The ratios of
//! repeats are pooled as geometric means. There are two kinds of 95 % interval:
//!
//! - *between-run*, for two or more repeats: t intervals for the mean difference and the mean log ratio. With two or
//!   more baselines, Welch's interval includes their variation. If a sweep was recorded on several machines, each
//!   repeat is compared with its own baselines, and the t interval is computed from these ratios. In simulations with
//!   three or more runs, these intervals reach their nominal coverage, while bootstraps over so few runs do not.
//! - *within-run*, for a single run or baseline: a block bootstrap over time. It shows how precisely these runs were
//!   measured, but does not predict the next run. Such an interval never makes an effect significant.
//!
//! A sweep involves many tests, and one in twenty would be significant by chance. The p values are therefore corrected
//! with Holm's method, separately for each sweep and metric, over the selected experiments. Runs outside of sweeps
//! are corrected together if they share a workload and cluster. Only the total of all operations is tested. A single
//! correction over all metrics would be too strict: the metrics describe the same operations, and with six hundred
//! tests, three repeats (two degrees of freedom) could not reach significance.
//!
//! *Normal variation* is the largest ratio among single runs that should show no effect: controls, the thirds of each
//! baseline (for ratios within a run), and baselines compared with each other (for ratios between runs). It is not an
//! interval, and tends to be smaller when there are fewer such runs. An effect within normal variation is never called
//! significant, whatever its p value: repeats can establish a small difference, but not that the fault caused it. The
//! same applies to changes of up to 1 %, and to throughput changes that depend on exactly where a phase ends: two
//! operations per run, and those that a constant delay moves past its end.

mod rows;
mod warnings;

use analyze_measure::per_run::metric::Metric::{self, Latency};
use analyze_measure::per_run::metric::Statistic::{Mean, P50, P90, P95, P99, P99_9};
use analyze_measure::per_run::metric::Time::{Response, ResponseDue, Service};
pub(crate) use rows::without_answers;
pub use rows::{
    DeltaRow, Effect, by_label, by_repeats, by_run, describe_correction, frame_by_label, frame_by_run, group_count,
};
pub use warnings::warnings;

pub use super::comparison::{Compared, IntervalKind};

/// The compared metrics, in the order of their columns.
pub const METRICS: [Metric; 19] = [
    Metric::Throughput,
    Latency(Response, Mean),
    Latency(Response, P50),
    Latency(Response, P90),
    Latency(Response, P95),
    Latency(Response, P99),
    Latency(Response, P99_9),
    Latency(Service, Mean),
    Latency(Service, P50),
    Latency(Service, P90),
    Latency(Service, P95),
    Latency(Service, P99),
    Latency(Service, P99_9),
    Metric::NotOkShare,
    Latency(ResponseDue, P50),
    Latency(ResponseDue, P90),
    Latency(ResponseDue, P95),
    Latency(ResponseDue, P99),
    Latency(ResponseDue, P99_9),
];
