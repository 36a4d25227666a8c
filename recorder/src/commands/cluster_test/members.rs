//! Checks that all members answer and agree on one leader, that their number is the expected one, and that there is no
//! alarm.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use etcd_client::{ResponseHeader, StatusResponse};
use itertools::Itertools;
use run_folder::in_words::counted;

use super::cluster_source::Reach;
use super::context::TestContext;
use super::finding::{CheckError, Failure, Finding, names};

/// Time limit for an election in progress when the check begins.
const SETTLING_TIMEOUT: Duration = Duration::from_secs(5);
const SETTLING_POLL: Duration = Duration::from_millis(100);

/// The members' answers, or the reasons why they do not answer, by name.
type Answers = BTreeMap<String, Result<Status, String>>;

/// The relevant parts of a member's status.
#[derive(Debug, Clone)]
struct Status {
    cluster: u64,
    id: u64,
    leader: u64,
    term: u64,
    alarms: Vec<String>,
    /// The members in its member list.
    list: Vec<String>,
}

pub(super) async fn check(test: &TestContext) -> Finding {
    let deadline = Instant::now() + SETTLING_TIMEOUT;
    let voters = if let Reach::Subset(voters) = test.reach { voters } else { test.nodes };
    loop {
        let mut answers = ask(test).await;
        match judge(&answers, voters) {
            Ok(_) if voters > test.nodes => {
                return Err(CheckError::NotMade(format!(
                    "--endpoints lists only {} of {voters} members; list them all, or use --skip members",
                    test.nodes
                )));
            }
            Ok(detail) => return Ok(detail),
            // Waits only for elections, not for members that are down.
            Err(_) if Instant::now() > deadline => {
                add_reasons(test, &mut answers).await;
                return judge(&answers, voters).map_err(CheckError::Failed);
            }
            Err(_) => tokio::time::sleep(SETTLING_POLL).await,
        }
    }
}

async fn ask(test: &TestContext) -> Answers {
    let unreachable = test.unreachable.iter();
    let mut answers: Answers = unreachable.map(|member| (member.name.clone(), Err(member.why.clone()))).collect();
    for (member, answer) in test.ask_all().await {
        let answer = match answer {
            Ok(status) => match member.member_list().await {
                Ok(list) => Ok(Status::of(&status, list)),
                Err(CheckError::Failed(Failure { seen: why, .. }) | CheckError::NotMade(why)) => Err(why),
            },
            Err(why) => Err(why),
        };
        answers.insert(member.name.clone(), answer);
    }
    answers
}

/// Adds the reasons why members do not answer, where the backend reports them.
async fn add_reasons(test: &TestContext, answers: &mut Answers) {
    let Some(control) = &test.control else { return };
    let problems = control.problems().await;
    test.note_problems(&problems);
    for (name, answer) in answers {
        if let (Err(why), Some(problem)) = (answer, problems.get(name))
            && *why != problem.to_string()
        {
            *why = format!("{why}; {problem}");
        }
    }
}

impl Status {
    fn of(status: &StatusResponse, list: Vec<String>) -> Self {
        let header = status.header();
        // A missing leader is one of these errors, and is checked separately.
        let alarms = status.errors().iter().filter(|error| !error.contains("no leader")).cloned().collect();
        Self {
            cluster: header.map_or(0, ResponseHeader::cluster_id),
            id: header.map_or(0, ResponseHeader::member_id),
            leader: status.leader(),
            term: status.raft_term(),
            alarms,
            list,
        }
    }
}

