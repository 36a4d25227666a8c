//! A user of etcd, and the tokens that its logins have returned.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use hyper::header::HeaderValue;
use recorder_system::address::Address;
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use tonic::Status;

use crate::access::credentials::{Credentials, Secret};

/// A user, with its tokens at each address: a member that is started again has forgotten all tokens.
#[derive(Debug)]
pub(crate) struct User {
    pub(crate) name: String,
    pub(crate) password: Secret,
    tokens: Mutex<HashMap<Address, Arc<Tokens>>>,
}

/// The tokens for a member. Streams have a separate one, so that measured requests never wait for their logins.
#[derive(Debug, Default)]
pub(crate) struct Tokens {
    pub(crate) unary: LastLogin,
    pub(crate) streams: LastLogin,
}

/// Locked during a login, so that concurrent requests share it.
pub(crate) type LastLogin = Arc<tokio::sync::Mutex<Option<Login>>>;

#[derive(Debug)]
pub(crate) struct Login {
    pub(crate) finished: Instant,
    /// `None` where authentication is off.
    pub(crate) token: std::result::Result<Option<HeaderValue>, Status>,
}

impl User {
    /// Returns the user of these options, if they name one.
    pub(super) fn new(options: &Credentials) -> Result<Option<Self>> {
        let Some(Secret(user)) = &options.user else { return Ok(None) };
        let (name, password) = match (user.split_once(':'), &options.password) {
            (Some((name, password)), None) => (name, Secret(password.to_owned())),
            (None, Some(password)) => (user.as_str(), password.clone()),
            (Some(_), Some(_)) => {
                return Err(Error::usage("--user already includes a password")
                    .hint("omit --password and unset ETCDCTL_PASSWORD"));
            }
            // From ETCDCTL_USER alone: a member that asks for a user says what to do.
            (None, None) => return Ok(None),
        };
        Ok(Some(Self { name: name.to_owned(), password, tokens: Mutex::default() }))
    }

    pub(super) fn with_own_tokens(&self) -> Self {
        Self { name: self.name.clone(), password: self.password.clone(), tokens: Mutex::default() }
    }

    /// Returns the tokens for the member at an address.
    pub(crate) fn tokens(&self, address: Address) -> Arc<Tokens> {
        lock(&self.tokens).entry(address).or_default().clone()
    }

    /// Whether the last login at this address succeeded, and no other is in progress.
    pub(super) fn is_logged_in(&self, address: Address) -> bool {
        self.tokens(address).unary.try_lock().is_ok_and(|last| last.as_ref().is_some_and(|login| login.token.is_ok()))
    }

    /// Makes the next request to each member log in again.
    pub(super) async fn forget_tokens(&self) {
        let tokens: Vec<_> = lock(&self.tokens).values().cloned().collect();
        for tokens in tokens {
            *tokens.unary.lock().await = None;
            *tokens.streams.lock().await = None;
        }
    }
}
