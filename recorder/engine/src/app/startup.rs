//! Brings an application up: its setup commands, then each program when the one before is ready, then its probes.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use recorder_system::error::{Error, Result};
use recorder_system::lock;
use run_folder::spec::{AppSpec, ProbeSpec, ProgramSpec};
use tokio::time::{Instant, sleep, timeout_at};

use super::instance::{Instance, Instances};
use super::launcher::Launcher;
use super::log::{Log, Patterns};
use super::probe::Probe;
use super::reporter::{InstanceName, Reporter};

const READY_POLL: Duration = Duration::from_millis(200);

/// An application, with the parts of it that have been started.
#[derive(Debug)]
pub(super) struct Startup {
    pub(super) spec: AppSpec,
    pub(super) members: usize,
    pub(super) launcher: Arc<Launcher>,
    pub(super) reporter: Arc<Reporter>,
    /// Folder of the logs.
    pub(super) logs: PathBuf,
    pub(super) instances: Instances,
    pub(super) probes: Mutex<Vec<Arc<Probe>>>,
}

impl Startup {
    /// Must run in the clients' network. The error is a message for the user.
    pub(super) async fn run(&self) -> Result<()> {
        let mut failure = self.reporter.failure();
        tokio::select! {
            biased;
            Ok(failure) = failure.wait_for(Option::is_some) => Err(failure.clone().expect("it was awaited")),
            () = self.instances.stopping() => {
                Err(Error::new("the run was interrupted or failed before the application was ready"))
            }
            started = self.start_all(Instant::now() + self.spec.ready_timeout.duration()) => started,
        }
    }

    async fn start_all(&self, deadline: Instant) -> Result<()> {
        for command in &self.spec.setup {
            let name = &command[0];
            let command = self.launcher.prepare(command, &Default::default(), 0)?;
            match timeout_at(deadline, command.run_to_end()).await {
                Ok(ended) => ended.map_err(|error| error.context(format_args!("the setup command {name} failed")))?,
                Err(_) => return Err(self.not_ready(&format!("the setup command {name} did not exit"), "")),
            }
        }
        for program in &self.spec.programs {
            self.start_program(program, deadline).await?;
        }
        for spec in &self.spec.probes {
            for copy in 0..spec.copies.count(self.members) {
                let what = format!("the application probe {:?} did not succeed", spec.name);
                let probe = self.wait_for(spec, copy, deadline).await.map_err(|problem| {
                    self.not_ready(&what, &format!(" ({}){}", problem.one_line(), self.instances.first_log_end()))
                })?;
                lock(&self.probes).push(Arc::new(probe));
            }
        }
        Ok(())
    }

    async fn start_program(&self, program: &ProgramSpec, deadline: Instant) -> Result<()> {
        let patterns = Arc::new(Patterns::new(&self.spec.events, program.election.as_ref())?);
        let copies = program.copies.count(self.members);
        let mut started = Vec::new();
        for copy in 0..copies {
            let name = InstanceName { program: program.name.clone(), copy, copies };
            self.launcher.write_files(&program.files, copy)?;
            let command = self.launcher.prepare(&program.command, &program.env, copy)?;
            let log = Log::create(&self.logs, name.clone(), patterns.clone(), self.reporter.clone())?;
            started.push(self.instances.start(Instance::new(name, program, command, log), self.reporter.clone()));
        }
        for instance in &started {
            let Some(ready) = &program.ready else { break };
            if let Err(problem) = self.wait_for(ready, instance.name.copy, deadline).await {
                let details = format!(" ({}){}", problem.one_line(), instance.log_end());
                return Err(self.not_ready(&format!("{} was not ready", instance.name), &details));
            }
        }
        while let Some(election) = program.election.as_ref().filter(|_| self.reporter.active().is_none()) {
            if Instant::now() >= deadline {
                let what = format!("no instance of {} logged {:?}", program.name, election.active);
                return Err(self.not_ready(&what, &started[0].log_end()));
            }
            sleep(READY_POLL).await;
        }
        Ok(())
    }

    /// Repeats a probe until it succeeds. The error is its last failure.
    async fn wait_for(&self, spec: &ProbeSpec, copy: usize, deadline: Instant) -> Result<Probe> {
        let probe = Probe::new(spec, copy, self.members, &self.launcher).await?;
        let mut problem = Error::new("no response");
        while Instant::now() < deadline {
            // A program may accept a connection while it starts, and never respond on it.
            match timeout_at(deadline.min(Instant::now() + self.spec.too_slow.duration()), probe.send()).await {
                Ok(Ok(())) => return Ok(probe),
                Ok(Err(failure)) => problem = failure,
                Err(_) => {}
            }
            sleep(READY_POLL).await;
        }
        Err(problem)
    }

    fn not_ready(&self, what: &str, details: &str) -> Error {
        Error::new(format!("{what} within {}{details}", self.spec.ready_timeout))
            .hint("increase --ready-timeout if the application needs more time to start")
    }
}
