//! Logs in as a user of etcd, and adds the user's token to each request.

use std::collections::HashMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};

use etcd_client::Client;
use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::header::{HeaderMap, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Request, Response};
use tonic::body::Body;
use tonic::{Code, Status};
use tower::util::BoxCloneSyncService;
use tower::{BoxError, Service};

use crate::cluster::address::Address;
use crate::cluster::channel::Channel;
use crate::system::access_options::{AccessOptions, Secret};
use crate::system::error::{Error, Result};
use crate::system::lock;

/// etcd's error message where authentication is off, so that no token is needed.
const NOT_ENABLED: &str = "authentication is not enabled";
/// The same where users or their rights have changed since the token was given.
const OLD_TOKEN: &str = "revision of auth store is old";
/// Requests whose answers go on, and so cannot be awaited as a whole.
const STREAMS: [&str; 3] =
    ["/etcdserverpb.Watch/Watch", "/etcdserverpb.Lease/LeaseKeepAlive", "/etcdserverpb.Maintenance/Snapshot"];

/// A user, with its token at each address: a member that is started again has forgotten all tokens.
#[derive(Debug)]
pub(super) struct User {
    name: String,
    password: Secret,
    tokens: Mutex<HashMap<Address, Token>>,
}

/// The token for a member: unknown until the first request, and `None` where none is needed. Locked while it is asked
/// for, so that requests under way ask once.
type Token = Arc<tokio::sync::Mutex<Option<Option<HeaderValue>>>>;

impl User {
    /// Returns the user of these options, if they name one.
    pub(super) fn new(options: &AccessOptions) -> Result<Option<Self>> {
        let Some(Secret(user)) = &options.user else { return Ok(None) };
        let (name, password) = match (user.split_once(':'), &options.password) {
            (Some((name, password)), None) => (name, Secret(password.to_owned())),
            (None, Some(password)) => (user.as_str(), password.clone()),
            (Some(_), Some(_)) => {
                return Err(Error::usage("--user has a password already; leave out --password or ETCDCTL_PASSWORD"));
            }
            // From ETCDCTL_USER alone: a member that asks for a user says what to do.
            (None, None) => return Ok(None),
        };
        Ok(Some(Self { name: name.to_owned(), password, tokens: Mutex::default() }))
    }

    pub(super) fn with_own_tokens(&self) -> Self {
        Self { name: self.name.clone(), password: self.password.clone(), tokens: Mutex::default() }
    }

    /// Makes the next request to each member log in again.
    pub(super) async fn forget_tokens(&self) {
        let tokens: Vec<_> = lock(&self.tokens).values().cloned().collect();
        for token in tokens {
            *token.lock().await = None;
        }
    }
}

/// A channel to a member that adds a user's token to each request.
#[derive(Clone)]
pub(in crate::cluster) struct UserChannel {
    channel: Channel,
    user: Arc<User>,
    token: Token,
}

impl UserChannel {
    pub(super) fn new(channel: Channel, user: Arc<User>, address: Address) -> Self {
        let token = lock(&user.tokens).entry(address).or_default().clone();
        Self { channel, user, token }
    }

    pub(in crate::cluster) fn boxed(self) -> etcd_client::Channel {
        etcd_client::Channel::Custom(BoxCloneSyncService::new(self))
    }

    /// Returns the token, for which the first request logs in.
    async fn token(&self) -> std::result::Result<Option<HeaderValue>, Status> {
        let mut known = self.token.lock().await;
        if let Some(token) = &*known {
            return Ok(token.clone());
        }
        Ok(known.insert(self.log_in().await.map_err(Status::from_error)?).clone())
    }

    async fn log_in(&self) -> std::result::Result<Option<HeaderValue>, BoxError> {
        let client = Client::from_channel(self.channel.clone().boxed(), None).await?;
        let Secret(password) = self.user.password.clone();
        match client.auth_client().authenticate(self.user.name.clone(), password).await {
            Ok(answer) => Ok(Some(HeaderValue::from_str(answer.token())?)),
            Err(etcd_client::Error::GRpcStatus(status)) if status.message().contains(NOT_ENABLED) => Ok(None),
            Err(etcd_client::Error::GRpcStatus(status)) => Err(Box::new(status)),
            Err(error) => Err(Box::new(error)),
        }
    }

    /// As [`Channel::call`], with the token. Where the member does not know it any more, logs in again and repeats the
    /// request, as etcd's own client does: nothing of the first one was carried out.
    pub(in crate::cluster) async fn call(
        &self,
        head: Parts,
        request: Bytes,
        bytes_max: usize,
    ) -> std::result::Result<Bytes, Status> {
        let token = self.token().await?;
        match self.channel.call(with_token(head.clone(), token.clone()), request.clone(), bytes_max).await {
            Err(status) if status.code() == Code::Unauthenticated || status.message().contains(OLD_TOKEN) => {
                self.token.lock().await.take_if(|known| *known == token);
                self.channel.call(with_token(head, self.token().await?), request, bytes_max).await
            }
            answer => answer,
        }
    }

    /// Sends a request of etcd-client with the token.
    async fn send(self, request: Request<Body>) -> std::result::Result<Response<Body>, BoxError> {
        let (head, body) = request.into_parts();
        if STREAMS.contains(&head.uri.path()) {
            let request = Request::from_parts(with_token(head, self.token().await?), body);
            return Ok(self.channel.send(request).await?);
        }
        // etcd-client has its own limit on the answer.
        let answer = Self::call(&self, head, body.collect().await?.to_bytes(), usize::MAX).await?;
        let ok = HeaderMap::from_iter([(Status::GRPC_STATUS, HeaderValue::from_static("0"))]);
        Ok(Response::new(Body::new(Full::new(answer).with_trailers(std::future::ready(Some(Ok(ok)))))))
    }
}

fn with_token(mut head: Parts, token: Option<HeaderValue>) -> Parts {
    if let Some(token) = token {
        head.headers.insert("token", token);
    }
    head
}

impl Service<Request<Body>> for UserChannel {
    type Response = Response<Body>;
    type Error = BoxError;
    type Future = Pin<Box<dyn Future<Output = std::result::Result<Self::Response, BoxError>> + Send>>;

    /// Always ready: the channel is asked only once there is a token, because logging in needs it too.
    fn poll_ready(&mut self, _context: &mut Context<'_>) -> Poll<std::result::Result<(), BoxError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        Box::pin(self.clone().send(request))
    }
}
