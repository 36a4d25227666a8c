//! Parses `metadata.txt`, `summary.txt` and `benchmark.log`, and faults in labels.

use std::collections::BTreeMap;
use std::path::Path;

use run_folder::Label;
use run_folder::spec::{Distribution, Effect, Target};

use super::lines::{Lines, name};
use super::number::{Number, PLAIN, Style, Unit};
use crate::{Error, Result};

const LINES_MAX: usize = 10_000;

/// Names of the values that are used.
const NAMES: &str = "bench_node concurrency duration elapsed_ms ended_unix_ns endpoints etcd_version failed_ops fault \
                     fault_value follower inject_at inject_for label leader max_ms mode nodes p50_ms p95_ms p99_ms run seed \
                     started_unix_ns status target throughput_ops_per_s timestamp total_ops warm_up";
/// Other names in the scripts for the same values.
const OTHER_NAMES: [(&str, &[&str]); 12] = [
    ("bench_node", &["benchmark_node"]),
    ("concurrency", &["parallelism"]),
    ("duration", &["duration_s"]),
    ("elapsed_ms", &["elapsed (ms)", "elapsed ms"]),
    ("fault_value", &["delay"]),
    ("inject_at", &["inject_at_s"]),
    ("max_ms", &["max", "pmax", "pmax_ms", "latency max"]),
    ("p50_ms", &["p50", "latency median (p50)"]),
    ("p95_ms", &["p95", "latency 95th percentile"]),
    ("p99_ms", &["p99", "latency 99th percentile"]),
    ("throughput_ops_per_s", &["throughput", "throughput_ops_per_sec", "avg throughput (ops/sec)"]),
    ("total_ops", &["total ops", "total puts", "total_puts"]),
];

/// Named values of a file, as `key=value` or `key: value`.
#[derive(Debug, Default)]
pub(super) struct Pairs {
    values: BTreeMap<String, String>,
    pub(super) notes: Vec<String>,
}

impl Pairs {
    pub(super) fn read(path: &Path) -> Result<Self> {
        let name = name(path);
        let mut pairs = Self::default();
        let (mut unknown, mut without_value) = (Vec::new(), Vec::new());
        let mut lines = Lines::open(path)?;
        while let Some(line) = lines.next()? {
            if line.number > LINES_MAX {
                let problem = format!("has more than {LINES_MAX} lines, too many for a metadata or summary file");
                return Err(Error::import(path, problem));
            }
            let Some((key, value)) = line.text.split_once(['=', ':']) else {
                without_value.push(line.number.to_string());
                continue;
            };
            let typed = key.trim().trim_matches(['"', '\'']).to_ascii_lowercase();
            let value = value.trim().trim_matches(['"', '\'']).trim();
            let known = OTHER_NAMES.iter().find(|(_, others)| others.contains(&typed.as_str()));
            let key = known.map_or(typed.as_str(), |(name, _)| name);
            if !NAMES.split(' ').any(|name| name == key) {
                unknown.push(typed.clone());
            }
            let known = pairs.values.entry(key.to_owned()).or_insert_with(|| value.to_owned()).clone();
            if !is_the_same(&known, value) {
                pairs
                    .notes
                    .push(format!("{name}: conflicting values for {typed} ({known} and {value}); using the first"));
            }
        }
        if !unknown.is_empty() {
            let keys = unknown.join(", ");
            pairs.notes.push(format!("{name}: ignored unknown keys: {keys}"));
        }
        if !without_value.is_empty() {
            let (line, have) = if without_value.len() == 1 { ("line", "has") } else { ("lines", "have") };
            pairs.notes.push(format!("{name}: {line} {} {have} no key=value pair", without_value.join(", ")));
        }
        Ok(pairs)
    }

    /// Returns a value; `None` for an empty one and for `none`.
    pub(super) fn get(&self, key: &str) -> Option<&str> {
        let value = self.values.get(key)?.as_str();
        (!value.is_empty() && value != "none" && value != "-").then_some(value)
    }

    /// Whether the value exists and is `none`.
    pub(super) fn is_none(&self, key: &str) -> bool {
        self.values.get(key).is_some_and(|value| value == "none")
    }

    /// Whether Laggard's recorder wrote the file.
    pub(super) fn is_recorded(&self) -> bool {
        self.get("started_unix_ns").is_some()
    }

