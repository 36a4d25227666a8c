//! Parses the lines of JSON in which a program reports alert rules, and alerts that start firing.

use itertools::Itertools;
use recorder_system::error::{Error, Result};
use run_folder::app::AlertRule;
use serde::Deserialize;

use super::log::{excerpt, reported_name};

/// What a line says about alerts.
#[derive(Debug, PartialEq)]
pub(super) enum AlertRecord {
    /// A rule is watched. This replaces an earlier record with its name.
    Rule(AlertRule),
    /// An alert has started firing.
    Firing { name: String, members: Option<String> },
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected laggard_rule with needs_s, or laggard_alert with the number of a member")]
enum AlertLine {
    Rule { laggard_rule: String, needs_s: f64, obstacle: Option<String> },
    Firing { laggard_alert: String, member: Option<usize>, peer: Option<usize> },
}

impl AlertRecord {
    /// Parses a line, which refers to members by their positions in `member_names`.
    pub(super) fn parse(line: &[u8], member_names: &[String]) -> Result<Self> {
        match serde_json::from_slice(line).map_err(|error| error.to_string())? {
            AlertLine::Rule { needs_s, .. } if needs_s < 0.0 => Err(Error::new("needs_s must not be negative")),
            AlertLine::Rule { laggard_rule, needs_s, obstacle } => Ok(Self::Rule(AlertRule {
                name: reported_name(&laggard_rule),
                needs_s,
                obstacle: obstacle.map(|obstacle| excerpt(obstacle.as_bytes())),
            })),
            AlertLine::Firing { laggard_alert, member, peer } => {
                let names = member.into_iter().chain(peer).map(|number| {
                    member_names.get(number).ok_or_else(|| Error::new(format!("there is no member {number}")))
                });
                let members = names.process_results(|mut names| names.join(" to "))?;
                let members = Some(members).filter(|members| !members.is_empty());
                Ok(Self::Firing { name: reported_name(&laggard_alert), members })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn parse(line: &str) -> Result<AlertRecord> {
        AlertRecord::parse(line.as_bytes(), &["a".to_owned(), "b".to_owned()])
    }

    #[test]
    fn refuses_incomplete_rules() {
        assert!(parse(r#"{"laggard_rule": "Slow"}"#).unwrap_err().message().contains("needs_s"));
        assert!(parse(r#"{"laggard_rule": "Slow", "needs_s": -1}"#).is_err());
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(42), failure_persistence: None, ..Default::default() })]

        #[test]
        fn names_known_members_and_refuses_others(name in "[a-zA-Z]{1,20}", member in 0..4_usize) {
            let line = serde_json::json!({"laggard_alert": name, "member": member, "peer": 0});
            let expected = ["a to a", "b to a"].get(member).map(|members| {
                AlertRecord::Firing { name, members: Some((*members).to_owned()) }
            });
            prop_assert_eq!(parse(&line.to_string()).ok(), expected);
        }
    }
}
