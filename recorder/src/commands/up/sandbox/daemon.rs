//! The part of a running sandbox that is inside, as its pid 1: runs the cluster, and answers commands.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::net::TcpListener;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use recorder_cluster::cluster::{Cluster, Member};
use recorder_cluster::discovery::member_status::{self, ClusterStatus, MemberStatusRow};
use recorder_cluster::etcd;
use recorder_cluster::etcd::action::{Condition, ForcedKill, MemberAction};
use recorder_cluster::etcd::member_processes::MemberProcesses;
use recorder_system::error::{Error, Result};
use recorder_system::messages::{self, Connection, Listener};
use recorder_system::signals::{self, first_signal};
use run_folder::spec::{Backend, ClusterSpec};
use tokio::io::AsyncReadExt;
use tokio::sync::watch;

use super::listeners::{self, OwnerGate};
use super::protocol::{self, Request, StatusResponse, respond};
use super::start;
use super::state::{State, StateFolder};
use crate::commands::block_on;
use crate::ui::terminal;

/// Pause after a connection that could not be accepted.
const PAUSE: Duration = Duration::from_secs(2);
/// Name of the clients' location.
pub(super) const CLIENT: &str = "client";

/// Starts the cluster and runs it until a signal or a command ends it. `starter` is notified when it is ready; if that
/// connection closes earlier, the start is cancelled.
pub(super) fn run_cluster(
    programs: &[etcd::Program],
    spec: &ClusterSpec,
    folder: &StateFolder,
    state: &State,
    listeners: Vec<TcpListener>,
    gate: OwnerGate,
    starter: UnixStream,
) -> Result<()> {
    block_on(async {
        let signals = signals::install()?;
        let failed = |error: io::Error| {
            Error::environment(format!("the sandbox daemon cannot communicate with `recorder up`: {error}"))
        };
        starter.set_nonblocking(true).map_err(failed)?;
        let mut starter = tokio::net::UnixStream::from_std(starter).map_err(failed)?;
        let starting = async {
            let congestion_control = Some(spec.congestion_control.unwrap_or_default());
            let spec = ClusterSpec { congestion_control, ..spec.clone() };
            let mut cluster = Cluster::up(programs, &spec, &state.data, None).await?;
            cluster.establish_conditions().await.map(|()| cluster)
        };
        let cluster = tokio::select! {
            cluster = starting => cluster?,
            signal = first_signal(signals.clone()) => return Err(interrupted(signal)),
            // Nothing is ever sent, so this is the end of the connection.
            _ = starter.read_u8() => return Err(interrupted("`recorder up` exiting")),
        };
        if let Some(problem) = &cluster.congestion_control_problem {
            crate::commands::up::report_congestion_control(problem, spec.congestion_control)?;
        }
        listeners::forward(listeners, gate, &cluster).await?;
        let (stop, mut stopped) = watch::channel(false);
        let served = Served { cluster: Arc::new(cluster), state: Arc::new(state.clone()), stop };
        folder.remove_control_socket();
        let control = Listener::open(&folder.control_socket())
            .map_err(|error| Error::environment(format!("cannot create the sandbox's control socket: {error}")))?;
        starter.try_write(&[start::READY]).map_err(|_| interrupted("`recorder up` exiting"))?;
        drop(starter);
        tokio::select! {
            () = serve(control, served) => {}
            _ = first_signal(signals) => {}
            // An error would mean that no command can request the end any more.
            _ = stopped.wait_for(|stopped| *stopped) => {}
        }
        Ok(())
    })
}

fn interrupted(by: &str) -> Error {
    Error::interrupted(format!("interrupted by {by}; the cluster was not started"))
}

/// The cluster that commands refer to.
#[derive(Clone)]
struct Served {
    cluster: Arc<Cluster>,
    state: Arc<State>,
    stop: watch::Sender<bool>,
}

