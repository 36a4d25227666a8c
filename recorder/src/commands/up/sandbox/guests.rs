//! Ends the programs that `recorder exec` started. They share only a network with the sandbox, not its pid namespace, so
//! the kernel does not end them with it. Their network identifies them and all their descendants.

use std::fs::File;
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt;
use std::time::{Duration, Instant};

use itertools::Itertools;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use procfs::process::{Process, all_processes};
use recorder_system::error::{Error, Result};
use recorder_system::printable;

use crate::ui::terminal;

/// Time for programs to exit after each signal.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(20);

/// The network namespaces of a sandbox.
#[derive(Default)]
pub(super) struct Networks {
    /// Device and inode of each.
    ids: Vec<(u64, u64)>,
    /// Kept open, because the kernel reuses the inode of a namespace that is gone.
    files: Vec<File>,
}

/// A process in one of the networks.
struct Guest {
    pid: i32,
    name: String,
}

impl Networks {
    pub(super) fn add(&mut self, namespace: OwnedFd) -> Result<()> {
        let file = File::from(namespace);
        let metadata =
            file.metadata().map_err(|error| Error::run(format!("cannot identify the sandbox's network: {error}")))?;
        self.ids.push((metadata.dev(), metadata.ino()));
        self.files.push(file);
        Ok(())
    }

    /// Ends the processes that remain after the sandbox's own have exited: by SIGTERM, and then by SIGKILL.
    pub(super) fn end_guests(&self) -> Result<()> {
        let guests = self.guests()?;
        if guests.is_empty() {
            return Ok(());
        }
        send(&guests, Signal::SIGTERM);
        let kill_time = Instant::now() + EXIT_TIMEOUT;
        loop {
            std::thread::sleep(POLL);
            let remaining = self.guests()?;
            if remaining.is_empty() {
                terminal::line(format_args!(
                    "stopped programs still running in the sandbox's network: {}",
                    describe(&guests)
                ));
                return Ok(());
            }
            if Instant::now() > kill_time + EXIT_TIMEOUT {
                return Err(Error::run(format!(
                    "cannot stop these programs in the sandbox's network: {}",
                    describe(&remaining)
                ))
                .hint("run `kill -9 PID` as the user who owns them"));
            }
            // In every round, because they may have forked.
            if Instant::now() > kill_time {
                send(&remaining, Signal::SIGKILL);
            }
        }
    }

    /// Lists the processes in the networks, except this one and its ancestors: `down` may itself run under `exec`.
    fn guests(&self) -> Result<Vec<Guest>> {
        let ancestors: Vec<i32> = std::iter::successors(Some(Pid::this().as_raw()), |pid| parent(*pid)).collect();
        let processes =
            all_processes().map_err(|error| Error::environment(format!("cannot list processes: {error}")))?;
        // Processes that cannot be read have exited, or belong to other users.
        let guests =
            processes.flatten().filter(|process| !ancestors.contains(&process.pid) && self.contains(process.pid));
        Ok(guests.filter_map(|process| Some(Guest { pid: process.pid, name: process.stat().ok()?.comm })).collect())
    }

    fn contains(&self, pid: i32) -> bool {
        let namespace = std::fs::metadata(format!("/proc/{pid}/ns/net"));
        namespace.is_ok_and(|namespace| self.ids.contains(&(namespace.dev(), namespace.ino())))
    }
}

fn parent(pid: i32) -> Option<i32> {
    Some(Process::new(pid).and_then(|process| process.stat()).ok()?.ppid)
}

fn send(guests: &[Guest], signal: Signal) {
    for guest in guests {
        // A process that survives is reported later.
        let _ = kill(Pid::from_raw(guest.pid), signal);
    }
}

fn describe(guests: &[Guest]) -> String {
    guests.iter().map(|guest| format!("{} ({})", printable(&guest.name), guest.pid)).join(", ")
}
