//! Judges faults on packets, one function for each effect: each returns the evidence as a sentence, as `Ok` when it
//! shows the requested effect.
//!
//! Losses are judged by a Wilson interval (E. B. Wilson, JASA 22, 1927).

use run_folder::FaultEvent;
use run_folder::spec::{Effect, Shape};

use super::links::{Links, PROBES_MIN};
use super::{Measurements, Probe, require};
use crate::faults::protocol::Counters;

/// Half width of the interval in standard deviations: 99.9 % for the reader, and one false alarm in a million runs
/// for the judgement.
const Z_SHOWN: f64 = 3.290_527;
const Z_JUDGED: f64 = 4.891_638;
/// Mean hold times below this share of the requested delay, or above [`HELD_SHARE_MAX`] of it plus [`SLACK_US`], refute
/// the fault.
const HELD_SHARE_MIN: f64 = 0.95;
const HELD_SHARE_MAX: f64 = 1.2;
/// No connect attempt is faster than its delay, and most of its time must be due to the fault. The time that connecting
/// takes by itself varies on a busy machine, so the difference has a milder limit than the whole.
const WHOLE_SHARE_MIN: f64 = 0.95;
const SHOWN_SHARE_MIN: f64 = 0.5;
/// Upper limit for connect times; connecting itself may take longer during the fault.
const SHOWN_SHARE_MAX: f64 = 1.5;
/// Time that a busy machine may add to a packet's hold time; it may add four times as much to a connect time.
const SLACK_US: f64 = 5_000.0;
/// Connect times vary by this much without a fault, so smaller delays are judged by hold times alone.
const NOISE_US: f64 = 1_000.0;
/// With fewer expected drops, the counters cannot distinguish the requested loss from none.
const DROPS_EXPECTED_MIN: f64 = 5.0;
/// Traffic may exceed a rate limit by this factor; the limit counts as effective when this much of it was used.
const RATE_SHARE_MAX: f64 = 1.05;
const RATE_FELT_SHARE: f64 = 0.8;
/// The longest hold time of a changing delay must reach at least this share of its peak.
pub(super) const PEAK_SHARE_MIN: f64 = 0.9;
/// A connect attempt that took less time needed no retransmission.
pub(super) const UNTOUCHED_CONNECT_US: f64 = 900_000.0;
/// TCP detects at least this share of the affected packets.
const NOTICED_SHARE_MIN: f64 = 0.1;
const LOSS_DIFFERS: &str = "the measured packet loss differs from the requested rate";

