//! Operations on members in containers outside of a run.

use std::path::{Path, PathBuf};

use futures_util::future::join_all;
use recorder_faults::docker::{Engine, FoundCluster, MemberContainer, Selection, SessionLabel, Sidecar, Status};
use recorder_system::address::Address;
use recorder_system::data_dir::DataDir;
use recorder_system::error::{Error, Result};
use tracing::debug;

use super::agents::start_agents;
use crate::access::Access;
use crate::access::credentials::Credentials;
use crate::cluster::Footprint;
use crate::discovery::member_status::MemberStatusRow;
use crate::discovery::query;
use crate::etcd::action::{Condition, ELECTION_TIMEOUT_FLAG, ForcedKill, MemberAction, shutdown_timeout};
use crate::transport::sockets::Sockets;

/// Returns how the members are spoken to: as the options say, or in plain text if the recorder created them.
pub fn access_to(cluster: &FoundCluster, credentials: &Credentials) -> Result<Access> {
    if cluster.made_by_us {
        let clients = cluster.members.iter().flat_map(MemberContainer::client_addresses);
        return Access::to_own(&cluster.flags, clients, std::iter::empty());
    }
    let hosts = cluster.members.iter().filter_map(|member| Some((member, member.tls_host.as_ref()?)));
    let hosts =
        hosts.flat_map(|(member, host)| member.client_addresses().map(|address| (address.into(), host.clone())));
    Access::new(credentials, hosts.collect())
}

/// Returns what the members and these helper containers use of this machine; `None` if a process is unknown.
pub fn footprint(cluster: &FoundCluster, sidecars: &[Sidecar]) -> Option<Footprint> {
    let members = cluster.members.iter().map(|member| member.state.pid);
    let agents = sidecars.iter().map(|sidecar| sidecar.pid);
    Some(Footprint { processes: members.chain(agents).collect::<Option<_>>()?, data: data_path(cluster) })
}

/// Returns the host's path of the first member's first mount.
pub(super) fn data_path(cluster: &FoundCluster) -> Option<PathBuf> {
    cluster.members.first()?.mounts.iter().find_map(|mount| mount.split(' ').nth(1)).map(PathBuf::from)
}

/// Calls `act` with the running members, and with sockets in their network, which this machine may be unable to reach;
/// `None` if another recorder has locked them. `folder` is created for the agent that lends the sockets, and removed.
pub async fn while_locked<T>(
    selection: &Selection,
    folder: &Path,
    credentials: &Credentials,
    act: impl AsyncFnOnce(&[(String, Address)], &Sockets) -> T,
) -> Result<Option<T>> {
    let engine = Engine::connect().await?;
    let (cluster, _) = engine.find_members(selection).await?;
    let cluster = cluster.ok_or_else(|| Error::run("none of the cluster's containers is running"))?;
    let session = SessionLabel::of_this_process("keys");
    let Ok(lock) = engine.lock(&cluster, &session).await else { return Ok(None) };
    let result = async {
        let folder = DataDir::create(folder)?;
        let mut first = cluster.clone();
        first.members.truncate(1);
        let (agents, _, _sidecars) = start_agents(&engine, &first, &session, folder.path(), None).await?;
        let sockets = Sockets::lent(agents[0].clone(), access_to(&cluster, credentials)?);
        let members = cluster.members.iter().map(|member| (member.name.clone(), member.client_address().into()));
        Ok(Some(act(&members.collect::<Vec<_>>(), &sockets).await))
    };
    let result = result.await;
    engine.remove_session(&session).await?;
    engine.unlock(lock).await?;
    result
}

/// Requests the status of all members at once, so that one without an answer delays nothing.
pub async fn rows(cluster: &FoundCluster, credentials: &Credentials) -> Result<Vec<MemberStatusRow>> {
    let sockets = &Sockets::own(access_to(cluster, credentials)?);
    let row = async |member: &MemberContainer| {
        let answer = query::ask_by_any(sockets, member.client_addresses()).await;
        let listener = member.published_client.map(|address| address.to_string());
        let row = MemberStatusRow::from_answer(&member.name, member.client_address().into(), answer);
        MemberStatusRow { listener, condition: Some(Condition::Running), ..row }
    };
    Ok(join_all(cluster.members.iter().map(row)).await)
}

/// Performs an action on a member's container. Does not wait until a started member is ready. Returns why a restart
/// had to kill the member, if it had to.
pub async fn act(engine: &Engine, action: MemberAction, member: &str) -> Result<Option<ForcedKill>> {
    let status = engine.state(member).await?.status;
    if status == Status::Gone {
        return Err(Error::run(format!("container {member} no longer exists")));
    }
    let condition = condition_of(status);
    debug!(member, %action, ?condition, "acting on a container");
    action.check(member, condition)?;
    match (action, condition) {
        (MemberAction::Kill, _) => engine.kill(member, "SIGKILL").await?,
        (MemberAction::Pause, _) => engine.pause(member).await?,
        (MemberAction::Resume, _) => engine.unpause(member).await?,
        (MemberAction::Restart, Condition::Ended) => engine.start(member).await?,
        (MemberAction::Restart, Condition::Running) => {
            let timeout = shutdown_timeout(engine.etcd_setting(member, ELECTION_TIMEOUT_FLAG).await?.as_deref());
            let shutdown_time = engine.restart(member, timeout).await?;
            return Ok((shutdown_time >= timeout).then_some(ForcedKill::TimedOut(timeout)));
        }
        (MemberAction::Restart, Condition::Paused) => {
            engine.kill(member, "SIGKILL").await?;
            engine.start(member).await?;
            return Ok(Some(ForcedKill::Paused));
        }
    }
    Ok(None)
}

/// Returns the condition of the process in a container.
pub fn condition_of(status: Status) -> Condition {
    match status {
        Status::Paused => Condition::Paused,
        Status::Running | Status::Restarting => Condition::Running,
        Status::Created | Status::Exited | Status::Removing | Status::Gone => Condition::Ended,
    }
}
