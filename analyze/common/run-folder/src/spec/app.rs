//! The definition of an application. An application's TOML file and the manifest have the same keys.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ms_as_typed;
use crate::units::{Quantity, Unit};

/// The names and files of the applications that come with the recorder.
pub const SHIPPED_APPS: [(&str, &str); 3] = [
    ("kubernetes", include_str!("shipped/kubernetes.toml")),
    ("kubernetes-external", include_str!("shipped/kubernetes-external.toml")),
    ("patroni", include_str!("shipped/patroni.toml")),
];

/// Programs that use the cluster, and how their health is measured. Texts may contain placeholders.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename_all = "kebab-case")]
pub struct AppSpec {
    /// Name in tables.
    pub name: String,
    /// One line for the list of applications.
    pub description: String,
    /// How to get its programs.
    pub install: String,
    /// Programs that its programs start.
    pub needs: Vec<String>,
    /// Patterns of folders that are searched for programs after `PATH`.
    pub path: Vec<String>,
    /// Whether its programs refuse to run as root.
    pub refuses_root: bool,
    /// Commands that run once, before the programs.
    pub setup: Vec<Vec<String>>,
    /// Time limit for everything from the first command until the application is ready.
    pub ready_timeout: Time,
    /// Time after which a probe without a response is given up.
    pub deadline: Time,
    /// A probe or operation that takes longer counts as failed in findings.
    pub too_slow: Time,
    /// Environment variables of all programs and commands.
    pub env: BTreeMap<String, String>,
    /// Regular expressions for log lines, by the name of their event.
    pub events: BTreeMap<String, String>,
    /// In the order in which they start.
    #[serde(rename = "program")]
    pub programs: Vec<ProgramSpec>,
    /// Requests that are repeated throughout the run.
    #[serde(rename = "probe")]
    pub probes: Vec<ProbeSpec>,
}

impl Default for AppSpec {
    fn default() -> Self {
        Self {
            name: String::new(),
            description: String::new(),
            install: String::new(),
            needs: Vec::new(),
            path: Vec::new(),
            refuses_root: false,
            setup: Vec::new(),
            ready_timeout: Time::seconds(60),
            // Kubernetes' API server gives a request up after 60 s.
            deadline: Time::seconds(70),
            too_slow: Time::seconds(5),
            env: BTreeMap::new(),
            events: BTreeMap::new(),
            programs: Vec::new(),
            probes: Vec::new(),
        }
    }
}

impl AppSpec {
    /// Returns the program whose copies elect an active one, with its election.
    pub fn elected(&self) -> Option<(&ProgramSpec, &Election)> {
        self.programs.iter().find_map(|program| Some((program, program.election.as_ref()?)))
    }
}

/// A program of an application.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename_all = "kebab-case")]
pub struct ProgramSpec {
    /// Name in rows, and of its logs.
    pub name: String,
    /// The program and its arguments.
    pub command: Vec<String>,
    /// How many run.
    pub copies: Copies,
    /// Environment variables.
    pub env: BTreeMap<String, String>,
    /// Contents of files that are written for each copy, by their names.
    pub files: BTreeMap<String, String>,
    /// Must succeed for each copy before the next program starts.
    pub ready: Option<ProbeSpec>,
    /// How its log shows which copy is active.
    pub election: Option<Election>,
    /// Time from an exit to the next start; absent if it is not restarted.
    pub restart: Option<Time>,
    /// Time from SIGTERM to SIGKILL at the end of the run.
    pub stop_timeout: Time,
}

impl Default for ProgramSpec {
    fn default() -> Self {
        Self {
            name: String::new(),
            command: Vec::new(),
            copies: Copies::default(),
            env: BTreeMap::new(),
            files: BTreeMap::new(),
            ready: None,
            election: None,
            restart: None,
            stop_timeout: Time::seconds(5),
        }
    }
}

/// The log lines by which a copy becomes active, and stops being so. An exit ends it too.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Election {
    /// Noun for the active copy, as in `primary`.
    pub role: String,
    /// Regular expression of the lines that say that the copy is active.
    pub active: String,
    /// Regular expression of the lines that say that it is not.
    pub inactive: Option<String>,
}

/// An HTTP request, or a command.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ProbeSpec {
    /// Name in rows.
    pub name: String,
    /// How many run, each with its own `{copy}`.
    pub copies: Copies,
    /// Requests per second of each copy; absent for the default of its kind.
    pub rate: Option<f64>,
    /// Succeeds with a status below 400.
    pub url: Option<String>,
    /// HTTP method; absent for GET.
    pub method: Option<String>,
    /// HTTP headers.
    pub headers: BTreeMap<String, String>,
    /// Body of the HTTP request.
    pub body: String,
    /// Succeeds with exit code 0. Empty if there is a URL.
    pub command: Vec<String>,
}

/// A number of copies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(
    rename_all = "kebab-case",
    expecting = "expected a number of copies up to 255, or \"members\" for one per etcd member"
)]
pub enum Copies {
    /// One for each member.
    Members,
    /// This many.
    #[serde(untagged)]
    Number(u8),
}

impl Default for Copies {
    fn default() -> Self {
        Self::Number(1)
    }
}

impl Copies {
    /// Returns the number on a cluster with this many members.
    pub fn count(self, members: usize) -> usize {
        match self {
            Self::Members => members,
            Self::Number(number) => number.into(),
        }
    }
}

/// A time of up to an hour, written as in `1m30s`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Time {
    /// In milliseconds.
    pub ms: u32,
}

impl Time {
    const MAX_MS: f64 = 3_600_000.0;

    const fn seconds(seconds: u32) -> Self {
        Self { ms: seconds * 1000 }
    }

    /// Returns it in nanoseconds.
    pub fn ns(self) -> i64 {
        i64::from(self.ms) * 1_000_000
    }

    /// Returns it as a duration.
    pub fn duration(self) -> Duration {
        Duration::from_millis(self.ms.into())
    }
}

impl TryFrom<String> for Time {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let quantity = Quantity::parse_non_negative(&text).filter(|quantity| !quantity.is_bare());
        match quantity.and_then(|quantity| quantity.number_in(Unit::MICROSECOND)).map(|us| us / 1e3) {
            Some(ms) if (0.0..=Self::MAX_MS).contains(&ms) => Ok(Self { ms: ms.ceil() as u32 }),
            _ => Err(format!("invalid duration {text:?}: expected 0s to 1h, such as \"500ms\" or \"1m30s\"")),
        }
    }
}

impl From<Time> for String {
    fn from(time: Time) -> Self {
        time.to_string()
    }
}

impl std::fmt::Display for Time {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&ms_as_typed(self.ms.into()))
    }
}
