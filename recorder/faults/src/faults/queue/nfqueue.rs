//! Receives packets from netfilter queues over raw netlink: the kernel sends each packet's metadata and waits for a
//! verdict on it.
//!
//! The existing crate hides its file descriptor and cannot set buffers: it received little more than half of the
//! packets at full speed. The protocol is in the kernel's `include/uapi/linux/netfilter/nfnetlink_queue.h`.

use std::io::{self, IoSliceMut};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};

use nix::sys::socket::{AddressFamily, MsgFlags, MultiHeaders, SockFlag, SockProtocol, SockType, recvmmsg, socket};

use crate::faults::netlink::{
    ATTRIBUTE_HEADER_BYTES, MESSAGE_HEADER_BYTES, MSG_ERROR, Messages, REQUEST, aligned, attribute, send,
};

const NFNL_SUBSYS_QUEUE: u16 = 3;
const MSG_PACKET: u16 = NFNL_SUBSYS_QUEUE << 8;
const MSG_VERDICT: u16 = (NFNL_SUBSYS_QUEUE << 8) | 1;
const MSG_CONFIG: u16 = (NFNL_SUBSYS_QUEUE << 8) | 2;
const MSG_VERDICT_BATCH: u16 = (NFNL_SUBSYS_QUEUE << 8) | 3;
const NLM_F_ACK: u16 = 4;
const CFG_CMD: u16 = 1;
const CFG_PARAMS: u16 = 2;
const CFG_QUEUE_MAXLEN: u16 = 3;
const CFG_MASK: u16 = 4;
const CFG_FLAGS: u16 = 5;
const CMD_BIND: u8 = 1;
const COPY_META: u8 = 1;
const COPY_PACKET: u8 = 2;
const PACKET_HDR: u16 = 1;
const VERDICT_HDR: u16 = 2;
const TIMESTAMP: u16 = 4;
const CAPTURED_LENGTH: u16 = 13;
const FLAG_FAIL_OPEN: [u8; 4] = 1_u32.to_be_bytes();
const SOL_NETLINK: i32 = 270;
const NETLINK_NO_ENOBUFS: i32 = 5;

const NFGEN_BYTES: usize = 4;
/// Messages read in one system call; each has one packet.
const MESSAGES_PER_RECEIVE: usize = 64;
/// Buffer for a message: a packet's metadata takes less than 200 bytes.
const MESSAGE_BYTES: usize = 1024;
/// Requested from the kernel, which grants less without privileges.
const SOCKET_BUFFER_BYTES: i32 = 8 << 20;
/// Verdicts in one send: more save system calls, fewer keep the message small.
const VERDICTS_PER_SEND: usize = 256;

/// What happens to a packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u32)]
pub(super) enum Verdict {
    /// It is dropped.
    Drop = 0,
    /// It passes.
    Accept = 1,
}

/// A packet that waits for a verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Packet {
    /// Id for the verdict. Ids increase in the order in which packets entered the queue.
    pub id: u32,
    /// Wall-clock time at which the kernel received the packet from the link, in nanoseconds of the Unix epoch, rounded
    /// down to a microsecond; absent for packets in POSTROUTING, and until the kernel has begun to timestamp packets.
    pub taken_unix_ns: Option<i64>,
    /// Length from the IP header on; 0 if lengths were not requested.
    pub ip_bytes: u32,
}

/// A bound queue. Dropping it unbinds: packets still held are dropped by the kernel, so drain it first.
#[derive(Debug)]
pub(super) struct Queue {
    socket: OwnedFd,
    number: u16,
    receive: Vec<[u8; MESSAGE_BYTES]>,
    verdicts: Vec<u8>,
    verdicts_waiting: usize,
}

