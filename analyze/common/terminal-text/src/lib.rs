//! Lays out prose and tables for the width of the terminal, for both programs.
//!
//! Prose wraps at words. A table that is too wide for a terminal leaves out its least important columns, and says so.
//! In a pipe or a file, it has all of them.

mod builder;
mod layout;
mod prose;
mod table;
mod width;
mod words;

pub use builder::{MISSING, TableBuilder, number, number_or_bound, or_missing};
pub use prose::{wrap, wrap_message};
pub use table::{Importance, TextColumn, TextRow, TextTable};
pub use width::Width;
pub use words::{
    bytes_in_words, counted, duration, exact_duration, factor, grouped, printable, printable_lines, ratio_in_words,
    times,
};
