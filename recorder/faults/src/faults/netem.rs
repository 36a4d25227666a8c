//! Injects faults on packets with the kernel's netem, on the links of the target's network namespace.
//!
//! Sent packets pass a `prio` qdisc on the link. Its default band sends them at once; while a fault is in force,
//! filters put the affected packets into another band, which has a netem qdisc. Received packets, including those from
//! the host, are redirected to an `ifb` link with a netem qdisc of its own.
//!
//! Filters can be added and removed without losing packets, and netem's counters are those of the window, because no
//! other packet enters it. Replacing a root qdisc does lose packets, so the `prio` qdisc ([`Tree`]) is in place
//! from before the warm-up to the end of the run, in runs with a netem fault only. Packets that netem still holds when
//! the fault ends leave at their scheduled time.

mod arguments;
mod links;
mod tcp;

use std::time::{Duration, Instant};

use itertools::Itertools;
use recorder_system::clock::monotonic_ns;
use recorder_system::error::{Error, Result};
use run_folder::spec::Effect;

pub use self::links::{FAULTS_MAX, Tree, check_programs, clear, is_only_prepared, show, try_here};
use self::links::{INGRESS, Qdisc, ROOT, link_of, qdiscs, tool};
use super::LINK_HEADER_BYTES;
use super::protocol::{Counters, IPV4_HEADER_BYTES, Injection, Selector, Way};
use super::tools::{StartedTool, Tool};

/// The netem qdisc of fault 0; those of the other faults follow.
const LEAF: u16 = 0x1a67;
/// Prefix of the links that received packets are redirected to; the fault's number follows.
const IFB: &str = "laggard-in";
/// Packets that netem may hold. Its default of 1000 holds only one second of 1000 packets a second and silently drops
/// the rest.
const PACKETS_MAX: u32 = 1_000_000;
/// Time that held packets may take to leave after the fault.
const DRAIN_MAX: Duration = Duration::from_secs(10);
const DRAIN_POLL: Duration = Duration::from_millis(5);

/// Where a fault acts on one direction of a link, with names that no other fault of the run uses there.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Place {
    link: String,
    /// Number of the link among the fault's links.
    at: usize,
    /// Number of the fault.
    number: u16,
    way: Way,
}

impl Place {
    fn ifb(&self) -> String {
        match self.at {
            0 => format!("{IFB}{}", self.number),
            at => format!("{IFB}{}-{at}", self.number),
        }
    }

    fn handle(&self) -> String {
        format!("{:x}:", LEAF + self.number)
    }

    /// Returns where the netem qdisc is attached, as `tc` takes it.
    fn qdisc(&self) -> String {
        match self.way {
            Way::Egress => format!("dev {} parent {ROOT}{:x} handle {}", self.link, self.number + 1, self.handle()),
            Way::Ingress => format!("dev {} root handle {}", self.ifb(), self.handle()),
        }
    }

    /// Returns where the filters are attached, and their priority, by which they are deleted together.
    fn filters(&self) -> String {
        let parent = if self.way == Way::Egress { ROOT } else { INGRESS };
        format!("dev {} parent {parent} protocol ip prio {}", self.link, self.number + 1)
    }

    /// Returns the commands that put a selector's packets into the netem qdisc.
    fn add_filters(&self, selector: &Selector) -> Vec<String> {
        let (other_end, action) = match self.way {
            Way::Egress => ("dst", format!("flowid {ROOT}{:x}", self.number + 1)),
            Way::Ingress => ("src", format!("action mirred egress redirect dev {}", self.ifb())),
        };
        let peer = selector.peer.map(|peer| format!("match ip {other_end} {peer}/32"));
        // The port may be at either end of the connection.
        let of_port = |port: &u16| {
            ["dport", "sport"].map(|end| Some(format!("match ip protocol 6 0xff match ip {end} {port} 0xffff")))
        };
        let ports: Vec<_> = match selector.ports.is_empty() {
            true => vec![None],
            false => selector.ports.iter().flat_map(of_port).collect(),
        };
        let filter = |port: Option<String>| {
            let matches: Vec<_> = peer.iter().cloned().chain(port).collect();
            let matches = if matches.is_empty() { "match u32 0 0".to_owned() } else { matches.join(" ") };
            format!("filter add {} u32 {matches} {action}", self.filters())
        };
        ports.into_iter().map(filter).collect()
    }
}

