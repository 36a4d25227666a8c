//! Derives a run's leaders from its samples.

use polars::prelude::*;
use run_folder::leaders::{self, LeaderChange};
use run_folder::sample::metric;
use run_folder::spec::Backend;

use super::leader_periods::{Coverage, Leadership};
use super::{outside_leaders, status_replies};
use crate::load::{Run, RunInfo};
use crate::{Error, Result};

impl Run {
    /// Returns the changes of leader from time 0 to the end of the workload, from the samples.
    pub fn leader_changes(&self, facts: &RunInfo) -> Result<Vec<LeaderChange>> {
        let coverage = self.coverage()?;
        if coverage.is_no_leader_ambiguous {
            let replies = self.leadership(facts)?.replies;
            let reported =
                replies.iter().filter_map(|reply| Some((reply.time_ns, reply.member as i8, reply.names()? as i64)));
            return Ok(leaders::changes(reported.collect(), facts.members.len().saturating_sub(coverage.unsampled)));
        }
        let samples = self.samples(&["time_ns", "member", "metric", "value"])?;
        let reported = || -> PolarsResult<Vec<(i64, i8, i64)>> {
            let (times_ns, members) = (samples.column("time_ns")?.i64()?, samples.column("member")?.i8()?);
            let (names, values) = (samples.column("metric")?.str()?, samples.column("value")?.f64()?);
            let rows = times_ns.iter().zip(members.iter()).zip(names.iter().zip(values.iter()));
            let of_leader = rows.filter(|(_, (name, _))| *name == Some(metric::LEADER));
            Ok(of_leader
                .filter_map(|((time_ns, member), (_, leader))| Some((time_ns?, member?, leader? as i64)))
                .collect())
        };
        let reported = reported().map_err(Error::unreadable(self.folder.samples_parquet()))?;
        let mut changes = leaders::changes(reported, self.listed.manifest.cluster.deciding_members());
        changes.retain(|change| change.time_ns < facts.phases.end_ns());
        Ok(changes)
    }

    /// Returns the leaders up to the end of the workload, from the members' answers to status requests.
    pub fn leadership(&self, facts: &RunInfo) -> Result<Leadership> {
        let path = self.folder.samples_parquet();
        let samples = self.samples(&status_replies::COLUMNS_NEEDED)?;
        let members = facts.members.len();
        let replies = status_replies::replies(&samples, members, facts.phases.end_ns());
        let mut replies = replies.map_err(Error::unreadable(&path))?;
        let coverage = self.coverage()?;
        if coverage.is_no_leader_ambiguous {
            outside_leaders::infer(&mut replies, members);
        }
        Ok(Leadership::new(replies, members, coverage))
    }

    /// Returns how much of the cluster the samples cover.
    fn coverage(&self) -> Result<Coverage> {
        let manifest = &self.listed.manifest;
        let cluster = &manifest.cluster;
        let is_endpoints = manifest.spec.cluster.backend == Backend::Endpoints;
        if cluster.voters.is_some() || !cluster.shared_endpoints.is_empty() || !(is_endpoints || cluster.adopted) {
            return Ok(Coverage { unsampled: cluster.unsampled_voters(), is_no_leader_ambiguous: false });
        }
        let samples = self.samples(&["time_ns", "member", "metric", "label", "value"])?;
        let peers = outside_leaders::unsampled_peers(&samples, cluster);
        // A proxy reports no peers, and may hide any number of members.
        let assumed = if is_endpoints { cluster.members.len() } else { 0 };
        let unsampled = peers.map_err(Error::unreadable(self.folder.samples_parquet()))?.unwrap_or(assumed);
        Ok(Coverage { unsampled, is_no_leader_ambiguous: unsampled > 0 })
    }
}
