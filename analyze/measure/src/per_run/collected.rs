//! Passes a run's rows to the collectors of [`findings`]: the details of its requests, and the members' resources.

use analyze_read::load::{Listed, RunInfo};
use findings::groups::{GroupCollector, RunGroups};
use findings::outage::Waits;
use findings::resources::{ResourceCollector, Resources};
use findings::stretches::{RunStretches, StretchCollector};
use polars::prelude::*;
use run_folder::operation::Kind;
use run_folder::sample::etcd;

use super::sampled;

/// Columns of `operations` that are read.
pub(crate) const COLUMNS_NEEDED: [&str; 6] = ["kind", "intended_ns", "start_ns", "end_ns", "outcome", "endpoint"];

/// What a total of a run's requests can hide.
#[derive(Debug, Clone)]
pub struct RequestDetails {
    pub groups: RunGroups,
    pub stretches: RunStretches,
    pub waits: Waits,
}

/// Summarises a run's requests by group and by stretch.
pub(crate) fn details(operations: &DataFrame, listed: &Listed, info: &RunInfo) -> PolarsResult<RequestDetails> {
    let mut groups = GroupCollector::new(&listed.manifest, &listed.faults, info.phases);
    let mut stretches = StretchCollector::new(&listed.manifest, &listed.faults, info.phases);
    let mut waits = Waits::new(&listed.manifest);
    let mut kinds: Vec<Option<Kind>> = Vec::new();
    for operation in super::operations(operations)? {
        if operation.kind_index == kinds.len() {
            kinds.push(Kind::named(operation.kind));
        }
        if let Some(kind) = kinds[operation.kind_index] {
            let timing = operation.timing();
            let endpoint = operation.asked(info.members.len()).unwrap_or(usize::MAX);
            groups.add(endpoint, kind, timing);
            stretches.add(endpoint, kind, timing);
            waits.add(timing);
        }
    }
    Ok(RequestDetails { groups: groups.finish(), stretches: stretches.finish(), waits })
}

/// Sums up the members' CPU time and memory.
pub(crate) fn resources(samples: &DataFrame, info: &RunInfo) -> PolarsResult<Resources> {
    let mut collector = ResourceCollector::new(info.members.len(), info.phases.end_ns());
    for row in sampled::rows(samples, |name| name == etcd::CPU || name == etcd::MEMORY)? {
        collector.add(row.time_ns, row.member, row.metric, row.value);
    }
    Ok(collector.finish())
}
