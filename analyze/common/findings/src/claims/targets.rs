//! Compares the throughput of a closed loop under the same fault on the leader and on a follower.

use run_folder::manifest::Role;
use run_folder::phases::Phase;
use run_folder::spec::{Attachment, Pacing, Target};
use stats::intervals::Bounded;

use crate::compare::design::{Condition, group};
use crate::compare::overview::Experiment;
use crate::compare::variants::Variant;
use crate::compare::{Against, Answer, Contrast, Scale};
use crate::observe::{MARGIN, Observation, Observations, Quantity};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SlowMember {
    Leader,
    FollowerWithClients,
    FollowerWithoutClients,
}

impl SlowMember {
    pub(crate) const ALL: [Self; 3] = [Self::Leader, Self::FollowerWithClients, Self::FollowerWithoutClients];
}

/// How much throughput a slow leader costs, compared with a slow follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LeaderCost {
    More,
    Less,
    Same,
    Unknown,
}

/// The effect of one experiment on throughput.
pub(crate) struct Cell<'a> {
    pub(crate) experiment: &'a Experiment,
    slow_member: SlowMember,
    /// Without the target and the clients' members, so that it is equal within a row.
    condition: Condition,
    /// The logarithm of the throughput during the fault divided by the throughput before it.
    pub(crate) effect: Contrast,
    /// The same in each undisturbed run, as its throughput.
    shares: Variant,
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

        let mut shares = Variant { faults: experiment.factors.condition.faults.clone(), ..Variant::default() };
        let mut values = Vec::new();
        for run in &experiment.runs {
            let [during, before] = [Phase::During, Phase::Before].map(|phase| run.observe(phase, Quantity::THROUGHPUT));
            let share = during?.value / before.filter(|before| before.value > 0.0)?.value;
            let mut observations = Observations::default();
            observations.set(Quantity::THROUGHPUT, Observation::new(share));
            // A disturbance raises the share if it came before the fault, and lowers it otherwise.
            if !run.has_disturbed_throughput {
                shares.runs.push(observations);
            }
            values.push(Bounded::from(share));
        }
        let effect = Contrast::new(&values, Against::Nothing, Scale::Logarithm)?;
        Some(Self { experiment, slow_member, condition, effect, shares })
    }
}

/// One fault on different members.
pub(crate) struct Row<'a>(pub(crate) Vec<Cell<'a>>);

impl Row<'_> {
    pub(crate) fn fault(&self) -> &str {
        self.0[0].experiment.factors.fault.as_deref().unwrap_or_default()
    }

    /// Returns `None` also if several experiments fit.
    pub(crate) fn cell(&self, slow_member: SlowMember) -> Option<&Cell<'_>> {
        let mut cells = self.0.iter().filter(|cell| cell.slow_member == slow_member);
        let first = cells.next();
        if cells.next().is_none() { first } else { None }
    }

    /// Says whether the leader or a follower cost more; `None` if they cannot be compared.
    pub(crate) fn leader_cost(&self, follower: SlowMember) -> Option<LeaderCost> {
        let [leader, follower] = [self.cell(SlowMember::Leader)?, self.cell(follower)?];
        // A member with all clients costs more than one with a third of them, whatever its role.
        let [at_leader, at_follower] = [leader, follower].map(|cell| cell.experiment.workload());
        let has_same_clients = at_leader.attachment.uses_all_members() == at_follower.attachment.uses_all_members();
        if !has_same_clients && follower.slow_member != SlowMember::FollowerWithoutClients {
            return None;
        }
        let findings = leader.shares.compare(&follower.shares, 1, MARGIN).findings;
        Some(match findings.first().map(|finding| finding.answer) {
            Some(Answer::Worse(_)) => LeaderCost::More,
            Some(Answer::Better(_)) => LeaderCost::Less,
            Some(Answer::Unchanged { .. }) => LeaderCost::Same,
            _ => LeaderCost::Unknown,
        })
    }
}

/// Returns the rows, if one sweep has the same faults on the leader and on a follower, and varies nothing else.
pub(crate) fn rows<'a>(experiments: impl Iterator<Item = &'a Experiment>) -> Option<Vec<Row<'a>>> {
    let mut cells: Vec<Cell<'_>> = experiments.filter_map(Cell::new).collect();
    cells.sort_by(|a, b| a.experiment.factors.reading_order(&b.experiment.factors));
    let rows =
        group(cells, |a, b| a.condition == b.condition && a.experiment.factors.sweep == b.experiment.factors.sweep);
    let mut rows: Vec<Row<'_>> = rows.into_iter().map(Row).collect();
    rows.retain(|row| SlowMember::ALL[1..].iter().any(|&follower| row.leader_cost(follower).is_some()));
    let setup = &rows.first()?.0[0].condition.setup;
    let has_unique_faults = group(&rows, |a, b| a.fault() == b.fault()).len() == rows.len();
    (has_unique_faults && rows.iter().all(|row| row.0[0].condition.setup == *setup)).then_some(rows)
}
