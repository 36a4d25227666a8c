//! Detects events between two statuses of a cluster.

use std::collections::BTreeSet;
use std::time::Instant;

use recorder_cluster::discovery::member_status::{ClusterStatus, MemberStatusRow};
use run_folder::spec::Backend;
use serde::Serialize;

/// A member counts as behind above this lag, ...
const BEHIND: u64 = 1000;
/// ... and as up to date from this one down, which is normal for a busy cluster between two requests.
const CAUGHT_UP: u64 = 100;

/// An event.
#[derive(Debug, Serialize)]
pub(super) struct Change {
    /// When it was detected, in UTC.
    pub(super) time: String,
    /// The member that it concerns, if it concerns a single one.
    pub(super) member: Option<String>,
    pub(super) text: String,
}

/// Compares each status with the previous one.
#[derive(Default)]
pub(super) struct Observer {
    last: Option<ClusterStatus>,
    /// Members that returned or fell behind, and are not up to date yet.
    pub(super) behind: BTreeSet<String>,
    /// The last known leader with its term, and the time since when there is none.
    old_leader: Option<(String, u64)>,
    leaderless_since: Option<Instant>,
    /// Number of members that the cluster last listed, which may exceed the endpoints.
    cluster_size: usize,
}

/// The member that an event concerns, and its description.
type Event = (Option<String>, String);

impl Observer {
    /// Returns the events since the last status; none for the first one.
    pub(super) fn compare(&mut self, status: &ClusterStatus, now: Instant) -> Vec<Change> {
        let mut found: Vec<Event> = Vec::new();
        if let Some(last) = &self.last {
            let has_leader = status.leader.is_some() && last.leader.is_some();
            for row in &status.members {
                let before = last.members.iter().find(|before| is_same(status, before, row));
                found.extend(
                    changes_of(before, row, has_leader).into_iter().map(|text| (Some(row.member.clone()), text)),
                );
            }
            let is_gone = |before: &&MemberStatusRow| !status.members.iter().any(|row| is_same(status, before, row));
            let gone = last.members.iter().filter(is_gone);
            found.extend(gone.map(|row| (Some(row.member.clone()), "is no longer a member".into())));
        }
        found.extend(self.compare_leader(status, now));
        found.extend(self.compare_progress(status));
        self.last = Some(status.clone());
        let change = |(member, text): Event| {
            let text = member.as_ref().map_or_else(|| text.clone(), |member| format!("{member} {text}"));
            Change { time: status.time.clone(), member, text }
        };
        found.into_iter().map(change).collect()
    }

    fn compare_leader(&mut self, status: &ClusterStatus, now: Instant) -> Option<Event> {
        let Some(leader) = &status.leader else {
            // A minority that does not respond says nothing about the leader.
            let is_unknown = status.answering() == 0 && 2 * status.members.len() <= self.cluster_size;
            if is_unknown || self.leaderless_since.is_some() {
                return None;
            }
            self.leaderless_since = Some(now);
            // At the first status, there may never have been a leader.
            let (old, _) = self.old_leader.as_ref()?;
            return Some((None, format!("the cluster has no leader (previously {old})")));
        };
        self.cluster_size = status.members.iter().map(|row| row.identity.listed).max().unwrap_or(0);
        // Only of members that know a leader: a candidate's term is ahead of it.
        let with_leader = status.members.iter().filter(|row| row.leader_id.is_some());
        let term = with_leader.filter_map(|row| row.raft_term).max().unwrap_or(0);
        let since = self.leaderless_since.take();
        let (old, old_term) = self.old_leader.replace((leader.clone(), term))?;
        let after = since.map_or_else(String::new, |since| {
            format!(", after about {:.1} s without a leader", now.duration_since(since).as_secs_f64())
        });
        let text = match old == *leader {
            false => format!("replaced {old} as leader in term {term}{after}"),
            true if term > old_term || since.is_some() => format!("is leader again in term {term}{after}"),
            true => return None,
        };
        Some((Some(leader.clone()), text))
    }

