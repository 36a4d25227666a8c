//! Plans `recorder tune`: the network and the disk of its trials, what disturbs them, and the run that tries a pair of
//! timeouts.

use std::time::Duration;

use recorder_cluster::etcd::action::request_timeout;
use recorder_faults::faults::netem::FAULTS_MAX;
use recorder_system::error::{OptionError, Result};
use recorder_system::units::{Micros, Millis};
use run_folder::Label;
use run_folder::spec::{Effect, FaultSpec, Shape, Target};

use super::PlannedRun;
use super::fault;
use crate::cli::conditions::{ConditionOptions, Latency};
use crate::cli::values::Nodes;
use crate::cli::{Places, RunOptions};

/// etcd refuses an election timeout below five heartbeat intervals, and one above 50 s.
const ELECTION_HEARTBEATS_MIN: u64 = 5;
const ELECTION_MS_MAX: u64 = 50_000;
/// More heartbeats than this cost CPU time on every member, and gain less than 20 ms.
const HEARTBEAT_MS_MIN: u64 = 10;
/// Rounds of one run; the result of a run decides whether its timeouts get another one.
const ROUNDS_MAX: u64 = 10;
const WARM_UP: Millis = Millis(2_000);
/// Time before the first disturbance.
const START_MS: u64 = 2_000;
/// Time between the end of a disturbance and the next fault, whose target is chosen half a second before it.
const CALM_MS: u64 = 1_000;
/// Time for a killed member to be back, so that it can vote in the next round.
const RETURN_MS: u64 = 2_000;

/// A pair of timeouts of etcd.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub(crate) struct Timeouts {
    /// `--election-timeout`.
    pub election_ms: u64,
    /// `--heartbeat-interval`.
    pub heartbeat_ms: u64,
}

impl Timeouts {
    /// Returns the shortest lease that etcd grants with these timeouts: 1.5 election timeouts, in whole seconds.
    pub(crate) fn shortest_lease_s(self) -> u64 {
        (3 * self.election_ticks() / 2 * self.heartbeat_ms).div_ceil(1000)
    }

    /// Returns the time after which etcd fails a request that it cannot commit.
    pub(crate) fn request_timeout(self) -> Duration {
        request_timeout(Duration::from_millis(self.election_ticks() * self.heartbeat_ms))
    }

    /// etcd counts the election timeout in whole heartbeat intervals.
    fn election_ticks(self) -> u64 {
        self.election_ms / self.heartbeat_ms
    }
}

/// etcd's defaults.
pub(crate) const ETCD_DEFAULTS: Timeouts = Timeouts { election_ms: 1_000, heartbeat_ms: 100 };

/// Network and disk of the members.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(crate) struct Surroundings {
    /// Round-trip time between members.
    pub rtt_us: u64,
    /// Its random deviation.
    pub jitter_us: u64,
    /// Time that an fsync takes.
    pub fsync_us: u64,
    /// What this machine's disk lacks to that.
    pub added_fsync_us: u64,
}

/// What the trials have in common.
#[derive(Debug, Clone)]
pub(crate) struct TunePlan {
    surroundings: Surroundings,
    /// What the cluster must survive, in the order of a round.
    survive: Vec<FaultSpec>,
    nodes: Nodes,
    places: Places,
}

impl TunePlan {
    /// Checks the disturbances and the number of members.
    pub(crate) fn new(
        surroundings: Surroundings,
        survive: Vec<FaultSpec>,
        nodes: Nodes,
        places: Places,
    ) -> Result<Self, OptionError> {
        if nodes.0 < 3 {
            let cause = "tuning kills the leader, and electing a new one requires a cluster of at least 3 members";
            return Err(OptionError::invalid("--nodes", cause).value(nodes.0).hint("use --nodes 3"));
        }
        survive.iter().try_for_each(|disturbance| fault::check_disturbance(disturbance, nodes.0))?;
        Ok(Self { surroundings, survive, nodes, places })
    }