    /// Whether one of the two public scripts wrote it; their faults last until the last put.
    pub(super) fn is_of_script(&self) -> bool {
        !self.is_recorded() && self.get("fault_value").is_some()
    }

    /// Returns a number without its suffix, as in `97 ops/sec`.
    pub(super) fn number(&self, key: &str) -> Option<f64> {
        number_and_rest(self.get(key)?).map(|(number, _)| number)
    }

    /// Returns a time in seconds; its unit is optional.
    pub(super) fn seconds(&self, key: &str) -> Option<f64> {
        let (number, rest) = number_and_rest(self.get(key)?)?;
        match rest {
            "" => Some(number),
            unit => Some(number * Unit::of_symbol(unit)?.seconds()),
        }
    }

    pub(super) fn whole<T: std::str::FromStr>(&self, key: &str) -> Option<T> {
        self.get(key)?.parse().ok()
    }
}

/// Splits a text into the number at its start and the rest.
fn number_and_rest(text: &str) -> Option<(f64, &str)> {
    let end = text.find(|c: char| !(c.is_ascii_digit() || c == '.' || c == ',')).unwrap_or(text.len());
    let style = if text[..end].contains(',') { Style { decimal: ',', ..PLAIN } } else { PLAIN };
    Some((Number::read(&text[..end], style)?.value(), text[end..].trim()))
}

/// Whether two values are equal except for rounding.
fn is_the_same(one: &str, other: &str) -> bool {
    one == other
        || match (number_and_rest(one), number_and_rest(other)) {
            (Some((one, _)), Some((other, _))) => (one - other).abs() <= 1.0,
            _ => false,
        }
}

/// The fault of an older recording.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Fault {
    None,
    Known(Effect),
    Unknown,
}

impl From<Option<Effect>> for Fault {
    fn from(effect: Option<Effect>) -> Self {
        effect.map_or(Self::Unknown, Self::Known)
    }
}

/// Returns the fault in `metadata.txt`, else that in the label.
pub(super) fn fault(metadata: &Pairs, label: &str) -> Fault {
    if metadata.is_none("fault") {
        return Fault::None;
    }
    if let Some(words) = metadata.get("fault") {
        return effect(words).into();
    }
    if let Some(value) = metadata.get("fault_value") {
        return of_script(metadata.get("mode").unwrap_or_default(), value);
    }
    let label = label.to_ascii_lowercase();
    let is_without = ["baseline", "control", "nofault", "no_fault", "healthy"].iter().any(|word| label.contains(word));
    match is_without || label.trim_start_matches('x') == "0ms" {
        true => Fault::None,
        false => effect(&label).into(),
    }
}

/// Parses a script's arguments of `tc netem`: `delay` and `100ms`, `loss` and `10%`.
fn of_script(mode: &str, value: &str) -> Fault {
    let Some((number, unit)) = number_and_rest(value) else { return Fault::Unknown };
    match (mode, unit, Unit::of_symbol(unit)) {
        (_, "%" | "ms" | "s" | "us", _) if number == 0.0 => Fault::None,
        ("loss", "%", _) if number <= 100.0 => Fault::Known(Effect::Loss { loss_percent: number }),
        ("delay", _, Some(unit)) => Fault::Known(Effect::delay((number * unit.seconds() * 1e6).round() as u64)),
        _ => Fault::Unknown,
    }
}

/// Parses a fault in words (`delay 20ms`, `loss 5%`) or in a label (`loss20_mid`, `delay100_full`,
/// `slowleader_mid20ms`).
fn effect(text: &str) -> Option<Effect> {
    if let Some(control) = [Effect::Null, Effect::Pass].into_iter().find(|control| control.to_string() == text) {
        return Some(control);
    }
    // Several faults, one whose strength changes, or one with jitter: more than these can say.
    if text.contains(" and ") || text.contains(['(', '±']) {
        return None;
    }
    if text.contains("loss") {
        let (loss_percent, _) = number_after(text, "loss")?;
        return (loss_percent <= 100.0).then_some(Effect::Loss { loss_percent });
    }
    // `latency_20ms.log` and `latency_x20ms.log` beside each other have no other label.
    let is_bare = text.trim_start_matches('x').strip_suffix("ms").is_some_and(|number| number.parse::<f64>().is_ok());
    let is_disk = ["fsync", "fsdelay", "fs-delay", "fs_delay", "disk"].iter().any(|word| text.contains(word));
    if !(is_disk || is_bare || text.contains("delay") || text.contains("slow")) {
        return None;
    }
    let ms = ms_after(text, "delay")
        .or_else(|| number_before(text, "ms"))
        .or_else(|| Some(number_before(text, "us")? / 1e3))
        .or_else(|| ms_after(text, "slow"))
        .filter(|ms| *ms > 0.0 && *ms < 1e6)?;
    let delay_us = (ms * 1e3).round() as u64;
    Some(if is_disk { disk_delay(delay_us) } else { Effect::delay(delay_us) })
}

