//! What the recorder does for each kind of fault: parses its strength, asks netem or the queue shaper for it, records
//! what was requested, and has it judged.
//!
//! To add a kind, add it to `FaultKind` and `Effect` of `run-folder`; the compiler then names most places. For those with
//! a default, search the recorder for a similar kind: `Effect::Fsync` for one on a member, `Effect::Corrupt` on packets.

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_xoshiro::Xoshiro256PlusPlus;
use run_folder::FaultEvent;
use run_folder::spec::{Distribution, Effect, FaultKind, Maintenance};
use run_folder::units::Quantity;

use super::Mechanism;
use super::delay_distribution::hold_ns;
use super::evidence::{Measurements, processes, verdict};
use super::protocol::Way;
use crate::system::error::{Error, Result};
use crate::system::units;

/// Returns the mechanisms that support an effect, the best one first.
pub fn mechanisms(effect: Effect) -> &'static [Mechanism] {
    match effect {
        Effect::Delay { .. }
        | Effect::Loss { .. }
        | Effect::Gemodel { .. }
        | Effect::Rate { .. }
        | Effect::Partition
        | Effect::Reorder { .. }
        | Effect::Pass
        | Effect::Null => &[Mechanism::Netem, Mechanism::Queue],
        Effect::Duplicate { .. } | Effect::Corrupt { .. } => &[Mechanism::Netem],
        Effect::Pause => &[Mechanism::Signals, Mechanism::Engine],
        Effect::Kill => &[Mechanism::Signals],
        Effect::Cpu { .. } => &[Mechanism::Cgroup, Mechanism::Signals, Mechanism::Engine],
        Effect::Fsync { .. } => &[Mechanism::Seccomp],
        Effect::Maintain { .. } => &[Mechanism::Request],
    }
}

/// Refuses a mechanism that does not support an effect.
///
/// # Errors
/// [`Error::Usage`] that names the mechanisms that do.
pub fn check_supported(effect: Effect, mechanism: Mechanism) -> Result<()> {
    let able = mechanisms(effect);
    if able.contains(&mechanism) {
        return Ok(());
    }
    let names: Vec<_> = able.iter().map(|able| able.as_str()).collect();
    let (kind, mechanism) = (effect.kind(), mechanism.as_str());
    Err(Error::usage(format!(
        "--mechanism {mechanism} cannot do a fault of kind {kind}; what can: {}",
        names.join(", ")
    )))
}