/// Hold times are judged first, if the mechanism reports them, because they are many and exact. Where the delay exceeds
/// the noise, the probes must agree, since they do not depend on the mechanism.
pub(super) fn delay(
    event: &mut FaultEvent,
    delay_us: f64,
    jitter_us: f64,
    seen: &Measurements<'_>,
) -> Result<String, String> {
    if seen.asked.shape != Shape::Step {
        return changing_delay(event, delay_us, jitter_us, seen);
    }
    let (links, counters, delays_per_connect) = (seen.links, seen.counters, seen.delays_per_connect());
    let ms = |us: f64| us / 1000.0;
    let held = match event.hold_mean_us {
        Some(mean_us) => hold(mean_us, delay_us, jitter_us, seen)?,
        None if is_netem(counters) => format!("{} packets went through netem", counters.received),
        None => {
            return Err(
                "the fault was removed before any packet was delayed for the full time; make the fault last longer \
                 than the delay"
                    .into(),
            );
        }
    };
    let asked_us = delay_us * delays_per_connect;
    let base_us = links.base_us().unwrap_or(links.standing.rtt_us);
    let stray_us =
        2.0 * (jitter_us * delays_per_connect + links.standing.jitter_us) / (links.during.len().max(1) as f64).sqrt();
    let least_us = (SHOWN_SHARE_MIN * asked_us - stray_us).max(NOISE_US / 2.0);
    let Some(during_us) = event.probe_during_us.filter(|_| asked_us >= NOISE_US && links.during.len() >= PROBES_MIN)
    else {
        if links.is_obscured() {
            let text = format!("{held}; an overlapping fault left too few TCP connects to measure the delay");
            if is_netem(counters) {
                return Err(format!("{text}; inject the faults one after the other, or use --mechanism queue"));
            }
            return Ok(text);
        }
        let timeouts = links.during_count as usize - links.during.len();
        if asked_us >= Probe::TIMEOUT.as_micros() as f64 && timeouts >= PROBES_MIN {
            return Ok(format!(
                "{held}; {timeouts} connection attempts timed out after {} s, as expected with this delay",
                Probe::TIMEOUT.as_secs()
            ));
        }
        // The kernel does not report hold times.
        if is_netem(counters) {
            return Err(format!(
                "{held}, but the fault was too brief or too mild to measure the delay; make the fault last longer, or \
                 use --mechanism queue"
            ));
        }
        return Ok(format!(
            "{held}, which confirms the fault (it was too brief or too mild to show in TCP connect times)"
        ));
    };
    let achieved_us = during_us - base_us;
    event.confirmed_ns = links.first_during(|connect_us| connect_us - base_us >= least_us);
    let crossings = if delays_per_connect > 1.0 {
        format!(" (each connect is delayed {delays_per_connect} times)")
    } else {
        String::new()
    };
    let overlap = if links.is_obscured() {
        "; an overlapping fault may have added any amount of this".to_owned()
    } else if links.added_us() > 0.0 {
        format!("; both times include {} ms of overlapping delays", ms(links.added_us()))
    } else {
        String::new()
    };
    let text = format!(
        "median TCP connect time was {:.2} ms ({:.2} ms without the fault): {:.2} ms added, {} ms \
         requested{crossings}{overlap}; {held}",
        ms(during_us),
        ms(base_us),
        ms(achieved_us),
        ms(asked_us)
    );
    let whole_us = WHOLE_SHARE_MIN * (asked_us + links.standing.rtt_us) - stray_us;
    let most_us =
        if links.is_obscured() { f64::INFINITY } else { SHOWN_SHARE_MAX * asked_us + 4.0 * SLACK_US + stray_us };
    let shown = during_us >= whole_us && (least_us..=most_us).contains(&achieved_us);
    require(shown, text, "test connections did not show the requested delay")
}

/// Judges a delay whose strength changes: no hold time may exceed the peak, and the longest must come near it. Uses
/// hold times if they are reported, and the slowest connect attempt if the peak exceeds the noise.
fn changing_delay(
    event: &mut FaultEvent,
    delay_us: f64,
    jitter_us: f64,
    seen: &Measurements<'_>,
) -> Result<String, String> {
    let (links, ms) = (seen.links, |us: f64| us / 1000.0);
    let peak_us = delay_us * seen.peak();
    let (shape, asked_us) = (seen.asked.shape, peak_us * seen.delays_per_connect());
    let mut problems = Vec::new();
    let mut text =
        format!("a {} ms delay with shape {shape} was requested (expected peak: {:.2} ms)", ms(delay_us), ms(peak_us));
    match (event.hold_mean_us, event.hold_max_us) {
        (Some(mean_us), Some(max_us)) => {
            text += &format!(
                "; {} {} were delayed by {:.2} ms on average and {:.2} ms at most",
                seen.counters.held,
                seen.counted(),
                ms(mean_us),
                ms(max_us)
            );
            if max_us < PEAK_SHARE_MIN * peak_us - jitter_us {
                problems.push("the longest delay was shorter than requested");
            }
            if mean_us > HELD_SHARE_MAX * peak_us + SLACK_US + jitter_us {
                problems.push("the delays were longer than requested");
            }
        }
        _ if is_netem(seen.counters) => text += &format!("; {} packets went through netem", seen.counters.received),
        _ => problems.push("no packet was delayed for the full time"),
    }
    let base_us = links.base_us().unwrap_or(links.standing.rtt_us);
    let slowest_us = links.during.iter().copied().fold(0.0, f64::max);
    let is_shown = asked_us >= 4.0 * NOISE_US && links.during.len() >= PROBES_MIN;
    if is_shown {
        text += &format!(
            "; the slowest TCP connect took {:.2} ms ({:.2} ms without the fault)",
            ms(slowest_us),
            ms(base_us)
        );
        event.confirmed_ns = links.first_during(|connect_us| connect_us - base_us >= SHOWN_SHARE_MIN * asked_us);
        if slowest_us - base_us < SHOWN_SHARE_MIN * asked_us - jitter_us {
            problems.push("no TCP connect showed the requested delay");
        }
    } else if is_netem(seen.counters) {
        problems.push(
            "the fault was too brief or too mild to show in TCP connect times, and netem does not report actual delays",
        );
    }
    if problems.is_empty() { Ok(text) } else { Err(format!("{}: {text}", problems.join(", "))) }
}

