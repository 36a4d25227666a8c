//! Finds when all members had caught up with the leader. A cluster with a member that is behind has not recovered,
//! however fast it serves its clients: it lacks its spare member.

use run_folder::phases::Phases;

use super::{NamedRecovery, RecoveryTime, Rule};
use crate::observe::cluster::leader_periods::Leadership;
use crate::observe::cluster::replication::{indices, lag_of};
use crate::observe::cluster::status_replies::StatusReply;

/// A member is behind when it lacks an entry that the leader had this long ago, and also longer ago than any entry that
/// the member lacked before the fault.
const BEHIND_US: i64 = 500_000;

/// Returns how long after the fault's end the last member had caught up, and which one it was. `None` without samples.
pub fn caught_up(leadership: &Leadership, phases: &Phases, members: &[String], rule: &Rule) -> Option<NamedRecovery> {
    let window = phases.window()?;
    let end_ns = phases.end_ns();
    // The lag behind a leader that was not sampled is unknown.
    let periods = &leadership.leader_periods;
    if periods.iter().any(|period| period.leader >= members.len() && period.to_ns >= window.to_ns) {
        return None;
    }
    if leadership.unsampled.overlaps(window.to_ns, end_ns) {
        return None;
    }
    let indices = indices(&leadership.replies, members.len());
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
    let all = (0..members.len()).filter_map(of_member);
    let (time, member) = all.max_by(|(a, _), (b, _)| {
        a.s().is_none().cmp(&b.s().is_none()).then(a.at_least_s().total_cmp(&b.at_least_s()))
    })?;
    Some(NamedRecovery { name: (time.s() != Some(0.0)).then(|| members[member].clone()), time })
}

#[cfg(test)]
mod tests {
    use run_folder::FaultEvent;

    use super::*;
    use crate::observe::cluster::status_replies::Answer;

    const MS: i64 = 1_000_000;
    const S: i64 = 1_000 * MS;

    /// Returns when the last of three members had caught up. They answer ten times a second; the leader, which is the first
    /// one, adds 100 entries between answers, and the last member has the index that `index` returns.
    fn caught_up(index: impl Fn(i64) -> Option<i64>) -> Option<(Option<f64>, String)> {
        let reply = |at: i64, member: usize, index: Option<i64>| StatusReply {
            time_ns: at * 100 * MS,
            member,
            answer: index.map(|index| Answer {
                leader: Some(0),
                term: Some(2),
                index: Some(index),
                applied: Some(index),
            }),
        };
        let replies: Vec<StatusReply> = (0..300)
            .flat_map(|at| [reply(at, 0, Some(100 * at)), reply(at, 1, Some(100 * at)), reply(at, 2, index(at))])
            .collect();
        let fault = FaultEvent {
            asked_ns: 10 * S,
            asked_clear_ns: Some(20 * S),
            applied_ns: Some(10 * S),
            cleared_ns: Some(20 * S),
            ..FaultEvent::default()
        };
        let phases = Phases::derive(&[fault], 0, 30 * S);
        let members = ["etcd0", "etcd1", "etcd2"].map(str::to_owned);
        let slowest = super::caught_up(&Leadership::of(replies, 3), &phases, &members, &Rule::default())?;
        Some((slowest.time.s(), slowest.name.unwrap_or_default()))
    }

    #[test]
    fn members_have_recovered_when_none_is_behind() {
        let slowest = |s: Option<f64>| Some((s, "etcd2".to_owned()));
        let behind = |until: i64| move |at: i64| Some(if (100..until).contains(&at) { 10_000 } else { 100 * at });
        assert_eq!(caught_up(behind(260)), slowest(Some(6.0)));
        assert_eq!(caught_up(behind(300)), slowest(None), "it never did");
        // Caught up at the very end, with too little time left to confirm it.
        assert_eq!(caught_up(behind(290)), slowest(None));
        assert_eq!(
            caught_up(|at| (!(100..230).contains(&at)).then_some(100 * at)),
            slowest(Some(3.0)),
            "it was silent"
        );
        assert_eq!(caught_up(|at| Some(100 * at - 300)).map(|(s, _)| s), Some(Some(0.0)), "0.3 s behind, as always");
        // A single late answer.
        assert_eq!(caught_up(|at| Some(if at == 295 { 0 } else { 100 * at })).map(|(s, _)| s), Some(Some(0.0)));
    }
}