    /// Returns the heartbeat interval: the round-trip time, as etcd advises, but no shorter than an fsync, which a
    /// heartbeat may have to wait for.
    fn heartbeat_ms(&self) -> u64 {
        let Surroundings { rtt_us, fsync_us, .. } = self.surroundings;
        rounded_up(rtt_us.max(fsync_us).div_ceil(1000))
            .clamp(HEARTBEAT_MS_MIN, ELECTION_MS_MAX / ELECTION_HEARTBEATS_MIN)
    }

    /// Returns timeouts that should survive the disturbances. A follower waits for at least its timeout less one heartbeat
    /// interval, because it counts in intervals. The leader's last heartbeat is up to one interval older than the
    /// disturbance.
    pub(crate) fn first(&self) -> Timeouts {
        let heartbeat_ms = self.heartbeat_ms();
        let Surroundings { jitter_us, fsync_us, .. } = self.surroundings;
        let heartbeats = (self.silence_us() + jitter_us + fsync_us).div_ceil(1000 * heartbeat_ms) + 2;
        self.with_election(heartbeats * heartbeat_ms)
    }

    /// Returns the range of election timeouts that may hold. Some followers time out right after the election timeout, so
    /// none that is shorter than the silence of a disturbance holds for certain, however many rounds go well.
    pub(crate) fn election_range_ms(&self) -> (u64, u64) {
        (self.silence_us().div_ceil(1000).max(self.with_election(0).election_ms), ELECTION_MS_MAX)
    }

    /// Returns the longest time for which a disturbance is known to keep heartbeats from followers.
    fn silence_us(&self) -> u64 {
        self.survive.iter().map(silence_us).max().unwrap_or(0)
    }

    /// Returns the timeouts of etcd's rule of thumb: the heartbeat interval is the round-trip time, the election timeout
    /// ten times that.
    pub(crate) fn rule_of_thumb(&self) -> Timeouts {
        self.with_election(10 * self.heartbeat_ms())
    }

    /// Returns timeouts with about this election timeout.
    pub(crate) fn with_election(&self, election_ms: u64) -> Timeouts {
        let heartbeat_ms = self.heartbeat_ms();
        let election_ms = election_ms.clamp(ELECTION_HEARTBEATS_MIN * heartbeat_ms, ELECTION_MS_MAX);
        let election_ms = rounded_up(election_ms);
        Timeouts { election_ms, heartbeat_ms }
    }

    /// Whether the election timeout is longer than the standing conditions, without which a run is refused.
    pub(crate) fn can_keep_leader(&self, timeouts: Timeouts) -> bool {
        timeouts.election_ms * 1000 > self.surroundings.rtt_us.max(self.surroundings.added_fsync_us)
    }

    /// Returns the most rounds of a run.
    pub(crate) fn rounds_max(&self) -> u64 {
        let on_packets = self.survive.iter().filter(|fault| fault.effect.is_on_packets()).count() as u64;
        u64::from(FAULTS_MAX).checked_div(on_packets).unwrap_or(ROUNDS_MAX).clamp(1, ROUNDS_MAX)
    }

    /// Returns a time in which an election may have to end, longer on a slow network and disk.
    fn slowed(&self, ms: u64) -> u64 {
        let Surroundings { rtt_us, jitter_us, fsync_us, .. } = self.surroundings;
        ms + 5 * (rtt_us + jitter_us + fsync_us) / 1000
    }

    /// Returns the faults of a run, the first disturbance first, and the run's length.
    fn faults(&self, timeouts: Timeouts, rounds: u64) -> (Vec<FaultSpec>, u64) {
        let mut faults = Vec::new();
        let mut at_ms = self.slowed(START_MS);
        for _ in 0..rounds {
            for disturbance in &self.survive {
                faults.push(FaultSpec { at_ms, ..disturbance.clone() });
                at_ms += disturbance.for_ms.unwrap_or(0) + self.slowed(CALM_MS);
            }
            // A new term, so that the followers draw new random timeouts for the next round.
            let for_ms = dead_ms(timeouts);
            faults.push(FaultSpec { at_ms, for_ms: Some(for_ms), ..FaultSpec::new(Effect::Kill, Target::Leader) });
            at_ms += for_ms + self.slowed(RETURN_MS);
        }
        (faults, at_ms)
    }

