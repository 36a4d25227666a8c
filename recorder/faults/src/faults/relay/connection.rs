//! Forwards one connection. It waits with `ppoll`, because tokio's timers would add up to a millisecond to each delay.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, TcpStream};
use std::os::fd::{AsFd, AsRawFd};
use std::time::Duration;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, ppoll};
use nix::sys::socket::{AddressFamily, SockFlag, SockType, SockaddrIn, bind, connect, setsockopt, socket, sockopt};
use recorder_system::clock::monotonic_ns;

use super::pipe::Pipe;
use super::rules::Flow;
use super::{RelayState, Route, host_at};

const READ_BYTES: usize = 64 << 10;

/// Forwards an accepted connection until both ends have closed it. Only the relay's own failures are errors.
pub(super) fn forward(
    opener: &TcpStream,
    from: SocketAddr,
    route: Route,
    accepted_ns: i64,
    state: &RelayState,
) -> io::Result<()> {
    let source = host_at(from).map_or_else(|| state.topology.opener(from, route.advertised), Ok)?;
    let destination = *route.advertised.ip();
    let standing_delay = state.topology.standing_delay(source, destination);
    let mut pipes = [[source, destination], [destination, source]].map(|[sender, receiver]| {
        Pipe::new(Flow { sender, receiver, port: route.advertised.port() }, standing_delay, &state.rules)
    });

    // The kernel has completed the handshake immediately, but on a slow link it takes a round trip.
    pass_handshake(&mut pipes[0], accepted_ns)?;
    pass_handshake(&mut pipes[1], monotonic_ns())?;
    let member = match connect_from(source, route.listening) {
        Err(error) if is_member_down(&error) => return reset_on_close(opener),
        member => member?,
    };
    // In all of etcd's protocols, the opener sends first. A probe sends nothing, and times the handshake by this close.
    if matches!(opener.peek(&mut [0]), Ok(0)) {
        return Ok(());
    }
    for stream in [opener, &member] {
        stream.set_nonblocking(true)?;
        stream.set_nodelay(true)?;
    }
    exchange([opener, &member], &mut pipes)
}

/// Waits for as long as a packet of the handshake would take through the pipe.
fn pass_handshake(pipe: &mut Pipe<'_>, sent_ns: i64) -> io::Result<()> {
    pipe.hold(&[], sent_ns);
    pipe.release();
    while pipe.due_ns().is_some() {
        wait(&mut Vec::new(), std::slice::from_ref(pipe))?;
        pipe.release();
    }
    Ok(())
}

/// Connects from the opener's address, so that the member's log and the kernel's counters show which host it is.
fn connect_from(source: Ipv4Addr, member: SocketAddrV4) -> io::Result<TcpStream> {
    let socket = socket(AddressFamily::Inet, SockType::Stream, SockFlag::SOCK_CLOEXEC, None)?;
    // Otherwise a port cannot be used again for a minute.
    setsockopt(&socket, sockopt::IpBindAddressNoPort, &true)?;
    bind(socket.as_raw_fd(), &SockaddrIn::from(SocketAddrV4::new(source, 0)))?;
    connect(socket.as_raw_fd(), &SockaddrIn::from(member))?;
    Ok(socket.into())
}

fn is_member_down(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::ConnectionRefused | ErrorKind::ConnectionReset | ErrorKind::TimedOut)
}

/// The nearest thing to refusing a connection that has been accepted.
fn reset_on_close(stream: &TcpStream) -> io::Result<()> {
    Ok(setsockopt(stream, sockopt::Linger, &libc::linger { l_onoff: 1, l_linger: 0 })?)
}

/// Moves the data of each stream through the pipe with the same index to the other stream.
fn exchange(streams: [&TcpStream; 2], pipes: &mut [Pipe<'_>; 2]) -> io::Result<()> {
    let mut buffer = vec![0; READ_BYTES];
    while !pipes.iter().all(Pipe::is_closed) {
        let is_readable = wait_for_streams(streams, pipes)?;
        for (side, pipe) in pipes.iter_mut().enumerate() {
            if is_readable[side] {
                pipe.read(streams[side], &mut buffer);
            }
            pipe.release();
            pipe.write(streams[1 - side]);
        }
    }
    Ok(())
}

/// Waits until a pipe can make progress, and returns which streams to read.
fn wait_for_streams(streams: [&TcpStream; 2], pipes: &[Pipe<'_>; 2]) -> io::Result<[bool; 2]> {
    let mut files = Vec::new();
    let mut read_positions = [None; 2];
    for (side, pipe) in pipes.iter().enumerate() {
        if pipe.wants_to_read() {
            read_positions[side] = Some(files.len());
            files.push(PollFd::new(streams[side].as_fd(), PollFlags::POLLIN));
        }
        if pipe.wants_to_write() {
            files.push(PollFd::new(streams[1 - side].as_fd(), PollFlags::POLLOUT));
        }
    }
    wait(&mut files, pipes)?;
    Ok(read_positions.map(|position| position.is_some_and(|position| files[position].any() != Some(false))))
}

/// Waits until one of the files is ready, or a chunk may be due.
fn wait<'a>(files: &mut Vec<PollFd<'a>>, pipes: &'a [Pipe<'_>]) -> io::Result<()> {
    for pipe in pipes {
        files.extend(pipe.healing_signals().map(|file| PollFd::new(file, PollFlags::POLLIN)));
    }
    let due_ns = pipes.iter().filter_map(Pipe::due_ns).min();
    let timeout = due_ns.map(|due_ns| Duration::from_nanos((due_ns - monotonic_ns()).max(0).unsigned_abs()));
    match ppoll(files, timeout.map(Into::into), None) {
        Ok(_) | Err(Errno::EINTR) => Ok(()),
        Err(errno) => Err(errno.into()),
    }
}
