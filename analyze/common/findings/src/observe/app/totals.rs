//! Reads the measures of the catalogue from what an application did in some time.

use super::AppTotals;
use crate::observe::{Measure, Observation, Quantity};

impl AppTotals {
    /// Returns a measure of the application or of its requests; `None` if it was not measured.
    pub fn observe(&self, quantity: Quantity) -> Option<Observation> {
        let requests = &self.requests;
        match quantity.measure {
            Measure::AppExits => Some(Observation::new(self.exits as f64)),
            Measure::AppRestarts => Some(Observation::new(self.restarts as f64)),
            Measure::AppEvents => Some(Observation::new(self.events? as f64)),
            Measure::AppFailovers => Some(Observation::new(self.failovers? as f64)),
            Measure::AppInactive => Some(Observation::with_bound(self.inactive_ns? as f64 / 1e6, self.ends_inactive)),
            Measure::AppOverlap => Some(Observation::with_bound(self.overlap_ns? as f64 / 1e6, self.ends_overlapping)),
            Measure::Failed => {
                let share = Observation::share(requests.failed, requests.count)?;
                Some(Observation { is_lower_bound: requests.interrupted > 0, ..share })
            }
            _ => Some(Observation { count: requests.count, ..requests.response_times().get(quantity)?.into() }),
        }
    }
}