async fn serve(listener: Listener, served: Served) {
    loop {
        match messages::wait_for(&listener).await.and_then(|()| listener.accept()) {
            Ok(command) => drop(tokio::spawn(served.clone().answer(command))),
            Err(error) => {
                terminal::line(format_args!("warning: cannot accept a connection on the control socket: {error}"));
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

impl Served {
    async fn answer(self, command: Connection) {
        let Some(request) = protocol::request(&command).await else { return };
        match request {
            Request::Status => respond(&command, Ok(StatusResponse::from(self.status().await)), &[]),
            Request::Place { at } => match self.namespaces(&at).await {
                Ok(files) => {
                    let endpoints: Vec<_> = self.cluster.members.iter().map(Member::client_url).collect();
                    respond(&command, Ok(endpoints), &files);
                }
                Err(error) => respond(&command, Err::<(), _>(error), &[]),
            },
            Request::Act { action, member } => respond(&command, self.act(action, &member).await, &[]),
            Request::Stop => {
                respond(&command, Ok((self.member_names(), &self.state.data)), &[]);
                self.stop.send_replace(true);
            }
        }
    }

    fn member_names(&self) -> Vec<&str> {
        self.cluster.members.iter().map(|member| member.name.as_str()).collect()
    }

    async fn act(&self, action: MemberAction, member: &str) -> Result<Option<ForcedKill>> {
        let known = self.cluster.members.iter().position(|known| known.name == member);
        let index = known.ok_or_else(|| {
            Error::usage(format!("unknown member {member}")).hint("list the members with `recorder status`")
        })?;
        self.cluster.platform.act(index, action).await
    }

    async fn status(&self) -> ClusterStatus {
        let time = chrono::Utc::now();
        let states = self.cluster.platform.child_processes().map(MemberProcesses::states).unwrap_or_default();
        // Each from its own namespace, which no fault affects. Members that cannot answer are not awaited.
        let answers = join_all(self.cluster.members.iter().enumerate().map(async |(at, member)| {
            if states.get(at).is_some_and(|(condition, _)| *condition != Condition::Running) {
                return Err("its process is paused or has exited".to_owned());
            }
            member.ask().await
        }));
        let answers = answers.await;
        // A member may have ended meanwhile.
        let states = self.cluster.platform.child_processes().map(MemberProcesses::states).unwrap_or_default();
        let rows = self.cluster.members.iter().zip(answers).enumerate().map(|(at, (member, answer))| {
            let (condition, cause) = states.get(at).cloned().map_or((None, None), |(is, cause)| (Some(is), cause));
            let row = MemberStatusRow::from_answer(&member.name, member.client_address, answer);
            MemberStatusRow {
                listener: self.state.members.get(at).map(|listener| listener.address.to_string()),
                condition,
                member_id: Some(member_status::hexadecimal(member.id.get())),
                // The known cause is more useful than a missing answer.
                problem: cause.filter(|_| !row.answers()).or_else(|| row.problem.clone()),
                ..row
            }
        });
        ClusterStatus::new(time, Backend::Sandbox, self.state.to_string(), rows.collect(), &BTreeMap::new())
    }

    /// Opens the user namespace and the network namespace of a location; none on loopback ports.
    async fn namespaces(&self, at: &str) -> Result<Vec<OwnedFd>> {
        let member = self.cluster.members.iter().find(|member| member.name == at);
        let location = match member {
            Some(member) => &member.location,
            None if at == CLIENT => &self.cluster.client,
            None => {
                let names = self.member_names().join(", ");
                return Err(Error::usage(format!("--at: unknown location {at:?}"))
                    .hint(format!("use one of {CLIENT}, {names}")));
            }
        };
        // `down` kills every process in the networks that it gets, so it must never get the machine's.
        if self.state.loopback.is_some() {
            return Ok(Vec::new());
        }
        // The path refers to the thread that opens it.
        let open = |kind: &str| File::open(format!("/proc/thread-self/ns/{kind}")).map(OwnedFd::from);
        let opened = location.run(async move { Ok(vec![open("user")?, open("net")?]) }).await?;
        opened.map_err(|error: io::Error| Error::run(format!("cannot open the namespaces of {at}: {error}")))
    }
}
