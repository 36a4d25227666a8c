//! The context of the checks: the members that answer, and a key prefix whose keys are removed after the test.

use std::cell::RefCell;
use std::collections::HashMap;
use std::time::Duration;

use etcd_client::StatusResponse;
use findings::text::numbers::counted;
use futures_util::future::join_all;
use recorder_cluster::discovery::refusal;
use recorder_cluster::etcd::problem::Problem;
use recorder_cluster::transport::sockets::Sockets;
use recorder_system::error::{Error, Result};

use super::client::{Answered, Member};
use super::cluster_source::{Node, Reach, TestedCluster};
use super::control::MemberControl;
use super::finding::{CheckError, names};
use crate::cli::cluster_test::CheckName;
use crate::ui::terminal;

/// Time to live of the test's leases. All keys are attached to one: revoking it removes them whatever writes are still
/// in flight, and after `kill -9` it expires. Longer than a test takes.
const KEYS_TTL_S: i64 = 300;
/// Time limit for removing all keys.
const CLEARING_TIMEOUT: Duration = Duration::from_secs(12);
const CLEARING_PAUSE: Duration = Duration::from_millis(200);

/// The cluster, for the duration of the test.
pub(super) struct TestContext {
    /// All members in order, whether they answer or not.
    pub(super) members: Vec<Member>,
    /// Members without an address, because their containers do not run.
    pub(super) unreachable: Vec<Absent>,
    /// Expected number of members.
    pub(super) nodes: usize,
    pub(super) reach: Reach,
    /// `None` for an external cluster.
    pub(super) control: Option<MemberControl>,
    /// Known reasons why members do not answer.
    problems: RefCell<HashMap<String, String>>,
    /// Key prefix of this test.
    prefix: String,
    first_lease: i64,
    leases: RefCell<Vec<i64>>,
}

/// A member that does not answer, and the reason.
#[derive(Clone)]
pub(super) struct Absent {
    pub(super) name: String,
    pub(super) why: String,
}

/// The context of one check.
pub(super) struct CheckContext<'a> {
    pub(super) test: &'a TestContext,
    /// The members that answer.
    pub(super) members: Vec<Member>,
    pub(super) absent: Vec<Absent>,
    /// Key prefix of this check.
    pub(super) prefix: String,
    /// The lease of its keys.
    pub(super) lease: i64,
}

impl TestContext {
    pub(super) async fn new(cluster: &TestedCluster) -> Result<Self> {
        let (mut members, mut unreachable) = (Vec::new(), Vec::new());
        let sockets = Sockets::own(cluster.access.clone());
        for Node { name, address, problem, .. } in &cluster.nodes {
            match address {
                Some(address) => members.push(Member::at(name, &sockets, *address).await?),
                None => unreachable.push(Absent { name: name.clone(), why: problem.clone().unwrap_or_default() }),
            }
        }
        // The lease ids are chosen here, so that a lease can be revoked even if the answer to its grant was lost.
        let unique = chrono::Utc::now().timestamp_nanos_opt().unwrap_or_default() ^ i64::from(std::process::id()) << 32;
        Ok(Self {
            members,
            unreachable,
            nodes: cluster.nodes.len(),
            reach: cluster.reach.clone(),
            control: cluster
                .kept
                .clone()
                .map(|kind| MemberControl::new(kind, cluster.access.given_credentials().clone())),
            problems: RefCell::default(),
            prefix: format!("laggard/test/{unique:x}/"),
            first_lease: unique & i64::MAX,
            leases: RefCell::default(),
        })
    }

    /// Fails when a member refuses this client for good: no check could say more.
    pub(super) async fn check_access(&self, cluster: &TestedCluster) -> Result<()> {
        let sockets = &Sockets::own(cluster.access.clone());
        let refusals =
            cluster.nodes.iter().filter_map(|node| Some((node, node.address?))).map(async |(node, address)| {
                let problem = refusal::refusal(sockets, address, self.prefix.as_bytes()).await?;
                Some(problem.context(&node.name))
            });
        match join_all(refusals).await.into_iter().flatten().next() {
            Some(problem) => Err(Error::environment(problem)),
            None => Ok(()),
        }
    }

    /// Requests the status of all members at once.
    pub(super) async fn ask_all(&self) -> Vec<(&Member, std::result::Result<StatusResponse, String>)> {
        join_all(self.members.iter().map(async |member| (member, member.status().await))).await
    }

