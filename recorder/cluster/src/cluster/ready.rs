//! Waits until a cluster's members know the same leader, and checks that they can be used.

use std::time::{Duration, Instant};

use etcd_client::StatusResponse;
use futures_util::future::join_all;
use itertools::Itertools;
use recorder_system::address::Address;
use recorder_system::error::{Error, Result};
use recorder_system::{etcd_version, reporter};
use tracing::debug;

use super::{Cluster, Member, Ports, STATUS_TIMEOUT};
use crate::access::{OWN_PASSWORD, OWN_USER};
use crate::discovery::query::count_voters;
use crate::discovery::{identity, refusal};
use crate::etcd;
use crate::transport::client::{client, member_id, reason};
use crate::transport::http;
use crate::transport::sockets::Sockets;

/// Time limit for a new cluster to elect a leader that all members know.
const READY_TIMEOUT: Duration = Duration::from_secs(30);
/// Pause between two status requests to a member that is not ready.
const READY_POLL: Duration = Duration::from_millis(20);
/// Short, because a starting member may accept a connection long before it answers.
const READY_STATUS_TIMEOUT: Duration = Duration::from_millis(200);
/// After this time, a member that does not answer is checked for a permanent cause: TLS or authentication.
const REFUSAL_AFTER: Duration = Duration::from_secs(2);

impl Cluster {
    /// Waits until all members know the same leader. Does not wait for external clusters.
    pub async fn wait_until_ready(&mut self) -> Result<()> {
        if self.platform.may_be_degraded() {
            return self.look_at_endpoints().await;
        }
        let deadline = Instant::now() + READY_TIMEOUT;
        // Logging in takes longer than an answer.
        let has_user = self.client.sockets().access().has_user();
        let status_timeout = if has_user { STATUS_TIMEOUT } else { READY_STATUS_TIMEOUT };
        let mut refusal_at = Instant::now() + REFUSAL_AFTER;
        loop {
            self.platform.check().await?;
            let statuses = join_all(self.members.iter().map(|member| member.status(status_timeout))).await;
            for (member, status) in self.members.iter().zip(&statuses) {
                status.iter().try_for_each(|status| etcd_version::check_member(&member.name, status.version()))?;
            }
            let leader = |status: &std::result::Result<StatusResponse, String>| {
                status.as_ref().ok().map(StatusResponse::leader).filter(|leader| *leader != 0)
            };
            let leaders: Option<Vec<u64>> = statuses.iter().map(leader).collect();
            // Members of different clusters have a leader each, and never the same.
            if leaders.is_some() && self.platform.may_be_misconfigured() {
                self.identify().await?;
            }
            if leaders.is_some_and(|leaders| leaders.iter().all_equal()) {
                for (member, status) in self.members.iter_mut().zip(statuses.iter().flatten()) {
                    member.id.set(member_id(status));
                }
                self.version = etcd::common_version(statuses.iter().flatten().map(StatusResponse::version));
                debug!(members = self.members.len(), version = %self.version, "cluster is ready");
                return Ok(());
            }
            // With authentication on, newer versions do not even tell their status.
            self.check_for_users(&statuses)?;
            if Instant::now() > refusal_at && self.platform.may_be_misconfigured() {
                self.check_for_tls(&statuses).await?;
                refusal_at = Instant::now() + REFUSAL_AFTER;
            }
            if Instant::now() > deadline {
                let problems: Vec<_> = statuses
                    .iter()
                    .zip(&self.members)
                    .map(|(status, member)| match status {
                        Ok(status) if status.leader() == 0 => format!("{} has no leader", member.name),
                        Ok(_) => format!("{} is up", member.name),
                        Err(error) => format!("{}: {error}", member.name),
                    })
                    .collect();
                return Err(Error::run(format!(
                    "the cluster was not ready after {} s: {}{}",
                    READY_TIMEOUT.as_secs(),
                    problems.join("; "),
                    self.platform.last_log_lines().await
                )));
            }
            tokio::time::sleep(READY_POLL).await;
        }
    }

    /// Waits until no member reports a provisional cluster version, from which applications would choose a wrong API.
    pub async fn wait_for_version(&self) -> Result<()> {
        let deadline = Instant::now() + READY_TIMEOUT;
        for member in &self.members {
            while member.request(has_provisional_version).await? {
                if Instant::now() > deadline {
                    return Err(Error::run(format!(
                        "{} did not report the cluster version within {} s",
                        member.name,
                        READY_TIMEOUT.as_secs()
                    ))
                    .hint("check that all members are up"));
                }
                tokio::time::sleep(READY_POLL).await;
            }
        }
        Ok(())
    }

    /// Whether a member answers and knows a leader.
    pub async fn answers(&self, member: usize) -> bool {
        self.members[member].status(READY_STATUS_TIMEOUT).await.is_ok_and(|status| status.leader() != 0)
    }