/// Parses the strength of a fault, typed as `value` of the option `name`; `None` if it means no fault, which is
/// impossible for kinds without a strength. `jitter_us` and `distribution` go into the kinds that have them.
///
/// # Errors
/// Usage errors that name the option.
pub fn parse(
    kind: FaultKind,
    name: &str,
    value: Option<&str>,
    jitter_us: u64,
    distribution: Distribution,
) -> Result<Option<Effect>> {
    let is_zero = value
        .is_some_and(|value| value == "none" || Quantity::parse_non_negative(value).is_some_and(Quantity::is_zero));
    let given = |example: &str| {
        value.ok_or_else(|| Error::usage(format!("{name} is missing; give the strength, as in {example}")))
    };
    let time = |example: &str| units::time_us(name, given(example)?);
    let percent = |example: &str| units::percent(name, given(example)?);
    let without_value = |effect| match value.is_none() || is_zero {
        true => Ok(effect),
        false => Err(Error::usage(format!("{name}: a fault of this kind has no strength; leave it out, or give 0"))),
    };
    let effect = match kind {
        FaultKind::None => return Ok(None),
        FaultKind::Partition => without_value(Effect::Partition)?,
        FaultKind::Pause => without_value(Effect::Pause)?,
        FaultKind::Kill => without_value(Effect::Kill)?,
        FaultKind::Pass => without_value(Effect::Pass)?,
        FaultKind::Null => without_value(Effect::Null)?,
        FaultKind::Defrag => without_value(Effect::Maintain { task: Maintenance::Defrag })?,
        FaultKind::Compact => without_value(Effect::Maintain { task: Maintenance::Compact })?,
        FaultKind::Snapshot => without_value(Effect::Maintain { task: Maintenance::Snapshot })?,
        FaultKind::MoveLeader => without_value(Effect::Maintain { task: Maintenance::MoveLeader })?,
        FaultKind::Restart => without_value(Effect::Maintain { task: Maintenance::Restart })?,
        FaultKind::Replace => without_value(Effect::Maintain { task: Maintenance::Replace })?,
        FaultKind::Upgrade => {
            let to = given("3.7")?.parse().map_err(|problem| Error::usage(format!("{name}: {problem}")))?;
            Effect::Maintain { task: Maintenance::Upgrade { to } }
        }
        _ if is_zero => return Ok(None),
        FaultKind::Delay => Effect::Delay { delay_us: time("100ms")?, jitter_us, distribution },
        FaultKind::Fsync => Effect::Fsync { delay_us: time("20ms")?, jitter_us, distribution },
        FaultKind::Loss => Effect::Loss { loss_percent: percent("20%")? },
        FaultKind::Gemodel => parse_gemodel(name, given("1%,10%")?)?,
        FaultKind::Rate => Effect::Rate { bit_per_s: units::bit_per_s(name, given("1mbit")?)? },
        FaultKind::Duplicate => Effect::Duplicate { duplicate_percent: percent("5%")? },
        FaultKind::Corrupt => Effect::Corrupt { corrupt_percent: percent("1%")? },
        FaultKind::Reorder => parse_reorder(name, given("25%,10ms")?)?,
        FaultKind::Cpu => Effect::Cpu { cpu_percent: percent("10%")? },
    };
    Ok(Some(effect))
}

/// Parses bursts of loss in netem's format: `P,R[,1-H[,1-K]]`.
fn parse_gemodel(name: &str, text: &str) -> Result<Effect> {
    let shares = text.split(',').map(|share| units::percent(name, share.trim())).collect::<Result<Vec<_>>>()?;
    let (enter_percent, leave_percent, bad_loss_percent, good_loss_percent) = match shares[..] {
        [enter, leave] => (enter, leave, 100.0, 0.0),
        [enter, leave, bad_loss] => (enter, leave, bad_loss, 0.0),
        [enter, leave, bad_loss, good_loss] => (enter, leave, bad_loss, good_loss),
        _ => {
            return Err(Error::usage(format!(
                "{name}: {text:?} is not P,R or P,R,1-H,1-K as of netem's gemodel, as in 1%,10% or 1%,10%,70%,0.1%"
            )));
        }
    };
    if enter_percent <= 0.0 || leave_percent <= 0.0 {
        return Err(Error::usage(format!(
            "{name}: with 0% the link would stay good or bad for ever; both must be more"
        )));
    }
    if bad_loss_percent <= 0.0 && good_loss_percent <= 0.0 {
        return Err(Error::usage(format!("{name}: {text:?} loses nothing, be the link good or bad")));
    }
    Ok(Effect::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent })
}

/// Parses reordering: the share of packets that overtake others, and the delay of the others.
fn parse_reorder(name: &str, text: &str) -> Result<Effect> {
    let (share, time) = text.split_once(',').ok_or_else(|| {
        Error::usage(format!("{name}: {text:?} lacks how long the others are held; write it as in 25%,10ms"))
    })?;
    let (reorder_percent, delay_us) = (units::percent(name, share.trim())?, units::time_us(name, time.trim())?);
    if delay_us == 0 || reorder_percent >= 100.0 {
        return Err(Error::usage(format!("{name}: where none is held, none can be overtaken")));
    }
    Ok(Effect::Reorder { reorder_percent, delay_us })
}

