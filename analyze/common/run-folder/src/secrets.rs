//! Keeps secrets out of manifests. What is run again gets placeholders such as `{secret.URL_1_PASSWORD}` in their place,
//! and what is only shown gets `***`. The values of an application's variables, files and headers are omitted altogether.

mod named;
mod omitted;
mod recordings;
#[cfg(test)]
mod tests;
pub mod urls;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::iter;
use std::ops::Range;
use std::sync::LazyLock;

use itertools::Itertools;
use regex::bytes::{Regex, RegexBuilder};

pub use self::named::is_secret_name;
use self::omitted::Values;
pub use self::omitted::{fingerprint, have_same_values};
use crate::spec::{AppSpec, ProbeSpec};

/// What is shown in place of a secret.
pub const MASK: &str = "***";
/// Beginnings of the names of secrets that were found in URLs, and after the name of an option or a setting.
const IN_URL: &str = "URL";
const INLINE: &str = "INLINE";
/// A shorter secret may be part of another word by chance.
const WORD_BYTES_MAX: usize = 8;
/// Shorter values are switches and numbers, as in `USE_TOKEN=false`, and are not searched for in other texts.
pub const VALUE_BYTES_MIN: usize = 6;

/// Matches a shell's `${name}`, an escaped `{{name}}`, and a placeholder. Other braces, as in JSON, are plain text.
pub static BRACES: LazyLock<Regex> = LazyLock::new(|| pattern(r"\$\{\w+\}|\{\{[a-z][\w.-]*\}\}|\{[a-z][\w.-]*\}"));
/// What a shell replaces in a script: a variable, an argument, or the output of a command.
static SHELL_EXPANSION: LazyLock<Regex> = LazyLock::new(|| pattern(r"^\$(?:[({]|[A-Z_][A-Z0-9_]*$|[0-9]$)"));
/// The name in a placeholder that [`Secrets`] has written.
static GENERATED_NAME: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?:URL|INLINE)_\d+_PASSWORD"));

fn pattern(text: &str) -> Regex {
    RegexBuilder::new(text).unicode(false).build().expect("the pattern is valid")
}

/// The secrets that were taken out of texts, by the names that replace them.
#[derive(Debug, Clone, Default)]
pub struct Secrets {
    /// Values of the user's variables, which are replaced wherever they appear.
    variables: BTreeMap<String, String>,
    found: BTreeMap<String, String>,
    /// Names that stand for secrets which were taken out earlier.
    reserved: BTreeSet<String>,
    /// The values of applications, by their fingerprints.
    omitted: BTreeMap<String, Values>,
    /// The parts of these values that a program may quote. They are searched for in every error text.
    quotable: BTreeSet<String>,
}

impl Secrets {
    /// Starts with secrets that are already known, by the names of their variables.
    pub fn new(variables: BTreeMap<String, String>) -> Self {
        Self { variables, ..Self::default() }
    }

    /// Whether nothing was taken out.
    pub fn is_empty(&self) -> bool {
        self.found.is_empty() && self.omitted.is_empty()
    }

    /// Returns the secrets that were recognised by their position in a text, and their longer words.
    pub fn found(&self) -> impl Iterator<Item = &str> {
        self.found.values().flat_map(|secret| {
            let words = secret.split_whitespace().filter(|word| word.len() >= VALUE_BYTES_MIN);
            iter::once(secret.as_str()).chain(words).dedup()
        })
    }

    /// Replaces the secrets in a command line, a URL or a plan with placeholders.
    pub fn hide(&mut self, text: &str) -> String {
        self.hide_part(text, |_| None)
    }

    /// As [`Self::hide`], for a text whose surroundings may show that a part of it is a secret.
    fn hide_part(&mut self, text: &str, find_part: impl Fn(&str) -> Option<Range<usize>>) -> String {
        let mut text = text.to_owned();
        // One secret may be part of another.
        for (name, secret) in self.variables.iter().sorted_by_key(|(_, secret)| Reverse(secret.len())) {
            text = replace_word(&text, secret, &placeholder(name));
        }
        text = self.replace(&text, find_part(&text), INLINE);
        // Spares most commands the time to compile the patterns.
        if text.contains(['@', '?', '&', ';']) {
            text = self.replace(&text, urls::find(text.as_bytes(), false), IN_URL);
        }
        self.replace(&text, named::find(&text), INLINE)
    }

    fn hide_in_arguments(&mut self, arguments: &mut [String]) {
        let mut previous = String::new();
        for argument in arguments {
            let hidden = self.hide_part(argument, |text| named::find_in_argument(&previous, text));
            previous = std::mem::replace(argument, hidden);
        }
    }

    /// Finds the secrets in values that are omitted anyway, because a program may print one without its surroundings.
    fn find_in_values(&mut self, values: &BTreeMap<String, String>) {
        for (name, value) in values {
            self.hide_part(value, |text| named::find_in_value(name, text));
        }
    }

    /// Keeps the names of an application's placeholders from being given to other secrets.
    pub fn reserve_names(&mut self, app: &AppSpec) {
        let json = serde_json::to_vec(app).expect("an application has only string keys");
        let names = GENERATED_NAME.find_iter(&json).map(|name| String::from_utf8_lossy(name.as_bytes()).into_owned());
        self.reserved.extend(names);
    }

    /// Replaces the secrets in an application's commands and requests with placeholders, and omits its values.
    pub fn hide_in_app(&mut self, app: &mut AppSpec) {
        self.reserve_names(app);
        self.find_in_values(&app.env);
        app.setup.iter_mut().for_each(|command| self.hide_in_command(command));
        app.probes.iter_mut().for_each(|probe| self.hide_in_probe(probe));
        for program in &mut app.programs {
            self.hide_in_command(&mut program.command);
            self.find_in_values(&program.env);
            self.find_in_values(&program.files);
            program.ready.iter_mut().for_each(|probe| self.hide_in_probe(probe));
        }
        self.omit_values(app);
    }

