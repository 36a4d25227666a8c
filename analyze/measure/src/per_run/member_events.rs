//! Finds alarms, for how long a killed member stayed away, and which members were sent a snapshot.

use std::collections::{BTreeMap, BTreeSet};

use analyze_read::load::RunInfo;
use findings::Observation;
use findings::absence::{self, Status};
use polars::prelude::*;
use run_folder::FaultEvent;
use run_folder::sample::sign;

use super::leader_periods::Leadership;
use super::{sampled, status_replies};

/// What happened to the members of a run.
#[derive(Debug, Clone)]
pub struct MemberEvents {
    /// When each alarm was first reported.
    pub alarms: BTreeMap<String, i64>,
    /// The longest time for which a killed member stayed away.
    pub longest_absence: Option<Observation>,
    /// The members that received a snapshot.
    pub snapshot_receivers: Vec<String>,
}

impl MemberEvents {
    pub(crate) fn new(
        samples: &DataFrame,
        faults: &[FaultEvent],
        leadership: &Leadership,
        info: &RunInfo,
    ) -> PolarsResult<Self> {
        let statuses = leadership.replies.iter().map(|reply| Status {
            time_ns: reply.time_ns,
            member: reply.member,
            is_serving: reply.names().is_some(),
        });
        Ok(Self {
            alarms: status_replies::alarms(samples)?,
            longest_absence: absence::longest(faults, &Vec::from_iter(statuses), &info.members),
            snapshot_receivers: snapshot_receivers(samples, leadership, info)?,
        })
    }
}

/// Returns the members that logged a snapshot after the warm-up while they did not lead. The leader logs it as its sender.
fn snapshot_receivers(samples: &DataFrame, leadership: &Leadership, info: &RunInfo) -> PolarsResult<Vec<String>> {
    let signs = sampled::rows(samples, |name| name == sign::SNAPSHOT)?.filter(|row| row.time_ns >= 0);
    let receivers = signs.filter_map(|row| {
        let leader = leadership.leader_periods.iter().rfind(|period| period.from_ns <= row.time_ns)?.leader;
        row.member_of(info.members.len()).filter(|member| *member != leader)
    });
    Ok(BTreeSet::from_iter(receivers).into_iter().map(|member| info.members[member].clone()).collect())
}
