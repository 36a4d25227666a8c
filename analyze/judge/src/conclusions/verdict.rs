//! States the findings of a run, of the repeats of a label, and of a sweep.
//!
//! Nothing is measured here: [`findings`] judges and words what [`super::observed`] collects from the other tables.

mod columns;
mod conclusion;
mod rows;
mod sweep;

pub(super) use conclusion::assess_requests;
pub use rows::{Verdict, VerdictRow, by_repeats, frame};
pub use sweep::{SweepVerdictRow, by_sweep};
