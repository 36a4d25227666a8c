//! Reads the settings that a member logs when it starts.

use super::fields::Fields;
use crate::time::parse_duration;
use crate::{Version, parse_version};

/// What a line says about the settings of its member.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Settings {
    /// The version of etcd.
    pub version: Option<Version>,
    /// `--heartbeat-interval`.
    pub heartbeat_ns: Option<i64>,
    /// `--election-timeout`.
    pub election_ns: Option<i64>,
}

impl Settings {
    pub(super) fn recognize(message: &str, fields: &Fields<'_>) -> Self {
        Self {
            version: fields.version.or(message.strip_prefix("etcd Version: ")).and_then(parse_version),
            heartbeat_ns: fields.heartbeat.or(message.strip_prefix("heartbeat = ")).and_then(parse_duration),
            election_ns: fields.election.or(message.strip_prefix("election = ")).and_then(parse_duration),
        }
    }

    /// Returns these settings, completed by earlier ones.
    pub fn or(self, earlier: Self) -> Self {
        Self {
            version: self.version.or(earlier.version),
            heartbeat_ns: self.heartbeat_ns.or(earlier.heartbeat_ns),
            election_ns: self.election_ns.or(earlier.election_ns),
        }
    }
}
