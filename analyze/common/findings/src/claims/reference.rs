//! Decides whether the cluster already failed without the fault, so that nothing can be concluded about the fault.

use crate::compare::{Finding, Level};
use crate::observe::{Observation, Observations, Quantity, Rate};

/// How a reference missed its rate or had failures. At least one part is present.
#[derive(Debug)]
pub(crate) struct FailingReference {
    /// Over the references that lost throughput.
    pub(crate) rate: Option<Rate>,
    pub(crate) failures: Option<Level>,
}

impl FailingReference {
    /// Examines what the findings of a fault were compared with.
    pub(crate) fn find<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> Option<Self> {
        let mut rates = Vec::new();
        let mut failures = Vec::new();
        for finding in findings.into_iter().filter(|finding| !finding.compares_variants) {
            let references = finding.reference.iter().flat_map(|reference| &reference.observations);
            match finding.quantity {
                Quantity::ACHIEVED_RATE => rates.extend(references.filter_map(|reference| reference.rate)),
                Quantity::FAILED => failures.extend(references.cloned()),
                _ => {}
            }
        }
        Self::new(rates, failures)
    }

    /// Examines a single time without a fault.
    pub(crate) fn from_observations(reference: &Observations) -> Option<Self> {
        let rate = reference.get(Quantity::ACHIEVED_RATE).and_then(|achieved| achieved.rate);
        Self::new(rate.into_iter().collect(), reference.get(Quantity::FAILED).cloned().into_iter().collect())
    }

    fn new(mut rates: Vec<Rate>, failed_shares: Vec<Observation>) -> Option<Self> {
        rates.retain(|rate| rate.is_lost);
        let rate = Rate::pool(&rates);
        let failures = Level::new(Quantity::FAILED, failed_shares).filter(|failures| failures.events() > 0);
        (rate.is_some() || failures.is_some()).then_some(Self { rate, failures })
    }
}
