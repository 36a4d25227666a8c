//! Injects faults on packets with the user-space queue shaper, which also works on kernels without netem.
//!
//! Packet filter rules ([`rules`]) put packets into queues ([`nfqueue`]). A shaper for each queue ([`shaper`]) holds or
//! drops them according to the kind of fault ([`link`]).

mod link;
mod nfqueue;
pub mod rules;
mod shaper;
pub mod standing;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use recorder_system::clock::monotonic_ns;
use recorder_system::container::kernel_command;
use recorder_system::error::{Error, Result};
use run_folder::spec::{Effect, Shape};

use self::rules::{Chains, Filter};
use self::shaper::Shaper;
use super::protocol::{Counters, Hook, Injection, Selector, Subjects, Way};
use super::tools::StartedTool;

/// Injection number for [`try_here`], so that its chains and queues differ from all others.
const TRIAL: u32 = 4000;

/// Tries the shaper in the calling thread's network namespace, without affecting any packet.
pub fn try_here() -> Result<()> {
    QueueFault::prepare(&trial(Hook::Forward)).and_then(|mut fault| fault.drain().and_then(|_| fault.remove())).map_err(
        |error| {
            Error::environment(error)
                .context("cannot intercept packets for network faults, because NFQUEUE is not available")
        },
    )
}

/// Tries the rules for IPv6 on the loopback, without affecting any packet.
pub fn try_ipv6_here() -> Result<()> {
    let chains = Chains::new(TRIAL, trial(Hook::Loopback).subjects.packets()).for_ipv6();
    chains.map_or(Ok(()), |chains| Rules::create(chains)?.remove()).map_err(|error| {
        Error::environment(error)
            .context("the members have IPv6 addresses, but this machine cannot intercept IPv6 packets")
            .hint(format!("run {}, or use --fault pause", kernel_command("sudo modprobe ip6table_mangle")))
    })
}

fn trial(hook: Hook) -> Injection {
    let address = std::net::Ipv4Addr::LOCALHOST;
    let selector = Selector { member: 0, address, peer: None, ports: vec![1], way: Way::Egress, hook, queued: true };
    Injection {
        id: TRIAL,
        number: 0,
        mechanism: super::Mechanism::Queue,
        effect: Effect::delay(1000),
        loss: None,
        shape: Shape::Step,
        subjects: Subjects::Packets(vec![selector]),
        at_ns: 0,
        until_ns: None,
        seed: 0,
    }
}

/// The rules of a fault for one version of IP. Dropping the value removes them.
#[derive(Debug)]
struct Rules {
    filter: Filter,
    chains: Chains,
    /// A program for the next change of the rules.
    started: Option<StartedTool>,
    /// Whether the chains exist.
    has_chains: bool,
    /// Whether packets may be entering the chains.
    is_hooked: bool,
}

impl Rules {
    /// Creates the chains, which no packet enters yet.
    fn create(chains: Chains) -> Result<Self> {
        Ok(Self { filter: Filter::prepare(&chains)?, chains, started: None, has_chains: true, is_hooked: false })
    }

    /// Starts the program for the next change ahead of time, which saves a millisecond then.
    fn start_program(&mut self) -> Result<()> {
        self.started = Some(self.take_program()?);
        Ok(())
    }

    fn take_program(&mut self) -> Result<StartedTool> {
        self.started.take().map_or_else(|| self.filter.start(), Ok)
    }

    /// Makes packets enter the chains. Returns the exact rules in force.
    fn hook(&mut self) -> Result<String> {
        let started = self.take_program()?;
        // Set before the attempt, because rules may be in force after an error and must then be removed.
        self.is_hooked = true;
        self.filter.hook(started, &self.chains)
    }

    /// Makes packets no longer enter the chains.
    fn unhook(&mut self) -> Result<()> {
        if self.is_hooked {
            let started = self.take_program()?;
            self.filter.unhook(started, &self.chains)?;
            self.is_hooked = false;
        }
        Ok(())
    }

    /// Adds what each chain has matched to the counters of its selector.
    fn add_matched(&self, counters: &mut [Counters]) -> Result<()> {
        for (counters, (matched, bytes)) in counters.iter_mut().zip(self.filter.matched(&self.chains)?) {
            counters.matched += matched;
            *counters.bytes.get_or_insert(0) += bytes;
            counters.ip_header_bytes += matched * self.chains.ip_header_bytes();
        }
        Ok(())
    }

    /// Removes the unhooked chains.
    fn remove(&mut self) -> Result<()> {
        // The waiting program ends before the chains are removed.
        self.started = None;
        if self.has_chains {
            self.filter.remove(&self.chains)?;
            self.has_chains = false;
        }
        Ok(())
    }
}

