//! Running counts of a run, for the progress display and for the manifest's facts about the load generator. The
//! analysis reads the tables only.

use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use recorder_system::lock;
use run_folder::Operation;
use run_folder::manifest::Generator;
use run_folder::operation::Outcome;
use run_folder::phases::counts_for_throughput;

/// Upper limit of the histograms of latencies, in microseconds. It stands for a failed operation.
const LATENCY_US_MAX: u64 = 600_000_000;

/// Time limit for the first answer.
const ANSWER_NS: i64 = 500_000_000;

/// Running counts from the written rows, and measurements of the load generator.
#[derive(Debug, Default)]
pub struct Live {
    rows: Mutex<State>,
    /// Has its own lock, so that no operation waits while a batch of rows is counted.
    generator: Mutex<GeneratorState>,
    /// The end of the run's duration, after which responses add nothing to its throughput.
    end_ns: Option<i64>,
}

/// Measurements of the generator that are not in any row.
#[derive(Debug)]
struct GeneratorState {
    /// Start minus intended start after the warm-up, in nanoseconds, of operations that only the generator delayed.
    own_lag_ns: Histogram<u64>,
    busy_percent: Option<f64>,
}

#[derive(Debug)]
struct State {
    counts: Counts,
    /// Times at which the first operation was due and the first one was acknowledged, warm-up included.
    first_due_ns: i64,
    first_ok_ns: i64,
    /// Response times since the last call of [`Live::recent`], in microseconds.
    recent_us: Histogram<u64>,
    recent_ok: u64,
    looked_at: Instant,
    /// Start minus intended start of all operations after the warm-up, in nanoseconds.
    lag_ns: Histogram<u64>,
    recent_lag_max_ns: u64,
}

/// Returns an empty histogram for values up to `max`, with three significant digits.
fn histogram(max: u64) -> Histogram<u64> {
    Histogram::new_with_max(max, 3).expect("3 digits and this maximum are valid")
}

impl Default for GeneratorState {
    fn default() -> Self {
        Self { own_lag_ns: histogram(LATENCY_US_MAX * 1000), busy_percent: None }
    }
}

impl Default for State {
    fn default() -> Self {
        Self {
            counts: Counts::default(),
            first_due_ns: i64::MAX,
            first_ok_ns: i64::MAX,
            recent_us: histogram(LATENCY_US_MAX),
            recent_ok: 0,
            looked_at: Instant::now(),
            lag_ns: histogram(LATENCY_US_MAX * 1000),
            recent_lag_max_ns: 0,
        }
    }
}

/// Totals since time 0.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    /// Operations that were acknowledged.
    pub ok: u64,
    /// Acknowledgements that count for throughput.
    pub responses: u64,
    /// Operations without an acknowledgement.
    pub not_ok: u64,
    /// All operations, those of the warm-up included.
    pub all: u64,
    /// Whether any row, of any kind and time, lacks an acknowledgement.
    pub has_unacknowledged: bool,
}

/// Counts since the last call of [`Live::recent`].
#[derive(Debug, Clone, Copy, Default)]
pub struct Recent {
    /// Time since that call.
    pub over: Duration,
    /// Acknowledged operations.
    pub ok: u64,
    /// 99th percentile of the response times in milliseconds, if any operation ended. It is infinite among failures.
    pub p99_ms: Option<f64>,
}

impl Live {
    pub(crate) fn new(end_ns: Option<i64>) -> Self {
        Self { end_ns, ..Self::default() }
    }

    /// Adds rows to the counts, those of the mix alone: an answer to a renewed lease says little about the others.
    pub(crate) fn take_in(&self, operations: &[Operation]) {
        let mut state = self.state();
        state.counts.has_unacknowledged |= operations.iter().any(|operation| operation.outcome != Outcome::Ok);
        for operation in operations.iter().filter(|operation| operation.kind.is_of_mix()) {
            let measured = operation.intended_ns >= 0;
            state.counts.all += 1;
            state.first_due_ns = state.first_due_ns.min(operation.intended_ns);
            if operation.outcome == Outcome::Ok {
                state.recent_ok += 1;
                state.first_ok_ns = state.first_ok_ns.min(operation.end_ns);
                let response_us = (operation.end_ns - operation.intended_ns).max(0).unsigned_abs() / 1000;
                state.recent_us.saturating_record(response_us);
                state.counts.ok += u64::from(measured);
                state.counts.responses +=
                    u64::from(counts_for_throughput(operation.end_ns, self.end_ns.unwrap_or(i64::MAX)));
            } else {
                state.recent_us.saturating_record(LATENCY_US_MAX);
                state.counts.not_ok += u64::from(measured);
            }
            if let Some(start_ns) = operation.start_ns {
                let lag_ns = (start_ns - operation.intended_ns).max(0).unsigned_abs();
                state.recent_lag_max_ns = state.recent_lag_max_ns.max(lag_ns);
                if measured {
                    state.lag_ns.saturating_record(lag_ns);
                }
            }
        }
    }

    /// Returns the totals since time 0.
    pub fn counts(&self) -> Counts {
        self.state().counts
    }

    /// Whether operations were due well before this time, and none was acknowledged by then.
    pub(crate) fn is_silent_until(&self, time_ns: i64) -> bool {
        let state = self.state();
        state.first_due_ns.saturating_add(ANSWER_NS) < time_ns && state.first_ok_ns >= time_ns
    }

    /// Returns the counts since the last call. For a single caller, the progress display.
    pub fn recent(&self) -> Recent {
        let mut state = self.state();
        let p99_ms = (!state.recent_us.is_empty()).then(|| match state.recent_us.value_at_quantile(0.99) {
            LATENCY_US_MAX.. => f64::INFINITY,
            p99_us => p99_us as f64 / 1000.0,
        });
        state.recent_us.reset();
        let over = std::mem::replace(&mut state.looked_at, Instant::now()).elapsed();
        Recent { over, ok: std::mem::take(&mut state.recent_ok), p99_ms }
    }

    /// Returns the longest lag since the last call, in microseconds. For a single caller, the sampler.
    pub(crate) fn recent_lag_max_us(&self) -> f64 {
        std::mem::take(&mut self.state().recent_lag_max_ns) as f64 / 1000.0
    }

    /// Returns what is measured here of the generator, after the warm-up.
    pub fn generator(&self) -> Generator {
        let (state, own) = (self.state(), lock(&self.generator));
        let us = |lag_ns: u64| lag_ns as f64 / 1000.0;
        let own_p99_ns = (!own.own_lag_ns.is_empty()).then(|| own.own_lag_ns.value_at_quantile(0.99));
        Generator {
            lag_p50_us: us(state.lag_ns.value_at_quantile(0.5)),
            lag_p99_us: us(state.lag_ns.value_at_quantile(0.99)),
            lag_max_us: us(state.lag_ns.max()),
            own_lag_p99_us: own_p99_ns.map(us),
            busy_percent: own.busy_percent,
            ..Generator::default()
        }
    }

    /// Adds the lag of an operation that only the generator delayed.
    pub(crate) fn note_own_lag(&self, lag_ns: i64) {
        lock(&self.generator).own_lag_ns.saturating_record(lag_ns.max(0).unsigned_abs());
    }

    /// Stores the share of time in which the clients' threads ran or waited for a CPU, in percent.
    pub(crate) fn set_busy_percent(&self, percent: Option<f64>) {
        lock(&self.generator).busy_percent = percent;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.rows)
    }
}
