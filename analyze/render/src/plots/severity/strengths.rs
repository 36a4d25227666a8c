//! The x axis of a severity plot, on which faults get more severe to the right.

use analyze_read::Result;
use analyze_tables::effects::curves::strength_label;
use analyze_tables::effects::severity::is_falling;

use super::curves::Plotted;
use crate::plots::Figure;
use crate::plots::axis::{Axis, Tick, extent};

pub(super) struct StrengthAxis {
    fault_kind: &'static str,
    /// The tested strengths, ascending.
    values: Vec<f64>,
    is_logarithmic: bool,
}

impl StrengthAxis {
    pub(super) fn new(panel: &Plotted<'_>, figure: &Figure) -> Result<Self> {
        let mut values: Vec<f64> =
            panel.curves.iter().flat_map(|curve| &curve.rows).map(|row| row.fault_value).collect();
        values.sort_by(f64::total_cmp);
        values.dedup();
        Ok(Self { fault_kind: panel.of.fault_kind, is_logarithmic: figure.has_log_x(&values)?, values })
    }

    pub(super) fn place(&self, strength: f64) -> f64 {
        let position = if self.is_logarithmic { strength.log10() } else { strength };
        if is_falling(self.fault_kind) { -position } else { position }
    }

    /// Whether the axis begins at a strength that means no fault.
    pub(super) fn has_origin(&self) -> bool {
        !self.is_logarithmic && !is_falling(self.fault_kind)
    }

    fn shown_values(&self) -> impl Iterator<Item = f64> {
        self.values.iter().copied().chain(self.has_origin().then_some(0.0))
    }

    pub(super) fn range(&self) -> (f64, f64) {
        let (low, high) = extent(self.shown_values().map(|value| self.place(value))).unwrap_or_default();
        let room = if high > low { 0.05 * (high - low) } else { 1.0 };
        (low - room, high + room)
    }

    pub(super) fn ticks(&self, axis: &Axis) -> Vec<Tick> {
        let ticks =
            self.shown_values().map(|value| Tick::new(self.place(value), ((value * 1e4).round() / 1e4).to_string()));
        let mut ticks: Vec<Tick> = ticks.collect();
        ticks.sort_by(|a, b| a.value.total_cmp(&b.value));
        axis.thinned(ticks)
    }

    pub(super) fn label(&self) -> String {
        strength_label(self.fault_kind) + if self.is_logarithmic { ", log scale" } else { "" }
    }
}
