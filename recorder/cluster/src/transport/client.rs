//! Makes etcd clients of single members, and asks members for their status.

use std::time::Duration;

use etcd_client::{Client, ResponseHeader, StatusResponse};
use recorder_system::address::Address;
use recorder_system::error;
use recorder_system::error::Error;
use recorder_system::printable;

use super::sockets::Sockets;
use super::unary::{Keepalive, UnaryClient};
use crate::access::TlsProblem;

/// How etcd and its gRPC server begin their errors for a request that exceeds `--max-request-bytes`.
pub const TOO_LARGE_MESSAGES: [&str; 2] =
    ["etcdserver: request is too large", "grpc: received message larger than max"];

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
    UnaryClient::new(sockets, address, keepalive.map(Keepalive::new)).etcd_client().await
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
        Err(_) => Err(format!("no response within {} s", timeout.as_secs_f64())),
    }
}

/// Returns the id of the member that reports a status.
pub fn member_id(status: &StatusResponse) -> u64 {
    status.header().map_or(0, ResponseHeader::member_id)
}

/// Returns an index, a revision or a size of a status. These are never 0, which is what gRPC gives for a missing field.
pub fn reported<T: Default + PartialEq>(value: T) -> Option<T> {
    (value != T::default()).then_some(value)
}

/// Returns an error's cause in few words.
pub fn reason(error: &etcd_client::Error) -> String {
    let mut cause: Option<&(dyn std::error::Error + 'static)> = Some(error);
    while let Some(inner) = cause {
        if let Some(io) = inner.downcast_ref::<std::io::Error>() {
            match TlsProblem::from_io(io) {
                Some(problem) => return Error::from(problem).one_line(),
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
