//! Reads what a run's samples show of its cluster: leaders, alarms, absences, snapshots and resources.

mod deaths;
pub mod leader_periods;
mod outside_leaders;
pub mod replication;
pub mod reported_leaders;
mod sampled;
pub mod status_replies;

use std::collections::{BTreeMap, BTreeSet};

use run_folder::leaders::{self, LeaderChange};
use run_folder::phases::Phases;
use run_folder::sample::{etcd, metric, sign};
use run_folder::spec::{Backend, Effect, Maintenance};
use run_folder::{FaultEvent, Manifest, Result, RunFolder, reader};
pub use sampled::{SAMPLE_COLUMNS, Sampled};

use self::deaths::Deaths;
use self::leader_periods::{Coverage, Leadership, Replacement, reelections_ns};
use self::status_replies::StatusReply;
use crate::observe::resources::Resources;
use crate::observe::{Moment, Observation, Observations, Quantity, absence, why_unsampled};

/// The first sample of a member that replaced another may follow a request that timed out.
const REPLACEMENT_LAG_NS: i64 = 1_000_000_000;

/// What happened to the members of a run.
#[derive(Debug, Clone)]
pub struct ClusterHistory {
    /// The leaders up to the end of the workload.
    pub leadership: Leadership,
    /// The changes of leader from time 0 on. The last may follow the end of the workload, if the leader was lost before it.
    pub leader_changes: Vec<LeaderChange>,
    /// What the members used.
    pub resources: Resources,
    /// When each alarm was first reported.
    alarms: BTreeMap<String, i64>,
    longest_absence: Option<Observation>,
    snapshot_receivers: Vec<String>,
}

impl ClusterHistory {
    /// Reads the samples of a run whose workload ended at `end_ns`.
    ///
    /// # Errors
    /// When the samples cannot be read.
    pub fn read(folder: &RunFolder, manifest: &Manifest, faults: &[FaultEvent], end_ns: i64) -> Result<Self> {
        let batches = reader::samples(folder, &SAMPLE_COLUMNS)?.collect::<Result<Vec<_>>>()?;
        let others = [metric::ALARM, sign::SNAPSHOT, etcd::PEER_SENT, etcd::CPU, etcd::MEMORY];
        let samples = sampled::select(&batches, &[status_replies::METRICS, others].concat());
        let members = manifest.cluster.members.len();
        let coverage = find_coverage(manifest, &samples);
        let mut replies = status_replies::replies(&samples, members);
        if coverage.is_no_leader_ambiguous {
            outside_leaders::infer(&mut replies, members);
        }
        let mut leader_changes = find_leader_changes(manifest, &replies, coverage);
        replies.retain(|reply| reply.time_ns < end_ns);
        let deaths = Deaths::new(faults, &replies);
        let leadership = Leadership::new(replies, members, coverage, &find_replacements(faults), &deaths);
        // An election that was under way at the end belongs to the run.
        let in_time = leader_changes.partition_point(|change| change.time_ns < end_ns);
        leader_changes.truncate(in_time + usize::from(leadership.ends_without_leader()));
        Ok(Self {
            leader_changes,
            resources: Resources::new(&samples, members, end_ns),
            alarms: find_alarms(&samples),
            longest_absence: absence::longest(manifest, faults, &leadership.replies),
            snapshot_receivers: find_snapshot_receivers(manifest, &samples, &leadership),
            leadership,
        })
    }

    /// Whether the run lost its leader, and its samples end before the next one is known.
    pub fn has_open_election(&self, end_ns: i64) -> bool {
        self.leadership.ends_without_leader() && self.leader_changes.iter().all(|change| change.time_ns < end_ns)
    }

    /// Returns the times at which elections ended, including re-elections.
    pub(crate) fn elections_ns(&self) -> Vec<i64> {
        let changes_ns = self.leader_changes.iter().map(|change| change.time_ns);
        changes_ns.chain(reelections_ns(&self.leadership.changes)).collect()
    }

    pub(crate) fn observe(&self, manifest: &Manifest, phases: &Phases, observations: &mut Observations) {
        self.observe_leaders(manifest, phases, observations);
        if !self.alarms.is_empty() {
            let count = Observation::count_events(phases, self.alarms.values().copied());
            observations.set(Quantity::ALARMS, Observation { names: self.alarms.keys().cloned().collect(), ..count });
        }
        if let Some(absence) = &self.longest_absence {
            observations.set(Quantity::MEMBER_AWAY, absence.clone());
        }
        if !self.snapshot_receivers.is_empty() {
            let names = self.snapshot_receivers.clone();
            let count = Observation::new(names.len() as f64);
            observations.set(Quantity::SNAPSHOTS, Observation { names, is_raised: true, ..count });
        }
    }

