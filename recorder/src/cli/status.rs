//! The arguments of `recorder status`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use cli_help::FormatShortcuts;
use run_folder::output::{FileType, OutputFile, OutputFormat, OutputTypes};

use super::ClusterKind;
use super::ClusterParser;

pub(super) const HELP: &str = "\
`index` is the last Raft entry that a member reports as committed; `lag` is how many entries it is behind the \
leader. The leader is the one reported by the members with the newest term, even if it does not respond. Members \
that do not respond within 2 seconds are shown with - (null in JSON).

--watch runs until Ctrl-C. On a terminal, it redraws the table or ASCII diagram, highlights changes for 5 seconds, \
and lists elections and members that become unreachable or catch up. Otherwise it prints one line per change, or with \
--format json one object per update.

Exit codes:
  0    all members respond, report a leader, and have no alarms; or Ctrl-C stopped --watch
  1    a member is unhealthy
  2    invalid arguments
  3    no cluster is running, or no endpoint responded";

/// `recorder status`.
#[derive(Debug, Args)]
pub struct StatusCommand {
    /// Show the external cluster at these addresses
    #[arg(long, value_name = "HOST:PORT,...", conflicts_with = "cluster")]
    pub endpoints: Option<String>,
    /// Running cluster to use: auto, sandbox or docker
    ///
    /// If several Docker clusters are running, select one with docker:NAME.
    #[arg(long, value_parser = ClusterParser::FOR_RUNNING, default_value = "auto")]
    pub cluster: ClusterKind,
    /// Refresh every second, or at this interval
    #[arg(long, value_name = "TIME", num_args = 0..=1, default_missing_value = "1s")]
    pub watch: Option<String>,
    /// Format: table, json, ascii, mermaid or graphviz
    ///
    /// Default: the format that the extension of --output names, or else table.
    #[arg(long, value_enum)]
    format: Option<StatusFormat>,
    #[command(flatten)]
    shortcuts: FormatShortcuts,
    /// Write to this file instead of standard output; --watch replaces it on each update
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
}

impl StatusCommand {
    /// Returns the types that the file of `--output` can have.
    pub fn output_types(&self) -> OutputTypes {
        OutputTypes::from_format(self.shortcuts.resolve(self.format))
    }

    /// Returns the format, given the opened file of `--output`.
    pub fn format(&self, file: Option<&OutputFile>) -> StatusFormat {
        StatusFormat::resolve(self.shortcuts.resolve(self.format), file)
    }
}

/// How a status is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum StatusFormat {
    /// A table with one row per member
    Table,
    /// One JSON object
    Json,
    /// An ASCII diagram
    Ascii,
    /// A Mermaid flowchart
    Mermaid,
    /// A Graphviz (dot) graph
    Graphviz,
}

impl OutputFormat for StatusFormat {
    fn file_types(self) -> &'static [FileType] {
        match self {
            Self::Table | Self::Ascii => &[FileType::Text],
            Self::Json => &[FileType::Json],
            Self::Mermaid => &[FileType::Mermaid],
            Self::Graphviz => &[FileType::Graphviz],
        }
    }
}
