//! Removes a workload's keys, and no others, from a cluster that outlives the run.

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

/// Removes every key that begins with `prefix`.
pub async fn remove(endpoints: &[Endpoint], access: &Access, prefix: &str) -> Result<(), Left> {
    let members: Vec<_> = endpoints.iter().map(|endpoint| (endpoint.name.clone(), endpoint.address)).collect();
    remove_at(&members, &Sockets::own(access.clone()), prefix).await
}

/// As [`remove`], at the members with these names and addresses.
pub async fn remove_at(members: &[(String, Address)], sockets: &Sockets, prefix: &str) -> Result<(), Left> {
    let removed = async {
        let serving = serving(members, sockets).await.map_err(Left::Unserved)?;
        tracing::debug!(prefix, members = serving.len(), "removing the keys");
        remove_pages(&serving, sockets, prefix).await.map_err(Left::Unremoved)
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
async fn remove_pages(addresses: &[Address], sockets: &Sockets, prefix: &str) -> Result<(), String> {
    let mut members = Vec::new();
    for address in addresses {
        let client = transport::client(sockets, *address).await.map_err(|error| error.one_line())?;
        members.push(client.kv_client());
    }
    let mut asked = Failover::new(members);
    loop {
        let options = GetOptions::new().with_prefix().with_limit(PAGE_KEYS).with_keys_only();
        let page = asked
            .ask(|mut member| {
                let options = options.clone();
                async move { member.get(prefix, Some(options)).await }
            })
            .await?;
        let Some(last) = page.kvs().last() else { return Ok(()) };
        let options = DeleteOptions::new().with_range([last.key(), &[0]].concat());
        asked
            .ask(|mut member| {
                let options = options.clone();
                async move { member.delete(prefix, Some(options)).await }
            })
            .await?;
    }
}
