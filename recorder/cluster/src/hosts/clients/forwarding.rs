//! Lets the clients' host reach the members' hosts through this machine, so that it needs no SSH access to them.

use std::collections::BTreeMap;
use std::fs::File;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use openssh::{Child, Session};
use recorder_system::data_dir::DataDir;
use recorder_system::error::{Error, Result};
use tokio::net::{UnixListener, UnixStream};
use tracing::debug;

use crate::hosts::route::Route;
use crate::hosts::ssh::{Prepared, RemoteProcess, Ssh};

/// Ports and sockets on the clients' host that lead to the members' hosts.
pub(super) struct Forwarding {
    client: Ssh,
    /// Folder for the sockets on the clients' host.
    remote_sockets: PathBuf,
    local_sockets: Arc<DataDir>,
    routes: BTreeMap<String, Route>,
    /// Keeps each SSH connection open until this value is dropped.
    keep_alive: Vec<Child<Arc<Session>>>,
}

impl Forwarding {
    pub(super) async fn new(client: &Ssh, remote_sockets: &str, local_sockets: &Arc<DataDir>) -> Result<Self> {
        Ok(Self {
            client: client.clone(),
            remote_sockets: remote_sockets.into(),
            local_sockets: local_sockets.clone(),
            routes: BTreeMap::new(),
            keep_alive: vec![client.keep().await?],
        })
    }

    /// Forwards a port to the member on `host`, and a socket to the recorder's process there.
    pub(super) async fn add(&mut self, host: &str, member: Ssh, prepared: Prepared) -> Result<()> {
        let socket_name = self.keep_alive.len().to_string();
        self.keep_alive.push(member.keep().await?);

        let route = member.route(&prepared)?;
        let Some(port) = self.client.forward("-R", "127.0.0.1:0", route.forwarded)? else {
            return Err(Error::run(format!("{}: ssh did not report the forwarded port", self.client.host())));
        };

        let local_socket = self.local_sockets.path().join(&socket_name);
        let remote_socket = self.remote_sockets.join(&socket_name);
        listen(&local_socket, member, prepared)?;
        self.client.forward("-R", remote_socket.display(), local_socket.display())?;

        let forwarded = SocketAddr::from(([127, 0, 0, 1], port));
        self.routes.insert(host.to_owned(), Route { forwarded, socket: Some(remote_socket), ..route });
        Ok(())
    }

    /// Returns the value of [`crate::hosts::route::VARIABLE`] for the remote recorder.
    pub(super) fn routes_json(&self) -> String {
        serde_json::to_string(&self.routes).expect("the paths were read as UTF-8")
    }
}

/// Starts the recorder's process on a member's host for each connection to `socket`.
fn listen(socket: &Path, member: Ssh, prepared: Prepared) -> Result<()> {
    let failed = |error| Error::run(format!("{}: {error}", socket.display()));
    let log = File::create(socket.with_extension("log")).map_err(failed)?;
    let listener = UnixListener::bind(socket).map_err(failed)?;
    tokio::spawn(async move {
        // Dropping a process would disconnect it.
        let mut processes = Vec::new();
        while let Ok((connection, _)) = listener.accept().await {
            match start_process(connection, &member, &prepared, &log).await {
                Ok(process) => processes.push(process),
                // The remote recorder reports the closed connection.
                Err(error) => debug!(host = member.host(), %error, "cannot start the recorder's process"),
            }
        }
    });
    Ok(())
}

async fn start_process(connection: UnixStream, member: &Ssh, prepared: &Prepared, log: &File) -> Result<RemoteProcess> {
    let failed = |error: std::io::Error| Error::run(error.to_string());
    let connection = connection.into_std().map_err(failed)?;
    connection.set_nonblocking(false).map_err(failed)?;
    member.start(prepared, connection.into(), log.try_clone().map_err(failed)?).await
}
