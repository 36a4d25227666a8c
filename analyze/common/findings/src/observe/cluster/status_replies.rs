//! Combines the sampled values of each status request into one answer.

use std::collections::BTreeMap;

use run_folder::sample::metric;

use super::Sampled;

/// The metrics of a status request that describe the member's view of the cluster.
pub(super) const METRICS: [&str; 5] =
    [metric::LEADER, metric::RAFT_TERM, metric::RAFT_INDEX, metric::RAFT_APPLIED_INDEX, metric::STATUS_FAILED];

/// A status request to a member, and its result.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct StatusReply {
    /// When the answer arrived, or the request was given up, in nanoseconds after the run's time 0.
    pub time_ns: i64,
    /// The member that was asked, as an index into the manifest's members.
    pub member: usize,
    /// The answer; `None` when there was none.
    pub answer: Option<Answer>,
}

/// The answer of a member to a status request.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Answer {
    /// The member that it reports as the leader, which may be outside the sampled ones; `None` when it reports none.
    pub leader: Option<usize>,
    /// The term of the last entry that it has applied. A new term appears here once its first entry is committed.
    pub term: Option<u64>,
    /// The index up to which it reports entries as committed.
    pub index: Option<i64>,
    /// The index up to which it has applied them.
    pub applied: Option<i64>,
}

impl StatusReply {
    /// Whether the member reports itself as the leader.
    pub fn leads(&self) -> bool {
        self.names() == Some(self.member)
    }

    /// Returns the member that it reports as the leader.
    pub fn names(&self) -> Option<usize> {
        self.answer?.leader
    }
}

/// Returns the answers, ordered by time.
///
/// The samples may be in any order. Values of a member with the same
/// time form one answer. Rows of members beyond the first `members` are skipped.
pub fn replies(samples: &[Sampled<'_>], members: usize) -> Vec<StatusReply> {
    let mut answers: BTreeMap<(i64, usize), Option<Answer>> = BTreeMap::new();
    for row in samples.iter().filter(|row| METRICS.contains(&row.metric)) {
        let Some(member) = row.member_of(members) else { continue };
        let Sampled { time_ns, metric: name, value, .. } = *row;
        let whole = (value >= 0.0).then_some(value as i64);
        let entry = answers.entry((time_ns, member)).or_default();
        if name == metric::STATUS_FAILED {
            continue;
        }
        let answer = entry.get_or_insert_default();
        match name {
            metric::LEADER => answer.leader = whole.and_then(|leader| usize::try_from(leader).ok()),
            metric::RAFT_TERM => answer.term = whole.and_then(|term| u64::try_from(term).ok()),
            // Recorders before 0.8.0 wrote 0 for an index that the member did not report.
            metric::RAFT_INDEX => answer.index = whole.filter(|index| *index > 0),
            _ => answer.applied = whole.filter(|index| *index > 0),
        }
    }
    answers.into_iter().map(|((time_ns, member), answer)| StatusReply { time_ns, member, answer }).collect()
}

/// The times in which a sampled run has no status of some member, not even a failed request.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Unsampled(Vec<(i64, i64)>);

impl Unsampled {
    /// A request times out after a second, and the next one follows within 100 ms.
    const SILENCE_MAX_NS: i64 = 1_500_000_000;

    /// Finds the gaps in `replies`, which are ordered by time.
    pub(crate) fn new(replies: &[StatusReply], members: usize) -> Self {
        if replies.is_empty() {
            return Self::default();
        }
        let mut gaps = Vec::new();
        let mut expected_ns = 0;
        for member in 0..members {
            let mut last_ns = 0;
            let mut interval_ns = 0;
            for reply in replies.iter().filter(|reply| reply.member == member && reply.time_ns > 0) {
                interval_ns = reply.time_ns - last_ns;
                if interval_ns > Self::SILENCE_MAX_NS {
                    gaps.push((last_ns, reply.time_ns));
                }
                last_ns = reply.time_ns;
            }
            gaps.push((last_ns + Self::SILENCE_MAX_NS, i64::MAX));
            expected_ns = expected_ns.max(last_ns + (3 * interval_ns).max(Self::SILENCE_MAX_NS / 3));
        }
        // One member's last request may hang, but if all fall silent, the samples have ended.
        gaps.push((expected_ns, i64::MAX));
        Self(gaps)
    }

    /// Returns when samples are first missing, if that is before the run's end.
    pub fn first_ns(&self, end_ns: i64) -> Option<i64> {
        self.0.iter().map(|&(start_ns, _)| start_ns).filter(|start_ns| *start_ns < end_ns).min()
    }

    /// Whether samples are missing between these times.
    pub fn overlaps(&self, from_ns: i64, to_ns: i64) -> bool {
        self.0.iter().any(|&(start_ns, end_ns)| start_ns < to_ns && from_ns < end_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_of_one_request_are_one_answer() {
        let rows: [(i64, Option<i8>, &str, f64); 8] = [
            (5, Some(1), metric::RAFT_TERM, 3.0),
            (5, Some(1), metric::LEADER, 0.0),
            (5, Some(1), metric::RAFT_INDEX, 40.0),
            (5, Some(1), metric::RAFT_APPLIED_INDEX, 39.0),
            (4, Some(0), metric::LEADER, -1.0),
            (6, Some(2), metric::STATUS_FAILED, 1.0),
            (6, Some(7), metric::LEADER, 0.0),
            (6, None, metric::RECORDER_CPU_S, 0.0),
        ];
        let samples =
            rows.map(|(time_ns, member, metric, value)| Sampled { time_ns, member, metric, label: "", value });
        let whole = Answer { leader: Some(0), term: Some(3), index: Some(40), applied: Some(39) };
        let expected = [(4, 0, Some(Answer::default())), (5, 1, Some(whole)), (6, 2, None)]
            .map(|(time_ns, member, answer)| StatusReply { time_ns, member, answer });
        assert_eq!(replies(&samples, 3), expected);
    }
}