/// A fault on packets. Its netem qdiscs exist from the preparation on; packets enter them while it is in force.
/// Dropping it removes everything.
#[derive(Debug)]
pub(super) struct NetemFault {
    tc: Tool,
    /// Programs for the next changes.
    started: Vec<StartedTool>,
    effect: Effect,
    loss: Option<Effect>,
    places: Vec<Place>,
    /// The affected packets, each with the index of its place.
    selectors: Vec<(Selector, usize)>,
    commands: Vec<String>,
    has_qdiscs: bool,
    has_filters: bool,
    /// When the filters were added; no packet entered the netem qdiscs before.
    began_ns: i64,
    /// Count of the kernel's TCP counters for each place at that time.
    tcp_before: Vec<Option<u64>>,
    backlog_max: u64,
}

impl NetemFault {
    /// Prepares a fault on the links that have the selectors' addresses, each of which must have a [`Tree`].
    pub(super) fn prepare(injection: &Injection) -> Result<Self> {
        let (mut links, mut places, mut selectors) = (Vec::new(), Vec::new(), Vec::new());
        for selector in injection.subjects.packets() {
            let link = link_of(selector.address)?;
            let at = index_in(&mut links, link.clone());
            let place = Place { link, at, number: injection.number, way: selector.way };
            selectors.push((selector.clone(), index_in(&mut places, place)));
        }
        // Created first, so that dropping it undoes what was done before an error.
        let mut fault = Self {
            tc: tool("tc")?,
            started: Vec::new(),
            effect: injection.effect,
            loss: injection.loss,
            places,
            selectors,
            commands: Vec::new(),
            has_qdiscs: true,
            has_filters: false,
            began_ns: 0,
            tcp_before: Vec::new(),
            backlog_max: 0,
        };
        for place in fault.places.iter().filter(|place| place.way == Way::Ingress) {
            let added = [format!("link add {} type ifb", place.ifb()), format!("link set {} up", place.ifb())];
            tool("ip")?.run(&added.join("\n"))?;
            fault.commands.extend(added.map(|line| format!("ip {line}")));
        }
        let qdisc = qdisc(injection.effect, injection.loss, injection.shape.strength(0.0));
        let added: Vec<_> = fault.places.iter().map(|place| format!("qdisc add {} {qdisc}", place.qdisc())).collect();
        fault.tc.run(&added.join("\n"))?;
        fault.commands.extend(added.iter().map(|line| format!("tc {line}")));
        fault.started = vec![fault.tc.start()?, fault.tc.start()?];
        Ok(fault)
    }

    /// Makes these changes at once.
    fn change(&mut self, lines: &[String]) -> Result<()> {
        self.started.pop().map_or_else(|| self.tc.start(), Ok)?.run(&lines.join("\n"))
    }

    fn remove_filters(&mut self) -> Result<()> {
        let removed: Vec<_> = self.places.iter().map(|place| format!("filter del {}", place.filters())).collect();
        self.change(&removed)?;
        self.has_filters = false;
        Ok(())
    }

    fn remove_qdiscs(&mut self) -> Result<()> {
        self.has_qdiscs = false;
        let remove = |place: &Place| match place.way {
            Way::Ingress => tool("ip")?.run(&format!("link del {}", place.ifb())),
            Way::Egress => self.tc.run(&format!("qdisc del {}", place.qdisc())),
        };
        // Collected first, so that an error does not skip the others.
        let removed: Vec<_> = self.places.iter().map(remove).collect();
        removed.into_iter().collect()
    }

