//! Explains why a member refuses this client: TLS, the user, or a missing right.

use std::time::Duration;

use etcd_client::{Compare, CompareOp, Txn, TxnOp};
use recorder_system::address::Address;
use recorder_system::error::{Error, Result};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::access::rights::Request;
use crate::access::{Protocol, TlsProblem};
use crate::transport::client::{client, reason};
use crate::transport::sockets::Sockets;

/// Time limit for a member's answer in another protocol.
const PROTOCOL_TIMEOUT: Duration = Duration::from_secs(1);
/// A minimal TLS `ClientHello`: one old cipher suite and no extension. The random bytes may have any value.
const TLS_HELLO: &[u8] =
    b"\x16\x03\x01\0\x2d\x01\0\0\x29\x03\x03--------------------------------\0\0\x02\xc0\x2f\x01\0";
/// First byte of a TLS server's answer: an alert or a handshake record.
const TLS_ANSWERS: [u8; 2] = [0x15, 0x16];
/// Parts of etcd's error messages for requests without a user, where authentication is on.
const NEEDS_USER: [&str; 2] = ["user name is empty", "invalid auth token"];
/// The same for a user that it does not know, or with another password.
const WRONG_USER: &str = "authentication failed";

/// Returns why a member that does not answer refuses this client for good: it expects TLS, or other certificates.
pub(crate) async fn tls_problem(sockets: &Sockets, address: Address) -> Option<TlsProblem> {
    let is_tls = sockets.access().is_tls(address);
    let asked = async {
        let mut stream = sockets.open(address, Protocol::Grpc).await?;
        if !is_tls {
            stream.write_all(TLS_HELLO).await?;
        }
        // With TLS, a member refuses the client's certificate after the handshake.
        stream.read_u8().await
    };
    match tokio::time::timeout(PROTOCOL_TIMEOUT, asked).await.ok()? {
        Ok(first) => (!is_tls && TLS_ANSWERS.contains(&first)).then_some(TlsProblem::Expected),
        Err(error) => TlsProblem::from_io(&error),
    }
}

/// Returns why a member refuses this client for good: it expects TLS, other certificates, another user, or a user with the
/// right to `key`. All keys of the command begin as this one.
pub async fn refusal(sockets: &Sockets, address: Address, key: &[u8]) -> Option<Error> {
    let reason = try_key(sockets, address, key).await.err()?;
    match access_problem(&reason, key) {
        Some(problem) => Some(problem),
        None => tls_problem(sockets, address).await.filter(|problem| *problem != TlsProblem::Closed).map(Error::from),
    }
}

fn access_problem(reason: &str, key: &[u8]) -> Option<Error> {
    let shared = key.iter().rposition(|byte| *byte == b'/').unwrap_or(0);
    let missing_right = Request::Keys(&String::from_utf8_lossy(&key[..=shared])).missing_right(reason);
    missing_right.or_else(|| user_problem(reason))
}

/// Returns what to do if a member's answer to a status request asks for a user, another one, or one with more rights.
pub(crate) fn user_problem(reason: &str) -> Option<Error> {
    if NEEDS_USER.iter().any(|part| reason.contains(part)) {
        Some(Error::new(format!("etcd requires authentication ({reason})")).hint("add --user NAME"))
    } else if reason.contains(WRONG_USER) {
        Some(Error::new(format!("etcd rejected the login ({reason})")).hint("check the name and password in --user"))
    } else {
        Request::Status.missing_right(reason)
    }
}

/// Tries whether a member lets the user read and write a key, without changing it; returns the member's error message, if
/// any.
async fn try_key(sockets: &Sockets, address: Address, key: &[u8]) -> Result<(), String> {
    let mut client = client(sockets, address).await.map_err(|error| error.one_line())?;
    // No key has this version, so the put is only checked.
    let never = Compare::version(key, CompareOp::Less, 0);
    let txn = Txn::new().when([never]).and_then([TxnOp::put(key, "", None)]).or_else([TxnOp::get(key, None)]);
    let timeout = PROTOCOL_TIMEOUT + sockets.access().login_allowance(address);
    let answer = tokio::time::timeout(timeout, client.txn(txn)).await.map_err(|error| error.to_string())?;
    answer.map(drop).map_err(|error| reason(&error))
}
