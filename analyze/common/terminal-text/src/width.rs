//! The room that text may take.

use std::io;

/// Longer lines of prose are hard to read.
const PROSE_CHARS_MAX: usize = 118;

/// The longest lines of prose and of tables, in characters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Width {
    pub(crate) prose: usize,
    pub(crate) table: usize,
}

impl Width {
    /// For results in a pipe or a file.
    pub const FILE: Self = Self { prose: PROSE_CHARS_MAX, table: usize::MAX };
    /// For logs, which are searched line by line.
    pub const UNLIMITED: Self = Self { prose: usize::MAX, table: usize::MAX };

    /// Returns the width of a terminal with so many columns.
    pub fn from_columns(columns: usize) -> Self {
        Self { prose: columns.min(PROSE_CHARS_MAX), table: columns }
    }

    /// Returns the width of standard output.
    pub fn for_stdout() -> Self {
        Self::from_size(terminal_size::terminal_size_of(io::stdout())).unwrap_or(Self::FILE)
    }

    /// Returns the width of standard error.
    pub fn for_stderr() -> Self {
        Self::from_size(terminal_size::terminal_size_of(io::stderr())).unwrap_or(Self::UNLIMITED)
    }

    fn from_size(size: Option<(terminal_size::Width, terminal_size::Height)>) -> Option<Self> {
        size.map(|(columns, _)| Self::from_columns(columns.0.into()))
    }

    /// Returns what remains next to an indentation.
    pub fn indented(self, chars: usize) -> Self {
        Self { prose: self.prose.saturating_sub(chars), table: self.table.saturating_sub(chars) }
    }
}
