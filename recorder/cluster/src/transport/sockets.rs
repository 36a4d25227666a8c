//! Creates the sockets of a location's connections, and secures them where members expect it. A socket belongs to the
//! network namespace that it was created in, whichever process uses it later. What needs a socket on another host is done
//! there.

use std::fmt::Debug;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;
use std::{io, net};

use futures_util::future::BoxFuture;
use nix::sys::socket::{setsockopt, sockopt};
use recorder_faults::faults::connections::{self, Connection};
use recorder_system::address::Address;
use recorder_system::clock::monotonic_ns;
use run_folder::spec::CongestionControl;
use tokio::net::{TcpSocket, TcpStream, UnixStream};
use tokio_util::either::Either;

use crate::access::{Access, Protocol, Stream};

/// A process in another network namespace of this machine that creates sockets there.
pub trait SocketLender: Debug + Send + Sync {
    /// Returns a TCP socket.
    fn socket(&self) -> io::Result<OwnedFd>;
    /// Returns a netlink socket that lists the TCP connections.
    fn lister(&self) -> io::Result<OwnedFd>;
}

/// Measures where plain sockets cannot: on another host, or behind a relay.
/// Times are by this machine's monotonic clock.
pub trait RemoteObserver: Debug + Send + Sync {
    /// As [`Sockets::connections`].
    fn connections(&self) -> BoxFuture<'_, io::Result<(i64, Vec<Connection>)>>;
    /// As [`Sockets::time_connect`].
    fn time_connect(&self, address: SocketAddr, timeout: Duration) -> BoxFuture<'_, io::Result<(i64, Option<f64>)>>;
}

/// A source of sockets to the members of a cluster; by default of the calling thread's namespace, in plain text.
#[derive(Debug, Clone, Default)]
pub struct Sockets {
    /// The agent whose namespace they are created in.
    agent: Option<Arc<dyn SocketLender>>,
    /// The host of a member elsewhere, whose requests go through SSH, or a host behind a relay.
    host: Option<Arc<dyn RemoteObserver>>,
    access: Access,
    /// The local address of connections.
    source: Option<Ipv4Addr>,
    /// `TCP_USER_TIMEOUT` of connections.
    user_timeout: Option<Duration>,
    /// `TCP_CONGESTION` of connections.
    congestion_control: Option<CongestionControl>,
}

impl Sockets {
    /// Sockets of the calling thread's namespace.
    pub fn own(access: Access) -> Self {
        Self { access, ..Self::default() }
    }

    /// Sockets that an agent lends.
    pub(crate) fn lent(agent: Arc<dyn SocketLender>, access: Access) -> Self {
        Self { agent: Some(agent), access, ..Self::default() }
    }

    /// Sockets for requests to the member on this host, with what is measured there.
    pub(crate) fn at_host(host: Arc<dyn RemoteObserver>, access: Access) -> Self {
        Self { host: Some(host), access, ..Self::default() }
    }

    /// Makes connections come from this address.
    pub(crate) fn with_source(self, source: Ipv4Addr) -> Self {
        Self { source: Some(source), ..self }
    }

    /// Makes the kernel close a connection when sent data, or the SYN, stay unacknowledged for `user_timeout`.
    pub(super) fn with_user_timeout(self, user_timeout: Option<Duration>) -> Self {
        Self { user_timeout, ..self }
    }

    /// Asks for a congestion control on each socket, for clients in a network whose routes are not Laggard's.
    pub(crate) fn with_congestion_control(self, congestion_control: Option<CongestionControl>) -> Self {
        Self { congestion_control, ..self }
    }

    /// Whether the sockets belong to an agent's namespace instead of the calling thread's.
    pub(crate) fn is_lent(&self) -> bool {
        self.agent.is_some()
    }

    /// Returns how the members are spoken to.
    pub fn access(&self) -> &Access {
        &self.access
    }

    /// Returns a TCP socket for a connection to `address`.
    pub fn tcp(&self, address: SocketAddr) -> io::Result<TcpSocket> {
        match &self.agent {
            None if address.is_ipv6() => TcpSocket::new_v6(),
            None => TcpSocket::new_v4(),
            // The members that the recorder starts have IPv4 addresses, and so have the locations of agents.
            Some(agent) => {
                let socket = net::TcpStream::from(agent.socket()?);
                socket.set_nonblocking(true)?;
                Ok(TcpSocket::from_std_stream(socket))
            }
        }
    }

    /// Lists the TCP connections at this location, with the time of the monotonic clock after that: a reading that began in
    /// a fault's last moment may show what came after it.
    pub async fn connections(&self) -> io::Result<(i64, Vec<Connection>)> {
        let lister: OwnedFd = match (&self.agent, &self.host) {
            (_, Some(host)) => return host.connections().await,
            (Some(agent), _) => agent.lister()?,
            (None, None) => connections::lister()?,
        };
        let found = connections::list(&lister)?;
        Ok((monotonic_ns(), found))
    }

    /// Measures how long connecting to `address` takes. Returns the start by the monotonic clock, and the microseconds, if
    /// there was a connection in time.
    pub async fn time_connect(&self, address: SocketAddr, timeout: Duration) -> io::Result<(i64, Option<f64>)> {
        if let Some(host) = &self.host {
            return host.time_connect(address, timeout).await;
        }
        // Created before the clock is read, because this is not part of connecting.
        let socket = self.tcp(address)?;
        let start_ns = monotonic_ns();
        let connected = tokio::time::timeout(timeout, socket.connect(address)).await;
        let took_us = (monotonic_ns() - start_ns) as f64 / 1000.0;
        Ok((start_ns, matches!(connected, Ok(Ok(_))).then_some(took_us)))
    }

    /// Connects to `address` by TCP alone.
    pub async fn connect(&self, address: SocketAddr) -> io::Result<TcpStream> {
        let socket = self.tcp(address)?;
        if let Some(source) = self.source {
            setsockopt(&socket, sockopt::IpBindAddressNoPort, &true)?;
            socket.bind((source, 0).into())?;
        }
        if let Some(timeout) = self.user_timeout {
            setsockopt(&socket, sockopt::TcpUserTimeout, &(timeout.as_millis() as u32))?;
        }
        if let Some(algorithm) = self.congestion_control.and_then(CongestionControl::algorithm) {
            // Only root may choose every algorithm. The run measures the result, and warns if it differs.
            let _ = setsockopt(&socket, sockopt::TcpCongestion, &algorithm.into());
        }
        socket.connect(address).await
    }

    /// Connects to the member at `address` as it expects it.
    pub async fn open(&self, address: Address, protocol: Protocol) -> io::Result<Stream> {
        let socket = match address {
            Address::Tcp(address) => {
                let stream = self.connect(address).await?;
                stream.set_nodelay(true)?;
                Either::Left(stream)
            }
            Address::Unix(socket) => {
                Either::Right(UnixStream::connect(socket.path().ok_or(io::ErrorKind::InvalidInput)?).await?)
            }
        };
        self.access.secure(socket, address, protocol).await
    }
}

/// Copies data between two connections until they end or break. Boxed, so that it is compiled in this optimised crate.
pub fn forward(mut client: TcpStream, mut member: TcpStream) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let _ = client.set_nodelay(true);
        let _ = member.set_nodelay(true);
        let _ = tokio::io::copy_bidirectional(&mut client, &mut member).await;
    })
}
