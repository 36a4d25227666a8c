//! The folder by which commands find a running sandbox. It belongs to the user, and is locked while the sandbox runs.
//! The lock belongs to the daemon's processes, which distinguishes a running sandbox from a killed one.
//!
//! All access uses open folders, because paths below `/run` are different inside the sandbox.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::fcntl::{OFlag, openat, renameat};
use nix::sys::stat::{Mode, fstat, mkdirat};
use nix::unistd::{UnlinkatFlags, geteuid, unlinkat};
use recorder_system::data_dir;
use recorder_system::error::{Error, Result};
use recorder_system::process_stat::ProcessStat;
use recorder_system::runtime_folder::location;
use run_folder::spec::Loopback;
use serde::{Deserialize, Serialize};

use crate::ui::terminal;

const STATE_FILE: &str = "state.json";
const NEW_STATE_FILE: &str = "state.json.new";
const CONTROL_SOCKET: &str = "control";
const LOG_FILE: &str = "log";

/// Time limit for removing the data of a killed sandbox, whose last processes may still be ending.
const CLEARING_TIMEOUT: Duration = Duration::from_secs(3);
const CLEARING_POLL: Duration = Duration::from_millis(50);

/// Facts about a running sandbox, for processes that cannot send it requests.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct State {
    /// The process whose end ends the sandbox.
    pub(super) process: ProcessIdentity,
    pub(super) started: String,
    /// The command that started it.
    #[serde(default)]
    pub(super) session: String,
    pub(super) etcd_version: String,
    /// Flags that the user gave the members.
    #[serde(default)]
    pub(super) flags: Vec<String>,
    pub(super) members: Vec<Listener>,
    /// Present if the members share this machine's network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) loopback: Option<Loopback>,
    /// Folder of the members' data.
    pub(super) data: PathBuf,
    /// Parent folder that was created for the data, and is removed with them if it is empty.
    pub(super) made: Option<PathBuf>,
}

/// A member's name, and the address of its listener on the host.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Listener {
    pub(super) member: String,
    pub(super) address: SocketAddr,
}

/// Identifies a process uniquely, also when its id is reused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ProcessIdentity {
    pub(super) pid: i32,
    /// Its start time, in clock ticks since boot.
    start_ticks: u64,
    boot_id: String,
}

impl ProcessIdentity {
    /// Returns the identity of the process with this id, if there is one.
    pub(super) fn of(pid: i32) -> Option<Self> {
        let start_ticks = ProcessStat::of(pid)?.start_ticks;
        let boot_id = procfs::sys::kernel::random::boot_id().ok()?;
        Some(Self { pid, start_ticks, boot_id })
    }

    pub(super) fn is_running(&self) -> bool {
        Self::of(self.pid).as_ref() == Some(self)
    }
}

/// The folder, kept open.
pub(super) struct StateFolder {
    parent: File,
    name: String,
    dir: File,
    path: PathBuf,
}

impl StateFolder {
    /// Opens the folder, if it exists. Fails when it belongs to another user.
    pub(super) fn open() -> Result<Option<Self>> {
        let (parent, name) = location();
        let path = parent.join(&name);
        let failed = |error: io::Error| {
            Error::environment(format!("cannot open the sandbox state folder {}: {error}", path.display()))
        };
        let parent = File::open(&parent).map_err(failed)?;
        let dir = match open_in(&parent, &name, OFlag::O_RDONLY | OFlag::O_DIRECTORY) {
            Ok(dir) => dir,
            Err(Errno::ENOENT) => return Ok(None),
            Err(Errno::ENOTDIR | Errno::ELOOP) => return Err(not_ours(&path, "is not a folder")),
            Err(errno) => return Err(failed(errno.into())),
        };
        let found = dir.metadata().map_err(failed)?;
        if found.uid() != geteuid().as_raw() {
            return Err(not_ours(&path, "belongs to another user"));
        }
        if found.mode() & 0o077 != 0 {
            return Err(not_ours(&path, "is accessible to other users"));
        }
        Ok(Some(Self { parent, name, dir, path }))
    }

    /// Opens the folder, and creates it if necessary.
    pub(super) fn create() -> Result<Self> {
        let (parent, name) = location();
        let failed = |error| Error::environment(format!("cannot create {}: {error}", parent.join(&name).display()));
        let opened = File::open(&parent).map_err(failed)?;
        match mkdirat(&opened, name.as_str(), Mode::S_IRWXU) {
            Ok(()) | Err(Errno::EEXIST) => {}
            Err(errno) => return Err(failed(errno.into())),
        }
        Self::open()?.ok_or_else(|| failed(io::ErrorKind::NotFound.into()))
    }

    /// Takes the lock, which lasts until it is released or the last process with this open folder has ended. `false`
    /// when another process has it, or the folder has just been removed.
    pub(super) fn lock(&self) -> Result<bool> {
        Ok(self.is_unused()? && self.exists())
    }

    /// As [`StateFolder::lock`], but `true` for a folder that was removed as well.
    pub(super) fn is_unused(&self) -> Result<bool> {
        match self.dir.try_lock() {
            Ok(()) => Ok(true),
            Err(std::fs::TryLockError::WouldBlock) => Ok(false),
            Err(std::fs::TryLockError::Error(error)) => {
                Err(Error::environment(format!("cannot lock {}: {error}", self.path.display())))
            }
        }
    }

