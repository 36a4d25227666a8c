//! A small model of a cluster and its clients, in which causes are planted.
//!
//! The cluster is one queue. It applies each request that is not dropped, and responds a little later.

use std::ops::Range;
use std::path::Path;

use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus as Random;
use run_folder::interference::{Episode, Interference, Resource};
use run_folder::operation::Outcome;
use run_folder::spec::{Attachment, Effect, FaultSpec, Maintenance, Mix, Pacing, Target};
use run_folder::{FaultEvent, Manifest, Operation};

use crate::planted::{MS, S, lost, plant, plant_faults, put};

pub(super) const HEALTHY_MS: f64 = 20.0;
pub(super) const RATE: i64 = 50;
const LEADER: u8 = 1;
/// The follower that faults hit.
const FOLLOWER: u8 = 2;
const END_NS: i64 = 12 * S;
pub(super) const FAULT_NS: Range<i64> = 3 * S..9 * S;
const STALL_NS: Range<i64> = 3 * S..6 * S;
const SECOND_FAULT_NS: Range<i64> = 5 * S..7 * S;
const REMEDY_NS: Range<i64> = 6 * S..6 * S + 20 * MS;
const DISTURBANCE: Load = Load { from_ns: 4 * S, to_ns: 9 * S, delay_ms: 60, repeats: 1 };
const RANDOM_STALL_NS: i64 = 200 * MS;
const AFTERMATH_MS: i64 = 600;

/// What the main fault does.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Cause {
    Nothing,
    /// Every response takes so many milliseconds longer.
    Delay(i64),
    /// The same for the requests through one of three members.
    DelayAtFollower(i64),
    /// That member sends no response until the fault ends.
    StallAtFollower,
    /// The cluster applies only so many requests a second.
    Capacity(i64),
    Stall,
    /// The cluster stalls in this share of random moments. A larger share has all the stalls of a smaller one.
    RandomStalls(f64),
    /// This share of the requests never arrives.
    Drops(f64),
}

/// What else is done while the main fault is in force.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Second {
    Nothing,
    Delay(i64),
    Stall,
    StallAtFollower,
    Remedy { works: bool },
}

/// Other programs, which delay the requests that are due while they run.
#[derive(Debug, Clone, Copy)]
pub(super) struct Load {
    pub(super) from_ns: i64,
    pub(super) to_ns: i64,
    pub(super) delay_ms: i64,
    /// How many of the first repeats have it.
    pub(super) repeats: u64,
}

/// An experiment, with everything that is true of it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Case {
    pub(super) seed: u64,
    pub(super) is_closed_loop: bool,
    pub(super) cause: Cause,
    pub(super) second: Second,
    pub(super) deadline_ms: i64,
    pub(super) repeats: u64,
    /// Whether other programs slow the first repeat down.
    pub(super) is_disturbed: bool,
    pub(super) setup: Setup,
}

/// The cluster and its clients, apart from faults.
#[derive(Debug, Clone, Copy)]
pub(super) struct Setup {
    /// The clients of a closed loop.
    pub(super) clients: usize,
    pub(super) attachment: &'static Attachment,
    pub(super) warm_up_ms: i64,
    /// A constant time for each response, in place of about [`HEALTHY_MS`].
    pub(super) round_trip_ms: Option<i64>,
    /// For how long each request keeps the cluster busy, so that some clients gain what others lose.
    pub(super) work_ms: i64,
    /// For how long the slow member's responses stay slow after the fault.
    pub(super) aftermath_ms: i64,
    /// A load that differs from the one that [`Case::is_disturbed`] adds.
    pub(super) load: Option<Load>,
}

impl Setup {
    pub(super) const USUAL: Self = Self {
        clients: 2,
        attachment: &Attachment::Balanced,
        warm_up_ms: 0,
        round_trip_ms: None,
        work_ms: 0,
        aftermath_ms: 0,
        load: None,
    };

