//! What a table of variants needs of each variant.

use std::collections::{BTreeMap, BTreeSet};

use super::Level;
use super::variants::Variant;
use crate::observe::groups::Part;
use crate::observe::{Observations, Quantity};

/// The repeats of a variant, as a whole and in the parts of their requests.
#[derive(Debug, Clone, Default)]
pub struct Column {
    pub(crate) total: Measured,
    pub(crate) parts: BTreeMap<Part, Measured>,
}

/// The observations of repeats, with and without their fault.
#[derive(Debug, Clone, Default)]
pub(crate) struct Measured {
    pub(crate) variant: Variant,
    /// The times before the fault, or the baselines.
    pub(crate) references: Vec<Observations>,
    /// What the fault harmed, apart from what only repeats another harm.
    pub(crate) harms: BTreeSet<Quantity>,
}

impl Column {
    pub(crate) fn is_incomplete(&self) -> bool {
        self.total.variant.is_incomplete
    }

    /// Pools groups of repeats of one experiment; `None` without any.
    pub(crate) fn pool<'a>(groups: impl IntoIterator<Item = &'a Self>) -> Option<Self> {
        let mut groups = groups.into_iter();
        let mut pooled = groups.next()?.clone();
        for group in groups {
            pooled.total.add(&group.total);
            for (part, measured) in &group.parts {
                pooled.parts.entry(*part).and_modify(|own| own.add(measured)).or_insert_with(|| measured.clone());
            }
        }
        Some(pooled)
    }
}

impl Measured {
    fn add(&mut self, other: &Self) {
        self.variant.runs.extend_from_slice(&other.variant.runs);
        self.variant.is_incomplete |= other.variant.is_incomplete;
        self.references.extend_from_slice(&other.references);
        self.harms.extend(&other.harms);
    }

    /// Returns a quantity under the fault.
    pub(crate) fn level(&self, quantity: Quantity) -> Option<Level> {
        pool(&self.variant.runs, quantity)
    }

    /// Returns a quantity without the fault.
    pub(crate) fn reference(&self, quantity: Quantity) -> Option<Level> {
        pool(&self.references, quantity)
    }
}

fn pool(runs: &[Observations], quantity: Quantity) -> Option<Level> {
    Level::from_runs(quantity, runs, |run| {
        // The throughput at a fixed rate is judged by other rules, but shares a row with the throughput of closed loops.
        let at_fixed_rate = if quantity == Quantity::THROUGHPUT { run.get(Quantity::ACHIEVED_RATE) } else { None };
        run.get(quantity).or(at_fixed_rate).cloned()
    })
}
