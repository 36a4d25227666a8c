//! Clusters of containers that stay up, created by `recorder up` or found.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use recorder_cluster::access::Access;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::agent::Agent;
use recorder_cluster::cluster::Footprint;
use recorder_cluster::cluster::containers::faults::{self, clear_left_behind, clear_stale, undo_left};
use recorder_cluster::cluster::containers::members::{self, access_to, condition_of, rows};
use recorder_cluster::discovery::member_status::{ClusterStatus, MemberStatusRow};
use recorder_cluster::discovery::query;
use recorder_cluster::transport::sockets::Sockets;
use recorder_faults::docker::{
    ClusterLock, Engine, FoundCluster, Naming, Owner, PublishPorts, Removed, Selection, SessionLabel, Status, UpSpec,
};
use recorder_faults::faults::process;
use recorder_system::error::{Error, Result};
use recorder_system::{CLIENT_PORT, signals};
use run_folder::shell::quoted;
use run_folder::spec::Backend;

use super::Reached;
use crate::cli::ClusterKind;
use crate::cli::up::{FaultsAction, UpCommand};
use crate::commands::block_on;
use crate::plan;
use crate::ui::terminal;

/// Time limit for all members to know a leader.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
const READY_POLL: Duration = Duration::from_millis(100);

/// Starts containers that stay up. If that fails, they are removed.
pub(super) fn bring_up(typed: &UpCommand, session: &str, credentials: &Credentials) -> Result<()> {
    if typed.data_dir.is_some() {
        return Err(Error::usage("--data-dir cannot be used with --cluster docker")
            .hint("omit it; containers store their data in Docker volumes"));
    }
    let etcd = plan::etcd::spec_for_containers(&typed.etcd)?;

    if typed.etcd.is_tls || typed.etcd.has_users {
        return Err(Error::usage(
            "this command does not support --tls or --users with --cluster docker, because existing volumes may \
             hold data created with other settings",
        )
        .hint("use --cluster sandbox"));
    }
    block_on(async {
        let engine = Engine::connect().await?;
        clear_left_behind(&engine).await?;
        let naming = Naming::etcd();
        if let Some(found) = engine.find_cluster(&naming).await? {
            let names = found.naming.members(found.members.len() as u8);
            return Err(Error::usage(format!("containers {names} are already running"))
                .hint("other commands can use them as they are")
                .hints(found.made_by_us.then_some("remove them with `recorder down --cluster docker`")));
        }
        let mut signals = signals::install()?;
        let spec = UpSpec {
            naming,
            nodes: typed.nodes,
            image: typed.etcd.image.clone(),
            version: typed.etcd.clone().with_environment().version,
            etcd,
            publish: PublishPorts::From(CLIENT_PORT),
            session: SessionLabel::of_this_process(session),
            kept: true,
        };
        // Not cancelled by signals: objects that the engine is just creating could not be distinguished from older
        // ones.
        let cluster = engine.up(&spec).await?;
        if let Some(note) = &cluster.image_note {
            terminal::line(note);
        }
        let is_ready = tokio::select! {
            is_ready = prepare(&engine, &cluster, typed, credentials) => is_ready,
            _ = signals.wait_for(Option::is_some) => {
                Err(Error::interrupted("interrupted; the cluster was not started"))
            }
        };
        if is_ready.is_err() {
            // Keeps what existed before, such as data.
            engine.remove_made(&cluster).await?;
        }
        is_ready
    })
}

/// Prints the addresses of the containers that were just started. If they cannot be written, removes the containers.
pub(super) fn print_addresses() -> Result<()> {
    let cluster = block_on(async { Engine::connect().await?.find_cluster(&Naming::etcd()).await });
    let cluster = cluster.map_err(|error| {
        Error::run(error)
            .context("cannot get the addresses of the new containers")
            .hint("they were left running; remove them with `recorder down --cluster docker`")
    })?;
    let cluster = cluster.ok_or_else(|| {
        Error::run("the containers started, but then disappeared")
            .hint("check `docker events --since 5m` for what removed them")
    })?;
    terminal::line(format_args!(
        "started a {}-member cluster in containers from image {}",
        cluster.members.len(),
        cluster.image
    ));
    for member in &cluster.members {
        let listener = member.published_client.unwrap_or_else(|| member.client_address());
        if let Err(error) = terminal::data(format_args!("{}  http://{listener}", member.name)) {
            // Keeps the volumes, which may be older.
            down(false)?;
            return Err(error);
        }
    }
    terminal::line("stop the cluster with `recorder down --cluster docker`; add --volumes to delete its data too");
    Ok(())
}

