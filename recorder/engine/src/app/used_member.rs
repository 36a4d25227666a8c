//! Finds the member that a program is connected to, from the sockets of its processes.

use std::collections::HashSet;
use std::net::SocketAddr;

use procfs::process::all_processes;
use recorder_faults::faults::connections;

/// A member counts as the only one in use if it has this share of the bytes.
const CLEAR_SHARE: f64 = 2.0 / 3.0;

/// The member with which a program has exchanged the most bytes over its open connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UsedMember {
    /// Its index.
    pub member: usize,
    /// Whether the program uses other members about as much.
    pub is_one_of_several: bool,
}

/// Returns the member of the first of these process trees that is connected to one. `addresses` has each member's address.
/// Must be called in the network namespace of the processes.
pub(super) fn find(roots: &[i32], addresses: &[Option<SocketAddr>]) -> Result<UsedMember, String> {
    let connections = connections::lister()
        .and_then(|lister| connections::list(&lister))
        .map_err(|error| format!("cannot list TCP connections: {error}"))?;
    for root in roots {
        let sockets = socket_inodes(*root);
        let mut bytes = vec![0; addresses.len()];
        for connection in connections.iter().filter(|connection| sockets.contains(&connection.inode.into())) {
            if let Some(member) = addresses.iter().position(|address| *address == Some(connection.remote)) {
                bytes[member] += connection.sent + connection.received;
            }
        }
        let total: u64 = bytes.iter().sum();
        if let Some((member, most)) = bytes.iter().enumerate().max_by_key(|(_, bytes)| **bytes).filter(|_| total > 0) {
            return Ok(UsedMember { member, is_one_of_several: (*most as f64) < CLEAR_SHARE * total as f64 });
        }
    }
    Err("the application has no open TCP connection to a member".to_owned())
}

/// Returns the sockets of a process and its descendants. Processes that exit meanwhile are skipped.
fn socket_inodes(root: i32) -> HashSet<u64> {
    let stats: Vec<_> = all_processes().into_iter().flatten().filter_map(|process| process.ok()?.stat().ok()).collect();
    let mut inodes = HashSet::new();
    let mut pending = vec![root];
    while let Some(id) = pending.pop() {
        pending.extend(stats.iter().filter(|stat| stat.ppid == id).map(|stat| stat.pid));
        inodes.extend(connections::socket_inodes(id));
    }
    inodes
}