fn disk_delay(delay_us: u64) -> Effect {
    Effect::Fsync { delay_us, jitter_us: 0, distribution: Distribution::Uniform }
}

/// Returns the number after a word and the rest, with at most a space or a similar separator between them.
fn number_after<'a>(text: &'a str, word: &str) -> Option<(f64, &'a str)> {
    let rest = text.split_once(word)?.1.trim_start_matches([' ', '_', '-', '=']);
    let end = rest.find(|c: char| !(c.is_ascii_digit() || c == '.')).unwrap_or(rest.len());
    Some((rest[..end].trim_end_matches('.').parse().ok()?, &rest[end..]))
}

/// Returns the time after a word in milliseconds, which is also its default unit.
fn ms_after(text: &str, word: &str) -> Option<f64> {
    let (number, rest) = number_after(text, word)?;
    let unit = rest.split(|c: char| !c.is_ascii_alphabetic()).next().and_then(Unit::of_symbol);
    Some(unit.map_or(number, |unit| number * unit.seconds() * 1e3))
}

/// The number that ends right before a unit.
fn number_before(text: &str, unit: &str) -> Option<f64> {
    text.match_indices(unit).find_map(|(at, _)| {
        let start = text[..at].trim_end_matches(|c: char| c.is_ascii_digit() || c == '.').len();
        text[start..at].trim_start_matches('.').parse().ok()
    })
}

/// Returns the fault's target in `metadata.txt` or in the label.
pub(super) fn target(metadata: &Pairs, label: &str) -> Option<Target> {
    if let Some(text) = metadata.get("target") {
        return match text {
            "leader" => Some(Target::Leader),
            "follower" => Some(Target::Follower),
            "all" => Some(Target::All),
            // Several that were hit are no member.
            member => (!member.contains(',')).then(|| Target::Member(member.to_owned())),
        };
    }
    // The scripts name the member that they slow down by its role.
    if metadata.is_of_script()
        && let Some(name) = metadata.get("follower").or_else(|| metadata.get("leader"))
    {
        return Some(Target::Member(name.to_owned()));
    }
    let mode = metadata.get("mode").unwrap_or_default();
    let says = |word: &str| [label, mode].iter().any(|text| text.to_ascii_lowercase().contains(word));
    match (says("leader"), says("follower")) {
        (true, false) => Some(Target::Leader),
        (false, true) => Some(Target::Follower),
        _ => None,
    }
}

