//! The subcommands, a module each.

pub mod app;
pub mod bench;
pub mod client_host;
pub mod cluster_test;
pub mod collect;
pub mod doctor;
pub mod hosts;
pub mod like;
pub mod random_faults;
pub mod reproduce;
pub mod run;
pub mod severity_search;
pub mod status;
pub mod sweep;
pub mod tune;
pub mod up;

use std::path::{Path, PathBuf};

use crate::resolve::requirements;
use crate::system::data_dir::DATA_FOLDER;
use crate::system::error::Result;
use crate::system::{data_dir, runtime};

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
