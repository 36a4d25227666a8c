//! Reads and writes netlink messages, for packet queues and for the list of TCP connections.

use std::io;
use std::os::fd::{AsRawFd, OwnedFd};

use nix::sys::socket::MsgFlags;

/// Type of a message that holds an error number, 0 for none.
pub(super) const MSG_ERROR: u16 = 2;
/// Flag that every request has.
pub(super) const REQUEST: u16 = 1;
/// Length, type, flags, sequence number and port.
pub(super) const MESSAGE_HEADER_BYTES: usize = 16;
/// Length and type.
pub(super) const ATTRIBUTE_HEADER_BYTES: usize = 4;

/// Sends a message.
pub(super) fn send(socket: &OwnedFd, bytes: &[u8]) -> io::Result<()> {
    match nix::sys::socket::send(socket.as_raw_fd(), bytes, MsgFlags::empty())? == bytes.len() {
        true => Ok(()),
        false => Err(io::Error::other("the kernel accepted only part of a netlink message")),
    }
}

/// Messages and attributes begin at multiples of four bytes.
pub(super) const fn aligned(length: usize) -> usize {
    length.next_multiple_of(4)
}

/// Iterates over the messages in a buffer: type and body.
#[derive(Debug)]
pub(super) struct Messages<'a>(pub(super) &'a [u8]);

impl<'a> Iterator for Messages<'a> {
    type Item = (u16, &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        let (length, kind) = (self.0.first_chunk::<4>()?, self.0.get(4..6)?);
        let length = u32::from_ne_bytes(*length) as usize;
        let kind = u16::from_ne_bytes(kind.try_into().ok()?);
        let body = self.0.get(MESSAGE_HEADER_BYTES..length)?;
        self.0 = self.0.get(aligned(length)..).unwrap_or_default();
        Some((kind, body))
    }
}

/// Returns the value of the first attribute of a type.
pub(super) fn attribute(attributes: &[u8], wanted: u16) -> Option<&[u8]> {
    let mut rest = attributes;
    loop {
        let length = u16::from_ne_bytes(*rest.first_chunk::<2>()?) as usize;
        // The top two bits of an attribute's type are flags.
        let kind = u16::from_ne_bytes(rest.get(2..4)?.try_into().ok()?) & 0x3fff;
        if kind == wanted {
            return rest.get(ATTRIBUTE_HEADER_BYTES..length);
        }
        rest = rest.get(aligned(length).max(ATTRIBUTE_HEADER_BYTES)..)?;
    }
}
