//! Finds when all members had caught up with the leader. A cluster with a member that is behind has not recovered,
//! however fast it serves its clients: it lacks its spare member.

use super::{RecoveryTime, Rule};
use crate::load::RunInfo;
use crate::tables::leader_periods::Leadership;
use crate::tables::replication::{indices, lag_of};
use crate::tables::status_replies::StatusReply;

/// A member is behind when it lacks an entry that the leader had this long ago, and also longer ago than any entry that
/// the member lacked before the fault.
const BEHIND_US: i64 = 500_000;

/// Returns how long after the fault's end the last member had caught up, and which one it was. `None` without samples.
pub(super) fn caught_up(leadership: &Leadership, facts: &RunInfo, rule: &Rule) -> Option<(RecoveryTime, usize)> {
    let window = facts.phases.window()?;
    let end_ns = facts.phases.end_ns();
    // The lag behind a leader that was not sampled is unknown.
    let periods = &leadership.leader_periods;
    if periods.iter().any(|period| period.leader >= facts.members.len() && period.to_ns >= window.to_ns) {
        return None;
    }
    if leadership.unsampled.overlaps(window.to_ns, end_ns) {
        return None;
    }
    let indices = indices(&leadership.replies, facts.members.len());
    let lag_us = |reply: &StatusReply| match lag_of(reply, leadership, &indices) {
        // The age of a missing entry is unknown when the leader had it before the first sample.
        Some((missing, since_us)) => since_us.unwrap_or(if missing > 0 { i64::MAX } else { 0 }),
        None => 0,
    };
    let of_member = |member: usize| {
        let its = || leadership.replies.iter().filter(move |reply| reply.member == member);
        let usual_us =
            its().filter(|reply| (0..window.from_ns).contains(&reply.time_ns)).map(&lag_us).max().unwrap_or(0);
        let is_behind = |reply: &StatusReply| reply.answer.is_none() || lag_us(reply) > usual_us.max(BEHIND_US);
        let after: Vec<&StatusReply> = its().filter(|reply| (window.to_ns..end_ns).contains(&reply.time_ns)).collect();
        // A single late answer is normal on a busy machine; two in a row are not.
        let last = after.windows(2).rposition(|pair| pair.iter().all(|reply| is_behind(reply)));
        let Some(last) = last else { return (!after.is_empty()).then_some((RecoveryTime::Exactly(0.0), member)) };
        let since_ns = after.get(last + 2).map_or(end_ns, |reply| reply.time_ns);
        let is_held = end_ns - since_ns >= (rule.hold_s * 1e9) as i64;
        let s = (since_ns - window.to_ns) as f64 / 1e9;
        Some((if is_held { RecoveryTime::Exactly(s) } else { RecoveryTime::Longer(s) }, member))
    };
    let all = (0..facts.members.len()).filter_map(of_member);
    let rank = |took: RecoveryTime| (took.s().is_none(), took.s().or(took.bound_s()).unwrap_or(0.0));
    all.max_by(|(one, _), (other, _)| {
        let (one, other) = (rank(*one), rank(*other));
        one.0.cmp(&other.0).then(one.1.total_cmp(&other.1))
    })
}
