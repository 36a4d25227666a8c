//! Chooses what is said about responses that fell short of the requests.

use crate::compare::Finding;
use crate::observe::Quantity;

/// A smaller share of requests that outlasted the fault gets no sentence.
const AFTER_FAULT_SHARE_MIN: f64 = 0.2;

/// At least one part is present.
#[derive(Debug)]
pub(crate) struct Shortfall<'a> {
    pub(crate) lost_throughput: Option<&'a Finding>,
    pub(crate) fell_behind: Option<&'a Finding>,
    pub(crate) late_responses: Option<LateResponses>,
}

impl<'a> Shortfall<'a> {
    pub(super) fn find(findings: &[&'a Finding]) -> Option<Self> {
        let find = |quantity| findings.iter().copied().find(|finding| finding.quantity == quantity);
        // Without any response, it is an outage.
        let has_responses =
            find(Quantity::ACHIEVED_RATE).and_then(|rate| rate.level.as_ref()).is_none_or(|level| level.value > 0.0);
        let [lost_throughput, fell_behind] = [Quantity::ACHIEVED_RATE, Quantity::FELL_BEHIND]
            .map(|quantity| find(quantity).filter(|finding| finding.is_harm() && has_responses));
        let late_responses = LateResponses::find(findings.iter().copied()).filter(|late| late.is_large);
        (lost_throughput.or(fell_behind).is_some() || late_responses.is_some()).then_some(Self {
            lost_throughput,
            fell_behind,
            late_responses,
        })
    }
}

/// Many requests were answered only because the fault ended, so that their times say little about a longer one.
#[derive(Debug, Clone, Copy)]
pub struct LateResponses {
    /// Their mean share in the runs that had any.
    pub(crate) share: f64,
    /// Whether some run had enough of them for a sentence.
    is_large: bool,
    pub(crate) affected_runs: usize,
    pub(crate) runs: usize,
}

impl LateResponses {
    /// Returns `None` unless some run had many.
    pub fn find<'a>(findings: impl Iterator<Item = &'a Finding>) -> Option<Self> {
        let failures = findings.filter(|finding| finding.quantity == Quantity::FAILED);
        let rates: Vec<_> = failures.flat_map(|finding| &finding.level).flat_map(|level| level.rates()).collect();
        let shares: Vec<_> = rates.iter().map(|rate| rate.after_fault_share).filter(|share| *share > 0.0).collect();
        (!shares.is_empty()).then(|| Self {
            share: stats::intervals::mean(&shares),
            is_large: shares.iter().any(|share| *share >= AFTER_FAULT_SHARE_MIN),
            affected_runs: shares.len(),
            runs: rates.len(),
        })
    }

    /// Returns their share over all repeats.
    pub fn pooled_share(self) -> f64 {
        self.share * self.affected_runs as f64 / self.runs as f64
    }
}
