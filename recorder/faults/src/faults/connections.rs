//! Lists a member's TCP connections with their counters, as the kernel reports them (`sock_diag`).
//!
//! Probes show that a link is slow; these counters show whether etcd uses that link.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::{AsRawFd, OwnedFd};

use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, recv, setsockopt, socket, sockopt::ReceiveTimeout,
};
use nix::sys::time::TimeVal;
use procfs::process::{FDTarget, Process};
use serde::{Deserialize, Serialize};

use super::netlink::{MSG_ERROR, Messages, REQUEST, attribute, send};
use super::relay;

/// Constants from the kernel's `include/uapi/linux/netlink.h`, `sock_diag.h`, `inet_diag.h` and `tcp.h`.
const DUMP: u16 = 0x300;
const MSG_DONE: u16 = 3;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const ACK: u16 = 4;
const SOCK_DESTROY: u16 = 21;
const INFO: u16 = 2;
const CONGESTION_CONTROL: u16 = 4;
/// All states except those without a remote end (closed, listening) or without a process (`TIME_WAIT`, half open).
const STATES: u32 = 1 << 1 | 1 << 2 | 1 << 4 | 1 << 5 | 1 << 8 | 1 << 9 | 1 << 11;
const NO_COOKIE: u64 = u64::MAX;
const USER: usize = 64;
const ENTRY_BYTES: usize = 72;
const OPTIONS: usize = 5;
const OPTION_TIMESTAMPS: u8 = 1;
const RTT: usize = 68;
const BYTES_ACKED: usize = 120;
const BYTES_RECEIVED: usize = 128;
const BYTES_SENT: usize = 200;

/// A TCP connection and its counters since it was made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Connection {
    /// The kernel's identifier of the connection, which is never reused.
    pub cookie: u64,
    /// Inode of its socket, by which the process that has it can be found.
    pub inode: u32,
    /// Local address.
    pub local: SocketAddr,
    /// Remote address.
    pub remote: SocketAddr,
    /// Bytes sent, including retransmissions.
    pub sent: u64,
    /// Bytes that the remote end has acknowledged.
    pub acked: u64,
    /// Bytes received.
    pub received: u64,
    /// Smoothed round-trip time in microseconds.
    pub rtt_us: u32,
    /// Whether its segments have TCP's timestamp option.
    pub has_timestamps: bool,
    /// Name of its congestion control.
    pub congestion_control: Option<String>,
}

/// Opens a socket on which the kernel lists the connections of the calling thread's network namespace.
pub fn lister() -> io::Result<OwnedFd> {
    let flags = SockFlag::SOCK_CLOEXEC;
    Ok(socket(AddressFamily::Netlink, SockType::Datagram, flags, SockProtocol::NetlinkSockDiag)?)
}

/// Lists the connections in the socket's network namespace.
///
/// # Errors
/// The kernel's error, for example when it lacks `tcp_diag`.
pub fn list(lister: &OwnedFd) -> io::Result<Vec<Connection>> {
    // The kernel answers at once; if it does not, the caller must not block.
    setsockopt(lister, ReceiveTimeout, &TimeVal::new(1, 0))?;
    let mut connections = Vec::new();
    let mut buffer = vec![0; 64 * 1024];
    for family in [libc::AF_INET, libc::AF_INET6] {
        send(lister, &request(SOCK_DIAG_BY_FAMILY, DUMP, family, &[]))?;
        'answer: loop {
            let length = recv(lister.as_raw_fd(), &mut buffer, MsgFlags::empty())?;
            for (kind, body) in Messages(&buffer[..length]) {
                match kind {
                    MSG_DONE => break 'answer,
                    MSG_ERROR => return Err(io::Error::from_raw_os_error(errno(body))),
                    _ => connections.extend(connection_of(body)),
                }
            }
        }
    }
    Ok(connections)
}

/// Returns the inodes of a process's sockets; none if it has exited, or may not be inspected.
pub fn socket_inodes(pid: i32) -> impl Iterator<Item = u64> {
    let descriptors = Process::new(pid).and_then(|process| process.fd()).into_iter().flatten().flatten();
    descriptors.filter_map(|descriptor| match descriptor.target {
        FDTarget::Socket(inode) => Some(inode),
        _ => None,
    })
}

