//! Logs in as a user of etcd, and adds the user's token to each request.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use etcd_client::Client;
use futures_util::FutureExt;
use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::header::{HeaderMap, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Request, Response};
use recorder_system::address::Address;
use tokio::sync::oneshot;
use tonic::body::Body;
use tonic::{Code, Status};
use tower::util::BoxCloneSyncService;
use tower::{BoxError, Service};
use tracing::debug;

use super::channel::Channel;
use crate::access::credentials::Secret;
use crate::access::user::{LastLogin, Login, Tokens, User};

/// etcd's error message where authentication is off, so that no token is needed.
const NOT_ENABLED: &str = "authentication is not enabled";
/// The same where users or their rights have changed since the token was given.
const OLD_TOKEN: &str = "revision of auth store is old";
/// The same where a request has no token, because authentication was enabled after the last login.
const NO_TOKEN: &str = "user name is empty";
/// The same where a login has the wrong name or password.
const LOGIN_FAILED: &str = "authentication failed";
/// A new stream logs in, as in etcd's client, because a token can only be sent at its start. Streams that start within this
/// time share a login, which costs the member a password hash.
const STREAM_TOKEN_AGE_MAX: Duration = Duration::from_millis(500);
/// How long a login continues after its request was cancelled. Otherwise requests with a short time limit, such as those for
/// the status, would never get a token from a slow cluster.
const ABANDONED_LOGIN_TIMEOUT: Duration = Duration::from_secs(5);
/// Requests whose answers go on, and so cannot be awaited as a whole.
const STREAMS: [&str; 3] =
    ["/etcdserverpb.Watch/Watch", "/etcdserverpb.Lease/LeaseKeepAlive", "/etcdserverpb.Maintenance/Snapshot"];

/// Whether a member rejected a request's token, so that a new login may help.
pub fn is_stale_token(status: &Status) -> bool {
    status.code() == Code::Unauthenticated || [OLD_TOKEN, NO_TOKEN].iter().any(|text| status.message().contains(text))
}

/// Whether an error is about the client's token, password or permissions, and says nothing about the member's health.
pub fn is_denial(status: &Status) -> bool {
    is_stale_token(status) || status.code() == Code::PermissionDenied || status.message().contains(LOGIN_FAILED)
}

/// A channel to a member that adds a user's token to each request.
#[derive(Clone)]
pub(super) struct UserChannel {
    channel: Channel,
    user: Arc<User>,
    tokens: Arc<Tokens>,
    address: Address,
}

impl UserChannel {
    pub(super) fn new(channel: Channel, user: Arc<User>, address: Address) -> Self {
        Self { channel, tokens: user.tokens(address), user, address }
    }

    pub(super) fn boxed(self) -> etcd_client::Channel {
        etcd_client::Channel::Custom(BoxCloneSyncService::new(self))
    }

    /// Returns the token of the last login, or logs in if that failed or is older than `age_max`.
    async fn token(&self, last: &LastLogin, age_max: Duration) -> Result<Option<HeaderValue>, Status> {
        let requested = Instant::now();
        let mut last = last.clone().lock_owned().await;
        // Requests that waited for a login share its failure too; otherwise they would time out one after the other.
        let usable = last.as_ref().filter(|login| {
            login.finished >= requested || (login.token.is_ok() && requested - login.finished < age_max)
        });
        if let Some(login) = usable {
            return login.token.clone();
        }
        let (mut sender, receiver) = oneshot::channel();
        let channel = self.clone();
        tokio::spawn(async move {
            let abandoned = sender.closed().then(|()| tokio::time::sleep(ABANDONED_LOGIN_TIMEOUT));
            let token = tokio::select! {
                token = channel.log_in() => token.map_err(Status::from_error),
                () = abandoned => return,
            };
            let result = token.as_ref().map(|_| "ok").map_err(Status::message);
            debug!(address = %channel.address, user = %channel.user.name, ?result, "login");
            *last = Some(Login { finished: Instant::now(), token: token.clone() });
            // An error means that the request was cancelled.
            let _ = sender.send(token);
        });
        receiver.await.map_err(|_| Status::cancelled("the recorder's login task stopped before etcd responded"))?
    }

    async fn log_in(&self) -> Result<Option<HeaderValue>, BoxError> {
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
    pub(super) async fn call(&self, head: Parts, request: Bytes, bytes_max: usize) -> Result<Bytes, Status> {
        let last = &self.tokens.unary;
        let token = self.token(last, Duration::MAX).await?;
        match self.channel.call(with_token(head.clone(), token.clone()), request.clone(), bytes_max).await {
            Err(status) if is_stale_token(&status) => {
                debug!(address = %self.address, "token rejected, logging in again");
                last.lock().await.take_if(|login| login.token.as_ref().is_ok_and(|known| *known == token));
                let token = self.token(last, Duration::MAX).await?;
                self.channel.call(with_token(head, token), request, bytes_max).await
            }
            answer => answer,
        }
    }

    /// Sends a request of etcd-client with the token.
    async fn send(self, request: Request<Body>) -> Result<Response<Body>, BoxError> {
        let (head, body) = request.into_parts();
        if STREAMS.contains(&head.uri.path()) {
            let token = self.token(&self.tokens.streams, STREAM_TOKEN_AGE_MAX).await?;
            let request = Request::from_parts(with_token(head, token), body);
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
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, BoxError>> + Send>>;

    /// Always ready: the channel is asked only once there is a token, because logging in needs it too.
    fn poll_ready(&mut self, _context: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        Box::pin(self.clone().send(request))
    }
}