    /// Returns when each client begins. They are spread over a round trip, which is their steady state.
    fn starts_ns(&self) -> Vec<i64> {
        let spread_ns = self.round_trip_ms.unwrap_or(0) * MS;
        (0..self.clients as i64).map(|client| client * spread_ns / self.clients as i64 - self.warm_up_ms * MS).collect()
    }

    fn route(&self, number: i64, client: usize) -> u8 {
        match self.attachment {
            Attachment::Pinned => (client % 3) as u8,
            Attachment::Target => FOLLOWER,
            Attachment::Leader => LEADER,
            Attachment::HealthyFollower => 0,
            _ => (number % 3) as u8,
        }
    }
}

/// A request, and whether the cluster applied it.
pub(super) struct Request {
    pub(super) row: Operation,
    pub(super) applied_ns: Option<i64>,
}

impl Case {
    /// Creates a single run at a fixed rate.
    pub(super) fn plain(seed: u64, cause: Cause) -> Self {
        Self {
            seed,
            is_closed_loop: false,
            cause,
            second: Second::Nothing,
            deadline_ms: 5000,
            repeats: 1,
            is_disturbed: false,
            setup: Setup::USUAL,
        }
    }

    pub(super) fn draw(seed: u64) -> Self {
        let random = &mut Random::seed_from_u64(seed);
        let delay_ms = *[1, 15, 60, 200, 600, 1500].choose(random).unwrap();
        let cause = match random.random_range(0..9) {
            0 | 1 => Cause::Nothing,
            2..=4 => Cause::Delay(delay_ms),
            5 => Cause::DelayAtFollower(delay_ms.max(60)),
            6 => Cause::Capacity(random.random_range(10..=30)),
            7 => Cause::Stall,
            _ => Cause::Drops(random.random_range(0.05..0.6)),
        };
        let second = match random.random_range(0..8) {
            _ if cause == Cause::Stall => Second::Nothing,
            0 | 1 => Second::Delay(*[40, 150].choose(random).unwrap()),
            2 => Second::Stall,
            3 | 4 => Second::Remedy { works: random.random() },
            _ => Second::Nothing,
        };
        Self {
            seed,
            is_closed_loop: random.random(),
            cause,
            second,
            deadline_ms: *[400, 1000, 5000, 5000].choose(random).unwrap(),
            repeats: *[1, 1, 2, 3].choose(random).unwrap(),
            is_disturbed: random.random_bool(0.25),
            setup: Setup::USUAL,
        }
    }

    fn fault_ns(&self) -> Range<i64> {
        if self.cause == Cause::Stall { STALL_NS } else { FAULT_NS }
    }

    fn cause_at(&self, time_ns: i64) -> Cause {
        let is_cured = self.second == Second::Remedy { works: true } && time_ns >= REMEDY_NS.start;
        if self.fault_ns().contains(&time_ns) && !is_cured { self.cause } else { Cause::Nothing }
    }

    /// Returns the first time from `time_ns` on at which the cluster works.
    fn resume_ns(&self, time_ns: i64) -> i64 {
        if self.cause_at(time_ns) == Cause::Stall {
            STALL_NS.end
        } else if self.is_randomly_stalled(time_ns) {
            self.resume_ns((time_ns / RANDOM_STALL_NS + 1) * RANDOM_STALL_NS)
        } else if self.second == Second::Stall && SECOND_FAULT_NS.contains(&time_ns) {
            SECOND_FAULT_NS.end
        } else {
            time_ns
        }
    }

    fn is_randomly_stalled(&self, time_ns: i64) -> bool {
        let Cause::RandomStalls(share) = self.cause_at(time_ns) else { return false };
        Random::seed_from_u64(self.seed << 16 | (time_ns / RANDOM_STALL_NS) as u64).random::<f64>() < share
    }

    fn load(&self, repeat: u64) -> Option<Load> {
        let load = if self.is_disturbed { DISTURBANCE } else { self.setup.load? };
        (repeat < load.repeats).then_some(load)
    }

