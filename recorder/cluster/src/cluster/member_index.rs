//! Numbers members by etcd's ids. A leader, or the member behind a load balancer, need not be one of the endpoints.

use std::sync::{Arc, Mutex};

use recorder_system::lock;

use super::member::{Member, MemberId};
use crate::transport::addresses::Endpoint;

/// Maps etcd's ids to indices: first the members at the endpoints, then outside members in the order in which they are
/// first seen. Clones share these.
#[derive(Debug, Clone, Default)]
pub struct MemberIndex {
    members: Vec<MemberId>,
    outside: Arc<Mutex<Vec<u64>>>,
    /// The endpoints of an external cluster, which may lead to other members than expected; empty for other clusters.
    endpoints: Arc<[Endpoint]>,
}

impl MemberIndex {
    /// Returns the index of members whose addresses lead to no others.
    pub(super) fn new(members: &[Member]) -> Self {
        let members = members.iter().map(|member| member.id.clone()).collect();
        Self { members, ..Self::default() }
    }

    /// Returns the index of the members at these endpoints, which are in the same order.
    pub(super) fn for_endpoints(members: &[Member], endpoints: &[Endpoint]) -> Self {
        Self { endpoints: endpoints.into(), ..Self::new(members) }
    }

    /// Returns the index of a member, and numbers it if it is new; `None` for id 0, which means no member.
    pub fn resolve(&self, id: u64) -> Option<usize> {
        if id == 0 {
            return None;
        }
        if let Some(index) = self.find_endpoint(id) {
            return Some(index);
        }
        let mut outside = lock(&self.outside);
        let position = outside.iter().position(|known| *known == id).unwrap_or_else(|| {
            outside.push(id);
            outside.len() - 1
        });
        Some(self.members.len() + position)
    }

    /// Returns the index of the member that responded with `id` to a request at `endpoint`.
    pub fn responder(&self, endpoint: usize, id: u64) -> Option<usize> {
        if id == 0 {
            return None;
        }
        if let Some(index) = self.find_endpoint(id) {
            return Some(index);
        }
        if self.endpoints.is_empty() {
            // A member that is being replaced responds before its new id is stored.
            return Some(endpoint);
        }
        if self.members[endpoint].get() == 0 && !self.is_shared(endpoint) {
            // The member was down at the start.
            self.members[endpoint].set(id);
        }
        self.resolve(id)
    }

    /// Whether a member is known to belong to the cluster.
    pub(super) fn contains(&self, id: u64) -> bool {
        self.find_endpoint(id).is_some() || lock(&self.outside).contains(&id)
    }

    fn find_endpoint(&self, id: u64) -> Option<usize> {
        self.members.iter().position(|member| member.get() == id)
    }

    /// Whether an endpoint leads to several members, and so has no id.
    pub fn is_shared(&self, endpoint: usize) -> bool {
        self.endpoints.get(endpoint).is_some_and(Endpoint::is_shared)
    }

    /// Whether an endpoint may answer serializable reads from a cache, with the header of an earlier response.
    pub fn has_cache(&self, endpoint: usize) -> bool {
        self.endpoints.get(endpoint).is_some_and(|endpoint| endpoint.is_grpc_proxy)
    }

    /// Returns the ids of the outside members, in the order of their indices.
    pub fn outside_ids(&self) -> Vec<u64> {
        lock(&self.outside).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn responses_are_attributed_by_id() {
        // A known member, one that was down at the start, and a load balancer.
        let members = vec![MemberId::default(), MemberId::default(), MemberId::default()];
        members[0].set(10);
        let mut endpoints = crate::transport::addresses::parse("127.0.0.1:1,127.0.0.1:2,127.0.0.1:3").unwrap();
        endpoints[2].member_ids = vec![10, 30];
        let index = MemberIndex { members, endpoints: endpoints.into(), ..MemberIndex::default() };
        assert_eq!(index.responder(0, 10), Some(0));
        assert_eq!(index.responder(2, 10), Some(0));
        assert_eq!(index.responder(2, 30), Some(3));
        assert_eq!(index.responder(1, 20), Some(1));
        assert_eq!(index.responder(1, 40), Some(4));
        assert_eq!(index.responder(2, 0), None);
        assert_eq!(index.outside_ids(), [30, 40]);
    }
}
