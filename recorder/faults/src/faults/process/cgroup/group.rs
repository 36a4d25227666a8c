//! Creates, limits and removes a control group for one process. Dropping a group removes it too.

use std::fs::File;
use std::io::{Error as IoError, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use recorder_system::error::{Error, Result};

use super::Quota;
use super::hierarchy::{CONTROL, Hierarchy, has_named, stop_dividing};

/// Prefix of the groups' names.
pub(super) const PREFIX: &str = "laggard-";
/// Prefix used if CPU control was enabled in the parent group only for the recorder's groups. It shows the process that
/// removes the last of them, even after others were killed, that it must disable CPU control again.
const DIVIDED: &str = "laggard-divided-";
/// Attempts to create a group.
const ATTEMPTS: i64 = 5;
/// Attempts to remove a group that its last process is just leaving, and the time between them.
const REMOVALS: usize = 50;
const REMOVAL_PAUSE: Duration = Duration::from_millis(10);

/// How often, and for how long, a group's processes had to wait for the next period.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::faults::process) struct Throttled {
    /// Periods in which they had to wait.
    pub(in crate::faults::process) times: u64,
    /// Time that they waited, summed over all CPUs.
    pub(in crate::faults::process) waited_ns: u64,
}

impl Throttled {
    /// Parses the text of `cpu.stat`.
    fn of(stat: &str) -> Self {
        let value = |name: &str| {
            let line = stat.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
            line.and_then(|value| value.trim().parse::<u64>().ok())
        };
        let waited_ns = value("throttled_time").or_else(|| Some(value("throttled_usec")? * 1000));
        Self { times: value("nr_throttled").unwrap_or(0), waited_ns: waited_ns.unwrap_or(0) }
    }
}

/// Reads a group's counters.
#[derive(Debug, Clone)]
pub(in crate::faults::process) struct Reader {
    stat: PathBuf,
}

impl Reader {
    /// Reads those of the group that a process is in.
    pub(in crate::faults::process) fn of_process(pid: i32) -> Result<Self> {
        Ok(Self { stat: Hierarchy::find()?.folder_of(pid)?.join("cpu.stat") })
    }

    /// Returns the group's counters so far.
    pub(in crate::faults::process) fn throttled(&self) -> Result<Throttled> {
        let stat = std::fs::read_to_string(&self.stat).map_err(|error| failed(&self.stat, &error))?;
        Ok(Throttled::of(&stat))
    }
}

/// A group that exists for one process.
#[derive(Debug)]
pub(super) struct Group {
    is_unified: bool,
    folder: PathBuf,
    /// The process's original group.
    home: PathBuf,
    /// Marks the group as in use for as long as it is open.
    _lock: File,
    is_there: bool,
}

impl Group {
    /// Creates a group for a process, near its current one; `purpose` becomes part of the name.
    ///
    /// # Errors
    /// An environment error with what the system refuses, or when the process already is in one of the recorder's
    /// groups.
    pub(super) fn make(hierarchy: &Hierarchy, pid: i32, purpose: &str) -> Result<Self> {
        let mut home = hierarchy.folder_of(pid)?;
        if is_named(&home, PREFIX) {
            if !Self::clear(hierarchy, &home)? {
                return Err(Error::environment(format!(
                    "cgroup {} is already limited by another fault",
                    home.display()
                )));
            }
            home = hierarchy.folder_of(pid)?;
        }
        for attempt in 0..ATTEMPTS {
            let (place, is_asked) = hierarchy.place_near(&home)?;
            let prefix = if is_asked || has_named(&place, DIVIDED) { DIVIDED } else { PREFIX };
            // Fault processes in different sandboxes have the same small process ids; the time makes the names unique.
            let name = format!(
                "{prefix}{}-{purpose}-{:x}",
                std::process::id(),
                recorder_system::clock::monotonic_ns() + attempt
            );
            let folder = place.join(name);
            if let Err(error) = std::fs::create_dir(&folder) {
                if is_asked {
                    stop_dividing(&place, PREFIX);
                }
                return Err(failed(&folder, &error));
            }
            // Another recorder may have removed it meanwhile.
            let Ok(lock) = File::open(&folder) else { continue };
            if lock.try_lock().is_ok() && is_there(&lock, &folder) {
                return Ok(Self { is_unified: hierarchy.is_unified, folder, home, _lock: lock, is_there: true });
            }
        }
        Err(Error::environment(format!(
            "cannot create a cgroup for the process in {}: another program keeps removing it",
            home.display()
        )))
    }

