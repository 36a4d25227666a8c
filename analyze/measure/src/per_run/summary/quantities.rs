//! Reads the quantities of the catalogue from the rows of a summary.

use findings::{Estimate, Measure, Observation, Quantity, Subject};

use super::SummaryRow;
use crate::table_row::cells_by;

cells_by!(|quantity| quantity.column(), Quantity);

impl SummaryRow {
    /// Returns a quantity with its certainty; `None` if the summary lacks it, or the phase has no requests for it.
    pub fn estimate(&self, quantity: Quantity) -> Option<Estimate> {
        let outcomes = &self.outcomes;
        let count = match quantity.measure {
            Measure::Throughput => {
                return Some(Estimate { interval: self.intervals.ops_per_s, ..Estimate::exact(self.ops_per_s?) });
            }
            Measure::Failed => {
                let share = (self.count > 0).then(|| outcomes.failed as f64 / self.count as f64)?;
                return Some(Estimate { interval: self.intervals.not_ok_share, ..Estimate::exact(share) });
            }
            Measure::DueCount => self.count,
            Measure::OkCount => outcomes.ok,
            Measure::FailedCount => outcomes.failed,
            Measure::NotAppliedCount => outcomes.failed_not_applied,
            Measure::UnknownCount => outcomes.failed_unknown,
            Measure::UnsentCount => outcomes.failed_unsent,
            _ if quantity.subject == Subject::SentRequests => return self.service_times.get(quantity),
            _ => return self.response_times.get(quantity),
        };
        Some(Estimate::exact(count as f64))
    }

    /// As [`Self::estimate`], in the form in which repeats are pooled.
    pub fn observe(&self, quantity: Quantity) -> Option<Observation> {
        Some(Observation { count: self.count, ..self.estimate(quantity)?.into() })
    }
}
