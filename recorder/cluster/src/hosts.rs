//! Other machines, reached over SSH.
//!
//! On each host a process of the recorder ([`serve`]) starts the member and its faults, as in the sandbox. Requests for a
//! member's state go through a port that SSH forwards, so that no fault delays them.

pub mod clients;
mod clock;
mod host;
mod protocol;
mod route;
pub mod serve;
mod source_echo;
mod ssh;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::future::try_join_all;
use recorder_system::error::Result;

pub use self::host::Host;
pub use self::route::is_client_host;
use self::ssh::Program;
pub use self::ssh::{clean, scratch};
use crate::etcd::member_name;

/// Connects to hosts concurrently. The members' logs go to `logs`. Their data folders have the same name, and are in
/// `data` if it is given.
pub async fn connect(names: &[String], etcd: &[PathBuf], logs: &Path, data: Option<&Path>) -> Result<Vec<Arc<Host>>> {
    let scratch = ssh::scratch()?;
    let recorder = Program::at(Path::new("/proc/self/exe"))?;
    let run = logs.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    let mut programs: Vec<Program> = Vec::new();
    for path in etcd {
        let known = programs.iter().find(|known| known.path == *path).cloned();
        programs.push(known.map_or_else(|| Program::at(path), Ok)?);
    }
    let connecting = names.iter().zip(&programs).enumerate().map(|(index, (name, etcd))| {
        let (scratch, recorder, run, log) = (&scratch, &recorder, &run, log_of(logs, index));
        async move { Host::connect(name, scratch, recorder, etcd, run, data, &log).await.map(Arc::new) }
    });
    try_join_all(connecting).await
}

/// Returns the path of the copy of a member's log.
pub(crate) fn log_of(folder: &Path, member: usize) -> PathBuf {
    folder.join(format!("{}.log", member_name(member)))
}
