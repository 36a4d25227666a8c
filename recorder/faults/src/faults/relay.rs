//! Delays the TCP streams between hosts that share this machine's loopback, without any privilege.
//!
//! Each host has a loopback address. Members advertise the relay's ports, and listen on others. The relay has a thread for
//! each [`connection`], with a [`pipe`] in each direction, which holds data as the [`rules`] in force demand. These threads
//! are the recorder's, so no fault outlives it.
//!
//! The relay sees no packets, and so never imitates their loss: TCP's reaction to a loss is most of its effect.

mod connection;
mod pipe;
mod rules;
#[cfg(test)]
mod tests;

use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, TcpListener};
use std::os::fd::AsRawFd;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use nix::sys::socket::{Backlog, Shutdown, listen, shutdown};
use recorder_system::clock::monotonic_ns;
use recorder_system::error::{Error, Result};
use recorder_system::messages::Connection;
use recorder_system::scheduling::wake_promptly;
use run_folder::spec::Effect;

use self::rules::{RelayFault, Rules};
use super::fault_process::FaultProcess;
use super::fault_process::serve::serve_connection;

const ACCEPT_RETRY: Duration = Duration::from_millis(100);
/// The first bytes of the hosts' addresses.
const SUBNET: [u8; 2] = [127, 77];

/// Returns the loopback address of the host with this number.
pub const fn host_address(number: u8) -> Ipv4Addr {
    Ipv4Addr::new(SUBNET[0], SUBNET[1], number, 2)
}

/// Returns the host that a socket's address belongs to, unless it is an ordinary address.
pub fn host_at(address: SocketAddr) -> Option<Ipv4Addr> {
    match address {
        SocketAddr::V4(address) if address.ip().octets().starts_with(&SUBNET) => Some(*address.ip()),
        _ => None,
    }
}

/// What the relay must know about the hosts that it connects.
pub trait Topology: std::fmt::Debug + Send + Sync {
    /// Returns the host that opened a connection from an ordinary address, such as 127.0.0.1.
    fn opener(&self, from: SocketAddr, to: SocketAddrV4) -> io::Result<Ipv4Addr>;

    /// Returns the standing delay of each direction between two hosts.
    fn standing_delay(&self, one: Ipv4Addr, other: Ipv4Addr) -> Effect;
}

/// A port of the relay, and the member's port that it leads to.
#[derive(Debug, Clone, Copy)]
pub struct Route {
    /// Where the relay listens.
    pub advertised: SocketAddrV4,
    /// Where the member listens.
    pub listening: SocketAddrV4,
}

/// A running relay. Dropping it closes its ports; its connections end with the members.
#[derive(Debug)]
pub struct Relay {
    listeners: Vec<Arc<TcpListener>>,
    state: Arc<RelayState>,
}

#[derive(Debug)]
struct RelayState {
    topology: Arc<dyn Topology>,
    rules: Arc<Rules>,
    /// The first error that was not caused by an end of a connection, and so would be blamed on etcd.
    failure: OnceLock<io::Error>,
    is_closed: AtomicBool,
}

impl Relay {
    /// Starts to forward the connections of these routes.
    pub fn start(routes: impl IntoIterator<Item = Route>, topology: Arc<dyn Topology>) -> Result<Self> {
        let state = RelayState { topology, rules: Arc::default(), failure: OnceLock::new(), is_closed: false.into() };
        let mut relay = Self { listeners: Vec::new(), state: Arc::new(state) };
        for route in routes {
            relay
                .listen(route)
                .map_err(|error| Error::run(format!("the relay cannot listen on {}: {error}", route.advertised)))?;
        }
        Ok(relay)
    }

    fn listen(&mut self, route: Route) -> io::Result<()> {
        let listener = Arc::new(TcpListener::bind(route.advertised)?);
        // As long a queue as etcd has, or a burst of connections would wait for retransmissions.
        listen(&listener, Backlog::MAXALLOWABLE)?;
        self.listeners.push(listener.clone());
        self.state.spawn(move |state| accept(&listener, route, state))
    }

    /// Returns a connection that takes the same requests as a fault process.
    pub fn fault_process(&self) -> Result<FaultProcess> {
        let connected = Connection::pair().and_then(|(ours, theirs)| {
            let rules = self.state.rules.clone();
            self.state.spawn(move |_| {
                serve_connection(
                    theirs,
                    Arc::new(move |injection| Ok(Box::new(RelayFault::prepare(injection, &rules)?))),
                );
                Ok(())
            })?;
            Ok(FaultProcess::connected(ours))
        });
        connected.map_err(|error| Error::run(format!("cannot start the relay's fault injector: {error}")))
    }

    /// Fails if the relay could not forward a connection.
    pub fn check(&self) -> Result<()> {
        let Some(error) = self.state.failure.get() else { return Ok(()) };
        Err(Error::run(format!("the relay cannot forward a connection: {error}"))
            .hint("use fewer connections, or raise the limits on open files and threads (`ulimit -n`, `ulimit -u`)"))
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.state.is_closed.store(true, Ordering::Relaxed);
        for listener in &self.listeners {
            // Wakes the thread that accepts. It cannot fail on a listening socket.
            let _ = shutdown(listener.as_raw_fd(), Shutdown::Both);
        }
    }
}

impl RelayState {
    /// Runs a task on a new thread, and keeps its error for [`Relay::check`].
    fn spawn(self: &Arc<Self>, task: impl FnOnce(&Arc<Self>) -> io::Result<()> + Send + 'static) -> io::Result<()> {
        let state = self.clone();
        std::thread::Builder::new().name("relay".into()).spawn(move || {
            wake_promptly();
            if let Err(error) = task(&state) {
                state.failure.get_or_init(|| error);
            }
        })?;
        Ok(())
    }
}

fn accept(listener: &TcpListener, route: Route, state: &Arc<RelayState>) -> io::Result<()> {
    while !state.is_closed.load(Ordering::Relaxed) {
        let accepted = listener.accept().and_then(|(stream, from)| {
            let accepted_ns = monotonic_ns();
            state.spawn(move |state| connection::forward(&stream, from, route, accepted_ns, state))
        });
        if let Err(error) = accepted {
            // A cluster that stays up must accept connections again once others have closed.
            state.failure.get_or_init(|| error);
            std::thread::sleep(ACCEPT_RETRY);
        }
    }
    Ok(())
}
