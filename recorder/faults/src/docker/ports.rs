//! Chooses host ports for the members' client ports, which are published on the host's loopback.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, TcpListener};

use recorder_system::error::{Error, Result};

use super::Engine;

/// The host ports for the members' client ports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PublishPorts {
    /// Ports chosen by the engine.
    Free,
    /// The free ports from this one on.
    From(u16),
}

impl Engine {
    /// Returns a host port that is free and was not chosen before; 0 lets the engine choose.
    pub(super) async fn choose_port(&self, publish: PublishPorts, chosen: &[u16]) -> Result<u16> {
        let PublishPorts::From(first) = publish else { return Ok(0) };
        // A port can be published by firewall rules alone, without a program that listens on it.
        let containers = self.containers_with(&[]).await?.into_iter();
        let ports = containers.flat_map(|container| container.ports.unwrap_or_default());
        let published: BTreeSet<_> = ports.filter_map(|port| port.public_port).collect();
        let is_free = |port: &u16| {
            !chosen.contains(port)
                && !published.contains(port)
                && TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_ok()
        };
        (first..=u16::MAX).find(is_free).ok_or_else(|| {
            Error::usage(format!("cannot publish the members' ports: no local port from {first} upward is free"))
        })
    }
}

/// Whether a container could not be started because another program has taken its port since it was chosen.
pub(super) fn is_port_taken(message: &str) -> bool {
    let reasons = ["port is already allocated", "address already in use", "ports are not available"];
    reasons.iter().any(|reason| message.contains(reason))
}
