//! Selects findings and arranges them as tables. It reads no rows, and pools nothing itself.
//!
//! Its modules, each of which uses only those below it:
//!
//! - [`text`]: terminal text, a module for each table
//! - [`markdown`]: text tables as Markdown
//! - [`latex`]: text tables as LaTeX
//! - [`layout`]: frames as text tables
//! - [`conclusions`]: what may be said: verdicts and comparisons, built on the crate [`findings`] and on checks
//! - [`gate`]: whether runs keep the user's rules
//! - [`effects`]: how much changed: ratios to the references, pooled over repeats

pub mod conclusions;
pub mod effects;
pub mod gate;
pub mod latex;
pub mod layout;
pub mod markdown;
pub mod text;
