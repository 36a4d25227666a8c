//! Orders the observations: failures before slowness, and each by how much of the trouble it explains.

use std::cmp::Reverse;

use telemetry::failure::Failure;
use telemetry::time::SECOND;

use super::recovery::{Stage, Weighed};
use crate::cluster::Cluster;
use crate::observations::symptoms::{self, AFTERMATH_NS};
use crate::observations::{Cause, Confidence, Observation};
use crate::span::{self, Span};

/// An unexplained episode comes before a finding if it has this many times as many symptoms, and at least so many.
const LARGER: u64 = 4;
const SYMPTOMS_MIN: u64 = 20;
/// It must also be further from the finding than this.
const NEAR_NS: i64 = 60 * SECOND;
/// Excerpts of two logs may show different attempts to join, up to this far apart.
const RETRY_NS: i64 = 600 * SECOND;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Failure,
    Slowness,
    /// A failure that a working cluster can have too.
    Nuisance,
    /// A failure that is over, or a restart that nothing explains.
    Past,
    Unexplained,
    OrderlyRestart,
    Negligible,
}

fn rank(weighed: &Weighed) -> Rank {
    let is_likely = weighed.observation.confidence == Confidence::Likely;
    match weighed.observation.cause {
        _ if weighed.stage == Stage::Negligible => Rank::Negligible,
        Cause::Restart if is_likely => Rank::OrderlyRestart,
        Cause::Restart => Rank::Past,
        Cause::Failure(_) if weighed.stage == Stage::Over => Rank::Past,
        Cause::Failure(failure) if failure >= Failure::LeaderChanges || failure.is_tls() && !is_likely => {
            Rank::Nuisance
        }
        Cause::Failure(_) => Rank::Failure,
        Cause::Unknown | Cause::None => Rank::Unexplained,
        _ => Rank::Slowness,
    }
}

pub(super) fn sort(cluster: &Cluster, mut weighed: Vec<Weighed>) -> Vec<Weighed> {
    weighed.sort_by_key(|one| {
        let Observation { confidence, cause, weight, member, .. } = one.observation;
        (rank(one), confidence, cause.failure(), Reverse((weight * 1e3) as u64), cause, member)
    });
    put_rejection_first(&mut weighed);
    if let Some(unknown) = weighed.iter().position(|one| one.observation.cause == Cause::Unknown) {
        let Some(span) = weighed[unknown].observation.span else { return weighed };
        let unexplained = symptoms::count_all(cluster, span);
        let larger = weighed[..unknown].iter().rposition(|one| {
            rank(one) == Rank::Failure
                || one.observation.span.is_none()
                // A cause can show later than its first symptoms.
                || one.observation.spans().any(|known| known.overlaps(span.widened(NEAR_NS)))
                || unexplained < SYMPTOMS_MIN.max(count_explained(cluster, &one.observation).saturating_mul(LARGER))
        });
        weighed[larger.map_or(0, |position| position + 1)..=unknown].rotate_right(1);
    }
    weighed
}

/// Moves a rejected certificate before the exit of a member that could not join at about that time.
fn put_rejection_first(weighed: &mut [Weighed]) -> Option<()> {
    let exit = weighed.iter().position(|one| {
        one.observation.cause == Cause::Failure(Failure::MemberUnreachable) && one.observation.is_fatal
    })?;
    let around = weighed[exit].observation.spans().reduce(Span::hull).map(|span| span.widened(RETRY_NS));
    let distance = weighed[exit..].iter().position(|Weighed { observation, stage }| {
        // Scanners and health checks cause the errors about settings.
        let is_rejection =
            observation.cause.failure().is_some_and(|failure| failure.is_tls() && failure != Failure::TlsSettings);
        let is_near = around.is_none_or(|around| observation.spans().any(|span| span.overlaps(around)));
        is_rejection && *stage == Stage::Open && (is_near || observation.span.is_none())
    })?;
    weighed[exit].observation.first_step =
        Some("If the rejected certificate above is this member's, fix that first.".to_owned());
    weighed[exit..=exit + distance].rotate_right(1);
    Some(())
}

fn count_explained(cluster: &Cluster, observation: &Observation) -> u64 {
    let episodes = span::group(observation.spans(), |span| span.widened(AFTERMATH_NS), 0);
    episodes.iter().map(|(span, _)| symptoms::count_all(cluster, *span)).fold(0, u64::saturating_add)
}
