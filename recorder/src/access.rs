//! How members are spoken to: in plain text or by TLS, and as which user of etcd.

pub mod rights;
mod tls;
pub(crate) mod user;

use std::collections::HashMap;
use std::io::{self, IsTerminal};
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use tokio_util::either::Either;

use self::tls::Tls;
pub use self::tls::{Protocol, Socket, TlsProblem};
use self::user::User;
use crate::system::access_options::{AccessOptions, Secret};
use crate::system::address::Address;
use crate::system::error::{Error, Result};
use crate::system::{etcd_flags, terminal};

/// A connection to a member.
pub type Stream = Either<Socket, tls::Stream>;

/// The user of clusters that the recorder starts. etcd requires that there is one with this name, and a role too.
pub const OWN_USER: &str = "root";
/// Its password, which protects nothing: the members exist for a run only.
pub const OWN_PASSWORD: &str = "laggard";

/// The options of this process, which apply to every cluster that the recorder did not make.
static OPTIONS: OnceLock<AccessOptions> = OnceLock::new();

/// Stores the options that were typed, and asks for a password that is missing. Called once, while the terminal is still
/// the user's alone. Variables that begin with `prefix` complete them.
pub fn take_options(typed: &AccessOptions, prefix: &str) -> Result<()> {
    let mut options = typed.clone().with_variables(prefix);
    let with_password = |user: &Secret| user.0.contains(':');
    if typed.password.is_some() || typed.user.as_ref().is_some_and(with_password) {
        terminal::line(format_args!(
            "warning: other users of this machine can see the password in the process list; omit it to be prompted, \
             or set {prefix}_PASSWORD",
        ));
    }
    if options.password.is_none()
        && let Some(user) = typed.user.as_ref().filter(|user| !with_password(user))
    {
        let prompt = format!("Password for {}: ", user.0);
        let is_asked = io::stdin().is_terminal();
        let password = if is_asked { rpassword::prompt_password(prompt).ok() } else { None };
        options.password = Some(Secret(password.ok_or_else(|| {
            Error::usage("--user: cannot prompt for the password without a terminal")
                .hint(format!("set {prefix}_PASSWORD"))
        })?));
    }
    // Set once: there is one command line.
    let _ = OPTIONS.set(options);
    Ok(())
}

/// Returns the options of this process.
pub(crate) fn options() -> AccessOptions {
    OPTIONS.get().cloned().unwrap_or_else(|| AccessOptions::default().with_environment())
}

/// Returns the variables of etcdctl that say the same as the options of this process.
pub fn variables() -> Vec<(&'static str, String)> {
    options().variables()
}

/// Whether an option for TLS is given, which then applies to endpoints without a scheme.
pub fn is_tls_asked() -> bool {
    let AccessOptions { cacert, cert, key, insecure_skip_tls_verify, .. } = options();
    insecure_skip_tls_verify || [cacert, cert, key].iter().any(Option::is_some)
}

/// How the members of a cluster are spoken to; by default in plain text, without a user.
#[derive(Debug, Clone, Default)]
pub struct Access {
    tls: Option<Arc<Tls>>,
    user: Option<Arc<User>>,
    options: Arc<AccessOptions>,
}

impl Access {
    /// Returns the access to members that the recorder did not make, by the options of this process. `hosts` has the host
    /// that the certificate must name, for each address at which TLS is spoken.
    pub fn given(hosts: HashMap<Address, String>) -> Result<Self> {
        Self::new(&options(), hosts)
    }

    /// Returns the access to members that the recorder started at these addresses with these flags. Their certificates are
    /// made for the run, so that there is nothing to check.
    pub fn to_own(
        flags: &[String],
        clients: impl Iterator<Item = SocketAddr>,
        peers: impl Iterator<Item = SocketAddr>,
    ) -> Result<Self> {
        let user = etcd_flags::is_set(flags, etcd_flags::USERS).then(|| Secret(format!("{OWN_USER}:{OWN_PASSWORD}")));
        let options = AccessOptions { insecure_skip_tls_verify: true, user, ..AccessOptions::default() };
        let clients = clients.filter(|_| etcd_flags::is_set(flags, etcd_flags::TLS));
        let peers = peers.filter(|_| etcd_flags::is_set(flags, etcd_flags::PEER_TLS));
        Self::new(&options, clients.chain(peers).map(|address| (address.into(), address.ip().to_string())).collect())
    }

    fn new(options: &AccessOptions, hosts: HashMap<Address, String>) -> Result<Self> {
        let tls = if hosts.is_empty() { None } else { Some(Arc::new(Tls::new(options, hosts)?)) };
        Ok(Self { tls, user: User::new(options)?.map(Arc::new), options: Arc::new(options.clone()) })
    }

    /// Returns the access to a server that is no member, with TLS at these addresses, whose certificate is not checked.
    pub fn unverified(hosts: HashMap<Address, String>) -> Result<Self> {
        Self::new(&AccessOptions { insecure_skip_tls_verify: true, ..AccessOptions::default() }, hosts)
    }

    /// Returns the options that another program needs to reach the members, with the password apart from the user.
    pub fn credentials(&self) -> AccessOptions {
        let options = if self.tls.is_some() {
            AccessOptions::clone(&self.options)
        } else {
            AccessOptions {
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
