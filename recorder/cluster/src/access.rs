//! How members are spoken to: in plain text or by TLS, and as which user of etcd.

pub mod credentials;
pub mod rights;
mod tls;
pub(crate) mod user;

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use recorder_system::address::Address;
use recorder_system::error::Result;
use recorder_system::etcd_flags;
use tokio_util::either::Either;

use self::tls::Tls;
pub use self::tls::{Protocol, Socket, TlsProblem};
use self::user::User;
use crate::access::credentials::{Credentials, Secret};

/// A connection to a member.
pub type Stream = Either<Socket, tls::Stream>;

/// The user of clusters that the recorder starts. etcd requires that there is one with this name, and a role too.
pub const OWN_USER: &str = "root";
/// Its password, which protects nothing: the members exist for a run only.
pub const OWN_PASSWORD: &str = "laggard";

const LOGIN_ALLOWANCE: Duration = Duration::from_secs(8);

/// How the members of a cluster are spoken to; by default in plain text, without a user.
#[derive(Debug, Clone, Default)]
pub struct Access {
    tls: Option<Arc<Tls>>,
    user: Option<Arc<User>>,
    options: Arc<Credentials>,
}

impl Access {
    /// Returns the access to members that the recorder started at these addresses with these flags. Their certificates are
    /// made for the run, so that there is nothing to check.
    pub fn to_own(
        flags: &[String],
        clients: impl Iterator<Item = SocketAddr>,
        peers: impl Iterator<Item = SocketAddr>,
    ) -> Result<Self> {
        let user = etcd_flags::is_set(flags, etcd_flags::USERS).then(|| Secret(format!("{OWN_USER}:{OWN_PASSWORD}")));
        let options = Credentials { insecure_skip_tls_verify: true, user, ..Credentials::default() };
        let clients = clients.filter(|_| etcd_flags::is_set(flags, etcd_flags::TLS));
        let peers = peers.filter(|_| etcd_flags::is_set(flags, etcd_flags::PEER_TLS));
        Self::new(&options, clients.chain(peers).map(|address| (address.into(), address.ip().to_string())).collect())
    }

    /// Returns the access to members with these credentials. `hosts` has the host that the certificate must name, for each
    /// address at which TLS is used.
    pub fn new(options: &Credentials, hosts: HashMap<Address, String>) -> Result<Self> {
        let tls = if hosts.is_empty() { None } else { Some(Arc::new(Tls::new(options, hosts)?)) };
        Ok(Self { tls, user: User::new(options)?.map(Arc::new), options: Arc::new(options.clone()) })
    }

    /// Returns the access to a server that is no member, with TLS at these addresses, whose certificate is not checked.
    pub fn unverified(hosts: HashMap<Address, String>) -> Result<Self> {
        Self::new(&Credentials { insecure_skip_tls_verify: true, ..Credentials::default() }, hosts)
    }

    /// Returns the credentials as they were given, for other addresses of the same members.
    pub fn given_credentials(&self) -> &Credentials {
        &self.options
    }

    /// Returns the options that another program needs to reach the members, with the password apart from the user.
    pub fn credentials(&self) -> Credentials {
        let options = if self.tls.is_some() {
            Credentials::clone(&self.options)
        } else {
            Credentials {
                user: self.options.user.clone(),
                password: self.options.password.clone(),
                ..Default::default()
            }
        };
        options.with_separate_password()
    }

    /// Returns the URL of an address with the host name that its certificate must have.
    pub fn verifiable_url(&self, address: Address) -> String {
        match (self.tls.as_ref().and_then(|tls| tls.dns_name(address)), address.tcp()) {
            (Some(name), Some(socket)) => self.url(format_args!("{name}:{}", socket.port()), address),
            _ => self.url(address, address),
        }
    }

    /// Returns the same access with tokens of its own, for a place where an address leads to another member.
    pub(crate) fn with_own_tokens(&self) -> Self {
        Self { user: self.user.as_ref().map(|user| Arc::new(user.with_own_tokens())), ..self.clone() }
    }

    /// Makes the next requests log in again.
    pub(crate) async fn forget_tokens(&self) {
        if let Some(user) = &self.user {
            user.forget_tokens().await;
        }
    }

    /// Whether requests carry the token of a user.
    pub(crate) fn has_user(&self) -> bool {
        self.user.is_some()
    }

    /// Returns the extra time for a request to this address if it must log in first. A login hashes the password, which
    /// takes seconds on a busy machine.
    pub fn login_allowance(&self, address: Address) -> Duration {
        let must_log_in = self.user.as_ref().is_some_and(|user| !user.is_logged_in(address));
        if must_log_in { LOGIN_ALLOWANCE } else { Duration::ZERO }
    }

    /// Whether TLS is spoken at an address.
    pub fn is_tls(&self, address: Address) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.is_spoken_at(address))
    }

    /// Returns the URL of an address, with `host` as the host and port of a TCP address.
    pub fn url(&self, host: impl std::fmt::Display, address: Address) -> String {
        let tls = if self.is_tls(address) { "s" } else { "" };
        match address {
            Address::Tcp(_) => format!("http{tls}://{host}"),
            Address::Unix(socket) => format!("unix{tls}://{socket}"),
        }
    }

    /// Negotiates TLS on a new connection, where it is spoken.
    pub(crate) async fn secure(&self, stream: Socket, address: Address, protocol: Protocol) -> io::Result<Stream> {
        match self.tls.as_ref().filter(|tls| tls.is_spoken_at(address)) {
            Some(tls) => Ok(Either::Right(tls.connect(stream, address, protocol).await?)),
            None => Ok(Either::Left(stream)),
        }
    }

    /// Returns the user whose token requests carry, if any.
    pub(crate) fn user(&self) -> Option<&Arc<User>> {
        self.user.as_ref()
    }
}
