//! Defines, writes and reads Laggard's recorded format.
//!
//! A *run folder* `<STAMP>_<LABEL>/` holds one run: a manifest, three Parquet tables (operations, faults, samples) and
//! the five files that the older shell scripts wrote. The recorder writes it and `analyze` and the Python bindings read
//! it through this crate; no other crate defines its file names or columns.
//!
//! Modules in the order of the data flow: the definition of a run ([`spec`]) and of a sweep ([`sweep`]), the run's
//! folder ([`folder`], [`label`]) and manifest ([`manifest`]), its rows ([`operation`], [`fault`], [`sample`],
//! [`final_state`], [`app`]), writing ([`writer`], [`journal`], [`older_files`]) and reading ([`reader`], [`mod@recover`]).
//! [`phases`] divides a run by its faults, [`disturbances`] judges what they did to the leader, [`other_clients`] sums up
//! leases, locks and watches, [`interference`] is the load of other programs. [`lock`] and [`reserve`] handle killed recorders and full disks. [`output`]
//! writes the other files of both programs, and [`units`] parses the quantities that users give them.
//!
//! The crate must work on all systems, not only on Linux, because recordings are copied and read elsewhere.

pub mod address;
pub mod app;
mod checkpoint;
mod checksum;
pub mod disturbances;
pub mod error;
pub mod fault;
pub mod final_state;
pub mod folder;
pub mod in_words;
pub mod input;
mod integrity;
pub mod interference;
pub mod journal;
pub mod known_faults;
pub mod label;
pub mod leaders;
pub mod lock;
pub mod manifest;
pub mod message;
pub mod older_files;
pub mod operation;
pub mod other_clients;
pub mod output;
pub mod part;
pub mod phases;
pub mod reader;
pub mod recover;
pub mod reserve;
pub mod sample;
pub mod secrets;
pub mod shared_folder;
pub mod shell;
pub mod spec;
pub mod stream;
pub mod sweep;
pub mod synthetic;
mod table;
mod table_row;
#[cfg(test)]
mod tests;
pub mod units;
pub mod version;
pub mod writer;

pub use app::AppRow;
pub use error::{Error, Result};
pub use fault::FaultEvent;
pub use final_state::FinalKey;
pub use folder::RunFolder;
pub use label::Label;
pub use lock::RunLock;
pub use manifest::{Manifest, Status};
pub use operation::Operation;
pub use part::Part;
pub use recover::{Recovery, recover};
pub use sample::Sample;
pub use spec::RunSpec;
pub use sweep::SweepManifest;
pub use writer::{AppWriter, FaultsWriter, OperationsWriter, SamplesWriter};

/// Version of everything in a run folder. It is raised when a reader of the older version would misread the newer one;
/// added columns and manifest fields do not raise it. docs/formats.md lists the versions.
pub const FORMAT_VERSION: u32 = 15;

/// Default results folder, in which run folders are created, relative to the current directory.
pub const DEFAULT_RESULTS_DIR: &str = "etcd_bench_results";
