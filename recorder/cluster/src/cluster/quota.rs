//! Keeps a cluster below its storage quota: past that, etcd refuses every user's writes until it is cleaned up by hand.

use std::sync::Arc;
use std::time::Duration;

use etcd_client::StatusResponse;
use futures_util::future::{join_all, select_all};
use itertools::Itertools;
use recorder_system::error::{Error, Result};
use terminal_text::bytes_in_words;
use tokio_util::task::AbortOnDropHandle;

use super::write_budget::WriteBudget;
use super::{Cluster, Member, STATUS_TIMEOUT};
use crate::discovery::member_status::alarms_and_others;
use crate::etcd::quota::{Quota, UNKNOWN_NEXT_STEP};
use crate::transport::client;

/// Pause between two checks. By default, etcd commits its database, and so updates its size, at this interval.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// The alarm that members raise past the quota.
const ALARM: &str = "NOSPACE";

impl Cluster {
    /// Checks that the database may grow by `bytes`, by the quota that [`Cluster::read_quota`] has found. `options` are
    /// those that the amount follows from.
    pub async fn check_room(&self, options: &str, bytes: u64) -> Result<()> {
        let statuses = self.statuses().await;
        if statuses.iter().any(has_alarm) {
            return Err(Error::environment(self.alarm_error()).context("cannot start writing"));
        }
        statuses.iter().for_each(|status| self.budget.observe(db_size(status)));
        let db_bytes = self.budget.projected_bytes();
        let size = bytes_in_words(db_bytes);
        let reason = self.quota.reason();
        if db_bytes > self.quota.allowed_bytes() {
            return Err(Error::environment(format!("cannot start writing: the database has reached {size}; {reason}"))
                .hint(self.next_step()));
        }
        if db_bytes.saturating_add(bytes) > self.quota.allowed_bytes() {
            let needed = bytes_in_words(bytes);
            let hint = if matches!(self.quota, Quota::Known(_)) && bytes > self.quota.allowed_bytes() {
                "write less; this would not fit into an empty database either".to_owned()
            } else {
                format!("write less, or {}", self.next_step())
            };
            return Err(Error::usage(format!(
                "{options}: the writes need {needed} in the database, which already has {size}; {reason}"
            ))
            .hint(hint));
        }
        Ok(())
    }

    /// Watches a cluster that outlives the run, and returns the reason once nothing more may be written to it.
    pub async fn run_out_of_room(&self) -> Error {
        if !self.adopted {
            return std::future::pending().await;
        }
        // One task for each member, so that a silent one does not delay the checks of the others.
        let watches = self.members.iter().map(|member| {
            let watching = watch_size(member.clone(), self.budget.clone(), self.quota.allowed_bytes());
            AbortOnDropHandle::new(member.location.spawn(watching))
        });
        tokio::select! {
            biased;
            () = self.budget.wait_until_exhausted() => {
                let problem = format!("the run was stopped, because further writes might not fit into the database; {}", self.quota.reason());
                Error::run(problem).hint(self.next_step())
            }
            (ended, ..) = select_all(watches) => {
                ended.unwrap_or_else(|error| Error::run(error.to_string())).context("cannot monitor the database size")
            }
        }
    }

    /// Returns the error for a cluster that rejects all writes, if a member reports that.
    pub async fn find_full_alarm(&self) -> Option<Error> {
        self.statuses().await.iter().any(has_alarm).then(|| self.alarm_error())
    }

    /// Returns the size of the largest database among the members that respond.
    pub async fn largest_db_bytes(&self) -> Option<u64> {
        self.statuses().await.iter().map(db_size).max()
    }

    /// Omits the members that do not respond, which shows in the operations.
    async fn statuses(&self) -> Vec<StatusResponse> {
        join_all(self.members.iter().map(|member| member.status(STATUS_TIMEOUT))).await.into_iter().flatten().collect()
    }

    fn alarm_error(&self) -> Error {
        Error::run(format!("the cluster rejects all writes, because its database is full (alarm {ALARM})"))
            .hint(self.commands_to_make_room())
    }

    fn next_step(&self) -> String {
        match self.quota {
            Quota::Unknown { .. } => UNKNOWN_NEXT_STEP.to_owned(),
            Quota::Known(_) | Quota::Disabled => self.commands_to_make_room(),
        }
    }

    fn commands_to_make_room(&self) -> String {
        let urls = self.members.iter().map(Member::own_url).join(",");
        // etcdctl's own time limit of 5 s is too short for a full database.
        let etcdctl = format!("{} --endpoints {urls} --command-timeout 10m", self.platform.etcdctl());
        // The revision is read by the commands, because the run's keys are removed only after this text is written.
        // Disarming is not a plain step, since it also clears a corruption alarm.
        format!(
            "raise the quota, or make room as follows, with your options for TLS and users.\n  \
             This keeps all keys, but deletes their older values for good, and stalls each member briefly:\n  \
             revision=$({etcdctl} get laggard/ --write-out fields | awk '/\"Revision\"/ {{print $3}}')\n  \
             {etcdctl} compact --physical $revision\n  \
             {etcdctl} defrag\n  \
             If etcdctl's `alarm list` then shows only NOSPACE, clear that with `alarm disarm`."
        )
    }
}

/// Passes the size of a member's database to the budget, and exhausts that if other clients have used up the room.
/// Returns only if the member cannot be watched.
async fn watch_size(member: Member, budget: Arc<WriteBudget>, allowed_bytes: u64) -> Error {
    let mut client = match client(member.location.sockets(), member.own_address).await {
        Ok(client) => client,
        Err(error) => return error,
    };
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let Ok(status) = client::status(&mut client, STATUS_TIMEOUT).await else { continue };
        budget.observe(db_size(&status));
        if db_size(&status) > allowed_bytes || has_alarm(&status) {
            budget.exhaust();
        }
    }
}

fn has_alarm(status: &StatusResponse) -> bool {
    let (alarms, _) = alarms_and_others(status.errors());
    alarms.iter().any(|(_, alarm)| alarm == ALARM)
}

pub(super) fn db_size(status: &StatusResponse) -> u64 {
    status.db_size().max(0).unsigned_abs()
}
