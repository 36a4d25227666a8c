//! The connection to the recorder's process on a member's host.

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicI64, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures_util::future::{BoxFuture, try_join_all};
use itertools::Itertools;
use recorder_faults::docker::logs;
use recorder_faults::faults::connections::Connection as TcpConnection;
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::protocol as fault;
use recorder_faults::faults::queue::rules::firewall::Admitted;
use recorder_system::clock::{monotonic_ns, unix_ns};
use recorder_system::data_dir::DataDir;
use recorder_system::error::{Error, Result};
use recorder_system::messages::Connection;
use recorder_system::{CLIENT_PORT, PEER_PORT, lock};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::oneshot;
use tracing::debug;

use super::clock::HostClock;
use super::protocol::{Answer, Begin, Connected, HostFacts, HostState, Line, Request, Start};
use super::route::{self, Route};
use super::source_echo;
use super::ssh::{Program, RemoteProcess, Ssh};
use crate::etcd::action::{ACTION_TIMEOUT, ForcedKill, MemberAction};
use crate::transport::sockets::RemoteObserver;

/// Interval between two questions for the host's time.
const STATE_INTERVAL: Duration = Duration::from_millis(200);
/// A host that says nothing for longer counts as lost. Its process ends the member after the same time.
pub(super) const SILENCE_MAX: Duration = Duration::from_secs(10);
/// Time limit for an answer, except that to an action on the member.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for the process to end its member and to remove its data.
const END_TIMEOUT: Duration = Duration::from_secs(20);
const END_POLL: Duration = Duration::from_millis(10);
const LOST: &str =
    "lost the connection to the host; it will stop its member and remove any faults automatically within 10 s";

/// A member's host. Dropping the value ends the recorder's process there, and with it the member and its faults.
#[derive(Debug)]
pub struct Host {
    /// As it was typed.
    pub name: String,
    route: Route,
    /// The folder for its member's data.
    pub(crate) data: PathBuf,
    /// Facts about it.
    pub facts: HostFacts,
    /// Process id of its member; 0 before the start.
    member: AtomicI32,
    /// Whether the member's end is expected.
    expects_end: AtomicBool,
    link: Arc<Link>,
    /// Kept because its end closes the connection.
    _process: Option<RemoteProcess>,
}

/// What the threads of a connection share.
#[derive(Debug)]
struct Link {
    out: Mutex<UnixStream>,
    next: AtomicU32,
    /// Absent when the connection is lost.
    conversations: Mutex<Option<HashMap<u32, Waiting>>>,
    /// Copy of the member's log.
    log: File,
    clock: HostClock,
    /// By how much the host's wall clock is ahead.
    wall_ahead_ns: AtomicI64,
    received_ns: AtomicI64,
    /// How the member or the connection ended.
    ended: Mutex<Option<End>>,
    /// States with a lower number are those before the last action on the member.
    acted: AtomicU32,
    is_over: AtomicBool,
}

/// Why a host no longer serves a run.
#[derive(Debug)]
enum End {
    MemberExited(Error),
    ConnectionLost,
}

/// What waits for the host's messages of a conversation.
#[derive(Debug)]
enum Waiting {
    Answer(oneshot::Sender<Value>),
    /// The time when the request for it was sent.
    State(i64),
    /// The other end of a fault process's connection.
    Fault(Arc<Connection>),
}

