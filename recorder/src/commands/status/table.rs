//! Formats a status as a table with a line for each member.

use recorder_cluster::discovery::member_status::{ClusterStatus, MemberStatusRow};
use terminal_text::{Importance, TextTable, Width};

/// A column: its name, and its value for a member.
type Column = (&'static str, fn(&MemberStatusRow) -> Option<String>);

const COLUMNS: [Column; 11] = [
    ("member", |row| Some(row.member.clone())),
    ("address", |row| Some(row.address.clone())),
    ("listener", |row| row.listener.clone()),
    ("role", |row| Some(row.role.to_string())),
    ("term", |row| row.raft_term.map(|term| term.to_string())),
    ("index", |row| row.raft_index.map(|index| index.to_string())),
    ("lag", |row| row.raft_lag.map(|lag| lag.to_string())),
    ("applied", |row| row.raft_applied_index.map(|index| index.to_string())),
    ("db", |row| row.db_size_bytes.map(size)),
    ("etcd", |row| row.version.clone()),
    ("alarms", |row| (!row.alarms.is_empty()).then(|| row.alarms.join(","))),
];
/// Columns that are left out if they are empty for all members.
const OPTIONAL: [&str; 2] = ["listener", "alarms"];

/// Returns the header and a line for each member; empty cells contain `-`.
pub(super) fn lines(status: &ClusterStatus, width: Width) -> Vec<String> {
    lines_without(status, &[], width)
}

/// Columns that are left out first if the terminal is too narrow.
const DISPENSABLE: [&str; 5] = ["address", "etcd", "db", "applied", "listener"];

/// For `--watch`: exactly one line for each member, with as many columns as fit. The essential ones are always shown.
pub(super) fn lines_within(status: &ClusterStatus, width: usize) -> Vec<String> {
    // If there are listeners, users do not need the addresses behind them.
    let first = usize::from(status.members.iter().any(|row| row.listener.is_some()));
    let fits = |lines: &Vec<String>| lines.iter().all(|line| line.chars().count() <= width);
    let mut choices =
        (first..=DISPENSABLE.len()).map(|count| lines_without(status, &DISPENSABLE[..count], Width::UNLIMITED));
    choices.find(fits).unwrap_or_else(|| lines_without(status, &DISPENSABLE, Width::UNLIMITED))
}

fn lines_without(status: &ClusterStatus, left_out: &[&str], width: Width) -> Vec<String> {
    let members = &status.members;
    let is_shown = |(name, of): &&Column| {
        !left_out.contains(name) && (!OPTIONAL.contains(name) || members.iter().any(|row| of(row).is_some()))
    };
    let columns: Vec<_> = COLUMNS.iter().filter(is_shown).collect();
    let header = columns.iter().map(|(name, _)| (*name).to_owned()).collect();
    let cells = |row| columns.iter().map(|(_, of)| of(row).unwrap_or_else(|| "-".into())).collect();
    let lines: Vec<Vec<String>> = std::iter::once(header).chain(members.iter().map(cells)).collect();
    let table = TextTable::from_cells(&lines, &[]).with_importance(Importance::Low, &DISPENSABLE);
    table.with_importance(Importance::High, &["role", "alarms"]).render(width).lines().map(str::to_owned).collect()
}

/// Formats a size in bytes.
pub(super) fn size(bytes: i64) -> String {
    terminal_text::bytes_in_words(bytes.unsigned_abs())
}

#[cfg(test)]
mod tests {
    use recorder_cluster::discovery::member_status::fixtures::{rows, status};

    use super::*;

    #[test]
    fn a_table_has_a_line_for_each_member_and_a_dash_for_what_is_not_known() {
        let expected = "\
member  address         listener        role         term  index  lag  applied  db     etcd
etcd0   10.77.0.2:2379  127.0.0.1:2379  leader       2     1234   0    1234     20 kB  3.4.23
etcd1   10.77.1.2:2379  127.0.0.1:2380  follower     2     1200   34   1199     20 kB  3.4.23
etcd2   10.77.2.2:2379  -               unreachable  -     -      -    -        -      -";
        assert_eq!(lines(&status(rows()), Width::FILE).join("\n"), expected);
    }

    #[test]
    fn columns_come_and_go_with_what_they_say() {
        let mut rows = rows();
        rows[0].alarms = vec!["NOSPACE".into()];
        rows.iter_mut().for_each(|row| row.listener = None);
        let header = lines(&status(rows), Width::FILE)[0].clone();
        assert!(header.ends_with("alarms") && !header.contains("listener"), "{header}");
    }

    #[test]
    fn narrow_places_keep_what_matters() {
        let status = status(rows());
        for (width, kept, left_out) in
            [(200, "listener", "address"), (60, "listener", "etcd"), (40, "lag", "listener"), (5, "role", "db")]
        {
            let lines = lines_within(&status, width);
            assert!(
                lines[0].contains(kept) && !lines[0].split_whitespace().any(|name| name == left_out),
                "{width}: {}",
                lines[0]
            );
        }
    }
}
