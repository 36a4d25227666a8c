//! Finds passwords within URLs: between the user and the host, and in parameters.

use std::ops::Range;
use std::sync::LazyLock;

use regex::bytes::Regex;

use super::{is_secret_name, pattern};

/// `://user:`, also with slashes that JSON has escaped. Some services have an `@` in their user names.
static USER: LazyLock<Regex> = LazyLock::new(|| pattern(r#":\\*/\\*/[^\s/:?\["]*:"#));
/// In HTTP, a user without a password is a token.
static TOKEN_AS_USER: LazyLock<Regex> = LazyLock::new(|| pattern(r#"(?i)https?:\\*/\\*/([^\s/:?#@"\[\\]+):?@"#));
/// What follows an authority: a path, the end of the URL, or a parameter after a port or a host. A bare `?` or `#` does
/// not count, because users forget to escape them in passwords.
static AUTHORITY_END: LazyLock<Regex> = LazyLock::new(|| pattern(r#"[\s/"]|(?:^\d+|@[\w.:,\[\]-]+)[?;][\w.-]+="#));
static PORT: LazyLock<Regex> = LazyLock::new(|| pattern(r"^\d{0,5}\W*$"));

/// The password in a data source name of Go's MySQL driver, which has no scheme.
static IN_DSN: LazyLock<Regex> = LazyLock::new(|| pattern(r#"\w:([^\s"]+)@(?:tcp[46]?|unix)\("#));

/// The separator and the name of a parameter. Some JSON encoders escape `&` and `=`.
static PARAMETER: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?i)(?:[?&;]|\\u0026)([\w.-]+)(?:=|\\+u003d)"));
/// The end of a value in a query. An apostrophe ends it only where it seems to close a string.
static QUERY_VALUE_END: LazyLock<Regex> = LazyLock::new(|| pattern(r#"[\s&]|\\+u0026|\\*"|'+(?:[\s,:;)\]}]|$)"#));
/// The same for JDBC's and ODBC's properties, which are separated by semicolons.
static PROPERTY_END: LazyLock<Regex> = LazyLock::new(|| pattern(r#"[\s;]|\\*"|'+(?:[\s,:;)\]}]|$)"#));
/// A property in braces may contain separators, and `}}` for a brace.
static BRACED: LazyLock<Regex> = LazyLock::new(|| pattern(r"^\{(?:[^}\n]|\}\})*"));

/// Returns the positions of the passwords, which may overlap. If the text `may_continue`, a URL at its end may lack the
/// `@` after its password.
pub fn find(text: &[u8], may_continue: bool) -> impl Iterator<Item = Range<usize>> {
    let after_users = USER.find_iter(text).map(move |user| {
        let start = user.end();
        start..start + user_password_length(&text[start..], may_continue)
    });
    let parameters = PARAMETER.captures_iter(text).filter(|parameter| is_secret_parameter(&parameter[1]));
    let in_parameters = parameters.map(|parameter| {
        let name = parameter.get_match();
        let start = name.end();
        let is_property = text[name.start()] == b';' && !text[..name.start()].ends_with(b"&amp");
        start..start + parameter_length(&text[start..], is_property)
    });
    let logins = IN_DSN.captures_iter(text).chain(TOKEN_AS_USER.captures_iter(text));
    let in_logins = logins.filter_map(|login| Some(login.get(1)?.range()));
    after_users.chain(in_parameters).chain(in_logins).filter(|password| !password.is_empty())
}

/// As a parameter, `PWD` is a password too.
fn is_secret_parameter(name: &[u8]) -> bool {
    name == b"PWD" || is_secret_name(&String::from_utf8_lossy(name))
}

/// Returns the length of the password at the start of `text`, which follows `://user:`; 0 if that is a port.
fn user_password_length(text: &[u8], may_continue: bool) -> usize {
    let authority = match AUTHORITY_END.find(text) {
        Some(end) => &text[..end.end()],
        None if may_continue && !PORT.is_match(text) => return text.len(),
        None => text,
    };
    authority.iter().rposition(|byte| *byte == b'@').unwrap_or(0)
}

/// Returns the length of the value at the start of `text`; 0 for a switch, as in `usePassword=true`.
fn parameter_length(text: &[u8], is_property: bool) -> usize {
    let (end, braced) = if is_property { (&PROPERTY_END, BRACED.find(text)) } else { (&QUERY_VALUE_END, None) };
    let length = end.find_at(text, braced.map_or(0, |braced| braced.end())).map_or(text.len(), |end| end.start());
    if matches!(&text[..length], b"true" | b"false") { 0 } else { length }
}
