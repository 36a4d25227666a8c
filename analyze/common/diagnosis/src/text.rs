//! Turns the weighed observations and the members into sentences.

mod advice;
pub(crate) mod coverage;
mod finding;
mod reproduction;
pub(crate) mod state;

pub(crate) use self::finding::findings;
pub use self::finding::{Episode, Evidence, Finding};
