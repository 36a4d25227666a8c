//! Names settings and their values, and says what changing one gained and cost.

use std::collections::HashMap;

use run_folder::units::bytes_as_typed;

use super::doubts::uncertain_because;
use super::numbers::{self, counted};
use super::phrases::quantity_name;
use super::variants::undecided_headline;
use super::{capitalized, enumerate, join_clauses};
use crate::claims::variants::Tradeoff;
use crate::judge::Finding;
use crate::judge::design::{Setting, SettingTable};
use crate::judge::variants::{Variant, Variants, arrange_by_setting};
use crate::observe::Unit;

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
    if let Some(noun) = counted_noun(setting) {
        return format!("{noun}s");
    }
    let suffix = unit_suffix(setting);
    match (setting.key.trim_end_matches(suffix), suffix) {
        ("rtt", _) => "round trip".to_owned(),
        ("leases.ttl", _) => "lease TTL".to_owned(),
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
    let unit = if setting.key.ends_with("-bytes") { "_bytes" } else { unit_suffix(setting) };
    match (setting.number(), unit) {
        (Some(bytes), "_bytes" | ".bytes") => bytes_as_typed(bytes),
        (Some(ms), "_ms") if ms >= 1e3 => format!("{} s", ms / 1e3),
        (Some(ms), "_ms") => format!("{ms} ms"),
        (Some(rate), "_per_s") => format!("{rate}/s"),
        (Some(seconds), "_s") => format!("{seconds} s"),
        (Some(percent), ".percent") => format!("{percent} %"),
        _ if setting.key == "mix" => setting.value.clone().unwrap_or_default(),
        _ if setting.value.is_some() => setting.value.clone().unwrap_or_default().replace('_', "-"),
        _ if counted_noun(setting).is_some() => "0".to_owned(),
        _ if setting.key == "keepalive_ms" => "off".to_owned(),
        _ if setting.key == "on_timeout.then" => "wait".to_owned(),
        _ if setting.key.starts_with("rtt") || setting.key.starts_with("disk-latency") => "none".to_owned(),
        _ => "default".to_owned(),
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

/// Names one or more rows of a table, to follow `with`: `3 and 5 members`, or `a round trip of 70 ms`.
pub(super) fn phrase(rows: &[&[Setting]]) -> String {
    let [first] = rows[0] else {
        let rows: Vec<_> = rows.iter().map(|row| list(row)).collect();
        return rows.join(", and with ");
    };
    let values: Vec<_> = rows.iter().map(|row| cell(row)).collect();
    let values = enumerate(&values, values.len());
    let name = name(first);
    match counted_noun(first) {
        Some(noun) if values == "1" => counted(1, noun),
        Some(_) => format!("{values} {name}"),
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

/// Compares variants by their settings, with a sentence for each table; `None` if those do not tell them apart.
pub(super) fn headline(variants: &[Variant], pairs: &[Variants]) -> Option<String> {
    let tables = arrange_by_setting(variants);
    let sentences = tables.iter().map(|table| compare_naming_shared(table, variants, pairs));
    sentences.reduce(|earlier, sentence| format!("{earlier} {sentence}"))
}

/// Compares the rows of a table that has no title to say which of several it is.
pub(super) fn compare_naming_shared(table: &SettingTable, variants: &[Variant], pairs: &[Variants]) -> String {
    let sentence = compare(table, variants, pairs);
    if table.shared.is_empty() { sentence } else { format!("{}: {sentence}", capitalized(&list(&table.shared))) }
}

/// Compares the rows of a table. `pairs` has each pair of `variants` in both orders.
pub(super) fn compare(table: &SettingTable, variants: &[Variant], pairs: &[Variants]) -> String {
    let rows: HashMap<_, _> =
        table.rows.iter().enumerate().map(|(row, (variant, _))| (&variants[*variant].name, row)).collect();
    let pairs: Vec<_> =
        pairs.iter().filter_map(|pair| Some((*rows.get(&pair.name)?, *rows.get(&pair.other)?, pair))).collect();
    if let Some(tradeoff) = Tradeoff::find(&pairs) {
        return describe_tradeoff(table, &tradeoff);
    }
    let named: Vec<_> =
        table.rows.iter().map(|(row, values)| Variant { name: list(values), ..variants[*row].clone() }).collect();
    let named_pairs = pairs.iter().map(|&(row, other, pair)| Variants {
        name: named[row].name.clone(),
        other: named[other].name.clone(),
        findings: pair.findings.clone(),
    });
    undecided_headline(&named, &named_pairs.collect::<Vec<_>>())
}

fn describe_tradeoff(table: &SettingTable, tradeoff: &Tradeoff<'_>) -> String {
    let [earlier, later] = tradeoff.rows.map(|row| &table.rows[row].1);
    let order = if tradeoff.leads_with_doubt() { [false, true] } else { [true, false] };
    let sentences = order.into_iter().filter_map(|is_certain| describe_changes(tradeoff, is_certain));
    let text = sentences.reduce(|first, second| format!("{first} {}", capitalized(&second)));
    format!("With {} instead of {}, {}", list(later), cell(earlier), text.unwrap_or_default())
}

/// Returns one sentence with the gains and the costs that are certain, or with those that are not.
fn describe_changes(tradeoff: &Tradeoff<'_>, is_certain: bool) -> Option<String> {
    let mut findings = Vec::new();
    let mut sides = Vec::new();
    for (side, is_gain) in [(&tradeoff.gains, true), (&tradeoff.costs, false)] {
        let chosen = side.iter().copied().filter(|finding| finding.is_harm() == is_certain);
        let changes: Vec<_> = chosen.clone().map(|finding| change(finding, is_gain)).collect();
        sides.extend((!changes.is_empty()).then(|| join_clauses(&changes)));
        findings.extend(chosen);
    }
    let first = findings.first()?;
    let caveat = if !is_certain {
        format!("; that is not certain, {}", uncertain_because(first))
    } else if findings.iter().any(|finding| finding.level.as_ref().is_some_and(|level| level.runs() == 1)) {
        " (seen in a single run)".to_owned()
    } else {
        String::new()
    };
    Some(format!("{}{caveat}.", sides.join(", but ")))
}

/// Says how a quantity changed from the earlier row to the later one. A gain is a harm of the earlier row.
fn change(finding: &Finding, is_gain: bool) -> String {
    let quantity = finding.quantity;
    let (Some(worse), Some(better)) = (&finding.level, &finding.reference) else {
        return format!("{} was {}", quantity_name(quantity), if is_gain { "better" } else { "worse" });
    };
    let [from, to] = if is_gain { [worse, better] } else { [better, worse] };
    let verb = if to.value > from.value { "rose" } else { "fell" };
    let [from, to] = [from, to].map(|level| {
        let text = numbers::level(quantity, level);
        // A range has a `to` of its own.
        if quantity.unit() == Unit::Ms { text.replace(" to ", "-") } else { text }
    });
    format!("{} {verb} from {from} to {to}", quantity_name(quantity))
}