    fn hide_in_command(&mut self, command: &mut [String]) {
        self.hide_in_arguments(command.get_mut(1..).unwrap_or_default());
    }

    fn hide_in_probe(&mut self, probe: &mut ProbeSpec) {
        for text in [&mut probe.name, &mut probe.body].into_iter().chain(&mut probe.url) {
            *text = self.hide(text);
        }
        self.find_in_values(&probe.headers);
        self.hide_in_command(&mut probe.command);
    }

    /// Replaces the secrets in a text that is only shown with [`MASK`].
    pub fn mask(&mut self, text: &str) -> String {
        let hidden = self.hide(text);
        self.mask_placeholders(&hidden)
    }

    /// Replaces the secrets in etcd's flags with [`MASK`].
    pub fn mask_flags(&mut self, flags: &mut [String]) {
        self.hide_in_arguments(flags);
        flags.iter_mut().for_each(|flag| *flag = self.mask_placeholders(flag));
    }

    fn mask_placeholders(&self, text: &str) -> String {
        let names = self.variables.keys().chain(self.found.keys());
        names.fold(text.to_owned(), |text, name| text.replace(&placeholder(name), MASK))
    }

    /// Replaces the secrets that were found so far, and the parts of omitted values, with [`MASK`] in a text that may quote
    /// them.
    pub fn mask_found(&self, text: &str) -> String {
        mask_all(text, self.found().chain(self.omitted_parts()))
    }

    /// As [`Self::mask_found`], but only for omitted values.
    pub fn mask_omitted(&self, text: &str) -> String {
        mask_all(text, self.omitted_parts())
    }

    fn omitted_parts(&self) -> impl Iterator<Item = &str> {
        self.quotable.iter().map(String::as_str)
    }

    /// Replaces these parts of a text with placeholders, except where they already have one.
    fn replace(&mut self, text: &str, secrets: impl IntoIterator<Item = Range<usize>>, origin: &str) -> String {
        let mut hidden = String::new();
        let mut position = 0;
        for secret in merge(secrets.into_iter()) {
            if &text[secret.clone()] == MASK || SHELL_EXPANSION.is_match(text[secret.clone()].as_bytes()) {
                continue;
            }
            for literal in literal_parts(text, secret) {
                hidden += &text[position..literal.start];
                hidden += &placeholder(&self.add(&text[literal.clone()], origin));
                position = literal.end;
            }
        }
        hidden + &text[position..]
    }

    /// Gives a secret the first name that stands for no other one, here or in the environment.
    fn add(&mut self, secret: &str, origin: &str) -> String {
        let name = (1_usize..)
            .map(|number| format!("{origin}_{number}_PASSWORD"))
            .find(|name| !self.reserved.contains(name) && self.get(name).is_none_or(|other| other == secret))
            .expect("there are more numbers than secrets");
        self.found.insert(name.clone(), secret.to_owned());
        name
    }

    /// Returns the secret with a name for which [`is_generated_name`] holds, from here or from the environment.
    pub fn get(&self, name: &str) -> Option<String> {
        self.found.get(name).cloned().or_else(|| std::env::var(name).ok())
    }
}

/// Whether [`Secrets`] gives this name to a secret that it finds.
pub fn is_generated_name(name: &str) -> bool {
    matches!(name.split('_').collect_vec()[..], [IN_URL | INLINE, number, "PASSWORD"] if number.parse::<usize>().is_ok())
}

fn placeholder(name: &str) -> String {
    format!("{{secret.{name}}}")
}

/// Begins with the longest, because one secret may be part of another.
fn mask_all<'a>(text: &str, secrets: impl Iterator<Item = &'a str>) -> String {
    let quoted = secrets.filter(|secret| text.contains(secret)).sorted_by_key(|secret| Reverse(secret.len()));
    quoted.fold(text.to_owned(), |text, secret| replace_word(&text, secret, MASK))
}

/// Sorts ranges, and joins those that overlap.
pub fn merge(ranges: impl Iterator<Item = Range<usize>>) -> impl Iterator<Item = Range<usize>> {
    ranges.sorted_by_key(|range| range.start).coalesce(|first, next| {
        if next.start < first.end { Ok(first.start..first.end.max(next.end)) } else { Err((first, next)) }
    })
}

/// Replaces `value`, except within a longer word or within braces.
fn replace_word(text: &str, value: &str, replacement: &str) -> String {
    let mut replaced = text.to_owned();
    for (start, _) in text.rmatch_indices(value) {
        let end = start + value.len();
        let is_in_word = value.len() < WORD_BYTES_MAX
            && (text[..start].ends_with(char::is_alphanumeric) || text[end..].starts_with(char::is_alphanumeric));
        let is_in_braces = BRACES.find_iter(text.as_bytes()).any(|braces| braces.start() < end && start < braces.end());
        if !is_in_word && !is_in_braces {
            replaced.replace_range(start..end, replacement);
        }
    }
    replaced
}

/// Returns the parts of a range of `text` that are outside of placeholders.
fn literal_parts(text: &str, range: Range<usize>) -> Vec<Range<usize>> {
    let mut parts = Vec::new();
    let mut start = range.start;
    for braces in BRACES.find_iter(text.as_bytes()) {
        parts.push(start..braces.start().min(range.end));
        start = start.max(braces.end());
    }
    parts.push(start..range.end);
    parts.retain(|part| !part.is_empty());
    parts
}