    /// Reads the netem qdisc of each place.
    fn qdiscs(&self) -> Result<Vec<Qdisc>> {
        let of_place = |place: &Place| {
            let device = if place.way == Way::Egress { place.link.clone() } else { place.ifb() };
            let found = qdiscs(&self.tc, &device)?.into_iter().find(|qdisc| qdisc.handle == place.handle());
            found.ok_or_else(|| Error::run(format!("the netem qdisc on {} disappeared during the fault", place.link)))
        };
        self.places.iter().map(of_place).collect()
    }

    fn tcp_counts(&self) -> Vec<Option<u64>> {
        self.places.iter().map(|place| tcp::count(tcp::counters(self.effect, place.way))).collect()
    }

    fn counters(&self, qdisc: &Qdisc) -> Counters {
        let all = qdisc.packets + qdisc.drops;
        let (dropped, overflowed) = match self.loss.unwrap_or(self.effect) {
            // netem has one counter for lost packets and for those that found its queue full. If it held very many
            // packets, the two cannot be told apart.
            Effect::Loss { .. } | Effect::Gemodel { .. } | Effect::Partition => {
                (qdisc.drops, (self.backlog_max < u64::from(PACKETS_MAX) / 2).then_some(0))
            }
            _ => (0, Some(qdisc.drops)),
        };
        Counters {
            matched: all,
            // Assumes that dropped packets are as long on average as those that passed.
            bytes: (qdisc.packets > 0).then(|| (qdisc.bytes as f64 * all as f64 / qdisc.packets as f64) as u64),
            ip_header_bytes: all * (IPV4_HEADER_BYTES + u64::from(LINK_HEADER_BYTES)),
            // The packets of a null fault are counted without entering netem.
            received: if self.effect == Effect::Null { 0 } else { all },
            dropped,
            overflowed,
            backlog_max: Some(self.backlog_max),
            ..Counters::default()
        }
    }
}

impl super::Fault for NetemFault {
    /// Adds the filters that put packets into the netem qdiscs.
    fn inject(&mut self) -> Result<()> {
        let filters: Vec<_> =
            self.selectors.iter().flat_map(|(selector, place)| self.places[*place].add_filters(selector)).collect();
        self.commands.extend(filters.iter().map(|line| format!("tc {line}")));
        self.tcp_before = self.tcp_counts();
        self.began_ns = monotonic_ns();
        // Set before, because a batch may fail half way.
        self.has_filters = true;
        self.change(&filters)
    }

    fn commands(&self) -> String {
        self.commands.join("\n")
    }

    /// Reads how many packets wait.
    fn look(&mut self) {
        self.backlog_max = self.backlog_max.max(self.qdiscs().map_or(0, |qdiscs| waiting(&qdiscs)));
    }

    /// Changes the netem qdiscs. Packets that they already hold keep their scheduled times.
    fn set_strength(&mut self, strength: f64) -> Result<()> {
        let qdisc = qdisc(self.effect, self.loss, strength);
        let changed: Vec<_> =
            self.places.iter().map(|place| format!("qdisc change {} {qdisc}", place.qdisc())).collect();
        self.change(&changed)?;
        self.started.extend(self.tc.start());
        Ok(())
    }

    /// Removes the filters, waits until the netem qdiscs are empty, and reads their counters. The time returned is when
    /// the filters were removed; `drained_ns` is when the last held packet had left. Operations between the two belong
    /// neither to the fault nor to the time after it.
    fn heal(&mut self) -> Result<(i64, Vec<Counters>)> {
        self.remove_filters()?;
        let done_ns = monotonic_ns();
        let at_end = self.qdiscs()?;
        let passing_s = (monotonic_ns() - self.began_ns) as f64 / 1e9;
        self.backlog_max = self.backlog_max.max(waiting(&at_end));
        let deadline = Instant::now() + DRAIN_MAX;
        let mut drained = at_end.clone();
        while waiting(&drained) > 0 && Instant::now() < deadline {
            std::thread::sleep(DRAIN_POLL);
            drained = self.qdiscs()?;
        }
        let (drained_ns, tcp_after) = (monotonic_ns(), self.tcp_counts());
        let counters = self.selectors.iter().map(|(_, place)| Counters {
            // Without packets that left after the window.
            bytes_passed: Some(at_end[*place].bytes),
            bit_per_s: Some((at_end[*place].bytes as f64 * 8.0 / passing_s) as u64),
            drained_ns: Some(drained_ns),
            noticed_by_tcp: tcp_after[*place]
                .zip(self.tcp_before[*place])
                .map(|(after, before)| after.saturating_sub(before)),
            ..self.counters(&drained[*place])
        });
        let counters = counters.collect();
        self.remove_qdiscs()?;
        match waiting(&drained) {
            0 => Ok((done_ns, counters)),
            left => Err(Error::run(format!(
                "{left} packets were still queued {} s after the fault and were dropped",
                DRAIN_MAX.as_secs()
            ))
            .hint("use a milder fault")),
        }
    }
}

