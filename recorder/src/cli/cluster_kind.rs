//! The option `--cluster`.

use std::ffi::OsStr;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use recorder_faults::docker::Selection;
use recorder_system::error::Error;
use run_folder::spec::Backend;

use super::values::FromText;

/// The value of `--cluster`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClusterKind {
    /// The command chooses, and may have to ask for consent.
    Auto,
    /// Processes that the recorder starts on this machine.
    Sandbox,
    /// Containers, which are used without asking.
    Docker(Selection),
}

impl ClusterKind {
    /// Whether it asks for containers.
    pub fn is_docker(&self) -> bool {
        matches!(self, Self::Docker(_))
    }

    /// Returns the containers that are meant, in case containers are used.
    pub fn selection(&self) -> Selection {
        match self {
            Self::Docker(selection) => selection.clone(),
            Self::Auto | Self::Sandbox => Selection::Automatic,
        }
    }

    /// Returns the value that selects the same cluster again, after it was found on this backend.
    pub fn pinned_to(&self, backend: Backend) -> Self {
        if backend == Backend::Docker { Self::Docker(self.selection()) } else { Self::Sandbox }
    }
}

impl FromText for ClusterKind {
    fn from_text(text: &str) -> Result<Self, Error> {
        match (text, text.strip_prefix("docker:")) {
            ("auto", _) => Ok(Self::Auto),
            ("sandbox", _) => Ok(Self::Sandbox),
            ("docker", _) => Ok(Self::Docker(Selection::Any)),
            (_, Some(name)) if !name.is_empty() => Ok(Self::Docker(Selection::Named(name.to_owned()))),
            _ => Err(Error::new(format!("unknown kind of cluster {text:?}"))),
        }
    }
}

/// Parses `--cluster`, also as `docker:NAME`. It holds the values that a command accepts, with their help.
#[derive(Debug, Clone, Copy)]
pub struct ClusterParser(&'static [(&'static str, &'static str)]);

const NEW_SANDBOX: (&str, &str) =
    ("sandbox", "Processes in namespaces or on loopback ports; needs neither Docker nor root");

impl ClusterParser {
    pub(super) const FOR_RUNS: Self = Self(&[
        (
            "auto",
            "Running etcd containers if Laggard or the Compose project in this folder started them, or a temporary sandbox \
             if there are none. For other containers, the recorder asks, or stops if it cannot. It also stops if other \
             clients are using them",
        ),
        ("docker", "Containers on this machine, even if other clients use them; starts new ones if none are running"),
        NEW_SANDBOX,
    ]);
    pub(super) const FOR_RUNNING: Self = Self(&[
        ("auto", "The running sandbox if there is one, otherwise the running containers"),
        ("sandbox", "The sandbox"),
        ("docker", "The containers"),
    ]);
    pub(super) const FOR_TEST: Self = Self(&[NEW_SANDBOX, ("docker", "Docker containers on this machine")]);

    fn values(self) -> impl Iterator<Item = PossibleValue> {
        self.0.iter().map(|&(name, help)| PossibleValue::new(name).help(help))
    }
}

impl TypedValueParser for ClusterParser {
    type Value = ClusterKind;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<ClusterKind, clap::Error> {
        let text = value.to_string_lossy();
        if let Ok(named @ ClusterKind::Docker(Selection::Named(_))) = ClusterKind::from_text(&text) {
            return Ok(named);
        }
        let name = PossibleValuesParser::new(self.values()).parse_ref(command, argument, value)?;
        Ok(ClusterKind::from_text(&name).expect("each possible value is a kind"))
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(self.values()))
    }
}
