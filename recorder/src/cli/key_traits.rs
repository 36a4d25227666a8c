//! Declares for each key of a plan what a bare number means, what its commas separate, and what it describes.

use run_folder::units::Unit;

/// What the commas in an option's text mean to `recorder sweep`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListRule {
    /// They separate values.
    Commas,
    /// They belong to the value, so a list repeats the option.
    OneValue,
    /// They separate names, but belong to a command, which has a blank.
    NamesOrCommand,
    /// They separate phrases, but belong to a fault's strength, as in `reorder 25%,10ms`.
    Phrases,
}

/// What a key describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Group {
    /// Baselines omit it, and controls keep their own.
    Fault,
    /// The workload, the application or the cluster.
    Setting,
}

/// How a sweep treats a key.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KeyTraits {
    pub(crate) group: Group,
    /// The unit of a number without one; `None` if a number needs its unit.
    pub(crate) bare_unit: Option<Unit>,
    pub(crate) list_rule: ListRule,
}

const SECONDS: Option<Unit> = Some(Unit::SECOND);
const BYTES: Option<Unit> = Some(Unit::BYTE);
const PLAIN: Option<Unit> = Some(Unit::NONE);

#[rustfmt::skip]
const DECLARATIONS: [(Group, Option<Unit>, ListRule, &[&str]); 13] = {
    use Group::{Fault, Setting};
    use ListRule::{Commas, NamesOrCommand, OneValue, Phrases};
    [
        (Fault, SECONDS, Commas, &["at", "for"]),
        (Fault, PLAIN, Commas, &["peer", "target", "value"]),
        (Fault, None, Commas, &["direction", "distribution", "fault", "follow-leader", "jitter", "mechanism", "scope", "shape"]),
        (Fault, None, Phrases, &["also", "do"]),
        (Setting, SECONDS, Commas, &[
            "attempt-timeout", "deadline", "duration", "keepalive", "keepalive-timeout", "ready-timeout", "renew",
            "sample-interval", "ttl", "warm-up",
        ]),
        (Setting, BYTES, Commas, &["key-size", "value-size"]),
        (Setting, PLAIN, Commas, &[
            "attach", "candidates", "client-at", "concurrency", "connections", "etcd", "keys", "leader", "leases", "nodes",
            "operations", "rate", "watchers",
        ]),
        (Setting, None, Commas, &["db-history", "db-size", "db-value-size", "disk-latency", "load", "rtt", "rtt-jitter"]),
        (Setting, None, Commas, &[
            "congestion-control", "fill-keys", "key-distribution", "lease-kind", "lock", "on-timeout", "pacing", "profile",
            "tls", "users", "watch-kind",
        ]),
        (Setting, None, OneValue, &["mix", "zone"]),
        (Setting, PLAIN, OneValue, &["event", "probe", "ready"]),
        (Setting, PLAIN, NamesOrCommand, &["app"]),
        // Each flag has a unit and a rule of its own.
        (Setting, PLAIN, OneValue, &["etcd-flag"]),
    ]
};

impl KeyTraits {
    /// Returns the traits of a key; `None` for any other name.
    pub(crate) fn find(key: &str) -> Option<Self> {
        let &(group, bare_unit, list_rule, _) = DECLARATIONS.iter().find(|(.., keys)| keys.contains(&key))?;
        Some(Self { group, bare_unit, list_rule })
    }
}

impl ListRule {
    /// Whether the commas of a text belong to its one value.
    pub(crate) fn is_one_value(self, text: &str) -> bool {
        match self {
            Self::Commas => false,
            Self::OneValue => true,
            Self::NamesOrCommand => text.split(',').any(|part| part.trim().contains(' ')),
            Self::Phrases => {
                let strengths = text.split_whitespace().filter(|word| !word.contains('='));
                let mut after_commas = strengths.flat_map(|word| word.split(',').skip(1));
                after_commas.any(|part| part.starts_with(|c: char| c.is_ascii_digit()))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;

    use super::*;
    use crate::cli::RunOptions;

    #[test]
    fn each_key_is_declared_once_and_agrees_with_its_help_and_its_parser() {
        let declared: Vec<&str> = DECLARATIONS.iter().flat_map(|(.., keys)| keys.iter().copied()).sorted().collect();
        assert_eq!(declared, RunOptions::keys());
        for key in declared {
            let traits = KeyTraits::find(key).unwrap();
            let heading = RunOptions::declaration(key).unwrap().get_help_heading();
            assert_eq!(traits.group == Group::Fault, heading == Some("Fault"), "{key}");
            if key != "etcd-flag" {
                assert_eq!(traits.bare_unit.is_some(), RunOptions::from_keys(&[(key, "1")]).is_ok(), "{key}");
            }
        }
    }
}
