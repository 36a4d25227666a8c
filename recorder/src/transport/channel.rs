//! Sends gRPC requests to a member over an HTTP/2 connection, which is made at the first request and again after a break.
//! No request is repeated.
//!
//! tonic's own channel hands each request through several queues and tasks. Here the task that sends a request hands it to
//! the HTTP/2 library itself, which takes less CPU time.

use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_util::future::{BoxFuture, OptionFuture, Shared};
use futures_util::{FutureExt, TryFutureExt};
use h2::client::{Builder, ResponseFuture, SendRequest};
use h2::{Ping, PingPong, Reason, RecvStream, SendStream};
use http_body_util::BodyExt;
use hyper::body::{Bytes, Frame};
use hyper::http::request::Parts as Head;
use hyper::http::uri::{Authority, Parts, Scheme};
use hyper::{Request, Response, StatusCode, Uri};
use tokio::runtime::Handle;
use tokio::task::AbortHandle;
use tokio_util::task::AbortOnDropHandle;
use tonic::body::Body;
use tonic::{Code, Status};
use tower::util::BoxCloneSyncService;
use tower::{BoxError, Service};
use tracing::debug;

use super::http2_stream::Http2Stream;
use super::sockets::Sockets;
use crate::access::Protocol;
use crate::system::address::Address;
use crate::system::clock::monotonic_ns;
use crate::system::lock;

/// Bytes that a member may send before they are read, for each request and in total.
const REQUEST_WINDOW_BYTES: u32 = 2 << 20;
const WINDOW_BYTES: u32 = 5 << 20;
/// Time limit for the response to a keepalive ping, and for TCP to acknowledge data; the same as etcdctl's.
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(6);
/// Time limit for connecting, including the TLS handshake; the same as grpc-go's.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);

