//! The rows that a run is compared with. Hundreds of repeats may share hundreds of baselines, so they are pooled once.

use std::cell::RefCell;
use std::ops::Deref;
use std::ptr;
use std::rc::Rc;

use analyze_measure::per_run::metric::Metric;
use analyze_measure::per_run::summary::SummaryRow;

/// What references say about one metric.
#[derive(Debug, Clone, Copy)]
pub(super) struct PooledReferences {
    pub(super) value: Option<f64>,
    /// Whether any is only a lower bound, with which nothing can be compared.
    pub(super) is_open: bool,
    /// Whether each has enough requests.
    pub(super) is_supported: bool,
}

/// It dereferences to the rows. Copies share what was computed.
#[derive(Debug, Clone)]
pub(super) struct References<'a> {
    rows: Rc<[&'a SummaryRow]>,
    pooled: Rc<RefCell<Vec<(Metric, PooledReferences)>>>,
}

impl<'a> References<'a> {
    pub(super) fn new(rows: impl IntoIterator<Item = &'a SummaryRow>) -> Self {
        Self { rows: rows.into_iter().collect(), pooled: Rc::default() }
    }

    pub(super) fn has_same_rows(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.rows, &other.rows)
            || (self.len() == other.len() && self.iter().zip(other.iter()).all(|(&a, &b)| ptr::eq(a, b)))
    }

    pub(super) fn pool(&self, metric: Metric) -> PooledReferences {
        let mut known = self.pooled.borrow_mut();
        if let Some(&(_, pooled)) = known.iter().find(|(other, _)| *other == metric) {
            return pooled;
        }
        let mut pooled = PooledReferences { value: metric.pool(self), is_open: false, is_supported: true };
        for estimate in self.iter().filter_map(|row| row.estimate(metric)) {
            pooled.is_open |= estimate.is_lower_bound;
            pooled.is_supported &= estimate.is_supported;
        }
        known.push((metric, pooled));
        pooled
    }
}

impl<'a> Deref for References<'a> {
    type Target = [&'a SummaryRow];

    fn deref(&self) -> &Self::Target {
        &self.rows
    }
}
