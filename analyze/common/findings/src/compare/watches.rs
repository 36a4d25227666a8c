//! Judges watch events as requests are judged: by member, and against the time without the fault.

use super::split::{GroupFindings, ReferenceSource, judge_by_role};
use super::{Finding, Level};
use crate::observe::groups::RunGroups;
use crate::observe::{Observation, Observations, Quantity, Subject};

/// Lower medians and tails count as equal. The first watcher to learn of a write is not late at all, so their ratios
/// mean nothing.
const MEDIAN_FLOOR_MS: f64 = 2.0;
const TAIL_FLOOR_MS: f64 = 10.0;

/// Returns the median and the tail of the member whose watchers fared worst, if they show harm or point to it.
pub(crate) fn assess(runs: &[&RunGroups], baselines: &[&RunGroups]) -> Vec<Finding> {
    let runs = watchers(runs);
    let baselines = watchers(baselines);
    let source = match ReferenceSource::choose(&runs, &baselines) {
        None | Some(ReferenceSource::FastestMember) => return Vec::new(),
        Some(source) => source,
    };
    let members = judge_by_role(&runs, source);
    let worst = [Quantity::MEDIAN, Quantity::P99].into_iter().filter_map(|measure| {
        members.iter().filter_map(|member| judge(member, measure, source)).min_by(Finding::reading_order)
    });
    worst.collect()
}

fn watchers<'a>(runs: &[&'a RunGroups]) -> Vec<&'a RunGroups> {
    runs.iter().filter_map(|run| run.watchers.as_deref()).filter(|watchers| !watchers.groups.is_empty()).collect()
}

/// Judges a member's values after raising them to the floor, and reports them as they were measured.
fn judge(member: &GroupFindings, measure: Quantity, source: ReferenceSource<'_>) -> Option<Finding> {
    let measured = member.get(measure)?;
    let mut level = measured.level.clone()?;
    let references = raise_to_floor(measured.quantity, measured.reference.as_ref()?);
    let judged = super::assess(&raise_to_floor(measured.quantity, &level), source.reference(&references), |_| None);
    let judged = judged.into_iter().find(|finding| finding.may_be_harm())?;
    level.observations.iter_mut().for_each(|run| run.member.clone_from(&member.member));
    Some(Finding {
        quantity: measured.quantity.with_subject(Subject::Watches),
        level: Some(level),
        reference: measured.reference.clone(),
        ratio: None,
        has_sign_of_harm: true,
        ..judged
    })
}

fn raise_to_floor(quantity: Quantity, level: &Level) -> Vec<Observations> {
    let floor_ms = if quantity == Quantity::MEDIAN { MEDIAN_FLOOR_MS } else { TAIL_FLOOR_MS };
    let runs = level.observations.iter().map(|run| {
        let raised = Observation { value: run.value.max(floor_ms), bulk_ms: None, ..run.clone() };
        let mut observations = Observations::default();
        // A p90 is judged only in place of a p99 that has too few events.
        if quantity == Quantity::P90 {
            observations.set(Quantity::P99, Observation::default());
        }
        observations.set(quantity, raised);
        observations
    });
    runs.collect()
}
