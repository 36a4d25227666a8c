//! Requests a member's status and its member list.

use std::time::{Duration, Instant};

use etcd_client::{MemberListResponse, StatusResponse};
use futures_util::future::join_all;
use futures_util::stream::{FuturesUnordered, StreamExt};
use recorder_system::address::Address;
use recorder_system::error::Error;

use super::identity::Identity;
use super::refusal;
use crate::transport::client::{client, member_id, status, within};
use crate::transport::sockets::Sockets;

/// Time limit for a member's status, connecting included, and for its member list after that.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// A member's answer on itself and its cluster.
#[derive(Debug, Clone)]
pub struct Answer {
    /// Its status.
    pub status: StatusResponse,
    /// All members that it knows; absent when it does not list them, or a proxy hides them.
    pub list: Option<MemberListResponse>,
    /// Whether the response came through etcd's grpc-proxy, which lists itself in place of the members.
    pub is_proxied: bool,
}

impl Answer {
    /// Returns the ids that it reports.
    pub fn identity(&self) -> Identity {
        let ids = self.status.header().map(|header| (header.member_id(), header.cluster_id()));
        let (member, cluster) = ids.unwrap_or_default();
        Identity { member, cluster, listed: self.list.as_ref().map_or(0, |list| list.members().len()) }
    }

    /// Returns the name of a member in its list; one that was never started has none.
    pub fn name_of(&self, id: u64) -> Option<&str> {
        let member = self.list.as_ref()?.members().iter().find(|member| member.id() == id)?;
        Some(member.name()).filter(|name| !name.is_empty())
    }
}

/// Requests a member's status, connecting included, and its member list.
pub async fn ask(sockets: &Sockets, address: Address) -> Result<Answer, String> {
    let mut client = client(sockets, address).await.map_err(|error| error.one_line())?;
    let asked = Instant::now();
    let timeout = ANSWER_TIMEOUT + sockets.access().login_allowance(address);
    let status = match status(&mut client, timeout).await {
        Ok(status) => status,
        // A silent member would be silent again.
        Err(problem) if asked.elapsed() >= timeout => return Err(problem),
        Err(problem) => {
            return Err(match refusal::user_problem(&problem) {
                Some(advice) => advice.one_line(),
                None => refusal::tls_problem(sockets, address).await.map_or(problem, |tls| Error::from(tls).one_line()),
            });
        }
    };
    let list = within(ANSWER_TIMEOUT, client.member_list()).await.ok();
    let id = member_id(&status);
    let is_proxied = list.as_ref().is_some_and(|list| list.members().iter().all(|member| member.id() != id));
    Ok(Answer { status, list: list.filter(|_| !is_proxied), is_proxied })
}

/// Requests the status of several members at once, so that one without an answer delays nothing.
pub async fn ask_all(sockets: &Sockets, addresses: impl Iterator<Item: Into<Address>>) -> Vec<Result<Answer, String>> {
    join_all(addresses.map(|address| ask(sockets, address.into()))).await
}

/// Requests a member's status at all its addresses at once, and returns the first answer.
pub async fn ask_by_any(sockets: &Sockets, addresses: impl Iterator<Item: Into<Address>>) -> Result<Answer, String> {
    let mut answers: FuturesUnordered<_> = addresses.map(|address| ask(sockets, address.into())).collect();
    let mut answer = Err("the member has no known client address".to_owned());
    while answer.is_err()
        && let Some(next) = answers.next().await
    {
        answer = next;
    }
    answer
}

/// Returns the number of voting members; `None` if no member lists them.
pub fn count_voters<'a>(answers: impl Iterator<Item = &'a Answer>) -> Option<usize> {
    let lists = answers.filter_map(|answer| answer.list.as_ref());
    lists.map(|list| list.members().iter().filter(|member| !member.is_learner()).count()).max()
}