/// Aborts a connection in the socket's network namespace, unless it is gone already.
///
/// # Errors
/// The kernel's error, for example when it lacks `CONFIG_INET_DIAG_DESTROY`.
pub(crate) fn close(lister: &OwnedFd, connection: &Connection) -> io::Result<()> {
    send(lister, &request_for_one(SOCK_DESTROY, ACK, [connection.local, connection.remote], connection.cookie))?;
    let mut buffer = [0; 1024];
    let length = recv(lister.as_raw_fd(), &mut buffer, MsgFlags::empty())?;
    match Messages(&buffer[..length]).next().map_or(libc::EPROTO, |(_, body)| errno(body)) {
        0 | libc::ENOENT | libc::ESTALE => Ok(()),
        errno => Err(io::Error::from_raw_os_error(errno)),
    }
}

/// Returns the id of the user whose socket has these ends; `None` if no process has such a socket open.
///
/// # Errors
/// The kernel's error.
pub fn find_user(lister: &OwnedFd, local: SocketAddr, remote: SocketAddr) -> io::Result<Option<u32>> {
    send(lister, &request_for_one(SOCK_DIAG_BY_FAMILY, 0, [local, remote], NO_COOKIE))?;
    let mut buffer = [0; 2048];
    let length = recv(lister.as_raw_fd(), &mut buffer, MsgFlags::empty())?;
    let Some((SOCK_DIAG_BY_FAMILY, entry)) = Messages(&buffer[..length]).next() else { return Ok(None) };
    // The kernel reports root for a socket that was closed, and offers a listener in place of a missing connection.
    let is_open = connection_of(entry).is_some_and(|found| found.inode != 0 && found.remote == remote);
    let user = entry.get(USER..).and_then(<[u8]>::first_chunk).copied().map(u32::from_ne_bytes);
    Ok(if is_open { user } else { None })
}

/// Builds a request about the connection with this local and this remote end.
fn request_for_one(kind: u16, flags: u16, ends: [SocketAddr; 2], cookie: u64) -> Vec<u8> {
    let mut id: Vec<u8> = ends.iter().flat_map(|end| end.port().to_be_bytes()).collect();
    for end in ends {
        match end.ip() {
            IpAddr::V4(address) => id.extend(address.octets().into_iter().chain([0; 12])),
            IpAddr::V6(address) => id.extend(address.octets()),
        }
    }
    // Any interface.
    id.extend([0; 4]);
    id.extend(cookie.to_ne_bytes());
    let family = if ends[0].is_ipv4() { libc::AF_INET } else { libc::AF_INET6 };
    request(kind, flags, family, &id)
}

fn errno(error_message: &[u8]) -> i32 {
    -error_message.first_chunk().copied().map_or(0, i32::from_ne_bytes)
}

/// Builds a request about the TCP connection with this id, or with an empty id about all of an address family.
fn request(kind: u16, flags: u16, family: i32, id: &[u8]) -> Vec<u8> {
    let mut message = Vec::new();
    message.extend(72_u32.to_ne_bytes());
    message.extend(kind.to_ne_bytes());
    message.extend((REQUEST | flags).to_ne_bytes());
    // Sequence number and port: the socket carries one exchange only.
    message.extend([0; 8]);
    message.extend([family as u8, libc::IPPROTO_TCP as u8, 1 << (INFO - 1) | 1 << (CONGESTION_CONTROL - 1), 0]);
    message.extend(STATES.to_ne_bytes());
    message.extend(id);
    message.resize(72, 0);
    message
}

/// Parses an entry of the kernel's list.
fn connection_of(entry: &[u8]) -> Option<Connection> {
    let port = |at: usize| entry.get(at..at + 2)?.try_into().ok().map(u16::from_be_bytes);
    let address = |at: usize| -> Option<IpAddr> {
        let bytes: [u8; 16] = entry.get(at..at + 16)?.try_into().ok()?;
        Some(match i32::from(*entry.first()?) {
            libc::AF_INET => Ipv4Addr::new(bytes[0], bytes[1], bytes[2], bytes[3]).into(),
            // Connections to a socket that listens on all addresses are reported as IPv6, also when they are IPv4.
            _ => Ipv6Addr::from(bytes).to_canonical(),
        })
    };
    let info = attribute(entry.get(ENTRY_BYTES..)?, INFO)?;
    let number = |at: usize| info.get(at..at + 8)?.try_into().ok().map(u64::from_ne_bytes);
    let acked = number(BYTES_ACKED)?;
    Some(Connection {
        cookie: entry.get(44..52)?.try_into().ok().map(u64::from_ne_bytes)?,
        inode: entry.get(68..72)?.try_into().ok().map(u32::from_ne_bytes)?,
        local: (address(8)?, port(4)?).into(),
        remote: (address(24)?, port(6)?).into(),
        // Kernels before 4.19 do not count retransmitted bytes.
        sent: number(BYTES_SENT).unwrap_or(acked),
        acked,
        received: number(BYTES_RECEIVED)?,
        rtt_us: info.get(RTT..RTT + 4)?.try_into().ok().map(u32::from_ne_bytes)?,
        has_timestamps: info.get(OPTIONS)? & OPTION_TIMESTAMPS != 0,
        congestion_control: attribute(&entry[ENTRY_BYTES..], CONGESTION_CONTROL)
            .map(|name| String::from_utf8_lossy(name).trim_end_matches('\0').to_owned()),
    })
}