    /// Whether the open folder is still the one at its path.
    fn exists(&self) -> bool {
        let found = open_in(&self.parent, &self.name, OFlag::O_PATH).and_then(fstat);
        found.is_ok_and(|found| {
            fstat(&self.dir).is_ok_and(|open| (open.st_dev, open.st_ino) == (found.st_dev, found.st_ino))
        })
    }

    /// Returns the stored facts; `None` when there are none.
    pub(super) fn state(&self) -> Option<State> {
        serde_json::from_str(&self.read(STATE_FILE)?).ok()
    }

    /// Returns the log of the sandbox's processes.
    pub(super) fn log(&self) -> String {
        self.read(LOG_FILE).unwrap_or_default().trim_end().to_owned()
    }

    fn read(&self, name: &str) -> Option<String> {
        let mut text = String::new();
        open_in(&self.dir, name, OFlag::O_RDONLY).ok()?.read_to_string(&mut text).ok()?;
        Some(text)
    }

    /// Stores facts about the sandbox.
    pub(super) fn write_state(&self, state: &State) -> Result<()> {
        let text = serde_json::to_string_pretty(state).expect("a state has only string keys") + "\n";
        self.new_file(NEW_STATE_FILE)?
            .write_all(text.as_bytes())
            // Renamed into place, so that readers never see a part of it.
            .and_then(|()| Ok(renameat(&self.dir, NEW_STATE_FILE, &self.dir, STATE_FILE)?))
            .map_err(|error| self.cannot_write(&error))
    }

    pub(super) fn new_log(&self) -> Result<File> {
        self.new_file(LOG_FILE)
    }

    fn new_file(&self, name: &str) -> Result<File> {
        open_in(&self.dir, name, OFlag::O_RDWR | OFlag::O_CREAT | OFlag::O_TRUNC)
            .map_err(|errno| self.cannot_write(&errno.into()))
    }

    fn cannot_write(&self, error: &io::Error) -> Error {
        Error::environment(format!("cannot write to {}: {error}", self.path.display()))
    }

    /// Removes the control socket of a killed sandbox, if there is one. The lock must be held.
    pub(super) fn remove_control_socket(&self) {
        // Fails if there is none. Other errors show when the new one is created.
        let _ = unlinkat(&self.dir, CONTROL_SOCKET, UnlinkatFlags::NoRemoveDir);
    }

    /// Returns the path of the control socket. It is valid in this process only, but short, and works inside the
    /// sandbox too.
    pub(super) fn control_socket(&self) -> PathBuf {
        PathBuf::from(format!("/proc/self/fd/{}/{CONTROL_SOCKET}", self.dir.as_raw_fd()))
    }

    /// Removes the folder. Its lock must be held.
    pub(super) fn remove(&self) {
        if !self.exists() {
            return;
        }
        for name in [CONTROL_SOCKET, STATE_FILE, NEW_STATE_FILE, LOG_FILE] {
            // Fails if there is none. Other errors show in the next step.
            let _ = unlinkat(&self.dir, name, UnlinkatFlags::NoRemoveDir);
        }
        if let Err(errno) = unlinkat(&self.parent, self.name.as_str(), UnlinkatFlags::RemoveDir) {
            terminal::line(format_args!("warning: cannot remove {}: {errno}", self.path.display()));
        }
    }

    /// Removes the members' data, and then the folder.
    pub(super) fn remove_with_data(&self) {
        if let Some(state) = self.state() {
            state.remove_data();
        }
        self.remove();
    }
}

/// Opens a file or folder, which must not be a symbolic link, in an open folder.
fn open_in(folder: &File, name: &str, flags: OFlag) -> nix::Result<File> {
    let mode = Mode::S_IRUSR | Mode::S_IWUSR;
    openat(folder, name, flags | OFlag::O_NOFOLLOW | OFlag::O_CLOEXEC, mode).map(File::from)
}

impl State {
    /// Removes the members' data of a killed sandbox.
    pub(super) fn remove_data(&self) {
        let deadline = Instant::now() + CLEARING_TIMEOUT;
        while self.data.exists() {
            self.data.parent().map(data_dir::remove_stale);
            if !self.data.exists() {
                break;
            }
            if Instant::now() > deadline {
                let data = self.data.display();
                terminal::line(format_args!(
                    "warning: cannot remove the member data in {data}; delete this folder manually"
                ));
                return;
            }
            std::thread::sleep(CLEARING_POLL);
        }
        // Fails if the folder is not empty, because something else uses it.
        let _ = self.made.as_ref().map(std::fs::remove_dir);
    }
}

fn not_ours(path: &Path, problem: &str) -> Error {
    Error::environment(format!("cannot store sandbox state in {}: it {problem}", path.display()))
        .hint("remove it, or set XDG_RUNTIME_DIR to a folder that you own")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_identified_by_more_than_its_id() {
        let own = ProcessIdentity::of(std::process::id() as i32).unwrap();
        assert!(own.is_running());
        assert!(!ProcessIdentity { start_ticks: own.start_ticks + 1, ..own.clone() }.is_running());
        assert!(!ProcessIdentity { boot_id: "another".into(), ..own }.is_running());
        assert_eq!(ProcessIdentity::of(-1), None);
    }
}
