//! Compares the throughput of a closed loop under the same fault on the leader and on a follower.

use run_folder::manifest::Role;
use run_folder::phases::Phase;
use run_folder::spec::{Attachment, Pacing, Target};
use stats::intervals::Bounded;

use super::table::MISSING;
use super::{Experiment, Table};
use crate::assessment::ALPHA;
use crate::design::{Condition, group, with_details};
use crate::text::{enumerate, load, numbers};
use crate::{Against, Contrast, MARGIN, Quantity, Scale, Unit};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SlowMember {
    Leader,
    FollowerWithClients,
    FollowerWithoutClients,
}

impl SlowMember {
    const ALL: [Self; 3] = [Self::Leader, Self::FollowerWithClients, Self::FollowerWithoutClients];

    fn name(self) -> &'static str {
        match self {
            Self::Leader => "slow leader",
            Self::FollowerWithClients => "slow follower with clients",
            Self::FollowerWithoutClients => "slow follower without clients",
        }
    }
}

/// The effect of one experiment on throughput.
struct Cell<'a> {
    experiment: &'a Experiment,
    slow_member: SlowMember,
    /// Without the target and the clients' members, so that it is equal within a row.
    condition: Condition,
    /// The logarithm of the throughput during the fault divided by the throughput before it.
    effect: Contrast,
}

impl<'a> Cell<'a> {
    fn new(experiment: &'a Experiment) -> Option<Self> {
        let spec = &experiment.manifest.spec;
        let is_closed_loop = spec.workload.pacing == Pacing::Closed && experiment.manifest.imported.is_none();
        if !is_closed_loop || experiment.factors.role != Role::Experiment || experiment.has_leader_change {
            return None;
        }
        let slow_member = match (&spec.fault.as_ref()?.target, spec.target_has_clients()?) {
            (Target::Leader, true) => SlowMember::Leader,
            (Target::Follower, true) => SlowMember::FollowerWithClients,
            (Target::Follower, false) => SlowMember::FollowerWithoutClients,
            _ => return None,
        };
        let mut condition = Condition::clone(&experiment.factors.condition);
        condition.faults[0].target = Target::Leader;
        condition.setup.workload.attachment = Attachment::RoundRobin;

        let mut during = Vec::new();
        let mut before = Vec::new();
        for run in &experiment.runs {
            during.push(Bounded::from(run.observe(Phase::During, Quantity::Throughput)?.value));
            before.push(vec![Bounded::from(run.observe(Phase::Before, Quantity::Throughput)?.value)]);
        }
        let effect = Contrast::new(&during, Against::Paired(&before), Scale::Logarithm)?;
        Some(Self { experiment, slow_member, condition, effect })
    }

    /// Formats the share of the throughput that remained, and its interval over the repeats.
    fn text(&self) -> String {
        let interval = self.effect.test().map(|test| numbers::range(Unit::Share, (test.low.exp(), test.high.exp())));
        with_details(&numbers::value(Unit::Share, self.effect.difference.exp()), interval.as_slice())
    }
}

/// One fault on different members.
struct Row<'a>(Vec<Cell<'a>>);

impl Row<'_> {
    fn fault(&self) -> &str {
        self.0[0].experiment.factors.fault.as_deref().unwrap_or_default()
    }

    /// Returns `None` also if several experiments fit.
    fn cell(&self, slow_member: SlowMember) -> Option<&Cell<'_>> {
        let mut cells = self.0.iter().filter(|cell| cell.slow_member == slow_member);
        let first = cells.next();
        if cells.next().is_none() { first } else { None }
    }

    /// Returns the leader's effect minus a follower's.
    fn compare(&self, follower: SlowMember) -> Option<Contrast> {
        let [leader, follower] = [self.cell(SlowMember::Leader)?, self.cell(follower)?];
        // A member with all clients costs more than one with a third of them, whatever its role.
        let [is_leader_shared, is_follower_shared] = [leader, follower]
            .map(|cell| matches!(cell.experiment.workload().attachment, Attachment::RoundRobin | Attachment::Balanced));
        let is_fair =
            is_leader_shared == is_follower_shared || follower.slow_member == SlowMember::FollowerWithoutClients;
        is_fair.then(|| leader.effect.minus(&follower.effect))
    }
}

/// Returns the table, if one sweep has the same faults on the leader and on a follower, and varies nothing else.
pub(super) fn table(experiments: &[Experiment]) -> Option<Table> {
    let mut cells: Vec<Cell<'_>> = experiments.iter().filter_map(Cell::new).collect();
    cells.sort_by(|a, b| a.experiment.factors.reading_order(&b.experiment.factors));
    let rows =
        group(cells, |a, b| a.condition == b.condition && a.experiment.factors.sweep == b.experiment.factors.sweep);
    let mut rows: Vec<Row<'_>> = rows.into_iter().map(Row).collect();
    rows.retain(|row| SlowMember::ALL[1..].iter().any(|&follower| row.compare(follower).is_some()));
    let first = &rows.first()?.0[0];
    let has_unique_faults = group(&rows, |a, b| a.fault() == b.fault()).len() == rows.len();
    if !has_unique_faults || rows.iter().any(|row| row.0[0].condition.setup != first.condition.setup) {
        return None;
    }

    let mut columns = SlowMember::ALL.to_vec();
    columns.retain(|&column| rows.iter().any(|row| row.cell(column).is_some()));
    let mut headings = vec![["", "fault"]];
    headings.extend(columns.iter().map(|column| ["", column.name()]));
    let lines = rows.iter().map(|row| {
        let texts = columns.iter().map(|&column| row.cell(column).map_or(MISSING.to_owned(), Cell::text));
        [row.fault().to_owned()].into_iter().chain(texts).collect()
    });
    let load = load::describe(first.experiment.workload());
    let mut legends = vec![format!("{load}; runs with a leader change or without any response are left out")];
    legends.extend(columns[1..].iter().flat_map(|&follower| conclusions(&rows, follower)));
    Some(Table {
        caption: "Share of the throughput that remains during the fault, with its 95 % interval over repeats",
        headings,
        sections: [lines.collect(), Vec::new()],
        legends,
        notes: Vec::new(),
    })
}

/// Says under which faults the leader or the follower cost more, by the test and the margin of findings.
fn conclusions(rows: &[Row<'_>], follower: SlowMember) -> Vec<String> {
    let name = follower.name();
    let statements = rows.iter().filter_map(|row| {
        let statement = match row.compare(follower)?.test() {
            Some(test) if test.p < ALPHA && test.mean.abs() > MARGIN.ln() => {
                let amount = if test.mean < 0.0 { "more" } else { "less" };
                format!("A slow leader cost {amount} throughput than a {name}")
            }
            Some(test) if test.low.abs().max(test.high.abs()) <= MARGIN.ln() => {
                format!("A slow leader and a {name} left the same throughput, within x{MARGIN},")
            }
            _ => format!("The runs do not show whether a slow leader or a {name} costs more"),
        };
        Some((statement, row.fault()))
    });
    let sentences = group(statements, |a, b| a.0 == b.0).into_iter().map(|equal| {
        let faults: Vec<&str> = equal.iter().map(|(_, fault)| *fault).collect();
        format!("{} at {}.", equal[0].0, enumerate(&faults, faults.len()))
    });
    sentences.collect()
}
