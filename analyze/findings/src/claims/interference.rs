//! Decides whether other programs on the machine may be the cause of a harm.

use run_folder::Manifest;
use run_folder::phases::{Phases, Window};
use run_folder::spec::{Direction, Effect, FaultSpec};

use super::relevance::{distinct_harms, is_late};
use super::{Evidence, RunContext};
use crate::judge::Finding;
use crate::observe::quantity::Scale;
use crate::observe::{MARGIN, Quantity, Unit};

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
    /// No harm is certain, and a disturbed reference can hide one.
    Distortion,
    /// The baselines were disturbed.
    SlowBaselines,
}

impl Disturbance {
    /// Returns `None` if there was no such load, or if it cannot change the conclusion.
    pub(super) fn find(evidence: &Evidence<'_>) -> Option<Self> {
        let findings: Vec<&Finding> = evidence.assessment.findings.iter().collect();
        let harms = distinct_harms(&findings);
        if evidence.runs.iter().any(|run| is_disturbed(run.manifest)) {
            let suspects = findings.iter().filter(|finding| finding.is_suspect() && harms.is_empty());
            let explained = harms.iter().chain(suspects).filter(|harm| may_explain(harm, &evidence.runs, &findings));
            let quantities: Vec<_> = explained.map(|harm| harm.quantity).collect();
            if !quantities.is_empty() {
                return Some(Self::PossibleCause(quantities));
            }
            if harms.is_empty() {
                return Some(Self::Distortion);
            }
        }
        // Slow baselines can only hide a slowdown, and one of most requests was found all the same.
        let is_slower = findings.iter().any(|finding| finding.is_harm() && finding.quantity == Quantity::Median);
        (!is_slower && evidence.baselines.iter().any(|baseline| is_disturbed(baseline))).then_some(Self::SlowBaselines)
    }

    /// Whether it concerns failures, latency or throughput.
    pub(super) fn is_about_requests(&self) -> bool {
        match self {
            Self::PossibleCause(quantities) => quantities.iter().any(|quantity| quantity.is_about_requests()),
            Self::Distortion | Self::SlowBaselines => true,
        }
    }
}

fn is_disturbed(run: &Manifest) -> bool {
    run.disturbed_by().is_some()
}

fn may_explain(harm: &Finding, runs: &[RunContext<'_>], findings: &[&Finding]) -> bool {
    // No load excuses a wrong answer.
    if harm.quantity == Quantity::WrongAnswers || !runs.iter().any(|run| can_have_met(harm, run)) {
        return false;
    }
    let undisturbed: Vec<usize> = (0..runs.len()).filter(|&index| !is_disturbed(runs[index].manifest)).collect();
    if undisturbed.is_empty() {
        !runs.iter().any(|run| may_be_due_to_fault(harm, run, findings))
    } else {
        undisturbed.into_iter().all(|index| lacks_effect(harm, index, runs.len()))
    }
}

/// Whether the load came at the time of the harm, and lasted long enough for half as many requests as were harmed.
fn can_have_met(harm: &Finding, run: &RunContext<'_>) -> bool {
    let Some(interference) = run.manifest.disturbed_by() else { return false };
    let end_ns = run.manifest.clock.workload_end_ns;
    let Some(fault) = Phases::derive(run.faults, 0, end_ns).window() else { return true };
    let is_during = harm.quantity.is_about_requests() && !is_late(harm);
    let time = if is_during { fault } else { Window { to_ns: end_ns, ..fault } };
    let overlaps_ns =
        interference.episodes.iter().map(|load| load.to_ns.min(time.to_ns) - load.from_ns.max(time.from_ns));
    let disturbed_ns: i64 = overlaps_ns.map(|overlap_ns| overlap_ns.max(0)).sum();
    let harmed_share = match harm.quantity {
        Quantity::Median => 0.5,
        Quantity::Failed => harm.severity(),
        _ => 0.0,
    };
    2.0 * disturbed_ns as f64 > harmed_share * (time.to_ns - time.from_ns) as f64
}

/// Whether one of `count` repeats is known not to have a harm.
fn lacks_effect(harm: &Finding, index: usize, count: usize) -> bool {
    let Some(level) = harm.level.as_ref().filter(|level| level.runs() == count) else { return false };
    let value = level.observations[index].value;
    match (harm.quantity.scale(), &harm.reference) {
        (Scale::Ratio { .. }, Some(reference)) => {
            let usual = if reference.runs() == count { reference.observations[index].value } else { reference.value };
            match harm.quantity.measure() {
                Quantity::Throughput => value * MARGIN >= usual,
                Quantity::Median => value <= usual * MARGIN,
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
    match harm.quantity.measure() {
        // A closed loop is as slow as its requests.
        Quantity::Throughput => findings.iter().any(|latency| latency.may_be_harm() && adds_at_most(latency, most_ms)),
        Quantity::Failed => most_ms >= run.manifest.spec.workload.deadline_ms as f64,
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