/// Sets the congestion control of new containers where that is possible, and waits until they are ready.
async fn prepare(engine: &Engine, cluster: &FoundCluster, args: &UpCommand, credentials: &Credentials) -> Result<()> {
    if let Some(algorithm) = args.conditions.congestion_control.unwrap_or_default().algorithm() {
        // A separate session, so that removing its helper containers leaves the members.
        let session = SessionLabel::of_this_process("congestion-control");
        let folder = std::env::temp_dir().join(format!("laggard-up-{}", std::process::id()));
        let setting = faults::at_each_member(engine, cluster, &session, &folder, |agent| {
            agent.set_congestion_control(algorithm).map(|()| Vec::new())
        });
        let result = setting.await;
        engine.remove_session(&session).await?;
        if let Err(error) = result {
            super::report_congestion_control(&error.one_line(), args.conditions.congestion_control)?;
        }
    }
    wait_until_ready(engine, cluster, args, credentials).await
}

/// Waits until all members know a leader, and checks their version.
async fn wait_until_ready(
    engine: &Engine,
    cluster: &FoundCluster,
    typed: &UpCommand,
    credentials: &Credentials,
) -> Result<()> {
    let deadline = Instant::now() + READY_TIMEOUT;
    loop {
        let rows = rows(cluster, credentials).await?;
        if rows.iter().all(|row| row.problem.is_none()) {
            let version = rows.iter().find_map(|row| row.version.clone()).unwrap_or_default();
            // --etcd takes precedence over the environment.
            let asked = if typed.etcd.program.is_some() {
                typed.etcd.version.clone()
            } else {
                typed.etcd.clone().with_environment().version
            };
            return match asked {
                Some(asked) if asked.trim_start_matches('v') != version => Err(Error::environment(format!(
                    "image {} contains etcd {version}, but --etcd-version or $ETCD_VERSION requires {asked}",
                    cluster.image
                ))
                .hint("use --image to choose an image with that version")),
                _ => Ok(()),
            };
        }
        if Instant::now() > deadline {
            let mut problem = format!("the cluster was not ready after {} s", READY_TIMEOUT.as_secs());
            for row in rows.iter().filter(|row| row.problem.is_some()) {
                let lines = engine.last_log_lines(&row.member).await;
                problem += &format!("\n{}: {}{lines}", row.member, row.problem.clone().unwrap_or_default());
            }
            return Err(Error::run(problem));
        }
        tokio::time::sleep(READY_POLL).await;
    }
}

/// Returns the containers' status; `None` when there are none. Containers that the user has not chosen get no login.
pub(super) fn status(kind: &ClusterKind, credentials: &Credentials) -> Result<Option<ClusterStatus>> {
    block_on(async {
        let time = chrono::Utc::now();
        let engine = Engine::connect().await?;
        let (cluster, idle) = engine.find_members(&kind.selection()).await?;
        let (image, made_by_us) = match (&cluster, idle.first()) {
            (Some(cluster), _) => (&cluster.image, cluster.made_by_us),
            (None, Some(idle)) => (&idle.image, idle.made_by_us),
            (None, None) => return Ok(None),
        };
        let maker = if made_by_us { "created by the recorder" } else { "not created by the recorder" };
        let mut about = format!("containers on Docker engine {}, image {image}, {maker}", engine.version());
        let mut members = match &cluster {
            Some(cluster)
                if *kind == ClusterKind::Auto && cluster.owner == Owner::Other && credentials.has_identity() =>
            {
                about += "; add --cluster docker to send them your credentials";
                rows(cluster, &credentials.without_identity()).await?
            }
            Some(cluster) => rows(cluster, credentials).await?,
            None => Vec::new(),
        };
        members.extend(idle.iter().map(|member| {
            let listener = member.published_client.map(|address| address.to_string());
            let problem = format!("its container {}", member.state);
            let condition = Some(condition_of(member.state.status));
            MemberStatusRow { listener, condition, ..MemberStatusRow::unreachable(&member.name, "-", problem) }
        }));
        members.sort_by(|one, other| one.member.cmp(&other.member));
        Ok(Some(ClusterStatus::new(time, Backend::Docker, about, members, &BTreeMap::new())))
    })
}

/// Returns how the members are spoken to.
pub(super) fn access(selection: &Selection, credentials: &Credentials) -> Result<Access> {
    block_on(async {
        match Engine::connect().await?.find_members(selection).await? {
            (Some(cluster), _) => access_to(&cluster, credentials),
            (None, _) => Ok(Access::default()),
        }
    })
}

/// Returns what the running members use of this machine.
pub(super) fn footprint(selection: &Selection) -> Result<Option<Footprint>> {
    let (cluster, _) = block_on(async { Engine::connect().await?.find_members(selection).await })?;
    Ok(cluster.and_then(|cluster| members::footprint(&cluster, &[])))
}

/// Whether a recorder created the containers.
pub(in crate::commands) fn are_made_by_recorder(selection: &Selection) -> Result<bool> {
    block_on(async {
        let engine = Engine::connect().await?;
        let listed = engine.list(&engine.names(selection).await?).await?;
        Ok(!listed.is_empty() && listed.iter().all(|member| member.made_by_us))
    })
}

/// Removes the containers that the recorder created, and with `volumes` their data; `None` when there were none.
pub(super) fn down(volumes: bool) -> Result<Option<()>> {
    block_on(async {
        let engine = Engine::connect().await?;
        undo_left(&engine).await?;
        Ok(announce(&engine.down(&Naming::etcd(), volumes).await?))
    })
}

