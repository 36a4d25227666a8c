//! The status of a cluster and its members, one row a member, for every backend.

pub mod fixtures;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use chrono::{DateTime, Utc};
use recorder_system::address::Address;
use recorder_system::printable;
use run_folder::spec::Backend;
use serde::{Deserialize, Serialize};

use super::identity::{self, Identity};
use super::query::Answer;
use crate::etcd::action::Condition;
use crate::etcd::problem::{self, Problem};
use crate::transport::client;

/// Status of a cluster and its members at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterStatus {
    /// When it was requested, in UTC.
    pub time: String,
    /// What the members run in; endpoints when only their addresses are known.
    pub backend: Backend,
    /// A sentence on the cluster as a whole.
    pub about: String,
    /// Whether every member is healthy.
    pub healthy: bool,
    /// Name of the leader, as reported by the members with the highest term; the leader itself need not answer. Absent
    /// when none is known.
    pub leader: Option<String>,
    /// Highest raft term that a member reports.
    pub raft_term: Option<u64>,
    /// Alarms of members that are not among `members`, as in `NOSPACE at etcd1`.
    pub other_alarms: Vec<String>,
    /// The members, by index.
    pub members: Vec<MemberStatusRow>,
}

/// Status of a member. Values that only the member can report are absent when it does not answer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberStatusRow {
    /// Its name.
    pub member: String,
    /// etcd's id of it, in hexadecimal as etcdctl prints it.
    pub member_id: Option<String>,
    /// etcd's id of its cluster, likewise.
    pub cluster_id: Option<String>,
    /// Its client address inside the cluster's network.
    pub address: String,
    /// Its client address on the host.
    pub listener: Option<String>,
    /// Its role in the cluster.
    pub role: Role,
    /// State of its process, where that is known.
    pub condition: Option<Condition>,
    /// Raft term of the last entry that it applied, which is what etcd reports; a candidate's term is ahead of it.
    pub raft_term: Option<u64>,
    /// etcd's id of the leader that it reports.
    pub leader_id: Option<String>,
    /// Raft index of the last entry that it knows to be committed.
    pub raft_index: Option<u64>,
    /// Entries by which its raft index is behind the leader's; absent when the leader does not answer. The members
    /// answer at slightly different times, so under load a few entries are no lag.
    pub raft_lag: Option<u64>,
    /// Raft index that is applied.
    pub raft_applied_index: Option<u64>,
    /// Size of the database file.
    pub db_size_bytes: Option<i64>,
    /// Version of etcd.
    pub version: Option<String>,
    /// Alarms that it raises, as in NOSPACE.
    pub alarms: Vec<String>,
    /// Why it is not healthy; absent when it is.
    #[serde(with = "problem::as_text")]
    pub problem: Option<Problem>,
    /// Alarms that it reports: etcd's id of the member that raises it, and the alarm.
    #[serde(skip)]
    pub reported: Vec<(String, String)>,
    /// The ids that it reports.
    #[serde(skip)]
    pub identity: Identity,
}

/// A member's role in its cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Role {
    /// The leader.
    Leader,
    /// A voting member that is not the leader, also while there is none.
    Follower,
    /// A member without a vote.
    Learner,
    /// It does not answer.
    #[default]
    Unreachable,
}

impl MemberStatusRow {
    /// Returns the member's address for a process on the host.
    pub fn reachable_at(&self) -> Option<SocketAddr> {
        self.listener.as_ref().unwrap_or(&self.address).parse().ok()
    }

    /// Returns the row of a member that was not queried, or not reached.
    pub fn unreachable(name: &str, address: &str, problem: String) -> Self {
        Self {
            member: name.to_owned(),
            address: address.to_owned(),
            problem: Some(Problem::new(problem)),
            ..Self::default()
        }
    }

    /// Returns the row of a member from its answer or error.
    pub fn from_answer(name: &str, address: Address, answer: Result<Answer, String>) -> Self {
        let (identity, answer) = match answer {
            Ok(answer) => (answer.identity(), answer.status),
            Err(problem) => return Self::unreachable(name, &address.to_string(), problem),
        };
        let Identity { member: member_id, cluster: cluster_id, .. } = identity;
        let leader = Some(answer.leader()).filter(|leader| *leader != 0);
        let role = match leader {
            _ if answer.is_learner() => Role::Learner,
            Some(leader) if leader == member_id => Role::Leader,
            _ => Role::Follower,
        };
        let (reported, mut problems) = alarms_and_others(answer.errors());
        if leader.is_none() {
            problems.insert(0, NO_LEADER.to_owned());
        }
        Self {
            member: printable(name),
            member_id: Some(hexadecimal(member_id)),
            cluster_id: Some(hexadecimal(cluster_id)),
            address: address.to_string(),
            role,
            raft_term: Some(answer.raft_term()),
            leader_id: leader.map(hexadecimal),
            raft_index: client::reported(answer.raft_index()),
            raft_applied_index: client::reported(answer.raft_applied_index()),
            db_size_bytes: client::reported(answer.db_size()),
            version: Some(printable(answer.version())),
            problem: (!problems.is_empty()).then(|| Problem { causes: problems, ..Problem::default() }),
            reported,
            identity,
            ..Self::default()
        }
    }

