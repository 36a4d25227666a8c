//! Keeps secrets out of recordings: masks them in what an application prints, and replaces them in its definition.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{LazyLock, Mutex, OnceLock};

use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine};
use itertools::Itertools;
use recorder_cluster::access::credentials::Credentials;
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use regex::bytes::{Regex, RegexBuilder};
use run_folder::secrets::{
    Secrets, VALUE_BYTES_MIN, fingerprint, have_same_values, is_generated_name, is_secret_name, merge, urls,
};
use run_folder::spec::AppSpec;

use super::definition;

const ETCD_PASSWORD: &str = "ETCDCTL_PASSWORD";

/// The value of `{secret}`. It is not drawn from the run's seed, which is public.
pub(super) static GENERATED: LazyLock<String> = LazyLock::new(|| format!("s{:032x}", rand::random::<u128>()));

/// What the recorder logs in with, which an application inherits and may print.
static ETCD_CREDENTIALS: OnceLock<Credentials> = OnceLock::new();

/// Adds etcd's password to the secrets. Must be called before an application is loaded.
pub fn register_credentials(credentials: &Credentials) {
    ETCD_CREDENTIALS.get_or_init(|| credentials.clone().with_separate_password());
}

/// The user's secrets, by the names of their variables.
static NAMED: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    let variables =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let secrets = variables.filter(|(name, value)| value.len() >= VALUE_BYTES_MIN && is_secret_name(name));
    let password =
        ETCD_CREDENTIALS.get().cloned().unwrap_or_default().password.filter(|password| !password.0.is_empty());
    secrets.chain(password.map(|password| (ETCD_PASSWORD.to_owned(), password.0))).collect()
});

/// What was taken out of definitions. Each run is recorded by a fork of the process that planned it, and so inherits it.
static HIDDEN: LazyLock<Mutex<Secrets>> = LazyLock::new(|| Mutex::new(Secrets::new(NAMED.clone())));

/// The files that have the omitted values, by their fingerprints.
static FILES: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

/// How a program's text ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Complete,
    /// Without a newline: the program may have been killed in the middle of a password.
    Unterminated,
    /// At a size limit.
    Cut,
}

/// First used during a run, when all definitions have been read.
static MASK: LazyLock<Mask> = LazyLock::new(|| {
    let options = ETCD_CREDENTIALS.get().cloned().unwrap_or_default();
    let basic_auth = options
        .user
        .zip(options.password)
        .map(|(user, password)| BASE64_STANDARD_NO_PAD.encode(format!("{}:{}", user.0, password.0)));
    // The application has our rights, so it cannot print a key that we cannot read.
    let key = options.key.and_then(|path| run_folder::input::read_text(&path, 1).ok());
    let hidden = lock(&HIDDEN);
    let found: Vec<_> = hidden.found().filter(|secret| secret.len() >= VALUE_BYTES_MIN).map(str::to_owned).collect();
    Mask::new(NAMED.values().chain(&found).chain([&*GENERATED]).chain(&basic_auth).chain(&key))
});