/// Whether the counters are the kernel's own.
fn is_netem(counters: &Counters) -> bool {
    counters.bytes_passed.is_some()
}

/// Checks that the mean hold time is the requested one, within what jitter and a busy machine add.
fn hold(mean_us: f64, delay_us: f64, jitter_us: f64, seen: &Measurements<'_>) -> Result<String, String> {
    let held = seen.counters.held;
    let ms = |us: f64| us / 1000.0;
    let hold = format!(
        "{held} {} were delayed by {:.2} ms on average ({} ms requested)",
        seen.counted(),
        ms(mean_us),
        ms(delay_us)
    );
    // The mean deviates by at most a few standard errors, and no distribution deviates by more than its jitter.
    // Distributions with long tails are cut off, which shifts the mean a little.
    let stray_us = 4.0 * jitter_us / (held as f64).sqrt() + 0.06 * jitter_us;
    let is_as_asked =
        (HELD_SHARE_MIN * delay_us - stray_us..=HELD_SHARE_MAX * delay_us + SLACK_US + stray_us).contains(&mean_us);
    require(is_as_asked, hold, "the measured delay differs from the requested one")
}

/// Checks that traffic did not exceed the rate.
pub(super) fn rate(event: &mut FaultEvent, rate: f64, seen: &Measurements<'_>) -> Result<String, String> {
    let (links, counters, window) = (seen.links, seen.counters, seen.window);
    let achieved = counters.bit_per_s.unwrap_or(0) as f64;
    let waiting = counters.backlog_max.unwrap_or(0);
    event.confirmed_ns = Some(window.applied_ns);
    let text = format!(
        "{} packets were sent at {:.3} Mbit/s on average (limit {:.3} Mbit/s), with up to {waiting} queued{}",
        counters.received,
        achieved / 1e6,
        rate / 1e6,
        connecting(event, links)
    );
    // Below full strength more traffic passes, so the speed is not judged.
    let is_kept = achieved <= rate * RATE_SHARE_MAX || seen.asked.shape != Shape::Step;
    if !is_rate_reached(rate, counters) {
        return Ok(format!("traffic stayed well below the limit, so try a lower one or more load: {text}"));
    }
    require(is_kept, text, "traffic exceeded the limit")
}

/// Whether packets queued, or the traffic reached most of the rate.
pub(super) fn is_rate_reached(rate: f64, counters: &Counters) -> bool {
    counters.bit_per_s.unwrap_or(0) as f64 >= rate * RATE_FELT_SHARE || counters.backlog_max.unwrap_or(0) > 1
}

/// Every packet must have gone through the mechanism without waiting there.
pub(super) fn pass(event: &FaultEvent, seen: &Measurements<'_>) -> Result<String, String> {
    let (links, counters) = (seen.links, seen.counters);
    if is_netem(counters) {
        return Ok(format!("{} packets went through netem{}", counters.received, connecting(event, links)));
    }
    let held = counters.held;
    let Some(mean_us) = event.hold_mean_us else {
        return Err("no packets went through the fault injector".to_owned());
    };
    let text = format!(
        "{held} {} passed through the fault injector in {mean_us:.1} us on average{}",
        seen.counted(),
        connecting(event, links)
    );
    require(mean_us <= NOISE_US, text, "the fault injector delayed packets that it should only have passed through")
}

