//! Manages the packet filter rules that put a member's packets into a queue.
//!
//! Each selector has its own chain. Injecting hooks the chains in and healing unhooks them, each in a single
//! transaction. The chains stay until their counters are read, so that no packet is missed between the last count and
//! the unhooking. Kernels differ in what they support: [`iptables`] or [`nft`]. Both keep the rules of IPv4 and IPv6
//! apart, so there is a set of [`Chains`] for each [`Family`].

pub mod firewall;
mod iptables;
mod nft;

use recorder_system::error::{Error, Result, all_done};

use self::firewall::Admitted;
use crate::faults::protocol::{Hook, IPV4_HEADER_BYTES, IPV6_HEADER_BYTES, Selector};
use crate::faults::tools::{StartedTool, Tool};

/// A version of IP.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Family {
    Ipv4,
    Ipv6,
}

/// Writes and reads rules in the syntax of one family of programs.
#[derive(Debug)]
struct Syntax {
    /// Arguments that make the program change rules by its standard input.
    change: &'static [&'static str],
    /// Arguments that make the program show all rules with their counters.
    show: &'static [&'static str],
    /// Returns the lines that create the chains with their rules.
    create: fn(&Chains) -> String,
    /// Returns the lines that keep all other sources from a member's ports.
    admit: fn(&Admitted) -> String,
    /// Returns the lines that hook the chains in.
    hook: fn(&Chains) -> String,
    /// Returns the lines that unhook the chains.
    unhook: fn(&Chains) -> String,
    /// Returns the lines that remove the chains.
    remove: fn(&Chains) -> String,
    /// Returns the rules in force as a user would type them, one command a line.
    commands: fn(&Chains) -> String,
    /// Returns the packets and bytes that a chain has matched, from the rules shown.
    matched: fn(&str, &Chains, usize) -> Option<(u64, u64)>,
    /// Returns the recorder's rules among those shown.
    left_behind: fn(&str, Family) -> Vec<String>,
    /// Returns the lines that remove the recorder's rules among those shown, and what is removed.
    clear: fn(&str, Family) -> (String, Vec<String>),
}

/// The programs that change and show rules of one syntax and family. `iptables-legacy` changes a rule in 1 ms, the
/// others take up to 28 ms.
#[derive(Debug)]
pub(crate) struct Filter {
    syntax: &'static Syntax,
    family: Family,
    change: Tool,
    show: Tool,
}

impl Filter {
    /// Returns the installed programs, the best ones first.
    ///
    /// # Errors
    /// An environment error that says what to install when there are none.
    pub(crate) fn find() -> Result<Vec<Self>> {
        let programs = [
            (&iptables::SYNTAX, Family::Ipv4, "iptables-legacy-restore", "iptables-legacy-save"),
            (&iptables::SYNTAX, Family::Ipv4, "iptables-restore", "iptables-save"),
            (&nft::SYNTAX, Family::Ipv4, "nft", "nft"),
            (&iptables::SYNTAX, Family::Ipv6, "ip6tables-legacy-restore", "ip6tables-legacy-save"),
            (&iptables::SYNTAX, Family::Ipv6, "ip6tables-restore", "ip6tables-save"),
            (&nft::SYNTAX, Family::Ipv6, "nft", "nft"),
        ];
        let found = programs.into_iter().filter_map(|(syntax, family, change, show)| {
            Some(Self { syntax, family, change: Tool::find(change, syntax.change)?, show: Tool::find(show, &[])? })
        });
        match found.collect::<Vec<_>>() {
            none if none.is_empty() => Err(Error::environment(
                "intercepting packets for network faults needs iptables or nft, but neither is on PATH",
            )
            .hint("install one, for example with `sudo apt install iptables`")),
            found => Ok(found),
        }
    }

