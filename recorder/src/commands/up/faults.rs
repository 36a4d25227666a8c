//! `recorder faults show` and `clear`: lists or removes the faults at each member, as `tc qdisc show` and `tc qdisc
//! del` do.

use recorder_faults::faults::leftovers;
use recorder_system::error::Result;

use crate::cli::up::{FaultsAction, FaultsCommand};

/// Lists or clears the faults in the running cluster, and returns the exit code.
pub(crate) fn execute(typed: &FaultsCommand) -> Result<u8> {
    let (FaultsAction::Show { cluster } | FaultsAction::Clear { cluster, .. }) = &typed.action;
    if matches!(typed.action, FaultsAction::Clear { .. }) {
        leftovers::release_groups();
    }
    let found = super::find(
        cluster,
        || super::sandbox::faults(&typed.action),
        || super::containers::faults(&cluster.selection(), &typed.action),
    )?;
    found.map(|()| 0).ok_or_else(super::nothing_up)
}

/// Formats the faults that were found or removed at a location, line by line.
pub(super) fn describe(action: &FaultsAction, place: &str, lines: &[String]) -> Vec<String> {
    let (none, prefix) = match action {
        FaultsAction::Show { .. } => ("no fault", ""),
        FaultsAction::Clear { .. } => ("nothing to clear", "removed "),
    };
    if lines.is_empty() {
        return vec![format!("{place}: {none}")];
    }
    lines.iter().map(|line| format!("{place}: {prefix}{line}")).collect()
}