    /// Whether it answers.
    pub fn answers(&self) -> bool {
        self.role != Role::Unreachable
    }

    /// Returns its problem in one line, without its log.
    pub fn problem_in_short(&self) -> Option<String> {
        self.problem.as_ref().map(Problem::summary)
    }

    /// Adds causes that are more important than the known ones.
    fn add_causes(&mut self, causes: impl IntoIterator<Item = String>) {
        self.problem.get_or_insert_default().causes.splice(..0, causes);
    }
}

/// Problem of a member without a leader.
const NO_LEADER: &str = "has no leader";

/// Formats etcd's ids as etcdctl prints them.
pub fn hexadecimal(id: u64) -> String {
    format!("{id:x}")
}

/// Splits the errors that a member reports into alarms, which are those of all members, and the rest.
pub fn alarms_and_others(errors: &[String]) -> (Vec<(String, String)>, Vec<String>) {
    let (mut alarms, mut others) = (Vec::new(), Vec::new());
    for error in errors {
        let id = |whose: &str| whose.trim().strip_prefix("memberID:")?.parse().ok().map(hexadecimal);
        match error.split_once("alarm:") {
            Some((whose, alarm)) => alarms.push((id(whose).unwrap_or_default(), printable(alarm.trim()))),
            // Reported as [`NO_LEADER`].
            None if error.ends_with("no leader") => {}
            None => others.push(printable(error.trim_start_matches("etcdserver: "))),
        }
    }
    (alarms, others)
}

impl ClusterStatus {
    /// Returns the status from the members' rows, requested at `asked`. `names` has the names of all members by id, as
    /// far as they are known.
    pub fn new(
        asked: DateTime<Utc>,
        backend: Backend,
        about: String,
        mut members: Vec<MemberStatusRow>,
        names: &BTreeMap<String, String>,
    ) -> Self {
        // A member that was cut off has a lower term, and may report a former leader or itself.
        let newest = members.iter().filter(|row| row.leader_id.is_some()).max_by_key(|row| row.raft_term).cloned();
        let leader_id = newest.as_ref().and_then(|row| row.leader_id.clone());
        let of_leader =
            members.iter().find(|row| row.answers() && row.member_id.is_some() && row.member_id == leader_id).cloned();
        let name_of = |members: &[MemberStatusRow], id: &String| {
            let row = members.iter().find(|row| row.member_id.as_ref() == Some(id));
            row.map(|row| row.member.clone())
                .or_else(|| names.get(id).cloned())
                .unwrap_or_else(|| format!("member {id}"))
        };
        let leader = leader_id.as_ref().map(|id| name_of(&members, id));
        let cluster_id =
            newest.as_ref().or_else(|| members.iter().find(|row| row.answers())).and_then(|row| row.cluster_id.clone());
        let identities: Vec<_> = members.iter().filter(|row| row.answers()).map(|row| row.identity).collect();
        let are_alone = identity::are_alone(&identities);
        let mut alarms: BTreeSet<_> = members.iter_mut().flat_map(|row| std::mem::take(&mut row.reported)).collect();
        for row in &mut members {
            let index = of_leader.as_ref().and_then(|leader| leader.raft_index);
            if are_alone && row.answers() {
                row.add_causes(["lists only itself as a member, so it is a separate cluster".into()]);
            }
            row.raft_lag = index.zip(row.raft_index).map(|(ahead, own)| ahead.saturating_sub(own));
            if let (Some(own), Some(of_leader)) = (&row.cluster_id, &cluster_id)
                && own != of_leader
            {
                row.problem = Some(Problem::new(format!(
                    "belongs to another cluster (ID {own}; the leader's cluster is {of_leader})"
                )));
                continue;
            }
            if row.leader_id.is_some() && row.leader_id != leader_id {
                let (own, newest) =
                    (row.raft_term.unwrap_or(0), newest.as_ref().and_then(|row| row.raft_term).unwrap_or(0));
                row.add_causes([
                    format!("follows a different leader in term {own}"),
                    format!("the latest term is {newest}"),
                ]);
            }
            let own: Vec<_> = alarms.iter().filter(|(id, _)| row.member_id.as_ref() == Some(id)).cloned().collect();
            for alarm in own {
                row.problem.get_or_insert_default().alarms.insert(0, alarm.1.clone());
                alarms.remove(&alarm);
                row.alarms.push(alarm.1);
            }
        }
        let other_alarms: Vec<_> =
            alarms.iter().map(|(id, alarm)| format!("{alarm} at {}", name_of(&members, id))).collect();
        Self {
            time: asked.format("%Y-%m-%dT%H:%M:%S%.3fZ").to_string(),
            backend,
            about,
            healthy: other_alarms.is_empty() && members.iter().all(|member| member.problem.is_none()),
            leader,
            raft_term: members.iter().filter_map(|row| row.raft_term).max(),
            other_alarms,
            members,
        }
    }

