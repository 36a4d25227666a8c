//! Sends requests to the first member that answers: before and after a workload, and for leases, locks and watches.
//! Operations of the mix do not use it, see [`super::attempts`].

use std::sync::Arc;
use std::time::Duration;

use etcd_client::{Error as EtcdError, KvClient};
use futures_util::FutureExt;
use recorder_cluster::transport::balancer::Balancer;
use recorder_cluster::transport::client::{reason, within};
use recorder_cluster::transport::login::is_denial;
use recorder_system::error::{self, Error};
use tracing::trace;

use super::initial_keys::ANSWER_BYTES_MAX;

/// Time limit for one member's answer to one request.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// How a client chooses its member.
#[derive(Clone)]
pub(super) enum Policy {
    /// It uses one member until a request fails, and then the next one.
    Sticky,
    /// It never leaves its member.
    Pinned,
    /// Each request and each new stream goes to the next member that is ready.
    Balanced(Arc<Balancer>),
}

/// Clients of all members, of which a [`Policy`] chooses one.
#[derive(Clone)]
pub(super) struct Failover<C = KvClient> {
    members: Vec<C>,
    asked: usize,
    policy: Policy,
    /// The error of the last request, if that was denied to the client's user.
    denial: Option<String>,
}

impl Failover<KvClient> {
    /// For requests with large answers.
    pub(super) fn new(members: Vec<KvClient>) -> Self {
        let members = members.into_iter().map(|member| member.max_decoding_message_size(ANSWER_BYTES_MAX)).collect();
        Self::for_client(members, 0)
    }
}

impl<C: Clone> Failover<C> {
    /// For client `number` of several, which begin with different members.
    pub(super) fn for_client(members: Vec<C>, number: u32) -> Self {
        Self { asked: number as usize % members.len().max(1), members, policy: Policy::Sticky, denial: None }
    }

    pub(super) fn with_policy(self, policy: Policy) -> Self {
        Self { policy, ..self }
    }

    /// Returns the client for the next request or stream. A balanced one waits until a member is ready.
    pub(super) async fn client(&mut self) -> C {
        if let Policy::Balanced(balancer) = &self.policy {
            self.asked = balancer.ready_member(balancer.next_member()).await;
        }
        self.members[self.asked].clone()
    }

    /// The member that is asked, as an index.
    pub(super) fn member(&self) -> u8 {
        self.asked as u8
    }

    /// The number of members that it may ask.
    pub(super) fn count(&self) -> usize {
        if matches!(self.policy, Policy::Pinned) { 1 } else { self.members.len() }
    }

    pub(super) fn turn_to_next(&mut self) {
        if matches!(self.policy, Policy::Sticky) {
            self.asked = (self.asked + 1) % self.members.len();
        }
    }

    /// Remembers whether a request was denied, given its error if it failed.
    pub(super) fn observe(&mut self, error: Option<&EtcdError>) {
        self.denial =
            error.filter(|error| matches!(error, EtcdError::GRpcStatus(status) if is_denial(status))).map(reason);
    }

    /// Whether the last request was denied.
    pub(super) fn is_denied(&self) -> bool {
        self.denial.is_some()
    }

    /// Fails if the last request was denied: what the client of `option` then loses must not count against the cluster.
    pub(super) fn check_access(&self, option: &str) -> error::Result<()> {
        let Some(denial) = &self.denial else { return Ok(()) };
        Err(Error::run(format!(
            "{option}: etcd denied a client's requests ({denial}), so the results do not reflect the cluster's health"
        ))
        .hint("check that the password and permissions of --user stay valid throughout the run"))
    }

    /// Waits up to `timeout` for the response to a request to the current member.
    pub(super) async fn request<T>(
        &mut self,
        timeout: Duration,
        request: impl Future<Output = Result<T, EtcdError>>,
    ) -> Result<T, String> {
        within(timeout, request.inspect(|result| self.observe(result.as_ref().err()))).await
    }

    /// Returns the first answer of any member.
    pub(super) async fn ask<T, Asked>(&mut self, question: impl Fn(C) -> Asked) -> Result<T, String>
    where
        Asked: Future<Output = Result<T, EtcdError>>,
    {
        let mut problem = "no member is available".to_owned();
        for _ in 0..self.members.len() {
            let client = self.client().await;
            match self.request(ANSWER_TIMEOUT, question(client)).await {
                Ok(answer) => return Ok(answer),
                Err(error) => problem = error,
            }
            trace!(member = self.asked, problem, "failing over");
            self.turn_to_next();
        }
        Err(problem)
    }
}
