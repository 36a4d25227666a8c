//! Results of a check.

use std::fmt::Display;
use std::time::Duration;

use itertools::Itertools;

/// What a successful check observed, or why it did not pass.
pub(super) type Finding = Result<String, CheckError>;

/// Why a check did not pass.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum CheckError {
    /// The cluster violates a guarantee.
    Failed(Failure),
    /// The check could not be made; the reason.
    NotMade(String),
}

/// A violated guarantee.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Failure {
    pub(super) expected: String,
    pub(super) seen: String,
    /// The members where it was observed.
    pub(super) members: Vec<String>,
}

impl CheckError {
    /// Returns a failure that was observed at one member.
    pub(super) fn at(member: &str, expected: impl Into<String>, seen: impl Display) -> Self {
        let seen = format!("{member}: {seen}");
        Self::Failed(Failure { expected: expected.into(), seen, members: vec![member.to_owned()] })
    }
}

/// Formats a time: in milliseconds below a second, and without unnecessary decimals.
pub(super) fn in_words(time: Duration) -> String {
    match time.as_secs_f64() {
        whole if whole >= 1.0 && time.subsec_nanos() == 0 => format!("{whole} s"),
        short if short < 1.0 => format!("{:.0} ms", short * 1000.0),
        long => format!("{long:.1} s"),
    }
}

/// Joins names for a message.
pub(super) fn names(names: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    names.into_iter().map(|name| name.as_ref().to_owned()).join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_short() {
        let shown = [0, 7, 999, 2_000, 2_040].map(|ms| in_words(Duration::from_millis(ms)));
        assert_eq!(shown, ["0 ms", "7 ms", "999 ms", "2 s", "2.0 s"]);
    }
}
