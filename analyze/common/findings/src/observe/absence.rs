//! For how long a killed member stayed away.

use run_folder::spec::Effect;
use run_folder::{FaultEvent, Manifest};

use crate::observe::Observation;
use crate::observe::cluster::status_replies::StatusReply;

/// Returns the absence of the killed member that took the longest to serve again after its restart. `statuses` come from
/// the workload, in any order. `None` if no member was sampled after a restart.
pub(super) fn longest(manifest: &Manifest, faults: &[FaultEvent], statuses: &[StatusReply]) -> Option<Observation> {
    let absences = faults.iter().filter(|fault| fault.kind == Effect::Kill.kind()).filter_map(|fault| {
        let member = usize::try_from(fault.target).ok()?;
        let restart_ns = fault.cleared_ns?;
        let later = statuses.iter().filter(|status| status.member == member && status.time_ns > restart_ns);
        let back_ns = later.clone().filter(|status| status.names().is_some()).map(|status| status.time_ns).min();
        let until_ns = back_ns.or_else(|| later.map(|status| status.time_ns).max())?;
        let absence = Observation {
            is_lower_bound: back_ns.is_none(),
            member: Some(manifest.member_name(member).to_owned()),
            since_restart_ms: Some((until_ns - restart_ns) as f64 / 1e6),
            ..Observation::new((until_ns - fault.applied_ns?) as f64 / 1e6)
        };
        Some((until_ns - restart_ns, absence))
    });
    absences.max_by_key(|(since_restart_ns, _)| *since_restart_ns).map(|(_, absence)| absence)
}
