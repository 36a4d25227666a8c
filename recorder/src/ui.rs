//! The user's terminal: messages, results, questions and the debug log.

pub mod debug_log;
pub(crate) mod once;
pub mod prompt;
pub(crate) mod stderr;
pub mod terminal;
