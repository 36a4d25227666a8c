//! Plain HTTP requests: to members, for data that gRPC does not offer, and to applications.

use std::future::ready;

use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use recorder_system::address::Address;
use tower::BoxError;

use super::sockets::Sockets;
use crate::access::{Protocol, Stream};

/// Limit on a page, since an address that a user names may serve anything.
const PAGE_BYTES_MAX: usize = 32 << 20;

/// Fetches a page over a new connection.
pub async fn get(sockets: &Sockets, address: Address, path: &str) -> Result<Response<Bytes>, BoxError> {
    get_with_pause(sockets, address, path, ready(())).await
}

/// As [`get`], but awaits `pause` between the response's head and its body.
pub(crate) async fn get_with_pause(
    sockets: &Sockets,
    address: Address,
    path: &str,
    pause: impl Future<Output = ()>,
) -> Result<Response<Bytes>, BoxError> {
    let stream = sockets.open(address, Protocol::Http).await?;
    send_with_pause(stream, Request::get(path).header("host", address.authority()).body(Bytes::new())?, pause).await
}

/// Sends one request over a connection, and reads the whole response.
pub async fn send(stream: Stream, request: Request<Bytes>) -> Result<Response<Bytes>, BoxError> {
    send_with_pause(stream, request, ready(())).await
}

async fn send_with_pause(
    stream: Stream,
    request: Request<Bytes>,
    pause: impl Future<Output = ()>,
) -> Result<Response<Bytes>, BoxError> {
    let (mut requests, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    // Moves `requests`, because the connection ends when that is dropped.
    let exchange = async move {
        let (head, body) = requests.send_request(request.map(Full::new)).await?.into_parts();
        pause.await;
        let body = Limited::new(body, PAGE_BYTES_MAX).collect().await?;
        Ok(Response::from_parts(head, body.to_bytes()))
    };
    tokio::join!(exchange, connection).0
}
