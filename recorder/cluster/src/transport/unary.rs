//! Sends the requests whose times are measured: one message, with one message as the answer.
//!
//! The messages are etcd-client's. Its clients are not used here: they treat each request as a stream, with buffers and
//! boxed futures that would add a tenth to the recorder's CPU time.

use etcd_client::proto::{
    PbDeleteRequest, PbDeleteResponse, PbPutRequest, PbPutResponse, PbRangeRequest, PbRangeResponse, PbTxnRequest,
    PbTxnResponse,
};
use etcd_client::{Client, ConnectOptions};
use hyper::body::{Buf, Bytes};
use hyper::header::{CONTENT_TYPE, HeaderValue, TE};
use hyper::http::request::Parts;
use hyper::http::uri::PathAndQuery;
use hyper::{Method, Request};
use prost::Message;
use recorder_system::address::Address;
use recorder_system::error::{self, Error};
use tonic::Status;

use super::channel::Channel;
pub use super::channel::{ConnectError, Keepalive};
use super::login::UserChannel;
use super::sockets::Sockets;

/// Before each message, gRPC has a byte that says whether it is compressed, and four with its length.
const PREFIX_BYTES: usize = 5;

/// A request to etcd.
pub trait UnaryRequest: Message {
    /// The answer to it.
    type Answer: Message + Default;
    /// The gRPC method that takes it.
    const PATH: PathAndQuery;
}

impl UnaryRequest for PbPutRequest {
    type Answer = PbPutResponse;
    const PATH: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.KV/Put");
}

impl UnaryRequest for PbRangeRequest {
    type Answer = PbRangeResponse;
    const PATH: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.KV/Range");
}

impl UnaryRequest for PbDeleteRequest {
    type Answer = PbDeleteResponse;
    const PATH: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.KV/DeleteRange");
}

impl UnaryRequest for PbTxnRequest {
    type Answer = PbTxnResponse;
    const PATH: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.KV/Txn");
}

/// A client of a single member. It connects at the first request and again after a break.
#[derive(Clone)]
pub struct UnaryClient {
    pub(super) channel: Channel,
    /// The same channel with a user's token, if there is a user.
    of_user: Option<UserChannel>,
}

impl UnaryClient {
    /// Must be called from a task at the location where the connection starts.
    pub fn new(sockets: &Sockets, address: Address, keepalive: Option<Keepalive>) -> Self {
        let channel = Channel::new(sockets, address, keepalive);
        let of_user = sockets.access().user().map(|user| UserChannel::new(channel.clone(), user.clone(), address));
        Self { channel, of_user }
    }

    /// Returns a client for all kinds of requests that shares the connection.
    pub async fn etcd_client(&self) -> error::Result<Client> {
        self.etcd_client_with(ConnectOptions::new()).await
    }

    /// As [`Self::etcd_client`], with options for its requests.
    pub async fn etcd_client_with(&self, options: ConnectOptions) -> error::Result<Client> {
        let channel = self.of_user.clone().map_or_else(|| self.channel.clone().boxed(), UserChannel::boxed);
        let client = Client::from_channel(channel, Some(options)).await;
        client.map_err(|error| Error::run(format!("internal error in the etcd client library: {error}")))
    }

    /// Sends a request and returns its answer, which may have up to `bytes_max` bytes.
    pub async fn call<R: UnaryRequest>(&self, request: R, bytes_max: usize) -> Result<R::Answer, Status> {
        let (head, payload, bytes_max) = (head(R::PATH), encode(&request), PREFIX_BYTES + bytes_max);
        decode(match &self.of_user {
            None => self.channel.call(head, payload, bytes_max).await?,
            // Boxed, because it would make every operation's task larger.
            Some(channel) => Box::pin(channel.call(head, payload, bytes_max)).await?,
        })
    }
}

fn head(path: PathAndQuery) -> Parts {
    let (mut head, ()) = Request::new(()).into_parts();
    (head.method, head.uri) = (Method::POST, path.into());
    head.headers.insert(TE, HeaderValue::from_static("trailers"));
    head.headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    head
}

fn encode(message: &impl Message) -> Bytes {
    let length = message.encoded_len();
    let mut payload = Vec::with_capacity(PREFIX_BYTES + length);
    payload.push(0);
    payload.extend_from_slice(&(length as u32).to_be_bytes());
    message.encode(&mut payload).expect("a vector has room");
    payload.into()
}

fn decode<M: Message + Default>(mut payload: Bytes) -> Result<M, Status> {
    let is_one_message =
        payload.len() >= PREFIX_BYTES && payload.get_u8() == 0 && payload.get_u32() as usize == payload.len();
    if !is_one_message {
        return Err(Status::internal("malformed response: expected a single uncompressed gRPC message"));
    }
    M::decode(payload).map_err(|error| Status::internal(error.to_string()))
}

#[cfg(test)]
mod tests {
    use rand::{Rng, RngExt, SeedableRng};
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    #[test]
    fn a_message_is_decoded_only_when_it_is_whole_and_alone() {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for _ in 0..200 {
            let mut value = vec![0; random.random_range(0..1000)];
            random.fill_bytes(&mut value);
            let put = PbPutRequest { key: b"key".to_vec(), value, lease: random.random(), ..Default::default() };
            let payload = encode(&put);
            assert_eq!(decode::<PbPutRequest>(payload.clone()).unwrap(), put);
            let cut = payload.slice(..random.random_range(0..payload.len()));
            let twice = payload.repeat(2).into();
            let compressed = [&[1], &payload[1..]].concat().into();
            for wrong in [cut, twice, compressed, Bytes::new()] {
                assert_eq!(decode::<PbPutRequest>(wrong).unwrap_err().code(), tonic::Code::Internal);
            }
        }
    }
}
