//! A run with a time before its fault is compared with itself: `during/before`. A run whose fault lasts the whole run is
//! compared with the baselines of its sweep: `during/baseline`. The run is the unit of replication: it yields one ratio,
//! however many operations it contains. The ratios of repeats are pooled as geometric means. There are two kinds of 95 %
//! interval:
//!
//! - *between-run*, for two or more repeats: a t interval for the mean log ratio. With two or more baselines, Welch's
//!   interval includes their variation. If a sweep was recorded on several machines, each repeat is compared with its own
//!   baselines. In simulations with three or more runs, these intervals reach their nominal coverage, while bootstraps
//!   over so few runs do not.
//! - *within-run*, for a single run that is compared with itself: a block bootstrap over time. It shows how precisely this
//!   run was measured, but does not predict the next run.
//!
//! *Normal variation* is the largest ratio among single runs that should show no effect: controls, the thirds of each
//! baseline (for ratios within a run), and baselines compared with each other (for ratios between runs). It is not an
//! interval, and tends to be smaller when there are fewer such runs. An effect within normal variation is never called a
//! change: repeats can establish a small difference, but not that the fault caused it.

use run_folder::phases::Phase;

use super::{ReferenceTime, Study};
use crate::claims::Basis;
use crate::compare::agreement::Effect;
use crate::compare::design::{Pooling, RatioTo, RunId};
use crate::compare::{Answer, Certainty, Doubt, Finding, References, measure};
use crate::observe::{MARGIN, Quantity};

/// The findings about the requests of repeats, from which tables select.
#[derive(Debug)]
pub struct Effects<'a> {
    study: &'a Study<'a>,
    repeats: Vec<RunId>,
    findings: Vec<Finding>,
    /// What the repeats are compared with. Runs without a fault are not, unless by their thirds.
    pub compared: Option<RatioTo>,
}

impl<'a> Effects<'a> {
    /// Judges repeats as [`Study::assess`] does.
    pub fn new(study: &'a Study<'a>, repeats: Vec<RunId>, pooling: Pooling, is_incomplete: bool) -> Self {
        let is_compared = matches!(study.basis(repeats[0], ""), Basis::Fault | Basis::Thirds);
        Self {
            findings: study.assess(&repeats, pooling, is_incomplete).findings,
            compared: is_compared.then(|| study.ratio_to(repeats[0])),
            study,
            repeats,
        }
    }

    /// Counts the baselines; `None` unless the repeats are compared with baselines.
    pub fn count_baselines(&self) -> Option<usize> {
        (self.compared == Some(RatioTo::Baselines)).then(|| self.study.used_baselines(&self.repeats).len())
    }

    /// Returns the finding about a quantity during the fault. Throughput includes that at a fixed rate.
    pub fn during(&self, quantity: Quantity) -> Finding {
        if let Some(finding) = self.find(quantity) {
            return finding.clone();
        }
        let finding = self.study.measure(&self.repeats, self.compared.map(|_| Phase::During), quantity);
        let has_risen = finding.ratio.is_some_and(|ratio| ratio.value > MARGIN);
        let answer = match (quantity, self.find(Quantity::P90).map(|p90| p90.answer)) {
            (Quantity::P99, Some(Answer::Worse(_))) if has_risen => Answer::Worse(Certainty::LowerTail),
            (Quantity::P99, Some(_)) if finding.ratio.is_some() => Answer::cannot_tell(Doubt::TooFewOperations),
            _ => finding.answer,
        };
        Finding { answer, ..finding }
    }

    /// Measures a quantity after the fault, if there was such a time.
    pub fn after(&self, quantity: Quantity) -> Option<Finding> {
        self.compared?;
        let has_after = self.study.map(&self.repeats, |run| run.levels.contains_key(&Phase::After)).contains(&true);
        has_after.then(|| self.study.measure(&self.repeats, Some(Phase::After), quantity))
    }

    fn find(&self, quantity: Quantity) -> Option<&Finding> {
        let at_fixed_rate = if quantity == Quantity::THROUGHPUT { Quantity::ACHIEVED_RATE } else { quantity };
        self.findings.iter().find(|finding| [quantity, at_fixed_rate].contains(&finding.quantity))
    }
}

impl Study<'_> {
    /// Returns what the fault of repeats did to a quantity, for a comparison with other repeats.
    pub fn effect(&self, repeats: &[RunId], quantity: Quantity) -> Effect {
        let phase = (self.basis(repeats[0], "") == Basis::Fault).then_some(Phase::During);
        Effect {
            finding: self.measure(repeats, phase, quantity),
            faults: self.design.factors(repeats[0]).condition.faults.clone(),
            is_disturbed: !self.map(repeats, |run| run.distortion.is_disturbed()).contains(&false),
        }
    }

    /// Compares a phase of repeats with their reference. Without a phase, it pools the whole runs.
    pub fn measure(&self, repeats: &[RunId], phase: Option<Phase>, quantity: Quantity) -> Finding {
        let runs = self.map(repeats, |run| run.observe_statistics(phase.unwrap_or(Phase::All)));
        let references = match phase {
            Some(_) => self.references(repeats, |run, phase| run.observe_statistics(phase)),
            None => References::default(),
        };
        measure(quantity, &runs, references.as_reference(), self.noise(repeats[0], quantity, ReferenceTime::Measured))
    }
}
