//! States the findings of a run, of the repeats of a label, and of a sweep.
//!
//! Nothing is measured here: [`findings`] observes, judges and words.

mod columns;
mod conclusion;
mod rows;
mod sweep;

pub use rows::{Verdict, VerdictRow, by_repeats, frame};
pub use sweep::{SweepVerdictRow, by_sweep};
