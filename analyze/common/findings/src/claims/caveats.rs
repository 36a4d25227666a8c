//! Finds the circumstances that limit what a measurement means.

use run_folder::spec::{Backend, Effect, Target};
use run_folder::{FaultEvent, Manifest};

use super::measurement::Measurement;
use super::{Basis, Evidence, RunContext};
use crate::compare::{Answer, Doubt, Finding};
use crate::observe::{HeldBack, NoOps, Quantity};

/// From this share of the CPUs on, members and clients wait for each other's CPU time. Fault mechanisms and the kernel's
/// interrupts take some more.
const BUSY_SHARE_MIN: f64 = 0.6;
const BASELINE_GAP_MINUTES_MAX: i64 = 30;

/// A circumstance that the reader must know.
#[derive(Debug)]
pub(crate) enum Caveat<'a> {
    /// The time of the fault is unknown.
    Untimed,
    /// With how the most similar baseline differs, if there is one.
    NoBaseline(Option<&'a str>),
    Incomplete,
    /// A fault that is not known to have acted on anything.
    IdleFault(&'a FaultEvent),
    /// An imported log has an unusual time without requests.
    LogGap,
    /// An imported delay on the leader had less than half of the effect that it should have.
    WeakDelay,
    /// Nothing confirms an imported fault, and it shows no harm.
    Unconfirmed,
    /// Requests were faster under the fault, while the members shared so many busy CPUs.
    BusyCpus(usize),
    HeldBack(HeldBack),
    NoOps(&'a NoOps),
}

/// Returns the caveats of a measurement, the most important first.
pub(super) fn find<'a>(evidence: &'a Evidence<'_>, measurement: &Measurement<'_>) -> Vec<Caveat<'a>> {
    let findings = &evidence.assessment.findings;
    let no_ops = &evidence.no_ops;
    let has_misleading_load = no_ops.counts().any(|count| count.is_misleading()) || no_ops.drift().is_some();
    let caveats = [
        (evidence.basis == Basis::Untimed).then_some(Caveat::Untimed),
        lacks_baseline(evidence).then_some(Caveat::NoBaseline(evidence.unused_baseline)),
        evidence.is_incomplete.then_some(Caveat::Incomplete),
        findings.iter().any(|finding| finding.answer.doubt() == Some(Doubt::LogGap)).then_some(Caveat::LogGap),
        evidence.runs.iter().find_map(|run| idle_fault(run.faults)).map(Caveat::IdleFault),
        evidence.runs.first().and_then(|run| unconfirmed_fault(run.manifest, findings)),
        busy_cpus(evidence, measurement).map(Caveat::BusyCpus),
        evidence.held_back.map(Caveat::HeldBack),
        has_misleading_load.then_some(Caveat::NoOps(no_ops)),
    ];
    caveats.into_iter().flatten().collect()
}

fn median(findings: &[Finding]) -> Option<&Finding> {
    findings.iter().find(|finding| finding.quantity == Quantity::MEDIAN)
}

/// Whether a fault lasts from the start of its run, and no run can stand for the time without it.
fn lacks_baseline(evidence: &Evidence<'_>) -> bool {
    let is_whole_run = evidence.runs.iter().all(|run| run.manifest.spec.faults().any(|fault| fault.at_ms == 0));
    let lacks_reference = median(&evidence.assessment.findings)
        .is_some_and(|median| median.answer == Answer::cannot_tell(Doubt::NoReference));
    evidence.basis == Basis::Fault && is_whole_run && lacks_reference && evidence.baselines.is_empty()
}

/// Returns a fault that was in force, but is not known to have acted on anything.
pub(crate) fn idle_fault(events: &[FaultEvent]) -> Option<&FaultEvent> {
    let mut applied = events.iter().filter(|event| event.cleared_ns.is_some() && !event.evidence.is_empty());
    applied.find(|event| events.iter().all(|other| other.number != event.number || other.confirmed.is_none()))
}

/// Doubts an imported fault that had less effect than it should have, since nothing confirms it.
fn unconfirmed_fault(manifest: &Manifest, findings: &[Finding]) -> Option<Caveat<'static>> {
    let spec = &manifest.spec;
    if manifest.imported.is_none() || spec.is_control() {
        return None;
    }
    let fault = spec.fault.as_ref()?;
    let median = median(findings)?;
    let level = median.level.as_ref().filter(|level| !level.is_lower_bound())?;
    let added_us = (level.value - median.reference.as_ref()?.value) * 1e3;
    let is_on_leader = fault.target == Target::Leader
        || spec.label.as_str().starts_with("slowleader")
        || manifest.leaders.injection.is_some_and(|leader| manifest.fault_targets.contains(&leader));
    match fault.effect {
        Effect::Delay { delay_us, .. } if is_on_leader && added_us < delay_us as f64 / 2.0 => Some(Caveat::WeakDelay),
        _ if findings.iter().any(Finding::is_harm) => None,
        _ => Some(Caveat::Unconfirmed),
    }
}

/// Returns the number of CPUs, if requests fared better under a fault and these CPUs were busy.
fn busy_cpus(evidence: &Evidence<'_>, measurement: &Measurement<'_>) -> Option<usize> {
    let has_gain = evidence.basis == Basis::Fault && measurement.findings.iter().any(|finding| is_gain(finding));
    let busy = evidence.runs.iter().find(|run| has_gain && has_busy_cpus(run))?;
    Some(busy.manifest.host.cores)
}

/// Whether a throughput or a latency is better, even if only within the margin.
fn is_gain(finding: &Finding) -> bool {
    let Some(ratio) = finding.ratio else { return false };
    match finding.answer {
        Answer::Better(_) => true,
        Answer::CannotTell { doubt: Doubt::LowerLoad, .. } => false,
        _ => finding.severity() < 1.0 && ratio.interval.is_some_and(|(low, high)| low > 1.0 || high < 1.0),
    }
}

/// Whether the members and the recorder shared a machine, and kept its CPUs busy.
pub(super) fn has_busy_cpus(run: &RunContext<'_>) -> bool {
    let manifest = run.manifest;
    let is_shared = matches!(manifest.spec.cluster.backend, Backend::Sandbox | Backend::Docker);
    let recorder_cores =
        manifest.generator.as_ref().map_or(0.0, |own| own.cpu_us_per_operation * own.achieved_rate_per_s / 1e6);
    let busy_cores = BUSY_SHARE_MIN * manifest.host.cores as f64;
    is_shared && run.resources.cpu_cores.is_some_and(|member_cores| member_cores + recorder_cores >= busy_cores)
}

/// Returns the minutes between a run of a sweep and its nearest baseline, if the machine's speed may have changed in them.
pub(crate) fn minutes_to_distant_baselines(run: &Manifest, baselines: &[&Manifest]) -> Option<i64> {
    const NS_PER_MINUTE: i64 = 60_000_000_000;
    let gaps_ns = baselines.iter().map(|baseline| {
        let later_start_ns = run.clock.origin_unix_ns.max(baseline.clock.origin_unix_ns);
        later_start_ns.saturating_sub(run.clock.ended_unix_ns.min(baseline.clock.ended_unix_ns))
    });
    let minutes = gaps_ns.min()? / NS_PER_MINUTE;
    (run.sweep.is_some() && minutes > BASELINE_GAP_MINUTES_MAX).then_some(minutes)
}
