//! Finds secrets by the name of their option, variable, header or setting.

use std::ops::Range;
use std::sync::LazyLock;

use heck::ToSnakeCase;
use regex::bytes::Regex;

use super::pattern;

/// Endings of names, in lower case and without separators.
const SUFFIXES: [&str; 12] = [
    "password",
    "passwd",
    "passphrase",
    "requirepass",
    "secret",
    "token",
    "apikey",
    "accesskey",
    "secretkey",
    "secretkeybase",
    "authorization",
    "cookie",
];
/// These count only as whole words, which `bypass` is not.
const LAST_WORDS: [&str; 4] = ["pass", "pw", "pwd", "creds"];
const SWITCHES: [&str; 6] = ["true", "false", "yes", "no", "on", "off"];

/// What is between a name and its value. Quotes may be escaped, because plans have commands within strings.
static ASSIGNMENT: LazyLock<Regex> = LazyLock::new(|| pattern(r#"^\\?["']?[ \t]*[=:][ \t]*"#));
/// The same for an option whose value is the next argument, in a command line or in a list.
static NEXT_ARGUMENT: LazyLock<Regex> = LazyLock::new(|| pattern(r#"^(?:\\?["'],)?[ \t]*"#));
static VALUE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"^(?:\\"(.*?)\\"|"((?:\\.|[^"\\\n])*)|'([^'\n]*)|((?i:(?:bearer|basic) +)?(?:\\[^"\n]|[^\s"'\\])+))"#)
});
/// A value without quotes that may have several words. An apostrophe ends it only where it seems to close a string.
static PHRASE: LazyLock<Regex> = LazyLock::new(|| pattern(r#"^(?:\\[^"\n]|[^\s"'\\])(?:\\[^"\n]|'\w|[^\n"'\\])*"#));
/// What follows a phrase in a list of settings on one line.
static NEXT_SETTING: LazyLock<Regex> = LazyLock::new(|| pattern(r",\s+[\w.-]+\s*[:=]|\s+[}\]]|\s+$"));
/// The option by which a shell is given a script, and the quote that opens it.
static SCRIPT_OPTION: LazyLock<Regex> = LazyLock::new(|| pattern(r#"(?:^|[\s"'])-[a-z]*c[\s"',\\]*$"#));
static SCHEME: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?i)^(?:bearer|basic) +"));
/// A placeholder, or the start of a nested setting.
static STRUCTURE: LazyLock<Regex> = LazyLock::new(|| pattern(r"^(?:\{[a-z][\w.-]*\}|[{\[](?:\s|$))"));
/// Version 0.7 hid only the first word of a phrase.
static PARTLY_HIDDEN: LazyLock<Regex> = LazyLock::new(|| pattern(r"^\{secret\.INLINE_\d+_PASSWORD\} "));

/// What the value of a name holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Content {
    Secret,
    /// A secret, or the path of a file that has it.
    SecretOrPath,
    /// `USER:PASSWORD`, or only a user.
    Login,
}

fn classify(name: &str) -> Option<Content> {
    if name == "-u" {
        return Some(Content::Login);
    }
    let words = name.to_snake_case();
    let last_word = words.rsplit('_').next()?;
    let joined = words.replace('_', "");
    // PWD is the working directory, and etcd's cluster token only names the cluster.
    if name == "PWD" || joined.ends_with("initialclustertoken") {
        None
    } else if LAST_WORDS.contains(&last_word) || SUFFIXES.iter().any(|suffix| joined.ends_with(suffix)) {
        Some(Content::Secret)
    } else if name.ends_with("_KEY") || joined.ends_with("privatekey") || last_word == "credentials" {
        Some(Content::SecretOrPath)
    } else {
        (last_word == "user").then_some(Content::Login)
    }
}

/// Whether the value of a variable with this name is a secret.
pub fn is_secret_name(name: &str) -> bool {
    classify(name) == Some(Content::Secret)
}

/// Returns the secret part of the value of an option or a variable.
pub(super) fn find_in_value(name: &str, value: &str) -> Option<Range<usize>> {
    let start = match classify(name)? {
        Content::SecretOrPath if ["/", "./", "../", "~/"].iter().any(|start| value.starts_with(start)) => return None,
        Content::Secret | Content::SecretOrPath => SCHEME.find(value.as_bytes()).map_or(0, |scheme| scheme.end()),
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
    let is_structure = STRUCTURE.is_match(secret.as_bytes()) && !PARTLY_HIDDEN.is_match(secret.as_bytes());
    (!secret.trim().is_empty() && !is_structure && !is_token_kind && !is_switch).then_some(start..value.len())
}

/// Returns the secret in one argument of a command, which may be the value of the previous one.
pub(super) fn find_in_argument(previous: &str, argument: &str) -> Option<Range<usize>> {
    if previous.starts_with('-') && is_name(previous) && !argument.starts_with("--") && classify(previous).is_some() {
        return find_in_value(previous, argument);
    }
    let (name, value) = argument.split_once('=').filter(|(name, _)| is_name(name))?;
    // A script may begin with an assignment.
    if !name.starts_with('-') && SCRIPT_OPTION.is_match(previous.as_bytes()) {
        return None;
    }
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
        let value = shift(locate_value(before, name, &text[end..])?, end);
        Some(shift(find_in_value(name, &text[value.clone()])?, value.start))
    })
}

/// Returns the position of a name's value in the text after the name, without quotes.
fn locate_value(before: &str, name: &str, rest: &str) -> Option<Range<usize>> {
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
    if may_be_phrase(before, name, &rest[..start])
        && let Some(phrase) = PHRASE.find(&rest.as_bytes()[start..])
    {
        let length = NEXT_SETTING.find(phrase.as_bytes()).map_or(phrase.len(), |next| next.start());
        return Some(start..start + length);
    }
    let value = VALUE.captures(&rest.as_bytes()[start..])?.iter().skip(1).flatten().next()?;
    Some(shift(value.range(), start))
}

/// Whether spaces belong to a value: in a header or a setting, and in an argument that is quoted as a whole.
fn may_be_phrase(before: &str, name: &str, separator: &str) -> bool {
    if !is_secret_name(name) || !separator.contains(['=', ':']) {
        return false;
    }
    let is_setting = separator.ends_with([' ', '\t']) || (before.is_empty() && separator == ":");
    is_setting || (before.ends_with(['"', '\'']) && !SCRIPT_OPTION.is_match(before.as_bytes()))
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
