//! A connection that needs few system calls for its HTTP/2 frames.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use recorder_system::clock::monotonic_ns;
use tokio::io::{AsyncRead, AsyncWrite, BufWriter, ReadBuf};
use tokio::sync::watch;
use tokio::time::{Sleep, sleep};

use crate::access::Stream;

/// Room for frames that leave together.
const BUFFER_BYTES: usize = 32 * 1024;
/// The answer to the ping by which etcd's gRPC server measures a connection: length 8, type PING, flag ACK, stream 0, and
/// the 8 bytes that mark these pings.
const PING_ANSWER: [u8; 17] = [0, 0, 8, 6, 1, 0, 0, 0, 0, 2, 4, 16, 16, 9, 14, 7, 7];
/// How long that answer is held back.
const PING_WAIT: Duration = Duration::from_millis(100);

/// A connection that sends its frames together, and holds back the answers to some pings.
///
/// etcd's gRPC server measures the connection by a ping, and sends the next one with the first request after the answer.
/// Prompt answers would thus cost both sides a message more for each request. Other pings are answered at once.
pub(super) struct Http2Stream {
    stream: BufWriter<Stream>,
    /// When anything came last.
    heard_ns: Arc<AtomicI64>,
    greeting: watch::Sender<bool>,
    /// The value of `greeting`, which is cheaper to read here.
    is_greeted: bool,
    /// The end of the wait of an answer that is held back.
    held: Option<Pin<Box<Sleep>>>,
}

impl Http2Stream {
    /// Keeps the time at which anything came last in `heard_ns`, by the monotonic clock. Sets `greeting` when
    /// the first bytes arrive.
    pub(super) fn new(stream: Stream, heard_ns: Arc<AtomicI64>, greeting: watch::Sender<bool>) -> Self {
        Self {
            stream: BufWriter::with_capacity(BUFFER_BYTES, stream),
            heard_ns,
            greeting,
            is_greeted: false,
            held: None,
        }
    }
}

impl AsyncRead for Http2Stream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let read = ready!(Pin::new(&mut self.stream).poll_read(cx, buffer));
        self.heard_ns.store(monotonic_ns(), Ordering::Relaxed);
        if !self.is_greeted && !buffer.filled().is_empty() {
            self.is_greeted = true;
            self.greeting.send_replace(true);
        }
        Poll::Ready(read)
    }
}

impl AsyncWrite for Http2Stream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if self.held.is_none() && bytes == PING_ANSWER {
            self.held = Some(Box::pin(sleep(PING_WAIT)));
            return Poll::Ready(Ok(bytes.len()));
        }
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Self { stream, held, .. } = &mut *self;
        if let Some(wait) = held
            && wait.as_mut().poll(cx).is_ready()
        {
            // Taken as a whole, since it is shorter than the buffer.
            ready!(Pin::new(&mut *stream).poll_write(cx, &PING_ANSWER))?;
            *held = None;
        }
        Pin::new(stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use recorder_system::runtime;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};
    use tokio_util::either::Either;

    use super::*;

    #[test]
    fn only_the_answer_to_a_measuring_ping_is_held_back() {
        runtime().unwrap().block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
            let (mut member, _) = listener.accept().await.unwrap();
            let mut stream =
                Http2Stream::new(Either::Left(Either::Left(stream)), Arc::default(), watch::Sender::default());
            let other = [&PING_ANSWER[..9], b"12345678"].concat();
            for answer in [&other[..], &PING_ANSWER, &other] {
                stream.write_all(answer).await.unwrap();
            }
            sleep(2 * PING_WAIT).await;
            stream.flush().await.unwrap();
            let mut received = [0; 3 * PING_ANSWER.len()];
            member.read_exact(&mut received).await.unwrap();
            assert_eq!(received[..], [&other[..], &other, &PING_ANSWER].concat());
        });
    }
}