/// A member's connections at one time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reading {
    /// Time of the reading, in nanoseconds after time 0.
    pub time_ns: i64,
    /// All connections.
    pub connections: Vec<Connection>,
}

/// Selects the connections of a member that a fault is meant to hit.
#[derive(Debug, Clone, Default)]
pub struct ConnectionFilter {
    /// Ports, one of which is at either end; empty for all.
    pub ports: Vec<u16>,
    /// Whether the member itself has these ports, because it shares its addresses with others.
    pub has_own_ports: bool,
    /// Remote addresses; empty for all.
    pub others: Vec<Ipv4Addr>,
}

impl ConnectionFilter {
    fn has(&self, connection: &Connection) -> bool {
        let (local, remote) = (connection.local, connection.remote);
        if self.has_own_ports {
            return self.ports.contains(&local.port());
        }
        // A member's connections to itself cross no link.
        let is_host = !remote.ip().is_loopback() || relay::host_at(remote).is_some();
        let leaves = is_host && remote.ip() != local.ip();
        let has_port = self.ports.is_empty() || [local, remote].iter().any(|end| self.ports.contains(&end.port()));
        leaves && has_port && (self.others.is_empty() || self.others.iter().any(|other| remote.ip() == *other))
    }
}

/// What connections carried between two times.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Bytes sent.
    pub sent: u64,
    /// Bytes received.
    pub received: u64,
    /// Bytes that the remote ends acknowledged.
    pub acked: u64,
    /// Round-trip time at the end: the median, weighted by bytes sent.
    pub rtt_us: Option<u32>,
    /// Remote end of the connection that carried most: its address and, if it is a member's, its port.
    pub busiest: Option<(SocketAddr, SocketAddr)>,
    /// Whether that connection has TCP's timestamp option.
    pub has_timestamps: bool,
}

impl Traffic {
    /// Returns the traffic of the connections selected by `meant`; `None` when fewer than two readings are within that
    /// time.
    pub fn between(readings: &[Reading], from_ns: i64, until_ns: i64, meant: &ConnectionFilter) -> Option<Self> {
        let mut readings = readings.iter().filter(|reading| (from_ns..=until_ns).contains(&reading.time_ns));
        let of = |reading: &Reading| -> Vec<Connection> {
            reading.connections.iter().filter(|one| meant.has(one)).cloned().collect()
        };
        let at_first: BTreeMap<_, _> = of(readings.next()?).into_iter().map(|one| (one.cookie, one)).collect();
        let mut at_last = BTreeMap::new();
        let mut is_second = false;
        for reading in readings {
            is_second = true;
            at_last.extend(of(reading).into_iter().map(|one| (one.cookie, one)));
        }
        if !is_second {
            return None;
        }
        let (mut traffic, mut rtts, mut most) = (Self::default(), Vec::new(), 0);
        for (cookie, last) in at_last {
            // A new connection starts at 0.
            let first = at_first.get(&cookie);
            let since = |count: fn(&Connection) -> u64| count(&last).saturating_sub(first.map_or(0, count));
            let (sent, received) = (since(|one| one.sent), since(|one| one.received));
            traffic.sent += sent;
            traffic.received += received;
            traffic.acked += since(|one| one.acked);
            rtts.push((last.rtt_us, sent));
            if sent + received > most {
                most = sent + received;
                traffic.busiest = Some((last.local, last.remote));
                traffic.has_timestamps = last.has_timestamps;
            }
        }
        rtts.sort_unstable();
        let mut upto = 0;
        let is_half = |(_, sent): &&(u32, u64)| {
            upto += sent;
            upto > 0 && 2 * upto >= traffic.sent
        };
        traffic.rtt_us = rtts.iter().find(is_half).map(|(rtt_us, _)| *rtt_us);
        Some(traffic)
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn the_kernel_tells_what_a_connection_carried() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (mut server, _) = listener.accept().unwrap();
        client.write_all(&[7; 1000]).unwrap();
        server.read_exact(&mut [0; 1000]).unwrap();
        server.write_all(&[7; 10]).unwrap();
        client.read_exact(&mut [0; 10]).unwrap();
        let ends = (client.local_addr().unwrap(), client.peer_addr().unwrap());
        let all = list(&lister().unwrap()).unwrap();
        let own = all.iter().find(|one| (one.local, one.remote) == ends).expect("it is listed");
        assert_eq!((own.sent, own.received), (1000, 10));
        // The handshake is acknowledged too.
        assert_eq!(own.acked, 1001);
        assert!(own.rtt_us > 0);
    }

