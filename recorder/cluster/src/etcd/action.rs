//! Actions on single members of a cluster that stays up: kill, restart, pause, resume.

use std::fmt;
use std::time::Duration;

use recorder_system::error::{Error, Result};
use serde::{Deserialize, Serialize};

/// The flag of etcd that [`shutdown_timeout`] depends on.
pub const ELECTION_TIMEOUT_FLAG: &str = "election-timeout";
/// etcd's default for it.
pub const ELECTION_TIMEOUT_DEFAULT: Duration = Duration::from_secs(1);
/// etcd does not start with a longer election timeout.
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_secs(50);

/// Request timeouts that a shutdown may take: etcd waits up to one for the open streams of each client listener, of
/// which members have two, and then up to one for the leadership transfer.
const SHUTDOWN_REQUEST_TIMEOUTS: u32 = 3;
/// Time limit for another process to perform an action: the longest shutdown, and a start.
pub const ACTION_TIMEOUT: Duration =
    request_timeout(ELECTION_TIMEOUT_MAX).saturating_mul(SHUTDOWN_REQUEST_TIMEOUTS + 1);

/// Returns etcd's time limit for a request, which it derives from the election timeout.
pub const fn request_timeout(election_timeout: Duration) -> Duration {
    Duration::from_secs(5).saturating_add(election_timeout.saturating_mul(2))
}

/// Returns the time limit for a member's clean shutdown, given its value of [`ELECTION_TIMEOUT_FLAG`], if it has one.
pub(crate) fn shutdown_timeout(election_timeout_ms: Option<&str>) -> Duration {
    let election_timeout = match election_timeout_ms.map(str::parse) {
        None => ELECTION_TIMEOUT_DEFAULT,
        Some(Ok(ms)) => Duration::from_millis(ms).min(ELECTION_TIMEOUT_MAX),
        // Such as a variable that a container's shell expands. Waiting too long is safer than killing too early.
        Some(Err(_)) => ELECTION_TIMEOUT_MAX,
    };
    request_timeout(election_timeout) * SHUTDOWN_REQUEST_TIMEOUTS
}

/// Why a restart killed a member instead of shutting it down cleanly.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ForcedKill {
    /// A paused process cannot handle `SIGTERM`.
    Paused,
    /// It was still running this long after `SIGTERM`.
    TimedOut(Duration),
}

impl fmt::Display for ForcedKill {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Paused => write!(f, "was killed with SIGKILL, because a paused process cannot shut down cleanly"),
            Self::TimedOut(limit) => {
                write!(f, "was killed with SIGKILL, because it did not shut down within {:.0} s", limit.as_secs_f64())
            }
        }
    }
}

/// An action on a member, displayed as the name of its command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum MemberAction {
    /// Kill it with `SIGKILL`.
    Kill,
    /// Start it with its existing data; a running member is shut down cleanly first.
    Restart,
    /// Stop its process: it keeps its connections and answers nothing.
    Pause,
    /// Continue a paused process.
    Resume,
}

/// State of a member's process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Condition {
    /// It runs.
    Running,
    /// It is stopped by a signal or by its container engine.
    Paused,
    /// It has ended.
    Ended,
}

impl MemberAction {
    /// Refuses an action that is impossible for a member in this condition.
    pub fn check(self, member: &str, condition: Condition) -> Result<()> {
        match (self, condition) {
            (Self::Kill | Self::Pause | Self::Resume, Condition::Ended) => {
                Err(Error::usage(format!("{member} is not running"))
                    .hint(format!("start it with `recorder restart {member}`")))
            }
            (Self::Pause, Condition::Paused) => Err(Error::usage(format!("{member} is already paused"))
                .hint(format!("resume it with `recorder resume {member}`"))),
            (Self::Resume, Condition::Running) => Err(Error::usage(format!("{member} is not paused"))),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shutdown_timeout_grows_with_the_election_timeout() {
        for (flag, seconds) in [
            (None, 21),
            (Some("5000"), 45),
            (Some("50000"), 315),
            (Some("18446744073709551615"), 315),
            (Some("$TIMEOUT"), 315),
        ] {
            assert_eq!(shutdown_timeout(flag), Duration::from_secs(seconds), "{flag:?}");
            assert!(shutdown_timeout(flag) < ACTION_TIMEOUT);
        }
    }

    #[test]
    fn what_makes_no_sense_is_refused_with_what_does() {
        use {Condition::*, MemberAction::*};
        for (action, condition, problem) in [
            (Kill, Ended, "recorder restart etcd1"),
            (Pause, Ended, "recorder restart etcd1"),
            (Resume, Ended, "recorder restart etcd1"),
            (Pause, Paused, "recorder resume etcd1"),
            (Resume, Running, "is not paused"),
        ] {
            let message = action.check("etcd1", condition).expect_err(problem).to_string();
            assert!(message.starts_with("etcd1 ") && message.contains(problem), "{message}");
        }
        for (action, condition) in [(Kill, Running), (Kill, Paused), (Pause, Running), (Resume, Paused)]
            .into_iter()
            .chain([Running, Paused, Ended].map(|all| (Restart, all)))
        {
            assert!(action.check("etcd1", condition).is_ok(), "{action:?} {condition:?}");
        }
    }
}
