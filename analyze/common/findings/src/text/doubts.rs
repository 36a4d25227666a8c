//! Says why findings are uncertain, and what would settle them.

use std::collections::BTreeSet;

use super::numbers::counted;
use super::{enumerate, join};
use crate::compare::{Answer, Doubt, Finding};
use crate::observe::{Measure, Quantity};

/// Larger estimates rest on a difference close to zero, so they are no advice. The column `more_repeats` has them.
const ADVISED_REPEATS_MAX: u32 = 20;

/// Returns the doubt of a finding and the repeats that it needs, if other findings are likely to have the same doubt.
pub(super) fn shared_doubt(finding: &Finding) -> Option<(Doubt, Option<u32>)> {
    use Doubt::{Incomplete, RunsVary, TooFewOperations, TooFewRuns, WithinNoise};
    let Answer::CannotTell { doubt, more_repeats } = finding.answer else { return None };
    let is_shared =
        doubt.is_bad_evidence() || matches!(doubt, Incomplete | RunsVary | TooFewOperations | TooFewRuns | WithinNoise);
    (is_shared && finding.level.is_some() && !is_plain_count(finding)).then_some((doubt, more_repeats))
}

/// Whether no request failed and there is no reference, so that there is no change to be uncertain about.
pub(super) fn is_plain_count(finding: &Finding) -> bool {
    finding.quantity.is_failed_share() && finding.reference.is_none() && finding.severity() == 0.0
}

/// Gives each reason of uncertain findings once, and the fewest repeats that may settle one of them.
pub(super) fn doubts(findings: &[&Finding]) -> String {
    let reasons = shared_reasons(findings, Doubt::as_str);
    match shared_advice(findings) {
        Some(advice) => format!("{reasons}; {advice}"),
        None => reasons,
    }
}

fn shared_reasons(findings: &[&Finding], describe: fn(Doubt) -> &'static str) -> String {
    let reasons: BTreeSet<_> = findings.iter().filter_map(|finding| Some(describe(shared_doubt(finding)?.0))).collect();
    reasons.into_iter().collect::<Vec<_>>().join(", or ")
}

fn shared_advice(findings: &[&Finding]) -> Option<String> {
    let repeats: Vec<_> = findings.iter().filter_map(|finding| Some(shared_doubt(finding)?.1)).collect();
    let fewest = *repeats.iter().flatten().min()?;
    let settles_all = repeats.iter().all(|more| *more == Some(fewest));
    Some(advice(fewest, if settles_all { "it" } else { "part of it" }))
}

fn advice(repeats: u32, settled: &str) -> String {
    if repeats > ADVISED_REPEATS_MAX {
        return "a few more repeats are unlikely to settle it".to_owned();
    }
    format!("{} may settle {settled}", counted(repeats, "more repeat"))
}

/// Says in a few words why a finding is uncertain, and what would settle it.
pub(super) fn doubt(finding: &Finding) -> String {
    let Answer::CannotTell { doubt, more_repeats } = finding.answer else { return String::new() };
    match (specific_reason(finding), more_repeats) {
        (Some(reason), _) => reason.to_owned(),
        (None, Some(repeats)) => format!("{}; {}", doubt.as_str(), advice(repeats, "it")),
        (None, None) if doubt == Doubt::NotMeasured => with_reason("not measured in every run", finding),
        (None, None) => doubt.as_str().to_owned(),
    }
}

/// Adds why a quantity was not measured.
pub(super) fn with_reason(text: &str, finding: &Finding) -> String {
    finding.why_unmeasured.map_or(text.to_owned(), |reason| format!("{text}: {reason}"))
}

/// Says why a finding is uncertain, and what would settle it, beginning with "because".
pub(super) fn uncertain_because(finding: &Finding) -> String {
    let Answer::CannotTell { doubt, more_repeats } = finding.answer else { return String::new() };
    let reason = specific_reason(finding).unwrap_or(reason_clause(doubt));
    let advice = more_repeats.map(|repeats| format!("; {}", advice(repeats, "it"))).unwrap_or_default();
    format!("because {reason}{advice}")
}

/// Qualifies measured numbers that may be harm. The first gives the reason.
pub(super) fn doubtful_change(findings: &[&Finding]) -> String {
    let names: Vec<_> = findings.iter().map(|finding| finding.quantity.noun()).collect();
    let change = format!("the change in {}", enumerate(&names, names.len()));
    match findings[0].answer {
        Answer::CannotTell { doubt: doubt @ Doubt::SmallShift, .. } => doubt.as_str().to_owned(),
        Answer::CannotTell { doubt: Doubt::FailedBefore, .. } => {
            "the fault is not to blame: the clients that failed were \
            failing just as often before it, and their last timeouts count towards its time"
                .to_owned()
        }
        _ if findings.iter().all(|finding| finding.is_probable()) => {
            format!("{change} is probably real, but not certain, {}", uncertain_because(findings[0]))
        }
        _ => format!("{change} is not certain, {}", uncertain_because(findings[0])),
    }
}

/// Returns a reason that says more than the finding's [`Doubt`] alone.
fn specific_reason(finding: &Finding) -> Option<&'static str> {
    let Answer::CannotTell { doubt, more_repeats } = finding.answer else { return None };
    match (doubt, more_repeats) {
        (Doubt::LowerBound, _) if matches!(finding.quantity.measure, Measure::Recovery | Measure::CatchUp) => {
            Some("the recording ended too soon after the fault")
        }
        (Doubt::RunsVary | Doubt::TooFewRuns, None) => Some("the difference is borderline"),
        (Doubt::ShortStall, None) => Some("stalls this short also occur on healthy machines"),
        _ => None,
    }
}

/// Returns a doubt in a form that can follow "because".
pub(super) fn reason_clause(doubt: Doubt) -> &'static str {
    match doubt {
        Doubt::NotMeasured => "it was not measured in every run",
        Doubt::NoReference => "there is nothing to compare with",
        Doubt::TooFewOperations => "there are too few operations",
        Doubt::TooFewFailures => "there are too few failures",
        Doubt::TooFewRuns => "there are too few runs",
        _ => doubt.as_str(),
    }
}

/// Returns the clause that qualifies an absence of harm. `noun` is `change` or `difference`.
pub(super) fn not_ruled_out(noun: &str, quantities: &BTreeSet<Quantity>) -> String {
    let names: Vec<_> = quantities.iter().copied().map(Quantity::noun).collect();
    format!("there is not enough data to rule out a {noun} in {}", join(&names, 3, "or"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advises_only_a_practical_number_of_repeats() {
        assert_eq!(advice(1, "it"), "1 more repeat may settle it");
        assert_eq!(advice(195, "it"), "a few more repeats are unlikely to settle it");
    }
}
