//! Parses faults in options, in metadata, and in the names that the older scripts give their runs.

use std::sync::LazyLock;

use regex::Regex;
use run_folder::spec::{Distribution, Effect, Target};

use super::number::Unit;
use super::texts::number_and_rest;

/// The forms of the older scripts' names. Any other name says nothing, since `unhealthy` or `disk_full` would mislead.
static NAMES: LazyLock<[Regex; 7]> = LazyLock::new(|| {
    [
        "(?<kind>baseline)",
        "(?<kind>delay|loss)VALUE(?:_mid|(?<full>_full))?",
        "slow(?<target>leader|follower)(?:(?:_mid|(?<full>_full))(?:2end|(?<value>[0-9.]+[mu]?s))?)?",
        "x?(?<value>[0-9.]+ms)",
        "(?<kind>fs-delay)-VALUE",
        "etcd_(?<kind>fsdelay)(?<full>_delay)_[a-z0-9]+_VALUE",
        "etcd_fsdelay_(?<kind>baseline)_[a-z0-9]+_VALUE",
    ]
    .map(|form| form.replace("VALUE", "(?<value>[0-9.]+(?:[mu]?s)?)"))
    .map(|form| Regex::new(&format!("^{form}$")).expect("the pattern is valid"))
});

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
        let Some((number, unit)) = number_and_rest(value) else { return Self::Unknown };
        let time_unit = if unit.is_empty() { Some(Unit::Milliseconds) } else { Unit::of_symbol(unit) };
        if number == 0.0 && (unit == "%" || time_unit.is_some()) {
            return Self::None;
        }
        let delay_us = time_unit.map(|unit| (number * unit.seconds() * 1e6).round() as u64);
        match (kind, delay_us) {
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

/// What the name of a run says.
#[derive(Debug, Default)]
pub(super) struct RunName {
    pub(super) fault: Option<Fault>,
    pub(super) target: Option<Target>,
    /// Whether the fault lasted for the whole run.
    pub(super) is_full: bool,
}

impl RunName {
    pub(super) fn parse(name: &str) -> Self {
        let name = name.to_ascii_lowercase();
        let Some(parts) = NAMES.iter().find_map(|form| form.captures(&name)) else { return Self::default() };
        let fault = match parts.name("kind").map_or("delay", |kind| kind.as_str()) {
            "baseline" => Some(Fault::None),
            kind => parts.name("value").map(|value| Fault::new(kind, value.as_str())),
        };
        let target = parts.name("target").and_then(|target| parse_target(target.as_str()).ok());
        Self { fault, target, is_full: parts.name("full").is_some() }
    }
}

pub(super) fn parse_option(text: &str) -> Result<Fault, &'static str> {
    match Fault::from_words(text) {
        _ if text == "none" => Ok(Fault::None),
        Fault::Unknown if text != "unknown" => Err("expected 'delay 20ms', 'loss 5%', 'fsync 100ms', none or unknown"),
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
