//! Omits the values of an application's variables, files and headers, because any of them may be a secret.
//!
//! Each value becomes `{omitted.FINGERPRINT}`. The fingerprint tells applications apart, so it must be the same for every
//! user and machine, and cannot have a key. Three things make it a poor means to test guesses: it leaves out the secrets
//! that are recognised, it covers all values at once, and it is a short result of a password hash.

use std::collections::BTreeMap;
use std::sync::{LazyLock, Mutex, PoisonError};

use argon2::{Algorithm, Argon2, Params, Version};
use regex::bytes::Regex;

use super::{MASK, Secrets, named, pattern};
use crate::spec::{AppSpec, SHIPPED_APPS};

/// The costs that RFC 9106 recommends for little memory. Changing them changes every fingerprint.
const MEMORY_KIB: u32 = 64 << 10;
const PASSES: u32 = 3;
const LANES: u32 = 4;

static SECRET_PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| pattern(r"\{secret\.[\w-]+\}"));

static SHIPPED_VALUES: LazyLock<[Values; SHIPPED_APPS.len()]> = LazyLock::new(|| {
    SHIPPED_APPS.map(|(_, text)| Values::from_app(&toml::from_str(text).expect("shipped applications are valid")))
});

/// The tables of variables, files and headers of an application that are not empty, in their order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Values(Vec<BTreeMap<String, String>>);

impl Values {
    fn from_app(app: &AppSpec) -> Self {
        Self(tables(&mut app.clone()).map(std::mem::take).collect())
    }

    fn texts(&self) -> impl Iterator<Item = &str> {
        self.0.iter().flat_map(BTreeMap::values).map(String::as_str)
    }

    fn compute_fingerprint(&self, app_name: &str) -> String {
        let mut secrets = Secrets::default();
        let mut entries = Vec::new();
        for (index, table) in self.0.iter().enumerate() {
            for (name, value) in table {
                let hidden = secrets.hide_part(value, |text| named::find_in_value(name, text));
                let masked = SECRET_PLACEHOLDER.replace_all(hidden.as_bytes(), MASK.as_bytes());
                entries.push((index, name, String::from_utf8_lossy(&masked).into_owned()));
            }
        }
        let content = serde_json::to_string(&entries).expect("numbers and strings can be serialized");
        format!("{:08x}", hash(content, format!("laggard application {app_name}")))
    }
}

fn tables(app: &mut AppSpec) -> impl Iterator<Item = &mut BTreeMap<String, String>> {
    let mut tables = vec![&mut app.env];
    for program in &mut app.programs {
        tables.extend([&mut program.env, &mut program.files]);
        tables.extend(program.ready.as_mut().map(|probe| &mut probe.headers));
    }
    tables.extend(app.probes.iter_mut().map(|probe| &mut probe.headers));
    tables.into_iter().filter(|table| !table.is_empty())
}

/// Returns what a program may quote from a line: all of it, the value of its setting, or a word with a digit.
fn quotable_parts(line: &str) -> impl Iterator<Item = &str> {
    let setting = line.split_once(['=', ':']).map(|(_, value)| value.trim().trim_matches(['"', '\'', ',', ';']));
    let words = line.split(|character: char| character.is_whitespace() || "\"',;<>".contains(character));
    let codes = words.filter(|word| word.contains(|character: char| character.is_ascii_digit()));
    std::iter::once(line.trim()).chain(setting).chain(codes).filter(|part| part.len() >= super::VALUE_BYTES_MIN)
}

/// Remembers its results, because the hash is slow, and all runs of a sweep need the same one.
fn hash(content: String, salt: String) -> u32 {
    static RESULTS: Mutex<BTreeMap<(String, String), u32>> = Mutex::new(BTreeMap::new());
    let mut results = RESULTS.lock().unwrap_or_else(PoisonError::into_inner);
    *results.entry((content, salt)).or_insert_with_key(|(content, salt)| {
        let mut result = [0; 4];
        let params = Params::new(MEMORY_KIB, PASSES, LANES, Some(result.len())).expect("the costs are valid");
        Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
            .hash_password_into(content.as_bytes(), salt.as_bytes(), &mut result)
            .expect("the salt is long enough");
        u32::from_be_bytes(result)
    })
}

/// Returns the fingerprint that stands for an application's values; `None` unless they were omitted.
pub fn fingerprint(app: &AppSpec) -> Option<String> {
    let values = Values::from_app(app);
    let first = values.texts().next()?;
    let fingerprint = first.strip_prefix("{omitted.")?.strip_suffix('}')?;
    values.texts().all(|text| text == first).then(|| fingerprint.to_owned())
}

impl Secrets {
    /// Replaces an application's values with their fingerprint, unless a shipped application has the same values.
    pub(super) fn omit_values(&mut self, app: &mut AppSpec) {
        let values = Values::from_app(app);
        if values.0.is_empty() || fingerprint(app).is_some() || SHIPPED_VALUES.contains(&values) {
            return;
        }
        let fingerprint = values.compute_fingerprint(&app.name);
        for value in tables(app).flat_map(BTreeMap::values_mut) {
            *value = format!("{{omitted.{fingerprint}}}");
        }
        self.quotable.extend(values.texts().flat_map(str::lines).flat_map(quotable_parts).map(str::to_owned));
        self.omitted.entry(fingerprint).or_insert(values);
    }

    /// Returns an application with the values that were omitted from it; `None` if they are not known.
    pub fn restore_values(&self, app: &AppSpec) -> Option<AppSpec> {
        let mut restored = app.clone();
        if let Some(fingerprint) = fingerprint(app) {
            for (table, original) in tables(&mut restored).zip(&self.omitted.get(&fingerprint)?.0) {
                table.clone_from(original);
            }
        }
        Some(restored)
    }
}

/// Whether two applications have the same variables, files and headers.
pub fn have_same_values(first: &AppSpec, second: &AppSpec) -> bool {
    Values::from_app(first) == Values::from_app(second)
}
