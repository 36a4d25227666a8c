//! Finds the times in which a member is known to be dead. Its followers report it as the leader until their election
//! timeout, so the samples alone do not show that the cluster has none.

use std::ops::Range;

use run_folder::FaultEvent;
use run_folder::spec::Effect;

use super::status_replies::StatusReply;

/// A member that was killed.
#[derive(Debug, Clone)]
struct Death {
    member: usize,
    /// From the kill to the member's first response after its restart.
    span_ns: Range<i64>,
}

/// The kills of a run. A graceful stop is not among them, because a member may still lead while it shuts down.
#[derive(Debug, Clone, Default)]
pub(crate) struct Deaths(Vec<Death>);

impl Deaths {
    /// `replies` are ordered by time.
    pub(crate) fn new(faults: &[FaultEvent], replies: &[StatusReply]) -> Self {
        let kills = faults.iter().filter(|fault| fault.kind == Effect::Kill.kind() && fault.confirmed != Some(false));
        Self(kills.filter_map(|kill| Death::new(kill, replies)).collect())
    }

    pub(super) fn is_dead(&self, member: usize, time_ns: i64) -> bool {
        self.0.iter().any(|death| death.member == member && death.span_ns.contains(&time_ns))
    }

    /// Returns the replies with each dead member silent from the moment of its kill, rather than from its next sample.
    pub(super) fn silence(&self, replies: &[StatusReply]) -> Vec<StatusReply> {
        let mut silenced = replies.to_vec();
        for reply in &mut silenced {
            if self.is_dead(reply.member, reply.time_ns) {
                reply.answer = None;
            }
        }
        for death in &self.0 {
            let time_ns = death.span_ns.start;
            let index = silenced.partition_point(|reply| reply.time_ns < time_ns);
            let was_sampled = silenced[..index].iter().any(|reply| reply.member == death.member);
            // A silent reply marks the moment of death. It must not make the samples begin earlier, or end later.
            if was_sampled && index < silenced.len() {
                silenced.insert(index, StatusReply { time_ns, member: death.member, answer: None });
            }
        }
        silenced
    }
}

impl Death {
    fn new(kill: &FaultEvent, replies: &[StatusReply]) -> Option<Self> {
        let member = usize::try_from(kill.target).ok()?;
        let restart_ns = kill.cleared_ns.unwrap_or(i64::MAX);
        let first_response =
            replies.iter().find(|reply| reply.member == member && reply.time_ns > restart_ns && reply.answer.is_some());
        Some(Self { member, span_ns: kill.applied_ns?..first_response.map_or(i64::MAX, |reply| reply.time_ns) })
    }
}
