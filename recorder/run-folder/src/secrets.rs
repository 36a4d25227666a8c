//! Keeps secrets out of manifests. What is run again gets placeholders such as `{secret.URL_1_PASSWORD}` in their place,
//! and what is only shown gets `***`.

mod named;
mod recordings;
#[cfg(test)]
mod tests;
pub mod urls;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::LazyLock;

use itertools::Itertools;
use regex::bytes::{Regex, RegexBuilder};

pub use self::named::is_secret_name;
use crate::spec::{AppSpec, ProbeSpec};

/// What is shown in place of a secret.
pub const MASK: &str = "***";
/// Beginnings of the names of secrets that were found in URLs, and after the name of an option or a setting.
const IN_URL: &str = "URL";
const INLINE: &str = "INLINE";
/// A shorter secret may be part of another word by chance.
const WORD_BYTES_MAX: usize = 8;

/// Matches a shell's `${name}`, an escaped `{{name}}`, and a placeholder. Other braces, as in JSON, are plain text.
pub static BRACES: LazyLock<Regex> = LazyLock::new(|| pattern(r"\$\{\w+\}|\{\{[a-z][\w.-]*\}\}|\{[a-z][\w.-]*\}"));
/// What a shell replaces in a script: a variable, an argument, or the output of a command.
static SHELL_EXPANSION: LazyLock<Regex> = LazyLock::new(|| pattern(r"^\$(?:[({]|[A-Z_][A-Z0-9_]*$|[0-9]$)"));

fn pattern(text: &str) -> Regex {
    RegexBuilder::new(text).unicode(false).build().expect("the pattern is valid")
}

/// The secrets that were taken out of texts, by the names that replace them.
#[derive(Debug, Clone, Default)]
pub struct Secrets {
    /// Values of the user's variables, which are replaced wherever they appear.
    variables: BTreeMap<String, String>,
    found: BTreeMap<String, String>,
}

impl Secrets {
    /// Starts with secrets that are already known, by the names of their variables.
    pub fn new(variables: BTreeMap<String, String>) -> Self {
        Self { variables, found: BTreeMap::new() }
    }

    /// Returns the secrets that were recognised by their position in a text.
    pub fn found(&self) -> &BTreeMap<String, String> {
        &self.found
    }

    /// Replaces the secrets in a command line, a URL or a file with placeholders.
    pub fn hide(&mut self, text: &str) -> String {
        self.hide_part(text, |_| None)
    }

    /// As [`Self::hide`], for a text whose surroundings may show that a part of it is a secret.
    fn hide_part(&mut self, text: &str, find_part: impl Fn(&str) -> Option<Range<usize>>) -> String {
        let mut text = text.to_owned();
        for (name, secret) in longest_first(&self.variables) {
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

    fn hide_in_variables(&mut self, variables: &mut BTreeMap<String, String>) {
        for (name, value) in variables {
            *value = self.hide_part(value, |text| named::find_in_value(name, text));
        }
    }

    /// Replaces the secrets in an application's definition with placeholders.
    pub fn hide_in_app(&mut self, app: &mut AppSpec) {
        self.hide_in_variables(&mut app.env);
        app.setup.iter_mut().for_each(|command| self.hide_in_command(command));
        app.probes.iter_mut().for_each(|probe| self.hide_in_probe(probe));
        for program in &mut app.programs {
            self.hide_in_command(&mut program.command);
            self.hide_in_variables(&mut program.env);
            self.hide_in_variables(&mut program.files);
            program.ready.iter_mut().for_each(|probe| self.hide_in_probe(probe));
        }
    }

    fn hide_in_command(&mut self, command: &mut [String]) {
        self.hide_in_arguments(command.get_mut(1..).unwrap_or_default());
    }

    fn hide_in_probe(&mut self, probe: &mut ProbeSpec) {
        for text in [&mut probe.name, &mut probe.body].into_iter().chain(&mut probe.url) {
            *text = self.hide(text);
        }
        self.hide_in_variables(&mut probe.headers);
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

    /// Replaces the secrets that were found so far with [`MASK`], in a text that may quote them.
    pub fn mask_found(&self, text: &str) -> String {
        longest_first(&self.found).fold(text.to_owned(), |text, (_, secret)| replace_word(&text, secret, MASK))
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
            .find(|name| self.get(name).is_none_or(|other| other == secret))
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

/// One secret may be part of another.
fn longest_first(secrets: &BTreeMap<String, String>) -> impl Iterator<Item = (&String, &String)> {
    secrets.iter().sorted_by_key(|(_, secret)| Reverse(secret.len()))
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
