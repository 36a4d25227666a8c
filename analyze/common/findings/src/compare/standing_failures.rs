//! Keeps failures that were there before a fault from counting as its harm.

use crate::compare::split::GroupFindings;
use crate::compare::{Answer, Doubt, Finding, Level};
use crate::observe::Quantity;
use crate::observe::flow::KEPT_SHARE_MIN;

/// A member that always times out has a deadline's worth of requests in flight when the fault starts. They move from
/// `before` to `during`, so the total looks worse although no group fails more often.
pub(crate) fn withdraw_harm(findings: &mut [Finding], groups: &[GroupFindings]) {
    for finding in findings.iter_mut().filter(|finding| finding.is_harm()) {
        let is_among_failures = finding.level.as_ref().is_some_and(Level::is_lower_bound);
        let failures = match finding.quantity.in_reference() {
            Quantity::FAILED => finding.quantity,
            Quantity::MEDIAN | Quantity::P90 | Quantity::P99 if is_among_failures => {
                Quantity::FAILED.with_period(finding.quantity.period)
            }
            Quantity::FELL_BEHIND if was_as_far_behind(finding) => Quantity::FAILED,
            _ => continue,
        };
        let mut shares =
            groups.iter().filter_map(|group| group.get(failures)).filter(|share| share.severity() > 0.0).peekable();
        if shares.peek().is_some()
            && shares.all(|share| share.reference.as_ref().is_some_and(|before| share.severity() <= before.value))
        {
            finding.answer = Answer::cannot_tell(Doubt::FailedBefore);
        }
    }
}

fn was_as_far_behind(finding: &Finding) -> bool {
    let [during, before] = [&finding.level, &finding.reference].map(|level| level.as_ref()?.lost_rate());
    during.zip(before).is_some_and(|((during, _), (before, _))| during.ops_per_s >= KEPT_SHARE_MIN * before.ops_per_s)
}
