//! Judges from probes and counters whether a fault had the requested effect: faults on packets in [`verdict`], faults
//! on members' processes in [`processes`].
//!
//! A delay shows in TCP connect times across the faulted link ([`links`]). A loss shows in the mechanism's own
//! counters, because there are far too few connect attempts to measure a probability.

mod links;
mod overlap;
mod processes;
mod responses;
#[cfg(test)]
mod tests;
mod traffic;
pub(super) mod verdict;

use std::time::Duration;

use run_folder::FaultEvent;
use run_folder::spec::{Effect, FaultSpec, Mechanism, Shape};

pub use self::links::Window;
use self::links::{Links, end_ns, median};
pub use self::overlap::Other;
pub use self::processes::{StatusAnswer, check_silence};
pub use self::responses::check_response_times;
pub use self::traffic::Own;
use super::protocol::Counters;

/// One TCP connect attempt.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Probe {
    /// The member that was connected to.
    pub member: usize,
    /// The member that connected; `None` for the clients' location.
    pub from: Option<usize>,
    /// Start, in nanoseconds after time 0.
    pub start_ns: i64,
    /// Duration in microseconds; `None` when there was no answer in time.
    pub connect_us: Option<f64>,
    /// The standing round-trip time of its link.
    pub standing: Standing,
}

/// A round-trip time that is not part of the fault which is judged.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Standing {
    /// Its mean.
    pub rtt_us: f64,
    /// Its largest deviation.
    pub jitter_us: f64,
}

impl Standing {
    fn plus(self, other: Self) -> Self {
        Self { rtt_us: self.rtt_us + other.rtt_us, jitter_us: self.jitter_us + other.jitter_us }
    }
}

impl Probe {
    /// Time limit of an attempt: longer than two retransmissions of a lost SYN (after 1 and 3 seconds).
    pub const TIMEOUT: Duration = Duration::from_secs(4);
}

/// What was measured of a fault in its window.
#[derive(Debug)]
pub struct Measurements<'a> {
    pub(super) asked: &'a FaultSpec,
    pub(super) window: &'a Window<'a>,
    pub(super) links: &'a Links,
    pub(super) counters: &'a Counters,
}

impl Measurements<'_> {
    /// Returns the length of the window in milliseconds.
    pub(super) fn window_ms(&self) -> f64 {
        (self.window.cleared_ns - self.window.applied_ns).max(0) as f64 / 1e6
    }

    /// Returns the largest strength that the fault reached, from 0 to 1.
    pub(super) fn peak(&self) -> f64 {
        match self.asked.shape {
            Shape::Ramp { rise_ms } => (self.window_ms() / (rise_ms.max(1)) as f64).min(1.0),
            Shape::Step | Shape::Pulse { .. } => 1.0,
        }
    }

    /// Returns the mean strength over the window, from 0 to 1.
    pub(super) fn mean_strength(&self) -> f64 {
        self.asked.shape.mean_strength(self.window_ms())
    }

    /// Whether the counters are the relay's, which sees chunks of a stream without any headers.
    pub(super) fn is_relayed(&self) -> bool {
        self.asked.mechanism == Some(Mechanism::Relay)
    }

    /// Returns what the counters count.
    pub(super) fn counted(&self) -> &'static str {
        if self.is_relayed() { "relayed chunks" } else { "packets" }
    }

    /// Returns how many times the fault delays one connect attempt.
    pub(super) fn delays_per_connect(&self) -> f64 {
        self.links.delays_per_connect(self.window, self.asked.direction)
    }
}

/// Fills `event` with the evidence and the judgement. `own` has the member's own connections, for a fault on packets.
pub fn judge(
    event: &mut FaultEvent,
    asked: &FaultSpec,
    window: &Window<'_>,
    probes: &[Probe],
    own: Option<Own<'_>>,
    counters: &Counters,
) {
    let mut links = Links::new(window, probes);
    event.probe_count = Some(links.during_count);
    event.probe_timeouts = Some(links.during_count - links.during.len() as i64);
    if window.is_slow_and_lossy && matches!(asked.effect, Effect::Delay { .. }) {
        links.remove_retransmitted();
    }
    event.probe_before_us = median(&links.before);
    event.probe_during_us = median(&links.during);
    event.probe_after_us = median(&links.after);
    event.probe_untouched_us = median(&links.untouched);
    let seen = Measurements { asked, window, links: &links, counters };
    let verdict = if asked.effect.is_on_packets() {
        count_packets(event, counters);
        packets_missed(asked.effect, counters).map_or_else(|| judge_effect(event, &seen), Err)
    } else {
        judge_effect(event, &seen)
    };
    let verdict = match own {
        Some(own) => verdict.and_then(|evidence| Ok(evidence + &traffic::judge(event, &seen, probes, own)?)),
        None => verdict,
    };
    // Decides whether the fault is confirmed. `fault_task` clears this for parts that are too short to judge.
    event.confirmed = Some(verdict.is_ok()).filter(|is_ok| !is_ok || !is_idle(&seen));
    event.evidence = verdict.unwrap_or_else(|problem| problem);
}

