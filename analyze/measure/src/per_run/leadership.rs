//! Derives a run's leaders from its samples.

use analyze_read::load::{Run, RunInfo};
use analyze_read::{Error, Result};
use polars::prelude::*;
use run_folder::leaders::{self, LeaderChange};
use run_folder::spec::{Backend, Effect, Maintenance};

use super::leader_periods::{Coverage, Leadership};
use super::{NS_PER_S, outside_leaders, status_replies};

/// Returns the changes of leader from time 0 to the end of the workload.
pub(crate) fn leader_changes(run: &Run, leadership: &Leadership) -> Vec<LeaderChange> {
    let cluster = &run.listed.manifest.cluster;
    let Coverage { unsampled, is_no_leader_ambiguous } = leadership.coverage;
    let deciding = if is_no_leader_ambiguous {
        cluster.members.len().saturating_sub(unsampled)
    } else {
        cluster.deciding_members()
    };
    let reports = leadership.replies.iter().filter_map(|reply| {
        let leader = reply.answer?.leader.map(|leader| leader as i64);
        Some((reply.time_ns, reply.member as i8, leader.or((!is_no_leader_ambiguous).then_some(-1))?))
    });
    leaders::changes(reports.collect(), deciding)
}

/// Returns the leaders up to the end of the workload, from the members' answers to status requests.
pub fn find_leadership(run: &Run, samples: &DataFrame, facts: &RunInfo) -> Result<Leadership> {
    let path = run.folder.samples_parquet();

    let members = facts.members.len();
    let replies = status_replies::replies(samples, members, facts.phases.end_ns());
    let mut replies = replies.map_err(Error::unreadable(&path))?;
    let coverage = coverage(run, samples)?;
    if coverage.is_no_leader_ambiguous {
        outside_leaders::infer(&mut replies, members);
    }
    let replace = Effect::Maintain { task: Maintenance::Replace }.kind();
    let replacements = run.listed.faults.iter().filter(|fault| fault.kind == replace).filter_map(|fault| {
        // The new member's first sample may follow a request that timed out.
        Some((fault.target as usize, fault.applied_ns?..fault.cleared_ns.map_or(i64::MAX, |end_ns| end_ns + NS_PER_S)))
    });
    Ok(Leadership::new(replies, members, coverage, &Vec::from_iter(replacements)))
}

/// Returns how much of the cluster the samples cover.
fn coverage(run: &Run, samples: &DataFrame) -> Result<Coverage> {
    let manifest = &run.listed.manifest;
    let cluster = &manifest.cluster;
    let is_endpoints = manifest.spec.cluster.backend == Backend::Endpoints;
    if cluster.voters.is_some() || !cluster.shared_endpoints.is_empty() || !(is_endpoints || cluster.adopted) {
        return Ok(Coverage { unsampled: cluster.unsampled_voters(), is_no_leader_ambiguous: false });
    }

    let peers = outside_leaders::unsampled_peers(samples, cluster);
    // A proxy reports no peers, and may hide any number of members.
    let assumed = if is_endpoints { cluster.members.len() } else { 0 };
    let unsampled = peers.map_err(Error::unreadable(run.folder.samples_parquet()))?.unwrap_or(assumed);
    Ok(Coverage { unsampled, is_no_leader_ambiguous: unsampled > 0 })
}
