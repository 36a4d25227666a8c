//! The state of a container, and whether it was interrupted since an earlier moment.

use std::fmt;

use bollard::models::{ContainerInspectResponse, ContainerStateStatusEnum};

/// The state of a container's program.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Status {
    /// Never started.
    Created,
    /// Running.
    Running,
    /// Paused.
    Paused,
    /// Ended, and about to be started again by the engine.
    Restarting,
    /// Ended.
    Exited,
    /// About to be removed, or its removal failed.
    Removing,
    /// The container does not exist.
    #[default]
    Gone,
}

impl fmt::Display for Status {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Created => "was never started",
            Self::Running => "is running",
            Self::Paused => "is paused",
            Self::Restarting => "is restarting",
            Self::Exited => "has exited",
            Self::Removing => "is being removed",
            Self::Gone => "no longer exists",
        })
    }
}

/// A container's state and its history; by default, those of a container that does not exist.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ContainerState {
    /// Its id, which changes when a container is replaced by another one with the same name.
    pub id: String,
    /// State of its program.
    pub status: Status,
    /// Id of its first process in the engine's process id namespace, while it runs.
    pub pid: Option<i32>,
    /// When its program was last started, in the engine's format.
    started_at: String,
    /// How often the engine restarted it automatically.
    restart_count: i64,
    /// Exit code of its program, if it has ended.
    pub exit_code: Option<i64>,
    /// Whether the kernel killed it for lack of memory.
    out_of_memory: bool,
    /// Why the engine could not start it, if it failed.
    error: Option<String>,
}

impl ContainerState {
    pub(super) fn of(container: &ContainerInspectResponse) -> Self {
        let state = container.state.clone().unwrap_or_default();
        let status = match state.status {
            Some(ContainerStateStatusEnum::RUNNING | ContainerStateStatusEnum::STOPPING) => Status::Running,
            Some(ContainerStateStatusEnum::PAUSED) => Status::Paused,
            Some(ContainerStateStatusEnum::RESTARTING) => Status::Restarting,
            Some(ContainerStateStatusEnum::EXITED | ContainerStateStatusEnum::STOPPED) => Status::Exited,
            Some(ContainerStateStatusEnum::REMOVING | ContainerStateStatusEnum::DEAD) => Status::Removing,
            Some(ContainerStateStatusEnum::CREATED | ContainerStateStatusEnum::EMPTY) | None => Status::Created,
        };
        let ended = matches!(status, Status::Exited | Status::Removing | Status::Restarting);
        Self {
            id: container.id.clone().unwrap_or_default(),
            status,
            pid: state.pid.and_then(|pid| i32::try_from(pid).ok()).filter(|pid| *pid > 0),
            started_at: state.started_at.unwrap_or_default(),
            restart_count: container.restart_count.unwrap_or_default(),
            exit_code: state.exit_code.filter(|_| ended),
            out_of_memory: state.oom_killed.unwrap_or_default(),
            error: state.error.filter(|error| !error.is_empty()),
        }
    }

    /// Whether its program runs and is not paused.
    pub fn is_running(&self) -> bool {
        self.status == Status::Running
    }

    /// Whether its program exists, paused or not.
    pub fn is_up(&self) -> bool {
        matches!(self.status, Status::Running | Status::Paused | Status::Restarting)
    }

    /// Returns what happened to the container if it did not run continuously since `earlier`: faults in its network
    /// namespace are then gone. A pause that has ended is not detected.
    pub fn not_the_same_as(&self, earlier: &Self) -> Option<String> {
        if !self.is_running() {
            return (self.status != earlier.status).then(|| self.to_string());
        }
        if self.id != earlier.id {
            return Some("was removed and recreated".into());
        }
        (self.started_at != earlier.started_at
            || self.pid != earlier.pid
            || self.restart_count != earlier.restart_count)
            .then(|| format!("was restarted at {}", self.started_at))
    }
}

impl fmt::Display for ContainerState {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.status.fmt(formatter)?;
        if let Some(code) = self.exit_code {
            write!(formatter, " (exit code {code}{})", if self.out_of_memory { ", out of memory" } else { "" })?;
        }
        match &self.error {
            Some(error) => write!(formatter, " ({error})"),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restart_is_noticed_by_any_of_its_signs() {
        let before = ContainerState {
            id: "a".into(),
            status: Status::Running,
            pid: Some(7),
            started_at: "2026-01-01T00:00:00Z".into(),
            ..ContainerState::default()
        };
        assert_eq!(before.not_the_same_as(&before), None);
        let changed = |change: fn(&mut ContainerState)| {
            let mut after = before.clone();
            change(&mut after);
            after.not_the_same_as(&before).unwrap()
        };
        assert!(changed(|state| state.started_at = "2026-01-01T00:00:09Z".into()).contains("restarted at"));
        assert!(changed(|state| state.pid = Some(8)).contains("restarted"));
        assert!(changed(|state| state.restart_count = 1).contains("restarted"));
        assert_eq!(changed(|state| state.id = "b".into()), "was removed and recreated");
        assert_eq!(changed(|state| *state = ContainerState::default()), "no longer exists");
        let killed = |state: &mut ContainerState| {
            (state.status, state.exit_code, state.out_of_memory) = (Status::Exited, Some(137), true);
        };
        assert_eq!(changed(killed), "has exited (exit code 137, out of memory)");
    }
}
