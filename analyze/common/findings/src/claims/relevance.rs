//! Decides which findings are worth showing, and which only repeat another.

use std::collections::BTreeSet;

use crate::compare::{Answer, Finding, Level};
use crate::observe::{Period, Quantity};

/// Whether a finding gets a line. Those about rare events get one only if there is something to report.
pub(crate) fn is_listed(finding: &Finding) -> bool {
    use Quantity::*;
    let is_routine = matches!(
        finding.quantity,
        WrongAnswers
            | AppOverlap
            | AppExits
            | AppInactive
            | AppFailovers
            | AppEvents
            | AppFailed
            | AppP99
            | AppP90
            | AppThroughput
            | AppRecovery
            | AppMedian
            | LockLost
            | LeasesLost
            | Failed
            | P99
            | P90
            | Median
            | Throughput
            | GroupMedian
            | PinnedThroughput
            | MemberAway
            | WatchLate
            | WatchDelay
            | Cpu
            | CpuPerRequest
            | PeakMemory
            | Alerts
            | StaleReads
            | LeaderChanges
            | Recovery
            | Fsync
    );
    let is_better = matches!(finding.answer, Answer::Better(_)) && finding.quantity.measure() != Median;
    is_routine || is_better || finding.is_suspect() || matches!(finding.answer, Answer::Worse(_) | Answer::FellShort)
}

/// Whether a line would only repeat the headline or another line.
pub(crate) fn is_redundant(finding: &Finding, findings: &[Finding]) -> bool {
    let worse = findings.iter().take_while(|other| other.is_harm() && other.quantity != finding.quantity);
    let alike: Vec<_> = worse.filter(|other| other.quantity.is_app() == finding.quantity.is_app()).collect();
    match finding.quantity.measure() {
        _ if finding.compares_variants => false,
        // Each stretch has a line.
        _ if finding.quantity.is_of_stretch() => true,
        Quantity::FellBehind => !alike.is_empty(),
        Quantity::Slowest => is_implied(finding, &alike),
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
    use Quantity::*;
    match quantity {
        GapDuring => LongestGap,
        AppGapDuring => AppLongestGap,
        MedianAfter | SlowestAfter => Recovery,
        AppMedianAfter | AppSlowestAfter => AppRecovery,
        AppP90 | AppMedian | AppSlowest => AppP99,
        WatchDelay | WatchMedian | WatchP99 | WatchP90 => WatchLate,
        other => other,
    }
}

/// Whether a finding says nothing new, such as the timeout of failed requests, or the slowest of many slow ones.
pub(crate) fn is_implied(finding: &Finding, harms: &[&Finding]) -> bool {
    let Some(level) = &finding.level else { return false };
    let repetitions = [
        (Quantity::MemberNotRecovered, Quantity::CatchUp),
        (Quantity::ClientsNotRecovered, Quantity::Recovery),
        (Quantity::WatchLate, Quantity::WatchDelay),
    ];
    // It gets a separate sentence.
    if matches!(finding.quantity, Quantity::AchievedRate | Quantity::FellBehind) {
        return !harms.is_empty();
    }
    if harms.iter().any(|harm| {
        repetitions.contains(&(harm.quantity, finding.quantity))
            || (finding.quantity.is_watch_percentile()
                && matches!(harm.quantity, Quantity::WatchLate | Quantity::WatchMedian))
            || harm.split.as_ref().is_some_and(|split| split.covers(finding.quantity))
    }) {
        return true;
    }
    let mut others = harms.iter().filter(|harm| harm.quantity.is_about_requests() && is_late(harm) == is_late(finding));
    let is_slowest = finding.quantity.measure() == Quantity::Slowest;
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
    let mut recoveries =
        findings.iter().filter(|other| other.is_harm() && other.quantity.measure() == Quantity::Recovery);
    quantity != quantity.during()
        && quantity.measure() == Quantity::Median
        && recoveries.any(|recovery| recovery.level.as_ref().is_some_and(|level| !level.is_lower_bound()))
}

/// Whether a harm began only when the fault had ended.
pub(crate) fn is_late(finding: &Finding) -> bool {
    use Quantity::{CatchUp, ClientsNotRecovered, MemberNotRecovered, Recovery};
    finding.quantity != finding.quantity.during()
        || matches!(finding.quantity.measure(), CatchUp | ClientsNotRecovered | MemberNotRecovered | Recovery)
        || finding.level.as_ref().map(Level::periods).is_some_and(|periods| periods.first() > Some(&Period::During))
}

/// Returns the listed quantities of which the runs do not tell whether they changed.
pub(crate) fn undecided<'a>(findings: impl Iterator<Item = &'a Finding>) -> BTreeSet<Quantity> {
    let open = findings.filter(|finding| is_listed(finding) && matches!(finding.answer, Answer::CannotTell { .. }));
    open.map(|finding| finding.quantity).collect()
}