/// Removes the containers that a session of this name created, with their data; `None` when there were none.
pub(super) fn down_session(session: &str) -> Result<Option<()>> {
    block_on(async {
        let engine = Engine::connect().await?;
        let listed = engine.list(&Naming::etcd()).await?;
        if listed.is_empty() || listed.iter().any(|member| member.session() != Some(session)) {
            return Ok(None);
        }
        undo_left(&engine).await?;
        Ok(announce(&engine.down_with_own_data(&Naming::etcd()).await?))
    })
}

fn announce(removed: &Removed) -> Option<()> {
    (!removed.is_empty()).then(|| terminal::line(format_args!("removed {removed}")))
}

/// Locks the containers, if some run, against other recorders, until the lock is released or this process ends.
pub(in crate::commands) async fn lock(selection: &Selection, session: &str) -> Result<Option<(Engine, ClusterLock)>> {
    let engine = Engine::connect().await?;
    let (Some(cluster), _) = engine.find_members(selection).await? else { return Ok(None) };
    let lock = engine.lock(&cluster, &SessionLabel::of_this_process(session)).await?;
    Ok(Some((engine, lock)))
}

/// Lists or clears the faults in each member's network; `None` when there are no containers.
pub(super) fn faults(selection: &Selection, action: &FaultsAction) -> Result<Option<()>> {
    let is_clearing = matches!(action, FaultsAction::Clear { .. });
    block_on(async {
        let engine = Engine::connect().await?;
        // If some faults on processes cannot be undone, the others are cleared first, and the error is returned at the
        // end.
        let undone = if is_clearing { process::engine::clear_left_at(&engine).await } else { Ok(Vec::new()) };
        let left = if is_clearing { Vec::new() } else { process::engine::left_at(&engine)? };
        clear_stale(&engine).await?;
        let (cluster, idle) = engine.find_members(selection).await?;
        if cluster.is_none() && idle.is_empty() {
            return undone.map(|_| None);
        }
        // A write error must not prevent clearing, so it is returned at the end too.
        let mut printed = terminal::data_lines(left.iter().map(|(name, what)| format!("{name}: {what}")))
            .and_then(|()| terminal::data_lines(undone.iter().flatten()));
        // Members with such a fault need no report that nothing else was found.
        let is_reported = |member: &str| {
            left.iter().any(|(name, _)| name == member) || undone.iter().flatten().any(|undone| undone.name == member)
        };
        for member in idle.iter().filter(|member| left.iter().all(|(name, _)| *name != member.name)) {
            let why = match member.state.status {
                Status::Paused => &format!("cannot inspect its network; run `docker unpause {}`", member.name),
                _ => "it has no network, so there are no network faults",
            };
            terminal::line(format_args!("container {} {}: {why}", member.name, member.state));
        }
        if let Some(cluster) = cluster {
            let session = SessionLabel::of_this_process("faults");
            // Faults of a running run must not be cleared. Listing them disturbs nothing.
            let lock = if is_clearing { Some(engine.lock(&cluster, &session).await?) } else { None };
            let folder = std::env::temp_dir().join(format!("laggard-faults-{}", std::process::id()));
            let act = |agent: &Agent| match action {
                FaultsAction::Show { .. } => agent.show_faults(),
                FaultsAction::Clear { all, .. } => agent.clear_faults(*all),
            };
            let done = faults::at_each_member(&engine, &cluster, &session, &folder, act).await;
            engine.remove_session(&session).await?;
            if let Some(lock) = lock {
                engine.unlock(lock).await?;
            }
            let done = if is_clearing { done? } else { super::faults::by_slowed_member(&cluster, &done?) };
            for (member, lines) in done.iter().filter(|(member, lines)| !lines.is_empty() || !is_reported(member)) {
                printed = printed.and_then(|()| terminal::data_lines(super::faults::describe(action, member, lines)));
            }
        }
        undone.and(printed).map(Some)
    })
}

/// Returns how a program on the host reaches the members; `None` when there are no containers.
pub(super) fn endpoints(selection: &Selection, place: &str, credentials: &Credentials) -> Result<Option<Reached>> {
    let endpoints = block_on(async {
        let engine = Engine::connect().await?;
        let Some(cluster) = engine.find_cluster(&engine.names(selection).await?).await? else { return Ok(None) };
        let sockets = Sockets::own(access_to(&cluster, credentials)?);
        let mut endpoints = Vec::new();
        for member in &cluster.members {
            for address in member.client_addresses() {
                if query::ask(&sockets, address.into()).await.is_ok() {
                    endpoints.push(sockets.access().url(address, address.into()));
                    break;
                }
            }
        }
        Ok(Some(Reached { endpoints, flags: cluster.made_by_us.then_some(cluster.flags), authority: None }))
    })?;
    if endpoints.is_some() && place != "client" {
        return Err(Error::usage("--at is not supported for containers")
            .hint(format!("use `docker exec -it {} PROGRAM`", quoted(place))));
    }
    Ok(endpoints)
}
