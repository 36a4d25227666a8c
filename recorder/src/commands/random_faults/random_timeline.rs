//! Generates timelines from a seed. The same seed, length and mechanisms give the same timelines, and timeline *n* does
//! not depend on their number.

#[cfg(test)]
mod tests;

use clap::ValueEnum;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use recorder_faults::faults::{Mechanism, kinds};
use run_folder::spec::{Direction, Effect, FaultKind, FaultSpec, Peer, Scope, Shape, Target};

use super::constraints;

/// Members of the cluster.
pub(super) const MEMBERS: [&str; 3] = ["etcd0", "etcd1", "etcd2"];
/// Time without faults at the beginning, as a baseline.
pub(super) const QUIET_MS: u64 = 1_500;
/// Time after the last fault for the cluster's recovery: etcd 3.4 may have no leader for seconds after a member was
/// reconnected.
pub(super) const ROOM_MS: u64 = 5_500;
/// Minimum length of a window, so that a fault can be verified.
const WINDOW_MIN_MS: u64 = 2_500;
const WINDOW_MAX_MS: u64 = 4_500;
/// All times are multiples of this.
const STEP_MS: u64 = 100;
const FAULTS_MAX: usize = 3;
/// Number of attempts to find compatible faults before their number is reduced by one.
const ATTEMPTS: u32 = 500;

/// A run with its random faults.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Timeline {
    /// The run's label.
    pub label: String,
    /// The run's seed.
    pub seed: u64,
    /// Length of the run.
    pub length_ms: u64,
    /// The faults, sorted by time.
    pub faults: Vec<FaultSpec>,
}

/// Generates `count` timelines. Their first faults cycle through all kinds that `available` supports.
pub(crate) fn timelines(seed: u64, count: u32, length_ms: u64, available: &[Mechanism]) -> Vec<Timeline> {
    let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
    // The parameters of the effects do not matter here. Kinds without an effect, which serve as controls, are left out.
    let is_able = |kind: &FaultKind| {
        let effect = kinds::random_effect(*kind, &mut Xoshiro256PlusPlus::seed_from_u64(0));
        effect.is_some_and(|effect| kinds::mechanisms(effect).iter().any(|mechanism| available.contains(mechanism)))
    };
    let mut able: Vec<_> = FaultKind::value_variants().iter().copied().filter(is_able).collect();
    able.shuffle(&mut random);
    let digits = count.to_string().len().max(2);
    let timeline = |number: u32| {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed.wrapping_add(u64::from(number).rotate_right(16)));
        let first = *able.get((number as usize - 1) % able.len().max(1))?;
        Some(Timeline {
            label: format!("torture{seed}_t{number:0digits$}"),
            seed: u64::from(random.random::<u32>()),
            length_ms,
            faults: Drawing { random: &mut random, able: &able, available, length_ms }.faults(first),
        })
    };
    (1..=count).filter_map(timeline).collect()
}

/// The inputs of a timeline.
struct Drawing<'a> {
    random: &'a mut Xoshiro256PlusPlus,
    able: &'a [FaultKind],
    available: &'a [Mechanism],
    length_ms: u64,
}

impl Drawing<'_> {
    /// Returns one to three compatible faults. Their number is chosen first; otherwise, most timelines would have a
    /// single fault, which is always allowed.
    fn faults(&mut self, first: FaultKind) -> Vec<FaultSpec> {
        let mut count = self.random.random_range(1..=FAULTS_MAX);
        for attempt in 1.. {
            let mut faults = vec![self.fault(first)];
            for _ in 1..count {
                let kind = self.able.choose(self.random).copied().unwrap_or(first);
                faults.push(self.fault(kind));
            }
            faults.sort_by_key(|fault| fault.at_ms);
            if constraints::may_be_together(&faults) {
                return faults;
            }
            if attempt % ATTEMPTS == 0 {
                count = (count - 1).max(1);
            }
        }
        unreachable!("a single fault may always be")
    }

    fn fault(&mut self, kind: FaultKind) -> FaultSpec {
        let effect = kinds::random_effect(kind, self.random).expect("kinds without an effect are left out");
        let span_ms = self.length_ms.saturating_sub(QUIET_MS + ROOM_MS);
        let for_ms = self.time_ms(WINDOW_MIN_MS, WINDOW_MAX_MS.min(span_ms));
        let at_ms = QUIET_MS + self.time_ms(0, span_ms - for_ms);
        let mechanism = self.mechanism(effect);
        let target = self.target();
        let named = matches!(target, Target::Member(_));
        let can_move = target == Target::Leader && !constraints::is_cut(effect);
        let mut fault = FaultSpec {
            effect,
            target,
            scope: Scope::All,
            peer: None,
            direction: Direction::Egress,
            mechanism,
            shape: self.shape(kind, for_ms),
            follow_leader: can_move && self.random.random_bool(0.3),
            at_ms,
            for_ms: Some(for_ms),
        };
        if effect.is_on_packets() {
            fault.direction =
                *[Direction::Egress, Direction::Ingress, Direction::Both].choose(self.random).expect("not empty");
            let is_sparse =
                matches!(kind, FaultKind::Gemodel | FaultKind::Rate | FaultKind::Duplicate | FaultKind::Corrupt);
            match self.random.random_range(0..10) {
                0..2 if named && !is_sparse => fault.peer = self.peer(&fault.target),
                2..5 => fault.scope = Scope::Peers,
                5 => fault.scope = Scope::Clients,
                _ => {}
            }
        }
        fault
    }

    /// Returns a random multiple of [`STEP_MS`] within the range.
    fn time_ms(&mut self, from_ms: u64, to_ms: u64) -> u64 {
        self.random.random_range(from_ms / STEP_MS..=to_ms / STEP_MS) * STEP_MS
    }

    /// Returns the default mechanism in most cases, else any that works.
    fn mechanism(&mut self, effect: Effect) -> Option<Mechanism> {
        let able: Vec<_> =
            kinds::mechanisms(effect).iter().filter(|mechanism| self.available.contains(mechanism)).collect();
        match able.choose(self.random) {
            Some(mechanism) if able.len() > 1 && self.random.random_bool(0.5) => Some(**mechanism),
            _ => None,
        }
    }

    fn target(&mut self) -> Target {
        match self.random.random_range(0..20) {
            0..3 => Target::Leader,
            3..5 => Target::Follower,
            5..7 => Target::AllButLeader,
            7 => Target::All,
            _ => Target::Member((*MEMBERS.choose(self.random).expect("not empty")).to_owned()),
        }
    }

    fn peer(&mut self, target: &Target) -> Option<Peer> {
        let others: Vec<_> = MEMBERS.iter().filter(|name| target.to_string() != **name).collect();
        others.choose(self.random).map(|name| Peer::Member((**name).to_string()))
    }

    fn shape(&mut self, kind: FaultKind, for_ms: u64) -> Shape {
        let (ramps, pulses) = match kind {
            // Pulses of bursty loss contain too few packets to be counted.
            FaultKind::Kill | FaultKind::Gemodel => (false, false),
            FaultKind::Partition | FaultKind::Pause => (false, true),
            _ => (true, true),
        };
        match self.random.random_range(0..4) {
            0 if ramps => Shape::Ramp { rise_ms: self.time_ms(for_ms / 2, for_ms) },
            1 if pulses => Shape::Pulse { on_ms: self.time_ms(500, 1_000), off_ms: self.time_ms(400, 800) },
            _ => Shape::Step,
        }
    }
}