    /// Moves a process in, with all its threads.
    pub(super) fn take_in(&mut self, pid: i32) -> Result<()> {
        move_to(&self.folder, pid)
    }

    /// Sets or lifts the limit.
    pub(super) fn limit(&mut self, quota: Option<Quota>) -> Result<()> {
        set_quota(self.is_unified, &self.folder, quota)
    }

    /// Returns the group's counters so far.
    pub(super) fn throttled(&self) -> Result<Throttled> {
        self.reader().throttled()
    }

    /// Returns a reader for the same counters.
    pub(super) fn reader(&self) -> Reader {
        Reader { stat: self.folder.join("cpu.stat") }
    }

    /// Lifts the limit, moves the process back and removes the group.
    pub(super) fn remove(&mut self) -> Result<()> {
        self.is_there = false;
        remove(self.is_unified, &self.folder, &self.home)
    }

    /// Leaves the group in place but releases its lock, as the kernel does when a process is killed.
    #[cfg(test)]
    pub(super) fn forget(mut self) {
        self.is_there = false;
    }

    /// Removes a group if its fault process is gone; returns whether it was.
    pub(super) fn clear(hierarchy: &Hierarchy, folder: &Path) -> Result<bool> {
        let Ok(lock) = File::open(folder) else { return Ok(false) };
        if lock.try_lock().is_err() || !is_there(&lock, folder) {
            return Ok(false);
        }
        // In version 1 its process came from the parent group.
        let removed = remove(hierarchy.is_unified, folder, folder.parent().unwrap_or(folder));
        // In version 2 it came from a sibling group, and the parent accepts no processes: then the process stays here
        // without a limit.
        match removed {
            Err(_) if hierarchy.is_unified && folder.exists() => set_quota(true, folder, None).map(|()| true),
            removed => removed.map(|()| true),
        }
    }

    /// Returns the commands as a user would type them.
    pub(super) fn commands(&self, pid: i32, quota: Option<Quota>) -> String {
        let folder = self.folder.display();
        let place = self.folder.parent().filter(|_| is_named(&self.folder, DIVIDED));
        let dividing = place.map(|place| format!("echo +cpu > {}/{CONTROL}\n", place.display()));
        let moving = format!("echo {pid} > {folder}/cgroup.procs");
        let limiting = quota.map(|Quota { quota_us, period_us }| {
            if self.is_unified {
                format!("\necho '{quota_us} {period_us}' > {folder}/cpu.max")
            } else {
                format!("\necho {period_us} > {folder}/cpu.cfs_period_us\necho {quota_us} > {folder}/cpu.cfs_quota_us")
            }
        });
        format!("{}mkdir {folder}\n{moving}{}", dividing.unwrap_or_default(), limiting.unwrap_or_default())
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        if self.is_there {
            // Nothing more can be done about an error; the next start tries again.
            let _ = remove(self.is_unified, &self.folder, &self.home);
        }
    }
}

fn is_named(folder: &Path, prefix: &str) -> bool {
    folder.file_name().is_some_and(|name| name.to_string_lossy().starts_with(prefix))
}

/// Whether the open folder is still the one at its path.
fn is_there(open: &File, folder: &Path) -> bool {
    open.metadata()
        .is_ok_and(|open| folder.metadata().is_ok_and(|there| (open.dev(), open.ino()) == (there.dev(), there.ino())))
}

