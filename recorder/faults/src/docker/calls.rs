//! Calls to the engine with a timeout, and their errors: refused by the engine, or no answer.

use std::future::Future;
use std::time::Duration;

use recorder_system::error::{Error, Result};

use super::Engine;

/// Time limit for one call. The slowest, stopping a container, takes ten seconds.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Why a call failed.
#[derive(Debug)]
pub(super) enum Failure {
    /// The engine answered with an error.
    Refused {
        /// HTTP status.
        status: u16,
        /// The engine's message.
        message: String,
    },
    /// The engine did not answer, or its answer was invalid.
    Silent(String),
}

impl Failure {
    /// Whether the requested object does not exist.
    pub(super) fn is_not_found(&self) -> bool {
        matches!(self, Self::Refused { status: 404, .. })
    }

    /// Whether the request conflicts with existing objects.
    pub(super) fn is_conflict(&self) -> bool {
        matches!(self, Self::Refused { status: 409, .. })
    }

    /// Returns the engine's message.
    pub(super) fn message(&self) -> &str {
        match self {
            Self::Refused { message, .. } | Self::Silent(message) => message.trim(),
        }
    }
}

impl From<bollard::errors::Error> for Failure {
    fn from(error: bollard::errors::Error) -> Self {
        use bollard::errors::Error as Theirs;
        match error {
            Theirs::DockerResponseServerError { status_code, message } => {
                Self::Refused { status: status_code, message }
            }
            Theirs::DockerStreamError { error } => Self::Refused { status: 500, message: error },
            Theirs::RequestTimeoutError => Self::Silent(format!("no response within {} s", CALL_TIMEOUT.as_secs())),
            other => Self::Silent(whole_reason(&other)),
        }
    }
}

/// Returns an error with its causes; the outermost one says little.
fn whole_reason(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let reason = error.to_string();
        if !text.contains(&reason) {
            text = format!("{text}: {reason}");
        }
        cause = error.source();
    }
    text
}

/// Makes a call with the given time limit.
pub(super) async fn call_within<T>(
    timeout: Duration,
    call: impl Future<Output = std::result::Result<T, bollard::errors::Error>>,
) -> std::result::Result<T, Failure> {
    match tokio::time::timeout(timeout, call).await {
        Ok(answer) => answer.map_err(Failure::from),
        Err(_) => Err(Failure::Silent(format!("no response within {} s", timeout.as_secs()))),
    }
}

impl Engine {
    /// Makes a call with the time limit [`CALL_TIMEOUT`].
    pub(super) async fn call<T>(
        &self,
        call: impl Future<Output = std::result::Result<T, bollard::errors::Error>>,
    ) -> std::result::Result<T, Failure> {
        call_within(CALL_TIMEOUT, call).await
    }

    /// Makes a call whose error message needs only the attempted action, as in `to make network x`.
    pub(super) async fn call_to<T>(
        &self,
        what: &str,
        call: impl Future<Output = std::result::Result<T, bollard::errors::Error>>,
    ) -> Result<T> {
        self.call(call).await.map_err(|failure| self.explain(what, &failure))
    }

    /// Returns the error for a failed call.
    pub(super) fn explain(&self, what: &str, failure: &Failure) -> Error {
        Error::environment(match failure {
            Failure::Refused { message, .. } => {
                Error::new(format!("the Docker engine at {} refused {what}: {}", self.socket(), message.trim()))
            }
            Failure::Silent(reason) => Error::new(format!(
                "the Docker engine at {} did not respond to a request {what} ({reason})",
                self.socket()
            ))
            .hint(
                "check that it is running (`docker info`, `systemctl status docker`) and try again; \
                 `recorder down --cluster docker` removes any leftovers",
            ),
        })
    }
}
