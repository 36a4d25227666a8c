//! Decides whether other programs on the machine, or a saturated load generator, may be the cause of a harm.

use run_folder::Manifest;
use run_folder::phases::Phases;
use run_folder::spec::{Direction, Effect, FaultSpec};

use super::relevance::{distinct, distinct_harms, is_late};
use super::{Evidence, RunContext};
use crate::compare::{Assessment, Certainty, Doubt, Finding};
use crate::observe::distortion::Distortion;
use crate::observe::entry::Scale;
use crate::observe::{MARGIN, Measure, Quantity, Unit};

/// A request meets a delay up to this often: when it is forwarded, replicated, committed and answered.
const DELAYS_MAX: f64 = 4.0;
/// Healthy tails differ by this factor.
const TAIL_MARGIN: f64 = 2.0;
/// Delays that add up to this can cause elections and outages.
const ELECTION_TIMEOUT_MS: f64 = 1000.0;
/// Milder packet loss only delays some requests, by about TCP's shortest retransmission timeout each time.
const HEAVY_LOSS_PERCENT: f64 = 15.0;
const RETRANSMISSION_MS: f64 = 200.0;

/// What the load of other programs means for a conclusion.
#[derive(Debug, PartialEq)]
pub(crate) enum Disturbance {
    /// These harms may come from it.
    PossibleCause(Vec<Quantity>),
    /// It slowed down the time before the fault, which may hide harm.
    SlowBefore,
    /// The same for the baselines.
    SlowBaselines,
    /// The answers about these quantities come from the undisturbed repeats and seconds.
    Settled(Vec<Quantity>),
}

impl Disturbance {
    /// Returns `None` if there was no such load, or if it cannot change the conclusion.
    pub(super) fn find(evidence: &Evidence<'_>) -> Option<Self> {
        let findings: Vec<&Finding> = evidence.assessment.findings.iter().collect();
        let harms = distinct_harms(&findings);
        if evidence.runs.iter().any(|run| is_disturbed(run.manifest)) {
            let candidates = distinct(&findings, |finding| {
                finding.is_harm()
                    || finding.is_suspect() && (harms.is_empty() || finding.answer.doubt() == Some(Doubt::Disturbed))
            });
            let explained = candidates.iter().filter(|harm| may_explain(harm, &evidence.runs, &findings));
            let quantities: Vec<_> = explained.map(|harm| harm.quantity).collect();
            if !quantities.is_empty() {
                return Some(Self::PossibleCause(quantities));
            }
        }
        let settled = findings.iter().filter(|finding| {
            finding.quantity.is_ratio() && finding.answer.certainty() == Some(Certainty::UndisturbedPart)
        });
        let settled: Vec<_> = settled.map(|finding| finding.quantity).collect();
        if !settled.is_empty() {
            return Some(Self::Settled(settled));
        }
        let is_withdrawn = findings.iter().any(|finding| finding.answer.doubt() == Some(Doubt::DisturbedReference));
        if !evidence.baselines.iter().any(|baseline| is_disturbed(baseline)) {
            return (is_withdrawn && harms.is_empty()).then_some(Self::SlowBefore);
        }
        // Slow baselines can only hide a slowdown, and one of most requests was found all the same.
        let is_slower = findings.iter().any(|finding| finding.is_harm() && finding.quantity == Quantity::MEDIAN);
        (!is_slower && (is_withdrawn || !harms.is_empty())).then_some(Self::SlowBaselines)
    }

    /// Whether it concerns failures, latency or throughput.
    pub(super) fn is_about_requests(&self) -> bool {
        match self {
            Self::PossibleCause(quantities) => quantities.iter().any(|quantity| quantity.is_about_requests()),
            Self::SlowBefore | Self::SlowBaselines | Self::Settled(_) => true,
        }
    }
}

