//! Words how the cluster failed without the fault.

use super::numbers;
use crate::claims::reference::FailingReference;
use crate::observe::Unit;

/// Returns a clause such as `even without the fault, the cluster answered only 110 of 200 puts a second`.
pub(crate) fn clause(reference: &FailingReference, fault_noun: &str, request: &str) -> String {
    let missed = reference.rate.map(|rate| format!("the cluster answered only {rate} {request}s a second"));
    let failed = reference
        .failures
        .as_ref()
        .map(|failures| format!("{} of {request}s failed", numbers::value(Unit::Share, failures.value)));
    let problems: Vec<_> = missed.into_iter().chain(failed).collect();
    format!("even without the {fault_noun}, {}", problems.join(", and "))
}

/// Adds what follows from it.
pub(super) fn with_consequence(reference: &FailingReference, fault_noun: &str, request: &str) -> String {
    format!("{}, so the {fault_noun}'s own effect is unknown", clause(reference, fault_noun, request))
}
