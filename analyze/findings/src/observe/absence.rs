//! For how long a killed member stayed away.

use run_folder::FaultEvent;
use run_folder::spec::Effect;

use crate::observe::Observation;

/// The result of a status request to a member.
#[derive(Debug, Clone, Copy)]
pub struct Status {
    /// When the response arrived, or the request timed out.
    pub time_ns: i64,
    /// Index of the member.
    pub member: usize,
    /// Whether it responded and knew a leader.
    pub is_serving: bool,
}

/// Returns the absence of the killed member that took the longest to serve again after its restart. `statuses` come from
/// the workload, in any order. `None` if no member was sampled after a restart.
pub fn longest(faults: &[FaultEvent], statuses: &[Status], members: &[String]) -> Option<Observation> {
    let absences = faults.iter().filter(|fault| fault.kind == Effect::Kill.kind()).filter_map(|fault| {
        let member = usize::try_from(fault.target).ok()?;
        let restart_ns = fault.cleared_ns?;
        let later = statuses.iter().filter(|status| status.member == member && status.time_ns > restart_ns);
        let back_ns = later.clone().filter(|status| status.is_serving).map(|status| status.time_ns).min();
        let until_ns = back_ns.or_else(|| later.map(|status| status.time_ns).max())?;
        let absence = Observation {
            is_lower_bound: back_ns.is_none(),
            member: members.get(member).cloned(),
            since_restart_ms: Some((until_ns - restart_ns) as f64 / 1e6),
            ..Observation::new((until_ns - fault.applied_ns?) as f64 / 1e6)
        };
        Some((until_ns - restart_ns, absence))
    });
    absences.max_by_key(|(since_restart_ns, _)| *since_restart_ns).map(|(_, absence)| absence)
}
