//! Names settings and their values.

use run_folder::operation::Kind;
use run_folder::units::bytes_as_typed;

use super::numbers::counted;
use super::{enumerate, operation_noun};
use crate::compare::design::Setting;

/// The most values of a setting that a phrase names.
const VALUES_MAX: usize = 3;
/// Settings that count something, with the singular of that.
const COUNTS: [(&str, &str); 7] = [
    ("clients", "client"),
    ("connections", "connection"),
    ("keys", "key"),
    ("leases.count", "lease"),
    ("lock.candidates", "candidate"),
    ("nodes", "member"),
    ("watchers", "watcher"),
];
const UNIT_SUFFIXES: [&str; 6] = ["_ms", "_per_s", "_s", "_bytes", ".bytes", ".percent"];

fn counted_noun(setting: &Setting) -> Option<&'static str> {
    COUNTS.iter().find(|(key, _)| *key == setting.key).map(|(_, noun)| *noun)
}

fn unit_suffix(setting: &Setting) -> &'static str {
    UNIT_SUFFIXES.into_iter().find(|suffix| setting.key.ends_with(suffix)).unwrap_or_default()
}

fn name(setting: &Setting) -> String {
    if let Some(heading) = setting.given_heading() {
        return heading.to_owned();
    }
    if let Some(noun) = counted_noun(setting) {
        return format!("{noun}s");
    }
    let suffix = unit_suffix(setting);
    match (setting.key.trim_end_matches(suffix), suffix) {
        ("attach", _) => "clients".to_owned(),
        ("target", _) => "fault on".to_owned(),
        ("tls", _) => "TLS".to_owned(),
        ("rtt", _) => "round trip".to_owned(),
        ("leases.ttl", _) => "lease TTL".to_owned(),
        ("leases.renew", _) => "renewal interval".to_owned(),
        ("lock.ttl", _) => "lock TTL".to_owned(),
        ("on_timeout.then", _) => "on-timeout".to_owned(),
        ("on_timeout.after", _) => "attempt timeout".to_owned(),
        (stem, "") => stem.replace('_', "-").replace('.', " "),
        (stem, "_bytes" | ".bytes") => format!("{} size", stem.replace(['_', '.'], " ")),
        (stem, _) => stem.replace(['_', '.', '-'], " "),
    }
}

/// Returns a value with all its digits, because values that were chosen must stay apart.
fn value(setting: &Setting) -> String {
    if setting.given_heading().is_some() {
        return setting.value.clone().unwrap_or_default();
    }
    let unit = if setting.key.ends_with("-bytes") { "_bytes" } else { unit_suffix(setting) };
    match (setting.number(), unit) {
        (Some(bytes), "_bytes" | ".bytes") => bytes_as_typed(bytes),
        (Some(ms), "_ms") if ms >= 1e3 => format!("{} s", ms / 1e3),
        (Some(ms), "_ms") => format!("{ms} ms"),
        (Some(rate), "_per_s") => format!("{rate}/s"),
        (Some(seconds), "_s") => format!("{seconds} s"),
        (Some(percent), ".percent") => format!("{percent} %"),
        _ if let Some(text) = &setting.value => value_in_words(&setting.key, text),
        _ if counted_noun(setting).is_some() => "0".to_owned(),
        _ if ["watch_kind", "leases.kind"].contains(&setting.key.as_str()) => "etcd".to_owned(),
        _ if setting.key == "keepalive_ms" => "off".to_owned(),
        _ if setting.key == "on_timeout.then" => "wait".to_owned(),
        _ if setting.key.starts_with("rtt") || setting.key.starts_with("disk-latency") => "none".to_owned(),
        _ => "default".to_owned(),
    }
}

fn value_in_words(key: &str, value: &str) -> String {
    match (key, value) {
        ("attach", "round-robin" | "balanced" | "pinned") => value.to_owned(),
        ("attach", member) => format!("on {}", value_in_words("target", member)),
        ("target", "leader") => "the leader".to_owned(),
        ("target", "follower") => "a follower".to_owned(),
        ("target", "healthy-follower") => "a healthy follower".to_owned(),
        ("target", "target") => "the slow member".to_owned(),
        ("target", "all") => "every member".to_owned(),
        ("scope", scope) => format!("{} traffic", scope.trim_end_matches('s')),
        ("mix", mix) => match mix.split_once('=') {
            Some((kind, _)) if !mix.contains(',') => format!("{}s", operation_noun(Kind::named(kind))),
            _ => mix.to_owned(),
        },
        _ => value.replace('_', "-"),
    }
}

/// Returns the heading of a column of values.
pub(super) fn heading(settings: &[Setting]) -> String {
    settings.iter().map(name).collect::<Vec<_>>().join(", ")
}

/// Returns the values for a cell.
pub(super) fn cell(settings: &[Setting]) -> String {
    settings.iter().map(value).collect::<Vec<_>>().join(", ")
}

/// Names one or more values of a dimension, as in `3 and 5 members`, or `a round trip of 70 ms`.
pub(super) fn phrase(rows: &[&[Setting]]) -> String {
    let [first] = rows[0] else {
        let rows: Vec<_> = rows.iter().map(|row| list(row)).collect();
        return enumerate(&rows, VALUES_MAX);
    };
    let values: Vec<_> = rows.iter().map(|row| cell(row)).collect();
    let values = enumerate(&values, VALUES_MAX);
    let name = name(first);
    match counted_noun(first) {
        Some(noun) if values == "1" => counted(1, noun),
        Some(_) => format!("{values} {name}"),
        None if ["target", "scope"].contains(&first.key.as_str()) => format!("the fault on {values}"),
        None if first.key == "attach" && !values.contains("on ") => format!("{values} {name}"),
        None if first.key == "mix" && !values.contains('=') => values,
        None if unit_suffix(first).is_empty() || rows.iter().any(|row| row[0].value.is_none()) => {
            format!("{name} {values}")
        }
        None => format!("{} {name} of {values}", if name.starts_with(['a', 'e', 'i', 'o']) { "an" } else { "a" }),
    }
}

/// Names different settings, as in `5 members and a round trip of 2 ms`.
pub(super) fn list(settings: &[Setting]) -> String {
    let phrases: Vec<_> = settings.iter().map(|setting| phrase(&[std::slice::from_ref(setting)])).collect();
    enumerate(&phrases, phrases.len())
}
