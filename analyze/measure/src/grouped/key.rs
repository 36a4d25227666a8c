//! What `--by` can group by.

use std::str::FromStr;

use analyze_read::load::Run;
use clap::ValueEnum;

use crate::sql::factors::{FACTORS, Factor};
use crate::sql::recorded::knows_slow_members;
use crate::table_row::{Documented, documented};

/// The columns that keys add to a table, other than factors.
pub const COLUMNS: &[Documented] = documented! {
    "member", "text", "name of the member that the request was sent to";
    "role", "text", "the member's role, such as slow follower or healthy leader";
    "runs", "count", "number of runs pooled; replaces the run and label columns when pooling by a setting";
};

/// A property of single operations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
#[allow(missing_docs, reason = "COLUMNS and the table of operations describe them")]
pub enum OperationKey {
    Member,
    Role,
    Kind,
    Phase,
    Outcome,
    Error,
    Worker,
}

impl OperationKey {
    /// Returns its column in grouped tables.
    pub(crate) fn column(self) -> &'static str {
        match self {
            Self::Member => "member",
            Self::Role => "role",
            Self::Kind => "kind",
            Self::Phase => "phase",
            Self::Outcome => "outcome",
            Self::Error => "error",
            Self::Worker => "worker",
        }
    }

    /// Whether the run's requests have this key. An imported log knows their member only if it has a single endpoint.
    pub(super) fn is_known_in(self, run: &Run) -> bool {
        let manifest = &run.listed.manifest;
        let knows_members = manifest.imported.is_none() || manifest.cluster.members.len() == 1;
        match self {
            Self::Member => knows_members,
            Self::Role => knows_members && knows_slow_members(run),
            Self::Kind | Self::Phase | Self::Outcome | Self::Error | Self::Worker => true,
        }
    }

    /// Returns its column in `operations`, where `member` is an index.
    pub(super) fn source(self) -> &'static str {
        if self == Self::Member { "member_name" } else { self.column() }
    }
}

/// A key of `--by`.
#[derive(Debug, Clone, Copy)]
pub enum Key {
    /// Splits the operations of a run.
    Operation(OperationKey),
    /// Has one value for a whole run.
    Factor(&'static Factor),
}

impl Key {
    /// Returns its column in grouped tables.
    pub fn column(self) -> &'static str {
        match self {
            Self::Operation(key) => key.column(),
            Self::Factor(factor) => factor.name,
        }
    }
}

impl PartialEq for Key {
    fn eq(&self, other: &Self) -> bool {
        self.column() == other.column()
    }
}

impl FromStr for Key {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let name = name.trim();
        let operation_keys = OperationKey::value_variants();
        if let Some(key) = operation_keys.iter().find(|key| name == key.column() || name == key.source()) {
            return Ok(Self::Operation(*key));
        }
        if let Some(factor) = Factor::find(name) {
            return Ok(Self::Factor(factor));
        }
        if name == "second" {
            return Err("not a key\nhint: use the tables that have a row for each second: throughput, and \
                latency_by_second in SQL or latency() in Python"
                .to_owned());
        }
        let usual: Vec<&str> = operation_keys.iter().map(|key| key.column()).chain(["run", "label"]).collect();
        let mut known = usual.clone();
        known.extend(FACTORS.iter().flat_map(|factor| factor.plan_name.into_iter().chain([factor.name])));
        let question = cli_help::suggest(name, &known).map_or(String::new(), |key| format!("; did you mean {key}?"));
        Err(format!("unknown key{question}\nhint: use one of {}, or a column of the factors table", usual.join(", ")))
    }
}
