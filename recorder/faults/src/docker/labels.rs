//! Labels of everything that the recorder creates in an engine.

use std::collections::HashMap;

/// The cluster: [`super::Naming::cluster`].
pub(super) const CLUSTER: &str = "laggard.cluster";
/// The role: `member`, `sidecar`, `client`, `probe`, `claim`, `network`, `data`.
pub(super) const ROLE: &str = "laggard.role";
/// The recorder's session.
pub(super) const SESSION: &str = "laggard.session";
/// Always [`RECORDER`]; objects without it are never changed.
pub(super) const MADE_BY: &str = "laggard.made-by";
/// Value of [`MADE_BY`].
pub(super) const RECORDER: &str = "recorder";
/// The call that created it, so that a failed call can remove exactly its own objects.
pub(super) const MADE_IN: &str = "laggard.made-in";
/// `yes` when it is to outlive the recorder that created it.
pub(super) const KEPT: &str = "laggard.kept";
/// The cluster's number of members.
pub(super) const NODES: &str = "laggard.nodes";

/// Process id of the recorder.
pub(super) const PID: &str = "laggard.pid";
/// Start time of the recorder's process, in clock ticks since boot: distinguishes it from a later process with the same
/// id.
pub(super) const STARTED: &str = "laggard.started";
/// Boot id of the machine when the recorder ran.
pub(super) const BOOT: &str = "laggard.boot";
/// The process id namespace of the recorder's process id.
pub(super) const PID_NAMESPACE: &str = "laggard.pid-namespace";

/// Whether an object with these labels was created by a recorder.
pub(super) fn are_ours(labels: &HashMap<String, String>) -> bool {
    labels.get(MADE_BY).is_some_and(|maker| maker == RECORDER)
}

/// Returns a filter for the engine's lists: `key=value`.
pub(super) fn is(key: &str, value: &str) -> String {
    format!("{key}={value}")
}
