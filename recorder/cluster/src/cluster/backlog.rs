//! Waits until a cluster has applied the writes that an earlier run left on their way.
//!
//! After heavy loss, a follower's connection to the leader can stay stalled for seconds, with forwarded writes in it. No
//! status or metric shows them. A new proposal takes the same way, so it is applied only after them.

use std::time::Duration;

use etcd_client::{Compare, CompareOp, Txn, TxnOp};
use futures_util::future::try_join_all;
use itertools::Itertools;
use recorder_system::address::Address;
use recorder_system::error::Result;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tonic::Code;

use super::Cluster;
use crate::transport::client::client;
use crate::transport::sockets::Sockets;

const BACKLOG_TIMEOUT: Duration = Duration::from_secs(30);
/// A proposal is lost when etcd replaces a stalled connection, so it is repeated.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// After the first round, all earlier writes are committed. After the second, every member has applied them.
const ROUNDS: usize = 2;

impl Cluster {
    /// Waits until every member has applied all earlier writes, and returns a warning if that takes too long. `key` is one
    /// that the run may use; it is not changed.
    pub async fn wait_for_backlog(&self, key: &[u8]) -> Result<Option<String>> {
        let deadline = Instant::now() + BACKLOG_TIMEOUT;
        for _ in 0..ROUNDS {
            let proposals = self.members.iter().map(|member| {
                let key = key.to_vec();
                member.request(move |sockets, address| async move {
                    timeout_at(deadline, propose_nothing(sockets, address, key)).await
                })
            });
            let results = self.members.iter().zip(try_join_all(proposals).await?);
            let late =
                results.filter(|(_, result)| !matches!(result, Ok(Ok(())))).map(|(member, _)| &member.name).join(", ");
            if !late.is_empty() {
                return Ok(Some(format!(
                    "{late} did not catch up within {} s before this run, so earlier writes may have slowed it down",
                    BACKLOG_TIMEOUT.as_secs()
                )));
            }
        }
        Ok(None)
    }
}

/// Sends a transaction through the Raft log until the member has applied it. Its condition never holds.
async fn propose_nothing(sockets: Sockets, address: Address, key: Vec<u8>) -> Result<()> {
    let never = Compare::version(key.clone(), CompareOp::Less, 0);
    let txn = Txn::new().when([never]).and_then([TxnOp::delete(key, None)]);
    let mut client = client(&sockets, address).await?.kv_client();
    loop {
        match timeout(ATTEMPT_TIMEOUT, client.txn(txn.clone())).await {
            Ok(Ok(_)) => return Ok(()),
            // etcd checks permissions when it applies a request.
            Ok(Err(etcd_client::Error::GRpcStatus(status))) if status.code() == Code::PermissionDenied => return Ok(()),
            _ => sleep(RETRY_PAUSE).await,
        }
    }
}
