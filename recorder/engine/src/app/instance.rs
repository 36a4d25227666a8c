//! Runs one copy of a program: starts it, restarts it after an exit, and stops it.

use std::io;
use std::process::ExitStatus;
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use itertools::Itertools;
use recorder_system::clock::monotonic_ns;
use recorder_system::lock;
use run_folder::spec::{ProgramSpec, Time};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use tracing::debug;

use super::launcher::PreparedCommand;
use super::log::Log;
use super::output::Output;
use super::reporter::{InstanceName, Reporter};

/// Time limit for the rest of a log after an exit. Its pipe stays open only if the keeper was killed.
const LOG_DRAIN: Duration = Duration::from_secs(5);

/// One copy of a program.
#[derive(Debug)]
pub(super) struct Instance {
    pub(super) name: InstanceName,
    command: PreparedCommand,
    restart: Option<Time>,
    stop_timeout: Time,
    log: Arc<Log>,
    /// Process id of its keeper; 0 while it does not run.
    keeper_id: AtomicI32,
    stop: watch::Sender<bool>,
}

/// How one process of an instance ended.
enum End {
    Exited { at_monotonic_ns: i64, status: ExitStatus },
    Stopped { was_killed: bool },
}

impl Instance {
    pub(super) fn new(name: InstanceName, program: &ProgramSpec, command: PreparedCommand, log: Log) -> Self {
        Self {
            name,
            command,
            restart: program.restart,
            stop_timeout: program.stop_timeout,
            log: Arc::new(log),
            keeper_id: AtomicI32::new(0),
            stop: watch::Sender::new(false),
        }
    }

    /// Returns the last lines of its log, for the end of a message.
    pub(super) fn log_end(&self) -> String {
        self.log.quote_end()
    }

    /// Keeps the program running as its restart policy says. Returns a warning if it had to be killed.
    async fn supervise(&self, reporter: &Reporter) -> io::Result<Option<String>> {
        loop {
            match self.run_once().await? {
                End::Exited { at_monotonic_ns, status } => {
                    reporter.exit(&self.name, at_monotonic_ns, status, &self.log_end())
                }
                End::Stopped { was_killed } => return Ok(was_killed.then(|| self.killed_warning())),
            }
            let Some(restart) = self.restart else { return Ok(None) };
            tokio::select! {
                () = sleep(restart.duration()) => reporter.restart(&self.name),
                () = until_true(&self.stop) => return Ok(None),
            }
        }
    }

    async fn run_once(&self) -> io::Result<End> {
        let (output, stdout, stderr) = Output::open()?;
        let mut process = self.command.spawn(Some(stdout), stderr)?;
        self.keeper_id.store(process.id(), Ordering::Relaxed);
        debug!(instance = %self.name, pid = process.id(), "program started");
        let log = self.log.clone();
        let reading = tokio::task::spawn_blocking(move || log.read(output));
        let end = tokio::select! {
            status = process.wait() => End::Exited { at_monotonic_ns: monotonic_ns(), status: status? },
            () = until_true(&self.stop) => {
                let exited = process.stop(self.stop_timeout.duration()).await?;
                End::Stopped { was_killed: !exited && self.stop_timeout.ms > 0 }
            }
        };
        self.keeper_id.store(0, Ordering::Relaxed);
        timeout(LOG_DRAIN, reading).await.map_err(|_| io::Error::other("its supervisor process was killed"))??;
        Ok(end)
    }

    fn killed_warning(&self) -> String {
        format!("{} did not exit within {} of SIGTERM and was killed{}", self.name, self.stop_timeout, self.log_end())
    }
}

/// All instances of an application, in the order in which they started.
#[derive(Debug, Default)]
pub(super) struct Instances {
    running: Mutex<Vec<Supervised>>,
    stop: watch::Sender<bool>,
}

#[derive(Debug)]
struct Supervised {
    instance: Arc<Instance>,
    /// Returns warnings.
    task: JoinHandle<Vec<String>>,
}

impl Instances {
    /// Starts an instance in a task of the current runtime.
    pub(super) fn start(&self, instance: Instance, reporter: Arc<Reporter>) -> Arc<Instance> {
        let instance = Arc::new(instance);
        let supervised = instance.clone();
        let task = tokio::spawn(async move {
            let killed = supervised.supervise(&reporter).await.unwrap_or_else(|error| {
                reporter.fail(format!("cannot run {}: {error}", supervised.name));
                None
            });
            killed.into_iter().chain(supervised.log.finish()).collect()
        });
        lock(&self.running).push(Supervised { instance: instance.clone(), task });
        instance
    }

    /// Waits until [`Self::stop`] is called.
    pub(super) async fn stopping(&self) {
        until_true(&self.stop).await;
    }

    pub(super) fn has_printed(&self, program: &str) -> bool {
        lock(&self.running)
            .iter()
            .any(|Supervised { instance, .. }| instance.name.program == program && !instance.log.is_empty())
    }

    pub(super) fn first_log_end(&self) -> String {
        lock(&self.running).first().map(|first| first.instance.log_end()).unwrap_or_default()
    }

    /// Returns the keepers of one copy of a program, and of the copies of other programs that have the same number.
    pub(super) fn process_ids(&self, program: &str, copy: usize) -> Vec<i32> {
        let running = lock(&self.running);
        let instances = running.iter().map(|supervised| &supervised.instance);
        instances
            .filter(|instance| instance.name.copy == copy % instance.name.copies)
            .sorted_by_key(|instance| instance.name.program != program)
            .map(|instance| instance.keeper_id.load(Ordering::Relaxed))
            .filter(|id| *id != 0)
            .collect()
    }

    /// Stops the programs in reverse order, the copies of each concurrently, and returns warnings.
    pub(super) async fn stop(&self) -> Vec<String> {
        self.stop.send_replace(true);
        let mut running = std::mem::take(&mut *lock(&self.running));
        let mut warnings = Vec::new();
        while let Some(first_copy) = running.iter().rposition(|supervised| supervised.instance.name.copy == 0) {
            let tasks = running.drain(first_copy..).map(|Supervised { instance, task }| {
                instance.stop.send_replace(true);
                task
            });
            for ended in join_all(tasks).await {
                warnings.extend(ended.unwrap_or_else(|error| {
                    vec![format!("internal error while supervising the application: {error}")]
                }));
            }
        }
        warnings
    }
}

async fn until_true(flag: &watch::Sender<bool>) {
    // There is no error while the sender is borrowed.
    let _ = flag.subscribe().wait_for(|flag| *flag).await;
}
