//! Forks the process that records a batch of runs, and returns the outcome.
//!
//! A process cannot leave a sandbox's namespaces. So a command records its last batch with [`record_last`], and any
//! other with a [`Launcher`], which forks once more.

mod batch;
mod finished_log;
mod host_guard;
mod keys;
mod outlook;
pub(crate) mod progress;
mod report;

use std::collections::HashMap;
use std::path::PathBuf;
use std::thread::sleep;
use std::time::Duration;

use itertools::Itertools;
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use procfs::process::Process;
use recorder_cluster::discovery::local_process::LocalProcess;
use recorder_engine::run::PlannedRun;
use recorder_engine::run::source::ClusterSource;
use recorder_faults::faults::leftovers;
use recorder_faults::faults::process::cgroup::Groups;
use recorder_faults::sandbox;
use recorder_system::data_dir;
use recorder_system::error::{Error, Result, exit_code};
use recorder_system::subprocess::{self, Supervisor};
use run_folder::spec::{Backend, Effect, RunSpec};

pub(crate) use self::batch::{Batch, EndMessage};
use self::finished_log::FinishedLog;
use self::host_guard::HostGuard;
pub(crate) use self::host_guard::lock_cluster;
use self::keys::SharedFilling;
use crate::cli::Places;
use crate::resolve::requirements;
use crate::ui::terminal;

/// How often, and at which interval, to check whether a thread or a killed process is gone.
const EXIT_CHECKS: usize = 20;
const EXIT_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// How a batch ended.
#[derive(Debug)]
pub(crate) struct Outcome {
    /// 0, or the exit code of the run that ended the batch. Its error has been printed.
    pub code: u8,
    /// The folders of the finished runs, in the order of the batch.
    pub finished: Vec<PathBuf>,
}

/// Why no further batch can be recorded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stop {
    /// A signal arrived.
    Interrupted,
    /// Something is missing on the machine.
    Environment,
}

impl Stop {
    /// Returns the reason if no batch may follow one with this exit code.
    fn from_code(code: u8) -> Option<Self> {
        match code {
            exit_code::INTERRUPTED => Some(Self::Interrupted),
            exit_code::ENVIRONMENT => Some(Self::Environment),
            _ => None,
        }
    }

    /// Returns the exit code of a command that stops for this reason.
    pub(crate) fn code(self) -> u8 {
        match self {
            Self::Interrupted => exit_code::INTERRUPTED,
            Self::Environment => exit_code::ENVIRONMENT,
        }
    }
}

/// Records batches, each in a child process to which it forwards signals.
#[derive(Debug)]
pub(crate) struct Launcher {
    supervisor: Supervisor,
    places: Places,
    /// The spec of the last batch, if its keys of `--db-size` are still in the cluster.
    filled: Option<RunSpec>,
    children: HashMap<Pid, Child>,
}

/// The process of a batch that is being recorded.
#[derive(Debug)]
struct Child {
    log: FinishedLog,
    /// Its spec, if it leaves its keys of `--db-size` for later batches.
    filling: Option<RunSpec>,
}

impl Launcher {
    /// Takes over the handling of signals.
    pub(crate) fn new(places: &Places) -> Result<Self> {
        Ok(Self { supervisor: Supervisor::new()?, places: places.clone(), filled: None, children: HashMap::new() })
    }

    /// Records a batch while no other one is running.
    pub(crate) fn record(&mut self, batch: &Batch) -> Result<Outcome> {
        self.start(batch)?;
        loop {
            if let Some((_, outcome)) = self.wait(Duration::from_hours(1))? {
                return Ok(outcome);
            }
        }
    }

    /// Starts to record a batch. Its members are looked up again, because they may have restarted since the previous one.
    pub(crate) fn start(&mut self, batch: &Batch) -> Result<Pid> {
        require_single_thread()?;
        let (PlannedRun { spec, .. }, _) = batch.runs.first().expect("a batch has a run");
        if self.filled.as_ref().is_some_and(|filled| filled.cluster.database != spec.cluster.database) {
            self.remove_filling();
        }
        let is_running = spec.cluster.backend == Backend::Endpoints || self.places.has_running_containers();
        let sharing = SharedFilling {
            with_earlier: self.filled.is_some(),
            with_later: is_running && spec.cluster.database.is_some(),
        };
        let log = FinishedLog::new()?;
        let process = self
            .supervisor
            .start(|| fork_recorder(&requirements::check(spec, &self.places)?, batch, &self.places, sharing, &log))?;
        self.children.insert(process, Child { log, filling: sharing.with_later.then(|| spec.clone()) });
        Ok(process)
    }

    /// Returns the next batch that ends; `None` if none does within `timeout`.
    pub(crate) fn wait(&mut self, timeout: Duration) -> Result<Option<(Pid, Outcome)>> {
        let Some((process, code)) = self.supervisor.wait_for_any(&self.processes(), timeout)? else { return Ok(None) };
        let Child { log, filling } = self.children.remove(&process).expect("only children are awaited");
        self.filled = if Stop::from_code(code).is_none() { filling } else { None };
        Ok(Some((process, Outcome { code, finished: log.into_paths()? })))
    }

    fn processes(&self) -> Vec<Pid> {
        self.children.keys().copied().collect()
    }

    /// Returns the reason if no batch may follow the one with this outcome.
    pub(crate) fn stop_after(&self, outcome: &Outcome) -> Option<Stop> {
        if self.supervisor.interrupted() { Some(Stop::Interrupted) } else { Stop::from_code(outcome.code) }
    }

