//! The one order of experiments, for the report, the overview and the end of a sweep.

use std::cmp::Ordering;

use super::Finding;
use crate::observe::Quantity;

/// How badly an experiment went. The worst sorts first.
#[derive(Debug, Clone, Copy, Default)]
pub struct Harm {
    /// The most serious incident, with its severity.
    incident: Option<(Quantity, f64)>,
    /// During the fault, or after it if that is higher.
    failed_share: f64,
    /// Of all requests that were due during the fault, with failures counted as the deadline.
    mean_ms: f64,
}

impl Harm {
    /// Reads the harm from the findings of an experiment or a stretch.
    pub fn new(findings: &[Finding]) -> Self {
        let incidents = findings.iter().filter(|finding| finding.is_harm() && finding.quantity.is_incident());
        let level = |quantity| findings.iter().find(|finding| finding.quantity == quantity)?.level.as_ref();
        let failures = [Quantity::FAILED, Quantity::FAILED.after()].into_iter().filter_map(level);
        let runs = level(Quantity::MEDIAN).into_iter().flat_map(|level| &level.observations);
        let means_ms: Vec<f64> = runs.filter_map(|run| run.mean_ms).collect();
        Self {
            incident: incidents.min_by_key(|finding| finding.quantity).map(|worst| (worst.quantity, worst.severity())),
            failed_share: failures.map(|level| level.value).fold(0.0, f64::max),
            mean_ms: stats::mean_of_repeats(&means_ms).unwrap_or(0.0),
        }
    }
}

impl Ord for Harm {
    fn cmp(&self, other: &Self) -> Ordering {
        let by_incident = match (self.incident, other.incident) {
            (Some(own), Some(other)) => own.0.cmp(&other.0).then(other.1.total_cmp(&own.1)),
            (own, other) => other.is_some().cmp(&own.is_some()),
        };
        by_incident.then(other.failed_share.total_cmp(&self.failed_share)).then(other.mean_ms.total_cmp(&self.mean_ms))
    }
}

impl PartialOrd for Harm {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Harm {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Harm {}
