//! Takes the part of an unrecognized message that cannot hold a key, a value or a secret.
//!
//! In a structured line, etcd's message is a constant, and data is in separate fields. Other messages are formatted, so
//! they are cut where data may begin.

use super::record::Record;

const WORDS_MAX: usize = 25;
const WORD_BYTES_MAX: usize = 20;
/// In a formatted message, what follows one of these may be data.
const DATA_NOUNS: [&str; 10] =
    ["user", "name", "role", "key", "value", "token", "password", "secret", "permission", "prefix"];
/// Errors of these packages are constants.
const ERROR_PREFIXES: [&str; 7] = ["etcdserver: ", "membership: ", "mvcc: ", "raft: ", "snap: ", "wal: ", "lease: "];
/// Prefixes after which Go's runtime continues with its own words.
const RUNTIME_PREFIXES: [&str; 3] = ["panic: runtime error: ", "panic: ", "fatal error: "];

/// Returns the beginning of a message, and of its error if etcd defines that.
pub(super) fn safe_quote(record: &Record<'_>) -> Option<String> {
    if record.package == "auth" && record.fields.msg.is_none() {
        return None;
    }
    // gRPC's and Raft's formatted lines are passed on as messages.
    let is_constant = record.fields.msg.is_some() && !record.package.contains("grpc") && record.package != "raft";
    let message = plain_words(record.message, is_constant)?;
    let error = record.fields.error.filter(|error| ERROR_PREFIXES.iter().any(|prefix| error.starts_with(prefix)));
    Some(match error.and_then(|error| plain_words(error, false)) {
        Some(error) => format!("{message}: {error}"),
        None => message,
    })
}

fn plain_words(text: &str, is_constant: bool) -> Option<String> {
    let mut prefixes = RUNTIME_PREFIXES.iter().chain(&ERROR_PREFIXES);
    let prefix = prefixes.find(|prefix| text.starts_with(**prefix)).copied().unwrap_or_default();
    let words = Vec::from_iter(text[prefix.len()..].split(' '));
    let mut count = words.iter().take(WORDS_MAX).take_while(|word| is_plain(word)).count();
    if !is_constant && let Some(last) = words[..count].iter().position(|word| may_precede_data(word)) {
        count = last + 1;
    }
    let ellipsis = if count < words.len() { " ..." } else { "" };
    (count > 0).then(|| format!("{prefix}{}{ellipsis}", words[..count].join(" ")))
}

/// Whether a word is one of a sentence, or a version or protocol such as `v3`, rather than an identifier.
fn is_plain(word: &str) -> bool {
    let word = word.trim_end_matches([',', ';', ':', '.']);
    let is_letters = word.bytes().all(|byte| byte.is_ascii_alphabetic() || b"-'".contains(&byte));
    (1..=WORD_BYTES_MAX).contains(&word.len()) && is_letters || ["v2", "v3", "http2"].contains(&word)
}

fn may_precede_data(word: &str) -> bool {
    word.ends_with(':') || DATA_NOUNS.iter().any(|noun| word.to_ascii_lowercase().contains(noun))
}
