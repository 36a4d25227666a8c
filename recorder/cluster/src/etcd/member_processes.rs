//! Acts on members' processes that were started here, and watches them.

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard};
use std::time::Instant;

use nix::sys::signal::Signal;
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_system::error::{Error, Result};
use recorder_system::{lock, reporter};
use tracing::debug;

use super::action::{Condition, ELECTION_TIMEOUT_FLAG, ForcedKill, MemberAction, shutdown_timeout};
use super::problem::Problem;
use super::process::Process;

const END_POLL: std::time::Duration = std::time::Duration::from_millis(10);

/// Members' processes, by index. Dropping the value ends them.
#[derive(Debug)]
pub struct MemberProcesses {
    processes: Mutex<Vec<Process>>,
    /// Members whose end is expected.
    expected_ends: Mutex<HashSet<usize>>,
    /// Locked during an action on a member.
    acting: tokio::sync::Mutex<()>,
}

impl MemberProcesses {
    pub(crate) fn new(processes: Vec<Process>) -> Self {
        Self {
            processes: Mutex::new(processes),
            expected_ends: Mutex::default(),
            acting: tokio::sync::Mutex::default(),
        }
    }

    /// Returns the flags of the first member.
    pub(crate) fn flags(&self) -> Vec<String> {
        self.all()[0].flags.clone()
    }

    /// Returns a connection to the supervisor of a member's fsync calls.
    pub(crate) fn disk(&self, member: usize) -> Result<FaultProcess> {
        self.all()[member].fault_process()
    }

    /// Fails when a member's process has ended.
    pub(crate) fn check(&self) -> Result<()> {
        let expected = lock(&self.expected_ends).clone();
        let mut processes = self.all();
        let mut watched = processes.iter_mut().enumerate().filter(|(member, _)| !expected.contains(member));
        match watched.find_map(|(_, process)| process.ended()) {
            Some(end) => Err(Error::run(end)),
            None => Ok(()),
        }
    }

    /// Sets whether a member's end is expected, as when it is killed on purpose.
    pub(crate) fn expect_ended(&self, member: usize, expected: bool) {
        let mut ends = lock(&self.expected_ends);
        match expected {
            true => ends.insert(member),
            false => ends.remove(&member),
        };
    }

    pub(crate) fn id(&self, member: usize) -> i32 {
        self.all()[member].id()
    }

    /// Returns the condition of each member's process, and why it cannot answer where the process is the cause.
    pub fn states(&self) -> Vec<(Condition, Option<Problem>)> {
        self.all().iter_mut().map(Process::state).collect()
    }

    /// Performs an action on a member. Does not wait until a started member is ready. Returns why a restart had to
    /// kill the member, if it had to.
    pub(crate) async fn act(&self, member: usize, action: MemberAction) -> Result<Option<ForcedKill>> {
        // One at a time: the second of two restarts must not take the new process of the first for the old one.
        let _turn = self.acting.lock().await;
        let begin = |action: MemberAction| {
            let mut processes = self.all();
            let process = &mut processes[member];
            let condition = process.condition();
            debug!(member = %process.name, %action, ?condition, "acting on a member");
            action.check(&process.name, condition)?;
            let begun = match (action, condition) {
                (MemberAction::Kill, _) => process.kill(),
                (MemberAction::Pause, _) => process.signal(Signal::SIGSTOP),
                (MemberAction::Resume, _) => process.signal(Signal::SIGCONT),
                (MemberAction::Restart, Condition::Running) => process.signal(Signal::SIGTERM),
                // A stopped process cannot shut down cleanly.
                (MemberAction::Restart, _) => Ok(()),
            };
            begun.map_err(|error| Error::run(format!("cannot {action} {}: {error}", process.name)))
        };
        begin(action)?;
        if action != MemberAction::Restart {
            return Ok(None);
        }
        let killed = self.wait_for_end(member).await?;
        self.all()[member].start_again()?;
        Ok(killed)
    }

    /// Waits until a member that got `SIGTERM` has exited. Kills it if it is paused or takes too long, and returns why.
    async fn wait_for_end(&self, member: usize) -> Result<Option<ForcedKill>> {
        let timeout = shutdown_timeout(election_timeout_flag(&self.all()[member].flags));
        let deadline = Instant::now() + timeout;
        while self.all()[member].condition() == Condition::Running && Instant::now() < deadline {
            tokio::time::sleep(END_POLL).await;
        }
        let process = &mut self.all()[member];
        let reason = match process.condition() {
            Condition::Ended => return Ok(None),
            Condition::Paused => ForcedKill::Paused,
            Condition::Running => ForcedKill::TimedOut(timeout),
        };
        process.kill().map_err(|error| Error::run(format!("cannot kill {}: {error}", process.name)))?;
        Ok(Some(reason))
    }

    /// Ends all members cleanly, calls `meanwhile`, and starts them again.
    pub(crate) async fn while_ended<T>(&self, meanwhile: impl FnOnce() -> T) -> Result<T> {
        let members = self.all().len();
        for process in self.all().iter() {
            let told = process.signal(Signal::SIGTERM);
            told.map_err(|error| Error::run(format!("cannot stop {}: {error}", process.name)))?;
        }
        for member in 0..members {
            if let Some(killed) = self.wait_for_end(member).await? {
                reporter::warning(format_args!("{} {killed}", self.all()[member].name));
            }
        }
        let done = meanwhile();
        self.all().iter_mut().try_for_each(Process::start_again)?;
        Ok(done)
    }

    /// Makes the next start of a member run another version of etcd.
    pub(crate) fn set_version(&self, member: usize, version: &str) -> Result<()> {
        self.all()[member].set_version(version)
    }

    /// Ends a member and deletes its data. Its next start is that of a new member.
    pub(crate) fn end_for_good(&self, member: usize) -> Result<()> {
        let process = &mut self.all()[member];
        let ended = process.kill().and_then(|()| process.forget_data());
        ended.map_err(|error| Error::run(format!("cannot remove {}: {error}", process.name)))
    }

    pub(crate) fn logs(&self) -> Vec<PathBuf> {
        self.all().iter().map(|process| process.log.clone()).collect()
    }

    fn all(&self) -> MutexGuard<'_, Vec<Process>> {
        lock(&self.processes)
    }

    /// Returns the last log lines of all members, for an error message.
    pub(crate) fn last_log_lines(&self) -> String {
        self.all().iter().map(|process| format!("\n{}{}", process.name, process.last_log_lines())).collect()
    }
}

/// Returns the election timeout in the flags that the recorder gave a member.
pub(crate) fn election_timeout_flag(flags: &[String]) -> Option<&str> {
    flags.iter().rev().find_map(|flag| flag.strip_prefix("--")?.strip_prefix(ELECTION_TIMEOUT_FLAG)?.strip_prefix('='))
}