impl Host {
    /// Copies the programs to a host where they are missing, and starts the recorder's process there. What the member logs
    /// is copied to `log`; `run` names the folder of its data, which is in `place`, if that is given.
    pub(super) async fn connect(
        name: &str,
        scratch: &Arc<DataDir>,
        recorder: &Program,
        etcd: &Program,
        run: &str,
        place: Option<&Path>,
        log_path: &Path,
    ) -> Result<Self> {
        let failed = |error: io::Error| Error::run(format!("{name}: {error}"));
        let log = File::options().create(true).append(true).open(log_path).map_err(failed)?;
        let (route, ours, process) = match route::from_environment(name)? {
            Some(route) if !route.etcd.ends_with(&etcd.sha256) => {
                return Err(Error::usage(
                    "with --client-at HOST, all runs must use the same etcd binary, which is copied from this machine",
                )
                .hint("record each etcd version with a separate command"));
            }
            Some(route) => {
                let connected = UnixStream::connect(route.socket.as_deref().unwrap_or(Path::new("")));
                (route, connected.map_err(failed)?, None)
            }
            None => {
                let ssh = Ssh::open(name, scratch).await?;
                let prepared = ssh.prepare(recorder, etcd, place).await?;
                let (ours, theirs) = UnixStream::pair().map_err(failed)?;
                let process = ssh.start(&prepared, theirs.into(), log.try_clone().map_err(failed)?).await?;
                (ssh.route(&prepared)?, ours, Some(process))
            }
        };
        let data = route.data.join(run);
        ours.set_write_timeout(Some(SILENCE_MAX)).map_err(failed)?;
        let begin = Begin { data: data.clone(), address: route.address };
        write(&ours, &Line { number: 0, message: serde_json::to_value(&begin).ok() });
        let mut lines = BufReader::new(ours.try_clone().map_err(failed)?);
        let first = tokio::task::spawn_blocking(move || (first_line(&mut lines), lines));
        let (first, lines) = first.await.map_err(|error| failed(io::Error::other(error)))?;
        let Some(Line { message: Some(facts), .. }) = first else {
            let why = match &process {
                Some(process) => process.why_it_ended().await,
                None => LOST.to_owned(),
            };
            let said = logs::quoted(&std::fs::read_to_string(log_path).unwrap_or_default());
            return Err(Error::environment(format!("{name}: {why}{said}")));
        };
        let facts: Answer<HostFacts> = serde_json::from_value(facts).map_err(|error| failed(error.into()))?;
        let facts = facts.map_err(|problem| Error::environment(problem).context(name))?;
        let link = Arc::new(Link {
            out: Mutex::new(ours),
            next: AtomicU32::new(1),
            conversations: Mutex::new(Some(HashMap::new())),
            log,
            clock: HostClock::default(),
            wall_ahead_ns: AtomicI64::default(),
            received_ns: AtomicI64::new(monotonic_ns()),
            ended: Mutex::default(),
            acted: AtomicU32::default(),
            is_over: AtomicBool::default(),
        });
        let (reading, asking) = (link.clone(), link.clone());
        let host_name = name.to_owned();
        thread("host-answers", move || {
            reading.read(lines);
            debug!(host = host_name, "connection to the host closed");
        })?;
        thread("host-state", move || asking.ask_for_time())?;
        let host = Self {
            name: name.to_owned(),
            route,
            data,
            facts,
            member: AtomicI32::default(),
            expects_end: AtomicBool::default(),
            link,
            _process: process,
        };
        // So that times can be converted from the beginning.
        while host.link.clock.offset(0).error_ns == i64::MAX {
            host.check()?;
            tokio::time::sleep(STATE_INTERVAL / 20).await;
        }
        Ok(host)
    }

    /// Closes the member's ports to all machines but these hosts and this machine, which has the clients.
    pub(crate) async fn admit_only(&self, hosts: &[Arc<Self>]) -> Result<()> {
        let address = self.address();
        let for_clients = SocketAddr::from((address, CLIENT_PORT));
        let for_peers = SocketAddr::from((address, PEER_PORT));
        self.ask::<()>(&Request::EchoSources(vec![for_clients, for_peers])).await?;
        let request = Request::FindSource(for_peers);
        let (of_peers, of_clients) = tokio::join!(
            try_join_all(hosts.iter().map(|host| host.ask::<Option<Ipv4Addr>>(&request))),
            tokio::task::spawn_blocking(move || source_echo::find_source(for_clients))
        );
        // A machine that cannot connect is reported when the members have started.
        let found = of_peers?.into_iter().chain(of_clients.ok()).flatten();
        let sources = hosts.iter().map(|host| host.address()).chain(found).sorted().dedup().collect();
        self.ask(&Request::Admit(Admitted { address, ports: vec![CLIENT_PORT, PEER_PORT], sources })).await
    }

    /// Starts the host's member.
    pub(crate) async fn start_member(&self, name: &str, flags: Vec<String>, is_supervised: bool) -> Result<()> {
        let start = Start { name: name.to_owned(), program: self.route.etcd.clone(), flags, is_supervised };
        self.member.store(self.ask(&Request::Start(start)).await?, Ordering::Relaxed);
        debug!(member = name, host = %self.name, pid = self.process_id(), "member started");
        Ok(())
    }

    /// Performs an action on the member, and returns why a restart had to kill it, if it had to.
    pub(crate) async fn act(&self, action: MemberAction) -> Result<Option<ForcedKill>> {
        debug!(host = %self.name, %action, "acting on a member");
        let (process_id, killed) = self.ask(&Request::Act(action)).await?;
        self.member.store(process_id, Ordering::Relaxed);
        Ok(killed)
    }

    /// Returns the member's process id on the host.
    pub(crate) fn process_id(&self) -> i32 {
        self.member.load(Ordering::Relaxed)
    }

    /// Sets whether the member's exit is expected.
    pub(crate) fn expect_ended(&self, expected: bool) {
        self.expects_end.store(expected, Ordering::Relaxed);
    }

    /// Returns the address on this machine that SSH forwards to the member.
    pub(crate) fn forwarded_address(&self) -> SocketAddr {
        self.route.forwarded
    }