/// Returns a random effect that shows within a few seconds and does not stop etcd for good; `None` for kinds that have
/// no effect.
pub fn random_effect(kind: FaultKind, random: &mut Xoshiro256PlusPlus) -> Option<Effect> {
    let delay = |longest_ms: u64, random: &mut Xoshiro256PlusPlus| {
        let delay_us = random.random_range(10..=longest_ms) * 1000;
        let all = [Distribution::Uniform, Distribution::Normal, Distribution::Pareto, Distribution::ParetoNormal];
        match random.random_bool(0.4) {
            true => (delay_us, delay_us / 4, *all.choose(random).expect("not empty")),
            false => (delay_us, 0, Distribution::Uniform),
        }
    };
    let mut percent = |from: u32, to: u32| f64::from(random.random_range(from..=to));
    Some(match kind {
        FaultKind::Delay => {
            let (delay_us, jitter_us, distribution) = delay(60, random);
            Effect::Delay { delay_us, jitter_us, distribution }
        }
        FaultKind::Fsync => {
            let (delay_us, jitter_us, distribution) = delay(50, random);
            Effect::Fsync { delay_us, jitter_us, distribution }
        }
        FaultKind::Loss => Effect::Loss { loss_percent: percent(10, 35) },
        FaultKind::Gemodel => Effect::Gemodel {
            enter_percent: percent(5, 10),
            leave_percent: percent(25, 40),
            bad_loss_percent: 100.0,
            good_loss_percent: 0.0,
        },
        FaultKind::Rate => Effect::Rate { bit_per_s: random.random_range(32..=100) * 1000 },
        FaultKind::Partition => Effect::Partition,
        FaultKind::Duplicate => Effect::Duplicate { duplicate_percent: percent(10, 30) },
        FaultKind::Reorder => {
            Effect::Reorder { reorder_percent: percent(15, 40), delay_us: random.random_range(10..=40) * 1000 }
        }
        FaultKind::Corrupt => Effect::Corrupt { corrupt_percent: percent(3, 10) },
        FaultKind::Pause => Effect::Pause,
        FaultKind::Kill => Effect::Kill,
        FaultKind::Cpu => Effect::Cpu { cpu_percent: percent(3, 8) },
        FaultKind::None | FaultKind::Pass | FaultKind::Null => return None,
        FaultKind::Defrag | FaultKind::Compact | FaultKind::Snapshot => return None,
        FaultKind::MoveLeader | FaultKind::Restart | FaultKind::Upgrade | FaultKind::Replace => return None,
    })
}

/// Writes the requested values into the fault's row.
pub fn record_request(effect: Effect, event: &mut FaultEvent) {
    match effect {
        Effect::Delay { delay_us, jitter_us, distribution } | Effect::Fsync { delay_us, jitter_us, distribution } => {
            event.delay_us = Some(delay_us as f64);
            event.jitter_us = Some(jitter_us as f64);
            event.distribution = Some(distribution.as_str().into());
        }
        Effect::Loss { .. } | Effect::Gemodel { .. } => event.loss_percent = effect.severity(),
        Effect::Rate { bit_per_s } => event.rate_bit_per_s = Some(bit_per_s as f64),
        Effect::Duplicate { duplicate_percent: percent } | Effect::Corrupt { corrupt_percent: percent } => {
            event.packets_percent = Some(percent);
        }
        Effect::Reorder { reorder_percent, delay_us } => {
            event.packets_percent = Some(reorder_percent);
            event.delay_us = Some(delay_us as f64);
        }
        Effect::Cpu { cpu_percent } => event.cpu_percent = Some(cpu_percent),
        Effect::Partition | Effect::Pause | Effect::Kill | Effect::Pass | Effect::Null => {}
        Effect::Maintain { .. } => {}
    }
}

