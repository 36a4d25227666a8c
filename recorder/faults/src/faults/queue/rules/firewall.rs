//! Closes a member's ports to all machines but the other members and the clients.

use std::net::Ipv4Addr;

use recorder_system::error::Result;
use serde::{Deserialize, Serialize};

use super::{Family, Filter};
use crate::faults::tools::StartedTool;

/// Who may connect to a member, besides its own machine.
#[derive(Debug, Serialize, Deserialize)]
pub struct Admitted {
    /// The member's address.
    pub address: Ipv4Addr,
    /// Its ports.
    pub ports: Vec<u16>,
    /// The addresses from which connections may come. The machine's other rules still apply to them.
    pub sources: Vec<Ipv4Addr>,
}

/// Packet filter rules that are removed when the value is dropped, or when the process is killed.
#[derive(Debug)]
pub struct Firewall {
    _removal: StartedTool,
}

impl Firewall {
    /// Adds the rules. No fault may be in force.
    ///
    /// # Errors
    /// When neither iptables nor nft works.
    pub fn new(admitted: &Admitted) -> Result<Self> {
        let filter = Filter::apply_with_first(Family::Ipv4, |syntax| (syntax.admit)(admitted))?;
        let (removal, _) = (filter.syntax.clear)(&filter.show.output(filter.syntax.show)?, Family::Ipv4);
        Ok(Self { _removal: filter.change.run_at_end(&removal)? })
    }
}
