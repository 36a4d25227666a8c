//! Finds which sockets belong to a member that shares its network with other processes.

use std::collections::HashSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::{fs, io};

use recorder_faults::faults::connections;
use recorder_system::lock;

/// The kernel's list can skip an entry while others are added or removed.
const LIST_ATTEMPTS: usize = 3;

/// A member's current process.
#[derive(Debug, Clone, Default)]
pub(super) struct SocketOwner {
    pub(super) pid: Arc<Mutex<Option<i32>>>,
}

impl SocketOwner {
    /// Returns the inodes of its sockets, and of its descendants' in case it is a wrapper script. A process that has
    /// exited has none.
    pub(super) fn inodes(&self) -> HashSet<u64> {
        let mut inodes = HashSet::new();
        let mut pending: Vec<i32> = lock(&self.pid).iter().copied().collect();
        while let Some(pid) = pending.pop() {
            let children = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).unwrap_or_default();
            pending.extend(children.split_whitespace().flat_map(str::parse::<i32>));
            inodes.extend(connections::socket_inodes(pid));
        }
        inodes
    }
}

/// Returns the inode of the socket with these ends; `None` if it has been closed.
pub(super) fn find_inode(local: SocketAddr, remote: SocketAddr) -> io::Result<Option<u64>> {
    (0..LIST_ATTEMPTS).find_map(|_| search_list(local, remote).transpose()).transpose()
}

fn search_list(local: SocketAddr, remote: SocketAddr) -> io::Result<Option<u64>> {
    if let Ok(all) = connections::lister().and_then(|lister| connections::list(&lister)) {
        return Ok(all.iter().find(|one| one.local == local && one.remote == remote).map(|one| one.inode.into()));
    }
    // Every kernel has this list, but it is slower, because it includes closed connections.
    let all = procfs::net::tcp().map_err(io::Error::other)?;
    Ok(all.iter().find(|one| one.local_address == local && one.remote_address == remote).map(|one| one.inode))
}
