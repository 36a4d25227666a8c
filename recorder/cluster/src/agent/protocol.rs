//! Messages between the recorder and an agent.

use recorder_faults::faults::Mechanism;
use recorder_system::error::{Error, Result};
use serde::{Deserialize, Serialize};

/// Name of the socket in the shared folder.
pub(crate) const SOCKET: &str = "agents";

/// An agent's first message.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Hello {
    /// The agent's location: a member's name, or that of the clients' location.
    pub name: String,
    /// Version and build of the recorder that it runs.
    pub build: String,
    /// Boot id of the running kernel.
    pub boot_id: String,
}

impl Hello {
    /// Returns the message of this process, with `name` as its location.
    pub(crate) fn from_here(name: &str) -> Self {
        let boot_id = procfs::sys::kernel::random::boot_id().unwrap_or_default();
        Self { name: name.to_owned(), build: build(), boot_id }
    }

    /// Checks that both ends run the same build on the same kernel, and so share a clock.
    pub fn check(&self) -> Result<()> {
        let here = Self::from_here(&self.name);
        if self.boot_id != here.boot_id {
            return Err(Error::environment(
                "cannot time faults accurately: the Docker engine runs in a VM or on another machine, so it does \
                 not share the recorder's clock",
            )
            .hint("run the recorder on the same machine as the Docker engine"));
        }
        if self.build != here.build {
            return Err(Error::environment(format!(
                "the helper container for {} runs a different build of the recorder ({}) than this process ({})",
                self.name, self.build, here.build
            ))
            .hint("if the recorder was just rebuilt, run the command again"));
        }
        Ok(())
    }
}

/// Returns the running program's version and its file's size, which distinguishes builds.
fn build() -> String {
    let bytes = std::fs::metadata("/proc/self/exe").map_or(0, |data| data.len());
    format!("{}, {bytes} bytes", env!("CARGO_PKG_VERSION"))
}

/// A request of the recorder.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// A TCP socket of the namespace.
    Socket,
    /// A netlink socket that lists the namespace's TCP connections.
    Lister,
    /// A new fault process, and a connection to it.
    FaultProcess,
    /// Whether a fault mechanism works.
    Try(Mechanism),
    /// This congestion control for the namespace's TCP connections.
    SetCongestionControl(String),
    /// A list of the faults in the namespace.
    ShowFaults,
    /// Removal of faults.
    ClearFaults {
        /// Also those that Laggard did not make.
        all: bool,
    },
}

/// An agent's answer: lines of text, or the reason of a failure. A requested file descriptor is attached.
pub type Reply = Result<Vec<String>>;