/// Returns the arguments of the netem qdisc at this strength, as `tc` takes them after `netem limit N`; empty for an
/// effect that netem does not have, or that is nothing at this strength.
pub(super) fn netem_arguments(effect: Effect, strength: f64) -> String {
    let scaled = |us: u64| (us as f64 * strength).round() as u64;
    match effect {
        // The kernel keeps a rate and a corruption that a change leaves out. A rate of 0 means no limit.
        Effect::Rate { .. } if strength == 0.0 => "rate 0bit".to_owned(),
        Effect::Corrupt { corrupt_percent } => format!("corrupt {}%", corrupt_percent * strength),
        _ if strength == 0.0 => String::new(),
        Effect::Delay { delay_us, jitter_us, distribution } => {
            match (scaled(delay_us), scaled(jitter_us), distribution) {
                (0, ..) => String::new(),
                (delay_us, 0, _) => format!("delay {delay_us}us"),
                (delay_us, jitter_us, Distribution::Uniform) => format!("delay {delay_us}us {jitter_us}us"),
                (delay_us, jitter_us, other) => {
                    format!("delay {delay_us}us {jitter_us}us distribution {}", other.as_str())
                }
            }
        }
        Effect::Loss { loss_percent } => format!("loss random {}%", loss_percent * strength),
        // The strength scales the probabilities of loss, not how long the link stays good or bad.
        Effect::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent } => format!(
            "loss gemodel {enter_percent}% {leave_percent}% {}% {}%",
            bad_loss_percent * strength,
            good_loss_percent * strength
        ),
        // Half of the strength means twice the rate, because the strength scales the time that a packet takes.
        Effect::Rate { bit_per_s } => format!("rate {}bit", (bit_per_s as f64 / strength).round()),
        Effect::Partition => "loss random 100%".to_owned(),
        Effect::Duplicate { duplicate_percent } => format!("duplicate {}%", duplicate_percent * strength),
        Effect::Reorder { delay_us, .. } if scaled(delay_us) == 0 => String::new(),
        Effect::Reorder { reorder_percent, delay_us } => {
            format!("delay {}us reorder {reorder_percent}%", scaled(delay_us))
        }
        Effect::Pass | Effect::Null => String::new(),
        Effect::Pause | Effect::Kill | Effect::Cpu { .. } | Effect::Fsync { .. } | Effect::Maintain { .. } => {
            String::new()
        }
    }
}

/// Returns the kernel's TCP counters that show an effect of netem on packets in this direction: table and name. They
/// are read for effects that netem's own counters do not show.
pub(super) fn tcp_counters(effect: Effect, way: Way) -> &'static [(&'static str, &'static str)] {
    match (effect, way) {
        // Reports of a segment that was received twice (D-SACK, RFC 2883), from the other end and to it.
        (Effect::Duplicate { .. }, Way::Egress) => &[("TcpExt:", "TCPDSACKRecv")],
        (Effect::Duplicate { .. }, Way::Ingress) => &[("TcpExt:", "TCPDSACKOldSent"), ("TcpExt:", "TCPDSACKOfoSent")],
        // TCP drops segments with a wrong checksum, and they are sent again.
        (Effect::Corrupt { .. }, Way::Egress) => &[("Tcp:", "RetransSegs")],
        (Effect::Corrupt { .. }, Way::Ingress) => &[("Tcp:", "InCsumErrors"), ("Ip:", "InHdrErrors")],
        _ => &[],
    }
}

/// What happens to a packet in the queue shaper.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    /// It passes at once, ahead of held packets.
    Pass,
    /// It is dropped.
    Drop,
    /// It is held until this time of CLOCK_MONOTONIC, in nanoseconds.
    HoldUntil(i64),
}

/// Length of an Ethernet header, which is not part of an IP packet's length.
pub(super) const LINK_HEADER_BYTES: u32 = 14;

/// A link that the queue shaper simulates: decides what happens to its packets, in the order of their arrival.
#[derive(Debug)]
pub(super) struct Link {
    effect: Effect,
    /// Whether it loses packets at the moment; for [`Effect::Gemodel`].
    is_bad: bool,
    /// When the last queued packet will have left, by CLOCK_MONOTONIC in nanoseconds; for [`Effect::Rate`].
    free_ns: i64,
}

impl Link {
    pub(super) fn new(effect: Effect) -> Self {
        Self { effect, is_bad: false, free_ns: i64::MIN }
    }

