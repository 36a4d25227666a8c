//! Chooses the statements about an experiment, and their order. The first two are the headline, and the others go into the
//! lines below it.

use std::collections::BTreeSet;

use super::action::{ActionEffect, ActionOutcome};
use super::caveats::{self, Caveat};
use super::groups::WhoWasHurt;
use super::interference::Disturbance;
use super::largest::largest_harm;
use super::measurement::Measurement;
use super::reference::FailingReference;
use super::relevance::{distinct_harms, is_implied, is_part_of_recovery, undecided};
use super::shortfall::Shortfall;
use super::survival::Survival;
use super::{Basis, Evidence, RunContext, all_clear};
use crate::compare::design::group;
use crate::compare::{Answer, Doubt, Finding, Harm, StretchFindings};
use crate::observe::stretches::StretchTime;
use crate::observe::{MARGIN, Quantity};

/// The most statements of a headline.
pub(crate) const STATEMENTS_MAX: usize = 2;
/// The most harms in one sentence.
const HARMS_MAX: usize = 2;

/// One thing that is said about an experiment.
#[derive(Debug)]
pub(crate) enum Statement<'a> {
    FailingReference(FailingReference),
    /// Findings that speak for themselves.
    Findings(Vec<&'a Finding>),
    AppSurvived(Survival<'a>),
    /// Unless it `marks_doubts` itself, a later statement has them.
    Measurement {
        measurement: Measurement<'a>,
        marks_doubts: bool,
    },
    /// The numbers for which the measurement's sentence has no room.
    FurtherNumbers(Measurement<'a>),
    /// The measured numbers that may be harm.
    Doubt(Vec<&'a Finding>),
    /// The pinned clients of one member fared worse than the total shows, in a stretch or in the whole time.
    PinnedClients(&'a Finding, Option<&'a StretchTime>),
    WhoWasHurt(WhoWasHurt<'a>),
    Action(ActionEffect<'a>),
    /// A fault on the leader did harm, and this finding shows that no other member took over.
    LeaderStayed(&'a Finding),
    Outage(&'a Finding),
    Disturbance(Disturbance),
    Shortfall(Shortfall<'a>),
    /// The worst stretch with other faults in force than the measured one.
    OtherStretch(Measurement<'a>),
    /// A possible harm besides the measured numbers.
    Suspect(&'a Finding),
    Caveat(Caveat<'a>),
    /// With what cannot be ruled out, or else the margin within which latency stayed.
    AllClear {
        undecided: BTreeSet<Quantity>,
        margin: Option<f64>,
    },
    BeforeFault(Vec<Finding>),
    /// Some slow requests hold up every client of a closed loop.
    ClosedLoopWaits,
}

/// Returns everything that is said about an experiment, the most important first.
pub(crate) fn statements<'a>(evidence: &'a Evidence<'_>) -> Vec<Statement<'a>> {
    let assessment = evidence.assessment;
    let findings: Vec<&Finding> = assessment.findings.iter().collect();
    let harms = distinct_harms(&findings);
    let largest = largest_harm(&assessment.findings);
    let measurement = Measurement::new(assessment);
    let all_clear = all_clear(evidence, &findings);
    let doubtful = if measurement.shows_harm() || !harms.is_empty() { Vec::new() } else { measurement.doubtful() };

    let (mut statements, later_incidents) = incidents(&findings, &harms);
    let marks_doubts = all_clear.is_none() && doubtful.is_empty();
    let mut action = ActionEffect::find(&assessment.stretches);
    let other_stretch = if action.is_none() { other_stretch(&assessment.stretches, &measurement) } else { None };
    // Whether a remedy helped matters more than the short time in which it acted.
    statements.extend(action.take_if(|action| action.outcome != ActionOutcome::Untested).map(Statement::Action));
    let (first_numbers, further_numbers) = measurement.divide();
    statements.push(Statement::Measurement { measurement: first_numbers, marks_doubts });
    statements.extend(pinned_clients(evidence));
    statements.extend((!doubtful.is_empty()).then_some(Statement::Doubt(doubtful)));
    statements.extend(WhoWasHurt::find(&findings).map(Statement::WhoWasHurt));
    statements.extend(remarks(&findings, &[Quantity::ALERTS]));
    statements.extend(action.map(Statement::Action));
    statements.extend(find(&harms, Quantity::GAP_DURING).map(Statement::Outage));
    statements.extend(find(&harms, Quantity::LONGEST_GAP).map(Statement::Outage));
    let mut disturbance = Disturbance::find(evidence);
    let disturbance_of_requests = disturbance.take_if(|found| found.is_about_requests());
    statements.extend(other_stretch);
    statements.extend(leader_stayed(evidence, &findings, &harms).map(Statement::LeaderStayed));
    let mut further = further_harms(later_incidents, &harms, largest).into_iter();
    statements.extend(further.next());
    statements.extend(disturbance.map(Statement::Disturbance));
    // The rate alone often repeats the failures, so a slow recovery matters more.
    let mut shortfall = Shortfall::find(&findings);
    let backlog = shortfall.take_if(|found| found.fell_behind.is_some() || found.late_responses.is_some());
    statements.extend(backlog.map(Statement::Shortfall));
    statements.extend(further);
    statements.extend(shortfall.map(Statement::Shortfall));
    statements.extend(suspect(&findings, &harms).map(Statement::Suspect));
    // These precede the all-clear, so that it never stands without them.
    statements.extend(caveats::find(evidence, &measurement).into_iter().map(Statement::Caveat));
    statements.extend(before_fault(&findings));
    statements.extend(all_clear);
    statements.extend(remarks(&findings, &[Quantity::STALE_READS, Quantity::SNAPSHOTS]));
    statements.extend(further_numbers.map(Statement::FurtherNumbers));
    let has_slow_group = find(&harms, Quantity::GROUP_MEDIAN).is_some();
    let is_pinned = find(&findings, Quantity::PINNED_THROUGHPUT).is_some();
    if has_slow_group && !is_pinned && find(&findings, Quantity::THROUGHPUT).is_some_and(Finding::is_harm) {
        statements.push(Statement::ClosedLoopWaits);
    }

    if let Some(largest) = largest
        && let Some(position) = statements.iter().position(|statement| statement.states(largest))
    {
        statements[..=position].rotate_right(1);
    }
    // A reason to doubt the harm must not be left to the list.
    if let Some(disturbance) = disturbance_of_requests {
        statements.insert(1, Statement::Disturbance(disturbance));
    }
    if evidence.basis == Basis::Fault
        && let Some(reference) = FailingReference::find(&assessment.findings)
    {
        statements.insert(0, Statement::FailingReference(reference));
    }
    statements
}

impl Statement<'_> {
    /// Whether it is the statement about a harm.
    fn states(&self, harm: &Finding) -> bool {
        match self {
            Self::Findings(findings) => findings.iter().any(|finding| finding.quantity == harm.quantity),
            Self::Measurement { .. } => Measurement::covers(harm.quantity),
            Self::PinnedClients(finding, _) | Self::Outage(finding) => finding.quantity == harm.quantity,
            Self::WhoWasHurt(_) => harm.split.is_some(),
            Self::Shortfall(_) => matches!(harm.quantity, Quantity::ACHIEVED_RATE | Quantity::FELL_BEHIND),
            _ => false,
        }
    }
}

fn find<'a>(findings: &[&'a Finding], quantity: Quantity) -> Option<&'a Finding> {
    findings.iter().copied().find(|finding| finding.quantity == quantity)
}

/// Returns the finding that the leader did not change, if a fault on it harmed requests.
fn leader_stayed<'a>(evidence: &Evidence<'_>, findings: &[&'a Finding], harms: &[&Finding]) -> Option<&'a Finding> {
    let was_leader_hit = !evidence.runs.is_empty() && evidence.runs.iter().all(hits_leader);
    let has_harm = harms.iter().any(|harm| harm.quantity.is_about_requests());
    // A re-election has its own statement.
    let has_election = find(harms, Quantity::REELECTIONS).is_some();
    let changes = find(findings, Quantity::LEADER_CHANGES)?;
    let has_stayed = matches!(changes.answer, Answer::Unchanged { .. });
    (was_leader_hit && has_harm && has_stayed && !has_election).then_some(changes)
}

fn hits_leader(run: &RunContext<'_>) -> bool {
    let spec = &run.manifest.spec;
    !spec.is_control() && spec.has_fault() && run.faults.iter().any(|event| event.role == "leader")
}

/// Whether the slowest member's clients got less than half of an even share of the throughput.
fn is_far_behind(pinned: &Finding, findings: &[&Finding], members: usize) -> bool {
    let total = find(findings, Quantity::THROUGHPUT).and_then(|total| total.level.as_ref());
    pinned.level.as_ref().zip(total).is_none_or(|(own, total)| 2.0 * own.value * (members as f64) < total.value)
}

fn pinned_clients<'a>(evidence: &'a Evidence<'_>) -> Option<Statement<'a>> {
    let assessment = evidence.assessment;
    let stretch = StretchFindings::worst_pinned(&assessment.stretches).map(|(stretch, _)| stretch);
    let findings = &stretch.map_or(&assessment.findings, |stretch| &stretch.findings).iter().collect::<Vec<_>>();
    let pinned = find(findings, Quantity::PINNED_THROUGHPUT)?;
    let is_like_total = find(findings, Quantity::THROUGHPUT)
        .is_some_and(|total| total.is_harm() && pinned.severity() <= MARGIN * total.severity());
    let members = evidence.runs.first().map_or(1, |run| run.manifest.cluster.members.len());
    // Even in a healthy cluster, some member is the slowest.
    let stands_out =
        matches!(evidence.basis, Basis::Fault | Basis::Untimed) || is_far_behind(pinned, findings, members);
    let may_be_hurt = all_clear::points_to_harm(pinned) || (pinned.reference.is_none() && stands_out);
    (pinned.level.is_some() && may_be_hurt && !is_like_total)
        .then(|| Statement::PinnedClients(pinned, stretch.map(|stretch| &stretch.time)))
}

/// Returns what precedes the measurement, and the incidents for which that has no room.
fn incidents<'a>(findings: &[&'a Finding], harms: &[&'a Finding]) -> (Vec<Statement<'a>>, Vec<&'a Finding>) {
    let mut incidents: Vec<_> = harms.iter().copied().filter(|harm| harm.quantity.is_incident()).collect();
    let later = incidents.split_off(incidents.len().min(HARMS_MAX));
    let mut statements = Vec::new();
    if !incidents.is_empty() {
        statements.push(Statement::Findings(incidents));
    }
    statements.extend(Survival::from_findings(findings).map(Statement::AppSurvived));
    (statements, later)
}

/// Returns the harms that no other statement has. After the largest, elections come first, because they often
/// explain the rest.
fn further_harms<'a>(
    incidents: Vec<&'a Finding>,
    harms: &[&'a Finding],
    largest: Option<&Finding>,
) -> Vec<Statement<'a>> {
    const STATED: [Quantity; 6] = [
        Quantity::GROUP_MEDIAN,
        Quantity::PINNED_THROUGHPUT,
        Quantity::LONGEST_GAP,
        Quantity::GAP_DURING,
        Quantity::ACHIEVED_RATE,
        Quantity::FELL_BEHIND,
    ];
    let mut others = harms.to_vec();
    others.retain(|harm| {
        let quantity = harm.quantity;
        !quantity.is_incident() && !Measurement::covers(quantity) && !STATED.contains(&quantity)
    });
    others.sort_by_key(|harm| !matches!(harm.quantity, Quantity::LEADER_CHANGES | Quantity::REELECTIONS));
    others.sort_by_key(|harm| largest.is_none_or(|largest| largest.quantity != harm.quantity));
    [incidents, others].concat().chunks(HARMS_MAX).map(|harms| Statement::Findings(harms.to_vec())).collect()
}

fn other_stretch<'a>(stretches: &'a [StretchFindings], measured: &Measurement<'_>) -> Option<Statement<'a>> {
    let in_force = measured.stretch?.in_force();
    let others = stretches.iter().filter(|stretch| stretch.time.in_force() != in_force);
    // A later stretch with the same faults also has the aftermath of those in between.
    let alike = group(others, |a, b| a.time.in_force() == b.time.in_force());
    let worst = alike.into_iter().map(|stretches| stretches[0]).min_by_key(|stretch| Harm::new(&stretch.findings))?;
    Some(Statement::OtherStretch(Measurement::from_stretch(worst)))
}

/// Returns the worst possible harm outside the measurement, if it is an incident or no harm is certain.
fn suspect<'a>(findings: &[&'a Finding], harms: &[&Finding]) -> Option<&'a Finding> {
    let suspect = findings.iter().find(|finding| {
        finding.is_suspect()
            && !Measurement::covers(finding.quantity)
            && finding.quantity != Quantity::PINNED_THROUGHPUT
            && (finding.quantity.is_incident() || finding.answer.doubt() != Some(Doubt::Disturbed))
            && !is_implied(finding, harms)
            && !is_part_of_recovery(finding, findings)
    })?;
    (harms.is_empty() || suspect.quantity.is_incident()).then_some(suspect)
}

/// An application has its own statement, so this one is about etcd and the recorder's clients.
fn all_clear<'a>(evidence: &Evidence<'_>, findings: &[&Finding]) -> Option<Statement<'a>> {
    let own: Vec<_> = findings.iter().copied().filter(|finding| !finding.quantity.is_app()).collect();
    if !matches!(evidence.basis, Basis::Fault | Basis::Thirds) || !all_clear::holds(&own, evidence.assessment) {
        return None;
    }
    let compared =
        own.iter().copied().filter(|finding| finding.ratio.is_some() || finding.quantity == Quantity::FAILED);
    let margin = match find(&own, Quantity::MEDIAN)?.answer {
        Answer::Unchanged { margin, .. } => Some(margin),
        _ => None,
    };
    Some(Statement::AllClear { undecided: undecided(compared), margin })
}

/// Returns what is no harm of a fault, but must not be missed.
fn remarks<'a>(findings: &[&'a Finding], quantities: &[Quantity]) -> Option<Statement<'a>> {
    let mut remarks: Vec<_> = quantities.iter().filter_map(|&quantity| find(findings, quantity)).collect();
    remarks.retain(|remark| remark.quantity == Quantity::ALERTS || matches!(remark.answer, Answer::Worse(_)));
    (!remarks.is_empty()).then_some(Statement::Findings(remarks))
}

/// The measurement has the earlier failures of the recorder's requests.
fn before_fault<'a>(findings: &[&Finding]) -> Option<Statement<'a>> {
    let others = findings.iter().filter(|finding| finding.quantity != Quantity::FAILED);
    let mut earlier: Vec<_> = others.filter_map(|finding| finding.before_fault()).collect();
    earlier.sort_by_key(|finding| finding.quantity);
    earlier.truncate(HARMS_MAX);
    (!earlier.is_empty()).then_some(Statement::BeforeFault(earlier))
}
