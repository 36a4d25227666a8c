//! The user's terminal: messages, results, questions, tables and the debug log.

pub mod columns;
pub mod debug_log;
pub mod prompt;
pub mod terminal;
