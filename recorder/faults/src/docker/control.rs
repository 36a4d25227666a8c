//! Reads the state of a single container, and starts, stops, pauses or kills it.

use std::time::Duration;

use bollard::query_parameters::{KillContainerOptionsBuilder, RestartContainerOptionsBuilder};
use chrono::{DateTime, Utc};
use recorder_system::error::Result;

use super::Engine;
use super::calls::{CALL_TIMEOUT, call_within};
use super::state::ContainerState;

impl Engine {
    /// Returns a container's state; [`super::Status::Gone`] when it does not exist.
    pub async fn state(&self, container: &str) -> Result<ContainerState> {
        let inspected = self.inspect(container).await?;
        Ok(inspected.as_ref().map_or_else(ContainerState::default, ContainerState::of))
    }

    /// Sends a signal, such as `SIGKILL`, to a container's first process.
    pub async fn kill(&self, container: &str, signal: &str) -> Result<()> {
        let options = KillContainerOptionsBuilder::new().signal(signal).build();
        let call = self.docker.kill_container(container, Some(options));
        self.call_to(&format!("to send {signal} to container {container}"), call).await
    }

    /// Starts a container that ended.
    pub async fn start(&self, container: &str) -> Result<()> {
        let call = self.docker.start_container(container, None);
        self.call_to(&format!("to start container {container}"), call).await?;
        Ok(())
    }

    /// Stops a container cleanly, kills it after `timeout`, and starts it again. Returns how long it took to exit.
    pub async fn restart(&self, container: &str, timeout: Duration) -> Result<Duration> {
        // The engine takes whole seconds.
        let options = RestartContainerOptionsBuilder::new().t(timeout.as_secs_f64().ceil() as i32).build();
        let call_timeout = timeout + CALL_TIMEOUT;
        let docker = self.docker.clone().with_timeout(call_timeout);
        let began = Utc::now();
        let restarted = call_within(call_timeout, docker.restart_container(container, Some(options))).await;
        restarted.map_err(|failure| self.explain(&format!("to restart container {container}"), &failure))?;
        // The start resets the exit code, but not the time of the exit.
        let exited = self.inspect(container).await?.and_then(|inspected| inspected.state?.finished_at);
        let exited = exited.and_then(|time| time.parse::<DateTime<Utc>>().ok()).unwrap_or_else(Utc::now);
        Ok((exited - began).to_std().unwrap_or_default())
    }

    /// Pauses all processes of a container.
    pub async fn pause(&self, container: &str) -> Result<()> {
        self.call_to(&format!("to pause container {container}"), self.docker.pause_container(container)).await
    }

    /// Resumes a paused container.
    pub async fn unpause(&self, container: &str) -> Result<()> {
        self.call_to(&format!("to unpause container {container}"), self.docker.unpause_container(container)).await
    }
}