/// Whether the fault was in force, but had nothing to act on: a limit that was never reached, or a disk that was not used.
/// That is a result, so the run does not fail, but it confirms no effect either.
fn is_idle(seen: &Measurements<'_>) -> bool {
    match seen.asked.effect {
        Effect::Rate { bit_per_s } => !verdict::is_rate_reached(bit_per_s as f64, seen.counters),
        Effect::Cpu { .. } => seen.counters.process.is_some_and(|process| process.times == 0),
        Effect::Fsync { .. } => seen.counters.received == 0,
        _ => false,
    }
}

/// Judges the measurements. Returns the evidence as a sentence: `Ok` unless it contradicts the requested effect.
///
/// # Errors
/// The sentence, when it does not.
fn judge_effect(event: &mut FaultEvent, seen: &Measurements<'_>) -> Result<String, String> {
    match seen.asked.effect {
        Effect::Delay { delay_us, jitter_us, .. } => verdict::delay(event, delay_us as f64, jitter_us as f64, seen),
        Effect::Loss { .. } | Effect::Gemodel { .. } => verdict::loss(event, seen),
        Effect::Rate { bit_per_s } => verdict::rate(event, bit_per_s as f64, seen),
        Effect::Partition => verdict::partition(event, seen),
        Effect::Duplicate { duplicate_percent } => {
            verdict::noticed_by_tcp(event, duplicate_percent, "received twice", seen)
        }
        Effect::Corrupt { corrupt_percent } => {
            verdict::noticed_by_tcp(event, corrupt_percent, "rejected for a bad checksum or retransmitted", seen)
        }
        Effect::Reorder { reorder_percent, delay_us } => {
            verdict::reorder(event, reorder_percent, delay_us as f64, seen)
        }
        Effect::Pass => verdict::pass(event, seen),
        Effect::Null => verdict::null(event, seen),
        Effect::Pause => processes::pause(event, seen),
        Effect::Kill => processes::kill(event, seen),
        Effect::Cpu { cpu_percent } => processes::cpu(event, cpu_percent, seen),
        Effect::Fsync { delay_us, jitter_us, .. } => processes::fsync(event, delay_us as f64, jitter_us as f64, seen),
        Effect::Maintain { .. } => {
            Err("internal error: a maintenance task was checked as if it were an injected fault".into())
        }
    }
}

/// Returns the measurements as evidence if the check passed, and otherwise with the problem that they show.
fn require(is_passed: bool, measurements: String, problem: &str) -> Result<String, String> {
    if is_passed { Ok(measurements) } else { Err(format!("{problem}: {measurements}")) }
}

fn count_packets(event: &mut FaultEvent, counters: &Counters) {
    event.packets_matched = Some(counters.matched as i64);
    event.packets_received = Some(counters.received as i64);
    event.packets_dropped = Some(counters.dropped as i64);
    event.packets_overflowed = counters.overflowed.map(|packets| packets as i64);
    event.bytes_passed = counters.bytes_passed.map(|bytes| bytes as i64);
    event.backlog_max = counters.backlog_max.map(|packets| packets as i64);
    if counters.held > 0 {
        event.hold_mean_us = Some(counters.hold_sum_ns as f64 / counters.held as f64 / 1000.0);
        event.hold_max_us = Some(counters.hold_max_ns as f64 / 1000.0);
    }
}

/// Returns why the fault cannot have had the requested effect on packets, whatever else was measured; `None` when
/// nothing speaks against it.
fn packets_missed(effect: Effect, counters: &Counters) -> Option<String> {
    if effect == Effect::Null {
        return None;
    }
    if let Some(overflowed) = counters.overflowed.filter(|packets| *packets > 0) {
        return Some(format!("{overflowed} packets were dropped unintentionally because netem's queue was full"));
    }
    if counters.received < counters.matched {
        // More packets may arrive than match: segments that the sender's kernel passes on in one piece are split for
        // the queue.
        let missed = counters.matched.abs_diff(counters.received);
        return Some(format!("{missed} of {} packets bypassed the fault injector", counters.matched));
    }
    (counters.received == 0).then(|| {
        "no packets crossed the affected link; make the fault last longer, or check its --scope and --direction"
            .to_owned()
    })
}

/// Returns when a probe first showed that the fault was gone; `None` when none did.
pub fn clear_confirmed_ns(event: &FaultEvent, window: &Window<'_>, probes: &[Probe]) -> Option<i64> {
    let links = Links::new(window, probes);
    let base_us = links.before_us().or_else(|| median(&links.untouched_base)).unwrap_or(links.standing.rtt_us);
    let limit_us = match event.delay_us {
        Some(delay_us) => base_us + delay_us / 2.0,
        // After a loss: an attempt that needed no retransmission.
        None => 900_000.0 + links.standing.rtt_us,
    };
    // A delay below a quarter of a millisecond cannot be told from noise, so no limit is stricter than that.
    let limit_us = limit_us.max(250.0);
    let mut later = probes.iter().filter(|probe| links.has_link(probe) && probe.start_ns >= window.cleared_ns);
    later.find_map(|probe| {
        let added_us = overlap::added_delay(window.others, probe).unwrap_or_default().rtt_us;
        let connect_us = probe.connect_us?;
        (connect_us - added_us < limit_us - links.added_us()).then(|| end_ns(probe, connect_us))
    })
}
