//! `recorder collect`: saves the input of `analyze diagnose`, from members or from Prometheus, and changes nothing.

mod members;
mod prometheus;

use std::io::ErrorKind;
use std::path::Path;

use recorder_cluster::access::credentials::Credentials;
use recorder_system::error::{OptionError, Result};
use recorder_system::signals::{self, unless_interrupted};
use run_folder::shell::quoted;

use run_folder::output::{FileType, OutputTypes};

use crate::cli::collect::CollectCommand;
use crate::ui::terminal;

/// Collects into a new folder, prints its path, and returns the exit code.
pub(crate) fn collect(args: &CollectCommand, credentials: &Credentials) -> Result<u8> {
    let folder = &args.output;
    let is_new = create_folder(folder)?;
    let result = super::block_on(async {
        let signals = signals::install()?;
        match &args.prometheus {
            Some(url) => unless_interrupted(&signals, prometheus::collect(url, args, credentials)).await,
            None => unless_interrupted(&signals, members::collect(args, credentials)).await,
        }
    });
    if folder.read_dir().is_ok_and(|mut entries| entries.next().is_some()) {
        let state = if result.is_ok() { "next" } else { "note: partial data was saved; to analyze it, run" };
        terminal::verbatim(format_args!("{state}: analyze diagnose {}", quoted(&folder.to_string_lossy())));
        return terminal::fail_if_unprinted(result.map(|()| 0), terminal::data(folder.display()));
    }
    if is_new {
        // The error of the collection matters more.
        let _ = std::fs::remove_dir(folder);
    }
    result.map(|()| 0)
}

/// Creates the folder unless it exists and is empty. Returns whether it was created.
fn create_folder(folder: &Path) -> Result<bool> {
    let cause = match folder.read_dir().map(|mut entries| entries.next().is_none()) {
        Ok(true) => return Ok(false),
        Ok(false) => "is not empty".to_owned(),
        Err(error) if error.kind() == ErrorKind::NotFound => match std::fs::create_dir_all(folder) {
            Ok(()) => return Ok(true),
            Err(error) => format!("cannot be created: {error}"),
        },
        Err(error) => format!("cannot be used: {error}"),
    };
    Err(OptionError::invalid("--output", format!("{} {cause}", folder.display()))
        .hint("choose a new or empty folder")
        .into())
}

fn write_json(path: &Path, bytes: &[u8]) -> Result<()> {
    let file = super::open_output("--output", path, &OutputTypes::given(FileType::Json))?;
    super::write_output("--output", &file, bytes)
}