    /// Decides on the packet that arrived at this time of CLOCK_MONOTONIC, at the fault's current strength from 0 to 1.
    /// `ip_bytes` is its length from the IP header on, and 0 unless [`Link::needs_lengths`].
    pub(super) fn fate(&mut self, at_ns: i64, ip_bytes: u32, strength: f64, random: &mut Xoshiro256PlusPlus) -> Fate {
        let mut is_hit = |percent: f64| random.random::<f64>() * 100.0 < percent;
        let drop_if = |is_lost| if is_lost { Fate::Drop } else { Fate::Pass };
        match self.effect {
            // As with netem, packets may overtake each other.
            Effect::Delay { delay_us, jitter_us, distribution } => {
                let (delay_us, jitter_us) = (delay_us as f64 * strength, jitter_us as f64 * strength);
                Fate::HoldUntil(at_ns + hold_ns(delay_us, jitter_us, distribution, random))
            }
            Effect::Loss { loss_percent } => drop_if(is_hit(loss_percent * strength)),
            Effect::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent } => {
                let (turns_percent, loss_percent) = match self.is_bad {
                    true => (leave_percent, bad_loss_percent),
                    false => (enter_percent, good_loss_percent),
                };
                // As with netem, the packet sees the current state, and the next packet the changed one.
                self.is_bad ^= is_hit(turns_percent);
                drop_if(is_hit(loss_percent * strength))
            }
            Effect::Rate { bit_per_s } => {
                let bits = f64::from(8 * (ip_bytes + LINK_HEADER_BYTES));
                let takes_ns = (bits / bit_per_s as f64 * strength * 1e9) as i64;
                self.free_ns = at_ns.max(self.free_ns).saturating_add(takes_ns);
                Fate::HoldUntil(self.free_ns)
            }
            Effect::Partition => drop_if(strength > 0.0),
            Effect::Reorder { reorder_percent, .. } if is_hit(reorder_percent) => Fate::Pass,
            Effect::Reorder { delay_us, .. } => Fate::HoldUntil(at_ns + (delay_us as f64 * strength * 1000.0) as i64),
            // Held for no time, so that it takes the same path through the shaper as a delayed packet.
            Effect::Pass => Fate::HoldUntil(at_ns),
            // The shaper has no packets of these.
            Effect::Null | Effect::Duplicate { .. } | Effect::Corrupt { .. } => Fate::Pass,
            Effect::Pause | Effect::Kill | Effect::Cpu { .. } | Effect::Fsync { .. } | Effect::Maintain { .. } => {
                Fate::Pass
            }
        }
    }

    /// Whether it needs the lengths of packets.
    pub(super) fn needs_lengths(&self) -> bool {
        matches!(self.effect, Effect::Rate { .. })
    }

    /// Whether it ever holds packets; if not, there are none to release when the fault ends.
    pub(super) fn holds(&self) -> bool {
        !matches!(self.effect, Effect::Loss { .. } | Effect::Gemodel { .. } | Effect::Partition)
    }
}

/// Judges the measurements. Returns the evidence as a sentence: `Ok` when it shows the requested effect.
///
/// # Errors
/// The sentence, when it does not.
pub(super) fn judge(event: &mut FaultEvent, seen: &Measurements<'_>) -> std::result::Result<String, String> {
    match seen.asked.effect {
        Effect::Delay { delay_us, jitter_us, .. } => verdict::delay(event, delay_us as f64, jitter_us as f64, seen),
        Effect::Loss { .. } | Effect::Gemodel { .. } => verdict::loss(event, seen),
        Effect::Rate { bit_per_s } => verdict::rate(event, bit_per_s as f64, seen),
        Effect::Partition => verdict::partition(event, seen),
        Effect::Duplicate { duplicate_percent } => {
            verdict::noticed_by_tcp(event, duplicate_percent, "received twice", seen)
        }
        Effect::Corrupt { corrupt_percent } => {
            verdict::noticed_by_tcp(event, corrupt_percent, "refused for their checksum or sent again", seen)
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
        Effect::Maintain { .. } => Err("maintenance is judged by what it did".into()),
    }
}

#[cfg(test)]
mod tests;
