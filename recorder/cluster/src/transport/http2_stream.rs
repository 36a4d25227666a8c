//! A connection that sends its HTTP/2 frames together, and counts those that arrive.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, BufWriter, ReadBuf};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::access::Stream;

/// Room for frames that leave together.
const BUFFER_BYTES: usize = 32 * 1024;
/// The layout of frames, from RFC 9113.
const HEADER_BYTES: usize = 9;
const DATA: u8 = 0;
const PING: u8 = 6;
const ACK: u8 = 1;

/// What has arrived on a connection. The HTTP/2 library shows data only when a request reads them, and etcd closes a
/// connection that pings for data which it sent long before.
#[derive(Debug, Clone, Copy)]
pub(super) struct Arrivals {
    pub(super) last_heard: Instant,
    /// The payload of all complete DATA frames.
    pub(super) data_bytes: u64,
    /// The part of it that came before the last response to a ping.
    pub(super) data_bytes_at_pong: u64,
}

impl Arrivals {
    pub(super) fn new() -> Self {
        Self { last_heard: Instant::now(), data_bytes: 0, data_bytes_at_pong: 0 }
    }
}

/// Finds the frames in a stream of bytes.
#[derive(Debug, Default)]
struct FrameScanner {
    header: [u8; HEADER_BYTES],
    /// How much of the current frame has arrived, its header included.
    received: usize,
}

impl FrameScanner {
    fn scan(&mut self, mut bytes: &[u8], arrivals: &mut Arrivals) {
        while !bytes.is_empty() {
            if self.received < HEADER_BYTES {
                let count = bytes.len().min(HEADER_BYTES - self.received);
                self.header[self.received..][..count].copy_from_slice(&bytes[..count]);
            }
            // If the header is incomplete, any length takes all of the bytes.
            let [high, middle, low, kind, flags, ..] = self.header;
            let length = u32::from_be_bytes([0, high, middle, low]);
            let missing = HEADER_BYTES + length as usize - self.received;
            if bytes.len() < missing {
                self.received += bytes.len();
                return;
            }
            bytes = &bytes[missing..];
            self.received = 0;
            if kind == DATA {
                arrivals.data_bytes += u64::from(length);
            } else if kind == PING && flags & ACK != 0 {
                arrivals.data_bytes_at_pong = arrivals.data_bytes;
            }
        }
    }
}

/// A buffered connection that reports its [`Arrivals`].
pub(super) struct Http2Stream {
    stream: BufWriter<Stream>,
    scanner: FrameScanner,
    arrivals: watch::Sender<Arrivals>,
    greeting: watch::Sender<bool>,
    /// The value of `greeting`, which is cheaper to read here.
    is_greeted: bool,
}

impl Http2Stream {
    /// Notifies `arrivals` of new data, and sets `greeting` when the first bytes arrive.
    pub(super) fn new(stream: Stream, arrivals: watch::Sender<Arrivals>, greeting: watch::Sender<bool>) -> Self {
        let stream = BufWriter::with_capacity(BUFFER_BYTES, stream);
        Self { stream, scanner: FrameScanner::default(), arrivals, greeting, is_greeted: false }
    }
}

impl AsyncRead for Http2Stream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let Self { stream, scanner, arrivals, greeting, is_greeted } = &mut *self;
        let start = buffer.filled().len();
        ready!(Pin::new(stream).poll_read(cx, buffer))?;
        let bytes = &buffer.filled()[start..];
        arrivals.send_if_modified(|arrivals| {
            let data_bytes = arrivals.data_bytes;
            arrivals.last_heard = Instant::now();
            scanner.scan(bytes, arrivals);
            arrivals.data_bytes > data_bytes
        });
        if !*is_greeted && !bytes.is_empty() {
            *is_greeted = true;
            greeting.send_replace(true);
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Http2Stream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_data_however_the_bytes_are_split() {
        let mut bytes = Vec::new();
        for (kind, flags, length) in
            [(DATA, 0, 300_u32), (1, 0, 20), (DATA, 1, 0), (PING, ACK, 8), (DATA, 0, 70), (PING, 0, 8)]
        {
            bytes.extend(&length.to_be_bytes()[1..]);
            bytes.extend([kind, flags, 0, 0, 0, 1]);
            bytes.extend(vec![PING; length as usize]);
        }
        for size in 1..=bytes.len() {
            let mut scanner = FrameScanner::default();
            let mut arrivals = Arrivals::new();
            bytes.chunks(size).for_each(|chunk| scanner.scan(chunk, &mut arrivals));
            assert_eq!((arrivals.data_bytes, arrivals.data_bytes_at_pong, scanner.received), (370, 300, 0), "{size}");
        }
    }
}
