//! Takes log lines out of JSON documents, quoted strings and CSV fields, and removes colour codes.

use std::borrow::Cow;

use serde_json::{Map, Value};

use super::wrapper::is_name;
use super::{Entry, Line, closing_quote};
use crate::time::Timestamp;

const SEPARATORS: [char; 3] = [',', ';', '\t'];
/// Keys under which collectors name the source of a line, the most specific first.
const ORIGIN_KEYS: [&str; 6] = ["pod", "pod_name", "_HOSTNAME", "hostname", "host", "instance"];

const LEVELS: [&str; 8] = ["debug", "info", "warn", "warning", "error", "critical", "fatal", "panic"];
/// Fields of etcd that are not its message.
const DATA_KEYS: [&str; 6] = ["error", "request", "response", "prefix", "detail", "stacktrace"];
/// The most values of a record that are tried as its message.
const MESSAGES_MAX: usize = 4;

/// Returns the lines in a JSON document of any layout; `None` if the text is no such document.
pub fn unpack(text: &str) -> Option<Vec<String>> {
    if !text.starts_with(['{', '[']) || is_plain_record(text) {
        return None;
    }
    Some(find_lines(&serde_json::from_str(text).ok()?, None))
}

/// Whether a line begins as etcd's do, which saves parsing most lines twice.
fn is_plain_record(text: &str) -> bool {
    let after_level = text.strip_prefix("{\"level\":\"").and_then(|rest| rest.split_once('"'));
    after_level.is_some_and(|(_, rest)| rest.starts_with(",\"ts\":"))
}

fn find_lines(value: &Value, origin: Option<&str>) -> Vec<String> {
    match value {
        Value::String(text) => text.lines().filter_map(|line| recognized(&unquote(line), origin)).collect(),
        Value::Array(items) => items.iter().flat_map(|item| find_lines(item, origin)).collect(),
        Value::Object(object) => {
            let origin = find_origin(object).or(origin);
            if object.contains_key("msg")
                && let Some(record) = recognized(&value.to_string(), origin)
            {
                return vec![record];
            }
            // Exports often have the same line under several keys.
            let nested =
                object.values().map(|child| find_lines(child, origin)).max_by_key(Vec::len).unwrap_or_default();
            if !nested.is_empty() || object.contains_key("msg") {
                return nested;
            }
            Vec::from_iter(restore_keys(object).and_then(|record| recognized(&record, origin)))
        }
        _ => Vec::new(),
    }
}

/// Returns a record whose keys a collector has renamed, with etcd's keys. Its values show which is which.
fn restore_keys(object: &Map<String, Value>) -> Option<String> {
    let mut record = object.clone();
    let mut messages = Vec::new();
    for (key, text) in object.iter().filter_map(|(key, value)| Some((key, value.as_str()?))) {
        let restored = match text {
            _ if LEVELS.iter().any(|level| level.eq_ignore_ascii_case(text)) => "level",
            _ if Timestamp::parse(text).is_some() => "ts",
            _ if text.contains(".go:") && !text.contains(' ') => "caller",
            _ => {
                messages.extend((text.contains(' ') && !DATA_KEYS.contains(&key.as_str())).then_some((key, text)));
                continue;
            }
        };
        record.entry(restored).or_insert_with(|| text.into());
    }
    messages.sort_by_key(|(key, _)| !key.to_ascii_lowercase().contains("message"));
    messages.into_iter().take(MESSAGES_MAX).find_map(|(key, message)| {
        record.insert("msg".to_owned(), message.into());
        let text = serde_json::to_string(&record).ok()?;
        let line = Line::parse(&text)?;
        let is_known = line.event.is_some() || line.problem.is_some_and(|problem| problem.failure().is_some());
        // An unknown message under an unknown key may be data, which must not be quoted.
        (is_known || key == "message").then(|| text.clone())
    })
}

/// Whether a line contains the beginning of one of etcd's JSON records.
pub fn is_record_start(line: &str) -> bool {
    line.contains("{\"level\":")
}

fn recognized(line: &str, origin: Option<&str>) -> Option<String> {
    Entry::parse(line)?;
    Some(origin.map_or_else(|| line.to_owned(), |origin| format!("{origin} | {line}")))
}

fn find_origin(object: &Map<String, Value>) -> Option<&str> {
    // A record's own `host` field is about a peer.
    let keys = if object.contains_key("msg") { &ORIGIN_KEYS[..4] } else { &ORIGIN_KEYS };
    let values = keys.iter().filter_map(|key| object.get(*key).or(object.values().find_map(|child| child.get(key))));
    values.filter_map(|value| value.get("name").unwrap_or(value).as_str()).find(|name| is_name(name))
}

/// Returns a line without colour codes, without the quoting of a string or a CSV field, and without space around it.
pub fn unquote(line: &str) -> Cow<'_, str> {
    if line.contains('\u{1b}') {
        return unquote(&anstream::adapter::strip_str(line).to_string()).into_owned().into();
    }
    let line = line.trim();
    if line.starts_with('{') {
        return line.into();
    }
    let field = longest_quoted_field(line).map(|field| field.replace("\"\"", "\""));
    field.or_else(|| unescape_record(line)).map_or(line.into(), Cow::from)
}

/// Unescapes a record that another logger has quoted, as in `msg="{\"level\":...}"`.
fn unescape_record(line: &str) -> Option<String> {
    let (prefix, quoted) = line.split_at_checked(line.find('{')?.checked_sub(1)?)?;
    let end = closing_quote(quoted.strip_prefix('"').filter(|text| text.starts_with("{\\\"level"))?)?;
    Some(format!("{prefix}{}", serde_json::from_str::<String>(&quoted[..end + 2]).ok()?))
}

/// Returns the longest quoted field of a CSV record, which is the message. `None` for other lines.
fn longest_quoted_field(line: &str) -> Option<&str> {
    let mut longest = "";
    let mut rest = line;
    while let Some((unquoted, quoted)) = rest.split_once('"') {
        if !unquoted.is_empty() && !unquoted.ends_with(SEPARATORS) {
            return None;
        }
        let mut end = quoted.find('"')?;
        while quoted[end + 1..].starts_with('"') {
            end += 2 + quoted[end + 2..].find('"')?;
        }
        longest = std::cmp::max_by_key(longest, &quoted[..end], |field| field.len());
        rest = &quoted[end + 1..];
        if !rest.is_empty() && !rest.starts_with(SEPARATORS) {
            return None;
        }
    }
    (!longest.is_empty()).then_some(longest)
}
