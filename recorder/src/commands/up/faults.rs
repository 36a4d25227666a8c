//! `recorder faults show` and `clear`: lists or removes the faults at each member, as `tc qdisc show` and `tc qdisc
//! del` do.

use itertools::Itertools;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::cluster::containers::faults::FaultsAt;
use recorder_faults::docker::FoundCluster;
use recorder_faults::faults::leftovers::{self, Slowed};
use recorder_system::error::Result;
use run_folder::spec::Backend;

use super::leftover_keys;
use crate::cli::up::{FaultsAction, FaultsCommand};
use crate::ui::terminal;

/// Lists or clears the faults in the running cluster, and returns the exit code. Clearing also removes leftover keys.
pub(crate) fn execute(args: &FaultsCommand, credentials: &Credentials) -> Result<u8> {
    let (FaultsAction::Show { cluster } | FaultsAction::Clear { cluster, .. }) = &args.action;
    let is_clearing = matches!(args.action, FaultsAction::Clear { .. });
    if is_clearing {
        leftovers::release_groups();
    }
    if let FaultsAction::Clear { endpoints: Some(endpoints), .. } = &args.action {
        return leftover_keys::remove_from_endpoints(endpoints, credentials).map(|()| 0);
    }
    let found = super::find(
        cluster,
        || Ok(super::sandbox::faults(&args.action)?.map(|()| Backend::Sandbox)),
        || Ok(super::containers::faults(&cluster.selection(), &args.action)?.map(|()| Backend::Docker)),
    )?;
    match found.ok_or_else(super::nothing_up)? {
        Backend::Sandbox if is_clearing => leftover_keys::remove_from_sandbox()?,
        Backend::Docker if is_clearing => leftover_keys::remove_from_containers(cluster, credentials)?,
        _ => {}
    }
    Ok(0)
}

/// Moves each line from the container in which it was found to the member that it slows. Prints a note about the rest.
pub(super) fn by_slowed_member(cluster: &FoundCluster, found: &[FaultsAt]) -> Vec<FaultsAt> {
    let mut faults: Vec<FaultsAt> = found.iter().map(|(name, _)| (name.clone(), Vec::new())).collect();
    let mut prepared = Vec::new();
    for (index, (container, lines)) in found.iter().enumerate() {
        for (slowed, line) in leftovers::attribute(lines) {
            match slowed {
                Slowed::Local => faults[index].1.push(line.to_owned()),
                Slowed::Sender(address) => {
                    let sender = cluster.members.iter().position(|member| member.addresses.values().contains(&address));
                    faults[sender.unwrap_or(index)].1.push(format!("packets to {container}: {line}"));
                }
                Slowed::Nobody => prepared.push(container),
            }
        }
    }
    if !prepared.is_empty() {
        let names = prepared.iter().dedup().join(", ");
        terminal::line(format_args!(
            "note: a recorder has also added qdiscs or rules to {names} that affect no packets"
        ));
    }
    faults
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