    /// Returns how many members answer.
    pub fn answering(&self) -> usize {
        self.members.iter().filter(|row| row.answers()).count()
    }

    /// The leader's row, where it is among the members.
    pub fn leader_row(&self) -> Option<&MemberStatusRow> {
        self.members.iter().find(|row| Some(&row.member) == self.leader.as_ref())
    }
}

#[cfg(test)]
mod tests {
    use super::fixtures::{rows, status};
    use super::*;

    #[test]
    fn the_lag_is_counted_from_the_leader_of_the_highest_term() {
        let first = status(rows());
        let lags: Vec<_> = first.members.iter().map(|row| row.raft_lag).collect();
        assert_eq!(lags, [Some(0), Some(34), None]);
        assert_eq!((first.leader.as_deref(), first.raft_term, first.healthy), (Some("etcd0"), Some(2), false));
        assert_eq!(first.answering(), 2);
        // etcd1 was elected, and etcd0 has not noticed.
        let mut rows = rows();
        (rows[1].role, rows[1].raft_term, rows[1].leader_id) = (Role::Leader, Some(3), Some("a1".into()));
        let split = status(rows);
        assert_eq!((split.leader.as_deref(), split.raft_term), (Some("etcd1"), Some(3)));
        assert_eq!(split.members[0].raft_lag, Some(0), "no lag is negative");
        let problem = split.members[0].problem_in_short().unwrap_or_default();
        insta::assert_snapshot!(problem, @"follows a different leader in term 2; the latest term is 3");
        let none = status(first.members[2..].to_vec());
        assert_eq!((none.leader, none.raft_term), (None, None));
    }

    #[test]
    fn a_leader_that_does_not_answer_leads_all_the_same() {
        let mut silent = rows();
        silent[0] = MemberStatusRow {
            member_id: Some("a0".into()),
            ..MemberStatusRow::unreachable("etcd0", "10.77.0.2:2379", "no answer within 2 s".into())
        };
        let leader_of = |rows: Vec<MemberStatusRow>, names: &[(&str, &str)]| {
            let names = names.iter().map(|(id, name)| ((*id).to_owned(), (*name).to_owned())).collect();
            let status = ClusterStatus::new(DateTime::UNIX_EPOCH, Backend::Endpoints, String::new(), rows, &names);
            assert_eq!(status.members[0].raft_lag, None);
            status.leader
        };
        assert_eq!(leader_of(silent, &[]).as_deref(), Some("etcd0"));
        // A member that was not queried.
        let others = rows().split_off(1);
        assert_eq!(leader_of(others.clone(), &[("a0", "first")]).as_deref(), Some("first"));
        assert_eq!(leader_of(others, &[]).as_deref(), Some("member a0"));
    }

    #[test]
    fn a_member_of_another_cluster_is_a_problem() {
        let mut rows = rows();
        rows.pop();
        assert!(status(rows.clone()).healthy);
        rows[1].cluster_id = Some("d".into());
        let status = status(rows);
        let problems: Vec<_> = status.members.iter().filter_map(MemberStatusRow::problem_in_short).collect();
        assert!(!status.healthy && problems.len() == 1 && problems[0].contains("another cluster"), "{problems:?}");
    }

    #[test]
    fn alarms_belong_to_who_raises_them_even_when_it_does_not_answer() {
        let errors = [
            "memberID:161 alarm:NOSPACE ",
            "memberID:162 alarm:CORRUPT ",
            "etcdserver: no leader",
            "etcdserver: \x1b[31m",
        ];
        let (reported, others) = alarms_and_others(&errors.map(String::from));
        assert_eq!(reported, [("a1".to_owned(), "NOSPACE".to_owned()), ("a2".to_owned(), "CORRUPT".to_owned())]);
        assert_eq!(others, ["?[31m"]);
        let mut rows = rows();
        rows.iter_mut().take(2).for_each(|row| row.reported = reported.clone());
        let unknown = status(rows.clone());
        assert_eq!((unknown.members[1].alarms.join(","), unknown.members[0].alarms.len()), ("NOSPACE".to_owned(), 0));
        assert_eq!(unknown.members[1].problem_in_short().as_deref(), Some("alarm NOSPACE"));
        assert_eq!(unknown.other_alarms, ["CORRUPT at member a2"]);
        rows[2].member_id = Some("a2".into());
        let known = status(rows.clone());
        assert_eq!(known.members[2].problem_in_short().as_deref(), Some("alarm CORRUPT; connection refused"));
        assert!(known.other_alarms.is_empty());
        rows.remove(1);
        rows.pop();
        assert!(!status(rows).healthy, "the alarm of one that was not asked counts");
    }

    #[test]
    fn people_reach_a_member_at_its_listener_if_it_has_one() {
        let rows = rows();
        assert_eq!(rows[0].reachable_at(), Some("127.0.0.1:2379".parse().unwrap()));
        assert_eq!(rows[2].reachable_at(), Some("10.77.2.2:2379".parse().unwrap()));
    }
}
