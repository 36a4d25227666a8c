//! The command line.

use clap::Parser;

use crate::Messages;
use crate::commands::{self, Command, EXIT_CODES};

/// Tables and plots from the runs that `recorder` recorded.
#[derive(Debug, Parser)]
#[command(name = "analyze", version, about, after_help = EXIT_CODES, propagate_version = true)]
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
