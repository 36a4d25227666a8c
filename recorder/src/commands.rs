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

use recorder_system::error::{Error, Result};
use recorder_system::{data_dir, runtime};
use run_folder::output::{OpenError, OutputFile, OutputTypes};

/// Runs a task on the current thread.
fn block_on<T>(task: impl Future<Output = Result<T>>) -> Result<T> {
    runtime()?.block_on(task)
}

/// Removes the data of killed recorders from `folder`, and returns a path there for new temporary data.
fn temporary_folder(folder: &Path, purpose: &str) -> PathBuf {
    data_dir::remove_stale(folder);
    folder.join(data_dir::unique_name(purpose))
}

/// Opens the file that `option` names.
fn open_output(option: &str, path: &Path, types: &OutputTypes) -> Result<OutputFile> {
    // The only inputs of these commands are keys and certificates, which no output has the type of.
    OutputFile::open(path, types, &[]).map_err(|error| match error {
        OpenError::Refused(refusal) => {
            Error::usage(format!("{option} {} {refusal}", path.display())).hint(refusal.hint())
        }
        OpenError::Io(error) => write_error(option, path, &error),
    })
}

/// Writes the file that `option` names.
fn write_output(option: &str, file: &OutputFile, bytes: &[u8]) -> Result<()> {
    file.write(bytes).map_err(|error| write_error(option, file.path(), &error))
}

fn write_error(option: &str, path: &Path, cause: &dyn std::fmt::Display) -> Error {
    Error::run(format!("{option}: cannot write {}: {cause}", path.display())).hint("choose another path")
}