/// The rules must have matched packets, and the shaper must have received none.
pub(super) fn null(event: &FaultEvent, seen: &Measurements<'_>) -> Result<String, String> {
    let (links, counters) = (seen.links, seen.counters);
    match (counters.matched, counters.received) {
        (0, _) => Err("no packets crossed the targeted link".to_owned()),
        (matched, 0) => Ok(format!(
            "{matched} {} were counted and passed through unchanged, as intended for a null fault{}",
            seen.counted(),
            connecting(event, links)
        )),
        (matched, received) => Err(format!(
            "{received} of {matched} packets went through the fault injector, although --fault null should only count \
             them"
        )),
    }
}

/// Describes connect times under a fault that delays nothing.
fn connecting(event: &FaultEvent, links: &Links) -> String {
    let ms = |us: f64| us / 1000.0;
    match (event.probe_during_us, links.base_us()) {
        (Some(during_us), Some(base_us)) => {
            format!("; a TCP connect took {:.2} ms ({:.2} ms without the fault)", ms(during_us), ms(base_us))
        }
        _ => String::new(),
    }
}

/// Judges drops by an interval of their probability. Those within a burst are not independent, so they count as an
/// equivalent number of independent ones.
pub(super) fn loss(event: &mut FaultEvent, seen: &Measurements<'_>) -> Result<String, String> {
    let loss_percent = seen.asked.effect.severity().unwrap_or(0.0);
    let packets_per_independent = packets_per_independent(seen.asked.effect);
    let counters = seen.counters;
    let wilson = |z: f64| {
        let scaled = |packets: u64| packets as f64 / packets_per_independent;
        wilson(scaled(counters.dropped), scaled(counters.received), z)
    };
    let (low, high) = wilson(Z_SHOWN);
    event.loss_low_percent = Some(low * 100.0);
    event.loss_high_percent = Some(high * 100.0);
    // The mean loss of bursts is computed, and can have any number of digits.
    let is_bursty = matches!(seen.asked.effect, Effect::Gemodel { .. });
    let shown_percent = if is_bursty { format!("{loss_percent:.2}") } else { loss_percent.to_string() };
    let text = format!(
        "{} of {} packets were dropped: {:.2} % measured (99.9 % interval {:.2} to {:.2} %), {shown_percent} % \
         requested",
        counters.dropped,
        counters.received,
        counters.dropped as f64 / counters.received as f64 * 100.0,
        low * 100.0,
        high * 100.0
    );
    let asked = loss_percent / 100.0;
    let expected = counters.received as f64 / packets_per_independent * asked;
    if expected * seen.mean_strength() < DROPS_EXPECTED_MIN {
        return Err(format!("{text}; too few packets to confirm the fault, so make it last longer, or add load"));
    }
    let (low, high) = wilson(Z_JUDGED);
    if seen.asked.shape != Shape::Step {
        // Packets arrive at another pace while they are lost, so the expected share does not follow from the share of
        // time.
        let text = format!(
            "{text} at full strength; with shape {}, the fault peaked at {:.0} % of full strength",
            seen.asked.shape,
            seen.peak() * 100.0
        );
        let is_as_asked = counters.dropped > 0 && low <= asked * seen.peak() + 1e-9;
        return require(is_as_asked, text, LOSS_DIFFERS);
    }
    // Rounding may put the interval's ends slightly beyond 0 and 1.
    require(counters.dropped > 0 && (low - 1e-9..=high + 1e-9).contains(&asked), text, LOSS_DIFFERS)
}