    fn compare_progress(&mut self, status: &ClusterStatus) -> Vec<Event> {
        let mut found = Vec::new();
        for row in &status.members {
            let Some(lag) = row.raft_lag else { continue };
            let member = &row.member;
            let was_lost = |before: &MemberStatusRow| before.member == *member && !before.answers();
            let is_back = self.last.as_ref().is_some_and(|last| last.members.iter().any(was_lost));
            if is_back && lag > CAUGHT_UP {
                // Reported already.
                self.behind.insert(member.clone());
            } else if lag > BEHIND && self.behind.insert(member.clone()) {
                found.push((Some(member.clone()), format!("is {lag} entries behind, catching up")));
            } else if lag <= CAUGHT_UP && self.behind.remove(member) {
                found.push((Some(member.clone()), "has caught up".to_owned()));
            }
        }
        found
    }
}

/// Whether two rows are about the same member. With endpoints, its name may become known later.
fn is_same(status: &ClusterStatus, one: &MemberStatusRow, other: &MemberStatusRow) -> bool {
    match status.backend {
        Backend::Endpoints => one.address == other.address,
        Backend::Sandbox | Backend::Docker | Backend::Hosts => one.member == other.member,
    }
}

fn changes_of(before: Option<&MemberStatusRow>, now: &MemberStatusRow, has_leader: bool) -> Vec<String> {
    let Some(before) = before else { return vec!["is a new member".to_owned()] };
    let (was, is) = (trouble(before), trouble(now));
    let problem = now.problem_in_short().unwrap_or_default();
    let mut changes = Vec::new();
    match (before.answers(), now.answers()) {
        (true, false) => changes.push(format!("is unreachable: {problem}")),
        (false, true) => changes.push(match now.raft_lag {
            Some(lag) if lag > CAUGHT_UP => format!("is back as {}, {lag} entries behind, catching up", now.role),
            _ => format!("is back as {}", now.role),
        }),
        (false, false) if was != is => changes.push(format!("is still unreachable: {problem}")),
        // A missing leader is reported once for the cluster, not for each member.
        (true, true) if was != is && has_leader => changes.push(match is {
            Some(trouble) => trouble.to_owned(),
            None => "is following the leader again".to_owned(),
        }),
        _ => {}
    }
    let differ = |of: &[String], than: &[String]| -> Vec<String> {
        of.iter().filter(|alarm| !than.contains(alarm)).cloned().collect()
    };
    changes.extend(differ(&now.alarms, &before.alarms).iter().map(|alarm| format!("raised alarm {alarm}")));
    changes.extend(differ(&before.alarms, &now.alarms).iter().map(|alarm| format!("no longer has alarm {alarm}")));
    changes
}