    /// Returns the members that answer, and whether each is the leader.
    pub(super) async fn answering(&self) -> Vec<(String, bool)> {
        let leads = |status: &StatusResponse| {
            status.leader() != 0 && status.header().is_some_and(|header| header.member_id() == status.leader())
        };
        let answers = self.ask_all().await.into_iter();
        answers.filter_map(|(member, answer)| Some((member.name.clone(), leads(&answer.ok()?)))).collect()
    }

    /// Returns the highest raft term of all members; 0 when none answers.
    pub(super) async fn term(&self) -> u64 {
        let answers = self.ask_all().await;
        answers.iter().filter_map(|(_, answer)| Some(answer.as_ref().ok()?.raft_term())).max().unwrap_or(0)
    }

    /// Stores why members do not answer. Their last log lines are left out, because they are reported only once.
    pub(super) fn note_problems(&self, problems: &HashMap<String, Problem>) {
        self.problems.borrow_mut().extend(problems.iter().map(|(name, problem)| (name.clone(), problem.summary())));
    }

    /// Returns the context for a check, with the members that answer. Fails when writes are impossible: no member
    /// answers, or none knows a leader.
    pub(super) async fn for_check(&self, check: CheckName) -> Answered<CheckContext<'_>> {
        let (mut members, mut absent) = (Vec::new(), self.unreachable.clone());
        let mut with_leader = None;
        for (member, answer) in self.ask_all().await {
            match answer {
                Ok(status) => {
                    with_leader = with_leader.or((status.leader() != 0).then_some(member));
                    members.push(member.clone());
                }
                Err(why) => {
                    let why = self.problems.borrow().get(&member.name).cloned().unwrap_or(why);
                    absent.push(Absent { name: member.name.clone(), why });
                }
            }
        }
        absent.sort_by(|one, other| one.name.cmp(&other.name));
        if members.is_empty() {
            return Err(CheckError::NotMade("no member responded".into()));
        }
        let with_leader = with_leader.ok_or_else(|| {
            let there = names(members.iter().map(|member| &member.name));
            CheckError::NotMade(format!("cannot write test keys: no responding member ({there}) has a leader"))
        })?;
        let lease = self.lease(with_leader, KEYS_TTL_S).await?.0;
        // The prefix is unique for each attempt, so that keys of an earlier one have no influence.
        Ok(CheckContext { test: self, members, absent, prefix: format!("{}{check}/{lease:x}/", self.prefix), lease })
    }

    /// Grants a lease, which is revoked at the end. Returns its id and its time to live in seconds.
    pub(super) async fn lease(&self, member: &Member, ttl_s: i64) -> Answered<(i64, i64)> {
        let id = self.first_lease + self.leases.borrow().len() as i64;
        self.leases.borrow_mut().push(id);
        Ok((id, member.grant(id, ttl_s).await?))
    }

    /// Removes the test's keys and revokes its leases, through the first member that answers.
    pub(super) async fn clear(&self) {
        let leases = self.leases.take();
        if leases.is_empty() {
            return;
        }
        let clearing = async {
            // A member that was just started again may have caused an election.
            while !self.try_to_clear(&leases).await {
                tokio::time::sleep(CLEARING_PAUSE).await;
            }
        };
        if tokio::time::timeout(CLEARING_TIMEOUT, clearing).await.is_err() {
            let (prefix, minutes) = (&self.prefix, KEYS_TTL_S / 60);
            terminal::line(format_args!(
                "warning: cannot delete the test keys because no member accepts writes; they expire within {minutes} \
                 minutes once the cluster recovers, or you can run `etcdctl del --prefix {prefix}`"
            ));
        }
    }

    /// Returns whether a member removed the keys.
    async fn try_to_clear(&self, leases: &[i64]) -> bool {
        for (member, answer) in self.ask_all().await {
            if answer.is_ok_and(|status| status.leader() != 0) && member.delete_all(&self.prefix).await.is_ok() {
                for lease in leases {
                    // Fails if the lease has expired or was revoked already.
                    let _ = member.revoke(*lease).await;
                }
                return true;
            }
        }
        false
    }
}

impl CheckContext<'_> {
    /// Returns how many members the check uses, as in `3 members`.
    pub(super) fn members_in_words(&self) -> String {
        let noun = if matches!(self.test.reach, Reach::Hidden(_)) { "endpoint" } else { "member" };
        counted(self.members.len(), noun)
    }

    /// Returns a key of this check.
    pub(super) fn key(&self, name: impl std::fmt::Display) -> String {
        format!("{}{name}", self.prefix)
    }
}
