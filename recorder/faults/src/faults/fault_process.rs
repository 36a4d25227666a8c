//! Starts fault processes and exchanges requests and reports with them.

pub mod serve;

use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use recorder_system::error::{Error, Result};
use recorder_system::messages::Connection;
use tracing::debug;

use super::protocol::{Report, Request};

/// Time that a fault process may take to heal and end; longer than netem may take to drain.
const HEAL_MAX: Duration = Duration::from_secs(15);
const HEAL_POLL: Duration = Duration::from_millis(2);
/// Message for a fault process that has ended.
pub const ENDED: &str = "it exited unexpectedly";

/// A running fault process. Dropping the value ends its requests, which heals all its faults, and waits until it closes
/// the connection.
#[derive(Debug)]
pub struct FaultProcess {
    connection: Arc<Connection>,
    /// Absent if another process has started it.
    child: Option<Child>,
    reader: Option<JoinHandle<()>>,
}

impl FaultProcess {
    /// Starts a fault process. `place` may change the command so that it runs in another namespace; by default it runs
    /// in the calling thread's.
    pub fn start(place: impl FnOnce(&mut Command)) -> Result<Self> {
        let (connection, child) = start(place).map_err(cannot_start)?;
        Ok(Self { connection: Arc::new(connection), child: Some(child), reader: None })
    }

    /// Wraps the connection to a fault process that another process has started.
    pub fn connected(connection: Connection) -> Self {
        Self { connection: Arc::new(connection), child: None, reader: None }
    }

    /// Calls `take` with each report; the last one says that the process has ended.
    pub fn report_to(&mut self, take: impl Fn(Report) + Send + 'static) -> Result<()> {
        let connection = self.connection.clone();
        let pass_on = move || {
            while let Ok(Some(report)) = connection.receive() {
                debug!(?report, "received");
                take(report);
            }
            take(Report::Failed { id: None, error: ENDED.into() });
        };
        self.reader =
            Some(std::thread::Builder::new().name("fault-reports".into()).spawn(pass_on).map_err(cannot_start)?);
        Ok(())
    }

    /// Sends a request; false when the process has ended or does not read its requests.
    pub fn send(&self, request: &Request) -> bool {
        let result = self.connection.send(request);
        if !matches!(request, Request::KeepAlive) {
            debug!(?request, ?result, "sent");
        }
        result.is_ok()
    }
}

impl Drop for FaultProcess {
    fn drop(&mut self) {
        self.connection.end_sending();
        // It closes the connection when it has healed everything. A stopped process never does.
        let deadline = Instant::now() + HEAL_MAX;
        while self.reader.as_ref().is_some_and(|reader| !reader.is_finished()) && Instant::now() < deadline {
            std::thread::sleep(HEAL_POLL);
        }
        if let Some(child) = &mut self.child {
            // Fails only if it has ended.
            let _ = child.kill();
            let _ = child.wait();
        }
        self.connection.close();
        if let Some(reader) = self.reader.take() {
            let _ = reader.join();
        }
    }
}

/// Starts a fault process and returns the connection to it.
pub fn start(place: impl FnOnce(&mut Command)) -> std::io::Result<(Connection, Child)> {
    let (ours, its) = Connection::pair()?;
    // The running program itself, even if its file has been moved or replaced.
    let mut command = Command::new("/proc/self/exe");
    command.arg0("recorder").arg("hold").stdin(its).stdout(Stdio::null());
    place(&mut command);
    Ok((ours, command.spawn()?))
}

fn cannot_start(error: std::io::Error) -> Error {
    Error::run(format!("cannot start the fault injector: {error}"))
}