    /// Returns the run that tries timeouts for a number of rounds.
    pub(crate) fn run_at(&self, timeouts: Timeouts, rounds: u64, seed: u64) -> Result<PlannedRun> {
        let Timeouts { election_ms, heartbeat_ms } = timeouts;
        let (mut faults, duration_ms) = self.faults(timeouts, rounds);
        // Followers take a write for a heartbeat, so there is only one to an interval.
        let rate = (1000 / heartbeat_ms).clamp(5, 50);
        let mut options =
            RunOptions { rate: Some(rate as f64), duration: Some(Millis(duration_ms)), ..RunOptions::default() };
        options.shared.warm_up = WARM_UP;
        options.shared.nodes = Some(self.nodes);
        options.shared.conditions = self.surroundings.conditions();
        options.shared.seed = Some(seed);
        options.shared.places = self.places.clone();
        let mut planned = super::run(&Label::new(format!("election{election_ms}_heartbeat{heartbeat_ms}"))?, &options)?;
        planned.command = "tune".to_owned();
        planned.has_independent_faults = true;
        planned.spec.also = faults.split_off(1);
        planned.spec.fault = faults.pop();
        for (name, value) in [("election-timeout", election_ms), ("heartbeat-interval", heartbeat_ms)] {
            planned.spec.cluster.etcd.set_flag(None, name, &value.to_string());
        }
        Ok(planned)
    }

    /// Describes what the cluster has to survive in a round, as in `pause on leader for 1 s`.
    pub(crate) fn survive_in_words(&self) -> String {
        let words = self.survive.iter().map(|fault| {
            let seconds = fault.for_ms.unwrap_or(0) as f64 / 1000.0;
            format!("{} on {} for {seconds} s", fault.in_words(), fault.target)
        });
        words.collect::<Vec<_>>().join(" and ")
    }
}

impl Surroundings {
    /// Returns the standing conditions that make the network and the disk.
    fn conditions(&self) -> ConditionOptions {
        let [rtt, disk_latency] = [self.rtt_us, self.added_fsync_us]
            .map(|time_us| Vec::from_iter((time_us > 0).then_some(Latency { place: None, time_us })));
        let rtt_jitter = (self.rtt_us > 0).then_some(Micros(self.jitter_us));
        ConditionOptions { rtt, rtt_jitter, disk_latency, ..ConditionOptions::default() }
    }
}

/// Returns how long a killed leader is dead: as long as the others may wait before they elect another one.
fn dead_ms(timeouts: Timeouts) -> u64 {
    2 * timeouts.election_ms
}

/// Returns for how long a disturbance at least keeps heartbeats from followers, as far as that is known beforehand.
fn silence_us(fault: &FaultSpec) -> u64 {
    let whole_us = 1000 * fault.for_ms.unwrap_or(0);
    let on_us = match fault.shape {
        Shape::Pulse { on_ms, .. } => whole_us.min(1000 * on_ms),
        _ => whole_us,
    };
    match fault.effect {
        Effect::Pause | Effect::Partition => on_us,
        Effect::Delay { delay_us, jitter_us, .. } | Effect::Fsync { delay_us, jitter_us, .. } => {
            on_us.min(delay_us + jitter_us)
        }
        _ => 0,
    }
}