    fn observe_leaders(&self, manifest: &Manifest, phases: &Phases, observations: &mut Observations) {
        let start_ns = phases.window().map_or(0, |window| window.from_ns);
        // Otherwise the members' reports have gaps, in which an election may have happened.
        let is_measured =
            self.leadership.is_measured(0, phases.end_ns()) && !self.leadership.unsampled.overlaps(0, phases.end_ns());
        let why_not = why_unsampled(manifest, "the samples of the members have gaps");
        let is_undecided = self.has_open_election(phases.end_ns());
        let changes_ns: Vec<_> = self.leader_changes.iter().map(|change| change.time_ns).collect();
        for (quantity, times_ns) in [
            (Quantity::LEADER_CHANGES, changes_ns),
            (Quantity::REELECTIONS, reelections_ns(&self.leadership.changes).collect()),
        ] {
            let since = Observation::count_events(phases, times_ns.iter().copied().filter(|&ns| ns >= start_ns));
            let earlier = Observation::new(times_ns.len() as f64 - since.value);
            let observation =
                ((is_measured && !is_undecided) || since.value > 0.0).then(|| since.with_earlier(Some(earlier)));
            observations.try_set(
                quantity,
                observation,
                if is_measured { "the run ended without a leader" } else { why_not },
            );
        }
        let mut leaderless = Observation::default();
        for (from_ns, to_ns) in self.leadership.leaderless_ns().filter(|&(_, to_ns)| to_ns > start_ns) {
            let span_ns = from_ns.max(start_ns)..to_ns;
            leaderless.value += (span_ns.end - span_ns.start) as f64 / 1e6;
            leaderless.moments.extend(Moment::spanning(phases, &span_ns));
        }
        observations.try_set(Quantity::LEADERLESS, is_measured.then_some(leaderless), why_not);
    }
}

fn find_leader_changes(manifest: &Manifest, replies: &[StatusReply], coverage: Coverage) -> Vec<LeaderChange> {
    let Coverage { unsampled, is_no_leader_ambiguous } = coverage;
    let deciding = if is_no_leader_ambiguous {
        manifest.cluster.members.len().saturating_sub(unsampled)
    } else {
        manifest.cluster.deciding_members()
    };
    let reports = replies.iter().filter_map(|reply| {
        let leader = reply.answer?.leader.map(|leader| leader as i64);
        Some((reply.time_ns, reply.member as i8, leader.or((!is_no_leader_ambiguous).then_some(-1))?))
    });
    leaders::changes(reports.collect(), deciding)
}

fn find_replacements(faults: &[FaultEvent]) -> Vec<Replacement> {
    let replace = Effect::Maintain { task: Maintenance::Replace }.kind();
    let replacements = faults.iter().filter(|fault| fault.kind == replace).filter_map(|fault| {
        let end_ns = fault.cleared_ns.map_or(i64::MAX, |cleared_ns| cleared_ns + REPLACEMENT_LAG_NS);
        Some((fault.target as usize, fault.applied_ns?..end_ns))
    });
    replacements.collect()
}

/// Returns how much of the cluster the samples cover.
fn find_coverage(manifest: &Manifest, samples: &[Sampled<'_>]) -> Coverage {
    let cluster = &manifest.cluster;
    let is_endpoints = manifest.spec.cluster.backend == Backend::Endpoints;
    if cluster.voters.is_some() || !cluster.shared_endpoints.is_empty() || !(is_endpoints || cluster.adopted) {
        return Coverage { unsampled: cluster.unsampled_voters(), is_no_leader_ambiguous: false };
    }
    // A proxy reports no peers, and may hide any number of members.
    let assumed = if is_endpoints { cluster.members.len() } else { 0 };
    let unsampled = outside_leaders::unsampled_peers(samples, cluster).unwrap_or(assumed);
    Coverage { unsampled, is_no_leader_ambiguous: unsampled > 0 }
}

fn find_alarms(samples: &[Sampled<'_>]) -> BTreeMap<String, i64> {
    let mut alarms = BTreeMap::new();
    for sample in samples.iter().filter(|sample| sample.metric == metric::ALARM) {
        let first_ns = alarms.entry(sample.label.replace(char::is_control, " ")).or_insert(sample.time_ns);
        *first_ns = sample.time_ns.min(*first_ns);
    }
    alarms
}

/// Returns the members that logged a snapshot after the warm-up while they did not lead. The leader logs it as its sender.
fn find_snapshot_receivers(manifest: &Manifest, samples: &[Sampled<'_>], leadership: &Leadership) -> Vec<String> {
    let signs = samples.iter().filter(|sample| sample.metric == sign::SNAPSHOT && sample.time_ns >= 0);
    let receivers = signs.filter_map(|sign| {
        let leader = leadership.leader_periods.iter().rfind(|period| period.from_ns <= sign.time_ns)?.leader;
        sign.member_of(manifest.cluster.members.len()).filter(|member| *member != leader)
    });
    receivers.collect::<BTreeSet<_>>().into_iter().map(|member| manifest.member_name(member).to_owned()).collect()
}