impl Drop for NetemFault {
    fn drop(&mut self) {
        // Nothing more can be done about errors; removing the tree removes filters and qdiscs too.
        if self.has_filters {
            // One by one, because a batch ends at its first error.
            for place in &self.places {
                let _ = self.tc.run(&format!("filter del {}", place.filters()));
            }
        }
        if self.has_qdiscs {
            let _ = self.remove_qdiscs();
        }
    }
}

/// Returns the index of a value in a list, to which it is added if it is missing.
fn index_in<T: PartialEq>(list: &mut Vec<T>, value: T) -> usize {
    list.iter().position(|known| *known == value).unwrap_or_else(|| {
        list.push(value);
        list.len() - 1
    })
}

fn waiting(qdiscs: &[Qdisc]) -> u64 {
    qdiscs.iter().map(|qdisc| qdisc.qlen).sum()
}

/// Returns the arguments of the qdisc for an effect at this strength, as `tc` takes them.
fn qdisc(effect: Effect, loss: Option<Effect>, strength: f64) -> String {
    if effect == Effect::Null {
        return format!("pfifo limit {PACKETS_MAX}");
    }
    let arguments =
        [effect].into_iter().chain(loss).map(|effect| arguments::netem_arguments(effect, strength)).join(" ");
    format!("netem limit {PACKETS_MAX} {arguments}").trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;
    use crate::faults::protocol::Hook;

    #[test]
    fn commands_say_exactly_what_is_hit() {
        let (address, way) = (Ipv4Addr::new(10, 77, 1, 2), Way::Egress);
        let all = Selector { member: 1, address, peer: None, ports: vec![], way, hook: Hook::Link, queued: true };
        let peers = Selector { ports: vec![2380], peer: Some(Ipv4Addr::new(10, 77, 2, 2)), ..all.clone() };
        let sent = Place { link: "eth0".into(), at: 0, number: 0, way };
        assert_eq!(
            sent.add_filters(&all),
            ["filter add dev eth0 parent 1a66: protocol ip prio 1 u32 match u32 0 0 flowid 1a66:1"]
        );
        let received = Place { way: Way::Ingress, ..sent.clone() };
        let lines = received.add_filters(&peers);
        assert_eq!(lines.len(), 2, "either end may have the port");
        assert_eq!(
            lines[1],
            "filter add dev eth0 parent ffff: protocol ip prio 1 u32 match ip src 10.77.2.2/32 match ip protocol 6 0xff \
             match ip sport 2380 0xffff action mirred egress redirect dev laggard-in0"
        );
        assert_eq!(Place { number: 1, ..sent }.qdisc(), "dev eth0 parent 1a66:2 handle 1a68:");
        let second = Place { number: 1, ..received };
        assert_eq!(second.qdisc(), "dev laggard-in1 root handle 1a68:");
        assert_eq!(Place { at: 1, ..second }.ifb(), "laggard-in1-1", "each link has one of its own");
        assert_eq!(qdisc(Effect::delay(20_000), None, 1.0), "netem limit 1000000 delay 20000us");
        let loss = Some(Effect::Loss { loss_percent: 10.0 });
        assert_eq!(qdisc(Effect::delay(20_000), loss, 1.0), "netem limit 1000000 delay 20000us loss random 10%");
        assert_eq!(qdisc(Effect::delay(20_000), loss, 0.0), "netem limit 1000000");
    }
}
