//! Where the clients of a run are.

use serde::{Deserialize, Serialize};
use strum::Display;

use super::Target;

/// The place in the network where the clients' connections start.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum ClientPlace {
    /// The backend's default; resolved before a run begins, so never in a manifest.
    Auto,
    /// A separate place on the cluster's network: a namespace of the sandbox, or a container.
    #[default]
    Own,
    /// The machine that runs the recorder and any containers.
    Host,
    /// The network namespace of the fault's target, as in the older scripts. Without a fault, the target is the follower
    /// that would be hit by default.
    Target,
    /// In a run without a fault: the network namespace of the member that a fault with this target would hit.
    #[strum(to_string = "target")]
    AssumedTarget(Target),
    /// The network namespace of the member with this name.
    #[strum(transparent)]
    Member(String),
}

impl ClientPlace {
    /// Whether the clients share a member's network namespace.
    pub fn is_in_member(&self) -> bool {
        matches!(self, Self::Target | Self::AssumedTarget(_) | Self::Member(_))
    }

    /// Returns the place as the user wrote it, which is the same for an experiment and its baseline.
    pub fn as_written(&self) -> Self {
        if matches!(self, Self::AssumedTarget(_)) { Self::Target } else { self.clone() }
    }
}
