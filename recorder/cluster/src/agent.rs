//! Agents: recorder processes inside containers that do what only a process in that network namespace can do: create
//! sockets, start fault processes, list and clear faults.
//!
//! Agents lend sockets instead of streaming rows: a socket belongs to the namespace that it was created in, whichever
//! process uses it. So the recorder measures, samples and probes with the same code and clock as in the sandbox, and no
//! row can be lost or delayed between two processes. Entering the namespaces from outside would need root.
//!
//! Both ends communicate over a Unix socket in a folder that the container shares ([`protocol`]). When the recorder ends,
//! however it ends, the connection closes: the agent's fault processes heal their faults, then the agent ends and with
//! it its container.

pub mod protocol;
pub mod serve;

use std::io;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use recorder_faults::faults::Mechanism;
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use recorder_system::messages::{self, Connection};
use tracing::debug;

use self::protocol::{Hello, Reply, Request, SOCKET};
use crate::transport::sockets::SocketLender;

/// Leaves the offloads of the network's links as they are.
pub(crate) const KEEP_OFFLOADS: &str = "--keep-offloads";
const SILENT: &str = "no response; its container may be paused";
/// Time limit for an agent's answer; no request takes long.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// The recorder's connection to one agent. Dropping it ends the agent.
#[derive(Debug)]
pub struct Agent {
    name: String,
    /// Locked from a request until its answer.
    connection: Mutex<Connection>,
    /// Set after a request that timed out.
    is_silent: AtomicBool,
}

impl Agent {
    /// Starts a fault process in the agent's namespace.
    pub fn fault_process(&self) -> Result<FaultProcess> {
        Ok(FaultProcess::connected(self.borrow(&Request::FaultProcess)?.into()))
    }

    /// Tests whether a fault mechanism works, without affecting any packet.
    pub fn try_mechanism(&self, mechanism: Mechanism) -> Result<()> {
        self.ask(&Request::Try(mechanism)).map(drop).map_err(Error::environment)
    }

    /// Sets TCP's congestion control in the namespace, which must be one that Laggard created.
    pub fn set_congestion_control(&self, algorithm: &str) -> Result<()> {
        self.ask(&Request::SetCongestionControl(algorithm.to_owned())).map(drop)
    }

    /// Lists the faults in the namespace, one a line, including those that Laggard did not make.
    pub fn show_faults(&self) -> Result<Vec<String>> {
        Ok(self.ask(&Request::ShowFaults)?.0)
    }

    /// Removes Laggard's faults from the namespace and, with `all`, any other qdisc on its links. Returns what was
    /// removed.
    pub fn clear_faults(&self, all: bool) -> Result<Vec<String>> {
        Ok(self.ask(&Request::ClearFaults { all })?.0)
    }

    /// Ends the agent, even while requests are pending.
    pub fn end(&self) {
        lock(&self.connection).close();
    }

    /// Fails when the agent is gone.
    pub fn check(&self) -> Result<()> {
        let connection = lock(&self.connection);
        match (connection.is_closed(), self.is_silent.load(Ordering::Relaxed)) {
            (false, _) => Ok(()),
            (true, false) => Err(self.failed("the connection closed unexpectedly")),
            (true, true) => Err(self.failed(SILENT)),
        }
    }

    fn borrow(&self, request: &Request) -> Result<OwnedFd> {
        self.ask(request)?.1.pop().ok_or_else(|| self.failed("its response contains no file descriptor"))
    }

    fn ask(&self, request: &Request) -> Result<(Vec<String>, Vec<OwnedFd>)> {
        let connection = lock(&self.connection);
        match connection.send(request).and_then(|()| connection.receive_within::<Reply>(ANSWER_TIMEOUT)) {
            Ok(Some((Ok(lines), lent))) => Ok((lines, lent)),
            Ok(Some((Err(error), _))) => Err(self.failed(error)),
            Ok(None) => Err(self.failed("the connection closed unexpectedly")),
            Err(error) if error.kind() == io::ErrorKind::TimedOut => {
                // A late answer would be taken for the answer to the next request.
                connection.close();
                self.is_silent.store(true, Ordering::Relaxed);
                Err(self.failed(SILENT))
            }
            Err(error) => Err(self.failed(error.to_string())),
        }
    }

    fn failed(&self, problem: impl Into<Error>) -> Error {
        Error::run(problem).context(format_args!("the recorder's helper process for {} failed", self.name))
    }
}

impl SocketLender for Agent {
    fn socket(&self) -> io::Result<OwnedFd> {
        self.borrow(&Request::Socket).map_err(|error| io::Error::other(error.one_line()))
    }

    fn lister(&self) -> io::Result<OwnedFd> {
        self.borrow(&Request::Lister).map_err(|error| io::Error::other(error.one_line()))
    }
}

/// The socket on which agents connect.
#[derive(Debug)]
pub struct Listener(messages::Listener);

impl Listener {
    /// Listens in `folder`, which is shared with the containers.
    pub fn open(folder: &Path) -> Result<Self> {
        // A socket's path is limited; the path of an open folder under `/proc` is always short enough.
        let listener = std::fs::File::open(folder).and_then(|open| {
            messages::Listener::open(&Path::new("/proc/self/fd").join(open.as_raw_fd().to_string()).join(SOCKET))
        });
        listener.map(Self).map_err(|error| {
            Error::run(format!(
                "cannot create a socket for the recorder's helper containers in {}: {error}",
                folder.display()
            ))
        })
    }

    /// Waits for an agent at each of the locations `names`, and returns them in that order, each with its process id.
    pub fn expect(&self, names: &[String], timeout: Duration) -> Result<Vec<(Agent, i32)>> {
        let deadline = Instant::now() + timeout;
        let mut come: Vec<Option<(Agent, i32)>> = names.iter().map(|_| None).collect();
        while come.iter().any(Option::is_none) {
            let left = deadline.saturating_duration_since(Instant::now());
            let mut waiting = [PollFd::new(self.0.as_fd(), PollFlags::POLLIN)];
            let timeout = PollTimeout::try_from(left).unwrap_or(PollTimeout::MAX);
            let ready = poll(&mut waiting, timeout).map_err(|errno| {
                Error::run(format!("cannot wait for the recorder's helper containers to start: {errno}"))
            })?;
            if ready == 0 {
                let missing: Vec<_> = names.iter().zip(&come).filter(|(_, come)| come.is_none()).collect();
                let missing: Vec<_> = missing.iter().map(|(name, _)| name.as_str()).collect();
                return Err(Error::run(format!(
                    "timed out waiting for the recorder's helper container for {} to start",
                    missing.join(", ")
                ))
                .hint("check that Docker responds (`docker ps`), then try again"));
            }
            let failed = |error: io::Error| {
                Error::run(format!("cannot communicate with the recorder's helper container: {error}"))
            };
            let connection = self.0.accept().map_err(failed)?;
            let hello = match connection.receive_within::<Hello>(ANSWER_TIMEOUT) {
                Ok(Some((hello, _))) => hello,
                Ok(None) => continue,
                Err(error) if error.kind() == io::ErrorKind::TimedOut => continue,
                Err(error) => return Err(failed(error)),
            };
            hello.check()?;
            if let Some(at) = names.iter().position(|name| *name == hello.name) {
                let process = connection.peer().map_err(failed)?.pid();
                debug!(location = %hello.name, pid = process, "agent connected");
                let (connection, is_silent) = (Mutex::new(connection), AtomicBool::new(false));
                come[at] = Some((Agent { name: hello.name, connection, is_silent }, process));
            }
        }
        Ok(come.into_iter().flatten().collect())
    }
}
