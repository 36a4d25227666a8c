//! Messages between commands and the daemon of a sandbox: one in each direction on a connection.

use std::io;
use std::os::fd::OwnedFd;
use std::time::Duration;

use recorder_cluster::discovery::member_status::ClusterStatus;
use recorder_cluster::etcd::action::{ACTION_TIMEOUT, MemberAction};
use recorder_cluster::etcd::problem::Problem;
use recorder_system::error::{Error, Result};
use recorder_system::messages::{self, Connection};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// Time limit for a request, and for its answer unless it is an action on a member.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(5);

/// A command's request.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Request {
    /// Returns a [`StatusResponse`].
    Status,
    /// Returns the members' addresses for clients, with the user namespace and the network namespace of a location as
    /// open files. `at` is `client` or a member's name.
    Place { at: String },
    /// Performs an action on a member, and returns why a restart had to kill it, if it had to. A started member is not
    /// ready yet.
    Act { action: MemberAction, member: String },
    /// Ends the sandbox, and returns the members' names and the folder of their data.
    Stop,
}

/// The cluster's status, whose JSON has each problem as a string, and the parts of those problems.
#[derive(Serialize, Deserialize)]
pub(super) struct StatusResponse {
    #[serde(flatten)]
    status: ClusterStatus,
    problems: Vec<Option<Problem>>,
}

impl From<ClusterStatus> for StatusResponse {
    fn from(status: ClusterStatus) -> Self {
        Self { problems: status.members.iter().map(|row| row.problem.clone()).collect(), status }
    }
}

impl StatusResponse {
    pub(super) fn into_status(mut self) -> ClusterStatus {
        for (row, problem) in self.status.members.iter_mut().zip(self.problems) {
            row.problem = problem;
        }
        self.status
    }
}

/// Sends a request to the daemon, and returns the answer with the attached files. See [`Request`] for its type.
pub(super) fn ask<T: DeserializeOwned>(daemon: &Connection, request: &Request) -> Result<(T, Vec<OwnedFd>)> {
    let timeout = if matches!(request, Request::Act { .. }) { ACTION_TIMEOUT } else { MESSAGE_TIMEOUT };
    let why = match daemon.send(request).and_then(|()| daemon.receive_within(timeout)) {
        Ok(Some((Ok(answer), files))) => return Ok((answer, files)),
        Ok(Some((Err(error), _))) => return Err(error),
        Ok(None) => "connection closed".to_owned(),
        Err(error) if error.kind() == io::ErrorKind::TimedOut => format!("timed out after {} s", timeout.as_secs()),
        Err(error) => error.to_string(),
    };
    Err(Error::run(format!("the sandbox daemon is not responding: {why}")).hint("stop it with `recorder down`"))
}

/// Sends the answer to a command's request.
pub(super) fn respond(command: &Connection, answer: Result<impl Serialize>, files: &[OwnedFd]) {
    // Fails if the command has ended.
    let _ = command.send_with(&answer, files);
}

/// Waits for a command's request; `None` for an invalid one, or one from another user than the daemon's.
pub(super) async fn request(command: &Connection) -> Option<Request> {
    // Other users cannot open the folder anyway, except root on the host, who does not need this socket.
    if command.peer().ok()?.uid() != nix::unistd::geteuid().as_raw() {
        return None;
    }
    tokio::time::timeout(MESSAGE_TIMEOUT, messages::wait_for(command)).await.ok()?.ok()?;
    command.receive().unwrap_or_else(|_| {
        let refusal = Error::usage("the cluster was started by another version of the recorder")
            .hint("use that version, or restart the cluster with `recorder down` and `recorder up`");
        respond(command, Err::<(), _>(refusal), &[]);
        None
    })
}

#[cfg(test)]
mod tests {
    use recorder_cluster::discovery::member_status::fixtures::{rows, status};
    use recorder_faults::docker::logs;

    use super::*;

    #[test]
    fn status_keeps_problem_parts() {
        let mut rows = rows();
        rows[2].problem = Some(Problem { log: logs::quoted("panic"), ..Problem::new("it exited") });
        let status = status(rows);
        let text = "it exited; its log ends with:\n  panic";

        let response = serde_json::to_value(StatusResponse::from(status.clone())).unwrap();
        assert_eq!(response["members"][2]["problem"], text);
        let received = serde_json::from_value::<StatusResponse>(response).unwrap().into_status();
        assert_eq!(received, status);
        assert_eq!(received.members[2].problem_in_short().as_deref(), Some("it exited"));
    }
}
