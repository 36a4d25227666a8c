//! Decides which findings are worth showing, and which only repeat another.

use std::collections::BTreeSet;

use crate::compare::{Answer, Finding, Level};
use crate::observe::{Measure, Moment, Period, Quantity, Subject};

/// Whether a finding gets a line. Those about rare events get one only if there is something to report.
pub(crate) fn is_listed(finding: &Finding) -> bool {
    let is_routine = finding.quantity.is_routine();
    let is_better = matches!(finding.answer, Answer::Better(_)) && finding.quantity.measure != Measure::Median;
    is_routine || is_better || finding.is_suspect() || matches!(finding.answer, Answer::Worse(_) | Answer::FellShort)
}

/// Whether a line would only repeat the headline or another line.
pub(crate) fn is_redundant(finding: &Finding, findings: &[Finding]) -> bool {
    let worse = findings.iter().take_while(|other| other.is_harm() && other.quantity != finding.quantity);
    let alike: Vec<_> = worse.filter(|other| other.quantity.is_app() == finding.quantity.is_app()).collect();
    match finding.quantity.measure {
        _ if finding.compares_variants => false,
        // Each stretch has a line.
        _ if finding.quantity.period == Period::Stretch => true,
        Measure::FellBehind => !alike.is_empty(),
        Measure::Slowest => is_implied(finding, &alike),
        _ => finding.level.as_ref().is_some_and(Level::has_failed_early),
    }
}

/// Returns the harms that do not merely repeat a worse one.
pub(crate) fn distinct_harms<'a>(findings: &[&'a Finding]) -> Vec<&'a Finding> {
    distinct(findings, Finding::is_harm)
}

/// The same for another definition of harm.
pub(super) fn distinct<'a>(findings: &[&'a Finding], is_harm: impl Fn(&Finding) -> bool) -> Vec<&'a Finding> {
    let mut harms = Vec::new();
    for &finding in findings.iter().filter(|finding| is_harm(finding)) {
        if !is_implied(finding, &harms) && !is_part_of_recovery(finding, findings) {
            harms.push(finding);
        }
    }
    harms
}

/// Returns one quantity for all those whose harm a summary counts as one kind.
pub(crate) fn harm_kind(quantity: Quantity) -> Quantity {
    let measure = match quantity.measure {
        _ if quantity.subject == Subject::Watches && !quantity.is_incident() => Measure::WatchLate,
        Measure::LongestGap => Measure::LongestGap,
        Measure::Median | Measure::Slowest if quantity.period == Period::After => Measure::Recovery,
        Measure::P90 | Measure::Median | Measure::Slowest if quantity.is_app() => Measure::P99,
        _ => return quantity,
    };
    Quantity::new(measure).with_subject(quantity.subject)
}

/// Whether a finding says nothing new, such as the timeout of failed requests, or the slowest of many slow ones.
pub(crate) fn is_implied(finding: &Finding, harms: &[&Finding]) -> bool {
    let Some(level) = &finding.level else { return false };
    let repetitions = [
        (Quantity::MEMBER_NOT_RECOVERED, Quantity::CATCH_UP),
        (Quantity::CLIENTS_NOT_RECOVERED, Quantity::RECOVERY),
        (Quantity::WATCH_LATE, Quantity::WATCH_DELAY),
    ];
    // It gets a separate sentence.
    if matches!(finding.quantity, Quantity::ACHIEVED_RATE | Quantity::FELL_BEHIND) {
        return !harms.is_empty();
    }
    if harms.iter().any(|harm| {
        repetitions.contains(&(harm.quantity, finding.quantity))
            || (finding.quantity.is_watch_percentile()
                && [Quantity::WATCH_LATE, Quantity::MEDIAN.with_subject(Subject::Watches)].contains(&harm.quantity))
            || harm.split.as_ref().is_some_and(|split| split.covers(finding.quantity))
    }) {
        return true;
    }
    let mut others = harms.iter().filter(|harm| harm.quantity.is_about_requests() && is_late(harm) == is_late(finding));
    let is_slowest = finding.quantity.measure == Measure::Slowest;
    others.any(|harm| {
        if harm.quantity.is_failed_share() {
            (is_slowest || finding.quantity.quantile().is_some()) && level.is_lower_bound()
        } else {
            is_slowest
                && harm.quantity.unit() == finding.quantity.unit()
                && harm.level.as_ref().is_some_and(|other| 3.0 * other.value > level.value)
        }
    })
}

/// Whether a latency after the fault is explained by a slow recovery, and so would wrongly look lasting.
pub(crate) fn is_part_of_recovery(finding: &Finding, findings: &[&Finding]) -> bool {
    let quantity = finding.quantity;
    let mut recoveries = findings.iter().filter(|other| other.is_harm() && other.quantity.measure == Measure::Recovery);
    quantity.is_repeated_after_fault()
        && quantity.measure == Measure::Median
        && recoveries.any(|recovery| recovery.level.as_ref().is_some_and(|level| !level.is_lower_bound()))
}

/// Whether a harm began only when the fault had ended.
pub(crate) fn is_late(finding: &Finding) -> bool {
    finding.quantity.period == Period::After
        || finding.level.as_ref().map(Level::moments).is_some_and(|moments| moments.first() > Some(&Moment::During))
}

/// Returns the listed quantities of which the runs do not tell whether they changed.
pub(crate) fn undecided<'a>(findings: impl Iterator<Item = &'a Finding>) -> BTreeSet<Quantity> {
    let open = findings.filter(|finding| is_listed(finding) && matches!(finding.answer, Answer::CannotTell { .. }));
    open.map(|finding| finding.quantity).collect()
}
