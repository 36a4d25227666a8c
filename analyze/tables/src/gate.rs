//! Gates: evaluates rules about runs.
//!
//! [`rule`] and [`file`] parse rules before any run is read, and [`evaluate`] applies them to runs.
//!
//! A missing value never passes a rule: without a number, or with a bound that does not decide, the verdict is "cannot
//! tell".

pub mod evaluate;
pub mod file;
pub mod rule;