/// The source of a status whose request was never sent, because there was no connection.
#[derive(Debug, thiserror::Error)]
#[error("cannot connect")]
pub struct ConnectError(#[source] io::Error);

/// A channel to a member. Its clones share the connection.
#[derive(Clone)]
pub(super) struct Channel(Arc<Member>);

struct Member {
    sockets: Sockets,
    address: Address,
    authority: Authority,
    keepalive: Option<Duration>,
    /// Connects and serves the connections, wherever requests come from.
    runtime: Handle,
    connecting: Mutex<Option<Connecting>>,
}

/// A connection that is being made or was made, or the reason why there is none.
type Connecting = Shared<BoxFuture<'static, Result<Connection, Arc<ConnectError>>>>;

#[derive(Clone)]
struct Connection {
    requests: SendRequest<Bytes>,
    /// Held by each request under way; the connection's task has it too, while it looks for silence.
    under_way: Weak<()>,
    task: AbortHandle,
}

impl Channel {
    /// Must be called from a task at the location where connections start. With `keepalive`, a connection is checked that
    /// has been silent for so long during a request.
    pub(super) fn new(sockets: &Sockets, address: Address, keepalive: Option<Duration>) -> Self {
        let authority = address.authority().parse().expect("an address and a port are an authority");
        // As in grpc-go: a client that is cut off notices it soon after it sends, without waiting for a ping.
        let sockets = sockets.clone().with_user_timeout(keepalive.and(Some(KEEPALIVE_TIMEOUT)));
        let runtime = Handle::current();
        Self(Arc::new(Member { sockets, address, authority, keepalive, runtime, connecting: Mutex::default() }))
    }

    pub(super) fn boxed(self) -> etcd_client::Channel {
        etcd_client::Channel::Custom(BoxCloneSyncService::new(self))
    }

    /// Sends a request, and returns its answer as soon as that begins.
    pub(super) async fn send(self, request: Request<Body>) -> Result<Response<Body>, Status> {
        let (head, body) = request.into_parts();
        let (answer, payload, under_way) = self.open_stream(head).await?;
        let mut sending = Box::pin(send_payload(body, payload));
        if (&mut sending).now_or_never().is_none() {
            // The answers of a stream come before its requests end.
            tokio::spawn(sending);
        }
        Ok(answer.await.map_err(lost)?.map(|payload| Body::new(Answer { payload, _under_way: under_way })))
    }

    /// Sends a request that is no stream, and returns the whole payload of its answer, which may have up to `bytes_max`
    /// bytes.
    pub(super) async fn call(&self, head: Head, request: Bytes, bytes_max: usize) -> Result<Bytes, Status> {
        let (answer, mut payload, _under_way) = self.open_stream(head).await?;
        // If the stream has ended already, its answer says why.
        let _ = payload.send_data(request, true);
        let (head, mut payload) = answer.await.map_err(lost)?.into_parts();
        let mut whole = Vec::new();
        while let Some(data) = poll_fn(|cx| poll_data(&mut payload, cx)).await {
            whole.extend_from_slice(&data?);
            if whole.len() > bytes_max {
                return Err(Status::out_of_range(format!("the answer has more than {bytes_max} bytes")));
            }
        }
        // An answer without a payload may have its status in the headers.
        let trailers = payload.trailers().await.map_err(lost)?.unwrap_or(head.headers);
        if trailers.get(Status::GRPC_STATUS).is_some_and(|code| code == "0") {
            return Ok(whole.into());
        }
        Err(Status::from_header_map(&trailers).unwrap_or_else(|| without_status(head.status)))
    }

    /// Sends the head of a request. Returns its answer, the sender of its payload, and its share of `under_way`.
    async fn open_stream(
        &self,
        mut head: Head,
    ) -> Result<(ResponseFuture, SendStream<Bytes>, Option<Arc<()>>), Status> {
        let path_and_query = head.uri.into_parts().path_and_query;
        let (scheme, authority) = (Some(Scheme::HTTP), Some(self.0.authority.clone()));
        let mut uri = Parts::default();
        (uri.scheme, uri.authority, uri.path_and_query) = (scheme, authority, path_and_query);
        head.uri = Uri::from_parts(uri).map_err(|error| Status::invalid_argument(error.to_string()))?;
        let Connection { mut requests, under_way, .. } = self.connection().await?;
        let (answer, payload) = requests.send_request(Request::from_parts(head, ()), false).map_err(lost)?;
        Ok((answer, payload, under_way.upgrade()))
    }

    /// Returns a connection that takes another request.
    async fn connection(&self) -> Result<Connection, Status> {
        loop {
            let connecting = self.connecting();
            let connection = connecting.clone().await.map_err(not_connected)?;
            // A member that is ending takes no more requests, but still answers earlier ones.
            if let Ok(requests) = connection.requests.ready().await {
                return Ok(Connection { requests, ..connection });
            }
            lock(&self.0.connecting).take_if(|current| current.ptr_eq(&connecting));
        }
    }

    /// Returns the present connection, or begins to make one.
    fn connecting(&self) -> Connecting {
        let mut current = lock(&self.0.connecting);
        let is_over = |made: &Result<Connection, _>| made.as_ref().map_or(true, |made| made.task.is_finished());
        current.take_if(|connecting| {
            if connecting.peek().is_none() {
                // An attempt that nothing waited for any more may have failed long ago.
                let _ = connecting.clone().now_or_never();
            }
            connecting.peek().is_some_and(is_over)
        });
        let begin = || {
            let Member { sockets, address, keepalive, runtime, .. } = &*self.0;
            let connected = AbortOnDropHandle::new(runtime.spawn(connect(sockets.clone(), *address, *keepalive)));
            let connected = connected.map(|joined| joined.map_err(io::Error::other).flatten());
            connected.map_err(|error| Arc::new(ConnectError(error))).boxed().shared()
        };
        current.get_or_insert_with(begin).clone()
    }
}

impl Service<Request<Body>> for Channel {
    type Response = Response<Body>;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<Response<Body>, BoxError>>;

    fn poll_ready(&mut self, _context: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let sent = self.clone().send(request);
        Box::pin(async { Ok(sent.await?) })
    }
}

async fn connect(sockets: Sockets, address: Address, keepalive: Option<Duration>) -> io::Result<Connection> {
    let stream = tokio::time::timeout(CONNECT_TIMEOUT, sockets.open(address, Protocol::Grpc)).await??;
    let heard_ns = Arc::new(AtomicI64::new(monotonic_ns()));
    let stream = Http2Stream::new(stream, heard_ns.clone());
    let mut settings = Builder::new();
    settings.initial_window_size(REQUEST_WINDOW_BYTES).initial_connection_window_size(WINDOW_BYTES).enable_push(false);
    // Until the member tells its own limit.
    settings.initial_max_send_streams(100);
    // h2 takes late responses to cancelled requests for an attack, and closes the connection after too many. They count
    // against the first limit once it has forgotten the stream, and against the second one until then.
    settings.max_local_error_reset_streams(None).data_frame_budget(usize::MAX);
    let (requests, mut connection) = settings.handshake(stream).await.map_err(io::Error::other)?;
    debug!(%address, tls = sockets.access().is_tls(address), "connection opened");
    let own = Arc::new(());
    let under_way = Arc::downgrade(&own);
    let pings = connection.ping_pong().zip(keepalive);
    let silenced = pings.map(|(pings, silence)| until_silenced(pings, silence, heard_ns, own));
    let task = tokio::spawn(async move {
        // Dropping the connection ends its requests.
        tokio::select! {
            result = connection => debug!(%address, ?result, "connection closed"),
            Some(()) = OptionFuture::from(silenced) => debug!(%address, "connection lost: no response to a ping"),
        }
    });
    Ok(Connection { requests, under_way, task: task.abort_handle() })
}

/// Waits until the member does not answer a ping, which it gets when it has been silent for `silence` during a request.
/// etcd refuses pings without a request.
async fn until_silenced(mut pings: PingPong, silence: Duration, heard_ns: Arc<AtomicI64>, own: Arc<()>) {
    loop {
        let left = silence.saturating_sub(elapsed_since(&heard_ns));
        if !left.is_zero() {
            tokio::time::sleep(left).await;
        } else if Arc::strong_count(&own) < 2 {
            tokio::time::sleep(silence / 10).await;
        } else if !responds_to_ping(&mut pings, silence, &heard_ns).await {
            return;
        }
    }
}

/// Sends a ping. As in grpc-go, any data from the member restart the wait: on a slow link, the pong queues behind them.
async fn responds_to_ping(pings: &mut PingPong, silence: Duration, heard_ns: &AtomicI64) -> bool {
    let mut pong = pin!(pings.ping(Ping::opaque()));
    let mut left = KEEPALIVE_TIMEOUT;
    while !left.is_zero() {
        if let Ok(result) = tokio::time::timeout(left, &mut pong).await {
            return result.is_ok();
        }
        left = (silence + KEEPALIVE_TIMEOUT).saturating_sub(elapsed_since(heard_ns));
    }
    false
}

fn elapsed_since(time_ns: &AtomicI64) -> Duration {
    let time_ns = time_ns.load(Ordering::Relaxed);
    Duration::from_nanos(monotonic_ns().abs_diff(time_ns))
}

async fn send_payload(mut body: Body, mut payload: SendStream<Bytes>) -> Result<(), BoxError> {
    while let Some(frame) = body.frame().await {
        let frame = frame.inspect_err(|_| payload.send_reset(Reason::CANCEL))?;
        if let Ok(data) = frame.into_data() {
            payload.send_data(data, false)?;
        }
    }
    Ok(payload.send_data(Bytes::new(), true)?)
}

/// The payload of an answer.
struct Answer {
    payload: RecvStream,
    _under_way: Option<Arc<()>>,
}

impl hyper::body::Body for Answer {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if let Some(data) = ready!(poll_data(&mut self.payload, cx)) {
            return Poll::Ready(Some(data.map(Frame::data)));
        }
        let trailers = ready!(self.payload.poll_trailers(cx)).map_err(lost)?;
        Poll::Ready(trailers.map(|trailers| Ok(Frame::trailers(trailers))))
    }
}

