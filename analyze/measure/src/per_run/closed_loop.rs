//! What the totals of a closed loop can hide, because clients that wait send few requests.

use std::cmp::Reverse;

use analyze_read::load::{Listed, RunInfo};
use findings::members::Member;
use polars::prelude::*;
use run_folder::operation::Kind;
use run_folder::phases::Phase;
use run_folder::spec::Pacing;

use super::summary::Summary;

/// Columns of `operations` that are read.
pub(crate) const COLUMNS_NEEDED: [&str; 6] = ["kind", "intended_ns", "start_ns", "end_ns", "outcome", "endpoint"];

/// A stall holds up few requests, so they are among this many slowest ones.
const SLOWEST_MAX: usize = 10_000;

/// The clients of a closed loop; empty for other runs.
#[derive(Debug, Clone, Default)]
pub struct ClosedLoop {
    /// Every member in the order of roles, if clients are pinned.
    pub pinned: Vec<PinnedClients>,
    /// The slowest requests that met a fault.
    pub slowest: Vec<SlowRequest>,
}

/// The requests of one member's clients.
#[derive(Debug, Clone)]
pub struct PinnedClients {
    /// The member that they stay with.
    pub member: Member,
    /// The summary of their requests alone.
    pub summary: Summary,
}

/// A request that kept its client from sending others.
#[derive(Debug, Clone, Copy)]
pub struct SlowRequest {
    /// The index of its member, if known.
    pub member: Option<usize>,
    /// Its kind, if known.
    pub kind: Option<Kind>,
    /// Its response time.
    pub response_ns: i64,
}

impl ClosedLoop {
    /// Reads operations with the columns [`COLUMNS_NEEDED`].
    pub(crate) fn new(operations: &DataFrame, listed: &Listed, info: &RunInfo) -> PolarsResult<Self> {
        let manifest = &listed.manifest;
        if manifest.spec.workload.pacing != Pacing::Closed || !manifest.knows("spec.workload.pacing") {
            return Ok(Self::default());
        }
        Ok(Self { pinned: summarise_members(operations, listed, info)?, slowest: find_slowest(operations, info)? })
    }
}

fn summarise_members(operations: &DataFrame, listed: &Listed, info: &RunInfo) -> PolarsResult<Vec<PinnedClients>> {
    let mut members = Member::list(&listed.manifest, &listed.faults);
    if members.iter().all(|member| member.clients == 0) {
        return Ok(Vec::new());
    }
    members.sort_by_key(Member::role_order);
    let endpoints = operations.column("endpoint")?.i8()?;
    let summaries = members.into_iter().map(|member| {
        let own = operations.filter(&endpoints.equal(member.index as i8))?;
        Ok(PinnedClients { member, summary: Summary::new(&own, info)? })
    });
    summaries.collect()
}

fn find_slowest(operations: &DataFrame, info: &RunInfo) -> PolarsResult<Vec<SlowRequest>> {
    let mut slowest = Vec::new();
    for row in super::operations(operations)? {
        if info.phases.operation_phase(row.intended_ns, row.end_ns, row.is_ok()) != Phase::During {
            continue;
        }
        let member = row.asked(info.members.len());
        slowest.push(SlowRequest { member, kind: Kind::named(row.kind), response_ns: row.response_ns() });
        if slowest.len() == 2 * SLOWEST_MAX {
            slowest.select_nth_unstable_by_key(SLOWEST_MAX, |request| Reverse(request.response_ns));
            slowest.truncate(SLOWEST_MAX);
        }
    }
    Ok(slowest)
}
