//! Counts an application's requests, and keeps their latencies.

use run_folder::AppRow;
use run_folder::app::AppOutcome;
use run_folder::spec::AppSpec;
use stats::ranked::{Ranked, Values};

use crate::observe::ResponseTimes;
use crate::observe::failures::Reasons;

const REASON_CHARS_MAX: usize = 80;

/// Probes, and operations that programs reported.
#[derive(Debug, Clone, Default)]
pub struct Requests {
    /// All that were due.
    pub count: u64,
    /// Those for which [`is_failed`] holds.
    pub failed: u64,
    /// Those of the failed ones that succeeded, but too late.
    pub too_slow: u64,
    /// Those whose outcome is unknown, because the run was stopped.
    pub interrupted: u64,
    /// Latencies of those that succeeded, in time or not.
    ok_ns: Ranked,
    /// How long the others waited.
    failed_ns: Ranked,
    /// The application's deadline; 0 unless a request failed.
    deadline_ns: i64,
    pub(super) reasons: Reasons,
}

impl Requests {
    /// Adds other requests.
    pub fn add(&mut self, other: &Self) {
        self.count += other.count;
        self.failed += other.failed;
        self.too_slow += other.too_slow;
        self.interrupted += other.interrupted;
        self.ok_ns.add(&other.ok_ns);
        self.failed_ns.add(&other.failed_ns);
        self.deadline_ns = self.deadline_ns.max(other.deadline_ns);
        for (reason, count) in &other.reasons {
            *self.reasons.entry(reason.clone()).or_default() += count;
        }
    }

    /// Returns the response times of all requests. A program may wait for longer than the deadline of probes.
    pub fn response_times(&self) -> ResponseTimes {
        let deadline_ns = self.failed_ns.max().unwrap_or(0).max(self.deadline_ns);
        ResponseTimes::new(&self.ok_ns, &self.failed_ns, deadline_ns as f64 / 1e6)
    }

    /// Returns the share that failed or was too slow; `None` without requests. It is a lower bound if some were
    /// interrupted.
    pub fn failed_share(&self) -> Option<f64> {
        (self.count > 0).then(|| self.failed as f64 / self.count as f64)
    }

    /// Returns how many succeeded, in time or not.
    pub fn ok(&self) -> u64 {
        self.ok_ns.len() as u64
    }
}

/// Whether a request did not succeed, or took longer than the application's `too-slow`. An interrupted one is unknown.
pub fn is_failed(spec: &AppSpec, row: &AppRow) -> bool {
    match row.outcome {
        Some(AppOutcome::Ok) => latency_ns(row) > spec.too_slow.ns(),
        Some(AppOutcome::Failed | AppOutcome::TimedOut | AppOutcome::Unsent) => true,
        Some(AppOutcome::Interrupted) | None => false,
    }
}

fn reason(spec: &AppSpec, row: &AppRow) -> String {
    match (row.outcome, &row.detail) {
        (Some(AppOutcome::Ok), _) => format!("slower than {}", spec.too_slow),
        (Some(AppOutcome::TimedOut), _) => "timeout".to_owned(),
        (Some(AppOutcome::Unsent), _) => "too many outstanding requests".to_owned(),
        (_, None) => "unclassified error".to_owned(),
        (_, Some(detail)) => {
            let ellipsis = detail.chars().nth(REASON_CHARS_MAX).map(|_| '…');
            String::from_iter(detail.chars().take(REASON_CHARS_MAX).chain(ellipsis)).replace(char::is_control, " ")
        }
    }
}

fn latency_ns(row: &AppRow) -> i64 {
    row.end_ns.saturating_sub(row.intended_ns)
}

/// [`Requests`] whose latencies are not sorted yet.
#[derive(Default)]
pub(super) struct RequestCounter {
    requests: Requests,
    ok_ns: Values,
    failed_ns: Values,
}

impl RequestCounter {
    pub(super) fn add(&mut self, spec: &AppSpec, row: &AppRow) {
        let requests = &mut self.requests;
        let has_failed = is_failed(spec, row);
        requests.count += 1;
        requests.failed += u64::from(has_failed);
        if row.outcome == Some(AppOutcome::Ok) {
            requests.too_slow += u64::from(has_failed);
            self.ok_ns.push(latency_ns(row));
        } else {
            requests.interrupted += u64::from(!has_failed);
            self.failed_ns.push(latency_ns(row));
        }
        if has_failed {
            requests.deadline_ns = spec.deadline.ns();
            *requests.reasons.entry(reason(spec, row)).or_default() += 1;
        }
    }

    pub(super) fn finish(self) -> Requests {
        Requests { ok_ns: Ranked::new(self.ok_ns), failed_ns: Ranked::new(self.failed_ns), ..self.requests }
    }
}
