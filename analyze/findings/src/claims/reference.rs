//! Decides whether the cluster already failed without the fault, so that nothing can be concluded about the fault.

use crate::judge::{Finding, Level};
use crate::observe::flow::Backlog;
use crate::observe::{Observation, Observations, Quantity};

/// How a reference missed its rate or had failures. At least one part is present.
#[derive(Debug)]
pub(crate) struct FailingReference {
    /// The mean over the references that missed their rate.
    pub(crate) backlog: Option<Backlog>,
    pub(crate) failures: Option<Level>,
}

impl FailingReference {
    /// Examines what the findings of a fault were compared with.
    pub(crate) fn find<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> Option<Self> {
        let mut backlogs = Vec::new();
        let mut failures = Vec::new();
        for finding in findings.into_iter().filter(|finding| !finding.compares_variants) {
            let references = finding.reference.iter().flat_map(|reference| &reference.observations);
            match finding.quantity {
                Quantity::FellBehind => backlogs.extend(references.filter_map(|reference| reference.backlog)),
                Quantity::Failed => failures.extend(references.cloned()),
                _ => {}
            }
        }
        Self::new(backlogs, failures)
    }

    /// Examines a single time without a fault.
    pub(crate) fn from_observations(reference: &Observations) -> Option<Self> {
        let backlog = reference.get(Quantity::FellBehind).and_then(|behind| behind.backlog);
        Self::new(backlog.into_iter().collect(), reference.get(Quantity::Failed).cloned().into_iter().collect())
    }

    fn new(backlogs: Vec<Backlog>, failed_shares: Vec<Observation>) -> Option<Self> {
        let backlog = Backlog::mean(backlogs.into_iter());
        let failures = Level::new(Quantity::Failed, failed_shares).filter(|failures| failures.events() > 0);
        (backlog.is_some() || failures.is_some()).then_some(Self { backlog, failures })
    }
}
