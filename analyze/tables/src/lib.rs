//! Compares the numbers of runs, and decides what follows from them. It reads no rows.
//!
//! Its modules, each of which uses only those below it:
//!
//! - [`conclusions`]: what may be said: verdicts and comparisons, built on the crate [`findings`] and on checks
//! - [`gate`]: whether runs keep the user's rules
//! - [`effects`]: how much changed: ratios to the references, pooled over repeats

pub mod conclusions;
pub mod effects;
pub mod gate;
