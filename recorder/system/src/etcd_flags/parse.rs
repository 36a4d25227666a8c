//! Parses a flag of etcd in the forms that people copy from command lines, unit files and environment files.

use crate::error::{Error, Result};
use run_folder::units::{Quantity, Unit};

/// Returns the name and the value that etcd takes. The error lacks the name of the option.
pub fn parse(text: &str) -> Result<(String, String)> {
    let (name, value) = split(text)?;
    let value = match integer_unit(&name) {
        Some((unit, expected)) => to_integer(value, unit).ok_or_else(|| format!("expected {expected}"))?,
        None => value.to_owned(),
    };
    Ok((name, value))
}

/// Returns the name that etcd takes, and the value as it was typed.
pub fn split(text: &str) -> Result<(String, &str)> {
    let text = text.trim_start();
    let has_dashes = text.starts_with('-');
    let (name, value) = match text.split_once(|c| c == '=' || (has_dashes && c == ' ')) {
        Some((name, value)) => (name, Some(value)),
        None => (text, None),
    };
    let (name, value) = match name.strip_prefix("ETCD_") {
        Some(variable) => (variable.to_ascii_lowercase(), value.map(unquote)),
        None => (name.trim_start_matches('-').to_owned(), value),
    };
    let name = name.replace('_', "-");
    if name.is_empty() || !name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-') {
        return Err(Error::new("invalid etcd flag name").hint("use NAME=VALUE, for example election-timeout=5000"));
    }
    if super::is_reserved(&name) {
        return Err(Error::new("this flag is set by the recorder and cannot be overridden").hint("remove the flag"));
    }
    if value.is_none() && integer_unit(&name).is_some() {
        return Err(Error::new("the flag has no value").hint("use NAME=VALUE, for example election-timeout=5000"));
    }
    // A switch, such as --unsafe-no-fsync, needs none.
    Ok((name, value.unwrap_or("true")))
}

/// Returns the unit of a bare number, if etcd takes one as a time or a size.
pub fn bare_unit(name: &str) -> Option<Unit> {
    match name {
        "auto-compaction-retention" => Some(Unit::HOUR),
        _ => integer_unit(name).map(|(unit, _)| unit),
    }
}

/// Removes the quotes that environment files put around values.
fn unquote(value: &str) -> &str {
    ['"', '\''].into_iter().find_map(|quote| value.strip_prefix(quote)?.strip_suffix(quote)).unwrap_or(value)
}

/// Returns the unit of a flag that etcd takes only as an integer, and a description of its values.
fn integer_unit(name: &str) -> Option<(Unit, &'static str)> {
    match name {
        "election-timeout" | "heartbeat-interval" => {
            Some((Unit::MILLISECOND, "a whole number of milliseconds, such as 2000 or 2s"))
        }
        "auth-token-ttl" => Some((Unit::SECOND, "a whole number of seconds, such as 300 or 5m")),
        _ if name.ends_with("-bytes") => Some((Unit::BYTE, "a size such as 1000000, 1MB or 8Gi")),
        _ => None,
    }
}

/// Converts a value with a unit to an integer in `unit`. Other values are left for etcd to judge.
fn to_integer(value: &str, unit: Unit) -> Option<String> {
    let Some(quantity) = Quantity::parse_non_negative(value).filter(|quantity| !quantity.is_bare()) else {
        return Some(value.to_owned());
    };
    let number = quantity.number_in(unit)?;
    // 1.2Gi is not a whole number of bytes, and nobody minds the fraction.
    let is_whole = unit == Unit::BYTE || (number - number.round()).abs() < 1e-6;
    is_whole.then(|| number.round().to_string())
}

#[cfg(test)]
mod tests {
    use rand::seq::IndexedRandom;
    use rand::{RngExt, SeedableRng};
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    #[test]
    fn all_spellings_give_the_same_flag() {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for _ in 0..1000 {
            let count: u64 = random.random_range(0..100_000);
            let flags = [
                ("election-timeout", format!("{}s", count as f64 / 1e3), count.to_string()),
                ("auth-token-ttl", format!("{count}m30s"), (count * 60 + 30).to_string()),
                ("quota-backend-bytes", format!("{count}Gi"), (count << 30).to_string()),
                ("max-request-bytes", format!("0x{count:x}"), format!("0x{count:x}")),
                ("grpc-keepalive-interval", format!("{count}s"), format!("{count}s")),
                ("auth-token", format!("jwt,ttl={count}s"), format!("jwt,ttl={count}s")),
            ];
            let (name, value, expected) = flags.choose(&mut random).unwrap();
            let variable = format!("ETCD_{}", name.to_uppercase().replace('-', "_"));
            for text in [
                format!("{name}={value}"),
                format!("-{name}={value}"),
                format!("--{name}={value}"),
                format!("--{name} {value}"),
                format!("{}={value}", name.replace('-', "_")),
                format!("{variable}={value}"),
                format!("{variable}=\"{value}\""),
            ] {
                assert_eq!(parse(&text), Ok((name.to_string(), expected.clone())), "{text}");
            }
        }
    }

    #[test]
    fn a_switch_needs_no_value() {
        for text in ["--pre-vote", "pre-vote"] {
            assert_eq!(parse(text), Ok(("pre-vote".to_owned(), "true".to_owned())));
        }
    }

    #[test]
    fn errors_say_what_is_expected() {
        let cases = [
            "--election-timeout",
            "=1",
            "ELECTION_TIMEOUT=1",
            "ETCD_DATA_DIR=/",
            "experimental-data-dir=/",
            "election-timeout=2G",
            "heartbeat-interval=1500us",
            "quota-backend-bytes=100m",
        ];
        insta::assert_snapshot!(cases.map(|text| format!("{text}: {}", parse(text).expect_err(text))).join("\n"));
    }
}
