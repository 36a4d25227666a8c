//! Identifies the recorder process that created an object, and checks whether it still runs.

use std::collections::HashMap;
use std::path::Path;

use nix::errno::Errno;
use nix::unistd::Pid;
use recorder_system::process_stat::ProcessStat;

use super::{Naming, labels};

/// One invocation of the recorder, as the labels of the objects that it creates. Create it in the process that outlives
/// these objects: when that process has ended, they count as left behind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionLabel(HashMap<String, String>);

/// Whether the recorder that created an object still runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Liveness {
    /// It runs, with this process id.
    Alive(i32),
    /// It has ended.
    Gone,
    /// It ran in another process id namespace, which this process cannot see.
    Unknown,
}

impl SessionLabel {
    /// Returns a session of this process. `name` is chosen by the caller and identifies the session's objects.
    pub fn of_this_process(name: impl Into<String>) -> Self {
        Self::of_process(name, std::process::id() as i32)
    }

    /// Returns a session of another process, which must be running and outlive the session's objects.
    pub fn of_process(name: impl Into<String>, pid: i32) -> Self {
        let labels = [
            (labels::MADE_BY, labels::RECORDER.into()),
            (labels::SESSION, name.into()),
            (labels::PID, pid.to_string()),
            (labels::STARTED, started(pid).unwrap_or_default()),
            (labels::BOOT, boot()),
            (labels::PID_NAMESPACE, pid_namespace()),
        ];
        Self(labels.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
    }

    /// Returns filters for the session's objects, without those of others with the same name.
    pub(super) fn filters(&self) -> Vec<String> {
        self.0.iter().map(|(key, value)| labels::is(key, value)).collect()
    }

    /// Returns the labels for a new object that belongs to a cluster. `made_in` identifies the call that creates it.
    pub(super) fn labels(&self, cluster: &Naming, role: &str, is_kept: bool, made_in: &str) -> HashMap<String, String> {
        let its = [
            (labels::CLUSTER, cluster.cluster()),
            (labels::ROLE, role.to_owned()),
            (labels::KEPT, if is_kept { "yes" } else { "no" }.to_owned()),
            (labels::MADE_IN, made_in.to_owned()),
        ];
        self.0.clone().into_iter().chain(its.map(|(key, value)| (key.to_owned(), value))).collect()
    }

    /// Whether the session with these labels still runs.
    pub(super) fn liveness(labels: &HashMap<String, String>) -> Liveness {
        let label = |key: &str| labels.get(key).map(String::as_str).unwrap_or_default();
        let Ok(pid) = label(labels::PID).parse::<i32>() else { return Liveness::Unknown };
        if label(labels::BOOT) != boot() {
            return Liveness::Gone;
        }
        if label(labels::PID_NAMESPACE) != pid_namespace() {
            return Liveness::Unknown;
        }
        // A process hidden by `hidepid` still answers to signal 0.
        let exists = pid > 0 && nix::sys::signal::kill(Pid::from_raw(pid), None) != Err(Errno::ESRCH);
        match started(pid) {
            _ if !exists => Liveness::Gone,
            Some(started) if started != label(labels::STARTED) => Liveness::Gone,
            _ => Liveness::Alive(pid),
        }
    }
}

/// Returns a name that no other call of any recorder uses.
pub(super) fn unique() -> String {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    format!("{:x}-{:x}", std::process::id(), now.as_nanos())
}

/// Returns a process's start time, in clock ticks since boot; `None` for one that has ended, zombies included.
fn started(pid: i32) -> Option<String> {
    let stat = ProcessStat::of(pid)?;
    Some(if stat.is_dead() { "ended".into() } else { stat.start_ticks.to_string() })
}

fn boot() -> String {
    procfs::sys::kernel::random::boot_id().unwrap_or_default()
}

fn pid_namespace() -> String {
    std::fs::read_link(Path::new("/proc/self/ns/pid")).unwrap_or_default().display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_told_from_a_later_one_of_its_id() {
        let mine = SessionLabel::of_this_process("test").0;
        assert_eq!(SessionLabel::liveness(&mine), Liveness::Alive(std::process::id() as i32));
        let with = |key: &str, value: &str| {
            let mut labels = mine.clone();
            labels.insert(key.into(), value.into());
            SessionLabel::liveness(&labels)
        };
        assert_eq!(with(labels::STARTED, "1"), Liveness::Gone);
        assert_eq!(with(labels::BOOT, "another"), Liveness::Gone);
        assert_eq!(with(labels::PID_NAMESPACE, "pid:[1]"), Liveness::Unknown);
        assert_eq!(with(labels::PID, "not a number"), Liveness::Unknown);
    }

    #[test]
    fn a_zombie_is_gone() {
        let mut child = std::process::Command::new("true").spawn().unwrap();
        let pid = child.id() as i32;
        let mut labels = SessionLabel::of_this_process("test").0;
        labels.insert(labels::PID.into(), pid.to_string());
        while started(pid).as_deref() != Some("ended") {
            std::thread::yield_now();
        }
        assert_eq!(SessionLabel::liveness(&labels), Liveness::Gone);
        child.wait().unwrap();
    }
}
