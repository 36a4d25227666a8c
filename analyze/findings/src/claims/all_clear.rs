//! The condition for saying that no harm was found.

use crate::judge::{Assessment, Finding};
use crate::observe::{MARGIN, Quantity};

/// Whether requests were compared with a time without the fault, and nothing points to harm, in any stretch.
pub fn is_all_clear(assessment: &Assessment) -> bool {
    holds(&assessment.findings.iter().collect::<Vec<_>>(), assessment)
}

/// As [`is_all_clear`], for some of the findings.
pub(super) fn holds(findings: &[&Finding], assessment: &Assessment) -> bool {
    let stretches = assessment.stretches.iter().flat_map(|stretch| &stretch.findings);
    is_compared(findings.iter().copied()) && !findings.iter().copied().chain(stretches).any(points_to_harm)
}

pub(super) fn is_compared<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> bool {
    findings.into_iter().any(|finding| finding.quantity == Quantity::Median && finding.ratio.is_some())
}

/// Whether a finding stands against an all-clear.
pub(super) fn points_to_harm(finding: &Finding) -> bool {
    let has_failures = matches!(finding.quantity, Quantity::Failed | Quantity::FailedAfter) && finding.severity() > 0.0;
    // Without an interval, nothing shows that this is chance. Healthy tails differ more, and are suspect from x2 on.
    let is_unexplained =
        matches!(finding.quantity, Quantity::Median | Quantity::Throughput | Quantity::PinnedThroughput)
            && finding.ratio.is_some_and(|ratio| ratio.interval.is_none())
            && finding.severity() > MARGIN;
    finding.may_be_harm() || has_failures || is_unexplained
}
