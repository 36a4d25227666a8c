//! Finds and opens recordings: run folders, bundles and older files. It never changes a recording, and opens no
//! unfinished run without a note.
//!
//! Its modules, each of which uses only those below it:
//!
//! - [`memory`]: remembers results of runs, for Python
//! - [`load`]: finds, reads and describes runs
//! - [`import`]: converts files of the older scripts to run folders
//! - [`bundle`]: archives of runs
//! - `study_file`: the author's decisions about a results folder
//! - [`toml_file`]: reads files of settings
//! - [`numbers`]: rounds and formats numbers
//! - [`interruption`]: cancels long work
//! - `error`: the errors and notes of all stages
//! - `names`: the names that an author gave to labels and sweeps

pub mod bundle;
mod error;
pub mod import;
pub mod interruption;
pub mod load;
pub mod memory;
mod names;
pub mod numbers;
mod study_file;
pub mod toml_file;

pub use crate::error::{Error, Message, Messages, OptionName, Result, Topic};
pub use crate::names::Names;

// Runs allocate and free megabytes each, which the default allocator returns to the system every time. It is set here
// because the crates of the program and the Python module are not optimised.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Returns freed memory to the system now. The allocator keeps it for a second, which adds up the peaks of large steps.
pub fn release_memory() {
    mimalloc::collect(true);
}
