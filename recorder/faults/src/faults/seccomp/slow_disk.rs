//! Starts a member's supervisor process.

use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;

use recorder_system::error::{Error, Result};
use recorder_system::messages::Connection;

use super::{filter, serve};
use crate::faults::fault_process::FaultProcess;

/// A member's supervisor process, which serves all restarts of the member. Dropping the value kills it, so the member
/// must have ended.
#[derive(Debug)]
pub struct Supervisor {
    child: Child,
    /// Where starting members and the recorder send what the supervisor is to serve.
    connection: Arc<Connection>,
}

impl Supervisor {
    /// Starts the supervisor of a member, which holds every call for `latency_us` in addition to any fault.
    pub fn start(member: &str, latency_us: u64) -> Result<Self> {
        let start = || {
            let (ours, its) = Connection::pair()?;
            // The running program itself, even if its file has been moved or replaced.
            let mut command = Command::new("/proc/self/exe");
            command.arg0("recorder").arg("supervise").arg(latency_us.to_string()).stdin(its).stdout(Stdio::null());
            // In its own process group, so that signals to the recorder's group do not end a process that members
            // depend on.
            Ok(Self { child: command.process_group(0).spawn()?, connection: Arc::new(ours) })
        };
        start().map_err(|error: std::io::Error| {
            Error::run(format!("cannot start the helper process that delays {member}'s fsync calls: {error}"))
        })
    }

    /// Makes `command` start under the filter, with this supervisor answering. If that fails, the command does not
    /// start.
    pub fn supervise(&self, command: &mut Command) {
        let connection = self.connection.clone();
        // SAFETY: both functions consist of system calls; they neither allocate nor lock.
        unsafe { command.pre_exec(move || filter::hand_over(filter::install()?, connection.as_fd())) };
    }

    /// Puts the calling thread under the filter permanently, with this supervisor answering.
    pub fn supervise_this_thread(&self) -> std::io::Result<()> {
        filter::hand_over(filter::install()?, self.connection.as_fd())
    }

    /// Returns the process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns the exit status if the process has ended.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok().flatten()
    }

    /// Returns a connection for faults of the member's disk, instead of an earlier one. Dropping it heals them.
    pub fn fault_process(&self) -> Result<FaultProcess> {
        let connect = || {
            let (ours, its) = Connection::pair()?;
            self.connection.send_with(&serve::RECORDER, &[its.into()])?;
            Ok(FaultProcess::connected(ours))
        };
        connect().map_err(|error: std::io::Error| {
            Error::run(format!("cannot reach the helper process that delays fsync calls: {error}"))
        })
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        // Fails only if it has ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