/// Rounds up to two digits.
fn rounded_up(value: u64) -> u64 {
    let step = 10_u64.pow(value.max(1).ilog10().saturating_sub(1));
    value.div_ceil(step) * step
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::fault::parse_disturbance;

    fn plan(rtt_ms: u64, added_fsync_ms: u64, survive: &str) -> Result<TunePlan, OptionError> {
        let (rtt_us, fsync_us) = (1000 * rtt_ms, 1000 * added_fsync_ms);
        let surroundings = Surroundings { rtt_us, jitter_us: 0, fsync_us, added_fsync_us: fsync_us };
        let survive = survive.split(';').map(|text| parse_disturbance(text).unwrap()).collect();
        TunePlan::new(surroundings, survive, Nodes(3), Places::default())
    }

    #[test]
    fn a_pause_is_survived_by_a_timeout_that_is_longer_by_two_heartbeats() {
        let first = |rtt_ms, fsync_ms, survive| {
            let Timeouts { election_ms, heartbeat_ms } = plan(rtt_ms, fsync_ms, survive).unwrap().first();
            (election_ms, heartbeat_ms)
        };
        assert_eq!(first(30, 0, "pause for=1s"), (1100, 30));
        assert_eq!(first(0, 0, "pause for=300ms"), (320, 10));
        assert_eq!(first(10, 20, "pause for=1s"), (1100, 20), "a heartbeat may wait for an fsync");
        assert_eq!(first(10, 0, "delay 50ms for=5s"), (70, 10));
        assert_eq!(first(10, 0, "loss 10% for=5s"), (50, 10), "nothing is known, so from the shortest");
        let plan = plan(30, 0, "pause for=1s").unwrap();
        assert_eq!((plan.rule_of_thumb().election_ms, plan.election_range_ms().0), (300, 1000));
    }

    #[test]
    fn timeouts_whose_run_would_be_refused_are_known_beforehand() {
        for (rtt_ms, fsync_ms, expected) in [(999, 0, true), (1000, 0, false), (30, 1000, false)] {
            let plan = plan(rtt_ms, fsync_ms, "pause for=1s").unwrap();
            let cluster = plan.run_at(ETCD_DEFAULTS, 1, 0).unwrap().spec.cluster;
            assert_eq!(crate::plan::conditions::check_election_timeout(&cluster).is_ok(), expected);
            assert_eq!(plan.can_keep_leader(ETCD_DEFAULTS), expected);
        }
    }

    #[test]
    fn each_round_disturbs_a_leader_and_kills_it() {
        let plan = plan(30, 5, "pause for=1s; partition for=200ms").unwrap();
        let timeouts = plan.first();
        let run = plan.run_at(timeouts, 4, 7).unwrap().spec;
        let faults: Vec<_> = run.faults().cloned().collect();
        let kinds: Vec<_> = faults.iter().map(|fault| fault.effect.kind()).collect();
        let rounds = ["pause", "partition", "kill"].repeat(4);
        assert_eq!(kinds, rounds);
        assert!(faults[2].for_ms.unwrap() >= 2 * timeouts.election_ms, "the leader stays dead until another one leads");
        assert_eq!(run.cluster.conditions.to_string(), "rtt 30ms, disk-latency 5ms");
        assert_eq!(run.cluster.etcd.flags("etcd0")["election-timeout"], timeouts.election_ms.to_string());
        assert_eq!(plan.rounds_max(), 10);
        let names = fault::WindowOptions { first: None, duration: "--duration" };
        assert_eq!(fault::check_windows(&faults, run.workload.duration_ms, names), Ok(()));
    }

    #[test]
    fn disturbances_hit_the_leader_and_have_a_length() {
        let faults = plan(0, 0, "pause for=1s; fsync 300ms target=all for=2s").unwrap().survive;
        let found: Vec<_> = faults.into_iter().map(|fault| (fault.target, fault.for_ms)).collect();
        assert_eq!(found, [(Target::Leader, Some(1000)), (Target::All, Some(2000))]);
        let refused = [
            "pause",
            "pause for=1s at=3s",
            "kill for=1s",
            "restart for=1s",
            "null for=1s",
            "delay 5ms for=1s follow-leader",
            "pause for=1s target=etcd9",
        ];
        insta::assert_snapshot!(refused.map(|text| plan(0, 0, text).unwrap_err().to_string()).join("\n"));
    }
}
