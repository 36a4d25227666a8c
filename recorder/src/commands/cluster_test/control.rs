//! Kills and restarts members of a running cluster, and ensures that none stays down after an interruption.

use std::collections::HashMap;
use std::sync::Arc;

use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::etcd::action::{Condition, MemberAction};
use recorder_cluster::etcd::problem::Problem;
use recorder_system::error::{Error, Result};
use run_folder::shell::quoted;
use tokio::sync::{Mutex, OwnedMutexGuard};

use super::client::Answered;
use super::finding::CheckError;
use crate::cli::ClusterKind;
use crate::commands::up::{self, member};

/// Access to the members of a running cluster.
pub(super) struct MemberControl {
    cluster: ClusterKind,
    credentials: Credentials,
    /// The killed member. It is locked during an action, also after the action's caller was dropped.
    down: Arc<Mutex<Option<String>>>,
}

impl MemberControl {
    pub(super) fn new(cluster: ClusterKind, credentials: Credentials) -> Self {
        Self { cluster, credentials, down: Arc::default() }
    }

    /// Kills a member, and returns when it has ended.
    pub(super) async fn kill(&self, member: &str) -> Result<()> {
        let mut down = self.down.clone().lock_owned().await;
        *down = Some(member.to_owned());
        self.act(MemberAction::Kill, member.to_owned(), down).await
    }

    /// Restarts the killed member, if there is one. Does not wait until it is ready.
    pub(super) async fn restart_killed(&self) -> Answered<()> {
        let down = self.down.clone().lock_owned().await;
        let Some(member) = down.clone() else { return Ok(()) };
        self.act(MemberAction::Restart, member.clone(), down).await.map_err(|error| {
            let seen = error
                .context("killed by the test and failed to restart")
                .hint(format!("run `recorder restart {}`", quoted(&member)));
            CheckError::at(&member, "all members are running after the check", seen.one_line())
        })
    }

    /// Returns the reasons why members cannot answer, by name, as far as the backend reports them: a process that is
    /// stopped or has ended, with its last log lines.
    pub(super) async fn problems(&self) -> HashMap<String, Problem> {
        let cluster = self.cluster.clone();
        let credentials = self.credentials.clone();
        let status = tokio::task::spawn_blocking(move || up::status(&cluster, &credentials)).await;
        // Without an answer, the network's errors are the only information.
        let members = status.ok().and_then(Result::ok).flatten().map(|status| status.members);
        let cannot_answer =
            members.into_iter().flatten().filter(|row| row.condition.is_some_and(|is| is != Condition::Running));
        cannot_answer.filter_map(|row| Some((row.member, row.problem?))).collect()
    }

    async fn act(&self, action: MemberAction, member: String, mut down: OwnedMutexGuard<Option<String>>) -> Result<()> {
        let cluster = self.cluster.clone();
        let credentials = self.credentials.clone();
        // The action is completed even if this task is dropped, and only then can the next one start.
        let acted = tokio::task::spawn_blocking(move || {
            member::act(&cluster, action, &member, &credentials)?;
            if action == MemberAction::Restart {
                *down = None;
            }
            Ok(())
        });
        acted.await.unwrap_or_else(|error| {
            Err(Error::run(format!("internal error while killing or restarting the member: {error}")))
        })
    }
}
