//! Finds the processes of members that run on this machine and were started by others, by the ports that they listen on.

use std::net::SocketAddr;
use std::os::unix::net::UnixStream;

use itertools::Itertools;
use nix::sys::socket::{UnixAddr, getsockopt, sockopt};
use procfs::ProcResult;
use procfs::net::{TcpNetEntry, TcpState};
use procfs::process::{FDTarget, Process, all_processes};
use recorder_system::address::Address;
use recorder_system::error::{Error, Result};
use recorder_system::is_own_address;

/// The end of the path of the database that every member keeps open, and no gateway or proxy has.
const DATABASE: &str = "member/snap/db";

/// A member's process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LocalProcess {
    /// Its id.
    pub id: i32,
    /// TCP addresses that it listens on, for clients and for other members.
    pub listeners: Vec<SocketAddr>,
}

impl LocalProcess {
    /// Returns the ports that it listens on.
    pub fn ports(&self) -> Vec<u16> {
        self.listeners.iter().map(SocketAddr::port).sorted().dedup().collect()
    }
}

/// Returns the members' processes that listen at these addresses. Fails if one is not proven to be a member.
pub fn listening_at(addresses: impl Iterator<Item = Address>) -> Result<Vec<LocalProcess>> {
    let sockets = tcp_sockets(Process::myself(), TcpState::Listen);
    let processes = addresses
        .map(|address| process_at(address, &sockets).map_err(|error| Error::environment(error).context(address)));
    processes.collect()
}

fn process_at(address: Address, sockets: &[TcpNetEntry]) -> Result<LocalProcess> {
    let id = match address {
        Address::Tcp(address) => tcp_listener(address, sockets)?,
        Address::Unix(socket) => unix_listener(socket)?,
    };
    // With hidepid, another user's process is not visible at all.
    let process = Process::new(id).map_err(|_| other_user())?;
    let files = open_files(&process).ok_or_else(other_user)?;
    let name = process.stat().map_err(|_| no_process())?.comm;
    let has_database = files.iter().any(|file| matches!(file, FDTarget::Path(path) if path.ends_with(DATABASE)));
    let (problem, hint) = match (name.starts_with("etcd"), has_database) {
        (true, true) => return Ok(LocalProcess { id, listeners: listeners(&files, sockets) }),
        (true, false) => ("has no database, so it is a gateway or proxy", "use the members' own addresses"),
        (false, true) => ("embeds etcd, so a fault would affect the whole program", "use --cluster sandbox"),
        (false, false) => ("is not etcd", "if it forwards connections, run the recorder on the member's host"),
    };
    Err(Error::new(format!("{name} (process {id}) is listening on this address but {problem}"))
        .hint(format!("{hint}, or record without a fault")))
}

fn no_process() -> Error {
    Error::new("cannot inject a fault: no process on this machine is listening on this address")
        .hint("run the recorder on the member's host")
}

fn other_user() -> Error {
    Error::new("the process listening on this address belongs to another user")
        .hint("run the recorder as that user or as root")
}

fn tcp_listener(address: SocketAddr, sockets: &[TcpNetEntry]) -> Result<i32> {
    let listener = sockets.iter().find(|socket| {
        let ip = socket.local_address.ip();
        // A socket that listens on all addresses has only those of this machine.
        let is_ip = ip == address.ip() || ip.is_unspecified() && is_own_address(address.ip());
        socket.local_address.port() == address.port() && is_ip
    });
    let listener = listener.ok_or_else(no_process)?;
    let owner = processes().find(|process| open_files(process).is_some_and(|files| has_socket(&files, listener)));
    owner.map(|process| process.pid).ok_or_else(other_user)
}

fn unix_listener(socket: UnixAddr) -> Result<i32> {
    let stream = socket.path().and_then(|path| UnixStream::connect(path).ok()).ok_or_else(no_process)?;
    // The id is 0 for a process outside this PID namespace.
    let peer = getsockopt(&stream, sockopt::PeerCredentials).ok().filter(|peer| peer.pid() != 0);
    Ok(peer.ok_or_else(no_process)?.pid())
}

fn listeners(files: &[FDTarget], sockets: &[TcpNetEntry]) -> Vec<SocketAddr> {
    sockets.iter().filter(|socket| has_socket(files, socket)).map(|socket| socket.local_address).collect()
}

/// Returns the processes of this machine, without those that exit meanwhile.
pub(super) fn processes() -> impl Iterator<Item = Process> {
    all_processes().into_iter().flatten().flatten()
}

/// Returns the files that a process has open; `None` if it belongs to another user or has exited.
fn open_files(process: &Process) -> Option<Vec<FDTarget>> {
    Some(process.fd().ok()?.flatten().map(|file| file.target).collect())
}

fn has_socket(files: &[FDTarget], socket: &TcpNetEntry) -> bool {
    files.iter().any(|file| matches!(file, FDTarget::Socket(inode) if *inode == socket.inode))
}

/// Returns the TCP sockets in a process's network namespace that are in `state`; none if the process has exited.
/// IPv4 addresses that are mapped into IPv6 are returned as IPv4.
pub fn tcp_sockets(process: ProcResult<Process>, state: TcpState) -> Vec<TcpNetEntry> {
    let Ok(process) = process else { return Vec::new() };
    // A kernel without IPv6 has no second list.
    let mut sockets: Vec<_> = [process.tcp(), process.tcp6()].into_iter().flatten().flatten().collect();
    sockets.retain(|socket| socket.state == state);
    for address in sockets.iter_mut().flat_map(|socket| [&mut socket.local_address, &mut socket.remote_address]) {
        address.set_ip(address.ip().to_canonical());
    }
    sockets
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn mapped_addresses_are_listed_as_ipv4() {
        // Without IPv6 in the kernel, no address is mapped.
        let listener = TcpListener::bind("[::ffff:127.0.0.1]:0").or_else(|_| TcpListener::bind("127.0.0.1:0")).unwrap();
        let address = SocketAddr::from(([127, 0, 0, 1], listener.local_addr().unwrap().port()));
        let client = std::net::TcpStream::connect(address).unwrap();
        let listening = tcp_sockets(Process::myself(), TcpState::Listen);
        assert_eq!(listening.iter().filter(|socket| socket.local_address == address).count(), 1);
        let connected = tcp_sockets(Process::myself(), TcpState::Established);
        let remote =
            connected.iter().find(|socket| socket.local_address == address).map(|socket| socket.remote_address);
        assert_eq!(remote, client.local_addr().ok());
    }

    #[test]
    fn a_port_that_is_not_etcds_is_refused_with_its_owner() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().into();
        let message = listening_at([address].into_iter()).unwrap_err().to_string();
        assert!(message.contains(&format!("process {}", std::process::id())), "{message}");
        let unused = Address::Tcp("127.0.0.1:1".parse().unwrap());
        let message = listening_at([unused].into_iter()).unwrap_err().to_string();
        assert!(message.contains("no process"), "{message}");
    }
}
