//! Reads flat JSON lines as a table whose header is their keys, and refuses other JSON.

use std::io::BufReader;
use std::path::Path;

use run_folder::shell::quoted;
use serde::de::IgnoredAny;
use serde_json::{Deserializer, Map, Value};
use terminal_text::printable_lines;

use super::cells::Row;
use super::lines::{self, Line, Lines};
use crate::{Error, Result};

/// Each key is a column, which takes memory for every line.
const KEYS_MAX: usize = 100;
/// A program for jq that writes each object in one line, and joins its nested keys with `_`.
const FLATTEN: &str = r#"[tostream | select(length == 2) | {(.[0] | join("_")): (.[1] | scalars)}] | add"#;

/// Returns the keys of all lines; `None` if the file is not JSON.
pub(super) fn find_keys(path: &Path) -> Result<Option<Vec<String>>> {
    let content = lines::open(path)?;
    let Some(&opening @ (b'{' | b'[')) = content.head().trim_ascii_start().first() else { return Ok(None) };
    let first_line = Lines::open(path)?.next();
    if first_line.is_ok_and(|line| line.is_some_and(|line| parse_object(&line).is_some())) {
        return collect_keys(path).map(Some);
    }
    // The lines of a plain log may begin with a bracket too.
    let mut values = Deserializer::from_reader(BufReader::new(content)).into_iter::<IgnoredAny>();
    if values.any(|value| value.is_err_and(|error| !error.is_eof())) {
        return Ok(None);
    }
    Err(if opening == b'[' {
        refuse(path, "is a JSON array", ".[] | ")
    } else {
        refuse(path, "is a JSON document, not a JSON object in each line", "")
    })
}

fn collect_keys(path: &Path) -> Result<Vec<String>> {
    let mut keys = Vec::new();
    let mut lines = Lines::open(path)?;
    while let Some(line) = lines.next()? {
        for (key, value) in parse_object(&line).unwrap_or_default() {
            if value.is_object() || value.is_array() {
                return Err(refuse(path, &format!("line {} is JSON with nested values in {key:?}", line.number), ""));
            }
            if !keys.contains(&key) {
                keys.push(key);
            }
            if keys.len() > KEYS_MAX {
                let hint = "keep only the time, the latency and the status of each request";
                return Err(lines.error(format!("is JSON with more than {KEYS_MAX} keys\nhint: {hint}")));
            }
        }
    }
    Ok(keys)
}

/// `selection` is the jq filter that yields the objects.
fn refuse(path: &Path, problem: &str, selection: &str) -> Error {
    let file = quoted(&path.to_string_lossy());
    Error::import(
        path,
        format!(
            "{problem}\nhint: a log needs one flat object for each request; flatten it, and import the result:\n    \
             jq -c '{selection}{FLATTEN}' {file} > flat.jsonl\n  \
             If it has more than requests, begin the filter with what picks them, as in `.requests[] |` or \
             `select(.metric == \"duration\") |`."
        ),
    )
}

fn parse_object(line: &Line) -> Option<Map<String, Value>> {
    serde_json::from_str(&line.text).ok()
}

/// Returns a line's values in the order of `keys`. Absent values and null are empty cells.
pub(super) fn parse_row(line: &Line, keys: &[String]) -> Row {
    let row = match parse_object(line) {
        Some(object) => Row::new(keys.iter().map(|key| object.get(key).map_or_else(String::new, to_cell)).collect()),
        None => Row { defect: Some("is not a JSON object"), ..Row::default() },
    };
    Row { number: line.number, is_ended: line.is_ended, ..row }
}

fn to_cell(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => printable_lines(text.trim()),
        other => other.to_string(),
    }
}
