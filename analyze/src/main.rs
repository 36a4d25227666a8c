//! The program `analyze`: parses the arguments, runs the command, and prints its messages.

use std::io::{self, Write};
use std::process::ExitCode;

use analyze::cli::{Cli, HELP};
use terminal_text::{Width, wrap_message};

fn main() -> ExitCode {
    run_folder::version::set_commit(build_commit::commit!());
    let messages = HELP.parse::<Cli>().run();
    let notes = messages.notes.iter().map(|note| format!("note: {note}"));
    let warnings = messages.warnings.iter().map(|warning| format!("warning: {warning}"));
    let errors = messages.errors.iter().map(|error| cli_help::redact(&format!("error: {error}")));
    let width = Width::for_stderr();
    for line in notes.chain(warnings).chain(errors) {
        // A closed standard error is ignored: the exit code has the result.
        let _ = writeln!(io::stderr(), "{}", wrap_message(&terminal_text::printable_lines(&line), width));
    }
    ExitCode::from(messages.exit_code())
}
