//! Finds the processes of members that run on this machine and were started by others, by the ports that they listen on.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::os::unix::net::UnixStream;

use nix::sys::socket::{UnixAddr, getsockopt, sockopt};

use super::proc_net::{Socket, sockets_of};
use crate::system::address::Address;
use crate::system::error::{Error, Result};
use crate::system::is_own_address;

/// The end of the path of the database that every member keeps open, and no gateway or proxy has.
const DATABASE: &str = "member/snap/db";
const NO_PROCESS: &str = "no process of this machine listens there, so the member cannot be slowed";
const OTHER_USER: &str =
    "the process that listens there belongs to another user; start the recorder as that user or as root";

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
        self.listeners.iter().map(SocketAddr::port).collect::<BTreeSet<_>>().into_iter().collect()
    }
}

/// Returns the members' processes that listen at these addresses. Fails if one is not proven to be a member.
pub fn listening_at(addresses: impl Iterator<Item = Address>) -> Result<Vec<LocalProcess>> {
    let sockets = sockets_of("self");
    let processes = addresses.map(|address| {
        process_at(address, &sockets).map_err(|problem| Error::environment(format!("{address}: {problem}")))
    });
    processes.collect()
}

fn process_at(address: Address, sockets: &[Socket]) -> std::result::Result<LocalProcess, String> {
    let id = match address {
        Address::Tcp(address) => tcp_listener(address, sockets)?,
        Address::Unix(socket) => unix_listener(socket)?,
    };
    let files = open_files(id).ok_or(OTHER_USER)?;
    let name = std::fs::read_to_string(format!("/proc/{id}/comm")).map_err(|_| NO_PROCESS)?;
    let name = name.trim_end();
    let has_database = files.iter().any(|file| file.ends_with(DATABASE));
    let problem = match (name.starts_with("etcd"), has_database) {
        (true, true) => return Ok(LocalProcess { id, listeners: listeners(&files, sockets) }),
        (true, false) => "which has no database, so it is a gateway or proxy; name the members' own addresses",
        (false, true) => "which has etcd built in, so a fault would hit all of it; use --cluster sandbox",
        (false, false) => "which is not etcd; if it forwards connections, start the recorder where the member runs",
    };
    Err(format!("{name} (process {id}) listens there, {problem}, or record without a fault"))
}

fn tcp_listener(address: SocketAddr, sockets: &[Socket]) -> std::result::Result<i32, &'static str> {
    let listener = sockets.iter().find(|socket| {
        let ip = socket.local.ip();
        // A socket that listens on all addresses has only those of this machine.
        let is_ip = ip == address.ip() || ip.is_unspecified() && is_own_address(address.ip());
        socket.is_listening && socket.local.port() == address.port() && is_ip
    });
    let file = socket_file(listener.ok_or(NO_PROCESS)?);
    process_ids().find(|id| open_files(*id).is_some_and(|files| files.contains(&file))).ok_or(OTHER_USER)
}

fn unix_listener(socket: UnixAddr) -> std::result::Result<i32, &'static str> {
    let stream = socket.path().and_then(|path| UnixStream::connect(path).ok()).ok_or(NO_PROCESS)?;
    // The id is 0 for a process outside this PID namespace.
    let peer = getsockopt(&stream, sockopt::PeerCredentials).ok().filter(|peer| peer.pid() != 0);
    Ok(peer.ok_or(NO_PROCESS)?.pid())
}

fn listeners(files: &[String], sockets: &[Socket]) -> Vec<SocketAddr> {
    let listeners = sockets.iter().filter(|socket| socket.is_listening && files.contains(&socket_file(socket)));
    listeners.map(|socket| socket.local).collect()
}

/// Returns the ids of all processes.
pub(super) fn process_ids() -> impl Iterator<Item = i32> {
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// Returns the files that a process has open; `None` if it belongs to another user or has exited.
fn open_files(id: i32) -> Option<Vec<String>> {
    let descriptors = std::fs::read_dir(format!("/proc/{id}/fd")).ok()?.flatten();
    let targets = descriptors.filter_map(|descriptor| std::fs::read_link(descriptor.path()).ok());
    Some(targets.map(|target| target.to_string_lossy().into_owned()).collect())
}

/// Returns the name of a socket among a process's open files.
fn socket_file(socket: &Socket) -> String {
    format!("socket:[{}]", socket.inode)
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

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