    #[test]
    fn finds_the_user_of_a_connection_only_while_it_is_open() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = listener.local_addr().unwrap();
        let client = TcpStream::connect(server).unwrap();
        let local = client.local_addr().unwrap();
        let lister = lister().unwrap();
        assert_eq!(find_user(&lister, local, server).unwrap(), Some(nix::unistd::geteuid().as_raw()));
        assert_eq!(find_user(&lister, server, "127.0.0.1:1".parse().unwrap()).unwrap(), None, "only a listener");
        // A child that another test is starting may hold the socket for a moment.
        drop(client);
        while find_user(&lister, local, server).unwrap().is_some() {
            let is_held = list(&lister).unwrap().iter().any(|one| one.local == local && one.inode != 0);
            assert!(is_held || find_user(&lister, local, server).unwrap().is_none());
        }
    }

    fn connection(cookie: u64, remote: &str, sent: u64) -> Connection {
        let (local, remote) = ("10.0.0.1:2380".parse().unwrap(), remote.parse().unwrap());
        Connection {
            cookie,
            inode: 0,
            local,
            remote,
            sent,
            acked: sent / 2,
            received: 10 * sent,
            rtt_us: 100 * cookie as u32,
            has_timestamps: true,
            congestion_control: None,
        }
    }

    #[test]
    fn traffic_is_what_the_meant_connections_carried_meanwhile() {
        let look = |time_ns, connections: &[Connection]| Reading { time_ns, connections: connections.to_vec() };
        let other = Connection { local: "10.0.0.1:2379".parse().unwrap(), ..connection(9, "10.0.0.9:5000", 0) };
        let readings = [
            look(0, &[connection(1, "10.0.0.2:4000", 100)]),
            look(10, &[connection(1, "10.0.0.2:4000", 300), other.clone()]),
            look(20, &[connection(1, "10.0.0.2:4000", 500), connection(2, "10.0.0.3:4000", 50), other.clone()]),
            // A closed connection counts with its last values.
            look(30, &[connection(2, "10.0.0.3:4000", 60), Connection { sent: 1000, ..other }]),
            look(40, &[connection(2, "10.0.0.3:4000", 900)]),
        ];
        let peers = ConnectionFilter { ports: vec![2380], ..ConnectionFilter::default() };
        let traffic = Traffic::between(&readings, 10, 30, &peers).unwrap();
        assert_eq!((traffic.sent, traffic.received, traffic.acked), (260, 2600, 130));
        assert_eq!(traffic.busiest.unwrap().1, "10.0.0.2:4000".parse().unwrap());
        let one = ConnectionFilter { others: vec![Ipv4Addr::new(10, 0, 0, 3)], ..peers.clone() };
        assert_eq!(Traffic::between(&readings, 10, 30, &one).unwrap().sent, 60);
        assert_eq!(Traffic::between(&readings, 10, 30, &ConnectionFilter::default()).unwrap().sent, 1260);
        assert_eq!(Traffic::between(&readings, 35, 45, &peers), None, "one look shows no difference");
    }

    #[test]
    fn what_a_member_says_to_itself_is_not_meant() {
        let own = |remote: &str| Connection { remote: remote.parse().unwrap(), ..connection(1, "10.0.0.2:1", 1) };
        let has = |remote: &str| ConnectionFilter::default().has(&own(remote));
        assert!(has("10.0.0.2:2380") && !has("10.0.0.1:2379") && !has("127.0.0.1:2379"));
    }
}
