//! Plain HTTP requests to members, for data that gRPC does not offer.

use http_body_util::{BodyExt, Empty, Limited};
use hyper::body::Bytes;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tower::BoxError;

use super::sockets::Sockets;
use crate::access::Protocol;
use crate::system::address::Address;

/// Limit on a page, since an address that a user names may serve anything.
const PAGE_BYTES_MAX: usize = 32 << 20;

/// Fetches a page over a new connection.
pub async fn get(sockets: &Sockets, address: Address, path: &str) -> Result<Response<Bytes>, BoxError> {
    let stream = sockets.open(address, Protocol::Http).await?;
    let (mut requests, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    let request = Request::get(path).header("host", address.authority()).body(Empty::<Bytes>::new())?;
    // Moves `requests`, because the connection ends when that is dropped.
    let exchange = async move {
        let (head, body) = requests.send_request(request).await?.into_parts();
        let body = Limited::new(body, PAGE_BYTES_MAX).collect().await?;
        Ok(Response::from_parts(head, body.to_bytes()))
    };
    tokio::join!(exchange, connection).0
}