struct Mask {
    secrets: Regex,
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
            longest: lines.first().map_or(0, |line| line.len()),
        }
    }

    fn apply(&self, text: &[u8], ending: Ending) -> Vec<u8> {
        // Both are searched in the original text, because masking one may hide a part of the other.
        let secrets = self.secrets.find_iter(text).map(|secret| secret.range());
        let mut masked = Vec::new();
        let mut position = 0;
        for secret in merge(secrets.chain(urls::find(text, ending != Ending::Complete))) {
            masked.extend(&text[position..secret.start]);
            masked.extend(b"***");
            position = secret.end;
        }
        masked.extend(&text[position..]);
        if ending == Ending::Cut {
            masked.truncate(masked.len().saturating_sub(self.longest));
        }
        masked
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

/// Replaces secrets with `***`. Text that is cut off also loses its end, which may be the beginning of a secret.
pub(super) fn mask(text: &[u8], ending: Ending) -> Vec<u8> {
    MASK.apply(text, ending)
}

/// As [`mask`], for a whole message.
pub(super) fn mask_text(text: &str) -> String {
    String::from_utf8_lossy(&mask(text.as_bytes(), Ending::Complete)).into_owned()
}

/// Replaces the values that were omitted from definitions with `***`. Logs keep them, because they are not bundled.
pub(super) fn mask_omitted(text: &str) -> String {
    lock(&HIDDEN).mask_omitted(text)
}

/// Returns the value of `{secret.NAME}`.
pub(super) fn lookup(name: &str) -> Result<String> {
    if is_generated_name(name) {
        // It had any length in the definition.
        return lock(&HIDDEN).get(name).ok_or_else(|| not_recorded(name));
    }
    NAMED.get(name).cloned().ok_or_else(|| {
        Error::new(format!("no usable value for the placeholder {{secret.{name}}}"))
            .hint(format!("set the environment variable {name} to a value of at least {VALUE_BYTES_MIN} characters"))
            .hint("the variable's name must mark it as a secret, for example by ending in PASSWORD or TOKEN")
    })
}

/// Fails, with all their names, if secrets that were taken out of a definition are not in the environment.
pub(super) fn check_hidden<'a>(names: impl Iterator<Item = &'a str>) -> Result<()> {
    let hidden = lock(&HIDDEN);
    let missing =
        names.filter(|name| is_generated_name(name) && hidden.get(name).is_none()).sorted().dedup().join(", ");
    if missing.is_empty() { Ok(()) } else { Err(Error::environment(not_recorded(&missing))) }
}

fn not_recorded(names: &str) -> Error {
    Error::new(format!("the application needs secrets that were not recorded: {names}"))
        .hint("set each as an environment variable, as it was written; manifest.json shows where it is used")
}

/// Gives a definition the form that a manifest may have. `source` is the value of `--app`.
pub fn hide_in_definition(app: &mut AppSpec, source: &str) -> Result<()> {
    if definition::shipped().any(|shipped| shipped == *app) {
        return Ok(());
    }
    let original = app.clone();
    lock(&HIDDEN).hide_in_app(app);
    if !have_same_values(&restore_values(app)?, &original) {
        return Err(Error::new(format!("two applications named {:?} differ only in their secrets", app.name))
            .hint(format!("give {source} another `name`")));
    }
    remember_file(app, Some(source));
    Ok(())
}

/// Takes the values that were omitted from a recorded application from `original`, which was read from `file`. Returns
/// whether it has the same values.
pub fn supply_values(recorded: &AppSpec, original: AppSpec, file: Option<&str>) -> bool {
    let mut app = AppSpec { name: recorded.name.clone(), ..original };
    let mut hidden = lock(&HIDDEN);
    hidden.reserve_names(recorded);
    hidden.hide_in_app(&mut app);
    remember_file(&app, file);
    fingerprint(&app) == fingerprint(recorded)
}

fn remember_file(app: &AppSpec, file: Option<&str>) {
    lock(&FILES).extend(fingerprint(app).zip(file.map(str::to_owned)));
}

/// Returns the file that has the values which were omitted from an application.
pub(crate) fn file_with_values(app: &AppSpec) -> Option<String> {
    lock(&FILES).get(&fingerprint(app)?).cloned()
}

/// Returns an application with the values that were omitted from it.
pub fn restore_values(app: &AppSpec) -> Result<AppSpec> {
    lock(&HIDDEN).restore_values(app).ok_or_else(|| {
        Error::environment(format!("the variables, files and headers of the application {} are not known", app.name))
            .hint("pass its unchanged file to --app")
    })
}

/// Replaces the secrets in a text that the user wrote with `{secret.NAME}`.
pub fn hide(text: &str) -> String {
    lock(&HIDDEN).hide(text)
}

