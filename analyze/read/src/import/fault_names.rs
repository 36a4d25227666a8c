//! Parses faults in options and in metadata.

use clap::ValueEnum;
use run_folder::spec::{BurstKind, Distribution, Effect, FaultKind, Maintenance, Target};
use run_folder::units;

use super::number::Unit;
use super::texts::number_and_rest;

/// The fault of an older recording.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Fault {
    None,
    Known(Effect),
    Unknown,
}

impl Fault {
    /// Parses a kind and a value, such as `loss` and `10%`. The default units are percent and milliseconds.
    pub(super) fn new(kind: &str, value: &str) -> Self {
        let value = value.to_ascii_lowercase();
        let Some((number, unit)) = number_and_rest(&value) else { return Self::Unknown };
        let time_unit = if unit.is_empty() { Some(Unit::Milliseconds) } else { Unit::of_symbol(unit) };
        if number == 0.0 && (unit == "%" || time_unit.is_some()) {
            return Self::None;
        }
        let delay_us = time_unit.map(|unit| (number * unit.seconds() * 1e6).round() as u64);
        match (kind.to_ascii_lowercase().as_str(), delay_us) {
            ("loss", _) if ["", "%"].contains(&unit) && number <= 100.0 => {
                Self::Known(Effect::Loss { loss_percent: number })
            }
            ("delay" | "slow", Some(delay_us @ ..1_000_000_000)) => Self::Known(Effect::delay(delay_us)),
            ("fsync" | "fsdelay" | "fs-delay" | "fs_delay" | "disk", Some(delay_us @ ..1_000_000_000)) => {
                Self::Known(Effect::Fsync { delay_us, jitter_us: 0, distribution: Distribution::Uniform })
            }
            _ => Self::Unknown,
        }
    }

    /// Parses words that end in one value, such as `packet loss 5%`. A fault with jitter or a shape is unknown.
    pub(super) fn from_words(text: &str) -> Self {
        let text = text.to_ascii_lowercase();
        if let Some(control) = [Effect::Null, Effect::Pass].into_iter().find(|control| control.to_string() == text) {
            return Self::Known(control);
        }
        let (words, value) = text.split_at(text.find(|c: char| c.is_ascii_digit()).unwrap_or(0));
        let kinds = ["loss", "fsync", "fsdelay", "fs-delay", "fs_delay", "disk", "delay", "slow"];
        match kinds.into_iter().find(|kind| words.contains(kind)) {
            Some(kind) if !words.contains(" and ") && !words.ends_with('.') => Self::new(kind, value),
            _ => Self::Unknown,
        }
    }
}

impl std::fmt::Display for Fault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::None => f.write_str("none"),
            Self::Known(effect) => write!(f, "{effect}"),
            Self::Unknown => f.write_str("unknown"),
        }
    }
}

pub(super) fn parse_option(text: &str) -> Result<Fault, &'static str> {
    let (kind, value) = text.split_once([' ', '=']).unwrap_or((text, ""));
    let effect = FaultKind::from_str(kind, true).ok().and_then(|kind| parse_effect(kind, value.trim()));
    match effect.map_or_else(|| Fault::from_words(text), Fault::Known) {
        _ if text == "none" => Ok(Fault::None),
        Fault::Unknown if text != "unknown" => Err(
            r#"expected a kind of `recorder run --fault` and any value, as in kill or "delay 20ms"; none; or unknown"#,
        ),
        fault => Ok(fault),
    }
}

/// Parses the recorder's kinds that the older scripts lack.
fn parse_effect(kind: FaultKind, value: &str) -> Option<Effect> {
    let shares: Option<Vec<f64>> = value.split(',').map(parse_percent).collect();
    Some(match (kind, value, shares.as_deref()) {
        (FaultKind::Partition, "", _) => Effect::Partition,
        (FaultKind::Pause, "", _) => Effect::Pause,
        (FaultKind::Kill, "", _) => Effect::Kill,
        (FaultKind::Pass, "", _) => Effect::Pass,
        (FaultKind::Null, "", _) => Effect::Null,
        (FaultKind::Cpu, _, Some(&[cpu_percent])) => Effect::Cpu { cpu_percent },
        (FaultKind::Corrupt, _, Some(&[corrupt_percent])) => Effect::Corrupt { corrupt_percent },
        (FaultKind::Duplicate, _, Some(&[duplicate_percent])) => Effect::Duplicate { duplicate_percent },
        (FaultKind::Gemodel, _, Some(&[enter_percent, leave_percent, ref losses @ ..]))
            if losses.len() <= 2 && enter_percent.min(leave_percent) > 0.0 =>
        {
            let bad_loss_percent = losses.first().copied().unwrap_or(100.0);
            let good_loss_percent = losses.get(1).copied().unwrap_or(0.0);
            Effect::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent }
        }
        (FaultKind::Rate, ..) => Effect::Rate { bit_per_s: parse_positive(value, units::Unit::BIT_PER_SECOND)? as u64 },
        (FaultKind::Reorder, ..) => {
            let (share, delay) = value.split_once(',')?;
            let delay_ms = parse_positive(delay, units::Unit::MILLISECOND)?;
            Effect::Reorder { reorder_percent: parse_percent(share)?, delay_us: (delay_ms * 1e3).round() as u64 }
        }
        _ => Effect::Maintain { task: parse_task(kind, value)? },
    })
}

fn parse_task(kind: FaultKind, value: &str) -> Option<Maintenance> {
    Some(match (kind, value) {
        (FaultKind::Defrag, "") => Maintenance::Defrag,
        (FaultKind::Compact, "") => Maintenance::Compact,
        (FaultKind::Snapshot, "") => Maintenance::Snapshot,
        (FaultKind::MoveLeader, "") => Maintenance::MoveLeader,
        (FaultKind::Restart, "") => Maintenance::Restart,
        (FaultKind::Replace, "") => Maintenance::Replace,
        (FaultKind::Upgrade, _) => Maintenance::Upgrade { to: value.parse().ok()? },
        (FaultKind::WriteBurst, _) => Maintenance::Burst { kind: BurstKind::Write, clients: value.parse().ok()? },
        (FaultKind::ReadBurst, _) => Maintenance::Burst { kind: BurstKind::Read, clients: value.parse().ok()? },
        _ => return None,
    })
}

fn parse_percent(text: &str) -> Option<f64> {
    units::parse_in(text.trim(), units::Unit::PERCENT).ok().filter(|percent| (0.0..=100.0).contains(percent))
}

fn parse_positive(text: &str, unit: units::Unit) -> Option<f64> {
    units::parse_in(text.trim(), unit).ok().filter(|value| *value > 0.0)
}

pub(super) fn parse_target(text: &str) -> Result<Target, &'static str> {
    match text {
        "leader" => Ok(Target::Leader),
        "follower" => Ok(Target::Follower),
        "all" => Ok(Target::All),
        _ if text.is_empty() || text.contains(',') => Err("expected leader, follower, all, or the name of one member"),
        member => Ok(Target::Member(member.to_owned())),
    }
}