fn remove(is_unified: bool, folder: &Path, home: &Path) -> Result<()> {
    set_quota(is_unified, folder, None)?;
    let mut last = None;
    for _ in 0..REMOVALS {
        let processes = folder.join("cgroup.procs");
        let pids = std::fs::read_to_string(&processes).map_err(|error| failed(&processes, &error))?;
        for pid in pids.lines().filter_map(|pid| pid.parse().ok()) {
            // The process may have ended. One that is not visible in this namespace reads as 0, which would mean this
            // process itself.
            let _ = if pid > 0 { move_to(home, pid) } else { Ok(()) };
        }
        match std::fs::remove_dir(folder) {
            Ok(()) => {
                if is_named(folder, DIVIDED)
                    && let Some(place) = folder.parent()
                {
                    stop_dividing(place, PREFIX);
                }
                return Ok(());
            }
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            Err(error) => last = Some(error),
        }
        std::thread::sleep(REMOVAL_PAUSE);
    }
    Err(failed(folder, &last.unwrap_or_else(|| ErrorKind::ResourceBusy.into())))
}

fn move_to(folder: &Path, pid: i32) -> Result<()> {
    write(&folder.join("cgroup.procs"), &pid.to_string()).map_err(|error| failed(folder, &error))
}

fn set_quota(is_unified: bool, folder: &Path, quota: Option<Quota>) -> Result<()> {
    let lift = || {
        let (file, nothing) = if is_unified { ("cpu.max", "max") } else { ("cpu.cfs_quota_us", "-1") };
        write(&folder.join(file), nothing)
    };
    let Some(Quota { quota_us, period_us }) = quota else { return lift().map_err(|error| failed(folder, &error)) };
    let limited = if is_unified {
        write(&folder.join("cpu.max"), &format!("{quota_us} {period_us}"))
    } else {
        let file = folder.join("cpu.cfs_period_us");
        let is_set = std::fs::read_to_string(&file).is_ok_and(|set| set.trim() == period_us.to_string());
        // Lifted before the period changes: the old quota with the new period would be a different limit for a moment.
        let period = if is_set { Ok(()) } else { lift().and_then(|()| write(&file, &period_us.to_string())) };
        period.and_then(|()| write(&folder.join("cpu.cfs_quota_us"), &quota_us.to_string()))
    };
    match limited {
        // Version 1 refuses a limit above the parent group's, which then applies anyway.
        Err(error) if !is_unified && error.kind() == ErrorKind::InvalidInput => lift(),
        limited => limited,
    }
    .map_err(|error| failed(folder, &error))
}

/// Writes in a single call, and only to an existing file.
fn write(file: &Path, text: &str) -> std::io::Result<()> {
    use std::io::Write;
    std::fs::OpenOptions::new().write(true).open(file)?.write_all(text.as_bytes())
}

fn failed(path: &Path, error: &IoError) -> Error {
    Error::environment(format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_versions_say_how_long_processes_waited() {
        let older = "nr_periods 102\nnr_throttled 99\nthrottled_time 1675697722\n";
        assert_eq!(Throttled::of(older), Throttled { times: 99, waited_ns: 1_675_697_722 });
        let unified = "usage_usec 7\nnr_periods 5\nnr_throttled 3\nthrottled_usec 42\n";
        assert_eq!(Throttled::of(unified), Throttled { times: 3, waited_ns: 42_000 });
        assert_eq!(Throttled::of("usage_usec 7\n"), Throttled::default());
    }

    #[test]
    fn names_say_for_whose_sake_cpu_time_is_divided() {
        let said = |name: &str| (is_named(Path::new(name), PREFIX), is_named(Path::new(name), DIVIDED));
        assert_eq!(said("/sys/fs/cgroup/laggard-divided-12-try-ab"), (true, true));
        assert_eq!(said("/sys/fs/cgroup/laggard-12-try-ab"), (true, false));
        assert_eq!(said("/sys/fs/cgroup/laggard-divided-12-try-ab/below"), (false, false));
        assert!(DIVIDED.starts_with(PREFIX), "all of them are looked for by that");
    }
}