/// Replaces the secrets in a text that the user wrote with `***`.
pub fn mask_setting(text: &str) -> String {
    lock(&HIDDEN).mask(text)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn masked(secrets: &[&str], text: &str) -> String {
        let secrets = secrets.iter().map(ToString::to_string).collect_vec();
        String::from_utf8(Mask::new(secrets.iter()).apply(text.as_bytes(), Ending::Complete)).unwrap()
    }

    fn masked_unterminated(text: &str) -> String {
        static MASK: LazyLock<Mask> = LazyLock::new(|| Mask::new(["unrelated".to_owned()].iter()));
        String::from_utf8(MASK.apply(text.as_bytes(), Ending::Unterminated)).unwrap()
    }

    /// URLs with `***` for their passwords.
    const URLS: [&str; 18] = [
        "postgresql://me:***@db/app",
        "redis://:***@db:6379 refused by admin@db",
        "postgresql://me@server:***@[::1]:5432?application_name=a@b",
        "amqp://me:***@one,amqp://me:***@two",
        r#"{"url":"redis:\/\/me:***@db\/0","by":"a@b"}"#,
        r#"{"log":"{\"url\":\"redis:\\\/\\\/me:***@db\"}"}"#,
        "postgresql://db/app?password=***",
        "postgresql://db:5432?user=a@b&Password=***&sslpassword=*** failed",
        "GET /login?passwd=***&pwd=*** HTTP/1.1",
        "jdbc:mysql://db/app?trustStorePassword=***&useSSL=true",
        "jdbc:sqlserver://db:1433;user=a@b;PASSWORD=***;encrypt=true",
        "Server=db;Pwd=***",
        "http://db/?a=1&amp;password=***&amp;b=2",
        r#"{"url":"postgresql://db?user=me\u0026password=***\u0026a=1"}"#,
        r#"{"url":"postgresql://db?password\u003d***"}"#,
        r#"{"error":"parse \"postgresql://db?password=***\": failed"}"#,
        "['postgresql://db?password=***','other']",
        "postgresql://me:***@db?password=***",
    ];

    #[test]
    fn masks_passwords_in_urls() {
        for (url, password) in URLS.into_iter().cartesian_product(["x", "123456", "hun@ter@22", "a:b?c#d", "it's%20é"])
        {
            assert_eq!(masked(&["unrelated"], &url.replace("***", password)), url, "{password}");
        }
        assert_eq!(masked(&["unrelated"], "db;password={a; b}}c};x=1"), "db;password=***;x=1");
        assert_eq!(
            masked(&["unrelated"], "db;password=a&b;x=1 db?password=a;b&x=1"),
            "db;password=***;x=1 db?password=***&x=1"
        );
    }

    #[test]
    fn keeps_urls_and_text_without_passwords() {
        for text in [
            "http://a:2379,http://b:2379",
            "(see http://[::1]:2379)",
            "ssh://git@host:22/repo",
            "https://host:8080/@me?to=a:b@c",
            "http://host:8080?mail=me@example.com",
            "http://host:8080 by me@example.com",
            "http://host/password/reset?password=&password_file=/p&passwordless=1&usePassword=true",
            "wrong password; PWD=/home OLDPWD=/",
        ] {
            assert_eq!(masked_unterminated(text), text);
        }
    }

    #[test]
    fn masks_secrets_that_overlap_urls() {
        assert_eq!(masked(&["password"], "db?password=hunter22"), "db?***=***");
        assert_eq!(masked(&["a&b/c d"], "db?password=a&b/c d&x=1"), "db?password=***&x=1");
    }

    #[test]
    fn masks_long_password_at_size_limit() {
        let secret = "abc".to_owned();
        let text = format!("redis://me:{}", "x".repeat(100));
        assert_eq!(Mask::new([&secret].into_iter()).apply(text.as_bytes(), Ending::Cut), b"redis://me:");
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
        fn masks_any_url_password_even_if_cut_off(password in "[QXZ][QXZ0-9@:?#%!$*+,._~-]{0,20}") {
            for url in URLS {
                let text = url.replace("***", &password);
                prop_assert_eq!(masked(&["unrelated"], &text), url);
                for end in 0..text.len() {
                    prop_assert!(!masked_unterminated(&text[..end]).contains(['Q', 'X', 'Z']), "{}", &text[..end]);
                }
            }
        }

        #[test]
        fn masks_any_secret_in_json(secret in "S\\PC{0,12}") {
            prop_assert_eq!(masked(&[&secret], &serde_json::json!({"key": secret}).to_string()), r#"{"key":"***"}"#);
        }
    }
}
