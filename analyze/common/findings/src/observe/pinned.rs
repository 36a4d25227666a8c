//! Measures the throughput of each member's clients, in a closed loop with pinned clients.

use crate::observe::members::Member;

/// The throughput of one member's clients in some part of a run.
#[derive(Debug, Clone, PartialEq)]
pub struct PinnedThroughput {
    pub(crate) member: Member,
    pub(crate) ops_per_s: f64,
}

/// Counts the acknowledgements that arrived in some part of a run, by member.
#[derive(Debug, Clone)]
pub(super) struct PinnedCounter(Vec<u64>);

impl PinnedCounter {
    /// Starts at 0. It counts nothing unless several members have pinned clients.
    pub(super) fn new(members: &[Member]) -> Self {
        let is_needed = members.iter().filter(|member| member.clients > 0).count() > 1;
        Self(if is_needed { vec![0; members.len()] } else { Vec::new() })
    }

    #[inline]
    pub(super) fn add(&mut self, member: usize) {
        if let Some(responses) = self.0.get_mut(member) {
            *responses += 1;
        }
    }

    /// Returns the members in the order of their roles; none for a time without a length.
    pub(super) fn finish(&self, members: &[Member], length_s: Option<f64>) -> Vec<PinnedThroughput> {
        let rates = members.iter().zip(&self.0).filter_map(|(member, &responses)| {
            Some(PinnedThroughput { member: member.clone(), ops_per_s: responses as f64 / length_s? })
        });
        let mut rates: Vec<_> = rates.collect();
        rates.sort_by_key(|rate| rate.member.role_order());
        rates
    }
}
