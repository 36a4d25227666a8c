//! The command line.

mod help;

use analyze_read::Messages;
use clap::Parser;
pub use help::HELP;

use crate::commands::{self, Command, EXIT_CODES};

/// Analyze the runs recorded by `recorder`, or diagnose an etcd cluster from its logs and metrics.
#[derive(Debug, Parser)]
#[command(name = "analyze", version = run_folder::version::current(), max_term_width = 110, after_long_help = EXIT_CODES, propagate_version = true)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

impl Cli {
    /// Runs the command. Its data are written; everything else is in the returned messages.
    pub fn run(self) -> Messages {
        commands::run(self.command)
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }
}
