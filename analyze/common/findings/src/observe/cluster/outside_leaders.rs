//! Interprets older recordings of external clusters, whose samples have -1 both for "no leader" and for a leader outside
//! the endpoints.

use std::collections::{BTreeMap, BTreeSet};

use run_folder::manifest::Cluster;
use run_folder::sample::etcd::PEER_SENT;

use super::Sampled;
use super::status_replies::StatusReply;

/// A member that applied an entry this recently still has its leader: half of etcd's default election timeout.
const RECENT_NS: i64 = 500_000_000;

/// Returns the number of unsampled members from the peers in etcd's metrics; `None` if no peer was sampled.
pub(crate) fn unsampled_peers(samples: &[Sampled<'_>], cluster: &Cluster) -> Option<usize> {
    let sent = samples.iter().filter(|row| row.metric == PEER_SENT);
    let mut peers: BTreeSet<_> = sent.filter_map(|row| row.label.strip_prefix("To=")).collect();
    if peers.is_empty() {
        return None;
    }
    peers.retain(|peer| cluster.members.iter().all(|member| member.id != *peer));
    Some(peers.len())
}

/// Resolves the replies without a leader. A member that keeps applying entries of a term in which it has named no
/// leader follows an outside one, which is assumed to differ in each term. The other replies stay without a leader.
pub(crate) fn infer(replies: &mut [StatusReply], members: usize) {
    let mut leaders_by_term = BTreeMap::new();
    for member in 0..members {
        let mut last_applied = None;
        let mut advanced_ns = None;
        let mut named_term = None;
        for reply in replies.iter_mut().filter(|reply| reply.member == member) {
            let Some(answer) = &mut reply.answer else { continue };
            if last_applied.is_some() && answer.applied > last_applied {
                advanced_ns = Some(reply.time_ns);
            }
            last_applied = answer.applied;
            if answer.leader.is_some() {
                named_term = answer.term;
            } else if answer.term != named_term && advanced_ns.is_some_and(|at_ns| reply.time_ns - at_ns <= RECENT_NS) {
                let next_index = members + leaders_by_term.len();
                answer.leader = Some(*leaders_by_term.entry(answer.term).or_insert(next_index));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::cluster::status_replies::Answer;

    #[test]
    fn only_progress_shows_an_outside_leader() {
        let mut replies =
            [(0, 2, 5), (100, 2, 6), (200, 2, 6), (900, 2, 6), (1000, 3, 7)].map(|(ms, term, applied)| {
                let answer = Answer { term: Some(term), applied: Some(applied), ..Answer::default() };
                StatusReply { time_ns: ms * 1_000_000, member: 0, answer: Some(answer) }
            });
        infer(&mut replies, 1);
        assert_eq!(replies.map(|reply| reply.names()), [None, Some(1), Some(1), None, Some(2)]);
    }
}
