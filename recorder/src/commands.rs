//! The subcommands, a module each.

pub(crate) mod app;
pub(crate) mod bench;
pub(crate) mod client_host;
pub(crate) mod cluster_test;
pub(crate) mod collect;
pub(crate) mod doctor;
pub(crate) mod hosts;
pub(crate) mod like;
pub(crate) mod random_faults;
pub(crate) mod reproduce;
pub(crate) mod run;
pub(crate) mod severity_search;
pub(crate) mod status;
pub(crate) mod sweep;
pub(crate) mod tune;
pub(crate) mod up;

use std::path::{Path, PathBuf};

use recorder_system::error::Result;
use recorder_system::{data_dir, runtime};

/// Runs a task on the current thread.
fn block_on<T>(task: impl Future<Output = Result<T>>) -> Result<T> {
    runtime()?.block_on(task)
}

/// Removes the data of killed recorders from `folder`, and returns a path there for new temporary data.
fn temporary_folder(folder: &Path, purpose: &str) -> PathBuf {
    data_dir::remove_stale(folder);
    folder.join(data_dir::unique_name(purpose))
}