    /// Makes the members of a new cluster ask for users, if its flags say so.
    pub(super) async fn switch_users_on(&mut self) -> Result<()> {
        let Some(first) = self.members.first().filter(|first| first.location.sockets().access().has_user()) else {
            return Ok(());
        };
        first.request(enable_auth).await??;
        for member in &self.members {
            member.location.sockets().access().forget_tokens().await;
        }
        // Logs in, for which the time limits of later requests are too short on a busy machine.
        self.wait_until_ready().await
    }

    /// Checks that the members form one cluster, and adds the ports that they advertise.
    async fn identify(&mut self) -> Result<()> {
        let answers = join_all(self.members.iter().map(Member::ask)).await;
        let answering =
            || self.members.iter().zip(&answers).filter_map(|(member, answer)| Some((member, answer.as_ref().ok()?)));
        let identities: Vec<_> =
            answering().map(|(member, answer)| (member.name.as_str(), answer.identity())).collect();
        if let Some(problem) = identity::problem(&identities) {
            return Err(Error::environment(problem));
        }
        let learners: Vec<_> = answering()
            .filter(|(_, answer)| answer.status.is_learner())
            .map(|(member, _)| member.name.as_str())
            .collect();
        if !learners.is_empty() {
            return Err(Error::environment(format!("{}: learners do not accept writes", learners.join(", ")))
                .hint("promote each learner with `etcdctl member promote ID`, or remove it from the cluster"));
        }
        let Some(list) = answers.iter().flatten().find_map(|answer| answer.list.as_ref()) else { return Ok(()) };
        self.voters = count_voters(answers.iter().flatten());
        let is_known = |id: u64| identities.iter().any(|(_, identity)| identity.member == id);
        let missing: Vec<_> = list
            .members()
            .iter()
            .filter(|member| !is_known(member.id()))
            .map(|member| member.peer_urls().join(", "))
            .collect();
        for member in list.members() {
            Ports::add(&mut self.ports.peers, member.peer_urls());
            Ports::add(&mut self.ports.clients, member.client_urls());
        }
        if !missing.is_empty() {
            let note = format!(
                "faults cannot be injected into these members, because they are not containers on this machine: {}",
                missing.join("; ")
            );
            if !self.notes.contains(&note) {
                reporter::warning(&note);
                self.notes.push(note);
            }
        }
        Ok(())
    }

    /// Fails when a member that does not answer expects TLS, or other certificates: waiting does not help.
    async fn check_for_tls(&self, statuses: &[std::result::Result<StatusResponse, String>]) -> Result<()> {
        for (member, _) in self.members.iter().zip(statuses).filter(|(_, status)| status.is_err()) {
            let asked = member.request(|sockets, address| async move { refusal::tls_problem(&sockets, address).await });
            if let Some(problem) = asked.await? {
                return Err(Error::environment(problem).context(&member.name));
            }
        }
        Ok(())
    }

    /// Fails when a member refuses this client for good, or the right to `key`. All keys of the run begin as this one.
    pub async fn check_access(&self, key: Vec<u8>) -> Result<()> {
        let tried = self.members.iter().map(|member| {
            let key = key.clone();
            member.request(|sockets, address| async move { refusal::refusal(&sockets, address, &key).await })
        });
        for (member, answer) in self.members.iter().zip(join_all(tried).await) {
            if let Some(problem) = answer? {
                return Err(Error::environment(problem).context(&member.name));
            }
        }
        Ok(())
    }

    /// Fails when one of the members' answers refuses the user, or asks for one: waiting does not help.
    pub(super) fn check_for_users<T>(&self, answers: &[std::result::Result<T, String>]) -> Result<()> {
        let refused = self.members.iter().zip(answers).find_map(|(member, answer)| {
            let reason = answer.as_ref().err()?;
            Some(refusal::user_problem(reason)?.context(&member.name))
        });
        refused.map_or(Ok(()), |refused| Err(Error::environment(refused)))
    }
}

/// Proxies and members that are down have no such page, and waiting for them would not help.
async fn has_provisional_version(sockets: Sockets, address: Address) -> bool {
    let Ok(Ok(response)) = tokio::time::timeout(STATUS_TIMEOUT, http::get(&sockets, address, "/version")).await else {
        return false;
    };
    serde_json::from_slice::<serde_json::Value>(response.body())
        .is_ok_and(|versions| matches!(versions["etcdcluster"].as_str(), Some("not_decided" | "3.0.0")))
}

/// Creates the user, and makes the members ask for users.
async fn enable_auth(sockets: Sockets, address: Address) -> Result<()> {
    let failed = |error: etcd_client::Error| Error::run(format!("cannot enable authentication: {}", reason(&error)));
    let mut client = client(&sockets, address).await?.auth_client();
    client.role_add(OWN_USER).await.map_err(failed)?;
    client.user_add(OWN_USER, OWN_PASSWORD, None).await.map_err(failed)?;
    client.user_grant_role(OWN_USER, OWN_USER).await.map_err(failed)?;
    client.auth_enable().await.map_err(failed)?;
    debug!(user = OWN_USER, "authentication enabled");
    Ok(())
}