    /// Creates the chains, which no packet enters yet, with the first programs that work with this kernel.
    ///
    /// # Errors
    /// A run error with what each of them says.
    pub(super) fn prepare(chains: &Chains) -> Result<Self> {
        Self::apply_with_first(chains.family, |syntax| (syntax.create)(chains))
    }

    fn apply_with_first(family: Family, lines: impl Fn(&Syntax) -> String) -> Result<Self> {
        let mut refused = Vec::new();
        for filter in Self::find()?.into_iter().filter(|filter| filter.family == family) {
            match filter.change.run(&lines(filter.syntax)) {
                Ok(()) => return Ok(filter),
                Err(error) => refused.push(error),
            }
        }
        if refused.is_empty() {
            let program = iptables::program(family);
            return Err(Error::environment(format!("neither {program} nor nft is on PATH"))
                .hint("install one, for example with `sudo apt install iptables`"));
        }
        Err(Error::run(Error::join(refused)))
    }

    /// Starts the program for a change that follows later.
    pub(super) fn start(&self) -> Result<StartedTool> {
        self.change.start()
    }

    /// Makes packets enter the chains. Returns the exact rules in force.
    pub(super) fn hook(&self, started: StartedTool, chains: &Chains) -> Result<String> {
        started.run(&(self.syntax.hook)(chains))?;
        Ok((self.syntax.commands)(chains))
    }

    /// Makes packets no longer enter the chains.
    pub(super) fn unhook(&self, started: StartedTool, chains: &Chains) -> Result<()> {
        started.run(&(self.syntax.unhook)(chains))
    }

    /// Returns the number of packets and bytes that each selector's chain has matched.
    pub(super) fn matched(&self, chains: &Chains) -> Result<Vec<(u64, u64)>> {
        let shown = self.show.output(self.syntax.show)?;
        let missing = || Error::run(format!("cannot find the packet counters in the firewall rules: {shown:?}"));
        (0..chains.len()).map(|number| (self.syntax.matched)(&shown, chains, number).ok_or_else(missing)).collect()
    }

    /// Removes the chains.
    pub(super) fn remove(&self, chains: &Chains) -> Result<()> {
        self.change.run(&(self.syntax.remove)(chains))
    }

    /// Returns the recorder's rules in the calling thread's network namespace, of every syntax, one a line.
    ///
    /// # Errors
    /// A run error when they can be read by no program.
    pub(crate) fn left_behind() -> Result<Vec<String>> {
        Self::each_readable(&Self::find()?, |filter, shown| Ok((filter.syntax.left_behind)(shown, filter.family)))
    }

    /// Removes the recorder's rules and chains, of every syntax. Returns what was removed, one a line.
    ///
    /// # Errors
    /// A run error when no program can read them, or when the rules of one syntax cannot be removed; the others are
    /// removed all the same.
    pub(crate) fn clear_left_behind() -> Result<Vec<String>> {
        Self::each_readable(&Self::find()?, |filter, shown| {
            let (lines, cleared) = (filter.syntax.clear)(shown, filter.family);
            if !lines.is_empty() {
                filter.change.run(&lines)?;
            }
            Ok(cleared)
        })
    }

    /// Calls `act` with the rules of each syntax. Programs whose rules cannot be read are skipped, as in
    /// [`Self::prepare`].
    ///
    /// # Errors
    /// A run error with all messages when no rules can be read; otherwise the errors of `act`, after it was called
    /// for all.
    fn each_readable(filters: &[Self], act: impl Fn(&Self, &str) -> Result<Vec<String>>) -> Result<Vec<String>> {
        let (mut acted, mut unreadable) = (Vec::new(), Vec::new());
        for filter in filters {
            match filter.show.output(filter.syntax.show) {
                Ok(shown) => acted.push(act(filter, &shown)),
                Err(error) => unreadable.push(error),
            }
        }
        if acted.is_empty() {
            return Err(Error::run(Error::join(unreadable)));
        }
        all_done(acted)
    }
}

