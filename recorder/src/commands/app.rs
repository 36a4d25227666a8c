//! `recorder app`: lists the shipped applications, or prints the file of one.

use recorder_engine::app::definition;
use recorder_system::error::Result;
use run_folder::spec::SHIPPED_APPS;

use crate::ui::terminal;

/// Prints the file of the shipped application `name`, or the list of all.
pub(crate) fn print(name: Option<&str>) -> Result<()> {
    match SHIPPED_APPS.iter().find(|(known, _)| Some(*known) == name) {
        Some((_, file)) => terminal::data(file.trim_end()),
        None => terminal::data_lines(definition::shipped().map(|app| format!("{:<21}{}", app.name, app.description))),
    }
}