    /// Removes the keys that the last batch has left for later ones.
    fn remove_filling(&mut self) {
        let Some(spec) = self.filled.take() else { return };
        let warn = |error: Error| keys::warn_of_remaining(&spec, error.one_line());
        let remove = || {
            keys::remove_filling(&spec, &self.places).unwrap_or_else(warn);
            Ok(0)
        };
        if let Err(error) = require_single_thread().and_then(|()| self.supervisor.run(remove)) {
            warn(error);
        }
    }
}

impl Drop for Launcher {
    fn drop(&mut self) {
        // After an error, the other batches still end in good order.
        if !self.children.is_empty() && !self.supervisor.interrupted() {
            self.supervisor.pass_on(Signal::SIGTERM, &self.processes());
        }
        while !self.children.is_empty() && self.wait(Duration::from_hours(1)).is_ok() {}
        self.remove_filling();
    }
}

/// Records a batch on these members. This process may be in a sandbox afterwards, and must not record another one.
pub(crate) fn record_last(members: &ClusterSource, batch: &Batch, places: &Places) -> Result<Outcome> {
    require_single_thread()?;
    let log = FinishedLog::new()?;
    let code = fork_recorder(members, batch, places, SharedFilling::default(), &log)?;
    Ok(Outcome { code, finished: log.into_paths()? })
}

/// Runs a command that records on another host. In a separate process group, Ctrl-C does not end its SSH connections,
/// and it can handle a second signal by reporting where the results are.
pub(crate) fn in_own_process_group(command: impl FnOnce() -> Result<u8>) -> Result<u8> {
    require_single_thread()?;
    Supervisor::new()?.run(command)
}

/// Refuses to fork next to a second thread: the child could inherit a lock that is never released.
fn require_single_thread() -> Result<()> {
    // The kernel still counts a thread for a moment after it has been joined.
    for _ in 0..EXIT_CHECKS {
        let stat = Process::myself().and_then(|process| process.stat());
        let stat = stat.map_err(|error| Error::environment(format!("cannot read /proc/self/stat: {error}")))?;
        if stat.num_threads == 1 {
            return Ok(());
        }
        sleep(EXIT_CHECK_INTERVAL);
    }
    Err(Error::environment("cannot start a run, because the recorder has a second thread")
        .hint("run it without an emulator or LD_PRELOAD; if you use neither, please report this as a bug"))
}

/// Forks the recording process, cleans up after it, and returns its exit code.
fn fork_recorder(
    members: &ClusterSource,
    batch: &Batch,
    places: &Places,
    sharing: SharedFilling,
    log: &FinishedLog,
) -> Result<u8> {
    // An earlier run may have had its data next to the results.
    for folder in [places.data_folder(), data_dir::inside(&places.dir)].iter().dedup() {
        data_dir::remove_stale(folder);
        data_dir::announce_unlockable(folder);
    }
    // A CPU limit outlives a killed fault process. Its groups may be impossible to locate from within a sandbox.
    let groups = batch.faults().any(|fault| matches!(fault.effect, Effect::Cpu { .. })).then(Groups::find);
    if let Some(groups) = &groups {
        leftovers::release_groups_in(groups);
    }
    let (_lock, _guard) = match members {
        ClusterSource::Endpoints(running) => (lock_cluster(running.cluster_id)?, guard(&running.processes, batch)?),
        ClusterSource::Programs(_) | ClusterSource::Containers(_) | ClusterSource::Hosts(..) => (None, None),
    };
    let code = match (members, batch.runs.first()) {
        (ClusterSource::Programs(_), Some((run, _))) => {
            sandbox::run_for(&run.spec.cluster, || to_exit_code(batch.record(members, places, sharing, log)))
        }
        _ => subprocess::run_here(|| to_exit_code(batch.record(members, places, sharing, log))),
    };
    // A killed sandbox has not cleaned up; none of its processes uses the data any more.
    data_dir::remove_stale(&places.data_folder());
    if let Some(groups) = &groups {
        leftovers::release_groups_in(groups);
        // Fault processes in a killed sandbox exit a moment after it, and keep their locks until then.
        for _ in 0..if code.is_err() { EXIT_CHECKS } else { 0 } {
            sleep(EXIT_CHECK_INTERVAL);
            leftovers::release_groups_in(groups);
        }
    }
    code
}

/// Prints the error, if any, and returns the exit code.
fn to_exit_code(result: Result<()>) -> u8 {
    result.inspect_err(terminal::error).map_or_else(|error| error.code(), |()| 0)
}

/// Guards the external processes that a batch slows; `None` if it slows none.
fn guard(processes: &[LocalProcess], batch: &Batch) -> Result<Option<HostGuard>> {
    if processes.is_empty() || !batch.runs.iter().any(|(planned, _)| planned.spec.has_fault()) {
        return Ok(None);
    }
    HostGuard::take(processes, batch.faults().any(|fault| fault.effect.is_on_packets())).map(Some)
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn refuses_to_fork_next_to_a_second_thread() {
        let (_sender, receiver) = mpsc::channel::<()>();
        std::thread::spawn(move || receiver.recv());
        let error = Launcher::new(&Places::default()).unwrap().record(&Batch::new(Vec::new())).unwrap_err();
        assert!(error.to_string().contains("second thread"), "{error}");
    }
}
