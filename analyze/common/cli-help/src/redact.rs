//! Makes messages safe to print. Errors quote their input, and often end up in the logs of jobs.

use std::sync::LazyLock;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use regex::Regex;

/// Patterns for misplaced secrets. The groups `before` and `after` are kept.
static SECRETS: LazyLock<[Regex; 4]> = LazyLock::new(|| {
    [
        // A key in PEM format, possibly cut off, and the same in Base64, as Kubernetes stores it.
        r#"-*BEGIN [A-Z ]*PRIVATE KEY-+(?s:.*?END [A-Z ]*PRIVATE KEY-+|[[:alnum:][:space:]+/=\\]*)"#,
        r"LS0tLS1CRUdJTi(?:[[:alnum:]+/=]|\\n|\n)*",
        // `user:password@host`, with or without a scheme. The digest of an image is no host.
        r#"(?<before>://[^ \n/:\[]*:|(?:^|[ "'`=,])[[:word:].%-]+:)[^ \n/][^ \n]*(?<after>@(?:[^s]|s[^h]|sh[^a]|sha[^25]|$))"#,
        r#"(?<before>[?&;][[:word:]]*(?i-u:password|passwd|token|secret)=)[^ \n&"']+"#,
    ]
    .map(|pattern| Regex::new(pattern).expect("the pattern is valid"))
});

/// Replaces private keys and recognizable passwords with `***`.
pub fn redact(message: &str) -> String {
    SECRETS
        .iter()
        .fold(message.to_owned(), |text, secret| secret.replace_all(&text, "${before}***${after}").into_owned())
}

/// Hides an unexpected argument that may be a password, as in `--user root secret` or `--password two words`.
pub(crate) fn hide_stray_password(error: &mut clap::Error) {
    let context = match error.kind() {
        ErrorKind::UnknownArgument => ContextKind::InvalidArg,
        ErrorKind::InvalidSubcommand => ContextKind::InvalidSubcommand,
        _ => return,
    };
    let Some(ContextValue::String(unexpected)) = error.get(context) else { return };
    let args: Vec<_> = std::env::args_os().collect();
    let follows_login =
        args.windows(3).any(|args| (args[0] == "--user" || args[0] == "--password") && args[2] == **unexpected);
    if follows_login && !unexpected.starts_with("--") {
        error.insert(context, ContextValue::String("***".to_owned()));
        let tip = "set a password with --password or its variable, and quote it if it has blanks";
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redacts_passwords_and_keys() {
        for message in [
            "\"https://root:***@node1:2379\" is not valid",
            "--hosts root:***@shared: cannot connect",
            "http://prometheus/?access_token=***&a=1",
        ] {
            for password in ["x", "1234", "p@s/s,w:ö#d"] {
                assert_eq!(redact(&message.replace("***", password)), message);
            }
        }
        for key in [
            "-----BEGIN EC PRIVATE KEY-----\nMHcC+/\nAQ==\n-----END EC PRIVATE KEY-----",
            "-----BEGIN PRIVATE KEY-----\\nMHcC",
            "LS0tLS1CRUdJTiBQUklW\nQVRF==",
        ] {
            assert_eq!(redact(&format!("unexpected '{key}' found")), "unexpected '***' found");
        }
    }

    #[test]
    fn keeps_addresses_without_secrets() {
        for message in
            ["me@node1:22", "ssh://me@node1", "image etcd:v3@sha256:ab", "http://a:2379,http://b:2379 by a@b"]
        {
            assert_eq!(redact(message), message);
        }
    }
}
