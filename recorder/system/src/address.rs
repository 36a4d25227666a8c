//! The address at which a member serves clients.

use std::fmt;
use std::net::SocketAddr;

use nix::sys::socket::UnixAddr;

/// A TCP port or a Unix socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Address {
    /// A port of a host.
    Tcp(SocketAddr),
    /// A socket file on this machine.
    Unix(UnixAddr),
}

impl Address {
    /// Returns the host and port; `None` for a Unix socket.
    pub fn tcp(self) -> Option<SocketAddr> {
        match self {
            Self::Tcp(address) => Some(address),
            Self::Unix(_) => None,
        }
    }

    /// Returns the value of HTTP's `Host` header.
    pub fn authority(self) -> String {
        self.tcp().map_or_else(|| "localhost".to_owned(), |address| address.to_string())
    }

    /// Whether it is on this machine.
    pub fn is_local(self) -> bool {
        self.tcp().is_none_or(|address| crate::is_own_address(address.ip()))
    }
}

impl From<SocketAddr> for Address {
    fn from(address: SocketAddr) -> Self {
        Self::Tcp(address)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(address) => address.fmt(f),
            Self::Unix(socket) => write!(f, "unix://{socket}"),
        }
    }
}