    /// Returns by how many milliseconds the response to a request is delayed.
    fn delay_ms(&self, due_ns: i64, member: u8, repeat: u64) -> i64 {
        let first = match self.cause_at(due_ns) {
            Cause::Delay(ms) => ms,
            Cause::DelayAtFollower(ms) if member == FOLLOWER => ms,
            Cause::StallAtFollower if member == FOLLOWER => (FAULT_NS.end - due_ns) / MS,
            _ => 0,
        };
        let second = match self.second {
            Second::Delay(ms) if SECOND_FAULT_NS.contains(&due_ns) => ms,
            Second::StallAtFollower if member == FOLLOWER && SECOND_FAULT_NS.contains(&due_ns) => {
                (SECOND_FAULT_NS.end - due_ns) / MS
            }
            _ => 0,
        };
        let load = self.load(repeat).filter(|load| (load.from_ns..load.to_ns).contains(&due_ns));
        let is_aftermath = (0..self.setup.aftermath_ms * MS).contains(&(due_ns - FAULT_NS.end))
            && (member == FOLLOWER || !self.hits_follower());
        first + second + load.map_or(0, |load| load.delay_ms) + if is_aftermath { AFTERMATH_MS } else { 0 }
    }

    /// Returns the requests of a repeat, in the order in which they were due.
    pub(super) fn simulate(&self, repeat: u64) -> Vec<Request> {
        let random = &mut Random::seed_from_u64(self.seed << 8 | repeat);
        let speed = random.random_range(0.9..1.1);
        let mut idle_ns = self.setup.starts_ns();
        let mut busy_until_ns = i64::MIN;
        let mut requests: Vec<Request> = Vec::new();
        let mut revision = 1;
        for number in 0.. {
            let client = (0..idle_ns.len()).min_by_key(|&client| idle_ns[client]).unwrap();
            let due_ns =
                if self.is_closed_loop { idle_ns[client] } else { number * S / RATE - self.setup.warm_up_ms * MS };
            if due_ns >= END_NS {
                break;
            }
            let member = self.setup.route(number, if self.is_closed_loop { client } else { number as usize });
            let healthy_ns = (HEALTHY_MS * 1e6 * speed * random.random_range(0.8..1.2)) as i64;
            let healthy_ns = self.setup.round_trip_ms.map_or(healthy_ns, |ms| ms * MS);
            let chance: f64 = random.random();
            let is_dropped = matches!(self.cause_at(due_ns), Cause::Drops(share) if chance < share);
            let mut row = Operation { end_ns: due_ns + self.deadline_ms * MS, ..lost(due_ns, Outcome::Unknown) };
            if !is_dropped {
                let start_ns = self.resume_ns(busy_until_ns.max(due_ns));
                busy_until_ns = start_ns
                    + if let Cause::Capacity(per_s) = self.cause_at(start_ns) {
                        S / per_s
                    } else {
                        self.setup.work_ms * MS
                    };
                revision += 1;
                let end_ns = busy_until_ns + healthy_ns + self.delay_ms(due_ns, member, repeat) * MS;
                if end_ns < row.end_ns {
                    row = Operation { revision: Some(revision), member: Some(member), ..put(due_ns, end_ns - due_ns) };
                }
            }
            idle_ns[client] = row.end_ns;
            let worker = if self.is_closed_loop { client as i32 } else { 0 };
            let applied_ns = (!is_dropped).then_some(busy_until_ns);
            requests.push(Request { row: Operation { worker, endpoint: member, ..row }, applied_ns });
        }
        requests
    }

    fn hits_follower(&self) -> bool {
        matches!(self.cause, Cause::DelayAtFollower(_) | Cause::StallAtFollower)
            || self.second == Second::StallAtFollower
    }

