//! Prints the debug log that `RUST_LOG` selects on standard error.
//!
//! In fault processes and fsync supervisors, writing an event blocks when standard error does. They therefore log nothing
//! while a fault is in force; the recorder logs their requests and reports instead.

use std::io::{self, IsTerminal, Write};
use std::{env, fmt};

use tracing::{Event, Metadata, Subscriber};
use tracing_subscriber::filter::{LevelFilter, Targets, filter_fn};
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields, format};
use tracing_subscriber::prelude::*;
use tracing_subscriber::registry::LookupSpan;

use super::stderr;

const PROGRAM: &str = "recorder";

/// Starts the log if `RUST_LOG` is set. It starts no thread, so the process can still fork.
///
/// # Errors
/// A warning for the user if the value is invalid; the log then stays off.
pub fn init() -> Result<(), String> {
    let Some(value) = env::var_os("RUST_LOG").filter(|value| !value.is_empty()) else { return Ok(()) };
    let selected = parse(&value.to_string_lossy()).map_err(|cause| {
        format!("RUST_LOG={value:?} is ignored: {cause}; use RUST_LOG=debug or RUST_LOG=recorder::faults=trace")
    })?;
    // Other libraries handle passwords and tokens, and any of their releases may start to log them.
    let filter = filter_fn(move |metadata| {
        module_name(metadata).is_some_and(|module| selected.would_enable(&module, metadata.level()))
    });
    let output = tracing_subscriber::fmt::layer().event_format(EventFormat).with_writer(|| EventWriter);
    tracing_subscriber::registry().with(output).with(filter).init();
    Ok(())
}

/// Returns a module's name for users, which is the same in whichever crate it is; `None` if it is not the recorder's.
fn module_name(metadata: &Metadata<'_>) -> Option<String> {
    match metadata.target().split_once("::")? {
        ("recorder_system", path) => Some(format!("{PROGRAM}::system::{path}")),
        (name, path) => name.starts_with(PROGRAM).then(|| format!("{PROGRAM}::{path}")),
    }
}

/// The default format, with [`module_name`] as the target.
struct EventFormat;

impl<S: Subscriber + for<'a> LookupSpan<'a>, N: for<'a> FormatFields<'a> + 'static> FormatEvent<S, N> for EventFormat {
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut out: format::Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        SystemTime.format_time(&mut out)?;
        write!(out, " {:>5} {}: ", event.metadata().level(), module_name(event.metadata()).unwrap_or_default())?;
        context.format_fields(out.by_ref(), event)?;
        writeln!(out)
    }
}

fn parse(text: &str) -> Result<Targets, String> {
    // `Targets` takes any unknown word for a module, so a misspelt level would select nothing in silence.
    let mut words = text.split(',').filter(|directive| !directive.contains('='));
    if let Some(word) = words.find(|word| word.parse::<LevelFilter>().is_err() && !word.starts_with(PROGRAM)) {
        return Err(format!("{word:?} is not a log level or a recorder module"));
    }
    text.parse::<Targets>().map_err(|error| error.to_string())
}

/// Writes each event in one piece. On a terminal it first erases the progress line, which is redrawn below the event.
struct EventWriter;

impl Write for EventWriter {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let erase_line: &[u8] = if io::stderr().is_terminal() { b"\r\x1b[2K" } else { b"" };
        stderr::write([erase_line, event].concat());
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
