//! Writes the manual pages and completions of `analyze`: `cargo run --package analyze --example analyze-manual SHARE`.

use clap::CommandFactory;

#[path = "../../packaging/manual.rs"]
mod manual;

fn main() -> std::io::Result<()> {
    manual::write(analyze::cli::HELP.add_long_help(analyze::cli::Cli::command()))
}
