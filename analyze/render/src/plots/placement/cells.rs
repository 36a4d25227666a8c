//! Arranges the table of placements in grids: a grid for each fault, a row for each target and traffic, a column for
//! each location of the clients.

use analyze_read::numbers::ratio_in_words;
use analyze_tables::effects::placement::PlacementRow;
use findings::design::RatioTo;
use findings::{IntervalKind, Quantity};
use run_folder::manifest::Role;
use run_folder::spec::{Attachment, Direction, Scope, Target};

use crate::plots::marks::Mark;
use crate::plots::{DAGGER, distinct, group_by_key};

/// Metrics that have a panel each, and their names.
pub(super) const METRICS: [(Quantity, &str); 2] = [(Quantity::MEDIAN, "p50"), (Quantity::P99, "p99")];

/// A fault, compared in one way.
pub(super) struct Grid<'a> {
    pub(super) heading: String,
    /// Where the clients are.
    pub(super) columns: Vec<String>,
    pub(super) rows: Vec<Row<'a>>,
}

impl Grid<'_> {
    /// The cells that are there.
    pub(super) fn cells(&self) -> impl Iterator<Item = &PlacementRow> {
        self.rows.iter().flat_map(|row| &row.spots).filter_map(|spot| match spot {
            Spot::Measured(cell) => Some(*cell),
            Spot::Absent | Spot::SameAsSlow => None,
        })
    }

    /// The number of runs that they show.
    pub(super) fn runs(&self) -> usize {
        self.cells().map(|cell| cell.runs as usize).sum()
    }
}

/// A target and its traffic.
pub(super) struct Row<'a> {
    pub(super) target: String,
    pub(super) traffic: String,
    /// In the order of the grid's columns.
    pub(super) spots: Vec<Spot<'a>>,
}

/// What is at a place of a grid.
pub(super) enum Spot<'a> {
    /// No run.
    Absent,
    /// Clients at the leader, where that is the slow member: what stands in the column of that.
    SameAsSlow,
    /// Runs.
    Measured(&'a PlacementRow),
}

/// log10 of a ratio; `None` where nothing was acknowledged.
pub(super) fn log10(cell: &PlacementRow, metric: Quantity) -> Option<f64> {
    cell.time(metric).ratio.filter(|&ratio| ratio > 0.0).map(f64::log10)
}

/// The factor with its marks, as in `~×1.03`.
pub(super) fn factor(cell: &PlacementRow, metric: Quantity) -> String {
    let time = cell.time(metric);
    let Some(ratio) = time.ratio else { return String::new() };
    let before = match time.answer {
        _ if time.finding.is_lower_bound() => Mark::LowerBound.symbol(),
        answer if answer.is_change() => "",
        _ => "~",
    };
    let few = if time.finding.is_supported() { "" } else { "?" };
    let changed = if cell.leader_changes > 0 { DAGGER } else { "" };
    format!("{before}×{}{few}{changed}", ratio_in_words(ratio))
}

/// The interval, in parentheses where it is one within a run; empty without one.
pub(super) fn interval(cell: &PlacementRow, metric: Quantity) -> String {
    let Some((low, high)) = cell.time(metric).finding.ratio_interval() else { return String::new() };
    let words = format!("{}..{}", ratio_in_words(low), ratio_in_words(high));
    if cell.interval == Some(IntervalKind::WithinRun) { format!("({words})") } else { words }
}