/// Takes the next part of an answer's payload, and lets the member send as much again.
fn poll_data(payload: &mut RecvStream, cx: &mut Context<'_>) -> Poll<Option<Result<Bytes, Status>>> {
    let data = ready!(payload.poll_data(cx));
    let released = |data: Bytes| payload.flow_control().release_capacity(data.len()).map(|()| data);
    Poll::Ready(data.map(|data| data.and_then(released).map_err(lost)))
}

/// Returns the status of an answer that has only HTTP's, as one from a proxy. The codes are those that gRPC prescribes.
fn without_status(http: StatusCode) -> Status {
    let code = match http.as_u16() {
        400 => Code::Internal,
        401 => Code::Unauthenticated,
        403 => Code::PermissionDenied,
        404 => Code::Unimplemented,
        429 | 502..=504 => Code::Unavailable,
        _ => Code::Unknown,
    };
    Status::new(code, format!("the answer has no gRPC status; that of HTTP is {http}"))
}

/// Returns the status of a request whose connection or stream broke.
fn lost(error: h2::Error) -> Status {
    let text = error.to_string();
    match error.into_io() {
        Some(error) if error.kind() == io::ErrorKind::BrokenPipe => Status::unavailable("the connection was closed"),
        Some(error) => unavailable(error.to_string(), Arc::new(error)),
        None => Status::unavailable(text),
    }
}

