//! Prints the debug log that `RUST_LOG` selects on standard error.
//!
//! Writing an event blocks when standard error does. Fault processes and fsync supervisors therefore log nothing while
//! a fault is in force; the recorder logs their requests and reports instead.

use std::env;
use std::io::{self, IsTerminal, Write};

use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;

const CRATE: &str = env!("CARGO_CRATE_NAME");

/// Starts the log if `RUST_LOG` is set. It starts no thread, so the process can still fork.
///
/// # Errors
/// A warning for the user if the value is invalid; the log then stays off.
pub fn init() -> Result<(), String> {
    let Some(value) = env::var_os("RUST_LOG").filter(|value| !value.is_empty()) else { return Ok(()) };
    let selected = parse(&value.to_string_lossy()).map_err(|cause| {
        format!("RUST_LOG={value:?} is ignored: {cause}; use RUST_LOG=debug or RUST_LOG=recorder::faults=trace")
    })?;
    // Libraries handle passwords and tokens, and any of their releases may start to log them.
    let own_events = Targets::new().with_target(CRATE, LevelFilter::TRACE);
    let output = tracing_subscriber::fmt::layer().with_writer(|| EventWriter);
    tracing_subscriber::registry().with(output).with(selected).with(own_events).init();
    Ok(())
}

fn parse(text: &str) -> Result<Targets, String> {
    // `Targets` takes any unknown word for a module, so a misspelt level would select nothing in silence.
    let mut words = text.split(',').filter(|directive| !directive.contains('='));
    if let Some(word) = words.find(|word| word.parse::<LevelFilter>().is_err() && !word.starts_with(CRATE)) {
        return Err(format!("{word:?} is not a log level or a recorder module"));
    }
    text.parse::<Targets>().map_err(|error| error.to_string())
}

/// Writes each event in one piece. On a terminal it first erases the progress line, which is redrawn below the event.
struct EventWriter;

impl Write for EventWriter {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let erase_line: &[u8] = if io::stderr().is_terminal() { b"\r\x1b[2K" } else { b"" };
        // A closed terminal must not stop a run.
        let _ = io::stderr().write_all(&[erase_line, event].concat());
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
