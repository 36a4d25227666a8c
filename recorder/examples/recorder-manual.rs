//! Writes the manual pages and completions of `recorder`: `cargo run --package recorder --example recorder-manual SHARE`.

use clap::CommandFactory;

#[path = "../../packaging/manual.rs"]
mod manual;

fn main() -> std::io::Result<()> {
    manual::write(recorder::cli::HELP.add_long_help(recorder::cli::Cli::command()))
}
