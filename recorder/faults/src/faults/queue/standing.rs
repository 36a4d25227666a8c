//! Standing delays of the sandbox's network.
//!
//! They hold packets where those arrive. Faults hold them before, in the router or on a link, so that both add up.

use std::net::Ipv4Addr;
use std::sync::Arc;

use recorder_system::error::{Error, Result};
use run_folder::spec::Effect;

use super::rules::{Chains, Filter};
use super::shaper::Shaper;
use crate::faults::protocol::{Hook, Selector, Way};

/// The delays of the packets that arrive at one host. Their rules disappear with its network namespace.
#[derive(Debug)]
pub struct StandingDelays {
    shapers: Vec<Shaper>,
}

impl StandingDelays {
    /// Delays the packets from these senders in the calling thread's network namespace.
    pub fn start(senders: &[(Ipv4Addr, Effect)], seed: u64) -> Result<Self> {
        let selectors: Vec<_> = senders.iter().map(|(address, _)| selector(*address)).collect();
        let chains = Chains::standing(&selectors);
        let filter = Filter::prepare(&chains)?;
        let mut delays = Self { shapers: Vec::new() };
        for (number, (_, effect)) in senders.iter().enumerate() {
            let queue = chains.queue(number);
            let strength = Arc::new(1.0_f64.to_bits().into());
            let shaper = Shaper::start(queue, *effect, None, strength, seed.wrapping_add(number as u64))
                .map_err(|error| Error::run(format!("cannot open netfilter queue {queue}: {error}")))?;
            delays.shapers.push(shaper);
        }
        filter.hook(filter.start()?, &chains)?;
        Ok(delays)
    }
}

fn selector(address: Ipv4Addr) -> Selector {
    Selector {
        member: 0,
        address,
        peer: None,
        ports: Vec::new(),
        way: Way::Egress,
        hook: Hook::Prerouting,
        queued: true,
    }
}

impl Drop for StandingDelays {
    fn drop(&mut self) {
        for shaper in self.shapers.drain(..) {
            // The cluster has ended, so an error has no consequence.
            let _ = shaper.drain();
        }
    }
}
