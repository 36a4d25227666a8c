//! Sends gRPC requests to a member over an HTTP/2 connection, which is made at the first request and again after a break.
//! No request is repeated.
//!
//! tonic's own channel hands each request through several queues and tasks. Here the task that sends a request hands it to
//! the HTTP/2 library itself, which takes less CPU time.

#[cfg(test)]
mod tests;

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use futures_util::future::{BoxFuture, Shared};
use futures_util::{FutureExt, TryFutureExt};
use h2::client::{Builder, ResponseFuture, SendRequest};
use h2::{Reason, RecvStream, SendStream};
use http_body_util::BodyExt;
use hyper::body::{Bytes, Frame};
use hyper::http::request::Parts as Head;
use hyper::http::uri::{Authority, Parts, Scheme};
use hyper::{Request, Response, StatusCode, Uri};
use recorder_system::address::Address;
use recorder_system::lock;
use run_folder::spec::KEEPALIVE_TIMEOUT_MS;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::AbortHandle;
use tokio_util::task::AbortOnDropHandle;
use tonic::body::Body;
use tonic::{Code, Status};
use tower::util::BoxCloneSyncService;
use tower::{BoxError, Service};
use tracing::debug;

use super::http2_stream::{Arrivals, Http2Stream};
use super::pings::{Pinger, WINDOW_BYTES_MAX};
use super::sockets::Sockets;
use crate::access::Protocol;

/// Time limit for connecting, including the TLS handshake; the same as grpc-go's.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);

/// The source of a status whose request was never sent, because there was no connection.
#[derive(Debug, thiserror::Error)]
#[error("cannot connect")]
pub struct ConnectError(#[source] io::Error);

/// When a connection is considered broken.
#[derive(Debug, Clone, Copy)]
pub struct Keepalive {
    /// Silence during a request after which the member gets a ping.
    pub interval: Duration,
    /// Time limit for the response to the ping, and for TCP to acknowledge data.
    pub timeout: Duration,
}

impl Keepalive {
    /// Returns a keepalive with etcdctl's timeout.
    pub fn new(interval: Duration) -> Self {
        Self { interval, timeout: Duration::from_millis(KEEPALIVE_TIMEOUT_MS) }
    }
}

/// A channel to a member. Its clones share the connection.
#[derive(Clone)]
pub(super) struct Channel(Arc<Member>);

struct Member {
    sockets: Sockets,
    address: Address,
    authority: Authority,
    keepalive: Option<Keepalive>,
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
    task: Arc<ConnectionTask>,
}

/// The task that serves a connection.
struct ConnectionTask {
    handle: AbortHandle,
    /// Turns true with the member's first frame, and is closed with the connection.
    greeted: watch::Receiver<bool>,
}

impl Channel {
    /// Must be called from a task at the location where connections start.
    pub(super) fn new(sockets: &Sockets, address: Address, keepalive: Option<Keepalive>) -> Self {
        let authority = address.authority().parse().expect("an address and a port are an authority");
        // As in grpc-go: a client that is cut off notices it soon after it sends, without waiting for a ping.
        let sockets = sockets.clone().with_user_timeout(keepalive.map(|keepalive| keepalive.timeout));
        let runtime = Handle::current();
        Self(Arc::new(Member { sockets, address, authority, keepalive, runtime, connecting: Mutex::default() }))
    }

    pub(super) fn boxed(self) -> etcd_client::Channel {
        etcd_client::Channel::Custom(BoxCloneSyncService::new(self))
    }

    /// Whether there is a connection on which the member has responded, and which accepts new requests. TCP alone
    /// does not show that: the kernel also accepts connections for a process that hangs.
    pub(super) fn is_ready(&self) -> bool {
        let connecting = lock(&self.0.connecting);
        let Some(Ok(connection)) = connecting.as_ref().and_then(Shared::peek) else { return false };
        *connection.task.greeted.borrow()
            && matches!(
                connection.requests.clone().poll_ready(&mut Context::from_waker(Waker::noop())),
                Poll::Ready(Ok(()))
            )
    }

    /// Connects without a request, and waits until the channel is ready. Returns a future that completes when this
    /// connection closes; `None` if the attempt failed.
    pub(super) async fn establish(&self) -> Option<impl Future<Output = ()> + use<>> {
        let deadline = tokio::time::Instant::now() + CONNECT_TIMEOUT;
        let task = self.connection().await.ok()?.task;
        let mut greeted = task.greeted.clone();
        if !matches!(tokio::time::timeout_at(deadline, greeted.wait_for(|greeted| *greeted)).await, Ok(Ok(_))) {
            task.handle.abort();
            return None;
        }
        Some(async move { while greeted.changed().await.is_ok() {} })
    }

    /// Returns the runtime that serves the connections.
    pub(super) fn runtime(&self) -> &Handle {
        &self.0.runtime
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
                return Err(Status::out_of_range(format!(
                    "the response exceeds the recorder's size limit of {bytes_max} bytes"
                )));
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
        let is_over = |made: &Result<Connection, _>| made.as_ref().map_or(true, |made| made.task.handle.is_finished());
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

async fn connect(sockets: Sockets, address: Address, keepalive: Option<Keepalive>) -> io::Result<Connection> {
    let stream = tokio::time::timeout(CONNECT_TIMEOUT, sockets.open(address, Protocol::Grpc)).await??;
    let (arriving, arrivals) = watch::channel(Arrivals::new());
    let (greeting, greeted) = watch::channel(false);
    let stream = Http2Stream::new(stream, arriving, greeting);
    let mut settings = Builder::new();
    // grpc-go widens a request's window to the size of its response, so only the connection's window is a limit.
    settings.initial_window_size(WINDOW_BYTES_MAX).enable_push(false);
    // Until the member tells its own limit.
    settings.initial_max_send_streams(100);
    // h2 takes late responses to cancelled requests for an attack, and closes the connection after too many. They count
    // against the first limit once it has forgotten the stream, and against the second one until then.
    settings.max_local_error_reset_streams(None).data_frame_budget(usize::MAX);
    let (requests, mut connection) = settings.handshake(stream).await.map_err(io::Error::other)?;
    debug!(%address, tls = sockets.access().is_tls(address), "connection opened");
    let own = Arc::new(());
    let under_way = Arc::downgrade(&own);
    let pings = connection.ping_pong().expect("a new connection has its pings");
    let mut pinger = Pinger::new(pings, arrivals, keepalive, own);
    // Dropping the connection ends its requests.
    let task = tokio::spawn(async move {
        loop {
            tokio::select! {
                biased;
                result = &mut connection => return debug!(%address, ?result, "connection closed"),
                window_bytes = pinger.next_window() => match window_bytes {
                    Some(bytes) => connection.set_target_window_size(bytes),
                    None => return debug!(%address, "connection lost: no response to a ping"),
                },
            }
        }
    });
    Ok(Connection { requests, under_way, task: Arc::new(ConnectionTask { handle: task.abort_handle(), greeted }) })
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
    Status::new(code, format!("the response has no gRPC status (HTTP status {http})"))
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
