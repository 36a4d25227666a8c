//! Builds the labels of a plan's runs.

use std::collections::{BTreeMap, BTreeSet};

use recorder_engine::app::secrets;
use recorder_system::error::{Error, Result};
use run_folder::Label;
use run_folder::label::LABEL_CHARS_MAX;
use run_folder::units::Quantity;
use sha2::{Digest, Sha256};

use super::combination::Setting;
use crate::plan::file::{Located, PlanFile, label_separator};

/// Fills in a template: `{key}` is the value without characters that labels cannot have, `{key.number}` the number in
/// it. Those of `etcd_keys` that it does not name are appended, so that an `[[etcd]]` block suffices to compare versions.
pub(super) fn fill(
    file: &PlanFile,
    template: &Located,
    settings: &[Setting<'_>],
    etcd_keys: &BTreeSet<&str>,
) -> Result<Label> {
    let mut label = String::new();
    let mut rest = template.text.as_str();
    while let Some((before, after)) = rest.split_once('{') {
        label += before;
        let (name, after) =
            after.split_once('}').ok_or_else(|| file.error(template.line, "label has a `{` without a closing `}`"))?;
        let number_key = name.strip_suffix(".number");
        let Some(setting) = settings.iter().find(|setting| setting.key == number_key.unwrap_or(name)) else {
            return Err(file.error(
                template.line,
                Error::new(format!("label uses the placeholder {{{name}}}, but this block does not set that option"))
                    .hint("set the option, or remove the placeholder"),
            ));
        };
        let text = shown(file, setting);
        label += &if number_key.is_some() { number_for_label(&text) } else { sanitize(&text) };
        rest = after;
    }
    let unnamed = etcd_keys.iter().copied().filter(|key| !template.text.contains(&format!("{{{key}"))).collect();
    shortened(label + rest + &suffix(file, settings, &unnamed)).map_err(|error| file.error(template.line, error))
}

/// Replaces the end of a label that is too long by a hash, which keeps it unique.
pub(crate) fn shortened(mut label: String) -> Result<Label> {
    if label.len() > LABEL_CHARS_MAX {
        let hash = Sha256::digest(&label);
        let end = format!("-{}", hex::encode(&hash[..4]));
        label.truncate(label.floor_char_boundary(LABEL_CHARS_MAX - end.len()));
        label += &end;
    }
    Ok(Label::new(label.trim_end_matches('.'))?)
}

/// Returns the part of a label that shows the values of `keys`, as in `_rate100`.
pub(super) fn suffix(file: &PlanFile, settings: &[Setting<'_>], keys: &BTreeSet<&str>) -> String {
    let mut suffix = String::new();
    for setting in settings.iter().filter(|setting| keys.contains(setting.key)) {
        // `etcd1: 3.6` is read as `etcd1=3.6`.
        let value = sanitize(&shown(file, setting).replace(':', "="));
        let separator = label_separator([value.as_str()].into_iter());
        suffix += &format!("_{}{separator}{value}", setting.key.replace(':', "-"));
    }
    suffix
}

/// Returns the keys that do not have the same value in all combinations.
pub(super) fn differing_keys<'a: 'b, 'b>(
    combinations: impl ExactSizeIterator<Item = &'b [Setting<'a>]>,
) -> BTreeSet<&'a str> {
    let total = combinations.len();
    let mut counts = BTreeMap::new();
    for setting in combinations.flatten() {
        *counts.entry((setting.key, setting.text)).or_insert(0) += 1;
    }
    counts.into_iter().filter(|(_, count)| *count < total).map(|((key, _), _)| key).collect()
}

/// Returns a value with the versions of etcd binaries instead of their paths, and without the secrets of a command or a URL.
fn shown(file: &PlanFile, setting: &Setting<'_>) -> String {
    if matches!(setting.key, "app" | "probe" | "ready") && setting.text.contains([' ', ':']) {
        return secrets::mask_setting(setting.text);
    }
    let version = file.etcd_label_texts.get(setting.text).filter(|_| setting.key == "etcd");
    version.map_or(setting.text, String::as_str).to_owned()
}

/// Joins the words of a value with dashes, and drops other characters that labels cannot have.
fn sanitize(text: &str) -> String {
    let mut label = String::new();
    for word in text.split([' ', ';']) {
        if label.ends_with(char::is_alphanumeric) && word.starts_with(char::is_alphanumeric) {
            label.push('-');
        }
        label.extend(word.chars().filter(|c| Label::may_hold(*c)));
    }
    label
}

/// Returns the number in a value as it was typed, or 90 for `1m30s`, whose digits alone would mislead.
pub(crate) fn number_for_label(text: &str) -> String {
    let digits: String = text.chars().filter(|c| c.is_ascii_digit() || *c == '.').collect();
    match Quantity::parse_non_negative(text).map(Quantity::number) {
        Some(number) if digits.parse() != Ok(number) => number.to_string(),
        _ => digits,
    }
}