/// Converts any name of a run to a label. Invalid characters become `_`.
pub(super) fn label(text: &str) -> Option<Label> {
    let text: String = text.chars().map(|c| if Label::may_hold(c) { c } else { '_' }).collect();
    let text = text.trim_start_matches(|c: char| !c.is_ascii_alphanumeric());
    let text = &text[..text.len().min(run_folder::label::LABEL_CHARS_MAX)];
    Label::new(text.trim_end_matches('.')).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(text: &str) -> Pairs {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("metadata.txt");
        std::fs::write(&path, text).expect("a file");
        Pairs::read(&path).expect("it can be read")
    }

    #[test]
    fn labels_say_what_was_done() {
        let nothing = Pairs::default();
        for (label, expected) in [
            ("baseline", Fault::None),
            ("loss20_mid", Fault::Known(Effect::Loss { loss_percent: 20.0 })),
            ("loss0.5_full", Fault::Known(Effect::Loss { loss_percent: 0.5 })),
            ("delay100_full", Fault::Known(Effect::delay(100_000))),
            ("slowleader_mid20ms", Fault::Known(Effect::delay(20_000))),
            ("slowfollower_full2.5ms", Fault::Known(Effect::delay(2_500))),
            ("20ms", Fault::Known(Effect::delay(20_000))),
            ("x5ms", Fault::Known(Effect::delay(5_000))),
            ("delay2s", Fault::Known(Effect::delay(2_000_000))),
            ("delay500us_30s", Fault::Known(Effect::delay(500))),
            ("fs-delay-100ms", Fault::Known(disk_delay(100_000))),
            ("etcd_fsdelay_delay_etcd2_300000us", Fault::Known(disk_delay(300_000))),
            ("etcd_fsdelay_baseline_etcd2_0us", Fault::None),
            ("0ms", Fault::None),
            ("loss_mid", Fault::Unknown),
            ("loss200_mid", Fault::Unknown),
            ("slowleader", Fault::Unknown),
            ("run7", Fault::Unknown),
        ] {
            assert_eq!(fault(&nothing, label), expected, "{label}");
        }
        assert_eq!(fault(&pairs("fault=none\n"), "loss20_mid"), Fault::None);
        assert_eq!(fault(&pairs("fault=delay 20ms\r\n"), "x"), Fault::Known(Effect::delay(20_000)));
        assert_eq!(fault(&pairs("fault=loss 5%"), "x"), Fault::Known(Effect::Loss { loss_percent: 5.0 }));
        // More than a plain delay: what it was cannot be said by these.
        assert_eq!(fault(&pairs("fault=delay 20ms ± 5ms"), "delay20_mid"), Fault::Unknown);
        assert_eq!(fault(&pairs("fault=delay 20ms and pause"), "delay20_mid"), Fault::Unknown);
        assert_eq!(fault(&pairs("fault=loss 5% (ramp:5s)"), "loss5_mid"), Fault::Unknown);
        assert_eq!(fault(&pairs("fault=null fault"), "x"), Fault::Known(Effect::Null));
        // As the scripts have it.
        for (text, expected) in [
            ("mode=delay\nfault_value=100ms", Fault::Known(Effect::delay(100_000))),
            ("mode=delay\ndelay=1.5s", Fault::Known(Effect::delay(1_500_000))),
            ("mode: loss\nfault_value: 10%", Fault::Known(Effect::Loss { loss_percent: 10.0 })),
            ("mode=delay\nfault_value=0ms", Fault::None),
            ("mode=delay\nfault_value=100ms 10ms", Fault::Unknown),
            ("mode=corrupt\nfault_value=5%", Fault::Unknown),
        ] {
            assert_eq!(fault(&pairs(text), "loss5_mid"), expected, "{text}");
        }
    }

    #[test]
    fn targets_come_from_metadata_or_words() {
        for (metadata, label, expected) in [
            ("target=etcd2", "slowleader_mid20ms", Some(Target::Member("etcd2".to_owned()))),
            ("target=follower", "x", Some(Target::Follower)),
            ("mode=slow-leader", "delay20_mid", Some(Target::Leader)),
            ("", "slowfollower_mid20ms", Some(Target::Follower)),
            ("mode=sweep", "delay20_mid", None),
            ("target=etcd0,etcd1", "delay20_mid", None),
            ("target=none", "delay20_mid", None),
            ("fault_value=20ms\nfollower=etcd1", "x", Some(Target::Member("etcd1".to_owned()))),
            ("delay=20ms\nleader=etcd0", "x", Some(Target::Member("etcd0".to_owned()))),
        ] {
            assert_eq!(target(&pairs(metadata), label), expected, "{metadata} {label}");
        }
    }

    #[test]
    fn what_is_not_understood_is_named() {
        let found =
            pairs("p50_ms=52\nregion=eu-west\nhello\nLatency median (p50)       : 500 ms\nThroughput : 97 ops/sec\n");
        assert_eq!((found.number("p50_ms"), found.number("throughput_ops_per_s")), (Some(52.0), Some(97.0)));
        insta::assert_snapshot!(found.notes.join("\n"), @"
        metadata.txt: conflicting values for latency median (p50) (52 and 500 ms); using the first
        metadata.txt: ignored unknown keys: region
        metadata.txt: line 3 has no key=value pair
        ");
        assert_eq!(pairs("p50_ms=52.4\np50=52\ninject_at=2.5s\n").notes, [""; 0]);
    }

    #[test]
    fn what_a_label_cannot_hold_is_replaced() {
        for (text, expected) in [("loss 20%", "loss_20_"), ("_x", "x"), ("a/../b.", "a_.._b"), ("é", "")] {
            assert_eq!(label(text).map(String::from).unwrap_or_default(), expected, "{text}");
        }
    }
}
