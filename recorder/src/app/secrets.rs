//! Keeps secrets out of recordings: masks them in what an application prints, and replaces them in its definition.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine};
use itertools::Itertools;
use regex::bytes::{Regex, RegexBuilder};
use run_folder::spec::{AppSpec, ProbeSpec};

use super::placeholders;
use crate::access;

/// Environment variables whose names end like this hold secrets.
const SUFFIXES: [&str; 6] = ["PASSWORD", "PASSWD", "SECRET", "TOKEN", "API_KEY", "ACCESS_KEY"];
/// Their shorter values are switches, as in `USE_TOKEN=false`.
const BYTES_MIN: usize = 6;
const ETCD_PASSWORD: &str = "ETCDCTL_PASSWORD";

/// The value of `{secret}`. It is not drawn from the run's seed, which is public.
pub(super) static GENERATED: LazyLock<String> = LazyLock::new(|| format!("s{:032x}", rand::random::<u128>()));

/// The user's secrets, by the names of their variables.
static NAMED: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    let variables =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let secrets = variables
        .filter(|(name, value)| value.len() >= BYTES_MIN && SUFFIXES.iter().any(|suffix| name.ends_with(suffix)));
    let password = access::options().with_separate_password().password.filter(|password| !password.0.is_empty());
    secrets.chain(password.map(|password| (ETCD_PASSWORD.to_owned(), password.0))).collect()
});

static MASK: LazyLock<Mask> = LazyLock::new(|| {
    let options = access::options().with_separate_password();
    let basic_auth = options
        .user
        .zip(options.password)
        .map(|(user, password)| BASE64_STANDARD_NO_PAD.encode(format!("{}:{}", user.0, password.0)));
    // The application has our rights, so it cannot print a key that we cannot read.
    let key = options.key.and_then(|path| run_folder::input::read_text(&path, 1).ok());
    Mask::new(NAMED.values().chain([&*GENERATED]).chain(&basic_auth).chain(&key))
});

struct Mask {
    secrets: Regex,
    url_password: Regex,
    longest: usize,
}

impl Mask {
    fn new<'a>(secrets: impl Iterator<Item = &'a String>) -> Self {
        // Output is masked line by line. The longest comes first, because one secret may begin with another.
        let lines = secrets.flat_map(|secret| secret.lines()).filter(|line| !line.is_empty());
        let lines = lines.sorted_by_key(|line| Reverse(line.len())).collect_vec();
        let pattern = lines.iter().map(|line| line.chars().map(spellings).join("")).join("|");
        Self {
            secrets: RegexBuilder::new(&pattern).size_limit(usize::MAX).build().expect("the secrets are escaped"),
            url_password: Regex::new(r#"(?-u)(://[^\s/:@"]*:)[^\s/@"]+@"#).expect("the pattern is valid"),
            longest: lines.first().map_or(0, |line| line.len()),
        }
    }

    fn apply(&self, text: &[u8]) -> Vec<u8> {
        self.url_password.replace_all(&self.secrets.replace_all(text, b"***"), b"${1}***@").into_owned()
    }
}

/// Returns a pattern for a character as it is, and as URLs, JSON and shells escape it.
fn spellings(character: char) -> String {
    let plain = character.to_string();
    if character.is_ascii_alphanumeric() {
        return plain;
    }
    let url = plain.bytes().map(|byte| format!("%{byte:02x}")).join("");
    let json = plain.encode_utf16().map(|unit| format!(r"\\u{unit:04x}")).join("");
    let literal = if character == ' ' { "[ +]".to_owned() } else { regex::escape(&plain) };
    format!(r"(?:(?i-u:{url}|{json})|\\?{literal})")
}

/// Replaces secrets with `***`. Text that `is_cut` off also loses its end, which may be the beginning of a secret.
pub(super) fn mask(text: &[u8], is_cut: bool) -> Vec<u8> {
    let mut masked = MASK.apply(text);
    if is_cut {
        masked.truncate(masked.len().saturating_sub(MASK.longest));
    }
    masked
}

/// As [`mask`], for a whole message.
pub(super) fn mask_text(text: &str) -> String {
    String::from_utf8_lossy(&mask(text.as_bytes(), false)).into_owned()
}

/// Returns the value of `{secret.NAME}`.
pub(super) fn lookup(name: &str) -> Result<String, String> {
    NAMED.get(name).cloned().ok_or_else(|| {
        format!(
            "no usable value for the placeholder {{secret.{name}}}\n\
             hint: set the environment variable {name} to a value of at least {BYTES_MIN} characters\n\
             hint: the variable's name must end in one of {}",
            SUFFIXES.join(", ")
        )
    })
}

/// Replaces the secrets in a definition with `{secret.NAME}`, because the manifest has the definition.
pub fn hide_in_definition(app: &mut AppSpec) {
    let mut texts: Vec<&mut String> = app.env.values_mut().collect();
    texts.extend(app.setup.iter_mut().flat_map(|command| command.iter_mut().skip(1)));
    texts.extend(app.probes.iter_mut().flat_map(probe_texts));
    for program in &mut app.programs {
        texts.extend(
            program.command.iter_mut().skip(1).chain(program.env.values_mut()).chain(program.files.values_mut()),
        );
        texts.extend(program.ready.iter_mut().flat_map(probe_texts));
    }
    for text in texts {
        *text = hide(text);
    }
}

/// Replaces the secrets in a text that the user wrote with `{secret.NAME}`.
pub fn hide(text: &str) -> String {
    let secrets = NAMED.iter().sorted_by_key(|(_, secret)| Reverse(secret.len()));
    secrets.fold(text.to_owned(), |text, (name, secret)| {
        placeholders::insert(&text, secret, &format!("{{secret.{name}}}"))
    })
}

fn probe_texts(probe: &mut ProbeSpec) -> impl Iterator<Item = &mut String> {
    let texts = [&mut probe.name, &mut probe.body].into_iter().chain(&mut probe.url);
    texts.chain(probe.headers.values_mut()).chain(probe.command.iter_mut().skip(1))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn masked(secrets: &[&str], text: &str) -> String {
        let secrets = secrets.iter().map(ToString::to_string).collect_vec();
        String::from_utf8(Mask::new(secrets.iter()).apply(text.as_bytes())).unwrap()
    }

    #[test]
    fn masks_escaped_and_overlapping_secrets() {
        assert_eq!(masked(&["p@ss w&é"], r"p%40ss+w%26%C3%A9, p@ss w\u0026\u00e9, p@ss\ w\&é"), "***, ***, ***");
        assert_eq!(masked(&["abc", "abcdef", "first\nsecond"], "abcdef second"), "*** ***");
        assert_eq!(masked(&["abc"], "db://me:other@host:1/a http://host:2/@"), "db://me:***@host:1/a http://host:2/@");
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(42), failure_persistence: None, cases: 64, ..Default::default() })]

        #[test]
        fn masks_any_secret_in_json(secret in "S\\PC{0,12}") {
            prop_assert_eq!(masked(&[&secret], &serde_json::json!({"key": secret}).to_string()), r#"{"key":"***"}"#);
        }
    }
}
