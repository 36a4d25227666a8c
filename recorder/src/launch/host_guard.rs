//! Keeps recorders on one machine from disturbing each other at clusters of others, and faults on processes there from
//! outliving their recorder.

use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixListener};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use recorder_cluster::discovery::local_process::LocalProcess;
use recorder_faults::faults::{self, Mechanism, leftovers};
use recorder_system::error::{Error, Result};
use recorder_system::process_stat::ProcessStat;

use crate::ui::terminal;

/// Locks a cluster of others, whose keys of an earlier run are removed; `None` if its id is unknown.
pub(crate) fn lock_cluster(id: u64) -> Result<Option<UnixListener>> {
    if id == 0 {
        return Ok(None);
    }
    let in_use =
        Error::new("another recorder on this host is using this cluster").hint("wait for it to finish, then try again");
    lock(&format!("laggard-cluster-{id:x}")).map(Some).ok_or_else(|| Error::environment(in_use))
}

/// Takes a lock, which ends with the last process that has it. Each network namespace has locks of its own.
fn lock(name: &str) -> Option<UnixListener> {
    SocketAddr::from_abstract_name(name).and_then(|name| UnixListener::bind_addr(&name)).ok()
}

/// Held by the process that waits for the recording one. Dropping it undoes what was left when that was killed.
#[derive(Debug)]
pub(super) struct HostGuard {
    _lock: UnixListener,
    /// Whether faults need packet filter rules.
    has_rules: bool,
    /// The members' processes, with their start times.
    processes: Vec<(i32, u64)>,
}

impl HostGuard {
    /// Fails when faults on packets are impossible, when a member is stopped already, or when another recorder slows
    /// processes of this machine: each would remove the other's rules.
    pub(super) fn take(processes: &[LocalProcess], has_rules: bool) -> Result<Self> {
        let lock = lock("laggard-faults-on-processes").ok_or_else(|| {
            Error::environment("another recorder is injecting faults into processes on this host")
                .hint("wait for it to finish, then try again")
        })?;
        if has_rules {
            faults::try_here(Mechanism::Queue)?;
            leftovers::clear_rules();
        }
        let mut watched = Vec::new();
        for id in processes.iter().map(|process| process.id) {
            match ProcessStat::of(id) {
                Some(stat) if stat.is_stopped() => {
                    return Err(Error::environment(format!("etcd process {id} is suspended"))
                        .hint(format!("run `kill -CONT {id}` to resume it")));
                }
                stat => watched.extend(stat.map(|stat| (id, stat.start_ticks))),
            }
        }
        Ok(Self { _lock: lock, has_rules, processes: watched })
    }
}

impl Drop for HostGuard {
    fn drop(&mut self) {
        if self.has_rules {
            leftovers::clear_rules();
        }
        for (id, start_ticks) in &self.processes {
            let stat = ProcessStat::of(*id).filter(|stat| stat.start_ticks == *start_ticks);
            // Fails if it has just ended.
            if stat.is_some_and(ProcessStat::is_stopped) && kill(Pid::from_raw(*id), Signal::SIGCONT).is_ok() {
                terminal::line(format_args!("note: resumed etcd process {id}, which was still suspended"));
            }
        }
    }
}
