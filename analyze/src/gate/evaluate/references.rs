//! Data for judging single runs besides their own summaries: baselines, and intervals within runs.

use std::collections::HashMap;

use super::Health;
use super::readings::{Level, level};
use crate::gate::rule::{Limit, Reference, Rule};
use crate::load::Comparable;
use crate::tables::delta::{self, Compared, DeltaRow, IntervalKind, Measured};
use crate::tables::recovery::RecoveryRow;
use crate::{Error, Result};
use run_folder::phases::Phase;

pub(super) const NO_BASELINE: &str = "no baseline: record a run without a fault in the same sweep (or beside it, if it is in none), with \
                           the same workload and cluster; runs in which the leader changed are not used";

/// Data for judging single runs besides their own summaries. It is computed once, so that the time does not grow with
/// the square of the number of runs.
pub(super) struct References<'a> {
    /// The baselines.
    baselines: HashMap<Comparable<'a>, Vec<&'a Measured>>,
    /// For the current rule, its quantity in each of these baselines.
    levels: HashMap<Comparable<'a>, Vec<(&'a str, Level)>>,
    /// The effects in each run, for their intervals within the run.
    effects: HashMap<String, Vec<DeltaRow>>,
    /// Recovery tables of the runs to judge.
    pub(super) recoveries: &'a HashMap<String, Vec<RecoveryRow>>,
    /// The health of the runs, if a rule is about it.
    pub(super) health: &'a HashMap<String, Health>,
}

impl<'a> References<'a> {
    pub(super) fn of(
        runs: &'a [Measured],
        recoveries: &'a HashMap<String, Vec<RecoveryRow>>,
        health: &'a HashMap<String, Health>,
    ) -> Result<Self> {
        let mut baselines: HashMap<Comparable<'_>, Vec<&Measured>> = HashMap::new();
        for run in runs.iter().filter(|run| delta::is_reference(run)) {
            baselines.entry(run.factors.comparable()).or_default().push(run);
        }
        let mut effects: HashMap<String, Vec<DeltaRow>> = HashMap::new();
        for row in delta::by_run(runs)? {
            effects.entry(row.run.clone().unwrap_or_default()).or_default().push(row);
        }
        Ok(Self { baselines, levels: HashMap::new(), effects, recoveries, health })
    }

    /// Reads a rule's quantity from the baselines, where the rule is relative to them.
    pub(super) fn turn_to(&mut self, rule: &Rule) -> Result<()> {
        self.levels.clear();
        if !matches!(rule.condition.limit, Limit::Relative { to: Reference::Baseline, .. }) {
            return Ok(());
        }
        for (comparable, runs) in &self.baselines {
            let levels = self.levels.entry(*comparable).or_default();
            for run in runs {
                match level(&rule.condition.quantity, Phase::All, run) {
                    Ok(level) => levels.push((run.run.as_str(), level)),
                    Err(Error::Nothing(_)) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(())
    }

    /// Returns the baselines that a run is compared with, without the run itself.
    pub(super) fn baseline_runs(&self, run: &'a Measured) -> impl Iterator<Item = &'a Measured> {
        let all = self.baselines.get(&run.factors.comparable()).into_iter().flatten();
        all.copied().filter(|baseline| baseline.run != run.run)
    }

    /// Returns the values of the baselines that a run is compared with, without the run itself.
    pub(super) fn baselines(&self, run: &Measured) -> Result<Vec<Level>> {
        let all = self.levels.get(&run.factors.comparable()).into_iter().flatten();
        let levels: Vec<Level> = all.filter(|(name, _)| *name != run.run).map(|(_, level)| *level).collect();
        match levels.is_empty() {
            false => Ok(levels),
            true => Err(Error::nothing(NO_BASELINE)),
        }
    }

    /// Returns the 95 % interval within a run of its quantity, relative to this reference.
    pub(super) fn interval(
        &self,
        rule: &Rule,
        run: &Measured,
        reference: Option<Level>,
    ) -> Option<(f64, f64, IntervalKind)> {
        let quantity = &rule.condition.quantity;
        let compared = match (quantity.phase, rule.condition.limit) {
            (Phase::During, Limit::Relative { to: Reference::Phase(Phase::Before), .. }) => Compared::DuringBefore,
            (Phase::After, Limit::Relative { to: Reference::Phase(Phase::Before), .. }) => Compared::AfterBefore,
            (Phase::During, Limit::Relative { to: Reference::Baseline, .. }) => Compared::DuringBaseline,
            _ => return None,
        };
        let effects = self.effects.get(&run.run)?;
        let main = delta::main_kind_of(effects.iter().map(|row| row.kind.as_str()));
        let kind = quantity.kind.filter(|&kind| kind != "all").unwrap_or(main);
        let row = effects.iter().find(|row| row.kind == kind && row.compared == compared)?;
        let (low, high) = row.effect(&quantity.column).ratio_interval()?;
        let reference = reference?.value;
        Some((low * reference, high * reference, IntervalKind::WithinRun))
    }
}