fn judge(answers: &Answers, nodes: usize) -> Result<String, Failure> {
    let answered: Vec<_> = answers.iter().filter_map(|(name, answer)| Some((name, answer.as_ref().ok()?))).collect();
    let name_of = |id: u64| {
        let named = answered.iter().find(|(_, status)| status.id == id);
        named.map_or_else(|| format!("member {id:x}"), |(name, _)| (*name).clone())
    };
    // Each with the members that it concerns.
    let mut problems: Vec<(String, Vec<&String>)> = Vec::new();
    for (name, answer) in answers {
        problems.extend(answer.as_ref().err().map(|why| (format!("{name}: {why}"), vec![name])));
    }
    for (at, (name, status)) in answered.iter().enumerate() {
        if let Some((twin, _)) = answered[..at].iter().find(|(_, other)| other.id == status.id) {
            problems.push((format!("{twin} and {name} are the same member"), vec![twin, name]));
        }
        if status.leader == 0 {
            problems.push((format!("{name} has no leader"), vec![name]));
        }
        if status.list.len() != nodes {
            let (count, list) = (status.list.len(), names(&status.list));
            problems.push((format!("{name} lists {} ({list})", counted(count, "member")), vec![name]));
        }
        problems.extend(status.alarms.iter().map(|alarm| (format!("{name}: {alarm}"), vec![*name])));
    }
    let clusters: BTreeSet<_> = answered.iter().map(|(_, status)| status.cluster).collect();
    if clusters.len() > 1 {
        problems.push((format!("the endpoints belong to {} clusters", clusters.len()), Vec::new()));
    }
    let led: Vec<_> = answered.iter().filter(|(_, status)| status.leader != 0).collect();
    // Not by term: a member that received a snapshot from the leader reports an old one until its next entry.
    let leaders: BTreeSet<_> = led.iter().map(|(_, status)| status.leader).collect();
    if leaders.len() > 1 {
        let view = |(name, status): &&(&String, &Status)| {
            format!("{name} reports leader {} in term {}", name_of(status.leader), status.term)
        };
        let views: Vec<_> = led.iter().map(view).collect();
        problems.push((views.join(", "), led.iter().map(|(name, _)| *name).collect()));
    }
    if let (true, Some(leader)) = (problems.is_empty(), leaders.first()) {
        let (leader, term) = (name_of(*leader), led.iter().map(|(_, status)| status.term).max().unwrap_or(0));
        let subject = if nodes == 1 { "1 member says".to_owned() } else { format!("{nodes} members agree") };
        return Ok(format!("{subject} that {leader} is the leader in term {term}; no alarms"));
    }
    let members: BTreeSet<_> = problems.iter().flat_map(|(_, members)| members).copied().cloned().collect();
    Err(Failure {
        expected: format!("{nodes} members respond, agree on the leader and have no alarms"),
        seen: problems.into_iter().map(|(problem, _)| problem).join("; "),
        members: members.into_iter().collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn healthy() -> Answers {
        let status = |index: u64| {
            let list = (0..3).map(|index| format!("etcd{index}")).collect();
            let status = Status { cluster: 7, id: 10 + index, leader: 11, term: 4, alarms: Vec::new(), list };
            (format!("etcd{index}"), Ok(status))
        };
        (0..3).map(status).collect()
    }

    /// Judges a healthy cluster with a changed answer; returns the problem and its members.
    fn failure(member: &str, change: impl FnOnce(&mut Status)) -> (String, Vec<String>) {
        let mut answers = healthy();
        change(answers.get_mut(member).unwrap().as_mut().unwrap());
        let failure = judge(&answers, 3).expect_err("something is wrong");
        (failure.seen, failure.members)
    }

    #[test]
    fn agreement_passes_also_with_an_old_term_after_a_snapshot() {
        let mut answers = healthy();
        let expected = "3 members agree that etcd1 is the leader in term 4; no alarms";
        assert_eq!(judge(&answers, 3).unwrap(), expected);
        answers.get_mut("etcd0").unwrap().as_mut().unwrap().term = 2;
        assert_eq!(judge(&answers, 3).unwrap(), expected);
        assert!(judge(&Answers::new(), 0).is_err(), "no member is no agreement");
    }

    #[test]
    fn each_problem_names_its_members() {
        let mut answers = healthy();
        answers.insert("etcd2".into(), Err("no answer within 2 s".into()));
        let silent = judge(&answers, 3).unwrap_err();
        assert_eq!((silent.seen.as_str(), silent.members), ("etcd2: no answer within 2 s", vec!["etcd2".to_owned()]));
        let of = |seen: &str, member: &str| (seen.to_owned(), vec![member.to_owned()]);
        assert_eq!(failure("etcd0", |status| status.leader = 0), of("etcd0 has no leader", "etcd0"));
        let (seen, _) = failure("etcd0", |status| (status.leader, status.term) = (12, 5));
        insta::assert_snapshot!(seen, @"etcd0 reports leader etcd2 in term 5, etcd1 reports leader etcd1 in term 4, etcd2 reports leader etcd1 in term 4");
        let alarm = "memberID:11 alarm:NOSPACE";
        assert_eq!(
            failure("etcd1", |status| status.alarms.push(alarm.into())),
            of(&format!("etcd1: {alarm}"), "etcd1")
        );
        let (seen, members) = failure("etcd1", |status| status.id = 10);
        assert_eq!(members, ["etcd0", "etcd1"]);
        assert!(seen.contains("etcd0 and etcd1 are the same member"), "{seen}");
        assert_eq!(failure("etcd1", |status| status.cluster = 8).0, "the endpoints belong to 2 clusters");
        let (seen, _) = failure("etcd2", |status| drop(status.list.pop()));
        assert_eq!(seen, "etcd2 lists 2 members (etcd0, etcd1)");
    }
}
