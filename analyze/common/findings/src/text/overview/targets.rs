//! Lays out the comparison of a slow leader with a slow follower.

use terminal_text::MISSING;

use super::Table;
use crate::claims::targets::{self, Cell, LeaderCost, Row, SlowMember};
use crate::compare::design::{group, with_details};
use crate::compare::overview::Experiment;
use crate::observe::{MARGIN, Unit};
use crate::text::{enumerate, load, numbers};

fn name(slow_member: SlowMember) -> &'static str {
    match slow_member {
        SlowMember::Leader => "slow leader",
        SlowMember::FollowerWithClients => "slow follower with clients",
        SlowMember::FollowerWithoutClients => "slow follower without clients",
    }
}

/// Formats the share of the throughput that remained, and its interval over the repeats.
fn cell_text(cell: &Cell<'_>) -> String {
    let interval = cell.effect.test().map(|test| numbers::range(Unit::Share, (test.low.exp(), test.high.exp())));
    with_details(&numbers::value(Unit::Share, cell.effect.difference.exp()), interval.as_slice())
}

/// Returns the tables that the experiments allow. Pinned clients get a second one, because their total means something else.
pub(super) fn tables<'a>(experiments: impl Iterator<Item = &'a Experiment>) -> Vec<Table> {
    let (pinned, others): (Vec<_>, Vec<_>) =
        experiments.partition(|experiment| experiment.workload().is_pinned_closed_loop());
    let pinned_table = table(pinned.into_iter()).map(|table| Table {
        caption: "Share of the total throughput of pinned clients that remains, with its 95 % interval over repeats",
        ..table
    });
    table(others.into_iter()).into_iter().chain(pinned_table).collect()
}

fn table<'a>(experiments: impl Iterator<Item = &'a Experiment>) -> Option<Table> {
    let rows = targets::rows(experiments)?;
    let mut columns = SlowMember::ALL.to_vec();
    columns.retain(|&column| rows.iter().any(|row| row.cell(column).is_some()));
    let mut headings = vec![["", "fault"]];
    headings.extend(columns.iter().map(|column| ["", name(*column)]));
    let lines = rows.iter().map(|row| {
        let texts = columns.iter().map(|&column| row.cell(column).map_or(MISSING.to_owned(), cell_text));
        [row.fault().to_owned()].into_iter().chain(texts).collect()
    });
    let load = load::describe(rows[0].0[0].experiment.workload());
    Some(Table {
        caption: "Share of the throughput that remains during the fault, with its 95 % interval over repeats",
        headings,
        sections: [lines.collect(), Vec::new()],
        legends: vec![format!("{load}; runs with a leader change or without any response are left out")],
        conclusions: conclusions(&rows, &columns[1..]),
        notes: Vec::new(),
    })
}

/// Says under which faults the leader or a follower cost more. What the runs show comes first.
fn conclusions(rows: &[Row<'_>], followers: &[SlowMember]) -> Vec<String> {
    let mut costs = Vec::new();
    for &follower in followers {
        costs.extend(rows.iter().filter_map(|row| Some((row.leader_cost(follower)?, follower, row.fault()))));
    }
    costs.sort_by_key(|(cost, ..)| *cost);
    let by_follower = group(costs, |a, b| a.0 == b.0 && a.1 == b.1).into_iter().map(|equal| {
        let faults: Vec<&str> = equal.iter().map(|(.., fault)| *fault).collect();
        (equal[0].0, equal[0].1, faults)
    });
    let first = rows[0].0[0].experiment;
    let clients = if first.workload().is_pinned_closed_loop() { ", in the total of pinned clients" } else { "" };
    let sentences = group(by_follower, |a, b| a.0 == b.0 && a.2 == b.2).into_iter().map(|alike| {
        let (cost, follower, faults) = &alike[0];
        let name = if alike.len() > 1 { "slow follower with or without clients" } else { name(*follower) };
        let mut cells = rows.iter().filter(|row| faults.contains(&row.fault())).flat_map(|row| &row.0);
        let runs = if cells.any(|cell| cell.experiment.runs.len() == 1) { " (seen in single runs)" } else { "" };
        let faults = if faults.len() == rows.len() && faults.len() > 1 {
            "every level".to_owned()
        } else {
            enumerate(faults, faults.len())
        };
        match cost {
            LeaderCost::More => format!("A slow leader cost more throughput than a {name} at {faults}{clients}{runs}."),
            LeaderCost::Less => format!("A slow leader cost less throughput than a {name} at {faults}{clients}{runs}."),
            LeaderCost::Same => {
                format!("A slow leader and a {name} left the same throughput, within x{MARGIN}, at {faults}{clients}.")
            }
            LeaderCost::Unknown => {
                format!("The runs do not show whether a slow leader or a {name} costs more at {faults}{clients}.")
            }
        }
    });
    sentences.collect()
}