    /// Fails when the member has ended unexpectedly, or the connection.
    pub(crate) fn check(&self) -> Result<()> {
        if self.expects_end.load(Ordering::Relaxed) {
            return Ok(());
        }
        match &*lock(&self.link.ended) {
            None => Ok(()),
            Some(End::MemberExited(error)) => Err(self.failed(error.clone())),
            Some(End::ConnectionLost) => Err(self.failed(LOST)),
        }
    }

    /// The host's monotonic clock.
    pub fn clock(&self) -> &HostClock {
        &self.link.clock
    }

    /// By how much the host's wall clock is ahead.
    pub(crate) fn wall_ahead_ns(&self) -> i64 {
        self.link.wall_ahead_ns.load(Ordering::Relaxed)
    }

    /// Sends a request and waits for its answer.
    async fn ask<T: DeserializeOwned>(&self, request: &Request) -> Result<T> {
        let (sender, answer) = oneshot::channel();
        self.link.begin(Waiting::Answer(sender), request);
        let timeout = if matches!(request, Request::Act(_)) { ACTION_TIMEOUT } else { ANSWER_TIMEOUT };
        let answer = match tokio::time::timeout(timeout, answer).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(_)) => return Err(self.failed(LOST)),
            Err(_) => return Err(self.failed(format!("no response within {} s", timeout.as_secs()))),
        };
        let answer: Answer<T> = serde_json::from_value(answer).map_err(|error| self.failed(error.to_string()))?;
        if matches!(request, Request::Act(_)) {
            self.link.acted.store(self.link.next.load(Ordering::Relaxed), Ordering::Relaxed);
            lock(&self.link.ended).take_if(|ended| matches!(ended, End::MemberExited(_)));
        }
        answer.map_err(|problem| self.failed(problem))
    }

    /// Starts a fault process on the host.
    pub(crate) fn fault_process(&self) -> Result<FaultProcess> {
        self.relay_faults(&Request::FaultProcess)
    }

    /// Connects to the supervisor of the member's fsync calls.
    pub(crate) fn disk(&self) -> Result<FaultProcess> {
        self.relay_faults(&Request::Disk)
    }

    fn relay_faults(&self, request: &Request) -> Result<FaultProcess> {
        let failed = |error: io::Error| self.failed(format!("cannot connect to the fault injector: {error}"));
        let (ours, theirs) = Connection::pair().map_err(failed)?;
        let theirs = Arc::new(theirs);
        let number = self.link.begin(Waiting::Fault(theirs.clone()), request);
        let link = self.link.clone();
        thread("host-faults", move || {
            while let Ok(Some(request)) = theirs.receive::<fault::Request>() {
                link.send(number, serde_json::to_value(request.with_times(|ns| link.clock.to_theirs(ns))).ok());
            }
            link.send(number, None);
        })?;
        Ok(FaultProcess::connected(ours))
    }

    /// Its address for other members and for clients.
    pub fn address(&self) -> Ipv4Addr {
        self.route.address
    }

    /// Ends the member, and waits until its data are removed. Returns what failed, in a sentence.
    pub(crate) async fn end(&self) -> Option<String> {
        self.link.end();
        let began = Instant::now();
        // The process closes the connection when it has done everything.
        while lock(&self.link.conversations).is_some() {
            if began.elapsed() > END_TIMEOUT {
                let (name, limit_s) = (&self.name, END_TIMEOUT.as_secs());
                return Some(format!(
                    "{name}: the remote recorder did not exit within {limit_s} s; the next run on that host will \
                     clean up after it"
                ));
            }
            tokio::time::sleep(END_POLL).await;
        }
        None
    }

    fn failed(&self, problem: impl Into<Error>) -> Error {
        Error::run(problem).context(&self.name)
    }
}

impl RemoteObserver for Host {
    fn connections(&self) -> BoxFuture<'_, io::Result<(i64, Vec<TcpConnection>)>> {
        Box::pin(async {
            let (time_ns, found) =
                self.ask(&Request::Connections).await.map_err(|error| io::Error::other(error.one_line()))?;
            Ok((self.link.clock.to_ours(time_ns), found))
        })
    }

    fn time_connect(&self, address: SocketAddr, timeout: Duration) -> BoxFuture<'_, io::Result<(i64, Option<f64>)>> {
        Box::pin(async move {
            let request = Request::Connect { address, timeout_ms: timeout.as_millis() as u64 };
            let connected: Connected = self.ask(&request).await.map_err(|error| io::Error::other(error.one_line()))?;
            Ok((self.link.clock.to_ours(connected.start_ns), connected.took_us))
        })
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        self.link.end();
    }
}

impl Link {
    /// Begins a conversation, and returns its number. If the connection is lost, `waiting` is dropped.
    fn begin(&self, waiting: Waiting, request: &Request) -> u32 {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        if let Some(conversations) = &mut *lock(&self.conversations) {
            conversations.insert(number, waiting);
        }
        self.send(number, serde_json::to_value(request).ok());
        number
    }

