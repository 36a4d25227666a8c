//! The faults in force in the relay: which data they hold, and for how long.

use std::net::Ipv4Addr;
use std::os::fd::{AsFd, BorrowedFd};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use itertools::Itertools;
use nix::sys::eventfd::{EfdFlags, EventFd};
use rand::SeedableRng;
use rand_xoshiro::Xoshiro256PlusPlus;
use recorder_system::clock::monotonic_ns;
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use run_folder::spec::Effect;

use crate::faults::Fault;
use crate::faults::delay_distribution::hold_ns;
use crate::faults::protocol::{Counters, Injection, Selector, Way};

/// One direction of a connection.
#[derive(Debug, Clone, Copy)]
pub(super) struct Flow {
    pub(super) sender: Ipv4Addr,
    pub(super) receiver: Ipv4Addr,
    /// The port that the connection was opened to.
    pub(super) port: u16,
}

impl Flow {
    fn is_selected_by(self, selector: &Selector) -> bool {
        let [own, other] = match selector.way {
            Way::Egress => [self.sender, self.receiver],
            Way::Ingress => [self.receiver, self.sender],
        };
        // A host's traffic with itself crosses no link.
        own != other
            && own == selector.address
            && selector.peer.is_none_or(|peer| peer == other)
            && (selector.ports.is_empty() || selector.ports.contains(&self.port))
    }
}

/// The rules in force.
#[derive(Debug)]
pub(super) struct Rules {
    in_force: Mutex<Vec<Arc<Rule>>>,
    standing_random: Mutex<Xoshiro256PlusPlus>,
}

impl Default for Rules {
    fn default() -> Self {
        // A fixed seed, because the cluster may serve several runs.
        Self { in_force: Mutex::default(), standing_random: Xoshiro256PlusPlus::seed_from_u64(0).into() }
    }
}

impl Rules {
    /// Counts a chunk of a flow, and returns the holds that faults put on it.
    pub(super) fn apply(&self, flow: Flow, bytes: usize) -> Vec<Hold> {
        let rules = lock(&self.in_force);
        rules.iter().filter(|rule| flow.is_selected_by(&rule.selector)).filter_map(|rule| rule.apply(bytes)).collect()
    }

    /// Draws the time of a standing delay.
    pub(super) fn draw_standing_ns(&self, delay: Effect) -> i64 {
        draw_ns(delay, 1.0, &mut lock(&self.standing_random))
    }
}

fn draw_ns(effect: Effect, strength: f64, random: &mut Xoshiro256PlusPlus) -> i64 {
    let Effect::Delay { delay_us, jitter_us, distribution } = effect else { return 0 };
    hold_ns(delay_us as f64 * strength, jitter_us as f64 * strength, distribution, random)
}

/// A fault on the data that one selector matches.
#[derive(Debug)]
struct Rule {
    selector: Selector,
    effect: Effect,
    state: Mutex<RuleState>,
    is_healed: AtomicBool,
    /// Readable from the fault's end on, which wakes the threads that hold its data.
    healed: EventFd,
}

#[derive(Debug)]
struct RuleState {
    strength: f64,
    random: Xoshiro256PlusPlus,
    /// They count chunks in place of packets.
    counters: Counters,
}

impl Rule {
    fn apply(self: &Arc<Self>, bytes: usize) -> Option<Hold> {
        let state = &mut *lock(&self.state);
        state.counters.matched += 1;
        *state.counters.bytes.get_or_insert(0) += bytes as u64;
        if !self.selector.queued {
            return None;
        }
        state.counters.received += 1;
        Some(Hold { rule: self.clone(), time_ns: draw_ns(self.effect, state.strength, &mut state.random) })
    }

    fn describe(&self) -> String {
        let Selector { address, peer, ports, way, .. } = &self.selector;
        let other = peer.map_or("any host".to_owned(), |peer| peer.to_string());
        let ports = if ports.is_empty() { "all ports".to_owned() } else { format!("ports {}", ports.iter().join(",")) };
        match way {
            Way::Egress => format!("relay: {} from {address} to {other} on {ports}", self.effect),
            Way::Ingress => format!("relay: {} from {other} to {address} on {ports}", self.effect),
        }
    }
}

/// The time for which one rule holds one chunk.
#[derive(Debug)]
pub(super) struct Hold {
    rule: Arc<Rule>,
    pub(super) time_ns: i64,
}

impl Hold {
    pub(super) fn is_healed(&self) -> bool {
        self.rule.is_healed.load(Ordering::Acquire)
    }

    /// Returns a file that becomes readable when the fault ends.
    pub(super) fn healed(&self) -> BorrowedFd<'_> {
        self.rule.healed.as_fd()
    }

    /// Counts the release of the chunk, which was this late.
    pub(super) fn count_release(&self, late_ns: i64) {
        let held_ns = (self.time_ns + late_ns).unsigned_abs();
        let counters = &mut lock(&self.rule.state).counters;
        counters.held += 1;
        counters.hold_sum_ns += held_ns;
        counters.hold_max_ns = counters.hold_max_ns.max(held_ns);
    }
}

/// A fault in the relay. Dropping it heals it.
pub(super) struct RelayFault {
    own: Vec<Arc<Rule>>,
    all: Arc<Rules>,
}

impl RelayFault {
    pub(super) fn prepare(injection: &Injection, all: &Arc<Rules>) -> Result<Self> {
        let mut own = Vec::new();
        for (selector, number) in injection.subjects.packets().iter().zip(0..) {
            let state = RuleState {
                strength: injection.shape.strength(0.0),
                random: Xoshiro256PlusPlus::seed_from_u64(injection.seed.wrapping_add(number)),
                counters: Counters { bytes: Some(0), ..Counters::default() },
            };
            own.push(Arc::new(Rule {
                selector: selector.clone(),
                effect: injection.effect,
                state: state.into(),
                is_healed: false.into(),
                healed: EventFd::from_flags(EfdFlags::EFD_CLOEXEC)
                    .map_err(|errno| Error::run(format!("cannot create an eventfd: {errno}")))?,
            }));
        }
        Ok(Self { own, all: all.clone() })
    }

    /// Removes the rules, and releases what they hold.
    fn release(&self) {
        let mut in_force = lock(&self.all.in_force);
        for rule in &self.own {
            in_force.retain(|other| !Arc::ptr_eq(rule, other));
            rule.is_healed.store(true, Ordering::Release);
            // It fails only if its counter overflows.
            let _ = rule.healed.write(1);
        }
    }
}

impl Fault for RelayFault {
    fn inject(&mut self) -> Result<()> {
        lock(&self.all.in_force).extend(self.own.iter().cloned());
        Ok(())
    }

    fn commands(&self) -> String {
        self.own.iter().map(|rule| rule.describe()).join("\n")
    }

    fn set_strength(&mut self, strength: f64) -> Result<()> {
        for rule in &self.own {
            lock(&rule.state).strength = strength;
        }
        Ok(())
    }

    fn heal(&mut self) -> Result<(i64, Vec<Counters>)> {
        self.release();
        Ok((monotonic_ns(), self.own.iter().map(|rule| lock(&rule.state).counters).collect()))
    }
}

impl Drop for RelayFault {
    fn drop(&mut self) {
        self.release();
    }
}