/// Sorts the experiments of the table into grids, in its order. Where several rows have one place, as of different
/// workloads, each but the first is put into another grid; runs in which the leader changed are shown where there are
/// no others.
pub(super) fn grids(placements: &[PlacementRow]) -> Vec<Grid<'_>> {
    let all = || placements.iter();
    let has_sweeps = all().any(|row| row.sweep != placements[0].sweep);
    let has_places = all().any(|row| row.client_at != placements[0].client_at);
    let shown = all().filter(|row| row.run_role == Role::Experiment);
    let mut cells: Vec<(String, &PlacementRow)> =
        shown.map(|row| (heading(row, has_sweeps, has_places), row)).collect();
    let place = |(heading, row): &(String, &PlacementRow)| {
        (heading.clone(), row.target.clone(), traffic(row), row.attachment.clone())
    };
    let steady: Vec<_> = cells.iter().filter(|(_, row)| row.leader_changes == 0).map(place).collect();
    cells.retain(|cell| cell.1.leader_changes == 0 || !steady.contains(&place(cell)));
    let mut seen = Vec::new();
    for cell in &mut cells {
        let own = place(cell);
        let before = seen.iter().filter(|other| **other == own).count();
        seen.push(own);
        if before > 0 {
            cell.0 += &format!(" ({})", before + 1);
        }
    }
    group_by_key(cells.into_iter()).into_iter().map(|(heading, rows)| grid(heading, &rows)).collect()
}

fn heading(row: &PlacementRow, has_sweeps: bool, has_places: bool) -> String {
    let against = match row.compared {
        RatioTo::Baselines => "whole run vs. baselines",
        RatioTo::Before => "during vs. before the fault",
    };
    let mut heading = format!("{}: {against}", row.title);
    if has_places {
        heading += &format!("; clients connect from {}", row.client_at);
    }
    if let Some(sweep) = row.sweep.as_ref().filter(|_| has_sweeps) {
        heading += &format!("; sweep {sweep}");
    }
    heading
}

fn grid<'a>(heading: String, cells: &[&'a PlacementRow]) -> Grid<'a> {
    let order = |attachment: &Attachment| match attachment {
        Attachment::Target => 0,
        Attachment::HealthyFollower | Attachment::Follower => 1,
        Attachment::Leader => 2,
        Attachment::Member(_) => 3,
        Attachment::RoundRobin => 4,
        Attachment::Balanced => 5,
        Attachment::Pinned => 6,
    };
    let mut attachments = distinct(cells.iter().map(|cell| &cell.attachment));
    attachments.sort_by_key(|attachment| order(attachment));
    let mut rows: Vec<Row<'_>> = Vec::new();
    for cell in cells {
        let (target, traffic) = (slow(&cell.target), traffic(cell));
        let at = rows.iter().position(|row| row.target == target && row.traffic == traffic).unwrap_or_else(|| {
            let spot = |attachment: &&Attachment| match (attachment, &cell.target) {
                (Attachment::Leader, Target::Leader) => Spot::SameAsSlow,
                _ => Spot::Absent,
            };
            rows.push(Row { target, traffic, spots: attachments.iter().map(spot).collect() });
            rows.len() - 1
        });
        if let Some(column) = attachments.iter().position(|known| **known == cell.attachment) {
            rows[at].spots[column] = Spot::Measured(cell);
        }
    }
    Grid { heading, columns: attachments.into_iter().map(clients_at).collect(), rows }
}

fn clients_at(attachment: &Attachment) -> String {
    match attachment {
        Attachment::Target => "slow member".to_owned(),
        Attachment::HealthyFollower => "healthy follower".to_owned(),
        Attachment::Pinned => "one member each".to_owned(),
        Attachment::RoundRobin => "all members in turn".to_owned(),
        member => member.to_string(),
    }
}

fn slow(target: &Target) -> String {
    match target {
        Target::All => "all members slow".to_owned(),
        Target::AllButLeader => "all followers slow".to_owned(),
        Target::Used => "slow member used by the app".to_owned(),
        target => format!("slow {target}"),
    }
}

fn traffic(row: &PlacementRow) -> String {
    let words = match (&row.peer, row.scope) {
        (Some(peer), _) => format!("link to {peer}"),
        (None, Some(Scope::Peers)) => "peer traffic".to_owned(),
        (None, Some(Scope::Clients)) => "client traffic".to_owned(),
        (None, Some(Scope::All)) => "all traffic".to_owned(),
        // Not on packets.
        (None, None) => "process or disk".to_owned(),
    };
    let direction = match row.direction {
        Some(Direction::Ingress) => ", incoming",
        Some(Direction::Both) => ", both directions",
        Some(Direction::Egress) | None => "",
    };
    words + direction
}
