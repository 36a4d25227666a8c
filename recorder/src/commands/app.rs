//! `recorder app`: lists the shipped applications, or prints the file of one.

use crate::app::definition::{self, SHIPPED};
use crate::system::terminal;

/// Prints the file of the shipped application `name`, or the list of all.
pub fn print(name: Option<&str>) {
    match SHIPPED.iter().find(|(known, _)| Some(*known) == name) {
        Some((_, file)) => terminal::data(file.trim_end()),
        None => {
            definition::shipped().for_each(|app| terminal::data(format_args!("{:<21}{}", app.name, app.description)))
        }
    }
}
