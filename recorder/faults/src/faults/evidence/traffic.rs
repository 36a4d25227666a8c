//! Judges whether a fault on packets hit etcd's traffic: compares the data in the packets that its rule matched with the
//! data that the member's own connections carried.
//!
//! Probes show a fault on the link that they take, and etcd may use another one. Round-trip times would show a delay,
//! but not a loss or a rate; bytes work for every kind of fault. Probes send no data, so all their bytes are headers.

use std::io;

use run_folder::FaultEvent;
use run_folder::spec::{Direction, Effect, Shape};
use terminal_text::bytes_in_words;

use super::{Measurements, Probe};
use crate::faults::connections::{ConnectionFilter, Reading, Traffic};

/// Less traffic is no evidence: an idle cluster sends more in two seconds.
const BYTES_MIN: u64 = 2_000;
/// The rule must have matched at least this share of what etcd sent or received.
const SHARE_MIN: f64 = 0.5;
/// Lengths of TCP's header, of its timestamp option, and of the options that only a handshake has.
const TCP_HEADER_BYTES: u64 = 20;
const TIMESTAMP_BYTES: u64 = 12;
const HANDSHAKE_OPTION_BYTES: u64 = 8;
/// An unanswered packet of a handshake is sent again after this time.
const RETRANSMISSION_NS: i64 = 1_000_000_000;
/// The kernel smooths round-trip times: a single delayed acknowledgement raises them by an eighth of the delay.
const RTT_SHARE_MIN: f64 = 0.1;
/// Acknowledgements that were in flight when a member was cut off arrive within this time.
const UNDER_WAY_NS: i64 = 300_000_000;

/// A member's own connections.
#[derive(Debug, Clone, Copy)]
pub struct Own<'a> {
    /// Readings of them, starting before the fault.
    pub readings: Result<&'a [Reading], &'a io::Error>,
    /// The connections that the fault is meant to hit.
    pub meant: &'a ConnectionFilter,
}

fn bytes_in(direction: Direction, traffic: &Traffic) -> u64 {
    match direction {
        Direction::Egress => traffic.sent,
        Direction::Ingress => traffic.received,
        Direction::Both => traffic.sent + traffic.received,
    }
}

