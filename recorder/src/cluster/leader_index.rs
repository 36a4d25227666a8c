//! Numbers the leaders that members report, which need not be among the members that the recorder connects to.

use std::sync::{Arc, Mutex, PoisonError};

use super::{Member, MemberId};

/// Maps etcd's ids to indices: first the members, then other leaders in the order in which they are first reported.
/// Clones share these.
#[derive(Debug, Clone)]
pub struct LeaderIndex {
    members: Vec<MemberId>,
    outside: Arc<Mutex<Vec<u64>>>,
}

impl LeaderIndex {
    pub(super) fn new(members: &[Member]) -> Self {
        Self { members: members.iter().map(|member| member.id.clone()).collect(), outside: Arc::default() }
    }

    /// Returns the index of a reported leader; `None` for id 0, which means no leader.
    pub fn resolve(&self, id: u64) -> Option<usize> {
        if id == 0 {
            return None;
        }
        if let Some(index) = self.members.iter().position(|member| member.get() == id) {
            return Some(index);
        }
        let mut outside = self.outside.lock().unwrap_or_else(PoisonError::into_inner);
        let position = outside.iter().position(|known| *known == id).unwrap_or_else(|| {
            outside.push(id);
            outside.len() - 1
        });
        Some(self.members.len() + position)
    }

    /// Returns the ids of the leaders outside the members, in the order of their indices.
    pub fn outside_ids(&self) -> Vec<u64> {
        self.outside.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