/// Returns the main cause of a member's problem, without its alarms, which are reported separately.
fn trouble(row: &MemberStatusRow) -> Option<&str> {
    row.problem.as_ref()?.causes.first().map(String::as_str)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use recorder_cluster::discovery::member_status::Role;
    use recorder_cluster::discovery::member_status::fixtures::{rows, status};
    use recorder_cluster::etcd::problem::Problem;

    use super::*;

    /// Returns an observer's events for statuses that are a second apart.
    fn said(looks: Vec<Vec<MemberStatusRow>>) -> Vec<Vec<String>> {
        let (mut observer, start) = (Observer::default(), Instant::now());
        let look = |(at, rows): (usize, Vec<MemberStatusRow>)| {
            let changes = observer.compare(&status(rows), start + Duration::from_secs(at as u64));
            changes.into_iter().map(|change| change.text).collect()
        };
        looks.into_iter().enumerate().map(look).collect()
    }

    fn healthy() -> Vec<MemberStatusRow> {
        let mut rows = rows();
        rows[2] = MemberStatusRow { member: "etcd2".into(), member_id: Some("a2".into()), ..rows[1].clone() };
        rows
    }

    fn lost(mut rows: Vec<MemberStatusRow>, at: usize) -> Vec<MemberStatusRow> {
        rows[at] = MemberStatusRow {
            member_id: rows[at].member_id.clone(),
            ..MemberStatusRow::unreachable(&rows[at].member, &rows[at].address, "connection refused".into())
        };
        rows
    }

    fn led_by(mut rows: Vec<MemberStatusRow>, at: usize, term: u64) -> Vec<MemberStatusRow> {
        let leader_id = rows[at].member_id.clone();
        for (index, row) in rows.iter_mut().enumerate().filter(|(_, row)| row.answers()) {
            (row.role, row.raft_term) = (if index == at { Role::Leader } else { Role::Follower }, Some(term));
            row.leader_id.clone_from(&leader_id);
        }
        rows
    }

    /// Turns all members into candidates.
    fn leaderless(mut rows: Vec<MemberStatusRow>) -> Vec<MemberStatusRow> {
        for row in rows.iter_mut().filter(|row| row.answers()) {
            (row.leader_id, row.problem) = (None, Some(Problem::new("has no leader")));
        }
        rows
    }

    #[test]
    fn an_election_is_told_with_the_time_without_a_leader() {
        let after = led_by(lost(healthy(), 0), 2, 3);
        let back = led_by(healthy(), 2, 3);
        let without = leaderless(lost(healthy(), 0));
        let again = led_by(healthy(), 2, 5);
        let looks = said(vec![healthy(), healthy(), lost(healthy(), 0), without.clone(), without, after, back, again]);
        let expected: [&[&str]; 8] = [
            &[],
            &[],
            // The others have not noticed yet.
            &["etcd0 is unreachable: connection refused"],
            &["the cluster has no leader (previously etcd0)"],
            &[],
            &["etcd2 replaced etcd0 as leader in term 3, after about 2.0 s without a leader"],
            &["etcd0 is back as follower"],
            &["etcd2 is leader again in term 5"],
        ];
        assert_eq!(looks, expected);
    }

    #[test]
    fn a_member_that_is_cut_off_is_told_although_it_answers() {
        let mut cut_off = healthy();
        (cut_off[1].leader_id, cut_off[1].problem) = (None, Some(Problem::new("has no leader")));
        let looks = said(vec![healthy(), cut_off.clone(), cut_off, healthy()]);
        let expected: [&[&str]; 4] = [&[], &["etcd1 has no leader"], &[], &["etcd1 is following the leader again"]];
        assert_eq!(looks, expected);
    }

    #[test]
    fn a_member_that_comes_back_catches_up() {
        let mut behind = healthy();
        behind[0].raft_index = Some(9_000);
        behind[2].raft_index = Some(9_000);
        let mut up_to_date = behind.clone();
        up_to_date[1].raft_index = Some(8_990);
        let looks = said(vec![lost(healthy(), 1), behind.clone(), behind, up_to_date.clone(), up_to_date]);
        let expected: [&[&str]; 5] =
            [&[], &["etcd1 is back as follower, 7800 entries behind, catching up"], &[], &["etcd1 has caught up"], &[]];
        assert_eq!(looks, expected);
    }

    #[test]
    fn alarms_and_membership_are_told() {
        let mut alarmed = healthy();
        alarmed[1].alarms = vec!["NOSPACE".into()];
        let looks = said(vec![healthy(), alarmed, healthy(), healthy()[..2].to_vec(), healthy()]);
        let expected: [&[&str]; 5] = [
            &[],
            &["etcd1 raised alarm NOSPACE"],
            &["etcd1 no longer has alarm NOSPACE"],
            &["etcd2 is no longer a member"],
            &["etcd2 is a new member"],
        ];
        assert_eq!(looks, expected);
    }
}