/// Withdraws the harms that a disturbance may have caused. Events such as elections remain, because they did happen.
pub(crate) fn withdraw_explained_harms(assessment: &mut Assessment, runs: &[RunContext<'_>]) {
    let has_other_programs = runs.iter().any(|run| is_disturbed(run.manifest));
    let doubt = if has_other_programs { Doubt::Disturbed } else { Doubt::ClientSaturated };
    let stretches = assessment.stretches.iter_mut().map(|stretch| &mut stretch.findings);
    for findings in stretches.chain([&mut assessment.findings]) {
        for index in 0..findings.len() {
            let harm = &findings[index];
            if harm.is_harm()
                && !is_event(harm.quantity)
                && may_explain(harm, runs, &findings.iter().collect::<Vec<_>>())
            {
                findings[index].withdraw(doubt);
            }
        }
    }
}

fn is_event(quantity: Quantity) -> bool {
    Quantity::new(quantity.measure).is_incident()
        || matches!(quantity, Quantity::LEADER_CHANGES | Quantity::REELECTIONS)
}

fn is_disturbed(run: &Manifest) -> bool {
    run.disturbed_by().is_some()
}

fn may_explain(harm: &Finding, runs: &[RunContext<'_>], findings: &[&Finding]) -> bool {
    let distortions: Vec<_> = runs.iter().map(find_distortion).collect();
    let spared: Vec<usize> = (0..runs.len()).filter(|&index| !can_have_met(harm, &distortions[index])).collect();
    // No load excuses a wrong answer.
    if harm.quantity == Quantity::WRONG_ANSWERS
        || spared.len() == runs.len()
        || !spared.into_iter().all(|index| lacks_effect(harm, index, runs.len()))
    {
        return false;
    }
    !distortions.iter().all(Distortion::is_disturbed)
        || !runs.iter().any(|run| may_be_due_to_fault(harm, run, findings))
}

fn find_distortion(run: &RunContext<'_>) -> Distortion {
    Distortion::new(run.manifest, &Phases::derive(run.faults, 0, run.manifest.clock.workload_end_ns))
}

/// Whether the load came at the time of the harm, and lasted long enough for half as many requests as were harmed.
fn can_have_met(harm: &Finding, distortion: &Distortion) -> bool {
    let is_during = harm.quantity.is_about_requests() && !is_late(harm);
    let end_ns = if is_during { distortion.fault_ns.end } else { distortion.end_ns };
    let harmed_share = match harm.quantity {
        Quantity::MEDIAN => 0.5,
        Quantity::FAILED => harm.severity(),
        // At most, the clients got nothing done meanwhile.
        Quantity::THROUGHPUT | Quantity::ACHIEVED_RATE => (1.0 - 1.0 / harm.severity()).max(0.0),
        _ => 0.0,
    };
    2.0 * distortion.disturbed_share(&(distortion.fault_ns.start..end_ns)) > harmed_share
}

/// Whether one of `count` repeats is known not to have a harm.
fn lacks_effect(harm: &Finding, index: usize, count: usize) -> bool {
    let Some(level) = harm.level.as_ref().filter(|level| level.runs() == count) else { return false };
    let value = level.observations[index].value;
    match (harm.quantity.scale(), &harm.reference) {
        (Scale::Ratio { .. }, Some(reference)) => {
            let usual = if reference.runs() == count { reference.observations[index].value } else { reference.value };
            match harm.quantity.measure {
                _ if harm.quantity.is_lower_worse() => value * MARGIN >= usual,
                Measure::Median if harm.quantity.is_about_requests() => value <= usual * MARGIN,
                _ => value <= usual * TAIL_MARGIN,
            }
        }
        (Scale::Difference { margin }, _) => value <= margin && 2.0 * value < level.range().1,
        _ => false,
    }
}

/// Whether the injected faults account for a harm, or it is unknown what they would do.
fn may_be_due_to_fault(harm: &Finding, run: &RunContext<'_>, findings: &[&Finding]) -> bool {
    let mut delay_ms = 0.0;
    let faults = run.manifest.spec.faults().zip(0..).filter(|(fault, number)| can_reach_clients(fault, *number, run));
    for (fault, _) in faults {
        let directions = if fault.direction == Direction::Both { 2.0 } else { 1.0 };
        delay_ms += match fault.effect {
            Effect::Delay { delay_us, jitter_us, .. } | Effect::Fsync { delay_us, jitter_us, .. } => {
                directions * (delay_us + jitter_us) as f64 / 1e3
            }
            Effect::Loss { loss_percent } if directions * loss_percent < HEAVY_LOSS_PERCENT => RETRANSMISSION_MS,
            _ => return true,
        };
    }
    let most_ms = DELAYS_MAX * delay_ms;
    match harm.quantity.measure {
        // A closed loop is as slow as its requests.
        _ if harm.quantity.is_lower_worse() => {
            findings.iter().any(|latency| latency.may_be_harm() && adds_at_most(latency, most_ms))
        }
        Measure::Failed => most_ms >= run.manifest.spec.workload.deadline_ms as f64,
        _ => most_ms >= ELECTION_TIMEOUT_MS || adds_at_most(harm, most_ms),
    }
}

fn adds_at_most(finding: &Finding, most_ms: f64) -> bool {
    let usual_ms = finding.reference.as_ref().map_or(0.0, |reference| reference.value);
    finding.quantity.unit() == Unit::Ms && finding.level.as_ref().is_some_and(|level| level.value - usual_ms <= most_ms)
}

/// False for a fault that does nothing, that hits a link between followers, or that is alone on a follower without clients.
fn can_reach_clients(fault: &FaultSpec, number: i64, run: &RunContext<'_>) -> bool {
    let spec = &run.manifest.spec;
    let leader = run.manifest.leaders.injection.and_then(|leader| i8::try_from(leader).ok());
    let mut rows = run.faults.iter().filter(|event| event.number.unwrap_or(0) == number);
    let hits_leader = rows.any(|event| event.role != "follower" || (event.peer.is_some() && event.peer == leader));
    let is_spared = fault.peer.is_some() || (spec.also.is_empty() && spec.target_has_clients() == Some(false));
    !matches!(fault.effect, Effect::Null | Effect::Pass) && (hits_leader || !is_spared)
}
