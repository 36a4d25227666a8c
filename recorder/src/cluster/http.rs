//! Plain HTTP requests to members, for data that gRPC does not offer.

use http_body_util::{BodyExt, Empty};
use hyper::body::Bytes;
use hyper_util::rt::TokioIo;

use super::access::Protocol;
use super::address::Address;
use super::sockets::Sockets;

/// Fetches a page over a new connection.
pub async fn get(
    sockets: &Sockets,
    address: Address,
    path: &str,
) -> Result<Bytes, Box<dyn std::error::Error + Send + Sync>> {
    let stream = sockets.open(address, Protocol::Http).await?;
    let (mut requests, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    let request = hyper::Request::get(path).header("host", address.authority()).body(Empty::<Bytes>::new())?;
    let exchange = async {
        let answer = requests.send_request(request).await?;
        let body = answer.into_body().collect().await?.to_bytes();
        drop(requests);
        Ok::<_, hyper::Error>(body)
    };
    let (body, _) = tokio::join!(exchange, connection);
    Ok(body?)
}
