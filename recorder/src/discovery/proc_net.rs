//! Reads the kernel's lists of TCP sockets in a process's network namespace.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// The kernel's codes for the states of a socket.
const ESTABLISHED: &str = "01";
const LISTENING: &str = "0A";

/// A TCP socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Socket {
    /// Its own end.
    pub(crate) local: SocketAddr,
    /// The other end.
    pub(crate) remote: SocketAddr,
    /// Whether it is connected.
    pub(crate) is_established: bool,
    /// Whether it waits for connections.
    pub(crate) is_listening: bool,
    /// Number by which processes refer to it.
    pub(crate) inode: u64,
}

/// Returns the sockets in the network namespace of a process, given by its id or as `self`.
pub(crate) fn sockets_of(process: &str) -> Vec<Socket> {
    let lists = ["tcp", "tcp6"].map(|list| std::fs::read_to_string(format!("/proc/{process}/net/{list}")));
    lists.iter().flatten().flat_map(|list| list.lines().filter_map(socket)).collect()
}

/// Parses a line of `/proc/PID/net/tcp` or `tcp6`.
fn socket(line: &str) -> Option<Socket> {
    let fields: Vec<_> = line.split_whitespace().collect();
    let state = *fields.get(3)?;
    Some(Socket {
        local: end(fields.get(1)?)?,
        remote: end(fields.get(2)?)?,
        is_established: state == ESTABLISHED,
        is_listening: state == LISTENING,
        inode: fields.get(9)?.parse().ok()?,
    })
}

/// Parses an address in the kernel's format: groups of four bytes in the processor's byte order.
fn end(text: &str) -> Option<SocketAddr> {
    let (address, port) = text.split_once(':').filter(|(address, _)| matches!(address.len(), 8 | 32))?;
    let words = address.as_bytes().chunks(8).map(|word| u32::from_str_radix(std::str::from_utf8(word).ok()?, 16).ok());
    let bytes: Vec<u8> = words.collect::<Option<Vec<_>>>()?.into_iter().flat_map(u32::to_ne_bytes).collect();
    let ip = match <[u8; 4]>::try_from(&bytes[..]) {
        Ok(bytes) => IpAddr::from(Ipv4Addr::from(bytes)),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?).to_canonical(),
    };
    Some((ip, u16::from_str_radix(port, 16).ok()?).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sockets_are_read_as_the_kernel_writes_them() {
        let four = "   1: 020012AC:094B 010012AC:C350 01 00000000:00000000 00:00000000 00000000     0        0 77 1";
        let found = socket(four).unwrap();
        assert_eq!(format!("{} {}", found.local, found.remote), "172.18.0.2:2379 172.18.0.1:50000");
        assert_eq!((found.is_established, found.is_listening, found.inode), (true, false, 77));
        assert!(socket(&four.replace(" 01 ", " 0A ")).unwrap().is_listening);
        let mapped = "1: 0000000000000000FFFF0000020012AC:094B 0000000000000000FFFF0000010012AC:C350 01 0 0 0 0 0 9";
        assert_eq!(socket(mapped).unwrap().local, found.local);
        for broken in ["", "  sl  local_address rem_address   st", "1: x:1 y:2 01", "1: 02:1 03:2 01", "1: é:1 é:2 01"]
        {
            assert_eq!(socket(broken), None, "{broken}");
        }
    }
}
