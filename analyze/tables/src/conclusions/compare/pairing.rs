//! Decides which experiment of side A is compared with which of side B. Swapping the sides gives the same pairs.

use std::collections::BTreeSet;

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use analyze_read::load::Factors;
use analyze_read::numbers::counted;

/// What two experiments must share to be compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MatchBy {
    /// Their label.
    Label,
    /// The strength of their fault: no label is on both sides, and each side is one family.
    Strength,
    /// Nothing: each side has only one label.
    OnlyLabel,
    /// All their faults and settings: no label is on both sides, as when only one of two sweeps varies the load.
    Settings,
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
            _ if sides[0].selected().any(|run| has_equal(sides[1], run)) => Self::Settings,
            _ => Self::Label,
        }
    }

    /// Returns what two experiments share besides; `None` if they cannot be counterparts.
    fn shared(self, a: &Factors, b: &Factors) -> Option<Shared> {
        let is_match = match self {
            Self::Label => a.label == b.label,
            Self::Strength => a.value == b.value,
            Self::OnlyLabel => true,
            Self::Settings => a.condition == b.condition,
        };
        is_match.then(|| match (a.condition.has_same_faults(&b.condition), a.condition.setup == b.condition.setup) {
            (true, true) if a.condition == b.condition => Shared::Everything,
            (true, true) => Shared::AllButMechanisms,
            (true, false) => Shared::Faults,
            (false, true) => Shared::Setup,
            (false, false) => Shared::Nothing,
        })
    }
}

fn has_equal(side: &Analysis, run: &RunAnalysis) -> bool {
    side.selected().any(|other| other.factors.condition == run.factors.condition)
}

/// What possible counterparts have in common; the best ones come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Shared {
    Everything,
    AllButMechanisms,
    Faults,
    Setup,
    Nothing,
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
            sweeps => format!("{} with {}", runs[0].experiment, counted(sweeps - 1, "more sweep")),
        };
        Self { analysis, name, runs }
    }

    pub(crate) fn factors(&self) -> &'a Factors {
        &self.runs[0].factors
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
    /// Pairs experiments that are each other's only counterpart, those with the most in common first.
    pub fn new(sides: [&'a Analysis; 2]) -> Self {
        let match_by = MatchBy::choose(sides);
        let [mut arms_a, mut arms_b] = sides.map(|side| {
            Vec::from_iter(side.repeats(Pooling::AcrossSweeps).into_iter().map(|runs| Arm::new(side, runs)))
        });
        let mut pairs = Vec::new();
        for least in [Shared::Everything, Shared::AllButMechanisms, Shared::Faults, Shared::Setup, Shared::Nothing] {
            for a in &arms_a {
                if let Some(b) = only_counterpart(a, &arms_b, match_by, least)
                    && only_counterpart(b, &arms_a, match_by, least).is_some()
                {
                    pairs.push([a.clone(), b.clone()]);
                }
            }
            arms_a.retain(|arm| pairs.iter().all(|[a, _]| a.runs[0].id != arm.runs[0].id));
            arms_b.retain(|arm| pairs.iter().all(|[_, b]| b.runs[0].id != arm.runs[0].id));
        }
        pairs.sort_by_key(|[a, _]| a.runs[0].id);
        Self { match_by, pairs, unpaired: [arms_a, arms_b] }
    }

    /// Names the unpaired experiments of each side.
    pub fn unpaired_names(&self) -> [Vec<String>; 2] {
        self.unpaired.each_ref().map(|arms| arms.iter().map(|arm| arm.name.clone()).collect())
    }

    /// Returns the paired runs of each side.
    pub fn runs(&self) -> [Vec<&'a RunAnalysis>; 2] {
        [0, 1].map(|side| self.pairs.iter().flat_map(|pair| &pair[side].runs).copied().collect())
    }
}

fn only_counterpart<'a, 'b>(arm: &Arm<'_>, others: &'b [Arm<'a>], by: MatchBy, least: Shared) -> Option<&'b Arm<'a>> {
    let mut candidates =
        others.iter().filter(|other| by.shared(arm.factors(), other.factors()).is_some_and(|found| found <= least));
    candidates.next().filter(|_| candidates.next().is_none())
}
