//! Withdraws the reassuring answers that rest on a disturbed reference, or on a log with a gap.

use std::sync::Arc;

use super::all_clear::points_to_harm;
use crate::compare::{Answer, Assessment, Doubt, Finding};
use crate::observe::distortion::Distortion;
use crate::observe::{Measure, Quantity};

/// A disturbed reference looks slower than it was, so only harm stands against it. The other answers come from
/// `undisturbed`, which compares the same runs with the undisturbed repeats and seconds of the reference.
pub(crate) fn correct_for_reference(assessment: &mut Assessment, undisturbed: &Assessment, doubt: Doubt) {
    correct(&mut assessment.findings, &undisturbed.findings, doubt);
    for (stretch, undisturbed) in assessment.stretches.iter_mut().zip(&undisturbed.stretches) {
        correct(&mut stretch.findings, &undisturbed.findings, doubt);
    }
    for split in assessment.findings.iter_mut().filter_map(|finding| finding.split.as_mut()) {
        Arc::make_mut(split).others.iter_mut().for_each(|group| correct(&mut group.findings, &[], doubt));
    }
}

fn correct(findings: &mut [Finding], undisturbed: &[Finding], doubt: Doubt) {
    let find = |quantity| undisturbed.iter().find(|found| found.quantity == quantity && found.reference.is_some());
    let has_undisturbed_reference = find(Quantity::MEDIAN).is_some();
    for finding in findings.iter_mut().filter(|finding| !matches!(finding.answer, Answer::Worse(_))) {
        if is_robust_to_stalls(finding.quantity) {
            if !has_undisturbed_reference && matches!(finding.answer, Answer::Unchanged { .. }) {
                finding.withdraw(doubt);
            }
        } else if depends_on_reference(finding) {
            match find(finding.quantity) {
                // A suspicion is no reassurance, and may come from the repeats that were left out.
                settled if finding.is_suspect() && !settled.is_some_and(Finding::is_harm) => {}
                None => finding.withdraw(doubt),
                Some(settled) => {
                    finding.has_sign_of_harm |= settled.quantity.is_ratio() && points_to_harm(settled);
                    finding.settle(settled.answer);
                }
            }
        }
    }
}

/// Whether a quantity is measured against the usual level of the reference, which a few slow seconds do not change.
fn is_robust_to_stalls(quantity: Quantity) -> bool {
    use Measure::{ClientsNotRecovered, Commit, Fsync, OtherLinks, Recovery};
    matches!(quantity.measure, Recovery | ClientsNotRecovered | Fsync | Commit | OtherLinks)
}

/// Whether a faster reference could have given a worse answer.
fn depends_on_reference(finding: &Finding) -> bool {
    let (Some(level), Some(reference)) = (&finding.level, &finding.reference) else { return false };
    match finding.quantity {
        Quantity::ACHIEVED_RATE => level.lost_rate().is_some(),
        quantity if quantity.is_failed_share() => {
            reference.events() > 0 && (level.events() > 0 || finding.answer.is_change())
        }
        quantity if quantity.measure == Measure::Slowest => finding.answer.doubt().is_some(),
        quantity => quantity.is_ratio(),
    }
}

/// The requests that a log lacks may have been slow, or may have failed.
pub(crate) fn correct_for_gaps(assessment: &mut Assessment, runs: &[&Distortion]) {
    for finding in assessment.findings.iter_mut().filter(|finding| finding.level.is_some() && !finding.may_be_harm()) {
        let lacks_reference = finding.answer.doubt() == Some(Doubt::NoReference);
        if !lacks_reference && runs.iter().any(|run| run.may_hide(finding.quantity)) {
            finding.withdraw(Doubt::LogGap);
        }
    }
}
