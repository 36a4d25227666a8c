//! Collects what was measured of an application that survived a fault.

use crate::claims::relevance::distinct_harms;
use crate::compare::{Finding, Level};
use crate::observe::{Measure, Quantity};

/// An application that neither exited, nor failed over, nor failed more requests than usual.
#[derive(Debug, Default)]
pub(crate) struct Survival<'a> {
    pub(crate) watched_exits: bool,
    pub(crate) watched_failovers: bool,
    /// Whether events are defined, but could not be counted.
    pub(crate) lacks_events: bool,
    pub(crate) requests: u64,
    pub(crate) failed: u64,
    /// Whether the outcome of some requests is unknown.
    pub(crate) has_unknown: bool,
    /// The time without an active copy, if there was none when the fault began.
    pub(crate) began_inactive: Option<&'a Level>,
}

impl<'a> Survival<'a> {
    /// Returns `None` if there is no application, or if it did not survive.
    pub(super) fn from_findings(findings: &[&'a Finding]) -> Option<Self> {
        let has_failed = distinct_harms(findings).iter().any(|harm| {
            let is_failure = matches!(
                harm.quantity.measure,
                Measure::AppOverlap
                    | Measure::AppExits
                    | Measure::AppInactive
                    | Measure::AppFailovers
                    | Measure::Failed
                    | Measure::LongestGap
            );
            harm.quantity.is_app() && is_failure
        });
        if has_failed || !findings.iter().any(|finding| finding.quantity.is_app()) {
            return None;
        }
        let mut survival = Self::default();
        for finding in findings {
            survival.lacks_events |= finding.quantity == Quantity::APP_EVENTS && finding.level.is_none();
            let Some(level) = &finding.level else { continue };
            match finding.quantity {
                Quantity::APP_EXITS => survival.watched_exits = true,
                Quantity::APP_FAILOVERS => survival.watched_failovers = true,
                Quantity::APP_INACTIVE if began_inactive(level) => survival.began_inactive = Some(level),
                quantity if quantity.is_app() && quantity.is_failed_share() => {
                    survival.requests += level.count();
                    survival.failed += level.events();
                    survival.has_unknown |= level.is_lower_bound();
                }
                _ => {}
            }
        }
        Some(survival)
    }
}

/// Whether the fault's start cut off an earlier inactive time in some run.
fn began_inactive(level: &Level) -> bool {
    level.observations.iter().any(|run| run.earlier.as_ref().is_some_and(|earlier| earlier.is_lower_bound))
}
