//! Parses `metadata.txt`, `summary.txt` and `benchmark.log`.

use std::collections::BTreeMap;
use std::path::Path;

use run_folder::Label;
use run_folder::spec::Target;

use super::fault_names::{Fault, parse_target};
use super::lines::{Lines, name};
use super::number::{DecimalMark, Number, Unit};
use crate::{Error, Result};

const LINES_MAX: usize = 10_000;

/// Names of the values that are used.
const NAMES: &str = "bench_node command concurrency duration elapsed_ms ended_unix_ns endpoints etcd_version failed_ops fault \
                     fault_value follower inject_at inject_for label leader max_ms mode nodes p50_ms p95_ms p99_ms run seed \
                     started_unix_ns status target throughput_ops_per_s timestamp total_duration total_ops warm_up";
/// Other names in the scripts for the same values.
const OTHER_NAMES: [(&str, &[&str]); 13] = [
    ("bench_node", &["benchmark_node"]),
    ("concurrency", &["parallelism"]),
    ("duration", &["duration_s"]),
    ("elapsed_ms", &["elapsed (ms)", "elapsed ms"]),
    ("fault_value", &["delay"]),
    ("inject_at", &["inject_at_s"]),
    ("inject_for", &["fault_duration"]),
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
        pairs.center_fault();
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

    /// A variant of the slow-leader script puts its fault in the middle of `total_duration`, in whole seconds.
    fn center_fault(&mut self) {
        if let (Some(total_s), Some(fault_s)) = (self.seconds("total_duration"), self.seconds("inject_for")) {
            let start_s = ((total_s - fault_s) / 2.0).trunc();
            self.values.entry("inject_at".to_owned()).or_insert_with(|| start_s.to_string());
        }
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

    /// Before version 0.3.0, the recorder called it `mode`.
    pub(super) fn command(&self) -> Option<&str> {
        self.get("command").or_else(|| self.get("mode"))
    }

    /// Whether one of the public scripts wrote it; their faults last until the last put at most.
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

    pub(super) fn fault(&self) -> Option<Fault> {
        if self.is_none("fault") {
            Some(Fault::None)
        } else if let Some(words) = self.get("fault") {
            Some(Fault::from_words(words))
        } else {
            let value = self.get("fault_value")?;
            // The scripts pass it to `tc netem`, whose default unit is not ours.
            let has_unit = !value.ends_with(|c: char| c.is_ascii_digit());
            Some(if has_unit { Fault::new(self.get("mode").unwrap_or_default(), value) } else { Fault::Unknown })
        }
    }

    pub(super) fn target(&self) -> Option<Target> {
        if let Some(text) = self.get("target") {
            return parse_target(text).ok();
        }
        // The scripts name the member that they slow down by its role.
        if self.is_of_script()
            && let Some(name) = self.get("follower").or_else(|| self.get("leader"))
        {
            return Some(Target::Member(name.to_owned()));
        }
        match self.command()?.to_ascii_lowercase().trim_start_matches("slow").trim_start_matches(['-', '_', ' ']) {
            "leader" => Some(Target::Leader),
            "follower" => Some(Target::Follower),
            _ => None,
        }
    }
}

/// Splits a text into the number at its start and the rest.
pub(super) fn number_and_rest(text: &str) -> Option<(f64, &str)> {
    let end = text.find(|c: char| !(c.is_ascii_digit() || c == '.' || c == ',')).unwrap_or(text.len());
    let mark = if text[..end].contains(',') { DecimalMark::Comma } else { DecimalMark::Point };
    Some((Number::read(&text[..end], mark)?.value(), text[end..].trim()))
}

/// Whether two values are equal except for rounding.
fn is_the_same(one: &str, other: &str) -> bool {
    one == other
        || match (number_and_rest(one), number_and_rest(other)) {
            (Some((one, _)), Some((other, _))) => (one - other).abs() <= 1.0,
            _ => false,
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
    use run_folder::spec::{Distribution, Effect};

    use super::super::run_name::RunName;
    use super::*;

    fn disk_delay(delay_us: u64) -> Effect {
        Effect::Fsync { delay_us, jitter_us: 0, distribution: Distribution::Uniform }
    }

    fn pairs(text: &str) -> Pairs {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("metadata.txt");
        std::fs::write(&path, text).expect("a file");
        Pairs::read(&path).expect("it can be read")
    }

    #[test]
    fn labels_say_what_was_done() {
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
            ("delay500us", Fault::Known(Effect::delay(500))),
            ("fs-delay-100ms", Fault::Known(disk_delay(100_000))),
            ("etcd_fsdelay_delay_etcd2_300000us", Fault::Known(disk_delay(300_000))),
            ("etcd_fsdelay_baseline_etcd2_0us", Fault::None),
            ("0ms", Fault::None),
            ("loss_mid", Fault::Unknown),
            ("loss200_mid", Fault::Unknown),
            ("slowleader", Fault::Unknown),
            ("unhealthy_leader", Fault::Unknown),
            ("baseline_vs_loss5", Fault::Unknown),
            ("controller", Fault::Unknown),
            ("run7", Fault::Unknown),
        ] {
            assert_eq!(RunName::parse(label).fault.unwrap_or(Fault::Unknown), expected, "{label}");
        }
        assert_eq!(pairs("fault=none\n").fault().unwrap(), Fault::None);
        assert_eq!(pairs("fault=delay 20ms\r\n").fault().unwrap(), Fault::Known(Effect::delay(20_000)));
        assert_eq!(pairs("fault=loss 5%").fault().unwrap(), Fault::Known(Effect::Loss { loss_percent: 5.0 }));
        // More than a plain delay: what it was cannot be said by these.
        assert_eq!(pairs("fault=delay 20ms ± 5ms").fault().unwrap(), Fault::Unknown);
        assert_eq!(pairs("fault=delay 1s 100ms").fault().unwrap(), Fault::Unknown);
        assert_eq!(pairs("fault=delay 20ms and pause").fault().unwrap(), Fault::Unknown);
        assert_eq!(pairs("fault=loss 5% (ramp:5s)").fault().unwrap(), Fault::Unknown);
        assert_eq!(pairs("fault=null fault").fault().unwrap(), Fault::Known(Effect::Null));
        // As the scripts have it.
        for (text, expected) in [
            ("mode=delay\nfault_value=100ms", Fault::Known(Effect::delay(100_000))),
            ("mode=DELAY\ndelay=1.5s", Fault::Known(Effect::delay(1_500_000))),
            ("mode: loss\nfault_value: 10%", Fault::Known(Effect::Loss { loss_percent: 10.0 })),
            ("mode=delay\nfault_value=0ms", Fault::None),
            ("mode=delay\nfault_value=100ms 10ms", Fault::Unknown),
            ("mode=corrupt\nfault_value=5%", Fault::Unknown),
        ] {
            assert_eq!(pairs(text).fault().unwrap(), expected, "{text}");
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
            assert_eq!(pairs(metadata).target().or(RunName::parse(label).target), expected, "{metadata} {label}");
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
