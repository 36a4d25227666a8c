//! Finds secrets by the name of their option, variable, header or setting.

use std::ops::Range;
use std::sync::LazyLock;

use regex::bytes::Regex;

use super::pattern;

/// Endings of names, in lower case and with underscores.
const SUFFIXES: [&str; 15] = [
    "password",
    "passwd",
    "passphrase",
    "_pass",
    "_pw",
    "_pwd",
    "_creds",
    "requirepass",
    "secret",
    "token",
    "apikey",
    "_api_key",
    "_access_key",
    "_secret_key",
    "_secret_key_base",
];
const SWITCHES: [&str; 6] = ["true", "false", "yes", "no", "on", "off"];

/// What is between a name and its value. Quotes may be escaped, because plans have commands within strings.
static ASSIGNMENT: LazyLock<Regex> = LazyLock::new(|| pattern(r#"^\\?["']?[ \t]*[=:][ \t]*"#));
/// The same for an option whose value is the next argument, in a command line or in a list.
static NEXT_ARGUMENT: LazyLock<Regex> = LazyLock::new(|| pattern(r#"^(?:\\?["'],)?[ \t]*"#));
static VALUE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"^(?:\\"(.*?)\\"|"((?:\\.|[^"\\\n])*)|'([^'\n]*)|((?i:(?:bearer|basic) +)?(?:\\[^"\n]|[^\s"'\\])+))"#)
});
static SCHEME: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?i)^(?:bearer|basic) +"));
/// A placeholder, or the start of a nested setting.
static STRUCTURE: LazyLock<Regex> = LazyLock::new(|| pattern(r"^(?:\{[a-z][\w.-]*\}|[{\[]$)"));

/// What the value of a name holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Content {
    Secret,
    /// `USER:PASSWORD`, or only a user.
    Login,
}

fn classify(name: &str) -> Option<Content> {
    if name == "-u" {
        return Some(Content::Login);
    }
    let is_working_directory = name == "PWD";
    let name = format!("_{}", name.to_ascii_lowercase().replace(['-', '.'], "_"));
    // etcd's cluster token only names the cluster.
    if is_working_directory || name.ends_with("_initial_cluster_token") {
        None
    } else if name.ends_with("_authorization") || SUFFIXES.iter().any(|suffix| name.ends_with(suffix)) {
        Some(Content::Secret)
    } else {
        name.ends_with("_user").then_some(Content::Login)
    }
}

/// Whether the value of a variable with this name is a secret.
pub fn is_secret_name(name: &str) -> bool {
    classify(name) == Some(Content::Secret)
}

/// Returns the secret part of the value of an option or a variable.
pub(super) fn find_in_value(name: &str, value: &str) -> Option<Range<usize>> {
    let start = match classify(name)? {
        Content::Secret => SCHEME.find(value.as_bytes()).map_or(0, |scheme| scheme.end()),
        Content::Login => {
            let (user, _) = value.split_once(':')?;
            // As in `docker run --user 1000:1000`.
            if user.parse::<u32>().is_ok() {
                return None;
            }
            user.len() + 1
        }
    };
    let secret = &value[start..];
    // etcd's --auth-token chooses a kind of token.
    let is_token_kind = secret == "simple" || secret.starts_with("jwt,");
    let is_switch = SWITCHES.contains(&secret.to_ascii_lowercase().as_str());
    let is_literal = !secret.trim().is_empty() && !STRUCTURE.is_match(secret.as_bytes());
    (is_literal && !is_token_kind && !is_switch).then_some(start..value.len())
}

/// Returns the secret in one argument of a command, which may be the value of the previous one.
pub(super) fn find_in_argument(previous: &str, argument: &str) -> Option<Range<usize>> {
    if previous.starts_with('-') && is_name(previous) && !argument.starts_with("--") && classify(previous).is_some() {
        return find_in_value(previous, argument);
    }
    // Without dashes, it may be a script that begins with an assignment.
    let (name, value) = argument.split_once('=').filter(|(name, _)| name.starts_with('-') && is_name(name))?;
    Some(shift(find_in_value(name, value)?, name.len() + 1))
}

/// Returns the secrets in a command line, a script or a configuration file. They may overlap.
pub(super) fn find(text: &str) -> impl Iterator<Item = Range<usize>> {
    let ends = text.match_indices(|character| !is_name_character(character)).map(|(end, _)| end);
    ends.filter_map(|end| {
        let before = text[..end].trim_end_matches(is_name_character);
        let name = &text[before.len()..end];
        classify(name)?;
        // Parts of URLs have other rules, and a closing tag has no value.
        if before.ends_with('/') || before.ends_with(['@', '?', '&']) {
            return None;
        }
        let value = shift(locate_value(name, &text[end..])?, end);
        Some(shift(find_in_value(name, &text[value.clone()])?, value.start))
    })
}

/// Returns the position of a name's value in the text after the name, without quotes.
fn locate_value(name: &str, rest: &str) -> Option<Range<usize>> {
    if let Some(content) = rest.strip_prefix('>') {
        // An element of XML.
        return Some(1..1 + content.find(&format!("</{name}>"))?);
    }
    let start = match ASSIGNMENT.find(rest.as_bytes()) {
        Some(assignment) => assignment.end(),
        None if name.starts_with('-') => NEXT_ARGUMENT.find(rest.as_bytes())?.end(),
        None => return None,
    };
    if start == 0 || rest[start..].starts_with("--") {
        return None;
    }
    let value = VALUE.captures(&rest.as_bytes()[start..])?.iter().skip(1).flatten().next()?;
    Some(shift(value.range(), start))
}

fn shift(range: Range<usize>, offset: usize) -> Range<usize> {
    range.start + offset..range.end + offset
}

fn is_name(text: &str) -> bool {
    text.chars().all(is_name_character)
}

fn is_name_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || "-_.".contains(character)
}