/// Returns how many packets are worth one independent observation of a loss: the variance of the mean of a stationary
/// two-state chain, whose correlation falls by `1 - p - r` from packet to packet, relative to that of independent draws.
/// The model is that of netem's `loss gemodel` (S. Salsano et al., "Definition of a general and intuitive loss model for
/// packet networks and its implementation in the Netem module in the Linux kernel", 2012).
pub(in crate::faults) fn packets_per_independent(effect: Effect) -> f64 {
    let Effect::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent } = effect else {
        return 1.0;
    };
    let (p, r) = (enter_percent / 100.0, leave_percent / 100.0);
    let share_bad = p / (p + r);
    let mean = effect.severity().unwrap_or(0.0) / 100.0;
    let variance = mean * (1.0 - mean);
    if variance <= 0.0 {
        return 1.0;
    }
    let correlation = (1.0 - p - r).clamp(-0.999_999, 0.999_999);
    let covariance = share_bad * (1.0 - share_bad) * ((bad_loss_percent - good_loss_percent) / 100.0).powi(2);
    (1.0 + 2.0 * covariance / variance * correlation / (1.0 - correlation)).max(1.0)
}

/// No packet and no connect attempt may get through while it is in force. With pulses, only what was attempted during
/// one is lost.
pub(super) fn partition(event: &mut FaultEvent, seen: &Measurements<'_>) -> Result<String, String> {
    let counters = seen.counters;
    let connected =
        seen.links.during.iter().filter(|us| **us < UNTOUCHED_CONNECT_US + seen.links.standing.rtt_us).count();
    let tried = seen.links.during_count;
    event.confirmed_ns = event.confirmed_ns.or(Some(seen.window.applied_ns));
    let attempts = match tried {
        // In a short window no attempt times out; it succeeds when the fault is over.
        0 => "no connection attempt succeeded".to_owned(),
        _ => format!("{connected} of {tried} connection attempts succeeded"),
    };
    let text = format!("{} of {} packets were dropped; {attempts}", counters.dropped, counters.received);
    if seen.asked.shape != Shape::Step {
        return require(counters.dropped > 0, text, "the partition blocked no traffic");
    }
    // Either the attempt's first packet or the answer crosses the cut, so every attempt fails.
    let is_whole = counters.dropped == counters.received && connected == 0;
    require(is_whole, text, "some traffic got through the partition")
}

/// Most packets must have been held for the delay, and the requested share must have passed at once.
pub(super) fn reorder(
    event: &mut FaultEvent,
    reorder_percent: f64,
    delay_us: f64,
    seen: &Measurements<'_>,
) -> Result<String, String> {
    let counters = seen.counters;
    if is_netem(counters) {
        return reorder_by_probes(event, reorder_percent, delay_us, seen);
    }
    let at_once = counters.received.saturating_sub(counters.held);
    let (low, high) = wilson(at_once as f64, counters.received as f64, Z_JUDGED);
    let share = at_once as f64 / counters.received as f64 * 100.0;
    let held = match event.hold_mean_us.zip(event.hold_max_us) {
        Some((mean_us, _)) if seen.asked.shape == Shape::Step => hold(mean_us, delay_us, 0.0, seen)?,
        Some((_, max_us)) => {
            let held = format!("{} packets were delayed by up to {:.2} ms", counters.held, max_us / 1000.0);
            // At strength 0 packets are held for no time.
            if max_us < PEAK_SHARE_MIN * delay_us * seen.peak() {
                return Err(format!("the longest delay was shorter than requested: {held}"));
            }
            held
        }
        None => return Err("no packets were delayed".into()),
    };
    let text = format!(
        "{at_once} of {} packets were reordered ({share:.2} % measured, {reorder_percent} % requested); {held}",
        counters.received
    );
    // Packets released early by healing are among them.
    let asked = reorder_percent / 100.0;
    let early = counters.let_go_early as f64 / counters.received as f64;
    let is_as_asked = low - early - 1e-9 <= asked && asked <= high + 1e-9;
    require(is_as_asked, text, "the reordering rate differs from the requested rate")
}

