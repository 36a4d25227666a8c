//! Decides which experiment of side A is compared with which of side B. Swapping the sides gives the same pairs.

use std::collections::BTreeSet;

use run_folder::phases::Phase;

use crate::load::Factors;
use crate::model::{Analysis, Pooling, RunAnalysis};
use crate::tables::ALL_KINDS;

/// What two experiments must share to be compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MatchBy {
    /// Their label.
    Label,
    /// The strength of their fault: no label is on both sides, and each side is one family.
    Strength,
    /// Nothing: each side has only one label.
    OnlyLabel,
}

impl MatchBy {
    fn choose(sides: [&Analysis; 2]) -> Self {
        let [a, b] = sides.map(|side| BTreeSet::from_iter(side.selected().map(|run| &run.factors.label)));
        let are_families = sides.iter().all(|side| {
            let families = BTreeSet::from_iter(side.selected().map(|run| &run.factors.family));
            families.len() == 1 && side.selected().all(|run| run.factors.value.is_some())
        });
        match (a.len(), b.len()) {
            _ if !a.is_disjoint(&b) => Self::Label,
            (1, 1) => Self::OnlyLabel,
            _ if are_families => Self::Strength,
            _ => Self::Label,
        }
    }

    /// Rates two experiments as counterparts, the best with 0; `None` if they are not.
    fn distance(self, a: &Factors, b: &Factors) -> Option<u8> {
        let is_match = match self {
            Self::Label => a.label == b.label,
            Self::Strength => a.value == b.value,
            Self::OnlyLabel => true,
        };
        let distance = u8::from(a.condition != b.condition) + u8::from(a.condition.faults != b.condition.faults);
        is_match.then_some(distance)
    }
}

/// The runs of one experiment on one side, from all of that side's sweeps.
#[derive(Debug, Clone)]
pub struct Arm<'a> {
    /// The side.
    pub analysis: &'a Analysis,
    /// The experiment's name.
    pub name: String,
    /// Not empty.
    pub runs: Vec<&'a RunAnalysis>,
}

impl<'a> Arm<'a> {
    fn new(analysis: &'a Analysis, runs: Vec<&'a RunAnalysis>) -> Self {
        let name = match BTreeSet::from_iter(runs.iter().map(|run| &run.factors.sweep)).len() {
            1 => runs[0].experiment.to_string(),
            2 => format!("{} with 1 more sweep", runs[0].experiment),
            sweeps => format!("{} with {} more sweeps", runs[0].experiment, sweeps - 1),
        };
        Self { analysis, name, runs }
    }

    pub(crate) fn factors(&self) -> &'a Factors {
        &self.runs[0].factors
    }

    /// Returns the runs with, or without, a leader change, if there are any.
    pub(super) fn with_leader_change(&self, has_change: bool) -> Option<Self> {
        let runs = Vec::from_iter(self.runs.iter().copied().filter(|run| run.has_leader_change() == has_change));
        (!runs.is_empty()).then(|| Self { runs, ..self.clone() })
    }

    /// Names the kinds of operation and the phases that the other arm lacks.
    pub(crate) fn unmatched_parts(&self, other: &Self) -> Option<String> {
        let [own, others] = [self, other].map(|arm| {
            let rows = Vec::from_iter(arm.runs.iter().flat_map(|run| run.summary_rows()));
            let kinds = rows.iter().filter(|row| row.kind != ALL_KINDS).map(|row| format!("{} operations", row.kind));
            let has_after = rows.iter().any(|row| row.phase == Phase::After);
            BTreeSet::from_iter(kinds.chain(has_after.then(|| "the time after the fault".to_owned())))
        });
        let parts = Vec::from_iter(own.difference(&others).map(String::as_str));
        (!parts.is_empty()).then(|| format!("{} ({})", self.name, parts.join(", ")))
    }
}

/// The experiments of two sides.
#[derive(Debug)]
pub struct Pairing<'a> {
    /// What the experiments of each pair share.
    pub match_by: MatchBy,
    /// In the reading order of A.
    pub pairs: Vec<[Arm<'a>; 2]>,
    /// The experiments of each side that have no counterpart, or several equally good ones.
    pub unpaired: [Vec<Arm<'a>>; 2],
}

impl<'a> Pairing<'a> {
    /// Pairs experiments with the same setup and faults first, then those with the same faults, and then the rest.
    pub fn new(sides: [&'a Analysis; 2]) -> Self {
        let match_by = MatchBy::choose(sides);
        let [mut arms_a, mut arms_b] = sides.map(|side| {
            Vec::from_iter(side.repeats(Pooling::AcrossSweeps).into_iter().map(|runs| Arm::new(side, runs)))
        });
        let mut pairs = Vec::new();
        for distance in 0..=2 {
            for a in &arms_a {
                if let Some(b) = only_counterpart(a, &arms_b, match_by, distance)
                    && only_counterpart(b, &arms_a, match_by, distance).is_some()
                {
                    pairs.push([a.clone(), b.clone()]);
                }
            }
            arms_a.retain(|arm| pairs.iter().all(|[a, _]| a.name != arm.name));
            arms_b.retain(|arm| pairs.iter().all(|[_, b]| b.name != arm.name));
        }
        pairs.sort_by_key(|[a, _]| a.runs[0].id);
        Self { match_by, pairs, unpaired: [arms_a, arms_b] }
    }

    /// Returns the paired runs of each side.
    pub(crate) fn runs(&self) -> [Vec<&'a RunAnalysis>; 2] {
        [0, 1].map(|side| self.pairs.iter().flat_map(|pair| &pair[side].runs).copied().collect())
    }
}

fn only_counterpart<'a, 'b>(arm: &Arm<'_>, others: &'b [Arm<'a>], by: MatchBy, distance: u8) -> Option<&'b Arm<'a>> {
    let mut candidates = others
        .iter()
        .filter(|other| by.distance(arm.factors(), other.factors()).is_some_and(|found| found <= distance));
    candidates.next().filter(|_| candidates.next().is_none())
}
