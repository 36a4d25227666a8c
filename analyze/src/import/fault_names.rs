//! Parses faults in options and in metadata.

use run_folder::spec::{Distribution, Effect, Target};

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
    match Fault::from_words(text) {
        _ if text == "none" => Ok(Fault::None),
        Fault::Unknown if text != "unknown" => {
            Err(r#"expected "delay 20ms", "loss 5%", "fsync 100ms", none or unknown"#)
        }
        fault => Ok(fault),
    }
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
