//! The condition for saying that no harm was found.

use super::reference::FailingReference;
use crate::compare::{Assessment, Finding, Level};
use crate::observe::{MARGIN, Quantity};

/// Whether requests were compared with a healthy time without the fault, and nothing points to harm, in any stretch.
pub fn is_all_clear(assessment: &Assessment) -> bool {
    holds(&assessment.findings.iter().collect::<Vec<_>>(), assessment)
}

/// As [`is_all_clear`], for some of the findings.
pub(super) fn holds(findings: &[&Finding], assessment: &Assessment) -> bool {
    let stretches = assessment.stretches.iter().flat_map(|stretch| &stretch.findings);
    is_compared(findings.iter().copied())
        && !assessment.has_uncertain_phases
        && !findings.iter().any(|finding| may_hide_failures(finding))
        && FailingReference::find(findings.iter().copied()).is_none()
        && !stretches.clone().any(Finding::has_bad_evidence)
        && !findings.iter().copied().chain(stretches).any(points_to_harm)
}

fn may_hide_failures(finding: &Finding) -> bool {
    finding.quantity == Quantity::FAILED && finding.level.as_ref().is_some_and(Level::is_lower_bound)
}

/// Whether requests were compared with a reference, and both are good evidence.
pub(super) fn is_compared<'a>(findings: impl IntoIterator<Item = &'a Finding> + Clone) -> bool {
    findings.clone().into_iter().any(|finding| finding.quantity == Quantity::MEDIAN && finding.ratio.is_some())
        && !findings.into_iter().any(Finding::has_bad_evidence)
}

/// Whether a finding stands against an all-clear.
pub(super) fn points_to_harm(finding: &Finding) -> bool {
    let has_failures =
        [Quantity::FAILED, Quantity::FAILED.after()].contains(&finding.quantity) && finding.severity() > 0.0;
    // Without an interval, nothing shows that this is chance. Healthy tails differ more, and are suspect from x2 on.
    let is_unexplained =
        matches!(finding.quantity, Quantity::MEDIAN | Quantity::THROUGHPUT | Quantity::PINNED_THROUGHPUT)
            && finding.ratio.is_some_and(|ratio| ratio.interval.is_none())
            && finding.severity() > MARGIN;
    // Stalls cost throughput, and also widen the interval of a single run.
    let is_single_loss = finding.quantity == Quantity::THROUGHPUT
        && finding.runs == 1
        && finding.ratio.is_some()
        && finding.severity() > MARGIN;
    finding.may_be_harm() || has_failures || is_unexplained || is_single_loss
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compare::{Reference, assess};
    use crate::observe::{Observation, Observations, PhaseLevels};

    fn closed_loop(ops_per_s: f64) -> [Observations; 1] {
        let ops_per_s_interval = Some((ops_per_s / 1.3, ops_per_s * 1.3));
        let levels = PhaseLevels { ops_per_s: Some(ops_per_s), ops_per_s_interval, ..PhaseLevels::default() };
        [Observations::from_phase(&levels, true)]
    }

    #[test]
    fn wide_interval_of_a_single_run_does_not_excuse_lost_throughput() {
        for (ops_per_s, is_possible_harm) in [(750.0, true), (900.0, false), (1400.0, false)] {
            let findings = assess(&closed_loop(ops_per_s), Reference::Paired(&closed_loop(1000.0)), |_| None);
            assert_eq!(findings.iter().any(points_to_harm), is_possible_harm, "{ops_per_s}");
        }
    }

    /// Returns a run whose p99 has an interval that reaches by `factor` to each side.
    fn with_p99(p99_ms: f64, factor: f64, is_closed_loop: bool) -> [Observations; 1] {
        let mut run = Observations::from_phase(&PhaseLevels::default(), is_closed_loop);
        let interval = Some((p99_ms / factor, p99_ms * factor));
        run.set(Quantity::P99, Observation { interval, count: 10_000, ..Observation::new(p99_ms) });
        [run]
    }

    #[test]
    fn assumed_drift_does_not_excuse_a_slower_tail() {
        // Intervals of x1.25 give the ratio x1.37 to each side, or x1.28 without the drift.
        for (factor, is_closed_loop, is_possible_harm) in [(1.25, true, true), (1.25, false, false), (1.4, true, false)]
        {
            let before = with_p99(10.0, factor, is_closed_loop);
            let findings = assess(&with_p99(13.3, factor, is_closed_loop), Reference::Paired(&before), |_| None);
            assert_eq!(findings.iter().any(points_to_harm), is_possible_harm, "{factor} {is_closed_loop}");
        }
    }
}