impl Queue {
    /// Binds queue `number` in the calling thread's network namespace. `packets_max` limits the packets that wait for a
    /// verdict. Beyond it, and when the socket's buffer is full, packets pass without the fault, which shows when
    /// counters are compared with the rule's. With `lengths` the kernel reports the length of packets.
    pub(super) fn bind(number: u16, packets_max: u32, lengths: bool) -> io::Result<Self> {
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        let socket = socket(AddressFamily::Netlink, SockType::Raw, flags, SockProtocol::NetlinkNetFilter)?;
        set_option(&socket, libc::SOL_SOCKET, libc::SO_RCVBUF, SOCKET_BUFFER_BYTES)?;
        // Exceeds the system's limit if the process may do that; otherwise refused.
        let _ = set_option(&socket, libc::SOL_SOCKET, libc::SO_RCVBUFFORCE, SOCKET_BUFFER_BYTES);
        set_option(&socket, SOL_NETLINK, NETLINK_NO_ENOBUFS, 1)?;
        // The kernel timestamps packets only while some socket requests it, and then all of them. A netlink socket gets
        // no timestamps itself, but its request counts until it is closed. If it is refused, the shaper uses its own
        // clock.
        let _ = set_option(&socket, libc::SOL_SOCKET, libc::SO_TIMESTAMPNS, 1);
        let mut queue = Self {
            socket,
            number,
            receive: vec![[0; MESSAGE_BYTES]; MESSAGES_PER_RECEIVE],
            verdicts: Vec::new(),
            verdicts_waiting: 0,
        };
        queue.configure(&[(CFG_CMD, &[CMD_BIND, 0, 0, libc::AF_INET as u8])])?;
        // The kernel reports the length only with packets that are copied, however few bytes.
        let copied = if lengths { [0, 0, 0, 1, COPY_PACKET] } else { [0, 0, 0, 0, COPY_META] };
        queue.configure(&[(CFG_PARAMS, &copied)])?;
        queue.configure(&[(CFG_QUEUE_MAXLEN, &packets_max.to_be_bytes())])?;
        queue.configure(&[(CFG_FLAGS, &FLAG_FAIL_OPEN), (CFG_MASK, &FLAG_FAIL_OPEN)])?;
        Ok(queue)
    }

    /// Reads waiting packets without blocking, and calls `packet` with each. Returns whether there may be more.
    pub(super) fn receive(&mut self, mut packet: impl FnMut(Packet)) -> io::Result<bool> {
        let lengths = match self.read() {
            Ok(lengths) => lengths,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
            // With NO_ENOBUFS the kernel does not report a full buffer, but signals still interrupt the call.
            Err(error) if error.kind() == io::ErrorKind::Interrupted => return Ok(true),
            Err(error) => return Err(error),
        };
        for (message, length) in self.receive.iter().zip(&lengths) {
            for (kind, body) in Messages(&message[..*length]) {
                if kind == MSG_PACKET
                    && let Some(arrived) = packet_of(body)
                {
                    packet(arrived);
                }
            }
        }
        // Fewer messages than requested mean that the queue is empty.
        Ok(lengths.len() == MESSAGES_PER_RECEIVE)
    }

    /// Queues a verdict; [`Queue::send_verdicts`] sends it.
    pub(super) fn verdict(&mut self, id: u32, verdict: Verdict) -> io::Result<()> {
        self.append_verdict(MSG_VERDICT, id, verdict);
        if self.verdicts_waiting == VERDICTS_PER_SEND { self.send_verdicts() } else { Ok(()) }
    }

    /// Accepts all waiting packets with ids up to `last`, in the order of their ids. Queued verdicts are sent first.
    pub(super) fn accept_through(&mut self, last: u32) -> io::Result<()> {
        self.append_verdict(MSG_VERDICT_BATCH, last, Verdict::Accept);
        self.send_verdicts()
    }

    fn append_verdict(&mut self, message: u16, id: u32, verdict: Verdict) {
        let body = (((verdict as u64) << 32) | u64::from(id)).to_be_bytes();
        append_message(&mut self.verdicts, message, REQUEST, self.number, &[(VERDICT_HDR, &body)]);
        self.verdicts_waiting += 1;
    }

    /// Sends the queued verdicts.
    pub(super) fn send_verdicts(&mut self) -> io::Result<()> {
        if self.verdicts_waiting == 0 {
            return Ok(());
        }
        self.verdicts_waiting = 0;
        let sent = send(&self.socket, &self.verdicts);
        self.verdicts.clear();
        sent
    }

    /// Sends a configuration message and waits for its acknowledgement.
    fn configure(&mut self, attributes: &[(u16, &[u8])]) -> io::Result<()> {
        let mut message = Vec::new();
        append_message(&mut message, MSG_CONFIG, REQUEST | NLM_F_ACK, self.number, attributes);
        send(&self.socket, &message)?;
        // The kernel answers within the send call, so the answer can be read at once.
        let lengths = self.read()?;
        let messages = self.receive.iter().zip(&lengths).flat_map(|(message, length)| Messages(&message[..*length]));
        let answer = messages.into_iter().find(|(kind, _)| *kind == MSG_ERROR);
        match answer.and_then(|(_, body)| body.first_chunk().copied().map(i32::from_ne_bytes)) {
            Some(0) => Ok(()),
            Some(negative_errno) => Err(io::Error::from_raw_os_error(-negative_errno)),
            None => Err(io::Error::other("the kernel did not acknowledge the netfilter queue configuration")),
        }
    }

    /// Reads messages and returns their lengths.
    fn read(&mut self) -> io::Result<Vec<usize>> {
        let mut headers = MultiHeaders::<()>::preallocate(MESSAGES_PER_RECEIVE, None);
        let mut buffers: Vec<_> = self.receive.iter_mut().map(|message| [IoSliceMut::new(message)]).collect();
        let read = recvmmsg(self.socket.as_raw_fd(), &mut headers, buffers.iter_mut(), MsgFlags::empty(), None)?;
        Ok(read.map(|message| message.bytes).collect())
    }
}

