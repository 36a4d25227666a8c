//! The ends of the y axes that a user chose.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use analyze_read::{Error, OptionName, Result};
use run_folder::units::{Quantity, Unit};

/// With a unit, it applies to the axes of that dimension. A bare number is in the unit of the axis's labels.
#[derive(Debug, Clone)]
struct Limit {
    option: OptionName,
    value: Quantity,
    /// Shared by all copies of a figure, so that a limit without effect can be refused.
    is_used: Arc<AtomicBool>,
}

/// The lower and the upper end.
#[derive(Debug, Clone, Default)]
pub struct YLimits([Option<Limit>; 2]);

impl YLimits {
    /// Takes the values of the two options.
    pub fn new(min: Option<Quantity>, max: Option<Quantity>) -> Self {
        let limits = [(OptionName::YMin, min), (OptionName::YMax, max)];
        Self(limits.map(|(option, value)| Some(Limit { option, value: value?, is_used: Arc::default() })))
    }

    pub(super) fn is_given(&self) -> bool {
        self.0.iter().any(Option::is_some)
    }

    /// Returns the lower and the upper limit of an axis with this unit.
    pub(super) fn for_axis(&self, unit: Unit) -> [Option<f64>; 2] {
        self.0.each_ref().map(|limit| {
            let Limit { value, is_used, .. } = limit.as_ref()?;
            let number = if value.is_bare() { value.number() } else { value.number_in(unit)? };
            is_used.store(true, Ordering::Relaxed);
            Some(number)
        })
    }

    /// Fails unless the finished plot has an axis for each limit.
    pub fn check_used(&self) -> Result<()> {
        const PROBLEM: &str =
            "no y axis of this plot has that unit\nhint: use the unit of an axis, such as ms, % or /s";
        let unused = self.0.iter().flatten().find(|limit| !limit.is_used.load(Ordering::Relaxed));
        unused.map_or(Ok(()), |limit| Err(Error::invalid_value(limit.option, limit.value, PROBLEM)))
    }
}