/// netem reports neither how many packets it held nor for how long, so this uses connect attempts, which take the delay
/// if one of their packets was held.
fn reorder_by_probes(
    event: &mut FaultEvent,
    reorder_percent: f64,
    delay_us: f64,
    seen: &Measurements<'_>,
) -> Result<String, String> {
    let links = seen.links;
    let least_us = SHOWN_SHARE_MIN * delay_us * if seen.asked.shape.is_step() { 1.0 } else { seen.peak() };
    let tried = links.during.len();
    let base_us = links.base_us().unwrap_or(links.standing.rtt_us);
    let is_held = |connect_us: f64| connect_us - base_us >= least_us;
    let held = links.during.iter().filter(|connect_us| is_held(**connect_us)).count();
    event.confirmed_ns = links.first_during(is_held);
    let text = format!(
        "{held} of {tried} TCP connects were delayed by {} ms (netem reorders by delaying some packets and sending \
         the rest immediately); {} packets went through netem",
        delay_us / 1000.0,
        seen.counters.received
    );
    if tried < PROBES_MIN || delay_us < NOISE_US {
        return Err(format!(
            "{text}; the fault was too brief or too mild to confirm, so make it last longer, or use --mechanism queue"
        ));
    }
    if seen.asked.shape != Shape::Step {
        return require(held > 0, text, "no reordering was observed");
    }
    let asked = 1.0 - (reorder_percent / 100.0).powf(seen.delays_per_connect());
    let (low, high) = wilson(held as f64, tried as f64, Z_JUDGED);
    let text = format!(
        "{text}; at {reorder_percent} % reordering, about {:.0} % of connects should be delayed",
        asked * 100.0
    );
    require((low - 1e-9..=high + 1e-9).contains(&asked), text, "test connections did not show the requested reordering")
}

/// netem's effects on single packets show in TCP's counters. Not every packet does, because acknowledgements carry no
/// data.
pub(super) fn noticed_by_tcp(
    event: &mut FaultEvent,
    percent: f64,
    what: &str,
    seen: &Measurements<'_>,
) -> Result<String, String> {
    let counters = seen.counters;
    let noticed = counters.noticed_by_tcp.unwrap_or(0);
    let expected = counters.received as f64 * percent / 100.0 * seen.mean_strength();
    event.confirmed_ns = (noticed > 0).then_some(seen.window.applied_ns);
    let text = format!(
        "{} packets went through netem, of which about {expected:.0} should have been affected; TCP counted {noticed} \
         segments {what}",
        counters.received
    );
    if expected < DROPS_EXPECTED_MIN {
        return Err(format!("{text}; too few packets to confirm the fault, so make it last longer, or add load"));
    }
    // Any other fault that loses or holds packets causes retransmissions too.
    if matches!(seen.asked.effect, Effect::Corrupt { .. }) && seen.window.is_shared() {
        return Err(format!(
            "{text}, but an overlapping fault may have caused the retransmissions; inject the faults one after the \
             other"
        ));
    }
    require(noticed as f64 >= NOTICED_SHARE_MIN * expected, text, "too few affected packets were observed")
}

/// Returns Wilson's score interval of a probability.
fn wilson(successes: f64, trials: f64, z: f64) -> (f64, f64) {
    let (n, p) = (trials, successes / trials);
    let centre = (p + z * z / (2.0 * n)) / (1.0 + z * z / n);
    let half = z / (1.0 + z * z / n) * (p * (1.0 - p) / n + z * z / (4.0 * n * n)).sqrt();
    ((centre - half).max(0.0), (centre + half).min(1.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wilson_agrees_with_published_values() {
        // 10 of 100 at 95 %: 0.0552 to 0.1744 (Agresti and Coull, 1998, and R's prop.test without correction).
        let (low, high) = wilson(10.0, 100.0, 1.959_964);
        assert!((low - 0.0552).abs() < 1e-4 && (high - 0.1744).abs() < 1e-4, "{low} {high}");
    }
}