impl AsFd for Queue {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }
}

fn set_option(socket: &OwnedFd, level: i32, option: i32, value: i32) -> io::Result<()> {
    // SAFETY: the value lives through the call and its size is said.
    let result = unsafe {
        libc::setsockopt(
            socket.as_raw_fd(),
            level,
            option,
            (&raw const value).cast(),
            size_of::<i32>() as libc::socklen_t,
        )
    };
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// Appends a netlink message with its nfgenmsg and attributes.
fn append_message(to: &mut Vec<u8>, kind: u16, flags: u16, queue: u16, attributes: &[(u16, &[u8])]) {
    let attributes_bytes: usize =
        attributes.iter().map(|(_, value)| aligned(ATTRIBUTE_HEADER_BYTES + value.len())).sum();
    let length = MESSAGE_HEADER_BYTES + NFGEN_BYTES + attributes_bytes;
    to.extend((length as u32).to_ne_bytes());
    to.extend(kind.to_ne_bytes());
    to.extend(flags.to_ne_bytes());
    // Sequence number and port: the socket carries one exchange only.
    to.extend([0; 8]);
    // Family unspecified, version 0, and the queue's number in network order.
    to.extend([0, 0]);
    to.extend(queue.to_be_bytes());
    for (kind, value) in attributes {
        let length = ATTRIBUTE_HEADER_BYTES + value.len();
        to.extend((length as u16).to_ne_bytes());
        to.extend(kind.to_ne_bytes());
        to.extend(*value);
        to.extend(std::iter::repeat_n(0, aligned(length) - length));
    }
}

/// Parses the body of a packet message.
fn packet_of(body: &[u8]) -> Option<Packet> {
    let attributes = body.get(NFGEN_BYTES..)?;
    let id = attribute(attributes, PACKET_HDR)?.first_chunk().copied().map(u32::from_be_bytes)?;
    let taken_unix_ns = attribute(attributes, TIMESTAMP).and_then(|stamp| {
        let (seconds, microseconds) = (stamp.first_chunk::<8>()?, stamp.get(8..16)?.try_into().ok()?);
        Some(i64::from_be_bytes(*seconds) * 1_000_000_000 + i64::from_be_bytes(microseconds) * 1000)
    });
    let ip_bytes = attribute(attributes, CAPTURED_LENGTH).and_then(|length| length.first_chunk().copied());
    Some(Packet { id, taken_unix_ns, ip_bytes: ip_bytes.map_or(0, u32::from_be_bytes) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_packet_message_round_trips_through_the_parser() {
        let mut bytes = Vec::new();
        let header = [0, 0, 1, 2, 8, 0, 2];
        append_message(&mut bytes, MSG_PACKET, 0, 7, &[(9, &[1, 2, 3]), (PACKET_HDR, &header)]);
        append_message(&mut bytes, MSG_ERROR, 0, 7, &[]);
        let packet = Packet { id: 0x0102, taken_unix_ns: None, ip_bytes: 0 };
        let messages: Vec<_> = Messages(&bytes).collect();
        assert_eq!(messages.len(), 2);
        assert_eq!((messages[0].0, packet_of(messages[0].1)), (MSG_PACKET, Some(packet)));
        assert_eq!(messages[1].0, MSG_ERROR);
    }

    #[test]
    fn a_packet_says_when_it_was_taken_and_how_long_it_is() {
        let stamp = [2_i64.to_be_bytes(), 345_678_i64.to_be_bytes()].concat();
        let attributes: [(u16, &[u8]); 4] = [
            (PACKET_HDR, &[0, 0, 0, 9, 8, 0, 2]),
            (TIMESTAMP, &stamp),
            (10, &[0x45]),
            (CAPTURED_LENGTH, &[0, 0, 5, 220]),
        ];
        let mut bytes = Vec::new();
        append_message(&mut bytes, MSG_PACKET, 0, 7, &attributes);
        let (_, body) = Messages(&bytes).next().unwrap();
        assert_eq!(packet_of(body), Some(Packet { id: 9, taken_unix_ns: Some(2_345_678_000), ip_bytes: 1500 }));
    }

    #[test]
    fn cut_off_messages_end_the_parsing_without_a_panic() {
        let mut bytes = Vec::new();
        append_message(&mut bytes, MSG_PACKET, 0, 7, &[(PACKET_HDR, &[0, 0, 1, 2, 8, 0, 2]), (TIMESTAMP, &[0; 16])]);
        for length in 0..bytes.len() {
            for (_, body) in Messages(&bytes[..length]) {
                packet_of(body);
            }
        }
    }
}
