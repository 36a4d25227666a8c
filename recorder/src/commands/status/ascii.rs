//! Draws a status with ASCII characters: the leader, and below it the other members with their lag.

use recorder_cluster::discovery::member_status::{ClusterStatus, MemberStatusRow};
use run_folder::in_words::counted;

use super::table::size;

/// Length of the bar that shows how much of the leader's log a member has.
const BAR: u64 = 20;
/// Number of entries behind the leader at which the bar is empty.
const BAR_LAG_MAX: u64 = 10_000;

/// Returns the drawing, line by line, each with the member that it shows.
pub(super) fn lines(status: &ClusterStatus) -> Vec<(Option<&str>, String)> {
    let mut lines = vec![(None, heading(status)), (None, String::new())];
    let leader = status.leader_row();
    let of_leader = match (leader, &status.leader) {
        (Some(leader), _) => leader_lines(leader),
        (None, Some(leader)) => vec![format!("{leader}  LEADER"), "not queried".to_owned()],
        (None, None) if status.answering() == 0 => vec!["leader unknown".to_owned()],
        (None, None) => vec!["no leader".to_owned()],
    };
    let leader = leader.map(|leader| leader.member.as_str());
    lines.extend(boxed(&of_leader).into_iter().map(|text| (leader, text)));
    let name_width = status.members.iter().map(|row| row.member.chars().count()).max().unwrap_or(0);
    for row in status.members.iter().filter(|row| leader != Some(&row.member)) {
        lines.push((None, "       |".to_owned()));
        let text = format!("       +-- {:name_width$}  {:11}  {}", row.member, row.role, progress(row));
        lines.push((Some(&row.member), text.trim_end().to_owned()));
    }
    lines
}

pub(super) fn term(status: &ClusterStatus) -> String {
    status.raft_term.map_or_else(|| "term unknown".to_owned(), |term| format!("term {term}"))
}

/// Summarizes the cluster in a line: time, term, and leader.
pub(super) fn heading(status: &ClusterStatus) -> String {
    let (term, answering, members) = (term(status), status.answering(), status.members.len());
    let leads = match (&status.leader, status.leader_row()) {
        (None, _) => "no leader".to_owned(),
        (Some(leader), Some(row)) if !row.answers() => format!("leader {leader} (not responding)"),
        (Some(leader), _) => format!("leader {leader}"),
    };
    format!("{}  {term}, {leads}, {answering} of {} responding", status.time, counted(members, "member"))
}

fn leader_lines(leader: &MemberStatusRow) -> Vec<String> {
    let problem = leader.problem_in_short().map_or_else(String::new, |problem| format!("  ({problem})"));
    let mut lines = vec![format!("{}  LEADER{problem}", leader.member)];
    if let (Some(index), Some(applied), Some(bytes)) =
        (leader.raft_index, leader.raft_applied_index, leader.db_size_bytes)
    {
        lines.push(format!("index {index}  applied {applied}  db {}", size(bytes)));
    }
    lines
}

fn boxed(content: &[String]) -> Vec<String> {
    let width = content.iter().map(|line| line.chars().count()).max().unwrap_or(0);
    let edge = format!("  +{}+", "-".repeat(width + 2));
    let inner = content.iter().map(|line| format!("  | {line:width$} |"));
    std::iter::once(edge.clone()).chain(inner).chain([edge.clone()]).collect()
}

/// Describes a member's progress, as a bar and in numbers, and its problem.
fn progress(row: &MemberStatusRow) -> String {
    let problem = row.problem_in_short();
    let Some(index) = row.raft_index else { return problem.unwrap_or_default() };
    let (bar, behind) = match row.raft_lag {
        Some(lag) => (bar(lag), format!("{lag} behind")),
        None => (" ".repeat(BAR as usize), "lag unknown".to_owned()),
    };
    let problem = problem.map_or_else(String::new, |problem| format!("  {problem}"));
    format!("[{bar}]  index {index}, {behind}{problem}")
}

/// Returns the bar: full without a lag, shorter by one step with any lag, empty from [`BAR_LAG_MAX`] on.
fn bar(lag: u64) -> String {
    let missing = (lag.min(BAR_LAG_MAX) * BAR).div_ceil(BAR_LAG_MAX);
    format!("{}{}", "#".repeat((BAR - missing) as usize), ".".repeat(missing as usize))
}

#[cfg(test)]
mod tests {
    use recorder_cluster::discovery::member_status::fixtures::{rows, status};

    use super::*;

    fn drawing(rows: Vec<MemberStatusRow>) -> String {
        lines(&status(rows)).into_iter().map(|(_, line)| line).collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn the_leader_stands_above_its_followers() {
        let expected = "\
1970-01-01T00:00:00.000Z  term 2, leader etcd0, 2 of 3 members responding

  +------------------------------------+
  | etcd0  LEADER                      |
  | index 1234  applied 1234  db 20 kB |
  +------------------------------------+
       |
       +-- etcd1  follower     [###################.]  index 1200, 34 behind
       |
       +-- etcd2  unreachable  connection refused";
        let drawn = drawing(rows());
        assert_eq!(drawn, expected);
        assert!(drawn.lines().all(|line| line.len() <= 80), "{drawn}");
    }

    #[test]
    fn a_leader_that_is_not_there_is_said() {
        let drawn = drawing(rows().split_off(2));
        insta::assert_snapshot!(drawn, @"
        1970-01-01T00:00:00.000Z  term unknown, no leader, 0 of 1 member responding

          +----------------+
          | leader unknown |
          +----------------+
               |
               +-- etcd2  unreachable  connection refused
        ");
        let mut silent = rows();
        silent[0] = MemberStatusRow {
            member_id: silent[0].member_id.clone(),
            ..MemberStatusRow::unreachable("etcd0", "10.77.0.2:2379", "no answer within 2 s".into())
        };
        let drawn = drawing(silent);
        insta::assert_snapshot!(drawn, @"
        1970-01-01T00:00:00.000Z  term 2, leader etcd0 (not responding), 1 of 3 members responding

          +---------------------------------------+
          | etcd0  LEADER  (no answer within 2 s) |
          +---------------------------------------+
               |
               +-- etcd1  follower     [                    ]  index 1200, lag unknown
               |
               +-- etcd2  unreachable  connection refused
        ");
        let drawn = drawing(rows().split_off(1));
        insta::assert_snapshot!(drawn, @"
        1970-01-01T00:00:00.000Z  term 2, leader member a0, 1 of 2 members responding

          +-------------------+
          | member a0  LEADER |
          | not queried       |
          +-------------------+
               |
               +-- etcd1  follower     [                    ]  index 1200, lag unknown
               |
               +-- etcd2  unreachable  connection refused
        ");
    }

    #[test]
    fn bars_are_full_only_when_nothing_is_missing() {
        let filled = |lag| bar(lag).matches('#').count();
        assert_eq!([0, 1, 500, 501, 9_999, 10_000, 1_000_000].map(filled), [20, 19, 19, 18, 0, 0, 0]);
    }
}