    fn faults(&self) -> Vec<FaultSpec> {
        // A delay on the leader's packets costs a put twice its length.
        let delay = |ms: i64| Effect::delay(ms as u64 * 500);
        let first = match self.cause {
            Cause::Nothing => Effect::Pass,
            Cause::Delay(ms) | Cause::DelayAtFollower(ms) => delay(ms),
            Cause::Capacity(per_s) => Effect::Rate { bit_per_s: per_s as u64 * 10_000 },
            Cause::Stall | Cause::StallAtFollower => Effect::Pause,
            Cause::Drops(share) | Cause::RandomStalls(share) => Effect::Loss { loss_percent: (share * 100.0).round() },
        };
        let second = match self.second {
            Second::Nothing => None,
            Second::Delay(ms) => Some((delay(ms), SECOND_FAULT_NS)),
            Second::Stall | Second::StallAtFollower => Some((Effect::Pause, SECOND_FAULT_NS)),
            Second::Remedy { .. } => Some((Effect::Maintain { task: Maintenance::MoveLeader }, REMEDY_NS)),
        };
        let target = if self.hits_follower() { Target::Follower } else { Target::Leader };
        let faults = [(first, self.fault_ns())].into_iter().chain(second).map(|(effect, time_ns)| FaultSpec {
            at_ms: (time_ns.start / MS) as u64,
            for_ms: Some(((time_ns.end - time_ns.start) / MS) as u64),
            ..FaultSpec::new(effect, target.clone())
        });
        faults.collect()
    }

    fn describe(&self, repeat: u64, manifest: &mut Manifest) {
        let mut faults = self.faults().into_iter();
        manifest.spec.fault = faults.next();
        manifest.spec.also = faults.collect();
        manifest.spec.seed = self.seed << 8 | repeat;
        manifest.fault_targets = vec![if self.hits_follower() { FOLLOWER } else { LEADER }.into()];
        manifest.clock.workload_end_ns = END_NS;
        let workload = &mut manifest.spec.workload;
        workload.mix = Mix { put: 1, ..Mix::default() };
        workload.attachment = self.setup.attachment.clone();
        workload.warm_up_ms = self.setup.warm_up_ms as u64;
        workload.deadline_ms = self.deadline_ms as u64;
        if self.is_closed_loop {
            workload.concurrency = self.setup.clients as u32;
        } else {
            workload.concurrency = 1000;
            workload.pacing = Pacing::Constant;
            workload.rate_per_s = Some(RATE as f64);
        }
        let loads = self.load(repeat).into_iter();
        let episodes = loads
            .map(|Load { from_ns, to_ns, .. }| Episode { resource: Resource::Cpu, from_ns, to_ns, mean: 1.5 })
            .collect();
        manifest.interference = Some(Interference { cpus: 2, is_disk_measured: true, episodes });
    }

    /// Writes the repeats, and returns their requests.
    pub(super) fn write(&self, results: &Path, label: &str) -> Vec<Request> {
        let mut all = Vec::new();
        for repeat in 0..self.repeats {
            let requests = self.simulate(repeat);
            let rows: Vec<_> = requests.iter().map(|request| request.row).collect();
            let folder = plant(results, label, &rows, true, |manifest| self.describe(repeat, manifest));
            let events: Vec<_> = self.faults().iter().zip(0..).map(|(fault, number)| event(fault, number)).collect();
            plant_faults(&folder, &events);
            all.extend(requests);
        }
        all
    }

    /// Writes a run whose cause does nothing as one without a fault.
    pub(super) fn write_baseline(&self, results: &Path) {
        let rows: Vec<_> = self.simulate(0).iter().map(|request| request.row).collect();
        plant(results, "baseline", &rows, false, |manifest| {
            self.describe(0, manifest);
            manifest.spec.fault = None;
            manifest.fault_targets.clear();
        });
    }
}

fn event(fault: &FaultSpec, number: i64) -> FaultEvent {
    let from_ns = fault.at_ms as i64 * MS;
    let to_ns = from_ns + fault.for_ms.unwrap() as i64 * MS;
    FaultEvent {
        fault_id: number,
        number: Some(number),
        kind: fault.effect.kind().to_owned(),
        target: if fault.target == Target::Leader { LEADER } else { FOLLOWER } as i8,
        role: fault.target.to_string(),
        asked_ns: from_ns,
        applied_ns: Some(from_ns),
        asked_clear_ns: Some(to_ns),
        cleared_ns: Some(to_ns),
        confirmed: Some(true),
        ..FaultEvent::default()
    }
}
