//! Makes etcd clients of single members, and asks members for their status.

use std::time::{Duration, Instant};

use etcd_client::{Client, MemberListResponse, ResponseHeader, StatusResponse};
use futures_util::future::join_all;
use futures_util::stream::{FuturesUnordered, StreamExt};

use super::access::{self, refusal};
use super::address::Address;
use super::identity::Identity;
use super::member_status::printable;
use super::sockets::Sockets;
use super::unary::UnaryClient;
use crate::system::error;

/// Time limit for a member's status, connecting included, and for its member list after that.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns a client of a single member. Must be called from a task at the location where the connection starts. It
/// connects at the first request and again after a break, and never repeats a request.
pub async fn client(sockets: &Sockets, address: Address) -> error::Result<Client> {
    client_with_keepalive(sockets, address, None).await
}

/// As [`client`], with a keepalive ping when the connection has been silent for `keepalive` during a request.
pub async fn client_with_keepalive(
    sockets: &Sockets,
    address: Address,
    keepalive: Option<Duration>,
) -> error::Result<Client> {
    UnaryClient::new(sockets, address, keepalive).etcd_client().await
}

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

/// Requests a member's status. All parts of the recorder do it here, each with its own time limit.
pub async fn status(client: &mut Client, timeout: Duration) -> Result<StatusResponse, String> {
    within(timeout, client.status()).await
}

/// Waits for an answer for a limited time.
pub async fn within<T>(
    timeout: Duration,
    asked: impl Future<Output = Result<T, etcd_client::Error>>,
) -> Result<T, String> {
    match tokio::time::timeout(timeout, asked).await {
        Ok(answer) => answer.map_err(|error| reason(&error)),
        Err(_) => Err(format!("no answer within {} s", timeout.as_secs_f64())),
    }
}

/// Returns the id of the member that reports a status.
pub fn member_id(status: &StatusResponse) -> u64 {
    status.header().map_or(0, ResponseHeader::member_id)
}

/// Requests a member's status, connecting included, and its member list.
pub async fn ask(sockets: &Sockets, address: Address) -> Result<Answer, String> {
    let mut client = client(sockets, address).await.map_err(|error| error.to_string())?;
    let asked = Instant::now();
    let status = match status(&mut client, ANSWER_TIMEOUT).await {
        Ok(status) => status,
        // A silent member would be silent again.
        Err(problem) if asked.elapsed() >= ANSWER_TIMEOUT => return Err(problem),
        Err(problem) => {
            return Err(match refusal::user_problem(&problem) {
                Some(advice) => format!("{advice} ({problem})"),
                None => refusal::tls_problem(sockets, address).await.unwrap_or(problem),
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
    let mut answer = Err("there is no way to it".to_owned());
    while answer.is_err()
        && let Some(next) = answers.next().await
    {
        answer = next;
    }
    answer
}

/// Returns an error's cause in few words.
pub fn reason(error: &etcd_client::Error) -> String {
    let mut cause: Option<&(dyn std::error::Error + 'static)> = Some(error);
    while let Some(inner) = cause {
        if let Some(io) = inner.downcast_ref::<std::io::Error>() {
            match access::tls_problem(io) {
                Some(problem) => return problem,
                None if io.kind() == std::io::ErrorKind::NotFound => return "no such socket".to_owned(),
                None if io.get_ref().is_none() => return io.kind().to_string(),
                None => {}
            }
        }
        cause = match inner.downcast_ref::<etcd_client::Error>() {
            Some(etcd_client::Error::GRpcStatus(status)) => Some(status),
            _ => inner.source(),
        };
    }
    let text = match error {
        etcd_client::Error::GRpcStatus(status) if !status.message().is_empty() => status.message().to_owned(),
        _ => error.to_string(),
    };
    printable(&text)
}
