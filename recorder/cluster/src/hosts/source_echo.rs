//! Finds the address from which a host sees another machine connect, by connecting. Second addresses, several networks and
//! NAT can all make it differ from the address at which that machine is reached.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::os::fd::AsRawFd;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use nix::sys::socket::{Shutdown, shutdown};

/// Time limit for connecting, and for the response.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Tells each client of a port the client's address. Dropping it frees the port.
#[derive(Debug)]
pub(super) struct SourceEcho {
    listener: Arc<TcpListener>,
    thread: Option<JoinHandle<()>>,
}

impl SourceEcho {
    pub(super) fn start(address: SocketAddr) -> io::Result<Self> {
        let listener = Arc::new(TcpListener::bind(address)?);
        let accepting = listener.clone();
        let thread = std::thread::Builder::new().name("source-echo".to_owned()).spawn(move || {
            while let Ok((mut stream, source)) = accepting.accept() {
                if let SocketAddr::V4(source) = source {
                    // A client that has left needs no response.
                    let _ = stream.write_all(&source.ip().octets());
                }
            }
        })?;
        Ok(Self { listener, thread: Some(thread) })
    }
}

impl Drop for SourceEcho {
    fn drop(&mut self) {
        // Makes `accept` fail.
        if shutdown(self.listener.as_raw_fd(), Shutdown::Both).is_ok() {
            let _ = self.thread.take().map(JoinHandle::join);
        }
    }
}

/// Returns the address that the echo at `address` sees this machine connect from; `None` if it cannot be reached.
pub(super) fn find_source(address: SocketAddr) -> Option<Ipv4Addr> {
    let mut stream = TcpStream::connect_timeout(&address, TIMEOUT).ok()?;
    stream.set_read_timeout(Some(TIMEOUT)).ok()?;
    let mut octets = [0; 4];
    stream.read_exact(&mut octets).ok()?;
    Some(octets.into())
}
