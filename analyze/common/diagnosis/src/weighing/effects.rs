//! Folds observations into those that caused them.

use telemetry::failure::Failure;
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use crate::cluster::Cluster;
use crate::observations::symptoms::AFTERMATH_NS;
use crate::observations::{Cause, Observation};

/// The messages of one exit are at most this far apart.
const EXIT_LINES: u64 = 5;
const EXIT_NS: i64 = 5 * SECOND;

pub(super) fn absorb(cluster: &Cluster, mut observations: Vec<Observation>) -> Vec<Observation> {
    // Only failures have effects here, and they are few. Slow episodes can be many.
    let causes = Vec::from_iter((0..observations.len()).filter(|&index| can_have_effects(&observations[index])));
    let mut is_absorbed = vec![false; observations.len()];
    for index in 0..observations.len() {
        let effect = &observations[index];
        let candidates = if is_silence(effect) { Vec::from_iter(0..observations.len()) } else { causes.clone() };
        let mut candidates = candidates.into_iter().filter(|&cause| cause != index && !is_absorbed[cause]);
        let Some(cause) = candidates.find(|&cause| follows_from(cluster, effect, &observations[cause])) else {
            continue;
        };
        match effect.cause {
            Cause::Failure(Failure::RestartLoop) => {
                observations[index].advice = Some("Fix the failure above.".to_owned());
                continue;
            }
            _ if effect.is_warning || matches!(effect.cause, Cause::Failure(Failure::Crash) | Cause::Unknown) => {
                let has_exited = effect.cause == Cause::Failure(Failure::Crash);
                let evidence = effect.evidence.clone();
                let cause = &mut observations[cause];
                cause.evidence.extend(evidence);
                if has_exited {
                    cause.is_fatal = true;
                    cause.set_likely(true);
                }
            }
            _ => {}
        }
        is_absorbed[index] = true;
    }
    observations
        .into_iter()
        .zip(is_absorbed)
        .filter_map(|(observation, is_absorbed)| (!is_absorbed).then_some(observation))
        .collect()
}

fn can_have_effects(observation: &Observation) -> bool {
    observation.is_fatal || observation.cause.failure().is_some_and(|failure| failure <= Failure::RestartLoop)
}

/// Whether all that is known is that a member did not respond.
fn is_silence(observation: &Observation) -> bool {
    observation.cause == Cause::Failure(Failure::MemberUnreachable)
        && observation.reporters.is_empty()
        && observation.is_current
}

fn follows_from(cluster: &Cluster, effect: &Observation, cause: &Observation) -> bool {
    let failure = cause.cause.failure();
    match effect.cause {
        _ if effect.is_warning => (effect.cause, effect.member) == (cause.cause, cause.member),
        // Go's runtime repeats the line before a panic, and systemd reports every exit.
        Cause::Failure(Failure::Crash) => {
            let is_same_exit = is_adjacent(effect, cause)
                || !effect.is_fatal && effect.member == cause.member && is_concurrent(effect, cause);
            failure != Some(Failure::Crash) && ends_process(cause) && is_same_exit
        }
        // An error long before an exit is a finding of its own.
        Cause::Unknown => {
            let is_earlier =
                effect.end_ns().zip(cause.span).is_some_and(|(end_ns, span)| end_ns + EXIT_NS < span.start_ns);
            !effect.reporters.is_empty() && cause.is_fatal && is_adjacent(effect, cause) && !is_earlier
        }
        Cause::Failure(Failure::CertificateRejected) => {
            failure.is_some_and(|failure| failure.is_tls() && failure != Failure::CertificateRejected)
        }
        Cause::Failure(Failure::RestartLoop | Failure::MemberDown) | Cause::Restart => {
            !effect.is_fatal
                && cause.member.is_some()
                && cause.member == effect.member
                && cause.cause != effect.cause
                && is_concurrent(effect, cause)
        }
        Cause::Failure(Failure::QuorumLost) => {
            effect.reporters.iter().copied().eq(cause.member) && cause.member.is_some() && is_concurrent(effect, cause)
        }
        _ => is_silence(effect) && explains_silence(cluster, effect, cause),
    }
}

fn ends_process(observation: &Observation) -> bool {
    observation.is_fatal
        || observation
            .cause
            .failure()
            .is_some_and(|failure| failure.can_prevent_start() || failure <= Failure::OutOfMemory)
}

fn is_adjacent(one: &Observation, other: &Observation) -> bool {
    one.evidence.iter().any(|(_, one)| {
        other.evidence.iter().any(|(_, other)| one.file == other.file && one.line.abs_diff(other.line) <= EXIT_LINES)
    })
}

fn is_concurrent(one: &Observation, other: &Observation) -> bool {
    one.spans().any(|one| other.spans().any(|other| one.widened(AFTERMATH_NS).overlaps(other)))
}

/// Whether an observation says why a member does not respond at the end of the input.
fn explains_silence(cluster: &Cluster, silence: &Observation, cause: &Observation) -> bool {
    let Some(member) = silence.member.map(|member| &cluster.members[member]) else { return false };
    let responded = member.metrics.values(Metric::Up).iter().rfind(|up| up.value > 0.0);
    let is_over = cause.end_ns().zip(responded).is_some_and(|(end_ns, up)| end_ns < up.span.end_ns);
    let can_silence = matches!(cause.cause, Cause::Failure(_) | Cause::Restart | Cause::Network | Cause::CpuOrPause);
    let is_rejected = cause.cause.failure().is_some_and(Failure::is_tls) && cluster.members.len() == 1;
    is_rejected || cause.member == silence.member && can_silence && !is_over
}