    fn send(&self, number: u32, message: Option<Value>) {
        write(&lock(&self.out), &Line { number, message });
    }

    /// Takes in what the host says until the connection ends.
    fn read(&self, mut lines: BufReader<UnixStream>) {
        while let Some(line) = next_line(&mut lines) {
            let received_ns = monotonic_ns();
            self.received_ns.store(received_ns, Ordering::Relaxed);
            self.take_in(line, received_ns);
        }
        lock(&self.ended).get_or_insert(End::ConnectionLost);
        // Dropping the senders ends the waiting for answers.
        for waiting in lock(&self.conversations).take().unwrap_or_default().into_values() {
            if let Waiting::Fault(connection) = waiting {
                // An error means that the recorder listens no longer.
                let _ = connection.send(&fault::Report::Failed { id: None, error: LOST.into() });
                connection.close();
            }
        }
    }

    fn take_in(&self, line: Line, received_ns: i64) {
        if let (0, Some(Value::String(logged))) = (line.number, &line.message) {
            // A log that cannot be written is no reason to end the run.
            let _ = (&self.log).write_all(logged.as_bytes());
            return;
        }
        let mut conversations = lock(&self.conversations);
        let Some(conversations) = &mut *conversations else { return };
        match (conversations.remove(&line.number), line.message) {
            (Some(Waiting::Answer(sender)), Some(message)) => drop(sender.send(message)),
            (Some(Waiting::State(sent_ns)), Some(message)) => {
                let Ok(Ok(state)) = serde_json::from_value::<Answer<HostState>>(message) else { return };
                self.clock.add(sent_ns, received_ns, state.monotonic_ns);
                let apart_ns = (state.unix_ns - state.monotonic_ns) - (unix_ns() - monotonic_ns());
                let wall_ahead_ns = apart_ns + self.clock.offset(received_ns).ahead_ns;
                self.wall_ahead_ns.store(wall_ahead_ns, Ordering::Relaxed);
                if line.number >= self.acted.load(Ordering::Relaxed) {
                    *lock(&self.ended) = state.ended.map(End::MemberExited);
                }
            }
            (Some(Waiting::Fault(connection)), Some(message)) => {
                if let Ok(report) = serde_json::from_value::<fault::Report>(message) {
                    // As above.
                    let _ = connection.send(&report.with_times(|ns| self.clock.to_ours(ns)));
                }
                conversations.insert(line.number, Waiting::Fault(connection));
            }
            (Some(Waiting::Fault(connection)), None) => connection.close(),
            _ => {}
        }
    }

    /// Asks for the host's time until the connection ends, which a silent host does too.
    fn ask_for_time(&self) {
        while !self.is_over.load(Ordering::Relaxed) {
            self.begin(Waiting::State(monotonic_ns()), &Request::State);
            std::thread::sleep(STATE_INTERVAL);
            let silent_ns = monotonic_ns() - self.received_ns.load(Ordering::Relaxed);
            if u128::from(silent_ns.unsigned_abs()) > SILENCE_MAX.as_nanos() {
                // Ends the thread that reads.
                let _ = lock(&self.out).shutdown(std::net::Shutdown::Both);
                return;
            }
        }
    }

    fn end(&self) {
        self.is_over.store(true, Ordering::Relaxed);
        // It fails when the connection is lost.
        let _ = lock(&self.out).shutdown(std::net::Shutdown::Write);
    }
}

fn write(mut out: &UnixStream, line: &Line) {
    let Ok(mut line) = serde_json::to_vec(line) else { return };
    line.push(b'\n');
    // A broken connection is noticed by the thread that reads.
    let _ = out.write_all(&line);
}

/// Reads the first line of the recorder's process, after whatever a login shell prints; `None` at the end.
fn first_line(lines: &mut BufReader<UnixStream>) -> Option<Line> {
    let mut text = String::new();
    while lines.read_line(&mut text).ok()? > 0 {
        match serde_json::from_str(&text) {
            Ok(line) => return Some(line),
            Err(_) => text.clear(),
        }
    }
    None
}

/// Reads the next line; `None` at the end, or when it is none of ours.
fn next_line(lines: &mut BufReader<UnixStream>) -> Option<Line> {
    let mut text = String::new();
    lines.read_line(&mut text).ok()?;
    serde_json::from_str(&text).ok()
}

fn thread(name: &str, work: impl FnOnce() + Send + 'static) -> Result<()> {
    let started = std::thread::Builder::new().name(name.to_owned()).spawn(work);
    started.map(drop).map_err(|error| Error::run(format!("cannot start a thread for a host connection: {error}")))
}
