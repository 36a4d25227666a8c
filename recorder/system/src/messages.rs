//! Messages between the processes of one recorder: a JSON value in each packet of a Unix socket, with open files
//! attached where they are lent. The kernel keeps the packets of several threads apart.

use std::io::{self, IoSlice, IoSliceMut};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::{
    AddressFamily, Backlog, ControlMessage, ControlMessageOwned, MsgFlags, Shutdown, SockFlag, SockType, UnixAddr,
    UnixCredentials, accept4, bind, connect, getsockopt, listen, recvmsg, sendmsg, shutdown, socket, socketpair,
    sockopt::PeerCredentials,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// Size limit of a message; the kernel's default limit for a packet is lower.
const BYTES_MAX: usize = 256 * 1024;
/// Maximum number of files attached to a message.
const FILES_MAX: usize = 2;
/// Maximum number of connections that wait to be accepted.
const WAITING_MAX: i32 = 128;

/// One end of a connection. It closes when every process that has it open is gone.
#[derive(Debug)]
pub struct Connection(OwnedFd);

impl Connection {
    /// Returns both ends of a new connection.
    pub fn pair() -> io::Result<(Self, Self)> {
        let (one, other) = socketpair(AddressFamily::Unix, SockType::SeqPacket, None, SockFlag::SOCK_CLOEXEC)?;
        Ok((Self(one), Self(other)))
    }

    /// Connects to the [`Listener`] at `path`.
    pub fn open(path: &Path) -> io::Result<Self> {
        let socket = socket(AddressFamily::Unix, SockType::SeqPacket, SockFlag::SOCK_CLOEXEC, None)?;
        connect(socket.as_raw_fd(), &UnixAddr::new(path)?)?;
        Ok(Self(socket))
    }

    /// Returns the connection that the parent process made this one's standard input.
    pub fn from_stdin() -> io::Result<Self> {
        // Only this copy, which no other program inherits, keeps the connection open.
        let socket = io::stdin().as_fd().try_clone_to_owned()?;
        nix::unistd::dup2_stdin(std::fs::File::open("/dev/null")?)?;
        Ok(Self(socket))
    }

    /// Sends a message. Never blocks: it fails when the other end has left too many messages unread.
    pub fn send(&self, message: &impl Serialize) -> io::Result<()> {
        self.send_with(message, &[])
    }

    /// Does the same with open files attached.
    pub fn send_with(&self, message: &impl Serialize, files: &[OwnedFd]) -> io::Result<()> {
        let text = serde_json::to_vec(message)?;
        let files: Vec<RawFd> = files.iter().map(AsRawFd::as_raw_fd).collect();
        let rights = [ControlMessage::ScmRights(&files)];
        let rights = if files.is_empty() { &[][..] } else { &rights[..] };
        let flags = MsgFlags::MSG_NOSIGNAL | MsgFlags::MSG_DONTWAIT;
        sendmsg::<()>(self.0.as_raw_fd(), &[IoSlice::new(&text)], rights, flags, None)?;
        Ok(())
    }

    /// Waits for the next message; `None` when the other end is closed.
    pub fn receive<T: DeserializeOwned>(&self) -> io::Result<Option<T>> {
        Ok(self.receive_with()?.map(|(message, _)| message))
    }

    /// Does the same, and returns the attached files too.
    pub fn receive_with<T: DeserializeOwned>(&self) -> io::Result<Option<(T, Vec<OwnedFd>)>> {
        let mut text = vec![0; BYTES_MAX];
        let mut room = nix::cmsg_space!([RawFd; FILES_MAX]);
        let mut parts = [IoSliceMut::new(&mut text)];
        let received = loop {
            match recvmsg::<()>(self.0.as_raw_fd(), &mut parts, Some(&mut room), MsgFlags::MSG_CMSG_CLOEXEC) {
                // The other end left something unread when it closed. The kernel says so once, before its last messages.
                Err(Errno::ECONNRESET | Errno::EINTR) => {}
                received => break received?,
            }
        };
        let mut files = Vec::new();
        for control in received.cmsgs()? {
            if let ControlMessageOwned::ScmRights(fds) = control {
                // SAFETY: the kernel has just made them for this process, and they have no other owner.
                files.extend(fds.into_iter().map(|fd| unsafe { OwnedFd::from_raw_fd(fd) }));
            }
        }
        let bytes = received.bytes;
        Ok(if bytes == 0 { None } else { Some((serde_json::from_slice(&text[..bytes])?, files)) })
    }

    /// Does the same, but waits at most this long. Fails with [`io::ErrorKind::TimedOut`] when nothing arrives.
    pub fn receive_within<T: DeserializeOwned>(&self, timeout: Duration) -> io::Result<Option<(T, Vec<OwnedFd>)>> {
        let mut waiting = [PollFd::new(self.0.as_fd(), PollFlags::POLLIN)];
        match poll(&mut waiting, PollTimeout::try_from(timeout).unwrap_or(PollTimeout::MAX))? {
            0 => Err(io::ErrorKind::TimedOut.into()),
            _ => self.receive_with(),
        }
    }

    /// Tells the other end that no more messages follow.
    pub fn end_sending(&self) {
        // It fails when the other end is gone.
        let _ = shutdown(self.0.as_raw_fd(), Shutdown::Write);
    }

    /// Ends the connection at both ends, even while a thread waits for a message.
    pub fn close(&self) {
        // As above.
        let _ = shutdown(self.0.as_raw_fd(), Shutdown::Both);
    }

    /// Whether the other end is gone.
    pub fn is_closed(&self) -> bool {
        let mut looked_at = [PollFd::new(self.0.as_fd(), PollFlags::empty())];
        let closed = PollFlags::POLLHUP | PollFlags::POLLERR;
        poll(&mut looked_at, PollTimeout::ZERO).is_err()
            || looked_at[0].revents().is_some_and(|events| events.intersects(closed))
    }

    /// Returns the process and the user that opened the connection.
    pub fn peer(&self) -> io::Result<UnixCredentials> {
        Ok(getsockopt(&self.0, PeerCredentials)?)
    }
}

impl AsFd for Connection {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

impl From<OwnedFd> for Connection {
    fn from(socket: OwnedFd) -> Self {
        Self(socket)
    }
}

impl From<Connection> for OwnedFd {
    fn from(connection: Connection) -> Self {
        connection.0
    }
}

impl From<Connection> for Stdio {
    fn from(connection: Connection) -> Self {
        connection.0.into()
    }
}

/// A socket on which other processes connect.
#[derive(Debug)]
pub struct Listener(OwnedFd);

impl Listener {
    /// Listens at `path`, which is limited to 107 bytes.
    pub fn open(path: &Path) -> io::Result<Self> {
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        let listener = socket(AddressFamily::Unix, SockType::SeqPacket, flags, None)?;
        bind(listener.as_raw_fd(), &UnixAddr::new(path)?)?;
        listen(&listener, Backlog::new(WAITING_MAX)?)?;
        Ok(Self(listener))
    }

    /// Accepts the next connection. Fails with [`io::ErrorKind::WouldBlock`] when none waits.
    pub fn accept(&self) -> io::Result<Connection> {
        Ok(Connection(accept4(&self.0, SockFlag::SOCK_CLOEXEC)?))
    }
}

impl AsFd for Listener {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

/// Waits, in a tokio runtime, until something can be received or accepted.
pub async fn wait_for(socket: &impl AsFd) -> io::Result<()> {
    // SAFETY: the borrowed socket stays open until this returns.
    let waiting = unsafe { AsyncFd::register_with_interest(socket.as_fd(), Interest::READABLE) }?;
    waiting.readable().await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_and_files_arrive_whole_and_before_the_end() {
        let (one, other) = Connection::pair().unwrap();
        let long = "x".repeat(100_000);
        one.send_with(&long, &[std::fs::File::open("/dev/null").unwrap().into()]).unwrap();
        // Left unread by the other end, which must not cost us its last message.
        other.send(&1).unwrap();
        other.send(&2).unwrap();
        let (text, files) = other.receive_with::<String>().unwrap().unwrap();
        assert_eq!((text == long, files.len()), (true, 1));
        one.send(&3).unwrap();
        drop(other);
        assert!(one.is_closed());
        assert_eq!([(); 3].map(|()| one.receive::<i32>().unwrap()), [Some(1), Some(2), None]);
        assert_eq!(one.send(&4).unwrap_err().kind(), io::ErrorKind::BrokenPipe);
    }

    #[test]
    fn what_is_invalid_late_or_unread_is_an_error() {
        let (one, other) = Connection::pair().unwrap();
        let late = other.receive_within::<i32>(Duration::from_millis(1)).unwrap_err();
        assert_eq!(late.kind(), io::ErrorKind::TimedOut);
        one.send(&"text").unwrap();
        assert!(other.receive::<i32>().is_err());
        let full = (0..100_000).find_map(|number| one.send(&number).err()).expect("nothing is read");
        assert_eq!(full.kind(), io::ErrorKind::WouldBlock);
    }
}
