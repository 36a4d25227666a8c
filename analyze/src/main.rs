//! The program `analyze`: parses the arguments, runs the command, and prints its messages.

use std::io::{self, Write};
use std::process::ExitCode;

use analyze::cli::{Cli, HELP};

// mimalloc, because runs allocate and free megabytes each. The default allocator returns them to the system every time,
// which takes a quarter of the run time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let messages = HELP.parse::<Cli>().run();
    let mut stderr = io::stderr().lock();
    // A closed standard error is ignored: the exit code has the result.
    for note in &messages.notes {
        let _ = writeln!(stderr, "note: {note}");
    }
    for warning in &messages.warnings {
        let _ = writeln!(stderr, "warning: {warning}");
    }
    for error in &messages.errors {
        let _ = writeln!(stderr, "error: {error}");
    }
    ExitCode::from(messages.exit_code())
}