fn not_connected(error: Arc<ConnectError>) -> Status {
    unavailable(error.0.to_string(), error)
}

fn unavailable(message: String, source: Arc<dyn std::error::Error + Send + Sync>) -> Status {
    let mut status = Status::unavailable(message);
    status.set_source(source);
    status
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use crate::system::runtime;

    /// Answers this many requests on a connection, and then takes no more.
    async fn serve(listener: &TcpListener, requests: usize) {
        let (socket, _) = listener.accept().await.unwrap();
        let mut connection = h2::server::handshake(socket).await.unwrap();
        for _ in 0..requests {
            let (_, mut respond) = connection.accept().await.unwrap().unwrap();
            respond.send_response(Response::new(()), true).unwrap();
        }
        connection.graceful_shutdown();
        while connection.accept().await.is_some() {}
    }

    /// Calls a server that answers with this HTTP status, payload and gRPC status, which is in the headers if there is no
    /// payload. Then it also resets the stream, whose request it has not read.
    async fn call(http: u16, parts: &[usize], grpc: Option<&'static str>) -> Result<usize, Code> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let channel = Channel::new(&Sockets::default(), listener.local_addr().unwrap().into(), None);
        let serving = async {
            let mut connection = h2::server::handshake(listener.accept().await.unwrap().0).await.unwrap();
            let (request, mut respond) = connection.accept().await.unwrap().unwrap();
            let status = grpc.map(|code| (Status::GRPC_STATUS, code.parse().unwrap())).into_iter().collect();
            let mut head = Response::builder().status(http).body(()).unwrap();
            if parts.is_empty() {
                *head.headers_mut() = status;
                respond.send_response(head, true).unwrap();
                drop((request, respond));
            } else {
                let mut payload = respond.send_response(head, false).unwrap();
                parts.iter().for_each(|bytes| payload.send_data(vec![7; *bytes].into(), false).unwrap());
                payload.send_trailers(status).unwrap();
            }
            while connection.accept().await.is_some() {}
        };
        tokio::select! {
            () = serving => panic!("the connection has ended"),
            answer = channel.call(Request::new(()).into_parts().0, vec![0; 1 << 20].into(), 8 << 20) => {
                answer.map(|payload| payload.len()).map_err(|status| status.code())
            }
        }
    }

    #[test]
    fn a_call_succeeds_only_with_the_status_ok() {
        runtime().unwrap().block_on(async {
            // More than the member may send before it is read.
            assert_eq!(call(200, &[5, 6 << 20], Some("0")).await, Ok(5 + (6 << 20)));
            assert_eq!(call(200, &[8 << 20, 1], Some("0")).await, Err(Code::OutOfRange));
            assert_eq!(call(200, &[], Some("8")).await, Err(Code::ResourceExhausted));
            assert_eq!(call(200, &[5], Some("7")).await, Err(Code::PermissionDenied));
            assert_eq!(call(200, &[5], None).await, Err(Code::Unknown));
            assert_eq!(call(404, &[5], None).await, Err(Code::Unimplemented));
            assert_eq!(call(503, &[], None).await, Err(Code::Unavailable));
        });
    }

    // Frames are written by hand below, because h2's server sends nothing on a stream that was reset.
    const DATA: u8 = 0;
    const HEADERS: u8 = 1;
    const SETTINGS: u8 = 4;
    const PING: u8 = 6;
    const END_HEADERS: u8 = 4;
    /// `:status: 200` in HPACK.
    const STATUS_OK: &[u8] = &[0x88];

    fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
        [&(payload.len() as u32).to_be_bytes()[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
    }

    async fn accept_http2(listener: &TcpListener) -> TcpStream {
        let (mut socket, _) = listener.accept().await.unwrap();
        socket.read_exact(&mut [0; 24]).await.unwrap();
        socket.write_all(&frame(SETTINGS, 0, 0, &[])).await.unwrap();
        socket
    }

    async fn skip_to_frame(socket: &mut TcpStream, kind: u8, stream: u32) {
        loop {
            let length_and_kind = socket.read_u32().await.unwrap();
            let _flags = socket.read_u8().await.unwrap();
            let frame_stream = socket.read_u32().await.unwrap();
            socket.read_exact(&mut vec![0; length_and_kind as usize >> 8]).await.unwrap();
            if length_and_kind as u8 == kind && frame_stream == stream {
                return;
            }
        }
    }

    /// Cancels requests, and sends one more, whose response follows the late responses to all of them.
    async fn request_after_cancelling(requests: u32, frames_per_response: usize) -> Result<(), Status> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let channel = Channel::new(&Sockets::default(), listener.local_addr().unwrap().into(), None);
        let (received, mut next_received) = tokio::sync::mpsc::unbounded_channel();
        tokio::spawn(async move {
            let mut socket = accept_http2(&listener).await;
            let mut responses = Vec::new();
            for stream in (0..=requests).map(|request| 2 * request + 1) {
                skip_to_frame(&mut socket, HEADERS, stream).await;
                received.send(()).unwrap();
                responses.extend(frame(HEADERS, END_HEADERS, stream, STATUS_OK));
                responses.extend(frame(DATA, 0, stream, &[0]).repeat(frames_per_response));
            }
            let (mut reader, mut writer) = socket.split();
            let mut sink = tokio::io::sink();
            tokio::join!(writer.write_all(&responses), tokio::io::copy(&mut reader, &mut sink))
        });
        for _ in 0..requests {
            tokio::select! {
                _ = channel.clone().send(Request::new(Body::empty())) => panic!("nothing was sent yet"),
                _ = next_received.recv() => {}
            }
        }
        channel.send(Request::new(Body::empty())).await.map(drop)
    }

    #[test]
    fn late_responses_do_not_close_the_connection() {
        runtime().unwrap().block_on(async {
            request_after_cancelling(1200, 1).await.expect("h2 has forgotten these streams");
            request_after_cancelling(1, 12_000).await.expect("h2 remembers this stream");
        });
    }

    #[test]
    fn data_keep_a_connection_alive_while_a_pong_is_late() {
        runtime().unwrap().block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let keepalive = Some(Duration::from_millis(100));
            let channel = Channel::new(&Sockets::default(), listener.local_addr().unwrap().into(), keepalive);
            let serving = async {
                let mut socket = accept_http2(&listener).await;
                skip_to_frame(&mut socket, PING, 0).await;
                for data in [frame(SETTINGS, 0, 0, &[]), frame(HEADERS, END_HEADERS, 1, STATUS_OK)] {
                    tokio::time::sleep(KEEPALIVE_TIMEOUT.mul_f64(0.55)).await;
                    socket.write_all(&data).await.unwrap();
                }
                socket
            };
            let (_socket, response) = tokio::join!(serving, channel.send(Request::new(Body::empty())));
            response.unwrap();
        });
    }

    #[test]
    fn requests_after_the_end_of_a_connection_go_to_a_new_one() {
        runtime().unwrap().block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap();
            let channel = Channel::new(&Sockets::default(), address.into(), None);
            let request = || channel.clone().send(Request::new(Body::empty()));
            let serving = async {
                serve(&listener, 2).await;
                serve(&listener, 1).await;
                drop(listener);
            };
            let asking = async {
                for _ in 0..2 {
                    request().await.unwrap();
                }
                // Until the end of the first connection has arrived.
                while channel.connecting().peek().is_some_and(|made| !made.as_ref().unwrap().task.is_finished()) {
                    tokio::time::sleep(Duration::from_millis(1)).await;
                }
                request().await.unwrap();
            };
            tokio::join!(serving, asking);
            let refused = request().await.unwrap_err();
            assert_eq!(refused.code(), tonic::Code::Unavailable, "{refused}");
            assert!(std::error::Error::source(&refused).is_some_and(|source| source.is::<ConnectError>()));
        });
    }
}
