//! Removes a workload's keys, and no others, from a cluster that outlives the run.

use std::ops::Range;
use std::time::{Duration, Instant};

use etcd_client::{DeleteOptions, GetOptions};
use recorder_cluster::access::Access;
use recorder_cluster::discovery::query;
use recorder_cluster::transport;
use recorder_cluster::transport::addresses::Endpoint;
use recorder_cluster::transport::sockets::Sockets;
use recorder_system::address::Address;

use super::failover::Failover;
use super::initial_keys::PAGE_KEYS;

/// Time limit for the whole removal.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for an election in progress.
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);
const LEADER_POLL: Duration = Duration::from_millis(100);

/// Why some keys may remain.
#[derive(Debug)]
pub enum Left {
    /// No member serves requests: none answers, or none that answers knows a leader.
    Unserved(String),
    /// The members refuse the removal, or take too long.
    Unremoved(String),
}

impl std::fmt::Display for Left {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (Self::Unserved(problem) | Self::Unremoved(problem)) = self;
        f.write_str(problem)
    }
}

/// A range of keys.
#[derive(Debug, Clone)]
pub struct KeyRange(Range<Vec<u8>>);

impl KeyRange {
    /// Returns the keys that begin with `prefix`, which is text and not empty.
    pub fn with_prefix(prefix: &str) -> Self {
        let mut end = prefix.as_bytes().to_vec();
        *end.last_mut().expect("an empty prefix would stand for the user's keys too") += 1;
        Self(prefix.into()..end)
    }

    /// Returns the keys before and after `inner`, which lies within this range.
    pub fn without(self, inner: Self) -> Vec<Self> {
        vec![Self(self.0.start..inner.0.start), Self(inner.0.end..self.0.end)]
    }
}

/// Removes these keys, and returns their number.
pub async fn remove(endpoints: &[Endpoint], access: &Access, keys: &[KeyRange]) -> Result<u64, Left> {
    let members: Vec<_> = endpoints.iter().map(|endpoint| (endpoint.name.clone(), endpoint.address)).collect();
    remove_at(&members, &Sockets::own(access.clone()), keys).await
}

/// As [`remove`], at the members with these names and addresses.
pub async fn remove_at(members: &[(String, Address)], sockets: &Sockets, keys: &[KeyRange]) -> Result<u64, Left> {
    let removed = async {
        let serving = serving(members, sockets).await.map_err(Left::Unserved)?;
        tracing::debug!(members = serving.len(), "removing the keys");
        let mut clients = Vec::new();
        for address in serving {
            let client = transport::client(sockets, address).await;
            clients.push(client.map_err(|error| Left::Unremoved(error.one_line()))?.kv_client());
        }
        let mut clients = Failover::new(clients);
        let mut count = 0;
        for range in keys {
            count += remove_pages(&mut clients, range).await.map_err(Left::Unremoved)?;
        }
        Ok(count)
    };
    let removed = tokio::time::timeout(TIMEOUT, removed).await;
    removed.unwrap_or_else(|_| Err(Left::Unremoved(format!("timed out after {} s", TIMEOUT.as_secs()))))
}

/// Returns the members that answer and know a leader; the others would delay the removal.
async fn serving(members: &[(String, Address)], sockets: &Sockets) -> Result<Vec<Address>, String> {
    let deadline = Instant::now() + LEADER_TIMEOUT;
    let addresses: Vec<Address> = members.iter().map(|(_, address)| *address).collect();
    loop {
        let answers = query::ask_all(sockets, addresses.iter().copied()).await;
        let (mut serving, mut problems) = (Vec::new(), Vec::new());
        let may_change = answers.iter().any(Result::is_ok) && Instant::now() < deadline;
        for ((name, address), answer) in members.iter().zip(answers) {
            match answer {
                Ok(answer) if answer.status.leader() != 0 => serving.push(*address),
                Ok(_) => problems.push(format!("{name} has no leader")),
                Err(problem) => problems.push(format!("{name}: {problem}")),
            }
        }
        if !serving.is_empty() {
            return Ok(serving);
        }
        if !may_change {
            return Err(problems.join("; "));
        }
        tokio::time::sleep(LEADER_POLL).await;
    }
}

/// Removes the keys in pages: a member that applies a removal does nothing else, and the cluster has other users.
async fn remove_pages(members: &mut Failover, KeyRange(keys): &KeyRange) -> Result<u64, String> {
    let first = keys.start.as_slice();
    let mut count = 0;
    loop {
        let options = GetOptions::new().with_range(keys.end.clone()).with_limit(PAGE_KEYS).with_keys_only();
        let page = members
            .ask(|mut member| {
                let options = options.clone();
                async move { member.get(first, Some(options)).await }
            })
            .await?;
        let Some(last) = page.kvs().last() else { return Ok(count) };
        let options = DeleteOptions::new().with_range([last.key(), &[0]].concat());
        members
            .ask(|mut member| {
                let options = options.clone();
                async move { member.delete(first, Some(options)).await }
            })
            .await?;
        count += page.kvs().len() as u64;
    }
}