/// Fills `event` with the traffic of etcd's own connections. Returns `Ok` with a remark for the evidence, `Err` when
/// the fault hit something else.
pub(super) fn judge(
    event: &mut FaultEvent,
    seen: &Measurements<'_>,
    probes: &[Probe],
    own: Own<'_>,
) -> Result<String, String> {
    let Measurements { asked, window, counters, .. } = *seen;
    let readings = match own.readings {
        Ok(readings) => readings,
        Err(error) => {
            return Ok(format!(
                "; the effect on etcd's own traffic was not checked (cannot list etcd's connections: {error})"
            ));
        }
    };
    let between = |from_ns, until_ns| Traffic::between(readings, from_ns, until_ns, own.meant);
    let before = between(i64::MIN, window.applied_ns);
    let Some(during) = between(window.applied_ns, window.whole_until_ns) else { return Ok(String::new()) };
    let carried = bytes_in(asked.direction, &during);
    let carried_before = before.as_ref().map_or(0, |before| bytes_in(asked.direction, before));
    event.etcd_bytes = Some(carried as i64);
    event.bytes_matched = counters.bytes.map(|bytes| bytes as i64);
    // With a relay, TCP measures only the way to the relay.
    if !seen.is_relayed() {
        event.etcd_rtt_before_us = before.and_then(|before| before.rtt_us).map(f64::from);
        event.etcd_rtt_during_us = during.rtt_us.map(f64::from);
    }
    // Then only probes show the fault, which is right for a link that etcd does not need, and must be known.
    let idle = || format!("; etcd itself hardly used this link ({})", bytes_in_words(carried));
    if asked.effect == Effect::Partition && asked.shape == Shape::Step && !window.is_shared() {
        let standing_us = probes.iter().map(|probe| probe.standing.rtt_us).fold(0.0, f64::max);
        return match between(window.applied_ns + UNDER_WAY_NS + (standing_us * 1e3) as i64, window.whole_until_ns) {
            Some(cut_off) if cut_off.acked > 0 => Err(format!(
                "etcd's traffic still got through the partition: TCP acknowledged {}{}",
                bytes_in_words(cut_off.acked),
                by(&cut_off)
            )),
            // Nothing arrives through a cut, however much is sent into it.
            _ if during.sent + during.received + carried_before == 0 => Ok(idle()),
            _ => Ok("; etcd's own traffic was blocked too (TCP acknowledged none of it)".to_owned()),
        };
    }
    if carried < BYTES_MIN && carried_before >= BYTES_MIN {
        return Ok(format!("; etcd's own traffic on this link fell to {}", bytes_in_words(carried)));
    }
    if carried < BYTES_MIN {
        return Ok(idle());
    }
    let Some(caught) = counters.bytes else { return Ok(String::new()) };
    let tcp_header = TCP_HEADER_BYTES + if during.has_timestamps { TIMESTAMP_BYTES } else { 0 };
    let handshakes = Handshakes::count(seen, probes, own.meant);
    let headers = counters.ip_header_bytes + tcp_header * counters.matched + HANDSHAKE_OPTION_BYTES * handshakes.first;
    let estimated = HANDSHAKE_OPTION_BYTES * handshakes.repeated;
    // With very little traffic the estimate would decide. It is left out if etcd's connections show the delay themselves.
    let overhead = headers + if shows_delay(&during, seen) { 0 } else { estimated };
    let data = if seen.is_relayed() { caught } else { caught.saturating_sub(overhead) };
    if (data as f64) < SHARE_MIN * carried as f64 {
        return Err(format!(
            "the fault affected the recorder's test connections but missed etcd's traffic: etcd's connections carried \
             {}, of which only {} was affected{}",
            bytes_in_words(carried),
            bytes_in_words(data),
            by(&during)
        ));
    }
    let rtts = event.etcd_rtt_during_us.zip(event.etcd_rtt_before_us).map(|(during_us, before_us)| {
        format!(
            ", with a round-trip time of {:.1} ms ({:.1} ms before the fault)",
            during_us / 1000.0,
            before_us / 1000.0
        )
    });
    Ok(format!(
        "; etcd's connections carried {} over the affected link{}",
        bytes_in_words(carried),
        rtts.unwrap_or_default()
    ))
}

/// The SYN and SYN-ACK packets of probes that a fault's rules matched.
#[derive(Debug, Default)]
struct Handshakes {
    /// One for each probe and faulted direction.
    first: u64,
    /// Retransmissions, roughly estimated from how long each probe waited.
    repeated: u64,
}

impl Handshakes {
    fn count(seen: &Measurements<'_>, probes: &[Probe], meant: &ConnectionFilter) -> Self {
        let window = seen.window;
        // Rules that select by the member's own ports miss the connections that it opens.
        let has_outgoing = !meant.has_own_ports && window.peer.is_none();
        let mut handshakes = Self::default();
        for probe in probes.iter().filter(|probe| window.is_in_force_at(probe.start_ns)) {
            if window.is_crossed_by(probe) || has_outgoing && probe.from == Some(window.member) {
                let waited_ns = probe.connect_us.map_or(Probe::TIMEOUT.as_nanos() as i64, |us| (us * 1000.0) as i64);
                handshakes.first += if seen.asked.direction == Direction::Both { 2 } else { 1 };
                handshakes.repeated += (waited_ns.min(window.cleared_ns - probe.start_ns) / RETRANSMISSION_NS) as u64;
            }
        }
        handshakes
    }
}

/// Whether the round-trip time of etcd's connections shows a delay.
fn shows_delay(traffic: &Traffic, seen: &Measurements<'_>) -> bool {
    let Effect::Delay { delay_us, .. } = seen.asked.effect else { return false };
    traffic
        .rtt_us
        .is_some_and(|rtt_us| f64::from(rtt_us) - seen.links.standing.rtt_us >= RTT_SHARE_MIN * delay_us as f64)
}

/// Names the connection that carried most, for a message.
fn by(traffic: &Traffic) -> String {
    traffic.busiest.map_or_else(String::new, |(local, remote)| {
        format!("; the busiest connection was between {local} and {remote}")
    })
}