impl Drop for Rules {
    fn drop(&mut self) {
        // Nothing more can be done about errors: a rule without a listener lets packets pass, and the next recorder
        // removes it.
        let _ = self.unhook();
        let _ = self.remove();
    }
}

/// A fault on packets. Its queues are bound from the preparation on; rules lead packets into them while it is in force.
/// Dropping it removes everything.
#[derive(Debug)]
pub(super) struct QueueFault {
    rules: Vec<Rules>,
    shapers: Vec<Shaper>,
    /// The bits of the current strength, a floating-point number, shared by all shapers.
    strength: Arc<AtomicU64>,
    commands: Vec<String>,
}

impl QueueFault {
    /// Prepares a fault in the calling thread's network namespace.
    ///
    /// # Errors
    /// What the kernel or the packet filter's program refuse; nothing is left then.
    pub(super) fn prepare(injection: &Injection) -> Result<Self> {
        let chains = Chains::new(injection.id, injection.subjects.packets());
        let mut fault = Self {
            rules: vec![Rules::create(chains.clone())?],
            shapers: Vec::new(),
            strength: Arc::new(injection.shape.strength(0.0).to_bits().into()),
            commands: Vec::new(),
        };
        match chains.for_ipv6().map(Rules::create) {
            Some(Ok(rules)) => fault.rules.push(rules),
            // Machines without IPv6 need no such rules. For members with IPv6 addresses, `try_ipv6_here` has passed.
            Some(Err(error)) => fault.commands.push(format!("# no rules for IPv6: {}", error.one_line())),
            None => {}
        }
        // Queues are bound before the rules are hooked, so that no packet is lost at the start.
        for number in 0..chains.len() {
            let queue = chains.queue(number);
            let seed = injection.seed.wrapping_add(number as u64);
            let shaper = Shaper::start(queue, injection.effect, injection.loss, fault.strength.clone(), seed);
            fault
                .shapers
                .push(shaper.map_err(|error| Error::run(format!("cannot open netfilter queue {queue}: {error}")))?);
        }
        fault.rules.iter_mut().try_for_each(Rules::start_program)?;
        Ok(fault)
    }

    /// Empties the queues, unbinds them, and returns their counters.
    fn drain(&mut self) -> Result<Vec<Counters>> {
        // All are drained, even after an error: a shaper that goes on would hold packets forever.
        let drained: Vec<_> = std::mem::take(&mut self.shapers).into_iter().map(Shaper::drain).collect();
        drained.into_iter().collect::<std::io::Result<_>>().map_err(shaper_failed)
    }

    /// Removes the unhooked chains.
    fn remove(&mut self) -> Result<()> {
        self.rules.iter_mut().try_for_each(Rules::remove)
    }
}

impl super::Fault for QueueFault {
    fn inject(&mut self) -> Result<()> {
        for rules in &mut self.rules {
            self.commands.push(rules.hook()?);
        }
        // Healing tries again, and reports the error.
        let _ = self.rules.iter_mut().try_for_each(Rules::start_program);
        Ok(())
    }

    fn commands(&self) -> String {
        self.commands.join("\n")
    }

    fn set_strength(&mut self, strength: f64) -> Result<()> {
        self.strength.store(strength.to_bits(), Ordering::Relaxed);
        Ok(())
    }

    /// Releases the held packets, unhooks the rules, empties the queues, and reads the counters. In this order no
    /// packet is lost, and packets sent after the fault do not overtake held ones, except for those that are in the
    /// queue in the microseconds in which the rules are removed.
    fn heal(&mut self) -> Result<(i64, Vec<Counters>)> {
        // Before the packets are released, because starting a program takes a millisecond.
        self.rules.iter_mut().try_for_each(Rules::start_program)?;
        self.shapers.iter().try_for_each(Shaper::pass).map_err(shaper_failed)?;
        self.rules.iter_mut().try_for_each(Rules::unhook)?;
        let done_ns = monotonic_ns();
        let mut counters = self.drain()?;
        // No packet enters the chains any more, so their counters are final.
        self.rules.iter().try_for_each(|rules| rules.add_matched(&mut counters))?;
        self.remove()?;
        Ok((done_ns, counters))
    }
}

impl Drop for QueueFault {
    fn drop(&mut self) {
        // The rules go first, so that no packet enters a drained queue.
        self.rules.clear();
        let _ = self.drain();
    }
}

fn shaper_failed(error: std::io::Error) -> Error {
    Error::run(format!("cannot delay or drop packets with NFQUEUE: {error}"))
}
