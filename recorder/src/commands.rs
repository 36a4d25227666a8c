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

use recorder_system::data_dir::DATA_FOLDER;
use recorder_system::error::Result;
use recorder_system::{data_dir, runtime};

use crate::resolve::requirements;

/// Runs a task on the current thread.
fn block_on<T>(task: impl Future<Output = Result<T>>) -> Result<T> {
    runtime()?.block_on(task)
}

/// Creates `dir`, the value of `option`, and removes the data of killed recorders below it. Returns a path there for new
/// temporary data, and `dir` as an absolute path. The name has the format of a run's, so that the next recorder removes
/// the folder if this one is killed.
fn temporary_folder(option: &str, dir: &Path, label: &str) -> Result<(PathBuf, PathBuf)> {
    let dir = requirements::place(option, dir)?;
    let folder = dir.join(DATA_FOLDER);
    data_dir::remove_stale(&folder);
    let now = chrono::Utc::now().format("%Y%m%d_%H%M%S");
    Ok((folder.join(format!("{now}_{label}{}", std::process::id())), dir))
}