/// Prefix of the chains' names.
const CHAIN_PREFIX: &str = "LAGGARD";
/// The same for standing delays, which are not faults and must not be cleared as leftovers.
const STANDING_PREFIX: &str = "STANDING";
/// The first queue in the network namespace that this machine's programs share.
const FIRST_ON_HOST: u32 = 20_000;
/// Maximum number of queues of an injection.
const QUEUES_PER_INJECTION: u32 = 64;

/// The chains of one injection, one for each selector, with names and queues that no other injection has. The chains of
/// both families share the queues, so that a rate limits their sum.
#[derive(Debug, Clone)]
pub(super) struct Chains {
    injection: u32,
    prefix: &'static str,
    family: Family,
    selectors: Vec<Selector>,
}

impl Chains {
    /// Chains for the IPv4 packets of these selectors.
    pub(super) fn new(injection: u32, selectors: &[Selector]) -> Self {
        Self { injection, prefix: CHAIN_PREFIX, family: Family::Ipv4, selectors: selectors.to_vec() }
    }

    /// Chains for standing delays, in a namespace in which no fault has queues.
    pub(super) fn standing(selectors: &[Selector]) -> Self {
        Self { prefix: STANDING_PREFIX, ..Self::new(0, selectors) }
    }

    /// Returns the same chains for IPv6; `None` if they select packets by IPv4 addresses and not by ports alone.
    pub(super) fn for_ipv6(&self) -> Option<Self> {
        self.is_on_loopback().then(|| Self { family: Family::Ipv6, ..self.clone() })
    }

    /// Returns the length of the IP header of their packets.
    pub(super) fn ip_header_bytes(&self) -> u64 {
        match self.family {
            Family::Ipv4 => IPV4_HEADER_BYTES,
            Family::Ipv6 => IPV6_HEADER_BYTES,
        }
    }

    fn is_on_loopback(&self) -> bool {
        self.selectors.first().is_some_and(|selector| selector.hook == Hook::Loopback)
    }

    /// Number of chains.
    pub(super) fn len(&self) -> usize {
        self.selectors.len()
    }

    /// Returns the number of a chain's queue.
    pub(super) fn queue(&self, number: usize) -> u16 {
        // Other programs of the machine use the first queues.
        let first = if self.is_on_loopback() { FIRST_ON_HOST } else { 0 };
        ((first + self.injection * QUEUES_PER_INJECTION + number as u32) % u32::from(u16::MAX)) as u16
    }

    fn name(&self, number: usize) -> String {
        format!("{}{}-{number}", self.prefix, self.injection)
    }

    /// Returns a line for each chain.
    fn lines(&self, line: impl Fn(usize) -> String) -> String {
        (0..self.len()).map(|number| line(number) + "\n").collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_that_does_not_work_is_passed_over() {
        let filter = |show: &str| {
            let tool = |name: &str| Tool::find(name, &[]).unwrap();
            Filter { syntax: &iptables::SYNTAX, family: Family::Ipv4, change: tool("false"), show: tool(show) }
        };
        let read = |filters: &[Filter]| Filter::each_readable(filters, |_, shown| Ok(vec![shown.trim().to_owned()]));
        assert_eq!(read(&[filter("false"), filter("echo")]).unwrap(), ["-c -t mangle"]);
        assert_eq!(read(&[filter("echo"), filter("false")]).unwrap(), ["-c -t mangle"]);
        let message = read(&[filter("false"), filter("false")]).unwrap_err().to_string();
        assert_eq!(message.matches("/false: ").count(), 2, "{message}");

        let acted = Filter::each_readable(&[filter("echo"), filter("true")], |_, shown| match shown {
            "" => Ok(vec!["chain".to_owned()]),
            _ => Err(Error::run("echo refuses")),
        });
        let message = acted.unwrap_err().to_string();
        assert!(message.starts_with("echo refuses") && message.contains("chain"), "{message}");
    }
}
