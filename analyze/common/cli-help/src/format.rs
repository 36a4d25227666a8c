//! The option `--json`.

use clap::{Args, ValueEnum};

/// The other ways to choose a format, for a command that has `--format json`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Args)]
pub struct FormatShortcuts {
    /// Same as --format json
    #[arg(long, conflicts_with = "format")]
    json: bool,
}

impl FormatShortcuts {
    /// Returns the format that `--json` or `--format` chooses.
    pub fn resolve<F: ValueEnum>(self, format: Option<F>) -> Option<F> {
        if self.json { F::from_str("json", false).ok() } else { format }
    }
}
